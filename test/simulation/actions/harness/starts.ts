import type { AttemptRequest } from '../../../../src/state/jobs/executors.ts';

/** What a job could write to a file about one of its attempts. Times are in ms since `MIDNIGHT_MS`. */
export interface Start {
  readonly id: string;
  readonly run: string;
  /** The name that the job had at the start, without the node of an instance. */
  readonly job: string;
  /** Unlike the name, the command survives a rename, and shows an edit. */
  readonly command: string;
  /** After this time, its node would stop it. Empty if there is no limit. */
  readonly timeout: string;
  /** The variables of `env` that contain placeholders. */
  readonly variables: Readonly<Record<string, string>>;
  readonly node: string;
  readonly attempt: number;
  readonly cause: string;
  /** Empty unless it is a planned run. */
  readonly key: string;
  readonly params: Readonly<Record<string, string>>;
  /** The outputs of its parents, and the body of its webhook. */
  readonly inputs: readonly string[];
  /** The IDs of the attempts that it follows. */
  readonly parentIds: readonly string[];
  /** The nodes whose parts its parents lack. */
  readonly missingNodes: readonly string[];
  /** What earlier steps have passed on. */
  readonly values: Readonly<Record<string, string>>;
  readonly scheduledMs: number;
  readonly startMs: number;
  endMs: number;
  end: 'running' | 'success' | 'failure' | 'stopped' | 'vanished';
}

/** What an attempt does. By default, it succeeds after 300 ms without any output. */
export interface Outcome {
  readonly runMs?: number;
  readonly fails?: boolean;
  readonly output?: string;
  /** Whether it ends as if its node had stopped it at its time limit. */
  readonly timesOut?: boolean;
  /** What it writes to `$CARILLON_VALUES`. */
  readonly values?: Readonly<Record<string, string>>;
}

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

/** With this `env`, a job knows the date of its work. Unlike the due time, it is the same for all steps of a cycle. */
export const datedEnv = { DATE: `\${run.date:%Y-%m-%dT%H:%M:%S}.000Z` };

/** When each simulation begins. */
export const MIDNIGHT_MS = Date.UTC(2026, 0, 1);

export const timeText = (atMs: number): string => new Date(MIDNIGHT_MS + atMs).toISOString();
export const msOfTime = (text: string): number => Date.parse(text) - MIDNIGHT_MS;

export function startOf(request: AttemptRequest, node: string, startMs: number): Start {
  const { run, parents = [], webhookBody } = request;
  const bodies = webhookBody === undefined ? [] : [Buffer.from(webhookBody).toString()];
  return {
    id: request.executionId,
    run: run?.id ?? '',
    job: request.jobName.replace(/@.*/, ''),
    command: request.config.command ?? '',
    timeout: request.config.timeout ?? '',
    variables: request.variables ?? {},
    node,
    attempt: request.attempt,
    cause: run?.cause ?? '',
    key: run?.key ?? '',
    params: request.params ?? {},
    inputs: [...parents.map(({ output }) => output), ...bodies],
    parentIds: parents.flatMap(({ executions }) => executions),
    missingNodes: parents.flatMap(({ missingNodes = [] }) => missingNodes),
    values: Object.assign({}, ...parents.map(({ values }) => values)),
    scheduledMs: request.scheduledAtMs - MIDNIGHT_MS,
    startMs,
    endMs: Number.POSITIVE_INFINITY,
    end: 'running',
  };
}

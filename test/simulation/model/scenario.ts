import { readdirSync, readFileSync } from 'node:fs';

/** The calendars of a scenario with `midnightS`, and the only day of each. */
export const calendarDays = { 'first-day': '2025-12-31', 'second-day': '2026-01-01' } as const;
type Calendar = keyof typeof calendarDays;

/** A job as clients send it to the API. Only the keys that the model reads are declared. */
export interface Job {
  readonly name: string;
  readonly schedule?: string;
  readonly parent_job?: string;
  readonly after?: {
    readonly jobs: readonly string[];
    readonly when?: 'all' | 'any';
    readonly on?: 'success' | 'failure' | 'end';
    readonly within?: string;
    readonly offsets?: Readonly<Record<string, string>>;
  };
  readonly per_node?: boolean;
  readonly calendars?: { readonly only?: readonly Calendar[]; readonly except?: readonly Calendar[] };
  readonly tags: { readonly kind: 'agent' | 'agent:1' };
  readonly concurrency?: 'forbid' | 'replace' | 'queue';
  readonly queue_limit?: number;
  readonly latest_only?: boolean;
  readonly retries?: number;
  readonly retry?: { readonly interval: string; readonly elsewhere?: boolean };
  readonly catchup?: { readonly policy?: 'skip' | 'once' | 'all'; readonly window?: string; readonly cap?: number };
  readonly run_timeout?: string;
  readonly max_executions?: number;
  readonly rollout?: { readonly at_once?: number; readonly stop_after?: number };
  readonly pause_after_failures?: number;
  readonly starts_at?: string;
  readonly expires_at?: string;
  /** Its command runs on another host, which sends pings. */
  readonly heartbeat?: { readonly grace: string; readonly timeout: string };
  readonly trigger?: object;
  readonly executor_config?: Readonly<Record<string, string>>;
  /** Stands for `notify.to`. Without it, the simulation adds a recipient for each channel to `notify`. */
  readonly recipients?: 'default' | 'none';
  readonly notify?: {
    readonly on?: readonly string[];
    readonly repeat?: string;
    readonly after_failures?: number;
    readonly slow_after?: string;
    readonly overdue_after?: string;
    readonly done_by?: string;
  };
  readonly [key: string]: unknown;
}

/** What the command of a job does if it starts in this period. At all other times, it succeeds. */
export interface Phase {
  readonly job: string;
  readonly fromS: number;
  readonly toS: number;
  /** `idle`: it exits with the code for "nothing to do". `slow`: it succeeds, but takes 27 s. `silent`: a heartbeat doesn't run. */
  readonly does: 'fail' | 'idle' | 'slow' | 'silent';
  readonly node?: string;
}

/** A recipient that is broken in this period. Without `job`, it is a default recipient. Without `toS`, it is never repaired. */
export interface Breakage {
  readonly job?: string;
  /** `named`: a chat that is set up in the cluster. The others are written as URLs or addresses. */
  readonly kind: 'named' | 'slack' | 'webhook' | 'mail';
  /** `rejects`: with a response that quotes the request. `down`: it refuses connections. `picky`: it rejects some messages once. */
  readonly defect: 'rejects' | 'down' | 'picky';
  readonly fromS: number;
  readonly toS?: number;
}

/** What users do. Jobs are called by their first names. */
export type UserAction = { readonly atS: number } & (
  | { readonly type: 'trial' | 'runFailed' | 'resume' | 'skip' | 'rename'; readonly job: string }
  /** Stops the latest attempt. With `isWhole`, its run also doesn't start on further nodes. */
  | { readonly type: 'stop'; readonly job: string; readonly isWhole?: boolean }
  /** `order` is the value of a parameter. For a delivery, it is also its ID. */
  | { readonly type: 'run'; readonly job: string; readonly order?: string }
  | { readonly type: 'deliver' | 'deliverAgain'; readonly job: string; readonly order: string }
  | { readonly type: 'runOn'; readonly job: string; readonly node: string }
  /** A deletion is undone after `forS`. */
  | { readonly type: 'plan' | 'disable' | 'delete'; readonly job: string; readonly forS: number }
  | { readonly type: 'pause'; readonly job: string; readonly forS: number; readonly onResume: 'skip' | 'run-once' }
  /** Without a schedule, only the owner of the job is changed. */
  | { readonly type: 'edit'; readonly job: string; readonly schedule?: string }
  | { readonly type: 'editJoin'; readonly job: string; readonly after: NonNullable<Job['after']> }
  | { readonly type: 'backfill'; readonly job: string; readonly dueS: number }
  | { readonly type: 'rerun' | 'dismiss'; readonly job?: string }
  | { readonly type: 'acknowledge' | 'addDefaults' }
  /** Makes a backup, and restores it in the same cluster after `forS`. */
  | { readonly type: 'restore'; readonly forS: number }
);

type Fault = { readonly atS: number } & (
  | { readonly type: 'killLeader' | 'killServers' | 'killAgents' | 'breakReceivers'; readonly forS: number }
  | { readonly type: 'killAgent' | 'cutAgent'; readonly node: string; readonly forS: number }
);

export type Action = UserAction | Fault;

export const serverFaults = ['killLeader', 'killServers'] as const;
export const agentFaults = ['killAgent', 'killAgents', 'cutAgent'] as const;
export const nodeFaults = [...serverFaults, ...agentFaults] as const;

/** Everything that happens in one simulation. Times are seconds since its beginning. */
export interface Scenario {
  readonly seed: number;
  readonly servers: number;
  /** When midnight is. It must be a whole minute, and is 0 by default. */
  readonly midnightS?: number;
  /** Whether each job has work once in each period of `PERIOD_S`, and at no other time. `sum-rule.ts` requires this. */
  readonly isPeriodic?: boolean;
  /** Whether it goes on until the longest pauses between messages are over. Otherwise, a shutdown sends what is left. */
  readonly waits?: boolean;
  /** Which pings a heartbeat sends for each run. By default, a start and an end with `rid`. */
  readonly pings?: 'withoutRid' | 'onlyEnd';
  /** How an application answers a call before it reports the result. `ok`: with 200. `timeout`: not at all. By default, with 202. */
  readonly answers?: 'ok' | 'timeout';
  /** Whether the cluster has default recipients, and a team for each job. `sameError`: all jobs also fail with one error. */
  readonly teams?: 'ownErrors' | 'sameError';
  readonly breakages?: readonly Breakage[];
  readonly jobs: readonly Job[];
  readonly phases: readonly Phase[];
  readonly actions: readonly Action[];
  /** The times at which a user looks at the cluster, and chooses a further action. */
  readonly choicesS?: readonly number[];
}

/** The jobs are created within this second. */
export const CREATED_S = 8;
export const PERIOD_S = 20;
export const agents = ['a1', 'a2'] as const;

export const MIDNIGHT_MS = Date.UTC(2026, 0, 1);
export const timeText = (ms: number): string => new Date(MIDNIGHT_MS + ms).toISOString();
export const msOfTime = (text: string): number => Date.parse(text) - MIDNIGHT_MS;

export const parentsOf = ({ after, parent_job }: Job): readonly string[] =>
  after?.jobs ?? (parent_job === undefined ? [] : [parent_job]);

export const isOnAllNodes = ({ tags }: Job): boolean => tags.kind === 'agent';

export const isPoll = (job: Job): boolean => job.executor_config?.nothing_to_do_codes !== undefined;

/** Whether the job's work is done by a host or an application that Carillon can't stop. */
export const runsElsewhere = (job: Job): boolean => (job.heartbeat ?? job.executor_config?.result_within) !== undefined;

/** Returns how long a call takes. That of the job `c` only ends after a quick application has reported its result. */
export const callMsOf = (job: string): number => (job === 'c' ? 600 : 50);

/** Returns the time of `done_by`, which is in the first hour. */
export const deadlineOf = ({ notify }: Job): number => Number(notify?.done_by?.slice(3) ?? 60) * 60_000;

/** Returns the time and the parameter of the run that an action plans. */
export const planOf = ({ atS, forS }: { readonly atS: number; readonly forS: number }) => ({
  forMs: (Math.ceil(atS) + forS) * 1_000,
  order: `o${atS}`,
});

/** Returns the milliseconds of a duration such as `20s`. */
export const msOf = (duration: string): number =>
  Number.parseFloat(duration) * (duration.endsWith('ms') ? 1 : duration.endsWith('s') ? 1_000 : 3_600_000);

/** Writes one line for each part, so that a failing scenario can be saved in `test/interaction/combinations`. */
export const formatScenario = ({ jobs, phases, breakages = [], actions, ...cluster }: Scenario): string =>
  Object.entries({ cluster: [cluster], job: jobs, phase: phases, breakage: breakages, action: actions })
    .flatMap(([word, parts]) => parts.map((part) => `${word} ${JSON.stringify(part)}\n`))
    .join('');

export function parseScenario(text: string): Scenario {
  const all = (word: string) =>
    text.split('\n').flatMap((line) => (line.startsWith(`${word} `) ? [JSON.parse(line.slice(word.length))] : []));
  return {
    ...all('cluster')[0],
    jobs: all('job'),
    phases: all('phase'),
    breakages: all('breakage'),
    actions: all('action'),
  };
}

const savedFolder = 'test/interaction/combinations';

/** Returns the scenarios that are saved as files, by the names of these. */
export const savedScenarios = (): ReadonlyMap<string, Scenario> =>
  new Map(
    readdirSync(savedFolder).map((file) => [file, parseScenario(readFileSync(`${savedFolder}/${file}`, 'utf8'))]),
  );

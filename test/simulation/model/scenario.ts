import { readdirSync, readFileSync } from 'node:fs';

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
  };
  readonly tags: { readonly kind: 'agent' | 'agent:1' };
  readonly concurrency?: string;
  readonly retries?: number;
  readonly retry?: { readonly interval: string };
  /** Its command runs on another host, which sends pings. */
  readonly heartbeat?: { readonly grace: string; readonly timeout: string };
  readonly trigger?: object;
  readonly executor_config?: Readonly<Record<string, string>>;
  /** The simulation adds a recipient for each channel. */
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

/** What users do, and the faults of machines. Jobs are called by their first names. */
export type Action = { readonly atS: number } & (
  | { readonly type: 'run' | 'runByHook' | 'trial' | 'runFailed' | 'stop' | 'resume' | 'rename'; readonly job: string }
  | { readonly type: 'runOn'; readonly job: string; readonly node: string }
  | { readonly type: 'plan' | 'disable'; readonly job: string; readonly forS: number }
  | { readonly type: 'pause'; readonly job: string; readonly forS: number; readonly onResume: string }
  | { readonly type: 'backfill'; readonly job: string; readonly dueS: number }
  | { readonly type: 'rerun'; readonly job?: string }
  | { readonly type: 'acknowledge' }
  | { readonly type: 'killLeader' | 'killServers' | 'breakReceivers'; readonly forS: number }
  | { readonly type: 'killAgent' | 'cutAgent'; readonly node: string; readonly forS: number }
);

/** Everything that happens in one simulation. Times are seconds since midnight, at which the simulation begins. */
export interface Scenario {
  readonly seed: number;
  readonly servers: number;
  /** Whether it goes on until the longest pauses between messages are over. Otherwise, a shutdown sends what is left. */
  readonly waits?: boolean;
  readonly jobs: readonly Job[];
  readonly phases: readonly Phase[];
  readonly actions: readonly Action[];
}

/** The jobs are created within this second. */
export const CREATED_S = 8;
export const agents = ['a1', 'a2'] as const;

export const parentsOf = ({ after, parent_job }: Job): readonly string[] =>
  after?.jobs ?? (parent_job === undefined ? [] : [parent_job]);

/** Returns the milliseconds of a duration such as `20s`. */
export const msOf = (duration: string): number =>
  Number.parseFloat(duration) * (duration.endsWith('ms') ? 1 : duration.endsWith('s') ? 1_000 : 3_600_000);

/** Writes one line for each part, so that a failing scenario can be saved in `test/interaction/combinations`. */
export const formatScenario = ({ jobs, phases, actions, ...cluster }: Scenario): string =>
  Object.entries({ cluster: [cluster], job: jobs, phase: phases, action: actions })
    .flatMap(([word, parts]) => parts.map((part) => `${word} ${JSON.stringify(part)}\n`))
    .join('');

export function parseScenario(text: string): Scenario {
  const all = (word: string) =>
    text.split('\n').flatMap((line) => (line.startsWith(`${word} `) ? [JSON.parse(line.slice(word.length))] : []));
  return { ...all('cluster')[0], jobs: all('job'), phases: all('phase'), actions: all('action') };
}

const savedFolder = 'test/interaction/combinations';

/** Returns the scenarios that are saved as files, by the names of these. */
export const savedScenarios = (): ReadonlyMap<string, Scenario> =>
  new Map(
    readdirSync(savedFolder).map((file) => [file, parseScenario(readFileSync(`${savedFolder}/${file}`, 'utf8'))]),
  );

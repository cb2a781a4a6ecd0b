/** `w` does the work. `c` is its child, or the join of `w` and `p`. `r` is the common parent of these two. */
export type Role = 'r' | 'w' | 'p' | 'c';

/** The keys of a job file. In all texts, `$w` stands for the name of the job with this role. */
export interface Job {
  readonly after?: { readonly jobs: readonly string[]; readonly on?: string; readonly when?: string };
  readonly tags?: Readonly<Record<string, string>>;
  readonly retry?: object;
  readonly catchup?: object;
  readonly rollout?: object;
  readonly [key: string]: unknown;
}

/** The jobs by their roles. Parents come first. */
export type Jobs = Readonly<Record<string, Job>>;

/** Whether all jobs only run on a1. */
export const hasOneNode = ({ w, p }: Jobs): boolean => p === undefined && w?.tags?.node === 'a1';

export type Behaviour = 'works' | 'fails' | 'fails once' | 'fails on a1' | 'is slow' | 'fails slowly' | 'hangs';

export type Event =
  /** `$w@` is the name of the instance, if the job has one. */
  | readonly ['carillon', line: string]
  | readonly ['behaviour', Role, Behaviour]
  | readonly ['edit', Role, Job]
  | readonly ['plan', key: string, at: string]
  | readonly ['cancel', key: string]
  | readonly ['crash' | 'shut down' | 'start', host: string]
  | readonly ['deliver' | 'delete' | 'undo deletion' | 'backup'];

export type Step = readonly [round: number, ...event: Event];

export interface History {
  readonly jobs: Jobs;
  readonly steps: readonly Step[];
  readonly rounds: number;
}

/*
 * Twins must not differ by chance, so no two things may happen at nearly the same time. Jobs are due at the beginning of
 * a round, and its steps follow ten seconds later. Each duration is a little longer than a number of rounds.
 */
export const ROUND_MS = 30_000;
export const STEPS_AT_MS = 10_000;

export const describeHistory = ({ jobs, steps }: History): string =>
  [...Object.entries(jobs), ...steps].map((line) => JSON.stringify(line)).join('\n');

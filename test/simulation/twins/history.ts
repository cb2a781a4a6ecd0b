import { type Pace, type PaceName, paces } from './pace.ts';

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
export const hasOneNode = ({ w, p, c }: Jobs): boolean =>
  p === undefined && c?.tags === undefined && w?.tags?.node === 'a1';

export type Behaviour = 'works' | 'fails' | 'fails once' | 'fails on a1' | 'is slow' | 'fails slowly' | 'hangs';

export type Event =
  /** `$w@` is the name of the instance, if the job has one. */
  | readonly ['carillon', line: string]
  | readonly ['behaviour', Role, Behaviour]
  | readonly ['edit', Role, Job]
  | readonly ['plan', key: string, at: string]
  | readonly ['cancel', key: string]
  | readonly ['crash' | 'shut down' | 'start', host: string]
  | readonly ['tag', hosts: readonly string[], kind: string]
  /** `prune` removes the jobs from their file, and `revert` puts them back. */
  | readonly ['deliver' | 'delete' | 'undo deletion' | 'prune' | 'revert' | 'backup'];

export type Step = readonly [round: number, ...event: Event];

export interface History {
  readonly pace?: PaceName;
  readonly jobs: Jobs;
  readonly steps: readonly Step[];
  readonly rounds: number;
}

export const paceOf = ({ pace = 'minutes' }: History): Pace => paces[pace];

/** Gives each event its own round, so that an action never races with the runs that another one starts. */
export class Timetable {
  readonly steps: Step[] = [];

  /** Returns the round, which is the first free one from `earliest` on. */
  add(earliest: number, event: Event): number {
    let round = earliest;
    while (this.steps.some(([taken]) => taken === round)) round += 1;
    this.steps.push([round, ...event]);
    return round;
  }
}

export const describeHistory = ({ jobs, steps }: History): string =>
  [...Object.entries(jobs), ...steps].map((line) => JSON.stringify(line)).join('\n');

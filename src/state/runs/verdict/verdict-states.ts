import type { JobName, WallMs } from '../../../common/units.ts';

/** The answers to the question whether work is done, most urgent first, and how much attention each needs. */
export const verdictClasses = {
  unaccounted: 'failure',
  failed: 'failure',
  lost: 'failure',
  partly_done: 'undone',
  overdue: 'undone',
  missed: 'undone',
  blocked: 'undone',
  stopped: 'undone',
  open: 'neutral',
  paused: 'neutral',
  disabled: 'neutral',
  skipped: 'neutral',
  dismissed: 'neutral',
  fine: 'success',
  new: 'neutral',
} as const;
export type VerdictState = keyof typeof verdictClasses;

export const verdictStates = Object.keys(verdictClasses) as readonly VerdictState[];

export interface Verdict {
  readonly state: VerdictState;
  /** The time of the work that was judged. 0 if there is none. */
  readonly forMs: WallMs;
  /** Since when the state applies, if that is known. */
  readonly sinceMs?: WallMs;
  /** Earlier trouble that no success has ended. */
  readonly earlier?: Verdict | undefined;
  /** The earlier job of the chain about which the decision was made. */
  readonly decidedFor?: JobName;
  /**
   * `running`: open work has an attempt on a node. `failures`: partly done work has failed on some nodes. `no_node`: the
   * tags of the job select no node. `no_record`: unaccounted work isn't listed yet.
   */
  readonly detail?: 'running' | 'failures' | 'no_node' | 'no_record' | undefined;
}

export const byUrgency = (a: Verdict, b: Verdict): number =>
  verdictStates.indexOf(a.state) - verdictStates.indexOf(b.state);

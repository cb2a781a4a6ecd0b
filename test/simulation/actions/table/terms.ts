import type { Start } from '../harness/starts.ts';

/** What the work is doing when the action is taken. */
export const phases = ['upcoming', 'waiting', 'running', 'sleeping', 'not done'] as const;
export type Phase = (typeof phases)[number];

/** Work that waits for its hours is in the phase `waiting`, so each action must treat it like work that waits for its pool. */
export const situations = [...phases, 'waits for its hours'] as const;
export type Situation = (typeof situations)[number];

export const phaseOf = (situation: Situation): Phase => (situation === 'waits for its hours' ? 'waiting' : situation);

/**
 * Work consists of parts: one for each node, key or date. They can be in different states. For example, while a rollout
 * is running, one node is done, one is running, and one is waiting. A `later step` of a backfill waits too, but has no run yet.
 */
export type PartState = Phase | 'later step' | 'done';

/** What has become of a part. */
export type Fate =
  /** It has succeeded once, without waiting for the action to be undone. */
  | 'done'
  /** It has started after the action was undone, and has succeeded once. */
  | 'held'
  /** Nothing more has started, and it is listed as not done. */
  | 'listed'
  /** Nothing more has started, and it isn't listed. */
  | 'dropped';

export interface Part {
  readonly name: string;
  readonly state: PartState;
  readonly fate: Fate | 'done twice' | 'done, but listed' | 'unfinished';
  /** Whether an attempt was ended from outside. */
  readonly isInterrupted: boolean;
}

/** What a command has printed is compared with this. */
export interface Effects {
  readonly parts: readonly Part[];
  /** The attempts that have started since the action. */
  readonly starts: readonly Start[];
  /** The number of runs that are not done, without blocked ones, and by how much it has grown. */
  readonly listed: number;
  readonly newlyListed: number;
  readonly hasPlannedRuns: boolean;
  /** Whether the work was listed from the beginning, because a rerun does it. */
  readonly wasListed: boolean;
  readonly runsElsewhere: boolean;
}

/** The course of each cell, in ms since midnight. */
export const times = {
  startMs: 0,
  dueMs: 7_000,
  actionMs: 12_000,
  /** When the work is due in the phase `upcoming`. */
  upcomingMs: 14_000,
  /** The pool gets free, long attempts end, and retries are due. Planned runs that sleep this long are stored apart. */
  releaseMs: 20_000,
  undoMs: 24_000,
  /** The fates are read, and the listed work is repeated. */
  verdictMs: 30_000,
  /** The job gets its next work, which no action may affect. */
  nextMs: 37_000,
  endMs: 39_000,
};
export type Times = Readonly<typeof times>;

/** Hours only open at a full minute, so these cells begin later. Their next work is due at the same second of the next minute. */
export const closedHours = '00:01-23:00';
const timesWithHours: Times = {
  startMs: 40_000,
  dueMs: 47_000,
  actionMs: 52_000,
  upcomingMs: 54_000,
  releaseMs: 60_000,
  undoMs: 64_000,
  verdictMs: 70_000,
  nextMs: 107_000,
  endMs: 109_000,
};

export const timesOf = (situation: Situation): Times => (situation === 'waits for its hours' ? timesWithHours : times);

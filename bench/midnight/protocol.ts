/** How the application responds to the calls of the burst. */
export type Behaviour = 'instant' | 'slow' | 'failing' | 'hanging' | 'limited' | 'printing';

export const slowAnswerMs = 200;

/** A `limited` application accepts this many calls in each window, counted from the first call. It refuses the others. */
export const rateLimit = { calls: 500, windowMs: 10_000 } as const;

/** A `printing` application responds with a log of this length. */
export const logBytes = 50_000;

/** The first message of the application's process. */
export interface Listening {
  readonly port: number;
  /** The port of a second application, which always responds at once. */
  readonly unrelatedPort: number;
}

/** What the application has counted so far. Times are Unix milliseconds. */
export interface Calls {
  /** Number of jobs that have called at least once. */
  readonly jobs: number;
  /** Number of jobs that have called more than once. */
  readonly repeatedJobs: number;
  /** Number of refused calls. The other fields leave them out. */
  readonly refused: number;
  readonly firstAtMs: number | null;
  readonly lastAtMs: number | null;
  readonly unrelatedAtMs: readonly number[];
}

/** How the application responds to the calls of the burst. */
export type Behaviour = 'instant' | 'slow' | 'failing' | 'hanging';

export const slowAnswerMs = 200;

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
  readonly firstAtMs: number | null;
  readonly lastAtMs: number | null;
  readonly unrelatedAtMs: readonly number[];
}

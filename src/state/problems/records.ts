import type { JobName, WallMs } from '../../common/units.ts';
import { amount, count, later, listOf, nullable, record, type Static, text } from '../../encoding/shapes.ts';

/** A user has acknowledged a problem, or wants to be reminded of it later. */
export const acknowledgement = record({
  /** The problem's id, as returned by `GET /v1/problems`. */
  cause: text(),
  who: text(),
  note: text(),
  atMs: amount<WallMs>(),
  /** When the acknowledgement expires. Null if it lasts until the problem is solved or gets worse. */
  untilMs: nullable(amount<WallMs>()),
  /**
   * Number of affected jobs at the time of the acknowledgement. If it increases, the problem has become worse. 0 if a
   * user has reopened the problem for the jobs with this prefix. An acknowledgement with a shorter prefix may then
   * still apply to other jobs.
   */
  jobs: count(),
  /** The acknowledgement only applies to jobs whose names start with this prefix. Empty for all jobs. */
  prefix: later(text(), ''),
  /** The state of the problem, such as `failed`. Undefined in records of earlier releases. */
  state: later(text()),
  /** The affected jobs. Undefined in records of earlier releases, and if there are too many. */
  names: later(listOf(text<JobName>())),
});
export type Acknowledgement = Static<typeof acknowledgement>;

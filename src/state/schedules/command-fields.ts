import { constant, later, listOf, record, type Static } from '../../encoding/shapes.ts';
import { job, next, wallMs } from '../machine/command-fields.ts';

export const rewindItem = record({
  job,
  next,
  /** Set if the clock was so far ahead that the runs which it has started haven't done the work of their times. */
  doubtsRuns: later(constant(true)),
});
export type RewindItem = Static<typeof rewindItem>;
export const rewindFields = record({ nowMs: wallMs, items: listOf(rewindItem) });
export type RewindClock = Static<typeof rewindFields>;

export const correctNextRunsFields = record({ items: listOf(record({ job, next })) });
export type CorrectNextRuns = Static<typeof correctNextRunsFields>;

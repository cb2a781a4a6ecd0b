import { amount, constant, count, later, listOf, record, type Static } from '../../../encoding/shapes.ts';
import { dueOutcomes } from '../records.ts';

/**
 * What a line counts. A run counts on the day on which it was due. `repeated` and `failed_again` are the results of
 * repetitions, which leave the first result in place. Stored lines contain positions in this list.
 */
export const dayOutcomes = [...dueOutcomes, 'repeated', 'failed_again'] as const;
export type DayOutcome = (typeof dayOutcomes)[number];

/** The runs of a job on one day. The defaults are those of a daily job, whose line so takes about ten bytes. */
const dayLine = record({
  /** Days since 1970, in the time zone of the job. */
  day: amount(),
  /** By position in `dayOutcomes`, without zeros at the end. */
  counts: listOf(count()),
  /** The duration of the longest attempt, whatever its result. */
  longestMs: count(),
  /** The number of successful attempts. */
  timed: later(count(), 1),
  /** The sum of their durations. Undefined if it equals `longestMs`. */
  totalMs: later(count()),
  /** Set if runs until this day were deleted without being counted, for example by an earlier release. */
  endsGap: later(constant(true)),
});
export type DayLine = Static<typeof dayLine>;

/** In chronological order. */
export const dayLines = listOf(dayLine);

import { nameRun } from '../../../common/starters.ts';
import { type Stamp, type WallMs, wallMs, wallMsOf } from '../../../common/units.ts';
import { isBelated, planKeyOf } from '../launch/purposes.ts';
import type { RunResult } from '../records.ts';
import { isRepetition, type StoredRun, starterOf } from '../runs.ts';

/**
 * Returns the latest run that has repeated the run for a due time. Null if there is none. `runs` are all runs of the job,
 * oldest first. With `after`, only later runs than that one are considered. `key`: that of a planned run, whose time others may share.
 */
export const findRepetition = (
  runs: readonly StoredRun[],
  dueMs: WallMs,
  after: Stamp | null,
  key?: string,
): StoredRun | null =>
  runs.findLast(
    (run) =>
      run.allAttempts.length > 0 &&
      (planKeyOf(run) === key || (after !== null && run.startedBy?.repeats === after)) &&
      (after === null || (run.runStamp > after && (run.startedBy?.repeats ?? after) === after)) &&
      // A child that was blocked starts at a later time than that of its cycle.
      (run.scheduledAtMs === dueMs
        ? isRepetition(run) || isMark(run)
        : isBelated(run.purpose) && run.purpose?.forMs === dueMs),
  ) ?? null;

const isMark = ({ startedBy }: StoredRun): boolean => startedBy?.how === 'done';

/** Describes the run with which a person has marked a step as done. */
export const describeMark = ({ startedBy }: Pick<StoredRun, 'startedBy'>, time: string): string =>
  `marked as done${startedBy?.who ? ` by ${startedBy.who}` : ''} at ${time}`;

/** Returns when a run ended or, if it is still running, when it started. */
export function endOrStartOf({ result, allAttempts }: Pick<StoredRun, 'result' | 'allAttempts'>): WallMs {
  const times = allAttempts.map((one) => wallMsOf(result === null ? one.startedAtNs : one.finishedAtNs));
  return wallMs(Math.max(0, ...times));
}

/** Describes a run that has repeated another one, such as `rerun of 02:00 by ben succeeded at 07:12`. */
export function describeRepetition(run: StoredRun, timeOf: (atMs: WallMs) => string): string {
  if (isMark(run)) return describeMark(run, timeOf(endOrStartOf(run)));
  const ended = run.result === null ? 'has been running since' : `${endWords[run.result]} at`;
  const subject = nameRun(starterOf(run) ?? { how: 'rerun' }, () => timeOf(run.scheduledAtMs));
  return `${subject} ${ended} ${timeOf(endOrStartOf(run))}`;
}

/** How a run ended, in the past tense. */
export const endWords: Readonly<Record<RunResult, string>> = {
  succeeded: 'succeeded',
  failed: 'failed',
  partially_failed: 'failed on some nodes',
  lost: 'was lost',
  stopped: 'was stopped',
  replaced: 'was replaced',
};

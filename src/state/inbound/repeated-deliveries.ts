import { assertNever } from '../../common/assert.ts';
import type { Stamp } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { TableReader } from '../machine/overlay.ts';
import { isEarlierWork, purposeOf } from '../runs/launch/purposes.ts';
import { findOutdatedReason } from '../runs/not-done/latest-only.ts';
import { findNotDone } from '../runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import { isOpenRun } from '../runs/planned/planned-record.ts';
import { keyOfRun, type Run, startedRuns, type WorkRef } from '../runs/records.ts';
import { findDelivery } from './deliveries.ts';
import type { Delivery } from './records.ts';

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** What it means that a known delivery arrives again. `why` is for its sender. */
export type Repetition =
  | { readonly type: 'duplicate'; readonly why: string }
  /** Its work never started, and is still needed. */
  | { readonly type: 'second_chance'; readonly listed: NotDoneRun };

const alreadyStarted = 'the same delivery has already started a run';

const duplicate = (why: string): Repetition => ({ type: 'duplicate', why });

/** Recognises a duplicate without changing the state, so that it needs no entry in the log. */
export function findDuplicate(
  reads: Reads,
  job: JobRecord,
  keys: readonly string[],
): { readonly why: string; readonly runStamp: Stamp } | undefined {
  const known = findDelivery(reads, job.name, keys);
  if (known === undefined) return undefined;
  const repetition = judgeRepetition(reads, job, known);
  return repetition.type === 'duplicate' ? { why: repetition.why, runStamp: known.runStamp } : undefined;
}

export function judgeRepetition(reads: Reads, job: JobRecord, { state, work, runStamp }: Delivery): Repetition {
  switch (state) {
    case 'held':
      return duplicate('the same delivery is already waiting');
    case 'open':
      return duplicate(alreadyStarted);
    case 'settled':
      return duplicate(runStamp === 0n ? 'the same delivery is no longer needed' : alreadyStarted);
    case 'not_done':
      return judgeListed(reads, job, findNotDone(reads, job, work));
    default:
      return assertNever(state);
  }
}

function judgeListed(reads: Reads, job: JobRecord, listed: NotDoneRun | undefined): Repetition {
  const advice = job.latestOnly === null ? '; to run earlier deliveries anyway, set latest_only: false in the job' : '';
  const isOutdated = listed !== undefined && findOutdatedReason(job, listed) !== null;
  // A run that has begun may have done a part of its work, so only a person can decide to repeat it.
  if (listed?.state !== 'missed' || listed.nodes !== undefined) {
    const rest = isOutdated
      ? `, but a later one has succeeded${advice}`
      : `; to repeat it: carillon rerun --not-done --job ${job.name}`;
    return duplicate(`the run of the same delivery has failed${rest}`);
  }
  const isOvertaken = job.latestOnly !== false && hasLaterOpenRun(reads, job, listed.purpose);
  if (!isOvertaken && !isOutdated) return { type: 'second_chance', listed };
  return duplicate(`the same delivery never started, but a later one has${advice}`);
}

function hasLaterOpenRun(reads: Reads, job: JobRecord, work: WorkRef): boolean {
  let left = job.openRuns;
  let isFound = false;
  const visit = (_: string, run: Run): boolean => {
    if (!isOpenRun(run)) return true;
    const purpose = purposeOf(run);
    isFound = purpose !== null && isEarlierWork(work, purpose);
    left -= 1;
    return !isFound && left > 0;
  };
  if (left > 0) reads.scan('runs', startedRuns(job.name), visit, keyOfRun(job.name, job.oldestOpenRun));
  return isFound;
}

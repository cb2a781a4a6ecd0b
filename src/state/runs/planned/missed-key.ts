import type { TableReader } from '../../machine/overlay.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { beforeTime, firstUndonePlans } from '../not-done/undone-plans.ts';
import type { RunNote } from '../records.ts';

/** With more runs that are not done for one time, no key is looked up. */
const SEARCHED_RUNS = 20;

/**
 * Missed runs share their records, which therefore have no keys. If a record stands for a single planned run, returns the key
 * with which that run is listed as not done.
 */
export function findMissedKey(
  reads: Pick<TableReader, 'get' | 'scan'>,
  { job, count, fromMs, reason }: Pick<RunNote, 'job' | 'count' | 'fromMs' | 'reason'>,
): string | undefined {
  if (count !== 1 || reason.request !== 'plan') return undefined;
  const atMs = reason.requestedMs ?? fromMs;
  const runs = firstUndonePlans(reads, job, SEARCHED_RUNS, beforeTime(atMs)).filter(
    (run) => run.purpose.forMs === atMs,
  );
  const [missed, other] = runs.filter(({ state }) => state === 'missed');
  return missed === undefined || other !== undefined || runs.length === SEARCHED_RUNS ? undefined : planKeyOf(missed);
}

import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import { type WallMs, wallMs } from '../../../../src/common/units.ts';
import { auditKey } from '../../../../src/state/access/audit-log.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { scanInSlices } from '../../../../src/state/machine/table-slices.ts';
import { runLimits } from '../../../../src/state/runs/limits.ts';

const DAY_MS = 86_400_000;
/** Reading this many records takes a few milliseconds. */
const RECORDS_PER_SLICE = 500;

/** Returns the time before which results may have expired. Null if none since `fromMs` can have, as in a young cluster. */
export function* findStoredSince(
  state: Pick<StateReads, 'get' | 'scan'>,
  fromMs: WallMs,
  nowMs: WallMs,
): TimeSliced<WallMs | null> {
  const sinceMs = wallMs(nowMs - runLimits.outcomeDays * DAY_MS);
  if (fromMs >= sinceMs) return null;
  // No job is older than the first change that anybody has made, unless it was restored.
  const firstChange = state.get('audit', auditKey(0));
  if (firstChange === undefined || firstChange.atMs < sinceMs) return sinceMs;
  // Restored jobs bring the counts of their deleted runs. Their days are local ones, so the limit is rounded up.
  const lastDay = Math.ceil(sinceMs / DAY_MS);
  for (const records of scanInSlices(state, 'jobDays', '', RECORDS_PER_SLICE)) {
    if (records.flat().some(({ day, endsGap }) => endsGap === true || day <= lastDay)) return sinceMs;
    yield;
  }
  return null;
}

import { type WallMs, wallMs } from '../../../common/units.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { DueTimes } from '../history/outcome-ranges.ts';
import { forDueTime } from '../launch/purposes.ts';
import { countUnlisted, limits } from './not-done-ledger.ts';
import type { NotDoneRun } from './records.ts';

/**
 * Returns one record for due times that weren't done. Times that are unknown or exceed the limit are only counted.
 * `nextMs` is the first due time after them.
 */
export function recordOfDueTimes<Common extends Pick<NotDoneRun, 'job' | 'recordedMs'>>(
  ledger: Ledger,
  of: Common,
  due: DueTimes,
  nextMs: number,
): Common & Pick<NotDoneRun, 'purpose' | 'atMs' | 'laterMs'> {
  const [firstMs = due.toMs, ...laterMs] = latestDueTimes(due, nextMs);
  const unlisted = due.count - 1 - laterMs.length;
  if (unlisted > 0) countUnlisted(ledger, { ...of, purpose: forDueTime(firstMs) }, unlisted, wallMs(firstMs - 1));
  const purpose = forDueTime(firstMs, nextMs > 0 ? (laterMs[0] ?? nextMs) : 0);
  return { ...of, purpose, atMs: firstMs, ...(laterMs.length > 0 && { laterMs }) };
}

/** After a long outage, only the first and the last due time are recorded. If they aren't evenly spaced, only the last is known. */
function latestDueTimes({ fromMs, toMs, count, gapsMs }: DueTimes, nextMs: number): readonly WallMs[] {
  const times = [fromMs];
  for (const gapMs of gapsMs ?? []) times.push(wallMs((times.at(-1) ?? 0) + gapMs));
  if (times.length === count) return times;
  const stepMs = (toMs - fromMs) / (count - 1);
  const length = count === 2 || stepMs === nextMs - toMs ? Math.min(count, limits.notDoneDueTimes) : 1;
  return Array.from({ length }, (_, at) => wallMs(toMs - (length - 1 - at) * stepMs));
}

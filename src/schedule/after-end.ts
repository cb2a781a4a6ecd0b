import { wallMs } from '../common/units.ts';
import { parseGoDuration } from '../encoding/go-text.ts';

/** The words after the interval of a schedule whose interval begins when the last run has ended. */
export const afterEndWords = ' after the last run';

/** The anchor of such a schedule while a run is open. No due time follows it. */
export const openAnchorMs = wallMs(Date.UTC(9999, 11, 31));

/** Returns the interval of such a schedule. Null for all other schedules. */
export function intervalAfterEndSeconds(schedule: string): number | null {
  if (!schedule.endsWith(afterEndWords) || !schedule.startsWith('@every ')) return null;
  const duration = parseGoDuration(schedule.slice('@every '.length, -afterEndWords.length));
  return duration.ok ? Math.max(1, Number(duration.nanoseconds / 1_000_000_000n)) : null;
}

import { type WallMs, wallMs } from '../../../common/units.ts';
import { previousDueMs } from '../../runs/placeholders/fill-run-dates.ts';
import type { SubmittedJob } from '../records.ts';
import type { JobRules } from './job-rules.ts';

/* Notes on a step that succeeds with other inputs than its author expects. */

const HOUR_MS = 3_600_000;
const WEEK_MS = 7 * 24 * HOUR_MS;

/**
 * Returns the current distance from a due time of the leader to the closest one of another parent, if a change of the clocks
 * makes the due time on the other side the closest. Otherwise undefined.
 */
export function findFlippingDistance(
  rules: JobRules,
  [leader, other]: readonly [SubmittedJob, SubmittedJob],
  offsetMs: number,
  nowMs: WallMs,
): number | undefined {
  if (leader.timezone === other.timezone && !`${leader.schedule}${other.schedule}`.includes('TZ=')) return undefined;
  const anchored = { ...other, anchorMs: nowMs };
  const distanceAfter = (fromMs: number): number => {
    const [leaderMs] = rules.dueTimes(leader, nowMs, wallMs(fromMs));
    if (leaderMs === undefined) return 0;
    const wantedMs = wallMs(leaderMs + offsetMs);
    const [laterMs = Number.POSITIVE_INFINITY] = rules.dueTimes(other, nowMs, wallMs(wantedMs - 1));
    const earlierMs = previousDueMs(rules, anchored, wantedMs) ?? Number.NEGATIVE_INFINITY;
    return (wantedMs - earlierMs <= laterMs - wantedMs ? earlierMs : laterMs) - wantedMs;
  };
  const currentMs = distanceAfter(nowMs);
  if (Math.abs(currentMs) < 6 * HOUR_MS) return undefined;
  // Two zones can change their clocks by an hour each, in opposite directions.
  for (let week = 1; week <= 52; week += 1)
    if (Math.abs(currentMs + distanceAfter(nowMs + week * WEEK_MS)) <= 2 * HOUR_MS) return currentMs + offsetMs;
  return undefined;
}

import { type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { SubmittedJob } from '../../jobs/records.ts';

/** Weekdays and days of the month meet in all combinations within this time. */
const SEARCHED_MS = 8 * 366 * 86_400_000;
const SEARCHED_STEPS = 2_000;

/** Whether these schedules are never all due within this time of each other. False if that isn't certain. */
export function neverMeet(rules: JobRules, jobs: readonly SubmittedJob[], withinMs: number, nowMs: WallMs): boolean {
  let afterMs = nowMs;
  for (let step = 0; step < SEARCHED_STEPS; step += 1) {
    const dueTimes = jobs.map((job) => rules.next(job, nowMs, afterMs));
    const dueMs = dueTimes.filter((at) => at !== null).map(wallMsOfInstant);
    const lastMs = Math.max(...dueMs);
    if (dueMs.length < jobs.length || lastMs - Math.min(...dueMs) <= withinMs) return false;
    if (lastMs - nowMs > SEARCHED_MS) return true;
    afterMs = wallMs(lastMs - withinMs - 1);
  }
  // Schedules that are due this often repeat within weeks.
  return true;
}

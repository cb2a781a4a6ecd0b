import { stampOfText, type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { fromLocal, localDay } from '../../schedules/local-time.ts';
import { runLimits } from '../limits.ts';
import { type DueOutcome, dueOutcomes } from '../records.ts';
import { type JobDay, readDays } from './read-days.ts';

/** `uncertain`: the run may have succeeded. */
type DayResult = DueOutcome | 'uncertain';

const DAY_MS = 86_400_000;

/**
 * Returns what the lines of their days say about due times that the history no longer has. A time is left out if it had no
 * success, and nothing else is known.
 */
export function resultsByDay(
  state: Pick<StateReads, 'get' | 'list' | 'scan'>,
  rules: JobRules,
  job: JobRecord,
  { dueTimes, nowMs }: { readonly dueTimes: readonly WallMs[]; readonly nowMs: WallMs },
): ReadonlyMap<WallMs, DayResult> {
  const { zone, days, completeSinceDay } = readDays(state, rules, job, nowMs);
  // The permanent ID of a job is the stamp of its creation.
  const createdMs = Number((stampOfText(state.get('jobIds', job.name) ?? '') ?? 0n) / 1_000_000n);
  const recordedSinceMs = beginningOfHistory(state, job, nowMs);
  const forgotten = dueTimes.filter((dueMs) => dueMs >= createdMs && dueMs < recordedSinceMs);
  const askedDays = new Set(forgotten.map((dueMs) => localDay(zone, dueMs)));
  const countDueTimes = (day: number): number => {
    const endMs = fromLocal(zone, (day + 1) * DAY_MS);
    let count = 0;
    for (const dueMs of rules.dueTimes(job, job.anchorMs, wallMs(fromLocal(zone, day * DAY_MS) - 1))) {
      if (dueMs >= endMs) break;
      count += 1;
    }
    return count;
  };
  const ofDays = new Map(
    days.filter(({ day }) => askedDays.has(day)).map((line) => [line.day, resultOfDay(line, countDueTimes(line.day))]),
  );
  const results = new Map<WallMs, DayResult>();
  for (const dueMs of forgotten) {
    const day = localDay(zone, dueMs);
    const result = day < completeSinceDay ? 'uncertain' : ofDays.get(day);
    if (result !== undefined) results.set(dueMs, result);
  }
  return results;
}

/** The history isn't in backups, so that of a restored job begins later than usual. */
function beginningOfHistory(state: Pick<StateReads, 'list'>, job: JobRecord, nowMs: WallMs): number {
  const ranges = state.list('history', `${job.name}\0`).flatMap((record) => record.ranges);
  const firstMs = ranges.reduce<number>((earliest, range) => Math.min(earliest, range.firstMs), job.effectiveFromMs);
  return Math.max(firstMs, nowMs - runLimits.outcomeDays * DAY_MS);
}

function resultOfDay({ runs, storedRuns }: JobDay, dueTimes: number): DayResult | undefined {
  const total = Object.values(runs).reduce((sum, count) => sum + count, 0);
  if (total === storedRuns) return undefined;
  const only = dueOutcomes.find((outcome) => runs[outcome] === total);
  if (only !== undefined && total >= dueTimes) return only;
  return runs.succeeded > 0 ? 'uncertain' : undefined;
}

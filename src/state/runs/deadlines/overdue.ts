import { oncePerKey } from '../../../common/caches.ts';
import { type JobName, type WallMs, wallMs } from '../../../common/units.ts';
import { hasDueTimes } from '../../../schedule/kinds.ts';
import { selectsJob } from '../../jobs/job-selector.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { SchedulePause } from '../../pauses/records.ts';
import { awaitsAll, lineOf, parentRecordsOf } from '../chains/after.ts';
import { currentGapMs } from '../launch/purposes.ts';
import { firstAfter, type Period } from '../report/due-times.ts';
import { releasedMsOf } from '../timing/held-work.ts';
import { hasExpired } from '../timing/period.ts';
import { createdMsOf, dueFatesOf, excusedCycles, type FateReads, nextDueMsOf, type Times } from './owed-times.ts';

/** What was expected of a job since its last success. */
interface Demand {
  /** When it first had to run again. Infinity if that time hasn't come. */
  readonly firstMs: number;
  /** The periods in which a person's choice has kept it from running. They may overlap. */
  readonly excused: readonly Period[];
}

/**
 * Returns the start of the period in which a job should have succeeded again (`notify.overdue_after`), or null if it isn't
 * overdue. The period normally starts with the last success. If the schedule itself has a longer gap, for example at
 * weekends, it starts with the next due time instead. Excused time doesn't count. `pauses`: the recent ones, for jobs that
 * have no due times.
 */
export function findOverdueSince(
  reads: FateReads,
  job: JobRecord,
  limit: { readonly overdueMs: number; readonly nowMs: WallMs },
  pauses: readonly SchedulePause[],
): WallMs | null {
  const { overdueMs, nowMs } = limit;
  const sinceMs = wallMs(Math.max(job.lastDone?.atMs ?? 0, createdMsOf(reads, job)));
  if (job.disabled || nowMs - sinceMs <= overdueMs) return null;
  if (hasExpired(job, nowMs)) return null;
  const { firstMs, excused } = demandsIn(reads, job, { fromMs: sinceMs, toMs: nowMs }, pauses)(job.name);
  const fromMs = wallMs(firstMs - sinceMs > overdueMs ? firstMs : sinceMs);
  if (fromMs > nowMs) return null;
  const owedForMs = nowMs - fromMs - coveredMs(excused, { fromMs, toMs: nowMs });
  return owedForMs > overdueMs ? fromMs : null;
}

/** Returns a function that finds the demand on the watched job, or on one of its ancestors. */
function demandsIn(
  reads: FateReads,
  watched: JobRecord,
  period: Period,
  pauses: readonly SchedulePause[],
): (name: JobName) => Demand {
  const demandOf: (name: JobName) => Demand = oncePerKey((name: JobName): Demand => {
    const job = reads.state.job(name) ?? watched;
    const { firstMs, excused } =
      job.parentJob === ''
        ? ofSchedule(reads, job, period, name !== watched.name)
        : ofChild(reads, job, period, demandOf);
    const paused = pauses.filter(({ selector }) => selectsJob(selector, job));
    const own = [
      ...paused.map(({ fromMs, untilMs }) => ({ fromMs, toMs: untilMs })),
      ...disabledPeriod(job, period),
      ...waitsForHours(reads, job),
    ];
    return { firstMs, excused: [...excused, ...own] };
  });
  return demandOf;
}

function ofSchedule(reads: FateReads, job: JobRecord, period: Period, isAncestor: boolean): Demand {
  if (!hasDueTimes(job.schedule)) return { firstMs: period.fromMs, excused: [] };
  const fates = dueFatesOf(reads, job, period);
  const owedAfter = (atMs: WallMs): number =>
    Math.min(...fates.owed.map((times) => firstAfter(times, atMs) ?? Number.POSITIVE_INFINITY));
  // An excuse lasts until the job has to run again.
  const lasting = ({ firstMs, lastMs }: Times): Period => ({ fromMs: firstMs, toMs: wallMs(owedAfter(lastMs)) });
  const firstMs = owedAfter(period.fromMs);
  // A parent that is never due again doesn't excuse its child, because nobody would notice that it has stopped running.
  const hasEnded = isAncestor && !job.disabled && nextDueMsOf(reads, job) === null && fates.excused.length === 0;
  return {
    firstMs: hasEnded && !Number.isFinite(firstMs) ? period.fromMs : firstMs,
    excused: fates.excused.map(lasting),
  };
}

function ofChild(reads: FateReads, job: JobRecord, period: Period, demandOf: (name: JobName) => Demand): Demand {
  const parents = parentRecordsOf(reads.state, job);
  const demands = parents.map(({ name }) => demandOf(name));
  const times = demands.map(({ firstMs }) => firstMs);
  if (times.length === 0) return { firstMs: period.fromMs, excused: [] };
  const firstMs = awaitsAll(job) ? Math.max(...times) : Math.min(...times);
  // If any parent can start the job, the others don't excuse it.
  const deciding = awaitsAll(job) ? demands : demands.filter((one) => one.firstMs === firstMs).slice(0, 1);
  // A skipped cycle excuses the job until the next one.
  const gapMs = Math.max(...lineOf(reads.state, job.name).map(currentGapMs));
  const skipped = excusedCycles(reads, job).map(({ fromMs, toMs }) => ({ fromMs, toMs: wallMs(toMs + gapMs) }));
  return { firstMs, excused: [...deciding.flatMap(({ excused }) => excused), ...skipped] };
}

function waitsForHours({ state }: FateReads, { name, hours, openRuns }: JobRecord): readonly Period[] {
  const open = hours === null || openRuns === 0 ? [] : state.openRuns(name);
  return open.map((run) => ({ fromMs: run.scheduledAtMs, toMs: releasedMsOf(run) }));
}

function disabledPeriod({ disabled, lastDisabled }: JobRecord, whole: Period): readonly Period[] {
  if (disabled) return [{ fromMs: lastDisabled?.fromMs ?? whole.fromMs, toMs: whole.toMs }];
  return lastDisabled === null ? [] : [{ fromMs: lastDisabled.fromMs, toMs: lastDisabled.untilMs }];
}

/** Returns how much of the whole period lies in at least one of the parts. */
function coveredMs(parts: readonly Period[], whole: Period): number {
  let totalMs = 0;
  let reachedMs: number = whole.fromMs;
  for (const { fromMs, toMs } of parts.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const endMs = Math.min(toMs, whole.toMs);
    totalMs += Math.max(0, endMs - Math.max(fromMs, reachedMs));
    reachedMs = Math.max(reachedMs, endMs);
  }
  return totalMs;
}

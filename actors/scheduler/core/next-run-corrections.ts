import {
  compareInstants,
  type JobName,
  type MonoMs,
  monoMs,
  type WallMs,
  wallMs,
  wallMsOfInstant,
  ZERO_INSTANT,
} from '../../../src/common/units.ts';
import type { Schedule } from '../../../src/schedule/compiled-schedule.ts';
import { getNextRun, type ScheduleInterner, zoneOf } from '../../../src/schedule/schedule.ts';
import { jobSchedule } from '../../../src/state/jobs/job-schedule.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { RewindItem } from '../../../src/state/schedules/command-fields.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { type DefaultTimezone, zoneSinceMs } from '../../../src/state/settings/records.ts';
import { schedulerLimits } from './limits.ts';

/** Returns the corrected next run of a job. Null if the stored one is correct with the defaults of the cluster. */
export function findCorrection(
  job: JobRecord,
  schedules: ScheduleInterner,
  zone: DefaultTimezone | null,
  nowMs: WallMs,
): RewindItem | null {
  if (zone === null || job.scheduleRevision > zone.index || !jobSchedule(job).active) return null;
  const compiled = schedules.compile(job, job.name);
  if (!compiled.ok) return null;
  const usesDefaultRule =
    job.clockChange === null && zone.clockChange !== undefined && zoneOf(compiled.schedule) !== null;
  const hasNewRules = job.scheduleRevision <= (zone.rules?.index ?? -1) && dependsOnZone(compiled.schedule);
  if (compiled.usesDefaultZone !== true && !usesDefaultRule && !hasNewRules) return null;
  const sinceMs = zoneSinceMs(zone, compiled.usesDefaultZone === true);
  const storedMs = wallMsOfInstant(job.next);
  // A job that is due now needs no correction, because its launch stores the next run anyway.
  if (storedMs <= nowMs && storedMs > sinceMs) return null;
  const afterMs = wallMs(Math.max(nowMs, job.highWaterMs, sinceMs));
  const next = getNextRun(job, compiled.schedule, afterMs, job.anchorMs);
  return compareInstants(next ?? ZERO_INSTANT, job.next) === 0 ? null : { job: job.name, next };
}

const dependsOnZone = (schedule: Schedule): boolean =>
  schedule.type === 'inHours' || schedule.type === 'onDays' || zoneOf(schedule) !== null;

/** Pause between two batches of corrections, so that launches are not delayed. */
const BATCH_INTERVAL_MS = 100;

/** Corrects the stored next runs of jobs after the default time zone or the rules were changed. */
export class NextRunCorrections {
  readonly #names = new Set<JobName>();
  #notBeforeMs = 0;

  add(name: JobName): void {
    this.#names.add(name);
  }

  /** Returns the corrections to propose now. A proposal can get lost, so a job stays here until `find` returns null. */
  takeDue(atMs: MonoMs, find: (name: JobName) => RewindItem | null): readonly RewindItem[] {
    if (this.#names.size === 0 || atMs < this.#notBeforeMs) return [];
    const names = [...this.#names].slice(0, schedulerLimits.historiesPerPruneTurn);
    const isAll = names.length === this.#names.size;
    const items: RewindItem[] = [];
    for (const name of names) {
      this.#names.delete(name);
      const item = find(name);
      if (item === null) continue;
      items.push(item);
      this.#names.add(name);
    }
    this.#notBeforeMs = atMs + (isAll ? scheduleLimits.dueRetryMs : BATCH_INTERVAL_MS);
    return items;
  }

  nextDeadline(): MonoMs | null {
    return this.#names.size === 0 ? null : monoMs(this.#notBeforeMs);
  }
}

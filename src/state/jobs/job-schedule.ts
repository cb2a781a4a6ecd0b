import { hasFixedDueTimes } from '../../schedule/kinds.ts';
import { catchupOf } from '../inbound/grace.ts';
import type { JobSchedule } from '../machine/changes.ts';
import { neededTags } from '../nodes/targets.ts';
import { hasSurplusAttempts, retentionAgeMs } from '../runs/history/retention.ts';
import { placementOf } from '../runs/launch/launch-rules.ts';
import { isFromCrontab } from '../schedules/catchup.ts';
import type { JobDefinition, JobRecord } from './records.ts';

/** Returns the part of a job that the scheduler needs. */
export function jobSchedule(job: JobRecord): JobSchedule {
  return {
    name: job.name,
    schedule: job.schedule,
    timezone: job.timezone,
    clockChange: job.clockChange,
    calendars: job.calendars,
    hours: job.hours,
    latestOnly: job.latestOnly,
    startsAt: job.startsAt,
    expiresAt: job.expiresAt,
    catchup: catchupOf(job),
    tags: neededTags(job),
    scheduleRevision: job.scheduleRevision,
    effectiveFromMs: job.effectiveFromMs,
    anchorMs: job.anchorMs,
    highWaterMs: job.highWaterMs,
    recordedAhead: job.recordedAhead,
    retentionAgeMs: retentionAgeMs(job),
    hasSurplus: hasSurplusAttempts(job),
    active: isActive(job) && job.quarantine === null && job.perNode !== true,
    ...placementOf(job),
    ...(isFromCrontab(job) && { isFromCrontab: true }),
    ...(startsOnlyNewest(job) && { startsOnlyNewest: true }),
    ...(job.heartbeat !== null && { expectsPing: true }),
    ...(hasAlarm(job) && job.perNode !== true ? { hasAlarm: true } : {}),
  };
}

const startsOnlyNewest = ({ latestOnly, concurrency, heartbeat }: JobRecord): boolean =>
  heartbeat === null && (latestOnly ?? (concurrency === 'forbid' || concurrency === 'replace'));

const hasAlarm = ({ notify }: JobRecord): boolean =>
  (notify?.slowAfter ?? notify?.overdueAfter ?? notify?.doneBy ?? null) !== null;

export const isActive = (job: JobDefinition): boolean =>
  !job.disabled && job.parentJob === '' && (job.trigger === null || job.schedule !== '');

/** Whether the scheduler launches the job itself, at times that don't depend on its runs. */
export const launchesFixedTimes = (job: JobDefinition): boolean =>
  isActive(job) && job.perNode !== true && hasFixedDueTimes(job.schedule);

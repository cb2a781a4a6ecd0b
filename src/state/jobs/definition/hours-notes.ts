import { type WallMs, wallMs } from '../../../common/units.ts';
import type { Openings } from '../../../schedule/hours/opening.ts';
import { firstAllowedMs, openingsOf } from '../../runs/timing/may-start.ts';
import { periodOf } from '../../runs/timing/period.ts';
import { hasHashedTimes } from '../../runs/timing/spread.ts';
import { LocalTimes, zoneOfJob } from '../../schedules/local-time.ts';
import type { SubmittedJob } from '../records.ts';
import type { JobRules, Timing } from './job-rules.ts';
import { followsClock, intervalMsOf } from './time-notes.ts';

/* Says which due times of a job its `hours` move or leave out. */

type TimedJob = Timing & Pick<SubmittedJob, 'parentJob'> & Partial<Pick<SubmittedJob, 'expiresAt' | 'perNode'>>;

/** Covers a week with three openings a day, and each weekday for a monthly job. */
const EXAMINED_PERIODS = 48;

interface Effects {
  readonly hasAllowedTimes: boolean;
  readonly waits: readonly { readonly dueMs: number; readonly startMs: number }[];
  /** The first due time that is left out. */
  readonly leftOutMs: number | null;
}

export function hoursNotes(job: TimedJob, rules: JobRules, nowMs: WallMs): readonly string[] {
  if (job.hours == null) return [];
  const openings = openingsOf(rules, { ...job, hours: job.hours });
  if (openings === null || job.parentJob !== '' || !Number.isFinite(openings(nowMs).untilMs)) return [];
  // These times depend on when the job was saved, or on the node, so an example could be wrong.
  if (intervalMsOf(job.schedule) !== null || (job.perNode === true && hasHashedTimes(job)))
    return [
      job.latestOnly === false
        ? 'all due times outside the hours wait until these open'
        : 'of the due times outside the hours, only the latest can wait until these open. The others are left out',
    ];
  if (!followsClock(job)) return [];
  const times = new LocalTimes(zoneOfJob(rules, job), nowMs);
  return describeEffects(findEffects(job, rules, openings, nowMs), times);
}

/** Goes through the open and the closed periods that contain due times, because a frequent job has too many of these. */
function findEffects(job: TimedJob, rules: JobRules, openings: Openings, nowMs: WallMs): Effects {
  const nextOf = (timing: Timing, afterMs: number): number => {
    const [dueMs = Number.POSITIVE_INFINITY] = rules.dueTimes(timing, nowMs, wallMs(afterMs));
    return dueMs;
  };
  const { firstMs, lastMs } = periodOf(job);
  const withoutHours = { ...job, hours: null };
  const waits: Effects['waits'][number][] = [];
  let hasAllowedTimes = false;
  let leftOutMs: number | null = null;
  let afterMs = Math.max(nowMs, firstMs - 1);
  for (let period = 0; period < EXAMINED_PERIODS; period += 1) {
    const plainMs = nextOf(withoutHours, afterMs);
    if (!Number.isFinite(plainMs) || plainMs > lastMs) break;
    const startMs = firstAllowedMs(openings, plainMs);
    const dueMs = nextOf(job, afterMs);
    hasAllowedTimes ||= startMs === plainMs;
    if (dueMs > plainMs) leftOutMs ??= plainMs;
    if (dueMs < startMs) waits.push({ dueMs, startMs });
    afterMs = (startMs === plainMs ? openings(plainMs).untilMs : startMs) - 1;
  }
  return { hasAllowedTimes, waits, leftOutMs };
}

function describeEffects({ hasAllowedTimes, waits, leftOutMs }: Effects, times: LocalTimes): readonly string[] {
  const dated = (atMs: number): string => `${times.time(atMs)} on ${times.day(atMs)}`;
  const [first] = waits;
  const others = first === undefined ? 'due times' : 'some due times';
  const leftOut = leftOutMs === null ? [] : [`${others} outside the hours are left out, first ${dated(leftOutMs)}`];
  if (first === undefined) return leftOut;
  const opening = times.time(first.startMs);
  if (!hasAllowedTimes && waits.every(({ startMs }) => times.time(startMs) === opening))
    return [`each run waits until ${opening}, because it is due outside the hours`, ...leftOut];
  const start = new LocalTimes(times.zone, first.dueMs).at(first.startMs);
  return [`runs that are due outside the hours wait: the run of ${dated(first.dueMs)} starts at ${start}`, ...leftOut];
}

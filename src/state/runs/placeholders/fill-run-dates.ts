import type { StringMap } from '../../../common/string-map.ts';
import { type WallMs, wallMs } from '../../../common/units.ts';
import { civilDay, dayNumber, daysInMonth, SECONDS_PER_DAY } from '../../../encoding/calendar.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import { currentName } from '../../jobs/former-names.ts';
import type { TimedDefinition } from '../../jobs/job-changes.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { isAtNamedMidnights, type Zone, zoneOfJob } from '../../schedules/local-time.ts';
import { formerZoneAt } from '../../settings/former-zones.ts';
import { keyOfRun, type Run, type RunPurpose } from '../records.ts';
import {
  type bases,
  conversions,
  found,
  hasRunDates,
  type LocalTime,
  numberOf,
  runDateError,
  timeWithMilliseconds,
  valid,
} from './run-dates.ts';

type Base = (typeof bases)[number];
const step = /([+-]\d+)(h|d|w|mo|y)/g;

const format = (time: LocalTime, layout: string): string =>
  layout.replace(/%(.)/gs, (all, name: string) => conversions[name]?.(time) ?? all);

/** Moves the time by the offsets of a placeholder. Hours are absolute. All other offsets keep the time of day. */
function shifted(atMs: WallMs, offsets: string, { offsetMs }: Zone): LocalTime {
  const steps = [...offsets.matchAll(step)].map(([, count, unit = '']) => ({ count: Number(count), unit }));
  const hours = steps.reduce((sum, { count, unit }) => (unit === 'h' ? sum + count : sum), 0);
  const movedMs = atMs + hours * 3_600_000;
  const localSeconds = Math.floor((movedMs + offsetMs(movedMs)) / 1_000);
  const date = civilDay(Math.floor(localSeconds / SECONDS_PER_DAY), { year: 0, month: 0, day: 0 });
  for (const { count, unit } of steps) {
    if (unit === 'd' || unit === 'w') civilDay(numberOf(date) + count * (unit === 'w' ? 7 : 1), date);
    else if (unit !== 'h') {
      const months = date.year * 12 + date.month - 1 + count * (unit === 'y' ? 12 : 1);
      [date.year, date.month] = [Math.floor(months / 12), (((months % 12) + 12) % 12) + 1];
      // One month before 31 March is the last day of February.
      date.day = Math.min(date.day, daysInMonth(date.year, date.month));
    }
  }
  const secondOfDay = ((localSeconds % SECONDS_PER_DAY) + SECONDS_PER_DAY) % SECONDS_PER_DAY;
  const daysMs = (numberOf(date) - Math.floor(localSeconds / SECONDS_PER_DAY)) * SECONDS_PER_DAY * 1_000;
  const localMs = movedMs + offsetMs(movedMs) + daysMs;
  // Another day may be on the other side of a change of the clocks.
  const ownOffsetMs = daysMs === 0 ? offsetMs(movedMs) : offsetMs(localMs - offsetMs(movedMs + daysMs));
  return { ...date, secondOfDay, offsetMinutes: Math.round(ownOffsetMs / 60_000) };
}

type Rules = Pick<JobRules, 'defaultTimezone' | 'offsetSeconds' | 'dueTimes' | 'hasEarlierRules'>;

const MINUTE_MS = 60_000;
/** The previous due time is searched in these periods, so that few due times are computed, however often a job runs. */
const searchedMs = [MINUTE_MS, 60 * MINUTE_MS, 1_440 * MINUTE_MS, 32 * 1_440 * MINUTE_MS, 3_000 * 1_440 * MINUTE_MS];

/** Returns the last time before `dueMs` at which the job was due by this schedule. Null if there is none. */
export function previousDueMs(
  rules: Pick<Rules, 'dueTimes'>,
  job: Parameters<Rules['dueTimes']>[0] & Pick<TimedDefinition, 'anchorMs'>,
  dueMs: WallMs,
): WallMs | null {
  for (const periodMs of searchedMs) {
    let latest: WallMs | null = null;
    for (const atMs of rules.dueTimes(job, job.anchorMs, wallMs(dueMs - periodMs))) {
      if (atMs >= dueMs) break;
      latest = atMs;
    }
    if (latest !== null) return latest;
  }
  return null;
}

export interface RunDate {
  /** The definition with which the run has started. */
  readonly job: TimedDefinition | undefined;
  /** When the run was due, or when it was requested. */
  readonly dueMs: WallMs;
  /** The previous due time, if the run has stored it. */
  readonly previousMs?: WallMs | undefined;
  /** Undefined if there is no run yet. */
  readonly run?: Pick<Run, 'scheduledAtMs' | 'lastSuccessMs'> | undefined;
}

export function zoneOfDates(rules: Rules, job: TimedDefinition | undefined): Zone {
  // Upgrading from 0.13: such a schedule is still due at midnight in the default zone.
  const usesDefaultZone = rules.hasEarlierRules?.() === true && isAtNamedMidnights(job?.schedule ?? '');
  return zoneOfJob(rules, usesDefaultZone ? undefined : job);
}

function timeOfBase(rules: Rules, { job, dueMs, previousMs, run }: RunDate, base: Base): WallMs | null {
  if (base === 'previous') return previousMs ?? (job === undefined ? null : previousDueMs(rules, job, dueMs));
  if (base === 'last_success') return run?.lastSuccessMs || null;
  return base === 'scheduled_at' ? (run?.scheduledAtMs ?? dueMs) : dueMs;
}

/**
 * Replaces the dates in the values of a run's parameters. Without an earlier due time or success, `${run.previous}` and
 * `${run.last_success}` are empty.
 */
export function fillRunDates(values: StringMap, rules: Rules, date: RunDate): StringMap {
  if (!hasRunDates(values)) return values;
  const zone = zoneOfDates(rules, date.job);
  const fill = (all: string, inner: string): string => {
    const [, base, offsets = '', givenLayout] = valid.exec(inner) ?? [];
    // Before its run begins, the last success isn't known.
    if (runDateError(all) !== null || (base === 'last_success' && date.run?.lastSuccessMs === undefined)) return all;
    const fromMs = timeOfBase(rules, date, base as Base);
    if (fromMs === null) return '';
    const isInstant = base === 'scheduled_at' || base === 'last_success';
    if (isInstant && givenLayout === undefined && offsets === '') return timeWithMilliseconds(fromMs);
    const layout = givenLayout ?? (isInstant ? '%Y-%m-%dT%H:%M:%S%z' : '%Y-%m-%d');
    if (base !== 'month') return format(shifted(fromMs, offsets, zone), layout);
    // The offset is counted from the first day of the month.
    const first = shifted(fromMs, '', zone);
    const [year, month] = [first.year, first.month];
    const startMs = dayNumber(year, month, 1) * SECONDS_PER_DAY * 1_000;
    const local = shifted(wallMs(startMs), offsets, { name: '', offsetMs: () => 0 });
    const localMs = (numberOf(local) * SECONDS_PER_DAY + local.secondOfDay) * 1_000;
    const offsetMinutes = Math.round(zone.offsetMs(localMs - zone.offsetMs(localMs)) / 60_000);
    return format({ ...local, offsetMinutes }, layout);
  };
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, value.replace(found, fill)]));
}

/** Returns the date of a run with its time, such as `2026-12-24 01:00:00`. */
export const localTimeOfRun = (rules: Rules, { job, dueMs }: RunDate): string =>
  format(shifted(dueMs, '', zoneOfDates(rules, job)), '%Y-%m-%d %H:%M:%S');

/** Like `dateOfWork`, for a stored run. */
export function dateOfRun(
  state: Pick<StateReads, 'get' | 'job' | 'single'>,
  { job: name, runStamp, scheduledAtMs }: Pick<Run, 'job' | 'runStamp' | 'scheduledAtMs'>,
  job: TimedDefinition | undefined,
): RunDate {
  const run = state.get('runs', keyOfRun(name, runStamp));
  return { ...dateOfWork(state, run?.purpose ?? { forMs: scheduledAtMs }, job), run: run ?? { scheduledAtMs } };
}

/**
 * Returns the time from which the dates of a run are counted, and the definition with their time zone and schedule. A chain
 * has one date: that of the run that began it, in its time zone, unless the job has its own.
 */
export function dateOfWork(
  state: Pick<StateReads, 'get' | 'job' | 'single'>,
  { origin, forMs: dueMs, previousMs, isBackfill }: Pick<RunPurpose, 'origin' | 'forMs' | 'previousMs' | 'isBackfill'>,
  job: TimedDefinition | undefined,
): RunDate {
  const first = origin === undefined ? undefined : state.job(currentName(state, origin));
  if (job === undefined) return { job, dueMs, previousMs };
  // A backfill has the due times of the current schedule, so it also has the current time zone.
  const timezone = isBackfill
    ? job.timezone || (first?.timezone ?? '')
    : timezoneAt(state, first === undefined ? [job] : [job, first], dueMs);
  if (first === undefined) return { job: timezone === job.timezone ? job : { ...job, timezone }, dueMs, previousMs };
  const { schedule, anchorMs, startsAt, clockChange, calendars, hours, latestOnly } = first;
  const timing = {
    name: first.name,
    schedule,
    anchorMs,
    startsAt,
    clockChange,
    calendars,
    hours,
    latestOnly,
    timezone,
  };
  return { job: { ...job, ...timing }, dueMs, previousMs };
}

/** Returns the first time zone that one of the jobs or the cluster had at this time. Empty for the current one of the cluster. */
function timezoneAt(state: Pick<StateReads, 'get' | 'single'>, jobs: readonly TimedDefinition[], atMs: WallMs): string {
  const own = jobs.map(
    ({ name, timezone }) => formerZoneAt(state.get('progress', name)?.formerZones, atMs) ?? timezone,
  );
  return own.find((name) => name !== '') ?? formerZoneAt(state.single('counters')?.timezone?.former, atMs) ?? '';
}

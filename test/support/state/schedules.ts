import { type Instant, wallMs } from '../../../src/common/units.ts';
import { type CalendarRule, type CalendarSource, noCalendars } from '../../../src/schedule/calendars.ts';
import type { Schedule } from '../../../src/schedule/compiled-schedule.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { type CompileResult, compileSchedule, nextInstant } from '../../../src/schedule/schedule.ts';
import { IntlZones } from '../../../src/schedule/time-zones.ts';

/** Time zones of a server whose local time is UTC. */
export const testZones = new IntlZones('UTC');

interface Options {
  readonly jobName?: string;
  readonly timezone?: string;
  readonly clockChange?: 'once' | 'wall_clock';
  readonly calendars?: CalendarRule & CalendarSource;
}

export const compile = (spec: string, options: Options = {}): CompileResult =>
  compileSchedule(
    { schedule: spec, timezone: '', ...options },
    { jobName: 'job', zones: testZones, extensions: cronExtensions, calendars: noCalendars, ...options },
  );

export function compiled(spec: string, options: Options = {}): Schedule {
  const result = compile(spec, options);
  if (!result.ok) throw new Error(result.error);
  return result.schedule;
}

export function errorOf(spec: string, options: Options = {}): string {
  const result = compile(spec, options);
  return result.ok ? 'accepted' : result.error;
}

export const isoOf = ([seconds, nanos]: Instant): string => new Date(seconds * 1000 + nanos / 1e6).toISOString();

/** Returns the next due times in ISO format. If there are fewer than `count`, the last item is `never`. */
export function nextTimes(schedule: Schedule, from: string, count: number): string[] {
  const times: string[] = [];
  const anchorMs = wallMs(Date.parse(from));
  for (let atMs = anchorMs; times.length < count; ) {
    const next = nextInstant(schedule, atMs, anchorMs);
    if (next === null) return [...times, 'never'];
    times.push(isoOf(next).replace('.000Z', 'Z'));
    atMs = wallMs(next[0] * 1000 + Math.ceil(next[1] / 1e6));
  }
  return times;
}

import type { JsonObject } from '../../encoding/json-object.ts';
import { Refusal, type TrackedValue } from '../tracked-value.ts';
import { periods } from './crontab.ts';

/** The hours in which anacron starts jobs. `until` is the first hour in which it no longer does. */
interface Hours {
  readonly from: number;
  readonly until: number;
}

/** Null if the file doesn't restrict the hours. */
function allowedHoursOf(line: TrackedValue): Hours | null {
  const range = line.at('START_HOURS_RANGE');
  const [written, from = '0', until = '24'] = /^(\d+)-(\d+)$/.exec(range.text()) ?? [];
  if (range.isSet && (written === undefined || Number(from) >= Math.min(Number(until), 24)))
    throw range.invalid('a range of hours, such as 3-22');
  const hours = { from: Number(from), until: Math.min(Number(until), 24) };
  const preferred = line.at('PREFERRED_HOUR').count();
  if (preferred === null) return range.isSet ? hours : null;
  if (preferred < hours.from || preferred >= hours.until)
    throw line.at('PREFERRED_HOUR').invalid(`an hour from ${hours.from} to ${hours.until - 1}`);
  return { from: preferred, until: preferred + 1 };
}

function daysOf(line: TrackedValue): number {
  const period = line.at('anacron', 'period').text();
  const days = periods.get(period) ?? Number(period);
  if (days > 7 && !periods.has(period))
    throw new Refusal(
      `anacron runs this every ${days} days: write ${days === 365 ? '@yearly' : '@monthly'} instead, or create a job with the schedule "@every ${days * 24}h"`,
    );
  return days;
}

/**
 * Returns the job's keys `schedule`, `hours` and `catchup`. The job starts in the first hour in which anacron may start it, plus
 * its delay, and catches up if the machine was off.
 */
export function anacronTimingOf(
  line: TrackedValue,
  [, usualHour, ...date]: readonly string[],
  randomMinutes: number,
): JsonObject {
  const days = Math.min(daysOf(line), 30);
  const allowed = allowedHoursOf(line);
  const delayMinutes = (line.at('anacron', 'delayMinutes').count() ?? 0) + randomMinutes;
  const delayedHour = (allowed?.from ?? Number(usualHour)) + Math.floor(delayMinutes / 60);
  if (delayedHour > 23) throw new Refusal('anacron starts this on the next day: use a shorter delay');
  // Anacron checks the hour in which the delay ends, so no delay moves a start beyond the allowed hours.
  const [hour, minute] = [Math.min(delayedHour, (allowed?.until ?? 24) - 1), delayMinutes % 60];
  if (allowed === null)
    line.note(
      `Anacron has no fixed times, so its jobs start at ${usualHour}:00, plus their delay. For another hour, set PREFERRED_HOUR in the file`,
    );
  // The window ends with the allowed hours of the period's last day. A later run would wait until the next one is due.
  const windowMinutes = allowed === null ? days * 24 * 60 : ((days - 1) * 24 + allowed.until - hour) * 60 - minute;
  const [windowHours, rest] = [Math.floor(windowMinutes / 60), windowMinutes % 60];
  return {
    schedule: [0, minute, hour, ...date].join(' '),
    ...hoursKeyOf(allowed),
    catchup: { policy: 'once', window: `${windowHours === 0 ? '' : `${windowHours}h`}${rest === 0 ? '' : `${rest}m`}` },
  };
}

/** Returns the job's key `hours`, because a weekly or monthly job could otherwise be caught up at any time of day. */
function hoursKeyOf(allowed: Hours | null): JsonObject {
  if (allowed === null || allowed.until - allowed.from === 24) return {};
  return { hours: [allowed.from, allowed.until].map((hour) => `${String(hour).padStart(2, '0')}:00`).join('-') };
}

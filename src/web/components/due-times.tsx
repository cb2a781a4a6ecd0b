import { Fragment } from 'react';
import type { Preview } from '../../../dist/api-types.d.ts';
import { useCalendars } from '../api/calendars.ts';
import { useClusterZone } from '../api/cluster-zone.ts';
import { fromNow } from '../format/duration.ts';
import { isFarOff } from '../format/time-of-day.ts';
import {
  asWritten,
  type ClockChange,
  clockChange,
  isZone,
  offsetMs,
  ownZone,
  writtenOffsetMs,
} from '../format/zone.ts';
import { Icon } from './icon.tsx';
import { useNow } from './use-now.ts';

interface Props {
  readonly times: readonly string[];
  /** The job's time zone. Empty if the job uses the cluster's default. */
  readonly zone: string;
  /** Times that match the schedule but are skipped. */
  readonly leftOut?: readonly LeftOutTime[];
  /** Due times whose runs wait for the hours of the job. */
  readonly waiting?: readonly WaitingTime[] | undefined;
}

/**
 * Shows due times in the job's time zone and, if it differs, also in that of the browser. If the clocks change between
 * two due times, the change is shown as well.
 */
export function DueTimes({ times, zone, leftOut = [], waiting = [] }: Props) {
  const nowMs = useNow(1_000);
  const timeZone = useShownZone(zone);
  const reasons = new Map(leftOut.map((time) => [time.time, time]));
  const starts = new Map(waiting.map(({ time, starts_at: start }) => [time, start]));
  const all = [...times, ...reasons.keys()].sort((a, b) => Date.parse(a) - Date.parse(b));
  const isOwn = all.every(isOwnClock);
  return (
    <ol className="due">
      {all.map((at, index) => {
        const previous = all[index - 1];
        const change =
          timeZone === ''
            ? null
            : clockChange(previous === undefined ? nowMs : Date.parse(previous), Date.parse(at), timeZone);
        // Only the browser can say when the clocks change, so it must agree with the server.
        const isChanged = change !== null && offsetMs(Date.parse(at), timeZone) === writtenOffsetMs(at);
        const skipped = reasons.get(at);
        const start = starts.get(at);
        const ownTime = isOwn ? '' : `${ownClock(at)} your time`;
        return (
          <Fragment key={at}>
            {isChanged && <Shift change={change} timeZone={timeZone} />}
            <li title={`${at}${ownTime && `, ${ownTime}`}`} className={skipped === undefined ? undefined : 'left-out'}>
              <span>{day(at)}</span>
              {skipped === undefined ? (
                <>
                  <span>{clock(at)}</span>
                  <span className="quiet">
                    {start === undefined ? ownTime : `waits until ${laterClock(start, at)}`}
                  </span>
                  <span className="quiet">{fromNow(Math.max(0, Date.parse(start ?? at) - nowMs))}</span>
                </>
              ) : (
                <>
                  <del>{clock(at)}</del>
                  <span className="state skipped">
                    <Icon name="skipped" />
                    <span className="one-line">
                      {skipped.until === undefined ? 'Skipped' : `To ${laterClock(skipped.until, at)}`}:{' '}
                      <Reason of={skipped} />
                    </span>
                  </span>
                </>
              )}
            </li>
          </Fragment>
        );
      })}
    </ol>
  );
}

export type WaitingTime = NonNullable<Preview['waiting']>[number];
export type LeftOutTime = NonNullable<Preview['left_out']>[number];

/** Explains why a time is skipped. If the reason is a calendar that has a name for the day, that name is displayed. */
function Reason({ of: { time, by, calendar } }: { readonly of: LeftOutTime }) {
  const day = useCalendars()?.find(({ name }) => name === calendar)?.days[time.slice(0, 10)];
  const others = { clock_change: 'daylight saving time', user: 'a user', hours: 'outside the hours' };
  return by === 'calendar' ? day || `calendar ${calendar}` : others[by];
}

function Shift({ change: { atMs, byMs }, timeZone }: { readonly change: ClockChange; readonly timeZone: string }) {
  const at = inZone(atMs, timeZone);
  const hours = Math.abs(byMs) / 3_600_000;
  return (
    <li className="shift">
      <span>{day(at)}</span>
      <span>{clock(at)}</span>
      <span className="state">
        <Icon name="clockChange" />
        clocks go {byMs > 0 ? 'forward' : 'back'} {hours === 1 ? 'an hour' : `${hours} hours`}
      </span>
    </li>
  );
}

/** Writes a due time on one line, in the job's time zone. */
export const dueWords = (time: string): string =>
  `${asWritten(time, { weekday: 'short', day: 'numeric', month: 'long' })}, ${clock(time)}`;

/** Describes the time zone, for example "Europe/Berlin (your time zone)". */
export function ZoneWords({ times, zone }: Pick<Props, 'times' | 'zone'>) {
  const clusterZone = useClusterZone();
  const name = zone || clusterZone;
  if (times.length === 0 || name === '') return null;
  if (times.every(isOwnClock)) return `${name} (your time zone)`;
  return zone === '' ? `${name} (cluster default)` : zone;
}

/** Returns the job's time zone. Empty while it isn't known, and if the browser doesn't know it. */
function useShownZone(zone: string): string {
  const clusterZone = useClusterZone();
  const name = zone || clusterZone;
  return name !== '' && isZone(name) ? name : '';
}

/** Returns the local time of an instant, written as if it were UTC. */
const inZone = (atMs: number, timeZone: string): string => new Date(atMs + offsetMs(atMs, timeZone)).toISOString();

const isOwnClock = (time: string): boolean => writtenOffsetMs(time) === offsetMs(Date.parse(time), ownZone);

function day(time: string): string {
  const more = isFarOff(Date.parse(time)) ? ({ year: 'numeric' } as const) : ({ weekday: 'short' } as const);
  return asWritten(time, { ...more, day: 'numeric', month: 'short' });
}

function clock(time: string): string {
  const second = Date.parse(time) % 60_000 === 0 ? {} : ({ second: '2-digit' } as const);
  return asWritten(time, { hour: '2-digit', minute: '2-digit', ...second });
}

/** Formats a time within a week of `other`, with its weekday if it is on another day. */
const laterClock = (time: string, other: string): string =>
  day(time) === day(other) ? clock(time) : `${asWritten(time, { weekday: 'short' })} ${clock(time)}`;

const ownClock = (time: string): string => laterClock(inZone(Date.parse(time), ownZone), time);

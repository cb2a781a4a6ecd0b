import { Fragment } from 'react';
import type { Preview } from '../../../dist/api-types.d.ts';
import { useCalendars } from '../api/calendars.ts';
import { useClusterZone } from '../api/cluster-zone.ts';
import { fromNow } from '../format/duration.ts';
import { dateFormat } from '../format/formats.ts';
import { isFarOff } from '../format/time-of-day.ts';
import { type ClockChange, clockChange, isZone, ownZone } from '../format/zone.ts';
import { Icon } from './icon.tsx';
import { exactTime } from './times.tsx';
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
  const reasons = new Map(leftOut.map((time) => [Date.parse(time.time), time]));
  const starts = new Map(waiting.map(({ time, starts_at: start }) => [Date.parse(time), Date.parse(start)]));
  const instants = [...times.map((time) => Date.parse(time)), ...reasons.keys()].sort((a, b) => a - b);
  const isOwn = instants.every((at) => sameClock(at, timeZone));
  return (
    <ol className="due">
      {instants.map((at, index) => {
        const change = clockChange(index === 0 ? nowMs : (instants[index - 1] ?? at), at, timeZone);
        const skipped = reasons.get(at);
        const startMs = starts.get(at);
        const ownTime = isOwn ? '' : `${ownClock(at, timeZone)} your time`;
        return (
          <Fragment key={at}>
            {change !== null && <Shift change={change} timeZone={timeZone} />}
            <li title={exactTime(at, timeZone)} className={skipped === undefined ? undefined : 'left-out'}>
              <span>{day(at, timeZone)}</span>
              {skipped === undefined ? (
                <>
                  <span>{clock(at, timeZone)}</span>
                  <span className="quiet one-line">
                    {startMs === undefined ? ownTime : `waits until ${laterClock(startMs, at, timeZone)}`}
                  </span>
                  <span className="quiet">{fromNow(Math.max(0, (startMs ?? at) - nowMs))}</span>
                </>
              ) : (
                <>
                  <del>{clock(at, timeZone)}</del>
                  <span className="state skipped">
                    <Icon name="skipped" />
                    <span className="one-line">
                      {skipped.until === undefined
                        ? 'Skipped'
                        : `To ${laterClock(Date.parse(skipped.until), at, timeZone)}`}
                      : <Reason of={skipped} />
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
  const day = useCalendars().find(({ name }) => name === calendar)?.days[time.slice(0, 10)];
  const others = { clock_change: 'daylight saving time', user: 'a user', hours: 'outside the hours' };
  return by === 'calendar' ? day || `calendar ${calendar}` : others[by];
}

function Shift({ change: { atMs, byMs }, timeZone }: { readonly change: ClockChange; readonly timeZone: string }) {
  const hours = Math.abs(byMs) / 3_600_000;
  return (
    <li className="shift">
      <span>{day(atMs, timeZone)}</span>
      <span>{clock(atMs, timeZone)}</span>
      <span className="state">
        <Icon name="clockChange" />
        clocks go {byMs > 0 ? 'forward' : 'back'} {hours === 1 ? 'an hour' : `${hours} hours`}
      </span>
    </li>
  );
}

/** Writes a due time on one line, in the job's time zone. */
export function DueWords({ time, zone }: { readonly time: string; readonly zone: string }) {
  const timeZone = useShownZone(zone);
  const date = dateFormat({ timeZone, weekday: 'short', day: 'numeric', month: 'long' }).format(Date.parse(time));
  return `${date}, ${clock(Date.parse(time), timeZone)}`;
}

/** Describes the time zone, for example "Europe/Berlin (your time zone)". */
export function ZoneWords({ times, zone }: Pick<Props, 'times' | 'zone'>) {
  const timeZone = useShownZone(zone);
  if (times.length === 0) return null;
  const isOwn = times.every((time) => sameClock(Date.parse(time), timeZone));
  return isOwn ? `${timeZone} (your time zone)` : zone === timeZone ? zone : `${timeZone} (cluster default)`;
}

/** Returns the job's time zone, or that of the browser while it isn't known. */
function useShownZone(zone: string): string {
  const clusterZone = useClusterZone();
  const name = zone || clusterZone;
  return name !== '' && isZone(name) ? name : ownZone;
}

const sameClock = (at: number, timeZone: string): boolean =>
  day(at, timeZone) + clock(at, timeZone) === day(at, ownZone) + clock(at, ownZone);

function day(at: number, timeZone: string): string {
  const more = isFarOff(at) ? ({ year: 'numeric' } as const) : ({ weekday: 'short' } as const);
  return dateFormat({ timeZone, ...more, day: 'numeric', month: 'short' }).format(at);
}

function clock(at: number, timeZone: string): string {
  const second = at % 60_000 === 0 ? {} : ({ second: '2-digit' } as const);
  return dateFormat({ timeZone, hour: '2-digit', minute: '2-digit', ...second }).format(at);
}

/** Formats a time within a week after `fromMs`, with its weekday if it is on another day. */
const laterClock = (at: number, fromMs: number, timeZone: string): string =>
  day(at, timeZone) === day(fromMs, timeZone)
    ? clock(at, timeZone)
    : `${dateFormat({ timeZone, weekday: 'short' }).format(at)} ${clock(at, timeZone)}`;

const ownClock = (at: number, timeZone: string): string =>
  day(at, timeZone) === day(at, ownZone)
    ? clock(at, ownZone)
    : `${dateFormat({ timeZone: ownZone, weekday: 'short' }).format(at)} ${clock(at, ownZone)}`;

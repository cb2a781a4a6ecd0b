import { DAY_MS, HOUR_MS, MINUTE_MS, SHORT_LIVED } from './outbound-fleet.ts';

export const HOSTS = 300;
const DAYS = 7;

const namesOf = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`);

export const permanentHosts = namesOf('o', HOSTS);

/** This host shuts down before the last night, and doesn't return. */
export const lostHost = { name: `o${HOSTS}`, sinceMs: (DAYS - 1) * DAY_MS + 45 * MINUTE_MS };

/** `windowMs`: the default for catching up, which is half of the interval, and at most an hour. */
export const jobs = [
  { name: 'sync', schedule: '0 0 * * * *', firstMs: 0, intervalMs: HOUR_MS, windowMs: 30 * MINUTE_MS },
  { name: 'dump', schedule: '0 0 2 * * *', firstMs: 2 * HOUR_MS, intervalMs: DAY_MS, windowMs: HOUR_MS },
] as const;

export type Event = 'join' | 'shut down' | 'crash' | 'boot' | 'cordon' | 'uncordon';

/** A time at which something happens to hosts, a job is due, or a window for catching up has just ended. */
export interface Moment {
  readonly atMs: number;
  readonly change?: { readonly event: Event; readonly hosts: readonly string[] };
}

function momentsOfDay(day: number): readonly Moment[] {
  const timeOf = (hour: number, minute: number): number => day * DAY_MS + hour * HOUR_MS + minute * MINUTE_MS;
  const rebooting = permanentHosts.filter((_, at) => at % 10 === day);
  const cordoned = permanentHosts.slice(40 * day, 40 * day + 40);
  const shortLived = namesOf(`${SHORT_LIVED}${day}-`, 30);
  const hours = Array.from({ length: 24 }, (_, hour) => hour);
  return [
    ...hours.flatMap((hour) => [{ atMs: timeOf(hour, 31) }, { atMs: timeOf(hour + 1, 0) }]),
    { atMs: timeOf(1, 40), change: { event: 'cordon', hosts: cordoned } },
    { atMs: timeOf(1, 58), change: { event: day % 2 === 0 ? 'shut down' : 'crash', hosts: rebooting } },
    { atMs: timeOf(2, 3), change: { event: 'boot', hosts: rebooting } },
    { atMs: timeOf(3, 40), change: { event: 'uncordon', hosts: cordoned } },
    { atMs: timeOf(15, 10), change: { event: 'join', hosts: shortLived } },
    { atMs: timeOf(18, 10), change: { event: 'shut down', hosts: shortLived } },
  ];
}

const loss: Moment = { atMs: lostHost.sinceMs, change: { event: 'shut down', hosts: [lostHost.name] } };
const days = Array.from({ length: DAYS }, (_, day) => momentsOfDay(day));

export const moments: readonly Moment[] = [...days.flat(), loss].sort((a, b) => a.atMs - b.atMs);

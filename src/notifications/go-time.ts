import { formatGoDuration } from '../encoding/go-text.ts';
import { HostZones } from '../schedule/host-zones.ts';
import { findServerZone, IntlZones } from '../schedule/time-zones.ts';

/** The UTC offset and the abbreviation of a time zone at a certain time. */
interface Zone {
  readonly offsetSeconds: number;
  /** The abbreviation, such as `CET`. If the zone has none, the offset, such as `+03`. */
  readonly name: string;
}

const utc: Zone = { offsetSeconds: 0, name: 'UTC' };

/** Represents Go's `time.Time`. `ns` is the Unix time in nanoseconds. */
export class GoTime {
  readonly ns: bigint;
  readonly zone: Zone;

  constructor(ns: bigint, zone = utc) {
    this.ns = ns;
    this.zone = zone;
  }

  /** Returns the same time in the time zone of this server. */
  toLocal(): GoTime {
    return new GoTime(this.ns, localZoneAt(Number(this.ns / 1_000_000_000n)));
  }

  minus(other: GoTime): GoDuration {
    return new GoDuration(this.ns - other.ns);
  }

  /** Formats the time like Go: `2026-01-02 15:04:05.5 +0000 UTC`. */
  toString(): string {
    return formatGoTime(this, '2006-01-02 15:04:05.999999999 -0700 MST');
  }
}

/** Represents Go's `time.Duration`, which is limited to 64 bits. */
export class GoDuration {
  readonly ns: bigint;

  constructor(ns: bigint) {
    const most = 2n ** 63n - 1n;
    this.ns = ns > most ? most : ns < -most ? -most - 1n : ns;
  }

  /** Returns the duration as a number of the given units, formatted like a decimal number in Go. */
  in(unitNs: bigint): string {
    const value = Number(this.ns / unitNs) + Number(this.ns % unitNs) / Number(unitNs);
    // Go formats very large and very small numbers with an exponent, which has at least two digits.
    const size = Math.abs(value);
    if (size === 0 || (size >= 1e-4 && size < 1e6)) return String(value);
    return value.toExponential().replace(/([-+])([0-9])$/, '$10$2');
  }

  /** Formats the duration like Go: `1h2m3.5s`. */
  toString(): string {
    return formatGoDuration(this.ns);
  }
}

const ofNode = new IntlZones('UTC');

/**
 * The server's time zone. It is cached, because determining it takes some time. `variable` is the value of TZ for which
 * it was determined, and `names` contains the zone's abbreviations by UTC offset. It expires each `day`, because the host
 * may get new rules.
 */
let local: {
  readonly variable: string | undefined;
  readonly day: number;
  readonly zones: HostZones;
  readonly name: string;
  readonly names: Map<number, string>;
} | null = null;

function localZoneAt(utcSeconds: number): Zone {
  const variable = process.env.TZ;
  const day = new Date().getUTCDate();
  if (local === null || local.variable !== variable || local.day !== day)
    local = { variable, day, zones: new HostZones('UTC'), name: findServerZone(variable).name, names: new Map() };
  const found = local.zones.find(local.name);
  const offsetSeconds = found.ok ? found.zone.offsetOnceAt(utcSeconds) : 0;
  const name =
    local.names.get(offsetSeconds) ??
    abbreviationOf(local.name, utcSeconds, offsetSeconds) ??
    offsetText('07', offsetSeconds);
  local.names.set(offsetSeconds, name);
  return { offsetSeconds, name };
}

/** `Intl` only returns abbreviations that are common in the locale's country, so several locales are tried. */
const locales = ['en-US', 'en-GB', 'en-AU', 'en-CA', 'en-IN', 'en-ZA', 'en-HK', 'ja'];

function abbreviationOf(timeZone: string, utcSeconds: number, offsetSeconds: number): string | null {
  // If Node.js has older rules than the host, its abbreviation stands for another offset.
  const found = ofNode.find(timeZone);
  if (!found.ok || found.zone.offsetOnceAt(utcSeconds) !== offsetSeconds) return null;
  for (const locale of locales) {
    const format = new Intl.DateTimeFormat(locale, { timeZone, timeZoneName: 'short' });
    const name = format.formatToParts(utcSeconds * 1_000).find(({ type }) => type === 'timeZoneName')?.value ?? '';
    if (/^[A-Z]+$/.test(name)) return name;
  }
  return null;
}

/**
 * Formats a UTC offset. In the layout, `07` stands for the hours, the first `00` for the minutes, and the second for
 * the seconds.
 */
function offsetText(layout: string, offsetSeconds: number): string {
  const size = Math.abs(offsetSeconds);
  const values = [Math.floor(size / 3_600), Math.floor(size / 60) % 60, size % 60];
  return (offsetSeconds < 0 ? '-' : '+') + layout.replace(/0[07]/g, () => pad(values.shift() ?? 0, 2));
}

const months = 'January February March April May June July August September October November December'.split(' ');
const days = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');

/** Matches the elements of a Go time layout. If one element is the start of another, the longer one comes first. */
const parts =
  /January|Jan(?![a-z])|Monday|Mon(?![a-z])|MST|002|0[1-6]|15|1|_2(?!006)|2006|2|3|4|5|PM|pm|[-Z]07:00:00|[-Z]070000|[-Z]07:00|[-Z]0700|[-Z]07|[.,](?:0+|9+)(?![0-9])/g;

const pad = (value: number, width: number): string => String(value).padStart(width, '0');

/** Equivalent to Go's `Time.Format`. The layout shows how the time 2006-01-02 15:04:05 would be formatted. */
export function formatGoTime({ ns, zone }: GoTime, layout: string): string {
  const nanos = ((ns % 1_000_000_000n) + 1_000_000_000n) % 1_000_000_000n;
  // The offset is added, so that the UTC methods of `date` return the time in `zone`.
  const date = new Date(Number((ns - nanos) / 1_000_000n) + zone.offsetSeconds * 1_000);
  const fraction = nanos.toString().padStart(9, '0');
  return layout.replace(parts, (part) => partOf(part, date, fraction, zone));
}

function partOf(part: string, date: Date, fraction: string, zone: Zone): string {
  const [month, day, hour] = [date.getUTCMonth(), date.getUTCDate(), date.getUTCHours()];
  const hour12 = hour % 12 === 0 ? 12 : hour % 12;
  const startOfYear = Date.UTC(date.getUTCFullYear(), 0, 1);
  const known: Readonly<Record<string, string>> = {
    '2006': pad(date.getUTCFullYear(), 4),
    '06': pad(date.getUTCFullYear() % 100, 2),
    January: months[month] ?? '',
    Jan: (months[month] ?? '').slice(0, 3),
    '01': pad(month + 1, 2),
    '1': String(month + 1),
    Monday: days[date.getUTCDay()] ?? '',
    Mon: (days[date.getUTCDay()] ?? '').slice(0, 3),
    '02': pad(day, 2),
    _2: String(day).padStart(2),
    '2': String(day),
    '002': pad(Math.floor((date.getTime() - startOfYear) / 86_400_000) + 1, 3),
    '15': pad(hour, 2),
    '03': pad(hour12, 2),
    '3': String(hour12),
    '04': pad(date.getUTCMinutes(), 2),
    '4': String(date.getUTCMinutes()),
    '05': pad(date.getUTCSeconds(), 2),
    '5': String(date.getUTCSeconds()),
    PM: hour < 12 ? 'AM' : 'PM',
    pm: hour < 12 ? 'am' : 'pm',
    MST: zone.name,
  };
  const text = known[part];
  if (text !== undefined) return text;
  if (part.startsWith('Z') && zone.offsetSeconds === 0) return 'Z';
  if (/^[-Z]/.test(part)) return offsetText(part.slice(1), zone.offsetSeconds);
  const digits = fraction.slice(0, part.length - 1).padEnd(part.length - 1, '0');
  if (part.charAt(1) === '0') return part.charAt(0) + digits;
  const trimmed = digits.replace(/0+$/, '');
  return trimmed === '' ? '' : part.charAt(0) + trimmed;
}

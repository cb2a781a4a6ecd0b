import type { Instant, WallMs } from '../common/units.ts';
import { type CivilDay, civilDay, parseRfc3339, SECONDS_PER_DAY } from './calendar.ts';
import { decodeStringLiteral } from './json-reader.ts';

/** A point in time with its original UTC offset, so that responses can return it unchanged, as in Go. */
export interface ZonedInstant {
  readonly instant: Instant;
  /** The UTC offset in seconds, positive east of Greenwich. */
  readonly offsetSeconds: number;
}

export type DecodedTime =
  | { readonly ok: true; readonly time: ZonedInstant }
  | { readonly ok: false; readonly error: string };

const failure = (error: string): DecodedTime => ({ ok: false, error });

/** The range of times that RFC 3339, and therefore Go, can represent. */
const FIRST_SECOND = -62_167_219_200;
const LAST_SECOND = 253_402_300_799;

/**
 * Decodes a JSON value like Go's time.Time. `literal` is the original text of the value. Go doesn't process escape
 * sequences here. Values that Go could parse but not write again are rejected: years after 9999, and UTC offsets of a
 * day or more.
 */
export function decodeTime(literal: string): DecodedTime {
  if (!literal.startsWith('"')) return failure('Time.UnmarshalJSON: input is not a JSON string');
  return readTime(literal.slice(1, -1));
}

/** Like `decodeTime`, for a text without quotes. */
export function readTime(text: string): DecodedTime {
  const parsed = parseRfc3339(text);
  if (!parsed.ok) return failure(parsed.error);
  const time = { instant: parsed.instant, offsetSeconds: writtenOffset(text) };
  if (Math.abs(time.offsetSeconds) >= SECONDS_PER_DAY) return failure('timezone hour outside of range [0,23]');
  return isWritable(time) ? { ok: true, time } : failure('year outside of range [0,9999]');
}

/** Whether RFC 3339 can represent the time. Its year must be between 0 and 9999, both in UTC and with its offset. */
export function isWritable({ instant: [seconds], offsetSeconds }: ZonedInstant): boolean {
  const local = seconds + offsetSeconds;
  return Math.min(seconds, local) >= FIRST_SECOND && Math.max(seconds, local) <= LAST_SECOND;
}

/**
 * Like `decodeTime`, for optional times. As in Dkron, it also accepts the format of an HTML datetime-local input,
 * `2006-01-02T15:04`, as UTC. If neither format matches, the error is the one for the full format.
 */
export function decodeNullableTime(literal: string): DecodedTime {
  const decoded = decodeTime(literal);
  if (decoded.ok || !literal.startsWith('"')) return decoded;
  const text = decodeStringLiteral(literal);
  if (!/^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{1,2}:[0-9]{2}$/.test(text)) return decoded;
  const parsed = parseRfc3339(`${text}:00Z`);
  return parsed.ok ? { ok: true, time: { instant: parsed.instant, offsetSeconds: 0 } } : decoded;
}

/** Returns the UTC offset at the end of the text, which `parseRfc3339` must have accepted, in seconds. */
function writtenOffset(text: string): number {
  if (text.endsWith('Z')) return 0;
  const [hours = 0, minutes = 0] = text.slice(-5).split(':').map(Number);
  const seconds = (hours * 60 + minutes) * 60;
  return text.at(-6) === '-' ? -seconds : seconds;
}

const pad = (value: number, digits: number): string => value.toString().padStart(digits, '0');

/** Formats a time in RFC 3339 format like Go: nanoseconds without trailing zeros, and `Z` for UTC. */
export function formatInstant([seconds, nanos]: Instant, offsetSeconds = 0): string {
  const local = seconds + offsetSeconds;
  const dayNumber = Math.floor(local / SECONDS_PER_DAY);
  const second = local - dayNumber * SECONDS_PER_DAY;
  const date: CivilDay = civilDay(dayNumber, { year: 0, month: 0, day: 0 });
  const fraction = nanos === 0 ? '' : `.${pad(nanos, 9).replace(/0+$/, '')}`;
  const time = `${pad(Math.floor(second / 3600), 2)}:${pad(Math.floor(second / 60) % 60, 2)}:${pad(second % 60, 2)}`;
  return `${pad(date.year, 4)}-${pad(date.month, 2)}-${pad(date.day, 2)}T${time}${fraction}${formatOffset(offsetSeconds)}`;
}

/** Go omits the seconds of a UTC offset. Only historical offsets have them. */
function formatOffset(offsetSeconds: number): string {
  const minutes = Math.trunc(Math.abs(offsetSeconds) / 60);
  if (offsetSeconds === 0) return 'Z';
  return `${offsetSeconds < 0 ? '-' : '+'}${pad(Math.floor(minutes / 60), 2)}:${pad(minutes % 60, 2)}`;
}

/** A time in UTC, without fractions of a second. */
export const secondOf = (atMs: WallMs): string => formatInstant([Math.floor(atMs / 1_000), 0]);

import { wallMsOfInstant } from '../../../common/units.ts';
import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { readTime } from '../../../encoding/json-time.ts';
import { formatInZone, fromLocal, type Zone } from '../../schedules/local-time.ts';

/*
 * A time without a UTC offset is in the zone of its job. That may be the default of the cluster, which the reader of a
 * file doesn't know. So the reader takes it for UTC, and whoever saves the job corrects that with `withZonedTimes`.
 */

const yamlTime =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:(?:[Tt]|[ \t]+)(\d\d?):(\d\d)(?::(\d\d(?:\.\d+)?))?[ \t]*(Z|[-+]\d\d?(?::?\d\d)?)?)?$/;

/**
 * Converts YAML's time formats, such as `2027-05-04 12:30:00 +2` or just a date, to the format of the API. An end date
 * includes its day. Other text is returned unchanged.
 */
export function rfc3339(text: string, key: string): string {
  const match = yamlTime.exec(text);
  if (match === null) return text;
  const [, year = '', month = '', day = '', hour, minute, second = '00', zone = 'Z'] = match;
  const two = (digits: string): string => digits.padStart(2, '0');
  const ofDate = key === 'expires_at' ? '23:59:59' : '00:00:00';
  const [, sign = '', hours = '', minutes = '00'] = /^([-+])(\d\d?):?(\d\d)?$/.exec(zone) ?? [];
  const offset = sign === '' ? 'Z' : `${sign}${two(hours)}:${minutes}`;
  return `${year}-${two(month)}-${two(day)}T${hour === undefined ? ofDate : `${two(hour)}:${minute}:${second}`}${offset}`;
}

/** Returns the keys whose times have no UTC offset. */
export const localTimeKeysOf = (written: JsonObject): readonly string[] =>
  ['starts_at', 'expires_at'].filter((key) => {
    const match = yamlTime.exec(textOf(written, key));
    return match !== null && match[7] === undefined;
  });

/** Returns the zone of a job with this schedule and time zone. */
export type ZoneFinder = (timing: Readonly<Record<'schedule' | 'timezone', string>>) => Zone;

/** Moves the times with these keys from UTC to the zone of the job. Invalid ones stay the same. */
export function withZonedTimes(job: JsonObject, keys: readonly string[], zoneOf: ZoneFinder): JsonObject {
  if (keys.length === 0) return job;
  const zone = zoneOf({ schedule: textOf(job, 'schedule'), timezone: textOf(job, 'timezone') });
  const times = keys.flatMap((key) => {
    const read = readTime(textOf(job, key));
    if (!read.ok) return [];
    return [[key, formatInZone(zone, fromLocal(zone, wallMsOfInstant(read.time.instant)))]];
  });
  return { ...job, ...Object.fromEntries(times) };
}

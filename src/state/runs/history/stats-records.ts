import { DecodeError, decodePlain, encodeStored, FieldReader, type Plain } from '../../../encoding/msgpack.ts';
import { type JobMinute, type MinuteStats, type Spread, spreadBoundsMs } from './minute-stats.ts';

/** Version of these records. It is the first field of each record. */
const VERSION = 1;

function plainMinute(stats: MinuteStats): Plain {
  const { minute, launches, succeeded, failed, lost, skipped, missed, lateness, duration } = stats;
  const counts = [minute, launches, succeeded, failed, lost, skipped, missed];
  return [...counts, plainSpread(lateness), plainSpread(duration)];
}

/** Omits zeros at the end of the histogram. */
function plainSpread({ count, sumMs, maxMs, histogram }: Spread): Plain {
  return [count, sumMs, maxMs, histogram.slice(0, histogram.findLastIndex((times) => times > 0) + 1)];
}

function readMinute(reader: FieldReader): MinuteStats {
  return {
    minute: reader.number(),
    launches: reader.number(),
    succeeded: reader.number(),
    failed: reader.number(),
    lost: reader.number(),
    skipped: reader.number(),
    missed: reader.number(),
    lateness: readSpread(reader.tuple('lateness')),
    duration: readSpread(reader.tuple('duration')),
  };
}

function readSpread(reader: FieldReader): Spread {
  const [count, sumMs, maxMs] = [reader.number(), reader.number(), reader.number()];
  const histogram = reader.list((times) => times.number());
  while (histogram.length <= spreadBoundsMs.length) histogram.push(0);
  return { count, sumMs, maxMs, histogram };
}

function open(bytes: Uint8Array): FieldReader {
  const reader = new FieldReader(decodePlain(bytes), 'minute');
  const version = reader.number();
  if (version !== VERSION) throw new DecodeError(`minute: record version ${version} isn't supported by this release`);
  return reader;
}

export const encodeMinute = (stats: MinuteStats): Uint8Array => encodeStored([VERSION, plainMinute(stats)]);
export const decodeMinute = (bytes: Uint8Array): MinuteStats => readMinute(open(bytes).tuple('stats'));

export const encodeJobMinute = ({ ordinal, stats }: JobMinute): Uint8Array =>
  encodeStored([VERSION, ordinal, plainMinute(stats)]);

export function decodeJobMinute(bytes: Uint8Array): JobMinute {
  const reader = open(bytes);
  return { ordinal: reader.number(), stats: readMinute(reader.tuple('stats')) };
}

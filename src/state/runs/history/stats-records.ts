import { DecodeError, decodePlain, encodeStored, FieldReader, type Plain } from '../../../encoding/msgpack.ts';

/** A histogram of durations. */
export interface Spread {
  readonly count: number;
  readonly sumMs: number;
  readonly maxMs: number;
  /** Number of durations per bucket. The upper bounds are in `spreadBoundsMs`; the last bucket has no upper bound. */
  readonly histogram: readonly number[];
}

/** Upper bounds of the histogram buckets in ms. They must never change, because stored histograms depend on them. */
export const spreadBoundsMs = [
  5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000, 60_000, 300_000, 900_000, 3_600_000,
] as const;

/** Statistics of all jobs, or of a single job, in one minute. */
export interface MinuteStats {
  /** The minute as Unix time, divided by 60. */
  readonly minute: number;
  /** Number of runs that finished in this minute. */
  readonly launches: number;
  /** Number of executions whose end was recorded in this minute. Each attempt counts. */
  readonly succeeded: number;
  readonly failed: number;
  readonly lost: number;
  /**
   * Number of due times that were skipped or missed. Due times that were recorded together all count in the minute of
   * the last one.
   */
  readonly skipped: number;
  readonly missed: number;
  /** Delay between due time and start, for the first attempts of scheduled runs. */
  readonly lateness: Spread;
  /** Duration of executions, except for those whose end is unknown. */
  readonly duration: Spread;
}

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

export function readMinute(reader: FieldReader): MinuteStats {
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

export const encodeMinutes = (minutes: readonly MinuteStats[]): Uint8Array =>
  encodeStored([VERSION, minutes.map(plainMinute)]);

export const decodeMinutes = (bytes: Uint8Array): readonly MinuteStats[] =>
  open(bytes).list((field) => readMinute(field.tuple('stats')));

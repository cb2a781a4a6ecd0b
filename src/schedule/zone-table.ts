import { assert } from '../common/assert.ts';

const limits = {
  /** Number of cached offset tables per time zone. Each covers 8.5 years, so together they cover five centuries. */
  zoneChunks: 64,
} as const;

/** Returns the UTC offset of a time zone in seconds, positive east of Greenwich, at a Unix time in seconds. */
export type OffsetProbe = (utcSeconds: number) => number;

/** The lookup table of a time zone is filled in chunks, each of which covers about 8.5 years. */
const CHUNK_SECONDS = 2 ** 28;
/**
 * Interval at which offsets are sampled to find changes. Since 1970, each offset lasted for at least 7 days, so no
 * change is missed.
 */
const SAMPLE_SECONDS = 3 * 86_400;

/** The periods of constant offset within a chunk. `offsets[i]` applies from `starts[i]` until `starts[i + 1]`. */
interface Chunk {
  readonly end: number;
  readonly starts: readonly number[];
  readonly offsets: readonly number[];
}

/**
 * A fast lookup table for the UTC offsets of a time zone, which is filled from `probe` when needed. `start`, `end` and
 * `offset` describe the period that was found last. The offset may remain the same beyond that period.
 */
export class ZoneTable {
  readonly name: string;
  readonly #probe: OffsetProbe;
  readonly #chunks = new Map<number, Chunk>();
  start = 0;
  end = 0;
  offset = 0;

  constructor(name: string, probe: OffsetProbe) {
    this.name = name;
    this.#probe = probe;
  }

  /** Creates a time zone with a constant offset. */
  static fixed(name: string, offset: number): ZoneTable {
    const table = new ZoneTable(name, () => offset);
    table.start = Number.NEGATIVE_INFINITY;
    table.end = Number.POSITIVE_INFINITY;
    table.offset = offset;
    return table;
  }

  offsetAt(utcSeconds: number): number {
    this.seek(utcSeconds);
    return this.offset;
  }

  /** Like `offsetAt`, but doesn't fill the table. Faster for a single lookup. */
  offsetOnceAt(utcSeconds: number): number {
    return utcSeconds >= this.start && utcSeconds < this.end ? this.offset : this.#probe(utcSeconds);
  }

  /** Sets `start`, `end` and `offset` to the period of constant offset that contains this time. */
  seek(utcSeconds: number): void {
    if (utcSeconds >= this.start && utcSeconds < this.end) return;
    assert(Number.isSafeInteger(utcSeconds), `a time must be in whole seconds, but is ${utcSeconds}`);
    const chunk = this.#chunk(Math.floor(utcSeconds / CHUNK_SECONDS));
    let low = 0;
    let high = chunk.starts.length;
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if ((chunk.starts[middle] ?? 0) <= utcSeconds) low = middle;
      else high = middle;
    }
    this.start = chunk.starts[low] ?? 0;
    this.end = chunk.starts[low + 1] ?? chunk.end;
    this.offset = chunk.offsets[low] ?? 0;
  }

  #chunk(index: number): Chunk {
    const known = this.#chunks.get(index);
    if (known !== undefined) return known;
    for (const oldest of this.#chunks.keys()) {
      if (this.#chunks.size < limits.zoneChunks) break;
      this.#chunks.delete(oldest);
    }
    const chunk = probeChunk(this.#probe, index * CHUNK_SECONDS);
    this.#chunks.set(index, chunk);
    return chunk;
  }
}

function probeChunk(probe: OffsetProbe, start: number): Chunk {
  const end = start + CHUNK_SECONDS;
  let offset = probe(start);
  const starts = [start];
  const offsets = [offset];
  for (let from = start; from < end; from += SAMPLE_SECONDS) {
    const to = Math.min(from + SAMPLE_SECONDS, end - 1);
    const after = probe(to);
    if (after === offset) continue;
    starts.push(firstWithOther(probe, from, to, offset));
    offsets.push(after);
    offset = after;
  }
  return { end, starts, offsets };
}

/**
 * Finds the second at which the UTC offset changes from `offset` to another value. There must be exactly one change
 * after `from` and up to `to`.
 */
function firstWithOther(probe: OffsetProbe, from: number, to: number, offset: number): number {
  let low = from;
  let high = to;
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (probe(middle) === offset) low = middle;
    else high = middle;
  }
  return high;
}

/** A change of a zone's rules that has moved its local time, with the UTC offset before it. See `zone-shifts.ts`. */
export interface ZoneShift {
  readonly atMs: number;
  readonly offsetBefore: number;
}

/** `error` is Go's error message: `unknown time zone <name>` or `time: invalid location name`. */
export type ZoneLookup =
  | { readonly ok: true; readonly zone: ZoneTable; readonly shifts?: readonly ZoneShift[] }
  | { readonly ok: false; readonly error: string };

/**
 * What happens to times that daylight saving time skips or repeats. `once`: each is due exactly once. `wall_clock`: they
 * are due as often as clocks show them, as in Dkron.
 */
export const clockChangeRules = ['once', 'wall_clock'] as const;
export type ClockChangeRule = (typeof clockChangeRules)[number];

/** Finds time zones by name. Names are case-sensitive. '' and `Local` stand for the default time zone. */
export interface ZoneSource {
  find(name: string): ZoneLookup;
  /** The rule for schedules that have none. `once` if this method is missing. */
  defaultClockChange?(): ClockChangeRule;
  /** Upgrading from 0.13: whether schedules such as `@daily` still ignore the time zone of their job. */
  hasEarlierRules?(): boolean;
  /** Changes when `find` may return something else. Without this method, it never does. */
  revision?(): string;
}

export const isNameOfUtc = (name: string): boolean => /^(?:Etc\/)?(?:UTC|UCT|Universal|Zulu)$/.test(name);

export const isDefaultZone = (name: string): boolean => name === '' || name === 'Local';

/** Returns an error message, or null if the time zone exists. */
export function checkTimezone(zones: ZoneSource, name: string): string | null {
  const found = zones.find(name);
  return found.ok ? null : found.error;
}

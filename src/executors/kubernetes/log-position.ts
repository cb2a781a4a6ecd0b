const limits = {
  /** How much earlier the time of a line may be than that of the line before it, because stdout and stderr are mixed. */
  kubernetesLogDisorderSeconds: 2,
  /** Number of different lines without a time that are remembered, so that they aren't repeated. */
  kubernetesUntimedLines: 1_000,
} as const;

const NEWLINE = 0x0a;
/** The longest time with its space: `2026-01-02T03:04:05.123456789+01:00 `. */
const MAX_TIME_BYTES = 36;
const timePattern = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)) /;

/** Reads one response. Both functions return the new parts of the log, without times. */
export interface LogReader {
  read(chunk: Uint8Array): readonly Uint8Array[];
  /** Called if the response is complete. */
  end(): readonly Uint8Array[];
}

/** Number of lines by their time or text. */
type Counts = Map<string, number>;

function increase(counts: Counts, key: string): number {
  const count = (counts.get(key) ?? 0) + 1;
  counts.set(key, count);
  return count;
}

/** Counts the lines with each time, but only in the seconds that can be requested again. */
class RecentLines {
  readonly #seconds = new Map<number, Counts>();

  of(second: number): Counts {
    const known = this.#seconds.get(second);
    if (known !== undefined) return known;
    // One more second is retained, because the next line may be an earlier one.
    const oldest = second - 2 * limits.kubernetesLogDisorderSeconds - 1;
    for (const other of this.#seconds.keys()) if (other < oldest) this.#seconds.delete(other);
    const counts: Counts = new Map();
    this.#seconds.set(second, counts);
    return counts;
  }
}

/**
 * Finds the new part of a log that is read several times, because its connection broke. The API server can only repeat
 * a log from a certain second on. So each line is requested with its time, and is recognised by it. Times can be equal or
 * decrease, and the kubelet appends its own errors without a time.
 */
export class LogPosition {
  readonly #lines = new RecentLines();
  readonly #untimed: Counts = new Map();
  /** The latest new line: the `count`th one with this time, of which `bytes` were read. */
  #latest: { readonly time: string; readonly second: number; readonly count: number; bytes: number } | null = null;

  /** The time from which the log must be requested. Null for its beginning. */
  get since(): string | null {
    if (this.#latest === null) return null;
    const second = this.#latest.second - limits.kubernetesLogDisorderSeconds;
    return new Date(second * 1_000).toISOString().replace('.000', '');
  }

  reader(): LogReader {
    const seen = new RecentLines();
    const seenUntimed: Counts = new Map();
    /** The beginning of a line whose time is incomplete, or all of a line without a time. */
    let head = Buffer.alloc(0);
    /** Number of bytes of the current line that must be skipped. Null if its time hasn't been read. */
    let known: number | null = null;
    const untimed = (line: Buffer): readonly Uint8Array[] => {
      const text = line.toString('latin1');
      for (const counts of [seenUntimed, this.#untimed])
        if (counts.size > limits.kubernetesUntimedLines) counts.clear();
      if (increase(seenUntimed, text) <= (this.#untimed.get(text) ?? 0)) return [];
      increase(this.#untimed, text);
      return [line];
    };
    const read = (chunk: Uint8Array): readonly Uint8Array[] => {
      const bytes = Buffer.concat([head, chunk]);
      const fresh: Uint8Array[] = [];
      let at = 0;
      while (at < bytes.length) {
        const lineEnd = bytes.indexOf(NEWLINE, at) + 1;
        if (known === null) {
          const time = timePattern.exec(bytes.toString('latin1', at, at + MAX_TIME_BYTES))?.[1] ?? '';
          const second = Math.floor(Date.parse(time) / 1_000);
          if (Number.isNaN(second)) {
            if (lineEnd === 0) break;
            fresh.push(...untimed(bytes.subarray(at, lineEnd)));
            at = lineEnd;
            continue;
          }
          known = this.#begin(time, second, increase(seen.of(second), time));
          at += time.length + 1;
        }
        const end = lineEnd || bytes.length;
        const skipped: number = Math.min(known, end - at);
        if (skipped < end - at && this.#latest !== null) {
          fresh.push(bytes.subarray(at + skipped, end));
          this.#latest.bytes += end - at - skipped;
        }
        known = lineEnd === 0 ? known - skipped : null;
        at = end;
      }
      head = bytes.subarray(at);
      return fresh;
    };
    return { read, end: () => (head.length === 0 ? [] : untimed(Buffer.concat([head, Buffer.of(NEWLINE)]))) };
  }

  /** Called for the `count`th line with this time in a response. Returns how many of its bytes were already read. */
  #begin(time: string, second: number, count: number): number {
    if (this.#latest?.time === time && this.#latest.count === count) return this.#latest.bytes;
    const counts = this.#lines.of(second);
    if (count <= (counts.get(time) ?? 0)) return Number.POSITIVE_INFINITY;
    counts.set(time, count);
    this.#latest = { time, second, count, bytes: 0 };
    return 0;
  }
}

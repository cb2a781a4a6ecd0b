import { countLines, joinTail } from '../../../src/common/tail-buffer.ts';
import { type AttemptId, type MonoMs, monoMs, type Now, wallMsOf } from '../../../src/common/units.ts';
import { outputLimits } from '../../../src/state/outputs/limits.ts';
import { OutputClock, unpackMarks } from '../../../src/state/outputs/outputs.ts';
import type { OutputPart } from '../../../src/state/runs/attempts/node-messages.ts';

/** The output that the node has stored, and the number of bytes that were dropped before it. */
export interface Written {
  readonly output: Uint8Array;
  readonly droppedBytes: number;
}

/** What a keeper has counted in the whole output so far. `times` are packed marks. */
export interface SkippedOutput {
  readonly writtenBytes: number;
  readonly writtenLines: number;
  readonly times: Uint8Array;
}

interface OutputBuffer {
  /** Output that has not been sent to clients yet. */
  pieces: Uint8Array[];
  pieceBytes: number;
  writtenBytes: number;
  writtenLines: number;
  /** Output before this offset isn't sent any more, because it was already sent or skipped. */
  shownBytes: number;
  isWatched: boolean;
  /** True if more was written than the node stores. */
  isBeyondStored: boolean;
  sentAtMs: number;
  clock: OutputClock;
}

interface EndedOutput {
  readonly clock: OutputClock;
  readonly droppedLines?: number;
}

interface AddOptions {
  /** True if there is a dispatcher that can receive the output. */
  readonly isShown: boolean;
  /** Maximum number of output bytes that the node stores. */
  readonly keptBytes: number;
}

type Send = (part: OutputPart) => void;

const NOTHING = new Uint8Array(0);

/**
 * If nobody follows an output, it is only streamed until it is longer than what is stored. After that, the node sends
 * just enough for the last line in the list of running attempts.
 */
const GLIMPSE_BYTES = 512;
const GLIMPSE_MS = 2_000;

/**
 * Sends the output of running attempts to clients that follow them. The size (`outputLimits.liveOutputBytes`) and frequency
 * (`outputLimits.liveOutputMs`) of the pieces are limited, so that a job with a lot of output doesn't flood the clients.
 */
export class LiveOutput {
  readonly #buffers = new Map<AttemptId, OutputBuffer>();
  /**
   * When the new output of each attempt must be sent. The delay is the same for all attempts, so the first entry is
   * always due first.
   */
  readonly #due = new Map<AttemptId, MonoMs>();
  #allWatched = false;

  add(id: AttemptId, chunk: Uint8Array, now: Now, { isShown, keptBytes }: AddOptions): void {
    if (chunk.length === 0) return;
    const buffer = this.#bufferOf(id);
    buffer.clock.wrote(buffer.writtenBytes, wallMsOf(now.wallNs), keptBytes);
    buffer.writtenBytes += chunk.length;
    buffer.writtenLines += countLines(chunk);
    buffer.isBeyondStored = buffer.writtenBytes > keptBytes;
    if (!isShown) return;
    if (!this.#due.has(id)) this.#due.set(id, monoMs(now.monoMs + outputLimits.liveOutputMs));
    // The output is copied, because the caller may reuse the buffer that `chunk` belongs to.
    const piece = chunk.slice(Math.max(0, chunk.length - outputLimits.liveOutputBytes));
    buffer.pieces.push(piece);
    buffer.pieceBytes += piece.length;
    while (buffer.pieceBytes - (buffer.pieces[0]?.length ?? 0) >= outputLimits.liveOutputBytes) {
      buffer.pieceBytes -= buffer.pieces.shift()?.length ?? 0;
    }
  }

  /** Called when this process has missed a part of the output. */
  skip(id: AttemptId, { writtenBytes, writtenLines, times }: SkippedOutput): void {
    const buffer = this.#bufferOf(id);
    buffer.pieces = [];
    buffer.pieceBytes = 0;
    buffer.writtenBytes = writtenBytes;
    buffer.writtenLines = writtenLines;
    buffer.clock = new OutputClock(unpackMarks(times));
    this.#due.delete(id);
  }

  /**
   * Called when a client begins to follow the output of this attempt. Sends the existing output. After that, new
   * output is sent in pieces, and the rest when the attempt ends.
   */
  watch(id: AttemptId, written: Written | null, send: Send): void {
    const buffer = this.#bufferOf(id);
    buffer.isWatched = true;
    const offset = written?.droppedBytes ?? 0;
    const chunk = written?.output ?? NOTHING;
    const times = buffer.clock.packed(offset);
    send({
      type: 'outputChunk',
      id,
      part: 'soFar',
      offset,
      chunk,
      closing: NOTHING,
      times,
      ...before(buffer, offset, chunk),
    });
  }

  /** Called when the last client has stopped following the output of this attempt. */
  unwatchOne(id: AttemptId): void {
    const buffer = this.#buffers.get(id);
    if (buffer !== undefined) buffer.isWatched = false;
  }

  /** Sets whether there is a client that follows the output of all attempts. */
  watchAll(isWanted: boolean): void {
    this.#allWatched = isWanted;
  }

  /**
   * Called when the attempt has ended. Sends the output that clients haven't received yet. `ended` contains only the
   * output of the job itself, and `closing` the lines that Carillon adds. Returns the times at which the output was
   * written, and the number of line breaks in the part that was dropped because the output was too long.
   */
  last(id: AttemptId, ended: Written, closing: Uint8Array, now: Now, send: Send): EndedOutput {
    const { droppedBytes, output } = ended;
    const buffer = this.#bufferOf(id);
    const { clock, writtenBytes, shownBytes, isWatched } = buffer;
    const end = droppedBytes + output.length;
    // Some executors only report their output at the end.
    const hasMore = end > writtenBytes || closing.length > 0;
    if (hasMore) clock.wrote(Math.min(end, writtenBytes), wallMsOf(now.wallNs), output.length);
    if (isWatched || this.#allWatched) {
      const offset = Math.max(shownBytes, droppedBytes);
      const chunk = output.subarray(offset - droppedBytes);
      send({ type: 'outputChunk', id, part: 'last', offset, chunk, closing, times: clock.packed(offset) });
    }
    const droppedLines = droppedBytes === 0 ? undefined : before(buffer, droppedBytes, output).linesBefore;
    return droppedLines === undefined ? { clock } : { clock, droppedLines };
  }

  drop(id: AttemptId): void {
    this.#buffers.delete(id);
    this.#due.delete(id);
  }

  /** Called when the leader has changed. Forgets which clients follow outputs. */
  unwatch(): void {
    this.#allWatched = false;
    this.#due.clear();
    for (const buffer of this.#buffers.values()) {
      buffer.isWatched = false;
      markShown(buffer);
    }
  }

  /** Sends the new output of each attempt whose output has been held back for `outputLimits.liveOutputMs`. */
  takeDue(nowMs: MonoMs, send: Send): void {
    for (const [id, dueMs] of this.#due) {
      if (dueMs > nowMs) return;
      this.#due.delete(id);
      const buffer = this.#bufferOf(id);
      const isStreamed = buffer.isWatched || this.#allWatched || !buffer.isBeyondStored;
      if (!isStreamed && nowMs < buffer.sentAtMs + GLIMPSE_MS) {
        this.#due.set(id, monoMs(nowMs + outputLimits.liveOutputMs));
        continue;
      }
      const chunk = joinTail(buffer.pieces, isStreamed ? outputLimits.liveOutputBytes : GLIMPSE_BYTES);
      buffer.sentAtMs = nowMs;
      markShown(buffer);
      const offset = buffer.writtenBytes - chunk.length;
      const times = buffer.clock.packed(offset);
      send({ type: 'outputChunk', id, part: 'live', offset, chunk, closing: NOTHING, times });
    }
  }

  nextDeadline(): MonoMs | null {
    for (const dueMs of this.#due.values()) return dueMs;
    return null;
  }

  #bufferOf(id: AttemptId): OutputBuffer {
    let buffer = this.#buffers.get(id);
    if (buffer === undefined) {
      const clock = new OutputClock();
      buffer = {
        pieces: [],
        pieceBytes: 0,
        writtenBytes: 0,
        writtenLines: 0,
        shownBytes: 0,
        isWatched: false,
        isBeyondStored: false,
        sentAtMs: Number.NEGATIVE_INFINITY,
        clock,
      };
      this.#buffers.set(id, buffer);
    }
    return buffer;
  }
}

/**
 * Returns the number of line breaks in the output before `chunk`. This chunk begins at `offset` and contains the end of
 * the output. If the number is unknown, returns an empty object.
 */
function before(
  { writtenBytes, writtenLines }: OutputBuffer,
  offset: number,
  chunk: Uint8Array,
): Pick<OutputPart, 'linesBefore'> {
  const countedBytes = writtenBytes - offset;
  if (countedBytes < 0 || countedBytes > chunk.length) return {};
  return { linesBefore: writtenLines - countLines(chunk.subarray(0, countedBytes)) };
}

function markShown(buffer: OutputBuffer): void {
  buffer.pieces = [];
  buffer.pieceBytes = 0;
  buffer.shownBytes = buffer.writtenBytes;
}

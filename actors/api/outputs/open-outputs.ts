import { keepRecent } from '../../../src/common/caches.ts';
import { runInSlices } from '../../../src/common/time-slices.ts';
import { type AttemptId, attemptIdOf, type JobName, type WallMs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { type OutputEnd, OutputLines } from '../../../src/state/outputs/output-lines.ts';
import { encodeText, unpackMarks } from '../../../src/state/outputs/outputs.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import type { Clock } from '../server/clock.ts';
import { errorBytesOf, storedOutput } from './followers.ts';
import type { OutputSnapshots } from './output-snapshots.ts';

const limits = {
  /** Number of outputs that stay in memory while clients page through them. Each has at most `outputLimitBytes`. */
  openOutputs: 8,
  /** How long an output stays in memory after the last request for one of its pages. */
  openOutputMs: 30_000,
} as const;

/**
 * Minimum time between two requests to a node for the output of the same running attempt. The time is longer if the
 * output is long.
 */
const SNAPSHOT_PAUSE_MS = 250;
const SNAPSHOT_BYTES_PER_MS = 4 << 10;

interface Sources extends Clock {
  readonly state: StateReads;
  readonly snapshots: Pick<OutputSnapshots, 'read'>;
}

/** Adds the start lines and headers of an HTTP job's request and response in front of the response body. */
function behindExchange(exchange: string, output: OutputEnd): OutputEnd {
  if (exchange === '') return output;
  const head = encodeText(exchange);
  const [first] = output.marks;
  const shifted = output.marks.map(({ offset, atMs }) => ({ offset: offset + head.length, atMs }));
  return {
    ...output,
    bytes: Buffer.concat([head, output.bytes]),
    marks: first === undefined ? [] : [{ offset: 0, atMs: first.atMs }, ...shifted],
  };
}

interface Opened {
  readonly lines: OutputLines;
  readonly isStored: boolean;
  readonly readAtMs: WallMs;
}

/** Receives the lines of the output, or null if the attempt is running and its node doesn't respond. */
type Done = (lines: OutputLines | null) => void;

/**
 * Returns the stored output, without the line in which Carillon gives the reason for a failure. Null if the attempt
 * is running.
 */
export function storedEnd(state: StateReads, job: JobName, id: AttemptId): OutputEnd | null {
  const stored = storedOutput(state, job, id);
  if (stored === null) return null;
  const { droppedBytes, output, marks } = stored;
  const { droppedLines = null, measured } = stored.execution;
  const bytes = output.subarray(errorBytesOf(stored));
  // If the start of the response body was dropped, the headers of the HTTP request and its response are left out too.
  if (droppedBytes > 0) return { bytes, droppedBytes, droppedLines, marks };
  return behindExchange(measured?.exchange ?? '', { bytes, droppedBytes, droppedLines: 0, marks });
}

/** Caches outputs that clients page through, so that their lines are counted only once. */
export class OpenOutputs {
  readonly #sources: Sources;
  /** The cached outputs. The most recently used one is last. */
  readonly #opened = new Map<AttemptId, Opened>();
  readonly #waiting = new Map<AttemptId, Done[]>();
  #cancelClosing = (): void => undefined;

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /**
   * Passes the lines of an output to `done`. The lines that are already in memory are used if `isEnough` returns true
   * for them, even if a running attempt has written more in the meantime.
   */
  open(attempt: AttemptRecord, isEnough: (lines: OutputLines) => boolean, done: Done): void {
    const id = attemptIdOf(attempt.stamp, attempt.node);
    const known = this.#opened.get(id);
    const isStored = attempt.state.result !== 'running';
    if (known !== undefined && known.isStored === isStored && (isStored || isEnough(known.lines))) {
      this.#keep(id, known);
      done(known.lines);
      return;
    }
    const waiting = this.#waiting.get(id);
    this.#waiting.set(id, [...(waiting ?? []), done]);
    if (waiting !== undefined) return;
    const { nowMs, after } = this.#sources;
    const pauseMs = Math.max(SNAPSHOT_PAUSE_MS, (known?.lines.output.bytes.length ?? 0) / SNAPSHOT_BYTES_PER_MS);
    const waitMs = isStored || known === undefined ? 0 : known.readAtMs + pauseMs - nowMs();
    if (waitMs <= 0) this.#read(attempt, id);
    else after(waitMs, () => this.#read(attempt, id));
  }

  #read(attempt: AttemptRecord, id: AttemptId): void {
    const { state, snapshots, after, nowMs } = this.#sources;
    const count = (output: OutputEnd, isStored: boolean): void =>
      runInSlices(OutputLines.read(output), after, (lines) => {
        this.#keep(id, { lines, isStored, readAtMs: nowMs() });
        this.#answer(id, lines);
      });
    const stored = storedEnd(state, attempt.job, id);
    if (stored !== null) {
      count(stored, true);
      return;
    }
    const current = state.attempt(attempt.job, id);
    if (current?.state.type === 'awaited') {
      const { droppedBytes } = current;
      count(
        { bytes: state.output(current), droppedBytes, droppedLines: droppedBytes === 0 ? 0 : null, marks: [] },
        false,
      );
      return;
    }
    snapshots.read(id, (output) => {
      if (output === null) {
        this.#answer(id, null);
        return;
      }
      const { chunk, offset, linesBefore, times } = output;
      const droppedLines = offset === 0 ? 0 : (linesBefore ?? null);
      const marks = times === undefined ? [] : unpackMarks(times);
      count({ bytes: chunk, droppedBytes: offset, droppedLines, marks }, false);
    });
  }

  #answer(id: AttemptId, lines: OutputLines | null): void {
    const waiting = this.#waiting.get(id) ?? [];
    this.#waiting.delete(id);
    for (const done of waiting) done(lines);
  }

  #keep(id: AttemptId, opened: Opened): void {
    keepRecent(this.#opened, id, opened, limits.openOutputs);
    this.#cancelClosing();
    this.#cancelClosing = this.#sources.after(limits.openOutputMs, () => this.#opened.clear());
  }
}

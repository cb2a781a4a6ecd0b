import { closeSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { TailBuffer } from '../common/tail-buffer.ts';
import type { AttemptEvents, ExecutorResult } from '../state/jobs/executors.ts';
import { outputLimits } from '../state/outputs/limits.ts';
import { encodeText } from '../state/outputs/outputs.ts';
import { CHECKED_BYTES, type OutputQuota, spareBytes, WholeOutputs } from './whole-outputs.ts';

const limits = {
  /** Maximum size of an output that the processor `s3` uploads, in bytes. The storage accepts no larger requests. */
  uploadBytes: 5_000_000_000,
} as const;

/** The stored output also needs space for the lines that say why an attempt was stopped. */
const CLOSING_BYTES = 1_024;

/** The files to which the output of one attempt is written. It is plain data, so that another process can write them. */
export interface OutputOrder {
  /** The file that the processor `s3` uploads. */
  readonly uploadPath: string | null;
  readonly whole: WholeOutputOrder | null;
}

interface WholeOutputOrder {
  readonly quota: OutputQuota;
  readonly id: string;
  readonly job: string;
  /** The size up to which the servers store the whole output, so that no file is needed. */
  readonly storedBytes: number;
}

export interface RecordedEvents extends AttemptEvents {
  /** Closes the files of an attempt that won't end in this process. */
  abandon(): void;
}

interface Recording {
  write(chunk: Uint8Array): void;
  /** `isWhole`: false if the executor has dropped a part of the output without reporting it. */
  end(isWhole: boolean): void;
  abandon(): void;
}

/**
 * Returns events that also write the output to its files. They write synchronously, so that a job can't write faster than
 * the disk, and no output has to wait in memory. A file that can't be written never affects the job.
 */
export function recordOutput(
  { uploadPath, whole }: OutputOrder,
  events: AttemptEvents,
  uploadFailed: (error: unknown) => void = () => undefined,
): RecordedEvents {
  const recordings = new Set<Recording>();
  if (uploadPath !== null) recordings.add(new UploadRecording(uploadPath));
  if (whole !== null) recordings.add(new WholeRecording(whole));
  const forEach = (work: (recording: Recording) => void): void => {
    for (const recording of recordings) {
      try {
        work(recording);
      } catch (error) {
        recordings.delete(recording);
        recording.abandon();
        if (recording instanceof UploadRecording) uploadFailed(error);
      }
    }
  };
  // The upload also exists if the attempt is lost before it prints anything.
  forEach((recording) => recording.write(encodeText('')));
  let isStreamed = false;
  return {
    ...events,
    output: (chunk) => {
      isStreamed ||= chunk.length > 0;
      forEach((recording) => recording.write(chunk));
      events.output(chunk);
    },
    ended: (result) => {
      forEach((recording) => {
        // Executors that don't start programs, such as `http`, may only return the output at the end.
        if (!isStreamed) recording.write(result.output);
        recording.write(lastLine(result));
        recording.end(isStreamed || result.droppedBytes === 0);
      });
      recordings.clear();
      events.ended(result);
    },
    abandon: () => {
      forEach((recording) => recording.abandon());
      recordings.clear();
    },
  };
}

const lastLine = ({ success, error }: ExecutorResult): Uint8Array =>
  encodeText(success || error === '' ? '' : `[carillon: ${error}]\n`);

/** A file that is created by the first write. */
class OutputFile {
  readonly path: string;
  #descriptor: number | null = null;
  bytes = 0;

  constructor(path: string) {
    this.path = path;
  }

  write(chunk: Uint8Array): void {
    this.#descriptor ??= openSync(this.path, 'w', 0o600);
    for (let written = 0; written < chunk.length; ) written += writeSync(this.#descriptor, chunk, written);
    this.bytes += chunk.length;
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = null;
    if (descriptor !== null) closeSync(descriptor);
  }
}

/** If the output doesn't fit, its beginning is still uploaded. */
class UploadRecording implements Recording {
  readonly #file: OutputFile;
  #checkedBytes = 0;

  constructor(path: string) {
    this.#file = new OutputFile(path);
  }

  write(chunk: Uint8Array): void {
    const { bytes, path } = this.#file;
    if (bytes - this.#checkedBytes >= CHECKED_BYTES) {
      this.#checkedBytes = bytes;
      if (spareBytes(dirname(path)) < 0) throw new Error('the disk of the data directory is almost full');
    }
    if (bytes + chunk.length > limits.uploadBytes)
      throw new Error(`the output is larger than ${limits.uploadBytes / 1e9} GB`);
    this.#file.write(chunk);
  }

  end(): void {
    this.#file.close();
  }

  abandon(): void {
    this.#file.close();
  }
}

/** The last line of a file that only has the beginning of an output. */
const partialNote = '\n[carillon: the rest is missing, because the node had no more space for this output]\n';

/** Keeps an output, or as much of its beginning as there is space for. Most outputs are short, and never touch the disk. */
class WholeRecording implements Recording {
  readonly #order: WholeOutputOrder;
  readonly #outputs: WholeOutputs;
  readonly #shortBytes: number;
  readonly #memoryBytes: number;
  #target: TailBuffer | OutputFile;
  #isPartial = false;

  constructor(order: WholeOutputOrder) {
    this.#order = order;
    this.#outputs = WholeOutputs.of(order.quota);
    this.#shortBytes = Math.max(0, order.storedBytes - CLOSING_BYTES);
    this.#memoryBytes = Math.min(this.#shortBytes, outputLimits.outputBytes);
    this.#target = new TailBuffer(this.#memoryBytes);
  }

  write(chunk: Uint8Array): void {
    if (this.#isPartial) return;
    const target = this.#target;
    if (target instanceof OutputFile) {
      const allowedBytes = this.#outputs.reserve(this.#order.job, chunk.length, target.bytes);
      target.write(chunk.subarray(0, allowedBytes));
      this.#isPartial = allowedBytes < chunk.length;
    } else if (target.totalBytes + chunk.length <= this.#memoryBytes) target.add(chunk);
    else {
      mkdirSync(this.#order.quota.folder, { recursive: true, mode: 0o700 });
      this.#target = new OutputFile(this.#outputs.pathOf(this.#order.id));
      this.write(Buffer.concat([target.bytes(), chunk]));
    }
  }

  end(isWhole: boolean): void {
    const file = this.#target;
    if (!(file instanceof OutputFile)) return;
    const { id, job } = this.#order;
    // If the output was cut, even a short beginning may be missing on the servers.
    const isNeeded = isWhole && file.bytes > (this.#isPartial ? 0 : this.#shortBytes);
    if (isNeeded && this.#isPartial) file.write(encodeText(partialNote));
    file.close();
    if (isNeeded) this.#outputs.complete(id, { job, bytes: file.bytes, isPartial: this.#isPartial });
    else this.#outputs.remove(id);
  }

  abandon(): void {
    if (!(this.#target instanceof OutputFile)) return;
    this.#target.close();
    this.#outputs.remove(this.#order.id);
  }
}

import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { StringMap } from '../../src/common/string-map.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import { findS3Account, outputUrl, unknownS3Account } from '../../src/notifications/s3.ts';
import type { sendToS3 } from '../../src/notifications/s3-requests.ts';
import type { S3Account } from '../../src/notifications/settings.ts';
import type { Timers } from '../../src/platform/timers.ts';
import type { Logger } from '../../src/runtime/types.ts';
import type { ExecutionEvents, ExecutionResult } from '../../src/state/jobs/executors.ts';
import { encodeText } from '../../src/state/outputs/outputs.ts';

const limits = {
  /** Maximum size of an output that the processor `s3` uploads, in bytes. The storage accepts no larger requests. */
  uploadBytes: 5_000_000_000,
  /** Time limit for one attempt to upload an output. */
  uploadMs: 3_600_000,
  /** Outputs that could not be uploaded for this time are deleted. */
  uploadAgeMs: 7 * 86_400_000,
  /** If the disk of the data directory has less free space, in bytes, outputs are no longer written to it. */
  uploadReserveBytes: 512 << 20,
} as const;

/** An output in a file, and where it is stored. */
interface Upload {
  readonly job: string;
  readonly id: string;
  /** The settings of the job's processor. */
  readonly settings: StringMap;
}

interface FollowedExecution extends Upload {
  /** Whether the execution runs outside of the nodes, so that another node may continue to watch it. */
  readonly isOutside: boolean;
}

interface Queue {
  readonly waiting: Upload[];
  active: number;
  /** Failed attempts since the last successful one. */
  failures: number;
  isPaused: boolean;
  /** Why the last attempt has failed. */
  reason: string;
}

interface OutputArchiveOptions {
  /** A folder in the data directory. */
  readonly folder: string;
  readonly accounts: Readonly<Record<string, S3Account>>;
  readonly send: typeof sendToS3;
  readonly timers: Timers;
  readonly nowMs: () => number;
  /** Called when `OutputArchive.error` has changed. */
  readonly errorChanged: () => void;
}

/** Pauses after failed attempts. The last one is repeated. */
const PAUSES_MS = [1_000, 5_000, 25_000, 125_000, 300_000] as const;
/** Uploads count as refused after this many failed attempts in a row. */
const REPORTED_FAILURES = 3;
/** The reason is sent to all nodes, so it must be short. */
const REASON_CHARACTERS = 120;
/** Number of outputs that are uploaded concurrently to one account. */
const MAX_UPLOADS = 4;
/** The free disk space is checked each time this much was written. */
const CHECKED_BYTES = 16 << 20;

/**
 * Stores whole outputs in S3-compatible storage. While a job is running, its output is written to a file, so that its
 * size doesn't matter for the memory of the node. The file is deleted when the storage has confirmed that it has the
 * output. Until then, the upload is repeated, even after a restart of the node.
 *
 * The output of an execution outside of the nodes is only uploaded after its end. The next node that watches it reads
 * its output from the beginning, so an incomplete output must never replace that one.
 */
export class OutputArchive {
  readonly #options: OutputArchiveOptions;
  readonly #log: Logger;
  /** Each account has its own queue, so that one with a wrong key doesn't delay the others. */
  readonly #queues = new Map<S3Account | undefined, Queue>();
  /** The files of running executions outside of the nodes. */
  readonly #outside = new Map<string, OutputFile>();
  #error = '';

  constructor(options: OutputArchiveOptions, log: Logger) {
    this.#options = options;
    this.#log = log;
    const left = new Set(existsSync(options.folder) ? readdirSync(options.folder) : []);
    for (const name of left) {
      const path = join(options.folder, name);
      if (name.endsWith('.json')) this.#resume(path);
      else if (!left.has(name.replace(/log$/, 'json'))) rmSync(path, { force: true });
    }
  }

  /** Why outputs can't be stored at the moment. Empty if they can. */
  get error(): string {
    return this.#error;
  }

  #updateError(): void {
    const { reason = '' } = [...this.#queues.values()].find(({ failures }) => failures >= REPORTED_FAILURES) ?? {};
    if (reason === this.#error) return;
    this.#error = reason;
    this.#options.errorChanged();
  }

  #resume(path: string): void {
    try {
      this.#add(JSON.parse(readFileSync(path, 'utf8')) as Upload);
    } catch {
      // The node was killed while it was writing this file, so the job had not started yet.
      void rm(path, { force: true });
    }
  }

  #pathOf({ id }: Pick<Upload, 'id'>): string {
    return join(this.#options.folder, encodeURIComponent(id));
  }

  /** Returns events that also write the output to a file, and upload it when the execution has ended. */
  follow({ isOutside, ...upload }: FollowedExecution, events: ExecutionEvents): ExecutionEvents {
    const account = findS3Account(this.#options.accounts, upload.settings);
    if (account === undefined) {
      const reason = unknownS3Account(upload.settings.config);
      this.#log.error("a processor can't be used", { processor: 's3', job: upload.job, reason });
      return events;
    }
    const path = this.#pathOf(upload);
    const file = new OutputFile(`${path}.log`);
    const attempt = (work: () => void): void => {
      try {
        work();
      } catch (error) {
        file.close();
        this.#log.error("an output can't be written to the disk, so only its beginning is stored in S3", {
          job: upload.job,
          reason: error instanceof Error ? error.message : String(error),
        });
      }
    };
    const record = (): void => writeFileSync(`${path}.json`, JSON.stringify(upload));
    attempt(() => {
      mkdirSync(this.#options.folder, { recursive: true });
      if (!isOutside) record();
      file.open();
    });
    if (isOutside) this.#outside.set(upload.id, file);
    return {
      ...events,
      output: (chunk) => {
        attempt(() => file.write(chunk));
        events.output(chunk);
      },
      ended: (result) => {
        attempt(() => {
          // Executors that don't start programs, such as `http`, only return the output at the end.
          if (file.isEmpty) file.write(result.output);
          file.write(lastLine(result));
        });
        if (isOutside) attempt(record);
        file.close();
        this.#outside.delete(upload.id);
        this.#add(upload);
        events.ended(result);
      },
    };
  }

  /** Called when this node no longer watches an execution outside of the nodes. */
  release(id: string): void {
    const file = this.#outside.get(id);
    if (file === undefined) return;
    this.#outside.delete(id);
    file.close();
    rmSync(`${this.#pathOf({ id })}.log`, { force: true });
  }

  #add(upload: Upload): void {
    const account = findS3Account(this.#options.accounts, upload.settings);
    const queue = this.#queues.get(account) ?? { waiting: [], active: 0, failures: 0, isPaused: false, reason: '' };
    this.#queues.set(account, queue);
    queue.waiting.push(upload);
    this.#next(queue);
  }

  #next(queue: Queue): void {
    while (!queue.isPaused && queue.active < MAX_UPLOADS) {
      const upload = queue.waiting.shift();
      if (upload === undefined) return;
      queue.active += 1;
      void this.#upload(upload).then((failure) => {
        queue.active -= 1;
        if (failure !== null) this.#failed(queue, upload, failure);
        else if (queue.failures > 0) {
          queue.failures = 0;
          this.#log.info('outputs can be stored in S3 again');
        }
        this.#updateError();
        this.#next(queue);
      });
    }
  }

  #failed(queue: Queue, upload: Upload, { reason, brief }: UploadFailure): void {
    queue.waiting.push(upload);
    const pauseMs = PAUSES_MS[Math.min(queue.failures, PAUSES_MS.length - 1)] ?? 0;
    // While the storage is down, the same error would be logged for each output.
    if (queue.failures === 0)
      this.#log.error('an output could not be stored in S3. The node tries again until it succeeds', {
        job: upload.job,
        id: upload.id,
        reason,
      });
    queue.failures += 1;
    queue.reason = brief.slice(0, REASON_CHARACTERS);
    if (queue.isPaused) return;
    queue.isPaused = true;
    this.#options.timers.after(pauseMs, () => {
      queue.isPaused = false;
      this.#next(queue);
    });
  }

  /** Returns null if the upload is over, and otherwise the reason why it must be repeated. */
  async #upload(upload: Upload): Promise<UploadFailure | null> {
    const path = this.#pathOf(upload);
    const found = await stat(`${path}.log`).catch(() => null);
    // The node was killed while it was deleting the files of a complete upload.
    const failure = found === null ? null : await this.#send(upload, path, found.size);
    const isTooOld = found !== null && this.#options.nowMs() - found.mtimeMs > limits.uploadAgeMs;
    if (failure !== null && !isTooOld) return failure;
    if (failure !== null) {
      const { job, id } = upload;
      this.#log.error('an output could not be stored in S3 for a week, so it was deleted', {
        job,
        id,
        reason: failure.reason,
      });
    }
    await rm(`${path}.log`, { force: true });
    await rm(`${path}.json`, { force: true });
    return null;
  }

  /** Returns null if the storage has confirmed that it has the output. */
  async #send({ job, id, settings }: Upload, path: string, bytes: number): Promise<UploadFailure | null> {
    const { accounts, send } = this.#options;
    const account = findS3Account(accounts, settings);
    if (account === undefined) return failureOf(unknownS3Account(settings.config));
    const url = outputUrl(account, job, id);
    const headers = { 'content-type': 'text/plain; charset=utf-8' };
    const file = { path: `${path}.log`, bytes };
    try {
      const { status, text } = await send({ method: 'PUT', url, headers }, account, {
        file,
        timeoutMs: limits.uploadMs,
      });
      if (status === 200) return null;
      const [, code] = /<Code>(\w+)<\/Code>/.exec(text) ?? [];
      const refusal = `the storage responded with ${status}`;
      return {
        reason: `${refusal}: ${text.slice(0, notificationLimits.shownAnswerCharacters)}`,
        brief: code === undefined ? refusal : `${refusal} (${code})`,
      };
    } catch (error) {
      return failureOf(error instanceof Error ? error.message : String(error));
    }
  }
}

interface UploadFailure {
  readonly reason: string;
  /** Without the text of the response, which differs for each request, and can contain the access key. */
  readonly brief: string;
}

const failureOf = (reason: string): UploadFailure => ({ reason, brief: reason });

const lastLine = ({ success, error }: ExecutionResult): Uint8Array =>
  encodeText(success || error === '' ? '' : `[carillon: ${error}]\n`);

/** A file with the output of a running execution. */
class OutputFile {
  readonly #path: string;
  #descriptor: number | null = null;
  #bytes = 0;
  #checkedBytes = 0;

  constructor(path: string) {
    this.#path = path;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  open(): void {
    this.#descriptor = openSync(this.#path, 'w', 0o600);
  }

  /**
   * Writes synchronously, so that a job can't write faster than the disk, and no output has to wait in memory. Does
   * nothing after `close`.
   */
  write(chunk: Uint8Array): void {
    if (this.#descriptor === null) return;
    if (this.#bytes - this.#checkedBytes >= CHECKED_BYTES) this.#checkSpace();
    if (this.#bytes + chunk.length > limits.uploadBytes)
      throw new Error(`the output is larger than ${limits.uploadBytes / 1e9} GB`);
    for (let written = 0; written < chunk.length; ) written += writeSync(this.#descriptor, chunk, written);
    this.#bytes += chunk.length;
  }

  #checkSpace(): void {
    this.#checkedBytes = this.#bytes;
    const { bavail, bsize } = statfsSync(dirname(this.#path));
    if (bavail * bsize < limits.uploadReserveBytes) throw new Error('the disk of the data directory is almost full');
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }
}

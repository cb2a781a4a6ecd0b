import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { StringMap } from '../../src/common/string-map.ts';
import { notificationLimits } from '../../src/notifications/limits.ts';
import { findS3Account, outputUrl, unknownS3Account } from '../../src/notifications/s3.ts';
import type { sendToS3 } from '../../src/notifications/s3-requests.ts';
import type { S3Account } from '../../src/notifications/settings.ts';
import type { Timers } from '../../src/platform/timers.ts';
import type { Logger } from '../../src/runtime/types.ts';

const limits = {
  /** Time limit for one attempt to upload an output. */
  uploadMs: 3_600_000,
  /** Outputs that could not be uploaded for this time are deleted. */
  uploadAgeMs: 7 * 86_400_000,
} as const;

/** An output in a file, and where it is stored. */
interface Upload {
  readonly job: string;
  readonly id: string;
  /** The settings of the job's processor. */
  readonly settings: StringMap;
}

interface FollowedAttempt extends Upload {
  /** Whether the attempt runs outside of the nodes, so that another node may continue to watch it. */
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

export interface OutputArchiveOptions {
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

/**
 * Stores whole outputs in S3-compatible storage. While a job is running, its output is written to a file, so that its
 * size doesn't matter for the memory of the node. The file is deleted when the storage has confirmed that it has the
 * output. Until then, the upload is repeated, even after a restart of the node.
 *
 * The output of an attempt outside of the nodes is only uploaded after its end. The next node that watches it reads
 * its output from the beginning, so an incomplete output must never replace that one.
 */
export class OutputArchive {
  readonly #options: OutputArchiveOptions;
  readonly #log: Logger;
  /** Each account has its own queue, so that one with a wrong key doesn't delay the others. */
  readonly #queues = new Map<S3Account | undefined, Queue>();
  readonly #running = new Map<string, FollowedAttempt>();
  #error = '';

  constructor(options: OutputArchiveOptions, log: Logger) {
    this.#options = options;
    this.#log = log;
  }

  /** Uploads what the previous start of the node has left. The files of `running` attempts wait for `ended`. */
  resume(running: ReadonlySet<string>): void {
    const { folder } = this.#options;
    const left = new Set(existsSync(folder) ? readdirSync(folder) : []);
    for (const name of left) {
      const path = join(folder, name);
      if (name.endsWith('.json')) this.#resume(path, running);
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

  #resume(path: string, running: ReadonlySet<string>): void {
    try {
      const upload = JSON.parse(readFileSync(path, 'utf8')) as Upload;
      if (running.has(upload.id)) this.#running.set(upload.id, { ...upload, isOutside: false });
      else this.#add(upload);
    } catch {
      // The node was killed while it was writing this file, so the job had not started yet.
      void rm(path, { force: true });
    }
  }

  #pathOf({ id }: Pick<Upload, 'id'>): string {
    return join(this.#options.folder, encodeURIComponent(id));
  }

  /** Returns the file to which the output must be written. Null if it can't be uploaded. */
  begin(attempt: FollowedAttempt): string | null {
    const { id, job, settings, isOutside } = attempt;
    if (findS3Account(this.#options.accounts, settings) === undefined) {
      this.#log.error("a processor can't be used", { processor: 's3', job, reason: unknownS3Account(settings.config) });
      return null;
    }
    try {
      mkdirSync(this.#options.folder, { recursive: true });
    } catch (error) {
      this.notWritten(job, error);
      return null;
    }
    if (!isOutside) this.#record(attempt);
    this.#running.set(id, attempt);
    return `${this.#pathOf(attempt)}.log`;
  }

  ended(id: string): void {
    const attempt = this.#running.get(id);
    if (attempt === undefined) return;
    this.#running.delete(id);
    if (attempt.isOutside) this.#record(attempt);
    this.#add(attempt);
  }

  /** Ensures that the output is also uploaded after a restart. */
  #record({ job, id, settings }: Upload): void {
    try {
      writeFileSync(`${this.#pathOf({ id })}.json`, JSON.stringify({ job, id, settings }));
    } catch (error) {
      this.notWritten(job, error);
    }
  }

  notWritten(job: string, error: unknown): void {
    this.#log.error("an output can't be written to the disk, so only its beginning is stored in S3", {
      job,
      reason: error instanceof Error ? error.message : String(error),
    });
  }

  /** Called when this node no longer watches an attempt outside of the nodes. */
  release(id: string): void {
    if (this.#running.get(id)?.isOutside !== true) return;
    this.#running.delete(id);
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

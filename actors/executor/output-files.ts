import { appendFileSync, closeSync, openSync, readSync, statSync } from 'node:fs';
import { type AttemptId, jobName } from '../../src/common/units.ts';
import { type OutputOrder, type RecordedEvents, recordOutput } from '../../src/executors/output-recorder.ts';
import { type OutputQuota, WholeOutputs } from '../../src/executors/whole-outputs.ts';
import type { Logger } from '../../src/runtime/types.ts';
import { type AttemptEvents, isPluginProcessor } from '../../src/state/jobs/executors.ts';
import type { AttemptStart } from '../../src/state/machine/changes.ts';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import { closingLine } from '../../src/state/outputs/outputs.ts';
import type { KeptOutput, OutputPiece } from '../../src/state/outputs/whole-outputs.ts';
import type { Written } from './core/live-output.ts';
import { OutputArchive, type OutputArchiveOptions } from './output-archive.ts';

export interface OutputFilesOptions {
  readonly uploads: OutputArchiveOptions;
  readonly quota: OutputQuota;
  readonly maxAgeMs: number;
  /** The size up to which the servers store an output. */
  readonly storedBytes: number;
}

type Start = Pick<AttemptStart, 'id' | 'job' | 'processors'>;

/** The outputs that a node has in files: those that wait for their upload, and those that are too long for the servers. */
export class OutputFiles {
  readonly #options: OutputFilesOptions;
  readonly #log: Logger;
  readonly #uploads: OutputArchive;
  readonly #whole: WholeOutputs;
  /** The running attempts, with their recording if this process writes it. */
  readonly #running = new Map<string, RecordedEvents | null>();
  /** The last output that `cleanUp` has returned, if there were more. */
  #checkedId = '';

  constructor(options: OutputFilesOptions, log: Logger) {
    this.#options = options;
    this.#log = log;
    this.#uploads = new OutputArchive(options.uploads, log);
    this.#whole = WholeOutputs.of(options.quota);
  }

  /** Why outputs can't be uploaded at the moment. Empty if they can. */
  get error(): string {
    return this.#uploads.error;
  }

  /** Takes over the files of the previous start of the node. `running`: its attempts that still write their files. */
  resume(running: Iterable<string>): void {
    const ids = new Set(running);
    for (const id of ids) this.#running.set(id, null);
    this.#uploads.resume(ids);
  }

  /** Returns what `recordOutput` must write. `isOutside`: whether another node may continue to watch the attempt. */
  begin({ id, job, processors }: Start, isOutside = false): OutputOrder {
    const { quota, storedBytes } = this.#options;
    const settings = processors?.s3;
    // A plugin may remove passwords from an output, but it only receives the end.
    const isKept = quota.maxBytes > 0 && !Object.keys(processors ?? {}).some(isPluginProcessor);
    this.#running.set(id, null);
    return {
      uploadPath: settings === undefined ? null : this.#uploads.begin({ job, id, settings, isOutside }),
      whole: isKept ? { quota, id, job, storedBytes } : null,
    };
  }

  ended(id: string): void {
    this.#running.delete(id);
    this.#uploads.ended(id);
  }

  /** Combines `begin`, `recordOutput` and `ended` for an attempt that runs in this process. */
  follow(start: Start, isOutside: boolean, events: AttemptEvents): AttemptEvents {
    const ended: AttemptEvents['ended'] = (result) => {
      this.ended(start.id);
      events.ended(result);
    };
    const order = this.begin(start, isOutside);
    const recorded = recordOutput(order, { ...events, ended }, (error) => this.#uploads.notWritten(start.job, error));
    this.#running.set(start.id, recorded);
    return recorded;
  }

  /** Called when this node no longer watches an attempt outside of the nodes. */
  release(id: string): void {
    this.#running.get(id)?.abandon();
    this.#running.delete(id);
    this.#uploads.release(id);
  }

  /**
   * Keeps the file of an attempt whose writer has died, with a last line that marks it as incomplete. Returns its end, or
   * undefined if there is no file.
   */
  salvage(id: string, job: string): Written | undefined {
    const path = this.#whole.pathOf(id);
    try {
      const written = readEnd(path, this.#options.storedBytes);
      if (this.#whole.describe(id) !== null) return written;
      appendFileSync(path, closingLine('this output is incomplete, because the attempt was lost', written.output));
      this.#whole.complete(id, { job, bytes: statSync(path).size });
      return written;
    } catch {
      // Short outputs have no file. If the disk is full, the next cleanup deletes it.
      return undefined;
    }
  }

  /** Null if the node doesn't have the whole output. */
  read(id: string, offset: number, maxBytes: number): Promise<OutputPiece | null> {
    return this.#whole.read(id, offset, maxBytes).catch(() => null);
  }

  drop(ids: readonly string[]): void {
    for (const id of ids) if (!this.#running.has(id)) this.#whole.remove(id);
  }

  /**
   * Deletes the whole outputs that are too old, will never be complete, or need too much space. Returns others, in turns,
   * for which a server must check whether their attempts are still stored.
   */
  cleanUp(nowMs: number): readonly KeptOutput[] {
    try {
      const ended = this.#whole.list().filter(({ id }) => !this.#running.has(id));
      if (ended.length === 0) return [];
      for (const { id, isComplete, writtenAtMs } of ended)
        if (!isComplete || nowMs - writtenAtMs > this.#options.maxAgeMs) this.#whole.remove(id);
      this.#whole.makeSpace(0);
      return this.#takeTurn(ended.map(({ id }) => id));
    } catch (error) {
      this.#log.warn("the folder with whole outputs can't be cleaned up", { reason: String(error) });
      return [];
    }
  }

  #takeTurn(ids: readonly string[]): readonly KeptOutput[] {
    const unchecked = ids.filter((id) => id > this.#checkedId).sort();
    const turn = unchecked.slice(0, outputLimits.checkedOutputs);
    this.#checkedId = turn.length < unchecked.length ? (turn.at(-1) ?? '') : '';
    return turn.flatMap((id) => {
      const description = this.#whole.describe(id);
      return description === null ? [] : [{ id: id as AttemptId, job: jobName(description.job) }];
    });
  }
}

function readEnd(path: string, maxBytes: number): Written {
  const { size } = statSync(path);
  const droppedBytes = Math.max(0, size - maxBytes);
  const output = new Uint8Array(size - droppedBytes);
  const file = openSync(path, 'r');
  try {
    return { output: output.subarray(0, readSync(file, output, 0, output.length, droppedBytes)), droppedBytes };
  } finally {
    closeSync(file);
  }
}

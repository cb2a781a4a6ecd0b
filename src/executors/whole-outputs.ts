import { existsSync, readdirSync, readFileSync, rmSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { outputLimits } from '../state/outputs/limits.ts';
import type { OutputPiece } from '../state/outputs/whole-outputs.ts';

const limits = {
  /** If the disk of the data directory has less free space, in bytes, outputs are no longer written to it. */
  outputReserveBytes: 512 << 20,
  /** Maximum number of whole outputs on a node, so that listing them stays fast. */
  wholeOutputs: 4_096,
  /** The share of the space for whole outputs that one of them may take, so that a job in a loop can't displace all others. */
  wholeOutputPercent: 25,
} as const;

/** The free disk space is checked each time this much was written. */
export const CHECKED_BYTES = 16 << 20;

/** How many more bytes outputs may take on the disk of this folder. Negative if the disk is almost full. */
export function spareBytes(folder: string): number {
  const { bavail, bsize } = statfsSync(folder);
  return bavail * bsize - limits.outputReserveBytes;
}

export interface OutputQuota {
  readonly folder: string;
  /** Maximum size of all outputs together. */
  readonly maxBytes: number;
}

interface Description {
  readonly job: string;
  readonly bytes: number;
  /** Set if the file only has the beginning of the output. */
  readonly isPartial?: boolean;
}

interface ListedOutput {
  readonly id: string;
  readonly bytes: number;
  readonly writtenAtMs: number;
  readonly isComplete: boolean;
}

const OUTPUT = '.log';
const DESCRIPTION = '.json';

/**
 * The folder with the outputs that are too long for the servers. A file is complete when it has a description. Several
 * processes may write here, so all facts are read from the files.
 */
export class WholeOutputs {
  static #latest: WholeOutputs | null = null;
  readonly #quota: OutputQuota;
  /** How many bytes this process may write before it looks at the folder again. */
  #grantedBytes = 0;
  /** The size up to which one output may grow, as of the last look at the folder. */
  #shareBytes = 0;

  /** Attempts share an instance, so that the folder isn't listed for each of them. */
  static of(quota: OutputQuota): WholeOutputs {
    const latest = WholeOutputs.#latest;
    if (latest !== null && latest.#quota.folder === quota.folder && latest.#quota.maxBytes === quota.maxBytes)
      return latest;
    WholeOutputs.#latest = new WholeOutputs(quota);
    return WholeOutputs.#latest;
  }

  private constructor(quota: OutputQuota) {
    this.#quota = quota;
  }

  pathOf(id: string, extension = OUTPUT): string {
    return join(this.#quota.folder, `${encodeURIComponent(id)}${extension}`);
  }

  /** Makes space for more bytes of an output that has `writtenBytes` so far. Returns how many of them may be written. */
  reserve(job: string, bytes: number, writtenBytes: number): number {
    const neededFor = (more: number): number =>
      this.#countedBytes(writtenBytes + more) - this.#countedBytes(writtenBytes);
    const withinShare = (): number => Math.max(0, Math.min(bytes, this.#shareBytes - writtenBytes));
    if (neededFor(bytes) > this.#grantedBytes || withinShare() < bytes) {
      const outputs = this.list();
      const capacityBytes = this.#capacityBytes(outputs);
      this.#shareBytes = Math.floor((capacityBytes * limits.wholeOutputPercent) / 100);
      if (withinShare() === 0) return 0;
      const wantedBytes = Math.max(neededFor(withinShare()), Math.min(CHECKED_BYTES, capacityBytes / 64));
      this.#grantedBytes = Math.min(wantedBytes, this.makeSpace(wantedBytes, this.#partialOnesFirst(outputs, job)));
    }
    const allowedBytes = withinShare();
    if (neededFor(allowedBytes) > this.#grantedBytes) return 0;
    this.#grantedBytes -= neededFor(allowedBytes);
    return allowedBytes;
  }

  /** Files for S3 can't give way, so they must still find space when these outputs have taken theirs. */
  #freeDiskBytes(): number {
    return spareBytes(this.#quota.folder) - 2 * CHECKED_BYTES;
  }

  /** Returns the space for all outputs together. */
  #capacityBytes(outputs: readonly ListedOutput[]): number {
    const diskBytes = outputs.reduce((sum, { bytes }) => sum + bytes, this.#freeDiskBytes());
    return Math.min(this.#quota.maxBytes, diskBytes);
  }

  /** A job that exceeds its share in each run replaces its own outputs. Otherwise, a few runs would displace all others. */
  #partialOnesFirst(outputs: readonly ListedOutput[], job: string): readonly ListedOutput[] {
    const isOwnPartial = ({ id, bytes }: ListedOutput): boolean => {
      // There are only a few large outputs, so few descriptions are read.
      const description = bytes > this.#shareBytes / 2 ? this.describe(id) : null;
      return description?.job === job && description.isPartial === true;
    };
    return [...new Set([...outputs.filter(isOwnPartial), ...outputs])];
  }

  /** Small outputs count as larger ones, which limits their number. */
  #countedBytes(bytes: number): number {
    return bytes === 0 ? 0 : Math.max(bytes, this.#quota.maxBytes / limits.wholeOutputs);
  }

  /** Deletes complete outputs in the given order until `wantedBytes` are available, and returns the available bytes. */
  makeSpace(wantedBytes: number, outputs = this.list()): number {
    let quotaBytes = outputs.reduce((left, { bytes }) => left - this.#countedBytes(bytes), this.#quota.maxBytes);
    let diskBytes = this.#freeDiskBytes();
    for (const { id, bytes } of outputs.filter(({ isComplete }) => isComplete)) {
      if (Math.min(quotaBytes, diskBytes) >= wantedBytes) break;
      this.remove(id);
      quotaBytes += this.#countedBytes(bytes);
      diskBytes += bytes;
    }
    return Math.min(quotaBytes, diskBytes);
  }

  /** Returns the outputs, oldest first. */
  list(): readonly ListedOutput[] {
    const { folder } = this.#quota;
    const names = new Set(existsSync(folder) ? readdirSync(folder) : []);
    const outputs: ListedOutput[] = [];
    for (const name of names) {
      const found = name.endsWith(OUTPUT) ? statSync(join(folder, name), { throwIfNoEntry: false }) : undefined;
      if (found === undefined) continue;
      const stem = name.slice(0, -OUTPUT.length);
      const isComplete = names.has(`${stem}${DESCRIPTION}`);
      outputs.push({ id: decodeURIComponent(stem), bytes: found.size, writtenAtMs: found.mtimeMs, isComplete });
    }
    return outputs.sort((a, b) => a.writtenAtMs - b.writtenAtMs);
  }

  complete(id: string, description: Description): void {
    writeFileSync(this.pathOf(id, DESCRIPTION), JSON.stringify(description), { mode: 0o600 });
  }

  /** Null unless the output is complete. */
  describe(id: string): Description | null {
    try {
      return JSON.parse(readFileSync(this.pathOf(id, DESCRIPTION), 'utf8')) as Description;
    } catch {
      return null;
    }
  }

  remove(id: string): void {
    try {
      for (const extension of [OUTPUT, DESCRIPTION]) rmSync(this.pathOf(id, extension), { force: true });
    } catch {
      // The output is still listed, so a later cleanup tries again.
    }
  }

  /** Null unless the output is complete. */
  async read(id: string, offset: number, maxBytes: number): Promise<OutputPiece | null> {
    const description = this.describe(id);
    if (description === null) return null;
    const file = await open(this.pathOf(id));
    try {
      const { size: totalBytes } = await file.stat();
      // The files aren't flushed, so a power cut may have shortened the output.
      if (totalBytes !== description.bytes) return null;
      const length = Math.min(maxBytes, outputLimits.outputPieceBytes, Math.max(0, totalBytes - offset));
      const { buffer, bytesRead } = await file.read(new Uint8Array(length), 0, length, offset);
      const piece = { totalBytes, bytes: buffer.subarray(0, bytesRead) };
      return description.isPartial === true ? { ...piece, isPartial: true } : piece;
    } finally {
      await file.close();
    }
  }
}

import { closeSync, existsSync, fstatSync, openSync, readdirSync, readlinkSync } from 'node:fs';
import { devNull } from 'node:os';
import { BroadcastChannel, type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import { isLmdbFile } from './lmdb-pages.ts';

/**
 * Name of the broadcast channel that notifies all threads when a store is opened. They all need to know this, because
 * the threads of a process share its open files.
 */
const CHANNEL = 'carillon-stores-opened';

/** Informs all threads about the new file descriptor. Must be called when a store is opened. */
export function announceStoreOpened(): void {
  const channel = new BroadcastChannel(CHANNEL);
  channel.postMessage(null);
  channel.close();
}

/** Detects whether any thread of this process has opened a store. */
class StoreOpenings {
  readonly #channel = new BroadcastChannel(CHANNEL);
  /** Initially true, because stores may have been opened before this object was created. */
  #hasNew = true;

  constructor() {
    this.#channel.onmessage = () => {
      this.#hasNew = true;
    };
    this.#channel.unref();
  }

  /** Returns whether a store was opened since the last call. */
  takeNews(): boolean {
    // Reads messages that weren't delivered yet. `receiveMessageOnPort` also accepts a channel, although its types
    // forbid it.
    const port = this.#channel as unknown as MessagePort;
    while (receiveMessageOnPort(port) !== undefined) this.#hasNew = true;
    const hadNew = this.#hasNew;
    this.#hasNew = false;
    return hadNew;
  }

  close(): void {
    this.#channel.close();
  }
}

/** macOS lists the descriptors in /dev/fd, but doesn't show their paths. */
const showsPaths = existsSync('/proc/self/fd');
const DESCRIPTORS = showsPaths ? '/proc/self/fd' : '/dev/fd';
const DATA_FILE = '/data.mdb';

export type Stdio = number | 'ignore' | 'pipe';

/**
 * Keeps store files away from child processes. LMDB opens its files in such a way that child processes inherit them,
 * and could therefore modify the node's data. Node.js can't change this, but it can replace the file descriptors in the
 * child process.
 */
export class StoreFiles {
  readonly #openings = new StoreOpenings();
  #known: readonly number[] = [];
  #nothing: number | null = null;

  /** Extends the `stdio` option for a child process, so that it gets /dev/null instead of the store files. */
  hide(stdio: readonly Stdio[]): Stdio[] {
    const places: Stdio[] = [...stdio];
    for (const descriptor of this.#find()) {
      // `stdio` already assigns another file to this descriptor, so the child process doesn't inherit the store file.
      if (descriptor < stdio.length) continue;
      while (places.length <= descriptor) places.push('ignore');
      this.#nothing ??= openSync(devNull, 'r');
      places[descriptor] = this.#nothing;
    }
    return places;
  }

  close(): void {
    this.#openings.close();
    if (this.#nothing !== null) closeSync(this.#nothing);
    this.#nothing = null;
  }

  /**
   * Listing all file descriptors takes 10 ms if a thousand files are open. So this is only done after a store was
   * opened.
   */
  #find(): readonly number[] {
    if (this.#openings.takeNews() || !this.#known.every(isDataFile)) {
      this.#known = descriptors().filter((descriptor) => descriptor > 2 && isDataFile(descriptor));
    }
    return this.#known;
  }
}

/** Returns all open file descriptors of this process. Empty if the system doesn't provide this information. */
function descriptors(): number[] {
  try {
    return readdirSync(DESCRIPTORS).map(Number);
  } catch {
    return [];
  }
}

function isDataFile(descriptor: number): boolean {
  try {
    if (!showsPaths) return fstatSync(descriptor).isFile() && isLmdbFile(descriptor);
    return readlinkSync(`${DESCRIPTORS}/${descriptor}`).endsWith(DATA_FILE);
  } catch {
    return false;
  }
}

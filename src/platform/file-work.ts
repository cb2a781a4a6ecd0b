import { readFileSync } from 'node:fs';
import { poolShares } from './thread-pool.ts';
import type { Timers } from './timers.ts';

export const limits = {
  /**
   * Maximum number of concurrent file operations for jobs, in total and per mount. Each can block a thread if a network
   * mount is unreachable. After the timeout, the folder counts as unreachable, and isn't accessed again until it
   * responds. With a small thread pool, the limits are lower.
   */
  maxConcurrentFileTasks: 16,
  maxFileTasksPerMount: 4,
  fileTaskTimeoutMs: 10_000,
} as const;

/** How long the list of mounts is cached, in ms. */
const KNOWN_MS = 1_000;

let points: readonly string[] = [];
let knownUntilMs = Number.NEGATIVE_INFINITY;

/**
 * Returns the mount point of an absolute path. Null if it is the root or can't be determined (only Linux is supported).
 * Symbolic links aren't followed, because this would access the file system, which may block.
 */
function mountPointOf(path: string): string | null {
  const nowMs = performance.now();
  if (nowMs >= knownUntilMs) {
    points = readMountPoints();
    knownUntilMs = nowMs + KNOWN_MS;
  }
  return points.find((point) => path === point || path.startsWith(`${point}/`)) ?? null;
}

/** Returns all mount points except for the root, longest first. */
function readMountPoints(): readonly string[] {
  let text: string;
  try {
    text = readFileSync('/proc/self/mountinfo', 'utf8');
  } catch {
    return [];
  }
  const found = text.split('\n').flatMap((line) => line.split(' ')[4] ?? []);
  // The system writes special characters as octal numbers.
  const names = found.map((name) => name.replace(/\\([0-7]{3})/g, (_, code) => String.fromCharCode(parseInt(code, 8))));
  return names.filter((name) => name !== '/').sort((a, b) => b.length - a.length);
}

/** Thrown if a folder didn't respond in time, or if an earlier access to it is still blocked. */
export class UnresponsivePathError extends Error {
  override readonly name = 'UnresponsivePathError';

  constructor(folder: string) {
    super(`${folder} did not respond within ${limits.fileTaskTimeoutMs / 1_000} s: check its disk or file server`);
  }
}

/** A mount that is currently being accessed. On the root file system, each folder is treated as a separate mount. */
interface Mount {
  readonly name: string;
  wanted: number;
  running: number;
  isUnresponsive: boolean;
}

interface Task {
  readonly mount: Mount;
  readonly begin: () => void;
}

/**
 * Limits file accesses that may block forever, for example on a network mount whose server is unreachable. Each access
 * occupies a thread of libuv's pool, which the node also needs to flush its own stores. Therefore, the number of
 * concurrent accesses is limited per mount and in total.
 */
export class FileWork {
  readonly #timers: Timers;
  readonly #mounts = new Map<string, Mount>();
  readonly #waiting = new Set<Task>();
  readonly #maxRunning = Math.min(limits.maxConcurrentFileTasks, poolShares().files);
  readonly #maxPerMount = Math.min(limits.maxFileTasksPerMount, Math.ceil(this.#maxRunning / 4));
  #running = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Runs `work` when a thread is available. Rejects with `UnresponsivePathError` if this takes too long. `work` may
   * still be executed later.
   */
  run<Result>(folder: string, work: () => Promise<Result>): Promise<Result> {
    // All folders of a mount share its limit.
    const name = mountPointOf(folder) ?? folder;
    const mount = this.#mounts.get(name) ?? { name, wanted: 0, running: 0, isUnresponsive: false };
    if (mount.isUnresponsive) return Promise.reject(new UnresponsivePathError(folder));
    this.#mounts.set(name, mount);
    mount.wanted += 1;
    return new Promise((resolve, reject) => {
      const begin = (): void => {
        mount.running += 1;
        this.#running += 1;
        void work()
          .then(resolve, reject)
          .finally(() => {
            stopWaiting();
            this.#finished(mount);
          });
      };
      const task: Task = { mount, begin };
      const stopWaiting = this.#timers.after(limits.fileTaskTimeoutMs, () => {
        if (this.#waiting.delete(task)) this.#leave(mount);
        else mount.isUnresponsive = true;
        reject(new UnresponsivePathError(folder));
      });
      this.#waiting.add(task);
      this.#beginNext();
    });
  }

  #finished(mount: Mount): void {
    mount.isUnresponsive = false;
    mount.running -= 1;
    this.#running -= 1;
    this.#leave(mount);
    this.#beginNext();
  }

  #leave(mount: Mount): void {
    mount.wanted -= 1;
    if (mount.wanted === 0) this.#mounts.delete(mount.name);
  }

  #beginNext(): void {
    for (const task of this.#waiting) {
      if (this.#running >= this.#maxRunning) return;
      if (task.mount.running >= this.#maxPerMount) continue;
      this.#waiting.delete(task);
      task.begin();
    }
  }
}

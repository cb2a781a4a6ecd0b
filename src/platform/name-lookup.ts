import { type ChildProcess, spawn } from 'node:child_process';
import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { limits as poolLimits } from './thread-pool.ts';
import type { Timers } from './timers.ts';

export const limits = {
  /** How long a DNS lookup waits for a thread of the pool before a helper process takes it. */
  lookupWaitMs: 100,
  /** How long that process stays after its last lookup. */
  lookupHelperIdleMs: 60_000,
} as const;

type Request = Parameters<LookupFunction>;

/**
 * Passes at most `threads()` lookups at a time to `ask`, because each blocks a thread of the pool, for 10 s or more if no
 * DNS server responds. Lookups that have to wait too long go to `overflow`, so that they aren't delayed by such names.
 */
export function limitedLookup(
  ask: LookupFunction,
  overflow: LookupFunction,
  threads: () => number,
  timers: Timers,
): LookupFunction {
  const waiting = new Map<Request, () => void>();
  let running = 0;
  const begin = ([hostname, options, callback]: Request): void => {
    ask(hostname, options, (...answer) => {
      running -= 1;
      const [next] = waiting;
      if (next !== undefined) {
        const [request, stopWaiting] = next;
        waiting.delete(request);
        stopWaiting();
        begin(request);
      }
      callback(...answer);
    });
    running += 1;
  };
  return (...request) => {
    if (running < threads()) return begin(request);
    const stopWaiting = timers.after(limits.lookupWaitMs, () => {
      waiting.delete(request);
      overflow(...request);
    });
    waiting.set(request, stopWaiting);
  };
}

/** The helper kills itself, because `process.exit` would wait for its blocked threads. */
const HELPER = `
process.on('SIGUSR1', () => {});
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
process.on('message', ({ id, hostname, options }) =>
  require('node:dns').lookup(hostname, options, (error, address, family) =>
    process.send({ id, error: error && { ...error, message: error.message }, address, family })));`;

interface Answer {
  readonly id: number;
  readonly error: { readonly message: string } | null;
  readonly address: string | LookupAddress[];
  readonly family?: number;
}

/** Resolves names in a process with a large thread pool, which only exists while it is needed. */
export class LookupHelper {
  readonly #fallback: LookupFunction;
  readonly #timers: Timers;
  readonly #pending = new Map<number, Request>();
  #child: ChildProcess | null = null;
  #lastId = 0;
  #cancelEnd = (): void => {};

  /** `fallback` gets the lookups if the process can't be started or ends. */
  constructor(fallback: LookupFunction, timers: Timers) {
    this.#fallback = fallback;
    this.#timers = timers;
  }

  readonly lookup: LookupFunction = (...request) => {
    const [hostname, { family, hints, all }] = request;
    this.#cancelEnd();
    this.#lastId += 1;
    this.#pending.set(this.#lastId, request);
    try {
      this.#child ??= this.#start();
      this.#child.send({ id: this.#lastId, hostname, options: { family, hints, all } });
    } catch {
      this.#end(this.#child);
    }
  };

  #start(): ChildProcess {
    const child = spawn(process.execPath, ['-e', HELPER], {
      env: { ...process.env, UV_THREADPOOL_SIZE: String(poolLimits.poolThreads) },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      windowsHide: true,
    });
    child.on('error', () => this.#end(child)).on('exit', () => this.#end(child));
    child.on('message', ({ id, error, address, family }: Answer) => {
      const request = this.#pending.get(id);
      if (request === undefined) return;
      this.#pending.delete(id);
      if (this.#pending.size === 0)
        this.#cancelEnd = this.#timers.after(limits.lookupHelperIdleMs, () => this.#end(child));
      request[2](error === null ? null : Object.assign(new Error(error.message), error), address, family);
    });
    return child;
  }

  #end(child: ChildProcess | null): void {
    if (child !== this.#child) return;
    this.#child = null;
    child?.kill('SIGKILL');
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    for (const request of pending) this.#fallback(...request);
  }
}

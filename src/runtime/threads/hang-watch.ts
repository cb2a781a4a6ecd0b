import { readFileSync, readlinkSync } from 'node:fs';

/** Number of unanswered pings after which a thread is considered hung. */
export const PINGS_PER_HANG = 3;

/** For how many ms in total a thread has used a CPU, and has waited for one. */
export interface ProcessorTimes {
  readonly usedMs: number;
  readonly waitedMs: number;
}

export const UNKNOWN_TIMES: ProcessorTimes = { usedMs: 0, waitedMs: 0 };

/**
 * Detects whether a thread hangs. On a busy machine, a thread may not respond because it gets no CPU time. So the time
 * for which it has waited for a CPU isn't counted. Neither is the same amount of sleep: it then also waits for other
 * threads that get no CPU time, such as helpers of the garbage collector, or one that holds the lock of `malloc`.
 */
export class HangDetector {
  readonly #pingMs: number;
  readonly #readTimes: () => ProcessorTimes;
  #before: ProcessorTimes;
  /** How long the thread has not answered the last ping, although it could have. Null if it has answered. */
  #silentMs: number | null = null;

  constructor(pingMs: number, readTimes: () => ProcessorTimes) {
    this.#pingMs = pingMs;
    this.#readTimes = readTimes;
    this.#before = readTimes();
  }

  answered(): void {
    this.#silentMs = null;
  }

  /** Returns whether the thread is considered hung. Must be called before each ping. */
  isHung(): boolean {
    const times = this.#readTimes();
    const [usedMs, waitedMs] = [times.usedMs - this.#before.usedMs, times.waitedMs - this.#before.waitedMs];
    const couldAnswerMs = Math.min(this.#pingMs, Math.max(usedMs, this.#pingMs - 2 * waitedMs));
    this.#before = times;
    this.#silentMs = this.#silentMs === null ? 0 : this.#silentMs + couldAnswerMs;
    return Math.round(this.#silentMs / this.#pingMs) >= PINGS_PER_HANG;
  }
}

/**
 * The main thread is checked once per this many ping intervals. So it gets twice as much time to respond as other
 * threads. It needs this, because actors with long turns may run on it.
 */
const PINGS_PER_LOOK = 2;
const SHORTEST_LOOK_MS = 2_000;

/**
 * Runs on an actor's thread, and monitors the main thread. If no more pings arrive from the main thread, it hangs. It
 * can't be terminated separately, so the whole process must end.
 */
export class MainWatch {
  readonly #hung: () => void;
  #detector: HangDetector | null = null;
  #timer: NodeJS.Timeout | null = null;

  constructor(hung: () => void) {
    this.#hung = hung;
  }

  /** Records a ping from the main thread. `everyMs` is the interval between pings. */
  heard(everyMs: number): void {
    this.#detector?.answered();
    if (this.#detector !== null) return;
    const lookMs = Math.max(SHORTEST_LOOK_MS, PINGS_PER_LOOK * everyMs);
    const detector = new HangDetector(lookMs, () => UNKNOWN_TIMES);
    this.#detector = detector;
    this.#timer = setInterval(() => {
      if (!detector.isHung()) return;
      this.close();
      this.#hung();
    }, lookMs).unref();
  }

  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }
}

/**
 * Returns the path of the file in which Linux reports how long the current thread has waited for CPU time. Null on
 * other systems.
 */
export function findSchedulerStatFile(): string | null {
  try {
    return `/proc/${readlinkSync('/proc/thread-self')}/schedstat`;
  } catch {
    return null;
  }
}

/** `file` is the result of `findSchedulerStatFile` on the thread in question. */
export function readProcessorTimes(file: string): ProcessorTimes {
  try {
    const [usedNs, waitedNs] = readFileSync(file, 'utf8').split(' ');
    return { usedMs: (Number(usedNs) || 0) / 1_000_000, waitedMs: (Number(waitedNs) || 0) / 1_000_000 };
  } catch {
    return UNKNOWN_TIMES;
  }
}

/** Returns a function that returns how long the current thread has waited for a CPU, or 0 if that isn't known. */
export function watchProcessorWaits(): () => number {
  const file = findSchedulerStatFile();
  return () => (file === null ? 0 : readProcessorTimes(file).waitedMs);
}

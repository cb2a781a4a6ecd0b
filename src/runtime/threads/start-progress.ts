import { existsSync, readdirSync } from 'node:fs';
import { readProcessorTimes } from './hang-watch.ts';

/** The actors that are already running need less than this share of the time while they wait for the others. */
const BUSY_SHARE = 0.1;
const THREADS = '/proc/self/task';

interface Effort {
  readonly atMs: number;
  /** How long the threads have used a CPU, or have waited for one. */
  readonly busyMs: number;
  readonly diskReads: number;
}

function readEffort(): Effort {
  const { userCPUTime, systemCPUTime, fsRead } = process.resourceUsage();
  const threads = existsSync(THREADS) ? readdirSync(THREADS) : [];
  const waitedMs = threads.reduce((sum, id) => sum + readProcessorTimes(`${THREADS}/${id}/schedstat`).waitedMs, 0);
  return { atMs: performance.now(), busyMs: (userCPUTime + systemCPUTime) / 1_000 + waitedMs, diskReads: fsRead };
}

/**
 * Distinguishes a slow start from a blocked one. The returned function says whether the process has worked since its
 * previous call or, in its first call, since the process began.
 */
export function watchProgress(read: () => Effort = readEffort): () => boolean {
  let before: Effort = { atMs: 0, busyMs: 0, diskReads: 0 };
  return () => {
    const now = read();
    const isBusy = now.busyMs - before.busyMs >= BUSY_SHARE * (now.atMs - before.atMs);
    const hasRead = now.diskReads > before.diskReads;
    before = now;
    return isBusy || hasRead;
  };
}

import { ownProcessorSeconds } from '../support/processes.ts';

const LOOK_MS = 20;
/** Like a cgroup, the processes can't save more than their share of this period. */
const PERIOD_MS = 100;

/**
 * Limits processes to a common share of one core, by suspending them when they have used it. Unlike a cgroup, this needs
 * no privileges. Returns a function that ends the limit.
 */
export function throttle(pids: readonly number[], cores: number): () => void {
  const usedMs = (): number => 1_000 * pids.reduce((sum, pid) => sum + ownProcessorSeconds(pid), 0);
  let before = { atMs: performance.now(), usedMs: usedMs() };
  let creditMs = 0;
  let isSuspended = false;
  const suspend = (isWanted: boolean): void => {
    if (isWanted !== isSuspended) for (const pid of pids) process.kill(pid, isWanted ? 'SIGSTOP' : 'SIGCONT');
    isSuspended = isWanted;
  };
  const timer = setInterval(() => {
    const now = { atMs: performance.now(), usedMs: usedMs() };
    const gainedMs = (now.atMs - before.atMs) * cores - (now.usedMs - before.usedMs);
    creditMs = Math.min(PERIOD_MS * cores, creditMs + gainedMs);
    before = now;
    suspend(creditMs < 0);
  }, LOOK_MS);
  return () => {
    clearInterval(timer);
    suspend(false);
  };
}

/** Sets timers. Tests replace this to control time. */
export interface Timers {
  /** Calls `fire` after a delay, but never during the call to `after`. Returns a function that cancels the timer. */
  after(delayMs: number, fire: () => void): () => void;
}

/** Longest delay that Node.js supports. With a longer one, its timers fire immediately. */
const LONGEST_MS = 2 ** 31 - 1;

export const systemTimers: Timers = {
  after(delayMs, fire) {
    let left = Math.max(0, delayMs);
    let timer: NodeJS.Timeout;
    const arm = (): void => {
      const step = Math.min(left, LONGEST_MS);
      left -= step;
      timer = setTimeout(() => (left > 0 ? arm() : fire()), step);
    };
    arm();
    return () => clearTimeout(timer);
  },
};

/** Reads the monotonic clock that all processes of this machine share. */
export const machineMs = (): number => Number(process.hrtime.bigint()) / 1e6;

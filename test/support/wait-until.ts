import { setTimeout as pause } from 'node:timers/promises';

export interface WaitOptions {
  /** The awaited condition, for the error message: "job1 has 3 attempts". */
  readonly what: string;
  readonly deadlineMs?: number;
  readonly intervalMs?: number;
  /** Returns the last observed value, for the error message. */
  readonly seen?: () => string;
}

/**
 * Calls `probe` repeatedly until it returns a value other than `undefined`, null or false, and returns this value. Use
 * this to observe other processes, because their events don't reach the test. If `probe` throws, so does this function.
 */
export async function waitUntil<Value>(
  probe: () => Promise<Value | undefined | null | false> | Value | undefined | null | false,
  options: WaitOptions,
): Promise<Value> {
  const deadlineMs = options.deadlineMs ?? 20_000;
  const intervalMs = options.intervalMs ?? 20;
  const startedAtMs = performance.now();
  for (;;) {
    const value = await probe();
    if (value !== undefined && value !== null && value !== false) return value;
    if (performance.now() - startedAtMs > deadlineMs) {
      const seen = options.seen === undefined ? '' : `; seen last: ${options.seen()}`;
      throw new Error(`Waited ${deadlineMs} ms in vain: ${options.what}${seen}`);
    }
    await pause(intervalMs);
  }
}

import { readFileSync } from 'node:fs';
import { afterAll } from 'vitest';
import { hasProc } from '../runner/processes.mjs';

declare module 'vitest' {
  interface TaskMeta {
    /** Processor time of the worker process before and after a test file, in ms. Only with /proc. */
    processorMs?: readonly [before: number, after: number];
  }
}

/** Clock ticks per second in `/proc`, which are the same on all common platforms. */
const ticksPerSecond = 100;

/** Processor time that this process and its ended children have used, in ms. */
function usedMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
  // utime, stime, cutime and cstime
  const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
  return (ticks * 1_000) / ticksPerSecond;
}

if (hasProc) {
  const before = usedMs();
  // This hook runs after those of the test file, so it includes the nodes that they end.
  // biome-ignore lint/correctness/noEmptyPattern: Vitest requires a destructured first argument.
  afterAll(({}, file) => {
    file.meta.processorMs = [before, usedMs()];
  });
}

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Fault injection for tests of a compiled node (test/campaigns/README.md). It is only active if the environment variable
 * `CARILLON_TEST_FAULTS` contains the path of a directory. To inject a fault, create a file in this directory with the
 * name of the actor. The file contains one of the names in `faults`. A file named `hang-ms` contains a different time
 * limit for threads that don't respond.
 */
const directory = (): string | undefined => process.env.CARILLON_TEST_FAULTS;

const lookEveryMs = 10;

const faults: Readonly<Record<string, () => void>> = {
  throw: () => {
    throw new Error('thrown by a test');
  },
  exit: () => process.exit(7),
  memory: () => {
    const hoard: unknown[] = [];
    for (;;) hoard.push(new Array(10_000).fill(hoard.length));
  },
  loop: () => {
    for (;;);
  },
};

/** Checks regularly whether a fault was requested for this actor. Must be called on the actor's thread. */
export function armTestFaults(actor: string): void {
  const folder = directory();
  if (folder === undefined) return;
  const file = join(folder, actor);
  const look = (): void => {
    if (!existsSync(file)) return;
    const fault = faults[readFileSync(file, 'utf8').trim()];
    // The file hasn't been written completely yet, so it is read again later.
    if (fault === undefined) return;
    rmSync(file);
    fault();
  };
  setInterval(look, lookEveryMs).unref();
}

/**
 * Returns after how many ms without a response a thread is considered hung. Normally this is `hangMs`, but tests can
 * override it.
 */
export function getHangTimeoutMs(hangMs: number | undefined): number | undefined {
  const folder = directory();
  if (folder === undefined || hangMs === undefined) return hangMs;
  const file = join(folder, 'hang-ms');
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) : hangMs;
}

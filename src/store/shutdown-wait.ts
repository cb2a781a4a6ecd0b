import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type WallMs, wallMs } from '../common/units.ts';

const FILE = 'shutdown-wait';

/** The time for which a server has waited for its running jobs before it stopped. It started no other jobs then. */
export interface ShutdownWait {
  readonly fromMs: WallMs;
  readonly untilMs: WallMs;
}

/** If this fails, for example on a full disk, the wait counts as downtime. */
export function storeShutdownWait(dataDirectory: string, { fromMs, untilMs }: ShutdownWait): void {
  try {
    writeFileSync(join(dataDirectory, FILE), `${fromMs} ${untilMs}\n`, { mode: 0o640 });
  } catch {
    // The server must stop nevertheless.
  }
}

/** Returns the wait of the latest shutdown that had one. Null if there was none. */
export function readShutdownWait(dataDirectory: string): ShutdownWait | null {
  try {
    const [, from, until] = /^(\d+) (\d+)\n$/.exec(readFileSync(join(dataDirectory, FILE), 'utf8')) ?? [];
    return from === undefined ? null : { fromMs: wallMs(Number(from)), untilMs: wallMs(Number(until)) };
  } catch {
    return null;
  }
}

import { setTimeout as sleep } from 'node:timers/promises';
import { keeperFolders, keepersDirectoryOf, ownerPrefixOf, pidOf, readText } from '../keeper/folders.ts';

const limits = {
  /** How long a keeper gets to exit after the time between TERM and KILL for its jobs. */
  keeperTerminationMs: 10_000,
} as const;

const LOOK_MS = 50;

/** Returns the PIDs of the keepers that are running for a data directory. */
export const runningKeepers = (dataDirectory: string): readonly number[] =>
  keeperFolders(keepersDirectoryOf(dataDirectory))
    .filter(
      (folder) => pidOf(folder) !== '' && readText(`/proc/${pidOf(folder)}/environ`).includes(ownerPrefixOf(folder)),
    )
    .map((folder) => Number(pidOf(folder)));

/**
 * Lets the keepers that a stopping node hasn't taken over stop their jobs, and waits for them. They write the results to
 * the disk, for the next start of the node.
 */
export async function terminateKeepers(dataDirectory: string, stopGraceMs: number): Promise<void> {
  const untilMs = performance.now() + stopGraceMs + limits.keeperTerminationMs;
  for (const pid of runningKeepers(dataDirectory)) {
    try {
      // A frozen keeper only handles the signal after CONT.
      for (const signal of ['SIGTERM', 'SIGCONT']) process.kill(pid, signal);
    } catch {
      // It has just exited.
    }
  }
  while (runningKeepers(dataDirectory).length > 0 && performance.now() < untilMs) await sleep(LOOK_MS);
}

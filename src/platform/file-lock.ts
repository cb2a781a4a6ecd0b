import { spawnSync } from 'node:child_process';
import { constants, openSync } from 'node:fs';

/** `held`: another process has the lock. `unknown`: this system can't lock the file. */
export type LockResult = 'taken' | 'held' | 'unknown';

/**
 * The flags with which `open` locks a file, and its error if the file is already locked. Node.js has no names for them.
 * They are libuv's `UV_FS_O_EXLOCK` on Windows, and `O_EXLOCK` from <sys/fcntl.h> on macOS.
 */
const lockingOpens: Partial<Record<NodeJS.Platform, { readonly flags: number; readonly heldCode: string }>> = {
  win32: { flags: 0x1000_0000, heldCode: 'EBUSY' },
  darwin: { flags: 0x20 | constants.O_NONBLOCK, heldCode: 'EAGAIN' },
};
const lockingOpen = lockingOpens[process.platform];

/**
 * Opens or creates a file for `lockFiles`. Returns `held` if this already shows that another process has locked it. The
 * file is opened for writing, because on network volumes, other hosts only see locks on such files.
 */
export function openToLock(path: string, mode: number): number | 'held' {
  try {
    return openSync(path, constants.O_WRONLY | constants.O_CREAT | (lockingOpen?.flags ?? 0), mode);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === lockingOpen?.heldCode) return 'held';
    throw error;
  }
}

/**
 * Locks a directory and a file from `openToLock`, until they are closed or this process ends. On Linux, Node.js can't
 * lock files, so a child process locks those that it inherits. This requires `flock`.
 */
export function lockFiles(directory: number, file: number | null): LockResult {
  if (lockingOpen !== undefined) return file === null ? 'unknown' : 'taken';
  const stdio = ['ignore', 'ignore', 'ignore', directory, file ?? directory] as const;
  const { status } = spawnSync('sh', ['-c', 'flock -n 3 && flock -n 4'], { stdio: [...stdio] });
  return status === 0 ? 'taken' : status === 1 ? 'held' : 'unknown';
}

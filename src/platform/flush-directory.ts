import { closeSync, fsyncSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { system } from './system.ts';

/** Makes the creation, renaming and deletion of files in a directory survive a crash of the machine. */
export async function flushDirectory(directory: string): Promise<void> {
  if (!system.canFlushDirectories) return;
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } catch (error) {
    if (!isUnsupported(error)) throw error;
  } finally {
    await handle.close();
  }
}

/** Like `flushDirectory`, but blocks this thread. */
export function flushDirectorySync(directory: string): void {
  if (!system.canFlushDirectories) return;
  const descriptor = openSync(directory, 'r');
  try {
    fsyncSync(descriptor);
  } catch (error) {
    if (!isUnsupported(error)) throw error;
  } finally {
    closeSync(descriptor);
  }
}

/** Some network file systems can't flush a directory. */
const isUnsupported = (error: unknown): boolean => error instanceof Error && 'code' in error && error.code === 'EINVAL';

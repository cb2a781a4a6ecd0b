import { open } from 'node:fs/promises';

/**
 * Makes the creation, renaming and deletion of files in a directory survive a crash of the machine. Windows can't flush
 * a directory. Its file system logs such changes in order, and writes this log when a file is flushed.
 */
export async function flushDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(directory, 'r');
  try {
    await handle.sync();
  } catch (error) {
    // Some network file systems don't support it either.
    if (!(error instanceof Error && 'code' in error && error.code === 'EINVAL')) throw error;
  } finally {
    await handle.close();
  }
}

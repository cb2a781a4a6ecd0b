import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns the folder for the modules that Vitest has transformed. Vitest deletes this folder when the installed
 * packages have changed, even while another test run writes to it. So each set of packages has its own folder.
 */
export function moduleCacheFolder(root) {
  const installed = readFileSync(join(root, 'node_modules', '.package-lock.json'));
  return join(root, 'node_modules', '.cache', 'vitest', createHash('sha256').update(installed).digest('hex'));
}

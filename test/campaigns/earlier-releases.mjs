// Builds earlier releases from the history of this clone.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../runner/test-files.mjs';

/** The last commit of the previous release. */
export const previousRelease = '83e6e0b91';

function run(cwd, command, ...args) {
  const { status } = spawnSync(command, args, { cwd, stdio: ['ignore', 2, 2] });
  if (status !== 0) process.exit(1);
}

/** Returns the folder of a built clone, which is deleted when this process ends. Exits if the build fails. */
export function buildRelease(commit) {
  const folder = mkdtempSync(join(tmpdir(), 'carillon-upgrade-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  run(root, 'git', 'clone', '--quiet', '--no-checkout', root, folder);
  run(folder, 'git', 'checkout', '--quiet', '--detach', commit);
  run(folder, 'npm', 'run', 'build');
  return folder;
}

import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import type { TemporaryFolder } from '../../support/temporary-folder.ts';

const run = promisify(execFile);

/**
 * Returns a function that runs npm in a directory of the folder, as a user with an empty home directory, but with the
 * existing package cache of this machine.
 */
export function npmIn(folder: TemporaryFolder, program = 'npm') {
  folder.write('home/.keep', '');
  return async (directory: string, ...args: readonly string[]): Promise<string> => {
    const { stdout: cache } = await run('npm', ['config', 'get', 'cache']);
    const env = { ...process.env, HOME: path.join(folder.path, 'home') };
    const settings = [`--cache=${cache.trim()}`, '--prefer-offline', '--no-update-notifier'];
    const { stdout } = await run(program, [...args, ...settings], { cwd: path.join(folder.path, directory), env });
    return stdout;
  };
}

import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

const repository = path.resolve(import.meta.dirname, '../../../..');
const folder = new TemporaryFolder();
const installed = path.join(folder.path, 'a package/bin/carillon.cjs');
const command = path.join(folder.path, 'node_modules/.bin/carillon');

/** Replaces Carillon, and prints how it was started. */
const program = `
  const { argv, env, pid } = process;
  console.log(JSON.stringify({ args: argv.slice(2), firstLimit: env.CARILLON_FIRST_OPEN_FILES, pid }));
  process.exitCode = 78;
`;

beforeAll(() => {
  folder.write('a package/dist/bundle/actors/main.js', program);
  for (const file of [installed, command]) mkdirSync(path.dirname(file), { recursive: true });
  copyFileSync(path.join(repository, 'bin/carillon.cjs'), installed);
  symlinkSync(installed, command);
});
afterAll(() => folder.remove());

describe('the carillon command', () => {
  it('runs through a symbolic link in the same process, with its arguments and exit code', () => {
    const words = ['jobs', '--', 'two words', '', '$HOME', '--eval'];
    const { pid, stdout, stderr, status } = spawnSync(command, words, { encoding: 'utf8' });
    expect({ ...JSON.parse(stdout), stderr, status }).toMatchObject({ args: words, pid, stderr: '', status: 78 });
  });

  it('passes the program the open-file limit from before Node.js raised it', () => {
    const { stdout } = spawnSync('sh', ['-c', 'ulimit -Sn 123; exec sh "$0"', command], { encoding: 'utf8' });
    expect(JSON.parse(stdout).firstLimit).toBe('123');
  });

  it('can also be run by Node.js directly', () => {
    const { stdout, status } = spawnSync(process.execPath, [command, 'version'], { encoding: 'utf8', env: {} });
    expect([JSON.parse(stdout), status]).toMatchObject([{ args: ['version'] }, 78]);
  });

  it('reports that Node.js is missing', () => {
    const env = { PATH: path.join(folder.path, 'nowhere') };
    const { stderr, status } = spawnSync('/bin/sh', [command, 'version'], { encoding: 'utf8', env });
    expect([stderr, status]).toEqual([expect.stringMatching(/^carillon: there is no `node` in PATH: .*\n$/), 127]);
  });
});

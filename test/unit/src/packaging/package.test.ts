import { spawnSync } from 'node:child_process';
import { afterEach, expect, it } from 'vitest';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

let folder: TemporaryFolder | null = null;
afterEach(() => folder?.remove());

it('the build number is the number of commits since the version in package.json was changed', () => {
  const clone = new TemporaryFolder();
  folder = clone;
  const git = (...args: readonly string[]): string => {
    const author = ['-c', 'user.name=a', '-c', 'user.email=a@example.com', '-c', 'commit.gpgsign=false'];
    const { status, stdout, stderr } = spawnSync('git', [...author, ...args], { cwd: clone.path, encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr);
    return stdout.trim();
  };
  const commitVersion = (version: string, text: string): string => {
    clone.write('package.json', JSON.stringify({ version, text }, null, 2));
    git('add', '.');
    git('commit', '--quiet', '--message', text);
    return git('rev-parse', '--short=12', 'HEAD');
  };
  const build = (): string => {
    const { stdout, stderr } = spawnSync(process.execPath, ['src/packaging/build/version.mjs', clone.path], {
      encoding: 'utf8',
    });
    return stdout + stderr;
  };
  git('init', '--quiet');
  commitVersion('0.1.0', 'first');
  const release = commitVersion('0.2.0', 'release');
  expect(build()).toBe(`0.2.0 ${release}\n`);
  commitVersion('0.2.0', 'a');
  const commit = commitVersion('0.2.0', 'b');
  expect(build()).toBe(`0.2.2 ${commit}\n`);
  clone.write('package.json', JSON.stringify({ version: '0.2.0', text: 'c' }, null, 2));
  expect(build()).toBe(`0.2.2 ${commit}-changed\n`);
});

import { spawn } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/**
 * A program in place of npm. Like npm, it ignores Ctrl-C, keeps packages that exist, and writes a list at the end. If
 * the file `slow` exists, it never ends.
 */
const npm = `
const fs = require('node:fs');
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => {});
if (!fs.existsSync('node_modules/tool')) fs.mkdirSync('node_modules/tool', { recursive: true });
if (fs.existsSync('slow')) {
  fs.writeFileSync('pid', String(process.pid));
  setInterval(() => {}, 1000);
} else {
  if (!fs.existsSync('node_modules/tool/package.json')) fs.writeFileSync('node_modules/tool/code.js', 'complete');
  fs.writeFileSync('node_modules/tool/package.json', '{}');
  fs.copyFileSync('package-lock.json', 'node_modules/.package-lock.json');
}
`;

describe.skipIf(process.platform === 'win32')('the installation of a clone', () => {
  const clone = new TemporaryFolder();
  const at = (name: string): string => path.join(clone.path, name);
  const ensure = path.resolve(import.meta.dirname, '../../../../src/packaging/build/ensure.mjs');
  mkdirSync(at('src/packaging/build'), { recursive: true });
  copyFileSync(ensure, at('src/packaging/build/ensure.mjs'));
  clone.write('npm-cli.js', npm);
  clone.write('package-lock.json', { packages: { '': {}, 'node_modules/tool': { version: '1.0.0' } } });
  clone.write('dist/bundle/actors/main.js', '');
  afterAll(() => clone.remove());

  const start = () => {
    const env = { PATH: process.env.PATH, npm_execpath: at('npm-cli.js') };
    const child = spawn(process.execPath, [at('src/packaging/build/ensure.mjs')], { env, stdio: 'ignore' });
    const ended = new Promise<number | null>((resolve) => child.once('exit', resolve));
    return { child, ended };
  };
  const isAlive = (pid: number): boolean => {
    try {
      return process.kill(pid, 0);
    } catch {
      return false;
    }
  };

  it.each(['SIGINT', 'SIGKILL'] as const)(
    '%s ends npm too, and the next start installs incomplete packages again',
    async (signal) => {
      clone.write('slow', '');
      const { child, ended } = start();
      await waitUntil(() => existsSync(at('pid')) && readFileSync(at('pid'), 'utf8') !== '', {
        what: 'npm has started',
      });
      const npmPid = Number(readFileSync(at('pid'), 'utf8'));
      // npm has written this file of the package, but not the others.
      clone.write('node_modules/tool/package.json', '{}');
      child.kill(signal);
      await ended;
      await waitUntil(() => !isAlive(npmPid), { what: 'npm has ended' });
      clone.delete('slow');
      clone.delete('pid');

      expect(await start().ended).toBe(0);
      expect(readFileSync(at('node_modules/tool/code.js'), 'utf8')).toBe('complete');
      clone.delete('node_modules');
    },
  );
});

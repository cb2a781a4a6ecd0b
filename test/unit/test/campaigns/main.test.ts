import { spawnSync } from 'node:child_process';
import { basename } from 'node:path';
import { describe, expect, it } from 'vitest';
import { listFiles, readText, repository } from '../../../support/repository/source-tree.ts';

const campaign = (...args: readonly string[]) =>
  spawnSync(process.execPath, ['test/campaigns/main.mjs', ...args], { cwd: repository, encoding: 'utf8' });

describe('npm run campaign', () => {
  it('lists each script that has options, with its description', () => {
    const scripts = listFiles('test/campaigns', '.mjs').filter((file) => /(?:^|= )readOptions\(/m.test(readText(file)));
    const { status, stdout } = campaign();
    const listed = stdout.match(/(?<=^ {2})[\w-]+(?= +\w)/gm) ?? [];
    expect([status, listed]).toEqual([0, scripts.map((file) => basename(file, '.mjs')).sort()]);
    expect(stdout).toMatch(/^ {2}kills +kills a node or its keeper/m);
  });

  it('passes the options to the campaign', () => {
    const { status, stderr } = campaign('kills', '--times', '0');
    expect(status).toBe(2);
    expect(stderr).toContain("error: --times can't be '0'\nnpm run campaign kills -- [options]\n");
  });

  it.each(['kils', 'bundled-test', '../runner/main'])('rejects the name %s, and lists the campaigns', (name) => {
    const { status, stdout, stderr } = campaign(name);
    expect([status, stdout]).toEqual([2, '']);
    expect(stderr).toContain(`error: there is no campaign '${name}'\nnpm run campaign NAME`);
  });
});

import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { batchesOf, filesOfCampaigns, findObjection, releaseItems } from '../../../campaigns/release-items.mjs';
import { failure, row } from '../../../runner/results.mjs';
import { mutantNames, testFiles } from '../../../runner/test-files.mjs';
import { stemOf } from '../../../runner/tiers.mjs';
import { readText, repository } from '../../../support/repository/source-tree.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

describe('the items of a release', () => {
  const names = releaseItems().map(({ name }) => name);

  it('contain each mutant, the packages, the upgrade and Docker', () => {
    const mutants = mutantNames().map((name) => `mutant ${name}`);
    expect(names).toEqual(expect.arrayContaining([...mutants, 'packages', 'campaign upgrade', 'campaign docker']));
  });

  it('install the programs before anything needs them', () => {
    expect(names[0]).toBe('programs');
    expect(names.indexOf('campaign kubernetes')).toBeLessThan(
      names.indexOf('test/unit/src/packaging/kubernetes.test.ts'),
    );
  });

  it('contain each test file, or a campaign that runs it', () => {
    const others = testFiles().filter((file) => !names.includes(file));
    expect(others.map(stemOf).sort()).toEqual(Object.values(filesOfCampaigns).flat().sort());
    for (const [campaign, stems] of Object.entries(filesOfCampaigns)) {
      const script = readText(`test/campaigns/${campaign.split(' ')[0]}.mjs`);
      for (const stem of stems) expect(script).toContain(path.basename(stem));
    }
  });

  it('still have unique names without punctuation, so that each gets its own result file', () => {
    expect(new Set(names.map((name) => name.replaceAll(/\W+/g, '-'))).size).toBe(names.length);
  });

  it('each run in exactly one batch, and load tests and campaigns run alone', () => {
    const batches = batchesOf(releaseItems()).map((batch) => batch.map(({ name }) => name));
    expect(batches.flat().sort()).toEqual(names.toSorted());
    expect(batches.length).toBeLessThan(names.length / 10);
    for (const name of names.filter((one) => /\.load\.|^campaign /.test(one))) expect(batches).toContainEqual([name]);
  });

  const passed = (name: string, fields = {}) => row(name, { passed: 3, ...fields });

  it.each([
    [0, '', null, null],
    [0, ' Tests  3 passed | 1 skipped (4)', [passed('x')], null],
    [1, '', [passed('x')], 'exit code 1'],
    [1, '', [passed('x', { failed: 1 })], 'it has failed'],
    [0, '', [passed('x', { needed: ['java'] })], 'tests were skipped, because they need java'],
    [1, '', [row('x', {})], 'no test has passed'],
    [0, 'a\ncarillon: skipped the RPM package\n', null, 'skipped the RPM package'],
    [0, 'a\n      Tests  4 skipped (4)\n', null, 'Tests  4 skipped (4)'],
  ])('only pass if they have run: case %#', (status, output, rows, objection) => {
    expect(findObjection({ name: 'a' }, { names: ['a'], status, output, rows })).toBe(objection);
  });

  it.each([
    ['another item has failed', 1, [passed('a'), failure('b', '')], null],
    ['another item lacks a program', 0, [passed('a'), passed('b', { needed: ['java'] })], null],
    ['it has failed', 1, [passed('a', { failed: 1 }), passed('b')], 'it has failed'],
    ['it has no row', 0, [passed('b')], 'no test has passed'],
    ['there is no report', 0, null, 'no test has passed'],
    ['an error belongs to no item', 1, [passed('a'), failure('b', ''), failure('unhandled error', '')], 'exit code 1'],
    ['nothing explains the exit code', 1, [passed('a'), passed('b')], 'exit code 1'],
  ])('are judged by their own row in a batch: %s', (_, status, rows, objection) => {
    const outcome = { names: ['a', 'b'], status, output: '', rows };
    expect(findObjection({ name: 'a', argument: 'a' }, outcome)).toBe(objection);
  });
});

describe('npm run campaign release', () => {
  /** A clone with two items. The second passes while the file `works` exists. */
  let project: TemporaryFolder;
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@localhost', ...args], {
      cwd: project.path,
      encoding: 'utf8',
    });

  function commit(): string {
    git('add', '--all');
    git('commit', '--quiet', '--message=Change');
    return git('rev-parse', 'HEAD').slice(0, 9);
  }

  const release = (...args: readonly string[]) =>
    spawnSync(process.execPath, ['test/campaigns/main.mjs', 'release', ...args], {
      cwd: project.path,
      encoding: 'utf8',
    });

  beforeEach(() => {
    project = new TemporaryFolder();
    for (const folder of ['test/runner', 'test/campaigns'])
      cpSync(path.join(repository, folder), path.join(project.path, folder), { recursive: true });
    project.write('package.json', { version: '1.0.0' });
    project.write('src/packaging/build/ensure.mjs', 'export async function ensure() {}');
    project.write(
      'test/campaigns/release-items.mjs',
      `export const releaseItems = () => [{ name: 'a', command: 'true' }, { name: 'b', command: 'test -e works' }];
      export const batchesOf = (items) => items.map((item) => [item]);
      export const findObjection = (_, { status }) => (status === 0 ? null : 'it fails');`,
    );
    git('init', '--quiet');
  });
  afterEach(() => project.remove());

  it('fails until each item has passed, continues with the rest, and names the commits', () => {
    const first = commit();
    expect(release()).toMatchObject({ status: 1, stdout: expect.stringContaining(`${first}   a\nNOT PASSED  b\n`) });
    project.write('works', '');
    const second = commit();
    expect(release('--status').status).toBe(1);
    const stdout = `passed: b\n${first}   a\n${second}   b\n2 of 2 items have passed\n`;
    expect(release()).toMatchObject({ status: 0, stdout });
  });

  it('counts the passes of another worktree', () => {
    const first = commit();
    git('worktree', 'add', '--quiet', '--detach', 'other');
    spawnSync(process.execPath, ['other/test/campaigns/main.mjs', 'release'], { cwd: project.path });
    expect(release('--status').stdout).toContain(`${first}   a\nNOT PASSED  b\n`);
  });

  it('forgets a pass if its repetition fails', () => {
    project.write('works', '');
    commit();
    release();
    project.delete('works');
    commit();
    expect(release('--only', '^b').stdout).toMatch(/^FAILED: b: it fails/);
    expect(release('--status').status).toBe(1);
  });

  it('counts no passes of other branches or releases, and refuses uncommitted changes', () => {
    commit();
    project.write('works', '');
    expect(release()).toMatchObject({ status: 2, stderr: expect.stringContaining('uncommitted changes') });
    commit();
    expect(release().status).toBe(0);
    project.write('package.json', { version: '1.1.0' });
    commit();
    expect(release('--status').stdout).toContain('0 of 2 items');
    git('checkout', '--quiet', 'HEAD~2');
    expect(release('--status').stdout).toContain('0 of 2 items');
  });
});

import { spawnSync } from 'node:child_process';
import { cpSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { mutantFolder } from '../../../runner/test-files.mjs';
import { repository } from '../../../support/repository/source-tree.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

/** A small project with a copy of the campaign. Its mutant changes the number 1 to 2. */
let project: TemporaryFolder;

beforeEach(() => {
  project = new TemporaryFolder();
  for (const folder of ['test/runner', 'test/campaigns'])
    cpSync(path.join(repository, folder), path.join(project.path, folder), { recursive: true });
  symlinkSync(path.join(repository, 'node_modules'), path.join(project.path, 'node_modules'));
  for (const file of ['actors/.keep', 'bench/.keep', 'package.json', 'tsconfig.json', `${mutantFolder}/seeds.json`])
    project.write(file, {});
  project.write('src/packaging/build/ensure.mjs', 'export async function ensure() {}');
  project.write('vitest.config.ts', "export default { cacheDir: 'cache', test: { globals: true } };");
  // The bundler would inline a plain number, and leave out its file.
  project.write('src/number.ts', 'export const number = JSON.parse("1");\n');
});
afterEach(() => project.remove());

function testMutant(header: string) {
  const change = '@@ -1 +1 @@\n-export const number = JSON.parse("1");\n+export const number = JSON.parse("2");\n';
  project.write(`${mutantFolder}/two.patch`, `Is two.\n${header}\n--- a/src/number.ts\n+++ b/src/number.ts\n${change}`);
  const settings = { cwd: project.path, env: { PATH: process.env.PATH }, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['test/campaigns/sim-mutants.mjs'], settings);
  return { status, output: stdout + stderr };
}

const resultOf = (status: number, words: string) => ({ status, output: expect.stringMatching(`^two +${words}`) });

describe('a mutant that names its tests', { timeout: 120_000 }, () => {
  it.each([
    ['fail only with it', "it('is (1)', () => expect(number).toBe(1));", 0, 'found'],
    [
      'fail only with it, and depend on each other',
      "let read; it('reads', () => { read = number; }); it('is 1', () => expect(read).toBe(1));",
      0,
      'found',
    ],
    ['also fail without it', "it('is 3', () => expect(number).toBe(3));", 1, 'NOT PROVED'],
    ['pass with it', "it('is positive', () => expect(number).toBeGreaterThan(0));", 1, 'NOT FOUND'],
  ])('is judged correctly if they %s', (_, tests, status, words) => {
    project.write('test/a.test.ts', `import { number } from '../src/number.ts';\n${tests}`);
    expect(testMutant('Tests: test/a.test.ts\n')).toEqual(resultOf(status, words));
  });

  it("isn't found by tests that don't exist", () => {
    expect(testMutant('Tests: test/renamed.test.ts\n')).toEqual(resultOf(1, 'NOT PROVED'));
  });
});

describe('a mutant for the simulation', { timeout: 120_000 }, () => {
  it.each([
    ['fails only with it', 1, 0, 'found by seed 7'],
    ['also fails without it', 3, 1, 'NOT PROVED: seed 7'],
  ])('is judged correctly if its seed %s', (_, expected, status, words) => {
    project.write(
      'test/simulation/hunt.ts',
      `import { writeFileSync } from 'node:fs';
      import { it } from 'vitest';
      import { number } from '../../src/number.ts';
      it('hunts', () => {
        const isPlayed = (process.env.HUNT_KNOWN_SEED ?? '7') === '7';
        const failure = isPlayed && number !== ${expected} ? { seed: 7, message: 'wrong' } : null;
        const hunt = { failure, ownFailure: null, seeds: 1, cpuSeconds: 0, unended: null };
        writeFileSync(process.env.HUNT_REPORT, JSON.stringify(hunt));
      });`,
    );
    expect(testMutant('')).toEqual(resultOf(status, words));
  });
});

import { posix } from 'node:path';
import { describe, expect, it } from 'vitest';
import { filesInRotation, guarantees, inStandIn } from '../../../runner/ci-items.mjs';
import { otherJudges } from '../../../runner/results.mjs';
import { selectTests } from '../../../runner/selection.mjs';
import { testFiles } from '../../../runner/test-files.mjs';
import { stemOf, tiers } from '../../../runner/tiers.mjs';
import { listFiles, readText } from '../../../support/repository/source-tree.ts';

describe('the tiers of a test file', () => {
  it.each([
    ['test/unit/src/a.test.ts', 'fast full ci'],
    ['test/unit/src/slow.test.ts', 'fast full ci'],
    ['test/unit/src/web/a.property.test.ts', 'fast full ci'],
    ['test/unit/src/a.property.slow.test.ts', 'full ci'],
    ['test/unit/src/a.rotation.test.ts', 'full'],
    ['test/unit/src/common/a.slow.test.ts', 'full ci portable'],
    ['test/interaction/a.test.ts', 'fast full ci'],
    ['test/conformance/a.test.ts', 'fast full ci'],
    ['test/conformance/a.cluster.test.ts', 'cluster full ci'],
    ['test/simulation/a.test.ts', 'sim full ci'],
    ['test/simulation/a.smoke.test.ts', 'fast sim full ci'],
    ['test/simulation/a.rotation.test.ts', 'sim full'],
    ['test/api/a.test.ts', 'cluster full ci'],
    ['test/cluster/a.test.ts', 'cluster full ci'],
    ['test/cluster/a.guarantee.test.ts', 'cluster full'],
    ['test/cluster/a.guarantee.smoke.test.ts', 'fast cluster full ci'],
    ['test/cluster/a.load.test.ts', 'cluster full'],
    ['test/web/a.test.ts', 'web full ci'],
  ])('%s is in: %s', (file, expected) => {
    const names = Object.entries(tiers).flatMap(([name, tier]) => (tier.includes(file) ? [name] : []));
    expect(names.join(' ')).toBe(expected);
  });
});

describe('the arguments of npm test', () => {
  const fast = 'test/unit/actors/log/a.test.ts';
  const slow = 'test/unit/src/log/b.slow.test.ts';
  const login = 'test/unit/src/login/c.test.ts';
  const kills = 'test/cluster/kills.guarantee.test.ts';
  const all = [fast, slow, login, kills];

  it.each([
    [undefined, [], [fast, login]],
    [undefined, ['log'], [fast, slow]],
    [undefined, ['test/unit/src/log/'], [slow]],
    [undefined, [`./${slow}`, slow], [slow]],
    [undefined, [`${process.cwd()}/${slow}`], [slow]],
    [undefined, ['test/cluster/kills.test.ts'], [kills]],
    ['cluster', [], [kills]],
    ['ci', [slow, kills], [slow]],
  ])('the tier %s and the names %j select %j', (tier, names, files) => {
    expect(selectTests(tier, names, all).files).toEqual(files);
  });

  it.each([
    [undefined, [fast, 'lgo'], "no test file matches 'lgo'"],
    ['toString', [], "--tier must be one of fast, sim, cluster, web, full, ci, portable, not 'toString'"],
    ['web', ['log'], 'the tier web has no such test file'],
  ])('rejects the tier %s with the names %j', (tier, names, error) => {
    expect(() => selectTests(tier, names, all)).toThrow(error);
  });
});

describe('the test files of this repository', () => {
  const files = testFiles();

  it('have no misspelled marks, which would have no effect', () => {
    expect(files.filter((file) => !/^[\w-]+(?:\.property)?$/.test(posix.basename(stemOf(file))))).toEqual([]);
  });

  it('are all run by some part of continuous integration', () => {
    const run = new Set([...files.filter(tiers.ci.includes), ...guarantees(), ...filesInRotation()]);
    expect(files.filter((file) => !run.has(file))).toEqual([]);
  });

  it('are in the rotation if a sample leaves out some of their cases', () => {
    expect(filesInRotation()).toContain('test/cluster/guide.test.ts');
  });

  it('include a fast one for each folder of unit tests', () => {
    const unitTests = files.filter((file) => file.startsWith('test/unit/'));
    const covered = new Set(unitTests.filter(tiers.fast.includes).map(posix.dirname));
    expect(unitTests.filter((file) => !covered.has(posix.dirname(file)))).toEqual([]);
  });

  it('include those that the runner names', () => {
    expect(files.map(stemOf)).toEqual(expect.arrayContaining(otherJudges));
    const commands = Object.values({ ...inStandIn.always, ...inStandIn.inRotation });
    for (const [, program, , , ...names] of commands) if (program === 'npm') selectTests(undefined, names);
  });

  it('include those that campaigns and mutants name, whose paths change with their marks', () => {
    const texts = [...listFiles('test/campaigns', '.mjs'), ...listFiles('test/simulation/mutants', '.patch')];
    const named = texts.flatMap((file) => readText(file).match(/(?<=[' ])[\w/-][\w./-]*\.test\.ts/g) ?? []);
    expect(named.length).toBeGreaterThan(50);
    expect(named.filter((name) => !files.some((file) => `/${file}`.endsWith(`/${name}`)))).toEqual([]);
  });
});

import { describe, expect, it } from 'vitest';
import { filesInRotation } from '../../../runner/ci-items.mjs';
import { Rotation, workers } from '../../../runner/rotation.mjs';
import { mutantNames } from '../../../runner/test-files.mjs';
import { hasMark } from '../../../runner/tiers.mjs';

const items = { tests: filesInRotation(), mutants: mutantNames() };
const names = [...items.tests, ...items.mutants];

/** Returns the items that start if each worker has time for this number of them. */
function play(rotation: Rotation, turns: number): readonly string[] {
  const rounds = Array.from({ length: turns }, () => workers.flatMap((kind) => rotation.take(kind) ?? []));
  return [...rotation.alone, ...rounds.flat()];
}

describe('the rotation', () => {
  it.each([0, 8, names.length])('either starts an item once or reports it, with time for %i turns', (turns) => {
    const rotation = new Rotation(items, '1');
    const started = play(rotation, turns);
    const { tests, mutants } = rotation.remaining;
    expect([...started, ...tests, ...mutants].sort()).toEqual(names.toSorted());
  });

  it('only depends on the seed, not on the order of the items', () => {
    const reversed = { tests: items.tests.toReversed(), mutants: items.mutants.toReversed() };
    const started = play(new Rotation(items, '1'), 8);
    expect(play(new Rotation(reversed, '1'), 8)).toEqual(started);
    expect(play(new Rotation(items, '2'), 8)).not.toEqual(started);
  });

  it('gives mutants a third of the turns, although tests are left', () => {
    const rotation = new Rotation(items, '1');
    expect(play(rotation, 8).filter((name) => items.mutants.includes(name))).toHaveLength(8);
    expect(rotation.remaining.tests.length).toBeGreaterThan(0);
  });

  it('lets each worker continue with the other kind', () => {
    expect(new Rotation({ tests: ['a.test.ts'], mutants: [] }, '1').take('mutants')).toBe('a.test.ts');
    expect(new Rotation({ tests: [], mutants: ['a'] }, '1').take('tests')).toBe('a');
  });

  it('never starts a test that loads all cores beside others', () => {
    const rotation = new Rotation(items, '1');
    const shared = play(rotation, names.length).slice(rotation.alone.length);
    expect(shared.filter((name) => hasMark(name, 'load'))).toEqual([]);
  });

  it('gives each item its turn within 600 commits, even if each worker only has time for eight', () => {
    const waiting = new Set(names);
    for (let seed = 1; seed <= 600 && waiting.size > 0; seed += 1)
      for (const name of play(new Rotation(items, String(seed)), 8)) waiting.delete(name);
    expect([...waiting]).toEqual([]);
  });
});

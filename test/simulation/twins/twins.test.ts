import { expect, it } from 'vitest';
import { allowances } from './allowed.ts';
import { checkSeed } from './check-seed.ts';
import { describeDifference, playTwins } from './compare.ts';
import { knownDifferences } from './known.ts';
import { savedHistories } from './saved.ts';
import { chosenSeeds } from './seeds.ts';

const options = { timeout: 600_000 };

it.each(chosenSeeds())('twins do the same work (seed %i)', options, (seed) => checkSeed(seed));

it.each(knownDifferences)('known difference: $title', options, async ({ pair, history, fact }) => {
  const { differences } = await playTwins(history, [pair]);
  expect(differences.flatMap(({ first, second }) => [...first, ...second])).toContain(fact);
});

it.each(savedHistories)('the pair $pair agrees: $title', options, async ({ pair, history }) => {
  const { differences, faults } = await playTwins(history, [pair]);
  expect([...differences.map(describeDifference), ...faults]).toEqual([]);
});

it.each(allowances)(
  'the pair $pair still needs its allowance: $sentence',
  options,
  async ({ pair, covers, witness }) => {
    const { differences } = await playTwins(witness, [pair]);
    expect(differences.map(covers), differences.map(describeDifference).join('\n')).toEqual([true]);
  },
);

import { expect, it } from 'vitest';
import { checkSeed } from './check-seed.ts';
import { findDifferences } from './compare.ts';
import type { History } from './history.ts';
import { knownDifferences } from './known.ts';
import { chosenSeeds } from './seeds.ts';

const options = { timeout: 600_000 };

it.each(chosenSeeds())('twins do the same work (seed %i)', options, (seed) => checkSeed(seed));

it.each(knownDifferences)('known difference: $title', options, async ({ pair, history, fact }) => {
  const differences = await findDifferences(history, [pair]);
  expect(differences.flatMap(({ first, second }) => [...first, ...second])).toContain(fact);
});

it('a backfill after a restore repeats no success that retention had deleted', options, async () => {
  const history: History = {
    jobs: { w: { tags: { node: 'a1' }, schedule: '1,2,3,4 0 * * *', retention: { count: 1 } } },
    steps: [
      [6, 'backup'],
      [8, 'carillon', 'jobs backfill $w --from 2026-01-01 --run'],
    ],
    rounds: 9,
  };
  expect(await findDifferences(history, ['restore'])).toEqual([]);
});

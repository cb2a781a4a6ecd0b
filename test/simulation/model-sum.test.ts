import { expect, it } from 'vitest';
import { isSample } from '../support/sample.ts';
import { runSeed } from '../support/seed.ts';
import { withInstances } from './model/instances.ts';
import { contradictionsIn, shrink } from './model/judge.ts';
import { sumWitnesses } from './model/key-witnesses.ts';
import { drawSumScenario, sumSeeds } from './model/sum-generator.ts';
import { checkSum } from './model/sum-rule.ts';
import { play } from './model/world.ts';

/** After an edit, a join listed a cycle that it had done, and lost one whose leader has a short retention. */
const seedsOfFixedBugs = [20_048, 20_058, 20_092];

/** `SUM_SEEDS=20001-20100` or `SUM_SEEDS=42` selects seeds. Otherwise, they follow from the seed of the test run. */
function chosenSeeds(): readonly number[] {
  const [first, last] = process.env.SUM_SEEDS?.split('-').map(Number) ?? [];
  if (first !== undefined) return Array.from({ length: (last ?? first) - first + 1 }, (_, at) => first + at);
  const count = isSample ? 2 : 6;
  const start = runSeed % (sumSeeds.length - count + 1);
  return [...new Set([...sumSeeds.slice(start, start + count), ...(isSample ? [] : seedsOfFixedBugs)])];
}

it.each(chosenSeeds())(
  'Carillon agrees with the model about hosts and joins (seed %i)',
  { timeout: 3_600_000 },
  async (seed) => {
    const history = await play(drawSumScenario(seed));
    const [found] = contradictionsIn(history);
    if (found !== undefined)
      expect.fail(`Save this in test/interaction/combinations:\n${await shrink(history.scenario, found)}`);
  },
);

it.each(Object.entries(sumWitnesses))('the sum holds if %s', { timeout: 600_000 }, async (_, scenario) => {
  expect([...checkSum(withInstances(await play(scenario)))]).toEqual([]);
});

import { expect } from 'vitest';
import { isUnexplained } from './allowed.ts';
import { type Difference, describeDifference, playTwins, shorten } from './compare.ts';
import { describeHistory } from './history.ts';
import { knownDifferences } from './known.ts';
import { pairsFor } from './pairs.ts';
import { drawHistory } from './seeds.ts';

/** With `TWINS_SHORTEN=1`, the history is shortened first, and the output of its commands is added. */
async function report(difference: Difference): Promise<string> {
  if (process.env.TWINS_SHORTEN === undefined) return describeDifference(difference);
  const shortest = await shorten(difference, isUnexplained);
  return [describeDifference(shortest), ...shortest.transcript].join('\n');
}

/** Plays the history of a seed, or its first rounds, with each pair that can have its jobs. */
export async function checkSeed(seed: number, rounds?: number): Promise<void> {
  const drawn = drawHistory(seed);
  const history = { ...drawn, rounds: rounds ?? drawn.rounds };
  const { differences, faults } = await playTwins(history, pairsFor(history.jobs));
  expect.soft(faults, `${faults.join('\n')}\n${describeHistory(history)}\n`).toEqual([]);
  const found = differences.filter(isUnexplained);
  const reports: string[] = [];
  for (const difference of found) reports.push(await report(difference));
  const expected = knownDifferences.filter(({ seeds = [] }) => seeds.includes(seed));
  const pairsOf = (differences: readonly { readonly pair: string }[]) => differences.map(({ pair }) => pair).sort();
  expect(pairsOf(found), `${reports.join('\n\n')}\n`).toEqual(pairsOf(expected));
}

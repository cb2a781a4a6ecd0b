import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { allowances } from './allowed.ts';
import { checkSeed } from './check-seed.ts';
import { pairs, pairsFor } from './pairs.ts';
import { agreeingSeeds, drawHistory } from './seeds.ts';

it('twins do the same work at the beginning of one random history', { timeout: 120_000 }, () => checkSeed(140, 10));

it('the agreeing seeds play each pair', () => {
  const played = agreeingSeeds.minutes.flatMap((seed) => pairsFor(drawHistory(seed).jobs));
  expect(new Set(played)).toEqual(new Set(Object.keys(pairs)));
});

it.each(allowances)('$page allows a difference of the pair $pair', ({ page, sentence }) => {
  expect(readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8')).toContain(sentence);
});

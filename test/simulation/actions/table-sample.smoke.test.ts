import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { routes } from '../../../actors/api/routes.ts';
import { Prng } from '../../../bench/support/prng.ts';
import { runSeed } from '../../support/seed.ts';
import { cells, titleOf } from './table/cells.ts';
import { checkCell } from './table/check-cell.ts';
import { deviations, deviationsOf } from './table/deviations.ts';
import { knownFaults } from './table/known-faults.ts';
import { placeOf, placesOfRoutes } from './table/places.ts';

const SAMPLED_CELLS = 8;

function wordsOf(page: string): string {
  const text = readFileSync(new URL(`../../../docs/${page}`, import.meta.url), 'utf8');
  return text.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').replace(/\s+/g, ' ');
}

describe('the table of actions', () => {
  const changes = routes
    .filter(({ method }) => method !== 'GET' && method !== 'HEAD')
    .map(({ method, pattern }) => `${method} ${pattern}`);

  it('has a place for each route that changes something', () => {
    expect(changes.filter((route) => placeOf(route) === undefined)).toEqual([]);
  });

  it('only places routes that exist', () => {
    expect(Object.keys(placesOfRoutes).filter((route) => !changes.includes(route))).toEqual([]);
  });

  it('only deviates where the manual says so', () => {
    const missing = deviations.filter(({ page, quote }) => !wordsOf(page).includes(quote));
    expect(missing.map(({ page, quote }) => `${page}: ${quote}`)).toEqual([]);
  });

  it('only lists deviations and faults of cells that exist', () => {
    expect(new Set(cells.flatMap(deviationsOf))).toEqual(new Set(deviations));
    expect(cells.map(titleOf)).toEqual(expect.arrayContaining(Object.keys(knownFaults)));
  });
});

describe('a sample of its cells', () => {
  const stride = Math.ceil(cells.length / SAMPLED_CELLS);
  const first = new Prng(runSeed).between(0, stride - 1);
  for (const cell of cells.filter((_, at) => at % stride === first))
    it(titleOf(cell), { timeout: 120_000 }, () => checkCell(cell));
});

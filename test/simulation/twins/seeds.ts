import { isSample } from '../../support/sample.ts';
import { runSeed } from '../../support/seed.ts';
import { withBatches } from './draw-batches.ts';
import { drawDays } from './draw-days.ts';
import { withHours } from './draw-hours.ts';
import { drawMinutes } from './draw-minutes.ts';
import type { History } from './history.ts';

const range = (first: number, last: number): readonly number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

const FIRST_SEED_OF_DAYS = 1_001;

/** From this seed on, the histories begin again, with `hours`. */
const FIRST_SEED_WITH_HOURS = 10_000;

/** From this seed on, they begin once more, with steps that bring cycles together. */
const FIRST_SEED_WITH_BATCHES = 20_000;

export function drawHistory(seed: number): History {
  if (seed >= FIRST_SEED_WITH_BATCHES) return withBatches(drawHistory(seed % FIRST_SEED_WITH_HOURS), seed);
  if (seed >= FIRST_SEED_WITH_HOURS) return withHours(drawHistory(seed % FIRST_SEED_WITH_HOURS), seed);
  return seed < FIRST_SEED_OF_DAYS ? drawMinutes(seed) : drawDays(seed);
}

/** All of these are known to agree: about 100 histories of minutes, as many of days, and some of each with `hours` or batches. */
export const agreeingSeeds = {
  minutes: [...range(1, 38), 45, 77, ...range(200, 259), 407],
  days: [...range(FIRST_SEED_OF_DAYS, 1_100), ...range(1_200, 1_219), 7_325, 7_328],
  hours: [...range(10_001, 10_012), ...range(11_001, 11_012)],
  batches: [...range(20_009, 20_014), ...range(21_017, 21_030)],
} as const;

/** The mutants `green-…` and `turns-…` name these, so each run plays them. */
const seedsOfMutants = [1_004, 1_006, 1_011, 1_016, 21_003, 21_007, 21_014, 21_016];

/** `TWINS_SEEDS=100-199` or `TWINS_SEEDS=42,1001-1010` selects seeds. Otherwise, they follow from the seed of the test run. */
export function chosenSeeds(): readonly number[] {
  const given = process.env.TWINS_SEEDS?.split(',').map((part) => part.split('-').map(Number));
  if (given !== undefined) return given.flatMap(([first = 0, last = first]) => range(first, last));
  const count = isSample ? 3 : 9;
  const drawn = Object.values(agreeingSeeds).flatMap((seeds) => {
    const start = runSeed % seeds.length;
    return [...seeds, ...seeds].slice(start, start + count);
  });
  return [...new Set([...seedsOfMutants, ...drawn])];
}

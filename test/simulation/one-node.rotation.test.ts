import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { isSample, sampleOf } from '../support/sample.ts';
import { runSeed } from '../support/seed.ts';
import { Storm } from './support/storm.ts';
import { Tally } from './support/tally.ts';

/**
 * Tests a whole node with virtual time. Jobs run on their schedules and manually while the process is killed, actors
 * crash, clocks jump, the disk fills up, and clients change jobs through the API. All of this depends on the seed.
 * `npm run campaign sim -- --seeds 500` tests more seeds. If a seed fails, the command to repeat it is printed.
 * `seeds.txt` contains seeds that have failed before.
 */
/**
 * Seeds that don't take long, and together cover everything that is counted. The first one is started twice, to compare
 * both runs. The seed of the test run adds a new situation each time.
 */
const usualSeeds = sampleOf([23, 24, 21, 15, 7, runSeed]);
/** Seeds that are added one by one if the usual ones no longer cover everything. */
const furtherSeeds = [4, 25, 18, 19, 8, 9, 11, 3];
const seedWithCrashInFlush = 4;
const isCampaign = process.env.SIM_SEEDS !== undefined;
const count = Number(process.env.SIM_SEEDS ?? usualSeeds.length);
const drawn = isCampaign
  ? Array.from({ length: count }, (_, index) => Number(process.env.SIM_SEED ?? '1') + index)
  : usualSeeds;
const [firstSeed = 1] = drawn;
const isReplay = isCampaign && count === 1;
/**
 * A chaos test is a single event of the event loop, so a timeout can't interrupt it. On a busy machine, it may take
 * long.
 */
const timeoutMs = 3_600_000;
const seeds = isCampaign && !isReplay ? [...new Set([firstSeed, ...keptSeeds(), ...drawn])] : drawn;

/** Only used in campaigns, because the bugs that these seeds have found have their own tests. */
function keptSeeds(): number[] {
  const lines = readFileSync(new URL('./seeds.txt', import.meta.url), 'utf8').split('\n');
  return lines.filter((line) => /^\d/.test(line)).map((line) => Number.parseInt(line, 10));
}

describe('a single node in a chaos test', () => {
  const total = new Tally();
  const traceHashes = new Map<number, string>();
  let firstBegin = '';

  const judge = (seed: number): void => {
    if (isCampaign && traceHashes.size === 0) console.log(`begins with seed ${seed}`);
    const storm = new Storm(seed);
    try {
      storm.run({ crashesInFlush: seed === seedWithCrashInFlush });
    } catch (error) {
      console.error(`replay: npm run campaign sim -- --seed ${seed}`);
      throw error;
    } finally {
      total.add(storm.tally);
      traceHashes.set(seed, storm.simulation.traceHash());
      if (seed === firstSeed) firstBegin = storm.beginHash;
    }
  };

  it.each(seeds)('keeps its guarantees with seed %i', { timeout: timeoutMs }, judge);

  it.skipIf(isSample)(
    'the simulated node experienced every type of fault, and was checked for every guarantee',
    {
      timeout: timeoutMs,
    },
    () => {
      for (const seed of isCampaign ? [] : furtherSeeds) if (total.unseen.length > 0) judge(seed);
      if (isCampaign) console.log(String(total));
      if (isReplay) console.log(`trace ${traceHashes.get(firstSeed)}`);
      // A single run can't cover everything.
      if (!isReplay) expect(total.unseen).toEqual([]);
    },
  );

  it('a simulation behaves identically with the same seed', { timeout: timeoutMs }, () => {
    const storm = new Storm(firstSeed);
    // Only runs the beginning again. If it fails, the test of this seed has already reported the failure.
    storm.begin();
    expect(storm.beginHash).toMatch(/./);
    expect(storm.beginHash).toBe(firstBegin);
  });
});

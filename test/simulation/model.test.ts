import { expect, it, vi } from 'vitest';
import { scheduleKinds } from '../../src/schedule/kinds.ts';
import { configKeys } from '../../src/state/jobs/executor-keys.ts';
import { definitionFields, keyOf } from '../../src/state/jobs/job-fields.ts';
import { isSample } from '../support/sample.ts';
import { runSeed } from '../support/seed.ts';
import { disagreeingSeeds } from './model/disagreeing-seeds.ts';
import { drawScenario, schedules } from './model/generator.ts';
import { contradictionsIn, findContradictions, shrink } from './model/judge.ts';
import { drawnKeys, irrelevantKeys, structuralKeys } from './model/keys.ts';
import { savedScenarios } from './model/scenario.ts';
import { play } from './model/world.ts';

vi.setConfig({ testTimeout: 24 * 3_600_000 });

/** Test runs choose among these seeds, apart from the `disagreeingSeeds`. Before you add some, play them with `npm run campaign sim -- --model`. */
const AGREED_SEEDS = { first: 1001, count: 120 };

/**
 * `npm run campaign sim -- --model` sets these. Otherwise, they follow from the seed of the test run, and so in CI from
 * the commit.
 */
const count = Number(process.env.SIM_SEEDS ?? (isSample ? 2 : 4));
const first = Number(process.env.SIM_SEED ?? AGREED_SEEDS.first + (runSeed % (AGREED_SEEDS.count - count + 1)));
const isCampaign = process.env.SIM_SEED !== undefined;

it(`Carillon agrees with the model about drawn jobs, actions and faults (seeds ${first} to ${first + count - 1})`, async () => {
  for (let seed = first; seed < first + count; seed += 1) {
    if (!isCampaign && disagreeingSeeds.some((known) => known.seed === seed)) continue;
    const repeat = `seed ${seed}; to repeat it: npm run campaign sim -- --model --seed ${seed}`;
    const history = await play(drawScenario(seed)).catch((cause) => Promise.reject(new Error(repeat, { cause })));
    const [found] = contradictionsIn(history);
    if (found !== undefined)
      expect.fail(`${repeat}\nSave this in test/interaction/combinations:\n${await shrink(history.scenario, found)}`);
  }
});

/** A sample plays every third scenario. It leaves out those that wait for delayed messages, which take ten times as long. */
const saved = [...savedScenarios()].filter(([, { waits }], at) => !isSample || (!waits && (at + runSeed) % 3 === 0));

it.each(isCampaign ? [] : saved)('Carillon agrees with the model about %s', async (_, scenario) => {
  expect(await findContradictions(scenario)).toEqual([]);
});

it.skipIf(isSample || isCampaign)(
  'a failure below after_failures does not hide the missed runs of an outage',
  async () => {
    expect(await findContradictions(drawScenario(1043))).toEqual([]);
  },
);

const expectedFailures = isSample || isCampaign ? [] : disagreeingSeeds;

it.each(expectedFailures)('Carillon is known to disagree with the model about seed $seed', async ({ seed, rule }) => {
  const [found] = await findContradictions(drawScenario(seed));
  expect(found?.rule, 'if the seed agrees now, remove it from disagreeing-seeds.ts').toBe(rule);
});

it('the generator draws each key of a job and each kind of schedule, or says why it is irrelevant', () => {
  const ofJobs = definitionFields.flatMap(({ key, type }) =>
    type.kind === 'parts' ? Object.keys(type.parts).map((part) => `${key}.${keyOf(part)}`) : key,
  );
  const ofExecutors = [...configKeys.values()].flat().map((key) => `executor_config.${key}`);
  const known = [...Object.keys(drawnKeys), ...structuralKeys, ...Object.values(irrelevantKeys).flat()];
  expect(known.toSorted()).toEqual([...new Set([...ofJobs, ...ofExecutors])].sort());
  expect(Object.keys(schedules).sort()).toEqual(Object.keys(scheduleKinds).sort());
});

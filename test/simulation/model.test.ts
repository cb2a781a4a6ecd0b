import { expect, it, vi } from 'vitest';
import { scheduleKinds } from '../../src/schedule/kinds.ts';
import { configKeys } from '../../src/state/jobs/executor-keys.ts';
import { definitionFields, keyOf } from '../../src/state/jobs/job-fields.ts';
import { drawnKeys, drawScenario, irrelevantKeys, schedules, structuralKeys } from './model/generator.ts';
import { findContradictions, shrink } from './model/judge.ts';
import { savedScenarios } from './model/scenario.ts';

vi.setConfig({ testTimeout: 24 * 3_600_000 });

/** `npm run sim -- --model` sets these. */
const first = Number(process.env.SIM_SEED ?? 1);
const count = Number(process.env.SIM_SEEDS ?? 6);
const isCampaign = process.env.SIM_SEED !== undefined;

it('Carillon agrees with the model about drawn combinations of jobs, actions and faults', async () => {
  for (let seed = first; seed < first + count; seed += 1) {
    const scenario = drawScenario(seed);
    const [found] = await findContradictions(scenario);
    if (found !== undefined)
      expect.fail(`seed ${seed}; save this in test/interaction/combinations:\n${await shrink(scenario, found)}`);
  }
});

it.each(isCampaign ? [] : [...savedScenarios()])('Carillon agrees with the model about %s', async (_, scenario) => {
  expect(await findContradictions(scenario)).toEqual([]);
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

import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { Books } from './model/books.ts';
import { choices } from './model/choices.ts';
import { falsifications } from './model/falsifications.ts';
import { drawScenario } from './model/generator.ts';
import type { History } from './model/history.ts';
import { contradictionsIn } from './model/judge.ts';
import { keyWitnesses, testsOfKeys, withoutKey } from './model/key-witnesses.ts';
import { drawnKeys, structuralKeys } from './model/keys.ts';
import { givenUpAt } from './model/runs.ts';
import { isOnAllNodes } from './model/scenario.ts';
import { play } from './model/world.ts';

/* A model that agrees with Carillon proves nothing unless it can also disagree. */

vi.setConfig({ testTimeout: 3_600_000, hookTimeout: 3_600_000 });

const SEEDS = 100;
/** Scenarios with faults that reach what the others lack: a skip, a late report, and a run on the failed nodes. */
const RARE_SEEDS = [3, 10, 54];
/** Maximum number of falsifications of each kind. Judging all of them would take much longer than playing the scenarios. */
const MAX_TRIED = 400;

const isNoticed = (history: History): boolean => contradictionsIn(history).next().done !== true;

const scenarios = Array.from({ length: SEEDS }, (_, at) => drawScenario(at + 1));

it('the generator draws hosts that are away while a job for all hosts waits for them', () => {
  const withAbsentHost = scenarios.filter(
    ({ jobs, actions }) =>
      jobs.some((job) => isOnAllNodes(job) && job.catchup !== undefined && job.schedule !== undefined) &&
      actions.some((action) => (action.type === 'killAgent' || action.type === 'cutAgent') && action.forS > 20),
  );
  expect(withAbsentHost.length).toBeGreaterThanOrEqual(5);
});

describe('in drawn scenarios', () => {
  const histories: History[] = [];
  const withoutFaults: History[] = [];

  beforeAll(async () => {
    for (const scenario of scenarios) {
      const hasFaults = scenario.actions.some(({ type }) => type !== 'addDefaults');
      if (hasFaults && !RARE_SEEDS.includes(scenario.seed)) continue;
      const history = await play(scenario);
      histories.push(history);
      if (!hasFaults) withoutFaults.push(history);
    }
    const disagreeing = histories.filter(isNoticed).map(({ scenario }) => scenario.seed);
    expect(disagreeing, 'seeds that disagree without a falsification').toEqual([]);
  });

  it.each(Object.entries(falsifications))(
    'the model notices in 95 of 100 cases without faults that %s',
    (kind, falsify) => {
      const all = withoutFaults.flatMap(falsify);
      const step = Math.ceil(all.length / MAX_TRIED);
      const tried = all.filter((_, at) => at % step === 0);
      const noticed = tried.filter(isNoticed).length;
      console.log(`${kind}: noticed in ${noticed} of ${tried.length} cases`);
      expect(tried.length).toBeGreaterThan(100);
      expect(noticed / tried.length).toBeGreaterThanOrEqual(0.95);
    },
  );

  it('some applications report their results after the time limit', () => {
    const runs = histories.flatMap((history) => new Books(history).started);
    const late = runs.filter(({ job, first }) => first.end === 'success' && first.endMs > givenUpAt(job, first));
    expect(late.length).toBeGreaterThan(0);
  });

  it.each(Object.keys(choices))('Carillon accepts the action %s at least half the time', (kind) => {
    const accepted = histories.flatMap(({ deeds, repairMs }) =>
      deeds.filter(({ type, atMs }) => type === kind && atMs < repairMs),
    );
    const refused = histories.flatMap((history) => history.refused.filter(({ type }) => type === kind));
    expect(accepted.length).toBeGreaterThanOrEqual(Math.max(1, refused.length));
  });
});

describe('if Carillon ignores a key', () => {
  it('each drawn key has a scenario that shows this, or names the test that does', () => {
    // Carillon refuses a job without these.
    const required = ['name', 'after.jobs'];
    const covered = new Set([...Object.keys(keyWitnesses), ...Object.keys(testsOfKeys), ...required]);
    expect([...Object.keys(drawnKeys), ...structuralKeys].filter((key) => !covered.has(key))).toEqual([]);
  });

  it.each(Object.entries(keyWitnesses))('the model notices it for %s', async (name, scenario) => {
    const [key = ''] = name.split(':');
    expect([...contradictionsIn(await play(scenario))]).toEqual([]);
    expect(isNoticed(await play(scenario, (job) => withoutKey(job, key)))).toBe(true);
  });

  it.each(Object.entries(testsOfKeys))('the test that %s names exists', (_, [file, text]) => {
    expect(readFileSync(file, 'utf8')).toContain(text);
  });
});

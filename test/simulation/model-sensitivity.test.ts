import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { choices } from './model/choices.ts';
import { falsifications } from './model/falsifications.ts';
import { drawScenario } from './model/generator.ts';
import type { History } from './model/history.ts';
import { contradictionsIn } from './model/judge.ts';
import { keyWitnesses, testsOfKeys, withoutKey } from './model/key-witnesses.ts';
import { drawnKeys, structuralKeys } from './model/keys.ts';
import { play } from './model/world.ts';

/* A model that agrees with Carillon proves nothing unless it can also disagree. */

vi.setConfig({ testTimeout: 3_600_000, hookTimeout: 3_600_000 });

const SEEDS = 80;
/** Judging all falsifications would take much longer than playing the scenarios. */
const TRIED_SHARE = 1 / 5;

const isNoticed = (history: History): boolean => contradictionsIn(history).next().done !== true;

describe.runIf(process.env.SIM_SENSITIVITY !== undefined)(`in ${SEEDS} drawn scenarios`, () => {
  const histories: History[] = [];
  const withoutFaults: History[] = [];

  beforeAll(async () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const scenario = drawScenario(seed);
      const history = await play(scenario);
      histories.push(history);
      if (scenario.actions.length === 0) withoutFaults.push(history);
    }
  });

  it.each(Object.entries(falsifications))(
    'the model notices in 95 of 100 cases without faults that %s',
    (kind, falsify) => {
      expect(
        withoutFaults.filter(isNoticed).map(({ scenario }) => scenario.seed),
        'seeds that disagree anyway',
      ).toEqual([]);
      const tried = withoutFaults.flatMap(falsify).filter((_, at) => at % (1 / TRIED_SHARE) === 0);
      const noticed = tried.filter(isNoticed).length;
      console.log(`${kind}: noticed in ${noticed} of ${tried.length} cases`);
      expect(tried.length).toBeGreaterThan(50);
      expect(noticed / tried.length).toBeGreaterThanOrEqual(0.95);
    },
  );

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

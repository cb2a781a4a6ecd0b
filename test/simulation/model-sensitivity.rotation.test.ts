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
import { givenUpAt, presumedResultOf } from './model/runs.ts';
import { isOnAllNodes, nodeFaults } from './model/scenario.ts';
import { play } from './model/world.ts';

/* A model that agrees with Carillon proves nothing unless it can also disagree. */

vi.setConfig({ testTimeout: 3_600_000, hookTimeout: 3_600_000 });

const FIRST_SEED = 101;
const SEEDS = 70;
/** Maximum number of falsifications of each kind. Judging all of them would take much longer than playing the scenarios. */
const MAX_TRIED = 200;
/**
 * The share of falsifications that the model must notice without faults, if it isn't 95 %. People may learn of trouble from a
 * later message, so the invariants don't need each one.
 */
const sharesWithoutFaults: Readonly<Record<string, number>> = {
  // The model doesn't predict the cycles of a join whose parent polls.
  'a run vanishes': 0.9,
  'all copies of a message to people are missing': 0.65,
  'a message to people is sent three times': 0.65,
};
/** The share of falsifications that the model must notice although nodes or receivers fail. */
const sharesWithFaults = {
  'a listed run is missing': 0.75,
  'a message to a program is missing': 0.8,
  'all copies of a message to people are missing': 0.4,
  'a result is inverted': 0.95,
};

const isNoticed = (history: History): boolean => contradictionsIn(history).next().done !== true;

const scenarios = Array.from({ length: SEEDS }, (_, at) => drawScenario(FIRST_SEED + at));

const hasFaults = ({ deeds }: History): boolean =>
  deeds.some(({ type }) => type === 'breakReceivers' || nodeFaults.some((fault) => fault === type));

function noticedShare(kind: string, histories: readonly History[]): number {
  const all = histories.flatMap((history) => falsifications[kind]?.(history) ?? []);
  const step = Math.ceil(all.length / MAX_TRIED);
  const tried = all.filter((_, at) => at % step === 0);
  const noticed = tried.filter(isNoticed).length;
  console.log(`${kind}: noticed in ${noticed} of ${tried.length} cases`);
  expect(tried.length).toBeGreaterThan(100);
  return noticed / tried.length;
}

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

  beforeAll(async () => {
    // Waiting for the last messages takes ten times as long as the rest of a scenario.
    for (const scenario of scenarios) if (!scenario.waits) histories.push(await play(scenario));
    const disagreeing = histories.filter(isNoticed).map(({ scenario }) => scenario.seed);
    expect(disagreeing, 'seeds that disagree without a falsification').toEqual([]);
  });

  it.each(Object.keys(falsifications))('without faults, the model notices that %s', (kind) => {
    const calm = histories.filter((history) => !hasFaults(history));
    expect(noticedShare(kind, calm)).toBeGreaterThanOrEqual(sharesWithoutFaults[kind] ?? 0.95);
  });

  it.each(Object.entries(sharesWithFaults))(
    'with faults, the model notices that %s, in a share of %d',
    (kind, share) => {
      expect(noticedShare(kind, histories.filter(hasFaults))).toBeGreaterThanOrEqual(share);
    },
  );

  it.each([
    ['success', 'failure'],
    ['failure', 'success'],
  ])('some calls suggest a %s before their applications report a %s', (presumed, end) => {
    const overruled = histories.flatMap(({ scenario, processes }) =>
      processes.filter((one) => presumedResultOf(scenario, one) === presumed && one.end === end),
    );
    expect(overruled.length).toBeGreaterThan(0);
  });

  it('some applications report their results after the time limit', () => {
    const runs = histories.flatMap((history) => new Books(history).started);
    const late = runs.filter(({ job, first }) => first.end === 'success' && first.endMs > givenUpAt(job, first));
    expect(late.length).toBeGreaterThan(0);
  });

  it.each(Object.keys(choices))('Carillon accepts the action %s at least half the time', async (kind) => {
    const played = [...histories];
    const hasAction = ({ scenario }: History): boolean => scenario.actions.some(({ type }) => type === kind);
    // Some actions only make sense in rare situations, so it may take further scenarios until one is chosen.
    for (let seed = FIRST_SEED + SEEDS; seed < FIRST_SEED + 3 * SEEDS && !played.some(hasAction); seed += 1)
      played.push(await play({ ...drawScenario(seed), waits: false }));
    const accepted = played.flatMap(({ deeds, repairMs }) =>
      deeds.filter(({ type, atMs }) => type === kind && atMs < repairMs),
    );
    const refused = played.flatMap((history) => history.refused.filter(({ type }) => type === kind));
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

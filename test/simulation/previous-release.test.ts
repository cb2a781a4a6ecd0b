import { afterAll, describe, expect, it, vi } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { oldestLevel } from '../../src/state/machine/command-levels.ts';
import { decodeEntry, splitEntry } from '../../src/state/machine/log-entries.ts';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { backupBytes } from '../support/state/backups.ts';
import { PlanHistory } from '../support/state/plan-history.ts';
import { StateHarness } from '../support/state/state-harness.ts';
import { drawScenario } from './model/generator.ts';
import { savedScenarios } from './model/scenario.ts';
import { logOf } from './model/world.ts';
import { branchLogs } from './support/branch-logs.ts';
import { BranchCoverage, findBranches } from './support/compatibility-branches.ts';
import { compareDecisions, converted } from './support/decisions.ts';
import { FleetStorm } from './support/fleet-storm.ts';
import { stormOfPauses } from './support/pause-storm.ts';
import { logWithPlansInEachState } from './support/plans-in-each-state.ts';
import { loadPreviousRelease, record, saveRecordings } from './support/previous-release.ts';
import { randomLog } from './support/random-commands.ts';
import { type Entries, Replica } from './support/replica.ts';
import { stormOfReruns } from './support/rerun-storm.ts';
import { stormOfRollouts } from './support/rollout-storm.ts';
import { Storm } from './support/storm.ts';

// The simulated servers announce the level of the previous release, so they never adopt the rules of this one.
vi.mock('../../src/state/machine/command-levels.ts', async (load) => {
  const levels = await load<{ readonly oldestLevel: number }>();
  return { ...levels, commandLevel: levels.oldestLevel };
});
vi.setConfig({ testTimeout: 3_600_000 });

/** The program of the previous release, which `npm run campaign upgrade` has built. */
const program = process.env.UPGRADE_FROM ?? '';
const first = Number(process.env.SIM_SEED ?? 1);
const count = Number(process.env.SIM_SEEDS ?? 3);
const saved = program === '' ? [] : [...savedScenarios()];
const RANDOM_LOGS_PER_SEED = 100;
const PLAN_LOGS_PER_SEED = 10;
const SCENARIOS_PER_SEED = 10;
const RANDOM_ENTRIES = 250;

/** The logs for `previous-rules.test.ts` and `upgrade.test.ts`. Each of them has shown a difference. */
const recordedSeeds = [3, 10, 17, 37, 53, 55, 131, 4];

const isAdoption = (entry: Uint8Array): boolean =>
  splitEntry(entry).some((part) => decodeEntry(part).command.type === 'adoptRules');

/**
 * In a new cluster, the first jobs can overtake the adoption of the previous release's rules. That release then applies
 * even older ones, which this one no longer has. So the adoption is moved to the front.
 */
function withAdoptionFirst(entries: Entries): Entries {
  const adoption = entries.find(isAdoption);
  return adoption === undefined ? entries : [adoption, ...entries.filter((entry) => entry !== adoption)];
}

function entriesOf(storm: Storm | FleetStorm): Entries {
  storm.run();
  return withAdoptionFirst(storm.entries);
}

const planLog = (seed: number): Entries => new PlanHistory(seed, oldestLevel).play(2 * RANDOM_ENTRIES).entries;

const storms: Readonly<Record<string, (seed: number) => readonly Entries[]>> = {
  'random commands': (seed) =>
    Array.from({ length: RANDOM_LOGS_PER_SEED }, (_, at) =>
      randomLog(seed * RANDOM_LOGS_PER_SEED + at, oldestLevel, RANDOM_ENTRIES),
    ),
  'planned runs': (seed) =>
    Array.from({ length: PLAN_LOGS_PER_SEED }, (_, at) => planLog(seed * PLAN_LOGS_PER_SEED + at)),
  'one node': (seed) => [entriesOf(new Storm(seed))],
  'a cluster': (seed) => [entriesOf(new FleetStorm(seed))],
  pauses: (seed) => [stormOfPauses(seed)],
  reruns: (seed) => [stormOfReruns(seed)],
  rollouts: (seed) => [stormOfRollouts(seed)],
};

const coverage = new BranchCoverage();

/** Compares the decisions of both releases, also after converting the state at two random entries. */
async function compare(log: Entries, random: Prng, about: string): Promise<void> {
  expect(log.length, `the entries of ${about}`).toBeGreaterThan(1);
  const convertedAfter = [0, 1].map(() => random.between(1, log.length));
  const { entries, decisions, stores } = record(await loadPreviousRelease(program), log, convertedAfter);
  for (const store of [new MemoryStore(), ...stores]) {
    const current = converted(store);
    coverage.during(() => compareDecisions(current, entries, decisions, about));
    expect(new Replica(current).reader.single('ruleLevel')).toBe(oldestLevel);
  }
}

describe.runIf(program !== '')('until the rules of this release are adopted', () => {
  const seeds = Array.from({ length: count }, (_, at) => first + at);

  afterAll(() => {
    const branches = findBranches();
    process.stdout.write(`${coverage.report(branches)}\n`);
    const unknown = [...coverage.reached].filter((place) => !branches.has(place));
    expect(unknown, 'calls of hasRules must name their level, so that they can be found in the sources').toEqual([]);
  });

  for (const [name, logsOf] of Object.entries(storms))
    it.each(seeds)(`both releases make the same decisions with ${name} (seed %i)`, async (seed) => {
      const random = new Prng(seed);
      for (const [at, log] of logsOf(seed).entries()) await compare(log, random, `log ${at}`);
    });

  it.each(seeds)('both releases make the same decisions with drawn scenarios of the model (seed %i)', async (seed) => {
    const random = new Prng(seed);
    for (let at = 0; at < SCENARIOS_PER_SEED; at += 1) {
      const scenario = drawScenario(seed * SCENARIOS_PER_SEED + at);
      await compare(withAdoptionFirst(await logOf(scenario)), random, `seed ${scenario.seed} of the model`);
    }
  });

  // Most of these scenarios show a rule that was changed, so they reach branches that chance rarely does.
  it.each(saved)('both releases make the same decisions with the scenario %s', async (name, scenario) => {
    await compare(withAdoptionFirst(await logOf(scenario)), new Prng(first), name);
  });

  it('both releases make the same decisions with the logs for single branches', async () => {
    for (const [name, log] of branchLogs()) await compare(log, new Prng(first), name);
  });

  it.each(seeds)(
    'the previous release reads all jobs and attempts of a backup in its format (seed %i)',
    async (seed) => {
      const { FrameParser, decodeFrame } = await loadPreviousRelease(program);
      const read = (bytes: Uint8Array) => [...new FrameParser().push(bytes)].map(decodeFrame);
      for (let at = 0; at < 10; at += 1) {
        const replica = new Replica();
        for (const entry of randomLog(seed * 10 + at, oldestLevel + 1, RANDOM_ENTRIES)) replica.apply(entry);
        const state = new StateHarness(replica.store);
        const names = state.reader.jobNamesAfter('', Number.MAX_SAFE_INTEGER);
        const records = read(backupBytes(state, true));
        expect(records.flatMap((one) => (one.type === 'job' ? one.job.name : [])).sort()).toEqual(names.toSorted());
        const attempts = names.flatMap((name) => state.attemptsOfJob(name));
        expect(records.filter(({ type }) => type === 'execution')).toHaveLength(attempts.length);
      }
    },
  );

  it.runIf(process.env.RECORD_DECISIONS !== undefined)('records the decisions of the previous release', async () => {
    const release = await loadPreviousRelease(program);
    const logs = recordedSeeds.map((seed) => randomLog(seed, oldestLevel, RANDOM_ENTRIES));
    saveRecordings(logs.map((entries) => record(release, entries, [36, 120, 190])));
  });

  it.runIf(process.env.RECORD_DECISIONS !== undefined)('records the logs for single branches', async () => {
    const release = await loadPreviousRelease(program);
    const recordings = branchLogs().map(([name, entries]) => ({
      name,
      ...record(release, entries, [Math.floor(entries.length / 2)]),
    }));
    saveRecordings(recordings, '0.13-branches');
  });

  it.runIf(process.env.RECORD_DECISIONS !== undefined)('records its planned runs in each state', async () => {
    const entries = logWithPlansInEachState();
    const { stores } = record(await loadPreviousRelease(program), entries, [entries.length]);
    saveRecordings([{ entries: [], decisions: [], stores }], '0.13-plans');
  });
});

import { beforeEach, describe, expect, it, vi } from 'vitest';
import { entryKey } from '../../actors/log/records.ts';
import { logExtent } from '../../actors/log/recovery/examine.ts';
import { Prng } from '../../bench/support/prng.ts';
import { assert } from '../../src/common/assert.ts';
import { logIndex } from '../../src/common/units.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import { limits as conversionLimits } from '../../src/state/conversion/conversion-step.ts';
import { commandLevel, oldestLevel } from '../../src/state/machine/command-levels.ts';
import { needsConversion, singleKey, tableKey } from '../../src/state/machine/keys.ts';
import { decodeEntry, splitEntry } from '../../src/state/machine/log-entries.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { SINGLES_CODE, singles, tables } from '../../src/state/machine/tables.ts';
import { firstResultOf } from '../../src/state/runs/attempts/attempt-state.ts';
import type { Store, StoreName } from '../../src/store/port.ts';
import type { MemoryStore } from '../support/fakes/memory-store.ts';
import { sampleOf } from '../support/sample.ts';
import { watchCommitted } from './support/committed-log.ts';
import { converted } from './support/decisions.ts';
import { type OneNode, onlooker } from './support/one-node.ts';
import { type Recording, readRecordings, recordsOf } from './support/previous-release.ts';
import { Replica } from './support/replica.ts';
import { checkTimeline } from './support/timeline-invariant.ts';
import { changeStore, storeOf, UpgradedFleet } from './support/upgraded-fleet.ts';

vi.setConfig({ testTimeout: 600_000 });

/** `UPGRADE_SEEDS=100` tests more seeds. */
const seeds = sampleOf(Array.from({ length: Number(process.env.UPGRADE_SEEDS ?? 4) }, (_, at) => at + 1));

function recordingOf(
  seed: number,
  recordings = readRecordings(),
): Recording & { readonly stores: readonly [MemoryStore, MemoryStore, MemoryStore] } {
  const recording = recordings[seed % recordings.length];
  const [early, middle, late] = recording?.stores ?? [];
  assert(recording !== undefined && early !== undefined && middle !== undefined && late !== undefined, 'three stores');
  return { ...recording, stores: [early, middle, late] };
}

const readerOf = (server: OneNode): StateReader => new StateReader(storeOf(server));

/**
 * Returns the records of the tables, and checks the timeline, whose bytes depend on the sizes of the batches. The single
 * records are left out, because they tell the position and the origin of a state.
 */
function tablesOf(store: Store): readonly string[] {
  checkTimeline(new StateReader(store));
  return recordsOf(store).flatMap(({ key, value }) =>
    key[0] === SINGLES_CODE || key[0] === tables.timeline.code
      ? []
      : `${Buffer.from(key).toString('latin1')} ${Buffer.from(value).toString('hex')}`,
  );
}

/** Returns the tables that a server must have after it has converted a store, and applied the rest of the log. */
function expectedTables(store: MemoryStore, { entries }: Recording): readonly string[] {
  const replica = new Replica(converted(store));
  for (const entry of entries.slice(replica.index)) replica.apply(entry);
  return tablesOf(replica.store);
}

/** Calls `act` up to `delayMs` after this number of writes to the stores of a server. */
function afterWrites(
  server: OneNode,
  isCounted: (store: StoreName) => boolean,
  writes: number,
  delayMs: number,
  act: () => void,
): void {
  const { disk } = server.node;
  const { onWritten } = disk;
  let left = writes;
  disk.onWritten = (store, written) => {
    onWritten(store, written);
    if (!isCounted(store)) return;
    left -= 1;
    if (left === 0) server.simulation.after(delayMs, act);
  };
}

const crash = (server: OneNode | null, isPowerFailure: boolean): void => {
  if (server?.node.running === true) server[isPowerFailure ? 'crashMachine' : 'crash']();
};

/** Creates a job that is due every two seconds, and returns a list to which the due time of each start is added. */
function startTicking({ fleet }: UpgradedFleet): readonly number[] {
  const dueTimes: number[] = [];
  for (const { machine } of fleet.servers) {
    const { onBegin } = machine;
    machine.onBegin = (request) => {
      onBegin(request);
      if (request.jobName === 'tick') dueTimes.push(request.scheduledAtMs);
    };
  }
  const job = { name: 'tick', schedule: '*/2 * * * * *', tags: { dc: 'dc1:1' }, executor: 'simulated' };
  const end = fleet.request(fleet.awaitLeader(), 'POST', '/v1/jobs', JSON.stringify(job));
  expect(end).toMatchObject({ answer: { status: 201 } });
  return dueTimes;
}

/** Returns running servers that have converted their states at different entries. */
function convertedAtDifferentEntries(seed: number): UpgradedFleet {
  const { entries, stores } = recordingOf(seed);
  const cluster = new UpgradedFleet(
    seed,
    stores.map((state) => ({ state, entries })),
  );
  cluster.runFor(5_000);
  return cluster;
}

/** Makes a follower forget the job `tick`, in a way that only a comparison with the leader can detect. */
function expectDetected({ fleet }: UpgradedFleet, message: RegExp): void {
  const follower = fleet.servers.find((server) => server !== fleet.leader());
  assert(follower !== undefined, 'there must be a follower');
  follower.crash();
  const keys = [tableKey('jobs', 'tick').slice(), tableKey('progress', 'tick').slice(), singleKey('check').slice()];
  changeStore(
    follower,
    'state',
    keys.map((key) => ({ key, value: null })),
  );
  follower.node.start();
  fleet.simulation.runUntil(() => !follower.node.running, 60_000);
  const stop = follower.node.events.findLast((event) => event.type === 'nodeStopping');
  expect(stop).toMatchObject({ exitCode: exitCodes.stateDiffers, message: expect.stringMatching(message) });
}

function awaitOneState(cluster: UpgradedFleet): void {
  for (let seconds = 0; seconds < 180 && cluster.origins.length > 1; seconds += 1) cluster.runFor(1_000);
  expect(cluster.origins).toHaveLength(1);
  cluster.runFor(12_000);
  const { servers, simulation } = cluster.fleet;
  simulation.runUntil(() => new Set(servers.map((server) => readerOf(server).appliedIndex())).size === 1);
  const [first, ...others] = servers.map((server) => tablesOf(storeOf(server)));
  for (const other of others) expect(other).toEqual(first);
}

describe('servers that have converted their states at different entries', () => {
  it('compare their decisions as long as a server has the previous release', () => {
    const cluster = convertedAtDifferentEntries(1);
    startTicking(cluster);
    cluster.runFor(20_000);
    expect(cluster.origins).toHaveLength(3);
    for (const server of cluster.fleet.servers) expect(readerOf(server).single('ruleLevel')).toBe(oldestLevel);
    expectDetected(cluster, /has started or ended other runs than the leader/);
  });

  it("replace them with the leader's, one at a time, and then compare hashes again", () => {
    const cluster = convertedAtDifferentEntries(2);
    const { fleet } = cluster;
    const dueTimes = startTicking(cluster);
    const { origin } = readerOf(fleet.awaitLeader()).meta();
    let mostAtOnce = 0;
    fleet.simulation.afterEvent = () => {
      const copying = fleet.servers.filter(({ node }) => node.disk.portFor(onlooker).has('snapshot'));
      mostAtOnce = Math.max(mostAtOnce, copying.length);
    };
    cluster.upgradeLastServer();
    awaitOneState(cluster);
    expect(cluster.origins).toEqual([origin]);
    expect(mostAtOnce).toBe(1);
    expect(dueTimes).toEqual(dueTimes.map((_, at) => (dueTimes[0] ?? 0) + at * 2_000));
    expectDetected(cluster, /the hash of the state on this server is/);
  });

  it.each(seeds)('get one state and keep their logs, whenever the leader or a follower crashes (seed %i)', (seed) => {
    const random = new Prng(seed);
    const cluster = convertedAtDifferentEntries(seed);
    const { fleet } = cluster;
    const dueTimes = startTicking(cluster);
    let crashes = 0;
    for (const server of fleet.servers) {
      const isCopying = (): boolean => server.node.disk.portFor(onlooker).has('snapshot');
      // A copy takes about five writes. Later crashes hit the next attempts.
      for (const writes of [random.between(1, 5), random.between(6, 12)])
        afterWrites(
          server,
          (store) => store !== 'log' && isCopying(),
          writes,
          random.below(3),
          () => {
            crashes += 1;
            crash(random.below(3) === 0 ? fleet.leader() : server, random.below(2) === 0);
          },
        );
    }
    cluster.upgradeLastServer();
    awaitOneState(cluster);
    expect(crashes).toBeGreaterThan(0);
    expect(dueTimes).toEqual([...new Set(dueTimes)]);
    expect(dueTimes.at(-1)).toBeGreaterThan(fleet.awaitLeader().node.wallNow() - 5_000);
    for (const server of fleet.servers) {
      expect(storeOf(server, 'log').get(entryKey(logIndex(1))), 'the first entry of the log').toBeDefined();
      expect(server.node.disk.portFor(onlooker).has('snapshot'), 'whether a copy remains').toBe(false);
    }
  });
});

describe('entries that a release before the previous one has not applied', () => {
  /** Only the level of the rules shows which release has applied the last entries. */
  function withOlderRules(store: MemoryStore): MemoryStore {
    const copy = store.snapshot();
    const level = { key: singleKey('ruleLevel').slice(), value: singles.ruleLevel.encode(oldestLevel - 1) };
    copy.publish([level, { key: singleKey('check'), value: null }]);
    return copy;
  }

  it.each(seeds)('start nothing, and nothing is launched until the servers share one state (seed %i)', (seed) => {
    const { entries, stores } = recordingOf(seed);
    const [early, middle] = stores;
    const states = [middle, seed % 2 === 0 ? early : middle, middle].map(withOlderRules);
    const cluster = new UpgradedFleet(
      seed,
      states.map((state) => ({ state, entries })),
    );
    const { fleet } = cluster;
    const committed = watchCommitted(fleet.servers);
    const appliedUntil = new StateReader(middle).meta().lastStamp;
    const upgradedAt = BigInt(fleet.simulation.options.startWallMs) * 1_000_000n;
    const isOfEntries = (stamp: bigint): boolean => stamp > appliedUntil && stamp < upgradedAt;
    cluster.upgradeLastServer();
    cluster.runFor(2_000);
    const dueTimes = startTicking(cluster);
    const leader = readerOf(fleet.awaitLeader());
    const left = leader
      .jobNamesAfter('', 10)
      .flatMap((job) => leader.attemptsOfJob(job).filter(({ stamp }) => isOfEntries(stamp)));
    expect([...new Set(left.map(firstResultOf))]).toEqual(['lost']);
    // The other servers don't have the state of this leader yet.
    fleet.simulation.runFor(new Prng(seed).below(6_000));
    crash(fleet.leader(), false);
    for (let seconds = 0; seconds < 180 && cluster.origins.length > 1; seconds += 1) {
      expect(dueTimes).toEqual([]);
      cluster.runFor(1_000);
    }
    awaitOneState(cluster);
    const begun = fleet.servers.flatMap(({ machine }) => machine.begun.map(({ executionId }) => executionId));
    expect(begun.filter((id) => isOfEntries(BigInt(id.slice(0, id.indexOf('-')))))).toEqual([]);
    const added = committed
      .slice(entries.length)
      .flatMap(splitEntry)
      .map((entry) => decodeEntry(entry).command);
    const starting = ['adoptRules', 'launch', 'assign', 'reassign', 'run', 'startPlannedRuns', 'resumeSchedules'];
    expect(added.find(({ type }) => starting.includes(type))).toEqual({ type: 'adoptRules', level: commandLevel });
    expect(dueTimes.length).toBeGreaterThan(3);
    expect(dueTimes).toEqual([...new Set(dueTimes)]);
  });
});

describe('a conversion', () => {
  beforeEach(() => {
    // Each job gets its own step, like the jobs of a large state.
    const usual = { ...conversionLimits };
    Object.assign(conversionLimits, { recordsPerStep: 20, jobsPerStep: 1 });
    return () => void Object.assign(conversionLimits, usual);
  });

  it('that outlasts the log shows its progress, while its server answers /health and lets the others launch', () => {
    const { entries, stores } = recordingOf(2);
    // The previous format needs only one step, so the state claims an older one.
    const state = stores[2].snapshot();
    const counters = { ...new StateReader(state).meta(), format: 3 };
    state.publish([
      { key: singleKey('counters').slice(), value: singles.counters.encode(counters) },
      { key: singleKey('check').slice(), value: null },
    ]);
    const cluster = new UpgradedFleet(2, Array(3).fill({ state, entries }), { keepsFewEntries: true });
    const { fleet } = cluster;
    const slow = fleet.node('s3');
    cluster.slow.add('s3');
    cluster.runFor(5_000);
    const dueTimes = startTicking(cluster);
    const statusOf = (target: string) => fleet.request(slow, 'GET', target);
    expect(['/health', '/v1/jobs'].map(statusOf)).toMatchObject([200, 503].map((status) => ({ answer: { status } })));
    // From now on, the leader only has a majority if the converting server stores the log.
    const leader = fleet.awaitLeader();
    crash(fleet.servers.find((server) => server !== leader && server !== slow) ?? null, false);
    for (let at = 0; at < 150; at += 1) {
      const job = { name: `job-${at}`, schedule: '@manually', executor: 'simulated' };
      expect(fleet.request(leader, 'POST', '/v1/jobs', JSON.stringify(job))).toMatchObject({ answer: { status: 201 } });
    }
    fleet.simulation.runFor(12_000);
    expect(logExtent(storeOf(leader, 'log')).compacted).toBeGreaterThan(entries.length);
    expect(dueTimes.length).toBeGreaterThan(2);
    // It would win this election if it took part.
    crash(leader, false);
    const isConverting = (): boolean => needsConversion(storeOf(slow));
    expect(isConverting()).toBe(true);
    while (isConverting()) {
      expect(fleet.leader()).not.toBe(slow);
      cluster.runFor(1_000);
    }
    cluster.runFor(10_000);
    expect(readerOf(slow).job('job-149')).toBeDefined();
    expect(readerOf(slow).meta().origin, 'it has copied no state').not.toBe(readerOf(leader).meta().origin);
    expect(dueTimes).toEqual([...new Set(dueTimes)]);
    const progress = slow.node.logLines.flatMap(({ message, fields }) =>
      message.startsWith('converting') ? Number(fields?.converted) : [],
    );
    expect(progress).toEqual(progress.toSorted((a, b) => a - b));
    expect(new Set(progress).size).toBeGreaterThan(2);
  });

  it.each([false, true])('continues after a crash at any step (power failure: %s)', (isPowerFailure) => {
    const recording = recordingOf(isPowerFailure ? 1 : 2, readRecordings('0.7'));
    const [, , state] = recording.stores;
    const expected = expectedTables(state, recording);
    let steps = 0;
    for (let isInterrupted = true; isInterrupted; ) {
      steps += 1;
      isInterrupted = false;
      // Before and after the step was flushed.
      for (const delayMs of [0, 3]) {
        const cluster = new UpgradedFleet(steps + delayMs, [{ state, entries: recording.entries }], {
          hasLogOnly: true,
        });
        const server = cluster.fleet.node('s1');
        afterWrites(
          server,
          (store) => store === 'state',
          steps,
          delayMs,
          () => {
            isInterrupted ||= needsConversion(storeOf(server));
            crash(server, isPowerFailure);
          },
        );
        cluster.runFor(3_000);
        expect(tablesOf(storeOf(server)), `the state after a crash in step ${steps}`).toEqual(expected);
      }
    }
    expect(steps).toBeGreaterThan(3);
  });
});

describe('a server of the previous release', () => {
  /** `s3` is so far behind that it needs a snapshot. */
  function withStraggler(seed: number, previous: readonly string[]): UpgradedFleet {
    const { entries, stores } = recordingOf(seed);
    const [early, , late] = stores;
    const ahead = { state: late, entries, isCompacted: true };
    const behind = { state: early, entries: entries.slice(0, new StateReader(early).appliedIndex()) };
    const cluster = new UpgradedFleet(seed, [ahead, ahead, behind], { hasLogOnly: true });
    for (const name of previous) cluster.previous.add(name);
    return cluster;
  }

  it('is never sent a snapshot: the leader says that it must be upgraded, and then sends one', () => {
    const cluster = withStraggler(1, ['s3']);
    const { fleet } = cluster;
    cluster.runFor(15_000);
    expect(new Set(cluster.replies)).toEqual(new Set(['unavailable']));
    expect(fleet.awaitLeader().node.logLines).toContainEqual(
      expect.objectContaining({ message: expect.stringMatching(/upgrade this server next/), fields: { server: 's3' } }),
    );
    cluster.previous.clear();
    fleet.node('s3').crash();
    cluster.runFor(10_000);
    expect(tablesOf(storeOf(fleet.node('s3')))).toEqual(tablesOf(storeOf(fleet.awaitLeader())));
  });

  it.each(sampleOf([3, 1, 2, 4, 5, 6, 7, 8, 9, 10, 11, 12], 3))(
    'sends a snapshot that is converted, even with a crash after write %i',
    (writes) => {
      const cluster = withStraggler(writes, ['s1', 's2']);
      const server = cluster.fleet.node('s3');
      const isCopying = (store: StoreName): boolean =>
        store !== 'log' && server.node.disk.portFor(onlooker).has('snapshot');
      afterWrites(server, isCopying, writes, 0, () => crash(server, writes % 2 === 0));
      cluster.runFor(15_000);
      const recording = recordingOf(writes);
      expect(tablesOf(storeOf(server))).toEqual(expectedTables(recording.stores[2], recording));
    },
  );
});

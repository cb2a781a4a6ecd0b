import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { Prng } from '../../bench/support/prng.ts';
import { needs } from '../support/processes/programs.ts';
import { runSeed } from '../support/seed.ts';
import { cut, freeze, kill } from './support/fleet/faults.ts';
import { Fleet } from './support/fleet/fleet.ts';
import { createTicks, endTicks, ticksBetween } from './support/fleet/jobs.ts';
import { type DueTime, judge } from './support/fleet/judge.ts';
import { silenceBy } from './support/fleet/silence.ts';
import { storm } from './support/fleet/storm.ts';

/** Set by `npm run campaign faults`. */
const given = process.env;
const plan = given.FAULTS_PLAN ?? 'short';
const seed = runSeed;
const minutes = Number(given.FAULTS_MINUTES ?? '2');
const times = Number(given.FAULTS_TIMES ?? '5');
const perSecond = Number(given.FAULTS_PER_SECOND ?? '5');
const servers = Number(given.FAULTS_SERVERS ?? '3');
const agents = Number(given.FAULTS_AGENTS ?? '1');
/** Longer election timeouts by default, because other tests run at the same time. */
const flags = [`--raft-multiplier=${given.FAULTS_MULTIPLIER ?? '5'}`];

const dataArchive = path.resolve(import.meta.dirname, '../fixtures/format-1/data.tar.gz');
const secondMs = 1_000;
const diskBytes = 64 << 20;
/** If a timer in this process was delayed by more than this, the machine was too busy, and the round doesn't count. */
const machineLateMs = 100;
const patienceMs = 900_000;

describe('a cluster on a private network', needs('ip'), () => {
  let fleet: Fleet | null = null;
  afterEach(async () => {
    await fleet?.dispose();
    fleet = null;
  }, 60_000);

  const started = (made: Fleet | string, skip: (why: string) => never): Fleet => {
    if (typeof made === 'string') return skip(made);
    fleet = made;
    return made;
  };

  const leaderTimeout = times * 400_000 + patienceMs;
  it.runIf(plan === 'leader')(
    'starts each job once per due time while its leader is frozen or cut off',
    { timeout: leaderTimeout },
    async ({ skip }) => {
      const on = started(await Fleet.start({ servers, agents, flags }), skip);
      const strikes = { 'frozen for 45 s': freeze(45 * secondMs), 'cut off for 20 s': cut(20 * secondMs, 'both') };
      const due: DueTime[] = [];
      for (const [name, strike] of Object.entries(strikes)) {
        const silences: number[] = [];
        for (let round = 0; silences.length < times && round < 2 * times; round += 1) {
          const leader = await on.leader();
          const job = `${name.slice(0, 3)}${round}`;
          const { silentMs, timerLateMs, dueTimes } = await silenceBy(on, job, () =>
            strike(on, leader, new Prng(seed)),
          );
          console.log(`${name}: ${silentMs} ms without a start; a timer in the test was up to ${timerLateMs} ms late`);
          due.push(...dueTimes);
          if (timerLateMs <= machineLateMs) silences.push(silentMs);
        }
        const sorted = silences.sort((a, b) => a - b);
        console.log(
          `${name}, ${sorted.length} times: median ${sorted[sorted.length >> 1]} ms, maximum ${sorted.at(-1)} ms`,
        );
      }
      expect((await judge(await on.leader(), on.observer, due, on.hits)).slice(0, 50)).toEqual([]);
      await on.expectEqual();
    },
  );

  /**
   * Called when all faults are over. Checks that the cluster has recovered, and that each due time was started exactly
   * once.
   */
  const expectAllStarted = async (on: Fleet, ticks: readonly string[], fromMs: number): Promise<void> => {
    await on.expectHealed();
    const due = ticksBetween(ticks, fromMs, Date.now() - secondMs);
    const leader = await on.leader();
    await endTicks(leader, ticks);
    const wrong = await judge(leader, on.observer, due, on.hits);
    console.log(`${due.length} due times, ${on.hits.length} faults, ${wrong.length} findings`);
    expect(wrong.slice(0, 50)).toEqual([]);
    await on.expectEqual();
  };

  const stormTimeout = minutes * 60_000 + patienceMs;
  it.runIf(plan === 'storm')(
    'starts each job once per due time in a chaos test',
    { timeout: stormTimeout },
    async ({ skip }) => {
      const on = started(await Fleet.start({ servers, agents, flags, diskBytes }), skip);
      const ticks = await createTicks(await on.leader(), on.observer, perSecond);
      const fromMs = Date.now() + 2 * secondMs;
      await storm(on, { seed, forMs: minutes * 60_000, told: (line) => console.log(line) });
      await expectAllStarted(on, ticks, fromMs);
    },
  );

  it.runIf(plan === 'upgrade')(
    'starts each job once per due time while a single node of the first release grows to three servers',
    {
      timeout: patienceMs,
    },
    async ({ skip }) => {
      const on = started(await Fleet.prepare(['n0', 's2', 's3']), skip);
      const first = await on.add({ name: 'n0', dataArchive });
      const ticks = await createTicks(first, on.observer, perSecond);
      const fromMs = Date.now() + 2 * secondMs;
      for (const name of ['s2', 's3']) {
        await on.add({ name, flags: ['--bootstrap-expect=3', `--retry-join=${first.gossipAddress}`, ...flags] });
      }
      await on.expectVoters();
      for (const node of on.nodes) {
        await on.hit(node, () => node.restart());
        await on.expectHealed();
      }
      await expectAllStarted(on, ticks, fromMs);
    },
  );

  it.runIf(plan === 'short')(
    'starts each job once per due time, even if leaders are cut off, frozen and killed',
    {
      timeout: patienceMs,
    },
    async ({ skip }) => {
      const on = started(await Fleet.start({ servers, agents, flags }), skip);
      const ticks = await createTicks(await on.leader(), on.observer, perSecond);
      const fromMs = Date.now() + 2 * secondMs;
      for (const strike of [cut(5 * secondMs, 'both'), freeze(5 * secondMs), kill]) {
        const leader = await on.leader();
        await on.hit(leader, () => strike(on, leader, new Prng(seed)));
        await on.expectHealed();
      }
      await expectAllStarted(on, ticks, fromMs);
    },
  );
});

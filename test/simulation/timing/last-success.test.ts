import { describe, expect, it } from 'vitest';
import { sampleOf } from '../../support/sample.ts';
import { runSeed } from '../../support/seed.ts';
import type { Cluster } from '../actions/harness/cluster.ts';
import { MINUTE_MS, msOfTime, timeText } from '../actions/harness/starts.ts';
import { Dice } from '../twins/dice.ts';
import { at, scene, slow } from './scene.ts';

const env = { SINCE: `\${run.last_success}`, UNTIL: `\${run.scheduled_at}` };
const job = { schedule: '*/2 * * * *', env, params: [{ name: 'customer', default: 'all' }] };

/** The periods that the job has exported for all customers, in the order of its runs. */
const periodsOf = ({ starts }: Cluster) =>
  starts
    .filter(({ end, params, command }) => end === 'success' && params.customer === 'all' && command === 'true')
    .map(({ variables: { SINCE = '', UNTIL = '' } }) => ({ since: SINCE, until: UNTIL }));

/** A run that has ended on its node, and whose result was lost with the server, can only be done again. */
const isQuiet = (cluster: Cluster): boolean =>
  cluster.starts.every(({ endMs }) => endMs < cluster.nowMs - 2_000) && cluster.nowMs % (2 * MINUTE_MS) < 100_000;

const acts: Readonly<Record<string, (cluster: Cluster) => Promise<unknown>>> = {
  run: (cluster) => cluster.cli('run work --detach --yes'),
  queue: (cluster) => cluster.cli('run work --queue --detach --yes'),
  customer: (cluster) => cluster.cli('run work --detach --yes --param customer=acme'),
  trial: (cluster) => cluster.cli('run work --detach --yes --command echo'),
  pause: (cluster) => cluster.cli('pause work --until 5m'),
  skip: (cluster) => cluster.cli('jobs skip work'),
  stop: (cluster) => cluster.cli('stop work --all'),
  rerun: (cluster) => cluster.cli('rerun --not-done --run'),
  async newLeader(cluster) {
    await cluster.runUntil(() => isQuiet(cluster));
    cluster.crashHost('s1');
    await cluster.runFor(50_000);
    cluster.startHost('s1');
    await cluster.runFor(10_000);
  },
  async restore(cluster) {
    await cluster.runUntil(() => isQuiet(cluster));
    await cluster.restoreIntoNewCluster(await cluster.backup(), 30_000);
  },
};

describe('a job that works on the period since its last success', () => {
  it.each(sampleOf([1, 2, 3, 4, 5, 6, 7, runSeed], 2))('has no gap and no overlap, seed %i', slow, async (seed) => {
    const dice = new Dice(seed);
    const { cluster, save } = await scene();
    await save({ ...job, retries: 1, retry: { interval: '20s' }, retention: { count: 2 } });
    cluster.script = () => ({ fails: dice.between(1, 3) === 1, runMs: dice.pick([300, 5_000, 40_000]) });
    for (let round = 0; round < 24; round += 1) {
      await cluster.runFor(dice.pick([0, 1_000, 30_000, 120_000]));
      await dice.pick(Object.values(acts))(cluster);
    }
    cluster.script = () => ({});
    await cluster.runFor(12 * MINUTE_MS);
    const periods = periodsOf(cluster);
    const story = cluster.transcript.join('\n');
    expect(
      periods.map(({ since }) => since),
      story,
    ).toEqual(['', ...periods.slice(0, -1).map(({ until }) => until)]);
    expect(
      periods.filter(({ since, until }) => until < since),
      story,
    ).toEqual([]);
    expect(cluster.nowMs - msOfTime(periods.at(-1)?.until ?? ''), story).toBeLessThan(3 * MINUTE_MS);
  });

  it('gets the success before its own time in a backfill, in any format', slow, async () => {
    const { cluster, save } = await scene();
    await save({ ...job, timezone: 'Europe/Berlin', env: { ...env, LOCAL: `\${run.last_success:%H:%M%z}` } });
    cluster.script = ({ scheduledMs, cause }) => ({ fails: scheduledMs === at('00:04') && cause === 'schedule' });
    await cluster.runTo(at('00:07'));
    await cluster.must(`jobs backfill work --all --from ${timeText(at('00:04'))} --to ${timeText(at('00:04'))} --run`);
    await cluster.runTo(at('00:09'));
    expect(cluster.starts.map(({ variables }) => variables.LOCAL)).toEqual([
      '',
      '01:02+0100',
      '01:02+0100',
      '01:02+0100',
      '01:06+0100',
    ]);
  });

  it('queues its runs and only needs the latest, and must not overlap', slow, async () => {
    const { cluster, save } = await scene();
    await save(job);
    expect(await cluster.ask('GET', '/v1/jobs/work')).toMatchObject({ concurrency: 'queue', latest_only: true });
    expect((await save(job)).text).toContain('1 unchanged');
    const { exitCode, text } = await cluster.cli(
      'apply - --yes',
      JSON.stringify({ name: 'b', command: 'x', ...job, concurrency: 'allow' }),
    );
    expect([exitCode === 0, text]).toEqual([false, expect.stringContaining('set concurrency: queue')]);
  });
});

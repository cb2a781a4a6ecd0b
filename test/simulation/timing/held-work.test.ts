import { describe, expect, it } from 'vitest';
import { onlyInFull } from '../../support/sample.ts';
import type { Cluster } from '../actions/harness/cluster.ts';
import { datedEnv, timeText } from '../actions/harness/starts.ts';
import { at, minuteOf, scene, slow } from './scene.ts';

const full = { ...slow, ...onlyInFull };
const hours = '22:00-05:00';

const overlapping = ({ starts }: Cluster, sinceMs = 0) =>
  starts
    .filter(({ startMs }) => startMs >= sinceMs)
    .filter(({ startMs }, at, all) => startMs < (all[at - 1]?.endMs ?? 0));

describe('held work takes its turn', () => {
  it('in the order of its cycles, and new ones join the line', slow, async () => {
    const { cluster, jumpTo } = await scene();
    const load = { name: 'load', after: 'poll', command: 'x', env: datedEnv, hours, latest_only: false };
    await cluster.apply([{ name: 'poll', schedule: '0 18-22 * * *', command: 'x' }, load]);
    cluster.script = ({ job }) => ({ runMs: job === 'load' ? 10_000 : 0 });
    for (const hour of [18, 19, 20, 21, 22]) await jumpTo(at(`${hour}:01:30`));
    const loads = cluster.starts.filter(({ job }) => job === 'load');
    expect(loads.map(({ variables }) => variables.DATE?.slice(11, 13))).toEqual(['18', '19', '20', '21', '22']);
    expect(loads.filter(({ startMs }, at) => startMs < (loads[at - 1]?.endMs ?? 0))).toEqual([]);
  });

  it('GET /v1/queues says that a planned run waits for the allowed hours of its job', slow, async () => {
    const { cluster, save, jumpTo } = await scene();
    await jumpTo(at('12:00'));
    await save({ hours });
    await cluster.ask('PUT', '/v1/jobs/work/planned-runs/ann?create', { at: '10s' });
    await cluster.runFor(120_000);
    expect(JSON.stringify(await cluster.ask('GET', '/v1/queues'))).toContain('"waits_for":"hours"');
  });

  it('a backfill of four days outside the allowed hours has one active step', slow, async () => {
    const { cluster, save, jumpTo } = await scene();
    await jumpTo(at('12:00', 4));
    await save({ schedule: '0 23 * * *', hours });
    await cluster.must(`jobs backfill work --all --from ${timeText(at('22:00'))} --run`);
    await cluster.runFor(2_000);
    expect(await cluster.ask('GET', '/v1/reruns?kind=all')).toMatchObject([{ total: 4, running: 1 }]);
  });

  it.each([
    [1, 0],
    [2, 3],
  ])('in its rerun, with --at-once %i', slow, async (atOnce, overlaps) => {
    const { cluster, jumpTo, notDone } = await scene();
    await cluster.apply([...'abcdef'].map((name) => ({ name, schedule: '1 0 * * *', command: 'x', hours })));
    cluster.script = ({ cause }) => ({ fails: cause === 'schedule', runMs: 10_000 });
    await cluster.runTo(at('00:02'));
    await jumpTo(at('12:00'));
    await cluster.must(`rerun --not-done --run --at-once ${atOnce}`);
    await cluster.runFor(5_000);
    await jumpTo(at('22:01:30'));
    const repeated = cluster.starts.slice(6);
    const most = Math.max(
      ...repeated.map(
        (one) => repeated.filter((other) => other.startMs <= one.startMs && one.startMs < other.endMs).length,
      ),
    );
    expect([repeated.length, most, await notDone()]).toEqual([6, atOnce, []]);
    expect(overlapping(cluster, at('22:00')).length).toBeGreaterThanOrEqual(overlaps);
  });
});

describe('a pause that begins after the request', () => {
  it('holds a rerun, a backfill, a queued run and the step after a manual run, and says so', slow, async () => {
    const { cluster, jumpTo, notDone, waiting } = await scene();
    const nightly = { schedule: '1 0 1 1 *', command: 'x', hours };
    await cluster.apply([
      { name: 'a', ...nightly },
      { name: 'b', ...nightly },
      { name: 'c', schedule: '@manually', command: 'x', hours },
      { name: 'parent', schedule: '@manually', command: 'x' },
      { name: 'd', after: 'parent', command: 'x', hours },
    ]);
    cluster.script = ({ job, cause }) => ({ fails: job === 'a' && cause === 'schedule' });
    await cluster.runTo(at('00:02'));
    await jumpTo(at('10:00'));
    for (const line of [
      'rerun --not-done --run',
      `jobs backfill b --all --from ${timeText(0)} --run`,
      'run c --queue --detach',
      'run parent',
    ])
      await cluster.must(line);
    await jumpTo(at('17:00'));
    const { text } = await cluster.must('pause --until 23:00');
    await jumpTo(at('22:01'));
    expect(await waiting()).toEqual(expect.arrayContaining(['a pause', 'b pause', 'c pause', 'd pause']));
    expect((await cluster.must('rerun 1')).text).toMatch(/ a +waiting for the end of a pause/);
    await jumpTo(at('23:01'));
    const starts = cluster.starts.slice(3).map(({ job, startMs }) => `${job} ${minuteOf(startMs)}`);
    expect([starts.sort(), await notDone()]).toEqual([['a 23:00', 'b 23:00', 'c 23:00', 'd 23:00'], []]);
    expect(text).toContain('It also holds 4 requested runs');
  });

  it('holds the rest of a backfill, unlike one that began before it', slow, async () => {
    const { cluster, save, starts } = await scene();
    await save({ schedule: '1,2,3 0 * * *' });
    await cluster.runTo(at('00:04'));
    await cluster.must('pause work --until 01:00');
    cluster.script = () => ({ runMs: 30_000 });
    await cluster.must(`jobs backfill work --all --from ${timeText(0)} --run`);
    await cluster.runFor(5_000);
    await cluster.must('pause --until 00:07');
    await cluster.runTo(at('00:09'));
    expect(starts().slice(3)).toEqual(['00:04 for 00:01', '00:07 for 00:02', '00:07 for 00:03']);
  });

  it('holds a manual run that waits for its pool', slow, async () => {
    const { cluster, starts } = await scene();
    await cluster.ask('PUT', '/v1/pools/one', { size: 1 });
    await cluster.apply(['other', 'work'].map((name) => ({ name, schedule: '@manually', command: 'x', pool: 'one' })));
    cluster.script = () => ({ runMs: 30_000 });
    for (const name of ['other', 'work']) await cluster.must(`run ${name} --detach`);
    await cluster.runFor(5_000);
    expect((await cluster.must('pause work --until 00:03')).text).toContain('It also holds 1 requested run');
    await cluster.runTo(at('00:05'));
    expect(starts()).toEqual(['00:03 for 00:00']);
  });

  it('releases its work although the job is due at its very end', slow, async () => {
    const { cluster, save, starts } = await scene();
    await save({ schedule: '3 0 * * *', concurrency: 'queue' });
    cluster.script = () => ({ runMs: 20_000 });
    for (let count = 0; count < 2; count += 1) await cluster.must('run work --detach');
    await cluster.runFor(5_000);
    await cluster.must('pause work --until 00:03');
    await cluster.runTo(at('00:06'));
    expect(starts().toSorted()).toEqual(['00:00 for 00:00', '00:03 for 00:00', '00:03 for 00:03']);
  });
});

describe('while a run waits for its hours', () => {
  const job = { schedule: '0 9 * * *', hours };
  async function held(fields: object = {}) {
    const played = await scene();
    await played.save({ ...job, ...fields });
    await played.jumpTo(at('09:01'));
    return played;
  }

  it('its job expires, so it is not done', slow, async () => {
    const { jumpTo, starts, notDone, alerts } = await held({ expires_at: timeText(at('20:00')) });
    await jumpTo(at('22:03'));
    expect([starts(), await notDone(), alerts().length]).toEqual([[], ['work missed'], 1]);
  });

  it('its day becomes a holiday, so it waits for the next opening', slow, async () => {
    const { cluster, save, jumpTo, starts } = await scene();
    await cluster.ask('PUT', '/v1/calendars/closed', { days: { '2026-12-24': '' } });
    await save({ schedule: '0 9 1 1 *', hours, calendars: { except: ['closed'] } });
    await jumpTo(at('09:01'));
    await cluster.ask('PUT', '/v1/calendars/closed', { days: { '2026-01-01': '', '2026-12-24': '' } });
    for (const atMs of [at('22:01'), at('00:01', 1), at('22:01', 1)]) await jumpTo(atMs);
    expect([starts(), cluster.starts.map(({ startMs }) => startMs > at('00:00', 1) + at('12:00'))]).toEqual([
      ['22:00 for 09:00'],
      [true],
    ]);
  });

  it('jobs skip skips this run, and not the next one', slow, async () => {
    const { cluster, jumpTo, notDone } = await held();
    expect((await cluster.must('jobs skip work')).text).toContain('Skipped the run of work');
    for (const atMs of [at('22:01'), at('09:01', 1), at('22:01', 1)]) await jumpTo(atMs);
    expect([cluster.starts.map(({ scheduledMs }) => scheduledMs), await notDone()]).toEqual([[at('09:00', 1)], []]);
  });

  it('its parameter is renamed, so it is not done', slow, async () => {
    const { cluster, save, jumpTo, starts, notDone } = await scene();
    await save({ hours, params: ['n', 'other'] });
    await jumpTo(at('12:00'));
    await cluster.must('run work --queue --detach --param n=ben');
    await cluster.must('run work --queue --detach');
    await save({ hours, params: [{ name: 'name', default: 'all' }] });
    await jumpTo(at('22:01'));
    expect([starts().length, cluster.starts[0]?.params, await notDone()]).toEqual([
      1,
      { name: 'all' },
      ['work missed'],
    ]);
  });

  it.each(['undo', 'restore'])('its job returns by %s, so it starts', full, async (how) => {
    const { cluster, jumpTo, starts, notDone } = await held();
    if (how === 'restore') await cluster.restoreIntoNewCluster(await cluster.backup());
    else for (const line of ['jobs delete work', 'jobs undo work']) await cluster.must(line);
    expect(await notDone()).toEqual([]);
    await jumpTo(at('22:01'));
    expect([starts(), await notDone()]).toEqual([['22:00 for 09:00'], []]);
  });

  it('a restore after its opening lists it, because it may have run', full, async () => {
    const { cluster, starts, notDone } = await held();
    await cluster.restoreIntoNewCluster(await cluster.backup(), at('13:30'));
    await cluster.runFor(70_000);
    expect([starts(), await notDone()]).toEqual([[], ['work lost']]);
  });
});

it('the part of a queued run waits for its node', full, async () => {
  const { cluster, save, jumpTo, notDone } = await scene(2);
  await save({ tags: { node: ['o1', 'o2'] } });
  cluster.stopHost('o2');
  await cluster.runTo(at('00:02'));
  await cluster.must('run work --queue --detach');
  await cluster.runTo(at('00:03'));
  await jumpTo(at('09:00'));
  cluster.startHost('o2');
  await cluster.runTo(at('09:02'));
  const starts = cluster.starts.map(({ node, startMs }) => `${node} ${minuteOf(startMs)}`);
  expect([starts, await notDone()]).toEqual([['o1 00:02', 'o2 09:00'], []]);
});

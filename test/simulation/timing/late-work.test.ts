import { describe, expect, it } from 'vitest';
import { onlyInFull } from '../../support/sample.ts';
import { DAY_MS, MINUTE_MS, timeText } from '../actions/harness/starts.ts';
import { at, minuteOf, scene, slow } from './scene.ts';

const full = { ...slow, ...onlyInFull };

describe('runs that would have been apart stay apart', () => {
  it.each([
    [{}, ['00:17 for 00:05', '00:18 for 00:10', '00:19 for 00:15']],
    [{ concurrency: 'forbid' }, ['00:17 for 00:15']],
    [{ concurrency: 'replace' }, ['00:17 for 00:15']],
    [{ latest_only: true }, ['00:17 for 00:15']],
    [{ concurrency: 'forbid', latest_only: false }, ['00:17 for 00:05', '00:18 for 00:10', '00:19 for 00:15']],
  ])('after an outage, with %j', slow, async (fields, expected) => {
    const { cluster, save, starts } = await scene();
    cluster.script = () => ({ runMs: MINUTE_MS });
    await save({ schedule: '5,10,15 * * * *', catchup: { policy: 'all', window: '1h' }, ...fields });
    cluster.crashHost('s1');
    cluster.skipTo(at('00:17'));
    cluster.startHost('s1');
    await cluster.runTo(at('00:22'));
    expect(starts()).toEqual(expected);
  });

  it('a host that returns gets its runs one after another, and the others stay punctual', full, async () => {
    const { cluster, save } = await scene(2);
    cluster.script = () => ({ runMs: 30_000 });
    const catchup = { policy: 'all', window: '1h' };
    await save({ schedule: '2,4,6 * * * *', tags: { kind: 'agent' }, per_node: true, latest_only: false, catchup });
    await cluster.runTo(at('00:01'));
    cluster.crashHost('o2');
    await cluster.runTo(at('00:08'));
    cluster.startHost('o2');
    await cluster.runTo(at('00:12'));
    const late = cluster.starts.filter(({ node }) => node === 'o2');
    expect(late.map(({ scheduledMs }) => minuteOf(scheduledMs))).toEqual(['00:02', '00:04', '00:06']);
    expect(late.filter(({ startMs }, index) => startMs < (late[index - 1]?.endMs ?? 0))).toEqual([]);
  });

  it.each(['a pause', 'hours'])('instances with H that %s held back are spread over an hour', full, async (hold) => {
    const { cluster, save, jumpTo, alerts } = await scene(8);
    const timing = { schedule: 'H H(2-5) * * *', ...(hold === 'hours' && { hours: '06:00-12:00' }) };
    await save({ ...timing, tags: { kind: 'agent' }, per_node: true });
    if (hold === 'a pause') await cluster.must('pause work --until 06:00 --on-resume run-once');
    for (let minute = 120; minute <= 7 * 60 + 2; minute += 1) {
      cluster.skipTo(minute * MINUTE_MS - 1_000);
      await jumpTo(minute * MINUTE_MS + 2_000);
    }
    const { starts } = cluster;
    expect(starts.map(({ scheduledMs }) => scheduledMs)).toEqual(
      starts.map(({ scheduledMs }) => scheduledMs).sort((a, b) => a - b),
    );
    expect([starts.length, ...[starts[0], starts.at(-1)].map((start) => minuteOf(start?.startMs ?? 0))]).toEqual([
      8,
      '06:00',
      '07:00',
    ]);
    expect(alerts()).toEqual([]);
  });
});

describe('a queued run', () => {
  it.each(['forbid', 'queue', 'replace'])('waits for the run before it, with %s', full, async (concurrency) => {
    const { cluster, save, starts, waiting } = await scene();
    cluster.script = () => ({ runMs: MINUTE_MS });
    await save({ concurrency });
    await cluster.must('run work --detach');
    await cluster.ask('POST', '/v1/jobs/work/run', { queue: true });
    await cluster.runFor(2_000);
    expect(await waiting()).toEqual(['work queue']);
    await cluster.runTo(at('00:03'));
    expect([starts(), cluster.starts.map(({ end }) => end)]).toEqual([
      ['00:00 for 00:00', '00:01 for 00:00'],
      ['success', 'success'],
    ]);
  });

  it('of a per_node job runs once on each host, although two are off until tomorrow', slow, async () => {
    const { cluster, save, jumpTo, notDone } = await scene(3);
    await save({ tags: { kind: 'agent' }, per_node: true });
    await cluster.runTo(at('00:01'));
    for (const host of ['o2', 'o3']) cluster.stopHost(host);
    await cluster.runTo(at('00:03'));
    await cluster.ask('POST', '/v1/jobs/work/run', { queue: true });
    await cluster.runTo(at('00:04'));
    await jumpTo(at('09:00', 1));
    for (const host of ['o2', 'o3']) cluster.startHost(host);
    await cluster.runTo(at('09:02', 1));
    expect(cluster.starts.map(({ node, startMs }) => `${node} ${minuteOf(startMs)}`).sort()).toEqual([
      'o1 00:03',
      'o2 09:00',
      'o3 09:00',
    ]);
    expect(await notDone()).toEqual([]);
  });

  it('blocks no scheduled run while it waits for its node, and is not done after seven days', full, async () => {
    const { cluster, save, jumpTo, starts, notDone } = await scene(2);
    await save({ schedule: `@at ${timeText(at('00:05'))}`, tags: { node: 'o1' }, concurrency: 'forbid' });
    cluster.stopHost('o2');
    await cluster.runTo(at('00:02'));
    await cluster.ask('POST', '/v1/jobs/work/run', { queue: true, node: 'o2' });
    await cluster.runTo(at('00:06'));
    await jumpTo(7 * DAY_MS);
    expect([starts(), await notDone()]).toEqual([['00:05 for 00:05'], []]);
    await cluster.runTo(7 * DAY_MS + at('00:08'));
    expect(await notDone()).toEqual(['work missed']);
  });
});

it("why doesn't answer for a time at which the job was deleted with the next run in that minute", full, async () => {
  const { cluster, save } = await scene();
  await save({ schedule: '*/20 * * * * *' });
  await cluster.runTo(at('00:00:50'));
  await cluster.must('jobs delete work');
  await cluster.runTo(at('00:01:10'));
  await cluster.must('jobs undo work');
  await cluster.runTo(at('00:02'));
  expect((await cluster.must('why work 00:01:00')).text).toMatch(/^work, 2026-01-01T00:01:00Z\n(?!Succeeded)/);
});

describe('the agenda', () => {
  it('announces a held planned run for the end of its pause', full, async () => {
    const { cluster, save, announced } = await scene();
    await save({});
    await cluster.ask('PUT', '/v1/jobs/work/planned-runs/ann?create', { at: timeText(at('01:00')) });
    await cluster.must('pause work --until 03:00 --hold-planned');
    expect(await announced(at('06:00'))).toEqual(['03:00']);
  });

  it('leaves out a child after its expires_at', full, async () => {
    const { cluster, announced } = await scene();
    await cluster.apply([
      { name: 'work', schedule: '0 1,3 * * *', command: 'true' },
      { name: 'child', after: { jobs: ['work'] }, command: 'true', expires_at: timeText(at('02:00')) },
    ]);
    expect(await announced(at('06:00'))).toEqual(['01:00', '01:00', '03:00']);
  });
});

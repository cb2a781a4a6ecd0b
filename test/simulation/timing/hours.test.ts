import { describe, expect, it } from 'vitest';
import { onlyInFull } from '../../support/sample.ts';
import { MINUTE_MS, timeText } from '../actions/harness/starts.ts';
import { at, minuteOf, scene, slow } from './scene.ts';

const hours = '22:00-05:00';
const full = { ...slow, ...onlyInFull };

describe('due times', () => {
  it('one that is outside the hours waits for them, and is neither late nor a problem', slow, async () => {
    const { cluster, save, jumpTo, starts, alerts, waiting, announced } = await scene();
    await save({ schedule: '0 9 * * *', hours, notify: { on: ['late', 'missed', 'failure'], overdue_after: '12h' } });
    expect(await announced(at('23:00'))).toEqual(['22:00']);
    expect((await cluster.must('why work 2026-01-01T09:00')).text).toContain('start at 22:00');
    expect((await cluster.must('why work 2026-01-01T22:00')).text).toContain('start at 22:00');
    await jumpTo(at('09:00'));
    await cluster.runTo(at('09:20'));
    expect([await waiting(), await announced(at('23:00'))]).toEqual([['work hours 22:00'], ['22:00']]);
    expect((await cluster.must('why work')).text).toContain('waiting for the hours of the job, which open at 22:00');
    expect((await cluster.cli('status')).exitCode).toBe(0);
    await jumpTo(at('22:00'));
    await cluster.runTo(at('22:10'));
    expect([starts(), alerts()]).toEqual([['22:00 for 09:00'], []]);
    expect((await cluster.must('why work 09:00')).text).toContain('Succeeded on s1 after 300 ms.');
  });

  it('a frequent job has 28 runs a night, and no records or alerts by day', full, async () => {
    const { cluster, save, jumpTo, starts, alerts, notDone } = await scene();
    await jumpTo(at('04:50'));
    await save({ schedule: '*/15 * * * *', hours });
    for (let quarter = 20; quarter <= 4 * 30; quarter += 1) await jumpTo(quarter * 15 * MINUTE_MS + 2_000);
    expect([starts().length, starts()[0], starts().at(-1)]).toEqual([28, '22:00 for 22:00', '04:45 for 04:45']);
    const { length: runs } = await cluster.ask<unknown[]>('GET', '/v1/launches?job=work');
    expect([runs, await notDone(), alerts()]).toEqual([0, [], []]);
  });

  it('a run that falls into a maintenance starts after it', full, async () => {
    const { save, jumpTo, starts } = await scene();
    await jumpTo(at('12:00', 30));
    await save({ schedule: '0 3 1 * *', hours: 'except SUN 02:00-04:00' });
    await jumpTo(at('03:01', 31));
    await jumpTo(at('04:01', 31));
    expect(starts()).toEqual(['04:00 for 03:00']);
  });

  it('a weekend leads to one run on Monday', full, async () => {
    const { save, jumpTo, starts, notDone } = await scene();
    await jumpTo(at('12:00', 1));
    await save({ schedule: '0 9 * * *', hours: 'MON-FRI 08:00-18:00' });
    for (const time of [at('09:01', 2), at('09:01', 3), at('08:01', 4), at('09:01', 4)]) await jumpTo(time);
    expect([starts(), await notDone()]).toEqual([['09:00 for 09:00'], []]);
  });

  it('with latest_only: false, all wait, and start in order', full, async () => {
    const { cluster, save, jumpTo, starts, alerts } = await scene();
    cluster.script = () => ({ runMs: MINUTE_MS });
    await save({ schedule: '0 9,10,11 * * *', hours, latest_only: false });
    for (const time of ['09:01', '10:01', '11:01', '22:00']) await jumpTo(at(time));
    await cluster.runTo(at('22:05'));
    expect([starts(), alerts()]).toEqual([['22:00 for 09:00', '22:01 for 10:00', '22:02 for 11:00'], []]);
  });

  it('a run is missed if the server only returns after its hours', full, async () => {
    const { cluster, save, jumpTo, starts, notDone } = await scene();
    await save({ schedule: '30 4 * * *', hours });
    await jumpTo(at('04:20'));
    cluster.crashHost('s1');
    cluster.skipTo(at('05:10'));
    cluster.startHost('s1');
    await cluster.runTo(at('05:13'));
    expect([starts(), await notDone()]).toEqual([[], ['work missed']]);
    expect((await cluster.must('why work 04:30')).text).toContain('its hours ended before it could start');
  });

  it('new hours apply at once', full, async () => {
    const { cluster, save, jumpTo, starts, waiting, alerts } = await scene();
    await save({ schedule: '0 9 * * *', hours });
    await jumpTo(at('09:01'));
    await save({ schedule: '0 9 * * *', hours: '20:00-05:00' });
    await cluster.runFor(2_000);
    expect(await waiting()).toEqual(['work hours 20:00']);
    await jumpTo(at('12:00'));
    await save({ schedule: '0 9 * * *' });
    await cluster.runFor(MINUTE_MS);
    expect([starts(), alerts()]).toEqual([['12:00 for 09:00'], []]);
  });

  it('a run that waits keeps its date if its job is moved, and is not repeated', full, async () => {
    const { cluster, save, jumpTo, starts } = await scene();
    await save({ schedule: '0 9 * * *', hours });
    await jumpTo(at('09:01'));
    await cluster.must('jobs move work --by 2h --yes');
    for (const time of ['11:01', '22:01']) await jumpTo(at(time));
    expect(starts()).toEqual(['22:00 for 09:00']);
  });

  it('the run after a pause waits for the hours', full, async () => {
    const { cluster, save, jumpTo, starts, announced } = await scene();
    await save({ schedule: '0 3 * * *', hours });
    await cluster.must('pause work --until 12:00 --on-resume run-once');
    expect(await announced(at('23:00'))).toEqual(['22:00']);
    for (const time of ['03:01', '12:01', '22:01']) await jumpTo(at(time));
    expect(starts()).toEqual(['22:00 for 03:00']);
  });
});

describe('the end of an opening', () => {
  it('a retry that would be too late is given up at once, and people are told why', slow, async () => {
    const { cluster, save, jumpTo, starts, alerts, notDone } = await scene();
    cluster.script = () => ({ fails: true });
    await save({ schedule: '50 4 * * *', hours, retries: 1, retry: { interval: '20m' } });
    await jumpTo(at('04:50'));
    await cluster.runTo(at('04:52'));
    expect([starts(), await notDone()]).toEqual([['04:50 for 04:50'], ['work failed']]);
    expect(alerts()).toEqual([expect.stringContaining('not retried: its hours end at 05:00')]);
  });

  it('a rollout goes on in the next night, after --failed-nodes at noon', full, async () => {
    const { cluster, save, jumpTo, alerts, notDone, waiting } = await scene(5);
    cluster.script = () => ({ runMs: 70_000 });
    await save({ schedule: '57 4 * * *', hours, tags: { kind: 'agent' }, rollout: { at_once: 1 } });
    await jumpTo(at('04:57'));
    await cluster.runTo(at('05:04'));
    expect(cluster.starts.map(({ end }) => end)).toEqual(['success', 'success', 'success']);
    expect([await notDone(), alerts()]).toEqual([
      ['work partially_failed'],
      [expect.stringContaining('its hours have ended')],
    ]);
    expect((await cluster.must('why work')).text).toContain('Succeeded on only some nodes');
    await jumpTo(at('12:00'));
    await cluster.must('rerun work --failed-nodes --run');
    await cluster.runFor(5_000);
    expect(new Set(await waiting())).toEqual(new Set(['work hours 22:00']));
    await jumpTo(at('22:00'));
    await cluster.runTo(at('22:04'));
    expect(cluster.starts.slice(3).map(({ startMs }) => minuteOf(startMs))).toEqual(['22:00', '22:01']);
    expect([new Set(cluster.starts.map(({ node }) => node)).size, await notDone()]).toEqual([5, []]);
  });

  it('with end_of_hours, the node stops an attempt by itself, even if it is cut off', full, async () => {
    const { cluster, save, jumpTo } = await scene();
    await save({ schedule: '55 4 * * *', hours, run_timeout: 'end_of_hours' });
    await jumpTo(at('04:56'));
    await cluster.ask('POST', '/v1/jobs/work/run', { anyway: true });
    await cluster.runFor(2_000);
    expect(cluster.starts.map(({ timeout }) => timeout)).toEqual(['300s', '']);
  });

  it.each(['continues', 'is stopped'])('a backfill waits for the next opening, and %s', full, async (sequel) => {
    const { cluster, save, jumpTo, starts, alerts } = await scene();
    await jumpTo(at('04:57'));
    cluster.script = () => ({ runMs: 70_000 });
    await save({ schedule: '0 0 * * *', hours });
    await cluster.must('jobs backfill work --from 2025-12-20 --to 2025-12-25 --at-once 1 --run');
    await cluster.runTo(at('05:04'));
    expect(starts()).toHaveLength(3);
    await jumpTo(at('12:00'));
    if (sequel === 'is stopped') await cluster.must('stop work --all --waiting');
    await jumpTo(at('22:00'));
    await cluster.runTo(at('22:06'));
    const later = starts().slice(3);
    expect(later.map((start) => start.slice(0, 5))).toEqual(sequel === 'continues' ? ['22:00', '22:01', '22:02'] : []);
    expect(alerts()).toEqual([]);
  });
});

describe('other work', () => {
  it('a manual run is refused, unless it is queued or runs anyway', slow, async () => {
    const { cluster, save, jumpTo, starts, waiting } = await scene();
    await jumpTo(at('12:00'));
    await save({ hours });
    expect((await cluster.request('POST', '/v1/jobs/work/run')).status).toBe(409);
    expect((await cluster.cli('run work')).text).toMatch(/which open at 22:00.*--queue/);
    await cluster.ask('POST', '/v1/jobs/work/run', { queue: true });
    await cluster.runFor(2_000);
    await cluster.ask('POST', '/v1/jobs/work/run', { anyway: true });
    await cluster.runFor(2_000);
    expect(await waiting()).toEqual(['work hours 22:00']);
    const { entries } = await cluster.ask<{ entries: { state: string }[] }>(
      'GET',
      `/v1/agenda?from=${timeText(at('12:00'))}&to=${timeText(at('23:00'))}`,
    );
    expect(entries.map(({ state }) => state)).toEqual(['succeeded', 'upcoming']);
    expect((await cluster.must('status work')).text).toMatch(/Waiting since .*hours.*until 2026-01-01T22:00/);
    await jumpTo(at('22:01'));
    expect(starts()).toEqual(['12:00 for 12:00', '22:00 for 12:00']);
  });

  it('work that waits for its hours blocks no rerun of other work', full, async () => {
    const { cluster, save, jumpTo, starts, notDone } = await scene();
    cluster.script = () => ({ fails: true });
    await save({ schedule: '0 1,2,9 * * *', hours, latest_only: false });
    for (const time of ['01:01', '02:01', '09:01']) await jumpTo(at(time));
    cluster.script = () => ({});
    const rerun = (time: string, anyway: boolean) =>
      cluster.request('POST', '/v1/reruns', { runs: [{ job: 'work', scheduled_at: timeText(at(time)) }], anyway });
    const first = await rerun('01:00', false);
    await cluster.runFor(1_000);
    const second = await rerun('02:00', true);
    expect([first.status, second.status], second.text).toEqual([201, 201]);
    await cluster.runFor(1_000);
    await jumpTo(at('22:01'));
    expect([starts().slice(2), await notDone()]).toEqual([
      ['09:01 for 02:00', '22:00 for 01:00', '22:00 for 09:00'],
      [],
    ]);
  });

  it("the failed nodes of last night can be repeated while tonight's run waits", full, async () => {
    const { cluster, save, jumpTo, notDone } = await scene(2);
    cluster.script = ({ node }) => ({ fails: node === 'o2' });
    await save({ schedule: '0 9 * * *', hours, tags: { kind: 'agent' } });
    for (const time of [at('09:01'), at('22:01'), at('09:01', 1)]) await jumpTo(time);
    cluster.script = () => ({});
    await cluster.must('rerun work --failed-nodes --anyway --run --wait');
    const repair = cluster.starts.slice(2).map(({ node, scheduledMs }) => [node, scheduledMs]);
    expect([repair, await notDone()]).toEqual([[['o2', at('09:00')]], []]);
  });

  it.each([[['work', 'other']], [['other', 'work']]])(
    'due times that are left out block no join of %j',
    full,
    async (jobs) => {
      const { cluster, jumpTo, starts, notDone, alerts } = await scene();
      const daily = { schedule: '0 9 * * *', command: 'true' };
      const join = { name: 'join', after: { jobs }, command: 'true' };
      await cluster.apply([
        { ...daily, name: 'work', hours: 'MON-FRI 08:00-18:00' },
        { ...daily, name: 'other' },
        join,
      ]);
      for (let day = 0; day <= 4; day += 1) for (const time of ['09:01', '23:00']) await jumpTo(at(time, day));
      expect([starts('join').length, await notDone(), alerts()]).toEqual([3, [], []]);
    },
  );

  it.each([
    [{}, ['22:00 for 09:00', '22:00 for 12:00']],
    [{ latest_only: true }, ['22:00 for 12:00']],
  ])('the steps of two cycles wait, with %j', full, async (fields, expected) => {
    const { cluster, jumpTo, starts, notDone, alerts } = await scene();
    const parent = { name: 'parent', schedule: '0 9,12 * * *', command: 'true' };
    await cluster.apply([parent, { name: 'work', after: 'parent', command: 'true', hours, ...fields }]);
    for (const time of ['09:01', '12:01', '22:01']) await jumpTo(at(time));
    expect([starts(), await notDone(), alerts()]).toEqual([expected, [], []]);
  });

  it('anyway covers the retries of a run, but not its later steps', full, async () => {
    const { cluster, jumpTo, starts } = await scene();
    await jumpTo(at('12:00'));
    cluster.script = ({ job, attempt }) => ({ fails: job === 'work' && attempt === 1 });
    await cluster.apply([
      { name: 'work', schedule: '@manually', command: 'true', hours, retries: 1, retry: { interval: '90s' } },
      { name: 'child', after: { jobs: ['work'] }, command: 'true', hours },
    ]);
    await cluster.ask('POST', '/v1/jobs/work/run', { anyway: true });
    await cluster.runTo(at('12:03'));
    await jumpTo(at('22:01'));
    expect([starts(), starts('child')]).toEqual([['12:00 for 12:00', '12:01 for 12:00'], ['22:00 for 12:01']]);
  });

  it('planned runs start once from the opening, also after a restart, without an alert', full, async () => {
    const { cluster, save, jumpTo, alerts, announced } = await scene();
    await save({ hours });
    const runs = Array.from({ length: 300 }, (_, key) => ({ key: `k${key}`, at: timeText(at('12:00')) }));
    await cluster.ask('PUT', '/v1/jobs/work/planned-runs?create', { runs });
    await jumpTo(at('12:00'));
    await cluster.runTo(at('12:20'));
    await cluster.ask('DELETE', '/v1/jobs/work/planned-runs/k7');
    expect(await cluster.ask('GET', '/v1/queues')).toMatchObject({ queues: [{ waits_for: 'hours', runs: 299 }] });
    expect(await announced(at('23:00'))).toEqual(Array.from({ length: 299 }, () => '22:00'));
    cluster.crashHost('s1');
    cluster.startHost('s1');
    await cluster.runFor(MINUTE_MS);
    await jumpTo(at('22:00'));
    await cluster.runTo(at('22:03'));
    expect(new Set(cluster.starts.map(({ startMs }) => minuteOf(startMs)))).toEqual(new Set(['22:00']));
    expect([cluster.starts.length, new Set(cluster.starts.map(({ key }) => key)).size, alerts()]).toEqual([
      299,
      299,
      [],
    ]);
  });

  it('the retry of a planned run waits for the next opening', full, async () => {
    const { cluster, save, jumpTo, starts, alerts } = await scene();
    cluster.script = ({ attempt }) => ({ fails: attempt === 1 });
    await save({ hours, retries: 1, retry: { interval: '20m' } });
    await cluster.ask('PUT', '/v1/jobs/work/planned-runs/ann?create', { at: timeText(at('04:50')) });
    await jumpTo(at('04:50'));
    await cluster.runTo(at('05:30'));
    await jumpTo(at('22:01'));
    expect([starts(), alerts()]).toEqual([['04:50 for 04:50', '22:00 for 04:50'], []]);
  });
});

import { describe, expect, it } from 'vitest';
import { onlyInFull } from '../../support/sample.ts';
import { msOfTime, timeText } from '../actions/harness/starts.ts';
import { URL_SECRET } from '../actions/table/stage.ts';
import { at, scene, slow } from './scene.ts';

const full = { ...slow, ...onlyInFull };
const hours = '22:00-05:00';

describe('commands name the held work that they affect', () => {
  const job = { name: 'work', schedule: '0 9 * * *', command: 'true', hours, params: ['n'] };
  const diff = ['apply', '-', '--yes'];

  it.each([
    [diff, { ...job, schedule: '@manually' }, 'the run that was due at 09:00 is waiting, and still starts'],
    [diff, { ...job, params: ['name'] }, `1 waiting run won't start: there is no parameter "n"`],
    [diff, { ...job, expires_at: timeText(at('20:00')) }, "2 waiting runs won't start, because the job expires"],
    [[...diff, '--prune'], { ...job, name: 'other' }, '--prune deletes work with 2 waiting runs'],
    [['jobs', 'disable', 'work'], {}, "2 waiting runs won't start"],
    [['jobs', 'list'], {}, '22:00'],
  ])('%j with %j', full, async (words, file, expected) => {
    const { cluster, jumpTo } = await scene();
    await cluster.apply(job);
    await jumpTo(at('09:01'));
    await cluster.must('run work --queue --detach --param n=ben');
    await cluster.runFor(1_000);
    expect((await cluster.cli(words, JSON.stringify(file))).text.replace(hours, '')).toContain(expected);
  });
});

it('if the hours end an attempt, an edit of them says so, and so does the alert', slow, async () => {
  const { cluster, save, alerts } = await scene();
  const job = { schedule: '1 0 * * *', run_timeout: 'end_of_hours' };
  await save({ ...job, hours: '00:00-00:02' });
  cluster.script = ({ timeout }) => ({ runMs: Number.parseInt(timeout, 10) * 1_000, timesOut: true });
  await cluster.runTo(at('00:01:30'));
  expect((await save({ ...job, hours: '00:00-00:30' })).text).toContain('is still stopped at 00:02');
  await cluster.runTo(at('00:04'));
  expect(alerts().join()).toContain('its hours ended at 00:02');
});

it('the retry of a reminder is announced for the next opening', slow, async () => {
  const { cluster, save } = await scene();
  await save({ hours: '00:00-00:02', retries: 1, retry: { interval: '10m' } });
  cluster.script = () => ({ fails: true });
  await cluster.ask('PUT', '/v1/jobs/work/planned-runs/ann?create', { at: timeText(at('00:01')) });
  await cluster.runTo(at('00:01:30'));
  const plan = await cluster.ask<{ next_attempt_at: string }>('GET', '/v1/jobs/work/planned-runs/ann');
  expect(msOfTime(plan.next_attempt_at)).toBe(at('00:00', 1));
});

it('reminders of a deleted job can be cancelled by their prefix, and stay cancelled after an undo', slow, async () => {
  const { cluster, save } = await scene();
  await save({});
  for (const key of ['ann-1', 'ann-2', 'ben-1'])
    await cluster.ask('PUT', `/v1/jobs/work/planned-runs/${key}?create`, { at: timeText(at('00:01')) });
  await cluster.must('jobs delete work');
  const cancelled = await cluster.ask('DELETE', '/v1/jobs/work/planned-runs?prefix=ann-');
  await cluster.must('jobs undo work');
  await cluster.runTo(at('00:02'));
  expect(cancelled).toMatchObject([
    { id: 'ann-1', state: 'cancelled' },
    { id: 'ann-2', state: 'cancelled' },
  ]);
  expect(cluster.starts.map(({ key }) => key)).toEqual(['ben-1']);
});

it(
  'a failed delivery can be repeated after one with other values has succeeded, if a person chooses it',
  slow,
  async () => {
    const { cluster, save, notDone } = await scene();
    await save({ schedule: undefined, trigger: { from: 'url', params: { p: 'p' } } });
    await cluster.ask('POST', '/v1/jobs/work/url', { uuid: URL_SECRET });
    cluster.script = ({ params }) => ({ fails: params.p === 'web' && cluster.starts.length === 0 });
    for (const p of ['web', 'api']) {
      await cluster.ask('POST', `/hooks/${URL_SECRET}`, { p });
      await cluster.runFor(5_000);
    }
    const [, advice = ''] =
      /carillon (rerun --job work --only \S+)/.exec((await cluster.must('rerun --not-done')).text) ?? [];
    await cluster.must(`${advice} --run`);
    await cluster.runFor(5_000);
    expect([cluster.starts.map(({ params }) => params.p), await notDone()]).toEqual([['web', 'api', 'web'], []]);
  },
);

describe('a node on which a job has failed counts for nothing', () => {
  const job = { name: 'work', schedule: '1 0 * * *', command: 'true', tags: { kind: 'agent' } };

  it.each([
    ['is removed', ['nodes', 'remove', 'o2', '--yes'], {}],
    ['gets other tags', ['nodes', 'tag', 'o2', 'kind=spare'], {}],
    ['is excluded', ['apply', '-', '--yes'], { ...job, tags: { kind: 'agent', node: 'except o2' } }],
  ])('if it %s', full, async (_, words, file) => {
    const { cluster, notDone } = await scene(2);
    await cluster.apply(job);
    cluster.script = ({ node }) => ({ fails: node === 'o2' });
    await cluster.runTo(at('00:02'));
    expect(await notDone()).toEqual(['work partially_failed']);
    await cluster.must(words, JSON.stringify(file));
    await cluster.runTo(at('00:04'));
    expect(await notDone()).toEqual([]);
    expect((await cluster.cli('status')).text).not.toContain('Problems');
    expect(await cluster.ask('GET', '/v1/jobs/work')).toMatchObject({ status: 'success' });
  });
});

it('commands say what is true, and list by default', slow, async () => {
  const { cluster, save } = await scene(1);
  await save({});
  await cluster.must('nodes cordon o1');
  cluster.stopHost('o1');
  await cluster.runTo(at('00:01'));
  expect((await cluster.must('nodes uncordon o1')).text).toContain('no longer cordoned, but it is not running');
  expect((await cluster.cli('rerun no-such-job --run')).exitCode).toBe(2);
  for (const group of ['jobs', 'pools', 'tokens'])
    expect((await cluster.must(group)).text).toBe((await cluster.must(`${group} list`)).text);
});

describe('a host that is unavailable has one problem, with its true cause', () => {
  const jobsOf = (node: string) => {
    const job = { schedule: '1 0 * * *', command: 'true', catchup: { window: '30s' } };
    const named = [
      { ...job, name: 'named', node },
      { ...job, name: 'both', node: ['o1', node] },
    ];
    const tagged = [
      { ...job, name: 'tagged', tags: { db: 'yes' } },
      { ...job, name: 'all', tags: { kind: 'agent' } },
      { ...job, name: 'each', tags: { kind: 'agent' }, per_node: true, latest_only: false },
    ];
    return node === 'o2' ? [...named, ...tagged] : named;
  };

  it.each([
    ['o2', 'away', 'Node o2 went down'],
    ['o2', 'cordoned', 'The node o2 starts no new jobs'],
    ['c', 'unknown', 'No node matches node=c'],
  ])('%s is %s', full, async (node, absence, title) => {
    const { cluster } = await scene(2);
    await cluster.must('nodes tag o2 kind=agent db=yes');
    await cluster.apply(jobsOf(node));
    if (absence === 'away') cluster.stopHost(node);
    if (absence === 'cordoned') await cluster.must(`nodes cordon ${node}`);
    await cluster.runTo(at('00:04'));
    const { text } = await cluster.cli('status');
    expect(text.match(/^ {2}[\da-f]{8} .*/gm), text).toEqual([expect.stringContaining(title)]);
    expect((await cluster.cli('runs both')).text).toContain(`which was ${absence}`);
  });
});

it.each([1, 2])('a night that has started %d days early is listed, and is no success', full, async (days) => {
  const { cluster, save, jumpTo, starts, notDone, alerts } = await scene();
  await save({ schedule: '0 2 * * *', params: [{ name: 'from', default: '${run.last_success}' }] });
  await jumpTo(at('02:01'));
  cluster.server.node.jumpWallClock(at('00:00', days));
  await cluster.runFor(12_000);
  cluster.server.node.jumpWallClock(-at('00:00', days));
  await cluster.runFor(120_000);
  expect([starts().length, alerts()]).toEqual([2, []]);
  for (let day = 1; day <= days; day += 1) await jumpTo(at('02:01', day));
  expect([starts().length, await notDone()]).toEqual([1 + days, ['work missed']]);
  expect(alerts()).toEqual([expect.stringContaining('while the clock was ahead')]);
  expect((await cluster.cli('status work')).text).toContain('work: missed');
  await jumpTo(at('02:01', days + 1));
  expect(msOfTime(cluster.starts.at(-1)?.params.from ?? '')).toBe(at('02:00', days - 1));
});

it('runs that only seemed to be missed while the clock was ahead leave no outage', slow, async () => {
  const { cluster, save, alerts } = await scene();
  await save({ schedule: '0 12 * * *' });
  cluster.server.node.jumpWallClock(at('03:00', 2));
  await cluster.runFor(12_000);
  cluster.server.node.jumpWallClock(-at('03:00', 2));
  await cluster.runFor(120_000);
  expect([(await cluster.cli('status')).text, alerts()]).toEqual([expect.not.stringContaining('Problems'), []]);
});

it('a skip whose time passes while the job is disabled leaves the next run alone', slow, async () => {
  const { cluster, save, starts } = await scene();
  await save({ schedule: '1,2 0 * * *' });
  await cluster.must('jobs skip work');
  await cluster.must('jobs disable work');
  await cluster.runTo(at('00:01:30'));
  await cluster.must('jobs enable work');
  await cluster.runTo(at('00:03'));
  expect(starts()).toEqual(['00:02 for 00:02']);
});

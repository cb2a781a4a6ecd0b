import { expect, it } from 'vitest';
import { onlyInFull } from '../support/sample.ts';
import { Cluster } from './actions/harness/cluster.ts';

const MINUTE_MS = 60_000;
const slow = { timeout: 300_000 };

async function shop(fields: object = {}) {
  const cluster = await Cluster.start({ agents: 0 });
  await cluster.ask('PUT', '/v1/settings', {
    default_recipients: ['mail:ops@example.com', 'webhook:https://pager.example.com/'],
  });
  await cluster.ask('PUT', '/v1/pools/mailer', { size: 1 });
  await cluster.apply({
    name: 'remind',
    schedule: '@manually',
    command: 'true',
    params: [{ name: 'to', default: '' }],
    ...fields,
  });
  const sentTo = (name: string) => cluster.messages.filter(({ to }) => to.includes(name)).map(({ text }) => text);
  return {
    cluster,
    plan: (to: string, at: string) =>
      cluster.ask('PUT', `/v1/jobs/remind/planned-runs/${to}?create`, { at, params: { to } }),
    alerts: () => sentTo('ops@').map((text) => text.split('\n')[0]),
    events: () => sentTo('pager').map((text) => JSON.parse(text).event),
    titles: async () =>
      (await cluster.ask<{ causes: { title: string }[] }>('GET', '/v1/problems')).causes.map(({ title }) => title),
    metric: async (name: string) =>
      Number(
        new RegExp(`^carillon_planned_runs_${name}.* (\\d+)$`, 'm').exec(
          (await cluster.request('GET', '/metrics')).text,
        )?.[1],
      ),
  };
}

it('one lasting failure in five minutes is one problem, and programs still get each event', {
  ...slow,
  ...onlyInFull,
}, async () => {
  const { cluster, plan, alerts, events, titles, metric } = await shop();
  cluster.script = ({ params }) => ({ fails: params.to?.startsWith('bad') === true });
  for (let at = 0; at < 24; at += 1) {
    await plan(`bad-${at}`, `${5 * at + 1}m`);
    await plan(`good-${at}`, `${5 * at + 2}m`);
  }
  await cluster.runFor(120 * MINUTE_MS);
  expect(alerts().map((line) => /it has (\d+) planned/.exec(line ?? '')?.[1])).toEqual(['1', '4', '8', '16']);
  expect(events()).toEqual(Array.from({ length: 24 }, () => ['failure', 'recovery']).flat());
  expect([await titles(), await metric('not_done')]).toEqual([['remind has 24 planned runs that are not done'], 24]);
  cluster.script = () => ({});
  await cluster.must('rerun --not-done --run --wait');
  await cluster.runFor(MINUTE_MS);
  expect([await titles(), alerts().slice(4)]).toEqual([[], [expect.stringContaining('no more planned runs')]]);
});

it.each([
  [1, 0],
  [2, 1],
])(
  'if all attempts for %i keys fail for ten minutes, people get %i alerts before the last retry',
  slow,
  async (keys, count) => {
    const { cluster, plan, alerts, events, titles } = await shop({
      retries: 12,
      retry: { interval: '10s', backoff: 2 },
    });
    cluster.script = () => ({ fails: true });
    for (let at = 0; at < keys; at += 1) await plan(`k${at}`, '1s');
    await cluster.runFor(9 * MINUTE_MS);
    expect(alerts()).toEqual([]);
    await cluster.runFor(3 * MINUTE_MS);
    expect(alerts()).toEqual(Array(count).fill(expect.stringContaining('fails for all its planned runs')));
    cluster.script = () => ({});
    await cluster.runFor(15 * MINUTE_MS);
    expect([await titles(), alerts().length, events()]).toEqual([[], 2 * count, []]);
  },
);

it('a backlog behind a pool is told after ten minutes, with its size', { ...slow, ...onlyInFull }, async () => {
  const { cluster, plan, alerts, events, titles, metric } = await shop({ pool: 'mailer' });
  cluster.script = () => ({ runMs: 60 * MINUTE_MS });
  for (let at = 0; at < 1_500; at += 1) await plan(`k${at}`, '1m');
  await cluster.runFor(9 * MINUTE_MS);
  expect(alerts()).toEqual([]);
  await cluster.runFor(3 * MINUTE_MS);
  expect([alerts(), events()]).toEqual([[expect.stringContaining('overdue: 1,499 are waiting')], ['not_run']]);
  expect([await titles(), await metric('waiting')]).toEqual([['remind has planned runs that are overdue'], 1_499]);
  expect(await metric('delay_seconds')).toBeGreaterThan(600);
});

it("held runs aren't overdue, and nobody is told of their own stop", slow, async () => {
  const { cluster, plan, alerts, titles } = await shop();
  await cluster.must('pause remind --until 1h --hold-planned');
  await plan('ann', '1s');
  await cluster.runFor(12 * MINUTE_MS);
  expect(await titles()).toEqual([]);
  await cluster.must('stop remind --all --waiting');
  await cluster.runFor(MINUTE_MS);
  expect([await titles(), alerts()]).toEqual([['remind has 1 planned run that is not done'], []]);
});

it('moving a run that sleeps before its retry is no new failure', slow, async () => {
  const { cluster, plan, events } = await shop({ retries: 3, retry: { interval: '30m' } });
  cluster.script = () => ({ fails: true });
  await plan('ann', '1s');
  await cluster.runFor(10_000);
  // This leaves the run without a record in the history.
  for (const action of ['delete', 'undo']) await cluster.must(`jobs ${action} remind --yes`);
  cluster.script = () => ({});
  await plan('ann', '20s');
  await cluster.runFor(MINUTE_MS);
  expect(cluster.starts).toHaveLength(2);
  expect(events()).not.toContain('failure');
});

it(
  'an outage is still a problem after an undone deletion, and its all-clear counts the retries that wait',
  slow,
  async () => {
    const { cluster, plan, alerts, titles } = await shop({ retries: 3, retry: { interval: '50m' } });
    cluster.script = () => ({ fails: true });
    for (const key of ['ann', 'bob', 'cy']) await plan(key, '1s');
    await cluster.runFor(12 * MINUTE_MS);
    for (const action of ['delete', 'undo']) await cluster.must(`jobs ${action} remind --yes`);
    await cluster.runFor(MINUTE_MS);
    expect(await titles()).toEqual(['remind fails for all its planned runs']);
    expect(alerts().join()).not.toContain('no more');
    cluster.script = () => ({});
    await plan('ann', '20s');
    await cluster.runFor(2 * MINUTE_MS);
    expect(alerts().filter((text) => !text?.includes('fails for all'))).toEqual([
      expect.stringContaining('but 2 still wait for a retry'),
    ]);
  },
);

it('a missed run is named by its key, in the history and in the alert', slow, async () => {
  const { cluster, plan, alerts } = await shop();
  await plan('ann', '10s');
  await cluster.must('jobs disable remind');
  await cluster.runFor(2 * MINUTE_MS);
  const notesWith = (state: string) => cluster.ask<object[]>('GET', `/v1/executions?state=${state}`);
  const notes = [...(await notesWith('missed')), ...(await notesWith('skipped'))];
  expect([notes, alerts()]).toMatchObject([[{ key: 'ann' }], [expect.stringContaining('key ann')]]);
});

it('a cancellation by prefix only responds when all keys are cancelled, and paging still works', slow, async () => {
  const { cluster } = await shop();
  const path = '/v1/jobs/remind/planned-runs';
  for (const part of ['a', 'b', 'c']) {
    const runs = Array.from({ length: 835 }, (_, at) => ({ key: `z:${part}${at}`, at: '1h' }));
    await cluster.ask('PUT', `${path}?create`, { runs });
  }
  const page = await cluster.ask<{ cursor: string; state: string }[]>('DELETE', `${path}?prefix=z:`);
  expect([page.length, page.at(-1)?.state]).toEqual([1_000, 'cancelled']);
  expect(await cluster.ask('GET', '/v1/jobs/remind/planned-counts')).toMatchObject({ later: 0 });
  expect(await cluster.ask('DELETE', `${path}?prefix=z:&after=${page.at(-1)?.cursor}`)).toHaveLength(1_000);
});

it('keys that are not done stay one verdict with a rerun, while others run and succeed', slow, async () => {
  const notify = { to: ['default', 'mail:ops@example.org'], on: ['failure', 'recovery'] };
  const { cluster, plan, alerts } = await shop({ notify });
  cluster.script = ({ key }) => ({ fails: key.startsWith('bad'), runMs: key === 'slow' ? 5 * MINUTE_MS : 100 });
  for (const key of ['slow', 'bad-1', 'bad-2', 'bad-3']) await plan(key, '1s');
  await cluster.runFor(MINUTE_MS);
  const shown = async () => {
    const { causes } = await cluster.ask<{ causes: { running: number; latest: object }[] }>('GET', '/v1/problems');
    const { out } = await cluster.cli('status remind');
    return [causes.map(({ running, latest }) => [running, 'failures' in latest]), out.split('\n')[0]];
  };
  expect(await shown()).toEqual([[[0, false]], expect.stringContaining('failed')]);
  expect(alerts()[0]).toContain('3 planned runs that are not done so far, and others are still being tried');
  await plan('good', '1s');
  await cluster.runFor(20 * MINUTE_MS);
  expect(await shown()).toEqual([[[0, false]], expect.stringContaining('failed')]);
  expect(alerts().join()).not.toMatch(/succeeded/i);
  cluster.script = () => ({ runMs: MINUTE_MS });
  await cluster.must('rerun --not-done --run');
  expect((await shown())[0]).toEqual([[1, false]]);
});

it('a planned run of an instance can be cancelled while its job is deleted', slow, async () => {
  const cluster = await Cluster.start({ agents: 1 });
  await cluster.apply({ name: 'remind', schedule: '@manually', command: 'true', per_node: true, tags: { node: 'a1' } });
  await cluster.runFor(2_000);
  await cluster.ask('PUT', '/v1/jobs/remind@a1/planned-runs/ann?create', { at: '20s' });
  await cluster.must('jobs delete remind --yes');
  await cluster.ask('DELETE', '/v1/jobs/remind@a1/planned-runs/ann');
  await cluster.must('jobs undo remind');
  await cluster.runFor(MINUTE_MS);
  expect(cluster.starts).toEqual([]);
});

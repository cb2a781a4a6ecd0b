import { describe, expect, it, vi } from 'vitest';
import { datedEnv, HOUR_MS } from '../actions/harness/starts.ts';
import { dump, Nights, sum } from './nights.ts';

vi.setConfig({ testTimeout: 300_000 });

const perNode = { ...dump, per_node: true };
const onServer = { name: 'dump', schedule: dump.schedule, command: 'dump', node: 's1' };

it('hosts that have recovered do not hide the next one that fails', async () => {
  const nights = await Nights.withAgents(5, perNode);
  nights.cluster.script = ({ node }) => ({ fails: node !== 'o5' });
  await nights.pass();
  nights.cluster.script = () => ({});
  await nights.pass();
  expect(await nights.verdict('dump')).toBe('fine');
  nights.cluster.script = ({ node }) => ({ fails: node === 'o5' });
  await nights.pass();
  expect(await nights.verdict('dump')).toBe('partly_done');
});

describe('a job with per_node that has no matching node', () => {
  it('is missed and reported in the first night, and its deadline applies', async () => {
    const nights = await Nights.with({ ...perNode, notify: { done_by: '06:00' } });
    await nights.pass();
    await nights.do('nodes tag o1 kind=other');
    expect(await nights.do('nodes tag o2 kind=other')).toContain('These jobs no longer run on o2: dump');
    await nights.at(6);
    expect(await nights.alerts()).toEqual([]);
    await nights.pass();
    expect(await nights.verdict('dump')).toBe('missed');
    expect(await nights.alerts()).toHaveLength(1);
    await nights.at(6.1);
    await nights.cluster.runFor(300_000);
    expect((await nights.alerts()).at(-1)).toContain('06:00');

    await nights.do('nodes tag o1 kind=agent');
    expect(await nights.verdict('dump')).toBe('missed');
    await nights.pass();
    expect(await nights.verdict('dump')).toBe('fine');
    expect(await nights.do('problems')).toContain('No problems');
  });

  it('is reported if its tag has a typo', async () => {
    const nights = await Nights.with({ ...perNode, tags: { kind: 'agnet' } });
    await nights.pass();
    expect(await nights.verdict('dump')).toBe('missed');
    expect(await nights.alerts()).toEqual([expect.stringContaining('no running node had the tags of the job')]);
  });

  it('has a rerun whose plan says that it lacks a node', async () => {
    const nights = await Nights.with({ ...dump, tags: { kind: 'agnet:1' } });
    await nights.pass();
    expect(await nights.do('rerun dump')).toContain('at the moment: no running node has the tags kind=agnet');
  });
});

describe.each([
  ['with per_node', perNode],
  ['on all nodes', dump],
])('a job %s', (_, job) => {
  async function failingOnO2(): Promise<Nights> {
    const nights = await Nights.with(job);
    await nights.pass();
    nights.cluster.script = ({ node }) => ({ fails: node === 'o2' });
    await nights.pass();
    return nights;
  }

  async function expectFailingOnO2(nights: Nights): Promise<void> {
    await nights.cluster.runFor(40_000);
    expect(await nights.nodes('dump')).toEqual({ o1: 'fine', o2: 'failed' });
    expect(await nights.do('status dump')).toMatch(/^dump: partly failed/);
    expect(await nights.do('status dump --nodes')).not.toContain('never');
    expect(await nights.do('problems')).not.toContain('No problems');
  }

  it('still fails on a host that has lost its tag and got it back', async () => {
    const nights = await failingOnO2();
    await nights.do('nodes tag o2 kind=other');
    await nights.cluster.runFor(40_000);
    expect(await nights.nodes('dump')).toEqual({ o1: 'fine' });
    await nights.do('nodes tag o2 kind=agent');
    await expectFailingOnO2(nights);
    expect(await nights.listed()).toEqual([expect.stringContaining('o2')]);
  });

  it('still fails after a restore', async () => {
    const nights = await failingOnO2();
    await nights.cluster.restoreIntoNewCluster(await nights.cluster.backup());
    await expectFailingOnO2(nights);
  });

  it('misses its run on a host that was lost together with the server', async () => {
    const nights = await Nights.with(job);
    await nights.pass();
    const backup = await nights.cluster.backup();
    nights.cluster.crashHost('o2');
    await nights.cluster.restoreIntoNewCluster(backup);
    await nights.cluster.runFor(40_000);
    await nights.pass();
    expect(await nights.nodes('dump')).toEqual({ o1: 'fine', o2: 'missed' });
    expect(await nights.listed()).toEqual([expect.stringContaining('o2')]);
    expect((await nights.alerts()).join()).toContain('o2');
  });

  it('is not repaired by a success with other parameters', async () => {
    const nights = await Nights.with({ ...job, params: [{ name: 'dry', default: 'no' }] });
    nights.cluster.script = ({ params }) => ({ fails: params.dry === 'no' });
    await nights.pass();
    const listed = await nights.listed();
    const alerts = await nights.alerts();
    await nights.do('run dump --param dry=yes --detach');
    expect(nights.successes('dump')).toHaveLength(2);
    expect(await nights.verdict('dump')).toBe('failed');
    expect(await nights.listed()).toEqual(listed);
    expect(await nights.alerts()).toEqual(alerts);
  });

  it('has the word of each decision, also after a restore', async () => {
    const nights = await Nights.with(job);
    await nights.pass();
    await nights.do('jobs skip dump');
    await nights.pass();
    expect(await nights.nodes('dump')).toEqual({ o1: 'skipped', o2: 'skipped' });
    await nights.do('jobs disable dump');
    await nights.pass();
    await nights.do('jobs enable dump');
    expect(await nights.nodes('dump')).toEqual({ o1: 'disabled', o2: 'disabled' });
    await nights.switchOff('o2');
    await nights.pass();
    await nights.do('jobs dismiss --job dump --yes');
    await nights.cluster.restoreIntoNewCluster(await nights.cluster.backup());
    expect(await nights.nodes('dump')).toEqual({ o1: 'fine', o2: 'dismissed' });
    expect(await nights.verdict('dump')).toBe('dismissed');
  });
});

describe('a host that is dead for three nights', () => {
  async function afterThreeNights(keys: object): Promise<Nights> {
    const nights = await Nights.with({ ...dump, ...keys });
    await nights.switchOff('o2');
    await nights.pass();
    const alerts = await nights.alerts();
    await nights.pass(2);
    expect(await nights.alerts()).toEqual(alerts);
    return nights;
  }

  it('owes each part with latest_only: false, and both repairs work', async () => {
    const nights = await afterThreeNights({ latest_only: false });
    expect(await nights.listed()).toEqual(['dump 1 o2', 'dump 2 o2', 'dump 3 o2']);
    expect(await nights.do('rerun dump --failed-nodes')).toContain('o2 is still away');
    await nights.switchOn('o2');
    await nights.do('rerun dump --failed-nodes --run');
    await nights.do('rerun --not-done --run');
    expect(nights.successes('dump')).toEqual(['1 o1', '1 o2', '2 o1', '2 o2', '3 o1', '3 o2']);
    expect(await nights.verdict('dump')).toBe('fine');
  });

  it('otherwise only owes its latest part', async () => {
    const nights = await afterThreeNights({});
    expect(await nights.listed()).toEqual(['dump 3 o2']);
    expect(await nights.verdict('dump')).toBe('partly_done');
  });
});

describe('a step after a run that lacks the part of a host', () => {
  async function withoutO2(): Promise<Nights> {
    const nights = await Nights.with(dump, sum);
    await nights.switchOff('o2');
    await nights.at(2);
    await nights.at(2.4);
    expect(await nights.verdict('sum')).toBe('partly_done');
    return nights;
  }

  it.each(['dump', 'sum', 'dump --failed-nodes'])(
    'runs a second time with `rerun %s`, after the part',
    async (words) => {
      const nights = await withoutO2();
      await nights.at(4);
      expect(await nights.do('status')).not.toMatch(/block/i);
      await nights.switchOn('o2');
      expect(await nights.do(`rerun ${words}`)).toContain('runs a second time');
      await nights.do(`rerun ${words} --run`);
      const order = nights.cluster.starts.map(({ job, node, missingNodes }) => [job, node, ...missingNodes].join(' '));
      expect(order).toEqual(['dump o1', 'sum s1 o2', 'dump o2', 'sum s1']);
      expect(await nights.verdict('sum')).toBe('fine');
      expect(await nights.listed()).toEqual([]);
    },
  );

  it('is not repeated if the part fails', async () => {
    const nights = await withoutO2();
    await nights.at(4);
    await nights.switchOn('o2');
    nights.cluster.script = ({ node }) => ({ fails: node === 'o2' });
    await nights.do('rerun dump --run');
    expect(nights.successes('sum')).toHaveLength(1);
    expect(await nights.verdict('sum')).toBe('partly_done');
  });

  it('stays partly done if the host catches up, until a rerun names it or its parent', async () => {
    const nights = await withoutO2();
    await nights.switchOn('o2');
    expect(nights.successes('dump')).toEqual(['1 o1', '1 o2']);
    expect((await nights.cluster.cli('rerun --not-done --run')).text).toContain('carillon rerun sum');
    expect(await nights.listed()).toEqual(['sum 1']);
    await nights.do('rerun dump --run');
    expect(await nights.listed()).toEqual([]);
  });

  it('is fine when the part is no longer needed', async () => {
    const nights = await withoutO2();
    await nights.at(4);
    await nights.do('jobs dismiss --job dump --yes');
    expect(await nights.verdict('sum')).toBe('fine');
    expect(await nights.listed()).toEqual([]);
  });
});

it('a late host catches up although another one has failed', async () => {
  const nights = await Nights.with(dump);
  nights.cluster.script = ({ node }) => ({ fails: node === 'o1' });
  await nights.switchOff('o2');
  await nights.at(2);
  await nights.at(2.5);
  await nights.switchOn('o2');
  expect(nights.successes('dump')).toEqual(['1 o2']);
});

it('an instance of a step shares the pause of its parent', async () => {
  const nights = await Nights.with(perNode, {
    name: 'upload',
    after: ['dump'],
    command: 'upload',
    per_node: true,
    placement: 'parent',
  });
  await nights.pass();
  await nights.do('pause dump@o2 --until 48h');
  await nights.pass();
  expect(await nights.nodes('upload')).toEqual({ o1: 'fine', o2: 'paused' });
  expect(await nights.verdict('upload')).toBe('paused');
});

describe('after a deletion is undone', () => {
  it('a join with latest_only: false lists the cycle in between, and a rerun runs it', async () => {
    const late = { ...onServer, name: 'late', schedule: '0 3 * * *' };
    const nights = await Nights.with(onServer, late, { ...sum, after: ['dump', 'late'], latest_only: false });
    await nights.at(2);
    await nights.do('jobs delete sum --yes');
    await nights.at(3);
    await nights.do('jobs undo sum');
    expect(await nights.listed()).toEqual(['sum 1']);
    expect(await nights.do('why sum')).toContain('deleted');
    expect(nights.successes('sum')).toEqual([]);
    await nights.do('rerun sum --run');
    expect(await nights.verdict('sum')).toBe('fine');
  });

  it('a job with latest_only: false lists its due times in between, and starts none', async () => {
    const nights = await Nights.with({ ...onServer, latest_only: false });
    await nights.pass();
    await nights.do('jobs delete dump --yes');
    await nights.pass();
    await nights.at(2);
    await nights.do('jobs undo dump');
    expect(await nights.listed()).toEqual(['dump 2', 'dump 3']);
    expect(nights.successes('dump')).toEqual(['1 s1']);
  });
});

it.each(['an undo', 'a restore'])('a heartbeat still expects its ping after %s', async (how) => {
  const nights = await Nights.with({ name: 'beat', schedule: dump.schedule, heartbeat: { grace: '30m' } });
  await nights.at(2);
  if (how === 'a restore') await nights.cluster.restoreIntoNewCluster(await nights.cluster.backup());
  else for (const line of ['jobs delete beat --yes', 'jobs undo beat']) await nights.do(line);
  expect(await nights.verdict('beat')).toBe('open');
  await nights.at(2.6);
  expect(await nights.listed()).toEqual(['beat 1']);
});

it.each(['job', 'cluster'])('a rerun keeps its date after the time zone of the %s has changed', async (whose) => {
  const job = { ...onServer, env: datedEnv };
  const nights = await Nights.with(job);
  const { cluster } = nights;
  cluster.script = () => ({ fails: cluster.nowMs < 3 * HOUR_MS });
  await nights.pass();
  const zone = { timezone: 'America/New_York' };
  await (whose === 'job' ? cluster.apply({ ...job, ...zone }) : cluster.ask('PUT', '/v1/settings', zone));
  await cluster.restoreIntoNewCluster(await cluster.backup());
  await nights.do('rerun dump --run');
  expect(cluster.starts.map(({ variables }) => variables.DATE)).toEqual(Array(2).fill('2026-01-01T02:00:00.000Z'));
});

it('a disabled monthly parent only blocks its join on the monthly date', async () => {
  const monthly = { ...onServer, name: 'monthly', schedule: '0 2 3 * *', timezone: 'Asia/Tokyo' };
  const nights = await Nights.with(onServer, monthly, { ...sum, after: ['dump', 'monthly'] });
  await nights.do('jobs disable monthly');
  await nights.pass(6);
  expect(await nights.listed()).toEqual(['sum 3']);
});

it('disabling a step ends its retries, but not those of a later manual run', async () => {
  const nights = await Nights.with(onServer, { ...sum, retries: 1, retry: { interval: '30s' } });
  const { cluster } = nights;
  cluster.script = ({ job }) => ({ fails: job === 'sum' });
  await nights.at(2);
  await nights.do('jobs disable sum');
  await cluster.runFor(60_000);
  await nights.do('run sum --detach');
  await cluster.runFor(60_000);
  expect(cluster.starts.filter(({ job }) => job === 'sum').map(({ attempt }) => attempt)).toEqual([1, 1, 2]);
});

it.each(['cordoned', 'switched off'])('planned runs and their retries wait while the only node is %s', async (how) => {
  const nights = await Nights.with({
    name: 'remind',
    schedule: '@manually',
    command: 'remind',
    node: 'o1',
    retries: 2,
    retry: { interval: '20s' },
  });
  const { cluster } = nights;
  cluster.script = ({ key, attempt }) => ({ fails: key === 'ann' && attempt === 1 });
  await cluster.ask('PUT', '/v1/jobs/remind/planned-runs/ann?create', { at: '1s' });
  await cluster.ask('PUT', '/v1/jobs/remind/planned-runs/bob?create', { at: '20s' });
  await cluster.runFor(5_000);
  if (how === 'cordoned') await nights.do('nodes cordon o1');
  else cluster.stopHost('o1');
  await cluster.runFor(100_000);
  await nights.at(3);
  await (how === 'cordoned' ? nights.do('nodes uncordon o1') : nights.switchOn('o1'));
  expect(
    cluster.starts
      .filter(({ end }) => end === 'success')
      .map(({ key }) => key)
      .sort(),
  ).toEqual(['ann', 'bob']);
});

it('due times that were skipped for a run on a frozen host are listed with latest_only: false', async () => {
  const nights = await Nights.with({
    ...onServer,
    schedule: '0 2-8 0 * * *',
    node: 'o1',
    concurrency: 'forbid',
    latest_only: false,
  });
  const { cluster } = nights;
  await cluster.runTo(119_500);
  cluster.freezeHost('o1', 420_000);
  await cluster.runTo(660_000);
  expect([...(await nights.listed()), ...nights.successes('dump')]).toHaveLength(7);
});

it('an interval after the last run continues when a clock that was ahead is corrected', async () => {
  const nights = await Nights.with({ ...onServer, schedule: '@every 1m after the last run' });
  const { cluster } = nights;
  cluster.server.node.jumpWallClock(9 * HOUR_MS);
  await cluster.runUntil(() => cluster.starts.length > 0);
  await cluster.runFor(5_000);
  cluster.server.node.jumpWallClock(-9 * HOUR_MS);
  await cluster.runFor(130_000);
  expect(cluster.starts).toHaveLength(2);
  expect(await nights.verdict('dump')).toBe('fine');
});

it('the runs of a job with per_node count for its owner', async () => {
  const nights = await Nights.with({ ...perNode, owner: 'storage' });
  const { cluster } = nights;
  cluster.script = ({ node }) => ({ fails: node === 'o2', output: 'disk is full' });
  await nights.pass();
  expect(await cluster.ask('GET', '/v1/runs/summary?owner=storage')).toMatchObject({
    runs: { succeeded: 1, failed: 1 },
    jobs: { failing: 1 },
  });
  expect(await nights.do('runs --owner storage')).toContain('dump@o2');
  expect((await cluster.request('GET', '/v1/executions/matches?text=disk&owner=storage')).text).toContain('dump@o2');
  await cluster.ask('PUT', '/v1/summaries/storage', {
    at: '07:00',
    owner: 'storage',
    to: ['mail:storage@example.com'],
  });
  await cluster.ask('POST', '/v1/summaries/storage/send');
  expect(JSON.stringify(cluster.messages.at(-1))).toContain('dump@o2');
});

it('a pause during a rollout counts the nodes that still wait for their turn', async () => {
  const nights = await Nights.with({ ...dump, rollout: { at_once: 1 } });
  nights.cluster.script = () => ({ runMs: 60_000 });
  await nights.at(2);
  const text = await nights.do('pause dump --until 2h');
  expect(text).toContain('1 attempt had already been handed to nodes');
  expect(text).toContain('So will 1 further attempt of the same runs');
  await nights.cluster.runFor(130_000);
  expect(nights.cluster.starts).toHaveLength(2);
});

it.each([
  ['first', ['dump', 'rates']],
  ['second', ['rates', 'dump']],
])('a join lists each cycle for which its %s parent was disabled', async (_, after) => {
  const parent = { ...onServer, schedule: '0 */6 * * *' };
  const nights = await Nights.with(parent, { ...parent, name: 'rates' }, { ...sum, after, latest_only: false });
  await nights.at(6);
  await nights.do('jobs disable dump');
  for (const hour of [12, 18, 0]) await nights.at(hour);
  await nights.do('jobs enable dump');
  for (const hour of [6, 6.1, 12, 12.1]) await nights.at(hour);
  expect(await nights.listed()).toHaveLength(3);
});

it('a job with per_node can be run as soon as it is saved', async () => {
  const nights = await Nights.with(onServer);
  const { cluster } = nights;
  await cluster.ask('POST', '/v1/jobs', { ...perNode, name: 'fresh' });
  expect((await cluster.request('POST', '/v1/jobs/fresh')).status).toBe(503);
  await cluster.runFor(2_000);
  expect((await cluster.request('POST', '/v1/jobs/fresh')).status).toBe(200);
});

describe('a step on all nodes, after a run that lacks the part of the same host', () => {
  async function withoutO2(): Promise<Nights> {
    const nights = await Nights.with(dump, { name: 'sum', after: ['dump'], command: 'sum', tags: dump.tags });
    await nights.switchOff('o2');
    await nights.pass();
    await nights.at(5);
    await nights.switchOn('o2');
    return nights;
  }

  it('is still partly done when that host has done both parts, because the other one ran without it', async () => {
    const nights = await withoutO2();
    await nights.do('rerun --not-done --run');
    expect([await nights.verdict('sum'), await nights.listed()]).toEqual(['partly_done', ['sum 1']]);
    await nights.do('rerun sum --run');
    const last = nights.cluster.starts.findLast(({ job, node }) => job === 'sum' && node === 'o1');
    expect([last?.missingNodes, await nights.verdict('sum'), await nights.listed()]).toEqual([[], 'fine', []]);
  });

  it("is done with its own part if the parent's is no longer needed", async () => {
    const nights = await withoutO2();
    await nights.do('jobs dismiss --job dump --yes');
    await nights.do('rerun sum --run');
    expect([await nights.verdict('sum'), await nights.listed()]).toEqual(['fine', []]);
  });
});

it('an instance is explained by its own parent, whatever its tags are', async () => {
  const step = { name: 'sum', after: ['dump'], command: 'sum', placement: 'parent', tags: { kind: 'agnet' } };
  const nights = await Nights.with({ ...perNode, hours: '01:00-05:00' }, { ...step, per_node: true });
  nights.cluster.script = ({ node }) => ({ fails: node === 'o2' });
  await nights.pass();
  await nights.at(12);
  expect(await nights.do('status')).not.toContain('No node matches');
  expect(await nights.do('why sum')).toMatch(/parent +dump@o2 failed at 02:00/);
  expect(await nights.do('rerun dump --failed-nodes')).toContain('outside its hours, until 2026-01-02T01:00:00Z');
});

it('a job that has only failed on a node that is then removed has the status of a success', async () => {
  const nights = await Nights.with(dump);
  nights.cluster.script = ({ node }) => ({ fails: node === 'o2' });
  await nights.pass();
  const status = async () => JSON.parse(await nights.do('jobs list --json'))[0].status;
  expect(await status()).toBe('partially_failed');
  await nights.switchOff('o2');
  await nights.do('nodes remove o2 --yes');
  expect(await status()).toBe('success');
});

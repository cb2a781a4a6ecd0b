import { describe, expect, it, vi } from 'vitest';
import { Cluster, MEMBERS_SETTLE_MS } from './actions/harness/cluster.ts';
import { MINUTE_MS, timeText } from './actions/harness/starts.ts';

vi.setConfig({ testTimeout: 300_000 });

const manual = { schedule: '@manually', command: 'work' };
const everyMinute = { schedule: '* * * * *', command: 'work' };

/** The server s1, and outbound agents with these tags, from o1 on. */
async function withOutbound(...tags: readonly string[]): Promise<Cluster> {
  const cluster = await Cluster.start({ agents: 0, outbound: tags.length });
  cluster.admitOutbound();
  await cluster.runFor(MEMBERS_SETTLE_MS);
  for (const [at, own] of tags.entries()) await cluster.must(`nodes tag o${at + 1} kind=agent ${own}`);
  await cluster.runFor(3_000);
  return cluster;
}

const nodesOf = ({ starts }: Cluster, name: string): readonly string[] =>
  starts
    .filter(({ job }) => job === name)
    .map(({ node }) => node)
    .sort();

const verdictOf = async (cluster: Cluster, job: string): Promise<string> =>
  (await cluster.ask<{ verdict: string }>('GET', `/v1/jobs/${job}?health=true`)).verdict;

/** Runs until ten seconds after the next full minute. */
const passMinute = (cluster: Cluster): Promise<void> =>
  cluster.runTo((Math.floor(cluster.nowMs / MINUTE_MS) + 1) * MINUTE_MS + 10_000);

const fiveHosts = ['role=web rack=r1', 'role=web rack=r7', 'role=api', 'role=api rack=r2', 'role=api rack=r2'];

it('a list selects the nodes of each value, a count applies to all of them, and a pause sees only alternatives', async () => {
  const cluster = await withOutbound(...fiveHosts);
  await cluster.apply([
    { name: 'all', ...everyMinute, tags: { role: ['web', 'api'] } },
    { name: 'one', ...everyMinute, tags: { role: 'web or api:1' } },
    { name: 'rest', ...everyMinute, tags: { kind: 'agent', role: 'except web' } },
  ]);
  await passMinute(cluster);
  expect(nodesOf(cluster, 'all')).toEqual(['o1', 'o2', 'o3', 'o4', 'o5']);
  expect(nodesOf(cluster, 'one')).toHaveLength(1);
  await cluster.must('pause --tag role=web --until 1h --yes');
  cluster.starts.length = 0;
  await passMinute(cluster);
  expect(cluster.starts.map(({ job, node }) => `${job} ${node}`).sort()).toEqual(['rest o3', 'rest o4', 'rest o5']);
});

it('two exclusions leave the same nodes for each kind of run', async () => {
  const cluster = await withOutbound(...fiveHosts);
  const place = { tags: { role: ['web', 'api'], rack: 'except r7' }, node: 'except o4' };
  const retry = { retries: 5, retry: { interval: '1s', elsewhere: true } };
  cluster.script = ({ job }) => ({ fails: job === 'retried' });
  await cluster.apply([
    { name: 'scheduled', ...everyMinute, ...place },
    { name: 'manual', ...manual, ...place },
    { name: 'planned', ...manual, ...place },
    { name: 'rollout', ...everyMinute, ...place, rollout: 1 },
    { name: 'instances', ...everyMinute, ...place, per_node: true },
    { name: 'retried', ...everyMinute, ...place, ...retry, tags: { ...place.tags, role: 'web or api:1' } },
  ]);
  await cluster.must('run manual');
  await cluster.ask('PUT', '/v1/jobs/planned/planned-runs/k?create', { at: timeText(cluster.nowMs + 5_000) });
  await passMinute(cluster);
  await cluster.runFor(10_000);
  for (const job of ['scheduled', 'manual', 'planned', 'rollout', 'instances'])
    expect([job, ...nodesOf(cluster, job)]).toEqual([job, 'o1', 'o3', 'o5']);
  expect(nodesOf(cluster, 'retried')).toHaveLength(6);
  expect([...new Set(nodesOf(cluster, 'retried'))]).toEqual(['o1', 'o3', 'o5']);
});

it('an exclusion reaches no outbound agent, and does not turn one node into all', async () => {
  const cluster = await Cluster.start({ agents: 2, outbound: 1 });
  cluster.admitOutbound();
  await cluster.runFor(MEMBERS_SETTLE_MS);
  await cluster.must('nodes tag o1 kind=agent dc=dc1');
  const { text } = await cluster.apply([
    { name: 'only', ...everyMinute, node: 'except s1' },
    { name: 'centre', ...everyMinute, node: 'except s1', tags: { dc: 'dc1' } },
    { name: 'each', ...everyMinute, node: 'except s1', per_node: true },
    { name: 'nowhere', ...everyMinute, node: 'except s1 or a1 or a2' },
    { name: 'kinds', ...everyMinute, node: 'except s1', tags: { kind: ['server', 'agent'] } },
  ]);
  expect(text).toMatch(/job only: .* runs on one of a\[1–2], and on no outbound agent/);
  expect(text).toMatch(/job each: .* runs on each of a\[1–2],/);
  expect(text).not.toContain('matches no running node');
  await passMinute(cluster);
  expect(nodesOf(cluster, 'only').join()).toMatch(/^a[12]$/);
  const others = ['centre', 'each', 'nowhere', 'kinds'].map((job) => nodesOf(cluster, job).join());
  expect(others).toEqual(['a1,a2', 'a1,a2', '', 'a1,a2,o1']);
});

describe('a host that is excluded', () => {
  const job = { name: 'work', schedule: '2 0 * * *', command: 'work', tags: { kind: 'agent' } };

  it('in the middle of a rollout does not start, and owes nothing', async () => {
    const cluster = await withOutbound('rack=r1', 'rack=r1', 'rack=r1');
    cluster.script = () => ({ runMs: 10_000 });
    await cluster.apply({ ...job, rollout: 1 });
    await cluster.runUntil(() => cluster.starts.length > 0);
    const [excluded, other] = cluster.agents.filter((node) => node !== cluster.starts[0]?.node);
    const { text } = await cluster.apply({ ...job, rollout: 1, node: `except ${excluded}` });
    expect(text).toContain(`loses 1 node: ${excluded}`);
    await cluster.runFor(MINUTE_MS);
    expect(cluster.starts.slice(1).map(({ node }) => node)).toEqual([other]);
    expect(await cluster.notDone()).toEqual([]);
    expect(await verdictOf(cluster, 'work')).toBe('fine');
  });

  it.each([false, true])('while it is away does not start when it returns (per_node: %s)', async (isPerNode) => {
    const cluster = await withOutbound('rack=r1', 'rack=r7');
    const twice = { ...job, schedule: '2,3 0 * * *', per_node: isPerNode };
    await cluster.apply(twice);
    cluster.crashHost('o2');
    await cluster.runTo(2 * MINUTE_MS + 10_000);
    const { text } = await cluster.apply({ ...twice, tags: { ...job.tags, rack: 'except r7' } });
    expect(text).toContain('loses 1 node: o2');
    await cluster.runFor(5_000);
    cluster.startHost('o2');
    await cluster.runFor(MINUTE_MS);
    expect(nodesOf(cluster, 'work')).toEqual(['o1', 'o1']);
    // The run of the instance was due before the exclusion.
    const owed = isPerNode ? [{ job: 'work@o2', scheduled_at: '2026-01-01T00:02:00Z' }] : [];
    expect(await cluster.notDone()).toMatchObject(owed);
    expect(await verdictOf(cluster, 'work')).toBe('fine');
    expect((await cluster.cli('why work@o2')).text).toContain('the tag rack=except r7 leaves out o2');
  });
});

it('a job for one of two named nodes does not overlap when its node is cut off', async () => {
  const cluster = await Cluster.start({ agents: 2 });
  cluster.script = () => ({ runMs: cluster.starts.length === 0 ? 60 * MINUTE_MS : 300 });
  await cluster.apply({ name: 'work', ...everyMinute, node: 'a1 or a2:1', concurrency: 'forbid' });
  await cluster.runUntil(() => cluster.starts.length > 0);
  const [first] = cluster.starts;
  cluster.cutOffHost(first?.node ?? '');
  await cluster.runUntil(() => cluster.starts.length > 1);
  expect(cluster.starts[1]?.node).not.toBe(first?.node);
  expect(first?.end).toBe('stopped');
});

describe('a job that lists its nodes', () => {
  const job = { name: 'work', schedule: '2 0 * * *', command: 'work', node: ['a1', 'a2'] };

  it.each(['crashHost', 'stopHost'] as const)('is partly done after %s, until a rerun on that node', async (remove) => {
    const cluster = await Cluster.start({ agents: 2 });
    await cluster.apply([
      { ...job, schedule: '2,6 0 * * *', latest_only: false },
      { ...job, name: 'tagged', node: undefined, tags: { kind: 'agent' } },
    ]);
    cluster[remove]('a2');
    await cluster.runTo(5 * MINUTE_MS);
    expect(nodesOf(cluster, 'work')).toEqual(['a1']);
    expect(await cluster.notDone()).toMatchObject([{ job: 'work', nodes: ['a2'] }]);
    expect(await verdictOf(cluster, 'work')).toBe('partly_done');
    cluster.startHost('a2');
    await cluster.runFor(15_000);
    await cluster.must('rerun work --run');
    await cluster.runFor(10_000);
    expect(nodesOf(cluster, 'work')).toEqual(['a1', 'a2']);
    expect(await verdictOf(cluster, 'work')).toBe('fine');
  });

  it.each([false, true])('is not fine if one of them has never joined (per_node: %s)', async (isPerNode) => {
    const cluster = await Cluster.start({ agents: 1 });
    await cluster.apply({ ...job, per_node: isPerNode });
    await cluster.runTo(15 * MINUTE_MS);
    expect(nodesOf(cluster, 'work')).toEqual(['a1']);
    expect(await verdictOf(cluster, 'work')).toMatch(/partly_done|missed/);
    expect((await cluster.cli('status work')).text).toContain('a2');
  });
});

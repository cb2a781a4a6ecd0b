import { expect, it } from 'vitest';
import { withUndoneInstances } from '../../../../../actors/api/jobs/nodes/undone-instances.ts';
import { jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { endAttempts, hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';

const hosts = ['h1', 'h10', 'h2', 'h3'];

function start(settings: object) {
  const api = new ApiHarness();
  api.members = hosts.map((name) => ({ ...testMember, name: nodeName(name) }));
  const job = { name: 'dump', schedule: '@every 1m', tags: { dc: 'dc1' }, command: 'work', ...settings };
  api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  return { api, state: api.state, get: (target: string) => JSON.parse(textOf(api.send('GET', target))) };
}

it('the runs of a job with per_node that are not done include the due and the planned ones of each instance', () => {
  const { state, get } = start({ per_node: true, latest_only: false });
  matchNodes(state, 'dump', { matched: hosts });
  for (const _ of [1, 2]) runInstances(state, 'dump', hosts, 60_000, (node) => (node.startsWith('h1') ? 'Full' : null));
  const run = {
    id: 'key',
    job: jobName('dump@h3'),
    atMs: wallMs(state.nowMs + 1_000),
    input: null,
    by: '',
    failure: '',
  };
  state.apply({ type: 'planRun', run, hasKey: true });
  state.nowMs = run.atMs;
  state.startPlans();
  state.assignAll(['h3']);
  for (const attempt of state.running('dump@h3')) state.finish(attempt, 'failed');
  expect(withUndoneInstances(state.reader, jobName('dump'))).toEqual(['dump', 'dump@h1', 'dump@h10', 'dump@h3']);
  expect(get('/v1/not-repeated-runs?job=dump')).toMatchObject({ runs: get('/v1/not-repeated-runs').runs, total: 5 });
});

it('a single node is shown as in the table, even without a result', () => {
  const { state, get } = start({});
  expect(get('/v1/jobs/dump/nodes/h1').code).toBe('job_node_not_found');
  state.run('dump', ['h1', 'h2']);
  for (const attempt of state.running('dump')) state.finish(attempt, attempt.node === 'h1' ? 'failed' : 'success');
  const { nodes } = get('/v1/jobs/dump/nodes');
  expect(nodes).toHaveLength(hosts.length);
  for (const one of nodes) expect(get(`/v1/jobs/dump/nodes/${one.node}`).node).toEqual(one);
  expect(get('/v1/jobs/dump/nodes/other').code).toBe('job_node_not_found');
});

it.each(['jobs/dump/why?brief=true', 'jobs/dump/why?at=2026-11-23T02:00:00Z', 'not-repeated-runs?job=dump'])(
  '%s reads no more records with more instances',
  (target) => {
    const [few, many] = [100, 300].map((count) => {
      const { state, get } = start({ per_node: true, schedule: '0 0 2 * * *' });
      const matched = hostNames(count);
      matchNodes(state, 'dump', { matched });
      state.nowMs = wallMs(Date.parse('2026-11-22T02:00:00Z') - 1);
      runInstances(state, 'dump', matched, 86_400_000, (node) => (node === matched[0] ? 'Full' : null));
      const before = state.store.reads + state.store.visits;
      expect(get(`/v1/${target}`).code).toBeUndefined();
      return state.store.reads + state.store.visits - before;
    });
    expect(many).toBe(few);
  },
);

it.each([true, false])(
  'the table of more nodes than one slice has each of them once, with per_node: %s',
  (isPerNode) => {
    const { api, state, get } = start({ per_node: isPerNode });
    const all = hostNames(2_100);
    api.members = all.map((name) => ({ ...testMember, name: nodeName(name) }));
    const last = 'h-2099';
    const errorOn = (node: string): string | null => (node === last ? 'Full' : null);
    const ran = [...all.slice(0, 1_001), last];
    if (isPerNode) {
      matchNodes(state, 'dump', { matched: all });
      runInstances(state, 'dump', ran, 60_000, errorOn);
    } else {
      state.run('dump', ran);
      endAttempts(state, state.running('dump'), errorOn);
    }
    const { totals, nodes } = get('/v1/jobs/dump/nodes?_end=3000');
    expect(totals).toMatchObject({ nodes: 2_100, failed: 1 });
    expect(nodes.map(({ node }: { node: string }) => node).sort()).toEqual(all);
    expect(get('/v1/jobs/dump/why').job).toBe(isPerNode ? `dump@${last}` : 'dump');
  },
);

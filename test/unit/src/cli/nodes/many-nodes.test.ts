import { describe, expect, it } from 'vitest';
import { jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { withUsualForms } from '../../../../../src/state/jobs/spelling/usual-forms.ts';
import { explainMissingNode, liveTags } from '../../../../../src/state/nodes/live-tags.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import { hostName, hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';

const hosts = hostNames(6);

/** Two racks of three hosts. The job `dump` has failed on the first host. */
async function start(gapMs = 86_400_000) {
  const api = new ApiHarness();
  api.members = hosts.map((name, at) => ({
    ...testMember,
    name: nodeName(name),
    tags: { ...testMember.tags, role: 'db', rack: at < 3 ? 'a' : 'b', version: at === 0 ? '0.10.0' : '0.11.0' },
  }));
  api.state.setJob('dump', { perNode: true, tags: { role: 'db' }, schedule: '@daily' });
  matchNodes(api.state, 'dump', { matched: hosts });
  runInstances(api.state, 'dump', hosts, gapMs, (node) => (node === hostName(0) ? 'Permission denied' : null));
  const waiting = (): readonly string[] => api.state.reader.list('work').map(({ job }) => job);
  return { api, cli: await commandLineOf(api), waiting };
}

describe('a job with per_node', () => {
  it.each([
    ['run dump --detach', hosts],
    ['run dump --detach --node h-0004', ['h-0004']],
    ['run dump --detach --node-tag rack=b', hosts.slice(3)],
    ['rerun dump --failed-nodes --run', ['h-0000']],
  ])('runs with %j on %j, as one rerun', async (line, nodes) => {
    const { cli, waiting } = await start();
    expect((await cli(...line.split(' '))).error).toContain('carillon rerun 1');
    expect(waiting()).toEqual(nodes.map((node) => `dump@${node}`));
  });

  it("isn't shown as succeeded above a node that fails, even if that doesn't count yet", async () => {
    const { api, cli } = await start(300_000);
    expect(api.state.job('dump').status).toBe('success');
    expect((await cli('status', 'dump')).out).toMatch(/^dump: partly failed\n/);
    expect((await cli('jobs', 'list')).out).toMatch(/^dump .* partly failed/m);
  });

  it('only waits for the end of a pause if all its nodes do', async () => {
    const { cli } = await start();
    await cli('pause', 'dump@h-0000', '--until', '72h');
    expect((await cli('status', 'dump')).out).not.toContain('when the pause ends');
    await cli('pause', 'dump', '--until', '72h');
    expect((await cli('status', 'dump')).out).toContain('when the pause ends');
  });

  it('promises no run on a new node for a time before it joined', async () => {
    const { api, cli } = await start();
    api.signature = { by: { who: 'local', from: '', atMs: api.state.nowMs }, keepsFormer: true };
    const job = { name: 'tick', schedule: '@minutely', command: 'work', per_node: true, tags: { role: 'db' } };
    for (const owner of ['ann', 'bob']) api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...job, owner }) });
    api.state.nowMs = wallMs(api.state.nowMs + 600_000);
    matchNodes(api.state, 'tick', { matched: hosts });
    expect((await cli('why', 'tick@h-0000')).out).toContain('No run is stored: this node has had the current schedule');
  });

  it('does not blame its tags for a run that one node has missed', async () => {
    const { api, cli } = await start();
    api.state.launch('dump@h-0001', 3 * 86_400_000, []);
    expect((await cli('runs', 'dump@h-0001', '--starts', 'missed')).out).toContain('its node was not available');
  });

  it('shows on which nodes its parent blocks it', async () => {
    const { api, cli } = await start();
    const child = { name: 'upload', after: 'dump', per_node: true, placement: 'parent', command: 'work' };
    api.send('POST', '/v1/jobs', { body: JSON.stringify(child) });
    matchNodes(api.state, 'dump', { matched: hosts });
    runInstances(api.state, 'dump', [hostName(0)], 86_400_000, () => 'Permission denied');
    expect((await cli('status', 'upload', '--nodes')).out).toMatch(/^h-0000 +blocked/m);
    expect((await cli('jobs', 'list')).out).toMatch(/^upload .* blocked on 1 node/m);
  });

  it('names a stopped node instead of the tag that binds its instance', async () => {
    const { api } = await start();
    const missing = explainMissingNode(api.state.job(`dump@${hostName(5)}`), liveTags([]));
    expect(missing?.title).toBe('the node h-0005 is not running');
  });

  it("doesn't promise the run of an instance whose node is stopped", async () => {
    const { api, cli } = await start();
    api.members = api.members.slice(0, 3);
    expect((await cli('why', `dump@${hostName(5)}`, '2026-11-22 00:00')).out).toContain('h-0005 is not running');
  });

  it('lists, explains and stops the attempts of its instances', async () => {
    const { api, cli } = await start();
    expect((await cli('runs', '--attempts', 'dump')).out.match(/ (succeeded|failed) /g)).toHaveLength(6);
    expect(JSON.parse(textOf(api.send('GET', '/v1/executions?job=dump&state=failed')))).toHaveLength(1);
    expect(await cli('why', 'dump')).toMatchObject({ out: expect.stringContaining('On h-0000: '), error: '' });
    runInstances(api.state, 'dump', hosts.slice(0, 2), 86_400_000, () => undefined);
    await cli('stop', 'dump', '--all');
    const stops = hosts.flatMap((node) => api.state.running(`dump@${node}`).map(({ stop }) => stop));
    expect(stops).toEqual(['request', 'request']);
  });

  it("can be run and read with a team's token, but only an operator chooses its nodes", async () => {
    const { api } = await start();
    const tokenOf = (name: string, jobs: string): string =>
      JSON.parse(textOf(api.send('POST', '/v1/tokens', { body: JSON.stringify({ name, role: 'runner', jobs }) })))
        .token;
    const [own, other] = [tokenOf('db', 'du'), tokenOf('web', 'web')];
    api.asksForTokens = true;
    const send = (token: string, method: string, path: string, body = '') =>
      api.send(method, path, { headers: { authorization: `Bearer ${token}` }, body });
    const statuses = [
      send(own, 'GET', '/v1/jobs/dump%40h-0000/executions'),
      send(own, 'POST', '/v1/jobs/dump/run'),
      send(own, 'POST', '/v1/jobs/dump%40h-0000/run'),
      send(own, 'POST', '/v1/jobs/dump/run', '{"nodes":["h-0000"]}'),
      send(own, 'POST', '/v1/jobs/dump%40h-0000/planned-runs', '{"at":"1h"}'),
      send(other, 'GET', '/v1/jobs/dump%40h-0000/executions'),
    ].map(({ status }) => status);
    expect(statuses).toEqual([200, 200, 403, 403, 403, 403]);
    expect(JSON.parse(textOf(send(own, 'GET', '/v1/executions')))).toHaveLength(6);
  });

  it.each(['/runs', '/run?wait', '/planned-runs'])('refuses %s, and names its instances', async (path) => {
    const { api } = await start();
    const answer = api.send('POST', `/v1/jobs/dump${path}`, { body: path.includes('planned') ? '{"at":"1h"}' : '' });
    expect(JSON.parse(textOf(answer)).message).toContain('dump@NODE');
  });
});

it('--node-tag cordons, uncordons and lists a rack, and members counts the versions', async () => {
  const { api, cli } = await start();
  expect((await cli('nodes', 'cordon', '--node-tag', 'rack=a')).out).toContain('Cordoned 3 nodes');
  expect(api.state.reader.list('cordons').map(({ node }) => node)).toEqual(hosts.slice(0, 3));
  await cli('nodes', 'uncordon', '--node-tag', 'rack=a');
  expect(api.state.reader.list('cordons')).toEqual([]);
  const { out } = await cli('nodes', '--node-tag', 'rack=a');
  expect([out.match(/^h-/gm)?.length, out]).toEqual([
    3,
    expect.stringContaining('0.11.0 on 2 nodes, 0.10.0 on 1 node'),
  ]);
  expect((await cli('nodes', 'cordon', '--node-tag', 'rack=c')).error).toContain('no node has the tag rack=c');
});

it('--node-tag runs a canary of an ordinary job, and --failed-nodes names the nodes that a run has left out', async () => {
  const { api, cli } = await start();
  api.state.setJob('plain', { tags: { role: 'db' } });
  api.state.run('plain', hosts.slice(0, 3));
  api.state.finishAll('plain');
  expect((await cli('rerun', 'plain', '--failed-nodes', '--run')).error).toMatch(/didn't include h-\[0003–0005\]/);
  await cli('run', 'plain', '--detach', '--node-tag', 'rack=b');
  expect(api.runs.map(({ input }) => input?.node).sort()).toEqual(hosts.slice(3));
});

it('a rollout can have percentages', () => {
  expect(withUsualForms({ rollout: { at_once: '5%', stop_after: '2%' } })).toEqual({
    rollout: { at_once_percent: 5, stop_after_percent: 2 },
  });
  const { state } = new ApiHarness();
  state.setJob('deploy', { rollout: { atOnce: 1, stopAfter: null, atOncePercent: 5, stopAfterPercent: 2 } });
  state.run('deploy', hostNames(110));
  const attempts = state.running('deploy');
  expect(attempts).toHaveLength(5);
  const waitingAfter = attempts.slice(0, 3).map((attempt) => {
    state.finish(attempt, 'failed');
    return state.reader.waitingWork(jobName('deploy')).length;
  });
  expect(waitingAfter).toEqual([105, 105, 0]);
});

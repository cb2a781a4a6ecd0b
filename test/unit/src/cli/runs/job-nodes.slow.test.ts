import { describe, expect, it } from 'vitest';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { epoch, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { nodeOfInstance } from '../../../../../src/state/jobs/instances/names.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import {
  type ErrorOn,
  endAttempts,
  hostNames,
  matchNodes,
  runInstances,
} from '../../../../support/state/fleet-jobs.ts';
import type { StateHarness } from '../../../../support/state/state-harness.ts';

const HOUR_MS = 3_600_000;
const hosts = hostNames(20);

const memberOf = (name: string, status: ClusterMember['status'] = 'alive'): ClusterMember => ({
  ...testMember,
  name: nodeName(name),
  tags: { region: 'global', fleet: 'app' },
  status,
});

const noSpace: ErrorOn = (node) => (node === 'h-0019' ? 'No space left on device' : null);
const twoErrors: ErrorOn = (node) => (/^h-000[2-5]$/.test(node) ? 'Could not resolve host: vault' : noSpace(node));

/** The job has worked everywhere. One host has failed for three days, and four others since the last run. */
function fleetWith(isPerNode: boolean, settings: object = {}) {
  const api = new ApiHarness();
  const { state } = api;
  api.members = hosts.map((name) => memberOf(name));
  const job = { name: 'backup', schedule: '@daily', tags: { fleet: 'app' }, per_node: isPerNode, ...settings };
  api.send('POST', '/v1/jobs', {
    body: JSON.stringify({ ...job, executor: 'shell', executor_config: { command: 'b' } }),
  });
  if (isPerNode) matchNodes(state, 'backup', { matched: hosts });
  const run = (errorOn: ErrorOn): void => {
    state.nowMs = wallMs(state.nowMs + 24 * HOUR_MS);
    if (isPerNode) runInstances(state, 'backup', hosts, 24 * HOUR_MS, errorOn);
    else {
      state.launch('backup', 0, hosts);
      endAttempts(state, state.running('backup'), errorOn);
    }
  };
  for (const errorOn of [() => null, noSpace, noSpace, twoErrors]) run(errorOn);
  const get = (path: string) => JSON.parse(textOf(api.send('GET', path)));
  const namesIn = (query: string): readonly string[] =>
    get(`/v1/jobs/backup/nodes?${query}`).nodes.map(({ node }: { readonly node: string }) => node);
  return { api, get, namesIn, run };
}

/** Gives each waiting attempt its node, or gives it up. */
function assignWaiting(state: StateHarness, isPresent: boolean): void {
  const items = state.reader.list('work').map(({ job, stamp, node }) => ({
    job,
    stamp,
    targets: isPresent ? [{ node: node ?? nodeOfInstance(job), epoch: epoch(1) }] : [],
  }));
  state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
}

/** Runs the job a day later, while these nodes are away for too long. */
function launchWithout(state: StateHarness, isPerNode: boolean, away: readonly string[]): void {
  state.nowMs = wallMs(state.nowMs + 24 * HOUR_MS);
  const jobs = isPerNode ? hosts.map((node) => [`backup@${node}`, [node]] as const) : [['backup', hosts] as const];
  const items = jobs.map(([job, nodes]) => ({
    name: state.job(job).name,
    scheduleRevision: state.job(job).scheduleRevision,
    scheduledAtMs: state.nowMs,
    next: null,
    targets: nodes.filter((node) => !away.includes(node)).map((node) => ({ node: nodeName(node), epoch: epoch(1) })),
    absentNodes: nodes.filter((node) => away.includes(node)).map(nodeName),
  }));
  state.apply({ type: 'launch', nowNs: wallNsOf(state.nowMs), items });
  for (const { name } of items) state.finishAll(name);
  state.nowMs = wallMs(state.nowMs + HOUR_MS);
  assignWaiting(state, false);
}

function runByHand(state: StateHarness, nodes: readonly string[], further: object = {}): void {
  state.nowMs = wallMs(state.nowMs + 1_000);
  const targets = nodes.map((node) => ({ node: nodeName(node), epoch: epoch(1) }));
  state.apply({ type: 'run', name: state.job('backup').name, nowNs: wallNsOf(state.nowMs), targets, ...further });
}

describe.each([
  ['a job on all nodes', false],
  ['a job with per_node', true],
])('the nodes of %s', (_, isPerNode) => {
  it('are grouped by error, and a failing node that is away keeps its error', () => {
    const { api, get } = fleetWith(isPerNode);
    api.members = hosts.map((name) => memberOf(name, /^h-001[6-9]$/.test(name) ? 'failed' : 'alive'));
    expect(get('/v1/jobs/backup/nodes')).toMatchObject({
      totals: { nodes: 20, failed: 5, away: 3, fine: 12 },
      groups: [
        { title: 'Could not resolve host: vault', count: 4, names: 'h-[0002–0005]' },
        { title: 'No space left on device', names: 'h-0019', example: { failures_in_row: 3, absence: 'away' } },
        { title: 'Away', names: 'h-[0016–0018]' },
        { title: 'Fine', count: 12 },
      ],
    });
  });

  it('can be filtered, and come in pages', () => {
    const { get, namesIn } = fleetWith(isPerNode);
    const [, second] = get('/v1/jobs/backup/nodes').groups;
    expect(namesIn('failing&_start=3&_end=5')).toEqual(['h-0005', 'h-0019']);
    expect([namesIn('no_success_since=2d'), namesIn(`group=${second.id}`), namesIn('q=H-0019')]).toEqual(
      Array(3).fill(['h-0019']),
    );
  });

  it('appear in status, also as JSON, and lead to the output and the history of a node', async () => {
    const { api } = fleetWith(isPerNode);
    const cli = await commandLineOf(api);
    const { out } = await cli('status', 'backup');
    expect(out).toMatch(/Failing on 5 of 20 nodes\n.*\n +4 +Could not resolve host: vault .* h-\[0002–0005\]\n/);
    const [, logs = ''] = /carillon (logs .*)/.exec(out) ?? [];
    expect((await cli(...logs.split(' '))).out).toContain('Could not resolve host');
    expect(JSON.parse((await cli('status', 'backup', '--json')).out)).toMatchObject({
      name: 'backup',
      nodes: { total: 20, totals: { failed: 5 } },
    });
    expect((await cli('status', 'backup', '--without-success', '2d')).out).toMatch(
      /^NODE .*\nh-0019 +failed +3 .* No space left on device\n$/,
    );
    const history = JSON.parse((await cli('status', 'backup', '--node', 'h-0019', '--json')).out);
    expect(history.attempts[0]).toMatchObject({ node_name: 'h-0019', state: 'failed' });
    expect(history.attempts.filter((one: { node_name: string }) => one.node_name !== 'h-0019')).toEqual([]);
  });

  it('include one that hangs, although its latest result is a success', async () => {
    const { api, run } = fleetWith(isPerNode);
    run((node) => (node === 'h-0007' ? undefined : null));
    const cli = await commandLineOf(api);
    expect((await cli('status', 'backup')).out).toMatch(/^Running on h-0007 since /m);
  });

  it('are missed if they were away at the due time, until that run is repeated', async () => {
    const { api, get, run } = fleetWith(isPerNode);
    const { state } = api;
    const cli = await commandLineOf(api);
    run(() => null);
    launchWithout(state, isPerNode, hosts.slice(18));
    expect(get('/v1/jobs/backup/nodes').totals).toMatchObject({ missed: 2, fine: 18 });
    expect((await cli('status', 'backup')).out).toMatch(
      /^backup: missed on 2 of 20 nodes\n.* Missed .*--failed-nodes/s,
    );
    expect(get('/v1/members/h-0019/work').states).toContainEqual({ job: 'backup', state: 'missed', title: 'Missed' });
    await cli('rerun', 'backup', '--failed-nodes', '--run');
    assignWaiting(state, true);
    for (const name of state.reader.allNamesAfter('', 100)) state.finishAll(name);
    expect(get('/v1/jobs/backup/nodes').totals.fine).toBe(20);
  });

  it('that have missed an earlier run point to the rerun, and are only removed if that is confirmed', async () => {
    const { api, run } = fleetWith(isPerNode, { latest_only: false });
    const cli = await commandLineOf(api);
    launchWithout(api.state, isPerNode, ['h-0018']);
    run(() => null);
    expect((await cli('rerun', 'backup', '--failed-nodes', '--run')).error).toContain('rerun --not-done --job backup');
    api.members = hosts.map((name) => memberOf(name, name === 'h-0018' ? 'failed' : 'alive'));
    expect((await cli('nodes', 'remove', 'h-0018')).error).toMatch(/h-0018 has 1 run not done.*use --yes/s);
    // The work is still there.
    expect((await cli('nodes', 'remove', 'h-0018', '--yes')).error).toMatch(/has 1 run not done.*h-0018 was removed/s);
  });

  it('get a warning if they run with other parameters than in their failed run', async () => {
    const { api } = fleetWith(isPerNode, { params: [{ name: 'dry', default: 'no' }] });
    const { state } = api;
    const cli = await commandLineOf(api);
    state.nowMs = wallMs(state.nowMs + 1);
    if (isPerNode) await cli('run', 'backup', '--param', 'dry=yes', '--detach');
    else runByHand(state, hosts, { input: { params: { dry: 'yes' } } });
    assignWaiting(state, true);
    endAttempts(
      state,
      (isPerNode ? hosts.map((node) => `backup@${node}`) : ['backup']).flatMap((name) => state.running(name)),
      noSpace,
    );
    expect((await cli('run', 'backup', '--node', 'h-0001', '--detach')).error).not.toContain('another value');
    expect((await cli('run', 'backup', '--node', 'h-0019', '--detach')).error).toContain('another value of dry');
  });

  it('are overdue if they still hang at the next due time, and stopped after a stop', async () => {
    const { api, get, run } = fleetWith(isPerNode);
    const cli = await commandLineOf(api);
    const hangs: ErrorOn = (node) => (node === 'h-0007' ? undefined : null);
    run(hangs);
    expect(get('/v1/jobs/backup/nodes').trouble).toBeUndefined();
    run(hangs);
    expect((await cli('status', 'backup')).out).toMatch(/^backup: overdue on 1 of 20 nodes\n/);
    expect((await cli('why', 'backup')).out).toContain('h-0007');
    expect(textOf(api.send('GET', '/metrics'))).toContain('carillon_job_nodes{job_name="backup",state="overdue"} 1\n');
    const name = isPerNode ? 'backup@h-0007' : 'backup';
    await cli('stop', name, '--all');
    endAttempts(api.state, api.state.running(name), () => 'Terminated');
    expect(get('/v1/jobs/backup/nodes').totals).toMatchObject({ stopped: 1, fine: 19 });
    await cli('pause', name, '--until', '24h');
    expect(get('/v1/jobs/backup/nodes').totals.paused).toBe(isPerNode ? 1 : 20);
  });

  it('can be repeated as a group, by their names', async () => {
    const { api } = fleetWith(isPerNode);
    const cli = await commandLineOf(api);
    await cli('run', 'backup', '--node', 'h-0002', '--node', 'h-0003', '--node', 'h-0002', '--detach');
    const asked = isPerNode
      ? api.state.reader.list('work').map(({ job }) => job.replace('backup@', ''))
      : api.state.running('backup').map(({ node }) => node);
    expect(asked.sort()).toEqual(['h-0002', 'h-0003']);
  });

  it('give logs the output of a failed node, and the problem all its errors', async () => {
    const { api, get } = fleetWith(isPerNode);
    const cli = await commandLineOf(api);
    expect(await cli('logs', 'backup')).toMatchObject({
      out: expect.stringContaining('Could not resolve host'),
      error: expect.stringContaining('on h-0002, where it has not succeeded'),
    });
    expect((await cli('problems')).out).toContain('backup fails on 5 of 20 nodes');
    const { out } = await cli('problems', 'show', get('/v1/problems').causes[0].id);
    expect(out).toMatch(/4 +Could not resolve host: vault .*\n +1 +No space left on device .* h-0019\n/);
  });
});

it('a matching node on which a job has never run is among those without a success', () => {
  const { api, namesIn } = fleetWith(false);
  api.members = [...api.members, memberOf('late'), { ...memberOf('other'), tags: { region: 'global' } }];
  expect(namesIn('no_success_since=2d')).toEqual(['h-0019', 'late']);
});

it('the history of a job on all nodes has one entry for each run', () => {
  const { get } = fleetWith(false);
  const runs = get('/v1/jobs/backup/shared-runs');
  expect(runs).toMatchObject([
    { state: 'partially_failed', succeeded: 15, failed: 5, execution: expect.stringMatching(/-h-0002$/) },
    { failed: 1 },
    { failed: 1 },
    { state: 'succeeded', succeeded: 20 },
  ]);
});

it('many different errors make a table of limited length, which still has each node', () => {
  const { api, get } = fleetWith(false);
  const many = hostNames(26);
  api.state.nowMs = wallMs(api.state.nowMs + HOUR_MS);
  api.state.launch('backup', 0, many);
  endAttempts(api.state, api.state.running('backup'), (node) => `error: ${'x'.repeat(many.indexOf(node) + 1)}yz broke`);
  const { groups, total } = get('/v1/jobs/backup/nodes');
  expect([groups.length, groups.at(-1).title, total]).toEqual([20, '7 other errors', 26]);
});

it('the work of a node has the last result and the last success of its jobs', () => {
  const { get } = fleetWith(false);
  const [result] = get('/v1/members/h-0019/work').results;
  expect(result).toMatchObject({ job: 'backup', state: 'failed', execution: expect.stringMatching(/-h-0019$/) });
  expect(Math.round((Date.parse(result.at) - Date.parse(result.last_success)) / HOUR_MS)).toBe(72);
});

it.each([
  { on: 'one node', tags: { node: 'h-0001' }, nodes: ['h-0001'] },
  { on: 'all nodes', tags: { fleet: 'app' }, nodes: hosts },
])('the work of a node says when the last run of a job for $on was due', ({ tags, nodes }) => {
  const api = new ApiHarness();
  const { state } = api;
  api.members = hosts.map((name) => memberOf(name));
  const job = { name: 'backup', schedule: '@daily', tags };
  api.send('POST', '/v1/jobs', {
    body: JSON.stringify({ ...job, executor: 'shell', executor_config: { command: 'b' } }),
  });
  state.nowMs = wallMs(state.nowMs + 24 * HOUR_MS);
  state.launch('backup', 0, nodes);
  const attempts = state.running('backup');
  endAttempts(state, attempts, () => 'No space left on device');
  const [result] = JSON.parse(textOf(api.send('GET', '/v1/members/h-0001/work'))).results;
  expect(Date.parse(result.scheduled_at)).toBe(attempts[0]?.scheduledAtMs);
  expect(Date.parse(result.at)).toBeGreaterThan(Date.parse(result.scheduled_at));
});

it('the summary calls a job failing if it has only succeeded while the failing node was away', () => {
  const { api, get } = fleetWith(false);
  const summaryAfterSuccessOn = (nodes: readonly string[]) => {
    api.state.nowMs = wallMs(api.state.nowMs + HOUR_MS);
    api.state.launch('backup', 0, nodes);
    endAttempts(api.state, api.state.running('backup'), () => null);
    const { failing, recovered } = get('/v1/runs/summary');
    return { failing: failing.length, recovered: recovered.length };
  };
  expect(summaryAfterSuccessOn(hosts.slice(0, -1))).toEqual({ failing: 1, recovered: 0 });
  expect(summaryAfterSuccessOn(hosts)).toEqual({ failing: 0, recovered: 1 });
});

it('a rerun counts as done if its lost attempt on one node turns out to have succeeded', async () => {
  const { api } = fleetWith(false);
  const { state } = api;
  const cli = await commandLineOf(api);
  const rerun = ['rerun', '--from', new Date(state.nowMs - HOUR_MS).toISOString()];
  await cli(...rerun, '--run');
  const items = state.reader.list('work').map(({ job, stamp, node }) => ({
    job,
    stamp,
    targets: [{ node: nodeName(node ?? ''), epoch: epoch(1) }],
  }));
  state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
  const [lost = expect.fail('the rerun has not started'), ...others] = state.running('backup');
  endAttempts(state, others, () => null);
  state.finish(lost, 'lost');
  state.finish(lost, 'success');
  expect((await cli(...rerun)).error).toContain('There is nothing to repeat');
});

it('a rerun says if a named job does not exist', async () => {
  const cli = await commandLineOf(fleetWith(false).api);
  const { error } = await cli('rerun', '--not-done', '--job', 'backup@h-0019');
  expect(error).toContain('job backup@h-0019 does not exist');
});

it('run-failed includes a failed node, even if a manual run succeeded there while another node hung', async () => {
  const { api, run } = fleetWith(false);
  const { state } = api;
  const cli = await commandLineOf(api);
  run((node) => (node === 'h-0007' ? undefined : noSpace(node)));
  await cli('run', 'backup', '--node', 'h-0019', '--detach');
  endAttempts(state, state.running('backup'), (node) => (node === 'h-0007' ? undefined : null));
  endAttempts(state, state.running('backup'), () => null);
  expect(api.send('POST', '/v1/jobs/backup/run-failed').status).toBeLessThan(300);
  expect(state.reader.list('work').map(({ node }) => node)).toEqual(['h-0019']);
});

it('a node that a manual run has left out is judged by its latest due time', async () => {
  const { api, get, run } = fleetWith(false);
  const { state } = api;
  run(() => null);
  const cli = await commandLineOf(api);
  const chosen = hosts.slice(1, 4);
  for (const node of chosen) {
    runByHand(state, [node], { input: { params: {}, node } });
    endAttempts(state, state.running('backup'), () => (node === chosen[0] ? null : 'No space left on device'));
  }
  expect(get('/v1/jobs/backup/nodes').totals.fine).toBe(18);
  await cli('rerun', 'backup', '--failed-nodes', '--run');
  for (const _ of chosen) {
    assignWaiting(state, true);
    state.finishAll('backup');
  }
  expect(get('/v1/jobs/backup/nodes').totals.fine).toBe(20);
  runByHand(state, hosts.slice(1));
  state.finishAll('backup');
  expect(get('/v1/jobs/backup/nodes').totals).toMatchObject({ missed: 0, fine: 20 });
  await cli('nodes', 'cordon', 'h-0000');
  const [cordon] = state.reader.list('cordons');
  api.members = api.members.map((member) => (member.name === cordon?.node ? { ...member, cordon } : member));
  expect((await cli('run', 'backup', '--detach')).error).toContain('cordoned nodes: h-0000');
});

it("a manual run that a node has missed isn't a reason to dismiss work", () => {
  const { api, get } = fleetWith(false);
  runByHand(api.state, hosts.slice(1), { absentNodes: ['h-0000'] });
  api.state.finishAll('backup');
  assignWaiting(api.state, false);
  expect(get('/v1/not-repeated-runs?job=backup&earlier=true').manual_success_at).toBeUndefined();
});

it('a manual run names the nodes on which the job is paused', async () => {
  const cli = await commandLineOf(fleetWith(true).api);
  await cli('pause', 'backup@h-0003', '--until', '2026-11-28T12:00:00Z');
  expect((await cli('run', 'backup', '--detach')).error).toContain('paused on h-0003');
});

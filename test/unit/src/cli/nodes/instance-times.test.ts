import { describe, expect, it } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { upcomingPlans } from '../../../../../src/state/runs/planned/plan-lists.ts';
import { ApiHarness, testMember, testRules, textOf } from '../../../../support/api/api-harness.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import { hostNames, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';
import { NotifiedWorld } from '../../../../support/state/notified-world.ts';

const hosts = hostNames(7);
const DAY_MS = 86_400_000;
const at = (time: string) => wallMs(Date.parse(`2026-11-22T${time}:00Z`));
const textOfTime = (atMs: number): string => new Date(atMs).toISOString().replace('.000', '');

async function start(settings: object) {
  const api = new ApiHarness();
  const { state } = api;
  api.members = hosts.map((name) => ({ ...testMember, name: nodeName(name) }));
  const job = { name: 'dump', per_node: true, tags: { dc: 'dc1' }, command: 'work', ...settings };
  api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  matchNodes(state, 'dump', { matched: hosts });
  const get = (target: string) => JSON.parse(textOf(api.send('GET', target)));
  /** Lets these nodes become due, and returns the number that have started. */
  const launch = (atMs: number, nodes = hosts, failing: readonly string[] = []): number => {
    const started: string[] = [];
    state.nowMs = wallMs(atMs - 1);
    runInstances(state, 'dump', nodes, DAY_MS, (node) => {
      started.push(node);
      return failing.includes(node) ? 'Permission denied' : null;
    });
    return started.length;
  };
  const dueTimes = hosts.map((node) => {
    const [dueMs = 0] = testRules.dueTimes(state.job(`dump@${node}`), state.nowMs, state.nowMs);
    return { node, dueMs, time: textOfTime(dueMs) };
  });
  return { state, get, launch, dueTimes, cli: await commandLineOf(api) };
}

describe('with per_node and H', () => {
  const settings = { schedule: '0 H 2 * * *' };

  it('each view of an instance has its own time', async () => {
    const { get, cli, dueTimes } = await start(settings);
    for (const { node, time } of dueTimes.slice(0, 2)) {
      expect(get(`/v1/jobs/dump@${node}`).next).toBe(time);
      expect(get(`/v1/jobs/dump@${node}/why`).at).toBe(time);
      expect(get(`/v1/jobs/dump/why?at=${time}`).outcome).toBe('upcoming');
      expect(get(`/v1/members/${node}/work`).due.rows).toMatchObject([{ job: 'dump', at: time }]);
      expect((await cli('jobs', 'next', `dump@${node}`, '-n', '1')).out).toBe(`${time}\n`);
    }
  });

  it('why explains a node that is due at the given time, and for a future one prefers a node that is fine', async () => {
    const { get, launch, dueTimes } = await start(settings);
    const explained = (atMs: number): string => get(`/v1/jobs/dump/why?at=${textOfTime(atMs)}`).job;
    const inOrder = dueTimes.toSorted((a, b) => a.dueMs - b.dueMs);
    const [failing = '', fine] = hosts;
    for (const { node, dueMs } of inOrder) launch(dueMs, [node], [failing]);
    for (const { node, dueMs } of dueTimes) {
      expect(explained(dueMs)).toBe(`dump@${node}`);
      expect(explained(dueMs + DAY_MS)).toBe(`dump@${node}`);
    }
    expect(explained(at('01:00'))).toBe(`dump@${failing}`);
    expect(explained(at('12:00'))).toBe(`dump@${fine}`);
  });

  it('a brief explanation has the same answer and, without a time, is about the first node', async () => {
    const { get, launch, dueTimes } = await start(settings);
    for (const { node, dueMs } of dueTimes.toSorted((a, b) => a.dueMs - b.dueMs)) launch(dueMs, [node], ['h-0006']);
    for (const target of ['dump@h-0006/why?', `dump/why?at=${dueTimes[3]?.time}&`]) {
      const whole = get(`/v1/jobs/${target}`);
      expect(get(`/v1/jobs/${target}brief=true`)).toEqual({ ...whole, detail: '', facts: [], around: [] });
    }
    const { verdict, job } = get('/v1/jobs/dump/why');
    expect(job).toBe('dump@h-0006');
    expect(get('/v1/jobs/dump/why?brief=true')).toMatchObject({ job: `dump@${hosts[0]}`, verdict });
  });

  it('the job shows the range of these times', async () => {
    const { get, cli, dueTimes } = await start(settings);
    const times = dueTimes.map(({ time }) => time).sort();
    const [first, last = ''] = [times[0], times.at(-1)];
    expect(get('/v1/jobs')).toMatchObject([{ next: first }]);
    expect((await cli('status', 'dump')).out).toContain(`Next run: ${first} on the first node, ${last} on the last`);
    expect(await cli('jobs', 'next', 'dump', '-n', '1')).toMatchObject({
      out: `${first}\n`,
      error: expect.stringContaining(last),
    });
  });

  it('the past due times of the job have the results of its instances', async () => {
    const { get, launch, dueTimes } = await start(settings);
    const inOrder = dueTimes.toSorted((a, b) => a.dueMs - b.dueMs);
    for (const { node, dueMs } of inOrder) launch(dueMs, [node], ['h-0006']);
    const times = [...new Set(inOrder.map(({ time }) => time))];
    expect(get('/v1/jobs/dump/backfill?from=2026-11-22').due_times).toEqual(
      times.map((time) =>
        time === dueTimes[6]?.time
          ? { time, state: 'failed', needs_run: true }
          : { time, state: 'succeeded', needs_run: false },
      ),
    );
  });
});

describe('a move of a job with per_node', () => {
  it("to a later time doesn't repeat today's runs", async () => {
    const { state, cli, launch } = await start({ schedule: '0 0 2 * * *' });
    launch(at('02:00'));
    state.nowMs = at('02:02');
    await cli('jobs', 'move', 'dump', '--by=5m', '--yes');
    expect([launch(at('02:05')), launch(at('02:05') + DAY_MS)]).toEqual([0, hosts.length]);
  });

  it("to a time that has passed keeps today's run of each node", async () => {
    const { state, cli } = await start({ schedule: '0 0 2 * * *' });
    state.nowMs = at('01:58');
    await cli('jobs', 'move', 'dump', '--by=-5m', '--yes');
    expect(upcomingPlans(state.reader, { job: null, limit: 10 })).toMatchObject(
      hosts.map((node) => ({ job: `dump@${node}`, scheduledAtMs: at('02:00') })),
    );
  });
});

describe('with per_node, a pause after failures', () => {
  const settings = { schedule: '@hourly', pause_after_failures: 1 };

  it('is shown with its nodes, and as a pause of the job if these are all', async () => {
    const { get, cli, launch } = await start(settings);
    launch(at('02:00'), hosts, ['h-0001']);
    expect((await cli('jobs', 'list')).out).toContain('paused on 1 node');
    expect((await cli('status', 'dump')).out).toContain('Paused on 1 node after 1 failure in a row');
    launch(at('03:00'), hosts, hosts);
    expect(get('/v1/jobs/dump')).toMatchObject({ paused_after_failures: 1, paused_nodes: hosts.length });
  });

  it('keeps the job from being moved if it affects all nodes', async () => {
    const { state, cli, launch } = await start({ ...settings, schedule: '0 0 2 * * *' });
    launch(at('02:00'), hosts, hosts);
    const { out, error } = await cli('jobs', 'move', 'dump', '--by=5m', '--yes');
    expect(out + error).toContain('not due in this period');
    await cli('resume', 'dump');
    await cli('jobs', 'move', 'dump', '--by=5m', '--yes');
    expect(state.job('dump').schedule).toBe('0 5 2 * * *');
  });

  it.each([[['resume dump']], [['jobs disable dump', 'jobs enable dump']]])('ends with %j', async (commands) => {
    const { cli, launch } = await start(settings);
    launch(at('02:00'), hosts, ['h-0001']);
    expect(launch(at('03:00'))).toBe(hosts.length - 1);
    for (const command of commands) await cli(...command.split(' '));
    expect(launch(at('04:00'))).toBe(hosts.length);
  });

  it('causes one alert for all nodes, even if their failures are known', async () => {
    const world = new NotifiedWorld();
    const notify = { on: ['failure'], to: ['slack:https://hooks.slack.com/ops'] } as const;
    world.state.setJob('dump', { perNode: true, schedule: '@daily', pauseAfterFailures: 2, notify });
    matchNodes(world.state, 'dump', { matched: hosts });
    await world.pass(60);
    for (const _ of [1, 2]) {
      runInstances(world.state, 'dump', hosts, DAY_MS, () => 'Permission denied');
      await world.pass(900);
    }
    expect(world.chats.filter((text) => text.includes('carillon resume dump'))).toHaveLength(1);
  });
});

it('the run after a pause is skipped on each node', async () => {
  const { get, cli, launch } = await start({ schedule: '@hourly' });
  await cli('pause', 'dump', '--until', '2026-11-22T12:00:00Z');
  launch(at('02:00'));
  expect(get('/v1/jobs/dump?health=true').runs_after_pause).toBe(true);
  await cli('jobs', 'skip', 'dump', '--after-pause');
  expect(get('/v1/jobs/dump?health=true').runs_after_pause).toBeUndefined();
});

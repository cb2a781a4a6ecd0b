import { describe, expect, it } from 'vitest';
import { epoch, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { isInstanceName, nodeOfInstance } from '../../../../../src/state/jobs/instances/names.ts';
import type { AttemptRecord } from '../../../../../src/state/runs/records.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';
import { endAttempts, matchNodes, runInstances } from '../../../../support/state/fleet-jobs.ts';

const hosts = ['db-1', 'db-2', 'db-3'];
const DAY_MS = 86_400_000;

/** The job `purge` runs on three hosts, of which the first two are canaries. */
async function start(settings: object = {}) {
  const api = new ApiHarness();
  const { state } = api;
  api.members = hosts.map((name) => ({
    ...testMember,
    name: nodeName(name),
    tags: { ...testMember.tags, role: 'db', canary: String(name !== 'db-3') },
  }));
  const post = (path: string, body: object) => api.send('POST', path, { body: JSON.stringify(body) });
  const params = [{ name: 'dry', default: 'no' }];
  post('/v1/jobs', { name: 'purge', schedule: '@daily', tags: { role: 'db' }, command: 'work', params, ...settings });
  matchNodes(state, 'purge', { matched: hosts });
  const cli = await commandLineOf(api);
  const place = (): void => {
    const items = state.reader.list('work').map(({ job, stamp, node }) => {
      const own = isInstanceName(job) ? nodeOfInstance(job) : node;
      return {
        job,
        stamp,
        targets: (own === null ? hosts : [own]).map((name) => ({ node: nodeName(name), epoch: epoch(1) })),
      };
    });
    state.apply({ type: 'assign', nowNs: wallNsOf(state.nowMs), items });
  };
  /** Starts the waiting work, and returns all running attempts. With `placement: parent`, this takes two commands. */
  const assign = (): readonly AttemptRecord[] => {
    place();
    place();
    return state.reader.allNamesAfter('', 100).flatMap((name) => state.running(name));
  };
  /** Ends all work, and returns what has run. */
  const finish = (...failing: readonly string[]): readonly string[] => {
    const attempts = assign();
    state.nowMs = wallMs(state.nowMs + 1_000);
    endAttempts(state, attempts, (node) => (failing.includes(node) ? 'Permission denied' : null));
    return attempts.map(({ node, input }) => `${node} dry=${input?.params.dry}`).sort();
  };
  const run = (...flags: readonly string[]) => cli('run', 'purge', '--detach', ...flags);
  const runOnAll = async (dry: string) =>
    state.job('purge').perNode ? await run('--param', `dry=${dry}`) : state.run('purge', hosts, { params: { dry } });
  const stop = (runs: readonly Pick<AttemptRecord, 'job' | 'runStamp'>[]): void => {
    for (const { job, runStamp } of runs) state.apply({ type: 'stopRun', job, runStamp, nowNs: wallNsOf(state.nowMs) });
  };
  return {
    api,
    state,
    cli,
    post,
    assign,
    finish,
    run,
    runOnAll,
    stop,
    again: () => cli('rerun', 'purge', '--failed-nodes', '--run'),
  };
}

describe.each([{}, { per_node: true }, { retention: { count: 1 } }])('--failed-nodes with %j', (settings) => {
  it('keeps the parameters until the run has succeeded', async () => {
    const { runOnAll, finish, again } = await start(settings);
    await runOnAll('yes');
    finish('db-1', 'db-2');
    await again();
    expect(finish('db-2')).toEqual(['db-1 dry=yes', 'db-2 dry=yes']);
    await again();
    expect(finish()).toEqual(['db-2 dry=yes']);
    await again();
    expect(finish()).toEqual([]);
  });

  it.each([undefined, 'yes', 'no'])(
    'lets a runner repeat failed canaries, after a success with dry=%s',
    async (dry) => {
      const { api, state, run, runOnAll, finish, again } = await start(settings);
      if (dry !== undefined) await runOnAll(dry);
      finish();
      await run('--node-tag', 'canary=true', '--param', 'dry=yes');
      finish('db-1', 'db-2');
      api.send('POST', '/v1/jobs/purge/run-failed', { headers: personWithRoles(api, ['runner', '']) });
      expect(finish()).toEqual(['db-1 dry=yes', 'db-2 dry=yes']);
      expect(state.reader.list('notDone')).toEqual([]);
      await again();
      expect(finish()).toEqual([]);
    },
  );

  it('gives each node its own latest work', async () => {
    const { run, runOnAll, finish, again } = await start(settings);
    await runOnAll('no');
    finish('db-1', 'db-3');
    await run('--node', 'db-1', '--param', 'dry=yes');
    finish('db-1');
    await again();
    expect(finish()).toEqual(['db-1 dry=yes', 'db-3 dry=no']);
  });

  it('`rerun` shows the nodes and parameters, and only starts them with --run', async () => {
    const { cli, run, runOnAll, finish } = await start(settings);
    const rerun = (...flags: readonly string[]) => cli('rerun', 'purge', '--failed-nodes', ...flags);
    await runOnAll('no');
    finish('db-1', 'db-3');
    expect(JSON.parse((await rerun('--json')).out)).toEqual({
      runs: [{ nodes: ['db-1', 'db-3'], input: { params: { dry: 'no' } } }],
      left_out: [],
    });
    expect(finish()).toEqual([]);
    await run('--node', 'db-1', '--param', 'dry=yes');
    finish('db-1');
    const lines = (await rerun()).out.trim().split('\n');
    expect(lines.sort()).toEqual(['Will run purge on db-1 with dry=yes', 'Will run purge on db-3 with dry=no']);
    expect(finish()).toEqual([]);
    await rerun('--run');
    expect(finish()).toEqual(['db-1 dry=yes', 'db-3 dry=no']);
  });

  it('repeats a stopped run once', async () => {
    const { run, assign, stop, finish, again } = await start(settings);
    await run('--node', 'db-1', '--param', 'dry=yes');
    stop(assign());
    finish('db-1');
    await again();
    expect(finish()).toEqual(['db-1 dry=yes']);
    await again();
    expect(finish()).toEqual([]);
  });

  it('leaves out dismissed work', async () => {
    const { post, runOnAll, finish, again } = await start(settings);
    await runOnAll('yes');
    finish('db-1');
    post('/v1/not-repeated-runs/dismiss', { selector: { names: ['purge'] } });
    expect((await again()).error).toMatch(/dismissed|failing on no node/);
    expect(finish()).toEqual([]);
  });

  it('repeats a missed due time with its date', async () => {
    const { state, runOnAll, assign, finish, again } = await start(settings);
    await runOnAll('yes');
    finish();
    const dueMs = state.nowMs;
    for (const name of 'per_node' in settings ? hosts.map((node) => `purge@${node}`) : ['purge'])
      state.launch(name, 0, []);
    state.nowMs = wallMs(dueMs + 60_000);
    await again();
    expect(assign().map(({ scheduledAtMs }) => scheduledAtMs)).toEqual([dueMs, dueMs, dueMs]);
  });
});

it("--failed-nodes doesn't repeat a rollout where it had succeeded before a rerun", async () => {
  const { cli, runOnAll, finish, again } = await start({ rollout: { at_once: 3 } });
  await runOnAll('no');
  finish('db-2', 'db-3');
  await cli('rerun', '--not-done', '--run');
  finish('db-3');
  await again();
  expect(finish()).toEqual(['db-3 dry=no']);
});

describe('a late success of a lost node, after a rerun has repaired another one,', () => {
  async function repairFirstNode(failing: readonly string[]) {
    const world = await start();
    const { state, post, runOnAll, assign, run, finish } = world;
    post('/v1/jobs', { name: 'upload', after: 'purge', placement: 'parent', command: 'work' });
    await runOnAll('no');
    const attempts = assign();
    const lost = attempts.filter(({ node }) => node === 'db-3');
    for (const attempt of lost) state.finish(attempt, 'lost');
    finish(...failing);
    await run('--node', 'db-1');
    expect(finish()).toEqual(['db-1 dry=no']);
    for (const attempt of lost) state.finish(attempt, 'success');
    return world;
  }

  it("doesn't make that node owe the work again", async () => {
    const { cli, finish } = await repairFirstNode(['db-1', 'db-2']);
    await cli('rerun', 'purge', '--run');
    expect(finish()).toEqual(['db-2 dry=no']);
  });

  it('completes the work if no other node owes it', async () => {
    const { api, state, assign } = await repairFirstNode(['db-1']);
    expect(state.job('purge')).toMatchObject({ status: 'success', failure: null, notDone: null });
    expect(assign().map(({ job, node }) => `${job} on ${node}`)).toEqual(hosts.map((node) => `upload on ${node}`));
    state.finishAll('upload');
    expect(JSON.parse(textOf(api.send('GET', '/v1/problems'))).problems).toEqual([]);
  });
});

describe('a job with per_node', () => {
  it('repeats a manual run on the nodes where it was stopped before its start', async () => {
    const { state, runOnAll, stop, finish, again } = await start({ per_node: true });
    await runOnAll('yes');
    stop(state.reader.list('work').slice(1));
    finish();
    await again();
    expect(finish()).toEqual(['db-2 dry=yes', 'db-3 dry=yes']);
  });

  it('repeats a node again while the repetition hangs on another one', async () => {
    const { state, runOnAll, assign, finish, again } = await start({ per_node: true });
    await runOnAll('yes');
    finish('db-1', 'db-2');
    await again();
    endAttempts(state, assign(), (node) => (node === 'db-1' ? undefined : 'Permission denied'));
    expect((await again()).error).toMatch(/on db-1 is running now\npurge: started on db-2/);
  });

  it('names blocked nodes, and leaves their parents alone', async () => {
    const { state, cli, post, assign, finish } = await start({ per_node: true });
    post('/v1/jobs', { name: 'upload', after: 'purge', per_node: true, placement: 'parent', command: 'work' });
    runInstances(state, 'purge', hosts, DAY_MS, (node) => (node === 'db-3' ? null : 'Permission denied'));
    finish('db-3');
    const { error } = await cli('rerun', 'upload', '--failed-nodes', '--run');
    expect(error).toMatch(
      /^Will run upload on db-3\nWarning: the run of upload on db-\[1–2\] starts when purge has succeeded\nupload: started on db-3/,
    );
    expect(assign()).toMatchObject([{ job: 'upload@db-3', startedBy: { parents: [{ job: 'purge@db-3' }] } }]);
  });

  it('refuses to run a step until its parent has run', async () => {
    const { state, cli, post, finish } = await start({ per_node: true });
    post('/v1/jobs', { name: 'upload', after: 'purge', per_node: true, placement: 'parent', command: 'work' });
    expect((await cli('run', 'upload', '--detach')).error).toContain('not run: it runs where purge ran');
    runInstances(state, 'purge', hosts, DAY_MS, () => null);
    finish();
    await cli('run', 'upload', '--detach');
    expect(finish()).toHaveLength(3);
  });

  it('refuses to run an instance on another node', async () => {
    const { cli, finish } = await start({ per_node: true });
    expect((await cli('run', 'purge@db-1', '--node', 'db-2', '--detach')).error).toContain('use purge@db-2');
    expect(finish()).toEqual([]);
  });

  it('only waits for a run on the chosen nodes', async () => {
    const { state, run } = await start({ per_node: true, concurrency: 'forbid' });
    runInstances(state, 'purge', ['db-1'], DAY_MS, () => undefined);
    expect((await run('--node', 'db-2')).error).toMatch(/^purge: started on db-2/);
    expect((await run('--node', 'db-1')).error).toMatch(/^The run waits, .* active on db-1 .*\npurge: queued on db-1/);
  });

  it('names nodes that are offline, and is refused without any other', async () => {
    const { api, run, finish } = await start({ per_node: true });
    api.members = api.members.map((one) => (one.name === 'db-1' ? { ...one, status: 'failed' } : one));
    expect((await run('--node', 'db-1')).error).toContain('not run: db-1 is offline');
    expect(finish()).toEqual([]);
    expect((await run()).error).toContain('Warning: db-1 is offline');
  });

  it('shows the output and the result of each node', async () => {
    const { state, cli, finish } = await start({ per_node: true });
    const running = cli('run', 'purge');
    await expect.poll(() => state.reader.list('work')).toHaveLength(3);
    finish('db-3');
    const { out, error, exitCode } = await running;
    expect(out).toBe('donedoneexit status 1\nPermission denied\n');
    expect(error).toMatch(/Attempt 1 on db-1:.*on db-2:.*on db-3:.*purge: failed on db-3; succeeded on db-\[1–2\]/s);
    expect(exitCode).toBe(5);
  });
});

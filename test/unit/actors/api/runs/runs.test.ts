import { describe, expect, it } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, header, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { rerunFailedNodes } from '../../../../support/api/failed-nodes.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

const params = [
  { name: 'day', required: true },
  { name: 'table', default: 'all' },
];

function withJobs(): ApiHarness {
  const api = new ApiHarness();
  const job = { schedule: '@manually', executor: 'shell', executor_config: { command: 'load' } };
  for (const more of [{ name: 'load', params }, { name: 'plain' }, { name: 'call', executor: 'http' }])
    api.send('POST', '/v1/jobs', { body: JSON.stringify({ ...job, ...more }) });
  return api;
}

const run = (api: ApiHarness, name: string, body?: unknown, headers = {}) =>
  api.send('POST', `/v1/jobs/${name}/run`, {
    ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    headers,
  });

describe('a run with parameters or other options', () => {
  it('a run stores its parameters, including defaults, so that a later run can reuse them', () => {
    const api = withJobs();
    const given = { params: { day: 7 }, command: 'load --all', env: 'A=1', node: 'n0' };
    expect(run(api, 'load', given).status).toBe(200);
    const input = { ...given, params: { day: '7', table: 'all' } };
    const [first] = JSON.parse(textOf(api.send('GET', '/v1/jobs/load/executions')));
    expect(first.input).toEqual(input);
    expect(run(api, 'load', first.input).status).toBe(200);
    expect(JSON.parse(textOf(api.send('GET', '/v1/jobs/load/executions')))[0].input).toEqual(input);
  });

  it('the dates of a past run remain the same after its job got another schedule and time zone', () => {
    const api = new ApiHarness();
    api.signature = { by: { who: 'ann', from: '', atMs: api.state.nowMs }, keepsFormer: true };
    const params = [{ name: 'period', default: '${run.previous} ${run.date:%Y-%m-%d %H:%M}' }];
    const set = (schedule: string, timezone: string) => {
      const job = { name: 'load', schedule, timezone, executor: 'shell', executor_config: { command: 'x' }, params };
      expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
    };
    const shown = () =>
      ['/v1/jobs/load/executions', '/v1/executions'].map(
        (path) => JSON.parse(textOf(api.send('GET', path)))[0].input.params.period,
      );
    set('0 0 2 * * MON', 'Asia/Tokyo');
    run(api, 'load');
    expect(shown()).toEqual(['2026-11-16 2026-11-21 16:05', '2026-11-16 2026-11-21 16:05']);
    api.state.nowMs = wallMs(api.state.nowMs + 60_000);
    api.signature = { by: { who: 'ann', from: '', atMs: api.state.nowMs }, keepsFormer: true };
    set('@daily', 'America/New_York');
    expect(shown()).toEqual(['2026-11-16 2026-11-21 16:05', '2026-11-16 2026-11-21 16:05']);
  });

  it.each([
    ['load', undefined, 'the parameter day is required'],
    ['load', { params: { dya: '1' } }, 'there is no parameter "dya": the job has day, table'],
    ['load', { day: '1' }, 'unknown key "day": expected params, command, env, node, nodes, queue, anyway'],
    ['load', 'day=1', 'the body must be a JSON object, such as {"params":{}}'],
    ['load', { params: ['1'] }, 'params must be a map of strings, such as {"day":"2026-12-01"}'],
    [
      'load',
      { params: { day: 'x'.repeat(40_000) } },
      'the parameters and other options of a run can have at most 32 KiB',
    ],
    ['plain', { params: { day: '1' } }, 'there is no parameter "day": the job has none'],
    ['plain', { command: '' }, 'command must not be empty'],
    ['plain', { node: 'n9' }, 'the node "n9" does not exist: GET /v1/members lists all nodes'],
    ['call', { command: 'x' }, 'job call has the executor http, which does not support command'],
  ])('is refused: %s with %j', (name, body, message) => {
    const api = withJobs();
    const answer = run(api, name, body);
    expect([answer.status, header(answer, 'Carillon-Error')]).toEqual([400, `run_invalid; ${message}`]);
    expect(api.state.attemptsOfJob(name)).toEqual([]);
  });

  it.each(['{"id":"plain","name":"plain"}', 'anything', '[]'])(
    "accepts the request body %s, which Dkron's clients send",
    (body) => {
      const api = withJobs();
      expect(run(api, 'plain', body).status).toBe(200);
      expect(api.state.attemptsOfJob('plain')[0]).not.toHaveProperty('input');
    },
  );

  it.each([
    ['plain', { parms: { day: '1' } }, 'unknown key "parms" is ignored: did you mean params?'],
    [
      'plain',
      { delay: '1h' },
      'unknown key "delay" is ignored: expected one of params, command, env, node, queue, anyway',
    ],
  ])('causes a warning about a key that has no effect: %s with %j', (name, body, warning) => {
    const answer = run(withJobs(), name, body);
    expect([answer.status, header(answer, 'Carillon-Warning')]).toEqual([200, warning]);
  });

  it.each(['load', 'plain'])('a run with a start time is refused, because it would start immediately: %s', (name) => {
    const api = withJobs();
    const answer = run(api, name, { at: '2099-01-01T00:00:00Z', params: { day: '1' } });
    expect([answer.status, header(answer, 'Carillon-Error')]).toEqual([
      400,
      expect.stringMatching(
        /^run_invalid; "at" is not supported, because this request starts the job immediately. .*planned-runs/,
      ),
    ]);
    expect(api.state.attemptsOfJob(name)).toEqual([]);
  });

  it('setting the command, the environment or the node of a run requires the `operator` role', () => {
    const api = withJobs();
    const made = api.send('POST', '/v1/tokens', { body: JSON.stringify({ name: 'ann', role: 'runner' }) });
    api.asksForTokens = true;
    const headers = { authorization: `Bearer ${JSON.parse(textOf(made)).token}` };
    expect(run(api, 'load', { params: { day: '1' } }, headers).status).toBe(200);
    for (const more of [{ command: 'x' }, { env: 'A=1' }, { node: 'n0' }])
      expect(run(api, 'load', { params: { day: '1' }, ...more }, headers).status).toBe(403);
    expect(api.send('POST', '/v1/jobs/load/toggle', { headers }).status).toBe(403);
  });

  it('a run with a different command requires the `operator` role for all secrets of the job', () => {
    const api = new ApiHarness();
    const job = { schedule: '@manually', executor: 'shell', executor_config: { command: 'load' } };
    for (const owner of ['billing', 'shop']) {
      const body = { ...job, name: `billing-${owner}`, env_secrets: { PGPASSWORD: `${owner}-db` } };
      expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(body) }).status).toBe(201);
    }
    api.state.apply({ type: 'setAllowList', node: nodeName('n0'), prefixes: ['billing-'] });
    const headers = personWithRoles(api, ['operator', 'billing-'], ['runner', 'shop-']);
    expect(run(api, 'billing-billing', { command: 'env' }, headers).status).toBe(200);
    const refused = run(api, 'billing-shop', { command: 'env' }, headers);
    expect([refused.status, textOf(refused)]).toEqual([403, expect.stringContaining('the secret shop-db')]);
    expect(run(api, 'billing-shop', {}, headers).status).toBe(200);
  });
});

it('a job that was just created on another server can be run on this one', () => {
  const api = new ApiHarness();
  api.leader = nodeName('n2');
  expect(run(api, 'new').status).toBe(404);
  const body = JSON.stringify({
    name: 'new',
    schedule: '@manually',
    executor: 'shell',
    executor_config: { command: 'x' },
  });
  api.catchUp = () => api.send('POST', '/v1/jobs', { body });
  expect(run(api, 'new').status).toBe(200);
});

describe('a run with an Idempotency-Key', () => {
  const key = { idempotencyKey: 'order-7' };
  const launchOf = (api: ApiHarness, name: string, body?: unknown, headers = key) =>
    header(run(api, name, body, headers), 'Carillon-Launch');
  const runsOf = (api: ApiHarness, name: string): number =>
    JSON.parse(textOf(api.send('GET', `/v1/jobs/${name}/executions`))).length;

  it('a run with an idempotency key starts once, even if the client repeats the request', () => {
    const api = withJobs();
    const first = launchOf(api, 'plain');
    expect(first).toMatch(/^\d+$/);
    expect(launchOf(api, 'plain')).toBe(first);
    expect(runsOf(api, 'plain')).toBe(1);
  });

  it('a repeated request starts another run if its idempotency key or job is different, or after 24 hours', () => {
    const api = withJobs();
    const first = launchOf(api, 'plain');
    expect(launchOf(api, 'plain', undefined, { idempotencyKey: 'order-8' })).not.toBe(first);
    expect(launchOf(api, 'call')).not.toBe(first);
    api.state.nowMs = wallMs(api.state.nowMs + 24 * 3_600_000);
    expect(launchOf(api, 'plain')).not.toBe(first);
    expect(runsOf(api, 'plain')).toBe(3);
  });

  it('a run is rejected if its idempotency key belongs to a run with other parameters', () => {
    const api = withJobs();
    run(api, 'load', { params: { day: 1 } }, key);
    const second = run(api, 'load', { params: { day: 2 } }, key);
    expect(second.status).toBe(400);
    expect(textOf(second)).toContain('this Idempotency-Key belongs to a run with other parameters');
    expect(runsOf(api, 'load')).toBe(1);
  });

  it('a request with the same idempotency key starts a run if the first request was refused', () => {
    const api = withJobs();
    expect(run(api, 'load', {}, key).status).toBe(400);
    expect(run(api, 'load', { params: { day: 1 } }, key).status).toBe(200);
  });

  it('a request with the same idempotency key starts another run if the job was deleted and created again', () => {
    const api = withJobs();
    const first = launchOf(api, 'plain');
    api.send('DELETE', '/v1/jobs/plain');
    const job = { name: 'plain', schedule: '@manually', executor: 'shell', executor_config: { command: 'load' } };
    api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
    expect(launchOf(api, 'plain')).not.toBe(first);
  });

  it('a run is rejected if its idempotency key is too long', () => {
    expect(run(withJobs(), 'plain', undefined, { idempotencyKey: 'x'.repeat(256) }).status).toBe(400);
  });
});

describe('a run on the failed nodes', () => {
  const withNodes = (more = {}): ApiHarness => {
    const api = withJobs();
    const rollout = { at_once: 3, stop_after: 1 };
    const job = {
      name: 'deploy',
      schedule: '@manually',
      executor: 'shell',
      executor_config: { command: 'x' },
      rollout,
      ...more,
    };
    api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
    api.members = ['n0', 'n1', 'n2', 'n3'].map((name) => ({ ...testMember, name: nodeName(name) }));
    return api;
  };
  const runFailed = (api: ApiHarness) => api.send('POST', '/v1/jobs/deploy/run-failed');

  it('a run on the failed nodes includes those on which the rollout did not start', () => {
    const api = withNodes();
    expect(textOf(runFailed(api))).toContain('has not run yet');
    api.state.run('deploy', ['n0', 'n1', 'n2', 'n3']);
    expect(textOf(runFailed(api))).toContain('is still running');
    for (const attempt of api.state.running('deploy'))
      api.state.finish(attempt, attempt.node === 'n0' ? 'success' : 'failed');
    expect(rerunFailedNodes(api, 'deploy')).toEqual(['n1', 'n2', 'n3']);
  });

  it('a rollout whose job was disabled is a partial failure in every view, and can be completed', () => {
    const api = withNodes({ schedule: '@every 1h', rollout: { at_once: 1 } });
    const bodyOf = (method: string, target: string) => JSON.parse(textOf(api.send(method, target)));
    const reason = 'not started on 3 more nodes, because the job was disabled';
    api.state.adoptRules();
    api.state.nowMs = wallMs(api.state.nowMs + 60_000);
    api.state.launch('deploy', 0, ['n0', 'n1', 'n2', 'n3']);
    api.send('POST', '/v1/jobs/deploy/toggle');
    for (const attempt of api.state.running('deploy')) api.state.finish(attempt, 'success');
    api.state.assignAll();
    api.send('POST', '/v1/jobs/deploy/toggle');

    const [{ run: id }] = bodyOf('GET', '/v1/jobs/deploy/executions?run');
    const answer = `Succeeded on n0 after 5 ms; ${reason}`;
    expect(bodyOf('GET', `/v1/runs/${id}`)).toMatchObject({ state: 'partially_failed', answer });
    expect(bodyOf('GET', '/v1/jobs/deploy/why')).toMatchObject({ outcome: 'partially_failed', answer });
    expect(bodyOf('GET', '/v1/jobs/deploy').status).toBe('partially_failed');
    expect(bodyOf('GET', '/v1/problems').problems).toMatchObject([{ state: 'partially_failed', error: reason }]);
    expect(rerunFailedNodes(api, 'deploy')).toEqual(['n1', 'n2', 'n3']);
  });

  describe('if the job does not run on all matching nodes', () => {
    const stopped = { at_once: 1, stop_after: 1 };
    type Names = readonly string[];
    const cases: readonly (readonly [string, more: object, ran: Names, offline: Names, repeated: Names])[] = [
      ['repeats a job for one node on any that matches', {}, ['n2'], ['n2'], ['any']],
      ['repeats it where it failed, of two nodes', { tags: { dc: 'dc1:2' } }, ['n1', 'n2'], [], ['n2']],
      ['replaces one of two nodes', { tags: { dc: 'dc1:2' } }, ['n1', 'n2'], ['n2'], ['n0']],
      [
        'adds nodes that a stopped rollout left out',
        { tags: { dc: 'dc1:2' }, rollout: stopped },
        ['n2', 'n3'],
        [],
        ['n2', 'n3'],
      ],
    ];
    it.each(cases)('%s', (_, more, ran, offline, repeated) => {
      const api = withNodes(more);
      api.send('PUT', '/v1/settings', { body: '{"untagged_jobs":"one"}' });
      api.state.run('deploy', ran);
      for (const attempt of api.state.running('deploy'))
        api.state.finish(attempt, attempt.node === 'n1' ? 'success' : 'failed');
      api.members = api.members.map((member) =>
        offline.includes(member.name) ? { ...member, status: 'failed' } : member,
      );
      expect(rerunFailedNodes(api, 'deploy')).toEqual(repeated);
    });
  });

  it('a runner repeats the failed run of the job, and never a later trial with another command', () => {
    const api = withNodes();
    const headers = personWithRoles(api, ['runner', '']);
    for (const input of [undefined, { command: 'reset --force' }]) {
      expect(run(api, 'deploy', input).status).toBe(200);
      for (const attempt of api.state.running('deploy')) api.state.finish(attempt, 'failed');
    }
    expect(api.send('POST', '/v1/jobs/deploy/run-failed', { headers }).status).toBe(200);
    api.state.assignAll();
    expect(api.state.running('deploy').map(({ input }) => input)).toEqual([{ params: {} }]);
  });

  it('a run on the failed nodes is listed with its progress, and can be stopped and continued', () => {
    const api = withNodes({ rollout: null });
    const read = (target: string) => JSON.parse(textOf(api.send('GET', target)));
    const end = (outcome: 'success' | 'failed', ...nodes: readonly string[]): void => {
      for (const one of api.state.running('deploy')) if (nodes.includes(one.node)) api.state.finish(one, outcome);
    };
    api.state.adoptRules();
    api.state.run('deploy', ['n0', 'n1', 'n2', 'n3']);
    end('success', 'n0');
    end('failed', 'n1', 'n2', 'n3');
    api.state.setJob('deploy', { rollout: { atOnce: 2, stopAfter: null } });
    rerunFailedNodes(api, 'deploy');
    end('success', 'n1');
    expect(read('/v1/reruns')).toEqual([]);
    const [rerun] = read('/v1/reruns?kind=all');
    expect(rerun).toMatchObject({ id: 1, kind: 'failed_nodes', state: 'running', total: 1, running: 1 });
    const [step] = read('/v1/reruns/1').steps;
    expect(step).toMatchObject({ job: 'deploy', state: 'running', nodes: { pending: 2, succeeded: 1, failed: 0 } });
    expect(api.send('DELETE', '/v1/reruns/1').status).toBe(200);
    end('success', 'n2');
    expect(read('/v1/reruns/1')).toMatchObject({ state: 'stopped', steps: [{ state: 'partially_failed' }] });
    expect(read('/v1/problems').problems).toMatchObject([{ job: 'deploy', state: 'partially_failed' }]);
    expect(rerunFailedNodes(api, 'deploy')).toEqual(['n3']);
    end('success', 'n3');
    expect(read('/v1/problems').problems).toEqual([]);
    expect(read('/v1/reruns?kind=failed_nodes')).toMatchObject([{ id: 2, state: 'finished', succeeded: 1 }, { id: 1 }]);
  });

  it('a run on the failed nodes is rejected if all nodes have succeeded', () => {
    const api = withNodes();
    api.members = api.members.slice(0, 3);
    api.state.run('deploy', ['n0', 'n1', 'n2']);
    for (const attempt of api.state.running('deploy')) api.state.finish(attempt, 'success');
    expect(textOf(runFailed(api))).toContain('has succeeded on all nodes');
  });
});

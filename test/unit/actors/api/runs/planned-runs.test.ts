import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  // The current time is 2026-11-21T07:05:00Z.
  const body = JSON.stringify({
    name: 'a',
    schedule: '@manually',
    timezone: 'Europe/Berlin',
    params: [{ name: 'day' }],
  });
  api.send('POST', '/v1/jobs', { body });
});

const path = '/v1/jobs/a/planned-runs';
const send = (method: string, target: string, body?: unknown): [status: number, body: unknown] => {
  const answer = api.send(method, target, body === undefined ? {} : { body: JSON.stringify(body) });
  return [answer.status, JSON.parse(textOf(answer))];
};

describe('planned runs', () => {
  it('are created, listed and cancelled', () => {
    const run = {
      id: '3630439294d5d3a1',
      job: 'a',
      at: '2026-11-21T22:00:00+01:00',
      params: { day: 'x' },
      by: 'local',
      state: 'planned',
      phase: 'planned',
      reason: '',
      definition: 'at_start',
    };
    expect(send('POST', path, { at: '22:00', params: { day: 'x' } })).toEqual([201, { ...run, changed: true }]);
    expect(send('GET', path)).toEqual([200, [{ ...run, cursor: expect.any(String) }]]);
    expect(send('GET', '/v1/planned-runs')).toEqual([200, [{ ...run, cursor: expect.any(String) }]]);
    const cancelled = {
      ...run,
      state: 'cancelled',
      phase: 'settled',
      reason: 'cancelled',
      explanation: 'cancelled',
      result: 'skipped',
    };
    for (const changed of [true, false])
      expect(send('DELETE', `${path}/${run.id}`)).toEqual([200, { ...cancelled, changed }]);
    expect(send('GET', `${path}/${run.id}`)).toEqual([200, cancelled]);
    expect(send('DELETE', `${path}/other`)).toMatchObject([404, { code: 'planned_run_not_found' }]);
    expect(send('GET', path)).toEqual([200, []]);
  });

  it.each([
    ['07:00', '2026-11-22T07:00:00+01:00'],
    ['2027-03-28 02:30', '2027-03-28T03:00:00+02:00'],
    ['2026-11-21T06:05:00Z', '2026-11-21T07:05:00+01:00'],
    ['2026-12-24T18:00:00Z', '2026-12-24T19:00:00+01:00'],
  ])('runs that are planned for %s start at %s', (at, expected) => {
    expect(send('POST', path, { at })).toMatchObject([201, { at: expected }]);
  });

  it.each([
    [{}, /^at is missing: it must be a string, such as "22:00"$/],
    [{ at: '2026-02-30 09:00' }, /^at must be a time such as/],
    [{ at: '2026-11-21T06:04:00Z' }, /must be in the future/],
    [{ at: 'today 08:00' }, /must be in the future/],
    [{ at: '22:00', command: 'rm' }, /^unknown key "command": expected at, params$/],
    [{ at: '22:00', params: { day: 2 ** 53 + 2 } }, /would lose digits: put quotes around it$/],
    [{ at: '22:00', params: { moon: 'full' } }, /moon/],
  ])('are refused with the body %j', (body, message) => {
    expect(send('POST', path, body)).toMatchObject([
      400,
      { code: 'run_invalid', message: expect.stringMatching(message) },
    ]);
  });
});

describe('a service that plans runs with its own keys, and only has the role runner', () => {
  const HOUR = 3_600_000;
  let authorization: string;
  beforeEach(() => {
    api.state.adoptRules();
    api.state.setJob('a', { schedule: '@manually', params: [day], retention: { count: 1, age: null } });
    const token = api.send('POST', '/v1/tokens', { body: '{"name":"shop","role":"runner"}' });
    authorization = `Bearer ${JSON.parse(textOf(token)).token}`;
    api.asksForTokens = true;
  });
  const day = { name: 'day', default: 'today', choices: null, help: null };

  function ask(method: string, target: string, idempotencyKey = '', body?: object): [status: number, body: unknown] {
    const sent = { headers: { authorization, idempotencyKey }, body: body === undefined ? '' : JSON.stringify(body) };
    const answer = api.send(method, target, sent);
    return [answer.status, JSON.parse(textOf(answer))];
  }
  const plan = (key: string, params: object = { day: 'x' }) => ask('POST', path, key, { at: '1h', params });
  const read = (key: string, job = 'a') => ask('GET', `/v1/jobs/${job}/planned-runs/${key}`);

  /** Lets time pass, starts the runs that are due, and lets them end. */
  function pass(ms: number, outcome: 'success' | 'failed' = 'success', job = 'a'): void {
    const { state } = api;
    state.nowMs = wallMs(state.nowMs + ms);
    state.startPlans();
    state.assignAll();
    for (const record of state.running(job)) state.finish(record, outcome);
    state.apply({ type: 'prune', items: [{ job: jobName(job), endedBeforeMs: null }] });
  }

  function runManually(job = 'a'): void {
    api.state.run(job);
    pass(0, 'success', job);
  }

  it('gets the same run if it repeats a request, before and after the run', () => {
    const first = plan('order-1');
    expect(first).toMatchObject([201, { id: 'order-1', state: 'planned' }]);
    pass(1_000);
    expect(plan('order-1')).toEqual([201, { ...(first[1] as object), changed: false }]);
    pass(HOUR);
    expect(plan('order-1')).toMatchObject([201, { state: 'started', result: 'succeeded' }]);
    pass(2 * HOUR);
    expect(api.state.job('a').successCount).toBe(1);
  });

  it.each([[{ day: 'y' }], [{}]])('cannot use a key again with the parameters %j', (params) => {
    plan('order-1');
    expect(plan('order-1', params)).toMatchObject([400, { code: 'run_invalid' }]);
    pass(HOUR);
    expect(plan('order-1', { day: 'y' })).toMatchObject([400, { code: 'run_invalid' }]);
    expect(read('order-1')).toMatchObject([200, { params: { day: 'x' }, result: 'succeeded' }]);
  });

  it('cannot use a key again for another time', () => {
    const at = (time: string) => ask('POST', path, 'order-1', { at: time });
    expect(at('22:00')).toMatchObject([201, { at: '2026-11-21T22:00:00Z' }]);
    expect(at('23:00')).toMatchObject([400, { code: 'run_invalid', message: expect.stringContaining('use PUT') }]);
    expect(at('90m')).toMatchObject([400, { code: 'run_invalid' }]);
    pass(20 * HOUR);
    for (const same of ['22:00', '2026-11-21T22:00:00Z'])
      expect(at(same)).toMatchObject([201, { result: 'succeeded' }]);
  });

  it('can move a run, and plan a cancelled one again, until it has started', () => {
    const move = (at: string) => ask('PUT', `${path}/order-1`, '', { at });
    expect(move('2h')).toMatchObject([404, { code: 'planned_run_not_found' }]);
    plan('order-1');
    expect(move('2h')).toMatchObject([200, { id: 'order-1', at: '2026-11-21T09:05:00Z', params: { day: 'x' } }]);
    pass(HOUR);
    expect(ask('DELETE', `${path}/order-1`)).toMatchObject([200, { state: 'cancelled' }]);
    expect(move('3h')).toMatchObject([200, { state: 'planned', at: '2026-11-21T11:05:00Z' }]);
    pass(2 * HOUR);
    expect(api.state.job('a').successCount).toBe(0);
    pass(HOUR);
    expect([api.state.job('a').successCount, move('1h')]).toMatchObject([1, [409, { code: 'planned_run_started' }]]);
  });

  it('reads why its run has not started after the job was deleted, of which the user was warned', () => {
    for (const key of ['order-1', 'order-2']) plan(key);
    api.asksForTokens = false;
    api.signature = { by: { who: 'ann', from: '', atMs: api.state.nowMs }, keepsFormer: true };
    const body = JSON.stringify({ name: 'a', schedule: '@manually', params: [{ name: 'date' }] });
    for (const { headers } of [api.send('POST', '/v1/jobs', { body }), api.send('DELETE', '/v1/jobs/a')])
      expect(JSON.stringify(headers)).toContain('2 planned runs');
    expect(read('order-1')).toMatchObject([200, { state: 'not_run', reason: expect.stringContaining('deleted') }]);
  });

  it('can page through more runs than one response contains', () => {
    for (let order = 0; order < 1_200; order += 1) plan(`order-${order}`);
    const pageAt = (query: string) => api.send('GET', `${path}${query}`, { headers: { authorization } });
    const pages = ['', '?_start=1000'].map(pageAt);
    const ids = pages.map((page) => JSON.parse(textOf(page)).map(({ id }: { id: string }) => id));
    expect([ids.map(({ length }) => length), new Set(ids.flat()).size]).toEqual([[1_000, 200], 1_200]);
    for (const { headers } of pages) expect(JSON.stringify(headers)).toMatch(/X-Total-Count\W+1200/i);
  });

  it('can cancel a run until it starts, and a repeated request does not plan it again', () => {
    for (const key of ['order-1', 'order-2']) plan(key);
    expect(ask('DELETE', `${path}/order-1`)).toMatchObject([200, { state: 'cancelled' }]);
    expect(plan('order-1')).toMatchObject([201, { state: 'cancelled' }]);
    pass(HOUR);
    expect(api.state.job('a').successCount).toBe(1);
    expect(ask('DELETE', `${path}/order-2`)).toMatchObject([409, { code: 'planned_run_started' }]);
  });

  it('reads the result after retention has deleted the run, and after the job was renamed', () => {
    const rename = (name: string, to: string) =>
      api.state.apply({ type: 'renameJob', name: jobName(name), to: jobName(to), nowMs: api.state.nowMs });
    for (const key of ['order-1', 'order-2']) plan(key);
    pass(HOUR, 'failed');
    plan('order-3');
    const results = (job: string) => ['order-1', 'order-2', 'order-3'].map((key) => read(key, job));
    expect(api.state.attemptsOfJob('a')).toHaveLength(1);
    rename('a', 'b');
    const failed = { result: 'failed', run: expect.any(String) };
    expect(results('b')).toMatchObject(
      [failed, failed, { state: 'planned' }].map((run) => [200, { ...run, job: 'b' }]),
    );
    pass(HOUR, 'success', 'b');
    runManually('b');
    rename('b', 'c');
    expect(results('c')).toMatchObject(
      [failed, failed, { result: 'succeeded' }].map((run) => [200, { ...run, job: 'c' }]),
    );
  });

  it('finds a run for a day after its end, and can then use the key again', () => {
    plan('order-1');
    pass(HOUR);
    plan('order-2');
    ask('DELETE', `${path}/order-2`);
    pass(24 * HOUR - 1);
    for (const _ of [1, 2]) runManually();
    expect([read('order-1'), read('order-2')]).toMatchObject([
      [200, { result: 'succeeded' }],
      [200, { state: 'cancelled' }],
    ]);
    pass(1);
    for (const _ of [1, 2]) runManually();
    expect([read('order-1')[0], read('order-2')[0], api.state.reader.list('planIndex')]).toEqual([404, 404, []]);
    expect(plan('order-1', { day: 'y' })).toMatchObject([201, { state: 'planned' }]);
  });

  it('finds its runs after a backup was restored', () => {
    const keys = ['deleted', 'stored', 'cancelled', 'planned'];
    for (const key of keys.slice(0, 3)) plan(key);
    ask('DELETE', `${path}/cancelled`);
    pass(HOUR);
    plan('planned');
    const before = keys.map((key) => read(key));
    const { state: original } = api;
    api = new ApiHarness();
    api.state.adoptRules();
    api.state.nowMs = original.nowMs;
    restoreBytes(api.state, backupBytes(original), (command) => api.state.apply(command));
    api.asksForTokens = true;
    expect(keys.map((key) => read(key))).toEqual(before);
    expect(keys.map((key) => plan(key)[1])).toEqual(before.map(([, run]) => ({ ...(run as object), changed: false })));
    pass(HOUR);
    expect([read('planned'), api.state.job('a').successCount]).toMatchObject([[200, { result: 'succeeded' }], 3]);
  });
});

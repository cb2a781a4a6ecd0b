import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { epoch, jobName, nodeName, wallMs, wallNsOf, ZERO_INSTANT } from '../../../../../src/common/units.ts';
import { hostOf } from '../../../../../src/state/runs/calls/hosts.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';

const namesOf = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `customer-${String(at).padStart(3, '0')}`);
const linesOf = (text: string): readonly string[] => text.trimEnd().split('\n');

describe('after more jobs have failed for the same reason than a list shows', () => {
  const names = namesOf(520);
  let api: HttpApi;
  beforeAll(async () => {
    api = await HttpApi.start();
    const { state } = api.harness;
    for (const name of names) {
      state.setJob(name);
      state.launch(name, 1);
      for (const attempt of state.running(name)) state.finish(attempt, 'failed', 'exit status 1\nERROR no database');
    }
    state.nowMs = wallMs(state.nowMs + 1_000);
  });
  afterAll(() => api.close());

  it('status fits on one screen, begins with the cause, and has the true totals', async () => {
    const { out } = await api.cli(['status']);
    expect(linesOf(out).length).toBeLessThanOrEqual(24);
    expect(out).toMatch(/^carillon status .*\n520 jobs .* 520 failing\n\nProblems\n.*\n.* 520 +failed .*no database/);
    expect(out).toContain('and 517 more\n');
    expect(out).toContain('To repeat all 520 runs');
  });

  it('problems lists the cause without a subcommand', async () => {
    const { out } = await api.cli(['problems']);
    expect(linesOf(out)).toEqual([expect.stringMatching(/^ID /), expect.stringMatching(/ 520 +failed /)]);
  });

  it('a rerun has a short plan, shows its progress with an estimate, and its runs are left out by reason', async () => {
    const { state } = api.harness;
    const rerun = (...more: string[]) => api.cli(['rerun', ...more]);
    expect(linesOf((await rerun('--not-done', '--run', '--at-once', '10')).out)).toEqual([
      expect.stringMatching(/^OUTCOME/),
      expect.stringMatching(/^failed +520 .* customer-000, customer-001, customer-002 and 517 more$/),
    ]);
    state.assignAll();
    state.nowMs = wallMs(state.nowMs + 20_000);
    for (const attempt of names.flatMap((name) => state.running(name))) state.finish(attempt, 'success');
    const { out } = await rerun('1');
    expect(out).toContain('\nAt this rate: about 17 min left\n');
    expect(linesOf(out).length).toBeLessThanOrEqual(24);
    expect((await api.cli(['status'])).out).toContain(
      'Rerun 1 is in progress: 10 of 520 runs have ended, about 17 min',
    );
    expect(linesOf((await rerun('--not-done')).out)).toEqual([
      expect.stringMatching(/^LEFT OUT/),
      expect.stringMatching(/ and 497 more +500 .* is part of rerun 1$/),
      expect.stringMatching(/ and 7 more +10 .* is running now$/),
    ]);
  });
});

it('during a burst, status says how many runs wait for each pool, and for how long at the recent rate', async () => {
  const api = await HttpApi.start();
  try {
    const { harness } = api;
    const { state } = harness;
    for (const pool of ['db', 'mail']) state.apply({ type: 'setPool', name: pool, size: 2 });
    const names = namesOf(30);
    for (const [at, name] of names.entries()) {
      state.setJob(name, at < 22 ? { pool: 'db' } : { pool: 'mail', owner: 'sales' });
      state.run(name);
    }
    for (const attempt of names.slice(0, 2).flatMap((name) => state.running(name))) state.finish(attempt, 'success');
    state.nowMs = wallMs(state.nowMs + 4_000);
    const { out } = await api.cli(['status']);
    expect(out).toMatch(/\nQueues\n.*\n +20 +the pool db +about 40 s left\n +6 +the pool mail +-\n/);
    expect(JSON.parse(String(harness.send('GET', '/v1/queues?owner=sales').body))).toMatchObject({
      total: 6,
      queues: [{ waits_for: 'pool', name: 'mail', runs: 6 }],
    });
  } finally {
    await api.close();
  }
});

it('the estimate for a host does not grow while calls are in progress, and the reserve is not called running', async () => {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const { state } = api.harness;
  const names = namesOf(12);
  const items = names.map((name, at) => {
    state.setJob(name, { executor: 'http', executorConfig: { method: 'GET', url: 'http://app:8000/' } });
    const target = { node: nodeName('n0'), epoch: epoch(1) };
    const targets = [at < 4 ? target : ({ ...target, waits: true, host: hostOf(state.job(name)) ?? '' } as const)];
    const { scheduleRevision } = state.job(name);
    return {
      name: jobName(name),
      scheduleRevision,
      scheduledAtMs: wallMs(state.nowMs + 1),
      targets,
      next: ZERO_INSTANT,
    };
  });
  state.apply({ type: 'launch', nowNs: wallNsOf(state.nowMs), items });
  state.nowMs = wallMs(state.nowMs + 10_000);
  for (const attempt of names.slice(0, 2).flatMap((name) => state.running(name)))
    state.finish({ ...attempt, startedAtNs: wallNsOf(state.nowMs) }, 'success');
  state.nowMs = wallMs(state.nowMs + 9_000);
  const { out } = await api.cli(['status']);
  expect(out).toMatch(/ 8 +a connection to .* about 40 s left\n/);
  expect(out).toContain(' running or about to start ');
});

it('status does not suggest dismissing all runs if it only lists those that cannot be repeated', async () => {
  const api = await HttpApi.start();
  onTestFinished(() => api.close());
  const { state } = api.harness;
  state.setJob('pay');
  state.launch('pay', 1);
  for (const attempt of state.running('pay')) state.finish(attempt, 'failed', 'exit status 1');
  for (const name of namesOf(3)) {
    state.nowMs = wallMs(state.nowMs + 1_000);
    api.create({ name, schedule: '@every 1h', executor: undefined, heartbeat: {} });
    const uuid = randomUUID();
    api.harness.send('POST', `/v1/jobs/${name}/url`, { body: JSON.stringify({ uuid }) });
    api.harness.send('POST', `/ping/${uuid}/fail`);
  }
  const { out } = await api.cli(['status']);
  expect(out).toContain('\n4 runs not done\nTo repeat the runs that Carillon can start: carillon rerun --not-done');
});

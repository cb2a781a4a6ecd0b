import { describe, expect, it, onTestFinished } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { limits as undoneLimits } from '../../../../../src/state/runs/not-done/undone-plans.ts';
import { header } from '../../../../support/api/api-harness.ts';
import { HOUR_MS, plansPath, ReminderWorld } from '../../../../support/api/reminder-world.ts';

function lower<Limits extends object>(limits: Limits, lowered: Partial<Record<keyof Limits, number>>): void {
  const original = { ...limits };
  Object.assign(limits, lowered);
  onTestFinished(() => void Object.assign(limits, original));
}

/** Plans a run every 10 s, the first in 10 s. */
function withPlans(runs: number, fields: ConstructorParameters<typeof ReminderWorld>[0] = {}) {
  const world = new ReminderWorld(fields);
  const { nowMs } = world.state;
  for (let at = 1; at <= runs; at += 1) world.put(`k${at}`, `${at * 10}s`);
  const timeOf = (at: number): string => new Date(nowMs + at * 10_000).toISOString();
  const totalOf = (target: string): number => Number(header(world.api.send('GET', target), 'X-Total-Count'));
  return { world, timeOf, totalOf };
}

describe('runs that are planned for later', () => {
  it.each(['/v1/planned-runs', plansPath])('%s counts them from any time on', (path) => {
    const { timeOf, totalOf } = withPlans(30);
    const totals = [0, 1, 2, 14, 30, 31].map((at) => totalOf(`${path}?_end=1&from=${timeOf(at)}`));
    expect(totals).toEqual([30, 30, 29, 17, 1, 0]);
  });

  it('the agenda counts all of its period, also beyond the limit of lists', () => {
    lower(runLimits, { listedLaunches: 5 });
    const { world, timeOf } = withPlans(30);
    const [, agenda] = world.ask('GET', `/v1/agenda?jobs=2&from=${timeOf(2)}&to=${timeOf(23)}`);
    const entries: readonly { count: number; jobs: readonly object[] }[] = agenda.entries;
    expect(entries.reduce((sum, { count }) => sum + count, 0)).toBe(21);
    expect(entries[1]).toMatchObject({ count: 6, jobs: { length: 2 } });
  });
});

describe("planned runs that wait, but aren't open", () => {
  it('are counted in the queue of their job, and found by their time', () => {
    lower(runLimits, { queuedAttemptsPerJob: 5 });
    const { world, timeOf } = withPlans(30, { maxExecutions: 1 });
    expect(world.start(250_000)).toHaveLength(1);
    expect(world.ask('GET', '/v1/queues')[1]).toMatchObject({ total: 24, queues: [{ waits_for: 'job', runs: 24 }] });
    expect(world.ask('GET', '/v1/problems')[1].active).toMatchObject({ running: 1, slot: 24 });
    const [, first] = world.ask('GET', `/v1/planned-runs?_end=2&from=${timeOf(23)}`);
    const [, second] = world.ask('GET', `/v1/planned-runs?_end=2&after=${first[1].cursor}`);
    expect([...first, ...second].map(({ id }) => id)).toEqual(['k23', 'k24', 'k25', 'k26']);
  });

  it.each([
    [
      { waits_for: 'connection', name: 'app.example' },
      { executor: 'http', executorConfig: { url: 'https://app.example/' } },
    ],
    [{ waits_for: 'node' }, {}],
  ])('are in the queue %o if none of their job is open, unless there is no leader', (queue, fields) => {
    const { world } = withPlans(5, fields);
    world.state.nowMs = wallMs(world.state.nowMs + 35_000);
    expect(world.ask('GET', '/v1/queues')[1].queues).toMatchObject([{ ...queue, runs: 3 }]);
    world.api.leader = null;
    expect(world.ask('GET', '/v1/queues')[1].queues).toMatchObject([{ waits_for: 'leader', runs: 3 }]);
  });

  it('are counted and listed page by page while they sleep before a retry', () => {
    const { world, totalOf } = withPlans(30, { retries: 1 });
    world.fails = () => true;
    for (let step = 0; step < 30; step += 1) world.pass(10_000);
    expect(world.state.reader.list('work')).toEqual([]);
    expect(world.ask('GET', '/v1/queues')[1]).toMatchObject({ total: 30, queues: [{ waits_for: 'retry', runs: 30 }] });
    const list = '/v1/executions?state=waiting';
    const pages = [0, 7, 14, 21, 28].flatMap(
      (start) => world.ask('GET', `${list}&_start=${start}&_end=${start + 7}`)[1],
    );
    expect(pages).toHaveLength(30);
    expect(new Set(pages.map(({ run }) => run)).size).toBe(30);
    expect(['_end=1', 'job=remind', 'owner=other'].map((query) => totalOf(`${list}&${query}`))).toEqual([30, 30, 0]);
  });
});

it('each page has the number of all planned runs that are not done, although it only reads some', () => {
  lower(undoneLimits, { undonePlansAtOnce: 5 });
  const { world, timeOf } = withPlans(230);
  world.fails = () => true;
  world.pass(HOUR_MS);
  const problem = world.ask('GET', '/v1/problems')[1].causes[0].id;
  expect(world.ask('GET', '/v1/not-repeated-runs?limit=2')[1]).toMatchObject({
    total: 230,
    repeatable: 230,
    runs: [{ key: 'k230' }, { key: 'k229' }],
  });
  expect(world.ask('GET', `/v1/problems/${problem}`)[1].not_repeated.total).toBe(230);
  expect(world.ask('GET', '/v1/members/n0/work')[1].owed.total).toBe(230);
  expect(world.ask('GET', `/v1/runs/summary?from=${timeOf(3)}&to=${timeOf(225)}`)[1].not_repeated.total).toBe(222);
  expect(world.ask('POST', '/v1/not-repeated-runs/dismiss', { selector: {}, expected: 230 })[1].runs).toBe(230);
  expect(world.ask('GET', '/v1/not-repeated-runs')[1].total).toBe(0);
});

it("the problem of a manual run doesn't count the job's many planned runs", () => {
  lower(undoneLimits, { undonePlansAtOnce: 5 });
  const { world } = withPlans(30);
  world.fails = () => true;
  world.state.run('remind');
  world.pass(1_000);
  world.pass(HOUR_MS);
  const { id } = world.ask('GET', '/v1/problems')[1].causes.find(({ kind }: { kind: string }) => kind === 'failure');
  expect(world.ask('GET', `/v1/not-repeated-runs?problem=${id}`)[1].total).toBe(1);
  expect(world.ask('GET', `/v1/problems/${id}`)[1].not_repeated.total).toBe(1);
});

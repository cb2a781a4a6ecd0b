import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ScheduleRules } from '../../../../../src/state/jobs/definition/schedule-rules.ts';
import { ApiHarness, testRules, textOf } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;

beforeEach(() => {
  api = new ApiHarness();
  for (const name of ['a', 'b', 'c', 'd', 'e'])
    api.state.setJob(name, { metadata: { customer: name < 'c' ? 'c4' : 'c5' }, ephemeral: name !== 'a' });
});

const listed = (query: string): string =>
  JSON.parse(textOf(api.send('GET', `/v1/jobs?${query}`)))
    .map(({ name }: { name: string }) => name)
    .join('');

describe('the list of jobs', () => {
  it.each([
    ['_end=2&after=b', 'cd'],
    ['_end=2&after=bb', 'cd'],
    ['_end=2&after=e', ''],
    ['_end=2&after=d&_order=DESC', 'cb'],
    ['after=c&metadata[customer]=c5', 'de'],
    ['after=a&metadata[customer]=c4', 'b'],
    ['metadata.customer=c4', 'ab'],
  ])('with %s contains "%s"', (query, names) => {
    expect(listed(query)).toBe(names);
  });

  it.each(['metadata=customer:c4', 'metadata[]=c4', 'metadata[customer]=5%', 'tags=web', 'after=a&_sort=next'])(
    'refuses %s',
    (query) => {
      expect(api.send('GET', `/v1/jobs?${query}`).status).toBe(400);
    },
  );
});

it('the metrics only count ephemeral jobs', () => {
  const page = textOf(api.send('GET', '/metrics'));
  expect(new Set(page.match(/job_name="\w+"/g))).toEqual(new Set(['job_name="a"']));
  for (const line of ['ephemeral_jobs 4', 'jobs_without_counters 0', 'metrics_incomplete 0'])
    expect(page).toContain(`\ncarillon_${line}\n`);
});

it('the agenda only computes the due times of one-time jobs in its period', () => {
  const timeIn = (minutes: number): string => new Date(api.state.nowMs + minutes * 60_000).toISOString();
  for (const [name, minutes] of Object.entries({ soon: 59, later: 61 })) {
    const job = { name, schedule: `@at ${timeIn(minutes)}`, executor: 'shell', executor_config: { command: 'true' } };
    expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
  }
  const dueTimes = vi.spyOn(ScheduleRules.prototype, 'dueTimes');
  onTestFinished(() => dueTimes.mockRestore());
  expect(textOf(api.send('GET', `/v1/agenda?from=${timeIn(0)}&to=${timeIn(60)}`))).toContain('"soon"');
  const computed = dueTimes.mock.calls.map(([{ schedule }]) => schedule);
  expect(computed).toContain(`@at ${timeIn(59)}`);
  expect(computed).not.toContain(`@at ${timeIn(61)}`);
});

it.each([
  ['Europe/Berlin', '2035-07-01 09:00', '2035-07-01T09:00:00+02:00'],
  ['America/St_Johns', '2035-01-01T09:00:00', '2035-01-01T09:00:00-03:30'],
  ['Europe/Berlin', '2035-07-01 09:00Z', '2035-07-01T09:00:00Z'],
])('in %s, the error for @at %s suggests %s', (timezone, written, meant) => {
  const job = { name: 'x', timezone, schedule: `@at ${written}` };
  expect(testRules.scheduleError(job, 'plain')).toContain(meant);
});

import { beforeEach, describe, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { limits } from '../../../../../src/state/jobs/definition/schedule-rules.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const ask = (query: Record<string, string>): [status: number, body: unknown] => {
  const answer = api.send('GET', `/v1/schedule/preview?${new URLSearchParams(query)}`);
  expect(header(answer, 'Content-Type')).toBe('application/json; charset=utf-8');
  return [answer.status, JSON.parse(textOf(answer))];
};

const next = (query: Record<string, string>): unknown => {
  const [status, body] = ask(query);
  expect(status, JSON.stringify(body)).toBe(200);
  return (body as { next: unknown }).next;
};

const refusal = (query: Record<string, string>): unknown => {
  const [status, body] = ask(query);
  expect(status).toBe(400);
  const { code, message, ...rest } = body as Record<string, string>;
  expect(rest).toEqual({});
  return `${code}: ${message}`;
};

const from = '2026-03-28T12:00:00Z';

describe('a schedule preview', () => {
  it('does not show the due times of a job to people who may not see the job', () => {
    for (const name of ['shop-a', 'billing-a'])
      api.send('POST', '/v1/jobs', { body: JSON.stringify({ name, schedule: '@daily', executor: 'shell' }) });
    const headers = personWithRoles(api, ['viewer', 'shop-']);
    const timesOf = (name: string) =>
      JSON.parse(textOf(api.send('GET', `/v1/schedule/preview?name=${name}`, { headers }))).next;
    expect(timesOf('shop-a')).toHaveLength(5);
    expect(timesOf('billing-a')).toEqual(timesOf('billing-none'));
  });

  it('rejects a schedule that is too long, with the same error as when a job is created', () => {
    const spec = `0 0 0 * * ${'1,'.repeat(limits.scheduleCharacters / 2)}1`;
    const why = `a schedule can have at most ${limits.scheduleCharacters} characters`;
    expect(refusal({ spec })).toContain(why);
    const answer = api.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'a', schedule: spec }) });
    expect([answer.status, header(answer, 'Carillon-Error')]).toEqual([400, expect.stringContaining(why)]);
  });

  it('starts now and lists five run times by default', () => {
    expect(next({ spec: '@daily' })).toEqual([
      '2026-11-22T00:00:00Z',
      '2026-11-23T00:00:00Z',
      '2026-11-24T00:00:00Z',
      '2026-11-25T00:00:00Z',
      '2026-11-26T00:00:00Z',
    ]);
    expect(next({ spec: '@daily', n: '', from: '', tz: '', name: '' })).toHaveLength(5);
  });

  it('uses the time zone of the schedule, even across a change of its offset', () => {
    expect(next({ spec: '0 0 12 * * *', tz: 'Europe/Berlin', from, n: '2' })).toEqual([
      '2026-03-29T12:00:00+02:00',
      '2026-03-30T12:00:00+02:00',
    ]);
    expect(next({ spec: '0 0 12 * * *', tz: 'Europe/Berlin', from: '2026-03-27T12:00:00Z', n: '1' })).toEqual([
      '2026-03-28T12:00:00+01:00',
    ]);
    expect(next({ spec: 'TZ=Asia/Tokyo 0 0 12 * * *', tz: 'Europe/Berlin', from, n: '1' })).toEqual([
      '2026-03-29T12:00:00+09:00',
    ]);
    expect(next({ spec: '@daily', tz: 'Europe/Berlin', from, n: '1' })).toEqual(['2026-03-29T00:00:00+01:00']);
    expect(next({ spec: '@every 1h', tz: 'Europe/Berlin', from, n: '1' })).toEqual(['2026-03-28T14:00:00+01:00']);
  });

  it('lists only times after its start, compared to the nanosecond', () => {
    const at = '2026-03-28T12:00:00.0005Z';
    expect(next({ spec: `@at ${at}`, from: '2026-03-28T12:00:00.000499999Z' })).toEqual([at]);
    expect(next({ spec: `@at ${at}`, from: at })).toEqual([]);
    expect(next({ spec: `@at ${at}`, from: '2026-03-28T12:00:00.0007Z' })).toEqual([]);
    expect(next({ spec: '@hourly', from, n: '1' })).toEqual(['2026-03-28T13:00:00Z']);
    expect(next({ spec: '@hourly', from: '2026-03-28T11:59:59.999999999Z', n: '1' })).toEqual([from]);
    expect(next({ spec: '@hourly', from: '2026-03-28T13:00:00+01:00', n: '1' })).toEqual(['2026-03-28T13:00:00Z']);
  });

  it('accepts an unescaped plus sign in a time', () => {
    const answer = api.send('GET', '/v1/schedule/preview?spec=@hourly&n=1&from=2026-03-28T13:00:00+01:00');
    expect(textOf(answer)).toBe('{"next":["2026-03-28T13:00:00Z"]}');
  });

  it('is empty if the schedule is never due, and ends with the year 9999', () => {
    expect(next({ spec: '@manually' })).toEqual([]);
    expect(next({ spec: '0 0 0 30 2 *' })).toEqual([]);
    expect(next({ spec: '@yearly', from: '9997-06-01T00:00:00Z' })).toEqual([
      '9998-01-01T00:00:00Z',
      '9999-01-01T00:00:00Z',
    ]);
    expect(next({ spec: '@every 1h', from: '9999-12-31T23:30:00Z' })).toEqual([]);
    expect(next({ spec: '@yearly', from: '0001-06-01T00:00:00Z', n: '1' })).toEqual(['0002-01-01T00:00:00Z']);
  });

  it('counts @every intervals from the start of the preview, unless the given job already has this schedule', () => {
    expect(next({ spec: '@every 10s', from: '2026-11-21T07:05:03.5Z', n: '2' })).toEqual([
      '2026-11-21T07:05:13Z',
      '2026-11-21T07:05:23Z',
    ]);
    api.send('POST', '/v1/jobs', { body: '{"name":"a","schedule":"@every 10s","executor":"shell"}' });
    api.state.nowMs = wallMs(api.state.nowMs + 3_500);
    expect(next({ spec: '@every 10s', name: 'a', n: '1' })).toEqual(['2026-11-21T07:05:10Z']);
    expect(next({ spec: '@every 20s', name: 'a', n: '1' })).toEqual(['2026-11-21T07:05:23Z']);
    expect(next({ spec: '@every 10s', name: 'b', n: '1' })).toEqual(['2026-11-21T07:05:13Z']);
  });

  it.each(['~ ~ ~ * * *', 'H H H * * *'])('the preview of %s depends on the name of the job', (spec) => {
    expect(next({ spec, name: 'a' })).toEqual(next({ spec, name: 'a' }));
    expect(next({ spec, name: 'a' })).not.toEqual(next({ spec, name: 'b' }));
  });

  it('a schedule preview has up to 100 times', () => {
    expect(next({ spec: '* * * * * *', n: '100' })).toHaveLength(100);
    // The last of these days is in 2096: 2100 is not a leap year, and like Dkron, the search ends after five years.
    expect(next({ spec: '0 0 0 29 2 *', n: '100' })).toHaveLength(18);
    expect(next({ spec: '0 0 2 29 3 *', tz: 'America/New_York', n: '100' })).toHaveLength(100);
  });

  it('a schedule preview is indented with ?pretty', () => {
    const answer = api.send('GET', '/v1/schedule/preview?spec=@manually&pretty');
    expect(textOf(answer)).toBe('{\n    "next": []\n}');
  });
});

describe('an invalid schedule preview', () => {
  it('is rejected with the same explanation as a job with that schedule', () => {
    for (const spec of ['x', '* * *', '60 * * * * *', '@every', '@at x', 'TZ=Nope/Nowhere * * * * * *']) {
      const created = api.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'a', schedule: spec }) });
      const [, sentence] =
        /^job_invalid; Job validation failed: can't parse job schedule: (.*)\.$/.exec(
          header(created, 'Carillon-Error') ?? '',
        ) ?? [];
      expect(refusal({ spec }), spec).toBe(`schedule_invalid: ${sentence}`);
    }
  });

  it.each<[Record<string, string>, string]>([
    [{ n: '0' }, 'n must be a whole number from 1 to 100'],
    [{ n: '101' }, 'n must be a whole number from 1 to 100'],
    [{ n: '-1' }, 'n must be a whole number from 1 to 100'],
    [{ n: '1e1' }, 'n must be a whole number from 1 to 100'],
    [{ n: '9'.repeat(400) }, 'n must be a whole number from 1 to 100'],
    [{ tz: 'Mars/Olympus' }, 'tz: unknown time zone Mars/Olympus'],
    [{ tz: '../etc' }, 'tz: time: invalid location name'],
    [{ name: 'A b' }, "name contains illegal character 'A'"],
    [{ from: 'noon' }, 'from must be a time such as 2026-12-24T06:00:00Z'],
    [{ from: '2026-02-30T00:00:00Z' }, 'from must be a time such as 2026-12-24T06:00:00Z'],
    [{ from: '0000-01-01T00:00:00+01:00' }, 'from must be a time such as 2026-12-24T06:00:00Z'],
  ])('is rejected: %o', (query, message) => {
    expect(refusal({ spec: '@daily', ...query })).toBe(`query_invalid: ${message}`);
  });
});

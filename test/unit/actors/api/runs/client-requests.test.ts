// Requests in the forms that applications and generated clients send.
import { beforeEach, describe, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  api.state.setJob('a', { schedule: '@manually', timezone: 'UTC' });
});

function send(method: string, path: string, body: string | object = '') {
  const answer = api.send(method, path, { body: typeof body === 'string' ? body : JSON.stringify(body) });
  return { code: answer.status, body: JSON.parse(textOf(answer) || '{}') };
}

const plan = (at: string) => send('PUT', '/v1/jobs/a/planned-runs/ann?create', { at });

describe('the time of a planned run', () => {
  it.each([
    ['2035-12-24T09:00:00+0100', '08:00'],
    ['2035-12-24 09:00:00+01', '08:00'],
    ['2035-12-24 09:00:00.000000 -0330', '12:30'],
    ['2035-12-24 09:00:00 UTC', '09:00'],
    ['2035-12-24T09:00Z', '09:00'],
  ])('can be %s', (at, utc) => {
    expect(plan(at)).toMatchObject({ code: 200, body: { at: `2035-12-24T${utc}:00Z` } });
  });

  it.each(['now', '0s'])('can be %s, and a repeated request plans no second run', (at) => {
    const post = () =>
      api.send('POST', '/v1/jobs/a/planned-runs', { body: JSON.stringify({ at }), headers: { idempotencyKey: 'ann' } });
    const first = textOf(post());
    expect(Date.parse(JSON.parse(first).at)).toBe(api.state.nowMs);
    api.state.nowMs = wallMs(api.state.nowMs + 5_000);
    expect(JSON.parse(textOf(post()))).toEqual({ ...JSON.parse(first), changed: false });
  });

  it.each(['-5m', '2035-12-24 09:00:00 CST', '2035-12-24T09:00:00+1'])("can't be %s", (at) => {
    expect(plan(at).code).toBe(400);
  });
});

it.each([
  ['PUT', '/v1/jobs/a/planned-runs/ann?create'],
  ['PUT', '/v1/pools/db'],
])('%s %s names the position of invalid JSON', (method, path) => {
  expect(send(method, path, '{"at": "1h",}').body.message).toMatch(
    /^the body is not valid JSON at byte 13, in line 1: /,
  );
});

it.each(['/runs', '/run', ''])('POST /v1/jobs/a%s refuses a time in its query', (path) => {
  const answer = api.send('POST', `/v1/jobs/a${path}?at=1h`);
  expect([answer.status, textOf(answer)]).toEqual([400, expect.stringContaining('/planned-runs')]);
  expect(api.state.running('a')).toEqual([]);
});

it('a job can have a short key beside "executor_config": null', () => {
  const job = { name: 'b', schedule: '@manually', url: 'http://127.0.0.1/', executor_config: null, tags: null };
  expect(send('POST', '/v1/jobs', job)).toMatchObject({
    code: 201,
    body: { executor: 'http', executor_config: { url: job.url } },
  });
});

it('the routes of planned runs only use named objects, so that generated clients get readable names', () => {
  const { paths } = send('GET', '/v1/openapi.json').body;
  const unnamed = Object.entries(paths).filter(
    ([path, operations]) => path.includes('/planned-') && JSON.stringify(operations).includes('"properties"'),
  );
  expect(unnamed.map(([path]) => path)).toEqual([]);
});

import { beforeEach, describe, expect, it } from 'vitest';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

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
      id: '1de66b1e',
      job: 'a',
      at: '2026-11-21T22:00:00+01:00',
      params: { day: 'x' },
      by: 'local',
      state: 'planned',
      reason: '',
      definition: 'at_start',
    };
    expect(send('POST', path, { at: '22:00', params: { day: 'x' } })).toEqual([201, run]);
    expect(send('GET', path)).toEqual([200, [run]]);
    expect(send('GET', '/v1/planned-runs')).toEqual([200, [run]]);
    expect(send('DELETE', `${path}/1de66b1e`)).toEqual([200, run]);
    expect(send('DELETE', `${path}/1de66b1e`)).toMatchObject([404, { code: 'planned_run_not_found' }]);
    expect(send('GET', path)).toEqual([200, []]);
  });

  it.each([
    ['07:00', '2026-11-22T07:00:00+01:00'],
    ['2027-03-28 02:30', '2027-03-28T03:00:00+02:00'],
    ['2026-12-24T18:00:00Z', '2026-12-24T19:00:00+01:00'],
  ])('runs that are planned for %s start at %s', (at, expected) => {
    expect(send('POST', path, { at })).toMatchObject([201, { at: expected }]);
  });

  it.each([
    [{}, /^at is missing: it must be a string, such as "22:00"$/],
    [{ at: '2026-02-30 09:00' }, /^at must be a time such as/],
    [{ at: '2026-11-21T07:00:00Z' }, /must be in the future/],
    [{ at: '22:00', command: 'rm' }, /^unknown key "command": expected at, params$/],
    [{ at: '22:00', params: { moon: 'full' } }, /moon/],
  ])('are refused with the body %j', (body, message) => {
    expect(send('POST', path, body)).toMatchObject([
      400,
      { code: 'run_invalid', message: expect.stringMatching(message) },
    ]);
  });
});

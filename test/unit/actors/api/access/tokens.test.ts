import { expect, it } from 'vitest';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

it.each([
  [{ expires_at: '2020-01-01T00:00:00Z' }, 'expires_at must be in the future'],
  [{ jobs: 'billing-*' }, 'jobs must be the beginning of job names, without *'],
  [{ jobs: 'Billing' }, 'jobs must be the beginning of job names'],
  [{ jobs: 'a-,b-' }, 'jobs must be the beginning of job names'],
])('a token with %j is refused, because it could do nothing', (fields, message) => {
  const api = new ApiHarness();
  const answer = api.send('POST', '/v1/tokens', { body: JSON.stringify({ name: 'ci', role: 'viewer', ...fields }) });
  expect([answer.status, textOf(answer)]).toEqual([400, expect.stringContaining(message)]);
  expect(api.state.reader.access.tokens()).toEqual([]);
});

it('the role of a login group is refused for the same prefixes', () => {
  const body = JSON.stringify([{ group: 'billing', role: 'operator', jobs: 'billing-*' }]);
  expect(new ApiHarness().send('PUT', '/v1/login/groups', { body }).status).toBe(400);
});

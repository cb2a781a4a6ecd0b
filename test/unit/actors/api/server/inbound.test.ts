import { describe, expect, it } from 'vitest';
import { limits } from '../../../../../actors/api/access/authentication.ts';
import { Api } from '../../../../../actors/api/api.ts';
import { routes } from '../../../../../actors/api/routes.ts';
import { route } from '../../../../../actors/api/server/route.ts';
import { objectOf, text } from '../../../../../src/encoding/json-schema.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';

const knock = route('POST /knock/:door', {
  id: 'knock',
  summary: 'Knock.',
  access: 'inbound',
  answers: { 200: ['Heard.', objectOf({ door: text, caller: text })] },
  handle: ({ path, caller }) => ({ door: path.door, caller: caller?.name ?? 'nobody' }),
});

function serving(address: 'api' | 'inbound'): ApiHarness {
  const harness = new ApiHarness();
  harness.api = new Api(harness.services, address, [...routes, knock]);
  return harness;
}

describe.each(['api', 'inbound'] as const)('an inbound route at the %s address', (address) => {
  it.each([true, false, null])('needs no token, and has no caller, if tokens are required: %s', (asksForTokens) => {
    const harness = Object.assign(serving(address), { asksForTokens });
    const answer = harness.send('POST', '/knock/a');
    expect([textOf(answer), header(answer, 'X-Whom')]).toEqual(['{"door":"a","caller":"nobody"}', null]);
  });

  it('accepts requests from other sites', () => {
    const headers = { host: 'jobs.example.com', origin: 'https://other.example' };
    expect(serving(address).send('POST', '/knock/a', { headers }).status).toBe(200);
  });

  it('does not count its bearer tokens as wrong API tokens', () => {
    const harness = Object.assign(serving(address), { asksForTokens: true });
    const headers = { authorization: 'Bearer of-the-route' };
    for (let count = 0; count <= limits.maxInvalidTokenAttempts; count += 1)
      harness.send('POST', '/knock/a', { headers });
    expect(harness.services.tokenRateLimiter.isAllowed('127.0.0.1', 'hash', harness.services.nowMs())).toBe(true);
  });

  it('has the lower limits for bodies', () => {
    const { api } = serving(address);
    expect([api.isInbound('POST', '/knock/a'), api.isInbound('POST', '/v1/jobs')]).toEqual([true, address !== 'api']);
  });
});

describe('the inbound address', () => {
  it('says whether the server is ready, without a token and for any host name', () => {
    const harness = Object.assign(serving('inbound'), { asksForTokens: true });
    const headers = { host: 'jobs.example.com', authorization: 'Bearer wrong' };
    expect(textOf(harness.send('GET', '/health/ready', { headers }))).toBe('{"status":"ready"}');
    harness.services.cluster.isReady = () => false;
    expect(harness.send('GET', '/health/ready').status).toBe(503);
  });

  it('serves no other route, and reads no body for one', () => {
    const harness = serving('inbound');
    const served = routes
      .filter(({ access, pattern }) => access !== 'inbound' && pattern !== '/health/ready')
      .map(({ method, pattern }) => [method, pattern.replace(/:\w+|\*/g, 'x')] as const)
      .filter((request) => harness.send(...request).status !== 404 || harness.api.bodyLimit(...request) > 0);
    expect(served).toEqual([]);
  });
});

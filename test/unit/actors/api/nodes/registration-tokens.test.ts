import { describe, expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { readToken } from '../../../../../src/outbound/token-text.ts';
import type { CreateKeyPair } from '../../../../../src/security/pinned-pairs.ts';
import { ApiHarness, header, testMember, textOf } from '../../../../support/api/api-harness.ts';

const path = '/v1/registration-tokens';
const post = (harness: ApiHarness, body: object) => harness.send('POST', path, { body: JSON.stringify(body) });
const create = (harness: ApiHarness, body: object) => JSON.parse(textOf(post(harness, body)));
const list = (harness: ApiHarness): unknown => JSON.parse(textOf(harness.send('GET', path)));
const secondServer = (tags: object) => ({ ...testMember, name: nodeName('s2'), tags: { ...testMember.tags, ...tags } });

describe('registration tokens', () => {
  it('a token is only shown once, in the command for its host, and can be revoked', () => {
    const harness = new ApiHarness();
    const { token, command, urls: _, ...listed } = create(harness, { name: 'web1', tags: { kind: 'web' } });
    expect(command).toBe(`carillon agent --connect https://jobs.example.com --register ${token}`);
    expect(listed).toMatchObject({ name: 'web1', count: 1, used: 0, expires_at: '2026-11-22T07:05:00Z' });
    expect(list(harness)).toEqual([listed]);
    expect(JSON.stringify(harness.state.reader.list('registrationTokens'))).not.toContain(readToken(token)?.secret);
    expect(harness.send('DELETE', `${path}/${listed.id}`).status).toBe(200);
    expect(list(harness)).toEqual([]);
  });

  it('all tokens pin the same identity', () => {
    const harness = new ApiHarness();
    const [first, second] = ['a', 'b'].map((name) => readToken(create(harness, { name }).token)?.cluster);
    expect([first, second]).toEqual([expect.stringMatching(/^[0-9a-f]{64}$/), first]);
  });

  it('a server that cannot create the identity says why, and stores no token', () => {
    const harness = new ApiHarness();
    const createIdentity: CreateKeyPair = (done) => done(new Error('no more threads'));
    Object.assign(harness.services, { createIdentity });
    expect(header(post(harness, { name: 'web1' }), 'Carillon-Error')).toMatch(/^overloaded.*no more threads/);
    expect(list(harness)).toEqual([]);
  });

  it('a server that other hosts cannot reach names the setting that it needs', () => {
    const harness = new ApiHarness();
    Object.assign(harness.services.node, { inboundUrl: '' });
    expect(textOf(post(harness, { name: 'web1' }))).toContain('pass --inbound-addr :8090');
  });

  it('a server that has guessed its URL names the setting for containers', () => {
    const harness = new ApiHarness();
    Object.assign(harness.services.node, { inboundUrl: 'http://172.17.0.2:8080/', isInboundUrlGuessed: true });
    expect(textOf(post(harness, { name: 'web1' }))).toContain('In a container or behind NAT, set --inbound-url');
  });

  it('several servers need encrypted connections, and the command then has all their URLs', () => {
    const harness = new ApiHarness();
    harness.members = [testMember, secondServer({ carillon_inbound: 'http://[fd00::2]:8090/' })];
    expect(header(post(harness, { name: 'web1' }), 'Carillon-Error')).toMatch(/^not_encrypted.*--encrypt/);
    Object.assign(harness.services.node, { encrypted: true });
    expect(create(harness, { name: 'web1' }).command).toContain(
      '--connect "http://[fd00::2]:8090" --connect https://jobs.example.com --register',
    );
  });

  it.each<readonly [object, string]>([
    [{}, 'set either name'],
    [{ name: testMember.name }, 'already exists'],
    [{ name: 'two words' }, 'without spaces'],
    [{ name: 'web1', count: 2 }, 'use a prefix'],
    [{ prefix: 'web' }, 'count must be'],
    [{ name: 'web1', tags: { server: 'true' } }, 'is set by Carillon'],
    [{ name: 'web1', tags: { node: 'db1' } }, 'is set by Carillon'],
    [{ name: 'web1', tags: { kind: 'web:1' } }, 'must not contain a colon'],
    [{ name: 'web1', expires_at: '2020-01-01T00:00:00Z' }, 'in the future'],
  ])('%j is refused', (body, problem) => {
    const harness = new ApiHarness();
    const answer = post(harness, body);
    expect([answer.status, textOf(answer), list(harness)]).toEqual([400, expect.stringContaining(problem), []]);
  });
});

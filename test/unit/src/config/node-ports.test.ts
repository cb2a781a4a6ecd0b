import { describe, expect, it } from 'vitest';
import type { AgentConfig } from '../../../../src/config/agent-config.ts';
import { loadConfig } from '../../../../src/config/load.ts';
import { closedPortsRefusal, hasNodePorts, openPortsNotice } from '../../../../src/config/node-ports.ts';
import { joinToken, newAuthority } from '../../../support/cluster/certificates.ts';
import { fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

const files = {
  '/work/s1.join': joinToken(newAuthority(), 'server', 's1'),
  '/work/alone/members': '',
  '/work/joined/members': '127.0.0.2:8946\n',
};

async function load(flags: Readonly<Record<string, string>>, environment = {}): Promise<AgentConfig> {
  return (await loadConfig(given(flags), fakeConfigHost({ files, environment }))).config;
}

describe('the ports for other nodes', () => {
  const server = { server: 'true' };
  it.each<[string, Record<string, string>, 'closed' | 'refused' | 'protected' | 'unprotected']>([
    ['by default', server, 'closed'],
    ['with an address on loopback', { ...server, 'bind-addr': '127.0.0.2' }, 'closed'],
    ['of a server whose peers have left', { ...server, 'data-dir': 'alone' }, 'closed'],
    ['of a server with peers', { ...server, 'data-dir': 'joined' }, 'refused'],
    ['with an address for other machines', { ...server, 'bind-addr': '10.9.9.9' }, 'refused'],
    ['of one of three servers', { ...server, 'bootstrap-expect': '3', 'bind-addr': '127.0.0.2' }, 'refused'],
    ['of an agent on loopback', { join: '127.0.0.1', 'bind-addr': '127.0.0.2' }, 'refused'],
    ['with an encryption key', { ...server, encrypt: 'AAECAwQFBgcICQoLDA0ODw==' }, 'protected'],
    ['with a join token', { 'join-token-file': 's1.join', 'retry-join': '10.0.0.1' }, 'protected'],
    ['with --insecure-open', { ...server, 'insecure-open': 'true' }, 'unprotected'],
  ])('%s', async (_, flags, expected) => {
    const config = await load(flags);
    expect(hasNodePorts(config)).toBe(expected === 'protected' || expected === 'unprotected');
    expect(openPortsNotice(config) !== null).toBe(expected === 'unprotected');
    expect(closedPortsRefusal(config, fakeConfigHost({ files }))).toEqual(
      expected === 'refused' ? expect.stringMatching(/--join-token-file.*--encrypt.*--insecure-open/) : null,
    );
  });

  it("are opened by Dkron's environment variable", async () => {
    expect(hasNodePorts(await load({ 'retry-join': '10.0.0.1' }, { DKRON_INSECURE_OPEN: 'true' }))).toBe(true);
  });
});

describe('a join token', () => {
  it('a join token sets the node name, the encryption key, and whether the node is a server or an agent', async () => {
    const { server, nodeName, clusterKey } = await load({ 'join-token-file': 's1.join' });
    expect([server, nodeName, clusterKey]).toEqual([true, 's1', 'BQUFBQUFBQUFBQUFBQUFBQ==']);
  });

  it.each([
    [{ 'node-name': 's2' }, '--node-name: the join token is for the node s1, so this node must have the same name'],
    [{ encrypt: 'AAECAwQFBgcICQoLDA0ODw==' }, '--encrypt: the join token already contains a key'],
    [
      { 'join-token-file': 'none' },
      '--join-token-file: /work/none: the file does not exist; create a join token with `carillon certs`',
    ],
  ])('is rejected with %j', async (flags, problem) => {
    await expect(load({ 'join-token-file': 's1.join', ...flags })).rejects.toThrow(problem);
  });
});

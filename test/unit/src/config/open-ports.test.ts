import { describe, expect, it } from 'vitest';
import type { AgentConfig } from '../../../../src/config/agent-config.ts';
import { openPortsNotice, openPortsRefusal } from '../../../../src/config/cluster-settings.ts';
import { loadConfig } from '../../../../src/config/load.ts';
import { joinToken, newAuthority } from '../../../support/cluster/certificates.ts';
import { fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

const files = { '/work/s1.join': joinToken(newAuthority(), 'server', 's1') };

async function load(flags: Readonly<Record<string, string>>, environment = {}): Promise<AgentConfig> {
  return (await loadConfig(given(flags), fakeConfigHost({ files, environment }))).config;
}

describe('the check for unprotected cluster ports', () => {
  it.each<[string, Record<string, string>, Record<string, string>, boolean]>([
    ['on loopback', { server: 'true' }, {}, false],
    ['of a server that expects other servers', { server: 'true', 'bootstrap-expect': '3' }, {}, true],
    ['of an agent', { 'retry-join': '10.0.0.1' }, {}, true],
    ['with an encryption key', { server: 'true', encrypt: 'AAECAwQFBgcICQoLDA0ODw==' }, {}, false],
    ['with a join token', { 'join-token-file': 's1.join', 'retry-join': '10.0.0.1' }, {}, false],
    ['that are open on purpose', { 'retry-join': '10.0.0.1', 'insecure-open': 'true' }, {}, false],
    [
      "that are open on purpose, with Dkron's environment variable",
      { 'retry-join': '10.0.0.1' },
      { DKRON_INSECURE_OPEN: 'true' },
      false,
    ],
  ])('handles ports %s', async (_, flags, environment, isRefused) => {
    const config = await load(flags, environment);
    expect(openPortsRefusal(config) !== null).toBe(isRefused);
    // If the ports are open on purpose, each start prints a notice.
    expect(openPortsNotice(config) !== null).toBe(isRefused || config.insecureOpen);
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

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type JoinToken, readJoinToken } from '../../../../../src/security/join-token.ts';
import { type CliResult, cli } from '../../../../support/cli/cli.ts';
import { newAuthority } from '../../../../support/cluster/certificates.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

describe('carillon certs', () => {
  let folder: TemporaryFolder;
  beforeEach(() => {
    folder = new TemporaryFolder();
  });
  afterEach(() => folder.remove());

  const certs = (...args: readonly string[]): Promise<CliResult> =>
    cli(['certs', ...args], { workingDirectory: folder.path });
  const tokenOf = (name: string): JoinToken => {
    const token = readJoinToken(readFileSync(join(folder.path, `${name}.join`), 'utf8'));
    if (typeof token === 'string') throw new Error(token);
    return token;
  };

  it('creates a CA if there is none, and a join token for each node, in files that only their owner can read', async () => {
    const servers = await certs('server', 's1', 's2');
    expect(servers).toMatchObject({
      exitCode: 0,
      out: 'Created s1.join, with which s1 can join as a server until 1971-01-01\nCreated s2.join, with which s2 can join as a server until 1971-01-01\n',
      error: expect.stringMatching(
        /^Created a certificate authority in .*carillon\.certs. Anyone who has this folder can add nodes/,
      ),
    });
    const agent = await certs('agent', 'a:1', '--days', '2');
    expect([agent.out, agent.error]).toEqual([
      'Created a:1.join, with which a:1 can join as an agent until 1970-01-03\n',
      '',
    ]);

    const [s1, a1] = [tokenOf('s1'), tokenOf('a:1')];
    expect([s1.identity, a1.identity]).toEqual([
      { kind: 'server', name: 's1' },
      { kind: 'agent', name: 'a:1' },
    ]);
    expect([a1.authorities, a1.gossipKey]).toEqual([s1.authorities, s1.gossipKey]);
    for (const file of ['s1.join', 'carillon.certs/ca-key.pem', 'carillon.certs/gossip.key']) {
      expect(statSync(join(folder.path, file)).mode & 0o777, file).toBe(0o600);
    }
  });

  it('uses an existing CA', async () => {
    const own = newAuthority('Example Inc.');
    folder.write('ours/ca.pem', own.certificate);
    folder.write('ours/ca-key.pem', own.key);
    expect((await certs('server', 's1', '--dir', 'ours')).exitCode).toBe(0);
    expect(tokenOf('s1').authorities.trim()).toBe(own.certificate.trim());
  });

  it('renews the certificate in an existing join token, and keeps the gossip key', async () => {
    await certs('server', 's1');
    const before = tokenOf('s1');
    expect((await certs('server', 's1')).exitCode).toBe(0);
    expect(tokenOf('s1').certificates).not.toBe(before.certificates);
    expect(tokenOf('s1').gossipKey).toEqual(before.gossipKey);
  });

  it('reports an invalid node name, validity period or folder', async () => {
    expect((await certs('server', 'a/b')).error).toMatch(/^Error: "a\/b" is not a valid node name/);
    expect((await certs('agent', 'a', '--days', '0')).error).toMatch(/^Error: --days: "0" must be a number from 1/);
    writeFileSync(join(folder.path, 'file'), '');
    const refused = await certs('agent', 'a', '--dir', 'file');
    expect([refused.exitCode, refused.error]).toEqual([1, expect.stringMatching(/^Error: .*file: /)]);
  });
});

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { loadConfig } from '../../../../src/config/load.ts';
import { secretFrom, writeToken } from '../../../../src/outbound/token-text.ts';
import { type FakeMachine, fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

type Flags = Readonly<Record<string, string | readonly string[]>>;

const [cluster, secret] = ['c'.repeat(64), secretFrom('random')];
const tokenFor = (name: string, isPrefix = false, of = cluster): string =>
  writeToken({ secret, cluster: of, name, isPrefix });
const connect = 'https://jobs.example.com';
const file = '/work/carillon.data/registration.json';
const registration = { name: 'web1', cluster, certificate: 'c', key: 'k', usedToken: 'u', serial: 1, instances: [] };
const registered: FakeMachine = { files: { [file]: JSON.stringify(registration) } };

const load = async (flags: Flags, machine: FakeMachine = {}) =>
  (await loadConfig(given(flags), fakeConfigHost(machine))).config;

describe('the settings of an outbound agent', () => {
  it('several URLs and a token are enough', async () => {
    expect(await load({ connect: [connect, 'http://a:1/x,http://b:2'], register: tokenFor('web1') })).toMatchObject({
      nodeName: 'web1',
      server: false,
      connect: { urls: [`${connect}/`, 'http://a:1/x/', 'http://b:2/'], secret, cluster },
    });
  });

  it('a registered agent needs no token', async () => {
    expect(await load({ connect }, registered)).toMatchObject({ nodeName: 'web1', connect: { secret: null, cluster } });
  });

  it.each<readonly [string, Flags, string]>([
    ['web-', {}, 'web-belfry'],
    ['bel', {}, 'belfry'],
    ['web-', { 'node-name': 'web-7' }, 'web-7'],
  ])('with a token for the prefix %s and %j, the host belfry is called %s', async (prefix, flags, name) => {
    expect((await load({ connect, register: tokenFor(prefix, true), ...flags })).nodeName).toBe(name);
  });

  it('the printed command works on a host whose package has configured a server', async () => {
    const files = { '/work/c.yml': readFileSync('src/packaging/debian/carillon.yml', 'utf8') };
    expect((await load({ config: 'c.yml', connect, register: tokenFor('web1') }, { files })).server).toBe(false);
  });

  it("the package's configuration file has the keys for the service", async () => {
    const text = readFileSync('src/packaging/debian/carillon.yml', 'utf8')
      .replace('server: true', 'server: false')
      .replace('# connect:', 'connect:')
      .replace('# register: TOKEN', `register: ${tokenFor('web1')}`);
    expect((await load({ config: 'c.yml' }, { files: { '/work/c.yml': text } })).connect?.name).toBe('web1');
  });

  it.each<readonly [Flags, FakeMachine, string]>([
    [{ connect }, {}, 'the first start also needs a token'],
    [{ register: tokenFor('web1') }, {}, 'set --connect'],
    [{ connect: 'jobs.example.com', register: tokenFor('web1') }, {}, 'expected a URL'],
    [{ connect, register: tokenFor('web1').slice(0, -3) }, {}, 'not a complete registration token'],
    [{ connect, register: tokenFor('web1'), 'node-name': 'db1' }, {}, 'the token is for the name web1'],
    [{ connect, register: tokenFor('web1'), server: 'true' }, {}, '--server: an outbound agent only needs --connect'],
    [{ connect, register: tokenFor('web1'), 'retry-join': '10.0.0.1' }, {}, 'only needs --connect'],
    [{ connect, register: tokenFor('web2') }, registered, 'has registered this host as web1'],
    [{ connect, register: tokenFor('web1', false, 'd'.repeat(64)) }, registered, 'the token is for another cluster'],
    [{ connect }, { files: { [file]: '{' } }, 'is damaged'],
  ])('invalid settings are refused (case %#)', async (flags, machine, problem) => {
    await expect(load(flags, machine)).rejects.toThrow(problem);
  });
});

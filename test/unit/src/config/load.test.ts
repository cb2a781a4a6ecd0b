import { describe, expect, it } from 'vitest';
import { withReloadedSettings } from '../../../../src/config/agent-config.ts';
import { type LoadedConfig, loadConfig } from '../../../../src/config/load.ts';
import { reloadConfig } from '../../../../src/config/reload.ts';
import { ConfigError } from '../../../../src/config/values.ts';
import { newAuthority, serverPair } from '../../../support/cluster/certificates.ts';
import { type FakeMachine, fakeConfigHost, given, tokensOnly } from '../../../support/fakes/config-host.ts';

type Flags = Readonly<Record<string, string | readonly string[]>>;

const load = (flagsGiven: Flags = {}, machine: FakeMachine = {}): Promise<LoadedConfig> =>
  loadConfig(given({ server: 'true', ...flagsGiven }), fakeConfigHost(machine));

async function problems(flagsGiven: Flags, machine: FakeMachine = {}): Promise<readonly string[]> {
  try {
    await load(flagsGiven, machine);
  } catch (error) {
    if (error instanceof ConfigError) return error.problems;
    throw error;
  }
  return [];
}

describe('the name of a node', () => {
  const file = '/work/carillon.data/node-name';
  const nameWith = async (flagsGiven: Flags, files: Readonly<Record<string, string>>): Promise<string> =>
    (await load(flagsGiven, { files })).config.nodeName;

  it('a node keeps the name of its previous start, unless --node-name is given', async () => {
    expect(await nameWith({}, { [file]: 'of-before\n' })).toBe('of-before');
    expect(await nameWith({ 'data-dir': 'd' }, { '/work/d/node-name': 'of-d\n' })).toBe('of-d');
    expect(await nameWith({ 'node-name': 'n1' }, { [file]: 'of-before\n' })).toBe('n1');
  });

  it('a new node can not be called "..", which would change paths in the API', async () => {
    await expect(nameWith({ 'node-name': '..' }, {})).rejects.toThrow('becomes part of paths');
    expect(await nameWith({ 'node-name': '..' }, { [file]: '..\n' })).toBe('..');
  });

  it('the node name is the host name if the stored name is missing or invalid', async () => {
    for (const broken of ['', '\0\0\0\0', 'two words\n']) expect(await nameWith({}, { [file]: broken })).toBe('belfry');
  });

  it('the node name is logged at startup if it differs from the host name', async () => {
    const { notices } = await load({}, { files: { [file]: 'of-before\n' } });
    expect(notices.map(({ message }) => message).join()).toMatch(
      /previous name of-before.*host name is now belfry.*--node-name/,
    );
  });
});

describe('jobs without tags', () => {
  const ruleWith = async (flags: Flags, machine: FakeMachine = {}): Promise<string> =>
    (await load(flags, machine)).config.untaggedJobs;

  it('in a new cluster, jobs without tags run on all nodes, unless a flag or the configuration file changes that', async () => {
    expect(await ruleWith({})).toBe('all');
    expect(await ruleWith({ 'untagged-jobs': 'one' })).toBe('one');
    expect(await ruleWith({ config: 'c.yml' }, { files: { '/work/c.yml': 'untagged-jobs: one\n' } })).toBe('one');
    expect(await problems({ 'untagged-jobs': 'some' })).toEqual([expect.stringContaining('untagged-jobs')]);
  });
});

describe('the default settings', () => {
  it('the default settings are those of Dkron, except for the HTTP address, the data directory and the rules for times', async () => {
    const { config, notices } = await load();
    expect(config).toEqual({
      nodeName: 'belfry',
      server: true,
      bindAddress: { host: '127.0.0.1', port: 8946 },
      advertiseAddress: { host: '127.0.0.1', port: 8946 },
      connect: null,
      inboundAddress: null,
      inboundUrl: '',
      isInboundUrlGuessed: false,
      httpNames: [],
      httpServer: 'auto',
      insecureOpen: false,
      httpAddress: { host: '127.0.0.1', port: 8080 },
      httpTls: null,
      login: tokensOnly,
      rpcPort: 6868,
      advertiseRpcPort: 6868,
      untaggedJobs: 'all',
      clockChange: 'once',
      catchupWindow: 'half_interval',
      isShortLived: false,
      join: { targets: [], retry: null },
      joinToken: null,
      joinTokenFile: '',
      secretKeys: null,
      clusterKey: '',
      profile: 'lan',
      forgetFailedMs: 86_400_000,
      raftMultiplier: 1,
      bootstrapExpect: 1,
      etcd: null,
      dataDirectory: '/work/carillon.data',
      datacenter: 'dc1',
      region: 'global',
      tags: {},
      logLevel: 'info',
      logFormat: 'auto',
      wholeOutputBytes: 2 ** 30,
      wholeOutputMs: 14 * 86_400_000,
      ui: true,
      threads: 'actors',
      executorMode: 'auto',
      jobDirectory: '/work/carillon.jobs',
      riskyJobDirectory: null,
      jobEnv: [],
      containerSocket: '',
      kubernetes: { mode: 'off', kubeconfig: '', namespace: '' },
      managesCrontabs: false,
      keepsJobs: false,
      outputLimitBytes: 256_000,
      maxExecutions: 0,
      httpConnectionsPerHost: 20,
      stopGraceMs: 10_000,
      drainTimeoutMs: 10_800_000,
      executors: {},
      processors: {},
      pluginDirectories: ['/etc/carillon/plugins', '/etc/dkron/plugins'],
      statsd: [],
      tracing: null,
      notifications: { mail: null, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} },
      accounts: { s3: {}, mail: {}, slack: {}, elastic: {}, fluent: { host: '127.0.0.1', port: 24_224, tag: 'dkron' } },
    });
    expect(notices).toEqual([{ level: 'info', message: 'No valid config found: Applying default values.' }]);
  });
});

describe('a tag that the node sets itself', () => {
  it("tags that servers set themselves can't be configured, not even on agents", async () => {
    const tag = ['server=true', 'expect=3', 'rack=7', 'role=web'];
    const { config } = await load({ server: 'false', 'retry-join': 'n1', tag });
    expect(config.tags).toEqual({ rack: '7', role: 'web' });
  });

  it("the internal tags for stopping nodes and for secrets keys can't be configured", async () => {
    expect((await load({ tag: ['carillon_stopping=true', 'secrets_keys=a', 'rack=7'] })).config.tags).toEqual({
      rack: '7',
    });
  });

  it('two values for the same tag cause a warning', async () => {
    const { notices } = await load({ tag: ['role=a', 'rack=7', 'rack=7', 'role=b'] });
    expect(notices.filter(({ level }) => level === 'warn').map(({ message }) => message)).toEqual([
      'ignoring the tag role=a, because a tag has only one value: using role=b',
    ]);
  });

  it('configuring a tag that the node sets itself causes a warning', async () => {
    const warnings = async (tag: readonly string[]): Promise<readonly string[]> =>
      (await load({ tag })).notices.filter(({ level }) => level === 'warn').map(({ message }) => message);
    expect(await warnings(['rack=7'])).toEqual([]);
    expect(await warnings(['dc=east', 'rack=7', 'role=web', 'port=1'])).toEqual([
      'ignoring the tags dc, port, which the node sets itself. Use --datacenter to set dc, and --region to set region',
    ]);
  });
});

describe('the configuration', () => {
  it.each<[Flags, object]>([
    [{ 'node-name': 'n0' }, { nodeName: 'n0' }],
    [{ 'http-addr': ':8080' }, { httpAddress: { host: '', port: 8080 } }],
    [{ 'http-addr': '[::1]:99' }, { httpAddress: { host: '::1', port: 99 } }],
    [{ 'http-addr': '{{ GetPrivateIP }}:80' }, { httpAddress: { host: '10.1.2.3', port: 80 } }],
    [{ 'bind-addr': '10.9.9.9' }, { bindAddress: { host: '10.9.9.9', port: 8946 } }],
    [{ 'bind-addr': '10.9.9.9:1' }, { advertiseAddress: { host: '10.9.9.9', port: 1 } }],
    [{ 'advertise-addr': '192.0.2.7' }, { advertiseAddress: { host: '192.0.2.7', port: 8946 } }],
    [{ 'advertise-rpc-port': '7000' }, { rpcPort: 6868, advertiseRpcPort: 7000 }],
    [{ 'raft-multiplier': '10' }, { raftMultiplier: 10 }],
    [{ 'bootstrap-expect': '3' }, { bootstrapExpect: 3 }],
    [{ join: ['a', '[::1]:7'] }, { bootstrapExpect: 0, join: { targets: [{ host: 'a' }, { port: 7 }], retry: null } }],
    [
      { join: ['a'], 'retry-join': ['b:1'], 'retry-max': '3', 'retry-interval': '5s' },
      { join: { targets: [{ host: 'b', port: 1 }], retry: { everyMs: 5_000, most: 3 } } },
    ],
    [{ encrypt: 'AAECAwQFBgcICQoLDA0ODw==' }, { clusterKey: 'AAECAwQFBgcICQoLDA0ODw==' }],
    [{ 'serf-reconnect-timeout': '1h' }, { forgetFailedMs: 3_600_000 }],
    [{ 'bootstrap-expect': '1' }, { bootstrapExpect: 1 }],
    [{ profile: 'wan' }, { profile: 'wan' }],
    [{ 'log-level': 'PANIC' }, { logLevel: 'fatal' }],
    [{ 'log-level': 'loud' }, { logLevel: 'info' }],
    [{ ui: 'F' }, { ui: false }],
    [{ 'data-dir': '/var/lib/c' }, { dataDirectory: '/var/lib/c' }],
    [{ tag: ['a=b', 'Case=x=y,d='] }, { tags: { a: 'b', Case: 'x=y', d: '' } }],
    [{ tag: '"a=1,2",b=3' }, { tags: { a: '1,2', b: '3' } }],
    [{ tag: '__proto__=x' }, { tags: JSON.parse('{"__proto__":"x"}') }],
    [{ 'stop-grace': '1m30s' }, { stopGraceMs: 90_000 }],
    [{ 'max-executions': '4' }, { maxExecutions: 4 }],
    [{ 'drain-timeout': '0' }, { drainTimeoutMs: 0 }],
    [{ 'output-limit': '1' }, { outputLimitBytes: 1 }],
    [{ 'enable-prometheus': 'true', 'disable-usage-stats': 'true' }, {}],
    [
      { threads: 'compact', 'executor-mode': 'spawn' },
      { threads: 'compact', executorMode: 'spawn' },
    ],
    [{ server: 'true', 'executor-mode': 'none' }, { executorMode: 'none' }],
    [{ 'mail-host': '', 'webhook-headers': [''], 'retry-interval': '30s', 'mail-subject-prefix': '[Dkron]' }, {}],
  ])('accepts %j', async (flagsGiven, expected) => {
    const { config } = await load(flagsGiven);
    expect(config).toMatchObject(expected);
  });

  it.each<[Flags, string]>([
    [
      { server: 'false', 'retry-join': ['s1'], 'executor-mode': 'none' },
      '--executor-mode: only servers can use none, because agents must run jobs',
    ],
    [{ 'raft-multiplier': '0' }, 'raft-multiplier cannot be 0. Must be between 1 and 10'],
    [{ 'raft-multiplier': '11' }, 'raft-multiplier cannot be 11. Must be between 1 and 10'],
    [{ 'raft-multiplier': 'x' }, '--raft-multiplier: "x" is not a whole number'],
    [{ profile: 'moon' }, '--profile: unknown profile: moon; expected one of lan, wan, local'],
    [{ tag: ['nope'] }, "config: Error unmarshalling cli tags: invalid tag: 'nope'"],
    [{ tag: ['=x'] }, "config: Error unmarshalling cli tags: invalid tag: '=x'"],
    [{ tag: ['a="b'] }, '--tag: "a=\\"b" is not a comma-separated list in which quotes (") enclose whole values'],
    [{ 'http-addr': '127.0.0.1' }, '--http-addr: 127.0.0.1 has no port; expected host:port'],
    [{ 'http-addr': 'a:b:c' }, '--http-addr: a:b:c is not a valid address; expected host:port'],
    [{ 'http-addr': '127.0.0.1:65536' }, '--http-addr: port 65536 is above 65535'],
    [
      { 'http-addr': '{{ GetPublicIP }}:80' },
      '--http-addr: {{ GetPublicIP }} found no matching address on this machine; write the address itself',
    ],
    [
      { 'bind-addr': '{{ GetAllInterfaces }}' },
      '--bind-addr: {{ GetAllInterfaces }} is not supported; use {{ GetPrivateIP }}, {{ GetPublicIP }}, {{ GetInterfaceIP "name" }} or an address',
    ],
    [{ 'rpc-port': '70000' }, '--rpc-port: 70000 is not between 0 and 65535'],
    [
      { 'retry-join': ['provider=aws tag_key=x'] },
      '--retry-join: provider=aws tag_key=x: discovery through cloud providers is not supported; use addresses, or a DNS name that resolves to all nodes',
    ],
    [{ join: ['a:b:c'] }, '--join: a:b:c is not a valid address; expected host:port'],
    [{ 'retry-max': '-1' }, '--retry-max: -1 is not a valid number of attempts; use 0 for no limit'],
    [
      { encrypt: 'secret' },
      '--encrypt: it is not a valid key; generate one with `carillon keys generate`, and use it on all nodes',
    ],
    [{ 'bootstrap-expect': '-1' }, '--bootstrap-expect: expected the number of servers, but found -1'],
    [
      { 'stop-grace': '10' },
      '--stop-grace: "10" is not a duration such as 90s or 1h30m (time: missing unit in duration "10")',
    ],
    [{ 'stop-grace': '-1s' }, '--stop-grace: "-1s" is not a duration from 0s to 500h'],
    [{ 'drain-timeout': '501h' }, '--drain-timeout: "501h" is not a duration from 0s to 500h'],
    [{ 'max-executions': '-1' }, '--max-executions: -1 is not between 0 and 16384'],
    [{ 'output-limit': '0' }, '--output-limit: 0 is not between 1 and 4194304'],
    [{ ui: 'maybe' }, '--ui: "maybe" is not true or false'],
    [{ threads: 'many' }, '--threads: unknown value many; expected one of actors, grouped, compact'],
    [{ 'node-name': 'a b' }, '--node-name: a node name must have 1 to 128 bytes, without spaces and slashes'],
    [{ 'node-name': 'a'.repeat(129) }, '--node-name: a node name must have 1 to 128 bytes, without spaces and slashes'],
    [{ 'data-dir': '' }, '--data-dir: it must not be empty'],
  ])('refuses %j', async (flagsGiven, problem) => {
    expect(await problems(flagsGiven)).toEqual([problem]);
  });

  it('all problems of a configuration are reported together', async () => {
    expect(await problems({ profile: 'x', 'rpc-port': '-1', tag: 'x' })).toHaveLength(3);
  });
});

describe('a configuration error', () => {
  it('an agent without the address of a server causes an error', async () => {
    const plain = await loadConfig(given({}), fakeConfigHost()).catch((error: unknown) => error);
    expect(String(plain)).toMatch(/needs a server.*--retry-join.*--server/);
  });

  it('an error names the environment variable or the key in the file that has the invalid value', async () => {
    expect(await problems({}, { environment: { DKRON_OTEL_ENDPOINT: 'a/b' } })).toEqual([
      'DKRON_OTEL_ENDPOINT: a/b is not a valid address; expected host:port',
    ]);
    const file = { '/work/config/dkron.yml': 'otel-endpoint: a/b\ndevmode: true\nreconcileinterval: 1s\n' };
    expect(await problems({}, { files: file })).toEqual([
      expect.stringMatching(/^key devmode in /),
      expect.stringMatching(/^key otel-endpoint in \/work\/config\/dkron.yml: /),
    ]);
  });
});

describe('the bind address', () => {
  it('a node listens on all interfaces if the machine has no private address', async () => {
    const { config } = await load({ join: ['a'] }, { addresses: [] });
    expect(config.bindAddress).toEqual({ host: '', port: 8946 });
    expect(config.advertiseAddress).toEqual({ host: '127.0.0.1', port: 8946 });
  });

  it('by default, a node has a loopback address, or a private one if it is part of a cluster', async () => {
    const hostOf = async (flagsGiven: Flags): Promise<string> => (await load(flagsGiven)).config.bindAddress.host;
    expect(await hostOf({})).toBe('127.0.0.1');
    expect(await hostOf({ 'insecure-open': 'true' })).toBe('127.0.0.1');
    expect(await hostOf({ 'bootstrap-expect': '3' })).toBe('10.1.2.3');
    expect(await hostOf({ 'retry-join': ['a'] })).toBe('10.1.2.3');
    expect(await hostOf({ encrypt: 'AAECAwQFBgcICQoLDA0ODw==' })).toBe('10.1.2.3');
    expect(await hostOf({ 'bind-addr': '10.9.9.9' })).toBe('10.9.9.9');
  });

  it('a loopback address causes a warning if the node joins another machine', async () => {
    const warns = async (target: string): Promise<boolean> => {
      const { notices } = await load({ 'bind-addr': '127.0.0.2', join: [target] });
      return notices.some(({ message }) => message.includes('only works on its own machine'));
    };
    expect([await warns('10.0.0.1'), await warns('127.0.0.1'), await warns('somewhere')]).toEqual([true, false, false]);
  });

  it('a host name in --bind-addr is resolved', async () => {
    const names = { tower: ['127.0.1.1', '10.5.5.5'], localhost: ['::1', '127.0.0.1'] };
    expect((await load({ 'bind-addr': 'tower' }, { names })).config.advertiseAddress.host).toBe('10.5.5.5');
    expect((await load({ 'bind-addr': 'tower' }, { names })).config.bindAddress.host).toBe('10.5.5.5');
    expect((await load({ 'bind-addr': 'localhost' }, { names })).config.advertiseAddress.host).toBe('::1');
    expect((await load({ 'bind-addr': 'nowhere' }, { names })).config.advertiseAddress.host).toBe('10.1.2.3');
  });
});

describe('reloading the configuration', () => {
  it('reloading the configuration applies new tags, and lists the settings that need a restart', async () => {
    const files = { '/work/config/carillon.yml': 'tags: { rack: a1 }\n' };
    const { config } = await load({}, { files });
    files['/work/config/carillon.yml'] = 'tags: { RACK: b2 }\nlog-level: debug\nhttp-addr: 127.0.0.1:99\nui: false\n';
    const again = await reloadConfig(config, given({ server: 'true' }), fakeConfigHost({ files }));
    expect(again.config.tags).toEqual({ rack: 'b2' });
    expect(again.needRestart).toEqual(['http-addr', 'log-level', 'ui']);
  });

  it('a mail server and a public URL need no restart', async () => {
    const { config } = await load();
    const files = { '/work/config/carillon.yaml': 'mail-host: mx\npublic-url: https://jobs.example.com/\n' };
    const again = await reloadConfig(config, given({ server: 'true' }), fakeConfigHost({ files }));
    expect(again.needRestart).toEqual([]);
    expect(withReloadedSettings(config, again.config).login.publicUrl).toBe('https://jobs.example.com/');
  });

  it('keeps the inbound URL until the node listens at its new address', async () => {
    const { config } = await load();
    const files = { '/work/config/carillon.yaml': 'inbound-addr: 10.0.0.7:8090\n' };
    const again = await reloadConfig(config, given({ server: 'true' }), fakeConfigHost({ files }));
    expect(again.needRestart).toContain('inbound-addr');
    expect(withReloadedSettings(config, again.config).inboundUrl).toBe(config.inboundUrl);
  });

  it('warns about a file in the working directory, which is not read', async () => {
    const { notices } = await load({}, { files: { '/work/carillon.yaml': 'mail-host: mx\n' } });
    const message = '/work/carillon.yaml is not used: move it to /work/config, or pass it with --config';
    expect(notices).toContainEqual({ level: 'warn', message });
  });

  it('reloading the configuration fails if the file is invalid', async () => {
    const { config } = await load();
    const host = fakeConfigHost({ files: { '/etc/carillon/carillon.json': '{' } });
    await expect(reloadConfig(config, given({ server: 'true' }), host)).rejects.toBeInstanceOf(ConfigError);
  });
});

describe('the HTTPS certificate', () => {
  const pair = serverPair(newAuthority(), 'n0');
  const other = serverPair(newAuthority(), 'n1');
  const files = {
    '/work/both.pem': pair.certificate + pair.key,
    '/tls/cert.pem': pair.certificate,
    '/tls/key.pem': pair.key,
  };

  it.each<[Flags, object]>([
    [{ 'cert-file': 'both.pem' }, { certFile: '/work/both.pem', keyFile: '/work/both.pem' }],
    [
      { 'cert-file': '/tls/cert.pem', 'key-file': '/tls/key.pem' },
      { certFile: '/tls/cert.pem', keyFile: '/tls/key.pem' },
    ],
  ])('is read from %j', async (flags, expected) => {
    expect((await load(flags, { files })).config.httpTls).toEqual(expected);
  });

  it.each<[Flags, string]>([
    [{ 'cert-file': 'none.pem' }, '--cert-file: /work/none.pem: the file does not exist'],
    [
      { 'cert-file': '/tls/cert.pem' },
      '--cert-file: /tls/cert.pem: it contains no private key in PEM format without a password',
    ],
    [
      { 'cert-file': '/tls/cert.pem', 'key-file': '/tls/other.pem' },
      '--cert-file: /tls/other.pem: it does not belong to the certificate in /tls/cert.pem',
    ],
    [{ 'key-file': '/tls/key.pem' }, '--key-file: the key also needs its certificate: set --cert-file'],
  ])('is rejected with %j', async (flags, problem) => {
    await expect(load(flags, { files: { ...files, '/tls/other.pem': other.key } })).rejects.toThrow(problem);
  });
});

describe('the encryption key for secrets', () => {
  const key = 'AAECAwQFBgcICQoLDA0ODw==';
  const files = { '/work/secrets.key': `${key}\n`, '/work/carillon.data/secrets.key': key, '/work/empty': '' };

  it.each<[Flags, object | null]>([
    [{ 'secrets-key-file': 'secrets.key' }, { file: '/work/secrets.key', keys: '' }],
    [{ 'secrets-key': key }, { file: '', keys: key }],
    [{ 'secrets-key': key, server: 'false', 'retry-join': ['s1'] }, null],
  ])('is loaded on servers, and ignored on agents: %j', async (flags, expected) => {
    expect((await load({ server: 'true', ...flags }, { files })).config.secretKeys).toEqual(expected);
  });

  it('a file with the keys that encrypt secrets causes a warning if every user can read it', async () => {
    const flags = { server: 'true', 'secrets-key-file': 'secrets.key' };
    const warnings = async (worldReadable: readonly string[]) =>
      (await load(flags, { files, worldReadable })).notices.filter(({ message }) => message.includes('chmod 600'));
    expect(await warnings(['/work/secrets.key'])).toHaveLength(1);
    expect(await warnings([])).toEqual([]);
  });

  it.each<[Flags, string]>([
    [{ 'secrets-key-file': 'none' }, '--secrets-key-file: /work/none: the file does not exist'],
    [{ 'secrets-key-file': 'empty' }, '--secrets-key-file: /work/empty: expected a key from `carillon keys generate`'],
    [{ 'secrets-key': 'secret' }, '--secrets-key: expected a key from `carillon keys generate`'],
    [
      { 'secrets-key-file': 'carillon.data/secrets.key' },
      '--secrets-key-file: /work/carillon.data/secrets.key must not be in the data directory',
    ],
  ])('is rejected with %j', async (flags, problem) => {
    await expect(load({ server: 'true', ...flags }, { files })).rejects.toThrow(problem);
  });
});

describe('company login', () => {
  const files = { '/work/secret': 'marked\n', '/work/empty': '' };
  const provider: Flags = { 'oidc-issuer': 'https://login.example', 'oidc-client-id': 'carillon' };

  const proxy: Flags = { 'trusted-proxy': ['10.0.0.5'] };

  it('refuses Google as the provider, unless a claim is required', async () => {
    const google = { ...provider, 'oidc-issuer': 'https://accounts.google.com' };
    await expect(load(google)).rejects.toThrow(
      /everyone with a Google account could log in: set --oidc-required-claim/,
    );
    expect((await load({ ...google, 'oidc-required-claim': ['hd=example.com'] })).config.login.oidc).not.toBeNull();
  });

  it('if only the header with the name is configured, no header can contain groups', async () => {
    const headersFor = async (flags: Flags) => (await load({ ...proxy, ...flags })).config.login.proxyHeaders;
    expect(await headersFor({})).toEqual({ user: 'x-forwarded-user', groups: 'x-forwarded-groups' });
    expect(await headersFor({ 'trusted-proxy-headers': ['Remote-User'] })).toEqual({ user: 'remote-user', groups: '' });
  });

  it('the OpenID client secret is read from a file, with a warning if all users can read it', async () => {
    const flags = { ...provider, 'oidc-client-secret-file': 'secret', 'public-url': 'https://jobs.example/a' };
    const { config, notices } = await load(flags, { files, worldReadable: ['/work/secret'] });
    expect(config.login).toMatchObject({ oidc: { clientSecret: 'marked' }, publicUrl: 'https://jobs.example/a/' });
    expect(notices.map(({ message }) => message).join()).toContain('chmod 600 /work/secret');
  });

  it.each<[Flags, string]>([
    [{ 'oidc-client-id': '' }, '--oidc-issuer: also requires the ID of the client'],
    [{ 'oidc-issuer': '' }, '--oidc-client-id: also requires the URL of the provider'],
    [{ 'oidc-issuer': 'http://login.example' }, 'http://login.example is not valid; expected the https URL'],
    [{ 'oidc-client-secret-file': 'none' }, '--oidc-client-secret-file: /work/none does not exist'],
    [{ 'oidc-client-secret-file': 'empty' }, '--oidc-client-secret-file: /work/empty is empty'],
    [{ 'public-url': 'jobs.example' }, '--public-url: jobs.example is not valid'],
    [{ 'oidc-required-claim': ['example.com'] }, '--oidc-required-claim: example.com is not valid; expected a claim'],
    [{ 'oidc-issuer': '', 'oidc-client-id': '', 'oidc-required-claim': ['hd=a'] }, 'set --oidc-issuer'],
    [{ 'trusted-proxy-headers': ['Remote-User'] }, '--trusted-proxy-headers: also requires the address of the proxy'],
    [{ ...proxy, 'trusted-proxy-headers': ['Remote-User', 'a', 'b'] }, 'Remote-User,a,b is not valid; expected'],
    [{ ...proxy, 'trusted-proxy-headers': ['Remote-User', 'remote-user'] }, 'is not valid; expected the header with'],
    [{ ...proxy, 'trusted-proxy-headers': ['Remote User'] }, 'Remote User is not the name of a header'],
    [{ ...proxy, 'trusted-proxy-headers': ['Remote-User', 'Cookie'] }, 'clients can send Cookie themselves'],
    [{ ...proxy, 'trusted-proxy-headers': ['X-Forwarded-For'] }, 'clients can send X-Forwarded-For themselves'],
    [{ 'trusted-proxy': ['10.0.0.0/33'] }, '--trusted-proxy: 10.0.0.0/33 is not valid; expected an IP address'],
  ])('is rejected with %j', async (flags, problem) => {
    await expect(load({ ...provider, ...flags }, { files })).rejects.toThrow(problem);
  });
});

describe('storing the log in etcd', () => {
  const files = { '/work/password': 'secret\n', '/tls/pair.pem': 'pair' };
  const endpoints = ['https://10.0.0.1:2379', 'https://etcd.test:2379'];
  const inEtcd: Flags = { server: 'true', log: 'etcd', 'etcd-endpoints': endpoints };

  it('the connection to etcd is configured with endpoints, a user, a password file and certificate files', async () => {
    const flags = {
      ...inEtcd,
      'etcd-user': 'bells',
      'etcd-password-file': 'password',
      'etcd-cert-file': '/tls/pair.pem',
    };
    expect((await load(flags, { files })).config.etcd).toEqual({
      endpoints,
      prefix: 'carillon/',
      user: 'bells',
      passwordFile: '/work/password',
      caFile: '',
      certFile: '/tls/pair.pem',
      keyFile: '/tls/pair.pem',
    });
    expect((await load({ server: 'true' })).config.etcd).toBeNull();
  });

  it.each<[Flags, string]>([
    [
      { 'etcd-endpoints': [] },
      '--log: etcd requires the addresses of its members: set --etcd-endpoints, for example to https://host:2379',
    ],
    [{ 'etcd-endpoints': ['10.0.0.1:2379'] }, '--etcd-endpoints: 10.0.0.1:2379 is not a valid address'],
    [{ 'etcd-endpoints': ['http://etcd:2379/v3'] }, 'http://etcd:2379/v3 is not a valid address'],
    [{ log: 'own' }, '--etcd-endpoints: requires --log=etcd'],
    [{ log: 'consul' }, '--log: unknown value consul; expected one of own, etcd'],
    [{ server: 'false', 'retry-join': ['s1'] }, '--log: only servers store the log: remove this setting from agents'],
    [{ 'etcd-user': 'bells' }, '--etcd-user: must be set together with --etcd-password-file'],
    [{ 'etcd-ca-file': 'none' }, "--etcd-ca-file: /work/none does not exist or can't be read"],
  ])('is rejected with %j', async (flags, problem) => {
    await expect(load({ ...inEtcd, ...flags }, { files })).rejects.toThrow(problem);
  });
});

describe("Dkron's settings for repeated starts", () => {
  const settings = {
    'agent-run-max-retries': '5',
    'agent-run-retry-initial-interval': '2s',
    'agent-run-retry-max-interval': '1m',
  };

  it('are accepted as flags', async () => {
    expect(await problems(settings)).toEqual([]);
  });

  it('are accepted in the configuration file, and in the environment', async () => {
    const files = { '/work/config/dkron.yml': JSON.stringify(settings) };
    expect(await problems({}, { files, environment: { DKRON_AGENT_RUN_MAX_RETRIES: '7' } })).toEqual([]);
  });
});

describe('the inbound address', () => {
  const machine: FakeMachine = {
    addresses: [{ interfaceName: 'eth0', address: '10.0.0.7', family: 4 }],
  };

  it.each<readonly [Flags, string]>([
    [{}, ''],
    [{ 'inbound-addr': ':8090' }, 'http://10.0.0.7:8090/'],
    [{ 'inbound-addr': '127.0.0.1:8090' }, 'http://127.0.0.1:8090/'],
    [{ 'http-addr': ':8080' }, 'http://10.0.0.7:8080/'],
    [{ 'http-addr': ':8080', 'public-url': 'https://jobs.example.com/x' }, 'https://jobs.example.com/x/'],
    [{ 'inbound-addr': '[fd00::7]:8090', 'public-url': 'https://private.example.com' }, 'http://[fd00::7]:8090/'],
    [{ 'inbound-addr': ':8090', 'inbound-url': 'https://in.example.com' }, 'https://in.example.com/'],
  ])('with %j, other hosts use the URL %j', async (flags, url) => {
    const { config } = await load(flags, machine);
    expect([config.inboundUrl, config.isInboundUrlGuessed]).toEqual([url, url.includes('10.0.0.7')]);
  });

  it.each<readonly [Flags, string]>([
    [{ 'inbound-addr': 'host' }, '--inbound-addr: host has no port'],
    [{ 'inbound-addr': ':0' }, 'must not be 0'],
    [{ 'inbound-addr': ':8080' }, 'the API already uses the port 8080'],
    [{ 'inbound-url': 'in.example.com' }, '--inbound-url: in.example.com is not valid'],
  ])('%j is refused', async (flags, problem) => {
    expect(await problems(flags)).toEqual([expect.stringContaining(problem)]);
  });
});

describe('a setting that is given in several places', () => {
  const files = { '/work/c.yml': 'server: true\ndrain-timeout: 1h\nregion: eu\ntags: { a: b }\n' };

  it("the file takes precedence over the service's default", async () => {
    const environment = { CARILLON_DRAIN_TIMEOUT_DEFAULT: '10m' };
    expect(await load({}, { environment })).toMatchObject({
      config: { drainTimeoutMs: 600_000 },
      notices: [{ level: 'info' }],
    });
    expect((await load({ config: 'c.yml' }, { environment, files })).config.drainTimeoutMs).toBe(3_600_000);
  });

  it('the node names each key that is overridden with another value', async () => {
    const machine = { files, environment: { DKRON_REGION: 'us' } };
    const { notices } = await load({ config: 'c.yml', 'drain-timeout': '5s', tag: 'c=d' }, machine);
    expect(notices.flatMap(({ level, message }) => (level === 'warn' ? [message] : [])).sort()).toEqual([
      'ignoring the key drain-timeout in /work/c.yml, because --drain-timeout overrides it',
      'ignoring the key region in /work/c.yml, because DKRON_REGION overrides it',
      'ignoring the key tags in /work/c.yml, because --tag overrides it',
    ]);
  });
});

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { candidatePaths } from '../../../../src/config/file.ts';
import type { ConfigHost } from '../../../../src/config/host.ts';
import { type LoadedConfig, loadConfig } from '../../../../src/config/load.ts';
import { ConfigError } from '../../../../src/config/values.ts';
import { system } from '../../../../src/platform/system.ts';
import { type FakeMachine, fakeConfigHost, given } from '../../../support/fakes/config-host.ts';

const flags = given({ server: 'true' });
const load = (machine: FakeMachine, config?: string): Promise<LoadedConfig> =>
  loadConfig(config === undefined ? flags : given({ server: 'true', config }), fakeConfigHost(machine));

async function problemOf(path: string, content: string): Promise<string> {
  try {
    await load({ files: { [path]: content } }, path);
  } catch (error) {
    if (error instanceof ConfigError) return error.message;
    throw error;
  }
  return 'none';
}

describe('a configuration file', () => {
  const expected = { region: 'eu', rpcPort: 7000, ui: false, tags: { hall: 'east', rack: '7' } };

  it.each([
    ['yaml', 'Region: eu\nrpc-port: 7000\nUI: false\ntags:\n  HALL: east\n  rack: 7\n'],
    ['yml', '\uFEFFregion: eu\nrpc-port: "7000"\nui: "false"\ntags: [{hall: east}, {rack: 7}]\n'],
    ['json', '{"region": "eu", "rpc-port": 7000, "ui": false, "tags": {"hall": "east", "Rack": 7}}'],
    ['toml', 'region = "eu"\nrpc-port = 7000\nui = false\n[tags]\nhall = "east"\nrack = 7\n'],
    ['env', '# region\nexport DKRON_REGION=\'eu\'\nCARILLON_RPC_PORT=7000 # port\nui="false"\ntag=hall=east rack=7\n'],
    ['dotenv', 'REGION=eu\r\nRPC_PORT=7000\r\nUI=f\r\nTAG="hall=east\\track=7"\r\n'],
  ])('can have the extension .%s', async (ending, content) => {
    const { config, notices } = await load({ files: { [`/work/config/dkron.${ending}`]: content } });
    expect(config).toMatchObject(expected);
    expect(notices).toEqual([{ level: 'info', message: `Using config file /work/config/dkron.${ending}` }]);
  });

  it.each([
    ['/c.yaml', 'region: eu: x\n', /^\/c\.yaml:\d: .*; correct this line or remove the file$/],
    ['/c.yaml', 'a: 1\nregion: "eu\n', /^\/c\.yaml:3: Missing closing "quote/],
    ['/c.yaml', 'a: 1\na: 2\n', /^\/c\.yaml:2: Map keys must be unique/],
    ['/c.yaml', '- a\n', /^\/c\.yaml:1: expected keys and values/],
    [
      '/c.json',
      '{\n"region": eu }',
      /^\/c\.json:2: invalid character 'e' looking for beginning of value; strings must be in double quotes/,
    ],
    ['/c.json', '{\n"region": "eu",\n}', /^\/c\.json:3: /],
    ['/c.json', '{"region": "eu", "region": "us"}', /^\/c\.json:1: Map keys must be unique/],
    ['/c.json', '[]', /^\/c\.json:1: expected keys and values/],
    ['/c.toml', 'a = 1\nregion = eu\n', /^\/c\.toml:2: Invalid TOML document/],
    ['/c.env', 'A=1\nwhat\n', /^\/c\.env:2: expected NAME=value/],
    ['/c.env', 'UI=1\nDKRON_UI=0\n', /^\/c\.env:2: DKRON_UI is set twice/],
    ['/c.ini', 'a=1', /^\/c\.ini: unsupported format; expected \.yaml/],
    ['/c', 'a: 1', /^\/c: unsupported format/],
    ['/c.yaml', 'Region: eu\nregion: us\n', /^\/c\.yaml: key region occurs twice/],
    ['/c.yaml', 'rpc-port: [1]\n', /^key rpc-port in \/c\.yaml: \[1\] is not a single value$/],
    ['/c.yaml', 'rpc-port: 1.5\n', /^key rpc-port in \/c\.yaml: 1.5 is not a whole number$/],
    ['/c.yaml', 'tag: [{a: b}]\n', /^key tag in \/c\.yaml: .* is not a list of values without nested lists or maps$/],
    ['/c.yaml', 'tags: nope\n', /^key tags in \/c\.yaml: expected a map of strings$/],
  ])('is rejected with the reason: %s %j', async (path, content, problem) => {
    expect(await problemOf(path, content)).toMatch(problem);
  });

  it('an empty configuration file causes a warning', async () => {
    const { notices } = await load({ files: { '/etc/dkron/dkron.yml': '\n' } });
    expect(notices).toContainEqual({ level: 'warn', message: '/etc/dkron/dkron.yml: the file is empty' });
  });

  it.each([
    ['datadir', 'data-dir'],
    ['data_dir', 'data-dir'],
    ['Servr', 'server'],
    ['retryJoin', 'retry-join'],
    ['encrpyt', 'encrypt'],
  ])('the key %s is refused, because it resembles %s', async (written, meant) => {
    expect(await problemOf('/c.yaml', `${written}: x\n`)).toBe(
      `/c.yaml: unknown key ${written}; did you mean ${meant}?`,
    );
  });

  it('each other unknown key in a configuration file causes a warning', async () => {
    const { notices } = await load({ files: { '/etc/dkron/dkron.yml': 'Colour: red\nwebhook: {url: x}\n' } });
    expect(notices.filter(({ level }) => level === 'warn').map(({ message }) => message)).toEqual([
      '/etc/dkron/dkron.yml: ignoring unknown key Colour',
      '/etc/dkron/dkron.yml: ignoring unknown key webhook',
    ]);
  });
});

describe('configuration file locations', () => {
  it('the search for a configuration file is ordered by file name, then by directory, then by format', () => {
    const paths = candidatePaths(fakeConfigHost());
    expect(paths[0]).toBe('/etc/carillon/carillon.json');
    const order = [
      '/etc/carillon/carillon.json',
      '/etc/carillon/carillon.toml',
      '/etc/carillon/carillon.yaml',
      '/etc/dkron/carillon.yml',
      '/home/ann/.carillon/carillon.yml',
      '/home/ann/.dkron/carillon.yml',
      '/work/config/carillon.env',
      '/etc/carillon/dkron.json',
      '/work/config/dkron.yml',
    ];
    expect(paths.filter((path) => order.includes(path))).toEqual(order);
  });

  it('the search for a configuration file ends when the first one is found', async () => {
    const files = { '/etc/dkron/dkron.yml': 'region: second\n', '/work/config/carillon.yml': 'region: first\n' };
    expect((await load({ files })).config.region).toBe('first');
  });

  it("Dkron's file applies beside the unchanged file of a package, unless a node of an earlier release has ignored it", async () => {
    const packaged = readFileSync(new URL('../../../../src/packaging/debian/carillon.yml', import.meta.url), 'utf8');
    const regionWith = async (others: Record<string, string>): Promise<string> => {
      const files = { '/etc/carillon/carillon.yml': packaged, '/etc/dkron/dkron.yml': 'region: eu\n', ...others };
      return (await load({ files })).config.region;
    };
    const started = { [`${system.serviceData}/node-name`]: 'n0' };
    expect(await regionWith({})).toBe('eu');
    expect(await regionWith({ ...started, [`${system.serviceData}/first-release`]: '0.14.0' })).toBe('eu');
    expect(await regionWith(started)).toBe('global');
    expect(await regionWith({ '/etc/carillon/carillon.yml': `${packaged}ui: false\n` })).toBe('global');
  });

  it("each of Dkron's files that is not used causes a warning that names it", async () => {
    const files = {
      '/etc/carillon/carillon.yml': 'server: true\n',
      '/etc/dkron/dkron.yml': 'region: eu\n',
      '/home/ann/.dkron/dkron.toml': '',
    };
    const warningsOf = async (config?: string): Promise<readonly string[]> =>
      (await load({ files }, config)).notices.filter(({ level }) => level === 'warn').map(({ message }) => message);
    const hint =
      'is not used, because /etc/carillon/carillon.yml exists: copy its settings to that file, or remove one of the files';
    expect(await warningsOf()).toEqual([`/etc/dkron/dkron.yml ${hint}`, `/home/ann/.dkron/dkron.toml ${hint}`]);
    // The choice of a file with --config is deliberate.
    expect(await warningsOf('/etc/carillon/carillon.yml')).toEqual([]);
  });

  it("an unused file that can't be read also causes a warning", async () => {
    const failing = (syscall: string): ConfigHost => ({
      ...fakeConfigHost(),
      readFile: (path) => {
        if (path === '/etc/dkron/dkron.yml') throw Object.assign(new Error('EACCES'), { code: 'EACCES', syscall });
        return path === '/etc/carillon/carillon.yml' ? 'server: true\n' : undefined;
      },
    });
    const countOf = async (syscall: string): Promise<number> =>
      (await loadConfig(flags, failing(syscall))).notices.filter(({ level }) => level === 'warn').length;
    expect([await countOf('open'), await countOf('stat')]).toEqual([1, 0]);
  });

  it.each(['/etc/carillon', '/etc/dkron', '/work/config'])(
    'prevent the start if %s is not accessible',
    async (closed) => {
      const host: ConfigHost = {
        ...fakeConfigHost(),
        readFile: (path) => {
          if (!path.startsWith(`${closed}/`)) return undefined;
          throw Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES', syscall: 'stat' });
        },
      };
      await expect(loadConfig(flags, host)).rejects.toThrow(`${closed}/carillon.json: can't be read: EACCES`);
    },
  );

  it('a missing or inaccessible home directory is skipped, but an unreadable configuration file in it is an error', async () => {
    const failing = (code: string, syscall: string): ConfigHost => ({
      ...fakeConfigHost(),
      readFile: (path) => {
        if (path.startsWith('/home/ann/')) throw Object.assign(new Error(`${code}: ${syscall}`), { code, syscall });
        return path === '/work/config/dkron.yml' ? 'region: eu\n' : undefined;
      },
    });
    const { config, notices } = await loadConfig(flags, failing('EACCES', 'stat'));
    expect(config.region).toBe('eu');
    expect(notices.map(({ message }) => message)).toEqual([
      '/home/ann/.carillon: no permission to search this directory for a configuration file',
      '/home/ann/.dkron: no permission to search this directory for a configuration file',
      'Using config file /work/config/dkron.yml',
    ]);
    expect((await loadConfig(flags, failing('ENOTDIR', 'stat'))).notices).toHaveLength(1);
    await expect(loadConfig(flags, failing('EACCES', 'open'))).rejects.toThrow("carillon.json: can't be read: EACCES");
    await expect(
      loadConfig(given({ server: 'true', config: '/home/ann/my.yml' }), failing('EACCES', 'stat')),
    ).rejects.toThrow("/home/ann/my.yml: can't be read: EACCES");
    const homeless = candidatePaths({ ...fakeConfigHost(), homeDirectory: null });
    expect(homeless.filter((path) => !/^\/(etc\/(carillon|dkron)|work\/config)\//.test(path))).toEqual([]);
  });

  it('no configuration file is searched for if --config or DKRON_CONFIG names one', async () => {
    const files = { '/work/config/carillon.yml': 'region: place\n', '/work/my.yml': 'region: named\n' };
    expect((await load({ files }, 'my.yml')).config.region).toBe('named');
    const environment = { DKRON_CONFIG: '/work/my.yml' };
    expect((await load({ files, environment })).config.region).toBe('named');
    await expect(load({}, 'gone.yml')).rejects.toThrow('/work/gone.yml: the file given with --config does not exist');
  });

  it('the node does not start if a configuration file has a format that only Dkron supports', async () => {
    await expect(load({ files: { '/etc/dkron/dkron.hcl': 'a = 1' } })).rejects.toThrow('unsupported format');
  });
});

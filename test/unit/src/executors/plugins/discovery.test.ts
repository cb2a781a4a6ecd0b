import { chmodSync } from 'node:fs';
import { expect, it } from 'vitest';
import { loadConfig } from '../../../../../src/config/load.ts';
import { withDkronPlugins } from '../../../../../src/config/plugins.ts';
import { fakeConfigHost, given } from '../../../../support/fakes/config-host.ts';
import { TemporaryFolder } from '../../../../support/temporary-folder.ts';

it('Dkron plugins next to the configuration file are used, unless their name is already taken', async () => {
  const folder = new TemporaryFolder();
  const file = `${folder.path}/dkron.yaml`;
  for (const name of [
    'executor-bell',
    'executor-container',
    'executor-kafka',
    'executor-a-b.exe',
    'processor-bell',
    'processor-named',
  ]) {
    folder.write(`plugins/dkron-${name}`, '');
    chmodSync(`${folder.path}/plugins/dkron-${name}`, 0o755);
  }
  folder.write('plugins/dkron-executor-text', 'may not be run');
  folder.write('plugins/readme', '');
  const yaml = 'server: true\nprocessors: { named: { command: cat } }';
  const loaded = await loadConfig(given({ config: file }), fakeConfigHost({ files: { [file]: yaml } }));
  const { config, notices } = withDkronPlugins(loaded.config);
  const found = (name: string, timeoutMs: number) => ({
    type: 'dkron',
    path: `${folder.path}/plugins/${name}`,
    timeoutMs,
  });
  expect(config.executors).toEqual({
    'a-b': found('dkron-executor-a-b.exe', 1_800_000_000),
    bell: found('dkron-executor-bell', 1_800_000_000),
    // This plugin may have been installed before Carillon had a container executor, so it has precedence.
    container: found('dkron-executor-container', 1_800_000_000),
  });
  expect(config.processors).toEqual({
    bell: found('dkron-processor-bell', 30_000),
    named: { type: 'program', config: { command: 'cat', timeout: '30000ms' } },
  });
  expect(notices.map(({ message }) => message)).toContainEqual(
    expect.stringMatching(/^ignoring the plugin .*dkron-executor-kafka, because kafka is built in/),
  );
  folder.remove();
});

it('Dkron plugins are searched next to the configuration file, and then in the folders of Carillon and Dkron', async () => {
  const foldersFor = async (file: string): Promise<readonly string[]> =>
    (await loadConfig(given({ config: file }), fakeConfigHost({ files: { [file]: 'server: true' } }))).config
      .pluginDirectories;
  expect(await foldersFor('/etc/carillon/carillon.yml')).toEqual(['/etc/carillon/plugins', '/etc/dkron/plugins']);
  expect(await foldersFor('/srv/dkron.yml')).toEqual(['/srv/plugins', '/etc/carillon/plugins', '/etc/dkron/plugins']);
});

it('if several folders contain the same Dkron plugin, the first one is used', async () => {
  const folder = new TemporaryFolder();
  for (const place of ['a', 'b']) {
    folder.write(`${place}/dkron-executor-bell`, '');
    chmodSync(`${folder.path}/${place}/dkron-executor-bell`, 0o755);
  }
  const { config } = await loadConfig(given({ server: 'true' }), fakeConfigHost());
  const pluginDirectories = [`${folder.path}/a`, `${folder.path}/b`];
  expect(withDkronPlugins({ ...config, pluginDirectories }).config.executors).toMatchObject({
    bell: { path: `${folder.path}/a/dkron-executor-bell` },
  });
  folder.remove();
});

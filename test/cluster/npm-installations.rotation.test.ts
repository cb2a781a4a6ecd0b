import { execFile } from 'node:child_process';
import { cpSync, existsSync, readFileSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type NodeProcess, withNode } from '../support/processes/node-process.ts';
import { repository } from '../support/repository/source-tree.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { Brokers, needsBrokers } from './support/broker-clients.ts';
import { DkronClient } from './support/dkron-client.ts';
import { npmIn } from './support/npm.ts';

const run = promisify(execFile);
const timeout = 900_000;
/** The program of the previous release, which `npm run campaign upgrade` has built. */
const previousProgram = process.env.UPGRADE_FROM;
/** The files and folders of the repository from which the package is built. */
const sources = /^(?:actors|bench|bin|src|package(?:-lock)?\.json|tsconfig.*\.json|README\.md|\.npmrc|\.gitignore)$/;

const folder = new TemporaryFolder();
// The installations have so many files that removing them can take more than a minute.
afterAll(() => folder.remove(), timeout);
const inFolder = (...names: readonly string[]): string => path.join(folder.path, ...names);
const hostNpm = npmIn(folder);

/** Returns the path of the archive. */
async function pack(directory: string): Promise<string> {
  const [{ filename }] = JSON.parse(await hostNpm('.', 'pack', directory, '--ignore-scripts', '--json'));
  return inFolder(filename);
}

/** Packs the previous release or, if that isn't built, a copy of the archive with a lower version. */
async function packEarlier(archive: string): Promise<string> {
  if (previousProgram !== undefined) return pack(path.resolve(previousProgram, '../../../..'));
  await run('tar', ['-xzf', archive], { cwd: folder.path });
  const { scripts: _, ...manifest } = JSON.parse(readFileSync(inFolder('package/package.json'), 'utf8'));
  folder.write('package/package.json', { ...manifest, version: '0.0.1' });
  return pack(inFolder('package'));
}

const versionOf = (directory: string): string =>
  JSON.parse(readFileSync(path.join(directory, 'package.json'), 'utf8')).version;

describe('with real brokers,', { ...needsBrokers, timeout }, () => {
  let brokers: Brokers;
  let archive = '';
  let earlierArchive = '';
  beforeAll(async () => {
    archive = await pack(repository);
    earlierArchive = await packEarlier(archive);
    brokers = await Brokers.start();
    return () => brokers.stop();
  }, timeout);

  const expectClientsToWork = (node: NodeProcess, carillon: string): Promise<void> =>
    brokers.expectClientsToWork(`CARILLON_API=${node.url} '${carillon}'`);

  describe.each(['10.9.4', '11.19.1'])('the package that npm %s installs', (version) => {
    const npm = npmIn(folder, inFolder(version, 'node_modules/.bin/npm'));
    beforeAll(async () => {
      folder.write(`${version}/package.json`, {});
      await hostNpm(version, 'install', `npm@${version}`);
      expect(await npm('.', '--version')).toBe(`${version}\n`);
    }, timeout);

    /** Returns the path of the command. */
    async function install(prefix: string, file: string): Promise<string> {
      await npm('.', 'install', '--global', `--prefix=${inFolder(version, prefix)}`, file);
      return inFolder(version, prefix, 'bin/carillon');
    }

    it('has working clients', async () => {
      const carillon = await install('new', archive);
      await withNode({ program: realpathSync(carillon) }, (node) => expectClientsToWork(node, carillon));
    });

    it('has working clients after an upgrade', async () => {
      const carillon = await install('upgraded', earlierArchive);
      const installed = inFolder(version, 'upgraded/lib/node_modules/carillon');
      expect(versionOf(installed)).not.toBe(versionOf(repository));
      await withNode({ program: realpathSync(carillon) }, async (node) => {
        const dkron = new DkronClient(node);
        await dkron.create({ name: 'before', executor_config: { command: 'true' } });
        await node.stop();
        await install('upgraded', archive);
        expect(versionOf(installed)).toBe(versionOf(repository));
        await node.boot();
        expect(await dkron.jobNames()).toEqual(['before']);
        await expectClientsToWork(node, carillon);
      });
    });
  });

  // Not tested by default, because it installs and compiles everything. `src/packaging/build/ensure.mjs` does the same in
  // each new clone, so the only difference is that npm starts it.
  it.runIf(process.env.INSTALL === 'git')(
    'the package that npm builds from a git URL has working clients',
    async () => {
      const clone = inFolder('clone');
      cpSync(repository, clone, {
        recursive: true,
        filter: (file) => file === repository || sources.test(path.relative(repository, file).split(path.sep)[0] ?? ''),
      });
      const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
      for (const args of [
        ['init', '--quiet'],
        ['add', '.'],
        [...author, 'commit', '--quiet', '--message=All'],
      ])
        await run('git', args, { cwd: clone });
      folder.write('from-git/package.json', {});
      await hostNpm('from-git', 'install', `git+file://${clone}`);
      const carillon = inFolder('from-git/node_modules/.bin/carillon');
      await withNode({ program: realpathSync(carillon) }, async (node) => {
        await expectClientsToWork(node, carillon);
        expect((await node.request({ method: 'GET', path: '/ui/' })).text).toContain('<div id="root">');
      });
      expect(existsSync(inFolder('from-git/node_modules/carillon/src/state'))).toBe(false);
    },
  );
});

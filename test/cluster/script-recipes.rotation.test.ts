import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fewThreads, NodeProcess } from '../support/processes/node-process.ts';
import { needs, needsFeature } from '../support/processes/programs.ts';
import { examplesIn } from '../support/repository/document-examples.ts';
import { readText } from '../support/repository/source-tree.ts';
import { image, Podman } from '../support/services/podman.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';
import { run } from './support/cli-process.ts';
import { DkronClient } from './support/dkron-client.ts';
import { createToken, startJob, startOutbound } from './support/outbound.ts';

const podman = await Podman.start();

describe('the recipes of the guide to scripts', { timeout: 180_000 }, () => {
  /** The home of the server's jobs. */
  const home = new TemporaryFolder();
  const agents: NodeProcess[] = [];
  let server: NodeProcess;
  let api: DkronClient;

  function writeProgram(name: string, text: string): void {
    home.write(name, text);
    chmodSync(path.join(home.path, name), 0o755);
  }

  /** Applies a job file of the guide. */
  async function apply(name: string, change = (text: string): string => text): Promise<void> {
    const files = ['guide/scripts', 'operate/backup-and-restore'].flatMap((page) =>
      examplesIn(readText(`docs/${page}.md`)),
    );
    home.write(name, change(files.find((file) => file.type === 'file' && file.name === name)?.text ?? ''));
    const { code, out, error } = await run(server, home.path, ['apply', name, '--yes', '--strict']);
    expect(code, out + error).toBe(0);
  }

  /** Waits until a job has ended `count` times, and returns its latest attempt. */
  const latestOf = async (job: string, count: number) => (await api.untilEnded(job, count)).at(-1);

  beforeAll(async () => {
    // The jobs must never reach a Docker of this machine.
    writeProgram('bin/docker', typeof podman === 'string' ? '#!/bin/sh\nexit 1\n' : podman.dockerScript);
    const env = { HOME: home.path, PATH: `${home.path}/bin:${process.env.PATH}` };
    server = await NodeProcess.start({
      name: 's1',
      flags: [fewThreads, '--stop-grace=1s', '--inbound-url=http://127.0.0.1'],
      env,
    });
    api = new DkronClient(server);
  }, 90_000);

  afterAll(async () => {
    await Promise.all([server, ...agents].map((node) => node?.dispose()));
    if (typeof podman !== 'string') await podman.dispose();
    home.remove();
  });

  it('a checkout is removed after a success, a failure and a stop', async () => {
    const site = path.join(home.path, 'site.git');
    home.write('.gitconfig', `[url "file://${home.path}/"]\ninsteadOf = https://git.example.com/\n`);
    writeProgram('site.git/build.sh', '#!/bin/sh\npwd > ~/checkout\n. ~/ending\n');
    const author = ['-c', 'user.name=a', '-c', 'user.email=a@example.com', '-c', 'commit.gpgsign=false'];
    for (const args of ['init --quiet', 'add .', 'commit --quiet --message first'])
      execFileSync('git', [...author, ...args.split(' ')], { cwd: site, stdio: 'ignore' });
    await apply('site-build.yaml');
    const checkoutFile = path.join(home.path, 'checkout');
    for (const [index, ending] of ['true', 'exit 3', 'sleep 600'].entries()) {
      home.write('ending', ending);
      await api.run('site-build');
      await waitUntil(() => existsSync(checkoutFile), { what: 'the build has started' });
      if (ending === 'sleep 600') await run(server, home.path, ['stop', 'site-build', '--yes']);
      expect(await latestOf('site-build', index + 1)).toMatchObject({ success: ending === 'true' });
      const checkout = readFileSync(checkoutFile, 'utf8').trim();
      expect([path.isAbsolute(checkout), existsSync(checkout)]).toEqual([true, false]);
      home.delete('checkout');
    }
  });

  it('programs get the variables of an environment file', async () => {
    home.write('shop/.env', '# The shop\nTITLE="Bells, large"\nexport LIMIT=3\n');
    writeProgram('shop/report.sh', '#!/bin/sh\necho "$TITLE: $LIMIT"\n');
    await apply('shop-report.yaml');
    await api.run('shop-report');
    expect(await latestOf('shop-report', 1)).toMatchObject({ success: true, output: 'Bells, large: 3\n' });
  });

  const needsContainers = needsFeature('containers', typeof podman !== 'string');

  it('a stop only ends a command in a running container if it has the ID of the attempt', needsContainers, async () => {
    if (typeof podman === 'string') return;
    writeProgram('app/report.sh', '#!/bin/sh\necho report\nexit 3\n');
    podman.run('run', '--detach', '--name=app', `--volume=${home.path}/app:/app`, image, 'sleep', '600');
    await apply('app-report.yaml');
    await api.run('app-report');
    expect(await latestOf('app-report', 1)).toMatchObject({ success: false, output: 'exit status 3\nreport\n' });

    const isReportRunning = (): boolean => podman.run('exec', 'app', 'ps').includes('sleep 599');
    async function startAndStop(count: number): Promise<void> {
      await api.run('app-report');
      await waitUntil(isReportRunning, { what: 'the report runs' });
      await run(server, home.path, ['stop', 'app-report', '--yes']);
      await latestOf('app-report', count);
    }
    writeProgram('app/report.sh', '#!/bin/sh\nsleep 599\n');
    await startAndStop(2);
    expect(isReportRunning()).toBe(false);
    await apply('app-report.yaml', (text) => text.replace('-e CARILLON_EXECUTION_ID ', ''));
    await startAndStop(3);
    expect(isReportRunning()).toBe(true);
  });

  it('a chain on two agents dumps a database, packs it and cleans up, 20 times', needs('sqlite3'), async () => {
    for (const name of ['db1', 'db2']) {
      const token = await createToken(server, { name, tags: { kind: 'db' } });
      agents.push(await startOutbound(name, server.url, token, { flags: ['--job-dir=jobs'] }));
      await api.untilEnded(await startJob(server, name, 'sqlite3 shop.db "create table orders (label text)"'), 1);
    }
    const fileOf = ({ dataDir }: NodeProcess, name: string): string => path.join(dataDir, 'jobs', name);
    await apply('shop-backup.yaml');
    const used = new Set<string | undefined>();
    for (let round = 1; round <= 20; round += 1) {
      for (const agent of agents) {
        const change = `delete from orders; insert into orders values ('round ${round} on ${agent.name}')`;
        execFileSync('sqlite3', [fileOf(agent, 'shop.db'), change]);
      }
      await api.run('shop-dump');
      const cleaned = await latestOf('shop-clean', round);
      const [dumped, packed] = [await latestOf('shop-dump', round), await latestOf('shop-pack', round)];
      const node = dumped?.node_name;
      used.add(node);
      expect([dumped, packed, cleaned]).toMatchObject(Array(3).fill({ success: true, node_name: node }));
      for (const agent of agents.filter(({ name }) => name === node)) {
        const archive = readFileSync(fileOf(agent, `backups/${packed?.id}.sql.gz`));
        expect(gunzipSync(archive).toString()).toContain(`'round ${round} on ${node}'`);
        expect(readdirSync(fileOf(agent, '.')).sort()).toEqual(['backups', 'shop.db']);
      }
    }
    // Nodes are chosen at random, so this fails once in half a million runs.
    expect([...used].sort()).toEqual(['db1', 'db2']);
  });

  // After this test, the server needs a token.
  it('a job makes backups of Carillon, and replaces the earlier file', async () => {
    const created = await run(server, home.path, ['tokens', 'create', 'backup', '--role', 'admin']);
    const [value] = /carillon_[0-9a-f]{40}/.exec(created.out) ?? [];
    await server.requestAsOwner({ method: 'PUT', path: '/v1/secrets/backup-token', body: JSON.stringify({ value }) });
    const env = { CARILLON_API: server.url, PATH: `${path.resolve('bin')}:${process.env.PATH}` };
    await apply('carillon-backup.yaml', (text) => `${text}\nnode: s1\ncwd: "~"\nenv: ${JSON.stringify(env)}\n`);
    for (const _ of [1, 2]) expect(await run(server, home.path, ['run', 'carillon-backup'])).toMatchObject({ code: 0 });
    expect(readdirSync(home.path)).toContainEqual(expect.stringMatching(/^carillon-[1-7]\.backup$/));
  });
});

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { freePorts } from '../support/processes/free-ports.ts';
import { TemporaryFolder } from '../support/temporary-folder.ts';
import { waitUntil } from '../support/wait-until.ts';

const root = path.resolve(import.meta.dirname, '../..');
const execute = promisify(execFile);

/** Runs the commands of the Compose file as processes. A folder with links stands for the image and its mounts. */
async function prepare(folder: TemporaryFolder) {
  const [apiPort, inboundPort, gossipPort, rpcPort] = await freePorts(4);
  const text = readFileSync(path.join(root, 'src/packaging/team/compose.yaml'), 'utf8')
    .replace(/\$\{\w+:-([^}]*)\}/g, '$1')
    .replace('":8090"', '127.0.0.1:8090')
    .replace(/8080|8090/g, (port) => String(port === '8080' ? apiPort : inboundPort));
  const { carillon: server, 'carillon-apply': apply } = parse(text, { merge: true }).services;
  const inImage = (target: string): string => path.join(folder.path, 'image', target);
  for (const target of ['/carillon/carillon.data', '/jobs', '/home']) mkdirSync(inImage(target), { recursive: true });
  symlinkSync(path.join(root, 'bin'), inImage('/carillon/bin'));
  for (const { type, source, target } of [...server.volumes, ...apply.volumes])
    if (type === 'bind') symlinkSync(path.join(folder.path, source), inImage(target));
  const cwd = inImage('/carillon');
  const env = { PATH: process.env.PATH, HOME: inImage('/home'), DKRON_HTTP_ADDR: `127.0.0.1:${apiPort}` };
  const ofHost = {
    CARILLON_NODE_NAME: server.hostname,
    CARILLON_BIND_ADDR: `127.0.0.1:${gossipPort}`,
    CARILLON_RPC_PORT: String(rpcPort),
  };
  const carillon = async (words: readonly string[]): Promise<string> =>
    (await execute('sh', ['bin/container.sh', ...words], { cwd, env })).stdout;

  async function whileUp(work: () => Promise<void>): Promise<void> {
    const node = spawn('sh', ['bin/container.sh', ...(server.command ?? [])], {
      cwd,
      env: { ...env, ...ofHost, ...server.environment },
      stdio: 'ignore',
    });
    const ended = once(node, 'close');
    try {
      const isReady = async () => (await fetch(`http://127.0.0.1:${apiPort}/health/ready`)).ok;
      await waitUntil(() => isReady().catch(() => false), { what: 'the server is ready', deadlineMs: 120_000 });
      const [, program, ...words] = server.healthcheck.test;
      await execute(program, words, { cwd, env });
      await carillon(apply.command.map((word: string) => (word.startsWith('/') ? inImage(word) : word)));
      await work();
    } finally {
      node.kill('SIGTERM');
      await ended;
    }
  }
  const [, login = ''] = /docker compose exec carillon carillon (.*)/.exec(text) ?? [];
  return { whileUp, carillon, login, api: `http://127.0.0.1:${apiPort}`, inbound: `http://127.0.0.1:${inboundPort}` };
}

it("a team's server applies its jobs at each start, and gives them the application's variables", {
  timeout: 300_000,
}, async () => {
  const folder = new TemporaryFolder();
  onTestFinished(() => folder.remove());
  const job = 'name: report\nschedule: "@manually"\nenv_file: .env\ncommand: printenv';
  folder.write('.env', 'URL=db://h/x?a=1&b=2\nWORD=second\n');
  folder.write('jobs/report.yaml', `${job} URL`);
  const { whileUp, carillon, login, api, inbound } = await prepare(folder);
  await whileUp(async () => {
    expect(await carillon(['run', 'report'])).toBe('db://h/x?a=1&b=2\n');
    const token = (await carillon(login.split(' '))).trim();
    const get = (url: string) => fetch(url, { headers: { authorization: `Bearer ${token}` } });
    expect(await (await get(`${api}/v1/whoami`)).json()).toMatchObject({ name: 'me', role: 'admin' });
    expect(await (await get(`${api}/v1/settings`)).json()).toMatchObject({
      untagged_jobs: 'all',
      clock_change: 'once',
      catchup_window: 'half_interval',
    });
    expect((await get(`${inbound}/health/ready`)).status).toBe(200);
    expect((await get(`${inbound}/v1/jobs`)).status).toBe(404);
  });
  folder.write('jobs/report.yaml', `${job} WORD`);
  await whileUp(async () => expect(await carillon(['run', 'report'])).toBe('second\n'));
});

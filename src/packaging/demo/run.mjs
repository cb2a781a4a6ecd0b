// `npm run demo`: starts a server and an agent with made-up months of history in a temporary folder, and removes it at
// the end.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ensure } from '../build/ensure.mjs';

const program = fileURLToPath(new URL('../../../dist/bundle/actors/main.js', import.meta.url));
const host = '127.0.0.1';
const usualPort = Number(process.env.PORT ?? 8080);
const keptLogCharacters = 10_000;

/** Returns this port if it is free, and otherwise another one. It stays reserved until `release` is called. */
async function reservePort(wanted = 0) {
  const server = createServer().listen(wanted, host);
  try {
    await once(server, 'listening');
  } catch (error) {
    if (wanted === 0) throw error;
    return reservePort();
  }
  return { port: server.address().port, release: () => once(server.close(), 'close') };
}

let isStopping = false;
const children = new Set();

function stop() {
  // npm passes on the signal that this process has already got from the terminal.
  if (!isStopping) for (const child of children) child.kill('SIGTERM');
  isStopping = true;
}

/** Runs Carillon without the user's configuration, which could name a real cluster. Resolves when it has ended. */
async function carillon(folder, args) {
  if (isStopping) return;
  // With its own process group, the child doesn't get Ctrl-C as a second signal.
  const child = spawn(process.execPath, [program, ...args], {
    cwd: folder,
    env: { PATH: process.env.PATH, HOME: folder, TMPDIR: folder, CARILLON_CONTAINER_SOCKET: join(folder, 'no-engine') },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  children.add(child);
  let log = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => {
      log = (log + text).slice(-keptLogCharacters);
    });
  const [code] = await once(child, 'exit');
  children.delete(child);
  if (code !== 0 && !isStopping) throw new Error(`carillon ${args[0]} failed:\n${log}`);
}

async function announce(url, data, setUp) {
  // The server only has this token on systems that can't tell who is calling.
  const tokenFile = join(data, 'admin-token');
  const readToken = () => (existsSync(tokenFile) ? readFileSync(tokenFile, 'utf8').trim() : '');
  const isReady = async () => {
    const { ok } = await fetch(`${url}/health/ready`);
    const members = await fetch(`${url}/v1/members`, { headers: { 'x-dkron-token': readToken() } });
    return ok && (await members.json()).length === children.size;
  };
  while (!isStopping && !(await isReady().catch(() => false))) await sleep(100);
  if (isStopping) return;
  const token = readToken();
  await setUp(token);
  console.log(`
Open ${url}/ui/${token && `#login=${token}`}

The shop and its history are made up. From now on, its jobs really run, but they only print and sleep.
Last night, an export failed and the server was down. Open Problems, and repeat the missing runs.
The page of backup-users-db shows each day of the last months, and that the job is getting slower.
The job tmp-cleanup runs on each node, independently, and is failing on db1. Its page has a row for each result.
The job trial-reminder has a planned run for each customer. The first one starts in five minutes.
The job office-nas-backup is a heartbeat. Its page has the lines with which you can ping it.
Alerts go to the channel ops-chat, which is a mock on this machine. This terminal shows when it receives one.
For the command line: export CARILLON_API=${url} CARILLON_DATA_DIR=${data}

Press Ctrl-C to stop both nodes and remove their data.`);
}

async function demonstrate(folder) {
  const { logArguments, writeDemo } = await import('../../../dist/src/packaging/demo/history.js');
  const { applySettings, startAlertMock } = await import('../../../dist/src/packaging/demo/settings.js');
  const [node, databaseNode] = ['shop1', 'db1'];
  console.log(`Making up three months of history in ${folder}`);
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'UTC';
  await writeDemo({ folder, node, databaseNode, days: 92, frequentDays: 3, zone, nowMs: Date.now() });
  await carillon(folder, logArguments(folder));
  const reserved = await Promise.all([usualPort, 0, 0, 0, 0].map((port) => reservePort(port)));
  await Promise.all(reserved.map(({ release }) => release()));
  const [http, gossip, rpc, agentGossip, agentRpc] = reserved.map(({ port }) => port);
  const config = join(folder, 'carillon.json');
  writeFileSync(config, JSON.stringify({ encrypt: randomBytes(32).toString('base64') }));
  const common = ['agent', `--config=${config}`, '--drain-timeout=0s', '--stop-grace=1s'];
  const server = [
    ...['--server', '--bootstrap-expect=1', `--node-name=${node}`, '--data-dir=data'],
    ...[`--http-addr=${host}:${http}`, `--bind-addr=${host}:${gossip}`, `--rpc-port=${rpc}`],
  ];
  const agent = [
    ...[`--node-name=${databaseNode}`, `--data-dir=${databaseNode}`, '--tag=kind=db', '--retry-interval=500ms'],
    ...[`--retry-join=${host}:${gossip}`, `--bind-addr=${host}:${agentGossip}`, `--rpc-port=${agentRpc}`],
  ];
  const stopAndThrow = (error) => {
    stop();
    throw error;
  };
  const mock = await startAlertMock(host, () => console.log('The channel ops-chat has received an alert.'));
  // A visitor may drain the agent, which then exits.
  const nodes = [
    carillon(folder, [...common, ...server]).finally(stop),
    carillon(folder, [...common, ...agent]).catch(stopAndThrow),
  ];
  const url = `http://${host}:${http}`;
  const setUp = (token) => applySettings(url, token, mock.url).catch((error) => isStopping || stopAndThrow(error));
  const tasks = [...nodes, announce(url, join(folder, 'data'), setUp)];
  // The folder must not be removed before both nodes have ended.
  await Promise.allSettled(tasks);
  mock.close();
  await Promise.all(tasks);
}

try {
  if (process.argv.length > 2) throw new Error('npm run demo has no options');
  await ensure();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, stop);
  const folder = mkdtempSync(join(tmpdir(), 'carillon-demo-'));
  try {
    await demonstrate(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
} catch (error) {
  process.stderr.write(`carillon: ${error.message}\n`);
  process.exitCode = 1;
}

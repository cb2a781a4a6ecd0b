// `npm run demo`: starts a server with a made-up week of history in a temporary folder, and removes it at the end.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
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
let child = null;

/** Runs Carillon without the user's configuration, which could name a real cluster. Resolves when it has ended. */
async function carillon(folder, args) {
  if (isStopping) return;
  // With its own process group, the child doesn't get Ctrl-C as a second signal.
  child = spawn(process.execPath, [program, ...args], {
    cwd: folder,
    env: { PATH: process.env.PATH, HOME: folder, TMPDIR: folder, CARILLON_CONTAINER_SOCKET: join(folder, 'no-engine') },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let log = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => {
      log = (log + text).slice(-keptLogCharacters);
    });
  const [code] = await once(child, 'exit');
  child = null;
  if (code !== 0 && !isStopping) throw new Error(`carillon ${args[0]} failed:\n${log}`);
}

async function announce(url) {
  const isReady = () =>
    fetch(`${url}/health/ready`).then(
      ({ ok }) => ok,
      () => false,
    );
  while (child !== null && !(await isReady())) await sleep(100);
  if (child === null || isStopping) return;
  console.log(`
Open ${url}/ui/

The shop and its history are made up. From now on, its jobs really run, but they only print and sleep.
Last night, an export failed and the server was down. Open Problems, and repeat the missing runs.
The job office-nas-backup is a heartbeat. Its page has the lines with which you can ping it.
For the command line: export CARILLON_API=${url}

Press Ctrl-C to stop the server and remove its data.`);
}

async function demonstrate(folder) {
  const { logArguments, writeDemo } = await import('../../../dist/src/packaging/demo/week.js');
  const node = 'demo';
  console.log(`Making up a week of history in ${folder}`);
  await writeDemo({ folder, node, zone: Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'UTC', nowMs: Date.now() });
  await carillon(folder, logArguments(folder));
  const [http, gossip, rpc] = [await reservePort(usualPort), await reservePort(), await reservePort()];
  await Promise.all([http, gossip, rpc].map(({ release }) => release()));
  const config = join(folder, 'carillon.json');
  writeFileSync(config, '{}');
  const running = carillon(folder, [
    ...['agent', '--server', '--bootstrap-expect=1', `--node-name=${node}`, `--config=${config}`, '--data-dir=data'],
    ...[`--http-addr=${host}:${http.port}`, `--bind-addr=${host}:${gossip.port}`, `--rpc-port=${rpc.port}`],
    ...['--untagged-jobs=one', '--drain-timeout=0s', '--stop-grace=1s'],
  ]);
  await Promise.all([running, announce(`http://${host}:${http.port}`)]);
}

try {
  if (process.argv.length > 2) throw new Error('npm run demo has no options');
  await ensure();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
    process.on(signal, () => {
      // npm passes on the signal that this process has already got from the terminal.
      if (!isStopping) child?.kill('SIGTERM');
      isStopping = true;
    });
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

// Follows the README on any system: `npm start`, and then its job with the command line. The node gets free ports and a
// temporary data directory. Only requires Node.js, so it also works in a fresh clone.
import assert from 'node:assert/strict';
import { execSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
/** The first start installs the dependencies and compiles the sources. */
const startMs = 15 * 60_000;

const readme = readFileSync(join(root, 'README.md'), 'utf8');
const [, jobFile, withScript] = /```yaml\n# (\S+)\n([^`]+)```/.exec(readme);
// Windows has no bash.
const withCommand = withScript.replace(/^script:.*/ms, 'command: "echo backups: 1"\n');
const jobText = process.platform === 'win32' ? withCommand : withScript;
const commands = /```sh\n(carillon apply [^`]+)\n```/.exec(readme)[1].split('\n');

const servers = Array.from({ length: 3 }, () => createServer().listen(0, '127.0.0.1'));
await Promise.all(servers.map((server) => once(server, 'listening')));
const [http, gossip, rpc] = servers.map((server) => server.address().port);
await Promise.all(servers.map((server) => once(server.close(), 'close')));

const folder = mkdtempSync(join(tmpdir(), 'carillon-start-'));
const api = `http://127.0.0.1:${http}`;
Object.assign(process.env, {
  PATH: `${join(root, 'bin')}${delimiter}${process.env.PATH}`,
  CARILLON_DATA_DIR: join(folder, 'data'),
  CARILLON_HTTP_ADDR: `127.0.0.1:${http}`,
  CARILLON_BIND_ADDR: `127.0.0.1:${gossip}`,
  CARILLON_RPC_PORT: String(rpc),
  CARILLON_API: api,
});

const npm = spawn('npm start', { cwd: root, shell: true, stdio: ['ignore', 'inherit', 'inherit'] });
const ended = once(npm, 'exit');

async function isReady() {
  assert.equal(npm.exitCode, null, '`npm start` has ended');
  assert(performance.now() < startMs, 'the node did not become ready');
  const answer = await fetch(`${api}/health/ready`, { signal: AbortSignal.timeout(5_000) }).catch(() => null);
  return answer?.ok === true;
}

try {
  while (!(await isReady())) await sleep(200);
  assert.match(await (await fetch(`${api}/ui/`)).text(), /<script/);
  writeFileSync(join(folder, jobFile), jobText);
  const output = commands.map((command) => execSync(command, { cwd: folder, encoding: 'utf8' })).join('');
  console.log(output);
  assert.match(output, /^backups: +1\r?$/m);
  assert.match(output, /^Succeeded on /m);
  console.log('the quick start works');
} finally {
  // On Windows, a signal for npm doesn't reach the node, so the node itself is ended.
  const lock = join(folder, 'data', 'carillon.lock');
  if (npm.exitCode === null) process.kill(existsSync(lock) ? JSON.parse(readFileSync(lock, 'utf8')).pid : npm.pid);
  await ended;
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}

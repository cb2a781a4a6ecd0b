// Fills V8's code cache with the functions that a node runs from its start to the end of its first jobs, and with those
// of the most common commands, so that later starts are faster.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const recorder = join(dirname(fileURLToPath(import.meta.url)), 'record-code.cjs');
const lifeMs = 30_000;
const pollMs = 20;

/**
 * Runs the bundled `program` several times. Each run uses the cache of the earlier ones, and adds what was still missing.
 */
export async function compileCode(program) {
  const directory = mkdtempSync(join(tmpdir(), 'carillon-build-'));
  try {
    // The help loads all commands.
    runCommand(program, ['help']);
    const ports = await freePorts(3);
    await live(program, directory, ports, createJobs);
    await live(program, directory, ports, (api, { headers }) => {
      const server = { CARILLON_API: api, CARILLON_TOKEN: headers['x-dkron-token'] };
      for (const words of [['status'], ['jobs', 'list']]) runCommand(program, words, server);
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function runCommand(program, words, variables = {}) {
  const options = { env: { PATH: process.env.PATH, ...variables }, timeout: lifeMs, stdio: 'pipe' };
  execFileSync(process.execPath, ['--require', recorder, program, ...words], options);
}

/** Runs all actors on one thread, so that each script is only compiled once for all threads that load it. */
async function live(program, directory, [http, gossip, rpc], prepare) {
  const flags = [`--http-addr=127.0.0.1:${http}`, `--bind-addr=127.0.0.1:${gossip}`, `--rpc-port=${rpc}`];
  const settings = ['--server', '--bootstrap-expect=1', '--threads=compact', '--log-level=error', ...flags];
  const node = spawn(
    process.execPath,
    ['--require', recorder, program, 'agent', ...settings, `--data-dir=${join(directory, 'data')}`],
    // Doesn't pass on the NODE_OPTIONS of the build, because V8 would only use the cache with the same options.
    { cwd: directory, env: { PATH: process.env.PATH }, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] },
  );
  let errors = '';
  node.stderr.setEncoding('utf8').on('data', (text) => {
    errors += text;
  });
  const ended = once(node, 'close');
  const api = `http://127.0.0.1:${http}`;
  const signal = AbortSignal.timeout(lifeMs);
  try {
    await until(signal, node, async () => (await fetch(`${api}/health/ready`, { signal })).ok);
    // A node only has this token on systems that can't tell who is calling.
    const tokenFile = join(directory, 'data', 'admin-token');
    const headers = { 'x-dkron-token': existsSync(tokenFile) ? readFileSync(tokenFile, 'utf8').trim() : '' };
    await prepare(api, { signal, headers });
    const before = Date.now();
    for (const job of ['shell', 'http']) await until(signal, node, () => hasRun(api, job, before, { signal, headers }));
    node.send('stop');
    const [exitCode] = await ended;
    if (exitCode !== 0) throw new Error(`a node ended with exit code ${exitCode}`);
  } catch (error) {
    node.kill('SIGKILL');
    await ended;
    throw new Error(`${error.message}\n${errors}`);
  }
}

async function createJobs(api, options) {
  const executors = { shell: { command: 'echo', shell: 'true' }, http: { url: `${api}/health`, method: 'GET' } };
  for (const [name, settings] of Object.entries(executors)) {
    const body = JSON.stringify({ name, schedule: '@every 1s', executor: name, executor_config: settings });
    const { ok, status } = await fetch(`${api}/v1/jobs`, { ...options, method: 'POST', body });
    if (!ok) throw new Error(`creating a job returned status ${status}`);
  }
}

async function hasRun(api, job, afterMs, options) {
  const attempts = await (await fetch(`${api}/v1/jobs/${job}/executions`, options)).json();
  return attempts.some(({ success, started_at: startedAt }) => success && Date.parse(startedAt) > afterMs);
}

async function until(signal, node, isSo) {
  while (!(await isSo().catch(() => false))) {
    if (signal.aborted) throw new Error('a node took too long');
    if (node.exitCode !== null) throw new Error('a node ended early');
    await sleep(pollMs);
  }
}

async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

#!/usr/bin/env node
':' /* # A shell runs this part, up to `exec`. For Node.js, it is a comment.
# Node.js raises its limit of open files before it runs any code. Jobs must get the original limit, so the shell passes
# it on (src/executors/shell/job-open-files.ts).
# An installation may include its own Node.js.
node=${0%/*}/node
[ -x "$node" ] || node=node
if ! command -v "$node" >/dev/null; then
  echo 'carillon: there is no `node` in PATH: install Node.js 20 or newer, or add its folder to PATH' >&2
  exit 127
fi
CARILLON_FIRST_OPEN_FILES=$(ulimit -Sn)
export CARILLON_FIRST_OPEN_FILES
# By default, the C library reserves memory for each thread. One shared area saves a tenth of the memory of a server.
export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-1}"
exec "$node" "$0" "$@"
*/

// Runs Carillon in this process, so that signals and the exit code don't have to be passed on. This file is not an ES
// module, because Node.js reads modules with its thread pool, whose size can't be changed after its first use. A node
// sets this size when it has read its settings (src/platform/thread-pool.ts).
const { once } = require('node:events');
const { existsSync } = require('node:fs');
const { join } = require('node:path');

const isAgent = process.argv[2] === 'agent';

// Without a listener for this signal, Node.js would open its debugger port. The program has a listener, too, but may
// have to be compiled first.
process.on('SIGUSR1', () => {});

const bundle = join(__dirname, '..', 'dist', 'bundle');
const program = join(bundle, 'actors', 'main.js');

/**
 * Compiles Carillon if necessary. An installed package is already compiled. In a clone, only an agent updates an
 * outdated build. Other commands don't, because a running server may still load code from these files, and because they
 * may run with a different version of Node.js than that server.
 */
async function prepare() {
  const ensure = join(__dirname, '..', 'src', 'packaging', 'build', 'ensure.mjs');
  if (!existsSync(ensure) || (existsSync(program) && !isAgent)) return;
  const { spawn } = require('node:child_process');
  // The script is a module, so it runs in another process. That process ends when its channel to this one closes.
  const [exitCode] = await once(spawn(process.execPath, [ensure], { stdio: ['ignore', 2, 2, 'ipc'] }), 'exit');
  if (exitCode !== 0) process.exit(1);
}

async function start() {
  await prepare();
  if (existsSync(join(bundle, 'package.json'))) {
    // With a listener, a signal waits until the program has loaded, and has its own listener (actors/early-signals.ts).
    if (isAgent) for (const signal of ['SIGTERM', 'SIGPWR', 'SIGUSR2', 'SIGHUP']) process.on(signal, () => {});
    require(program);
  } else {
    // A build with Node.js before 20.12 consists of modules. Every node then gets the thread pool of a server.
    if (isAgent) process.env.UV_THREADPOOL_SIZE ??= '64';
    await import('../dist/bundle/actors/main.js');
  }
}

void start();

// Prepares a clone: installs the dependencies and compiles the sources if they are missing or outdated. Only requires
// Node.js and its npm.
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const oldestNode = 20;
const major = Number(process.versions.node.split('.')[0]);
const at = (...parts) => join(root, ...parts);
const lockFile = at('.ensure.lock');
/**
 * Compiled packages depend on the version of Node.js and on the platform, which may change while the files stay the
 * same.
 */
const runtimeFile = at('node_modules', '.carillon-runtime');
const runtime = `${process.platform} ${process.arch} ${major}`;
const web = at('dist', 'web');
/**
 * The bundler names the modules of the web interface. These inputs are not modules, or are folders in which a new file
 * also changes the result.
 */
const otherWebInputs = ['src/packaging/build/build-web.mjs', 'src/web', 'docs', 'tsconfig.json', 'package-lock.json'];
/** Inputs of the compiled code. `src/web` is excluded from `src`, because it is built separately. */
const inputs = ['src', 'actors', 'bench', 'tsconfig.json', 'tsconfig.build.json', 'package.json', 'package-lock.json'];
/** If an installation takes longer, it has hung, and its lock is taken over. */
const staleLockMs = 15 * 60_000;
const lockPollMs = 100;

/**
 * Installs and builds what is missing. Returns immediately if everything is up to date. Throws with a message for the
 * user.
 */
export async function ensure() {
  if (major < oldestNode)
    throw new Error(`Node.js ${oldestNode} or newer is required; this is ${process.versions.node}`);
  if (!isInstalled() || !isBuilt()) await prepareApart();
}

/**
 * Installs and builds in a child process with its own process group. When this process ends, for example because of
 * Ctrl-C, the child process ends the whole group: npm itself ignores Ctrl-C while it installs packages.
 */
function prepareApart() {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [fileURLToPath(import.meta.url), CHILD], {
      // On Windows, the children of a detached process would each open a console window.
      detached: process.platform !== 'win32',
      windowsHide: true,
      // stdout belongs to the command that runs afterwards.
      stdio: ['ignore', 2, 2, 'ipc'],
    });
    let problem = '';
    child.on('message', (message) => {
      problem = message;
    });
    child.on('error', reject);
    child.on('exit', (code, signal) => {
      if (code === 0) resolve();
      else reject(new Error(problem || `the installation failed (${signal ?? `exit code ${code}`})`));
    });
  });
}

/** The argument of the child process. */
const CHILD = '--apart';

/** The main function of the child process. */
async function prepareHere() {
  process.on('disconnect', endGroup);
  try {
    await holdingLock(async () => {
      if (!isInstalled()) await install();
      if (isBuilt()) return;
      if (!isCurrent(at('dist'), inputs)) await build();
      if (!isCurrent(web, otherWebInputs)) await buildInterface();
    });
  } catch (error) {
    process.exitCode = 1;
    process.send(error.message);
  }
  process.off('disconnect', endGroup);
  process.disconnect();
}

let holdsLock = false;

function endGroup() {
  if (holdsLock) fs.rmSync(lockFile, { force: true });
  if (process.platform === 'win32') spawnSync('taskkill', ['/PID', String(process.pid), '/T', '/F']);
  else process.kill(-process.pid, 'SIGKILL');
}

/** npm writes a list of the installed packages at the end of each installation. */
const installedList = at('node_modules', '.package-lock.json');

/** Packages for other platforms may be missing. */
function isInstalled() {
  if (fs.existsSync(runtimeFile) && fs.readFileSync(runtimeFile, 'utf8') !== runtime) return false;
  const installed = lockedPackages(installedList);
  const wanted = lockedPackages(at('package-lock.json'));
  return Object.entries(wanted ?? {}).every(([path, { version, integrity, optional }]) => {
    const found = installed?.[path];
    if (path === '' || found === undefined) return path === '' || optional === true;
    // For packages of other platforms, the lock file may only contain the version.
    return found.version === version && (integrity === undefined || found.integrity === integrity);
  });
}

function lockedPackages(file) {
  return fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')).packages : undefined;
}

/** A container image or package may contain the compiled code without its sources. */
function isBuilt() {
  if (!fs.existsSync(at('actors'))) return fs.existsSync(at('dist', 'bundle', 'actors', 'main.js'));
  return isCurrent(at('dist'), inputs) && isCurrent(web, otherWebInputs);
}

/**
 * Records in a folder what it was built from. `hash` is the fingerprint of its inputs, `named` are those of them that
 * the bundler has named, and `v8` is set if the build only works with this version of V8.
 *
 * @param {string} folder
 * @param {{ hash: string, named: readonly string[], v8: string | null }} origin
 */
function recordOrigin(folder, origin) {
  fs.writeFileSync(join(folder, '.fingerprint'), JSON.stringify(origin));
}

/** Whether the folder was built from the current state of these inputs, and of those that the bundler has named. */
function isCurrent(folder, paths) {
  try {
    const { hash, named, v8 } = JSON.parse(fs.readFileSync(join(folder, '.fingerprint'), 'utf8'));
    return (v8 === null || v8 === process.versions.v8) && hash === fingerprint([...paths, ...named]);
  } catch {
    return false;
  }
}

/** Returns a hash of the names, sizes and modification times of all files. */
function fingerprint(paths) {
  const hash = createHash('sha256');
  const visit = (path) => {
    const status = fs.statSync(at(path), { throwIfNoEntry: false });
    if (status === undefined) return;
    if (!status.isDirectory()) {
      hash.update(`${path}\0${status.size}\0${status.mtimeMs}\n`);
      return;
    }
    const names = fs.readdirSync(at(path)).sort();
    for (const name of names) if (`${path}/${name}` !== 'src/web') visit(`${path}/${name}`);
  };
  paths.forEach(visit);
  return hash.digest('hex');
}

/**
 * Installs the versions in the lock file without changing it. `npm ci` can't be used, because it empties node_modules
 * while a node may be running.
 */
async function install() {
  say('installing dependencies (npm install)');
  discardIncompletePackages();
  const quiet = ['--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=error'];
  await run(...npmCommand(), 'install', '--no-save', '--include=dev', '--ignore-scripts', ...quiet);
  fs.writeFileSync(runtimeFile, runtime);
}

/**
 * If an installation was interrupted, some packages may be incomplete. npm wouldn't notice, because it only reads their
 * names and versions. So all of them are installed again. The list of packages shows this: it is deleted before each
 * installation, and npm writes it at the end.
 */
function discardIncompletePackages() {
  const folder = at('node_modules');
  if (!fs.existsSync(folder)) return;
  if (fs.existsSync(installedList)) fs.rmSync(installedList);
  else for (const name of fs.readdirSync(folder)) fs.rmSync(join(folder, name), { recursive: true, force: true });
}

/** Compiles into a new folder, which then replaces the old one, so that no process ever loads incomplete code. */
async function build() {
  say('compiling (tsc, rolldown)');
  const fresh = at('dist.new');
  const before = fingerprint(inputs);
  fs.rmSync(fresh, { recursive: true, force: true });
  const compiler = at('node_modules', 'typescript', 'lib', 'tsc.js');
  // `npm test` and `npm run typecheck` check the types, which takes longer than the rest of the compilation.
  await run(process.execPath, compiler, '-p', at('tsconfig.build.json'), '--noCheck', '--outDir', fresh);
  const { stamp } = await import('./version.mjs');
  stamp(fresh);
  const { bundle } = await import('./bundle.mjs');
  if (await bundle(fresh, join(fresh, 'bundle'))) await compileBundle(fresh);
  else say('this version of Node.js is too old to bundle the code, so nodes start more slowly');
  const { writeApiTypes } = await import('./api-types.mjs');
  await writeApiTypes(fresh);
  // The code cache only works with the version of V8 that has created it.
  recordOrigin(fresh, { hash: before, named: [], v8: process.versions.v8 });
  if (fs.existsSync(web)) fs.renameSync(web, join(fresh, 'web'));
  fs.rmSync(at('dist'), { recursive: true, force: true });
  fs.renameSync(fresh, at('dist'));
  await writeNotices();
}

/** If only the web interface has changed, only that is rebuilt. */
async function buildInterface() {
  say('building the web interface (vite)');
  const fresh = at('dist', 'web.new');
  // The modules are only known afterwards, so a change of any source during the build makes the result outdated.
  const allSources = [...inputs, ...otherWebInputs];
  const before = fingerprint(allSources);
  fs.rmSync(fresh, { recursive: true, force: true });
  const { buildWeb } = await import('./build-web.mjs');
  const modules = await buildWeb(fresh);
  if (modules === null) say('the web interface is not built, because it requires Node.js 20.19 or newer');
  const named = modules ?? [];
  const hash = fingerprint([...otherWebInputs, ...named]);
  // A complete build is kept when the version of Node.js changes.
  const v8 = modules === null ? process.versions.v8 : null;
  if (fingerprint(allSources) === before) recordOrigin(fresh, { hash, named, v8 });
  fs.rmSync(web, { recursive: true, force: true });
  fs.renameSync(fresh, web);
  await writeNotices();
}

const writeNotices = async () => (await import('./notices.mjs')).writeNotices(at('.'));

/** With cached code, nodes start faster. If a node can't run during the build, the cache is omitted. */
async function compileBundle(fresh) {
  const { compileCode } = await import('./compile-code.mjs');
  try {
    await compileCode(join(fresh, 'bundle', 'actors', 'main.js'));
  } catch (error) {
    say(`the code cache could not be created, so nodes start more slowly: ${error.message}`);
  }
}

/** Returns the npm that runs this script, or else the one that belongs to this Node.js, or else the one in PATH. */
export function npmCommand() {
  const beside = dirname(process.execPath);
  const candidates = [
    process.env.npm_execpath ?? '',
    join(beside, '..', 'lib', 'node_modules', 'npm', 'bin', 'npm-cli.js'),
    join(beside, 'node_modules', 'npm', 'bin', 'npm-cli.js'),
  ];
  const script = candidates.find((path) => path.endsWith('npm-cli.js') && fs.existsSync(path));
  return script === undefined ? ['npm'] : [process.execPath, script];
}

/** `npm install --global` sets variables that would make this installation global, too. */
const { npm_config_global, npm_config_location, npm_config_prefix, ...environment } = process.env;

/** Prints the output on stderr, because stdout belongs to the command that runs afterwards. */
function run(command, ...args) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd: root, env: environment, stdio: ['ignore', 2, 2] });
    child.on('error', (error) => reject(new Error(`${command} can't be started: ${error.message}`)));
    child.on('exit', (code, signal) => {
      if (code === 0) resolve();
      else reject(new Error(`${[command, ...args].join(' ')} failed (${signal ?? `exit code ${code}`})`));
    });
  });
}

/**
 * Prevents two processes from installing into the same directory. The second one waits, and then finds everything
 * installed.
 */
async function holdingLock(work) {
  while (!takeLock()) await sleep(lockPollMs);
  holdsLock = true;
  try {
    await work();
  } finally {
    holdsLock = false;
    fs.rmSync(lockFile, { force: true });
  }
}

/** Creates the lock with the process ID inside in a single step, by writing a different file and linking it. */
function takeLock() {
  const own = `${lockFile}.${process.pid}`;
  fs.writeFileSync(own, String(process.pid));
  try {
    fs.linkSync(own, lockFile);
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
    if (isAbandoned()) fs.rmSync(lockFile, { force: true });
    return false;
  } finally {
    fs.rmSync(own, { force: true });
  }
}

function isAbandoned() {
  try {
    if (Date.now() - fs.statSync(lockFile).mtimeMs > staleLockMs) return true;
    process.kill(Number(fs.readFileSync(lockFile, 'utf8')), 0);
    return false;
  } catch (error) {
    return error.code === 'ESRCH';
  }
}

const say = (text) => process.stderr.write(`carillon: ${text}\n`);

const isProgram = process.argv[1] !== undefined && fs.realpathSync(process.argv[1]) === fileURLToPath(import.meta.url);
if (isProgram && process.argv[2] === CHILD) await prepareHere();
else if (isProgram) {
  // If bin/carillon.cjs has started this process, the build ends when that program does.
  process.once('disconnect', () => process.exit(1));
  process.channel?.unref();
  try {
    await ensure();
  } catch (error) {
    say(error.message);
    process.exitCode = 1;
  }
}

// The last part of `.ci/run`: the tests of the guarantees, and then as much of the rotation as fits. It ends with the
// total of the whole run, including the reports of the earlier parts, whose paths are its arguments.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { filesInRotation, guarantees, inStandIn } from './ci-items.mjs';
import { failure, isGreen, row, summaryLines } from './results.mjs';
import { lastMinute, Rotation, workers } from './rotation.mjs';
import { chooseSeed } from './seed.mjs';
import { mutantNames, root } from './test-files.mjs';

const options = {
  // How long the earlier parts have taken.
  'spent-seconds': { type: 'string', default: '0' },
  // The major version of Node.js that this part must run on.
  node: { type: 'string' },
};
const { values: given, positionals: earlierReports } = parseArgs({ options, allowPositionals: true });

const minutesSpent = () => (Number(given['spent-seconds']) + process.uptime()) / 60;

const readReport = (file, name) =>
  existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : [failure(name, 'ended without a result')];

/** The process groups of the running items. */
const groups = new Set();

function signalGroup(pid, signal) {
  try {
    process.kill(-pid, signal);
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}

for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    for (const pid of groups) signalGroup(pid, 'SIGTERM');
    process.exit(1);
  });
}

const runScript = (...args) => runProgram(process.execPath, ...args);

/** Runs a program until it ends, or until the time is over. */
async function runProgram(program, ...args) {
  const child = spawn(program, args, { cwd: root, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text) => (output += text));
  const stop = () => {
    output += `\nstopped after minute ${lastMinute.running} of the run\n`;
    signalGroup(child.pid, 'SIGTERM');
  };
  const leftMs = Math.max(0, lastMinute.running - minutesSpent()) * 60_000;
  const timers = [setTimeout(stop, leftMs), setTimeout(() => signalGroup(child.pid, 'SIGKILL'), leftMs + 10_000)];
  groups.add(child.pid);
  // A process that a test has left behind may keep the pipes open, so this doesn't wait until they are closed.
  const [status] = await once(child, 'exit');
  groups.delete(child.pid);
  timers.forEach(clearTimeout);
  return { status, output };
}

async function runFile(file) {
  const folder = mkdtempSync(join(tmpdir(), 'carillon-report-'));
  const report = join(folder, 'report.json');
  const { output } = await runScript('test/runner/main.mjs', '--report', report, file);
  const rows = readReport(report, file);
  rmSync(folder, { recursive: true });
  return { rows, output };
}

async function runMutant(name) {
  const { status, output } = await runScript('test/campaigns/sim-mutants.mjs', '--only', name);
  const title = `mutant ${name}`;
  return { rows: [status === 0 ? row(title, { passed: 1 }) : failure(title, output)], output };
}

const standInCommands = { ...inStandIn.always, ...inStandIn.inRotation };
/** The exit code of a script if this machine can't create its stand-in. */
const NO_STAND_IN = 77;

async function runInStandIn(name) {
  const { status, output } = await runProgram('bash', ...standInCommands[name]);
  if (status === NO_STAND_IN)
    return { rows: [row(name, { skipped: 1, needed: [`the stand-in of ${standInCommands[name][0]}`] })], output };
  const end = output.trimEnd().split('\n').slice(-5).join('\n');
  return { rows: [status === 0 ? row(name, { passed: 1 }) : failure(name, end)], output };
}

const rows = earlierReports.flatMap((file) => readReport(file, file));

/** An item is a test file, a mutant, or a command in a stand-in. Its output is only printed if something went wrong. */
async function runItem(name) {
  const startedAtMs = performance.now();
  const run = name in standInCommands ? runInStandIn : name.endsWith('.test.ts') ? runFile : runMutant;
  const result = await run(name);
  rows.push(...result.rows);
  const hasFailed = result.rows.some(({ failed }) => failed > 0);
  const seconds = Math.round((performance.now() - startedAtMs) / 1_000);
  const isSkipped = run === runInStandIn && result.rows[0].skipped > 0;
  if (isSkipped) console.log(`skipped: ${name}, because ${result.output.trim()}`);
  else console.log(`${hasFailed ? 'failed' : 'passed'} after ${seconds} s: ${name}`);
  if (hasFailed || result.rows.some(({ firstError }) => firstError !== '')) console.log(result.output);
}

async function runAll(seed) {
  const items = { tests: [...filesInRotation(), ...Object.keys(inStandIn.inRotation)], mutants: mutantNames() };
  const rotation = new Rotation(items, seed);
  const always = [...guarantees(), ...Object.keys(inStandIn.always)];
  console.log(`guarantees: ${guarantees().join(', ')}`);
  await ensure();
  for (const name of rotation.alone) await runItem(name);
  const hasTime = () => minutesSpent() < lastMinute.starting;
  const work = async (kind) => {
    while (always.length > 0) await runItem(always.shift());
    while (hasTime()) {
      const name = rotation.take(kind);
      if (name === undefined) return;
      await runItem(name);
    }
  };
  await Promise.all(workers.map(work));
  for (const [kind, names] of Object.entries(rotation.remaining)) {
    rows.push(...names.map((name) => row(name, { skipped: 1 })));
    if (names.length > 0)
      console.log(`no time for ${names.length} of ${items[kind].length} ${kind}: ${names.join(', ')}`);
  }
}

const seed = chooseSeed(process.env.TEST_SEED);
process.env.TEST_SEED = seed;
console.log(`seed ${seed}, Node.js ${process.versions.node}`);
if (given.node !== undefined && !process.versions.node.startsWith(`${given.node}.`))
  rows.push(failure(`Node.js ${given.node}`, 'is missing. Install it, or micromamba, with which .ci/install gets it'));
await runAll(seed).catch((error) => rows.push(failure('the test run', error.message)));
process.stdout.write(`${summaryLines(rows, seed).join('\n')}\n`, () => process.exit(isGreen(rows) ? 0 : 1));

// `npm run campaign sim-mutants`: changes one decision in the sources at a time, and checks whether the simulation or
// other tests detect it.
import { spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { inParallel } from '../runner/in-parallel.mjs';
import { failure as failedRow, row } from '../runner/results.mjs';
import { mutantFolder, mutantNames, root } from '../runner/test-files.mjs';
import { withBundledTest } from './bundled-test.mjs';
import { anyNumber, anyWord, endOfGroup, endSignals, oneOrMore, readOptions, refuse } from './campaign.mjs';

const folder = join(root, mutantFolder);
/**
 * For each mutant that seed 1 doesn't detect, a seed that does. It is tried first. Mutants don't use the seed of a test
 * run, so their results only depend on the sources.
 */
const seedsFile = join(folder, 'seeds.json');
const knownSeeds = JSON.parse(fs.readFileSync(seedsFile, 'utf8'));
const copied = ['src', 'actors', 'bench', 'test', 'package.json', 'tsconfig.json', 'vitest.config.ts'];
/** Only the part of a patch that affects copied files. In git's patterns, `*` also matches slashes. */
const included = copied.flatMap((name) => [`--include=${name}`, `--include=${name}/*`]);

/** Problems between nodes are rare, and a seed with several nodes takes longer. */
const defaultCpuSeconds = { fleet: '240', other: '60' };

const options = readOptions('npm run campaign sim-mutants -- [options]', {
  only: {
    placeholder: 'NAME',
    multiple: true,
    pattern: anyWord,
    about: 'only test this patch in test/simulation/mutants; can be repeated',
  },
  patch: {
    placeholder: 'FILE',
    multiple: true,
    pattern: anyWord,
    about: 'test any other patch instead; can be repeated',
  },
  tests: {
    placeholder: 'PATH',
    multiple: true,
    pattern: anyWord,
    about: 'run the tests below this path instead of the simulation; can be repeated',
  },
  fleet: { about: 'simulate servers and agents, as for patches whose names begin with fleet-' },
  seed: { default: '1', pattern: anyNumber, about: 'first seed of the search, if the recorded seed detects nothing' },
  record: { about: `save the seeds that detect the changes in ${mutantFolder}/seeds.json` },
  report: { placeholder: 'FILE', pattern: anyWord, about: 'write a row for each patch to this file' },
  'cpu-seconds': {
    placeholder: defaultCpuSeconds.other,
    pattern: oneOrMore,
    about:
      'processor time after which no further seed is tried; with servers and agents, the default is ' +
      defaultCpuSeconds.fleet,
  },
  'end-seconds': {
    default: '300',
    pattern: oneOrMore,
    about: 'processor time after which a simulation or test that does not end is killed',
  },
});

// `endOfGroup` only ends the simulations and tests that are running.
let isInterrupted = false;
for (const signal of endSignals) process.on(signal, () => (isInterrupted = true));

const found = new Set();

/** Returns the selected patches, or all of them. Exits if a name or file doesn't exist. */
function chosenPatches() {
  const wanted = (options.only ?? mutantNames()).map((name) => `${name}.patch`);
  const files = options.patch?.map((file) => resolve(file)) ?? wanted.map((name) => join(folder, name));
  for (const file of files) {
    if (!fs.existsSync(file)) refuse(`there is no ${file}`);
    if (gitApply(tmpdir(), file, '--numstat').stdout === '') refuse(`${file} changes nothing of ${copied.join(', ')}`);
  }
  return files;
}

/** Ignores changes of documentation and similar files, which the simulation doesn't use. */
function gitApply(tree, patch, ...args) {
  return spawnSync('git', ['apply', ...args, ...included, patch], { cwd: tree, encoding: 'utf8' });
}

function copySources(filter) {
  const tree = fs.mkdtempSync(join(tmpdir(), 'carillon-mutant-'));
  for (const name of copied) fs.cpSync(join(root, name), join(tree, name), { recursive: true, filter });
  for (const name of ['node_modules', 'dist']) fs.symlinkSync(join(root, name), join(tree, name));
  return tree;
}

/** Simulations use no recordings, which take long to copy. */
const copyForSimulation = () => copySources((path) => path !== join(root, 'test', 'fixtures'));

/** Creates a copy of the sources with the patch. The original sources are never changed. */
function mutatedTree(patch) {
  const tree = copyForSimulation();
  const applied = gitApply(tree, patch);
  if (applied.status === 0) return tree;
  fs.rmSync(tree, { recursive: true });
  throw new Error(`${patch} does not apply to the sources: ${applied.stderr}${applied.error ?? ''}`);
}

const changedFiles = (patch) =>
  gitApply(tmpdir(), patch, '--numstat')
    .stdout.split('\n')
    .map((line) => line.split('\t')[2] ?? '');

/**
 * Returns the simulation that can detect the change. Raft's core and snapshots have their own, and some problems only
 * occur between nodes.
 */
function stormFor(patch) {
  if (options.fleet || basename(patch).startsWith('fleet-')) return 'fleet';
  const [, named] = /^(rollback|pause|rerun|result|rollout|handover|model|outbound)-/.exec(basename(patch)) ?? [];
  if (named !== undefined) return named;
  const files = changedFiles(patch).filter((path) => path !== '');
  if (files.every((path) => path.startsWith('actors/log/core/'))) return 'raft';
  if (files.every((path) => path.startsWith('actors/log/etcd/'))) return 'etcd';
  if (files.every((path) => path.startsWith('actors/membership/core/'))) return 'membership';
  return files.every((path) => /\/(snapshots|lifecycle)/.test(path)) ? 'snapshots' : 'node';
}

const cpuSecondsFor = (patch) =>
  options['cpu-seconds'] ??
  (['fleet', 'outbound'].includes(stormFor(patch)) ? defaultCpuSeconds.fleet : defaultCpuSeconds.other);

/**
 * Runs Vitest in a copy of the sources. A change can cause an endless loop, which the process can't interrupt itself, so
 * the operating system limits its processor time.
 */
function spawnTests(tree, args, settings) {
  const vitest = join(tree, 'node_modules', 'vitest', 'vitest.mjs');
  const limited = ['-c', `ulimit -t ${options['end-seconds']} && exec "$0" "$@"`, process.execPath, vitest, 'run'];
  return spawn('/bin/sh', [...limited, ...args], { cwd: tree, detached: true, ...settings });
}

/** A patch for the model names a saved scenario that detects it, because seeds change with the generator. */
const scenarioFor = (patch) => /^Scenario: (.+)$/m.exec(fs.readFileSync(patch, 'utf8'))?.[1];

/** Searches for a seed that detects the patch. Null if the simulation never runs the changed code. */
const hunt = (patch) =>
  simulate(mutatedTree(patch), patch, {
    HUNT_KNOWN_SEED: knownSeeds[basename(patch, '.patch')],
    HUNT_SCENARIO: scenarioFor(patch),
    HUNT_CPU_SECONDS: cpuSecondsFor(patch),
  });

/** Most patches fail with the same seed, and the unchanged sources only need to play it once. */
const unchangedOutcomes = new Map();

/** Whether the unchanged sources pass the seed that has failed with the patch. Seed 0 is the scenario of the patch. */
async function passesWithout(patch, seed) {
  const scenario = seed === 0 ? scenarioFor(patch) : undefined;
  const key = [stormFor(patch), seed, scenario].join(' ');
  const variables = { HUNT_KNOWN_SEED: String(seed), HUNT_SCENARIO: scenario, HUNT_CPU_SECONDS: '0' };
  if (!unchangedOutcomes.has(key)) unchangedOutcomes.set(key, simulate(copyForSimulation(), patch, variables));
  const outcome = await unchangedOutcomes.get(key);
  return outcome.failure === null && outcome.ownFailure === null && outcome.unended === null;
}

/** Runs the simulation for this patch in a copy of the sources, and deletes the copy. */
async function simulate(tree, patch, variables) {
  const report = join(tree, 'hunt.json');
  const env = {
    ...process.env,
    HUNT_REPORT: report,
    HUNT_SEED: options.seed,
    HUNT_STORM: stormFor(patch),
    ...variables,
  };
  const run = async (folder, modules) => {
    if (!changedFiles(patch).some((path) => modules.includes(path))) return null;
    const child = spawnTests(tree, ['--root', folder], { env });
    const output = await Promise.all([text(child.stdout), text(child.stderr), endOfGroup(child)]);
    return output.slice(0, 2).join('');
  };
  try {
    const output = await withBundledTest(tree, 'test/simulation/hunt.ts', [], run);
    if (output === null) return null;
    if (!fs.existsSync(report)) throw new Error(`${patch}: the simulation does not run\n${output}`);
    return JSON.parse(fs.readFileSync(report, 'utf8'));
  } finally {
    fs.rmSync(tree, { recursive: true });
  }
}

/** Runs Vitest in a copy of the sources, and returns its exit code, its results for each file, and those of all tests. */
async function runTestsIn(tree, args) {
  const report = join(tree, 'report.json');
  fs.rmSync(report, { force: true });
  const all = ['--root', tree, '--reporter=json', `--outputFile=${report}`, ...args];
  const env = { ...process.env, TEST_SEED: options.seed };
  const status = isInterrupted ? 1 : await endOfGroup(spawnTests(tree, all, { env, stdio: 'ignore' }));
  const files = fs.existsSync(report) ? JSON.parse(fs.readFileSync(report, 'utf8')).testResults : [];
  const tests = files.flatMap(({ name, assertionResults }) =>
    assertionResults.map((test) => ({ ...test, file: name })),
  );
  return { status, files, tests };
}

const asPattern = (text) => text.replaceAll(/[^\w ]/g, '\\$&');

/**
 * Whether the unchanged sources pass the tests that have failed with a patch. These are first tried alone, which is much
 * faster. But a test may depend on earlier ones of its file, and a run that didn't end names no test.
 */
async function passWithoutPatch(tree, paths, failed) {
  if (failed.length > 0) {
    const pattern = failed.map(({ fullName }) => asPattern(fullName)).join('|');
    const { status, tests } = await runTestsIn(tree, [
      ...new Set(failed.map(({ file }) => file)),
      `--testNamePattern=${pattern}`,
    ]);
    const passed = new Set(tests.filter((test) => test.status === 'passed').map(({ fullName }) => fullName));
    if (status === 0 && failed.every(({ fullName }) => passed.has(fullName))) return true;
  }
  const { status } = await runTestsIn(tree, ['--bail=1', ...paths]);
  return status === 0;
}

/** Prints the result for a patch, and returns whether the tests have detected the change. */
async function isFoundByTests(tree, patch, paths) {
  if (gitApply(tree, patch).status !== 0) throw new Error(`${patch} does not apply to the sources`);
  // Only `--tests` lists all tests that detect a change. Otherwise, the first one is enough.
  const bail = options.tests === undefined ? ['--bail=1'] : [];
  const { status, files, tests } = await runTestsIn(tree, [...bail, ...paths]);
  gitApply(tree, patch, '--reverse');
  const broken = files.find((file) => file.status === 'failed' && file.assertionResults.length === 0);
  if (broken !== undefined) throw new Error(`${patch}: ${broken.name} can't be loaded: ${broken.message}`);
  const failed = tests.filter((test) => test.status === 'failed');
  const isFound = status !== 0 && (await passWithoutPatch(tree, paths, failed));
  if (isInterrupted) return false;
  const name = basename(patch, '.patch').padEnd(34);
  if (status === 0) console.log(`${name} NOT FOUND`);
  else console.log(`${name} ${isFound ? 'found' : "NOT PROVED: the tests don't pass without the patch either"}`);
  for (const { title } of failed) console.log(`    ${title}`);
  if (status !== 0 && failed.length === 0) console.log('    (the tests were not completed)');
  return isFound;
}

/** Copies of the sources are used again, because Vitest then needn't transform the unchanged modules again. */
const idleTrees = [];

function createTree() {
  const tree = copySources();
  process.on('exit', () => fs.rmSync(tree, { recursive: true }));
  return tree;
}

async function tryWithTests(patch, paths) {
  if (isInterrupted) return;
  const tree = idleTrees.pop() ?? createTree();
  if (await isFoundByTests(tree, patch, paths)) found.add(patch);
  idleTrees.push(tree);
}

/** Returns the changed decision, which is in the first line of each patch. */
function decisionOf(patch) {
  const [first = ''] = fs.readFileSync(patch, 'utf8').split('\n', 1);
  return /^(diff|---|Index|From) /.test(first) ? '' : first;
}

/** A patch whose scenario is too rare for the simulation names the tests that detect it, in a line `Tests: PATH…`. */
const testsFor = (patch) => /^Tests: (.+)$/m.exec(fs.readFileSync(patch, 'utf8'))?.[1].split(' ');

const plainLine = (message) => {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: colours of the assertion library
  const [line = ''] = message.replaceAll(/\u001b\[\d+m/g, '').split('\n', 1);
  return line.length > 100 ? `${line.slice(0, 99)}…` : line;
};

const ownFailureLine = ({ seed, message }) =>
  `    detected by the product itself, with seed ${seed}: ${plainLine(message)}`;

/** Prints the result for a patch, and returns whether the simulation has detected the change. */
function printResult(patch, outcome) {
  const name = basename(patch, '.patch').padEnd(34);
  if (outcome === null) {
    console.log(`${name} NOT SIMULATED: the simulation uses none of the files that the patch changes`);
    return false;
  }
  const { failure, ownFailure, seeds, cpuSeconds, unended } = outcome;
  if (unended !== null) {
    console.log(`${name} NOT ENDED: the simulation did not come to its end with seed ${unended}`);
    return false;
  }
  const result = failure === null ? 'NOT FOUND' : `found by seed ${failure.seed}`;
  const effort = `${cpuSeconds.toFixed(1).padStart(5)} s CPU, ${String(seeds).padStart(2)} seeds`;
  console.log(`${name} ${result.padEnd(20)} ${effort}`);
  console.log(`    ${decisionOf(patch)}`);
  if (failure !== null) console.log(`    ${plainLine(failure.message)}`);
  if (ownFailure !== null) console.log(ownFailureLine(ownFailure));
  return failure !== null;
}

function recordSeed(patch, seed) {
  const name = basename(patch, '.patch');
  if (seed === 1 || scenarioFor(patch) !== undefined) delete knownSeeds[name];
  else knownSeeds[name] = seed;
  fs.writeFileSync(seedsFile, `${JSON.stringify(knownSeeds, Object.keys(knownSeeds).sort(), 2)}\n`);
}

async function tryWithSimulation(patch) {
  if (isInterrupted) return;
  const outcome = await hunt(patch);
  const seed = outcome?.failure?.seed;
  if (seed !== undefined && !(await passesWithout(patch, seed))) {
    const name = basename(patch, '.patch').padEnd(34);
    console.log(`${name} NOT PROVED: seed ${seed} doesn't pass without the patch either`);
    return;
  }
  if (!printResult(patch, outcome)) return;
  found.add(patch);
  if (options.record && options.patch === undefined) recordSeed(patch, seed);
}

function rowOf(patch) {
  const name = `mutant ${basename(patch, '.patch')}`;
  return found.has(patch) ? row(name, { passed: 1 }) : failedRow(name, 'not found');
}

await ensure();
const chosen = chosenPatches().map((patch) => ({ patch, tests: options.tests ?? testsFor(patch) }));
// Tests take longest, so they start first.
const tries = [
  ...chosen
    .filter(({ tests }) => tests !== undefined)
    .map(
      ({ patch, tests }) =>
        () =>
          tryWithTests(patch, tests),
    ),
  ...chosen
    .filter(({ tests }) => tests === undefined)
    .map(
      ({ patch }) =>
        () =>
          tryWithSimulation(patch),
    ),
];
await inParallel(tries, availableParallelism(), (run) => run());
if (options.report !== undefined)
  fs.writeFileSync(options.report, JSON.stringify(chosen.map(({ patch }) => rowOf(patch))));
const missed = chosen.filter(({ patch }) => !found.has(patch)).length;
console.log(missed === 0 ? 'all found' : `${missed} not found`);
process.exitCode = missed === 0 ? 0 : 1;

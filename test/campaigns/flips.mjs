// `npm run campaign flips`: draws conditions of the rules for runs from a seed, inverts one at a time, and checks whether
// the tests notice it.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { transformSync } from 'rolldown/utils';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { root, testFiles } from '../runner/test-files.mjs';
import { tiers, usesRealProcesses } from '../runner/tiers.mjs';
import { anyNumber, anyWord, endOfGroup, endSignals, oneOrMore, readOptions, refuse } from './campaign.mjs';
import { conditionsIn, withFlips } from './conditions.mjs';

const rulesFolder = 'src/state/runs';
const testFolders =
  /^test\/(?:interaction|simulation|unit\/src\/(?:state|cli)|unit\/actors\/(?:api|dispatcher|notifier|scheduler|state))\//;

/** This file locates code by its lines, which the prepared modules don't keep. */
const unsuitableFile = 'test/simulation/previous-rules.test.ts';

const limits = {
  /** An inverted condition can cause an endless loop, which only the operating system can interrupt. */
  cpuSeconds: 300,
  /** The fastest files that reach a condition run first, because they notice most inversions. */
  firstFiles: 4,
  /** Each further group of files takes up to this time, which is far from the limit above. */
  groupMs: 40_000,
  /** Of a longer file, only the tests that reach the condition run, until they have taken this time. */
  fileMs: 8_000,
};

const options = readOptions('npm run campaign flips -- [options]', {
  seed: { default: '1', pattern: anyNumber, about: 'selects the conditions, and the random input of the tests' },
  count: { default: '30', pattern: oneOrMore, about: 'number of conditions' },
  only: {
    placeholder: 'FILE:LINE',
    multiple: true,
    pattern: /:\d+$/,
    about: 'invert the conditions that begin in this line instead; can be repeated',
  },
  tests: { placeholder: 'PATH', multiple: true, pattern: anyWord, about: 'only run these tests; can be repeated' },
});

let isInterrupted = false;
for (const signal of endSignals) process.on(signal, () => (isInterrupted = true));

const readSource = (file) => fs.readFileSync(join(root, file), 'utf8');

function allConditions() {
  const names = fs.readdirSync(join(root, rulesFolder), { recursive: true }).filter((name) => name.endsWith('.ts'));
  const conditions = names.sort().flatMap((name) => {
    const file = `${rulesFolder}/${name}`;
    const source = readSource(file);
    return conditionsIn(source).map(({ start, end }) => {
      const place = `${file}:${source.slice(0, start).split('\n').length}`;
      return { file, start, end, place, text: source.slice(start, end).replaceAll(/\s+/g, ' ') };
    });
  });
  return conditions.map((condition, number) => ({ ...condition, number }));
}

/** A condition keeps its lot when other code changes, so a seed draws nearly the same ones again. */
function choose(conditions) {
  for (const place of options.only ?? [])
    if (!conditions.some((one) => one.place === place)) refuse(`no condition of ${rulesFolder} begins at ${place}`);
  if (options.only !== undefined) return conditions.filter(({ place }) => options.only.includes(place));
  const lotOf = ({ file, text }) => createHash('sha256').update(`${options.seed} ${file} ${text}`).digest('hex');
  const byLot = new Map(conditions.map((condition) => [lotOf(condition), condition]));
  const drawn = [...byLot.keys()].sort().slice(0, Number(options.count));
  return drawn.map((lot) => byLot.get(lot)).sort((a, b) => a.number - b.number);
}

/** Copies the compiled code, and prepares these conditions in the copy. So nothing is compiled for a single flip. */
function prepareCode(folder, conditions) {
  fs.cpSync(join(root, 'dist'), join(folder, 'dist'), { recursive: true });
  for (const name of ['node_modules', 'package.json']) fs.symlinkSync(join(root, name), join(folder, name));
  const header = "const flip = (number, value) => (globalThis[Symbol.for('flip')] ?? (() => value))(number, value);";
  for (const file of new Set(conditions.map((one) => one.file))) {
    const own = conditions.filter((one) => one.file === file);
    const source = `${header}${withFlips(readSource(file), own)}`;
    const { code } = transformSync(file, source, { typescript: { rewriteImportExtensions: true } });
    fs.writeFileSync(join(folder, 'dist', file.replace(/ts$/, 'js')), code);
  }
}

/** Runs test files. Without a condition, nothing is inverted, and a failure doesn't end the run. */
async function runFiles(folder, paths, condition, chosenTests = {}) {
  const report = join(folder, 'report.json');
  fs.rmSync(report, { force: true });
  const env = {
    ...process.env,
    TESTS: 'sample',
    TEST_SEED: options.seed,
    TESTS_USE_DIST: '1',
    FLIPPED_DIST: join(folder, 'dist'),
    FLIP: String(condition?.number),
    FLIP_TESTS: JSON.stringify(chosenTests),
    FLIP_REPORT: report,
  };
  const cpuSeconds = condition === undefined ? 'unlimited' : limits.cpuSeconds;
  const limited = ['-c', `ulimit -t ${cpuSeconds} && exec "$0" "$@"`, process.execPath];
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--reporter=./test/campaigns/flip-reporter.mjs'];
  const bail = condition === undefined ? [] : ['--bail=1'];
  const settings = { cwd: root, env, detached: true, stdio: 'ignore' };
  const status = await endOfGroup(spawn('/bin/sh', [...limited, ...vitest, ...bail, ...paths], settings));
  if (isInterrupted) throw new Error('the campaign was interrupted');
  const files = fs.existsSync(report) ? JSON.parse(fs.readFileSync(report, 'utf8')) : [];
  const failed = files.find(({ failure }) => failure !== null);
  const failure =
    failed === undefined ? 'a run of the tests did not end normally' : `${failed.path}: ${failed.failure}`;
  return { files, failure: status === 0 ? null : failure };
}

/** Returns the file with the IDs of the tests to run, unless it runs completely. */
function shorten(file, { number }) {
  if (file.durationMs <= limits.fileMs) return file;
  const chosen = [];
  let durationMs = 0;
  for (const test of file.tests.filter(({ reached }) => reached.includes(number))) {
    if (durationMs >= limits.fileMs) break;
    chosen.push(test.id);
    durationMs += test.durationMs;
  }
  return { ...file, chosen, durationMs };
}

function groupsOf(files) {
  const sorted = files.toSorted((a, b) => a.durationMs - b.durationMs);
  const groups = [sorted.slice(0, limits.firstFiles)];
  let groupMs = limits.groupMs;
  for (const file of sorted.slice(limits.firstFiles)) {
    if (groupMs >= limits.groupMs) {
      groups.push([]);
      groupMs = 0;
    }
    groups.at(-1).push(file);
    groupMs += file.durationMs;
  }
  return groups.filter((group) => group.length > 0);
}

/** Returns the test that notices the inversion. Null if there is none. */
async function findWitness(folder, condition, reaching) {
  for (const group of groupsOf(reaching.map((file) => shorten(file, condition)))) {
    const paths = group.map(({ path }) => path);
    const chosenTests = Object.fromEntries(group.map(({ id, chosen }) => [id, chosen]));
    const { failure } = await runFiles(folder, paths, condition, chosenTests);
    if (failure !== null) return failure;
  }
  return null;
}

/** Returns the number of inversions that the tests have noticed. */
async function play(folder, conditions) {
  const isFast = (file) =>
    tiers.ci.includes(file) && !usesRealProcesses(file) && testFolders.test(file) && file !== unsuitableFile;
  const unchanged = await runFiles(folder, options.tests ?? testFiles().filter(isFast));
  if (unchanged.failure !== null) throw new Error(`the tests fail without an inversion: ${unchanged.failure}`);
  let noticed = 0;
  for (const condition of conditions) {
    const reaching = unchanged.files.filter(({ reached }) => reached.includes(condition.number));
    const witness = await findWitness(folder, condition, reaching);
    const verdict = witness === null ? 'SURVIVED' : 'noticed ';
    console.log(`${verdict} ${condition.place}: ${condition.text.slice(0, 100)}`);
    console.log(`    ${witness?.slice(0, 200) ?? `test files that reach it: ${reaching.length}`}`);
    if (witness !== null) noticed += 1;
  }
  return noticed;
}

await ensure();
const all = allConditions();
const chosen = choose(all);
console.log(`Inverting ${chosen.length} of the ${all.length} conditions in ${rulesFolder}`);
const folder = fs.mkdtempSync(join(tmpdir(), 'carillon-flips-'));
try {
  prepareCode(folder, chosen);
  const noticed = await play(folder, chosen);
  console.log(`The tests have noticed ${noticed} of ${chosen.length}`);
  process.exitCode = noticed === chosen.length ? 0 : 1;
} finally {
  fs.rmSync(folder, { recursive: true });
}

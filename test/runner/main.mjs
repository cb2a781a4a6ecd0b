// `npm test`, `npm run test:quick` and `npm run test:full`, which docs/internals/testing.md describes. A failed check and an
// unhandled error count as failed tests, so "0 failed" means that everything is correct.
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { runChecks } from './checks.mjs';
import { failure, isGreen, slowestLines, summaryLines } from './results.mjs';
import { runTests } from './run-vitest.mjs';
import { chooseSeed } from './seed.mjs';
import { portable, testFiles } from './test-files.mjs';

const options = {
  full: { type: 'boolean', default: false },
  quick: { type: 'boolean', default: false },
  portable: { type: 'boolean', default: false },
  'no-checks': { type: 'boolean', default: false },
  seed: { type: 'string' },
  // A file for the results, from which `ci.mjs` computes the total of several runs.
  report: { type: 'string' },
};
const { values: given, positionals: named } = parseArgs({ options, allowPositionals: true });
const positionals = given.portable ? portable : named;

/** The projects in `vitest.config.ts` whose tests start no nodes and browsers, and simulate no whole clusters. */
const quickProjects = ['programs', 'mocked', 'functions'];

/** Returns the folders of unit tests with this name, in all layers. Anything else is a part of a path. */
function testsOf(name) {
  const inFolder = new RegExp(`^test/unit/(?:.*?/)?${name}/`);
  const folders = /^[\w-]+$/.test(name) ? testFiles().flatMap((file) => inFolder.exec(file) ?? []) : [];
  return folders.length > 0 ? [...new Set(folders)] : [name];
}

async function runAll() {
  await ensure();
  process.env.TESTS_USE_DIST = '1';
  // The tests often wait for something, so the checks run at the same time.
  const failedChecks = given['no-checks'] ? [] : runChecks();
  if (!given.full && positionals.length === 0) process.env.TESTS = 'sample';
  // These tests rarely wait, and each worker loads all modules again.
  if (given.quick) process.env.VITEST_MAX_WORKERS ??= String(Math.min(4, availableParallelism()));
  const files = await runTests(positionals.flatMap(testsOf), given.quick ? quickProjects : []);
  if (files.length === 0) throw new Error('no test file was found');
  if (files.length > 1) console.log(slowestLines(files).join('\n'));
  return [...files, ...(await failedChecks)];
}

let seed;
let rows;
try {
  seed = chooseSeed(given.seed ?? process.env.TEST_SEED);
  process.env.TEST_SEED = seed;
  console.log(`seed ${seed}, Node.js ${process.versions.node}`);
  rows = await runAll();
} catch (error) {
  rows = [failure('the test run', error.message)];
}
if (given.report !== undefined) writeFileSync(given.report, JSON.stringify(rows));
// Vitest or a test can leave a timer or a process behind, which must not keep this process running.
process.stdout.write(`${summaryLines(rows, seed).join('\n')}\n`, () => process.exit(isGreen(rows) ? 0 : 1));

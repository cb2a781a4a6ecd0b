// `npm test` and the scripts of the other tiers, which docs/internals/testing.md describes. A failed check and an
// unhandled error count as failed tests, so "0 failed" means that everything is correct.
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { ensure } from '../../src/packaging/build/ensure.mjs';
import { runChecks } from './checks.mjs';
import { failure, isGreen, slowestLines, summaryLines } from './results.mjs';
import { runTests } from './run-vitest.mjs';
import { chooseSeed } from './seed.mjs';
import { selectTests } from './selection.mjs';

const options = {
  tier: { type: 'string' },
  'no-checks': { type: 'boolean', default: false },
  seed: { type: 'string' },
  // A file for the results, from which `ci.mjs` computes the total of several runs.
  report: { type: 'string' },
};
const { values: given, positionals: names } = parseArgs({ options, allowPositionals: true });

async function runAll() {
  const { tierName, files, isSample, hasChecks } = selectTests(given.tier, names);
  await ensure();
  process.env.TESTS_USE_DIST = '1';
  process.env.TESTS = isSample ? 'sample' : 'all';
  // The tests often wait for something, so the checks run at the same time.
  const failedChecks = hasChecks && !given['no-checks'] ? runChecks() : [];
  // Fast tests rarely wait, and each worker loads all modules again.
  if (tierName === 'fast') process.env.VITEST_MAX_WORKERS ??= String(Math.min(4, availableParallelism()));
  const results = await runTests(files);
  if (results.length === 0) throw new Error('no test file was found');
  if (results.length > 1) console.log(slowestLines(results).join('\n'));
  return [...results, ...(await failedChecks)];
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

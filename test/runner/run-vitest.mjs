import { relative, sep } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { chooseMark, endLeftProcesses } from './left-processes.mjs';
import { afterRetry, failure, filesToRetry, isTimeout, row } from './results.mjs';
import { root } from './test-files.mjs';

/** Runs these test files, and then those failed files that may be run again, without other tests. */
export async function runTests(paths) {
  console.log('tests (vitest)');
  const first = await runVitest(paths);
  const retried = filesToRetry(first);
  if (retried.length === 0) return first;
  console.log(`running again: ${retried.join(', ')}`);
  // `--maxWorkers` doesn't apply to the projects in the configuration.
  process.env.VITEST_MAX_WORKERS = '1';
  return afterRetry(first, await runVitest(retried));
}

/** Returns one row for each file, and one for each error outside of the tests. */
async function runVitest(paths) {
  // `ensure` may have installed Vitest only after this process started.
  const { startVitest } = await import('vitest/node');
  const mark = chooseMark();
  const vitest = await startVitest('test', paths, { root, run: true, watch: false });
  const files = vitest.state.getTestModules().map(rowOf);
  await vitest.close();
  for (const [name, processes] of await endLeftProcesses(mark)) {
    const error = `left processes behind:\n${processes.join('\n')}`;
    const file = files.find((each) => each.name === name);
    if (file === undefined) files.push(failure(name, error));
    else Object.assign(file, { failed: file.failed + 1, error: file.error || error });
  }
  const unhandled = vitest.state.getUnhandledErrors().map((error) => {
    const file = error?.VITEST_TEST_PATH;
    return failure(
      file === undefined ? 'unhandled error' : `unhandled error in ${relative(root, file)}`,
      textOf(error),
    );
  });
  return [...files, ...unhandled];
}

const textOf = (error) => stripVTControlCharacters(error?.message || String(error));

function rowOf(module) {
  const tests = [...module.children.allTests()];
  const inState = (state) => tests.filter((test) => test.result().state === state);
  const failed = inState('failed');
  // A file also fails if it can't be loaded, if a hook fails, or if its process ends early.
  const isBroken = !['passed', 'skipped'].includes(module.state());
  const ofSuites = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors().map(textOf));
  const errors = [...failed.map((test) => `${test.fullName}: ${textOf(test.result().errors[0])}`), ...ofSuites];
  const messages = [...failed.flatMap((test) => test.result().errors.map(textOf)), ...ofSuites];
  const [before, after] = module.meta().processorMs ?? [0, 0];
  const { duration, collectDuration, setupDuration, prepareDuration } = module.diagnostic();
  return row(relative(root, module.moduleId).replaceAll(sep, '/'), {
    passed: inState('passed').length,
    failed: Math.max(failed.length, isBroken ? 1 : 0),
    skipped: inState('skipped').length,
    error: errors[0] ?? (isBroken ? 'the file did not run to its end' : ''),
    hasOnlyTimeouts: messages.length > 0 && messages.every(isTimeout),
    needed: inState('skipped').flatMap((test) => test.meta().needed?.join(' and ') ?? []),
    durationMs: duration + collectDuration + setupDuration + prepareDuration,
    // A process that runs only one file has also started for it.
    processorMs: module.project.config.isolate ? after : after - before,
  });
}

// The results of a test run are rows: one for each test file, check or mutant.
import { hasMark, stemOf, usesRealProcesses } from './tiers.mjs';

/**
 * `error` is the first error of the row. `firstError` is that of the first attempt, if the file was run again. `needed`
 * has an item for each test that was skipped because the machine lacks something. `hasOnlyTimeouts` is true if each
 * error of the row is a missed deadline of the test.
 */
export const row = (name, fields) => ({
  name,
  passed: 0,
  failed: 0,
  skipped: 0,
  error: '',
  firstError: '',
  needed: [],
  hasOnlyTimeouts: false,
  durationMs: 0,
  processorMs: 0,
  ...fields,
});

export const failure = (name, error) => row(name, { failed: 1, error });

/** If more files than this fail, none is run again, because a busy machine doesn't cause so many failures. */
const maxRetriedFiles = 8;

/** Whether this is the error of `waitUntil`, of a request or of Vitest when their time is over. */
export const isTimeout = (message) =>
  /^(?:Waited \d+ ms in vain|(?:Test|Hook) timed out|The operation was aborted due to timeout|[A-Z]+ \S+: no response within)/.test(
    message,
  );

/** Like the files with the mark `guarantee`, these compare what real nodes have done with the guarantees. */
export const otherJudges = [
  'disasters',
  'endurance',
  'etcd',
  'faults',
  'kubernetes-faults',
  'leased-jobs',
  'payment-chain',
  'payments',
  'reminder-ledger',
  'thread-deaths',
  'upgrade',
].map((name) => `test/cluster/${name}`);

const isJudge = (file) => hasMark(file, 'guarantee') || otherJudges.includes(stemOf(file));

/** A guarantee must hold on a busy machine too, and the race that has violated it may not happen again. */
const mayBeViolation = ({ name, hasOnlyTimeouts }) => isJudge(name) && !hasOnlyTimeouts;

/** Returns the names of the failed files that get a second attempt. */
export function filesToRetry(rows) {
  const failed = rows.filter(({ failed }) => failed > 0);
  if (failed.length > maxRetriedFiles) return [];
  // An unhandled error has its own row, whose name only ends with the path of its file.
  const names = failed.filter((one) => !mayBeViolation(one)).map(({ name }) => name);
  return names.filter((name) => name.startsWith('test/') && usesRealProcesses(name));
}

/**
 * Replaces the rows of the retried files with those of their second attempt. All other failures of both attempts
 * remain. So does the failure of a file whose second attempt had no result, or skipped more tests.
 */
export function afterRetry(first, second) {
  const retried = filesToRetry(first);
  const merged = first.map((before) => {
    const again = retried.includes(before.name) ? second.find(({ name }) => name === before.name) : undefined;
    if (again === undefined) return before;
    const provesNothing = again.failed === 0 && again.skipped > before.skipped;
    return provesNothing ? before : { ...again, firstError: before.error };
  });
  return [...merged, ...second.filter(({ name, failed }) => failed > 0 && !retried.includes(name))];
}

const sum = (rows, key) => rows.reduce((total, each) => total + each[key], 0);

export const isGreen = (rows) => sum(rows, 'failed') === 0 && sum(rows, 'passed') > 0;

const listedFiles = 15;

/** Lists the files that need most processor time. Their durations also depend on what else the machine does. */
export function slowestLines(files) {
  const slowest = files.toSorted((a, b) => b.processorMs - a.processorMs || b.durationMs - a.durationMs);
  const inSeconds = (ms) => (ms / 1_000).toFixed(1).padStart(6);
  return [
    'slowest files: seconds of processor time, duration in seconds',
    ...slowest
      .slice(0, listedFiles)
      .map(({ name, processorMs, durationMs }) => `${inSeconds(processorMs)} ${inSeconds(durationMs)}  ${name}`),
    `${inSeconds(sum(files, 'processorMs'))}         all ${files.length} files`,
  ];
}

/** The end of the output. Its last line is `N passed, N failed`, and ends with `, N skipped` if there are any. */
export function summaryLines(rows, seed) {
  const lines = [];
  const indented = (error) => error.split('\n', 5).map((line) => `    ${line}`);
  const needed = rows.flatMap((each) => each.needed);
  const counts = [...new Set(needed)].sort().map((what) => `${what} (${needed.filter((one) => one === what).length})`);
  if (counts.length > 0) lines.push(`skipped tests need what this machine lacks: ${counts.join(', ')}`);
  for (const { name, firstError } of rows)
    if (firstError !== '') lines.push(`run again: ${name}. Its first error was:`, ...indented(firstError));
  for (const { name, failed, error } of rows) if (failed > 0) lines.push(`failed: ${name}`, ...indented(error));
  if (seed !== undefined && rows.some(({ failed, firstError }) => failed > 0 || firstError !== ''))
    lines.push(`to repeat with the same random input: npm test -- --seed ${seed} PATH`);
  const skipped = sum(rows, 'skipped') > 0 ? `, ${sum(rows, 'skipped')} skipped` : '';
  return [...lines, `${sum(rows, 'passed')} passed, ${sum(rows, 'failed')} failed${skipped}`];
}

import { describe, expect, it } from 'vitest';
import { afterRetry, failure, filesToRetry, isGreen, isTimeout, row } from '../../../runner/results.mjs';

const cluster = 'test/cluster/a.test.ts';
const passed = (name: string) => row(name, { passed: 1 });

describe('running files again', () => {
  it.each([
    [cluster, true],
    ['test/web/a.test.ts', true],
    ['test/unit/web/a.test.ts', false],
    ['test/unit/shell/a.test.ts', false],
    ['test/interaction/a.test.ts', false],
    ['test/simulation/a.test.ts', false],
    ['test/conformance/store.test.ts', false],
    ['test/conformance/a.cluster.test.ts', true],
    ['test/cluster/a.rotation.test.ts', true],
    ['test/cluster/a.guarantee.smoke.test.ts', false],
    ['test/cluster/payments.rotation.test.ts', false],
    ['unhandled error in test/conformance/a.cluster.test.ts', false],
    [`unhandled error in ${cluster}`, false],
  ])('%s is run again: %s', (name, isRetried) => {
    expect(filesToRetry([failure(name, 'no'), passed('test/web/b.test.ts')])).toEqual(isRetried ? [name] : []);
  });

  it('runs nothing again if many files fail', () => {
    expect(filesToRetry(Array.from({ length: 9 }, (_, n) => failure(`test/web/${n}.test.ts`, 'no')))).toEqual([]);
  });

  it.each([
    ['passes', [passed(cluster)], true],
    ['fails', [failure(cluster, 'again')], false],
    ['has no result', [], false],
    ['skips the test', [row(cluster, { skipped: 1 })], false],
    ['passes with an unhandled error', [passed(cluster), failure('unhandled error', 'no')], false],
  ])('a file whose second attempt %s', (_, second, expected) => {
    expect(isGreen(afterRetry([passed('other'), failure(cluster, 'first')], second))).toBe(expected);
  });
});

it('a request of a test without a response is a timeout, but such a text in a wrong result is not', () => {
  expect(isTimeout('POST /v1/jobs/a/run?wait: no response within 30000 ms')).toBe(true);
  expect(isTimeout("expected 'failed: no response within 1 s' to be 'ok'")).toBe(false);
});

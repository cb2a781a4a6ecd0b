import { expect, it } from 'vitest';
import { withMeaningOfExitCode } from '../../../../src/executors/exit-codes.ts';

const config = { no_retry_codes: '2, 64', nothing_to_do_codes: '3' };
const failed = (exitCode?: number) => ({
  success: false,
  error: `exit status ${exitCode}`,
  exitCode,
  output: new Uint8Array(0),
  droppedBytes: 0,
});

it.each([
  [64, { isFinal: true }],
  [3, { success: true, error: '', hadNothingToDo: true }],
  [1, {}],
  [undefined, {}],
])('exit code %s', (exitCode, meaning) => {
  expect(withMeaningOfExitCode(failed(exitCode), config)).toEqual({ ...failed(exitCode), ...meaning });
});

it.each([
  ['a status of an HTTP job', { way: { code: 'http_status', value: '404' } }, true],
  ['another status', { way: { code: 'http_status', value: '503' } }, undefined],
  ['the code that a shell would report', { shellCode: 137 }, true],
] as const)('`no_retry_codes` is compared with %s', (_, how, isFinal) => {
  const codes = { no_retry_codes: '137, 404', nothing_to_do_codes: '137, 503' };
  expect(withMeaningOfExitCode({ ...failed(), ...how }, codes)).toEqual({ ...failed(), ...how, isFinal });
});

it('exit code 0 has no further meaning by default', () => {
  const succeeded = { ...failed(0), success: true, error: '' };
  expect(withMeaningOfExitCode(succeeded, {})).toEqual(succeeded);
});

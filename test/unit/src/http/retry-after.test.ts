import { expect, it } from 'vitest';
import { requestedRetryDelayMs } from '../../../../src/http/retry-after.ts';

it.each([
  [429, '60', 60_000],
  [503, 'Mon, 01 Mar 2027 00:02:00 GMT', 120_000],
  [429, 'Sun, 28 Feb 2027 00:00:00 GMT', 5_000],
  [429, '999999999', 3_600_000],
  [429, '9'.repeat(400), 3_600_000],
  [429, 'soon', 5_000],
  [429, '', 5_000],
  [429, '0', 5_000],
  [429, '60 ', 60_000],
  [403, '60', 60_000],
  [500, '60', 60_000],
  [503, '', null],
  [503, 'Mon Mar  1 00:02:00 2027', 120_000],
  [503, 'Monday, 01-Mar-27 00:02:00 GMT', 120_000],
])('the status %d with Retry-After "%s" delays a retry by %s ms', (status, retryAfter, delayMs) => {
  expect(requestedRetryDelayMs({ status, retryAfter }, Date.parse('2027-03-01T00:00:00Z'))).toBe(delayMs);
});

import { expect, it } from 'vitest';
import { paceOf, rateError } from '../../../../../src/state/pools/rates.ts';

it.each([
  ['100/m', 620_000],
  ['1000/d', 86_402_000],
  ['40/10s', 266_250],
])('with the rate %s, attempts start every %i µs', (rate, intervalUs) => {
  expect([rateError(rate), paceOf(rate).intervalUs]).toEqual([null, intervalUs]);
});

it.each(['1/0s', '1/1000d', '1/10', '0/d', '1/w'])('the rate %s is invalid', (rate) => {
  expect(rateError(rate)).not.toBeNull();
});

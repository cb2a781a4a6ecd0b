import { expect, it } from 'vitest';
import { oldestLevel, release011Level } from '../../../../../src/state/machine/command-levels.ts';
import { paceOf, rateError, rateLevel } from '../../../../../src/state/pools/rates.ts';

it.each([
  ['100/m', 620_000, oldestLevel],
  ['1000/d', 86_402_000, release011Level],
  ['40/10s', 266_250, release011Level],
])('with the rate %s, attempts start every %i µs', (rate, intervalUs, level) => {
  expect([rateError(rate), paceOf(rate).intervalUs, rateLevel(rate)]).toEqual([null, intervalUs, level]);
});

it.each(['1/0s', '1/1000d', '1/10', '0/d', '1/w'])('the rate %s is invalid', (rate) => {
  expect(rateError(rate)).not.toBeNull();
});

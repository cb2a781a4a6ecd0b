import { expect, it } from 'vitest';
import { dump, Nights, sum } from './nights.ts';

/** The mutants `silent-…` drop work in the second night. They only count as found if the product itself reports them. */
it('work is never both shown and reported as unaccounted', { timeout: 300_000 }, async () => {
  const nights = await Nights.withFault(dump, sum);
  await nights.pass(2);
  await nights.at(3.5);
  await nights.cluster.runFor(300_000);
  const isShown = /^(dump|sum): unaccounted/m.test((await nights.do('status dump')) + (await nights.do('status sum')));
  const isReported = /unaccounted/i.test((await nights.alerts()).join());
  expect({ isShown, isReported }).not.toEqual({ isShown: true, isReported: true });
});

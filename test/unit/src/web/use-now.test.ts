import { expect, it, onTestFinished, vi } from 'vitest';
import { Clock } from '../../../../src/web/components/use-now.ts';

it('a clock shows the current time as soon as it is used again', () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const clock = new Clock(60_000);
  clock.watch(() => undefined)();
  vi.advanceTimersByTime(3_600_000);
  onTestFinished(clock.watch(() => undefined));
  expect(clock.now()).toBe(3_600_000);
});

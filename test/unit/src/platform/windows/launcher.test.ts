import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { WindowsLauncher } from '../../../../../src/platform/windows/launcher.ts';

const plan = {
  program: process.execPath,
  argumentZero: 'node',
  args: ['--version'],
  environment: new Map(),
  workingDirectory: null,
  account: null,
  input: null,
};

it('a burst lets the thread answer between two starts, and a withdrawn job never starts', async () => {
  // Without a job object, the launcher ends each process at once.
  const enclose = vi.fn(() => null);
  const launcher = new WindowsLauncher({ enclose, release: vi.fn() });
  const events = { started: vi.fn(), output: vi.fn(), ended: vi.fn(), outputEnded: vi.fn(), failed: vi.fn() };
  const [first, second] = [1, 2, 3].map(() => launcher.launch(plan, events));
  await nextTurn();
  expect(enclose).toHaveBeenCalledTimes(1);
  expect([first?.withdraw(), second?.withdraw()]).toEqual([false, true]);
  await nextTurn();
  await nextTurn();
  expect(enclose).toHaveBeenCalledTimes(2);
});

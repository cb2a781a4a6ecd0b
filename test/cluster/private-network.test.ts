import { expect, it, onTestFinished } from 'vitest';
import { PrivateNetwork } from './support/fleet/private-network.ts';

// Test files share a process, and the kernel removes the interfaces of a released network only later. A test that can't
// create its network is skipped, so nobody would notice a conflict.
it('a process can create a network while the interfaces of its previous one still exist', async ({ skip }) => {
  const first = await PrivateNetwork.make(['a']);
  if (typeof first === 'string') return skip(first);
  onTestFinished(() => first.release());
  const second = await PrivateNetwork.make(['a']);
  if (typeof second !== 'string') await second.release();
  expect(second).toBeInstanceOf(PrivateNetwork);
});

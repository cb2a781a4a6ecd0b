import { setTimeout as pause } from 'node:timers/promises';
import type { Prng } from '../../../../bench/support/prng.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import type { Fleet } from './fleet.ts';

/**
 * Injects a fault into a node, and resolves when the fault is over. Faults use real delays, because each of them lasts
 * for a certain time.
 */
type Fault = (fleet: Fleet, victim: NodeProcess, random: Prng) => Promise<void>;

const secondMs = 1_000;

/** Suspends the process of the node for this time. */
export const freeze =
  (forMs: number): Fault =>
  async (_, victim) => {
    process.kill(victim.pid, 'SIGSTOP');
    await pause(forMs);
    process.kill(victim.pid, 'SIGCONT');
  };

/**
 * Drops the packets that the node sends (`out`), receives (`in`), or both. `among` selects the nodes with which it
 * can't communicate. By default, these are all other nodes.
 */
export const cut =
  (forMs: number, ways: 'both' | 'in' | 'out', among = (others: readonly NodeProcess[]) => others): Fault =>
  async ({ network, nodes }, { name }) => {
    const others = among(nodes.filter((node) => node.name !== name)).map((node) => node.name);
    const cables = others.flatMap((other): (readonly [string, string])[] => [
      ...(ways === 'in' ? [] : [[name, other] as const]),
      ...(ways === 'out' ? [] : [[other, name] as const]),
    ]);
    await Promise.all(cables.map(([from, to]) => network.cut(from, to)));
    await pause(forMs);
    await Promise.all(cables.map(([from, to]) => network.mend(from, to)));
  };

export const kill: Fault = async (_, victim, random) => {
  await victim.kill();
  await pause(random.below(5 * secondMs));
  await victim.boot();
};

const fullDisk: Fault = async ({ disks }, { name }) => {
  const disk = disks.get(name);
  disk?.fill(0);
  await pause(10 * secondMs);
  disk?.empty();
};

/** The faults from which `storm` chooses at random. */
export const faults: Readonly<Record<string, Fault>> = {
  kill,
  'freeze for 5 s': freeze(5 * secondMs),
  'freeze for 45 s': freeze(45 * secondMs),
  disconnected: cut(20 * secondMs, 'both'),
  'incoming packets are lost': cut(20 * secondMs, 'in'),
  'outgoing packets are lost': cut(20 * secondMs, 'out'),
  'disconnected from one node': cut(20 * secondMs, 'both', (others) => others.slice(0, 1)),
  'full disk': fullDisk,
  restart: (_, victim) => victim.restart(),
};

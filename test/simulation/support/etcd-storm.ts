import { expect } from 'vitest';
import type { ProposalOutcome } from '../../../actors/log/client.ts';
import { Prng } from '../../../bench/support/prng.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { submitted } from '../../support/state/state-harness.ts';
import { ourFault } from './disk-faults.ts';
import { Fleet } from './fleet.ts';
import { drawOne, FleetFaults } from './fleet-faults.ts';
import { ReplicationJudge } from './replication-judge.ts';

const STORM_MS = 40_000;
/** Long enough to replace a leader that has gone silent, and until all servers have all changes. */
const CALM_MS = 25_000;
/** Longer than a single value in etcd can be. */
const LONG_BYTES = 1_500_000;

/** Clients that write through any server. They write each job once. */
class Writers {
  readonly #fleet: () => Fleet;
  readonly #random: Prng;
  readonly #ends = new Map<number, ProposalOutcome['type']>();
  #count = 0;

  constructor(fleet: () => Fleet, random: Prng) {
    this.#fleet = fleet;
    this.#random = random;
  }

  readonly ended = (request: number, { type }: ProposalOutcome): void => {
    expect(this.#ends.has(request), `request ${request} must only be answered once`).toBe(false);
    this.#ends.set(request, type);
  };

  write(): void {
    this.#count += 1;
    const under = drawOne(this.#random, this.#fleet().servers);
    const isLong = this.#random.below(150) === 0;
    const displayname = isLong ? 'long '.repeat(LONG_BYTES / 5) : 'x'.repeat(this.#random.below(2_000));
    const job = submitted(`written-${this.#count}`, { schedule: '@manually', executor: 'simulated', displayname });
    const command: Command = { type: 'setJob', nowMs: under.node.wallNow(), job, next: null };
    under.submit(this.#count, command);
  }

  /** P5: checks that acknowledged jobs exist and refused ones don't. Returns the number of acknowledged jobs. */
  check(reader: StateReader): number {
    const of = (wanted: ProposalOutcome['type']): string[] =>
      [...this.#ends].flatMap(([request, type]) => (type === wanted ? [`written-${request}`] : []));
    const applied = of('applied');
    expect(
      applied.filter((name) => reader.job(name) === undefined),
      'P5: acknowledged jobs that are missing',
    ).toEqual([]);
    expect(
      of('refused').filter((name) => reader.job(name) !== undefined),
      'P5: refused jobs that exist',
    ).toEqual([]);
    return applied.length;
  }
}

/** Part of the error if the product itself has noticed a problem. */
export const complaining = 'errors reported by the servers';

/** Returns the errors that servers reported, except those that the chaos test has caused. */
function complaintsOf(fleet: Fleet): readonly string[] {
  const told = fleet.servers.flatMap(({ node }) =>
    node.events.flatMap((event) => {
      if (event.type === 'actorFailed') return [`${node.name}: ${event.error}`];
      return event.type === 'nodeStopping' ? [`${node.name}: ${event.message}`] : [];
    }),
  );
  return told.filter((text) => !text.includes(ourFault) && !/(killed|stopped by the test)$/.test(text));
}

/**
 * Runs servers with their logs in one etcd, while clients write and everything fails that can fail. Acknowledged
 * changes must exist and refused ones must not, all states must be equal, and there must never be two leaders at the
 * same time.
 */
export function stormOfEtcd(seed: number): { readonly written: number; readonly summary: string } {
  const servers = 1 + (seed % 3) * 2;
  const shape = { servers, agents: 0, isInEtcd: true, hasLogOnly: true, keepsFewEntries: seed % 2 === 0 };
  const writers: Writers = new Writers(() => fleet, new Prng(seed));
  const fleet: Fleet = new Fleet(seed, { ...shape, onEnded: writers.ended });
  const random = fleet.simulation.random.fork('storm');
  const judge = new ReplicationJudge();
  for (const server of fleet.servers) judge.watch(server);
  const faults = new FleetFaults(fleet, random.fork('faults'));
  try {
    fleet.awaitLeader();
    const endMs = fleet.simulation.nowMs + STORM_MS;
    while (fleet.simulation.nowMs < endMs) {
      for (let writes = random.below(12); writes > 0; writes -= 1) {
        writers.write();
        fleet.simulation.runFor(random.below(30));
      }
      if (random.below(3) > 0) faults.strike();
      fleet.simulation.runFor(random.below(1_500));
      const leading = faults.leading().map(({ node }) => node.name);
      expect(leading.length, `leaders: ${leading.join(' ')}`).toBeLessThan(2);
      judge.check(fleet.servers);
    }
    faults.end();
    fleet.simulation.runFor(CALM_MS);
    for (const { node } of fleet.servers) if (!node.running) node.start();
    fleet.simulation.runFor(CALM_MS);
    judge.check(fleet.servers);
    expect(complaintsOf(fleet), complaining).toEqual([]);
    expect(fleet.leader(), 'there must be a leader').not.toBeNull();
    const readers = fleet.servers.map((server) => server.read());
    const indexes = new Set(readers.map((reader) => reader?.appliedIndex()));
    expect(indexes.size, `all servers have applied the same entries: ${[...indexes].join(' ')}`).toBe(1);
    const [reader] = readers;
    const written = reader === undefined || reader === null ? 0 : writers.check(reader);
    const lines = fleet.servers.flatMap(({ node }) => node.logLines.map(({ message }) => message));
    const kept = lines.filter((line) => line === 'saved a snapshot of the state in etcd').length;
    const taken = lines.filter((line) => line === 'copied the state from another server').length;
    const counts = [...faults.counts].map(([what, times]) => `${what} ${times}`).join(', ');
    const snapshots = `${kept} snapshots saved, ${taken} received`;
    const summary = `${written} jobs written, ${judge.leaderChanges} leader changes, ${snapshots}; ${counts}`;
    return { written, summary };
  } catch (error) {
    console.log(`seed ${seed}:\n${faults.log.join('\n')}`);
    throw error;
  }
}

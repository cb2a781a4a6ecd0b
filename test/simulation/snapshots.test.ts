import { describe, expect, it } from 'vitest';
import { runSeed } from '../support/seed.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';
import { stormOfSnapshots, write } from './support/snapshot-storm.ts';

/** `SNAPSHOT_SEEDS=200` tests more seeds. */
const SEEDS = Number(process.env.SNAPSHOT_SEEDS ?? 3);

describe('an interrupted snapshot transfer', () => {
  it(`leaves the old or the new state wherever a crash occurs, and the server catches up (${SEEDS} seeds)`, () => {
    let deaths = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) deaths += stormOfSnapshots(seed);
    expect(deaths).toBeGreaterThan(0);
  }, 120_000);

  it('an interrupted snapshot transfer from etcd leaves either the complete old state or the complete new one', () => {
    let deaths = 0;
    for (let seed = 1; seed <= SEEDS / 3; seed += 1) deaths += stormOfSnapshots(seed, true);
    expect(deaths).toBeGreaterThan(0);
  }, 120_000);

  it('leaves the old or the new state with the seed of the test run', () => {
    expect(() => stormOfSnapshots(runSeed)).not.toThrow();
  }, 120_000);
});

it('a running server that has received a snapshot lists the new jobs, without waiting for a further change', () => {
  const fleet = new Fleet(1, { servers: 3, agents: 0, keepsFewEntries: true });
  const leader = fleet.awaitLeader();
  const away = fleet.servers.find((server) => server !== leader) ?? leader;
  const listOf = (server: OneNode): string => {
    const end = fleet.request(server, 'GET', '/v1/jobs?_sort=displayname');
    return end.type === 'answered' ? String(end.answer.body) : end.type;
  };
  write(fleet, 'before', 1);
  fleet.simulation.runFor(5_000);
  expect(listOf(away)).toBe(listOf(leader));
  for (const { node } of fleet.servers) fleet.simulation.network.cut(node.name, away.node.name);
  write(fleet, 'after', 90);
  fleet.simulation.network.mendAll();
  fleet.simulation.runFor(5_000);
  expect(away.node.logLines.map(({ message }) => message)).toContain('copied the state from another server');
  expect(listOf(away)).toBe(listOf(leader));
}, 120_000);

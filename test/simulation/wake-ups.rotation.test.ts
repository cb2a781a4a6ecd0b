import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { HttpAnswer } from '../../actors/api/server/http.ts';
import { nodeTree } from '../../actors/tree.ts';
import { loadConfig } from '../../src/config/load.ts';
import { fakeConfigHost, given } from '../support/fakes/config-host.ts';
import type { SimulationTable } from './host/table.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 180_000 });

const tree = nodeTree((await loadConfig(given({ server: 'true' }), fakeConfigHost())).config, 'UTC');

/** Puts the actors on the same threads as in a real server. */
const asInRealServers = ({ groups, children }: SimulationTable): SimulationTable => ({
  groups,
  children: children.map((row) => {
    const { guestOf, isOnMainThread = false } = tree.children.find(({ id }) => id === row.id) ?? {};
    return { ...row, isOnMainThread, ...(guestOf === undefined ? {} : { guestOf }) };
  }),
});

class Servers {
  readonly fleet = new Fleet(1, { servers: 3, agents: 0, adapt: asInRealServers });
  readonly leader: OneNode = this.fleet.awaitLeader();
  readonly follower: OneNode = this.fleet.servers.find((server) => server !== this.leader)!;

  create(name: string, keys: object): void {
    const job = { name, tags: { dc: 'dc1:1' }, executor: 'simulated', executor_config: { run_ms: '3' }, ...keys };
    const end = this.fleet.request(this.leader, 'POST', '/v1/jobs', JSON.stringify(job));
    expect(end).toMatchObject({ answer: { status: 201 } });
  }

  at(inMs: number): string {
    return `@at ${new Date(this.leader.node.wallNow() + inMs).toISOString()}`;
  }

  /** Lets 20 jobs a second be due at different instants for 11 seconds, and runs until the first second is over. */
  beginLaunches(): void {
    const { simulation } = this.fleet;
    const firstMs = simulation.nowMs + 10_000;
    for (let job = 0; job < 220; job += 1)
      this.create(`job-${job}`, { schedule: this.at(firstMs + 50 * job - simulation.nowMs) });
    simulation.runFor(firstMs + 975 - simulation.nowMs);
  }

  /** Counts what wakes up threads during this time, divided by `per`. `details` has the counts for each thread. */
  count(durationMs: number, per: number) {
    const { simulation } = this.fleet;
    const totals = { thread: 0, node: 0, timer: 0 };
    const counts = new Map<string, number>();
    simulation.onWakeUp = (node, thread, cause) => {
      // The simulation replaces gossip with other messages.
      if (thread === 'membership') return;
      const key = `${node === this.leader.node.name ? 'leader' : 'followers'}, ${thread}, ${cause}`;
      counts.set(key, (counts.get(key) ?? 0) + 1);
      totals[cause] += 1;
    };
    const flushes = () =>
      this.fleet.servers.reduce((sum, { node }) => sum + (node.metrics.readCounters().get('log_flushes') ?? 0), 0);
    const flushesBefore = flushes();
    simulation.runFor(durationMs);
    return {
      fromThreads: totals.thread / per,
      fromServers: totals.node / per,
      timers: totals.timer / per,
      flushes: (flushes() - flushesBefore) / per,
      details: [...counts]
        .map(([key, count]) => `${key}: ${count / per}\n`)
        .sort()
        .join(''),
    };
  }

  /** Returns the longest virtual time that `step` takes, when it is repeated at different instants between launches. */
  longestMs(step: (turn: number) => void): number {
    const { simulation } = this.fleet;
    const durations = Array.from({ length: 12 }, (_, turn) => {
      simulation.runFor(170);
      const beganMs = simulation.nowMs;
      step(turn);
      return simulation.nowMs - beganMs;
    });
    return Math.max(...durations);
  }

  get(server: OneNode, target: string): HttpAnswer {
    const end = this.fleet.request(server, 'GET', target);
    return 'answer' in end ? end.answer : expect.unreachable();
  }
}

describe('the wake-ups of three servers', () => {
  it('for one launch, while 20 jobs a second are due at different instants', () => {
    const servers = new Servers();
    servers.beginLaunches();
    const { details, ...counts } = servers.count(10_000, 200);
    expect(servers.fleet.servers.flatMap(({ machine }) => machine.begun)).toHaveLength(220);
    expect(counts.fromThreads, details).toBeLessThan(7.5);
    expect(counts.fromServers, details).toBeLessThan(7.2);
    expect(counts.timers, details).toBeLessThan(4.1);
    expect(counts.flushes, details).toBeLessThan(3.2);
  });

  it('in an idle second', () => {
    const servers = new Servers();
    servers.fleet.simulation.runFor(20_000);
    const { details, ...counts } = servers.count(10_000, 10);
    expect(counts.fromThreads, details).toBeLessThan(1);
    expect(counts.fromServers, details).toBeLessThan(42);
    expect(counts.timers, details).toBeLessThan(18.5);
    expect(counts.flushes, details).toBe(0);
  });
});

describe('while followers delay the entries of launches, a client does not wait for', () => {
  /** Enough for a few messages and flushes, and far below the delay of entries and results that aren't urgent. */
  const PROMPT_MS = 60;
  let servers: Servers;
  beforeEach(() => {
    servers = new Servers();
    servers.create('manual', { schedule: '@manually' });
    servers.beginLaunches();
  });

  it('its change, which it made on the leader, to appear on a follower', () => {
    const longestMs = servers.longestMs((turn) => {
      servers.create(`new-${turn}`, { schedule: '@manually' });
      while (servers.get(servers.follower, `/v1/jobs/new-${turn}`).status !== 200) servers.fleet.simulation.runFor(1);
    });
    expect(longestMs).toBeLessThan(PROMPT_MS);
  });

  it('a consistent read on a follower', () => {
    const longestMs = servers.longestMs(() => {
      expect(servers.get(servers.follower, '/v1/jobs/manual?consistent').status).toBe(200);
    });
    expect(longestMs).toBeLessThan(PROMPT_MS);
  });

  it('the output of a scheduled run on a follower, which it has just found on the leader', () => {
    const { fleet, leader, follower } = servers;
    const longestMs = servers.longestMs(() => {
      const begun = fleet.servers.flatMap(({ machine }) => machine.begun).sort((a, b) => a.atMs - b.atMs);
      const { jobName, executionId } = begun.at(-1)!;
      const path = `/v1/jobs/${jobName}/executions/${executionId}`;
      expect(servers.get(leader, path).status).toBe(200);
      expect(servers.get(follower, `${path}/output?follow`).status).toBe(200);
    });
    expect(longestMs).toBeLessThan(PROMPT_MS);
  });

  it('the end of a run that it started on a follower', () => {
    const longestMs = servers.longestMs((turn) => {
      servers.fleet.request(servers.follower, 'POST', '/v1/jobs/manual/run');
      const successes = () =>
        JSON.parse(Buffer.from(servers.get(servers.follower, '/v1/jobs/manual').body).toString()).success_count;
      while (successes() <= turn) servers.fleet.simulation.runFor(1);
    });
    expect(longestMs).toBeLessThan(PROMPT_MS);
  });
});

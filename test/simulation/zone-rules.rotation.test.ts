import { describe, expect, it, vi } from 'vitest';
import { limits } from '../../actors/scheduler/zone-rules.ts';
import type { HostRules, ZoneOffer, ZoneRequest } from '../../src/schedule/zone-offer.ts';
import { coveredSeconds } from '../../src/schedule/zone-offsets.ts';
import { textOf } from '../support/api/api-harness.ts';
import { Fleet, type FleetShape } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

vi.setConfig({ testTimeout: 180_000 });

/** The wall clock at virtual time 0. */
const START_MS = Date.UTC(2026, 0, 1);
const MINUTE_MS = 60_000;
const [TOKYO, SEOUL] = ['Asia/Tokyo', 'Asia/Seoul'];

/** Rules by which each zone is this many minutes further east than Tokyo. Like Node.js, they only offer requested zones. */
class Rules implements HostRules {
  version = '2025a';
  minutes = 0;

  set(version: string, minutes: number): void {
    [this.version, this.minutes] = [version, minutes];
  }

  refresh = () => null;
  disputes = () => false;

  offer({ names }: ZoneRequest): ZoneOffer {
    const offsets = [{ from: coveredSeconds.from, offset: 9 * 3_600 + this.minutes * 60 }];
    return { version: this.version, id: this.version, zones: names.length === 0 ? [] : [{ names, offsets }] };
  }
}

class Cluster {
  readonly rules = { s1: new Rules(), s2: new Rules(), s3: new Rules() };
  readonly fleet: Fleet;
  /** The due times of the runs that have begun, in minutes since the start. */
  readonly begun: number[] = [];
  /** A server that doesn't lead at first. */
  readonly other: OneNode;

  constructor(seed: number, shape: Partial<FleetShape> = {}) {
    this.fleet = new Fleet(seed, { servers: 3, agents: 0, hostRules: this.rules, ...shape });
    const leader = this.fleet.awaitLeader();
    this.other = this.fleet.servers.find((server) => server !== leader) ?? leader;
    for (const { machine } of this.fleet.servers)
      machine.onBegin = ({ scheduledAtMs }) => this.begun.push(Math.floor((scheduledAtMs - START_MS) / MINUTE_MS));
    this.fleet.simulation.runFor(5_000);
  }

  rulesOf({ node }: OneNode): Rules {
    return this.rules[node.name as 's1'];
  }

  ask(method: string, target: string, body?: object, at = this.fleet.awaitLeader()) {
    const end = this.fleet.request(at, method, target, body && JSON.stringify(body));
    if (end.type !== 'answered' || end.answer.status >= 300) throw new Error(`${target}: ${JSON.stringify(end)}`);
    return JSON.parse(textOf(end.answer));
  }

  /** Creates a daily job that is due at this minute of the simulation, by the real rules of Tokyo. */
  add(name: string, minute: number, timezone = TOKYO): void {
    const runs = { tags: { dc: 'dc1:1' }, executor: 'simulated', executor_config: { run_ms: '20' } };
    this.ask('POST', '/v1/jobs', { name, schedule: `0 ${minute} 9 * * *`, timezone, ...runs });
  }

  until(minute: number): void {
    this.fleet.simulation.runFor(minute * MINUTE_MS - this.fleet.simulation.nowMs);
  }

  /** Returns the next runs that the running servers show, without duplicates. */
  next(name: string): string[] {
    const running = this.fleet.servers.filter(({ node }) => node.running);
    return [...new Set(running.map((server) => this.ask('GET', `/v1/jobs/${name}`, undefined, server).next))];
  }

  get source() {
    return this.ask('GET', '/v1/settings').timezone_rules;
  }

  get notDone(): number {
    return this.ask('GET', '/v1/problems').problems.length;
  }
}

describe('the time zone rules of a cluster', () => {
  it('come from the server with the newest ones, even while it is down, until it is removed', () => {
    const cluster = new Cluster(21);
    const { other } = cluster;
    cluster.add('daily', 30);
    cluster.rulesOf(other).set('2026b', 27);
    cluster.until(1.5);
    expect(cluster.source).toEqual({ version: '2026b', server: other.node.name });
    expect(cluster.next('daily')).toEqual(['2026-01-01T00:03:00Z']);
    other.crash();
    cluster.until(4);
    expect(cluster.begun).toEqual([3]);
    expect(cluster.ask('GET', '/v1/jobs/daily/executions')[0].started_at).toMatch(/^2026-01-01T09:30:0.*\+09:27$/);
    expect(cluster.source.version).toBe('2026b');

    cluster.ask('DELETE', `/v1/servers/${other.node.name}`);
    cluster.until(6);
    expect(cluster.source.version).toBe('2025a');
    // 09:30 has had its run today.
    expect(cluster.next('daily')).toEqual(['2026-01-02T00:30:00Z']);
  });

  it('repeat no run when they set the clocks back, even with a new leader', () => {
    const cluster = new Cluster(22);
    cluster.add('daily', 1);
    cluster.until(1.2);
    cluster.rulesOf(cluster.other).set('2026b', -3);
    cluster.until(2.5);
    expect(cluster.source.version).toBe('2026b');
    cluster.fleet.awaitLeader().crash();
    cluster.until(5);
    expect(cluster.begun).toEqual([1]);
    expect(cluster.next('daily')).toEqual(['2026-01-02T00:04:00Z']);
  });

  it('neither repeat nor miss a run whose new time has already passed', () => {
    const cluster = new Cluster(23);
    cluster.add('daily', 1);
    cluster.until(3.5);
    cluster.rulesOf(cluster.other).set('2026b', -1);
    cluster.until(5);
    expect(cluster.source.version).toBe('2026b');
    expect([cluster.begun, cluster.notDone]).toEqual([[1], 0]);
  });

  it('start a run at once if they jump over it, and only once if they are taken back', () => {
    const cluster = new Cluster(24);
    cluster.add('daily', 4);
    cluster.rulesOf(cluster.other).set('2026b', 60);
    cluster.until(0.9);
    expect(cluster.begun).toEqual([0]);
    cluster.rulesOf(cluster.other).set('2025a', 0);
    cluster.until(5);
    expect(cluster.source.version).toBe('2025a');
    expect([cluster.begun, cluster.notDone]).toEqual([[0], 0]);
  });

  it('give a new zone the next best rules while the newest are out of reach', () => {
    const cluster = new Cluster(25);
    const { other } = cluster;
    for (const server of cluster.fleet.servers) cluster.rulesOf(server).set('2026a', 1);
    cluster.rulesOf(other).set('2026b', 2);
    cluster.until(1.5);
    other.crash();
    cluster.add('daily', 50, SEOUL);
    cluster.until(2);
    expect(cluster.next('daily')).toEqual(['2026-01-01T00:49:00Z']);
    other.node.start();
    cluster.until(3.5);
    expect(cluster.next('daily')).toEqual(['2026-01-01T00:48:00Z']);
  });

  it('stay while their server restarts, although etcd no longer lists it', () => {
    const cluster = new Cluster(26, { isInEtcd: true });
    cluster.rulesOf(cluster.other).set('2026b', 2);
    cluster.until(1.5);
    cluster.other.crash();
    cluster.until(4);
    expect(cluster.source.version).toBe('2026b');
  });

  it('cause no writes in an idle cluster, even if a server fails', () => {
    const entriesOf = (cluster: Cluster): number => {
      cluster.add('daily', 50);
      cluster.until(0.5);
      const commit = (): number => cluster.ask('GET', '/v1/servers').commit_index;
      const before = commit();
      cluster.fleet.simulation.runFor(limits.compareMs);
      cluster.other.crash();
      cluster.fleet.simulation.runFor(limits.compareMs);
      return commit() - before;
    };
    // Servers also use the log to compare their states.
    expect(entriesOf(new Cluster(27))).toBe(entriesOf(new Cluster(27, { hostRules: {} })));
  });
});

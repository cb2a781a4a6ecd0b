import { describe, expect, it, vi } from 'vitest';
import { giveUpTimeoutMs } from '../../actors/dispatcher/core/open-executions.ts';
import { jobName } from '../../src/common/units.ts';
import { textOf } from '../support/api/api-harness.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';

/* A new leader lists nodes that it hasn't heard from yet, and may choose one that is away. */

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 180_000 });

/** Longer than the lease, and shorter than the time for which work waits by default. */
const ABSENCE_MS = giveUpTimeoutMs + 15_000;

interface Attempt {
  readonly node_name: string;
  readonly state: string;
  readonly attempt: number;
}

/** One server, and the outbound agents o1 and o2. The second one can't return until the test lets it. */
class Restart extends Fleet {
  readonly server: OneNode;
  readonly late: OneNode;

  constructor() {
    super(1, { servers: 1, agents: 0, outbound: 2 });
    this.admitOutbound({ kind: 'web' });
    this.simulation.runFor(3_000);
    this.server = this.awaitLeader();
    this.late = this.node('o2');
  }

  call<Body>(method: string, target: string, body?: object): Body {
    const end = this.request(this.server, method, target, body === undefined ? '' : JSON.stringify(body));
    if (end.type !== 'answered' || end.answer.status >= 300)
      throw new Error(`${method} ${target}: ${end.type === 'answered' ? textOf(end.answer) : end.type}`);
    return JSON.parse(textOf(end.answer));
  }

  /** Saves a job that is due while the server is down, and returns when the server leads again. */
  restartWith(fields: object, end: 'stop' | 'crash' = 'stop'): void {
    const { simulation, server } = this;
    const schedule = `@at ${new Date(server.node.wallNow() + 2_000).toISOString().replace(/\.\d+/, '')}`;
    const work = { executor: 'simulated', executor_config: { run_ms: '100' } };
    this.call('POST', '/v1/jobs', { name: 'job', schedule, tags: { kind: 'web' }, ...work, ...fields });
    simulation.network.cut('o2', 's1');
    server[end]();
    simulation.runUntil(() => !server.node.running);
    simulation.runFor(2_500);
    server.node.start();
    this.awaitLeader();
    while (this.request(server, 'GET', '/v1/leader').type === 'unreachable') simulation.runFor(10);
  }

  letReturn(): void {
    this.simulation.network.mendAll();
    this.simulation.runFor(30_000);
  }

  attempts(): readonly string[] {
    const all = this.call<Attempt[]>('GET', '/v1/executions?job=job');
    return all.map(({ node_name, attempt, state }) => `${node_name} ${attempt} ${state}`).sort();
  }

  get starts(): readonly number[] {
    return this.outbound.map(({ machine }) => machine.begunOf('job').length);
  }
}

describe.each(['stop', 'crash'] as const)('after a %s of the server, an agent that returns late', (end) => {
  it.each([
    ['a job on all nodes', {}],
    ['a job with catchup', { catchup: { window: '1h' } }],
    ['a job that forbids overlaps', { concurrency: 'forbid' }],
    ['a rollout', { rollout: { at_once: 2 } }],
  ])('runs its part of %s once', (_, fields) => {
    const restart = new Restart();
    restart.restartWith(fields, end);
    restart.simulation.runFor(ABSENCE_MS);
    restart.letReturn();
    expect(restart.attempts()).toEqual(['o1 1 succeeded', 'o2 1 succeeded']);
    expect(restart.starts).toEqual([1, 1]);
  });
});

it('a run on all nodes opens no attempt for an agent that is known to be away', () => {
  const restart = new Restart();
  restart.restartWith({});
  restart.simulation.runFor(10_000);
  expect(restart.attempts()).toEqual(['o1 1 succeeded']);
});

it('a run on all nodes does not succeed without an agent that stays away after a crash of the server', () => {
  const restart = new Restart();
  restart.restartWith({}, 'crash');
  restart.simulation.runFor(giveUpTimeoutMs + 70_000);
  expect(restart.attempts()).toEqual(['o1 1 succeeded']);
  expect(restart.call('GET', '/v1/not-repeated-runs')).toMatchObject({ runs: [{ state: 'missed', nodes: ['o2'] }] });
});

it('a run waits for an agent that has stalled while the leader was replaced', () => {
  const fleet = new Fleet(1, { servers: 3, agents: 2 });
  const { simulation } = fleet;
  simulation.runFor(3_000);
  const first = fleet.awaitLeader();
  const work = { executor: 'simulated', executor_config: { run_ms: '100' } };
  fleet.request(
    first,
    'POST',
    '/v1/jobs',
    JSON.stringify({ name: 'job', schedule: '@manually', tags: { node: 'a1' }, ...work }),
  );
  const agent = fleet.node('a1');
  agent.node.freeze(ABSENCE_MS);
  first.crash();
  const leader = fleet.awaitLeader();
  fleet.request(leader, 'POST', '/v1/jobs/job/run');
  simulation.runFor(ABSENCE_MS + 15_000);
  expect(agent.machine.begunOf('job')).toHaveLength(1);
  expect(leader.read()?.executions(jobName('job'))).toMatchObject([{ attempt: 1, state: { result: 'success' } }]);
});

it('a run that is requested just after a restart waits a moment for the first agent to return', () => {
  const restart = new Restart();
  restart.restartWith({ schedule: '@manually', tags: { node: 'o2' } });
  restart.simulation.runFor(1_500);
  restart.simulation.after(1_000, () => restart.simulation.network.mendAll());
  restart.call('POST', '/v1/jobs/job/run');
  restart.simulation.runFor(1_000);
  expect(restart.attempts()).toEqual(['o2 1 succeeded']);
});

describe('a run that is requested just after a crash of the server, for an agent that is not back', () => {
  function request(fields: object = {}): Restart {
    const restart = new Restart();
    restart.restartWith({ schedule: '@manually', tags: { node: 'o2' }, ...fields }, 'crash');
    restart.call('POST', '/v1/jobs/job/run');
    expect(restart.attempts()).toEqual(['o2 1 running']);
    return restart;
  }

  it.each([
    ['a plain job', {}],
    ['a job that would keep its slot', { concurrency: 'forbid' }],
  ])('waits for it, and uses up no retry: %s', (_, fields) => {
    const restart = request(fields);
    restart.simulation.runFor(ABSENCE_MS);
    expect(restart.attempts()).toEqual([]);
    expect(restart.call('GET', '/v1/jobs/job/why')).toMatchObject({ outcome: 'waiting' });
    restart.letReturn();
    expect(restart.attempts()).toEqual(['o2 1 succeeded']);
    expect(restart.starts).toEqual([0, 1]);
  });

  it('counts as missed if the agent stays away', () => {
    const restart = request();
    restart.simulation.runFor(giveUpTimeoutMs + 70_000);
    restart.letReturn();
    expect(restart.starts).toEqual([0, 0]);
    expect(restart.call('GET', '/v1/runs?job=job')).toMatchObject([{ result: 'missed' }]);
  });

  it('does not start after somebody has stopped it', () => {
    const restart = request();
    restart.call('POST', '/v1/jobs/job/stop', {});
    restart.simulation.runFor(ABSENCE_MS);
    restart.letReturn();
    expect(restart.starts).toEqual([0, 0]);
    expect(restart.call('GET', '/v1/runs?job=job')).toMatchObject([{ result: 'stopped' }]);
  });

  it('is recorded as lost if the agent connects, but never reports', () => {
    const restart = request();
    restart.late.node.hangActor('executor', 10 * giveUpTimeoutMs);
    restart.simulation.network.mendAll();
    restart.simulation.runFor(ABSENCE_MS);
    expect(restart.attempts()).toEqual(['o2 1 lost']);
  });
});

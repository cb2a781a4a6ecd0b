import { describe, expect, it, vi } from 'vitest';
import { giveUpTimeoutMs } from '../../actors/dispatcher/core/open-attempts.ts';
import { assert } from '../../src/common/assert.ts';
import { jobName } from '../../src/common/units.ts';
import { textOf } from '../support/api/api-harness.ts';
import { Fleet } from './support/fleet.ts';
import type { OneNode } from './support/one-node.ts';
import type { HttpEnd } from './support/simulated-http.ts';

/* A new leader lists nodes that it hasn't heard from yet, and may choose one that is away. */

// These tests take seconds of CPU time, and the machine may be busy.
vi.setConfig({ testTimeout: 180_000 });

/** Longer than the lease, and shorter than the time for which work waits by default. */
const ABSENCE_MS = giveUpTimeoutMs + 15_000;

const work = { executor: 'simulated', executor_config: { run_ms: '100' } };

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

  /** Saves a job, cuts off o2, and restarts the server. By default, the job becomes due while the server is down. */
  restartWith(fields: object, end: 'stop' | 'crash' = 'stop', prepare?: (dueTime: string) => void): void {
    const { simulation, server } = this;
    const dueTime = new Date(server.node.wallNow() + 2_000).toISOString().replace(/\.\d+/, '');
    const schedule = `@at ${dueTime}`;
    this.call('POST', '/v1/jobs', { name: 'job', schedule, tags: { kind: 'web' }, ...work, ...fields });
    prepare?.(dueTime);
    simulation.runFor(300);
    simulation.network.cut('o2', 's1');
    this.restartServer(end);
  }

  restartServer(end: 'stop' | 'crash'): void {
    const { simulation, server } = this;
    server[end]();
    simulation.runUntil(() => !server.node.running);
    simulation.runFor(2_500);
    server.node.start();
    this.awaitLeader();
    while (this.request(server, 'GET', '/v1/leader').type === 'unreachable') simulation.runFor(10);
  }

  backup(): Uint8Array {
    const end = this.request(this.server, 'GET', '/v1/backup');
    assert(end.type === 'answered', 'the server must send a backup');
    return Buffer.from(end.answer.body);
  }

  restore(body: Uint8Array): void {
    const ends: HttpEnd[] = [];
    this.server.http.send({ method: 'POST', target: '/v1/restore', body }, (end) => ends.push(end));
    this.simulation.runUntil(() => ends.length > 0);
    expect(ends).toMatchObject([{ type: 'answered', answer: { status: 200 } }]);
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
  restart.call('PUT', '/v1/settings', { catchup_window: 'minute' });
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
  expect(leader.read()?.attemptsOfJob(jobName('job'))).toMatchObject([{ attempt: 1, state: { result: 'success' } }]);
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

describe('an attempt that the server could not send after its crash', () => {
  const manual = { schedule: '@manually', tags: { node: 'o2' } };

  /** Checks that the attempt is opened and then removed, and lets the agent return. */
  function returnLate(restart: Restart): void {
    restart.simulation.runFor(5_000);
    expect(restart.attempts()).toContain('o2 1 running');
    restart.simulation.runFor(ABSENCE_MS - 5_000);
    expect(restart.attempts()).not.toContain('o2 1 running');
    restart.letReturn();
  }

  it('runs once if it belongs to an instance', () => {
    const restart = new Restart();
    restart.restartWith({ schedule: '@manually', per_node: true }, 'crash', () => restart.simulation.runFor(5_000));
    restart.call('POST', '/v1/jobs/job@o2/run');
    returnLate(restart);
    expect([restart.attempts(), restart.starts]).toEqual([['o2 1 succeeded'], [0, 1]]);
  });

  it.each([
    ['a run on all nodes', {}],
    ['a rollout', { rollout: { at_once: 2 } }],
  ])('runs once if it belongs to %s', (_, fields) => {
    const restart = new Restart();
    restart.restartWith({ schedule: '@manually', ...fields }, 'crash');
    restart.call('POST', '/v1/jobs/job/run');
    returnLate(restart);
    expect(restart.attempts()).toEqual(['o1 1 succeeded', 'o2 1 succeeded']);
    expect(restart.starts).toEqual([1, 1]);
  });

  it.each([
    ['a run on all nodes', {}],
    ['a rollout', { rollout: { at_once: 2 } }],
  ])('keeps %s from counting as a success if its agent stays away', (_, fields) => {
    const restart = new Restart();
    restart.restartWith({ schedule: '@manually', ...fields }, 'crash');
    restart.call('POST', '/v1/jobs/job/run');
    restart.simulation.runFor(giveUpTimeoutMs + 90_000);
    expect(restart.starts).toEqual([1, 0]);
    expect(restart.call('GET', '/v1/jobs/job?health=true')).toMatchObject({ verdict: 'partly_done' });
    expect(restart.call('GET', '/v1/not-repeated-runs')).toMatchObject({ runs: [{ nodes: ['o2'] }] });
  });

  it('runs once if the server crashes again while it waits', () => {
    const restart = new Restart();
    restart.restartWith({ ...manual, catchup: { window: '1h' } }, 'crash');
    restart.call('POST', '/v1/jobs/job/run');
    restart.simulation.runFor(ABSENCE_MS);
    expect(restart.attempts()).toEqual([]);
    restart.restartServer('crash');
    restart.simulation.runFor(ABSENCE_MS);
    restart.letReturn();
    expect([restart.attempts(), restart.starts]).toEqual([['o2 1 succeeded'], [0, 1]]);
  });

  it('runs once if its agent returns within a long catch-up window', () => {
    const restart = new Restart();
    restart.restartWith({ ...manual, catchup: { window: '3h' } }, 'crash');
    restart.call('POST', '/v1/jobs/job/run');
    expect(restart.attempts()).toEqual(['o2 1 running']);
    restart.late.crashMachine();
    restart.simulation.runFor(3_600_000);
    restart.late.node.start();
    restart.letReturn();
    expect([restart.attempts(), restart.starts]).toEqual([['o2 1 succeeded'], [0, 1]]);
  });

  it('is listed as not done, and does not start, in a cluster that is restored while it waits', () => {
    const restart = new Restart();
    restart.restartWith(manual, 'crash');
    restart.call('POST', '/v1/jobs/job/run');
    restart.simulation.runFor(ABSENCE_MS);
    const restored = new Restart();
    restored.restore(restart.backup());
    restored.simulation.runFor(ABSENCE_MS);
    expect([restored.attempts(), restored.starts]).toEqual([[], [0, 0]]);
    expect(restored.call('GET', '/v1/not-repeated-runs')).toMatchObject({ runs: [{ job: 'job' }] });
  });

  it('starts a job that has two parents once', () => {
    const restart = new Restart();
    const onFirst = { ...work, tags: { node: 'o1' } };
    restart.call('POST', '/v1/jobs', { name: 'other', schedule: '@manually', ...onFirst });
    restart.restartWith(manual, 'crash', () => {
      restart.call('POST', '/v1/jobs', { name: 'join', after: { jobs: ['job', 'other'] }, ...onFirst });
    });
    restart.call('POST', '/v1/jobs/job/run');
    restart.simulation.runFor(3_000);
    restart.call('POST', '/v1/jobs/other/run');
    returnLate(restart);
    expect(restart.node('o1').machine.begunOf('join')).toHaveLength(1);
  });
});

it('a planned run that is due during a crash of the server waits for an agent that returns late', () => {
  const restart = new Restart();
  restart.restartWith({ schedule: '@manually' }, 'crash', (at) => {
    restart.call('PUT', '/v1/jobs/job/planned-runs?create', { runs: [{ key: 'k', at }] });
  });
  restart.simulation.runFor(ABSENCE_MS);
  restart.letReturn();
  expect(restart.attempts()).toEqual(['o1 1 succeeded', 'o2 1 succeeded']);
});

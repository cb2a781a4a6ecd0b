import { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { jobName } from '../../../src/common/units.ts';
import { textOf } from '../../support/api/api-harness.ts';
import type { DiskCopy } from '../host/store.ts';
import { Fleet } from './fleet.ts';
import type { OneNode } from './one-node.ts';

/** Within this time, a restored cluster must run jobs on its agents again. */
const BACK_WITHIN_MS = 10_000;

/** Jobs that run on one agent at a time, and their starts on all agents. */
class Work {
  readonly fleet: Fleet;
  /** Due times of each job that were started. If one was started twice, it is listed twice. */
  readonly #begun = new Map<string, number[]>();
  #count = 0;

  constructor(fleet: Fleet) {
    this.fleet = fleet;
    for (const { machine } of fleet.all) {
      machine.onBegin = ({ jobName, scheduledAtMs, attempt }) => {
        this.#count += 1;
        if (attempt === 1) this.#begun.set(jobName, [...(this.#begun.get(jobName) ?? []), scheduledAtMs]);
      };
    }
  }

  get count(): number {
    return this.#count;
  }

  begunOf(job: string): readonly number[] {
    return this.#begun.get(job) ?? [];
  }

  create(at: OneNode, name: string, fields: object): void {
    const job = { name, schedule: '@every 1s', executor: 'simulated', tags: { kind: 'agent:1' }, ...fields };
    ask(this.fleet, at, 'POST', '/v1/jobs', JSON.stringify(job));
  }

  judge(): void {
    for (const [job, dueTimes] of this.#begun) {
      const twice = dueTimes.find((time, at) => dueTimes.indexOf(time) !== at);
      assert(twice === undefined, `${job} was started twice for ${twice} (P1)`);
    }
    for (const { node, machine } of this.fleet.all) {
      const ids = machine.begun.map(({ executionId }) => executionId);
      assert(ids.length === new Set(ids).size, `an execution was started twice on ${node.name} (P2)`);
    }
  }

  /** Runs until an agent starts another attempt. */
  awaitMore(cluster: string): void {
    const before = this.#count;
    const { simulation } = this.fleet;
    const untilMs = simulation.nowMs + BACK_WITHIN_MS;
    while (this.#count === before && simulation.nowMs < untilMs) simulation.runFor(100);
    assert(this.#count > before, `${cluster} must run jobs on its agents within ten seconds`);
  }
}

function ask(fleet: Fleet, at: OneNode, method: string, target: string, body = ''): Record<string, unknown> {
  const end = fleet.request(at, method, target, body);
  assert(end.type === 'answered' && end.answer.status < 300, `${method} ${target} failed: ${JSON.stringify(end)}`);
  return JSON.parse(textOf(end.answer));
}

const clusterOf = (fleet: Fleet, at: OneNode): string => String(ask(fleet, at, 'GET', '/v1/servers').cluster_id);

function createJobs(work: Work, at: OneNode, random: Prng): void {
  work.create(at, 'short', { executor_config: { run_ms: '20' } });
  work.create(at, 'long', { schedule: '@every 3s', executor_config: { run_ms: String(random.between(500, 2_500)) } });
  work.create(at, 'queued', { concurrency: 'queue', queue_limit: 9, executor_config: { run_ms: '1200' } });
}

/** Restarts the servers, which causes elections that an earlier copy of their disks doesn't contain. */
function restartAll(fleet: Fleet, servers: readonly OneNode[], random: Prng): void {
  for (let times = random.between(1, 3); times > 0; times -= 1) {
    for (const server of servers) server.crash();
    fleet.simulation.runFor(random.between(10, 500));
    for (const { node } of servers) node.start();
    fleet.simulation.runFor(random.between(2_500, 5_000));
  }
}

/** All servers are restored from copies of their disks. */
function putAllBack(seed: number, random: Prng): void {
  const fleet = new Fleet(seed, { servers: random.below(2) === 0 ? 1 : 3, agents: random.between(1, 3) });
  const { simulation, servers } = fleet;
  const work = new Work(fleet);
  const leader = fleet.awaitLeader();
  simulation.runFor(2_000);
  createJobs(work, leader, random);
  simulation.runFor(random.between(3_000, 6_000));
  for (const server of servers) server.crash();
  const copies = servers.map(({ node }) => node.disk.copy());
  for (const { node } of servers) node.start();
  simulation.runFor(4_000);
  // Only with further elections is the term in the copies lower than the one that the agents have followed.
  if (random.below(2) === 0) restartAll(fleet, servers, random);
  for (const server of servers) server.crash();
  for (const [at, { node }] of servers.entries()) node.disk.putBack(copies[at] ?? null);
  simulation.runFor(random.between(0, 2_000));
  for (const { node } of servers) node.start();
  work.awaitMore('a cluster that was restored from a copy');
  simulation.runFor(10_000);
  const notes = fleet.awaitLeader().read()?.notes(jobName('short')) ?? [];
  const isKnown = notes.some(({ reason }) => reason.code === 'rolled_back');
  assert(isKnown, 'runs that the copies do not know of must be recorded as missed, with the reason');
  work.judge();
}

/** A copy of a cluster is started on another machine, with the same key, while the original is running. */
function copyBeside(seed: number, random: Prng): void {
  const fleet = new Fleet(seed, { servers: 2, agents: 2, expects: [1, 1] });
  const { simulation, servers } = fleet;
  const [original, copied] = servers;
  assert(original !== undefined && copied !== undefined, 'there must be two servers');
  copied.crash();
  const work = new Work(fleet);
  simulation.runFor(2_000);
  createJobs(work, original, random);
  simulation.runFor(random.between(2_000, 5_000));
  original.crash();
  const copy: DiskCopy = original.node.disk.copy();
  original.node.start();
  simulation.runFor(4_000);
  restartAll(fleet, [original], random);
  copied.node.disk.putBack(copy);
  copied.node.start();
  simulation.runFor(8_000);
  work.awaitMore('the original of a copied cluster');
  work.judge();
}

/** Two clusters discover each other. Then one of them fails, and the other one takes over its agents. */
function meet(seed: number, random: Prng): void {
  const fleet = new Fleet(seed, { servers: 2, agents: 2, expects: [1, 1] });
  const { simulation, servers } = fleet;
  const [one, other] = random.below(2) === 0 ? servers : servers.toReversed();
  assert(one !== undefined && other !== undefined, 'there must be two servers');
  other.crash();
  simulation.runFor(2_000);
  const work = new Work(fleet);
  work.create(one, 'own', {});
  other.node.start();
  simulation.runFor(1_000);
  restartAll(fleet, [other], random);
  work.create(other, 'foreign', {});
  simulation.runFor(6_000);
  assert(work.begunOf('foreign').length === 0, 'agents must not work for a foreign cluster');
  const before = work.begunOf('own').length;
  const oldId = clusterOf(fleet, one);
  ask(fleet, other, 'POST', `/v1/clusters/${oldId}/take-over`);
  simulation.runFor(4_000);
  assert(work.begunOf('foreign').length === 0, 'a live cluster must keep its agents');
  assert(work.begunOf('own').length > before + 2, 'agents must continue to work for their own cluster');
  one.crash();
  simulation.runFor(random.between(0, 3_000));
  ask(fleet, other, 'POST', `/v1/clusters/${oldId}/take-over`);
  work.awaitMore('a cluster that took over agents');
  work.judge();
}

/** An agent restarts while jobs are due that only this agent can run. */
function awaitAgent(seed: number, random: Prng): void {
  const fleet = new Fleet(seed, { servers: 1, agents: 2 });
  const { simulation, agents } = fleet;
  const work = new Work(fleet);
  const leader = fleet.awaitLeader();
  simulation.runFor(2_000);
  work.create(leader, 'pinned', { tags: { node: 'a1' }, executor_config: { run_ms: '20' } });
  const [agent] = agents;
  assert(agent !== undefined, 'there must be an agent');
  simulation.runFor(random.between(2_000, 3_000));
  if (random.below(2) === 0) agent.crash();
  else agent.stop();
  simulation.runFor(random.between(4_000, 20_000));
  agent.node.start();
  simulation.runFor(BACK_WITHIN_MS);
  const dueTimes = [...work.begunOf('pinned')].sort((a, b) => a - b);
  const gap = dueTimes.find((time, at) => at > 0 && time - (dueTimes[at - 1] ?? 0) !== 1_000);
  // A run that was being sent to the agent when it died may be lost.
  assert(gap === undefined || agent.machine.cutShort.size > 0, `runs before ${gap} did not wait for the agent`);
  work.judge();
}

/** Tests what happens to agents when their cluster is lost, is restored, or discovers another one. */
export function stormOfRollback(seed: number): void {
  const random = new Prng(seed);
  const acts = [putAllBack, copyBeside, meet, awaitAgent];
  acts[seed % acts.length]?.(seed, random);
}

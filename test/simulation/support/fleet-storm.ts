import { expect } from 'vitest';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import { exitCodes } from '../../../src/runtime/exit-codes.ts';
import type { InspectionEvent } from '../../../src/runtime/inspection.ts';
import type { StateReader } from '../../../src/state/machine/state-reader.ts';
import { textOf } from '../../support/api/api-harness.ts';
import { watchCommitted } from './committed-log.ts';
import { ourFault } from './disk-faults.ts';
import { DueTimes } from './due-times.ts';
import { Fleet, type FleetShape } from './fleet.ts';
import { FleetClients } from './fleet-clients.ts';
import { FleetFaults } from './fleet-faults.ts';
import { FleetStarts } from './fleet-starts.ts';
import { JobClients } from './job-clients.ts';
import { bodyOf, lasting } from './jobs.ts';
import { JudgedSpans } from './judged-spans.ts';
import { checkJobs } from './launch-invariants.ts';
import type { OneNode } from './one-node.ts';
import { judgeProblems } from './problem-judge.ts';
import type { Entries } from './replica.ts';
import { ReplicationJudge } from './replication-judge.ts';
import { judgeRuns } from './run-judge.ts';
import { whatStays, withoutProcess } from './settled-invariants.ts';
import { Tally } from './tally.ts';
import { checkTimeline } from './timeline-invariant.ts';

/** Durations in virtual time. */
const stormMs = 60_000;
/** A server may be the leader before its API is available. */
const beginningMs = 1_000;
const fewestLeaderChanges = 2;
const longestDownMs = 4_000;
/** After the chaos, one node is silent for so long that its attempts are recorded as lost. */
const silentMs = 45_000;
const calmMs = 15_000;
/** Without faults, each due time is recorded within this time. */
const recordedWithinMs = 2_000;
const longestOnWayMs = 10;

const left = new Set(['homeless', 'both', 'seasonal', 'loud', 'elsewhere', 'lazy', 'capped', 'hurried', 'patient']);
const jobs = lasting.filter(({ name }) => !left.has(name)).map((job) => ({ ...job, tags: { dc: 'dc1:1' } }));
const scheduled = new Set<string>(jobs.filter(({ parentJob }) => parentJob === '').map(({ name }) => name));

/** With outbound agents, most jobs run on these or on the agent that gossips. The others must stay away from them. */
const outboundTags = { dc: 'dc1', kind: 'agent' };
const staysInside = (name: string): boolean => name === 'steady' || name.startsWith('written-');
const jobsWithOutbound = jobs.map((job) => (staysInside(job.name) ? job : { ...job, tags: { kind: 'agent:1' } }));

export interface StormOptions {
  readonly isInEtcd?: boolean;
  readonly hasOutbound?: boolean;
  readonly hasKeepers?: boolean;
}

const shapeOf = (
  seed: number,
  { isInEtcd = false, hasOutbound = false, hasKeepers = false }: StormOptions,
): FleetShape => ({
  isInEtcd,
  hasKeepers,
  outbound: hasOutbound ? 3 : 0,
  servers: seed % 3 === 0 ? 5 : 3,
  agents: (hasOutbound ? 0 : 1) + (seed % 2),
  keepsFewEntries: seed % 4 === 0,
});

/** Runs jobs on servers and agents, first with random faults, and then without any. */
export class FleetStorm {
  readonly fleet: Fleet;
  readonly replication = new ReplicationJudge();
  readonly entries: Entries;
  readonly #starts: FleetStarts;
  readonly #random: Prng;
  readonly #dueTimes = new DueTimes();
  readonly #spans = new JudgedSpans();
  readonly #tally = new Tally();
  readonly faults: FleetFaults;
  readonly #clients: FleetClients;
  readonly #jobClients: JobClients;

  constructor(seed: number, options: StormOptions = {}) {
    this.fleet = new Fleet(seed, shapeOf(seed, options));
    this.#random = this.fleet.simulation.random.fork('storm');
    this.#starts = new FleetStarts(this.fleet.all, scheduled, (node) => this.faults.isPaused(node));
    this.faults = new FleetFaults(this.fleet, this.#random.fork('faults'));
    this.#clients = new FleetClients(this.fleet, this.#random.fork('clients'));
    this.#jobClients = new JobClients(this.fleet, this.#random.fork('job clients'));
    for (const server of this.fleet.servers) this.replication.watch(server);
    this.entries = watchCommitted(this.fleet.servers);
  }

  /** Summarizes what happened and what was checked. */
  get summary(): string {
    const { leaderChanges, compared } = this.replication;
    const begun = this.fleet.all.map(({ node, machine }) => `${node.name} ${machine.begun.length}`);
    const counts = [...this.faults.counts, ...this.#clients.counts, ...this.#jobClients.history.counts].map(
      ([what, times]) => `${what} ${times}`,
    );
    const processes = `processes: ${begun.join(', ')}`;
    return `${leaderChanges} leader changes, ${compared} states compared, ${processes}; ${counts.join(', ')}`;
  }

  run(): void {
    const { fleet } = this;
    const { simulation } = fleet;
    simulation.runFor(beginningMs);
    const leader = fleet.awaitLeader();
    if (fleet.outbound.length > 0) fleet.admitOutbound(outboundTags);
    for (const job of fleet.outbound.length > 0 ? jobsWithOutbound : jobs)
      expect(fleet.request(leader, 'POST', '/v1/jobs', bodyOf(job))).toMatchObject({ answer: { status: 201 } });
    this.#jobClients.begin();
    const endMs = simulation.nowMs + stormMs;
    while (simulation.nowMs < endMs) {
      simulation.runFor(this.#random.below(2_000));
      // Some requests must be in progress when the fault occurs. They must not be executed twice.
      this.#ask();
      simulation.runFor(this.#random.below(longestOnWayMs));
      if (this.#random.below(3) > 0) this.faults.strike();
      this.#ask();
      this.#check(null);
    }
    while (this.replication.leaderChanges < fewestLeaderChanges) this.#endLeader();
    this.#jobClients.end();
    simulation.runFor(longestDownMs);
    this.faults.end();
    this.faults.silence(this.#loneWorker(), silentMs);
    simulation.runFor(silentMs + calmMs);
    const now = this.fleet.servers[0]?.node.wallNow() ?? 0;
    this.#check(now - recordedWithinMs);
    this.#checkHealed();
    if (fleet.outbound.length > 0) this.#checkReturned();
  }

  /** Returns a node that isn't the leader, preferably one that is running a job whose runs must not overlap. */
  #loneWorker(): OneNode {
    const leader = this.fleet.awaitLeader(60_000);
    const others = this.fleet.all.filter((node) => node !== leader && !this.faults.isPaused(node));
    const worker = others.find(({ machine }) => this.#starts.runsAlone(machine.running)) ?? others[0];
    assert(worker !== undefined, 'there must be a node that neither leads nor is paused');
    return worker;
  }

  #ask(): void {
    for (let requests = this.#random.below(4); requests > 0; requests -= 1) this.#clients.act();
  }

  /** Waits for a leader and crashes it. Another server may become the leader before this one has restarted. */
  #endLeader(): void {
    this.fleet.awaitLeader(60_000).crash();
    this.fleet.simulation.runFor(longestDownMs);
    for (const { node } of this.fleet.servers) if (!node.running) node.start();
    this.#check(null);
  }

  #check(recordedUntilMs: number | null): void {
    this.replication.check(this.fleet.servers);
    expect([...this.#starts.wrong, ...this.#clients.wrong]).toEqual([]);
    const failures = this.fleet.all.flatMap(({ node }) =>
      node.events.flatMap((event) => (event.type === 'actorFailed' ? [`${node.name}: ${event.error}`] : [])),
    );
    expect(failures.filter((error) => !error.includes(ourFault) && !error.endsWith('killed'))).toEqual([]);
    this.#checkOutbound();
    const reader = this.#read();
    if (reader === null) return;
    const { judgedAfterMs } = this.#spans;
    const machine = this.#starts;
    checkJobs(reader, { dueTimes: this.#dueTimes, machine, judgedAfterMs, recordedUntilMs, tally: this.#tally });
  }

  #checkOutbound(): void {
    for (const { node, machine } of this.fleet.outbound) {
      expect(
        machine.begun.filter(({ jobName }) => staysInside(jobName)),
        `jobs that don't select ${node.name}`,
      ).toEqual([]);
      const isRefusal = (event: InspectionEvent): boolean =>
        event.type === 'nodeStopping' && event.exitCode === exitCodes.agentRefused;
      expect(node.events.filter(isRefusal), `${node.name} must never be refused`).toEqual([]);
    }
  }

  /** Each outbound agent is listed as alive by all servers, has one connection, and gets work. */
  #checkReturned(): void {
    const { fleet } = this;
    for (const server of fleet.servers) {
      const end = fleet.request(server, 'GET', '/v1/members');
      const members: readonly { readonly statusText: string }[] =
        end.type === 'answered' ? JSON.parse(textOf(end.answer)) : [];
      expect(
        members.map(({ statusText }) => statusText),
        `members of ${server.node.name}`,
      ).toEqual(fleet.all.map(() => 'alive'));
    }
    const held = fleet.servers.map(({ node }) => node.metrics.readGauges().get('outbound_connections') ?? 0);
    expect(
      held.reduce((sum, count) => sum + count),
      'connections of outbound agents',
    ).toBe(fleet.outbound.length);
    const probe = { name: 'probe', schedule: '@manually', executor: 'simulated', tags: { kind: 'agent' } };
    fleet.request(fleet.awaitLeader(), 'POST', '/v1/jobs?runoncreate=true', JSON.stringify(probe));
    fleet.simulation.runFor(1_000);
    expect(fleet.outbound.map(({ machine }) => machine.begunOf('probe').length)).toEqual(fleet.outbound.map(() => 1));
  }

  /** All servers apply the same log, so the server that has applied the most entries has the latest state. */
  #read(): StateReader | null {
    const readers = this.fleet.servers.map((server: OneNode) => server.read()).filter((reader) => reader !== null);
    readers.sort((a, b) => b.appliedIndex() - a.appliedIndex());
    return readers[0] ?? null;
  }

  #checkHealed(): void {
    expect(this.fleet.leader(), 'there must be a leader again').not.toBeNull();
    expect(this.#jobClients.history.check(), 'P9: results that no order of the requests explains').toEqual([]);
    const latelyMs = this.fleet.simulation.nowMs - 10_000;
    const latest = this.#starts.begunOf('steady').filter(({ atMs }) => atMs > latelyMs);
    expect(latest.length, 'starts in the last 10 seconds of a job that is due every 3 seconds').toBeGreaterThanOrEqual(
      3,
    );
    const look = (): string[] => {
      const reader = this.#read();
      assert(reader !== null, 'the servers must be running');
      return withoutProcess(reader, this.#starts.running);
    };
    const held = whatStays(look, () => this.fleet.simulation.runFor(500));
    expect(held, 'open executions without a process').toEqual([]);
    const reader = this.#read();
    assert(reader !== null, 'the servers must be running');
    this.#clients.check(reader);
    checkTimeline(reader);
    judgeRuns(this.entries);
    judgeProblems(this.entries, this.entries.length);
    const applied = this.fleet.servers.map(({ node }) => node.metrics.readGauges().get('state_applied_index') ?? 0);
    expect(
      Math.max(...applied) - Math.min(...applied),
      `entries that the servers have applied: ${applied}`,
    ).toBeLessThan(20);
  }
}

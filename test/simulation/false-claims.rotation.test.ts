import { describe, expect, it, vi } from 'vitest';
import { executorActor } from '../../actors/executor/actor.ts';
import { hosted } from '../../src/runtime/actor-host.ts';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import type { SeenState } from '../../src/state/runs/attempts/node-messages.ts';
import { textOf } from '../support/api/api-harness.ts';
import type { SimulationTable } from './host/table.ts';
import { Fleet } from './support/fleet.ts';

vi.setConfig({ testTimeout: 180_000 });

type Message = Readonly<Record<string, unknown>>;
/** Returns what a mock agent sends to the leader instead of a message. `count` increases with each message. */
type Claim = (message: Message, count: number, nowNs: bigint) => Message;

const YEAR_NS = 365n * 86_400n * 10n ** 9n;

const inReports =
  (claim: Claim): Claim =>
  (message, ...others) =>
    message.type === 'workerReport' ? claim(message, ...others) : message;

const refusing = (reason: string, term: (count: number) => number): Claim =>
  inReports(({ node }, count) => ({ type: 'attachRefused', node, reason, term: term(count), clusterId: null }));

const seeing = (stamp: (nowNs: bigint, count: number) => bigint, lastEnded: string | null = null): Claim =>
  inReports((report, count, nowNs) => ({ ...report, seen: { lastStamp: stamp(nowNs, count), lastEnded } }));

const inResults =
  (fields: Message): Claim =>
  (message) =>
    message.type === 'executionFinished' ? { ...message, ...fields } : message;

/** One server, and agents of the given kind. The messages of the `mocks` are falsified. A job is due on the server each second. */
class Scene {
  readonly fleet: Fleet;
  readonly name: string;
  claim: Claim;
  readonly #mocks: readonly string[];
  #count = 0;

  constructor(kind: string, claim: Claim, { mocks = 1, honest = 0 } = {}) {
    const isOutbound = kind === 'outbound';
    this.name = isOutbound ? 'o1' : 'a1';
    this.claim = claim;
    this.#mocks = Array.from({ length: mocks }, (_, at) => `${this.name[0]}${at + 1}`);
    const agents = isOutbound ? { agents: 0, outbound: mocks + honest } : { agents: mocks + honest };
    this.fleet = new Fleet(1, { servers: 1, ...agents, adapt: (table) => this.#withMock(table) });
    if (isOutbound) this.fleet.admitOutbound({});
    this.fleet.simulation.runFor(2_000);
    this.addJob('steady', '@every 1s', 's1');
  }

  get term(): number | undefined {
    return this.fleet.awaitLeader().node.metrics.readGauges().get('raft_term');
  }

  get rollback(): unknown {
    return this.fleet.awaitLeader().read()?.meta().rollback;
  }

  call<Body>(method: string, target: string, body?: object): Body {
    const end = this.fleet.request(this.fleet.awaitLeader(), method, target, JSON.stringify(body) ?? '');
    if (end.type !== 'answered' || end.answer.status >= 300) throw new Error(`${method} ${target} has failed`);
    return JSON.parse(textOf(end.answer));
  }

  addJob(name: string, schedule: string, node: string, runMs = 10): void {
    const action = { executor: 'simulated', executor_config: { run_ms: String(runMs) } };
    this.call('POST', '/v1/jobs', { name, schedule, tags: { node }, ...action });
  }

  /** Returns how often the server's job starts in this time. */
  startsWithin(durationMs: number): number {
    const { machine } = this.fleet.node('s1');
    const before = machine.begunOf('steady').length;
    this.fleet.simulation.runFor(durationMs);
    return machine.begunOf('steady').length - before;
  }

  /** Returns the term of the server before the agent has answered it. */
  restartServer(): number | undefined {
    const [server, { simulation }] = [this.fleet.node('s1'), this.fleet];
    const before = this.term ?? 0;
    server.stop();
    simulation.runUntil(() => !server.node.running);
    server.node.start();
    return before + 1;
  }

  #withMock(table: SimulationTable): SimulationTable {
    const start: typeof executorActor.start = (context, config, ports) => {
      const falsify = (to: { readonly actor: string }, message: Message): Message =>
        to.actor === 'dispatcher' ? this.claim(message, ++this.#count, context.wallNowNs()) : message;
      const mock = new Proxy(context, {
        get(_, key) {
          const value = Reflect.get(context, key);
          if (typeof value !== 'function') return value;
          if (key === 'send') return (to: never, message: Message) => value.call(context, to, falsify(to, message));
          if (key !== 'sendWithin') return value.bind(context);
          return (delayMs: number, to: never, message: Message) =>
            value.call(context, delayMs, to, falsify(to, message));
        },
      });
      return executorActor.start(this.#mocks.includes(config.nodeName) ? mock : context, config, ports);
    };
    const definition = hosted({ ...executorActor, start });
    return { ...table, children: table.children.map((row) => (row.id === 'executor' ? { ...row, definition } : row)) };
  }
}

/** `elections`: how many a member's claim may cause after a restart of the server, when it could be true. */
const histories = [
  { says: 'an ever higher term', claim: refusing('old_term', (count) => 1_000 * count), elections: 1 },
  { says: 'an impossible term', claim: refusing('old_term', () => 2 ** 50), elections: 0 },
  { says: 'another leader', claim: refusing('has_leader', () => 1_000), elections: 0 },
  { says: 'that it is undecided', claim: refusing('undecided', () => 1_000), elections: 0 },
  { says: 'a launch in the future', claim: seeing((nowNs) => nowNs + YEAR_NS), elections: 0 },
  { says: 'an ever later launch', claim: seeing((nowNs) => nowNs + 10n ** 9n), elections: 1 },
  { says: 'an invalid ID', claim: seeing(() => 0n, 'no stamp'), elections: 0 },
];

describe.each(['member', 'outbound'])('a mock agent (%s)', (kind) => {
  it.each(histories)('that reports $says does not stop the jobs of other nodes', ({ claim, elections }) => {
    const scene = new Scene(kind, claim);
    expect(scene.startsWithin(15_000)).toBeGreaterThanOrEqual(14);
    expect(scene.term).toBe(1);

    const term = scene.restartServer() ?? 0;
    scene.startsWithin(25_000);
    const settled = scene.term;
    expect(scene.startsWithin(15_000)).toBe(15);
    expect(scene.term).toBe(settled);
    if (elections === 0 || kind === 'outbound') expect(settled).toBe(term);
    expect(scene.fleet.node('s1').read()?.meta().lastStamp).toBeLessThan(
      BigInt(scene.fleet.node('s1').node.wallNow() + 60_000) * 1_000_000n,
    );
  });

  const long = 'x'.repeat(9_000_000);
  it.each([
    { result: '9 MB of output', fields: { output: Buffer.from(long) } },
    { result: 'a value of 9 MB', fields: { values: { long } } },
    { result: 'the earliest and the latest time', fields: { startedAtNs: -(2n ** 63n), finishedAtNs: 2n ** 64n - 1n } },
    { result: 'an end before the start', fields: { success: false, startedAtNs: 2n ** 64n - 1n, finishedAtNs: -1n } },
  ])('that reports $result ends its own run, and disturbs no other', ({ fields }) => {
    const scene = new Scene(kind, inResults(fields));
    scene.addJob('own', '@manually', scene.name);
    scene.call('POST', '/v1/jobs/own/run');
    expect(scene.startsWithin(5_000)).toBe(5);
    const runs = scene.call<{ job: string; status: string }[]>('GET', '/v1/runs');
    expect(runs.find(({ job }) => job === 'own')?.status).toMatch(/succe|failed/);
    const [attempt] = scene.call<{ output?: string }[]>('GET', '/v1/jobs/own/executions');
    expect(attempt?.output?.length ?? 0).toBeLessThanOrEqual(outputLimits.outputLimitBytes);
  });
});

const DAY_NS = YEAR_NS / 365n;
const truthful: Claim = (message) => message;

/** Puts tomorrow's stamp into the report, and into its receipt. */
const forging: Claim = inReports((report, _, nowNs) => {
  const lastStamp = nowNs + DAY_NS;
  const { receipts = [] } = report.seen as SeenState;
  const forged = receipts.map((receipt) => ({ ...receipt, kind: 'stamp', value: String(lastStamp) }));
  return { ...report, seen: { lastStamp, lastEnded: null, receipts: forged } };
});

describe('outbound agents', () => {
  it.each([
    { mocks: 1, honest: 0, says: "tomorrow's stamp", claim: seeing((nowNs) => nowNs + DAY_NS) },
    { mocks: 2, honest: 1, says: 'a changed receipt', claim: forging },
    { mocks: 2, honest: 1, says: 'another leader', claim: refusing('has_leader', () => 1_000) },
  ])('drop and delay no work of others if $mocks of them report $says', ({ claim, ...agents }) => {
    const scene = new Scene('outbound', claim, agents);
    const queued = { schedule: '@every 2s', concurrency: 'queue', tags: { node: 's1' } };
    scene.call('POST', '/v1/jobs', {
      name: 'queued',
      executor: 'simulated',
      executor_config: { run_ms: '5000' },
      ...queued,
    });
    scene.startsWithin(5_000);
    const server = scene.fleet.node('s1');
    const [waiting] = server.read()?.list('work') ?? [];
    const term = scene.restartServer();
    expect(scene.startsWithin(15_000)).toBeGreaterThanOrEqual(14);
    expect([scene.term, scene.rollback]).toEqual([term, null]);
    expect(server.machine.startsOf(`${waiting?.stamp}-s1`)).toBe(1);
  });

  it.each([
    { lacks: 'a start', before: 0, after: 1, runMs: 600_000, elections: 0 },
    { lacks: 'an end', before: 1, after: 0, runMs: 4_000, elections: 0 },
    { lacks: 'terms', before: 0, after: 0, runMs: 10, elections: 3 },
  ])('reveal a copy that only lacks $lacks, even after their own crash', ({ before, after, runMs, elections }) => {
    const scene = new Scene('outbound', truthful);
    const { simulation } = scene.fleet;
    const [server, agent] = [scene.fleet.node('s1'), scene.fleet.node('o1')];
    const run = (count: number): void => {
      if (count > 0) scene.call('POST', '/v1/jobs/own/run');
      simulation.runFor(2_000);
    };
    scene.call('DELETE', '/v1/jobs/steady');
    scene.addJob('own', '@manually', 'o1', runMs);
    run(before);
    server.crash();
    const copy = server.node.disk.copy();
    server.node.start();
    simulation.runFor(8_000);
    for (let round = 0; round < elections; round += 1) {
      scene.restartServer();
      simulation.runFor(8_000);
    }
    run(after);
    expect(scene.rollback).toBeNull();

    for (const one of [server, agent]) one.crash();
    server.node.disk.putBack(copy);
    for (const one of [server, agent]) one.node.start();
    simulation.runFor(25_000);
    expect(scene.rollback).not.toBeNull();
    run(1);
    expect(agent.machine.begunOf('own')).toHaveLength(before + after + 1);
  });
});

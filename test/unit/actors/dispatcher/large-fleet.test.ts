import { describe, expect, it, vi } from 'vitest';
import { limits as paceLimits } from '../../../../actors/dispatcher/core/instance-pace.ts';
import { Nodes } from '../../../../actors/dispatcher/core/nodes.ts';
import { giveUpTimeoutMs } from '../../../../actors/dispatcher/core/open-attempts.ts';
import { ReportRequests } from '../../../../actors/dispatcher/core/report-requests.ts';
import { limits } from '../../../../actors/dispatcher/core/start-window.ts';
import { limits as stopLimits } from '../../../../actors/dispatcher/core/stop-pace.ts';
import type { Effect } from '../../../../actors/dispatcher/core/types.ts';
import type { StringMap } from '../../../../src/common/string-map.ts';
import {
  epoch,
  jobName,
  monoMs,
  type Now,
  nodeName,
  stamp,
  term,
  wallMs,
  wallNs,
} from '../../../../src/common/units.ts';
import type { AttemptStart, Change } from '../../../../src/state/machine/changes.ts';
import { outboundTag } from '../../../../src/state/nodes/targets.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';
import { createDispatcherCore, initialState } from '../../../support/state/dispatcher-core.ts';

const WINDOW = limits.startingAgents;
const outbound = { [outboundTag]: 's1' };

const workersOf = (count: number, tags: StringMap) =>
  Array.from({ length: count }, (_, at) => ({ node: nodeName(`n${at}`), epoch: epoch(3), tags }));

/** A leader to which all agents have reported. */
class Scene {
  readonly core = createDispatcherCore();
  /** The starts that were sent, each only once. */
  readonly sent = new Set<AttemptStart>();
  readonly stopped: string[] = [];
  /** The nodes whose leases have ended. */
  readonly expired = new Set<string>();
  readonly assignments: { readonly proposal: number; readonly items: number }[] = [];
  #nowMs = 0;
  #stamps = 0n;

  constructor(agents: number, tags: StringMap = outbound) {
    const workers = workersOf(agents, tags);
    this.core.setWorkers(workers, [], []);
    this.core.begin(this.#now, term(1), initialState(), []);
    const idle = { sameBoot: true, journalSince: epoch(1), running: [], finished: [], interrupted: [] };
    for (const { node } of workers) this.core.reported(this.#now, { node, epoch: epoch(3), ...idle }, []);
  }

  get #now(): Now {
    return { monoMs: monoMs(this.#nowMs), wallNs: wallNs(BigInt(this.#nowMs) * 1_000_000n) };
  }

  open(job: (node: string) => string, first: number, count: number): readonly AttemptStart[] {
    const starts = Array.from({ length: count }, (_, at) => {
      const node = nodeName(`n${first + at}`);
      this.#stamps += 1n;
      return attemptStart(this.#stamps, { node, job: jobName(job(node)) });
    });
    const changes = starts.map((start) => ({ type: 'attemptOpened', start }) as const);
    this.step((now, out) => this.core.changed(now, changes, out));
    return starts;
  }

  acknowledge(start: AttemptStart | undefined): void {
    if (start !== undefined) this.step((now) => this.core.startAcknowledged(now, start.id, wallNs(1n)));
  }

  pass(durationMs: number): void {
    this.#nowMs += durationMs;
    this.step(() => undefined);
  }

  step(act: (now: Now, out: Effect[]) => void): void {
    const out: Effect[] = [];
    act(this.#now, out);
    this.core.tick(this.#now, out);
    for (const effect of out) {
      if (effect.type === 'start') this.sent.add(effect.start);
      if (effect.type === 'stopExecution') this.stopped.push(effect.id);
      if (effect.type === 'propose' && effect.command.type === 'assign')
        this.assignments.push({ proposal: effect.proposal, items: effect.command.items.length });
      if (effect.type === 'readInput') for (const node of effect.nodes) this.expired.add(node);
    }
    this.core.check();
  }
}

describe('a run on many outbound agents', () => {
  const all = (): string => 'all';

  it('starts on one more agent for each acknowledgement', () => {
    const scene = new Scene(3 * WINDOW);
    const starts = scene.open(all, 0, 3 * WINDOW);
    expect([...scene.sent]).toEqual(starts.slice(0, WINDOW));
    scene.acknowledge(starts[0]);
    expect([...scene.sent]).toEqual(starts.slice(0, WINDOW + 1));
    for (const start of starts) scene.acknowledge(start);
    expect([...scene.sent]).toEqual(starts);
  });

  it('does not wait for agents that later ones have overtaken', () => {
    const scene = new Scene(3 * WINDOW);
    scene.acknowledge(scene.open(all, 0, 3 * WINDOW)[WINDOW - 1]);
    expect(scene.sent.size).toBe(2 * WINDOW);
  });

  it('continues if none of the first agents responds', () => {
    const scene = new Scene(3 * WINDOW);
    scene.open(all, 0, 3 * WINDOW);
    scene.pass(limits.silentAgentsMs - 1);
    expect(scene.sent.size).toBe(WINDOW);
    expect(scene.core.nextDeadline()).toBeLessThanOrEqual(limits.silentAgentsMs);
    scene.pass(1);
    expect(scene.sent.size).toBe(2 * WINDOW);
  });

  /** Lets each round of starts take `roundMs`, and returns how many were sent in the last one. */
  function playRounds(scene: Scene, rounds: number, roundMs: number, acknowledged: Set<AttemptStart>): number {
    for (let round = 0; round < rounds; round += 1) {
      const underWay = [...scene.sent].filter((start) => !acknowledged.has(start));
      scene.pass(roundMs);
      for (const start of underWay) {
        acknowledged.add(start);
        scene.acknowledge(start);
      }
    }
    return scene.sent.size - acknowledged.size;
  }

  it.each([
    ['slow', 10 + limits.queuedResponseMs + 1, limits.fewestStartingAgents],
    ['so slow that the agents seem to be down', limits.silentAgentsMs, 2 * limits.fewestStartingAgents],
  ])('almost stands still while responses are %s, and speeds up again', (_, slowMs, fewest) => {
    const scene = new Scene(11 * WINDOW);
    const acknowledged = new Set<AttemptStart>();
    scene.open(all, 0, 11 * WINDOW);
    expect(playRounds(scene, 1, 10, acknowledged)).toBe(WINDOW);
    expect(playRounds(scene, 5, slowMs, acknowledged)).toBeLessThanOrEqual(fewest);
    expect(playRounds(scene, 8, 10, acknowledged)).toBe(WINDOW);
  });

  it('pauses between rounds while many attempts run, but lets a small job pass', () => {
    const count = limits.attemptsForPauses + 3 * WINDOW;
    const scene = new Scene(count + 1);
    const starts = scene.open(all, 0, count);
    for (const start of starts) if (scene.sent.size <= limits.attemptsForPauses + WINDOW) scene.acknowledge(start);
    const before = scene.sent.size;
    scene.pass(100);
    scene.acknowledge(starts[before - 1]);
    scene.pass(100);
    expect(scene.sent.size).toBe(before);
    const [small] = scene.open(() => 'small', count, 1);
    expect([...scene.sent].at(-1)).toBe(small);
    expect(scene.core.nextDeadline()).toBeLessThan(250);
    scene.pass(50);
    expect(scene.sent.size).toBe(before + WINDOW);
  });

  it('is not slowed down further because all agents are far away', () => {
    const scene = new Scene(10 * WINDOW);
    scene.open(all, 0, 10 * WINDOW);
    expect(playRounds(scene, 5, 900, new Set())).toBe(WINDOW);
  });

  it('is stopped as fast as its ends are recorded, and also if no process ends', () => {
    const { stoppingAttempts, stoppingMs } = stopLimits;
    const scene = new Scene(3 * stoppingAttempts);
    const starts = scene.open(all, 0, 3 * stoppingAttempts);
    for (const start of starts) scene.acknowledge(start);
    const change = (changes: readonly object[]): void =>
      scene.step((now, out) => scene.core.changed(now, changes as readonly Change[], out));
    change(starts.map(({ id, job }) => ({ type: 'attemptStopping', id, job, reason: 'stopped by ann' })));
    expect(scene.stopped).toHaveLength(stoppingAttempts);
    change(starts.slice(0, 5).map(({ id, job }) => ({ type: 'attemptEnded', id, job, outcome: 'stopped' })));
    expect(scene.stopped).toHaveLength(stoppingAttempts + 5);
    expect(scene.core.nextDeadline()).toBeLessThanOrEqual(stoppingMs);
    scene.pass(stoppingMs);
    scene.pass(stoppingMs);
    expect(scene.stopped).toEqual(starts.map(({ id }) => id));
  });

  it('takes turns with another job, even if each host has its own instance', () => {
    const scene = new Scene(3 * WINDOW + 1);
    const starts = scene.open((node) => `each@${node}`, 0, 3 * WINDOW);
    const [small] = scene.open(() => 'small', 3 * WINDOW, 1);
    scene.acknowledge(starts[1]);
    expect([...scene.sent].slice(WINDOW)).toEqual([starts[WINDOW], small]);
  });

  it('sends the starts for one agent in their order', () => {
    const scene = new Scene(2 * WINDOW);
    const starts = scene.open(all, 0, 2 * WINDOW);
    const [later] = scene.open(() => 'later', 2 * WINDOW - 1, 1);
    scene.acknowledge(starts[1]);
    expect([...scene.sent].slice(WINDOW + 1)).toEqual([starts.at(-1), later]);
  });

  it('begins the lease of an attempt when its start is sent', () => {
    const scene = new Scene(WINDOW + 100);
    const starts = scene.open(all, 0, WINDOW + 100);
    for (let second = 0; second < giveUpTimeoutMs / 1_000; second += 1) {
      scene.acknowledge(starts[second]);
      scene.pass(1_000);
    }
    expect(scene.expired.size).toBe(WINDOW + 1);
    for (let second = 0; second < (2 * giveUpTimeoutMs) / 1_000; second += 1) scene.pass(1_000);
    expect(scene.expired.size).toBe(WINDOW + 100);
  });

  it('is not paced for nodes with their own connections', () => {
    const scene = new Scene(2 * WINDOW, {});
    scene.open(all, 0, 2 * WINDOW);
    expect(scene.sent.size).toBe(2 * WINDOW);
  });
});

it('does not go through all absent agents for each one that returns', () => {
  const nodes = new Nodes({ below: () => 0 });
  const requests = new ReportRequests(nodes);
  requests.send(nodes.setWorkers(workersOf(5_000, outbound), []), term(1), []);
  nodes.tick(monoMs(0));
  const lists = vi.spyOn(nodes, 'unreported');
  const out: Effect[] = [];
  const tick = (nowMs: number): void => {
    nodes.tick(monoMs(nowMs));
    requests.tick(monoMs(nowMs), term(1), out);
    requests.askQueued(monoMs(nowMs), term(1), out);
  };
  for (let ms = 0; ms < 500; ms += 1) {
    nodes.linkChanged(nodeName(`n${ms}`), true);
    tick(ms);
    expect(requests.nextDeadline()).not.toBeNull();
  }
  expect(lists.mock.calls.length).toBeLessThan(50);
  expect([nodes.of(nodeName('n499')).silentSinceMs, nodes.of(nodeName('n500')).silentSinceMs]).toEqual([null, 0]);
  const asked = out.flatMap((effect) => (effect.type === 'attach' ? nodes.of(effect.node).link : []));
  expect(new Set(asked)).toEqual(new Set(['up']));
});

it('assigns the requested runs of many instances in rounds, and other work at once', () => {
  const round = paceLimits.instancesPerRound;
  const scene = new Scene(3 * round);
  const times = { scheduledAtMs: wallMs(0), dueAtMs: wallMs(0) };
  const opened = (job: string, at: number): Change => {
    const ids = { job: jobName(job), stamp: stamp(BigInt(at + 1)), runStamp: stamp(BigInt(at + 1)) };
    const work = { ...ids, ...times, attempt: 1, cause: 'manual', reason: 'start', node: null, waits: null } as const;
    return { type: 'workOpened', work, tags: { [outboundTag]: 's1:1' }, retry: null };
  };
  const instances = Array.from({ length: 3 * round }, (_, at) => opened(`each@n${at}`, at));
  scene.step((now, out) => scene.core.changed(now, [...instances, opened('other', 3 * round)], out));
  for (let tick = 0; tick < 3; tick += 1) scene.pass(0);
  expect(scene.assignments.map(({ items }) => items)).toEqual([round + 1, round]);
  const applied = { type: 'applied', result: { type: 'done' } } as const;
  scene.step((now, out) => scene.core.proposalEnded(now, scene.assignments[0]?.proposal ?? 0, applied, out));
  expect(scene.assignments.map(({ items }) => items)).toEqual([round + 1, round, round]);
});

import { randomBytes } from 'node:crypto';
import { beforeEach, describe, expect, it } from 'vitest';
import { limits as batchingLimits } from '../../../../actors/dispatcher/core/batching.ts';
import type { DispatcherCore } from '../../../../actors/dispatcher/core/dispatcher.ts';
import { giveUpTimeoutMs, limits as openAttemptsLimits } from '../../../../actors/dispatcher/core/open-attempts.ts';
import { limits as placementLimits } from '../../../../actors/dispatcher/core/placement.ts';
import { limits as reportRequestsLimits } from '../../../../actors/dispatcher/core/report-requests.ts';
import type { Effect } from '../../../../actors/dispatcher/core/types.ts';
import { logLimits } from '../../../../actors/log/core/limits.ts';
import {
  type AttemptId,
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
import { encodeEntry } from '../../../../src/state/machine/log-entries.ts';
import { nodeLimits } from '../../../../src/state/nodes/limits.ts';
import { plainLengthOf } from '../../../../src/state/outputs/compressed-outputs.ts';
import { outputLimits } from '../../../../src/state/outputs/limits.ts';
import type { WorkerReport } from '../../../../src/state/runs/attempts/node-messages.ts';
import { noProgress } from '../../../../src/state/runs/attempts/outside-progress.ts';
import type { UnplacedWork } from '../../../../src/state/runs/records.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';
import { createDispatcherCore, initialState } from '../../../support/state/dispatcher-core.ts';

const N0 = nodeName('n0');
const WALL_MS = 1_705_314_030_000;

function at(elapsedMs: number): Now {
  return { wallNs: wallNs(BigInt(WALL_MS + elapsedMs) * 1_000_000n), monoMs: monoMs(1_000 + elapsedMs) };
}

const start = (at: bigint, fields: Partial<AttemptStart> = {}): AttemptStart =>
  attemptStart(at, { scheduledAtMs: wallMs(WALL_MS), assignedAtNs: wallNs(at), ...fields });

function report(fields: Partial<WorkerReport> = {}): WorkerReport {
  return {
    node: N0,
    epoch: epoch(3),
    sameBoot: true,
    journalSince: epoch(1),
    running: [],
    finished: [],
    interrupted: [],
    ...fields,
  };
}

function finished(id: AttemptId) {
  const output = new Uint8Array([1]);
  const times = { startedAtNs: wallNs(1n), finishedAtNs: wallNs(2n) };
  return { id, job: jobName('job1'), ...times, success: true, output, droppedBytes: 0 };
}

const originOf = (sequence: number) => ({ node: N0, actor: 'api', epoch: 1, sequence });
const done = { type: 'applied', result: { type: 'done' } } as const;
const launched = { type: 'applied', result: { type: 'launched', runStamp: stamp(9n) } } as const;

describe('the dispatcher', () => {
  let core: DispatcherCore;
  let out: Effect[];

  beforeEach(() => {
    core = createDispatcherCore();
    out = [];
    core.setWorkers([{ node: N0, epoch: epoch(3), tags: {} }], [], out);
  });

  function effects<Type extends Effect['type']>(type: Type): Extract<Effect, { type: Type }>[] {
    const found = out.filter((effect): effect is Extract<Effect, { type: Type }> => effect.type === type);
    out.length = 0;
    return found;
  }

  it('does nothing while it is not the leader', () => {
    const launch = { name: jobName('job1'), scheduleRevision: 1, scheduledAtMs: wallMs(1), next: null, tags: null };
    core.due(at(0), [launch], [], out);
    core.renewed(at(0), { node: N0, epoch: epoch(3), sentAtMs: monoMs(1), isStopping: false }, out);
    core.tick(at(0), out);
    expect(out).toEqual([]);
    expect(core.nextDeadline()).toBeNull();
    core.run(at(0), { origin: originOf(1), name: jobName('job1'), tags: null }, out);
    expect(effects('requestEnded')).toMatchObject([{ origin: originOf(1), refusal: 'not_leader' }]);
  });

  it('sends a start request only to a node that has reported, and repeats the request until it is acknowledged', () => {
    const one = start(1n);
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    expect(effects('attach')).toEqual([{ type: 'attach', node: N0, term: 5 }]);
    core.tick(at(0), out);
    expect(effects('start')).toEqual([]);
    core.reported(at(0), report(), out);
    expect(effects('start')).toMatchObject([{ node: N0, term: 5, start: { id: one.id } }]);
    core.tick(at(999), out);
    expect(effects('start')).toEqual([]);
    expect(core.nextDeadline()).toBe(at(1_000).monoMs);
    core.tick(at(1_000), out);
    expect(effects('start')).toHaveLength(1);
    core.startAcknowledged(at(1_000), one.id, wallNs(7n));
    core.tick(at(60_000), out);
    expect(out).toEqual([]);
    expect([...core.running()]).toMatchObject([{ start: { id: one.id }, startedAtNs: 7n }]);
  });

  it('records the progress of a Kubernetes Job once', () => {
    const one = start(1n, { executor: 'kubernetes', executorConfig: { image: 'busybox' } });
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    for (const progress of [noProgress, { ...noProgress, isCreated: true }]) {
      const outside = [{ id: one.id, progress }];
      core.renewed(at(0), { node: N0, epoch: epoch(3), sentAtMs: monoMs(1), isStopping: false, outside }, out);
    }
    expect(effects('propose').map(({ command }) => command.type)).toEqual(['noteProgress']);
  });

  it('ignores a request to renew a lease if it was sent before the node restarted', () => {
    core.begin(at(0), term(5), initialState(), out);
    core.reported(at(0), report(), out);
    for (const life of [2, 3])
      core.renewed(at(0), { node: N0, epoch: epoch(life), sentAtMs: monoMs(1), isStopping: false }, out);
    expect(effects('grantLease')).toEqual([{ type: 'grantLease', node: N0, epoch: 3, sentAtMs: 1 }]);
  });

  it('repeats its requests in batches if many nodes have not responded', () => {
    const fleet = Array.from({ length: reportRequestsLimits.maxAttachRetriesPerTurn + 2 }, (_, index) =>
      nodeName(`n${index}`),
    );
    core.setWorkers(
      fleet.map((node) => ({ node, epoch: epoch(3), tags: {} })),
      [],
      out,
    );
    core.begin(at(0), term(5), initialState(), out);
    const asked = () => effects('attach').map(({ node }) => node);
    expect(asked()).toEqual(fleet);
    core.tick(at(reportRequestsLimits.attachRetryIntervalMs), out);
    expect(asked()).toEqual(fleet.slice(0, -2));
    core.tick(at(2 * reportRequestsLimits.attachRetryIntervalMs), out);
    expect(asked()).toEqual([...fleet.slice(-2), ...fleet.slice(0, -4)]);
  });

  /** The change that the state reports when the end of the attempt was committed. */
  const endOf = ({ id, job, runStamp, node }: AttemptStart, outcome: 'success' | 'lost' = 'success'): Change => {
    const times = { startedAtNs: wallNs(0n), finishedAtNs: wallNs(0n) };
    const details = { attempt: 1, outputBytes: 0, isRetried: false, hasSurplus: false, hasRetentionAge: false };
    return { type: 'attemptEnded', id, job, runStamp, node, outcome, ...times, ...details, ephemeral: null };
  };

  /** The change that the state reports when a stop of the attempt was committed. */
  const stopping = (one: AttemptStart): Change[] => [
    { type: 'attemptStopping', id: one.id, job: one.job, runStamp: one.runStamp, reason: 'request' },
  ];

  it('repeats the stop request until the end of the attempt is committed', () => {
    const one = start(1n);
    core.begin(at(0), term(5), initialState(), out);
    core.reported(at(0), report(), out);
    core.tick(at(0), out);
    core.changed(at(0), [{ type: 'attemptOpened', start: one }], out);
    core.startAcknowledged(at(1_000), one.id, wallNs(7n));
    out.length = 0;
    core.changed(at(10), stopping(one), out);
    expect(out).toEqual([{ type: 'stopExecution', node: N0, id: one.id, reason: 'request' }]);
    out.length = 0;
    core.tick(at(5_009), out);
    expect(effects('stopExecution')).toEqual([]);
    core.tick(at(5_010), out);
    expect(effects('stopExecution')).toHaveLength(1);
    core.finished(at(5_020), finished(one.id), out);
    core.tick(at(60_000), out);
    expect(effects('stopExecution')).toEqual([]);
    core.check();
  });

  it('acknowledges the end of an interrupted attempt when its loss is committed', () => {
    const one = start(1n);
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    core.reported(at(0), report({ interrupted: [{ id: one.id, startedAtNs: wallNs(20n) }] }), out);
    core.tick(at(5), out);
    expect(effects('acknowledgeEnds')).toEqual([]);
    core.changed(at(6), [endOf(one, 'lost')], out);
    expect(out).toEqual([{ type: 'acknowledgeEnds', node: N0, ids: [one.id] }]);
  });

  it('notifies a silent node that its attempts were recorded as lost, and then ignores their results', () => {
    const one = start(1n);
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    core.reported(at(0), report({ running: [one.id] }), out);
    for (let ms = 0; ms <= giveUpTimeoutMs; ms += nodeLimits.leaseRenewMs) core.tick(at(ms), out);
    core.inputRead(N0, giveUpTimeoutMs);
    core.tick(at(giveUpTimeoutMs), out);
    expect(effects('giveUp')).toEqual([{ type: 'giveUp', node: N0, ids: [one.id] }]);
    core.finished(at(giveUpTimeoutMs), finished(one.id), out);
    core.tick(at(giveUpTimeoutMs + 5), out);
    expect(effects('propose')).toMatchObject([{ command: { items: [{ outcome: 'lost' }] } }]);
  });

  it('gives up nothing on a silent node until its lease has ended', () => {
    const one = start(1n);
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    core.reported(at(0), report({ running: [one.id] }), out);
    let silentMs = 0;
    while (!out.some(({ type }) => type === 'giveUp') && silentMs < 2 * nodeLimits.leaseMs) {
      silentMs += 500;
      for (const { atMs } of effects('readInput')) core.inputRead(N0, atMs);
      core.tick(at(silentMs), out);
    }
    expect(effects('giveUp')).toHaveLength(1);
    expect(silentMs).toBeGreaterThan(nodeLimits.leaseMs);
  });

  describe('when a lease has ended, but the input of its node has not been read', () => {
    const one = start(1n);
    const tickUntil = (fromMs: number, untilMs: number): void => {
      for (let ms = fromMs; ms <= untilMs; ms += 1_000) core.tick(at(ms), out);
    };
    const lateMs = giveUpTimeoutMs + 10_000;

    beforeEach(() => {
      core.begin(at(0), term(5), initialState({ open: [one] }), out);
      core.reported(at(0), report({ running: [one.id] }), out);
      tickUntil(0, lateMs);
    });

    it('asks for it once', () => {
      expect(effects('readInput')).toEqual([{ type: 'readInput', nodes: [N0], atMs: giveUpTimeoutMs }]);
    });

    it('accepts a renewal that was waiting', () => {
      const renewal = { node: N0, epoch: one.epoch, sentAtMs: monoMs(0), isStopping: false };
      core.renewed(at(lateMs), renewal, out);
      core.inputRead(N0, giveUpTimeoutMs);
      tickUntil(lateMs, lateMs + giveUpTimeoutMs);
      expect(effects('giveUp')).toEqual([]);
    });

    it('records a result that was waiting', () => {
      core.finished(at(lateMs), finished(one.id), out);
      core.inputRead(N0, giveUpTimeoutMs);
      tickUntil(lateMs, lateMs + 1_000);
      expect(effects('propose')).toMatchObject([{ command: { items: [{ outcome: 'success' }] } }]);
    });

    it('records the loss after a limited wait, in which a suspension hardly counts', () => {
      const resumedMs = lateMs + 600_000;
      tickUntil(resumedMs, resumedMs + 10_000);
      expect(effects('giveUp')).toEqual([]);
      tickUntil(resumedMs + 10_000, resumedMs + openAttemptsLimits.unreadInputMs);
      expect(effects('giveUp')).toHaveLength(1);
    });
  });

  it('assigns work to a node again if the second of two overlapping assignments is rejected', () => {
    const work: UnplacedWork = {
      stamp: stamp(1n),
      job: jobName('job1'),
      runStamp: stamp(1n),
      attempt: 1,
      scheduledAtMs: wallMs(WALL_MS),
      cause: 'schedule',
      reason: 'start',
      dueAtMs: wallMs(WALL_MS),
      node: null,
      waits: { for: 'queue', sinceMs: wallMs(WALL_MS) },
    };
    const input = { work, tags: null, retry: null };
    core.begin(at(0), term(5), initialState({ work: [input] }), out);
    core.reported(at(0), report(), out);
    core.tick(at(0), out);
    const [early] = effects('propose');
    // The state reports that the run still waits, and then that the previous run has ended. Both happen before the
    // result of the first assignment arrives.
    core.changed(at(1), [{ type: 'workOpened', ...input }], out);
    core.changed(
      at(2),
      [{ type: 'launchEnded', job: work.job, runStamp: stamp(9n), status: 'success', before: '', result: 'succeeded' }],
      out,
    );
    core.tick(at(2), out);
    const [second] = effects('propose');
    expect([early?.command, second?.command]).toMatchObject([
      { type: 'assign', items: [{ stamp: 1n }] },
      { type: 'assign', items: [{ stamp: 1n }] },
    ]);
    core.proposalEnded(at(3), early?.proposal ?? 0, done, out);
    core.proposalEnded(at(4), second?.proposal ?? 0, { type: 'refused', reason: 'overloaded' }, out);
    core.tick(at(60_000), out);
    expect(effects('propose')).toMatchObject([{ command: { type: 'assign', items: [{ stamp: 1n }] } }]);
    core.check();
  });

  it('repeats a job on its failed nodes only, with the nodes on which it has succeeded in the command', () => {
    const [failed, other] = [nodeName('n1'), nodeName('n2')];
    core.setWorkers(
      [failed, other].map((node) => ({ node, epoch: epoch(3), tags: {} })),
      [],
      out,
    );
    core.begin(at(0), term(5), initialState(), out);
    for (const node of [failed, other]) core.reported(at(0), { ...report(), node }, out);
    const series = { first: stamp(1n), succeeded: [other] };
    core.run(at(0), { origin: originOf(1), name: jobName('job1'), tags: null, nodes: [failed], series }, out);
    core.tick(at(0), out);
    expect(effects('propose')).toMatchObject([{ command: { type: 'run', targets: [{ node: failed }], series } }]);
  });

  it('continues to use its known nodes until a restarted membership actor lists them again', () => {
    core.begin(at(0), term(5), initialState(), out);
    core.reported(at(0), report(), out);
    core.tick(at(0), out);
    out.length = 0;
    core.setWorkers([], [N0], out);
    core.run(at(1), { origin: originOf(1), name: jobName('job1'), tags: null }, out);
    core.tick(at(1), out);
    expect(effects('propose')).toMatchObject([{ command: { targets: [{ node: N0, epoch: 3 }] } }]);
    core.setWorkers([{ node: N0, epoch: epoch(3), tags: {} }], [], out);
    expect(effects('attach')).toEqual([]);
  });

  it('delays due launches until the previous batch is committed, but only briefly', () => {
    const due = (atMs: number): number => {
      const launch = { name: jobName('job1'), scheduleRevision: 1, scheduledAtMs: wallMs(1), next: null, tags: null };
      core.due(at(atMs), [launch], [], out);
      core.tick(at(atMs), out);
      return effects('propose').length;
    };
    core.begin(at(0), term(5), initialState(), out);
    core.reported(at(0), report(), out);
    core.tick(at(0), out);
    expect(due(0)).toBe(1);
    expect(due(1)).toBe(0);
    expect(due(2)).toBe(0);
    core.proposalEnded(at(3), 1, done, out);
    core.tick(at(3), out);
    expect(effects('propose')).toMatchObject([{ command: { type: 'launch', items: [{}, {}] } }]);
    expect(due(4)).toBe(0);
    expect(core.nextDeadline()).toBe(at(4 + batchingLimits.batchWaitMs).monoMs);
    core.tick(at(4 + batchingLimits.batchWaitMs), out);
    expect(effects('propose')).toHaveLength(1);
  });

  it.each([
    ['a burst, those with a high priority first', 100, 0, [100, 0]],
    ['jobs with different due times together', 100, 1, [100]],
  ])('launches %s', (_, count, stepMs, sizes) => {
    const launches = Array.from({ length: count }, (_, number) => ({
      name: jobName(`job${number}`),
      scheduleRevision: 1,
      next: null,
      tags: null,
      scheduledAtMs: wallMs(WALL_MS - number * stepMs),
      ...(number === count - 1 ? { priority: 'high' as const } : {}),
    }));
    core.begin(at(0), term(5), initialState(), out);
    core.reported(at(0), report(), out);
    core.due(at(0), launches, [], out);
    const batches = sizes.map((_, before) => {
      core.tick(at(before), out);
      const names = effects('propose').flatMap(({ command }) => (command.type === 'launch' ? command.items : []));
      core.proposalEnded(at(before), before + 1, done, out);
      return names.map(({ name }) => name);
    });
    expect(batches.map(({ length }) => length)).toEqual(sizes);
    expect([batches[0]?.[0], new Set(batches.flat()).size]).toEqual([`job${count - 1}`, count]);
  });

  it('delays manual runs until earlier ones are committed, so that they share a disk flush', () => {
    const run = (atMs: number): number => {
      core.run(at(atMs), { origin: originOf(atMs), name: jobName('job1'), tags: null }, out);
      core.tick(at(atMs), out);
      return effects('propose').length;
    };
    core.begin(at(0), term(5), initialState(), out);
    core.reported(at(0), report(), out);
    core.tick(at(0), out);
    expect([run(0), run(1), run(2)]).toEqual([1, 0, 0]);
    core.proposalEnded(at(3), 1, launched, out);
    core.tick(at(3), out);
    expect(effects('propose')).toMatchObject([{ command: { type: 'run' } }, { command: { type: 'run' } }]);
    expect(run(4)).toBe(0);
    core.tick(at(4 + batchingLimits.batchWaitMs), out);
    expect(effects('propose')).toHaveLength(1);
  });

  describe('a manual run whose only node is listed, but still starting', () => {
    const late = nodeName('late');
    const tags = { role: 'db' };

    beforeEach(() => {
      core.begin(at(0), term(5), initialState(), out);
      core.reported(at(0), report(), out);
      core.tick(at(0), out);
      core.setWorkers([], [N0, late], out);
      core.setListed(at(0), new Map([[late, tags]]));
      core.run(at(0), { origin: originOf(0), name: jobName('job1'), tags }, out);
      core.tick(at(0), out);
      expect(effects('propose')).toEqual([]);
    });

    it('runs there when the node has started', () => {
      core.setWorkers([{ node: late, epoch: epoch(1), tags }], [N0], out);
      core.tick(at(400), out);
      expect(effects('propose')).toMatchObject([{ command: { type: 'run', targets: [{ node: late }] } }]);
    });

    it('gets no node if the start takes too long', () => {
      core.tick(at(placementLimits.startingNodeMs), out);
      expect(effects('propose')).toMatchObject([{ command: { type: 'run', targets: [] } }]);
    });

    it('is refused if the server stops leading', () => {
      core.end(out);
      expect(effects('requestEnded')).toMatchObject([{ refusal: 'not_leader' }]);
    });
  });

  it('records urgent results that arrive within a few milliseconds in one log entry', () => {
    const [one, two] = [start(1n, { cause: 'manual' }), start(2n, { cause: 'manual' })];
    core.begin(at(0), term(5), initialState({ open: [one, two] }), out);
    core.reported(at(0), report({ running: [one.id, two.id] }), out);
    out.length = 0;
    core.finished(at(10), finished(one.id), out);
    core.finished(at(12), finished(two.id), out);
    core.finished(at(13), finished(two.id), out);
    expect(core.nextDeadline()).toBe(at(15).monoMs);
    core.tick(at(15), out);
    const [proposal] = effects('propose');
    expect(proposal?.command).toMatchObject({ type: 'finish', items: [{ stamp: 1n }, { stamp: 2n }] });
    core.proposalEnded(at(16), proposal?.proposal ?? 0, { type: 'refused', reason: 'storage_full' }, out);
    core.tick(at(516), out);
    const [again] = effects('propose');
    expect(again?.command).toMatchObject({ type: 'finish', items: [{ stamp: 1n }, { stamp: 2n }] });
    core.changed(at(520), [endOf(one), endOf(two)], out);
    expect(effects('acknowledgeEnds')).toEqual([{ type: 'acknowledgeEnds', node: N0, ids: [one.id, two.id] }]);
    core.check();
  });

  it('proposes long outputs one at a time while the disk is full', () => {
    const starts = [start(1n), start(2n), start(3n)];
    core.begin(at(0), term(5), initialState({ open: starts }), out);
    core.reported(at(0), report({ running: starts.map(({ id }) => id) }), out);
    for (const { id } of starts) core.finished(at(0), { ...finished(id), output: randomBytes(50_000) }, out);
    const proposedAt = (ms: number, end: Parameters<typeof core.proposalEnded>[2]): number => {
      out.length = 0;
      core.tick(at(ms), out);
      const [proposal] = effects('propose');
      core.proposalEnded(at(ms), proposal?.proposal ?? 0, end, out);
      return proposal?.command.type === 'finish' ? proposal.command.items.length : 0;
    };
    const full = { type: 'refused', reason: 'storage_full' } as const;
    expect([proposedAt(300, full), proposedAt(900, full), proposedAt(1_500, done), proposedAt(2_100, done)]).toEqual([
      3, 1, 1, 2,
    ]);
  });

  it('runs the processors before it proposes the result of an attempt', () => {
    const one = start(1n, { processors: { log: { forward: 'true' } } });
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    core.reported(at(0), report({ running: [one.id] }), out);
    out.length = 0;
    core.finished(at(0), finished(one.id), out);
    expect(effects('process')).toMatchObject([{ start: { id: one.id } }]);
    core.tick(at(500), out);
    expect(effects('propose')).toEqual([]);
    core.processed(at(500), one.id, new Uint8Array([9]));
    core.tick(at(500 + batchingLimits.resultWaitMs), out);
    expect(effects('propose')).toMatchObject([{ command: { items: [{ output: new Uint8Array([9]) }] } }]);
  });

  it('stores only the last part of an output that a processor received in full', () => {
    const written = `exit status 1\n${'x'.repeat(2_000_000)}`;
    const output = Buffer.from(written);
    const one = start(1n, { processors: { files: { forward: 'true' } } });
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    core.reported(at(0), report({ running: [one.id] }), out);
    core.finished(at(0), { ...finished(one.id), success: false, output }, out);
    out.length = 0;
    core.processed(at(100), one.id, output);
    core.tick(at(105), out);
    const [item] = effects('propose').flatMap(({ command }) => (command.type === 'finish' ? command.items : []));
    expect([item && plainLengthOf(item), item?.droppedBytes]).toEqual([
      outputLimits.outputBytes,
      2_000_000 - outputLimits.outputBytes,
    ]);
  });

  it('stores how many bytes of an output were dropped, unless a processor has replaced the output with a note', () => {
    const output = Buffer.alloc(outputLimits.outputBytes, 'x');
    const [noted, edited] = [start(1n, { processors: { fluent: {} } }), start(2n, { processors: { mask: {} } })];
    core.begin(at(0), term(5), initialState({ open: [noted, edited] }), out);
    core.reported(at(0), report({ running: [noted.id, edited.id] }), out);
    for (const { id } of [noted, edited]) core.finished(at(0), { ...finished(id), output, droppedBytes: 7 }, out);
    out.length = 0;
    core.processed(at(100), noted.id, Buffer.from('Output sent to Fluent'));
    core.processed(at(100), edited.id, Buffer.alloc(outputLimits.outputBytes - 100, '*'));
    core.tick(at(100 + batchingLimits.resultWaitMs), out);
    const items = effects('propose').flatMap(({ command }) => (command.type === 'finish' ? command.items : []));
    expect(items.map(({ droppedBytes }) => droppedBytes)).toEqual([0, 7]);
  });

  it('stores the number of dropped lines only if no processor has changed the output', () => {
    const droppedLines = 7;
    const processors = { log: {} };
    const [kept, changed] = [start(1n, { processors }), start(2n, { processors })];
    core.begin(at(0), term(5), initialState({ open: [kept, changed] }), out);
    core.reported(at(0), report({ running: [kept.id, changed.id] }), out);
    for (const { id } of [kept, changed]) core.finished(at(0), { ...finished(id), droppedLines }, out);
    core.processed(at(0), kept.id, Uint8Array.of(1));
    core.processed(at(0), changed.id, Uint8Array.of(2));
    out.length = 0;
    core.tick(at(batchingLimits.resultWaitMs), out);
    const items = effects('propose').flatMap(({ command }) => (command.type === 'finish' ? command.items : []));
    expect(items.map((item) => [item.stamp, item.droppedLines])).toEqual([
      [1n, droppedLines],
      [2n, undefined],
    ]);
  });

  it('sends nothing to a node that has left, and sets no timer for it', () => {
    core.begin(at(0), term(5), initialState({ open: [start(1n)] }), out);
    core.reported(at(0), report(), out);
    core.tick(at(0), out);
    expect(effects('start')).toHaveLength(1);
    core.setWorkers([], [], out);
    core.tick(at(1_000), out);
    expect(out).toEqual([]);
    // The only timer left is the one that checks the node's lease.
    expect(core.nextDeadline()).toBe(at(1_000 + nodeLimits.leaseRenewMs).monoMs);
    core.setWorkers([{ node: N0, epoch: epoch(3), tags: {} }], [], out);
    core.reported(at(2_000), report(), out);
    expect(effects('start')).toHaveLength(1);
  });

  it('sends the result of an attempt to the processors again if they restarted', () => {
    const one = start(1n, { processors: { log: {} } });
    core.begin(at(0), term(5), initialState({ open: [one] }), out);
    core.reported(at(0), report({ running: [one.id] }), out);
    core.finished(at(0), finished(one.id), out);
    expect(effects('process')).toHaveLength(1);
    core.processorStarted(out);
    expect(effects('process')).toMatchObject([{ start: { id: one.id }, finished: { id: one.id } }]);
    core.processed(at(1), one.id, new Uint8Array());
    core.processorStarted(out);
    expect(effects('process')).toEqual([]);
  });

  it('replies to a run request even if it reads the state again in the meantime, and rejects waiting requests when it stops leading', () => {
    core.begin(at(0), term(5), initialState(), out);
    core.reported(at(0), report(), out);
    core.tick(at(0), out);
    core.run(at(0), { origin: originOf(1), name: jobName('job1'), tags: null }, out);
    core.tick(at(0), out);
    const [proposal] = effects('propose');
    core.begin(at(1), term(5), initialState(), out);
    core.run(at(1), { origin: originOf(2), name: jobName('job1'), tags: null }, out);
    core.proposalEnded(at(2), proposal?.proposal ?? 0, launched, out);
    expect(effects('requestEnded')).toMatchObject([{ origin: originOf(1), refusal: null }]);
    core.end(out);
    expect(effects('requestEnded')).toMatchObject([{ origin: originOf(2), refusal: 'not_leader' }]);
    core.check();
  });

  it('splits the launches for a large fleet into commands that fit into a log entry', () => {
    const fleet = Array.from({ length: 2_000 }, (_, index) => ({
      node: nodeName(`node-${index}`),
      epoch: epoch(1),
      tags: {},
    }));
    core.setWorkers(fleet, [], out);
    core.begin(at(0), term(5), initialState(), out);
    for (const { node } of fleet) core.reported(at(1), report({ node, epoch: epoch(1) }), out);
    core.tick(at(5_000), out);
    out.length = 0;
    const launches = Array.from({ length: 60 }, (_, index) => ({
      name: jobName(`job${index % 20}`),
      scheduleRevision: 1,
      scheduledAtMs: wallMs(WALL_MS + index),
      next: null,
      tags: null,
    }));
    core.due(at(5_000), launches, [], out);
    core.tick(at(5_000), out);
    const batches = effects('propose').map(({ command }) => (command.type === 'launch' ? command.items : []));
    expect(batches.length).toBeGreaterThan(1);
    expect(batches.flat()).toHaveLength(60);
    const owners = batches.flatMap((items) => [...new Set(items.map((item) => item.name))]);
    expect(owners).toHaveLength(20);
    for (const items of batches) {
      const origin = { node: N0, actor: 'dispatcher', epoch: 1, sequence: 1 };
      const entry = encodeEntry(origin, { type: 'launch', nowNs: at(0).wallNs, items });
      expect(entry.length).toBeLessThan(logLimits.bytesPerAppend);
    }
  });

  it('repeats a limited number of start requests per second, oldest first', () => {
    core.begin(at(0), term(1), initialState(), out);
    core.reported(at(0), report(), out);
    const starts = Array.from({ length: openAttemptsLimits.maxStartResendsPerTurn + 3 }, (_, index) =>
      start(BigInt(index + 1)),
    );
    core.changed(
      at(0),
      starts.map((each): Change => ({ type: 'attemptOpened', start: each })),
      out,
    );
    expect(effects('start')).toHaveLength(starts.length);
    core.tick(at(1_000), out);
    const again = effects('start').map((effect) => effect.start.id);
    expect(again).toEqual(starts.slice(0, openAttemptsLimits.maxStartResendsPerTurn).map(({ id }) => id));
    core.tick(at(1_999), out);
    expect(effects('start')).toEqual([]);
    core.tick(at(2_000), out);
    expect(
      effects('start')
        .map((effect) => effect.start.id)
        .slice(0, 3),
    ).toEqual(starts.slice(-3).map(({ id }) => id));
  });
});

import { describe, expect, it } from 'vitest';
import { limits as journalWriterLimits } from '../../../../actors/executor/core/journal-writer.ts';
import { executorLimits } from '../../../../actors/executor/core/limits.ts';
import { limits as startQueueLimits } from '../../../../actors/executor/core/start-queue.ts';
import { limits as trackedAttemptsLimits } from '../../../../actors/executor/core/tracked-attempts.ts';
import type {
  JournalContents,
  JournalEntry,
  JournalWrite,
  WorkerEffect,
  WorkerInput,
  WorkerOptions,
} from '../../../../actors/executor/core/types.ts';
import { Worker } from '../../../../actors/executor/core/worker.ts';
import { decodeFrames, encodeFrame } from '../../../../actors/executor/journal-format.ts';
import {
  type AttemptId,
  attemptIdOf,
  epoch,
  jobName,
  monoMs,
  nodeName,
  stamp,
  term,
  wallMs,
  wallNs,
} from '../../../../src/common/units.ts';
import type { AttemptStart } from '../../../../src/state/machine/changes.ts';
import { nodeLimits } from '../../../../src/state/nodes/limits.ts';
import { outputLimits } from '../../../../src/state/outputs/limits.ts';
import { unpackMarks } from '../../../../src/state/outputs/outputs.ts';
import type { WorkerEvent } from '../../../../src/state/runs/attempts/node-messages.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';

const node = nodeName('n0');
const thisLife = epoch(7);
const idOf = (number: number): AttemptId => attemptIdOf(stamp(1_000_000_000_000_000_000n + BigInt(number)), node);
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytes = (content: string): Uint8Array => new TextEncoder().encode(content);

const startOf = (number: number, changes: Partial<AttemptStart> = {}): AttemptStart =>
  attemptStart(1_000_000_000_000_000_000n + BigInt(number), {
    epoch: thisLife,
    runStamp: stamp(1n),
    executorConfig: { command: 'true' },
    ...changes,
  });

const entryOf = (number: number, changes: Partial<JournalEntry> = {}): JournalEntry => ({
  id: idOf(number),
  job: jobName('job1'),
  executor: 'shell',
  startedAtNs: wallNs(5n),
  process: null,
  end: null,
  ...changes,
});

/** A worker with a fake clock. The test executes its effects step by step. */
class Bench {
  readonly worker: Worker;
  readonly renewals: WorkerEffect[] = [];
  nowMs = 100;

  constructor(contents: Partial<JournalContents> = {}, options: Partial<WorkerOptions> = {}) {
    this.worker = new Worker(
      {
        node,
        epoch: thisLife,
        sameBoot: true,
        journalSince: epoch(1),
        executors: new Set(['shell', 'http']),
        outsideExecutors: new Set(),
        processExecutors: new Set(['shell']),
        outputLimitBytes: 16,
        maxExecutions: 0,
        stopGraceMs: 3_000,
        drainMs: 10_000,
        ...options,
      },
      { epoch: epoch(6), bootId: 'boot', since: epoch(1), term: term(0), clusterId: null, entries: [], ...contents },
    );
  }

  /** Returns all effects except lease renewals, which are sent periodically. Those are added to `renewals`. */
  step(input: WorkerInput): WorkerEffect[] {
    const out: WorkerEffect[] = [];
    this.worker.step(input, { monoMs: monoMs(this.nowMs), wallNs: wallNs(BigInt(this.nowMs) * 1_000_000n) }, out);
    this.worker.check();
    const isRenewal = (effect: WorkerEffect): boolean => effect.type === 'send' && effect.event.type === 'leaseRenewal';
    this.renewals.push(...out.filter(isRenewal));
    return out.filter((effect) => !isRenewal(effect));
  }

  tick(): WorkerEffect[] {
    return this.step({ type: 'tick' });
  }

  /** Attaches the worker to a leader, and starts these attempts. */
  running(...numbers: number[]): this {
    this.step({ type: 'attach', term: term(3) });
    for (const number of numbers) this.step({ type: 'start', term: term(3), start: startOf(number) });
    this.tick();
    this.step({ type: 'journalled' });
    return this;
  }

  end(number: number, output = 'out', changes: { readonly error?: string; readonly droppedBytes?: number } = {}) {
    const error = changes.error ?? '';
    const result = { success: error === '', error, output: bytes(output), droppedBytes: changes.droppedBytes ?? 0 };
    return this.step({ type: 'ended', id: idOf(number), result });
  }

  /** Runs all journal writes, including those that nothing waits for. */
  settle(): JournalWrite[] {
    const written: JournalWrite[] = [];
    this.nowMs += journalWriterLimits.journalBatchDelayMs;
    for (;;) {
      const commit = this.tick().find((effect) => effect.type === 'journal');
      if (commit === undefined) return written;
      written.push(...commit.writes);
      this.step({ type: 'journalled' });
    }
  }
}

const eventsOf = (effects: readonly WorkerEffect[]): WorkerEvent[] =>
  effects.flatMap((effect) => (effect.type === 'send' ? [effect.event] : []));
const typesOf = (effects: readonly WorkerEffect[]): string[] =>
  effects.map((effect) => (effect.type === 'send' ? effect.event.type : effect.type));

describe('a start request to a node', () => {
  it('a start request is not acknowledged while the node is already starting the maximum number of processes', () => {
    const bench = new Bench();
    bench.step({ type: 'attach', term: term(3) });
    const numbers = Array.from({ length: startQueueLimits.maxConcurrentStarts + 2 }, (_, index) => index + 1);
    for (const number of numbers) bench.step({ type: 'start', term: term(3), start: startOf(number) });
    bench.settle();
    const began = (): number => bench.worker.runningCount;
    expect(began()).toBe(numbers.length);
    expect(
      eventsOf(bench.step({ type: 'start', term: term(3), start: startOf(startQueueLimits.maxConcurrentStarts + 1) })),
    ).toEqual([]);
    // The next batch begins when enough attempts have a process or have ended.
    const journalled = (): readonly AttemptId[] => {
      const commit = bench.tick().find((effect) => effect.type === 'journal');
      return commit?.writes.flatMap((write) => (write.type === 'entry' ? [write.entry.id] : [])) ?? [];
    };
    const process = { pid: 7, startTicks: 1, bootId: 'boot' };
    for (let number = 1; number < nodeLimits.startBatchSize; number += 1) {
      bench.step({ type: 'processStarted', id: idOf(number), process });
      expect(journalled()).toEqual([]);
    }
    bench.end(nodeLimits.startBatchSize);
    const nextIds = [idOf(startQueueLimits.maxConcurrentStarts + 1), idOf(startQueueLimits.maxConcurrentStarts + 2)];
    expect(journalled()).toEqual(expect.arrayContaining(nextIds));
    expect(typesOf(bench.step({ type: 'journalled' }))).toEqual(expect.arrayContaining(['startAcknowledged', 'begin']));
  });

  it('the limit for starting processes does not delay executors that need no process', () => {
    const bench = new Bench();
    bench.step({ type: 'attach', term: term(3) });
    const numbers = Array.from({ length: 2 * startQueueLimits.maxConcurrentStarts }, (_, index) => index + 1);
    for (const number of numbers) {
      bench.step({ type: 'start', term: term(3), start: { ...startOf(number), executor: 'http' } });
    }
    const entries = bench.settle().filter((write) => write.type === 'entry');
    expect(entries).toHaveLength(numbers.length);
  });

  it('a job only starts after its journal record was written', () => {
    const bench = new Bench();
    bench.step({ type: 'attach', term: term(3) });
    expect(bench.step({ type: 'start', term: term(3), start: startOf(1) })).toEqual([]);
    const [commit, ...others] = bench.tick();
    expect(others).toEqual([]);
    expect(commit).toMatchObject({ type: 'journal' });
    expect(commit?.type === 'journal' && commit.writes).toEqual([
      { type: 'term', term: 3, clusterId: null, seen: { lastStamp: 0n, lastEnded: null } },
      { type: 'entry', entry: entryOf(1, { startedAtNs: wallNs(100_000_000n) }) },
    ]);
    expect(bench.step({ type: 'journalled' })).toEqual([
      {
        type: 'send',
        term: 3,
        event: { type: 'startAcknowledged', id: idOf(1), startedAtNs: 100_000_000n },
      },
      { type: 'begin', start: startOf(1) },
    ]);
  });

  it('a start request that arrives before the due time is neither recorded nor executed until then', () => {
    const bench = new Bench();
    bench.step({ type: 'attach', term: term(3) });
    bench.tick();
    bench.step({ type: 'journalled' });
    const early = startOf(1, { scheduledAtMs: wallMs(bench.nowMs + 200) });
    for (let time = 0; time < 2; time += 1) {
      expect(bench.step({ type: 'start', term: term(3), start: early })).toEqual([]);
      expect(bench.tick()).toEqual([]);
    }
    expect([bench.worker.nextDeadline(), bench.worker.runningCount]).toEqual([bench.nowMs + 200, 1]);
    bench.nowMs += 199;
    expect(bench.tick()).toEqual([]);
    bench.nowMs += 1;
    expect(bench.tick()).toMatchObject([{ type: 'journal', writes: [{ type: 'entry', entry: { id: idOf(1) } }] }]);
    expect(bench.step({ type: 'journalled' })).toMatchObject([
      { event: { type: 'startAcknowledged', startedAtNs: BigInt(bench.nowMs) * 1_000_000n } },
      { type: 'begin' },
    ]);
  });

  it.each([
    ['stopped', { type: 'stopExecution', id: idOf(1), graceMs: 500, reason: 'request' }],
    ['recorded as lost', { type: 'giveUp', ids: [idOf(1)] }],
  ] as const)('a job does not run if its attempt is %s before its due time', (_what, input) => {
    const bench = new Bench().running();
    const early = startOf(1, { scheduledAtMs: wallMs(bench.nowMs + 200) });
    bench.step({ type: 'start', term: term(3), start: early });
    bench.step(input);
    expect(typesOf(bench.tick())).toEqual(['journal']);
    expect(typesOf(bench.step({ type: 'journalled' }))).toEqual(['startAcknowledged', 'executionFinished']);
  });

  it('start requests that arrive at the same time share a journal write', () => {
    const bench = new Bench();
    bench.step({ type: 'attach', term: term(3) });
    bench.step({ type: 'start', term: term(3), start: startOf(1) });
    bench.step({ type: 'start', term: term(3), start: startOf(2) });
    expect(typesOf(bench.tick())).toEqual(['journal']);
    bench.step({ type: 'start', term: term(3), start: startOf(3) });
    bench.step({ type: 'start', term: term(3), start: startOf(4) });
    expect(bench.tick()).toEqual([]);
    expect(typesOf(bench.step({ type: 'journalled' })).filter((type) => type === 'begin')).toHaveLength(2);
    expect(typesOf(bench.tick())).toEqual(['journal']);
    expect(typesOf(bench.step({ type: 'journalled' })).filter((type) => type === 'begin')).toHaveLength(2);
  });

  it.each([
    { why: 'a lower term', sentIn: term(2), changes: {}, reason: 'stale_term' },
    { why: 'an earlier epoch', sentIn: term(3), changes: { epoch: epoch(6) }, reason: 'other_epoch' },
    { why: 'a later epoch', sentIn: term(3), changes: { epoch: epoch(8) }, reason: 'other_epoch' },
  ] as const)('a start request is refused for $why', ({ sentIn, changes, reason }) => {
    const bench = new Bench().running();
    expect(bench.step({ type: 'start', term: sentIn, start: startOf(1, changes) })).toEqual([
      { type: 'send', term: sentIn, event: { type: 'startRefused', id: idOf(1), node, reason } },
    ]);
    expect(bench.settle()).toEqual([]);
  });

  it('a start request is refused if its term is older than the one in the journal', () => {
    const bench = new Bench({ term: term(9) });
    expect(eventsOf(bench.step({ type: 'start', term: term(8), start: startOf(1) }))).toMatchObject([
      { type: 'startRefused', reason: 'stale_term' },
    ]);
    expect(bench.step({ type: 'attach', term: term(8) })).toEqual([]);
  });

  it('a start request is accepted while a stopping node waits for running jobs', () => {
    const bench = new Bench().running(1);
    bench.step({ type: 'stop' });
    bench.step({ type: 'start', term: term(3), start: startOf(2) });
    expect(bench.settle()).toMatchObject([{ type: 'entry', entry: { id: idOf(2) } }]);
    expect(bench.worker.runningCount).toBe(2);
  });

  it.each([
    { when: 'runs', bench: () => new Bench().running(), passedMs: 0 },
    { when: 'may still be running', bench: () => new Bench().running(1), passedMs: 10_000 },
  ])('a start request is refused by a stopping node if nothing $when', ({ bench: make, passedMs }) => {
    const bench = make();
    bench.settle();
    bench.step({ type: 'stop' });
    bench.nowMs += passedMs;
    bench.tick();
    expect(eventsOf(bench.step({ type: 'start', term: term(3), start: startOf(2) }))).toMatchObject([
      { type: 'startRefused', reason: 'stopping' },
    ]);
  });

  it.each([
    { state: 'running', bench: () => new Bench().running(1) },
    {
      state: 'finished',
      bench: () => {
        const bench = new Bench().running(1);
        bench.end(1);
        return bench;
      },
    },
    { state: 'interrupted', bench: () => new Bench({ entries: [entryOf(1)] }).running() },
  ])('a start request for a $state attempt is only acknowledged, whatever its term and epoch', ({ bench }) => {
    const started = bench();
    for (const [sentIn, ofEpoch] of [
      [term(3), thisLife],
      [term(2), thisLife],
      [term(3), epoch(6)],
    ] as const) {
      const effects = started.step({ type: 'start', term: sentIn, start: startOf(1, { epoch: ofEpoch }) });
      expect(effects).toMatchObject([
        { type: 'send', term: sentIn, event: { type: 'startAcknowledged', id: idOf(1) } },
      ]);
    }
    expect(started.settle().filter(({ type }) => type === 'entry').length).toBeLessThanOrEqual(1);
  });

  it('a start request that arrives twice before its journal record was written starts the job only once', () => {
    const bench = new Bench();
    bench.step({ type: 'attach', term: term(3) });
    bench.step({ type: 'start', term: term(3), start: startOf(1) });
    bench.tick();
    expect(bench.step({ type: 'start', term: term(3), start: startOf(1) })).toEqual([]);
    expect(typesOf(bench.step({ type: 'journalled' }))).toEqual(['startAcknowledged', 'begin']);
    expect(bench.tick()).toEqual([]);
  });

  it("fails with Dkron's error message if the job has no executor, or one that the node lacks", () => {
    const bench = new Bench().running();
    const nothing = bench.step({ type: 'start', term: term(3), start: startOf(1, { executor: '' }) });
    const unknown = bench.step({ type: 'start', term: term(3), start: startOf(2, { executor: 'nope' }) });
    expect(typesOf([...nothing, ...unknown])).toEqual([
      'startAcknowledged',
      'executionFinished',
      'startAcknowledged',
      'executionFinished',
    ]);
    const outputs = eventsOf([...nothing, ...unknown]).flatMap((event) =>
      event.type === 'executionFinished' ? [[event.success, text(event.output)]] : [],
    );
    expect(outputs).toEqual([
      [
        false,
        'grpc: Error on execution streaming, agent connection was abruptly terminated: rpc error: code = Unknown desc = grpc_agent: No executor defined, nothing to do',
      ],
      [false, 'grpc_agent: Specified executor is not present'],
    ]);
  });

  it.each([
    ['space', 'is full'],
    ['files', 'too many open files'],
  ] as const)('an attempt fails without having begun if the journal lacks %s', (lacks, told) => {
    const bench = new Bench();
    bench.step({ type: 'attach', term: term(3) });
    bench.step({ type: 'start', term: term(3), start: startOf(1) });
    bench.tick();
    const effects = bench.step({ type: 'journalFull', lacks });
    expect(typesOf(effects)).toEqual(['startAcknowledged', 'executionFinished']);
    const [, end] = eventsOf(effects);
    expect(end).toMatchObject({ success: false });
    expect(end?.type === 'executionFinished' && text(end.output)).toContain(told);
    expect(bench.tick()).toEqual([]);
    bench.nowMs += executorLimits.journalRetryMs;
    expect(bench.settle()).toMatchObject([{ type: 'term' }, { type: 'entry', entry: { end: { success: false } } }]);
  });

  it('a start request is not acknowledged while the node runs its maximum number of attempts', () => {
    const entries = Array.from({ length: nodeLimits.attemptsPerWorker }, (_, number) => entryOf(number));
    const bench = new Bench({ entries }).running();
    const start = startOf(nodeLimits.attemptsPerWorker);
    expect(bench.step({ type: 'start', term: term(3), start })).toEqual([]);
    bench.step({ type: 'committed', ids: [idOf(0)] });
    bench.step({ type: 'start', term: term(3), start });
    bench.tick();
    expect(typesOf(bench.step({ type: 'journalled' }))).toEqual(['startAcknowledged', 'begin']);
  });
});

describe('the result of an attempt', () => {
  it('the output of a failed attempt begins with the error message', () => {
    const bench = new Bench().running(1, 2);
    expect(eventsOf(bench.end(1, 'hi\n'))).toMatchObject([{ type: 'executionFinished', success: true }]);
    const [failed] = eventsOf(bench.end(2, 'boo\n', { error: 'exit 1' }));
    expect(failed).toMatchObject({ type: 'executionFinished', id: idOf(2), success: false, droppedBytes: 0 });
    expect(failed?.type === 'executionFinished' && text(failed.output)).toBe('exit 1\nboo\n');
  });

  it('only the last bytes are stored if the error message and the output together are too long', () => {
    const bench = new Bench().running(1);
    const [event] = eventsOf(bench.end(1, '0123456789abc', { error: 'exit 1', droppedBytes: 100 }));
    expect(event?.type === 'executionFinished' && text(event.output)).toBe(' 1\n0123456789abc');
    expect(event).toMatchObject({ droppedBytes: 100 });
    const [longer] = eventsOf(new Bench().running(1).end(1, '0123456789abcdefXYZ', { error: 'exit 1' }));
    expect(longer).toMatchObject({ droppedBytes: 3 });
  });

  it('a result is sent repeatedly until it is committed, and then forgotten', () => {
    const bench = new Bench().running(1);
    const endedMs = bench.nowMs;
    expect(typesOf(bench.end(1))).toEqual(['executionFinished']);
    bench.settle();
    bench.nowMs = endedMs + trackedAttemptsLimits.finishResendMs - 1;
    expect(bench.tick()).toEqual([]);
    bench.nowMs += 1;
    for (let round = 0; round < 3; round += 1) {
      if (round > 0) bench.nowMs += trackedAttemptsLimits.finishResendMs;
      expect(bench.worker.nextDeadline()).toBeLessThanOrEqual(bench.nowMs);
      expect(typesOf(bench.tick())).toEqual(['executionFinished']);
    }
    bench.step({ type: 'committed', ids: [idOf(1)] });
    expect(bench.settle()).toEqual([
      { type: 'forget', id: idOf(1) },
      { type: 'term', term: 3, clusterId: null, seen: { lastStamp: startOf(1).stamp, lastEnded: idOf(1) } },
    ]);
    bench.nowMs += trackedAttemptsLimits.finishResendMs * 2;
    expect(bench.tick()).toEqual([]);
  });

  it('no result is sent before a dispatcher subscribes', () => {
    const bench = new Bench().running(1);
    bench.step({ type: 'start', term: term(4), start: startOf(2) });
    expect(bench.end(1)).toEqual([]);
    const effects = bench.step({ type: 'attach', term: term(4) });
    expect(effects).toMatchObject([
      { type: 'send', term: 4, event: { type: 'workerReport', running: [idOf(2)], finished: [idOf(1)] } },
      { type: 'send', term: 4, event: { type: 'executionFinished', id: idOf(1) } },
    ]);
  });

  it('a result is sent even if the leader has already recorded the attempt as lost', () => {
    const bench = new Bench().running(1);
    bench.step({ type: 'committed', ids: [idOf(1), idOf(99)] });
    expect(typesOf(bench.end(1))).toEqual(['executionFinished']);
  });

  it('results are sent in batches while many jobs are starting, but immediately to a new leader or while the node stops', () => {
    const numbers = Array.from({ length: startQueueLimits.nodeEndBatchingThreshold + 3 }, (_, index) => index + 1);
    const ends = (effects: readonly WorkerEffect[]): readonly AttemptId[] =>
      eventsOf(effects).flatMap((event) => (event.type === 'executionFinished' ? [event.id] : []));
    const busy = (): Bench => {
      const bench = new Bench().running(...numbers);
      expect(ends([...bench.end(1), ...bench.end(2), ...bench.tick()])).toEqual([]);
      return bench;
    };
    const gathered = busy();
    gathered.nowMs += trackedAttemptsLimits.nodeEndBatchDelayMs;
    expect(gathered.worker.nextDeadline()).toBeLessThanOrEqual(gathered.nowMs);
    expect(ends(gathered.tick())).toEqual([idOf(1), idOf(2)]);
    expect(ends(gathered.end(3))).toEqual([]);
    expect(ends(gathered.end(4))).toEqual([idOf(4)]);

    const ledAnew = busy();
    expect(ends(ledAnew.step({ type: 'attach', term: term(4) }))).toEqual([idOf(1), idOf(2)]);
    ledAnew.nowMs += trackedAttemptsLimits.nodeEndBatchDelayMs;
    expect(ends(ledAnew.tick())).toEqual([]);

    const stopping = busy();
    expect(ends([...stopping.step({ type: 'stop' }), ...stopping.tick()])).toEqual([idOf(1), idOf(2)]);
  });

  it('a restarted node sends the results in its journal in batches if there are many', () => {
    const end = { finishedAtNs: wallNs(9n), success: true, output: bytes('x'), droppedBytes: 0 };
    const count = trackedAttemptsLimits.finishesPerTurn * 2 + 5;
    const bench = new Bench({ entries: Array.from({ length: count }, (_, number) => entryOf(number, { end })) });
    const sent: number[] = [bench.step({ type: 'attach', term: term(3) }).length - 1];
    while (sent.reduce((sum, part) => sum + part) < count) {
      bench.nowMs = bench.worker.nextDeadline() ?? 0;
      sent.push(eventsOf(bench.tick()).length);
    }
    expect(sent).toEqual([trackedAttemptsLimits.finishesPerTurn, trackedAttemptsLimits.finishesPerTurn, 5]);
  });
});

describe('a restarted node', () => {
  const end = { finishedAtNs: wallNs(9n), success: false, output: bytes('exit 1\n'), droppedBytes: 3 };
  const entries = [entryOf(1), entryOf(2, { end }), entryOf(3)];

  it('a restarted node reports interrupted and finished attempts, and then sends their results', () => {
    const bench = new Bench({ entries, term: term(2) });
    expect(bench.step({ type: 'attach', term: term(3) })).toEqual([
      {
        type: 'send',
        term: 3,
        event: {
          type: 'workerReport',
          node,
          epoch: thisLife,
          sameBoot: true,
          journalSince: epoch(1),
          running: [],
          finished: [idOf(2)],
          interrupted: [
            { id: idOf(1), startedAtNs: 5n },
            { id: idOf(3), startedAtNs: 5n },
          ],
          seen: { lastStamp: startOf(3).stamp, lastEnded: null },
        },
      },
      {
        type: 'send',
        term: 3,
        event: { type: 'executionFinished', id: idOf(2), job: jobName('job1'), startedAtNs: 5n, ...end },
      },
    ]);
  });

  it('a restarted node reports interrupted and finished attempts to every new leader until their results are committed', () => {
    const bench = new Bench({ entries });
    bench.step({ type: 'attach', term: term(3) });
    expect(eventsOf(bench.step({ type: 'attach', term: term(4) }))[0]).toMatchObject({ interrupted: [{}, {}] });
    bench.step({ type: 'committed', ids: [idOf(1), idOf(2), idOf(3)] });
    expect(eventsOf(bench.step({ type: 'attach', term: term(5) }))).toMatchObject([
      { type: 'workerReport', running: [], finished: [], interrupted: [] },
    ]);
    expect(bench.settle()).toEqual([
      { type: 'term', term: 5, clusterId: null, seen: { lastStamp: startOf(3).stamp, lastEnded: idOf(3) } },
      { type: 'forget', id: idOf(1) },
      { type: 'forget', id: idOf(2) },
      { type: 'forget', id: idOf(3) },
    ]);
  });

  it('a restarted node reports the latest launch that it knows from its journal, a start request or a lease', () => {
    const seen = { lastStamp: startOf(2).stamp, lastEnded: idOf(2) };
    const seenBy = (bench: Bench): unknown =>
      eventsOf(bench.step({ type: 'attach', term: term(9) })).find(({ type }) => type === 'workerReport');
    expect(seenBy(new Bench({ seen }))).toMatchObject({ seen });
    expect(seenBy(new Bench({ seen, entries: [entryOf(4)] }))).toMatchObject({
      seen: { lastStamp: startOf(4).stamp, lastEnded: idOf(2) },
    });
    const bench = new Bench({ seen }).running(3);
    expect(seenBy(bench)).toMatchObject({ seen: { lastStamp: startOf(3).stamp } });
    const granted = { type: 'leaseGranted', epoch: thisLife, sentAtMs: monoMs(bench.nowMs) } as const;
    bench.step({ ...granted, lastStamp: startOf(8).stamp });
    bench.step({ ...granted, lastStamp: startOf(5).stamp });
    expect(seenBy(bench)).toMatchObject({ seen: { lastStamp: startOf(8).stamp } });
  });

  it('a restarted node reports whether the machine was rebooted', () => {
    const bench = new Bench({}, { sameBoot: false });
    expect(eventsOf(bench.step({ type: 'attach', term: term(1) }))).toMatchObject([{ sameBoot: false }]);
  });

  it("requires a higher epoch (number of the node's start) than before", () => {
    expect(() => new Bench({ epoch: thisLife })).toThrow('epoch must increase');
  });
});

describe('a deposed dispatcher', () => {
  it('a deposed dispatcher receives no more attempt events once the node has seen a higher term', () => {
    const bench = new Bench().running(1, 2);
    bench.step({ type: 'attach', term: term(4) });
    expect(bench.end(1)).toMatchObject([{ type: 'send', term: 4 }]);
    bench.step({ type: 'start', term: term(5), start: startOf(3) });
    expect(bench.end(2)).toEqual([]);
  });
});

describe('live output', () => {
  it('live output is sent at intervals, and not after the attempt has ended', () => {
    const bench = new Bench().running(1);
    bench.step({ type: 'output', id: idOf(1), chunk: bytes('a') });
    bench.step({ type: 'output', id: idOf(1), chunk: bytes('b') });
    expect(bench.tick()).toEqual([]);
    bench.nowMs += outputLimits.liveOutputMs;
    const [chunk] = eventsOf(bench.tick());
    expect(chunk?.type === 'outputChunk' && text(chunk.chunk)).toBe('ab');
    bench.step({ type: 'output', id: idOf(1), chunk: bytes('c') });
    bench.end(1);
    bench.settle();
    bench.nowMs += outputLimits.liveOutputMs;
    expect(bench.tick()).toEqual([]);
  });

  const partsOf = (effects: readonly WorkerEffect[]) =>
    eventsOf(effects).flatMap((event) =>
      event.type === 'outputChunk' ? [[event.part, event.offset, text(event.chunk), text(event.closing)] as const] : [],
    );

  it('live output starts with the existing output for a new subscriber, and continues until the attempt ends', () => {
    const bench = new Bench().running(1, 2);
    bench.step({ type: 'output', id: idOf(1), chunk: bytes('abcd') });
    const written = { output: bytes('cd'), droppedBytes: 2 };
    expect(partsOf(bench.step({ type: 'watchOutput', id: idOf(1), written }))).toEqual([['soFar', 2, 'cd', '']]);
    expect(bench.step({ type: 'watchOutput', id: idOf(7), written: null })).toEqual([]);
    bench.nowMs += outputLimits.liveOutputMs;
    expect(partsOf(bench.tick())).toEqual([['live', 0, 'abcd', '']]);
    bench.step({ type: 'output', id: idOf(1), chunk: bytes('ef') });
    const result = { success: false, error: 'no', output: bytes('bcdefg'), droppedBytes: 1 };
    expect(partsOf(bench.step({ type: 'ended', id: idOf(1), result }))).toEqual([['last', 4, 'efg', '\nno\n']]);
    expect(partsOf(bench.end(2))).toEqual([]);
  });

  it('the output has timestamps, which are stored if the run took at least a second', () => {
    const bench = new Bench().running(1, 2, 3);
    const endedWith = (number: number, output: string, error = '') => {
      const events = eventsOf(bench.end(number, output, { error }));
      const finished = events.find((event) => event.type === 'executionFinished');
      return finished?.outputTimes === undefined ? null : unpackMarks(finished.outputTimes);
    };
    bench.step({ type: 'output', id: idOf(1), chunk: bytes('a\n') });
    bench.step({ type: 'output', id: idOf(2), chunk: bytes('a\n') });
    expect(endedWith(2, 'a\n')).toBeNull();
    bench.nowMs = 5_000;
    bench.step({ type: 'output', id: idOf(1), chunk: bytes('b\n') });
    const [first, second] = [
      { offset: 0, atMs: 100 },
      { offset: 2, atMs: 5_000 },
    ];
    const [soFar] = eventsOf(bench.step({ type: 'watchOutput', id: idOf(1), written: null }));
    expect(soFar?.type === 'outputChunk' && unpackMarks(soFar.times ?? bytes(''))).toEqual([first, second]);
    bench.nowMs = 9_000;
    expect(endedWith(1, 'a\nb\n', 'no')).toEqual([first, second, { offset: 4, atMs: 9_000 }]);
    // This attempt had no output until it ended.
    expect(endedWith(3, 'answer')).toEqual([{ offset: 0, atMs: 9_000 }]);
  });

  it('live output of all attempts is sent while a client listens, but no longer after another dispatcher subscribes', () => {
    const bench = new Bench().running(1, 2, 3);
    const ended = (id: number) =>
      partsOf(
        bench.step({
          type: 'ended',
          id: idOf(id),
          result: { success: true, error: '', output: bytes('x'), droppedBytes: 0 },
        }),
      );
    bench.step({ type: 'watchAllOutput', isWanted: true });
    expect(ended(1)).toEqual([['last', 0, 'x', '']]);
    bench.step({ type: 'watchAllOutput', isWanted: false });
    expect(ended(2)).toEqual([]);
    bench.step({ type: 'watchAllOutput', isWanted: true });
    bench.step({ type: 'watchOutput', id: idOf(3), written: null });
    bench.step({ type: 'attach', term: term(3) });
    expect(ended(3)).toEqual([]);
  });

  it('live output is reduced to its last bytes if the job writes faster than it can be sent', () => {
    const bench = new Bench().running(1);
    bench.step({ type: 'watchAllOutput', isWanted: true });
    const chunk = (byte: number) => new Uint8Array(outputLimits.liveOutputBytes / 2).fill(byte);
    for (const byte of [1, 2, 3, 4, 5]) bench.step({ type: 'output', id: idOf(1), chunk: chunk(byte) });
    bench.nowMs += outputLimits.liveOutputMs;
    const [sent] = eventsOf(bench.tick());
    expect(sent?.type === 'outputChunk' && Buffer.concat([chunk(4), chunk(5)]).equals(sent.chunk)).toBe(true);
  });
});

describe('a request to stop an attempt', () => {
  it('a stop request stops a running attempt, and is ignored if the attempt is not running', () => {
    const bench = new Bench({ entries: [entryOf(9)] }).running(1);
    expect(bench.step({ type: 'stopExecution', id: idOf(1), graceMs: 500, reason: 'request' })).toEqual([
      { type: 'halt', id: idOf(1), graceMs: 500 },
    ]);
    expect(bench.step({ type: 'stopExecution', id: idOf(9), graceMs: 500, reason: 'request' })).toEqual([]);
    expect(bench.step({ type: 'stopExecution', id: idOf(99), graceMs: 500, reason: 'request' })).toEqual([]);
  });

  it('a stop request prevents an attempt from starting if its journal record was not written yet', () => {
    const bench = new Bench().running();
    bench.step({ type: 'start', term: term(3), start: startOf(1) });
    bench.tick();
    bench.step({ type: 'stopExecution', id: idOf(1), graceMs: 500, reason: 'request' });
    const effects = bench.step({ type: 'journalled' });
    expect(typesOf(effects)).toEqual(['startAcknowledged', 'executionFinished']);
    const output = bytes('[carillon: stopped by request, before it was started]\n');
    expect(eventsOf(effects)[1]).toMatchObject({ success: false, output });
  });

  it('a stop request prevents an attempt from starting if it arrives together with the start request', () => {
    const bench = new Bench().running();
    bench.step({ type: 'start', term: term(3), start: startOf(1, { stop: 'replaced' }) });
    bench.tick();
    const effects = bench.step({ type: 'journalled' });
    expect(typesOf(effects)).toEqual(['startAcknowledged', 'executionFinished']);
    const output = bytes('[carillon: stopped: replaced by a newer run, before it was started]\n');
    expect(eventsOf(effects)[1]).toMatchObject({ success: false, output });
  });

  it('a repeated stop request signals the process only once', () => {
    const bench = new Bench().running(1);
    expect(bench.step({ type: 'stopExecution', id: idOf(1), graceMs: 500, reason: 'request' })).toHaveLength(1);
    expect(bench.step({ type: 'stopExecution', id: idOf(1), graceMs: 500, reason: 'replaced' })).toEqual([]);
  });

  it.each([
    ['signal: terminated', 'one\ntwo', 'signal: terminated\none\ntwo\n[carillon: stopped by request]\n'],
    ['', 'done\n', 'done\n[carillon: stopped by request]\n'],
    ['', '', '[carillon: stopped by request]\n'],
  ])('a stopped attempt fails, with the reason at the end (error "%s", output "%s")', (error, output, shown) => {
    const bench = new Bench({}, { outputLimitBytes: 1_000 }).running(1);
    bench.step({ type: 'stopExecution', id: idOf(1), graceMs: 500, reason: 'request' });
    const [event] = eventsOf(bench.end(1, output, { error }));
    expect(event).toMatchObject({ type: 'executionFinished', success: false, output: bytes(shown) });
  });
});

describe('stopping a node', () => {
  it('a node stops immediately if no attempt is running', () => {
    const bench = new Bench().running();
    bench.settle();
    bench.step({ type: 'stop' });
    expect(bench.tick()).toEqual([{ type: 'stopped' }]);
    expect(bench.tick()).toEqual([]);
  });

  it('a stopping node notifies its leader immediately, and a new leader before it reports its attempts', () => {
    const bench = new Bench().running(1);
    bench.renewals.length = 0;
    bench.step({ type: 'stop' });
    bench.step({ type: 'attach', term: term(4) });
    expect(eventsOf(bench.renewals)).toMatchObject([{ isStopping: true }, { isStopping: true }]);
  });

  it('a stopping node waits for attempts that are not yet due by its clock', () => {
    const bench = new Bench().running();
    bench.settle();
    bench.step({ type: 'start', term: term(3), start: startOf(1, { scheduledAtMs: wallMs(bench.nowMs + 200) }) });
    bench.step({ type: 'stop' });
    expect(bench.tick()).toEqual([]);
    bench.nowMs += 200;
    expect(typesOf(bench.tick())).toEqual(['journal']);
    expect(typesOf(bench.step({ type: 'journalled' }))).toEqual(['startAcknowledged', 'begin']);
  });

  it('a stopping node waits for running attempts, for the journal, and for the commit of their results', () => {
    const bench = new Bench().running(1);
    bench.step({ type: 'stop' });
    expect(bench.tick()).toEqual([]);
    expect(typesOf(bench.end(1))).toEqual(['executionFinished']);
    expect(typesOf(bench.tick())).toEqual(['journal']);
    bench.step({ type: 'journalled' });
    expect(bench.tick()).toEqual([]);
    bench.step({ type: 'committed', ids: [idOf(1)] });
    expect(typesOf(bench.tick())).toEqual(['journal']);
    bench.step({ type: 'journalled' });
    expect(bench.tick()).toEqual([{ type: 'stopped' }]);
  });

  it('a stopping node stops attempts that are still running at the deadline', () => {
    const bench = new Bench().running(1, 2);
    bench.step({ type: 'stop' });
    bench.nowMs += 9_999;
    expect(bench.tick()).toEqual([]);
    bench.nowMs += 1;
    expect(bench.worker.nextDeadline()).toBeLessThanOrEqual(bench.nowMs);
    expect(bench.tick()).toEqual([
      { type: 'halt', id: idOf(1), graceMs: 3_000 },
      { type: 'halt', id: idOf(2), graceMs: 3_000 },
    ]);
    bench.end(1, '', { error: 'signal: terminated' });
    bench.end(2, '', { error: 'signal: killed' });
    bench.settle();
    expect(bench.worker.runningCount).toBe(0);
  });
});

it('the worker records the process of an attempt, so that it can be killed after a restart', () => {
  const bench = new Bench().running(1);
  const process = { pid: 42, startTicks: 9, bootId: 'boot' };
  bench.step({ type: 'processStarted', id: idOf(1), process });
  expect(bench.settle()).toMatchObject([{ type: 'entry', entry: { id: idOf(1), process, end: null } }]);
  bench.end(1);
  bench.settle();
  bench.step({ type: 'processStarted', id: idOf(1), process });
  expect(bench.settle()).toEqual([]);
});

describe('an attempt outside of the nodes', () => {
  const outside = { executors: new Set(['kubernetes']), outsideExecutors: new Set(['kubernetes']) };
  const begin = (bench: Bench, changes: Partial<AttemptStart> = {}): WorkerEffect[] => {
    bench.step({ type: 'attach', term: term(3) });
    const start = startOf(1, { executor: 'kubernetes', exclusive: true, ...changes });
    bench.step({ type: 'start', term: term(3), start });
    bench.tick();
    return bench.step({ type: 'journalled' });
  };
  const typesOf = (effects: readonly WorkerEffect[]): readonly string[] => effects.map(({ type }) => type);

  it('continues without a lease, and does not delay the shutdown of the node', () => {
    const bench = new Bench({}, outside);
    expect(typesOf(begin(bench))).toEqual(['send', 'begin']);
    bench.nowMs += 60_000;
    expect(typesOf(bench.tick())).not.toContain('halt');
    expect(bench.step({ type: 'stop' })).toEqual([{ type: 'release', id: idOf(1), executor: 'kubernetes' }]);
    expect(bench.worker.runningCount).toBe(0);
  });

  it('is not reported after a restart of the node, because the leader starts to watch it again', () => {
    const entries = [entryOf(1, { executor: 'kubernetes' }), entryOf(2, { executor: 'shell' })];
    const bench = new Bench({ entries }, { ...outside, executors: new Set(['shell', 'kubernetes']) });
    const [sent] = bench.step({ type: 'attach', term: term(3) });
    expect(sent).toMatchObject({ event: { running: [], finished: [], interrupted: [{ id: idOf(2) }] } });
    expect(bench.settle()).toContainEqual({ type: 'forget', id: idOf(1) });
  });

  it('is found before it is stopped, because it may already be running', () => {
    expect(typesOf(begin(new Bench({}, outside), { stop: 'request' }))).toEqual(['send', 'begin', 'halt']);
  });

  it('its progress is sent immediately, and again to a new leader', () => {
    const bench = new Bench({}, outside);
    begin(bench);
    const progress = { isCreated: true, waitingFor: 'Unschedulable', isStopRefused: false };
    bench.step({ type: 'progress', id: idOf(1), progress });
    const renewal = { event: { type: 'leaseRenewal', outside: [{ id: idOf(1), progress }] } };
    bench.tick();
    bench.step({ type: 'attach', term: term(4) });
    expect(bench.renewals.slice(1)).toMatchObject([renewal, renewal]);
  });

  it('its progress is not sent with each change of another attempt, but still at the interval of renewals', () => {
    const bench = new Bench({}, outside);
    begin(bench);
    begin(bench, startOf(2, { executor: 'kubernetes' }));
    const report = (number: number) => {
      const progress = { isCreated: true, waitingFor: String(bench.nowMs), isStopRefused: false };
      bench.step({ type: 'progress', id: idOf(number), progress });
      bench.tick();
      return bench.renewals.at(-1);
    };
    report(1);
    bench.nowMs += nodeLimits.leaseRenewMs - 1;
    expect(report(2)).toMatchObject({ event: { outside: [{ id: idOf(2) }] } });
    bench.nowMs += 1;
    expect(report(2)).toMatchObject({ event: { outside: [{ id: idOf(1) }, { id: idOf(2) }] } });
  });

  it.each([true, false])('keeps its success after a stop only if the stop was refused: %s', (isStopRefused) => {
    const bench = new Bench({}, outside);
    begin(bench, { stop: 'request' });
    bench.step({ type: 'progress', id: idOf(1), progress: { isCreated: true, waitingFor: '', isStopRefused } });
    expect(bench.end(1).at(-1)).toMatchObject({ event: { type: 'executionFinished', success: isStopRefused } });
  });

  const pod = { namespace: 'batch', name: 'pod', node: 'node1', events: [] };
  const result = { success: true, error: '', output: bytes(''), droppedBytes: 0, pod, cluster: 'east' };
  const traces = { executionId: idOf(1), jobName: startOf(1).job, cluster: 'east', namespace: 'batch' };
  const removal = { type: 'removeTraces', id: idOf(1), executor: 'kubernetes', traces };
  const forget = { type: 'forget', id: idOf(1) };

  it('its traces are only removed when its result is committed, and it is forgotten after that', () => {
    const bench = new Bench({}, outside);
    begin(bench);
    expect(typesOf(bench.step({ type: 'ended', id: idOf(1), result }))).not.toContain('removeTraces');
    expect(bench.step({ type: 'committed', ids: [idOf(1)] })).toEqual([removal]);
    expect(bench.settle()).not.toContainEqual(forget);
    bench.step({ type: 'tracesRemoved', id: idOf(1) });
    expect(bench.settle()).toContainEqual(forget);
  });

  it('its traces are removed by the next process if the node is killed after it has reported the result', () => {
    const killed = new Bench({}, outside);
    begin(killed);
    killed.step({ type: 'ended', id: idOf(1), result });
    const { writes } = decodeFrames(encodeFrame(killed.settle()).bytes);
    const entries = writes.flatMap(({ write }) => (write.type === 'entry' ? write.entry : []));
    const bench = new Bench({ entries }, outside);
    const sent = eventsOf(bench.step({ type: 'attach', term: term(3) }));
    expect(sent).toMatchObject([{ finished: [idOf(1)] }, { type: 'executionFinished', success: true }]);
    expect(bench.step({ type: 'committed', ids: [idOf(1)] })).toEqual([removal]);
  });
});

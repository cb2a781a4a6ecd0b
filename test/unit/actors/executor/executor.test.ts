import { describe, expect, it } from 'vitest';
import { executorActor, limits as executorActorLimits } from '../../../../actors/executor/actor.ts';
import { limits as journalWriterLimits } from '../../../../actors/executor/core/journal-writer.ts';
import { executorLimits } from '../../../../actors/executor/core/limits.ts';
import { limits as workerLimits } from '../../../../actors/executor/core/worker.ts';
import { noGuard } from '../../../../actors/executor/guard.ts';
import { Journal } from '../../../../actors/executor/journal.ts';
import type { ExecutorCommand, ExecutorEvent } from '../../../../actors/executor/protocol.ts';
import {
  attemptIdOf,
  type Epoch,
  jobName,
  nodeName,
  stamp,
  term,
  wallMs,
  wallNs,
} from '../../../../src/common/units.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { localRef } from '../../../../src/runtime/types.ts';
import type { AttemptRequest } from '../../../../src/state/jobs/executors.ts';
import type { AttemptStart } from '../../../../src/state/machine/changes.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import {
  createSimulatedExecutor,
  SimulatedMachine,
  type VirtualTimer,
} from '../../../simulation/support/simulated-executor.ts';
import { ActorHarness, startWallMs } from '../../../support/fakes/fake-context.ts';
import { MemoryJournalFile } from '../../../support/fakes/memory-journal.ts';

const node = nodeName('n0');
const dispatcher = localRef<ExecutorEvent>('dispatcher');

/** A node's machine. Its disk and processes remain when the executor actor restarts. */
class Machine {
  journal = new MemoryJournalFile();
  processes = new SimulatedMachine('boot-1');

  /** Starts the node, and waits until it is ready. */
  run(wallStartMs?: number): NodeRun {
    const run = this.startingRun(wallStartMs);
    this.journal.settle();
    run.harness.advance(0);
    expect(run.harness.isReady).toBe(true);
    return run;
  }

  wipeJournal(): void {
    this.journal = new MemoryJournalFile();
  }

  startingRun(wallStartMs?: number): NodeRun {
    this.journal.crash();
    const harness = new ActorHarness<ExecutorCommand>('executor', wallStartMs);
    const timer: VirtualTimer = (delayMs, fire) => harness.after(delayMs, fire);
    const { bootId } = this.processes;
    const executors = new Map([['simulated', createSimulatedExecutor(this.processes, timer)]]);
    harness.start(
      executorActor,
      { nodeName: node, outputLimitBytes: 1_000, maxExecutions: 0, stopGraceMs: 3_000, drainMs: 10_000 },
      { journal: this.journal, executors, bootId, guard: noGuard },
    );
    return new NodeRun(harness, this);
  }
}

class NodeRun {
  readonly harness: ActorHarness<ExecutorCommand>;
  readonly #machine: Machine;
  #seen = 0;

  constructor(harness: ActorHarness<ExecutorCommand>, machine: Machine) {
    this.harness = harness;
    this.#machine = machine;
  }

  /** The epoch that the executor has reported to membership. */
  get epoch(): Epoch {
    const announced = this.harness.messages<{ epoch: Epoch }>('membership').at(-1)?.epoch;
    if (announced === undefined) throw new Error('no epoch was announced');
    return announced;
  }

  attach(at = 3): void {
    this.harness.deliver({ type: 'attach', term: term(at), dispatcher });
  }

  start(number: number, config: Record<string, string>, ofEpoch = this.epoch): void {
    this.harness.deliver({ type: 'start', term: term(3), start: startOf(number, ofEpoch, config) });
    this.flush();
  }

  flush(): void {
    this.#machine.journal.settle();
  }

  advance(durationMs: number): void {
    this.flush();
    this.harness.advance(durationMs);
    this.flush();
  }

  /**
   * Returns the events that the dispatcher received since the last call, except lease renewals, which are sent
   * periodically.
   */
  events(): ExecutorEvent[] {
    const events = this.harness.messages<ExecutorEvent>('dispatcher').slice(this.#seen);
    this.#seen += events.length;
    return events.filter(({ type }) => type !== 'leaseRenewal');
  }

  eventTypes(): string[] {
    return this.events().map(({ type }) => type);
  }
}

const idOf = (number: number) => attemptIdOf(stamp(1_700_000_000_000_000_000n + BigInt(number)), node);

const startOf = (number: number, ofEpoch: Epoch, config: Record<string, string>): AttemptStart => ({
  id: idOf(number),
  job: jobName('job1'),
  stamp: stamp(1_700_000_000_000_000_000n + BigInt(number)),
  node,
  epoch: ofEpoch,
  runStamp: stamp(1n),
  attempt: 1,
  scheduledAtMs: wallMs(0),
  cause: 'manual',
  assignedAtNs: wallNs(0n),
  executor: 'simulated',
  executorConfig: config,
  processors: null,
  retries: 0,
  retry: null,
  exclusive: false,
  stop: null,
});

describe('the executor of a starting node', () => {
  it('is ready once its epoch is on disk, and increases the epoch at each start', () => {
    const machine = new Machine();
    const first = machine.startingRun();
    expect(first.harness.isReady).toBe(false);
    expect(first.harness.sent).toEqual([]);
    machine.journal.settle();
    expect(first.harness.isReady).toBe(true);
    const second = machine.run();
    const third = machine.run();
    expect(second.epoch).toBeGreaterThan(first.epoch);
    expect(third.epoch).toBeGreaterThan(second.epoch);
  });

  it('increases its epoch even if the data directory was lost', () => {
    const first = new Machine().run();
    const afterwards = new Machine().run(startWallMs + 60_000);
    expect(afterwards.epoch).toBeGreaterThan(first.epoch);
  });

  it('responds to requests that arrived before it was ready', () => {
    const machine = new Machine();
    const run = machine.startingRun();
    run.attach();
    expect(run.events()).toEqual([]);
    machine.journal.settle();
    expect(run.eventTypes()).toEqual(['workerReport']);
  });

  it('announces its epoch again if the membership actor restarts', () => {
    const run = new Machine().run();
    run.harness.peerStarted('membership');
    expect(run.harness.messages('membership')).toEqual([
      { type: 'announceEpoch', epoch: run.epoch },
      { type: 'announceEpoch', epoch: run.epoch },
    ]);
  });

  it('if the disk is full, the executor waits for space without delaying other actors', () => {
    const machine = new Machine();
    const { harness } = machine.startingRun();
    const { journal } = machine;
    journal.failures = { replace: new StoreFull('full') };
    journal.settle();
    harness.advance(0);
    expect([harness.isReady, harness.stoppedNode, harness.messages('membership')]).toEqual([true, null, []]);
    journal.failures = {};
    harness.advance(executorLimits.journalRetryMs);
    journal.settle();
    harness.advance(0);
    expect(harness.messages('membership')).toMatchObject([{ type: 'announceEpoch' }]);
  });

  it.each([
    ['waits for free disk space', true],
    ['is about to detect a full disk', false],
  ])('a starting executor can be stopped while it %s', async (_, isWaiting) => {
    const machine = new Machine();
    const { harness } = machine.startingRun();
    const { journal } = machine;
    journal.failures = { replace: new StoreFull('full') };
    if (isWaiting) journal.settle();
    harness.advance(0);
    let isStopped = false;
    void harness.stop().then(() => {
      isStopped = true;
    });
    for (let turn = 0; turn < 3; turn += 1) {
      journal.settle();
      harness.advance(0);
      await Promise.resolve();
    }
    expect([isStopped, harness.isReady]).toEqual([true, isWaiting]);
  });

  it('stops the node if the journal cannot be written', () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    machine.journal.failures.append = new Error('EIO');
    run.start(1, {});
    expect(run.harness.stoppedNode).toMatchObject({ exitCode: exitCodes.logNotFlushed });
    expect(machine.processes.begun).toEqual([]);
  });

  it('stops immediately if the journal cannot be written, without waiting for running jobs', async () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    run.start(1, { run_ms: '60000' });
    expect(machine.processes.running).toHaveLength(1);
    machine.journal.failures.append = new Error('EIO');
    run.start(2, {});
    expect(run.harness.stoppedNode).toMatchObject({ exitCode: exitCodes.logNotFlushed });
    let isStopped = false;
    const stopped = run.harness.stop().then(() => {
      isStopped = true;
    });
    run.harness.advance(0);
    await stopped;
    expect(isStopped).toBe(true);
    expect(machine.processes.running).toEqual([]);
  });
});

describe('an attempt', () => {
  it('an attempt is acknowledged and run, and forgotten after its result was committed', () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    run.start(1, { run_ms: '200', output: 'hello' });
    expect(run.eventTypes()).toEqual(['workerReport', 'startAcknowledged']);
    expect(machine.processes.running).toEqual([idOf(1)]);
    run.advance(200);
    const [end] = run.events();
    expect(end).toMatchObject({ type: 'executionFinished', id: idOf(1), success: true, droppedBytes: 0 });
    expect(end?.type === 'executionFinished' && end.finishedAtNs - end.startedAtNs).toBe(200_000_000n);
    run.harness.deliver({ type: 'committed', ids: [idOf(1)] });
    run.advance(journalWriterLimits.journalBatchDelayMs + executorActorLimits.journalFlushMs);
    expect(new Journal(machine.journal).read('').entries).toEqual([]);
    expect(machine.journal.flushedBytes).toBe(machine.journal.content.length);
  });

  it('the node stops if the journal cannot be flushed', () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    machine.journal.failures.flush = new Error('EIO');
    run.start(1, {});
    run.advance(executorActorLimits.journalFlushMs);
    expect(run.harness.stoppedNode).toMatchObject({ exitCode: exitCodes.logNotFlushed });
  });

  it('an attempt gets its secrets, which are masked in everything that leaves the node', () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    const output = `it is \${secret.token}, indeed`;
    const requests: AttemptRequest[] = [];
    machine.processes.onBegin = (request) => requests.push(request);
    const given = { values: { token: 'hunter22' }, problem: '' };
    const start = startOf(1, run.epoch, { output, fail: `no \${secret.token}` });
    const ofSecret = { ...start, envSecrets: { TOKEN: 'token' }, secrets: given };
    run.harness.deliver({ type: 'start', term: term(3), start: ofSecret });
    run.advance(executorActorLimits.journalFlushMs);
    expect(requests).toMatchObject([
      { config: { output: 'it is hunter22, indeed' }, variables: { TOKEN: 'hunter22' } },
    ]);
    const end = run.events().at(-1);
    expect(end?.type === 'executionFinished' && Buffer.from(end.output).toString()).toBe('no ***\nit is ***, indeed');
    const failing = { ...given, values: {}, problem: 'there is no secret token' };
    const next = { ...startOf(2, run.epoch, {}), secrets: failing };
    run.harness.deliver({ type: 'start', term: term(3), start: next });
    expect(requests).toHaveLength(1);
    const refused = run.events().at(-1);
    expect(refused?.type === 'executionFinished' && Buffer.from(refused.output).toString()).toBe(
      'Not started: there is no secret token\n',
    );
  });

  it('an attempt gets its parameters, and placeholders stay unchanged if its job has no parameters', () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    const output = '${param.day} of ${run.scheduled_at}, ${param.other}';
    const start = startOf(1, run.epoch, { output });
    run.harness.deliver({ type: 'start', term: term(3), start: { ...start, params: { day: '${param.day}' } } });
    run.start(2, { output });
    run.advance(0);
    const outputs = run.events().flatMap((event) => (event.type === 'executionFinished' ? [event.output] : []));
    expect(outputs.map((bytes) => Buffer.from(bytes).toString())).toEqual([
      '${param.day} of 1970-01-01T00:00:00.000Z, ${param.other}',
      output,
    ]);
  });

  it('an attempt gets the variables and dates that the leader has sent', () => {
    const run = new Machine().run();
    run.attach();
    const start = startOf(1, run.epoch, { output: '${var.region} ${run.date-1d:%Y%m%d} ${HOME}' });
    const clusterValues = { 'var.region': 'eu', 'run.date-1d:%Y%m%d': '20261224' };
    run.harness.deliver({ type: 'start', term: term(3), start: { ...start, clusterValues } });
    run.advance(0);
    const end = run.events().at(-1);
    expect(end?.type === 'executionFinished' && Buffer.from(end.output).toString()).toBe('eu 20261224 ${HOME}');
  });

  it('an attempt gets the values that its parent jobs returned', () => {
    const run = new Machine().run();
    run.attach();
    const parent = { job: 'a', status: 'success', executions: ['1-n0'], output: '' } as const;
    const parents = [
      { ...parent, values: { rows: '12', day: 'Monday' } },
      { ...parent, values: { day: 'Friday' } },
    ];
    const start = startOf(1, run.epoch, { output: '${value.rows} of ${value.day}, ${value.other}' });
    run.harness.deliver({ type: 'start', term: term(3), start: { ...start, parents } });
    run.advance(0);
    const end = run.events().at(-1);
    expect(end?.type === 'executionFinished' && Buffer.from(end.output).toString()).toBe(
      '12 of Friday, ${value.other}',
    );
  });

  it('an attempt can be stopped', () => {
    const run = new Machine().run();
    run.attach();
    run.start(1, { run_ms: '60000', deaf: 'true' });
    run.harness.deliver({ type: 'stopExecution', id: idOf(1), graceMs: 500, reason: 'request' });
    run.events();
    run.advance(499);
    expect(run.events()).toEqual([]);
    run.advance(1);
    expect(run.events()).toMatchObject([{ type: 'executionFinished', success: false }]);
  });

  it('an attempt fails with the reason if the disk is too full to record it in the journal', () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    run.flush();
    machine.journal.failures.append = new StoreFull();
    run.harness.deliver({ type: 'start', term: term(3), start: startOf(1, run.epoch, {}) });
    expect(machine.processes.begun).toEqual([]);
    expect(run.events().at(-1)).toMatchObject({ type: 'executionFinished', success: false });
    machine.journal.failures = {};
    run.advance(executorLimits.journalRetryMs);
    run.start(2, { run_ms: '5' });
    expect(machine.processes.begun).toMatchObject([{ executionId: idOf(2) }]);
  });
});

describe('a node whose process was killed', () => {
  it('a restarted node kills the job processes from before the restart, and does not start these jobs again', () => {
    const machine = new Machine();
    const before = machine.run();
    before.attach();
    before.start(1, { run_ms: '60000' });
    before.advance(10);
    expect(machine.processes.running).toEqual([idOf(1)]);

    const run = machine.run();
    expect(machine.processes.running).toEqual([]);
    run.attach(4);
    expect(run.events()).toMatchObject([
      { type: 'workerReport', sameBoot: true, running: [], finished: [], interrupted: [{ id: idOf(1) }] },
    ]);
    run.harness.deliver({ type: 'start', term: term(4), start: startOf(1, before.epoch, {}) });
    run.flush();
    expect(machine.processes.begun).toHaveLength(1);
  });

  it('a restarted node knows which attempts started and ended, even if the ends were not flushed to disk', () => {
    const machine = new Machine();
    const before = machine.run();
    before.attach();
    for (const [number, runMs] of [
      [1, '60000'],
      [2, '5'],
    ] as const) {
      const config = { run_ms: runMs };
      before.start(number, config);
    }
    before.harness.advance(5 + journalWriterLimits.journalBatchDelayMs);
    expect(machine.processes.begun).toHaveLength(2);

    const run = machine.run();
    run.attach(4);
    const [report] = run.events();
    expect(report).toMatchObject({ running: [], finished: [idOf(2)], interrupted: [{ id: idOf(1) }] });
  });

  it('a restarted node ignores a start whose journal record is incomplete', () => {
    const machine = new Machine();
    const before = machine.run();
    before.attach();
    before.start(1, { run_ms: '60000' });
    const whole = machine.journal.read();
    before.start(2, { run_ms: '60000' });
    machine.journal.truncate(whole.length + 20);

    const run = machine.run();
    run.attach(4);
    expect(run.events()).toMatchObject([{ type: 'workerReport', interrupted: [{ id: idOf(1) }] }]);
  });

  it('a node refuses to start with a damaged journal, unless a crash of the machine may have damaged it', () => {
    const machine = new Machine();
    const before = machine.run();
    before.attach();
    before.start(1, { run_ms: '60000' });
    const bytes = machine.journal.read();
    bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
    machine.journal.content = bytes;
    const { harness } = machine.startingRun();
    expect([harness.isReady, harness.stoppedNode]).toMatchObject([false, { exitCode: exitCodes.journalBroken }]);

    machine.processes = new SimulatedMachine('boot-2');
    const run = machine.run();
    run.attach(4);
    expect(run.events()).toMatchObject([{ type: 'workerReport', sameBoot: false }]);
    expect(machine.run().harness.stoppedNode).toBeNull();
  });

  it.each([
    ['one changed bit in the middle', (bytes: Uint8Array, at: number) => bytes.with(at, (bytes[at] ?? 0) ^ 4), true],
    ['zeros after a power failure', (bytes: Uint8Array, at: number) => bytes.fill(0, at), true],
    ['only an incomplete last record', (bytes: Uint8Array, at: number) => bytes.slice(0, at), false],
  ])('after a reboot, a node logs and reports whether its journal was damaged: %s', (_, change, isDamaged) => {
    const machine = new Machine();
    const before = machine.run();
    before.attach();
    before.start(1, { run_ms: '60000' });
    const secondAt = machine.journal.read().length;
    before.start(2, { run_ms: '60000' });
    before.start(3, { run_ms: '60000' });
    const bytes = new Uint8Array(machine.journal.read());
    machine.journal.content = change(bytes, secondAt + 20);
    machine.processes = new SimulatedMachine('boot-2');
    const run = machine.run();
    run.attach(4);
    const [report] = run.events();
    expect(report).toMatchObject({ type: 'workerReport', interrupted: [{ id: idOf(1) }] });
    expect(report?.type === 'workerReport' && report.isJournalDamaged).toBe(isDamaged || undefined);
    const logged = run.harness.lines.filter(({ message }) => message.startsWith('the journal is damaged'));
    expect(logged).toMatchObject(isDamaged ? [{ fields: { ignoredBytes: bytes.length - secondAt } }] : []);
  });

  it('a restarted node reports the results that were not committed before the restart', () => {
    const machine = new Machine();
    const before = machine.run();
    before.attach();
    before.start(1, { output: 'kept' });
    before.advance(1 + journalWriterLimits.journalBatchDelayMs);

    const run = machine.run();
    run.attach(4);
    const [report, end] = run.events();
    expect(report).toMatchObject({ type: 'workerReport', finished: [idOf(1)], interrupted: [] });
    expect(end?.type === 'executionFinished' && new TextDecoder().decode(end.output)).toBe('kept');
  });

  it('a restarted node reports whether the operating system was restarted too', () => {
    const machine = new Machine();
    machine.run();
    machine.processes = new SimulatedMachine('boot-2');
    const run = machine.run();
    run.attach();
    expect(run.events()).toMatchObject([{ type: 'workerReport', sameBoot: false }]);
    const next = machine.run();
    next.attach();
    expect(next.events()).toMatchObject([{ type: 'workerReport', sameBoot: true }]);
  });

  it('a restarted node reports the first epoch from which its journal contains all attempts', () => {
    const machine = new Machine();
    const sinceOf = (run: NodeRun): Epoch | undefined => {
      run.attach();
      const [report] = run.events();
      return report?.type === 'workerReport' ? report.journalSince : undefined;
    };
    const first = machine.run();
    expect(sinceOf(first)).toBe(first.epoch);
    expect(sinceOf(machine.run())).toBe(first.epoch);

    machine.wipeJournal();
    const wiped = machine.run(startWallMs + 60_000);
    expect(wiped.epoch).toBeGreaterThan(first.epoch);
    expect(sinceOf(wiped)).toBe(wiped.epoch);
    expect(sinceOf(machine.run(startWallMs + 61_000))).toBe(wiped.epoch);

    machine.processes = new SimulatedMachine('boot-2');
    const booted = machine.run(startWallMs + 62_000);
    expect(sinceOf(booted)).toBe(booted.epoch);
    expect(sinceOf(machine.run(startWallMs + 63_000))).toBe(booted.epoch);
  });

  it('a restarted node rejects start requests that were sent before the restart, or by a deposed leader', () => {
    const machine = new Machine();
    const before = machine.run();
    before.attach(7);
    before.flush();
    const run = machine.run();
    run.attach(7);
    run.events();
    run.harness.deliver({ type: 'start', term: term(7), start: startOf(1, before.epoch, {}) });
    expect(run.events()).toMatchObject([{ type: 'startRefused', reason: 'other_epoch' }]);
    run.attach(8);
    run.events();
    run.harness.deliver({ type: 'start', term: term(7), start: startOf(1, run.epoch, {}) });
    expect(run.events()).toMatchObject([{ type: 'startRefused', reason: 'stale_term' }]);
  });
});

describe('a stopping executor', () => {
  it('a stopping executor waits for running attempts, then closes', async () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    run.start(1, { run_ms: '5000' });
    const stopped = run.harness.stop();
    run.events();
    run.advance(5_000 + workerLimits.lastResultsMs);
    run.advance(0);
    await stopped;
    expect(run.events()).toMatchObject([{ type: 'executionFinished', success: true }]);
  });

  it('a stopping executor logs how many attempts it waits for, and until when', () => {
    const run = new Machine().run();
    run.attach();
    run.start(1, { run_ms: '5000' });
    run.start(2, { run_ms: '5000' });
    void run.harness.stop();
    const until = new Date(startWallMs + 10_000).toISOString();
    expect(run.harness.lines).toMatchObject([{ level: 'warn', fields: { executions: 2, until } }]);
    run.advance(5_000);
    expect(run.harness.lines).toHaveLength(1);
  });

  it('a stopping executor logs nothing if no attempt is running', () => {
    const run = new Machine().run();
    void run.harness.stop();
    expect(run.harness.lines).toEqual([]);
  });

  it('a stopping executor kills attempts that exceed the drain timeout, and reports their end', async () => {
    const machine = new Machine();
    const run = machine.run();
    run.attach();
    run.start(1, { run_ms: '3600000', deaf: 'true' });
    const stopped = run.harness.stop();
    run.events();
    run.advance(10_000 + 3_000 + workerLimits.lastResultsMs);
    run.advance(0);
    await stopped;
    expect(run.events()).toMatchObject([{ type: 'executionFinished', id: idOf(1), success: false }]);
    expect(machine.processes.running).toEqual([]);
  });
});

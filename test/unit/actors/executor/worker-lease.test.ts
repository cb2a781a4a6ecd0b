import { describe, expect, it } from 'vitest';
import type { WorkerEffect, WorkerInput } from '../../../../actors/executor/core/types.ts';
import { Worker } from '../../../../actors/executor/core/worker.ts';
import {
  type AttemptId,
  attemptIdOf,
  epoch,
  jobName,
  monoMs,
  nodeName,
  stamp,
  term,
  wallNs,
} from '../../../../src/common/units.ts';
import type { AttemptStart } from '../../../../src/state/machine/changes.ts';
import { nodeLimits } from '../../../../src/state/nodes/limits.ts';
import { scheduleLimits } from '../../../../src/state/schedules/limits.ts';
import { attemptStart } from '../../../support/state/attempt-start.ts';
import { StateHarness } from '../../../support/state/state-harness.ts';

const node = nodeName('n0');
const thisLife = epoch(7);
const idOf = (number: number): AttemptId => attemptIdOf(stamp(BigInt(number)), node);

const startOf = (number: number, fields: Partial<AttemptStart> = {}): AttemptStart =>
  attemptStart(BigInt(number), { epoch: thisLife, exclusive: true, ...fields });

/**
 * A worker with a fake clock and a journal that writes immediately. Its leader responds when the test calls `grant`.
 */
class Node {
  readonly effects: WorkerEffect[] = [];
  nowMs = 50_000;
  readonly #worker = new Worker(
    {
      node,
      epoch: thisLife,
      sameBoot: true,
      journalSince: epoch(1),
      executors: new Set(['shell']),
      outsideExecutors: new Set(),
      processExecutors: new Set(['shell']),
      outputLimitBytes: 4_096,
      maxExecutions: 0,
      stopGraceMs: 3_000,
      drainMs: 10_000,
    },
    { epoch: epoch(6), bootId: 'boot', since: epoch(1), term: term(0), clusterId: null, entries: [] },
  );

  step(input: WorkerInput): void {
    this.#worker.step(input, { monoMs: monoMs(this.nowMs), wallNs: wallNs(0n) }, this.effects);
    this.#worker.check();
  }

  /** Ends the turn. Attempts that were written to the journal begin. */
  turn(): void {
    this.step({ type: 'tick' });
    while (this.take('journal').length > 0) {
      this.step({ type: 'journalled' });
      this.step({ type: 'tick' });
    }
  }

  start(number: number, fields: Partial<AttemptStart> = {}): void {
    this.step({ type: 'start', term: term(3), start: startOf(number, fields) });
    this.turn();
  }

  /** Lets time pass, and runs a turn at each deadline, so that the worker is never suspended. */
  pass(durationMs: number): void {
    const endMs = this.nowMs + durationMs;
    for (;;) {
      const next = this.#worker.nextDeadline();
      if (next === null || next > endMs) break;
      this.nowMs = Math.max(this.nowMs, next);
      this.turn();
    }
    this.nowMs = endMs;
  }

  /** The leader confirms the latest renewal. */
  grant(): void {
    const sentAtMs = this.renewals().at(-1);
    if (sentAtMs === undefined) throw new Error('no renewal was sent');
    this.step({ type: 'leaseGranted', epoch: thisLife, sentAtMs: monoMs(sentAtMs) });
    this.turn();
  }

  /** Returns the times of all lease renewals. */
  renewals(): number[] {
    return this.effects.flatMap((effect) =>
      effect.type === 'send' && effect.event.type === 'leaseRenewal' ? [effect.event.sentAtMs] : [],
    );
  }

  begun(): string[] {
    return this.effects.flatMap((effect) => (effect.type === 'begin' ? [effect.start.id] : []));
  }

  halted(): string[] {
    return this.effects.flatMap((effect) => (effect.type === 'halt' ? [effect.id] : []));
  }

  take(type: 'journal'): WorkerEffect[] {
    const taken = this.effects.filter((effect) => effect.type === type);
    this.effects.splice(0, this.effects.length, ...this.effects.filter((effect) => effect.type !== type));
    return taken;
  }

  end(number: number, error = ''): void {
    const output = new Uint8Array();
    this.step({ type: 'ended', id: idOf(number), result: { success: error === '', error, output, droppedBytes: 0 } });
    this.turn();
  }

  /** The leases that were reported to the guard, in ms. Null means that it has nothing to do. */
  guarded(): (number | null)[] {
    return this.effects.flatMap((effect) => (effect.type === 'guard' ? [effect.leaseMs] : []));
  }

  outputs(): string[] {
    return this.effects.flatMap((effect) =>
      effect.type === 'send' && effect.event.type === 'executionFinished'
        ? [new TextDecoder().decode(effect.event.output)]
        : [],
    );
  }
}

function leasedNode(): Node {
  const worker = new Node();
  worker.step({ type: 'attach', term: term(3) });
  worker.turn();
  worker.grant();
  return worker;
}

describe('the lease of a node', () => {
  it('a node requests a lease before it reports its attempts, and renews it every few seconds', () => {
    const worker = new Node();
    worker.step({ type: 'attach', term: term(3) });
    const events = worker.effects.flatMap((effect) => (effect.type === 'send' ? [effect.event.type] : []));
    expect(events).toEqual(['leaseRenewal', 'workerReport']);
    worker.pass(nodeLimits.leaseRenewMs * 3);
    expect(worker.renewals()).toHaveLength(4);
  });

  it('a node requests no lease while it knows no leader', () => {
    const worker = leasedNode();
    worker.step({ type: 'start', term: term(4), start: startOf(1) });
    worker.pass(nodeLimits.leaseMs);
    expect(worker.renewals()).toHaveLength(1);
  });

  it('if the lease expires because the leader does not respond, only jobs that must not overlap are stopped', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.start(2, { job: jobName('job2'), exclusive: false });
    worker.pass(nodeLimits.leaseMs - 1);
    expect(worker.halted()).toEqual([]);
    worker.pass(1);
    expect(worker.halted()).toEqual([idOf(1)]);
    worker.end(1, 'signal: terminated');
    expect(worker.outputs()).toEqual([expect.stringContaining('lost contact with the leader')]);
  });

  it('jobs with max_executions can run in parallel on a node that has a lease', () => {
    const harness = new StateHarness();
    harness.setJob('job1', { maxExecutions: 2 });
    harness.launch('job1', 10_000);
    harness.launch('job1', 20_000);
    const starts = harness.changesOf('attemptOpened').map(({ start }) => ({ ...start, epoch: thisLife }));
    const worker = leasedNode();
    for (const start of starts) {
      worker.step({ type: 'start', term: term(3), start });
      worker.turn();
    }
    expect(starts).toHaveLength(2);
    expect(worker.begun()).toEqual(starts.map(({ id }) => id));
    expect(worker.halted()).toEqual([]);
  });

  it('if the lease expires, jobs with max_executions or a pool with a size are stopped too', () => {
    const worker = leasedNode();
    worker.start(1, { exclusive: false, limited: true });
    worker.start(2, { exclusive: false, limited: true });
    worker.start(3, { job: jobName('job2'), exclusive: false });
    expect(worker.begun()).toHaveLength(3);
    worker.pass(nodeLimits.leaseMs);
    expect(worker.halted()).toEqual([idOf(1), idOf(2)]);
  });

  it('the guard knows the end of the lease before the first job that needs it begins', () => {
    const worker = leasedNode();
    worker.start(1, { exclusive: false });
    expect(worker.guarded()).toEqual([]);
    worker.pass(1_000);
    worker.start(2, { job: jobName('job2') });
    const types = worker.effects.map(({ type }) => type);
    expect(types.indexOf('guard')).toBeLessThan(types.lastIndexOf('begin'));
    expect(worker.guarded()).toEqual([nodeLimits.leaseMs - 1_000]);
    // The next job needs no further message, because the guard already knows the end of the lease.
    worker.start(3, { job: jobName('job3') });
    expect(worker.guarded()).toHaveLength(1);
  });

  it('the guard is notified of each renewal, and when no job needs the lease any more', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.pass(nodeLimits.leaseRenewMs);
    worker.grant();
    worker.end(1);
    worker.pass(nodeLimits.leaseRenewMs);
    worker.grant();
    worker.pass(nodeLimits.leaseRenewMs);
    worker.grant();
    expect(worker.guarded()).toEqual([nodeLimits.leaseMs, nodeLimits.leaseMs, null]);
  });

  it('if the guard has stopped a job while the node was frozen, the output says why', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.nowMs += nodeLimits.leaseMs + 5_000;
    worker.end(1, 'signal: terminated');
    worker.step({ type: 'attach', term: term(3) });
    expect(worker.outputs().at(-1)).toContain('lost contact with the leader');
  });

  it('the lease remains valid as long as the leader responds to renewals', () => {
    const worker = leasedNode();
    worker.start(1);
    for (let round = 0; round < 10; round += 1) {
      worker.pass(nodeLimits.leaseRenewMs);
      worker.grant();
    }
    expect(worker.halted()).toEqual([]);
  });

  it('the lease is measured from the moment when its renewal was sent, not from the response', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.pass(nodeLimits.leaseMs - 2_000);
    const sentAtMs = worker.renewals().at(-1) ?? 0;
    worker.grant();
    worker.pass(sentAtMs + nodeLimits.leaseMs - worker.nowMs - 1);
    expect(worker.halted()).toEqual([]);
    worker.pass(1);
    expect(worker.halted()).toEqual([idOf(1)]);
  });

  it('the lease is not extended by a response for an earlier epoch', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.pass(nodeLimits.leaseMs - 1);
    worker.step({ type: 'leaseGranted', epoch: epoch(6), sentAtMs: monoMs(worker.nowMs) });
    worker.pass(1);
    expect(worker.halted()).toEqual([idOf(1)]);
  });

  it('if the node was suspended while its lease expired, it requests the lease once more before it stops jobs', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.nowMs += nodeLimits.leaseMs * 3;
    worker.turn();
    expect(worker.halted()).toEqual([]);
    expect(worker.renewals().at(-1)).toBe(worker.nowMs);
    worker.grant();
    worker.pass(nodeLimits.leaseRenewMs);
    expect(worker.halted()).toEqual([]);

    worker.nowMs += nodeLimits.leaseMs * 3;
    worker.turn();
    worker.pass(scheduleLimits.punctualMs);
    expect(worker.halted()).toEqual([idOf(1)]);
  });

  it('a job that must not overlap only starts if the node has a lease', () => {
    const worker = new Node();
    worker.step({ type: 'attach', term: term(3) });
    worker.start(1);
    worker.start(2, { job: jobName('job2'), exclusive: false });
    expect(worker.begun()).toEqual([idOf(2)]);
    worker.grant();
    worker.start(1);
    expect(worker.begun()).toEqual([idOf(2), idOf(1)]);
  });
});

describe('a start of a job that must not overlap', () => {
  it('the next attempt of a job that must not overlap stops the previous one, and waits for its end', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.start(2);
    expect(worker.halted()).toEqual([idOf(1)]);
    worker.start(2);
    expect([worker.begun(), worker.halted()]).toEqual([[idOf(1)], [idOf(1)]]);
    worker.end(1, 'signal: terminated');
    worker.start(2);
    expect(worker.begun()).toEqual([idOf(1), idOf(2)]);
  });

  it('the start of a job that must not overlap is ignored if a later launch has already started', () => {
    const worker = leasedNode();
    worker.start(2);
    worker.start(1);
    expect([worker.begun(), worker.halted()]).toEqual([[idOf(2)], []]);
  });

  it('manual runs of a job that must not overlap run in parallel with its other attempts', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.start(2, { cause: 'manual' });
    worker.end(1);
    worker.start(3);
    expect([worker.begun(), worker.halted()]).toEqual([[idOf(1), idOf(2), idOf(3)], []]);
  });
});

describe('an attempt that the leader has recorded as lost', () => {
  it('an attempt that the leader has recorded as lost is cancelled if it has not begun yet', () => {
    const worker = leasedNode();
    worker.step({ type: 'start', term: term(3), start: startOf(1, { exclusive: false }) });
    worker.step({ type: 'giveUp', ids: [idOf(1)] });
    worker.turn();
    expect(worker.begun()).toEqual([]);
    expect(worker.outputs()).toEqual(['Stopped before it was started.\n']);
  });

  it('an attempt that was recorded as lost is stopped if it must not overlap, and otherwise continues', () => {
    const worker = leasedNode();
    worker.start(1);
    worker.start(2, { job: jobName('job2'), exclusive: false });
    worker.step({ type: 'giveUp', ids: [idOf(1), idOf(2), idOf(9)] });
    expect(worker.halted()).toEqual([idOf(1)]);
    worker.end(2);
    expect(worker.outputs()).toEqual(['']);
  });
});

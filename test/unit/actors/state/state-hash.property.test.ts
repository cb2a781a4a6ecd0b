import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ConsistencyCheck } from '../../../../actors/state/consistency-check.ts';
import { epoch, jobName, logIndex, nodeName, wallMs, wallNs, wallNsOf } from '../../../../src/common/units.ts';
import { previousTables } from '../../../../src/state/conversion/previous-records.ts';
import { everyJob } from '../../../../src/state/jobs/job-selector.ts';
import { applyCommand } from '../../../../src/state/machine/apply.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import type { Command } from '../../../../src/state/machine/commands.ts';
import { isHashedKey } from '../../../../src/state/machine/keys.ts';
import { Ledger } from '../../../../src/state/machine/ledger.ts';
import { RecordSum, type StateHash } from '../../../../src/state/machine/state-hash.ts';
import { StateReader } from '../../../../src/state/machine/state-reader.ts';
import { stateWrites } from '../../../../src/state/machine/state-writes.ts';
import type { AttemptRecord } from '../../../../src/state/runs/records.ts';
import { MemoryStore } from '../../../support/fakes/memory-store.ts';
import { NODE, submitted, T0 } from '../../../support/state/state-harness.ts';
import { readTimeline } from '../../../support/state/timeline.ts';

const name = fc.constantFrom('a', 'a-child', 'b', 'c').map(jobName);
const ms = fc.integer({ min: 0, max: 60_000 }).map((after) => wallMs(T0 + after));
const ns = ms.map((at) => wallNs(BigInt(at) * 1_000_000n));
const targets = fc
  .shuffledSubarray(['n0', 'n1', 'n2'], { minLength: 1 })
  .map((nodes) => nodes.map((node) => ({ node: nodeName(node), epoch: epoch(1) })));
const pauseId = fc.constantFrom('p1', 'p2');

/** Ends all running attempts. Which ones these are depends on the earlier commands. */
interface FinishAll {
  readonly type: 'finishAll';
  readonly outcome: 'success' | 'failed';
}

const step: fc.Arbitrary<Command | FinishAll> = fc.oneof(
  fc.record({
    type: fc.constant('setJob' as const),
    nowMs: ms,
    job: fc.tuple(name, fc.nat({ max: 2 })).map(([job, retries]) =>
      submitted(job, {
        retries,
        metadata: { team: String(retries) },
        parentJob: job === 'a-child' ? 'a' : '',
        retention: retries === 0 ? { count: 1, age: null } : null,
      }),
    ),
    next: fc.constant(null),
  }),
  fc.record({ type: fc.constantFrom('deleteJob' as const, 'deleteExecutions' as const), name }),
  fc.record({
    type: fc.constant('setDisabled' as const),
    nowMs: ms,
    name,
    disabled: fc.boolean(),
    next: fc.constant(null),
  }),
  fc.record({ type: fc.constant('run' as const), nowNs: ns, name, targets }),
  fc.record({
    type: fc.constant('launch' as const),
    nowNs: ns,
    items: fc.array(
      fc.record({ name, scheduleRevision: fc.constantFrom(1, 2), scheduledAtMs: ms, targets, next: fc.constant(null) }),
      {
        minLength: 1,
        maxLength: 3,
      },
    ),
  }),
  fc.tuple(pauseId, ms).map(([id, fromMs]) => ({
    type: 'pauseSchedules' as const,
    pause: {
      id,
      selector: everyJob,
      reason: '',
      onResume: 'run-once' as const,
      by: '',
      isEnded: false,
      fromMs,
      untilMs: wallMs(fromMs + 30_000),
    },
  })),
  fc.record({
    type: fc.constant('resumeSchedules' as const),
    id: pauseId,
    nowNs: ns,
    jobs: fc.nat({ max: 3 }),
  }),
  fc.record({
    type: fc.constant('finishAll' as const),
    outcome: fc.constantFrom('success' as const, 'failed' as const),
  }),
);

/** A server that applies commands in batches. After each batch, it scans up to `scanned` records of its store. */
class Server {
  readonly store = new MemoryStore();
  readonly reader = new StateReader(this.store);
  readonly audit = new ConsistencyCheck(this.store, logIndex(0), 0);
  readonly #ledger = new Ledger(this.audit.records);
  #index = 0;

  apply(batch: readonly Command[], scanned: number): void {
    for (const command of batch) {
      this.#index += 1;
      const origin = { node: NODE, actor: 'api', epoch: 1, sequence: this.#index };
      applyCommand(this.#ledger, logIndex(this.#index), origin, command, []);
    }
    const writes = stateWrites(this.#ledger.drain(), logIndex(this.#index));
    const hashes = this.audit.stage(writes, [], logIndex(this.#index), false);
    this.store.commit([...writes, ...hashes], () => this.audit.written());
    this.store.settle();
    if (scanned > 0) expect(this.audit.scanNext(scanned)).toBeNull();
  }

  /** The expected hash, computed from all records at once. */
  read(): StateHash {
    const sum = new RecordSum();
    this.store.range({ from: null, to: null }, (key, value) => {
      if (isHashedKey(key)) sum.add(RecordSum.of(key, value));
      return true;
    });
    return sum.hash;
  }

  command(step: Command | FinishAll): Command {
    if (step.type !== 'finishAll') return step;
    const items: Extract<Command, { type: 'finish' }>['items'][number][] = [];
    this.reader.eachOpenAttempt(({ job, stamp, node, startedAtNs }) => {
      const common = { job, stamp, node, startedAtNs, finishedAtNs: startedAtNs, droppedBytes: 0 };
      items.push({ ...common, outcome: step.outcome, output: new Uint8Array(3), retryAtMs: T0 });
    });
    return { type: 'finish', nowNs: wallNs(BigInt(T0) * 1_000_000n), items };
  }
}

describe('the state hash', () => {
  it('covers all records after each batch, for any batch size and while the store is scanned, and the timeline is complete', () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), fc.nat({ max: 7 }), fc.nat({ max: 5 }), (steps, size, scanned) => {
        const first = new Server();
        const commands: Command[] = [];
        for (const each of steps) {
          const command = first.command(each);
          commands.push(command);
          first.apply([command], scanned);
          expect(first.audit.hash).toEqual(first.read());
        }
        const second = new Server();
        for (let at = 0; at < commands.length; at += size + 1) second.apply(commands.slice(at, at + size + 1), 0);
        expect(second.audit.hash).toEqual(first.audit.hash);
        expect(second.read()).toEqual(first.read());
        const { stored, expected } = readTimeline(second.reader);
        expect(stored).toEqual(expected);
      }),
      { numRuns: 200 },
    );
  });

  it('is the same if a pause ends in the same batch in which jobs were skipped', () => {
    const nowNs = wallNsOf(wallMs(T0 + 1_000));
    const due = { scheduledAtMs: wallMs(T0 + 1_000), targets: [], next: null };
    const pause = {
      id: 'p1',
      selector: everyJob,
      reason: '',
      onResume: 'run-once' as const,
      by: '',
      isEnded: false,
      fromMs: T0,
      untilMs: wallMs(T0 + 2_000),
    };
    const commands: readonly Command[] = [
      ...['a', 'b'].map((job): Command => ({ type: 'setJob', nowMs: T0, job: submitted(job), next: null })),
      { type: 'pauseSchedules', pause },
      {
        type: 'launch',
        nowNs,
        items: ['b', 'a'].map((job, at) => ({ ...due, name: jobName(job), scheduleRevision: at === 0 ? 2 : 1 })),
      },
      { type: 'resumeSchedules', id: 'p1', nowNs: wallNsOf(wallMs(T0 + 2_000)), jobs: 2 },
    ];
    const [first, second] = [new Server(), new Server()];
    for (const command of commands) first.apply([command], 0);
    second.apply(commands, 0);
    expect([...first.reader.list('work', '')]).toHaveLength(2);
    expect(second.read()).toEqual(first.read());
  });

  it('has no outdated entries in the timeline if a lost attempt is corrected in the batch that ends its run', () => {
    const server = new Server();
    const nowNs = wallNsOf(T0);
    const targets = ['n0', 'n1'].map((node) => ({ node: nodeName(node), epoch: epoch(1) }));
    server.apply([{ type: 'adoptRules', level: commandLevel }], 0);
    server.apply([{ type: 'setJob', nowMs: T0, job: submitted('a'), next: null }], 0);
    server.apply([{ type: 'run', nowNs, name: jobName('a'), targets }], 0);
    const finish = (at: number, outcome: 'success' | 'lost'): Command => {
      const { job, stamp, node } = server.reader.attemptsOfJob(jobName('a'))[at] as AttemptRecord;
      const times = { startedAtNs: nowNs, finishedAtNs: nowNs, retryAtMs: T0 };
      const item = { job, stamp, node, ...times, outcome, output: new Uint8Array(0), droppedBytes: 0 };
      return { type: 'finish', nowNs, items: [item] };
    };
    server.apply([finish(0, 'lost')], 0);
    server.apply([finish(1, 'lost'), finish(0, 'success')], 0);
    const { stored, expected } = readTimeline(server.reader);
    expect(stored).toEqual(expected);
  });

  it('is different if one bit of a record is different, and a scan of the store detects a missing record', () => {
    const server = new Server();
    for (const job of ['a', 'b']) {
      server.apply([{ type: 'setJob', nowMs: T0, job: submitted(job), next: null }], 0);
      const run: Command = {
        type: 'run',
        nowNs: wallNs(1n),
        name: jobName(job),
        targets: [{ node: NODE, epoch: epoch(1) }],
      };
      server.apply([run], 0);
    }
    server.apply([server.command({ type: 'finishAll', outcome: 'failed' })], 0);
    const records: { readonly key: Uint8Array; readonly value: Uint8Array }[] = [];
    server.store.range({ from: null, to: null }, (key, value) => {
      if (isHashedKey(key)) records.push({ key, value });
      return true;
    });
    expect(records.length).toBeGreaterThanOrEqual(8);
    for (const { key, value } of records) {
      for (let bit = 0; bit < value.length * 8; bit += 5) {
        const damaged = value.slice();
        damaged[bit >> 3] = (damaged[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        const before = server.read();
        const sum = new RecordSum(before);
        sum.subtract(RecordSum.of(key, value));
        sum.add(RecordSum.of(key, damaged));
        expect(sum.hash.first).not.toBe(before.first);
        expect(sum.hash.second).not.toBe(before.second);
      }
      const audit = new ConsistencyCheck(server.store, logIndex(5), 0);
      write(server.store, key, null);
      expect(audit.scanNext()).toMatch(/the hash of the stored state is [0-9a-f]{16}, but should be [0-9a-f]{16}/);
      write(server.store, key, value);
      expect(new ConsistencyCheck(server.store, logIndex(5), 0).scanNext()).toBeNull();
    }
  });

  it('is the same in every release for the same record', () => {
    const sum = new RecordSum();
    sum.add(
      RecordSum.of(Uint8Array.of(previousTables.job.code, ...Buffer.from('a job')), Uint8Array.of(1, 2, 3, 4, 5, 6, 7)),
    );
    expect(sum.hash).toEqual({ first: 2_378_363_026, second: 3_158_309_768 });
  });
});

function write(store: MemoryStore, key: Uint8Array, value: Uint8Array | null): void {
  store.commit([{ key, value }], () => undefined);
  store.settle();
}

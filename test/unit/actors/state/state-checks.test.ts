import { describe, expect, it } from 'vitest';
import type { CommittedEntry, LogCommand } from '../../../../actors/log/protocol.ts';
import { definition, limits as stateActorLimits } from '../../../../actors/state/actor.ts';
import { limits as consistencyCheckLimits } from '../../../../actors/state/consistency-check.ts';
import type { StateCommand } from '../../../../actors/state/protocol.ts';
import { epoch, jobName, logIndex, nodeName, term, wallNs } from '../../../../src/common/units.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { singleKey, tableKey } from '../../../../src/state/machine/keys.ts';
import { decodeEntry, encodeEntry } from '../../../../src/state/machine/log-entries.ts';
import { stateCheck } from '../../../../src/state/machine/state-hash.ts';
import { STATE_FORMAT } from '../../../../src/state/machine/state-meta.ts';
import { StateReader } from '../../../../src/state/machine/state-reader.ts';
import { rowOf } from '../../../../src/state/machine/tables.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { type MemoryStore, MemoryStores } from '../../../support/fakes/memory-store.ts';
import { submitted, T0 } from '../../../support/state/state-harness.ts';

const node = nodeName('n0');
const CHECK_KEY = singleKey('check');

/** A server with its own state. The test sends it the entries of the log. */
class Server {
  readonly stores = new MemoryStores();
  readonly store: MemoryStore = this.stores.open('state');
  actor = new ActorHarness<StateCommand>('state');

  constructor() {
    this.boot();
  }

  boot(): void {
    this.actor = new ActorHarness<StateCommand>('state');
    this.actor.start(definition, { nodeName: node }, { store: this.stores });
  }

  lead(): void {
    this.actor.deliver({
      type: 'leadership',
      term: term(1),
      leader: node,
      isLeader: true,
      barrier: logIndex(1),
      readableFrom: logIndex(1),
    });
  }

  commit(...entries: CommittedEntry[]): void {
    this.actor.deliver({ type: 'committed', entries });
    this.store.settle();
  }

  /** Commands that were proposed since the last call. */
  proposals(): Uint8Array[] {
    const messages = this.actor.takeMessages<LogCommand>();
    return messages.flatMap((message) => (message.type === 'propose' ? [message.entry] : []));
  }

  /** Changes a record directly in the store, as a faulty disk would. */
  damage(name: string): void {
    const key = tableKey('jobs', name);
    const { decode, encode } = rowOf('jobs');
    this.write(key, encode({ ...decode(this.store.get(key) ?? new Uint8Array(0)), owner: 'nobody' }));
  }

  write(key: Uint8Array, value: Uint8Array | null): void {
    this.store.commit([{ key, value }], () => undefined);
    this.store.settle();
  }
}

const at = (index: number, entry: Uint8Array): CommittedEntry => ({ index: logIndex(index), term: term(1), entry });
const jobAt = (index: number): CommittedEntry =>
  at(
    index,
    encodeEntry(
      { node: nodeName('n1'), actor: 'api', epoch: 3, sequence: index },
      { type: 'setJob', nowMs: T0, job: submitted(`job${index}`), next: null },
    ),
  );
const markedIn = (entry: Uint8Array): unknown => {
  const { command } = decodeEntry(entry);
  return command.type === 'checkState' ? command.markedIndex : command.type;
};

describe('checks of the state hash', () => {
  it('a state hash check is proposed again if the log rejected it and nothing else is written', () => {
    const server = new Server();
    server.lead();
    server.commit(jobAt(1));
    for (let refusal = 0; refusal < 3; refusal += 1) {
      server.actor.advance(consistencyCheckLimits.stateCheckMs);
      expect(server.proposals().map(markedIn)).toEqual([0]);
      server.actor.deliver({ type: 'proposalRefused', sequence: refusal + 1, reason: 'storage_full' });
    }
  });

  it('checks of the state hash are proposed earlier if many entries are applied, and only by the leader', () => {
    const server = new Server();
    server.commit(
      ...Array.from({ length: consistencyCheckLimits.entriesPerStateCheck }, (_, index) => jobAt(index + 1)),
    );
    server.actor.advance(consistencyCheckLimits.stateCheckMs * 2);
    expect(server.proposals()).toEqual([]);
    server.lead();
    const [check = new Uint8Array(0), ...more] = server.proposals();
    expect(more).toEqual([]);
    expect(markedIn(check)).toBe(0);
    server.commit(jobAt(consistencyCheckLimits.entriesPerStateCheck + 1));
    expect(server.proposals()).toEqual([]);
  });

  /**
   * Returns the log of a leader: a job, a mark of the state hash, another job, the check of that mark, and a third job.
   */
  function leadersLog(): CommittedEntry[] {
    const leader = new Server();
    leader.lead();
    const log = [jobAt(1)];
    for (const index of [2, 4]) {
      leader.commit(...log);
      leader.actor.advance(consistencyCheckLimits.stateCheckMs);
      const [check = new Uint8Array(0)] = leader.proposals();
      log.push(at(index, check));
      if (index === 2) log.push(jobAt(3));
    }
    leader.commit(...log, jobAt(5));
    expect(leader.actor.stoppedNode).toBeNull();
    return [...log, jobAt(5)];
  }

  it.each([1, 2, 3, 5])('checks of the state hash pass if the log is applied in batches of %i', (size) => {
    const log = leadersLog();
    const server = new Server();
    for (let from = 0; from < log.length; from += size) server.commit(...log.slice(from, from + size));
    expect(server.actor.stoppedNode).toBeNull();
    expect(new StateReader(server.store).appliedIndex()).toBe(5);
  });

  it('a check of the state hash is skipped if its format is unknown, or if there is no hash for the entry that it refers to', () => {
    const origin = { node, actor: 'state', epoch: 0, sequence: 1 };
    const server = new Server();
    const check = { type: 'checkState', markedIndex: 2, first: 1, second: 2, origin: 0 } as const;
    const mark = encodeEntry(origin, { ...check, format: STATE_FORMAT, markedIndex: 0 });
    const foreign = encodeEntry(origin, { ...check, format: STATE_FORMAT + 1 });
    const unknown = encodeEntry(origin, { ...check, format: STATE_FORMAT, markedIndex: 1 });
    server.commit(jobAt(1), at(2, mark), at(3, foreign), at(4, unknown));
    expect(server.actor.stoppedNode).toBeNull();
    server.commit(at(5, encodeEntry(origin, { ...check, format: STATE_FORMAT })));
    expect(server.actor.stoppedNode?.exitCode).toBe(exitCodes.stateDiffers);
  });
});

describe('the scan of the state store after a start', () => {
  const jobs = Array.from({ length: consistencyCheckLimits.scannedRecords + 100 }, (_, index) => jobAt(index + 1));
  /** Long enough for the scan to read all records. */
  const scanMs = stateActorLimits.scanAfterMs + stateActorLimits.scanPauseMs * 20;

  it("the scan of the store stops the node if the store doesn't contain what was written, even in the last records", () => {
    const server = new Server();
    server.commit(...jobs);
    server.damage('job999');
    server.boot();
    server.actor.advance(stateActorLimits.scanAfterMs);
    expect(server.actor.stoppedNode).toBeNull();
    server.actor.advance(stateActorLimits.scanPauseMs * 20);
    expect(server.actor.stoppedNode?.exitCode).toBe(exitCodes.stateDiffers);
    server.commit(jobAt(jobs.length + 1));
    expect(new StateReader(server.store).job(jobName(`job${jobs.length + 1}`))).toBeUndefined();
  });

  it('the scan of the store finds no damage if records are changed while it runs', () => {
    const server = new Server();
    server.commit(...jobs);
    server.boot();
    server.actor.advance(stateActorLimits.scanAfterMs - stateActorLimits.scanPauseMs);
    for (let turn = 0; turn < 20; turn += 1) {
      server.actor.advance(stateActorLimits.scanPauseMs);
      server.commit(jobAt(jobs.length + turn + 1));
    }
    expect(server.actor.stoppedNode).toBeNull();
  });

  it('the scan of the store waits while the state cannot be written because the disk is full', () => {
    const server = new Server();
    server.commit(...jobs);
    server.boot();
    server.store.failure = new StoreFull('no space');
    server.actor.deliver({ type: 'committed', entries: [jobAt(jobs.length + 1)] });
    server.actor.advance(scanMs);
    server.store.failure = null;
    server.actor.advance(1_000);
    server.actor.advance(stateActorLimits.scanPauseMs * 20);
    expect(server.actor.stoppedNode).toBeNull();
    server.damage('job1');
    server.boot();
    server.actor.advance(scanMs);
    expect(server.actor.stoppedNode?.exitCode).toBe(exitCodes.stateDiffers);
  });

  it('the scan of the store computes the state hash if none was stored', () => {
    const server = new Server();
    server.commit(...jobs);
    const written = server.store.get(CHECK_KEY) ?? new Uint8Array(0);
    server.write(CHECK_KEY, null);
    server.boot();
    server.actor.advance(scanMs);
    const last = jobAt(jobs.length);
    server.commit(at(jobs.length + 1, last.entry));
    const again = server.store.get(CHECK_KEY) ?? new Uint8Array(0);
    expect(stateCheck.decode(again).hash).toEqual(stateCheck.decode(written).hash);
    expect(server.actor.stoppedNode).toBeNull();
  });
});

describe('the checksum of a job record', () => {
  const runOf = (index: number, name: string): CommittedEntry =>
    at(
      index,
      encodeEntry(
        { node: nodeName('n1'), actor: 'api', epoch: 3, sequence: index },
        { type: 'run', nowNs: wallNs(1n), name: jobName(name), targets: [{ node, epoch: epoch(1) }] },
      ),
    );

  it('stops the node if the record of a launched job is no longer readable', () => {
    const server = new Server();
    server.commit(jobAt(1));
    server.write(tableKey('jobs', 'job1'), Uint8Array.of(0xc1));
    server.boot();
    server.commit(runOf(2, 'job1'));
    expect(server.actor.stoppedNode?.exitCode).toBe(exitCodes.stateDiffers);
  });
});

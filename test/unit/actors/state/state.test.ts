import { beforeEach, describe, expect, it } from 'vitest';
import type { CommittedEntry } from '../../../../actors/log/protocol.ts';
import { definition, limits } from '../../../../actors/state/actor.ts';
import type { StateCommand, StateTextEvent } from '../../../../actors/state/protocol.ts';
import { logIndex, nodeName, term } from '../../../../src/common/units.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { localRef } from '../../../../src/runtime/types.ts';
import { decodeChanges } from '../../../../src/state/machine/change-messages.ts';
import type { Origin } from '../../../../src/state/machine/command-results.ts';
import type { Command } from '../../../../src/state/machine/commands.ts';
import { stateMachineLimits } from '../../../../src/state/machine/limits.ts';
import { encodeEntry, joinEntries } from '../../../../src/state/machine/log-entries.ts';
import { STATE_FORMAT } from '../../../../src/state/machine/state-meta.ts';
import { StateReader } from '../../../../src/state/machine/state-reader.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { type MemoryStore, MemoryStores } from '../../../support/fakes/memory-store.ts';
import { submitted, T0 } from '../../../support/state/state-harness.ts';

const node = nodeName('n0');

/** An entry that creates a job named after the index. */
function entryAt(index: number, from: string = node): CommittedEntry {
  const origin: Origin = { node: nodeName(from), actor: 'api', epoch: 3, sequence: index };
  const command: Command = { type: 'setJob', nowMs: T0, job: submitted(`job${index}`), next: null };
  return { index: logIndex(index), term: term(1), entry: encodeEntry(origin, command) };
}

const barrierAt = (index: number): CommittedEntry => ({
  index: logIndex(index),
  term: term(1),
  entry: new Uint8Array(),
});

describe('the state', () => {
  let stores: MemoryStores;
  let store: MemoryStore;
  let state: ActorHarness<StateCommand>;

  function boot(): void {
    state = new ActorHarness<StateCommand>('state');
    state.start(definition, { nodeName: node }, { store: stores });
  }

  beforeEach(() => {
    stores = new MemoryStores();
    store = stores.open('state');
    boot();
  });

  const commit = (...entries: CommittedEntry[]): void => state.deliver({ type: 'committed', entries });
  const names = (): string[] => {
    const found: string[] = [];
    new StateReader(store).eachJob((job) => found.push(job.name));
    return found;
  };

  it('creates a new snapshot for the log only after the log has stored the previous one', () => {
    const open = (index: number): { readonly id: string; readonly index: number } => {
      const token = state.deliverAsk({ type: 'openSnapshot', format: STATE_FORMAT });
      state.asks.pop()?.answer({ ok: true, reply: { index: logIndex(index), term: term(1), servers: [] } });
      return state.replies.find((one) => one.token.askId === token.askId)?.reply as { id: string; index: number };
    };
    commit(barrierAt(1), entryAt(2));
    const first = open(2);
    commit(entryAt(3));
    expect(open(3)).toEqual(first);
    state.deliver({ type: 'closeSnapshot', id: 'another' });
    expect(open(3)).toEqual(first);
    state.deliver({ type: 'closeSnapshot', id: first.id });
    expect(open(3).index).toBe(3);
  });

  it("stops the node if another server's snapshot can't be written, unless the disk is full", () => {
    const receive = (failure: Error): void => {
      state.deliver({ type: 'fetchSnapshot', from: localRef('state') });
      const opened = { type: 'opened', id: '1-9', index: logIndex(9), term: term(1), servers: [] };
      state.asks.pop()?.answer({ ok: true, reply: opened });
      stores.open('snapshot').failure = failure;
      stores.open('snapshot').flush();
    };
    receive(new StoreFull('no space'));
    expect(state.stoppedNode).toBeNull();
    receive(new Error('input/output error'));
    expect(state.stoppedNode).toMatchObject({ exitCode: exitCodes.logNotFlushed });
  });

  it('reports applied entries before they are flushed if the log would otherwise soon stop sending entries', () => {
    const few = stateMachineLimits.unappliedEntries / 8;
    commit(...Array.from({ length: few - 1 }, (_, at) => barrierAt(at + 1)));
    expect(state.takeMessages()).toEqual([]);
    commit(barrierAt(few));
    expect(state.takeMessages()).toMatchObject([{ type: 'applied', index: few, durable: 0 }]);
  });

  it('flushes few changes rarely, and many changes soon, so that the store can reuse its pages', () => {
    commit(barrierAt(1), entryAt(2));
    state.advance(limits.stateFlushMs - 1);
    expect(store.pendingCommits).toBe(0);
    state.advance(1);
    expect(store.pendingCommits).toBe(1);
    store.flush();
    commit(...Array.from({ length: limits.unflushedBytes / 4_096 }, (_, at) => entryAt(at + 3)));
    state.advance(limits.busyStateFlushMs);
    expect(store.pendingCommits).toBe(1);
  });

  it('writes and flushes nothing after a failed flush, even if a write was waiting for disk space', () => {
    commit(barrierAt(1));
    state.advance(limits.stateFlushMs);
    store.failure = new StoreFull('no space');
    commit(entryAt(2));
    store.failure = new Error('input/output error');
    store.flush();
    store.failure = null;
    state.advance(60_000);
    expect(names()).toEqual([]);
    expect(store.pendingCommits).toBe(0);
  });

  it('sends each change as JSON text, together with the names of the written jobs, to subscribers of `texts`', () => {
    state.deliver({ type: 'watchState', watcher: localRef<StateTextEvent>('api'), of: 'texts' });
    commit(barrierAt(1), entryAt(2), entryAt(3));
    const told = state
      .takeMessages<StateTextEvent>()
      .filter(({ type }) => type === 'stateTold' || type === 'following');
    expect(told).toMatchObject([
      { type: 'following', appliedIndex: 0 },
      { type: 'stateTold', after: 0, appliedIndex: 3, jobs: '["job2","job3"]' },
    ]);
    const [, batch] = told;
    expect(batch?.type === 'stateTold' && batch.changes).toMatchObject([
      { index: 2, ordinal: 1, count: 1 },
      { index: 3, ordinal: 1, count: 1 },
    ]);
    expect(told.flatMap((event) => (event.type === 'stateTold' ? event.changes : [])).flatMap(decodeChanges)).toEqual([
      ['jobSet', 'job2', 'created', null],
      ['jobSet', 'job3', 'created', null],
    ]);
  });

  it('applies each command of a joined entry once, and numbers all its changes together', () => {
    state.deliver({ type: 'watchState', watcher: localRef<StateTextEvent>('api'), of: 'texts' });
    state.takeMessages();
    const [first, second] = [entryAt(1), entryAt(2)];
    commit({ ...first, entry: joinEntries([first.entry, second.entry]) }, second);
    expect(names()).toEqual(['job1', 'job2']);
    expect(state.takeMessages()).toMatchObject([
      { type: 'stateTold', changes: [{ index: 1, ordinal: 1, count: 2 }] },
      ...[1, 2, 2].map((sequence) => ({ type: 'proposalApplied', sequence, result: { type: 'done' } })),
    ]);
  });

  it('stops the node if its store fails for any reason except a full disk', () => {
    store.failure = new Error('MDB_CORRUPTED: located page was wrong type');
    commit(barrierAt(1));
    expect(state.stoppedNode).toMatchObject({ exitCode: exitCodes.stateBroken });
  });

  it('applies no further entries after a stop request, and stops when all changes are on disk', async () => {
    commit(barrierAt(1), entryAt(2));
    state.advance(limits.stateFlushMs);
    commit(entryAt(3));
    const stopped = state.stop();
    commit(entryAt(4));
    store.flush();
    expect(store.pendingCommits).toBe(1);
    store.flush();
    await stopped;
    expect(names()).toEqual(['job2', 'job3']);
  });

  it('stops even while it waits for disk space', async () => {
    store.failure = new StoreFull('no space');
    commit(barrierAt(1), entryAt(2));
    const stopped = state.stop();
    await stopped;
    store.failure = null;
    state.advance(5_000);
    boot();
    commit(barrierAt(1), entryAt(2));
    expect(names()).toEqual(['job2']);
  });
});

import { afterEach, describe, expect, it, vi } from 'vitest';
import type { SnapshotOpening } from '../../../../actors/log/protocol.ts';
import { definition } from '../../../../actors/state/actor.ts';
import type { StateCommand } from '../../../../actors/state/protocol.ts';
import { jobName, logIndex, nodeName, term, wallMs } from '../../../../src/common/units.ts';
import { exitCodes } from '../../../../src/runtime/exit-codes.ts';
import { limits } from '../../../../src/state/conversion/conversion-step.ts';
import { previousTables } from '../../../../src/state/conversion/previous-records.ts';
import { needsConversion, singleKey } from '../../../../src/state/machine/keys.ts';
import { STATE_FORMAT } from '../../../../src/state/machine/state-meta.ts';
import { StateReader } from '../../../../src/state/machine/state-reader.ts';
import { reasonText } from '../../../../src/state/runs/explanations/reason-texts.ts';
import { readOutcomes } from '../../../../src/state/runs/history/stored-outcomes.ts';
import { findPlan } from '../../../../src/state/runs/planned/find-plan.ts';
import { StoreFull, type StoreWrite } from '../../../../src/store/port.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { type MemoryStore, MemoryStores } from '../../../support/fakes/memory-store.ts';
import { hex, readReleased, recordLines } from '../../../support/state/released-records.ts';
import { NODE, StateHarness, T0 } from '../../../support/state/state-harness.ts';
import { readTimeline } from '../../../support/state/timeline.ts';

/**
 * The state that commit 09219287 has stored for these jobs. `few` has run five times, and retains two attempts. `mixed`
 * has run on two nodes, was lost, and then had no node. `retried` has succeeded with a retry, and waits for another one.
 * `busy` is running, and has skipped a run. `gone` was deleted during its second run. `order` has two planned runs, of
 * which one could not start.
 */
const released = (): MemoryStore => readReleased('released-records-0.6.txt').store;

afterEach(() => vi.restoreAllMocks());

/** Starts the state actor. It is killed when it has written `steps` steps of the conversion. */
function boot(store: MemoryStore, steps = Number.POSITIVE_INFINITY) {
  const stores = new MemoryStores();
  const open = stores.open.bind(stores);
  stores.open = (name) => (name === 'state' ? store : open(name));
  const actor = new ActorHarness<StateCommand>('state');
  actor.start(definition, { nodeName: NODE }, { store: stores });
  let written = 0;
  for (; written < steps && needsConversion(store) && actor.stoppedNode === null; written += 1) {
    store.flush();
    actor.advance(1);
  }
  store.crash();
  return { actor, written };
}

/** Each converted state has a random origin. */
function contentOf(store: MemoryStore) {
  const records = recordLines(store).filter((line) => !line.startsWith(hex(singleKey('counters'))));
  return { records, meta: { ...new StateReader(store).meta(), origin: 0 } };
}

describe('the conversion of a state of release 0.6', () => {
  it('keeps the result of each run, and counts it once', () => {
    const { reader } = new StateHarness(released());
    const resultsOf = (name: string) => reader.runs(jobName(name)).map(({ result }) => result);
    expect(['few', 'mixed', 'retried', 'busy'].map(resultsOf)).toEqual([
      ['succeeded', 'failed'],
      ['partially_failed', 'lost'],
      ['succeeded', null],
      [null],
    ]);
    const countedOf = (name: string) =>
      readOutcomes(reader, jobName(name))
        .ranges.flatMap(({ kind, count }) => Array<string>(count).fill(kind))
        .sort();
    expect(['few', 'mixed', 'retried', 'busy', 'gone'].map(countedOf)).toEqual([
      ['failed', 'failed', 'succeeded', 'succeeded', 'succeeded'],
      ['lost', 'missed', 'partially_failed'],
      ['succeeded'],
      ['skipped'],
      ['succeeded'],
    ]);
    const outputs = reader.attemptsOfJob(jobName('few')).map((record) => Buffer.from(reader.output(record)).toString());
    expect(outputs).toEqual(['fine', 'x'.repeat(300)]);
    expect(reasonText(findPlan(reader, jobName('order'), 'early')?.reason)).toBe('job order is disabled');
    const { stored, expected } = readTimeline(reader);
    expect(stored).toEqual(expected);
  });

  it('lets unfinished runs end, and planned runs start', () => {
    const state = new StateHarness(released());
    state.adoptRules();
    state.nowMs = wallMs(T0 + 3_600_000);
    expect([state.startPlans(), state.assignAll()]).toEqual([1, 2]);
    const names = ['retried', 'busy', 'order', 'gone'].map(jobName);
    for (const record of names.flatMap((name) => state.running(name))) state.finish(record, 'success');
    expect(state.reader.latestEntries('open', { limit: 10 })).toEqual([]);
    expect(
      names.map((name) =>
        readOutcomes(state.reader, name).ranges.reduce(
          (sum, { kind, count }) => sum + (kind === 'succeeded' ? count : 0),
          0,
        ),
      ),
    ).toEqual([2, 1, 1, 2]);
    expect(findPlan(state.reader, jobName('order'), 'later')).toMatchObject({ result: 'succeeded' });
  });

  it('has the same result if it is interrupted after any step', () => {
    const whole = released();
    boot(whole);
    vi.spyOn(limits, 'recordsPerStep', 'get').mockReturnValue(1 as typeof limits.recordsPerStep);
    const { written } = boot(released());
    expect(written).toBeGreaterThan(8);
    for (let steps = 1; steps < written; steps += 1) {
      const store = released();
      boot(store, steps);
      expect(needsConversion(store)).toBe(true);
      expect(boot(store).actor.stoppedNode).toBeNull();
      expect(contentOf(store)).toEqual(contentOf(whole));
    }
  });

  it.each(['job', 'execution', 'openRun', 'work', 'note', 'plan'] as const)(
    'stops the node and changes nothing if a record of the table %s is damaged or missing',
    (table) => {
      const { code } = previousTables[table];
      for (const damage of [(value: Uint8Array) => value.with(-1, (value.at(-1) ?? 0) ^ 1), () => null]) {
        const store = released();
        const writes: StoreWrite[] = [];
        store.range(
          { from: Uint8Array.of(code), to: Uint8Array.of(code + 1), limit: 1 },
          (key, value) => writes.push({ key, value: damage(value) }) > 0,
        );
        store.publish(writes);
        const before = recordLines(store);
        expect(boot(store).actor.stoppedNode?.exitCode).toBe(exitCodes.stateDiffers);
        expect(recordLines(store)).toEqual(before);
      }
    },
  );

  it.each([
    ['as soon as one has received it, because no job starts until then', false, 'opened'],
    ['only after a pause if jobs already start', true, 'unavailable'],
  ])('is sent to the next server %s', (_, hasRules, expected) => {
    const store = released();
    const state = new StateHarness(store);
    if (hasRules) state.adoptRules();
    const { actor } = boot(store);
    const askForTurn = (server: string) => {
      actor.asks.length = 0;
      const token = actor.deliverAsk({ type: 'openSnapshot', format: STATE_FORMAT, needsTurn: true }, nodeName(server));
      actor.asks.pop()?.answer({ ok: true, reply: { index: logIndex(1), term: term(1), servers: [] } });
      return actor.replies.find((one) => one.token.askId === token.askId)?.reply as SnapshotOpening;
    };
    const first = askForTurn('s1');
    const id = first.type === 'opened' ? first.id : expect.fail('the first server must wait');
    actor.deliverAsk({ type: 'readSnapshot', id, after: Uint8Array.of(0) }, nodeName('s1'));
    expect(askForTurn('s2').type).toBe('unavailable');
    actor.deliverAsk({ type: 'readSnapshot', id, after: Uint8Array.of(255, 255) }, nodeName('s1'));
    expect(askForTurn('s2').type).toBe(expected);
  });

  it('continues when the disk has room again', () => {
    const [whole, store] = [released(), released()];
    boot(whole);
    store.failure = new StoreFull('no space');
    const { actor } = boot(store, 3);
    expect([actor.stoppedNode, recordLines(store)]).toEqual([null, recordLines(released())]);
    for (let turn = 0; turn < 20 && needsConversion(store); turn += 1) {
      store.flush();
      actor.advance(1_000);
    }
    expect(contentOf(store)).toEqual(contentOf(whole));
  });
});

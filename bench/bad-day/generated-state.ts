import { ConsistencyCheck } from '../../actors/state/consistency-check.ts';
import { dayZones } from '../../actors/state/day-zones.ts';
import { assert } from '../../src/common/assert.ts';
import { epoch, jobName, type LogIndex, nodeName, type WallMs, wallMs, wallNsOf } from '../../src/common/units.ts';
import { applyCommand } from '../../src/state/machine/apply.ts';
import type { AttemptStart, Change } from '../../src/state/machine/changes.ts';
import type { Command } from '../../src/state/machine/commands.ts';
import { Ledger } from '../../src/state/machine/ledger.ts';
import { rowOf } from '../../src/state/machine/log-entries.ts';
import { stateWrites } from '../../src/state/machine/state-writes.ts';
import { StoredTables } from '../../src/state/machine/stored-tables.ts';
import { explainEnding } from '../../src/state/outputs/explain-ending.ts';
import { noRetry } from '../../src/state/runs/launch/launch-rules.ts';
import type { PlannedRunRef } from '../../src/state/runs/records.ts';
import { measureAfter } from '../../src/store/parts.ts';
import type { Store } from '../../src/store/port.ts';
import { DAY_MS, jobCalling, reminderText, timeText, withinMonthMs } from '../reminders/reminder.ts';
import { flush, storedKey } from '../reminders/stored-plans.ts';

/** Numbers of planned runs. */
export interface Backlog {
  readonly waiting: number;
  readonly notDone: number;
  readonly sleeping: number;
}

/** The size of the keys and values of one run, as in a copy of the state. */
export interface RunBytes {
  readonly waiting: number;
  readonly notDone: number;
}

/** A job can have this many open runs. */
const FAILURES_PER_WRITE = 200;
const PLANS_PER_WRITE = 2_000;

const job = jobName(jobCalling('').name);
const node = nodeName('s1');
const error = 'received response code 502, expected 200';
const output = new TextEncoder().encode(`${error}\n`);
const ending = explainEnding({ code: 'error', value: '' }, { job, error, output: new Uint8Array(0) });

/** Applies commands to the state of a stopped server, as if they all were part of its last log entry. */
class OfflineState {
  readonly #store: Store;
  readonly #index: LogIndex;
  readonly #check: ConsistencyCheck;
  readonly #ledger: Ledger;
  #sequence = 0;
  #plans = 0;

  constructor(store: Store) {
    const tables = new StoredTables(store);
    this.#store = store;
    this.#index = tables.appliedIndex();
    this.#check = new ConsistencyCheck(store, this.#index, tables.meta().origin ?? 0);
    this.#ledger = new Ledger(this.#check.records, dayZones);
  }

  async addWaiting(count: number): Promise<void> {
    const nowMs = Date.now();
    for (let done = 1; done <= count; done += 1) {
      this.#plan(wallMs(withinMonthMs(nowMs, done / count)));
      if (done % PLANS_PER_WRITE === 0 || done === count) await this.#write();
    }
  }

  async addFailed(count: number, retryAtMs: WallMs): Promise<void> {
    for (let left = count; left > 0; left -= FAILURES_PER_WRITE) {
      const nowMs = wallMs(Date.now());
      const runs = Array.from({ length: Math.min(left, FAILURES_PER_WRITE) }, () => this.#plan(nowMs));
      const starts = this.#start(runs, nowMs);
      assert(starts.length === runs.length, `only ${starts.length} of ${runs.length} runs have started`);
      const nowNs = wallNsOf(wallMs(Date.now()));
      const times = { startedAtNs: wallNsOf(nowMs), finishedAtNs: nowNs, retryAtMs };
      const failure = { job, node, outcome: 'failed', output, droppedBytes: 0, ending, ...times } as const;
      this.#apply({ type: 'finish', nowNs, items: starts.map(({ stamp }) => ({ ...failure, stamp })) });
      await this.#write();
    }
  }

  #plan(atMs: WallMs): PlannedRunRef {
    const id = storedKey(this.#plans);
    this.#plans += 1;
    const run = { id, job, atMs, input: { params: { key: id, text: reminderText } }, by: '', failure: '' };
    const command: Command = { type: 'setPlannedRun', run, timeText: timeText(atMs) };
    // The steps that follow each command have nothing to do for a new run, but would take much of the time.
    const result = rowOf(command).apply(this.#ledger, command, [], this.#index);
    assert(result.type !== 'refused', 'a run could not be planned');
    return { atMs, job, id };
  }

  #start(runs: readonly PlannedRunRef[], nowMs: WallMs): readonly AttemptStart[] {
    const nowNs = wallNsOf(nowMs);
    const targets = [{ node, epoch: epoch(1) }];
    const assigned = this.#apply({ type: 'startPlannedRuns', nowNs, runs: runs.map((run) => ({ ...run, targets })) });
    return assigned.flatMap((change) => (change.type === 'attemptOpened' ? change.start : []));
  }

  #apply(command: Command): readonly Change[] {
    const changes: Change[] = [];
    this.#sequence += 1;
    const origin = { node, actor: 'bench', epoch: 1, sequence: this.#sequence };
    applyCommand(this.#ledger, this.#index, origin, command, changes);
    return changes;
  }

  async #write(): Promise<void> {
    const writes = stateWrites(this.#ledger.drain(), this.#index);
    this.#store.publish([...writes, ...this.#check.stage(writes, [], this.#index, false)]);
    this.#check.written();
    // The store only reuses pages after a flush, so the file would otherwise be larger than that of a real server.
    await flush(this.#store);
  }
}

const storedBytes = (store: Store): number => measureAfter(store, new Uint8Array(0), Number.POSITIVE_INFINITY).bytes;

/** Adds the planned runs of the day after an outage to a state that has the job of the reminders. */
export async function generateBacklog(store: Store, { waiting, notDone, sleeping }: Backlog): Promise<RunBytes> {
  const state = new OfflineState(store);
  const emptyBytes = storedBytes(store);
  await state.addFailed(notDone, noRetry);
  const notDoneBytes = storedBytes(store) - emptyBytes;
  await state.addFailed(sleeping, wallMs(Date.now() + DAY_MS / 8));
  const failedBytes = storedBytes(store);
  await state.addWaiting(waiting);
  return { waiting: (storedBytes(store) - failedBytes) / waiting, notDone: notDoneBytes / notDone };
}

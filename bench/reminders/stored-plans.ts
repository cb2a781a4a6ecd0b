import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ConsistencyCheck } from '../../actors/state/consistency-check.ts';
import { assert } from '../../src/common/assert.ts';
import { jobName, wallMs } from '../../src/common/units.ts';
import { Ledger } from '../../src/state/machine/ledger.ts';
import { stateWrites } from '../../src/state/machine/state-writes.ts';
import { StoredTables } from '../../src/state/machine/stored-tables.ts';
import { findPlan } from '../../src/state/runs/planned/find-plan.ts';
import type { PlannedRecord } from '../../src/state/runs/planned/planned-record.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import type { Store } from '../../src/store/port.ts';
import { jobCalling, reminderText, timeText, withinMonthMs } from './reminder.ts';

const PLANS_PER_WRITE = 500;

export const storedKey = (index: number): string => `order-${String(index).padStart(7, '0')}`;

/**
 * Fills the states of stopped servers up to `count` planned runs, which are due within 30 days. They are copies of the
 * run with `storedKey(0)`, which the API has planned. A million requests would take a quarter of an hour.
 */
export const writePlans = (dataDirectories: readonly string[], count: number): Promise<void> =>
  changeStates(dataDirectories, (store) => addCopies(store, count));

/** Changes the state of one of these stopped servers, and copies it to the others. */
export async function changeStates<Result>(
  dataDirectories: readonly string[],
  change: (store: Store) => Promise<Result>,
): Promise<Result> {
  const indexes: number[] = [];
  for (const directory of dataDirectories) {
    indexes.push(await withState(directory, (store) => new StoredTables(store).appliedIndex()));
  }
  // All logs contain the entries of the server that has applied the fewest.
  const source = dataDirectories[indexes.indexOf(Math.min(...indexes))];
  assert(source !== undefined, 'there must be a server');
  const result = await withState(source, change);
  for (const directory of dataDirectories.filter((one) => one !== source)) {
    rmSync(join(directory, 'state'), { recursive: true });
    cpSync(join(source, 'state'), join(directory, 'state'), { recursive: true });
  }
  return result;
}

export async function withState<Result>(dataDirectory: string, use: (store: Store) => Result): Promise<Result> {
  const store = lmdbStores(dataDirectory).open('state', 'write');
  try {
    return await use(store);
  } finally {
    await new Promise<void>((resolve) => store.close(resolve));
  }
}

async function addCopies(store: Store, count: number): Promise<void> {
  const tables = new StoredTables(store);
  const index = tables.appliedIndex();
  const model = findPlan(tables, jobName(jobCalling('').name), storedKey(0));
  assert(model !== undefined, 'the first run must have been planned');
  const check = new ConsistencyCheck(store, index, tables.meta().origin ?? 0);
  const ledger = new Ledger(check.records);
  const nowMs = Date.now();
  for (let first = 1; first < count; first += PLANS_PER_WRITE) {
    for (let at = first; at < Math.min(count, first + PLANS_PER_WRITE); at += 1) {
      ledger.runs.plans.change(undefined, 'plan', copyOf(model, storedKey(at), withinMonthMs(nowMs, at / count)));
    }
    // These records are new, so the hash needn't look up what they replace.
    const writes = stateWrites(ledger.drain(), index).map((write) => ({
      ...write,
      isNew: write.name.includes('\0order-'),
    }));
    store.publish([...writes, ...check.stage(writes, [], index, false)]);
    check.written();
    await new Promise(setImmediate);
  }
  await flush(store);
}

export const flush = (store: Store): Promise<void> =>
  new Promise((resolve, reject) => store.makeDurable((error) => (error === null ? resolve() : reject(error))));

const copyOf = (model: PlannedRecord, key: string, atMs: number): PlannedRecord => ({
  ...model,
  scheduledAtMs: wallMs(atMs),
  input: { ...model.input, params: { key, text: reminderText } },
  plan: { ...model.plan, id: key, startsAtMs: wallMs(atMs), timeText: timeText(atMs) },
});

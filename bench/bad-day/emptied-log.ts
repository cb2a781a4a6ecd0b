import { compactionWrites } from '../../actors/log/append-queue.ts';
import { createRaftCore, readLog } from '../../actors/log/log-store.ts';
import { assert } from '../../src/common/assert.ts';
import { monoMs } from '../../src/common/units.ts';
import { StoredTables } from '../../src/state/machine/stored-tables.ts';
import { lmdbStores } from '../../src/store/lmdb-store.ts';
import { withState } from '../reminders/stored-plans.ts';
import { Prng } from '../support/prng.ts';

/** Deletes the applied entries of a stopped server. They lack the generated runs, so a new server must copy the state. */
export async function emptyLog(dataDirectory: string): Promise<void> {
  const index = await withState(dataDirectory, (state) => new StoredTables(state).appliedIndex());
  const store = lmdbStores(dataDirectory).open('log', 'write');
  const { identity, hardState, log } = readLog(store);
  assert(identity !== null, 'the server must have a cluster');
  const core = createRaftCore({ random: new Prng(1), monoNow: () => monoMs(0) }, 1, identity, hardState, log);
  const term = core.termAt(index);
  assert(term !== null, 'applied entries must be in the log');
  const to = { index, term, servers: core.serversAt(index) };
  const writes = compactionWrites({ after: log.base, to, isFirst: true });
  const error = await new Promise<Error | null>((resolve) => store.commit(writes, resolve));
  await new Promise<void>((resolve) => store.close(resolve));
  if (error !== null) throw error;
}

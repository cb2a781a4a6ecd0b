// Replaces `src/store/lmdb-store.ts` in a server under Wine, where LMDB hangs when it opens a store. The server must run
// on a single thread.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StoreDirectory } from '../../../../src/store/port.ts';
import { type MemoryStore, MemoryStores } from '../../../support/fakes/memory-store.ts';

const stores = new MemoryStores();
/** A store in memory only completes its commits when it is flushed. */
const opened = new Set<MemoryStore>();
setInterval(() => {
  for (const store of opened) store.flush();
}, 5).unref();

export const lmdbStores = (directory: string): StoreDirectory => ({
  has: (name) => stores.has(name),
  remove: (name) => stores.remove(name),
  open(name) {
    // The server looks at this file to detect a copied or deleted data directory.
    mkdirSync(join(directory, name), { recursive: true });
    writeFileSync(join(directory, name, 'data.mdb'), '', { flag: 'a' });
    opened.add(stores.open(name));
    return stores.open(name);
  },
});

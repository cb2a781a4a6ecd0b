import type { ReadOnlyStore, StoreReads } from './port.ts';

const watchedReads = (reads: StoreReads, onRecord: () => void): StoreReads => ({
  get(key) {
    onRecord();
    return reads.get(key);
  },
  read(key, decode) {
    onRecord();
    return reads.read(key, decode);
  },
  range(options, visit) {
    onRecord();
    reads.range(options, (key, value) => {
      onRecord();
      return visit(key, value);
    });
  },
});

/** Returns a store that calls `onRecord` before each record that is read. This function can throw to end the read. */
export const watchedStore = (store: ReadOnlyStore, onRecord: () => void): ReadOnlyStore => ({
  ...watchedReads(store, onRecord),
  snapshot() {
    const snapshot = store.snapshot();
    return { ...watchedReads(snapshot, onRecord), close: () => snapshot.close() };
  },
  refresh: () => store.refresh(),
  space: () => store.space(),
  reusableBytes: () => store.reusableBytes(),
});

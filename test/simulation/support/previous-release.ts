import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import type { ConsistencyCheck } from '../../../actors/state/consistency-check.ts';
import { logIndex } from '../../../src/common/units.ts';
import type * as backups from '../../../src/state/backups/backup.ts';
import type { stateWrites } from '../../../src/state/machine/state-writes.ts';
import type { Store } from '../../../src/store/port.ts';
import { MemoryStore } from '../../support/fakes/memory-store.ts';
import { decisionsOf } from './decisions.ts';
import { type Entries, type Release, Replica } from './replica.ts';

/** What the previous release has done with a log. */
export interface Recording {
  /** Only set for the logs of `branch-logs.ts`. */
  readonly name?: string | undefined;
  readonly entries: Entries;
  /** For each entry: see `decisionsOf`. */
  readonly decisions: readonly (readonly string[])[];
  /** Its store after some of the entries, in their order. */
  readonly stores: readonly MemoryStore[];
}

interface PreviousRelease extends Release, Pick<typeof backups, 'FrameParser' | 'decodeFrame'> {
  readonly ConsistencyCheck: typeof ConsistencyCheck;
  readonly stateWrites: typeof stateWrites;
}

const previousModules = [
  ...['apply', 'ledger', 'log-entries', 'state-reader', 'state-writes'].map((name) => `src/state/machine/${name}`),
  'src/state/backups/backup',
  'actors/state/consistency-check',
];

/** Loads the state machine of the previous release. `program`: the file `dist/bundle/actors/main.js` of its build. */
export async function loadPreviousRelease(program: string): Promise<PreviousRelease> {
  const urls = previousModules.map((name) => pathToFileURL(path.resolve(program, '../../..', `${name}.js`)).href);
  return Object.assign({}, ...(await Promise.all(urls.map((url) => import(/* @vite-ignore */ url)))));
}

/** Applies a log with the code of the previous release. `copiedAfter`: the entries after which its store is copied. */
export function record(release: PreviousRelease, entries: Entries, copiedAfter: readonly number[]): Recording {
  const store = new MemoryStore();
  const check = new release.ConsistencyCheck(store, logIndex(0), 0);
  const stateWrites: Release['stateWrites'] = (changes, index) => {
    const writes = release.stateWrites(changes, index);
    const hashes = check.stage(writes, null, index, false);
    check.written();
    return [...writes, ...hashes];
  };
  const replica = new Replica(store, { ...release, stateWrites });
  const stores: MemoryStore[] = [];
  const decisions: (readonly string[])[] = [];
  for (const entry of entries) {
    decisions.push(decisionsOf(replica, replica.apply(entry)));
    if (copiedAfter.includes(replica.index)) stores.push(store.snapshot());
  }
  return { entries, decisions, stores };
}

/** Returns the writes that create this content. */
export function recordsOf(store: Pick<Store, 'range'>): readonly { key: Uint8Array; value: Uint8Array }[] {
  const records: { key: Uint8Array; value: Uint8Array }[] = [];
  store.range({ from: null, to: null }, (key, value) => records.push({ key, value }) > 0);
  return records;
}

interface SavedRecording extends Pick<Recording, 'name' | 'decisions'> {
  readonly entries: readonly string[];
  readonly stores: readonly (readonly (readonly [key: string, value: string])[])[];
}

const fileOf = (release = '0.13'): string => `test/fixtures/decisions-${release}.json.br`;
const toText = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const toBytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));
const root = path.resolve(import.meta.dirname, '../../..');

export function saveRecordings(recordings: readonly Recording[], release?: '0.13-plans' | '0.13-branches'): void {
  const saved = recordings.map(
    ({ name, entries, decisions, stores }): SavedRecording => ({
      name,
      entries: entries.map(toText),
      decisions,
      stores: stores.map((store) => recordsOf(store).map(({ key, value }) => [toText(key), toText(value)])),
    }),
  );
  writeFileSync(path.join(root, fileOf(release)), brotliCompressSync(JSON.stringify(saved)));
}

export function readRecordings(
  release?: '0.6' | '0.7' | '0.8' | '0.11-plans' | '0.12-plans' | '0.13-plans' | '0.13-branches',
): readonly Recording[] {
  const saved: readonly SavedRecording[] = JSON.parse(
    String(brotliDecompressSync(readFileSync(path.join(root, fileOf(release))))),
  );
  return saved.map(({ name, entries, decisions, stores }) => ({
    name,
    entries: entries.map(toBytes),
    decisions,
    stores: stores.map((records) => {
      const store = new MemoryStore();
      store.publish(records.map(([key, value]) => ({ key: toBytes(key), value: toBytes(value) })));
      return store;
    }),
  }));
}

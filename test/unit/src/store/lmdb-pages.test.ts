import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Prng } from '../../../../bench/support/prng.ts';
import { findDamagedPage } from '../../../../src/store/lmdb-pages.ts';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import { type Store, StoreDamaged, type StoreWrite } from '../../../../src/store/port.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'carillon-pages-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

const dataFile = (): string => join(directory, 'log', 'data.mdb');
/** LMDB uses the page size of the system, which is 16 KiB on a Mac. */
const pageBytes = (): number => readFileSync(dataFile()).readUInt32LE(48);
const open = (): Store => lmdbStores(directory).open('log', 'write');
const closed = (store: Store): Promise<void> => new Promise((resolve) => store.close(resolve));
const committed = (store: Store, writes: readonly StoreWrite[]): Promise<void> =>
  new Promise((resolve, reject) => store.commit(writes, (error) => (error === null ? resolve() : reject(error))));

const key = (number: number): Uint8Array => Buffer.from(`key ${number}`);
const write = (number: number, valueBytes: number): StoreWrite => ({
  key: key(number),
  value: Buffer.alloc(valueBytes, number),
});

/** Returns where the last page of the newest snapshot ends. */
function neededBytes(): number {
  const file = readFileSync(dataFile());
  const lastPages = [0, pageBytes()].map(
    (at) => [file.readBigUInt64LE(at + 152), file.readBigUInt64LE(at + 144)] as const,
  );
  const [, lastPage = 0n] = lastPages.reduce((best, meta) => (meta[0] > best[0] ? meta : best));
  return (Number(lastPage) + 1) * pageBytes();
}

describe('the data file of an LMDB store', () => {
  it.each([
    ['small values', 100],
    ['large values in separate pages', 20_000],
  ])('an LMDB file is rejected if it is truncated: %s', async (_, valueBytes) => {
    const store = open();
    for (let number = 0; number < 200; number += 10) {
      await committed(
        store,
        Array.from({ length: 10 }, (_, at) => write(number + at, valueBytes)),
      );
    }
    await closed(store);
    truncateSync(dataFile(), 5 * pageBytes());
    expect(open).toThrow(StoreDamaged);
    expect(open).toThrow(`${dataFile()} is incomplete`);
  });

  it('an LMDB file is rejected even if only the last written value is missing', async () => {
    const store = open();
    for (const number of [1, 2, 3]) await committed(store, [write(number, 100_000)]);
    await closed(store);
    // The value is followed by pages of B-trees. They may be unused, because each commit writes its trees to other
    // pages.
    truncateSync(dataFile(), statSync(dataFile()).size - 80 * 1_024);
    expect(open).toThrow(StoreDamaged);
  });

  it('an LMDB file is accepted after any sequence of commits, even if its last page was never written', async () => {
    const prng = new Prng(1);
    const sizes = [10, 500, 3_000, 30_000];
    let shortOnes = 0;
    for (let life = 0; life < 40; life += 1) {
      const store = open();
      for (let commit = 0; commit < 3; commit += 1) {
        const writes = Array.from({ length: 12 }, () => {
          const number = prng.below(300);
          const isRemoved = prng.below(4) === 0;
          return isRemoved ? { key: key(number), value: null } : write(number, sizes[prng.below(4)] ?? 0);
        });
        await committed(
          store,
          writes.flatMap((each) => (prng.below(3) === 0 ? [each, { ...each, value: null }] : [each])),
        );
      }
      await closed(store);
      expect(findDamagedPage(join(directory, 'log'))).toBeNull();
      if (statSync(dataFile()).size < neededBytes()) shortOnes += 1;
    }
    expect(shortOnes).toBeGreaterThan(0);
  });

  it('an LMDB file counts as damaged if a page in use is zeroed, and remains usable if an unused page is zeroed', async () => {
    let store = open();
    for (let number = 0; number < 300; number += 10) {
      await committed(
        store,
        Array.from({ length: 10 }, (_, at) => write(number + at, at === 0 ? 10_000 : 100)),
      );
    }
    await committed(
      store,
      Array.from({ length: 100 }, (_, number) => ({ key: key(number), value: null })),
    );
    await closed(store);
    const whole = readFileSync(dataFile());
    const size = pageBytes();
    const counts = { damaged: 0, unused: 0 };
    for (let at = 0; at < whole.length; at += size) {
      const zeroed = Buffer.from(whole);
      zeroed.fill(0, at, at + size);
      writeFileSync(dataFile(), zeroed);
      if (findDamagedPage(join(directory, 'log')) !== null) {
        counts.damaged += 1;
        continue;
      }
      counts.unused += 1;
      store = open();
      const keys: string[] = [];
      store.range({ from: null, to: null }, (found) => keys.push(Buffer.from(found).toString()) > 0);
      expect(keys).toHaveLength(200);
      await committed(store, [write(1, 100), write(2, 10_000)]);
      await closed(store);
    }
    expect(counts.damaged * size).toBeGreaterThan(80 * 1_024);
    expect(counts.unused * size).toBeGreaterThan(80 * 1_024);
  });
});

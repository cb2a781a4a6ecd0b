import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import { StoreFull, type StoreWrite } from '../../../../src/store/port.ts';
import { needsProc } from '../../../support/processes/programs.ts';

const bytes = (text: string) => new TextEncoder().encode(text);

/** Mounts a file system of 24 MB. Returns null if the machine doesn't allow that. */
function mountSmallDisk(): string | null {
  const directory = mkdtempSync(join(tmpdir(), 'carillon-full-'));
  const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=24m', 'tmpfs', directory]);
  if (status === 0) return directory;
  rmSync(directory, { recursive: true });
  return null;
}

const smallDisk = mountSmallDisk();

it('reading an LMDB store sets no timer, which would wake up the thread again', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'carillon-timer-'));
  const store = lmdbStores(directory).open('state', 'write');
  const timers = (): number => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
  const before = timers();
  for (const value of ['one', 'two']) {
    store.publish([{ key: bytes('a'), value: bytes(value) }]);
    expect(store.get(bytes('a'))).toEqual(bytes(value));
  }
  expect(timers()).toBe(before);
  await new Promise<void>((resolve) => store.close(resolve));
  rmSync(directory, { recursive: true });
});

describe('closing an LMDB store', () => {
  it('closing a store completes pending commits, and then reports that the files are closed', needsProc, async () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-close-'));
    const holds = (): boolean => readdirSync('/proc/self/fd').some((fd) => linkOf(fd).startsWith(directory));
    const store = lmdbStores(directory).open('log', 'write');
    store.commit([{ key: bytes('a'), value: bytes('b') }], () => undefined);
    expect(holds()).toBe(true);
    await new Promise<void>((resolve) => store.close(resolve));
    expect(holds()).toBe(false);
    rmSync(directory, { recursive: true });
  });
});

it('an LMDB store is readable only by its owner and group, even if everyone could read it before', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'carillon-mode-'));
  const file = join(directory, 'log', 'data.mdb');
  for (let life = 0; life < 2; life += 1) {
    const store = lmdbStores(directory).open('log', 'write');
    expect(statSync(file).mode & 0o777).toBe(0o640);
    await new Promise<void>((resolve) => store.close(resolve));
    chmodSync(file, 0o644);
  }
  rmSync(directory, { recursive: true });
});

function linkOf(descriptor: string): string {
  try {
    return readlinkSync(`/proc/self/fd/${descriptor}`);
  } catch {
    // This descriptor was only open while the folder was read.
    return '';
  }
}

describe.skipIf(smallDisk === null)('an LMDB store on a full disk', () => {
  const directory = smallDisk ?? '';
  const ballast = join(directory, 'ballast');

  beforeEach(() => {
    const { bavail, bsize } = statfsSync(directory);
    writeFileSync(ballast, new Uint8Array(bavail * bsize - (1 << 20)));
  });

  afterEach(() => {
    spawnSync('umount', ['-l', directory]);
    rmSync(directory, { recursive: true });
  });

  it('on a full disk, returns StoreFull, retains committed data, and accepts writes again once there is space', async () => {
    const store = lmdbStores(directory).open('log', 'write');
    const write = (writes: readonly StoreWrite[]) =>
      new Promise<Error | null>((resolve) => store.commit(writes, resolve));
    const commit = (key: string, size: number) => write([{ key: bytes(key), value: new Uint8Array(size) }]);
    expect(await commit('small', 10)).toBe(null);
    const many = Array.from({ length: 2_000 }, (_, at) => ({ key: bytes(`many ${at}`), value: new Uint8Array(1_500) }));
    const failed = [write(many), commit('with it', 10)];
    for (const error of await Promise.all(failed)) expect(error).toBeInstanceOf(StoreFull);
    // If LMDB tried to write such values, the process would crash after a few failures.
    for (let time = 0; time < 50; time += 1) expect(await commit('large', 4 << 20)).toBeInstanceOf(StoreFull);
    expect(store.get(bytes('small'))?.length).toBe(10);
    for (const key of ['many 0', 'with it', 'large']) expect(store.get(bytes(key))).toBe(undefined);
    rmSync(ballast);
    expect(await commit('large', 4 << 20)).toBe(null);
    expect(store.get(bytes('large'))?.length).toBe(4 << 20);
    store.close();
  });
});

describe('an LMDB store', () => {
  it.each(['log', 'state'] as const)('reports the reusable space in its file: %s', async (name) => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-store-'));
    const store = lmdbStores(directory, { mapSizeBytes: 64 << 20 }).open(name, 'write');
    const write = async (writes: readonly StoreWrite[]): Promise<void> => {
      const done = (resolve: () => void) => (error: Error | null) => {
        expect(error).toBe(null);
        resolve();
      };
      if (name === 'state') store.publish(writes);
      await new Promise<void>((resolve) => {
        if (name === 'state') store.makeDurable(done(resolve));
        else store.commit(writes, done(resolve));
      });
    };
    const fileBytes = (): number => statSync(join(directory, name, 'data.mdb')).size;
    const keys = Array.from({ length: 40 }, (_, at) => bytes(`key ${String(at).padStart(2, '0')}`));
    const value = new Uint8Array(100_000);
    expect(store.reusableBytes()).toBe(0);
    await write(keys.map((key) => ({ key, value })));
    expect(store.reusableBytes()).toBeLessThan(value.length);
    await write(keys.map((key) => ({ key, value: null })));
    // The pages can be reused after two more commits, because no reader sees them any more.
    for (const key of keys.slice(0, 2)) await write([{ key, value: bytes('small') }]);
    const [reusable, before] = [store.reusableBytes(), fileBytes()];
    expect(reusable).toBeGreaterThan(0.45 * before);
    await write(keys.slice(0, 36).map((key) => ({ key, value })));
    expect(fileBytes()).toBe(before);
    expect(store.reusableBytes()).toBeLessThan(reusable - 18 * value.length);
    store.close();
    rmSync(directory, { recursive: true });
  });

  it('shows a commit to readers by the time the writer is notified', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-store-'));
    const port = lmdbStores(directory, { mapSizeBytes: 16 << 20 });
    const writer = port.open('log', 'write');
    const reader = port.open('log', 'read');
    for (let round = 0; round < 200; round += 1) {
      reader.get(bytes('round'));
      await new Promise<void>((resolve) => {
        writer.commit([{ key: bytes('round'), value: bytes(String(round)) }], () => resolve());
      });
      expect(new TextDecoder().decode(reader.get(bytes('round')))).toBe(String(round));
    }
    reader.close();
    writer.close();
    rmSync(directory, { recursive: true });
  });

  it('stores values of different lengths in one commit, and copies them before `commit` returns', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'carillon-store-'));
    const store = lmdbStores(directory, { mapSizeBytes: 16 << 20 }).open('log', 'write');
    const lengths = [0, 1, 63, 64, 65, 0, 5_000, 3, 100_000];
    const writes = lengths.map((length, at) => ({
      key: bytes(`key ${at}`),
      value: new Uint8Array(length).fill(at),
    }));
    const committed = new Promise<Error | null>((resolve) => store.commit(writes, resolve));
    for (const { value } of writes) value.fill(0xff);
    expect(await committed).toBe(null);
    for (const [at, length] of lengths.entries()) {
      const expected = new Uint8Array(length).fill(at);
      expect(store.read(bytes(`key ${at}`), (value) => Buffer.compare(value, expected))).toBe(0);
      expect(store.get(bytes(`key ${at}`))).toEqual(expected);
    }
    expect(store.read(bytes('none'), () => 'found')).toBe(undefined);
    store.close();
    rmSync(directory, { recursive: true });
  });
});

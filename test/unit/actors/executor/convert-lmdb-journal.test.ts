import { cpSync, existsSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Journal } from '../../../../actors/executor/journal.ts';
import { openJournalFile, readJournal } from '../../../../actors/executor/open-journal.ts';
import { oldestCompatibleRelease } from '../../../../src/common/version.ts';
import { crc32c } from '../../../../src/encoding/crc32c.ts';
import { DecodeError, encodePlain, type Plain } from '../../../../src/encoding/msgpack.ts';
import { readBootId } from '../../../../src/platform/boot-id.ts';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import type { StoreWrite } from '../../../../src/store/port.ts';
import { entryOf, epochWrite, idOf } from '../../../support/journal-writes.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

/** `before` is called before each step that changes the disk. */
const steps = vi.hoisted(() => ({ before: (): void => {} }));
vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  const watched = (['writeFileSync', 'openSync', 'ftruncateSync', 'renameSync', 'rmSync'] as const).map((name) => [
    name,
    (...args: unknown[]) => {
      steps.before();
      return Reflect.apply(fs[name], fs, args);
    },
  ]);
  return { ...fs, ...Object.fromEntries(watched) };
});

let folder: TemporaryFolder;
let data: string;

const fixed = (kind: number, ...fields: Plain[]) => ({ key: Uint8Array.of(kind), value: encodePlain([1, ...fields]) });
const keyOf = (number: number) => Buffer.from(`\x10${idOf(number)}`);
const started = (number: number, ...job: string[]): StoreWrite => ({
  key: keyOf(number),
  value: encodePlain([1, idOf(number), 'shell', 5n, null, null, ...job]),
});

function aheadFrame(...writes: StoreWrite[]): Buffer {
  const body = encodePlain(writes.map(({ key, value }) => [key, value]));
  const head = Buffer.alloc(8);
  head.writeUInt32BE(body.length, 0);
  head.writeUInt32BE(crc32c(body), 4);
  return Buffer.concat([head, body]);
}

beforeEach(async () => {
  folder = new TemporaryFolder();
  data = join(folder.path, 'data');
  const store = lmdbStores(data).open('work', 'write');
  // The term and the second attempt lack the fields that later releases added.
  const stored = [fixed(1, 7, readBootId(), 1), fixed(2, 3), fixed(3, 8), started(1, 'job1'), started(2)];
  await new Promise((done) => store.commit(stored, done));
  await new Promise<void>((closed) => store.close(closed));
  writeFileSync(join(data, 'oldest-release'), '0.6.0\n');
  writeFileSync(join(data, 'work/ahead-8'), new Uint8Array(20));
  writeFileSync(join(data, 'work/ahead-9'), aheadFrame(started(3, 'job1'), started(4, 'job1')));
  const forgets = aheadFrame({ key: keyOf(1), value: null }, { key: keyOf(4), value: null });
  writeFileSync(join(data, 'work/ahead-10'), Buffer.concat([forgets, aheadFrame(started(5)).subarray(0, 20)]));
});

afterEach(() => folder.remove());

const expected = { term: 3, clusterId: null, since: 1, entries: [{ ...entryOf(2), job: null }, entryOf(3)] };

/** Does what the executor does when it starts. */
async function start(directory: string) {
  const journal = new Journal(await openJournalFile(directory));
  const contents = journal.read(readBootId());
  expect(await new Promise((done) => journal.beginEpoch(epochWrite(8, readBootId()), done))).toBeNull();
  journal.close();
  return contents;
}

it('reading an old journal does not convert it', async () => {
  expect(await readJournal(data)).toMatchObject({ ...expected, epoch: 7 });
  expect(existsSync(join(data, 'work/journal'))).toBe(false);
});

it('a conversion that is killed before any of its steps loses nothing, and older releases never miss a journal', async () => {
  const copies: string[] = [];
  steps.before = () => {
    copies.push(join(folder.path, `killed-${copies.length}`));
    cpSync(data, copies.at(-1) ?? '', { recursive: true });
  };
  await start(data).finally(() => {
    steps.before = () => {};
  });
  expect(copies.length).toBeGreaterThan(8);
  for (const copy of [...copies, data]) {
    if (existsSync(join(copy, 'work/journal')))
      expect(readFileSync(join(copy, 'oldest-release'), 'utf8')).toBe(`${oldestCompatibleRelease}\n`);
    expect(await start(copy)).toMatchObject(expected);
    expect(readdirSync(join(copy, 'work')).sort()).toEqual(['journal', 'journal.next']);
    expect(await readJournal(copy)).toMatchObject({ ...expected, epoch: 8 });
  }
});

it.runIf(readBootId() !== '').each([
  ['file of changes', () => writeFileSync(join(data, 'work/ahead-9'), new Uint8Array(20))],
  ['store', () => truncateSync(join(data, 'work/data.mdb'), 8_192)],
])('an old journal with a damaged %s is refused', async (_, damage) => {
  damage();
  await expect(start(data)).rejects.toThrow(DecodeError);
});

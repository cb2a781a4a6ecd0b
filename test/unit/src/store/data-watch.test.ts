import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { DataWatch } from '../../../../src/store/data-watch.ts';
import { lmdbStores } from '../../../../src/store/lmdb-store.ts';
import type { Store } from '../../../../src/store/port.ts';
import { TemporaryFolder } from '../../../support/temporary-folder.ts';

let folder: TemporaryFolder;
let stores: readonly Store[];
let data: string;

beforeEach(() => {
  folder = new TemporaryFolder();
  data = path.join(folder.path, 'data');
  mkdirSync(path.join(data, 'work'), { recursive: true });
  const directory = lmdbStores(data, { mapSizeBytes: 1 << 20 });
  stores = (['log', 'state'] as const).map((name) => directory.open(name, 'write'));
});

afterEach(async () => {
  await Promise.all(stores.map((store) => new Promise<void>((closed) => store.close(closed))));
  folder.remove();
});

const remove = (...parts: readonly string[]): void => rmSync(path.join(data, ...parts), { recursive: true });
const rename = (...parts: readonly string[]): void =>
  renameSync(path.join(data, ...parts), path.join(folder.path, 'elsewhere'));
/** Replaces a file or folder with a copy, as a backup program does when it restores it. */
const replace = (...parts: readonly string[]): void => {
  const copy = path.join(folder.path, 'copy');
  cpSync(path.join(data, ...parts), copy, { recursive: true });
  rename(...parts);
  renameSync(copy, path.join(data, ...parts));
};

const losses: readonly (readonly [title: string, lose: () => void, told: string])[] = [
  ['the data directory was deleted', () => remove(), 'data was deleted'],
  ['the data directory was renamed', () => rename(), 'data was deleted, moved or unmounted'],
  ['the data directory was replaced by a copy', () => replace(), 'data/log/data.mdb was replaced'],
  [
    'the data directory is an empty mount point',
    () => {
      rename();
      mkdirSync(data);
    },
    'data/log was deleted, moved or unmounted',
  ],
  ['log/ was deleted', () => remove('log'), 'data/log was deleted'],
  ['state/ was renamed', () => rename('state'), 'data/state was deleted, moved'],
  ['work/ was replaced', () => replace('work'), 'data/work was replaced'],
  ['a data file was deleted', () => remove('state', 'data.mdb'), 'data/state/data.mdb was deleted'],
  ['a lock file was deleted', () => remove('log', 'lock.mdb'), 'data/log/lock.mdb was deleted'],
  ['the checkpoint was deleted', () => remove('state', 'anchor'), 'data/state/anchor was deleted'],
];

it.each(losses)('detects that %s', (_, lose, told) => {
  const watch = new DataWatch(data);
  expect(watch.findLoss()).toBeNull();
  lose();
  expect(watch.findLoss()).toContain(told);
});

it('reports a loss without being asked', async () => {
  const watch = new DataWatch(data);
  const reported = new Promise<string>((resolve) => watch.start(resolve));
  remove('log');
  expect(await reported).toBe(watch.findLoss());
});

it('ignores changes of files that a running node creates, replaces and deletes', () => {
  const watch = new DataWatch(data);
  stores[1]?.publish([{ key: Buffer.from('a'), value: Buffer.alloc(100_000) }]);
  writeFileSync(path.join(data, 'members'), '');
  mkdirSync(path.join(data, 'snapshot'));
  remove('snapshot');
  remove('members');
  expect(watch.findLoss()).toBeNull();
});

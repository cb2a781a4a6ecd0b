import { describe, expect, it } from 'vitest';
import type { JournalEntry } from '../../../../actors/executor/core/types.ts';
import { Journal } from '../../../../actors/executor/journal.ts';
import { epoch, executionId, jobName, nodeName, stamp, wallNs } from '../../../../src/common/units.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import { MemoryFiles } from '../../../support/fakes/memory-files.ts';
import { MemoryStore } from '../../../support/fakes/memory-store.ts';

const idOf = (number: number) => executionId(stamp(1_700_000_000_000_000_000n + BigInt(number)), nodeName('n0'));

const begun = (number: number): { readonly type: 'entry'; readonly entry: JournalEntry } => ({
  type: 'entry',
  entry: {
    id: idOf(number),
    job: jobName('job1'),
    executor: 'shell',
    startedAtNs: wallNs(5n),
    process: null,
    end: null,
  },
});

const forgotten = (number: number) => ({ type: 'forget', id: idOf(number) }) as const;

class Disk {
  readonly store = new MemoryStore();
  readonly files = new MemoryFiles();

  open(): Journal {
    return new Journal(this.store, this.files);
  }

  checkpoint(journal: Journal): Error | null | undefined {
    let outcome: Error | null | undefined;
    journal.checkpoint([], (error) => {
      outcome = error;
    });
    this.store.flush();
    return outcome;
  }

  /** Returns the executions that the journal contains after a restart. */
  found(): string[] {
    return this.open()
      .read('')
      .entries.map(({ id }) => id);
  }
}

describe("the journal of a node's executions", () => {
  it('returns all appended entries after a restart, whether or not they are in the store', () => {
    const disk = new Disk();
    const journal = disk.open();
    journal.read('');
    journal.append([begun(1), begun(2)]);
    expect(disk.found()).toEqual([idOf(1), idOf(2)]);
    expect(disk.checkpoint(journal)).toBe(null);
    expect([disk.store.size, disk.files.numbers()]).toEqual([2, []]);
    journal.append([forgotten(1), begun(3)]);
    expect(disk.found()).toEqual([idOf(2), idOf(3)]);
    expect(disk.checkpoint(journal)).toBe(null);
    expect(disk.found()).toEqual([idOf(2), idOf(3)]);
  });

  it('the journal writes nothing to the store for executions that began and were forgotten between two checkpoints', () => {
    const disk = new Disk();
    const journal = disk.open();
    journal.read('');
    journal.append([begun(1)]);
    journal.append([forgotten(1)]);
    let keys = 0;
    const commit = disk.store.commit.bind(disk.store);
    disk.store.commit = (writes, done) => {
      keys += writes.length;
      commit(writes, done);
    };
    disk.checkpoint(journal);
    expect([keys, disk.files.numbers()]).toEqual([0, []]);
  });

  it('keeps changes made during a checkpoint', () => {
    const disk = new Disk();
    const journal = disk.open();
    journal.read('');
    journal.append([begun(1), begun(2)]);
    journal.checkpoint([], () => undefined);
    expect(journal.isCheckpointing).toBe(true);
    journal.append([forgotten(1), begun(3)]);
    expect(disk.found()).toEqual([idOf(2), idOf(3)]);
    disk.store.flush();
    expect(journal.isCheckpointing).toBe(false);
    expect(disk.found()).toEqual([idOf(2), idOf(3)]);
    disk.checkpoint(journal);
    expect([disk.store.size, disk.files.numbers()]).toEqual([2, []]);
  });

  it('the journal keeps its files until their entries are in the store, so that a full disk causes no loss', () => {
    const disk = new Disk();
    const journal = disk.open();
    journal.read('');
    journal.append([begun(1), begun(2)]);
    disk.store.failure = new StoreFull();
    expect(disk.checkpoint(journal)).toBeInstanceOf(StoreFull);
    journal.append([forgotten(1)]);
    expect(disk.found()).toEqual([idOf(2)]);
    disk.store.failure = null;
    expect(disk.checkpoint(journal)).toBe(null);
    expect(disk.files.numbers()).toEqual([]);
    expect(disk.found()).toEqual([idOf(2)]);
  });

  it('forgotten entries free disk space, even if the disk is too full to record that they are forgotten', () => {
    const disk = new Disk();
    const journal = disk.open();
    journal.read('');
    journal.append([begun(1), begun(2)]);
    disk.files.failure = new StoreFull('no space');
    expect(() => journal.append([forgotten(1), begun(3)])).toThrow(StoreFull);
    expect(disk.found()).toEqual([idOf(1), idOf(2)]);
    expect(disk.checkpoint(journal)).toBe(null);
    expect(disk.files.numbers()).toEqual([]);
    expect(disk.found()).toEqual([idOf(2)]);
  });

  it('returns the same entries if a file was not deleted after its checkpoint', () => {
    const disk = new Disk();
    const journal = disk.open();
    journal.read('');
    journal.append([begun(1), begun(2), forgotten(1)]);
    const [file = 0] = disk.files.numbers();
    const bytes = disk.files.read(file);
    disk.checkpoint(journal);
    disk.files.replace(file, bytes);
    expect(disk.found()).toEqual([idOf(2)]);
  });

  it('a file that a machine crash has damaged is no longer read once its readable part is in the store', () => {
    const disk = new Disk();
    const before = disk.open();
    before.read('');
    before.append([begun(1)]);
    const [file = 0] = disk.files.numbers();
    const damaged = new Uint8Array([...disk.files.read(file), ...new Uint8Array(20)]);
    disk.files.replace(file, damaged);
    const journal = disk.open();
    journal.read('boot-2');
    journal.checkpoint([{ type: 'epoch', epoch: epoch(7), bootId: 'boot-2', since: epoch(7) }], () => undefined);
    disk.store.flush();
    // The node crashed after the checkpoint, but before the file was deleted.
    disk.files.replace(file, damaged);
    const next = disk.open();
    expect(next.read('boot-2')).toMatchObject({ epoch: 7, entries: [{ id: idOf(1) }] });
    next.append([begun(2)]);
    expect(disk.open().read('boot-2').entries).toHaveLength(2);
  });

  it('the first checkpoint after a restart moves the earlier entries to the store, together with the new epoch', () => {
    const disk = new Disk();
    const before = disk.open();
    before.read('');
    before.append([begun(1)]);
    const journal = disk.open();
    journal.read('');
    journal.checkpoint([{ type: 'epoch', epoch: epoch(7), bootId: 'boot', since: epoch(7) }], () => undefined);
    disk.store.flush();
    expect([disk.store.size, disk.files.numbers()]).toEqual([2, []]);
    expect(disk.open().read('boot')).toMatchObject({ epoch: 7, entries: [{ id: idOf(1) }] });
  });

  it('the journal can be opened even if the disk has no space to move older entries to the store', () => {
    const disk = new Disk();
    const before = disk.open();
    before.read('');
    before.append([begun(1), begun(2)]);
    const commit = disk.store.commit.bind(disk.store);
    disk.store.commit = (writes, done) => (writes.length > 1 ? done(new StoreFull()) : commit(writes, done));
    const journal = disk.open();
    journal.read('boot');
    let outcome: Error | null | undefined;
    journal.beginEpoch({ type: 'epoch', epoch: epoch(7), bootId: 'boot', since: epoch(7) }, (error) => {
      outcome = error;
    });
    disk.store.flush();
    expect(outcome).toBe(null);
    expect(disk.open().read('boot')).toMatchObject({ epoch: 7, entries: [{ id: idOf(1) }, { id: idOf(2) }] });
    disk.files.failure = new StoreFull('no space');
    expect(() => journal.append([forgotten(1), forgotten(2)])).toThrow(StoreFull);
    expect(disk.checkpoint(journal)).toBe(null);
    expect(disk.files.numbers()).toEqual([]);
    expect(disk.open().read('boot')).toMatchObject({ epoch: 7, entries: [] });
  });
});

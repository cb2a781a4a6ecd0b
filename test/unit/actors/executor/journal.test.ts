import { expect, it } from 'vitest';
import { Journal } from '../../../../actors/executor/journal.ts';
import { DecodeError } from '../../../../src/encoding/msgpack.ts';
import { StoreFull } from '../../../../src/store/port.ts';
import { MemoryJournalFile } from '../../../support/fakes/memory-journal.ts';
import { begun, epochWrite, forgotten, idOf } from '../../../support/journal-writes.ts';

class Disk {
  readonly file = new MemoryJournalFile();
  /** The outcomes of all flushes that have ended. */
  readonly outcomes: (Error | null)[] = [];
  readonly done = (error: Error | null): void => void this.outcomes.push(error);

  start(epoch = 1, bootId = 'boot'): Journal {
    const journal = new Journal(this.file);
    journal.read(bootId);
    journal.beginEpoch(epochWrite(epoch, bootId), this.done);
    this.file.settle();
    return journal;
  }

  flush(journal: Journal): void {
    journal.flush(this.done);
    this.file.settle();
  }

  /** Returns the attempts that the journal contains after a restart. */
  found(bootId = 'boot'): string[] {
    return new Journal(this.file).read(bootId).entries.map(({ id }) => id);
  }
}

it('returns the appended entries that were not forgotten, even without a flush', () => {
  const disk = new Disk();
  const journal = disk.start();
  journal.append([begun(2), begun(1)]);
  expect(disk.found()).toEqual([idOf(1), idOf(2)]);
  journal.append([forgotten(1), begun(3)]);
  expect(disk.found()).toEqual([idOf(2), idOf(3)]);
});

it('stays small while attempts come and go, and keeps those that are live', () => {
  const disk = new Disk();
  const journal = disk.start();
  journal.append([begun(0)]);
  for (let number = 1; number <= 200; number += 1) {
    journal.flush(disk.done);
    // These changes arrive while the file is flushed or replaced.
    journal.append([begun(number)]);
    if (number > 1) journal.append([forgotten(number - 1)]);
    disk.file.settle();
    expect(disk.found()).toEqual([idOf(0), idOf(number)]);
    expect(disk.file.content.length).toBeLessThan(2 * disk.file.slackBytes);
  }
});

it('a flush that is requested during another one also covers the later changes', () => {
  const disk = new Disk();
  const journal = disk.start();
  const flushedBytes: number[] = [];
  const lengths = [1, 2, 3].map((number) => {
    journal.append([begun(number)]);
    journal.flush(() => flushedBytes.push(disk.file.flushedBytes));
    return disk.file.content.length;
  });
  disk.file.settle();
  expect(flushedBytes).toEqual([lengths[0], lengths[2], lengths[2]]);
});

it('never reports a flush as successful after one has failed', () => {
  const disk = new Disk();
  const journal = disk.start();
  const failure = new Error('EIO');
  disk.file.failures = { flush: failure };
  disk.flush(journal);
  disk.file.failures = {};
  disk.flush(journal);
  expect(disk.outcomes).toEqual([null, failure, failure]);
});

it('on a full disk, frees the space of forgotten attempts, and records no start', () => {
  const disk = new Disk();
  const journal = disk.start();
  journal.append([begun(1), begun(2)]);
  disk.file.failures = { append: new StoreFull() };
  expect(() => journal.append([forgotten(1), begun(3)])).toThrow(StoreFull);
  disk.flush(journal);
  expect(disk.found()).toEqual([idOf(2)]);
});

it('without space for a new file, appends the epoch in place of an incomplete frame', () => {
  const disk = new Disk();
  const journal = disk.start();
  for (const number of [1, 2]) journal.append([begun(number)]);
  disk.file.truncate(disk.file.content.length - 1);
  disk.file.failures = { replace: new StoreFull() };
  disk.start(2);
  expect(disk.outcomes).toEqual([null, null]);
  expect(new Journal(disk.file).read('boot')).toMatchObject({ epoch: 2, entries: [{ id: idOf(1) }] });
});

it('accepts damage only after a reboot, and never in the first frame', () => {
  const disk = new Disk();
  disk.start().append([begun(1)]);
  disk.file.append(new Uint8Array(20));
  expect(() => disk.found()).toThrow(DecodeError);
  disk.start(2, 'next boot');
  expect(disk.found('next boot')).toEqual([idOf(1)]);
  disk.file.content.fill(0, 20, 30);
  expect(() => disk.found('third boot')).toThrow(DecodeError);
});

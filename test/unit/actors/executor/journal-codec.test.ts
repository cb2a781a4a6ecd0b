import { describe, expect, it } from 'vitest';
import type { JournalEntry } from '../../../../actors/executor/core/types.ts';
import { journalWrite, readJournal } from '../../../../actors/executor/journal.ts';
import { executionId, jobName, nodeName, stamp, term, wallNs } from '../../../../src/common/units.ts';
import { decodePlain, encodePlain } from '../../../../src/encoding/msgpack.ts';

const entry: JournalEntry = {
  id: executionId(stamp(1_000_000_000_000_000_000n), nodeName('n0')),
  job: jobName('job1'),
  executor: 'shell',
  startedAtNs: wallNs(5n),
  process: { pid: 7, startTicks: 8, bootId: 'boot' },
  end: { finishedAtNs: wallNs(6n), success: true, output: new Uint8Array([1]), droppedBytes: 2 },
};

/** Changes the fields of an encoded record, and decodes it again. */
function reread(change: (fields: unknown[]) => unknown[]): JournalEntry | undefined {
  const { key, value } = journalWrite({ type: 'entry', entry });
  const fields = decodePlain(value ?? new Uint8Array()) as unknown[];
  return readJournal([[key, encodePlain(change(fields) as never)]]).entries[0];
}

describe("a record of the worker's journal", () => {
  it("a record of the worker's journal is decoded as it was encoded", () => {
    expect(reread((fields) => fields)).toEqual(entry);
  });

  it.each([
    { isFinal: true },
    { values: { rows: '12' } },
    { isFinal: true, values: {} },
    { outputTimes: Uint8Array.of(0, 5) },
    { droppedLines: 7 },
    { measured: { cpuMs: 5 } },
    { droppedLines: 7, measured: { exchange: '> GET / HTTP/1.1' } },
    { outputTimes: Uint8Array.of(0, 5), droppedLines: 7 },
  ])('keeps the optional fields of an end: %j', (more) => {
    const ended = { ...entry, end: { ...entry.end, ...more } } as JournalEntry;
    const { key, value } = journalWrite({ type: 'entry', entry: ended });
    expect(readJournal([[key, value ?? new Uint8Array()]]).entries).toEqual([ended]);
  });

  it('a journal record without a job name, as older releases wrote it, is readable', () => {
    expect(reread((fields) => fields.slice(0, -1))).toEqual({ ...entry, job: null });
  });

  it('the journal contains the cluster ID of the node, unless an older release wrote it', () => {
    const { key, value } = journalWrite({ type: 'term', term: term(7), clusterId: 'c1' });
    const fields = decodePlain(value ?? new Uint8Array()) as unknown[];
    expect(readJournal([[key, encodePlain(fields as never)]])).toMatchObject({ term: 7, clusterId: 'c1' });
    expect(readJournal([[key, encodePlain(fields.slice(0, 2) as never)]])).toMatchObject({ term: 7, clusterId: null });
  });

  it.each([null, entry.id])(
    'contains how far the state of the cluster had progressed, with %s as the last finished execution',
    (lastEnded) => {
      const seen = { lastStamp: stamp(1_000_000_000_000_000_007n), lastEnded };
      const { key, value } = journalWrite({ type: 'term', term: term(7), clusterId: 'c1', seen });
      expect(readJournal([[key, value ?? new Uint8Array()]])).toMatchObject({ term: 7, clusterId: 'c1', seen });
    },
  );
});

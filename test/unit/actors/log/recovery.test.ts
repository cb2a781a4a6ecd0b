import { describe, expect, it } from 'vitest';
import { encodeLogEntry, entryKey } from '../../../../actors/log/records.ts';
import { entryText } from '../../../../actors/log/recovery/advice.ts';
import { findEntry } from '../../../../actors/log/recovery/examine.ts';
import { jobName, logIndex, nodeName, stamp, term, wallMs, wallNs } from '../../../../src/common/units.ts';
import type { Command } from '../../../../src/state/machine/commands.ts';
import { encodeEntry } from '../../../../src/state/machine/log-entries.ts';
import { MemoryStore } from '../../../support/fakes/memory-store.ts';

const node = nodeName('n0');
const end: Command = {
  type: 'finish',
  nowNs: wallNs(3n),
  items: [
    {
      job: jobName('loud'),
      stamp: stamp(1n),
      node,
      startedAtNs: wallNs(1n),
      finishedAtNs: wallNs(2n),
      outcome: 'success',
      output: new Uint8Array(256_000),
      droppedBytes: 0,
      retryAtMs: wallMs(0),
    },
  ],
};

describe('the description of a log entry', () => {
  it('the description of a log entry contains the length of job outputs, not their bytes', () => {
    const log = new MemoryStore();
    const index = logIndex(7);
    const payload = encodeEntry({ node, actor: 'dispatcher', epoch: 1, sequence: 1 }, end);
    // LMDB returns a `Buffer`, whose JSON would contain every byte.
    const record = Buffer.from(encodeLogEntry(entryKey(index), { index, term: term(2), kind: 'command', payload }));
    log.commit([{ key: entryKey(index), value: record }], () => undefined);
    log.flush();
    const text = entryText(findEntry(log, index));
    expect(text).toContain('finish, proposed by dispatcher of node n0: {"type":"finish","nowNs":"3"');
    expect(text).toContain('"output":"256000 bytes","droppedBytes":0');
  });
});

import { describe, it, vi } from 'vitest';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { compareDecisions, converted } from './support/decisions.ts';
import { readRecordings } from './support/previous-release.ts';

vi.setConfig({ testTimeout: 180_000 });

describe.each(readRecordings().map((recording, at) => ({ ...recording, at })))(
  'until the rules of this release are adopted (recorded log $at)',
  ({ entries, decisions, stores, at }) => {
    it('a new server decides as the previous release has done', () => {
      compareDecisions(new MemoryStore(), entries, decisions, `log ${at}`);
    });

    it('a server that has converted its state decides as the previous release has done', () => {
      for (const store of stores) compareDecisions(converted(store), entries, decisions, `log ${at}`);
    });
  },
);

import { describe, expect, it, vi } from 'vitest';
import { MemoryStore } from '../support/fakes/memory-store.ts';
import { BranchCoverage } from './support/compatibility-branches.ts';
import { compareDecisions, converted } from './support/decisions.ts';
import { readRecordings } from './support/previous-release.ts';
import { Replica } from './support/replica.ts';
import { unreachedBranches } from './support/unreached-branches.ts';

vi.setConfig({ testTimeout: 180_000 });

const recordings = [...readRecordings(), ...readRecordings('0.13-branches')];

describe.each(recordings.map((recording, at) => [recording.name ?? `log ${at}`, recording] as const))(
  'until the rules of this release are adopted (%s)',
  (name, { entries, decisions, stores }) => {
    it('a new server decides as the previous release has done', () => {
      compareDecisions(new MemoryStore(), entries, decisions, name);
    });

    it('a server that has converted its state decides as the previous release has done', () => {
      for (const store of stores) compareDecisions(converted(store), entries, decisions, name);
    });
  },
);

it('each compatibility branch is either reached by a recorded log, or listed with a reason', () => {
  const coverage = new BranchCoverage();
  for (const { entries } of recordings) {
    const replica = new Replica();
    coverage.during(() => {
      for (const entry of entries) replica.apply(entry);
    });
  }
  const objections = coverage.findObjections(Object.keys(unreachedBranches));
  expect(objections, `${objections.join('; ')}. See "Upgrades" in test/simulation/README.md`).toEqual([]);
});

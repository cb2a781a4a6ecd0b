import { expect, it } from 'vitest';
import { exceptionsOf } from './exceptions.ts';
import { knownFaults } from './known-faults.ts';

it('the exceptions only let an edit block an actor for longer in a larger fleet', () => {
  const growing = exceptionsOf('instances').flatMap(({ costs, bound }) => ('perItem' in bound ? costs : []));
  const turns = [...growing, ...(knownFaults.instances ?? [])].filter((cost) => cost.startsWith('turn of '));
  const edits = ['setJob', 'setDisabled', 'skipNextRun', 'resumeJob', 'continueBulkChange'];
  expect(turns).toEqual(edits.map((type) => `turn of command ${type}:`));
});

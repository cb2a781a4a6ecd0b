import { expect, it } from 'vitest';
import { findNodeChanges } from '../../../../../actors/api/nodes/node-records.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { diskFullTag } from '../../../../../src/state/nodes/targets.ts';
import { testMember } from '../../../../support/api/api-harness.ts';

it("a new tag changes a node's record, but a full disk doesn't", () => {
  const records = findNodeChanges([testMember], [], wallMs(1_000)).changed;
  const changedBy = (tag: string) => {
    const member = { ...testMember, tags: { ...testMember.tags, [tag]: '1' } };
    return findNodeChanges([member], records, wallMs(2_000)).changed;
  };
  expect(changedBy('zone')).toMatchObject([{ taggedMs: 2_000 }]);
  expect(changedBy(diskFullTag)).toEqual([]);
});

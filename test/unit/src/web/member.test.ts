import { expect, it } from 'vitest';
import { ownTags } from '../../../../src/state/nodes/targets.ts';
import { ownTags as hiddenTags } from '../../../../src/web/format/member.ts';

it('the web UI hides exactly the tags that nodes set themselves', () => {
  expect([...hiddenTags].sort()).toEqual([...ownTags].sort());
});

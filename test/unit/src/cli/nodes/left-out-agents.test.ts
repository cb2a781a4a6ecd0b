import { expect, it } from 'vitest';
import { nodeName } from '../../../../../src/common/units.ts';
import { outboundTag } from '../../../../../src/state/nodes/targets.ts';
import { ApiHarness, testMember } from '../../../../support/api/api-harness.ts';
import { commandLineOf } from '../../../../support/cli/command-line.ts';

it.each([
  [{ dc: 'dc1' }, true],
  [{ dc: 'dc1:1' }, false],
  [{ dc: 'dc2' }, false],
  [{ dc: 'dc1', kind: 'db' }, false],
])('a job with the tags %j names an outbound agent as left out: %s', async (tags, isNamed) => {
  const api = new ApiHarness();
  const own = { ...testMember.tags, dc: 'dc1', kind: 'db' };
  api.members = [
    { ...testMember, tags: own },
    { ...testMember, name: nodeName('web1'), tags: { ...own, [outboundTag]: testMember.name } },
  ];
  const body = JSON.stringify({ name: 'dump', schedule: '@daily', command: 'work', tags });
  const saved = JSON.stringify(api.send('POST', '/v1/jobs', { body }));
  const { out } = await (await commandLineOf(api))('status', 'dump');
  expect([saved, out].map((text) => text.includes("doesn't run on web1"))).toEqual([isNamed, isNamed]);
});

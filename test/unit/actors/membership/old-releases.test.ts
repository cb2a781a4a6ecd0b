import { expect, it } from 'vitest';
import { memberOf } from '../../../../actors/membership/actor.ts';
import { describeOldRelease } from '../../../../src/common/old-releases.ts';
import { epoch, nodeName } from '../../../../src/common/units.ts';
import { oldestClusterRelease, version } from '../../../../src/common/version.ts';

const listed = (tags: Readonly<Record<string, string>>) => {
  const details = { tags, epoch: epoch(1), storeId: null, clusterId: null, commandLevel: 0 };
  const announcement = { name: nodeName('n1'), address: '', port: 1, stage: 'alive', generation: 1, details } as const;
  return memberOf({ announcement, health: 'alive', incarnation: 1 } as unknown as Parameters<typeof memberOf>[0]);
};

it.each([
  ['0.1.0', 'failed'],
  ['0.2.317', 'failed'],
  [oldestClusterRelease, 'alive'],
  ['0.3.17', 'failed'],
  ['0.4.2', 'failed'],
  ['0.5.196', 'failed'],
  ['0.6.12', 'failed'],
  ['0.8.324', 'failed'],
  ['0.9.277', 'failed'],
  ['0.10.412', 'failed'],
  ['0.11.388', 'failed'],
  ['0.12.218', 'failed'],
  ['0.13.201', 'alive'],
  [version, 'alive'],
  ['0.15.0', 'alive'],
  ['1.0.0', 'alive'],
])('a live node with release %s is listed as %s', (release, status) => {
  const member = listed({ version: release });
  expect(member.status).toBe(status);
  expect(describeOldRelease(member)).toBe(
    status === 'alive'
      ? null
      : `release ${release} on node n1 is too old for this cluster: install release 0.13.0 there first`,
  );
});

it('a node without a release in its tags is accepted', () => expect(listed({}).status).toBe('alive'));

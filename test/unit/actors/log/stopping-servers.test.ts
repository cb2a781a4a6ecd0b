import { expect, it } from 'vitest';
import { clusterProblem } from '../../../../actors/log/core/cluster-problems.ts';
import { Servers } from '../../../../actors/log/servers.ts';
import type { Member } from '../../../../actors/membership/protocol.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { epoch, nodeName } from '../../../../src/common/units.ts';

const member = (name: string, status: Member['status']): Member => ({
  name: nodeName(name),
  address: '127.0.0.1',
  port: 8946,
  tags: { server: 'true', region: 'global', expect: '1' },
  status,
  epoch: epoch(1),
  storeId: voterId(name),
  clusterId: 'c',
  commandLevel: 1,
});

it('a server that waits for its jobs before it stops is not reported as missing', () => {
  const servers = new Servers('global', voterId('a'), nodeName('a'));
  const problem = (): string | null => {
    const voters = ['a', 'b'].map((id) => ({ id: voterId(id), name: id, votes: true }));
    return clusterProblem({ clusterId: 'c', servers: voters }, servers.present);
  };
  servers.update([member('a', 'alive'), member('b', 'leaving')]);
  expect([problem(), servers.live.map(({ node }) => node)]).toEqual([null, ['a']]);
  servers.update([member('a', 'alive'), member('b', 'failed')]);
  expect(problem()).toMatch(/^no leader can be elected, because a majority .*: b\./);
});

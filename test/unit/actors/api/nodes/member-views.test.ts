import { expect, it } from 'vitest';
import { KnownCluster } from '../../../../../actors/api/nodes/cluster-view.ts';
import type { Member } from '../../../../../actors/membership/protocol.ts';
import { epoch, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { commandLevel } from '../../../../../src/state/machine/command-levels.ts';
import type { StateReads } from '../../../../../src/state/machine/state-reader.ts';
import type { Cordon } from '../../../../../src/state/nodes/records.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { matchNodes } from '../../../../support/state/fleet-jobs.ts';

const memberOf = (name: string, status: Member['status'] = 'alive', role = 'web'): Member => ({
  ...testMember,
  name: nodeName(name),
  epoch: epoch(1),
  storeId: null,
  clusterId: null,
  commandLevel,
  tags: { region: 'global', role },
  status,
});

it('what is kept for a list of members equals a fresh result after each change of members and cordons', () => {
  const api = new ApiHarness();
  const job = { name: 'dump', per_node: true, schedule: '@daily', tags: { role: 'web' }, command: 'work' };
  api.send('POST', '/v1/jobs', { body: JSON.stringify(job) });
  matchNodes(api.state, 'dump', { matched: ['a', 'b'] });
  let cordons: readonly Cordon[] = [];
  const ignore = (): void => undefined;
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore, fatal: ignore };
  const context = { wallNow: () => api.state.nowMs, count: ignore, log };
  const cluster = new KnownCluster(
    context,
    'global',
    { list: ((table: string) => (table === 'cordons' ? cordons : [])) as StateReads['list'] },
    () => undefined,
  );
  const read = (isFresh: boolean): string => {
    api.services.cluster.members = () => (isFresh ? [...cluster.members()] : cluster.members());
    api.services.cluster.regionMembers = () => (isFresh ? [...cluster.regionMembers()] : cluster.regionMembers());
    const targets = ['/v1/nodes', '/v1/jobs/dump/nodes', '/v1/jobs/dump/why', '/v1/jobs/dump/warnings'];
    const matches = api.send('POST', '/v1/nodes/match', { body: '{"tags":[{"role":"web"}],"names":5}' });
    return [...targets.map((target) => api.send('GET', target)), matches].map(textOf).join('\n');
  };
  const list = (...members: readonly Member[]): void => cluster.update({ type: 'members', members });
  const cordon = (...nodes: readonly string[]): void => {
    cordons = nodes.map((node) => ({ node: nodeName(node), by: 'ada', sinceMs: wallMs(1) }));
    cluster.stateChanged();
  };
  const changes = [
    () => list(memberOf('a')),
    () => list(memberOf('a'), memberOf('b')),
    () => cordon('a'),
    () => cordon('b'),
    () => cordon(),
    () => list(memberOf('a', 'failed'), memberOf('b')),
    () => list(memberOf('a', 'alive', 'Web'), memberOf('b')),
    () => list(memberOf('b')),
  ];
  let before = read(false);
  for (const change of changes) {
    change();
    const kept = read(false);
    expect(kept).toBe(read(true));
    expect(kept).not.toBe(before);
    before = kept;
  }
});

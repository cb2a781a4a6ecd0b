import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ClusterMember } from '../../../../../actors/api/nodes/cluster-view.ts';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { outboundTag } from '../../../../../src/state/nodes/targets.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { registering } from '../../../../support/state/outbound.ts';

let api: HttpApi;
beforeEach(async () => {
  api = await HttpApi.start();
});
afterEach(() => api.close());

const memberOf = (name: string, address: string, status: ClusterMember['status'], tags: object): ClusterMember => ({
  name: nodeName(name),
  address,
  port: 8946,
  status,
  tags: { role: 'dkron', version: '1', dc: 'dc1', region: 'global', port: '6868', ...tags },
});

it('carillon nodes lists nodes with their role and the tags that distinguish them', async () => {
  api.harness.leader = nodeName('n1');
  api.harness.members = [
    memberOf('n1', '10.0.0.1', 'alive', { server: 'true', expect: '3' }),
    memberOf('n2', 'fd00::2', 'failed', { server: 'true', secrets_keys: '1a2b' }),
    memberOf('worker', '10.0.0.3', 'alive', { rack: '7' }),
  ];
  const { exitCode, out } = await api.cli(['nodes']);
  expect(exitCode).toBe(0);
  expect(out).toBe(
    [
      'NAME    ADDRESS         STATUS  ROLE    VERSION  LAST CONTACT  TAGS',
      'n1      10.0.0.1:8946   alive   leader  1        -             dc=dc1 region=global',
      'n2      [fd00::2]:8946  failed  server  1        -             dc=dc1 region=global',
      'worker  10.0.0.3:8946   alive   agent   1        -             dc=dc1 rack=7 region=global',
      '',
      'Jobs without tags run on all nodes',
      'Schedules without a time zone use UTC',
      '',
    ].join('\n'),
  );
  const json = await api.cli(['nodes', '--json']);
  expect(JSON.parse(json.out)).toMatchObject([{ Name: 'n1' }, { Status: 4 }, { Tags: { rack: '7' } }]);
});

it('settings that differ between the servers are shown by carillon nodes and carillon problems list', async () => {
  expect(await api.cli(['problems', 'list'])).toMatchObject({ out: '', error: 'No problems\n' });
  api.harness.members = [
    memberOf('s1', '10.0.0.1', 'alive', { server: 'true', carillon_settings: 'mail-host:1a' }),
    memberOf('s2', '10.0.0.2', 'alive', { server: 'true', carillon_settings: '' }),
  ];
  const difference = 'mail-host and the other mail-… settings: set on s1, but not on s2\n';
  const members = await api.cli(['nodes']);
  expect(members.out).toContain(difference);
  expect(members.out).not.toContain('carillon_settings');
  const problems = await api.cli(['problems', 'list']);
  expect([problems.out, problems.error]).toEqual([expect.stringContaining(difference), '']);
});

it('carillon nodes lists nodes even if there is no leader', async () => {
  api.harness.members = [memberOf('n1', '10.0.0.1', 'alive', { server: 'true' })];
  api.harness.leader = null;
  const { out } = await api.cli(['nodes']);
  expect(out).toContain('n1    10.0.0.1:8946  alive   server');
});

it('carillon settings --untagged-jobs changes where jobs without tags run', async () => {
  const { exitCode, out } = await api.cli(['settings', '--untagged-jobs', 'one']);
  expect(exitCode).toBe(0);
  expect(out).toMatch(/^--untagged-jobs +one /m);
  expect(api.harness.state.reader.untagged()).toBe('one');
  const refused = await api.cli(['settings', '--untagged-jobs', 'some']);
  expect(refused.error).toContain('Error: --untagged-jobs: "some" must be "all" or "one"\n');
  expect((await api.cli(['nodes'])).out).toContain('on one node');
});

it('carillon settings --timezone changes the default time zone', async () => {
  const { exitCode, out } = await api.cli(['settings', '--timezone', 'Asia/Tokyo', '--untagged-jobs', 'one']);
  expect(exitCode).toBe(0);
  expect(out).toMatch(/^--timezone +Asia\/Tokyo .*\n--untagged-jobs +one /m);
  expect(api.harness.state.reader.timezone()).toMatchObject({ name: 'Asia/Tokyo', isChosen: true });
  for (const [zone, problem] of [
    ['Asia/Kyoto', 'unknown time zone Asia/Kyoto'],
    ['', '"" is not a known time zone'],
    ['Local', '"Local" is not a known time zone'],
  ] as const) {
    const refused = await api.cli(['settings', '--timezone', zone]);
    expect(refused.exitCode).not.toBe(0);
    expect(refused.error).toContain(`timezone: ${problem}`);
  }
  expect((await api.cli(['nodes'])).out).toContain('use Asia/Tokyo');
});

it('carillon nodes shows how far a server has copied the state', async () => {
  const server = { id: 'c0ffee', name: 'n1', votes: false, match: 0, silentMs: 0, copiedPercent: 42 };
  api.harness.servers = { ...api.harness.servers, servers: [server] };
  const { out } = await api.cli(['nodes']);
  expect(out).toContain('n1 is copying the state of the leader: 42 %');
});

describe('carillon nodes remove', () => {
  beforeEach(() => {
    api.harness.members = [
      memberOf('n0', '10.0.0.1', 'alive', { server: 'true' }),
      memberOf('n1', '10.0.0.2', 'failed', { server: 'true' }),
      memberOf('a1', '10.0.0.3', 'failed', {}),
      memberOf('a2', '10.0.0.4', 'left', {}),
      memberOf('a3', '10.0.0.5', 'alive', {}),
    ];
    const server = { votes: true, match: 1, silentMs: null };
    api.harness.servers = { ...api.harness.servers, servers: [{ id: 'c0ffee', name: 'n1', ...server }] };
  });
  const namesOf = (): readonly string[] => api.harness.members.map(({ name }) => name);

  it('removes agents that are offline', async () => {
    for (const name of ['a1', 'a2']) {
      const { exitCode, out, error } = await api.cli(['nodes', 'remove', name]);
      expect(exitCode).toBe(0);
      expect(error.split('\n')).toEqual([
        `${name} was removed from the list. If it is started again, it rejoins the cluster`,
        `Long outputs that ${name} has kept can no longer be fetched in full; only their ends are stored`,
        '',
      ]);
      expect(out).not.toContain(name);
    }
  });

  it('does not list a removed outbound agent whose connection is still closing', async () => {
    const { members } = api.harness;
    const web1 = memberOf('web1', '10.0.0.6', 'alive', { [outboundTag]: 'n0' });
    for (const command of registering(api.harness.state.nowMs)) api.harness.state.apply(command);
    api.harness.members = [...members, web1];
    const { out, error } = await api.cli(['nodes', 'remove', 'web1']);
    expect(error).toContain('web1 was removed, and its key was revoked');
    expect(out).not.toContain('web1');
  });

  it.each([
    ['a running node', 'a3', 'a3 is running, so it was not removed. To make it leave the cluster, use'],
    ['a server that has a vote', 'n1', "first remove it from the servers with 'carillon nodes raft remove-peer"],
    ['an unknown node', 'a9', 'a9 does not exist'],
  ])('does not remove %s, and explains what to do', async (_, name, message) => {
    const before = namesOf();
    const { exitCode, error } = await api.cli(['nodes', 'remove', name]);
    expect(exitCode).not.toBe(0);
    expect(error).toContain(message);
    expect(namesOf()).toEqual(before);
  });

  it('is recommended if a user tries to drain a node that is offline', async () => {
    expect((await api.cli(['nodes', 'drain', 'a1'])).error).toContain("'carillon nodes remove a1'");
  });
});

describe('a node that belongs to another cluster', () => {
  const refusing = { node: nodeName('a1'), reason: 'other_cluster', clusterId: 'c0ffee' } as const;

  it('carillon nodes shows why a node of another cluster receives no jobs, and the command that moves it to this cluster', async () => {
    api.harness.refusing = [refusing];
    expect((await api.cli(['nodes'])).out).toContain(
      '\na1 receives no jobs, because it belongs to another cluster. If that cluster no longer exists, move the node to this one: carillon nodes --adopt a1\n',
    );
    api.harness.refusing = [{ ...refusing, reason: 'has_leader' }];
    expect((await api.cli(['nodes'])).out).toContain('belongs to another cluster, which still has a leader\n');
  });

  it('carillon nodes --adopt moves a node from another cluster to this one', async () => {
    const adopt = async (node = 'a1') => await api.cli(['nodes', '--adopt', node]);
    api.harness.refusing = [refusing];
    api.harness.takeOver = { taken: [nodeName('a1')], refused: [] };
    const moved = await adopt();
    expect([moved.exitCode, moved.error]).toEqual([0, 'a1 now runs jobs for this cluster\n']);
    expect(api.harness.takenOver).toEqual(['c0ffee']);
    api.harness.takeOver = { taken: [], refused: [{ node: nodeName('a1'), reason: 'has_leader' }] };
    expect((await adopt()).error).toContain('a1 was not moved to this cluster: its old cluster still has a leader');
    expect((await adopt('a2')).error).toContain('a2 is not a running node of another cluster');
  });
});

it('with thousands of nodes, carillon nodes ends with the number in each state, and names those that are down', async () => {
  const statusOf = (at: number) => (at % 100 === 0 ? 'failed' : 'alive');
  const tags = { carillon_outbound: 'n1' };
  api.harness.members = Array.from({ length: 2_000 }, (_, at) => memberOf(`w${at}`, '10.0.0.1', statusOf(at), tags));
  const { out } = await api.cli(['nodes']);
  expect(out).toContain('2000 nodes: 1980 alive, 20 failed (w0 w100 w200 w300 w400 w500 w600 w700 w800 w900 …)');
  expect(out).toContain('Jobs without tags run on all nodes, but never on outbound agents');
});

it('carillon nodes creates, lists and revokes tokens for hosts, and changes the tags of an outbound agent', async () => {
  const { state } = api.harness;
  const expires = ['--expires', '36500d'];
  const added = await api.cli(['nodes', 'add', 'db-', '--count', '5', '--tag', 'kind=db', ...expires]);
  expect(added.out).toMatch(/^carillon agent --connect https:\/\/jobs.example.com --register \S+\n$/);
  const [, id = ''] = /^(\w+) +db-\* +0 of 5 +\S+ +kind=db$/m.exec((await api.cli(['nodes', 'tokens'])).out) ?? [];
  expect(await api.cli(['nodes', 'revoke', id])).toMatchObject({ exitCode: 0, out: `Token ${id} revoked\n` });
  for (const command of registering(state.nowMs)) state.apply(command);
  await api.cli(['nodes', 'tag', 'web1', 'zone=a', 'kind=db']);
  expect(state.reader.get('outboundAgents', 'web1')?.tags).toEqual({ kind: 'db', zone: 'a' });
  expect((await api.cli(['nodes', 'tag', 'web1', 'kind=web'])).error).toMatch(/^Removed zone=a\. /);
  expect((await api.cli(['nodes', 'remove', 'web1'])).error).toContain('carillon nodes revoke aaaaaaaaaa');
});

it('carillon nodes prune removes the hosts that have been away for this long, but only if that is confirmed', async () => {
  const { state } = api.harness;
  const name = nodeName('web1');
  for (const command of registering(state.nowMs)) state.apply(command);
  // The clock of the command stands at 0.
  const nowMs = wallMs(-30 * 86_400_000);
  state.apply({ type: 'changeAgentSessions', nowMs, changes: [{ type: 'end', name, after: '5e55', how: 'lost' }] });
  api.harness.members = [memberOf(name, '10.0.0.3', 'failed', { [outboundTag]: 'true' })];
  const leftAfter = async (...args: readonly string[]): Promise<number> => {
    await api.cli(['nodes', 'prune', ...args]);
    return state.reader.list('outboundAgents').length;
  };
  expect([await leftAfter('9000d', '--yes'), await leftAfter('7d'), await leftAfter('7d', '--yes')]).toEqual([1, 1, 0]);
});

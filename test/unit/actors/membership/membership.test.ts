import { beforeEach, describe, expect, it } from 'vitest';
import { definition, type MembershipConfig } from '../../../../actors/membership/actor.ts';
import type { Member, MembersEvent, MembershipCommand } from '../../../../actors/membership/protocol.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { epoch, nodeName } from '../../../../src/common/units.ts';
import { localRef } from '../../../../src/runtime/types.ts';
import { allowTag } from '../../../../src/state/nodes/allow-lists.ts';
import { bindingTag, copyTag, outboundTag, ownTags } from '../../../../src/state/nodes/targets.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';

const watcher = localRef<MembersEvent>('watcher');
/** The server whose Dkron responses were recorded (test/fixtures, routing-5.0). */
const recorded: MembershipConfig = {
  nodeName: nodeName('n0'),
  address: '127.0.0.1',
  gossipPort: 18946,
  rpcAddress: '127.0.0.1',
  rpcPort: 16868,
  datacenter: 'dc1',
  region: 'global',
  version: 'devel',
  server: true,
  commandLevel: 6,
  expect: 1,
  maxExecutions: 0,
  tags: {},
};

let membership: ActorHarness<MembershipCommand>;
function boot(config: Partial<MembershipConfig> = {}): void {
  membership = new ActorHarness<MembershipCommand>('membership');
  membership.start(definition, { ...recorded, ...config }, {});
}

function list(): readonly Member[] {
  const token = membership.deliverAsk({ type: 'listMembers' });
  return membership.replies.find((answer) => answer.token === token)?.reply as readonly Member[];
}

const seen = (): (readonly Member[])[] => membership.takeMessages<MembersEvent>().map((event) => event.members);

describe('membership of one node', () => {
  beforeEach(() => boot());

  it('lists this node with the same tags as Dkron, in the same order', () => {
    expect(membership.isReady).toBe(true);
    const [member, ...others] = list();
    expect(others).toEqual([]);
    expect(member).toMatchObject({ name: 'n0', address: '127.0.0.1', port: 18946, status: 'alive', epoch: 0 });
    expect(JSON.stringify(member?.tags)).toBe(
      '{"carillon_started":"1705314030","dc":"dc1","expect":"1","port":"16868","region":"global","role":"dkron","rpc_addr":"127.0.0.1:16868","server":"true","version":"devel"}',
    );
  });

  it("a node sets exactly the tags in `ownTags` that servers don't add, and `role`", () => {
    boot({
      maxExecutions: 4,
      httpConnectionsPerHost: 50,
      kubernetes: 'only',
      managesCrontabs: true,
      isShortLived: true,
      inboundUrl: 'http://a/',
      riskyJobDirectory: '/srv',
    });
    membership.deliver({ type: 'announceFullDisk', sinceMs: 1 });
    membership.deliver({ type: 'announceCertificate', until: '2030-01-31' });
    membership.deliver({ type: 'announceSecretKeys', ids: ['a', 'b'] });
    membership.deliver({ type: 'announceUploadError', reason: 'refused' });
    for (const of of ['nodes', 'http', 'authority'] as const)
      membership.deliver({ type: 'announceEndDate', of, date: '2030-01-31' });
    membership.deliver({ type: 'announceStop' });
    membership.deliver({ type: 'announceSilentKeepers', pids: ['7'] });
    membership.deliver({ type: 'replaceUserTags', tags: {}, sharedSettings: 'mail-host:1a' });
    const names = [...Object.keys(list()[0]?.tags ?? {}), allowTag, bindingTag, outboundTag, copyTag];
    expect(names.sort()).toEqual([...ownTags, 'role'].sort());
    membership.deliver({ type: 'announceUploadError', reason: '' });
    expect(list()[0]?.tags).not.toHaveProperty('carillon_upload_error');
  });

  it('user tags can replace `role`, but not `server`', () => {
    boot({ tags: JSON.parse('{"role":"web","zone":"a","server":"false","__proto__":"b"}') });
    const tags = list()[0]?.tags ?? {};
    expect(tags).toMatchObject({ role: 'web', zone: 'a', server: 'true' });
    expect(Object.getOwnPropertyDescriptor(tags, '__proto__')?.value).toBe('b');
  });

  it('an agent has no `server` or `expect` tag', () => {
    boot({ server: false, expect: 0 });
    const tags = list()[0]?.tags ?? {};
    expect('server' in tags || 'expect' in tags).toBe(false);
  });

  it('an IPv6 address is in brackets in the `rpc_addr` tag', () => {
    boot({ rpcAddress: 'fd00::1' });
    expect(list()[0]?.tags.rpc_addr).toBe('[fd00::1]:16868');
  });

  it('subscribers get the member list immediately and after each change', () => {
    membership.deliver({ type: 'watchMembers', watcher });
    membership.deliver({ type: 'announceEpoch', epoch: epoch(7) });
    membership.deliver({ type: 'announceEpoch', epoch: epoch(7) });
    membership.deliver({ type: 'replaceUserTags', tags: { zone: 'b', role: 'web' } });
    const events = seen();
    expect(events.map(([member]) => member?.epoch)).toEqual([0, 7, 7]);
    expect(events.at(-1)?.[0]?.tags).toMatchObject({ zone: 'b', role: 'web' });
    membership.deliver({ type: 'replaceUserTags', tags: {} });
    expect(seen().at(-1)?.[0]?.tags.zone).toBeUndefined();
  });

  it("announces the store and the cluster of this node's log", () => {
    membership.deliver({ type: 'watchMembers', watcher });
    const store = { storeId: voterId('s1'), clusterId: 'c1', commandLevel: 1 };
    membership.deliver({ type: 'announceStore', ...store });
    membership.deliver({ type: 'announceStore', ...store });
    const [before, after, ...others] = seen();
    expect(before, 'the command level is announced before the store').toMatchObject([
      { storeId: null, clusterId: null, commandLevel: 6 },
    ]);
    expect(after).toMatchObject([store]);
    expect(others).toEqual([]);
  });

  it('shows the node as `leaving` during shutdown and then as `failed`, so that it keeps its vote', () => {
    membership.deliver({ type: 'announceStop' });
    expect(list()[0]?.status).toBe('leaving');
    void membership.stop();
    expect(list()[0]?.status).toBe('failed');
  });

  it('a node that leaves first announces this, and then stops', () => {
    membership.deliver({ type: 'watchMembers', watcher });
    membership.takeMessages();
    const token = membership.deliverAsk({ type: 'leave' });
    expect(seen().map(([member]) => member?.status)).toEqual(['leaving']);
    const { reply } = membership.replies.find((answer) => answer.token === token) ?? {};
    expect(reply).toMatchObject({ type: 'leaves', members: [{ status: 'left' }] });
    expect(membership.stoppedNode).toMatchObject({ exitCode: 0 });
    membership.deliverAsk({ type: 'leave' });
    expect(seen()).toEqual([]);
    // The status is `leaving` until the running jobs have ended.
    expect(list()[0]?.status).toBe('leaving');
    void membership.stop();
    expect(list()[0]?.status).toBe('left');
  });
});

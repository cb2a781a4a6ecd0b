import { describe, expect, it } from 'vitest';
import type { FollowerStatus } from '../../../../actors/log/core/io.ts';
import { nextMembershipChange, type ServerStatus } from '../../../../actors/log/core/server-checks.ts';
import { type Server, voterId } from '../../../../src/common/servers.ts';
import { logIndex, monoMs } from '../../../../src/common/units.ts';

const server = (id: string, name: string, votes = true): Server => ({ id: voterId(id), name, votes });
const seen = (id: string, name: string, status: ServerStatus['status'] = 'alive'): ServerStatus => ({
  id: voterId(id),
  name,
  status,
});
const follower = (id: string, isCaughtUp: boolean): FollowerStatus => ({
  id: voterId(id),
  match: logIndex(1),
  heardAt: monoMs(0),
  isCaughtUp,
});

describe('the next membership change', () => {
  it('proposes no membership change if the log lists exactly the live servers, or if a server is unreachable', () => {
    const servers = [server('1', 'a'), server('2', 'b')];
    expect(nextMembershipChange(servers, [follower('2', true)], [seen('1', 'a'), seen('2', 'b')])).toBeNull();
    expect(nextMembershipChange(servers, [follower('2', false)], [seen('1', 'a')])).toBeNull();
  });

  it('adds a new server as a learner, and promotes it once it has caught up', () => {
    const both = [seen('1', 'a'), seen('2', 'b')];
    expect(nextMembershipChange([server('1', 'a')], [], both)).toEqual({ type: 'addLearner', id: '2', name: 'b' });
    const learning = [server('1', 'a'), server('2', 'b', false)];
    expect(nextMembershipChange(learning, [follower('2', false)], both)).toBeNull();
    expect(nextMembershipChange(learning, [follower('2', true)], both)).toEqual({ type: 'promote', id: '2' });
  });

  it('records the names of the founding servers', () => {
    const change = nextMembershipChange([server('1', ''), server('2', '')], [], [seen('1', 'a'), seen('2', 'b')]);
    expect(change).toEqual({ type: 'rename', id: '1', name: 'a' });
  });

  it('if a server has lost its disk, removes its old ID once the server has caught up under its new ID', () => {
    const alive = [seen('1', 'a'), seen('2', 'b'), seen('4', 'c')];
    const servers = [server('1', 'a'), server('2', 'b'), server('3', 'c'), server('4', 'c', false)];
    expect(nextMembershipChange(servers, [follower('4', false)], alive)).toBeNull();
    expect(nextMembershipChange(servers, [follower('4', true)], alive)).toEqual({ type: 'remove', id: '3' });
    const without = servers.filter(({ id }) => id !== '3');
    expect(nextMembershipChange(without, [follower('4', true)], alive)).toEqual({ type: 'promote', id: '4' });
  });

  it('removes servers that have left the cluster, and the old ID of a learner that has lost its disk', () => {
    const servers = [server('1', 'a'), server('2', 'b')];
    expect(nextMembershipChange(servers, [], [seen('1', 'a'), seen('2', 'b', 'left')])).toEqual({
      type: 'remove',
      id: '2',
    });
    const learning = [server('1', 'a'), server('2', 'b', false), server('3', 'b', false)];
    expect(nextMembershipChange(learning, [], [seen('1', 'a'), seen('3', 'b')])).toEqual({ type: 'remove', id: '2' });
  });

  it('renames servers that swapped their names', () => {
    const swapped = [seen('1', 'b'), seen('2', 'a')];
    expect(nextMembershipChange([server('1', 'a'), server('2', 'b')], [], swapped)).toEqual({
      type: 'rename',
      id: '1',
      name: 'b',
    });
    expect(nextMembershipChange([server('1', 'b'), server('2', 'b')], [], swapped)).toEqual({
      type: 'rename',
      id: '2',
      name: 'a',
    });
  });
});

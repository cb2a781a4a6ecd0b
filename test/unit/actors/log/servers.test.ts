import { describe, expect, it } from 'vitest';
import { nextLevelChange } from '../../../../actors/log/core/server-checks.ts';
import { Servers } from '../../../../actors/log/servers.ts';
import type { Member } from '../../../../actors/membership/protocol.ts';
import { type Server, voterId } from '../../../../src/common/servers.ts';
import { nodeName } from '../../../../src/common/units.ts';
import { commandLevel } from '../../../../src/state/machine/command-levels.ts';
import { memberOf } from '../../../support/cluster/members.ts';

const older = commandLevel - 1;
const [a, b, c] = ['a', 'b', 'c'].map(voterId);
const tags = { server: 'true', region: 'global' };
const announced = (name: string, level = commandLevel, fields: Partial<Member> = {}): Member =>
  memberOf(name, { tags, storeId: voterId(name), commandLevel: level, ...fields });
/** A node that has just started. Its log has not announced its ID and command level yet. */
const starting = (name: string): Member => memberOf(name, { tags });
const listed = (id: string, level?: number): Server => ({
  id: voterId(id),
  name: id,
  votes: true,
  ...(level === undefined ? {} : { level }),
});

describe('the command level that all servers can read', () => {
  const cluster = [listed('a'), listed('b'), listed('c')];
  const serversOf = (...updates: (readonly Member[])[]): Servers => {
    const servers = new Servers('global', voterId('a'), nodeName('a'));
    for (const members of updates) servers.update(members);
    return servers;
  };

  it('while a server restarts, the others still know which commands it can read', () => {
    const all = [announced('a'), announced('b'), announced('c')];
    expect(serversOf(all, all.with(2, starting('c'))).commonLevel(cluster)).toBe(commandLevel);
    const mixed = all.with(2, announced('c', older));
    expect(serversOf(mixed, all.with(2, starting('c'))).commonLevel(cluster)).toBe(older);
    expect(serversOf(mixed, all).commonLevel(cluster)).toBe(commandLevel);
  });

  it('no commands are used that a server with an old release cannot read, even if it is down', () => {
    const down = announced('c', older, { status: 'failed' });
    expect(serversOf([announced('a'), announced('b'), down]).commonLevel(cluster)).toBe(older);
  });

  it('no commands are used that a server with an old release cannot read, even if it is only about to join', () => {
    expect(serversOf([announced('a'), announced('d', older)]).commonLevel([listed('a')])).toBe(older);
  });

  it('if a server has not announced yet which commands it can read, this is looked up in the log', () => {
    expect(serversOf().commonLevel([listed('a'), listed('b', commandLevel), listed('c', older)])).toBe(older);
    expect(serversOf().commonLevel(cluster)).toBe(commandLevel);
  });

  it('a follower uses new commands only after the leader has recorded in the log that all servers can read them', () => {
    const upgraded = serversOf([announced('a'), announced('b'), announced('c')]);
    expect(upgraded.commonLevel(cluster.with(2, listed('c', older)))).toBe(older);
    expect(upgraded.commonLevel(cluster.with(2, listed('c', commandLevel)))).toBe(commandLevel);
  });
});

describe('the record of command levels in the log', () => {
  const levels = new Map([
    [a, 7],
    [b, 6],
  ]);
  const announcedLevel = (id: string): number | null => levels.get(voterId(id)) ?? null;

  it('a single log entry records which commands the servers can read after several of them were upgraded', () => {
    const servers = [listed('a', 6), listed('b', 6), listed('c', 5)];
    expect(nextLevelChange(servers, announcedLevel)).toEqual({ type: 'setLevels', levels: new Map([[a, 7]]) });
    expect(nextLevelChange([listed('a'), listed('b'), listed('c')], announcedLevel)).toEqual({
      type: 'setLevels',
      levels,
    });
    expect(nextLevelChange([listed('a', 7), listed('b', 6), listed('c')], announcedLevel)).toBeNull();
  });

  it('the log of a single server does not record which commands it can read, except to correct an earlier record', () => {
    expect(nextLevelChange([listed('a')], announcedLevel)).toBeNull();
    expect(nextLevelChange([listed('a', 6)], announcedLevel)).toMatchObject({ levels: new Map([[a, 7]]) });
    expect(nextLevelChange([listed('c', 5)], announcedLevel), `${c} has not announced its command level`).toBeNull();
  });
});

import { expect, it } from 'vitest';
import { relinquishVote } from '../../../../actors/membership/actor.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { nodeName } from '../../../../src/common/units.ts';
import { memberOf } from '../../../support/cluster/members.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';

const tags = { server: 'true', region: 'global' };
const members = ['s1', 's2', 's3'].map((name) => memberOf(name, { tags, storeId: voterId(name) }));

it.each([
  [['change_in_progress', 'not_leader', null], null],
  [['change_in_progress', 'not_a_member'], null],
  [['no_majority'], 'no_majority'],
] as const)('after the responses %j, giving up a vote ends with %j', (answers, end) => {
  const actor = new ActorHarness('membership');
  const ends: unknown[] = [];
  const waiting: (() => void)[] = [];
  const later = (turn: () => void): void => void waiting.push(turn);
  relinquishVote(actor.context, later, members, nodeName('s1'), (refusal) => ends.push(refusal));
  for (const reason of answers) {
    expect(ends).toEqual([]);
    actor.asks
      .at(-1)
      ?.answer({ ok: true, reply: reason === null ? { type: 'accepted' } : { type: 'refused', reason } });
    waiting.shift()?.();
  }
  expect(ends).toEqual([end]);
  expect(actor.asks).toHaveLength(answers.length);
});

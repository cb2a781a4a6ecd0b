import { expect, it } from 'vitest';
import type { RaftMessage } from '../../../../actors/log/core/types.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { logIndex, monoMs, term } from '../../../../src/common/units.ts';
import { RaftVoter } from '../../../support/cluster/raft-voter.ts';

const a = voterId('a');
const b = voterId('b');
const c = voterId('c');

/** Returns the messages with which `a` replies. Its disk is flushed immediately. */
function replies(voter: RaftVoter, atMs: number, message: RaftMessage): RaftMessage[] {
  const now = monoMs(atMs);
  const effects = [...voter.step({ type: 'message', now, message }), ...voter.flushAll(now)];
  return effects.flatMap((effect) => (effect.type === 'send' ? [effect.message] : []));
}

const position = (last: number, lastTerm: number) => ({ lastIndex: logIndex(last), lastTerm: term(lastTerm) });

it('a server waits for a random time before it starts an election, so that split votes are rare', () => {
  const deadlines = Array.from({ length: 50 }, (_, seed) => {
    return new RaftVoter('a', ['a', 'b', 'c'], undefined, seed).core.nextDeadline() ?? 0;
  });
  for (const deadline of deadlines) {
    expect(deadline).toBeGreaterThanOrEqual(250);
    expect(deadline).toBeLessThan(500);
  }
  expect(new Set(deadlines).size).toBeGreaterThan(20);
});

it.each([
  ['a longer log with an earlier last term is older', [9, 1], false],
  ['a shorter log with the same last term is older', [1, 2], false],
  ['equal logs are equal', [2, 2], true],
  ['a longer log with the same last term is newer', [3, 2], true],
  ['a shorter log with a later last term is newer', [1, 3], true],
] as const)('compares logs by last term, then by length: %s (thesis section 3.6.1)', (_, [last, lastTerm], granted) => {
  const voter = new RaftVoter('a', ['a', 'b', 'c']);
  const entries = [1, 2].map((at) => {
    return { index: logIndex(at), term: term(at), kind: 'command' as const, payload: new Uint8Array() };
  });
  const place = { prevIndex: logIndex(0), prevTerm: term(0), commit: logIndex(0) };
  replies(voter, 0, { type: 'appendRequest', from: c, to: a, term: term(2), ...place, entries });
  const request = { type: 'voteRequest', from: b, to: a, term: term(5), transfer: false } as const;
  expect(replies(voter, 300, { ...request, ...position(last, lastTerm) })).toMatchObject([
    { type: 'voteReply', granted },
  ]);
});

it('a server ignores vote requests while it hears from its leader (thesis section 4.2.3)', () => {
  const voter = new RaftVoter('a', ['a', 'b', 'c']);
  const beat = { commit: logIndex(0), commitTerm: term(0), round: 0 };
  replies(voter, 0, { type: 'heartbeatRequest', from: b, to: a, term: term(1), ...beat });
  const request = { from: c, to: a, term: term(9), ...position(0, 0) };
  expect(replies(voter, 249, { type: 'voteRequest', ...request, transfer: false })).toEqual([]);
  expect(voter.core.term).toBe(1);
  expect(replies(voter, 249, { type: 'preVoteRequest', ...request })).toMatchObject([{ granted: false, term: 1 }]);
  expect(replies(voter, 250, { type: 'preVoteRequest', ...request })).toMatchObject([{ granted: true, term: 9 }]);
  expect(voter.core.term).toBe(1);
});

import { beforeEach, describe, expect, it } from 'vitest';
import { dependsOnStoredState } from '../../../../../actors/api/jobs/jobs.ts';
import { Consistency } from '../../../../../actors/api/server/consistency.ts';
import { Query } from '../../../../../actors/api/server/query.ts';
import { logIndex } from '../../../../../src/common/units.ts';
import { Timers } from '../../../../../src/runtime/callback-timers.ts';
import type { Actor, AskOutcome, Context } from '../../../../../src/runtime/types.ts';
import { ActorHarness, type MadeAsk } from '../../../../support/fakes/fake-context.ts';

describe('a consistent read', () => {
  let harness: ActorHarness<string>;
  let consistency: Consistency;
  let results: string[];

  beforeEach(() => {
    harness = new ActorHarness('api');
    results = [];
    const start = (context: Context<string>): Actor<string> => {
      const timers = new Timers(context);
      consistency = new Consistency(context, timers, logIndex(5));
      return {
        receive: (name) => consistency.awaitConsistency((isReached) => results.push(`${name} ${isReached}`)),
        timer: (key) => {
          timers.timer(key);
        },
      };
    };
    harness.start({ mailbox: { capacity: 9, overflow: { policy: 'credit' } }, start }, null, null);
  });

  const asksOf = (actor: string): MadeAsk[] => harness.asks.filter(({ to }) => to.actor === actor);
  const committed = (index: number): AskOutcome<unknown> => ({
    ok: true,
    reply: { type: 'index', index: logIndex(index) },
  });
  const refused: AskOutcome<unknown> = { ok: true, reply: { type: 'refused', reason: 'not_leader' } };

  it('a consistent read waits until the state has applied the committed index', () => {
    harness.deliver('a');
    asksOf('log')[0]?.answer(committed(7));
    expect(asksOf('state')[0]?.message).toEqual({ type: 'awaitApplied', index: 7 });
    consistency.applied(logIndex(6));
    expect(results).toEqual([]);
    consistency.applied(logIndex(7));
    expect(results).toEqual(['a true']);
  });

  it('a consistent read requires a commit index that was requested after the read arrived', () => {
    for (const name of ['a', 'b', 'c']) harness.deliver(name);
    expect(asksOf('log')).toHaveLength(1);
    asksOf('log')[0]?.answer(committed(5));
    expect(results).toEqual(['a true']);
    expect(asksOf('log')).toHaveLength(2);
    asksOf('log')[1]?.answer(committed(5));
    expect(results).toEqual(['a true', 'b true', 'c true']);
  });

  it('requests the commit index again after a leader change or a refusal', () => {
    harness.deliver('a');
    consistency.leadershipChanged();
    expect(asksOf('log')).toHaveLength(2);
    asksOf('log')[0]?.answer(committed(5));
    expect(results, 'the former leader may have been deposed').toEqual([]);
    asksOf('log')[1]?.answer(refused);
    harness.advance(100);
    asksOf('log')[2]?.answer(committed(5));
    expect(results).toEqual(['a true']);
  });

  it('a consistent read fails after ten seconds without a leader, or if the state does not catch up', () => {
    harness.deliver('a');
    for (let asked = 0; asked <= 100; asked += 1) {
      expect(results).toEqual([]);
      asksOf('log').at(-1)?.answer(refused);
      harness.advance(100);
    }
    expect(results).toEqual(['a false']);
    harness.deliver('b');
    asksOf('log').at(-1)?.answer(committed(9));
    harness.advance(10_000);
    asksOf('state').at(-1)?.answer({ ok: false, reason: 'timeout' });
    harness.advance(100);
    expect(results).toEqual(['a false', 'b false']);
  });
});

it.each([
  ['{"name":"a","schedule":"@manually"}', '', false],
  ['{"name":"a","schedule":"@manually"}', 'check', true],
  ['{"name":"a","executor_config":{"url":"http://***@host/"}}', '', true],
  ['{"name":"a","schedule":"@every 1h"}', '', true],
  ['{"name":"a","schedule":"\\u0040every 1h"}', '', true],
  ['{"name":"a","calendars":{"except":["holidays"]}}', '', true],
  ['\u001f\u008b', '', true],
  ['{\0"\0', '', true],
  ['', '', true],
])('the job definition %j with the query %j depends on stored state: %s', (text, query, depends) => {
  const request = { method: 'POST', target: '/v1/jobs', body: Buffer.from(text, 'latin1') };
  expect(dependsOnStoredState(request, new Query(query))).toBe(depends);
});

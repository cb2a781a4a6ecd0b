import { expect, it } from 'vitest';
import { definition, limits, type SendFailure } from '../../../../actors/tracer/actor.ts';
import type { Span } from '../../../../actors/tracer/otlp.ts';
import type { TracerCommand } from '../../../../actors/tracer/protocol.ts';
import { attemptIdOf, jobName, logIndex, nodeName, stamp, wallNs } from '../../../../src/common/units.ts';
import { notificationLimits } from '../../../../src/notifications/limits.ts';
import type { Change } from '../../../../src/state/machine/changes.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';

const node = nodeName('n0');

const ended = (at: number): Change => ({
  type: 'attemptEnded',
  id: attemptIdOf(stamp(BigInt(at)), node),
  job: jobName('backup'),
  runStamp: stamp(BigInt(at)),
  outcome: 'success',
  hasSurplus: false,
  hasRetentionAge: false,
  node,
  attempt: 1,
  startedAtNs: wallNs(1n),
  finishedAtNs: wallNs(2n),
  outputBytes: 0,
  isRetried: false,
  ephemeral: null,
});

class Tracer {
  readonly actor = new ActorHarness<TracerCommand>();
  readonly requests: { readonly spans: readonly Span[]; readonly done: (failure: SendFailure | null) => void }[] = [];

  constructor(isLeader = true) {
    const send = (spans: readonly Span[], done: (failure: SendFailure | null) => void): void => {
      this.requests.push({ spans, done });
    };
    this.actor.start(definition, { nodeName: node }, { send, close: () => undefined });
    this.actor.deliver({ type: 'leadership', isLeader } as TracerCommand);
  }

  ends(count: number): void {
    const changes = Array.from({ length: count }, (_, at) => ended(at + 1));
    this.actor.deliver({ type: 'changed', after: logIndex(0), appliedIndex: logIndex(1), changes });
  }

  counted = (result: string): number => this.actor.counters.get(`spans_total{result="${result}"}`) ?? 0;
}

it('the tracer sends finished spans, one request at a time, on the leader only', () => {
  const follower = new Tracer(false);
  follower.ends(1);
  follower.actor.advance(5_000);
  expect(follower.requests).toEqual([]);

  const tracer = new Tracer();
  tracer.ends(limits.spansPerRequest + 1);
  tracer.actor.advance(5_000);
  expect(tracer.requests.map(({ spans }) => spans.length)).toEqual([limits.spansPerRequest]);
  tracer.requests[0]?.done(null);
  tracer.actor.advance(5_000);
  expect(tracer.requests.map(({ spans }) => spans.length)).toEqual([limits.spansPerRequest, 1]);
  tracer.requests[1]?.done(null);
  expect(tracer.counted('sent')).toBe(limits.spansPerRequest + 1);
});

it('the tracer keeps a limited number of spans while the collector does not respond', () => {
  const tracer = new Tracer();
  tracer.ends(limits.maxPendingSpans + 7);
  expect(tracer.counted('lost')).toBe(7);
  for (let at = 0; at < notificationLimits.sendTries; at += 1) {
    tracer.actor.advance(60_000);
    tracer.requests[at]?.done({ reason: 'no', isFinal: false });
  }
  expect(tracer.requests).toHaveLength(notificationLimits.sendTries);
  expect(tracer.counted('lost')).toBe(7 + limits.spansPerRequest);
  expect(tracer.actor.lines.map(({ fields }) => fields.reason)).toEqual(['no']);
  tracer.actor.advance(60_000);
  tracer.requests.at(-1)?.done({ reason: 'no', isFinal: true });
  expect(tracer.counted('lost')).toBe(7 + 2 * limits.spansPerRequest);
});

it('the tracer separately counts the spans that the collector rejected, and logs the reason', () => {
  const tracer = new Tracer();
  tracer.ends(5);
  tracer.actor.advance(1_000);
  tracer.requests[0]?.done({ reason: 'too old', isFinal: true, rejected: 3 });
  expect([tracer.counted('sent'), tracer.counted('lost')]).toEqual([2, 3]);
  expect(tracer.actor.lines.map(({ fields }) => fields.reason)).toEqual(['too old']);
});

it('the tracer waits as long as the collector requests, without losing spans', () => {
  const tracer = new Tracer();
  tracer.ends(1);
  tracer.actor.advance(1_000);
  for (let tries = 1; tries <= 2 * notificationLimits.sendTries; tries += 1) {
    tracer.requests.at(-1)?.done({ reason: 'busy', isFinal: false, afterMs: 90_000 });
    tracer.actor.advance(89_999);
    expect(tracer.requests).toHaveLength(tries);
    tracer.actor.advance(1);
  }
  tracer.requests.at(-1)?.done(null);
  expect([tracer.counted('sent'), tracer.counted('lost')]).toEqual([1, 0]);
});

it('the tracer sends pending spans before the node stops, without delaying it for long', async () => {
  const tracer = new Tracer();
  tracer.ends(1);
  const stopped = tracer.actor.stop();
  expect(tracer.requests).toHaveLength(1);
  tracer.requests[0]?.done(null);
  await stopped;

  const hanging = new Tracer();
  hanging.ends(1);
  const given = hanging.actor.stop();
  hanging.actor.advance(3_000);
  await given;
});

import { describe, expect, it } from 'vitest';
import type { Batch, Envelope } from '../../../../src/runtime/envelope.ts';
import { runtimeLimits } from '../../../../src/runtime/limits.ts';
import { limits, ThreadLink } from '../../../../src/runtime/thread-link.ts';

const envelope = (to: string, body: unknown): Envelope => ({ to, from: 'me', fromNode: null, body });

function connected() {
  const link = new ThreadLink('peer');
  const posted: Batch[] = [];
  link.connect((batch) => posted.push(batch));
  return { link, posted, bodies: () => posted.splice(0).flatMap(({ envelopes }) => envelopes.map(({ body }) => body)) };
}

describe('a link between threads', () => {
  it('holds messages until the receiving actor is ready, and then sends no more than its credits allow', () => {
    const { link, bodies } = connected();
    for (let body = 0; body < 5; body += 1) link.push(envelope('a', body));
    link.flush(0);
    expect(bodies()).toEqual([]);
    link.granted({ type: 'open', actor: 'a', credits: 3 });
    link.flush(0);
    expect(bodies()).toEqual([0, 1, 2]);
    link.flush(0);
    expect(bodies()).toEqual([]);
    link.granted({ type: 'grant', actor: 'a', credits: 1 });
    link.flush(0);
    expect(bodies()).toEqual([3]);
    link.check();
  });

  it('a sender never has more credits than the window of the receiving actor allows', () => {
    const { link, bodies } = connected();
    link.granted({ type: 'open', actor: 'a', credits: 2 });
    link.granted({ type: 'grant', actor: 'a', credits: 9 });
    for (let body = 0; body < 5; body += 1) link.push(envelope('a', body));
    link.flush(0);
    expect(bodies()).toEqual([0, 1]);
  });

  it('a slow actor does not delay messages to other actors on the same thread', () => {
    const { link, bodies } = connected();
    link.granted({ type: 'open', actor: 'b', credits: 1 });
    link.push(envelope('a', 'waits'));
    link.push(envelope('b', 'goes'));
    link.flush(0);
    expect(bodies()).toEqual(['goes']);
  });

  it('sends deferrable messages immediately after a pause, and otherwise with other messages or after a delay', () => {
    const { link, bodies } = connected();
    link.granted({ type: 'open', actor: 'a', credits: 100 });
    const later = (body: string): boolean => link.push(envelope('a', body), true);
    link.flush(0);
    later('first');
    expect(link.wantedAt).toBeLessThanOrEqual(100);
    link.flush(100);
    expect(bodies()).toEqual(['first']);
    later('waits');
    link.flush(101);
    expect(bodies()).toEqual([]);
    expect(link.wantedAt).toBe(100 + runtimeLimits.sendSoonMs);
    link.push(envelope('a', 'urgent'));
    link.flush(102);
    expect(bodies()).toEqual(['waits', 'urgent']);
    expect(link.wantedAt).toBe(null);
    later('alone');
    link.flush(102 + runtimeLimits.sendSoonMs);
    expect(bodies()).toEqual(['alone']);
    later('last');
    link.flush(103 + runtimeLimits.sendSoonMs, true);
    expect(bodies()).toEqual(['last']);
    later('after it');
    link.flush(103 + 2 * runtimeLimits.sendSoonMs);
    expect(bodies()).toEqual(['after it']);
  });

  it('limits the size of a batch', () => {
    const { link, posted } = connected();
    link.granted({ type: 'open', actor: 'a', credits: 10_000 });
    for (let body = 0; body < 2 * runtimeLimits.messagesPerBatch + 1; body += 1) link.push(envelope('a', body));
    link.flush(0);
    expect(posted.map(({ envelopes }) => envelopes.length)).toEqual([
      runtimeLimits.messagesPerBatch,
      runtimeLimits.messagesPerBatch,
      1,
    ]);
  });

  it("rejects messages that don't fit into the outbox", () => {
    const { link } = connected();
    for (let count = 0; count < limits.outboxMessages; count += 1) expect(link.push(envelope('a', count))).toBe(true);
    expect(link.push(envelope('a', 'too much'))).toBe(false);
    expect(link.push(envelope('b', 'another lane'))).toBe(true);
  });

  it('credits are returned once a quarter of the window is used, or together with the next batch', () => {
    const { link, posted } = connected();
    link.open('mine', 8);
    link.flush(0);
    expect(posted.splice(0)).toEqual([{ notices: [{ type: 'open', actor: 'mine', credits: 8 }], envelopes: [] }]);
    link.consumed('mine');
    link.flush(0);
    expect(posted).toEqual([]);
    link.consumed('mine');
    link.flush(0);
    expect(posted.splice(0)).toEqual([{ notices: [{ type: 'grant', actor: 'mine', credits: 2 }], envelopes: [] }]);
    link.consumed('mine');
    link.granted({ type: 'open', actor: 'a', credits: 1 });
    link.push(envelope('a', 'company'));
    link.flush(0);
    expect(posted[0]?.notices).toEqual([{ type: 'grant', actor: 'mine', credits: 1 }]);
  });

  it('waiting messages are returned when the other thread ends, and later ones are kept until it is connected again', () => {
    const { link, bodies } = connected();
    link.push(envelope('a', 'lost'));
    expect(link.disconnect().map(({ body }) => body)).toEqual(['lost']);
    link.push(envelope('a', 'kept'));
    const posted: Batch[] = [];
    link.connect((batch) => posted.push(batch));
    link.granted({ type: 'open', actor: 'a', credits: 1 });
    link.flush(0);
    expect(posted[0]?.envelopes).toMatchObject([{ body: 'kept' }]);
    expect(bodies()).toEqual([]);
  });
});

describe('messages from other nodes', () => {
  it("are limited by bytes while an actor accepts none, and don't delay other messages", () => {
    const { link, bodies } = connected();
    const foreign = (to: string, body: string): Envelope => ({
      ...envelope(to, body),
      wireBytes: limits.remoteBytesWaiting,
    });
    expect(link.push(foreign('slow', 'first'))).toBe(true);
    expect(link.push(foreign('slow', 'second'))).toBe(false);
    expect(link.push(envelope('slow', 'of this node'))).toBe(true);
    expect(link.push(foreign('other', 'third'))).toBe(true);
    for (const actor of ['slow', 'other']) link.granted({ type: 'open', actor, credits: 2 });
    link.flush(0);
    expect(bodies()).toEqual(['first', 'of this node', 'third']);
    expect(link.push(foreign('slow', 'fourth'))).toBe(true);
    link.check();
  });
});

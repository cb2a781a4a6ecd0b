import { expect, it } from 'vitest';
import { NodeInput } from '../../../../actors/dispatcher/node-input.ts';
import { nodeName } from '../../../../src/common/units.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';

function read() {
  const { context, asks } = new ActorHarness<never>();
  const input = new NodeInput(context);
  for (const actor of ['transport', 'relay']) input.peerStarted(actor);
  const done: string[] = [];
  input.read([nodeName('a'), nodeName('b')], (node) => done.push(node));
  return { asks, done };
}

it('first waits for the sockets of this server, and then for the server of each agent', () => {
  const { asks, done } = read();
  expect(asks).toMatchObject([{ to: { actor: 'transport' }, message: { type: 'readSockets' } }]);
  asks.shift()?.answer({ ok: true, reply: null });
  expect(asks.map(({ message }) => message)).toMatchObject([{ agent: 'a' }, { agent: 'b' }]);
  expect(done).toEqual([]);
  asks[1]?.answer({ ok: true, reply: null });
  expect(done).toEqual(['b']);
});

it('takes a failed actor for an empty one, but not a slow one', () => {
  const { asks, done } = read();
  asks.shift()?.answer({ ok: false, reason: 'dead' });
  asks[0]?.answer({ ok: false, reason: 'timeout' });
  asks[1]?.answer({ ok: false, reason: 'dead' });
  expect(done).toEqual(['b']);
});

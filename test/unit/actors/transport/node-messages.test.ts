import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { messageCodec, messageRows } from '../../../../actors/transport/message-registry.ts';
import { DecodeError, decodePlain, encodePlain, type Plain } from '../../../../src/encoding/msgpack.ts';
import type { Envelope } from '../../../../src/runtime/envelope.ts';
import { nodeMessages } from '../../../support/cluster/node-messages.ts';
import { overTheWire } from '../../../support/cluster/over-the-wire.ts';

const file = new URL('../../../fixtures/wire/messages.json', import.meta.url);
/**
 * The bytes of each message in hex, as encoded by the version that introduced the message. `REWRITE=1` adds missing
 * messages, but never changes existing ones.
 */
const kept = JSON.parse(readFileSync(file, 'utf8')) as Record<string, string>;

/** Returns a message of node `a` as node `b` receives it. References to local actors of `a` then contain its name. */
function arrived({ question: _, ...envelope }: Envelope): Envelope {
  const named = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
    if (Array.isArray(value)) return value.map(named);
    const isLocal = 'actor' in value && 'node' in value && value.node === null;
    return Object.fromEntries(Object.entries(isLocal ? { ...value, node: 'a' } : value).map(([k, v]) => [k, named(v)]));
  };
  return { ...envelope, body: named(envelope.body) };
}

describe('messages between nodes', () => {
  it.each([...nodeMessages])('%s is unchanged after encoding and decoding', (_, envelope) => {
    const bytes = messageCodec.encode(envelope, 'a') ?? new Uint8Array();
    expect(messageCodec.decode(bytes, 'a', 'b')).toEqual(arrived(envelope));
  });

  it('messages of every type can still be decoded from bytes that an earlier version encoded', () => {
    const added = [...nodeMessages].filter(([name]) => kept[name] === undefined);
    if (process.env.REWRITE === '1') {
      for (const [name, envelope] of added) {
        kept[name] = Buffer.from(messageCodec.encode(envelope, 'a') ?? []).toString('hex');
      }
      writeFileSync(file, `${JSON.stringify(kept, null, 2)}\n`);
    } else expect(added.map(([name]) => name)).toEqual([]);

    const seen = new Set<string>();
    for (const [name, hex] of Object.entries(kept)) {
      const envelope = nodeMessages.get(name);
      expect(envelope, `${name} is still known`).toBeDefined();
      const decoded = messageCodec.decode(new Uint8Array(Buffer.from(hex, 'hex')), 'a', 'b');
      if (envelope !== undefined) expect(decoded, name).toEqual(arrived(envelope));
      seen.add(`${messageCodec.rowOf(decoded)?.code}`);
    }
    expect(messageRows.map(({ code }) => String(code)).filter((code) => !seen.has(code))).toEqual([]);
  });

  it('references to actors in a message are adjusted, so that a reference to the receiving node becomes local', () => {
    const sent: Envelope = {
      to: 'executor',
      from: 'dispatcher',
      fromNode: 'a',
      body: { type: 'attach', term: 1, dispatcher: { actor: 'dispatcher', node: 'b' } },
    };
    expect(overTheWire(sent, 'b')?.body).toMatchObject({ dispatcher: { actor: 'dispatcher', node: null } });
    expect(overTheWire(sent, 'c')?.body).toMatchObject({ dispatcher: { actor: 'dispatcher', node: 'b' } });
  });

  it('unknown fields of a newer version are ignored, but a message without a required field is rejected', () => {
    const plainOf = (fields: Plain): Uint8Array => encodePlain([0, 'executor', 'dispatcher', 0, 12, fields]);
    expect(messageCodec.decode(plainOf(['5-b', 10, 'request', 'new']), 'a', 'b').body).toEqual({
      type: 'stopExecution',
      id: '5-b',
      graceMs: 10,
      reason: 'request',
    });
    expect(() => messageCodec.decode(plainOf(['5-b', 10]), 'a', 'b')).toThrow(DecodeError);
    expect(() => messageCodec.decode(plainOf(['5-b', 10, 'whim']), 'a', 'b')).toThrow(DecodeError);
  });

  it("are rejected for actors that don't accept them", () => {
    const bytes = messageCodec.encode(nodeMessages.get('start') as Envelope, 'a') ?? new Uint8Array();
    const plain = decodePlain(bytes) as Plain[];
    expect(() => messageCodec.decode(encodePlain([0, 'api', ...plain.slice(2)]), 'a', 'b')).toThrow(DecodeError);
    expect(
      messageCodec.encode({ to: 'state', from: 'log', fromNode: 'a', body: { type: 'committed' } }, 'a'),
    ).toBeNull();
  });
});

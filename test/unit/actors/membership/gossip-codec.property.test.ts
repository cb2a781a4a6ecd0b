import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type Announcement,
  type Datagram,
  type KnownNode,
  stages,
  type Update,
} from '../../../../actors/membership/core/types.ts';
import { DatagramSeal, SENDER_ID_BYTES } from '../../../../actors/membership/datagram-seal.ts';
import {
  decodeAnswer,
  decodeDatagram,
  decodeQuestion,
  encodeAnswer,
  encodeDatagram,
  encodeQuestion,
  openDatagram,
  packDatagram,
  updateBytes,
} from '../../../../actors/membership/packets.ts';
import { voterId } from '../../../../src/common/servers.ts';
import { epoch, nodeName } from '../../../../src/common/units.ts';
import { DecodeError } from '../../../../src/encoding/msgpack.ts';
import { Keyring } from '../../../../src/security/keyring.ts';

const count = fc.nat(Number.MAX_SAFE_INTEGER);
const name = fc.string({ minLength: 1, maxLength: 20 }).map(nodeName);
const endpoint = { address: fc.constantFrom('10.0.0.1', 'fd00::1'), port: fc.integer({ min: 1, max: 65_535 }) };
const tags = fc.dictionary(fc.string(), fc.string(), { maxKeys: 5 }).map((map) => ({ ...map }));
const id = fc.option(fc.string());
const announcement: fc.Arbitrary<Announcement> = fc.record({
  name,
  generation: count,
  incarnation: count,
  ...endpoint,
  stage: fc.constantFrom(...stages),
  details: fc.record({
    tags,
    epoch: count.map(epoch),
    storeId: id.map((text) => (text === null ? null : voterId(text))),
    clusterId: id,
    commandLevel: fc.nat(100),
  }),
});
const version = { name, generation: count, incarnation: count };
const update: fc.Arbitrary<Update> = fc.oneof(
  fc.record({ type: fc.constant('announced' as const), announcement }),
  fc.record({
    type: fc.constant('judged' as const),
    verdict: fc.record({ ...version, health: fc.constantFrom('suspect' as const, 'failed' as const), from: name }),
  }),
  fc.record({ type: fc.constant('outgrown' as const), ...version }),
);
const updates = fc.array(update, { maxLength: 4 });
const asked = { sequence: fc.nat(), name, generation: count, updates };
const datagram: fc.Arbitrary<Datagram> = fc.oneof(
  fc.record({ type: fc.constant('gossip' as const), updates }),
  fc.record({ type: fc.constant('ping' as const), ...asked }),
  fc.record({ type: fc.constant('pingFor' as const), ...asked, target: fc.record(endpoint) }),
  fc.record({ type: fc.constantFrom('ack' as const, 'nack' as const), sequence: fc.nat(), updates }),
);
const known: fc.Arbitrary<KnownNode> = fc.record({
  announcement,
  health: fc.constantFrom('alive' as const, 'suspect' as const, 'failed' as const),
  ageMs: count,
});

/** Returns whether decoding fails. It must throw a `DecodeError`, because any other error would stop the thread. */
function isRefused(read: () => unknown): boolean {
  try {
    read();
    return false;
  } catch (error) {
    expect(error).toBeInstanceOf(DecodeError);
    return true;
  }
}

describe('gossip messages', () => {
  it('gossip messages are unchanged after encoding and decoding', () => {
    fc.assert(
      fc.property(datagram, (said) => {
        expect(decodeDatagram(encodeDatagram(said))).toEqual(said);
      }),
    );
    fc.assert(
      fc.property(fc.array(known, { maxLength: 5 }), (nodes) => {
        expect(decodeAnswer(encodeAnswer(nodes))).toEqual(nodes);
        const question = { type: 'sync', known: nodes } as const;
        expect(decodeQuestion(encodeQuestion(question))).toEqual(question);
      }),
    );
  });

  it('the size of a gossip message is calculated correctly from its parts', () => {
    fc.assert(
      fc.property(updates, (news) => {
        const bytes = encodeDatagram({ type: 'gossip', updates: news }).length;
        expect(bytes).toBe(4 + news.reduce((sum, one) => sum + updateBytes(one), 0));
      }),
    );
  });

  it('gossip messages with invalid bytes cause no error other than a DecodeError', () => {
    const any = fc.uint8Array({ maxLength: 300 });
    const changed = fc.tuple(datagram, fc.nat(), fc.nat(255)).map(([said, at, byte]) => {
      const bytes = encodeDatagram(said);
      bytes[at % bytes.length] = byte;
      return bytes;
    });
    fc.assert(
      fc.property(fc.oneof(any, changed), (bytes) => {
        for (const decode of [decodeDatagram, decodeQuestion, decodeAnswer]) isRefused(() => decode(bytes));
      }),
      { numRuns: 1_000 },
    );
    expect(isRefused(() => decodeDatagram(new Uint8Array()))).toBe(true);
  });
});

describe('a gossip packet', () => {
  const sealOf = (key: number | null, generation: number): DatagramSeal | null =>
    key === null
      ? null
      : new DatagramSeal(new Keyring([new Uint8Array(16).fill(key)]), new Uint8Array(SENDER_ID_BYTES).fill(generation));

  it('a gossip packet can be opened by a node with the same key, or without a key if neither node has one', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 1_148 }), fc.constantFrom(null, 1), (body, key) => {
        const packet = packDatagram(body, sealOf(key, 1));
        expect(packet.length).toBeLessThanOrEqual(1_200);
        const opened = openDatagram(packet, sealOf(key, 2));
        expect(opened.ok && Buffer.from(opened.body).equals(body)).toBe(true);
      }),
    );
  });

  it.each([
    [1, 2, 'unknown_key'],
    [1, null, 'no_key'],
    [null, 1, 'not_sealed'],
  ])('a packet that was encrypted with the key %s is dropped by a node with the key %s: %s', (theirs, ours, reason) => {
    const packet = packDatagram(new Uint8Array(5), sealOf(theirs, 1));
    expect(openDatagram(packet, sealOf(ours, 2))).toEqual({ ok: false, reason });
  });

  it('a gossip packet that is damaged or from another program is dropped', () => {
    const open = (bytes: Uint8Array): unknown => openDatagram(bytes, null);
    expect(open(new Uint8Array())).toEqual({ ok: false, reason: 'foreign' });
    expect(open(new TextEncoder().encode('GET / HTTP/1.1'))).toEqual({ ok: false, reason: 'foreign' });
    const packet = packDatagram(new Uint8Array(5), null);
    expect(open(packet.subarray(0, 6))).toEqual({ ok: false, reason: 'damaged' });
    packet[packet.length - 1] = 1;
    expect(open(packet)).toEqual({ ok: false, reason: 'damaged' });
  });
});

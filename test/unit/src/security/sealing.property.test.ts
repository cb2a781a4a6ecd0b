import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  DatagramSeal,
  ReplayWindow,
  SEALED_DATAGRAM_OVERHEAD_BYTES,
  SENDER_ID_BYTES,
} from '../../../../actors/membership/datagram-seal.ts';
import { Keyring } from '../../../../src/security/keyring.ts';
import { HANDSHAKE_RANDOM_BYTES, StreamSeal, type StreamSecrets } from '../../../../src/security/sealing.ts';

const bytesOf = (length: number, value: number): Uint8Array => new Uint8Array(length).fill(value);
const key = bytesOf(16, 1);
const otherKey = bytesOf(32, 2);
const cluster = new TextEncoder().encode('dc1');
const nothing = new Uint8Array();

const sealOf = (keys: readonly Uint8Array[], senderId: number): DatagramSeal =>
  new DatagramSeal(new Keyring(keys), bytesOf(SENDER_ID_BYTES, senderId));

describe('sealed datagrams', () => {
  it('an encrypted datagram can be decrypted only once, and contains the original data', () => {
    const receiver = sealOf([key], 2);
    const sender = sealOf([key], 1);
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 1_400 }), (plain) => {
        const sealed = sender.seal(plain, cluster);
        expect(sealed.length).toBe(plain.length + SEALED_DATAGRAM_OVERHEAD_BYTES);
        expect(receiver.open(sealed, cluster)).toEqual({ ok: true, plain });
        expect(receiver.open(sealed, cluster)).toEqual({ ok: false, reason: 'replayed' });
      }),
    );
  });

  it('encrypted datagrams can be decrypted in any order within the replay window', () => {
    const sender = sealOf([key], 1);
    const receiver = sealOf([key], 2);
    const sealed = Array.from({ length: 100 }, (_, at) => sender.seal(bytesOf(1, at), nothing));
    fc.assert(
      fc.property(fc.shuffledSubarray(sealed, { minLength: 100 }), (shuffled) => {
        const fresh = sealOf([key], 3);
        return shuffled.every((datagram) => fresh.open(datagram, nothing).ok);
      }),
      { numRuns: 10 },
    );
    expect(sealed.reverse().every((datagram) => receiver.open(datagram, nothing).ok)).toBe(true);
  });

  it('an encrypted datagram is rejected if a single bit was changed, or if it is for another cluster', () => {
    const sealed = sealOf([key], 1).seal(new Uint8Array([1, 2, 3]), cluster);
    fc.assert(
      fc.property(fc.nat(sealed.length * 8 - 1), (bit) => {
        const changed = sealed.slice();
        changed[bit >> 3] = (changed[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        expect(sealOf([key], 2).open(changed, cluster).ok).toBe(false);
      }),
    );
    expect(sealOf([key], 2).open(sealed, nothing)).toEqual({ ok: false, reason: 'forged' });
  });

  it('invalid datagrams are rejected without an exception, whatever they contain', () => {
    const receiver = sealOf([key], 1);
    fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => !receiver.open(bytes, nothing).ok));
    expect(receiver.open(nothing, nothing)).toEqual({ ok: false, reason: 'malformed' });
  });

  it('encrypted datagrams can be decrypted during a key change while all nodes have both keys', () => {
    const sender = new Keyring([key]);
    const seal = new DatagramSeal(sender, bytesOf(SENDER_ID_BYTES, 1));
    const old = sealOf([key], 2);
    const both = sealOf([key, otherKey], 3);

    expect(old.open(seal.seal(nothing, nothing), nothing).ok).toBe(true);
    expect(sender.use(otherKey)).toBe(false);
    sender.install(otherKey);
    expect(sender.use(otherKey)).toBe(true);
    const sealed = seal.seal(nothing, nothing);
    expect(old.open(sealed, nothing)).toEqual({ ok: false, reason: 'unknown_key' });
    expect(both.open(sealed, nothing).ok).toBe(true);
    expect(sender.remove(otherKey)).toBe(false);
    expect(sender.remove(key)).toBe(true);
    expect(sender.keys).toEqual([otherKey]);
  });

  it('encrypted datagrams never reuse a nonce, even if an old key is used again', () => {
    const keyring = new Keyring([key, otherKey]);
    const seal = new DatagramSeal(keyring, bytesOf(SENDER_ID_BYTES, 1));
    const first = seal.seal(bytesOf(32, 0), nothing);
    keyring.use(otherKey);
    seal.seal(nothing, nothing);
    keyring.use(key);
    const second = seal.seal(bytesOf(32, 0), nothing);
    expect(second.slice(SEALED_DATAGRAM_OVERHEAD_BYTES - 16)).not.toEqual(
      first.slice(SEALED_DATAGRAM_OVERHEAD_BYTES - 16),
    );
  });
});

describe('the replay window', () => {
  it('the replay window accepts each message number once, and none that is older than the window', () => {
    fc.assert(
      fc.property(fc.array(fc.nat(5_000), { maxLength: 400 }), (counts) => {
        const window = new ReplayWindow();
        const taken = new Set<number>();
        let newest = -1;
        for (const count of counts) {
          const isNew = !taken.has(count) && count > newest - 1_024;
          expect(window.isNew(count)).toBe(isNew);
          if (!isNew) continue;
          window.take(count);
          taken.add(count);
          newest = Math.max(newest, count);
        }
      }),
    );
  });
});

describe('sealed streams', () => {
  const secrets: StreamSecrets = {
    key,
    callerRandom: bytesOf(HANDSHAKE_RANDOM_BYTES, 1),
    answererRandom: bytesOf(HANDSHAKE_RANDOM_BYTES, 2),
    handshakeTranscript: cluster,
  };

  it('the messages of an encrypted stream can be decrypted in order, in both directions', () => {
    const caller = new StreamSeal(secrets, 'caller');
    const answerer = new StreamSeal(secrets, 'answerer');
    fc.assert(
      fc.property(fc.uint8Array(), fc.uint8Array(), (plain, header) => {
        expect(answerer.open(caller.seal(plain, header), header)).toEqual(plain);
        expect(caller.open(answerer.seal(plain, header), header)).toEqual(plain);
      }),
    );
  });

  it('an encrypted stream detects messages that are missing, repeated, sent back or have a different header', () => {
    const caller = new StreamSeal(secrets, 'caller');
    const first = caller.seal(bytesOf(3, 1));
    const second = caller.seal(bytesOf(3, 2));
    const answerer = new StreamSeal(secrets, 'answerer');
    expect(answerer.open(second)).toBeNull();
    expect(answerer.open(first, cluster)).toBeNull();
    expect(answerer.open(first)).toEqual(bytesOf(3, 1));
    expect(answerer.open(first)).toBeNull();
    expect(caller.open(second)).toBeNull();
    expect(answerer.open(second)).toEqual(bytesOf(3, 2));
  });

  it.each<[string, Partial<StreamSecrets>]>([
    ['another key', { key: otherKey }],
    ['a different random value from the caller', { callerRandom: bytesOf(HANDSHAKE_RANDOM_BYTES, 3) }],
    ['a different random value from the answerer', { answererRandom: bytesOf(HANDSHAKE_RANDOM_BYTES, 3) }],
    ['a different unencrypted handshake', { handshakeTranscript: nothing }],
  ])('cannot be opened with %s', (_, changed) => {
    const piece = new StreamSeal(secrets, 'caller').seal(cluster);
    expect(new StreamSeal({ ...secrets, ...changed }, 'answerer').open(piece)).toBeNull();
  });
});

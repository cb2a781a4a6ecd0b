import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../actors/log/core/types.ts';
import {
  decodeCompacted,
  decodeHardState,
  decodeIdentity,
  decodeLogEntry,
  encodeCompacted,
  encodeHardState,
  encodeIdentity,
  encodeLogEntry,
  entryKey,
  LogDamaged,
  randomId,
} from '../../../../actors/log/records.ts';
import { encodeServers, voterId } from '../../../../src/common/servers.ts';
import { logIndex, term } from '../../../../src/common/units.ts';
import { crc32c } from '../../../../src/encoding/crc32c.ts';

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

describe('crc32c', () => {
  it.each([
    ['32 zeros', new Uint8Array(32), 0x8a9136aa],
    ['32 ones', new Uint8Array(32).fill(0xff), 0x62a8ab43],
    ['0 to 31', Uint8Array.from({ length: 32 }, (_, at) => at), 0x46dd794e],
    ['31 to 0', Uint8Array.from({ length: 32 }, (_, at) => 31 - at), 0x113fdb5c],
    ['the digits', new TextEncoder().encode('123456789'), 0xe3069283],
    ['nothing', new Uint8Array(), 0],
  ])('returns the value of RFC 3720 appendix B.4 for %s', (_, bytes, expected) => {
    expect(crc32c(bytes)).toBe(expected);
  });

  it('crc32c returns the same as a bitwise implementation, even if it is computed in two parts', () => {
    const bitwise = (bytes: Uint8Array): number => {
      let crc = 0xffffffff;
      for (const byte of bytes) {
        crc ^= byte;
        for (let bit = 0; bit < 8; bit += 1) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
      }
      return ~crc >>> 0;
    };
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(100), (bytes, cut) => {
        expect(crc32c(bytes)).toBe(bitwise(bytes));
        expect(crc32c(bytes.subarray(cut), crc32c(bytes.subarray(0, cut)))).toBe(crc32c(bytes));
      }),
    );
  });
});

const index = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }).map(logIndex);
const anyTerm = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }).map(term);
const id = fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => voterId(hex(bytes)));
const entry: fc.Arbitrary<Entry> = fc.record({
  index,
  term: anyTerm,
  kind: fc.constantFrom('command', 'barrier', 'configuration'),
  payload: fc.uint8Array({ maxLength: 200 }),
});

describe('log records', () => {
  it('log records are unchanged after encoding and decoding', () => {
    fc.assert(
      fc.property(entry, id, fc.array(id, { maxLength: 7 }), fc.boolean(), (written, one, voters, isMember) => {
        const key = entryKey(written.index);
        expect(decodeLogEntry(key, encodeLogEntry(key, written))).toEqual(written);
        const hardState = {
          term: written.term,
          vote: isMember ? one : null,
          commit: written.index,
          last: written.index,
        };
        expect(decodeHardState(encodeHardState(hardState))).toEqual(hardState);
        const servers = isMember ? voters.map((each, at) => ({ id: each, name: `n${at}`, votes: at > 0 })) : null;
        const compacted = { index: written.index, term: written.term, servers };
        expect(decodeCompacted(encodeCompacted(compacted))).toEqual(compacted);
        const cluster = isMember ? { clusterId: one, voters } : null;
        const identity = { storeId: one, cluster };
        expect(decodeIdentity(encodeIdentity(identity))).toEqual(identity);
      }),
    );
  });

  it('log records have keys that sort by index', () => {
    fc.assert(
      fc.property(index, index, (a, b) => {
        expect(Math.sign(Buffer.compare(entryKey(a), entryKey(b)))).toBe(Math.sign(a - b));
      }),
    );
  });

  it('log records are rejected if a byte is changed, the record is truncated, or the key is that of another entry', () => {
    fc.assert(
      fc.property(entry, fc.nat(), fc.integer({ min: 1, max: 255 }), index, (written, position, change, elsewhere) => {
        const key = entryKey(written.index);
        const record = encodeLogEntry(key, written);
        const at = position % record.length;
        const changed = record.with(at, (record[at] ?? 0) ^ change);
        expect(() => decodeLogEntry(key, changed)).toThrow(LogDamaged);
        expect(() => decodeLogEntry(key, record.subarray(0, at))).toThrow(LogDamaged);
        fc.pre(elsewhere !== written.index);
        expect(() => decodeLogEntry(entryKey(elsewhere), record)).toThrow(LogDamaged);
      }),
    );
  });

  it('log records keep the encoding of version 1, which must remain readable', () => {
    const key = entryKey(logIndex(258));
    const one: Entry = { index: logIndex(258), term: term(3), kind: 'command', payload: Uint8Array.of(1, 2, 3) };
    expect(hex(key)).toBe('100000000000000102');
    expect(hex(encodeLogEntry(key, one))).toBe('010100007fbf29dd0000000000000003010203');
    const vote = voterId('000102030405060708090a0b0c0d0e0f');
    const hardState = { term: term(3), vote, commit: logIndex(257), last: logIndex(258) };
    expect(hex(encodeHardState(hardState))).toBe(
      '0100000035ca1a45000000000000000300000000000001010000000000000102000102030405060708090a0b0c0d0e0f',
    );
    expect(hex(encodeCompacted({ index: logIndex(7), term: term(2), servers: null }))).toBe(
      '01000000c85caff600000000000000070000000000000002',
    );
    const servers = [{ id: vote, name: 'n1', votes: true }];
    const configuration: Entry = { ...one, kind: 'configuration', payload: encodeServers(servers) };
    expect(hex(encodeLogEntry(key, configuration))).toBe(
      '01030000bca0e91c00000000000000035b312c5b5b223030303130323033303430353036303730383039306130623063306430653066222c226e31222c747275655d5d5d',
    );
    expect(hex(encodeCompacted({ index: logIndex(7), term: term(2), servers }))).toBe(
      '01000000279091a8000000000000000700000000000000025b312c5b5b223030303130323033303430353036303730383039306130623063306430653066222c226e31222c747275655d5d5d',
    );
    const cluster = { clusterId: 'ffeeddccbbaa99887766554433221100', voters: [vote] };
    expect(hex(encodeIdentity({ storeId: vote, cluster }))).toBe(
      '010000002c3f3cf4000102030405060708090a0b0c0d0e0fffeeddccbbaa99887766554433221100000102030405060708090a0b0c0d0e0f',
    );
  });

  it('the IDs in log records are random and have 128 bits', () => {
    let draws = 0;
    const drawn = randomId((bound) => {
      draws += 1;
      return (draws * 37) % bound;
    });
    expect(drawn).toMatch(/^[0-9a-f]{32}$/);
    expect(draws).toBe(16);
  });
});

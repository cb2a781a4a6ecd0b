import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messageCodec } from '../../../../actors/transport/message-registry.ts';
import {
  encodePlainFrame,
  type Frame,
  type FrameFault,
  FrameReader,
  joinMessages,
  splitMessages,
} from '../../../../src/encoding/frames.ts';
import { DecodeError } from '../../../../src/encoding/msgpack.ts';
import { nodeMessages } from '../../../support/cluster/node-messages.ts';

const body = fc.uint8Array({ maxLength: 300 });
const most = 1_000;

function read(stream: Uint8Array, cuts: readonly number[], longest = most): (Frame | FrameFault)[] {
  const reader = new FrameReader(longest);
  const read: (Frame | FrameFault)[] = [];
  const ends = [...new Set(cuts.map((cut) => cut % (stream.length + 1)))].sort((a, b) => a - b);
  let at = 0;
  for (const end of [...ends, stream.length]) {
    reader.add(stream.subarray(at, end));
    at = end;
    for (let frame = reader.next(); frame !== null; frame = reader.next()) {
      read.push(frame);
      if (typeof frame === 'string') return read;
    }
  }
  return read;
}

const streamOf = (bodies: readonly Uint8Array[]): Uint8Array =>
  new Uint8Array(Buffer.concat(bodies.map((bytes) => encodePlainFrame('messages', bytes))));

describe('network frames', () => {
  it('network frames are decoded correctly, no matter how the stream is split', () => {
    fc.assert(
      fc.property(fc.array(body, { maxLength: 8 }), fc.array(fc.nat(), { maxLength: 12 }), (bodies, cuts) => {
        const frames = read(streamOf(bodies), cuts);
        expect(frames.map((frame) => (typeof frame === 'string' ? frame : [...frame.body]))).toEqual(
          bodies.map((bytes) => [...bytes]),
        );
      }),
    );
  });

  it('network frames with any changed bit cause an error', () => {
    fc.assert(
      fc.property(body, fc.nat(), fc.array(fc.nat(), { maxLength: 3 }), (bytes, at, cuts) => {
        const stream = streamOf([bytes]);
        const bit = at % (stream.length * 8);
        stream[bit >> 3] = (stream[bit >> 3] ?? 0) ^ (1 << (bit & 7));
        expect(['foreign', 'damaged', 'oversized']).toContain(read(stream, cuts)[0]);
      }),
    );
  });

  it('network frames that are too long are rejected as soon as their header has arrived', () => {
    const [longest, longer] = [
      encodePlainFrame('messages', new Uint8Array(64)),
      encodePlainFrame('messages', new Uint8Array(65)),
    ];
    expect(read(longest, [], 64)).toMatchObject([{ kind: 'messages' }]);
    expect(read(longer.subarray(0, 16), [], 64)).toEqual(['oversized']);
  });

  it('data of other protocols is not decoded as network frames', () => {
    fc.assert(
      fc.property(fc.uint8Array({ minLength: 16, maxLength: 64 }), (bytes) => {
        expect(typeof read(bytes, [])[0]).toBe('string');
      }),
    );
    expect(read(new TextEncoder().encode('GET / HTTP/1.1\r\n\r\n'), [])).toEqual(['foreign']);
  });
});

describe('messages in a frame', () => {
  it('messages in a frame are unchanged after joining and splitting', () => {
    fc.assert(
      fc.property(fc.array(body, { maxLength: 8 }), (messages) => {
        expect(splitMessages(joinMessages(messages))?.map((bytes) => [...bytes])).toEqual(
          messages.map((bytes) => [...bytes]),
        );
      }),
    );
  });

  it('the messages in a frame are rejected if a byte is missing', () => {
    fc.assert(
      fc.property(fc.array(body, { minLength: 1, maxLength: 4 }), (messages) => {
        expect(splitMessages(joinMessages(messages).subarray(0, -1))).toBeNull();
      }),
    );
  });

  it('messages with a changed byte decode to a message or fail with a DecodeError', () => {
    const all = [...nodeMessages.values()].map((envelope) => messageCodec.encode(envelope, 'a') ?? new Uint8Array());
    fc.assert(
      fc.property(fc.constantFrom(...all), fc.nat(), fc.nat(255), (bytes, at, value) => {
        const changed = bytes.slice();
        changed[at % bytes.length] = value;
        try {
          expect(messageCodec.decode(changed, 'a', 'b')).toMatchObject({ fromNode: 'a' });
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError);
        }
      }),
      { numRuns: 2_000 },
    );
  });
});

import { describe, expect, it } from 'vitest';
import {
  type FollowedPart,
  limits,
  OutputFollower,
  type StoredOutput,
} from '../../../../../actors/api/outputs/followers.ts';
import type { AnswerStream } from '../../../../../actors/api/server/http.ts';
import { OutputClock, unpackMarks } from '../../../../../src/state/outputs/outputs.ts';

/** A client that only reads when the test calls `read`. */
class Client implements AnswerStream {
  text = '';
  isBehind = false;
  hasEnded = false;
  #ready: (() => void)[] = [];

  write(chunk: Uint8Array): void {
    this.text += Buffer.from(chunk).toString('latin1');
  }

  whenReady(ready: () => void): void {
    this.#ready.push(ready);
    if (!this.isBehind) this.read();
  }

  end(): void {
    this.hasEnded = true;
  }

  cut(): void {
    throw new Error('the response must not be cut off');
  }

  /** Lets the client read everything that was sent. */
  read(): void {
    this.isBehind = false;
    for (const ready of this.#ready.splice(0)) ready();
  }
}

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const part = (kind: FollowedPart['part'], offset: number, text: string, closing = ''): FollowedPart => ({
  part: kind,
  offset,
  chunk: bytes(text),
  closing: bytes(closing),
});
const stored =
  (output: string, droppedBytes = 0, hasErrorLine = false) =>
  (): StoredOutput => ({
    output: bytes(output),
    droppedBytes,
    hasErrorLine,
    marks: [],
    endedAtMs: 0,
  });
const skip = (count: number): string => `[carillon: ${count} bytes were skipped]\n`;

function following(from = 0, isTimed = false) {
  const client = new Client();
  return { client, follower: new OutputFollower(client, { from, isTimed }) };
}

describe('a client that follows the output of an attempt', () => {
  it('a client that follows an output receives each byte once, even if chunks overlap', () => {
    const { client, follower } = following();
    follower.arrived(part('live', 3, 'def'));
    expect(client.text).toBe('');
    follower.arrived(part('soFar', 0, 'abcdef'));
    follower.arrived(part('live', 3, 'defg'));
    follower.arrived(part('live', 2, 'cd'));
    follower.arrived(part('last', 6, 'ghi', 'error\n'));
    follower.arrived(part('live', 9, 'never'));
    expect([client.text, client.hasEnded]).toEqual(['abcdefghierror\n', false]);
    follower.ended(stored('something else'));
    follower.ended(stored('something else'));
    expect([client.text, client.hasEnded]).toEqual(['abcdefghierror\n', true]);
  });

  it('a client can follow an output from any offset, even beyond the current end', () => {
    const { client, follower } = following(4);
    follower.arrived(part('soFar', 0, 'ab'));
    follower.arrived(part('live', 2, 'cd'));
    follower.arrived(part('live', 4, 'ef'));
    expect(client.text).toBe('ef');
  });

  it('where output is missing, the client receives a line with the number of skipped bytes', () => {
    const { client, follower } = following();
    follower.arrived(part('soFar', 5, 'ab'));
    follower.arrived(part('live', 10, 'c\n'));
    follower.arrived(part('live', 13, 'd'));
    expect(client.text).toBe(`${skip(5)}ab\n${skip(3)}c\n${skip(1)}d`);
  });

  it('a client that reads slowly receives the latest bytes, and the number of bytes that it has missed', () => {
    const { client, follower } = following();
    follower.arrived(part('soFar', 0, 'a'));
    client.isBehind = true;
    const size = 50_000;
    const count = 30;
    for (let piece = 0; piece < count; piece += 1) {
      follower.arrived(part('live', 1 + piece * size, String.fromCharCode(65 + piece).repeat(size)));
      expect(follower.waitingBytes).toBeLessThanOrEqual(limits.followerBytes);
    }
    follower.arrived(part('last', 1 + count * size, 'z'));
    client.read();
    const kept = Math.floor((limits.followerBytes - 1) / size);
    expect(client.text.startsWith(`a\n${skip((count - kept) * size)}${String.fromCharCode(65 + count - kept)}`)).toBe(
      true,
    );
    expect(client.text.length).toBe(2 + skip((count - kept) * size).length + kept * size + 1);
    expect(follower.waitingBytes).toBe(0);
  });

  it('a client receives the number of skipped bytes if a chunk of output exceeds the buffer for this client', () => {
    const { client, follower } = following();
    client.isBehind = true;
    follower.arrived(part('soFar', 0, 'x'.repeat(limits.followerBytes + 1)));
    follower.arrived(part('live', limits.followerBytes + 1, 'y'));
    client.read();
    expect(client.text).toBe(`${skip(limits.followerBytes + 1)}y`);
  });

  it('a client receives the end of the output from the state if the attempt ends before the last chunk arrives', () => {
    const { client, follower } = following();
    follower.arrived(part('soFar', 0, 'abc'));
    follower.ended(stored('error\nabcdef', 0, true));
    expect([client.text, client.hasEnded]).toEqual(['abcdef', true]);
    const nothing = following();
    nothing.follower.ended(stored('error\nabc', 0, true));
    expect([nothing.client.text, nothing.client.hasEnded]).toEqual(['error\nabc', true]);
    const late = following(2);
    late.follower.ended(stored('fgh', 5));
    expect(late.client.text).toBe(`${skip(3)}fgh`);
    const beyond = following(100);
    beyond.follower.ended(stored('fgh', 5));
    expect([beyond.client.text, beyond.client.hasEnded]).toEqual(['', true]);
    const gone = following();
    gone.follower.ended(() => null);
    expect([gone.client.text, gone.client.hasEnded]).toEqual(['', true]);
  });

  it('a client can request the time of each line, for live and stored output', () => {
    const clock = new OutputClock();
    clock.wrote(0, 0, 100);
    clock.wrote(4, 2_000, 100);
    const times = clock.packed(0);
    const stamp = (second: number): string => `1970-01-01T00:00:0${second}.000Z `;
    const { client, follower } = following(0, true);
    follower.arrived({ ...part('soFar', 0, 'a\nb\nc'), times });
    follower.arrived({ ...part('live', 5, 'd\n'), times });
    follower.arrived({ ...part('last', 7, '', 'error\n'), times });
    expect(client.text).toBe(`${stamp(0)}a\n${stamp(0)}b\n${stamp(2)}cd\n${stamp(2)}error\n`);
    const ended = { ...stored('error\na\nb\ncd\n', 0, true)(), marks: unpackMarks(times), endedAtMs: 3_000 };
    const late = following(0, true);
    late.follower.ended(() => ended);
    expect(late.client.text).toBe(`${stamp(3)}error\n${stamp(0)}a\n${stamp(0)}b\n${stamp(2)}cd\n`);
    const cut = following(5, true);
    cut.follower.ended(() => ({ ...ended, output: bytes('b\ncd\n'), droppedBytes: 2 }));
    expect(cut.client.text).toBe(`${stamp(2)}d\n`);
  });

  it('a client that reads slowly receives the stored output in pieces', () => {
    const { client, follower } = following();
    const output = 'x'.repeat(200_000);
    client.isBehind = true;
    follower.ended(stored(output));
    expect(client.text).toBe('');
    let turns = 0;
    while (!client.hasEnded && turns < 10) {
      client.read();
      turns += 1;
    }
    expect(client.text).toBe(output);
  });

  it('a client also receives output that was written during a restart of the dispatcher', () => {
    const { client, follower } = following();
    follower.arrived(part('soFar', 0, 'ab'));
    follower.interrupted();
    follower.arrived(part('live', 5, 'f'));
    follower.arrived(part('soFar', 0, 'abcdef'));
    expect(client.text).toBe('abcdef');
  });
});

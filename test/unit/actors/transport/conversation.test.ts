import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { Conversation, type ConversationEvent, type Identity } from '../../../../actors/transport/connection.ts';
import { type Hello, handshakes, type RefusalReason } from '../../../../actors/transport/frames.ts';
import { encodePlainFrame, HEADER_BYTES } from '../../../../src/encoding/frames.ts';
import { type ClusterKey, Keyring } from '../../../../src/security/keyring.ts';
import { HANDSHAKE_RANDOM_BYTES } from '../../../../src/security/sealing.ts';

const key = new Uint8Array(16).fill(1);
const otherKey = new Uint8Array(32).fill(2);
const nothing = new Uint8Array();

interface Side {
  readonly conversation: Conversation;
  readonly events: ConversationEvent[];
  readonly written: Uint8Array[];
}

interface SideOptions {
  readonly self?: Partial<Identity>;
  readonly keys?: readonly ClusterKey[];
}

function makeSide(
  make: (options: Parameters<typeof Conversation.call>[0]) => Conversation,
  options: SideOptions,
  node: string,
): Side {
  const written: Uint8Array[] = [];
  const conversation = make({
    self: { node, epoch: 1, clusterId: null, ...options.self },
    keyring: new Keyring(options.keys ?? []),
    random: new Uint8Array(HANDSHAKE_RANDOM_BYTES).fill(node.charCodeAt(0)),
    write: (bytes) => written.push(bytes),
  });
  return { conversation, events: [], written };
}

const caller = (options: SideOptions = {}, to = 'b'): Side => {
  const side = makeSide((given) => Conversation.call(given, { channel: 'bulk', to }), options, 'a');
  side.conversation.begin();
  return side;
};

const answerer = (options: SideOptions = {}, judge: (hello: Hello) => RefusalReason | null = () => null): Side =>
  makeSide((given) => Conversation.answer(given, judge), options, 'b');

/** Delivers what each side has written, until both have nothing more to send. */
function talk(one: Side, other: Side): void {
  while (one.written.length + other.written.length > 0) {
    for (const bytes of one.written.splice(0)) other.events.push(...other.conversation.receive(bytes));
    for (const bytes of other.written.splice(0)) one.events.push(...one.conversation.receive(bytes));
  }
}

describe('a connection between nodes', () => {
  it.each([
    ['without encryption', [], []],
    ['with one encryption key', [key], [key]],
    ['during a key rotation', [otherKey], [key, otherKey]],
  ])('starts %s, and carries messages in both directions', (_, callerKeys, answererKeys) => {
    const [a, b] = [caller({ keys: callerKeys }), answerer({ keys: answererKeys, self: { clusterId: 'c1' } })];
    talk(a, b);
    expect(a.events).toEqual([{ type: 'up', peer: { node: 'b', epoch: 1, clusterId: 'c1' }, channel: 'bulk' }]);
    expect(b.events).toEqual([{ type: 'up', peer: { node: 'a', epoch: 1, clusterId: null }, channel: 'bulk' }]);

    a.conversation.send([new Uint8Array([1]), new Uint8Array([2, 3])]);
    b.conversation.ping();
    b.conversation.send([nothing]);
    const text = Buffer.concat(a.written).toString('latin1');
    expect(text.includes('\x00\x00\x00\x02\x02\x03')).toBe(callerKeys.length === 0);
    talk(a, b);
    expect(b.events.slice(1)).toEqual([{ type: 'messages', messages: [new Uint8Array([1]), new Uint8Array([2, 3])] }]);
    expect(a.events.slice(1)).toEqual([{ type: 'messages', messages: [nothing] }]);
  });

  it.each<[string, Side, Side]>([
    ['other_node', caller({}, 'c'), answerer()],
    ['own_name', caller({ self: { node: 'b' } }), answerer()],
    ['other_cluster', caller({ self: { clusterId: 'c1' } }), answerer({ self: { clusterId: 'c2' } })],
    ['key_missing', caller(), answerer({ keys: [key] })],
    ['key_unwanted', caller({ keys: [key] }), answerer()],
    ['key_unknown', caller({ keys: [key] }), answerer({ keys: [otherKey] })],
    ['crossed', caller(), answerer({}, () => 'crossed')],
  ])('a connection is rejected with the reason %s', (reason, a, b) => {
    talk(a, b);
    expect(a.events).toEqual([{ type: 'refused', bySelf: false, reason, peer: expect.any(String) }]);
    expect(b.events).toEqual([{ type: 'refused', bySelf: true, reason, peer: expect.any(String) }]);
  });

  it('a connection is rejected if there is no common protocol version', () => {
    const [a, b] = [caller(), answerer()];
    a.written.splice(0);
    const hello: Hello = {
      firstVersion: 90,
      lastVersion: 99,
      channel: 'control',
      node: 'a',
      to: 'b',
      epoch: 1,
      clusterId: null,
      random: new Uint8Array(HANDSHAKE_RANDOM_BYTES),
      keyId: null,
    };
    a.written.push(encodePlainFrame('hello', handshakes.hello.encode(hello)));
    talk(a, b);
    expect(a.events).toMatchObject([{ type: 'refused', reason: 'version' }]);
  });

  it('a connection is closed if somebody without the key replays recorded frames', () => {
    const [a, b] = [caller({ keys: [key] }), answerer({ keys: [key] })];
    const recorded: Uint8Array[] = [...a.written];
    talk(a, b);
    a.conversation.ping();
    recorded.push(...a.written);
    // Each connection has a new random value, so recorded bytes are invalid.
    const again = Conversation.answer(
      {
        self: { node: 'b', epoch: 1, clusterId: null },
        keyring: new Keyring([key]),
        random: new Uint8Array(HANDSHAKE_RANDOM_BYTES).fill(99),
        write: () => undefined,
      },
      () => null,
    );
    expect(recorded.flatMap((bytes) => again.receive(bytes))).toEqual([{ type: 'fault', fault: 'forged' }]);
  });

  it.each([
    ['a message before the random value of the handshake', [encodePlainFrame('messages', nothing)]],
    ['an invalid random value in the handshake', [encodePlainFrame('hello', new Uint8Array([0xc0]))]],
    ['a random value that is too long', [encodePlainFrame('hello', new Uint8Array(5_000))]],
    ['another protocol', [new TextEncoder().encode('GET /v1/jobs HTTP/1.1\r\n\r\n')]],
  ])('a connection is closed after %s', (_, said) => {
    const b = answerer();
    for (const bytes of said) b.events.push(...b.conversation.receive(bytes));
    expect(b.events).toMatchObject([{ type: 'fault' }]);
    expect(b.conversation.receive(encodePlainFrame('ping', nothing))).toEqual([]);
  });

  it('a connection is closed if an encrypted frame is changed, repeated or replaced by an unencrypted one', () => {
    const damage: readonly ((frame: Uint8Array) => readonly Uint8Array[])[] = [
      (frame) => [frame.with(HEADER_BYTES, (frame[HEADER_BYTES] ?? 0) ^ 1)],
      (frame) => [frame, frame],
      () => [encodePlainFrame('messages', nothing)],
    ];
    for (const change of damage) {
      const [a, b] = [caller({ keys: [key] }), answerer({ keys: [key] })];
      talk(a, b);
      a.conversation.send([new Uint8Array([1, 2])]);
      const [frame = nothing] = a.written.splice(0);
      const events = change(frame).flatMap((bytes) => b.conversation.receive(bytes));
      expect(events.at(-1)).toEqual({ type: 'fault', fault: 'forged' });
    }
  });
});

describe('the handshake of the first protocol version', () => {
  /** Recorded frames in hex. Never change them: nodes of all versions must understand each other's handshakes. */
  const kept = JSON.parse(readFileSync(new URL('../../../fixtures/wire/greetings.json', import.meta.url), 'utf8')) as {
    readonly hello: string;
    readonly welcome: string;
    readonly refusal: string;
    readonly sealed: readonly string[];
  };
  const fromHex = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'));

  it('a node that connects with the first protocol version is accepted', () => {
    const b = answerer({ keys: [key], self: { clusterId: 'c1' } });
    expect(b.conversation.receive(fromHex(kept.hello))).toEqual([]);
    expect(b.written.length).toBe(2);
    expect(kept.sealed.flatMap((hex) => b.conversation.receive(fromHex(hex)))).toEqual([
      { type: 'up', peer: { node: 'a', epoch: 1, clusterId: 'c1' }, channel: 'bulk' },
      { type: 'messages', messages: [new Uint8Array([1, 2, 3])] },
    ]);
  });

  it('a response with the first protocol version is accepted', () => {
    const a = caller({ keys: [key], self: { clusterId: 'c1' } });
    expect(a.conversation.receive(fromHex(kept.welcome))).toEqual([]);
    const refused = caller();
    expect(refused.conversation.receive(fromHex(kept.refusal))).toMatchObject([
      { type: 'refused', reason: 'key_missing' },
    ]);
  });
});

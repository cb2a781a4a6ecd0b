import { assert } from '../../src/common/assert.ts';
import { DecodeError, decodePlain, encodePlain, type Plain } from '../../src/encoding/msgpack.ts';
import { type Fields, type Shape, struct, wrong } from '../../src/encoding/shapes.ts';
import type { Envelope } from '../../src/runtime/envelope.ts';
import type { Ref, Replies } from '../../src/runtime/types.ts';
import { type AttemptStart, startFields } from '../../src/state/machine/changes.ts';

/**
 * Removes the type parameter of a shape, so that different shapes fit into one table. The compiler then no longer
 * checks that callers pass values of the right type.
 */
const anyShape = <Value>(shape: Shape<Value>): Shape<unknown> => shape as unknown as Shape<unknown>;

/**
 * A reference to an actor. Between nodes, it always contains the name of the actor's node. Within a node, references to
 * its own actors contain null instead.
 */
export const ref = <Message>(): Shape<Ref<Message>> => ({
  write: ({ actor, node }, here) => [node ?? here, actor],
  read: (plain, here) => {
    if (!Array.isArray(plain)) return wrong('a reference', plain);
    const [node, actor]: readonly unknown[] = plain;
    if (typeof node !== 'string' || typeof actor !== 'string') return wrong('a reference', node);
    return { actor, node: node === here ? null : node };
  },
});

/**
 * A message between nodes, with its optional response. Codes must never change, and codes of removed messages must not
 * be used again.
 */
export interface MessageRow {
  readonly code: number;
  /** The actors that accept this message. */
  readonly to: readonly string[];
  readonly type: string;
  readonly shape: Shape<unknown>;
  /** The response, or null if there is none. */
  readonly reply: Shape<unknown> | null;
  /**
   * Whether the message may be large. Large messages use a separate connection, so that they don't delay urgent ones.
   */
  readonly isBulk: (message: unknown) => boolean;
  /**
   * `to` if the message may be sent to agents, `from` if agents may send it. Null if only servers exchange it. Its
   * response is sent in the opposite direction.
   */
  readonly withAgents: 'to' | 'from' | null;
}

type Tagged = { readonly type: string };
type OfType<Message, Type> = Extract<Message, { readonly type: Type }>;
type ReplyOf<Message> = Message extends Replies<infer Reply> ? Reply : never;

interface RowOptions<Message> {
  readonly reply?: Shape<ReplyOf<Message>>;
  readonly isBulk?: (message: Message) => boolean;
  readonly withAgents?: MessageRow['withAgents'];
}

/**
 * Creates rows of the table in message-registry.ts, for messages to the given actors. The compiler checks that the fields
 * match the protocol.
 */
export const messagesTo =
  <Message extends Tagged>(...to: readonly string[]) =>
  <const Type extends Message['type']>(
    code: number,
    type: Type,
    fields: Fields<OfType<Message, Type>>,
    options: RowOptions<OfType<Message, Type>> = {},
  ): MessageRow => ({
    code,
    to,
    type,
    shape: anyShape(struct<OfType<Message, Type>>(fields)),
    reply: options.reply === undefined ? null : anyShape(options.reply),
    isBulk: (message) => options.isBulk?.(message as OfType<Message, Type>) ?? false,
    withAgents: options.withAgents ?? null,
  });

/** The values of an envelope's first field: a message, a response, or the notice that there will be no response. */
const SENT = 0;
const ANSWERED = 1;
const UNANSWERED = 2;
const NO_ASK = 0;

/** Thrown if an agent has sent a message that only servers may send. */
export class ForbiddenAgentMessage extends DecodeError {}

/** Converts between the bytes on a connection and the envelopes of the runtime. */
export class MessageCodec {
  readonly #byCode = new Map<number, MessageRow>();
  readonly #byType = new Map<string, MessageRow>();

  constructor(rows: readonly MessageRow[]) {
    for (const row of rows) {
      assert(!this.#byCode.has(row.code), `the message code ${row.code} must be unique`);
      this.#byCode.set(row.code, row);
      for (const to of row.to) {
        assert(!this.#byType.has(keyOf(to, row.type)), `the message ${row.type} to ${to} must only have one row`);
        this.#byType.set(keyOf(to, row.type), row);
      }
    }
  }

  /** Returns the row of a message, or null if it can't be sent to other nodes. */
  rowOf({ to, from, body, replyTo, question }: Envelope): MessageRow | null {
    // A response has no row of its own. It belongs to the row of its request.
    if (replyTo !== undefined) return this.#byType.get(keyOf(from, question ?? '')) ?? null;
    if (typeof body !== 'object' || body === null || !('type' in body) || typeof body.type !== 'string') return null;
    return this.#byType.get(keyOf(to, body.type)) ?? null;
  }

  /** Whether an agent may receive this message. It may always receive the notice that there will be no response. */
  isForAgents(envelope: Envelope): boolean {
    if (envelope.failed !== undefined) return true;
    return this.rowOf(envelope)?.withAgents === (envelope.replyTo === undefined ? 'to' : 'from');
  }

  /** Encodes a message. Returns null if the message may not be sent to other nodes. `here` is the name of this node. */
  encode(envelope: Envelope, here: string): Uint8Array | null {
    const plain = this.#plain(envelope, here);
    return plain === null ? null : encodePlain(plain);
  }

  /**
   * Decodes a message from the node `from`. Throws `DecodeError` if it is invalid, and `ForbiddenAgentMessage` if an
   * agent sent a message that only servers may send.
   */
  decode(bytes: Uint8Array, from: string, here: string, isAgent = false): Envelope {
    // Sockets deliver `Buffer` objects. Without this conversion, the byte arrays in the decoded message would also be
    // of the type `Buffer`.
    const plain = decodePlain(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
    if (!Array.isArray(plain)) throw new DecodeError('not an envelope');
    const [kind, to, sender, id, code, body]: readonly unknown[] = plain;
    if (typeof to !== 'string' || typeof sender !== 'string' || !Number.isSafeInteger(id)) {
      throw new DecodeError('the envelope has no address');
    }
    const address = { to, from: sender, fromNode: from };
    if (kind === UNANSWERED) {
      return { ...address, replyTo: Number(id), failed: code === 'dead' ? 'dead' : 'rejected', body: null };
    }
    const row = this.#byCode.get(Number(code));
    if (row === undefined) throw new DecodeError(`no message has the code ${String(code)}`);
    if (isAgent && row.withAgents !== (kind === ANSWERED ? 'to' : 'from')) throw new ForbiddenAgentMessage(row.type);
    if (kind === ANSWERED) {
      if (row.reply === null) throw new DecodeError(`messages of type ${row.type} have no reply`);
      return { ...address, replyTo: Number(id), body: row.reply.read(body, here) };
    }
    if (kind !== SENT || !row.to.includes(to))
      throw new DecodeError(`the actor ${to} does not accept the message ${row.type}`);
    const ask = id === NO_ASK ? {} : { askId: Number(id) };
    return { ...address, ...ask, body: Object.assign({ type: row.type }, row.shape.read(body, here)) };
  }

  #plain(envelope: Envelope, here: string): Plain | null {
    const { to, from, askId, replyTo, failed, question, body } = envelope;
    if (replyTo === undefined) {
      const row = this.rowOf(envelope);
      return row === null ? null : [SENT, to, from, askId ?? NO_ASK, row.code, row.shape.write(body, here)];
    }
    if (failed !== undefined) return [UNANSWERED, to, from, replyTo, failed];
    // The response comes from the actor that received the request.
    const row = this.#byType.get(keyOf(from, question ?? ''));
    if (row === undefined || row.reply === null) return null;
    return [ANSWERED, to, from, replyTo, row.code, row.reply.write(body, here)];
  }
}

const keyOf = (to: string, type: string): string => `${to}/${type}`;

const WITH_PARAMS = ' with params';
const hasValues = ({ params, secrets }: AttemptStart): boolean => params !== undefined || secrets !== undefined;

/** On the wire, the name of the executor has a suffix if there are parameters or secrets. */
export const attemptStart: Shape<AttemptStart> = {
  write: (start, here) =>
    startFields.write(hasValues(start) ? { ...start, executor: start.executor + WITH_PARAMS } : start, here),
  read(plain, here) {
    const start = startFields.read(plain, here);
    return hasValues(start) ? { ...start, executor: start.executor.slice(0, -WITH_PARAMS.length) } : start;
  },
};

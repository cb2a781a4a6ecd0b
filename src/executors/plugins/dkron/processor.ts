import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { pluginLimits } from '../limits.ts';
import { ConnectionLost, type DkronAnswer, type DkronClient, type EndedAttempt, type ServedPlugin } from './calls.ts';
import { GobDecoder, GobEncoder, type GobType, type GobValue } from './gob.ts';

const request: GobType = { name: 'Request', fields: { ServiceMethod: 'string', Seq: 'uint' } };

type Waiting = { readonly resolve: (reply: GobValue) => void; readonly reject: (error: Error) => void };

/** A client for Go's net/rpc. Responses may arrive in any order, and each consists of two values. */
class RpcClient {
  readonly #stream: YamuxStream;
  readonly #encoder = new GobEncoder();
  readonly #decoder = new GobDecoder(pluginLimits.pluginAnswerBytes);
  readonly #calls = new Map<bigint, Waiting>();
  #lastSequence = 0n;
  /** The first of a response's two values, while the second one hasn't arrived yet. Otherwise null. */
  #head: Readonly<Record<string, GobValue>> | null = null;

  constructor(stream: YamuxStream) {
    this.#stream = stream;
    stream.onData = (piece) => {
      try {
        for (const value of this.#decoder.add(piece)) this.#take(value);
      } catch (error) {
        this.#fail(error instanceof Error ? error : new Error(String(error)));
      }
    };
    stream.onEnd = () => this.#fail(new ConnectionLost('connection is shut down'));
  }

  call(method: string, type: GobType, argument: GobValue): Promise<GobValue> {
    this.#lastSequence += 1n;
    const sequence = this.#lastSequence;
    return new Promise((resolve, reject) => {
      this.#calls.set(sequence, { resolve, reject });
      this.#stream.write(this.#encoder.encode(request, { ServiceMethod: method, Seq: sequence }));
      this.#stream.write(this.#encoder.encode(type, argument));
    });
  }

  #take(value: GobValue): void {
    if (this.#head === null) {
      this.#head = value as Readonly<Record<string, GobValue>>;
      return;
    }
    const { Seq = 0n, Error: error = '' } = this.#head;
    this.#head = null;
    const call = this.#calls.get(Seq as bigint);
    this.#calls.delete(Seq as bigint);
    if (error === '') call?.resolve(value);
    else call?.reject(new Error(String(error)));
  }

  #fail(error: Error): void {
    for (const { reject } of this.#calls.values()) reject(error);
    this.#calls.clear();
  }
}

const timestamp: GobType = { name: 'Timestamp', fields: { Seconds: 'int', Nanos: 'int' } };
const attempt: GobType = {
  name: 'Execution',
  fields: {
    JobName: 'string',
    Success: 'bool',
    Output: 'bytes',
    NodeName: 'string',
    Group: 'int',
    Attempt: 'uint',
    StartedAt: timestamp,
    FinishedAt: timestamp,
  },
};
const processorArguments: GobType = {
  name: 'ProcessorArgs',
  fields: { Execution: attempt, Config: { map: ['string', 'string'] } },
};

/** Connects to a processor plugin, which uses Go's net/rpc. Its connection is divided into several streams. */
export async function openProcessor({ network, address }: ServedPlugin): Promise<DkronClient> {
  const connection = network === 'unix' ? connect(address) : connect(portOf(address), hostOf(address));
  const session = new YamuxSession(connection);
  const control = new RpcClient(session.open());
  // The next two streams carry what the plugin prints. They have to be read, because the plugin would otherwise block.
  session.open();
  session.open();
  const id = (await control.call('Dispenser.Dispense', 'string', 'processor')) as bigint;
  const client = new RpcClient(await dial(session, Number(id)));
  return {
    call: async ({ ended, ...call }) => {
      if (ended === null) throw new Error('this plugin is a processor: configure it in `processors`');
      const argument = { Execution: attemptOf(call.job, ended), Config: new Map(Object.entries(call.config)) };
      const reply = (await client.call('Plugin.Process', processorArguments, argument)) as Record<string, GobValue>;
      const { Output: output } = reply;
      return { output: output instanceof Uint8Array ? output : new Uint8Array(0), error: '' } satisfies DkronAnswer;
    },
    close: () => connection.destroy(),
  };
}

const hostOf = (address: string): string => address.slice(0, address.lastIndexOf(':'));
const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(':') + 1));

/** Opens a stream for a service. The plugin expects the service's id at its start, and responds with the same id. */
function dial(session: YamuxSession, id: number): Promise<YamuxStream> {
  const stream = session.open();
  const number = Buffer.alloc(4);
  number.writeUInt32LE(id);
  stream.write(number);
  return new Promise((resolve, reject) => {
    let answer = Buffer.alloc(0);
    stream.onEnd = () => reject(new Error('the plugin closed its connection'));
    stream.onData = (piece) => {
      answer = Buffer.concat([answer, piece]);
      if (answer.length >= number.length) resolve(stream);
    };
  });
}

/**
 * Returns the attempt in the format that Dkron sends to plugins. In Dkron, the id of an attempt is derived from its
 * start time and its node. So the number in the id is sent as the start time.
 */
function attemptOf(job: string, ended: EndedAttempt): GobValue {
  const stamp = BigInt(/^\d+/.exec(ended.id)?.[0] ?? 0);
  return {
    JobName: job,
    Success: ended.success,
    Output: ended.output,
    NodeName: ended.node,
    Group: ended.runStamp,
    Attempt: BigInt(ended.attempt),
    StartedAt: timestampOf(stamp),
    FinishedAt: timestampOf(BigInt(ended.finishedAtMs) * 1_000_000n),
  };
}

const timestampOf = (ns: bigint): GobValue => ({ Seconds: ns / 1_000_000_000n, Nanos: ns % 1_000_000_000n });

/** Types and flags of frames (github.com/hashicorp/yamux, spec.md). */
const DATA = 0;
const WINDOW = 1;
const PING = 2;
const SYN = 1;
const ACK = 2;
const FIN = 4;
const RST = 8;
const HEADER_BYTES = 12;
/** Number of bytes that each side may send on a new stream before it needs permission to send more. */
const WINDOW_BYTES = 256 << 10;

type SendFrame = (type: number, flags: number, length: number, body?: Uint8Array) => void;

/** A stream within a yamux session. */
class YamuxStream {
  readonly #send: SendFrame;
  #window = WINDOW_BYTES;
  #waiting: Uint8Array[] = [];
  /** Called with the received data. */
  onData: (piece: Uint8Array) => void = () => undefined;
  /** Called when the stream has ended. */
  onEnd: () => void = () => undefined;

  constructor(send: SendFrame) {
    this.#send = send;
    send(WINDOW, SYN, 0);
  }

  write(bytes: Uint8Array): void {
    this.#waiting.push(bytes);
    this.#flush();
  }

  /** Called when the plugin allows this side to send more data on this stream. */
  grant(bytes: number): void {
    this.#window += bytes;
    this.#flush();
  }

  received(piece: Uint8Array): void {
    this.#send(WINDOW, 0, piece.length);
    this.onData(piece);
  }

  #flush(): void {
    while (this.#window > 0) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      const part = next.subarray(0, this.#window);
      if (part.length < next.length) this.#waiting.unshift(next.subarray(part.length));
      this.#window -= part.length;
      this.#send(DATA, 0, part.length, part);
    }
  }
}

/** A yamux session, which carries several streams over one connection. Only this side opens streams. */
class YamuxSession {
  readonly #connection: Duplex;
  readonly #streams = new Map<number, YamuxStream>();
  /** The side that opened the connection uses odd ids. */
  #nextId = 1;
  #rest: Buffer = Buffer.alloc(0);

  constructor(connection: Duplex) {
    this.#connection = connection;
    connection.on('data', (chunk: Buffer) => this.#read(chunk));
    // Errors can be ignored, because they are followed by `close`.
    connection.on('error', () => undefined);
    connection.on('close', () => {
      for (const stream of this.#streams.values()) stream.onEnd();
      this.#streams.clear();
    });
  }

  open(): YamuxStream {
    const id = this.#nextId;
    this.#nextId += 2;
    const stream = new YamuxStream((type, flags, length, body) => this.#write(type, flags, id, length, body));
    this.#streams.set(id, stream);
    return stream;
  }

  #write(type: number, flags: number, id: number, length: number, body?: Uint8Array): void {
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt8(type, 1);
    header.writeUInt16BE(flags, 2);
    header.writeUInt32BE(id, 4);
    header.writeUInt32BE(length, 8);
    this.#connection.write(body === undefined ? header : Buffer.concat([header, body]));
  }

  #read(chunk: Buffer): void {
    this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    while (this.#rest.length >= HEADER_BYTES) {
      const type = this.#rest.readUInt8(1);
      const length = this.#rest.readUInt32BE(8);
      const end = HEADER_BYTES + (type === DATA ? length : 0);
      if (this.#rest.length < end) return;
      const body = this.#rest.subarray(HEADER_BYTES, end);
      this.#frame(type, this.#rest.readUInt16BE(2), this.#rest.readUInt32BE(4), length, body);
      this.#rest = this.#rest.subarray(end);
    }
  }

  #frame(type: number, flags: number, id: number, length: number, body: Buffer): void {
    if (type === PING && (flags & SYN) !== 0) this.#write(PING, ACK, 0, length);
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    if (type === WINDOW) stream.grant(length);
    if (type === DATA && body.length > 0) stream.received(body);
    if ((flags & (FIN | RST)) === 0) return;
    this.#streams.delete(id);
    stream.onEnd();
  }
}

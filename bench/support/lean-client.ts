import { connect, type Socket } from 'node:net';
import { assert } from '../../src/common/assert.ts';
import type { Scope } from '../frame/scope.ts';
import type { Answer, Ask } from './http.ts';

const headEnd = Buffer.from('\r\n\r\n');
const lineEnd = Buffer.from('\r\n');

/**
 * An HTTP client that only supports what the measured servers send. It needs a tenth of the processor time of a
 * complete client, which would otherwise be the bottleneck.
 */
export class LeanClient {
  readonly #url: URL;
  readonly #free: Connection[];

  constructor(scope: Scope, url: string, connections: number) {
    this.#url = new URL(url);
    this.#free = Array.from({ length: connections }, () => new Connection(this.#url));
    scope.defer(() => {
      for (const connection of this.#free) connection.close();
    });
  }

  /** Throws if the response has another status. There must be a free connection. */
  async ask(question: Ask): Promise<Answer> {
    const free = this.#free.pop();
    assert(free !== undefined, 'there are as many connections as concurrent requests');
    const isUsable = free.isUsable;
    if (!isUsable) free.close();
    const connection = isUsable ? free : new Connection(this.#url);
    const { status, ...answer } = await connection.send(question);
    this.#free.push(connection);
    if (status === question.status) return answer;
    throw new Error(`${question.path}: ${status} instead of ${question.status}: ${answer.body.slice(0, 200)}`);
  }
}

interface Received extends Answer {
  readonly status: number;
}

/**
 * Servers close a connection that is idle for five seconds or longer, for example while others are measured. This process
 * doesn't notice that while a baseline blocks its thread.
 */
const MAX_IDLE_MS = 4_000;

/** Sends one request at a time. */
class Connection {
  readonly #socket: Socket;
  readonly #host: string;
  #usedAtMs = performance.now();
  #received: Buffer = Buffer.alloc(0);
  #answered: ((answer: Received) => void) | null = null;
  #failed: (error: Error) => void = () => undefined;

  constructor({ hostname, port, host }: URL) {
    this.#host = host;
    this.#socket = connect({ host: hostname, port: Number(port), noDelay: true });
    this.#socket.on('data', (bytes) => this.#receive(bytes));
    this.#socket.on('error', (error) => this.#failed(error));
    this.#socket.on('close', () => this.#failed(new Error(`${host} has closed the connection`)));
  }

  get isUsable(): boolean {
    return !this.#socket.destroyed && performance.now() - this.#usedAtMs < MAX_IDLE_MS;
  }

  send({ method, path, body, key }: Ask): Promise<Received> {
    const about =
      body === undefined ? '' : `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n`;
    const keyLine = key === undefined ? '' : `Idempotency-Key: ${key}\r\n`;
    this.#socket.write(`${method} ${path} HTTP/1.1\r\nHost: ${this.#host}\r\n${keyLine}${about}\r\n${body ?? ''}`);
    return new Promise((resolve, reject) => {
      this.#answered = resolve;
      this.#failed = reject;
    });
  }

  #receive(bytes: Buffer): void {
    this.#received = this.#received.length === 0 ? bytes : Buffer.concat([this.#received, bytes]);
    const answer = parseAnswer(this.#received);
    if (answer === null) return;
    this.#received = Buffer.alloc(0);
    this.#usedAtMs = performance.now();
    const answered = this.#answered;
    this.#answered = null;
    answered?.(answer);
  }

  close(): void {
    this.#failed = () => undefined;
    this.#socket.destroy();
  }
}

/** Parses a response. Returns null if a part of it is still missing. */
export function parseAnswer(received: Buffer): Received | null {
  const end = received.indexOf(headEnd);
  if (end === -1) return null;
  const [statusLine = '', ...lines] = received.toString('latin1', 0, end).split('\r\n');
  const headers: Record<string, string> = {};
  for (const line of lines) {
    const colon = line.indexOf(':');
    headers[line.slice(0, colon).toLowerCase()] = line.slice(colon + 1).trim();
  }
  const rest = received.subarray(end + headEnd.length);
  const length = headers['content-length'];
  const body = length === undefined ? chunkedBody(rest) : rest.length < Number(length) ? null : rest;
  return body === null ? null : { status: Number(statusLine.slice(9, 12)), headers, body: body.toString() };
}

/** Go sends long bodies in chunks, each after a line with its length. */
function chunkedBody(received: Buffer): Buffer | null {
  const chunks: Buffer[] = [];
  for (let at = 0; ; ) {
    const start = received.indexOf(lineEnd, at) + lineEnd.length;
    if (start < lineEnd.length) return null;
    const length = Number.parseInt(received.toString('latin1', at, start), 16);
    at = start + length + lineEnd.length;
    if (at > received.length) return null;
    if (length === 0) return Buffer.concat(chunks);
    chunks.push(received.subarray(start, start + length));
  }
}

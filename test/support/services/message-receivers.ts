import { createSocket } from 'node:dgram';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SMTPServer } from 'smtp-server';
import { waitUntil } from '../wait-until.ts';

export interface ReceivedRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

interface ReceivedMail {
  readonly to: readonly string[];
  readonly text: string;
}

/**
 * An email server, a web server and a statsd server on loopback, which record everything that they receive. Requests for
 * `/status/500` get this status, and those for `/silent` no response.
 */
export class MessageReceivers {
  readonly requests: ReceivedRequest[] = [];
  readonly mails: ReceivedMail[] = [];
  /** Statuses of the next responses. After that, all responses have the status 200. */
  readonly answers: number[] = [];
  /** The received metrics, one per line. */
  readonly statsdLines: string[] = [];
  readonly #statsd = createSocket('udp4', (packet) => this.statsdLines.push(...packet.toString().split('\n')));
  readonly #web: Server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const { pathname, searchParams } = new URL(request.url ?? '/', 'http://receiver');
      const { method = '', headers } = request;
      const body = Buffer.concat(chunks).toString();
      this.requests.push({ method, path: pathname, query: searchParams, headers, body });
      const status = /^\/status\/(\d+)$/.exec(pathname)?.[1];
      if (status !== undefined) response.writeHead(Number(status)).end('pool exhausted');
      else if (pathname !== '/silent') response.writeHead(this.answers.shift() ?? 200).end('{"ok":true}');
    });
  });
  readonly #mail = new SMTPServer({
    disabledCommands: ['STARTTLS', 'AUTH'],
    disableReverseLookup: true,
    onData: (stream, session, done) => {
      const chunks: Buffer[] = [];
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('end', () => {
        const to = session.envelope.rcptTo.map(({ address }) => address);
        this.mails.push({ to, text: Buffer.concat(chunks).toString() });
        done();
      });
    },
  });

  async start(): Promise<void> {
    await new Promise<void>((resolve) => this.#web.listen(0, '127.0.0.1', resolve));
    await new Promise<void>((resolve) => this.#mail.listen(0, '127.0.0.1', resolve));
    await new Promise<void>((resolve) => this.#statsd.bind(0, '127.0.0.1', resolve));
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#web.address() as AddressInfo).port}`;
  }

  get mailPort(): number {
    return (this.#mail.server.address() as AddressInfo).port;
  }

  get statsdPort(): number {
    return this.#statsd.address().port;
  }

  /** Waits for the first request for this path for which `matches` returns true. */
  async request(path: string, matches: (request: ReceivedRequest) => boolean = () => true): Promise<ReceivedRequest> {
    return await arrived(`a request for ${path}`, () =>
      this.requests.find((request) => request.path === path && matches(request)),
    );
  }

  /** Waits for the first email to an address. Returns its text, including the headers. */
  async mail(to: string): Promise<string> {
    return (await arrived(`an email to ${to}`, () => this.mails.find((mail) => mail.to.includes(to)))).text;
  }

  async close(): Promise<void> {
    this.#statsd.close();
    this.#web.closeAllConnections();
    await new Promise((resolve) => this.#web.close(resolve));
    await new Promise<void>((resolve) => this.#mail.close(() => resolve()));
  }
}

async function arrived<Value>(what: string, find: () => Value | undefined): Promise<Value> {
  await waitUntil(() => find() !== undefined, { what, deadlineMs: 20_000 });
  const found = find();
  if (found === undefined) throw new Error(`${what} is gone`);
  return found;
}

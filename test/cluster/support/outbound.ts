import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect } from 'vitest';
import { fewThreads, type NodeOptions, NodeProcess } from '../../support/processes/node-process.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { DkronClient } from './dkron-client.ts';

export interface ListedMember {
  readonly Name: string;
  readonly statusText: string;
  readonly Tags: Readonly<Record<string, string>>;
}

/** Sends a request that must succeed, and returns its JSON. */
export async function call<Body>(server: NodeProcess, method: string, path: string, body?: object): Promise<Body> {
  const answer = await server.requestAsOwner({
    method,
    path,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  expect(answer.status, `${method} ${path}: ${answer.text}`).toBeLessThan(300);
  return JSON.parse(answer.text);
}

export const createToken = async (server: NodeProcess, hosts: object): Promise<string> =>
  (await call<{ token: string }>(server, 'POST', '/v1/registration-tokens', hosts)).token;

export const findMember = async (server: NodeProcess, name: string): Promise<ListedMember | undefined> =>
  (await call<ListedMember[]>(server, 'GET', '/v1/members')).find(({ Name }) => Name === name);

export const untilStatus = (server: NodeProcess, name: string, status: string): Promise<unknown> =>
  waitUntil(async () => (await findMember(server, name))?.statusText === status, {
    what: `${server.name} lists ${name} as ${status}`,
    deadlineMs: 90_000,
    seen: () => server.log,
  });

/** Starts an outbound agent. It may not be connected yet. */
export const startOutbound = (name: string, url: string, token: string, options: NodeOptions = {}) =>
  NodeProcess.start({
    name,
    isAgent: true,
    ...options,
    flags: [fewThreads, `--connect=${url}`, `--register=${token}`, ...(options.flags ?? [])],
  });

export const untilLogged = (node: NodeProcess, text: string | RegExp): Promise<unknown> =>
  waitUntil(() => (typeof text === 'string' ? node.log.includes(text) : text.test(node.log)), {
    what: `${node.name} logs ${text}`,
    deadlineMs: 90_000,
    seen: () => node.log,
  });

let jobs = 0;

/** Starts a new shell job on this node, as soon as the leader has reached it. Returns the name of the job. */
export async function startJob(server: NodeProcess, node: string, command: string, keys: object = {}): Promise<string> {
  jobs += 1;
  const name = `on-${node}-${jobs}`;
  await new DkronClient(server).create({ name, tags: { node }, executor_config: { command, shell: 'true' }, ...keys });
  const isStarted = async () => (await server.request({ method: 'POST', path: `/v1/jobs/${name}/run` })).status === 200;
  await waitUntil(isStarted, { what: `${name} has started on ${node}`, deadlineMs: 60_000, seen: () => server.log });
  return name;
}

/** Waits for the end of a job, and returns the success and the output of each of its attempts. */
export const resultsOf = async (server: NodeProcess, job: string): Promise<unknown> =>
  (await new DkronClient(server).untilEnded(job, 1)).map(({ success, output }) => [success, output]);

/** A TCP proxy on loopback that records all data, as one that ends the outer TLS could. */
export class RecordingProxy {
  /** The port to which new connections are forwarded. */
  target: number;
  /** False while it refuses connections. */
  isOpen = true;
  readonly #sockets = new Set<Socket>();
  readonly #toServer: Buffer[][] = [];
  readonly #toAgent: Buffer[] = [];
  readonly #server = createServer((client) => this.#forward(client));

  constructor(target: number) {
    this.target = target;
  }

  /** Returns its URL. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Everything that has passed in either direction, without the masks of the WebSocket protocol. */
  get seen(): string {
    const sent = this.#toServer.map((chunks) => unmasked(Buffer.concat(chunks)));
    return Buffer.concat([...sent, ...this.#toAgent]).toString('latin1');
  }

  /** Breaks all connections. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.cut();
    this.#server.close();
  }

  #forward(client: Socket): void {
    if (!this.isOpen) {
      client.destroy();
      return;
    }
    const server = connect(this.target, '127.0.0.1');
    const sent: Buffer[] = [];
    this.#toServer.push(sent);
    const pass = (from: Socket, to: Socket, record: Buffer[]): void => {
      this.#sockets.add(from);
      from.on('data', (chunk) => record.push(chunk)).on('error', () => to.destroy());
      from.on('close', () => this.#sockets.delete(from)).pipe(to);
    };
    pass(client, server, sent);
    pass(server, client, this.#toAgent);
  }
}

/** Returns the request of a WebSocket client, followed by the contents of its frames, which are shorter than 64 KiB. */
function unmasked(sent: Buffer): Buffer {
  let at = sent.indexOf('\r\n\r\n') + 4;
  const parts: Uint8Array[] = [sent.subarray(0, at)];
  while (at + 6 <= sent.length) {
    const short = sent.readUInt8(at + 1) & 0x7f;
    const [length, maskAt] = short === 126 ? [sent.readUInt16BE(at + 2), at + 4] : [short, at + 2];
    at = maskAt + 4 + length;
    parts.push(
      Uint8Array.from(sent.subarray(maskAt + 4, at), (byte, index) => byte ^ sent.readUInt8(maskAt + (index % 4))),
    );
  }
  return Buffer.concat(parts);
}

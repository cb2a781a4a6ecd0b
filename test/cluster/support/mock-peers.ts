import { once } from 'node:events';
import { createRequire } from 'node:module';
import { WebSocketLine } from '../../../actors/transport/uplink/dial.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import { epoch, monoMs, nodeName } from '../../../src/common/units.ts';
import { innerTls } from '../../../src/outbound/inner-tls.ts';
import { readToken } from '../../../src/outbound/token-text.ts';
import { Tunnel, type TunnelEvent } from '../../../src/outbound/tunnel.ts';
import { makePinnedPair } from '../../../src/security/certificates.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import { waitUntil } from '../../support/wait-until.ts';

const now = monoMs(0);

/** An outbound agent with a new key that only sends its hello, with any name and tags, and records what it receives. */
export class MockAgent {
  readonly events: TunnelEvent[] = [];
  isClosed = false;
  readonly #line: WebSocketLine;

  constructor(url: string, written: string, name: string, tags: StringMap = {}) {
    const token = readToken(written)!;
    const tunnel = new Tunnel('agent', now);
    const flush = (): void => {
      const bytes = tunnel.takeOutput(now);
      if (bytes !== null) this.#line.write(bytes);
    };
    const options = { cluster: token.cluster, openTls: innerTls('agent', makePinnedPair(name)), environment: {} };
    this.#line = new WebSocketLine(`${url}/`, options, {
      reached: () => undefined,
      queued: () => undefined,
      secured() {
        const report = { epoch: epoch(1), address: '127.0.0.1', isLeaving: false, tags };
        const process = { instance: 'mock', attempt: 1, formerInstances: [], serial: 0 };
        tunnel.sendHello({ name: nodeName(name), token: token.secret, ...process, report, commandLevel });
        flush();
      },
      received: (bytes) => {
        this.events.push(...tunnel.receive(bytes, now));
        flush();
      },
      closed: () => {
        this.isClosed = true;
      },
    });
  }

  /** Returns `welcome`, or the reason of the refusal. */
  async verdict(): Promise<string> {
    const first = await waitUntil(() => this.events[0] ?? false, { what: 'the server has responded to the hello' });
    return first.type === 'refusal' ? first.reason : first.type;
  }

  close(): void {
    this.#line.destroy();
  }
}

interface WsServer extends NodeJS.EventEmitter {
  address(): { readonly port: number };
  close(): void;
}

interface WsSocket extends NodeJS.EventEmitter {
  send(message: Uint8Array): void;
}

const { WebSocketServer } = createRequire(import.meta.url)('ws') as {
  WebSocketServer: new (options: object) => WsServer;
};

/** A server that accepts every agent, but has its own identity. It records what it can decrypt. */
export class OtherServer {
  readonly received: Uint8Array[] = [];
  readonly #server = new WebSocketServer({ host: '127.0.0.1', port: 0 });

  /** Returns its URL. */
  async listen(): Promise<string> {
    const open = innerTls('server', makePinnedPair('Carillon cluster'));
    this.#server.on('connection', (socket: WsSocket) => {
      const tls = open({
        send: (message) => socket.send(message),
        secured: () => undefined,
        received: (bytes) => this.received.push(bytes),
        closed: () => undefined,
      });
      socket.on('message', (message) => tls.feed(message));
      socket.on('error', () => undefined).on('close', () => tls.feed(null));
    });
    await once(this.#server, 'listening');
    return `http://127.0.0.1:${this.#server.address().port}`;
  }

  close(): void {
    this.#server.close();
  }
}

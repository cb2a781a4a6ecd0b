import type { Member, MembersEvent } from '../../../actors/membership/protocol.ts';
import { definition, type TransportConfig } from '../../../actors/transport/actor.ts';
import { DirectLinks } from '../../../actors/transport/client.ts';
import { openPorts } from '../../../actors/transport/ports.ts';
import type { DirectLinksEvent, DirectPeer, LinkEvent, TransportCommand } from '../../../actors/transport/protocol.ts';
import { limits } from '../../../actors/tree.ts';
import { epoch, nodeName } from '../../../src/common/units.ts';
import { ActorHost, hosted } from '../../../src/runtime/actor-host.ts';
import { Counters, makeSharedMetrics } from '../../../src/runtime/counters.ts';
import type { LogLine } from '../../../src/runtime/log.ts';
import type { HostEvent } from '../../../src/runtime/platform.ts';
import { type ClosablePlatform, makeThreadPlatform } from '../../../src/runtime/threads/platform.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type ReplyToken,
} from '../../../src/runtime/types.ts';

const THREAD = 'main';

export interface Received {
  readonly message: unknown;
  readonly reply: ReplyToken | null;
}

/**
 * A node with the real `transport` actor, on real sockets on loopback. Its other actors only record the messages that
 * they receive.
 */
export class LinkedNode {
  readonly name: string;
  readonly counters = new Counters(makeSharedMetrics());
  readonly lines: LogLine[] = [];
  readonly events: HostEvent[] = [];
  readonly #received = new Map<string, Received[]>();
  readonly #contexts = new Map<string, Context<unknown>>();
  readonly #waiting = new Set<() => void>();
  readonly #platform: ClosablePlatform;
  readonly #host: ActorHost;
  readonly #config: TransportConfig;
  /** With `hasDirectLinks`, the actor `log` has them, and records what happens. */
  #direct: DirectLinks | null = null;
  readonly receivedDirectly: unknown[] = [];
  readonly lostDirectly: string[] = [];
  directPeers: readonly DirectPeer[] = [];
  divertedSockets = 0;
  #incarnation = 0;
  #members: MembersEvent | null = null;
  port = 0;

  constructor(name: string, actors: readonly string[], config: Partial<TransportConfig> = {}) {
    this.name = name;
    this.#config = {
      nodeName: nodeName(name),
      address: { host: '127.0.0.1', port: 0 },
      listens: true,
      backlogBytes: limits.linkBacklogBytes,
      keys: [],
      join: null,
      ...config,
    };
    this.#platform = makeThreadPlatform({
      metrics: this.counters,
      logLevel: 'debug',
      checkAlways: true,
      pump: () => {
        this.#host.pump();
        this.#look();
      },
      log: (line) => {
        this.lines.push(line);
        if (line.message === 'listening for other nodes') this.port = Number(line.fields?.port);
      },
      report: (event) => {
        this.events.push(event);
        if (event.type === 'failed') throw event.error;
      },
    });
    const placement = new Map([...actors, 'membership', 'transport'].map((actor) => [actor, THREAD] as const));
    this.#host = new ActorHost(this.#platform, name, THREAD, placement);
    for (const actor of [...actors, 'membership']) this.#startProbe(actor);
    this.startTransport();
  }

  startTransport(): void {
    this.#incarnation += 1;
    const ports = openPorts(this.#config);
    this.#host.start({
      id: 'transport',
      incarnation: this.#incarnation,
      definition: hosted(definition),
      config: this.#config,
      ports,
    });
  }

  stopTransport(): void {
    this.#host.stop('transport');
  }

  restartLog(): void {
    this.#direct?.end();
    this.#host.kill('log');
    this.#startProbe('log');
  }

  /** Returns false if there is no direct connection. */
  sendDirectly(...given: Parameters<DirectLinks['send']>): boolean {
    let isSent = false;
    this.act('log', () => {
      isSent = this.#direct?.send(...given) === true;
    });
    return isSent;
  }

  /** Resolves when `look` returns a result. It is called immediately, and after each batch of turns. */
  until<Found>(look: () => Found | undefined | false): Promise<Found> {
    return new Promise((resolve) => {
      const check = () => {
        const found = look();
        if (found === undefined || found === false) return;
        this.#waiting.delete(check);
        resolve(found);
      };
      this.#waiting.add(check);
      check();
    });
  }

  received(actor: string): Received[] {
    const received = this.#received.get(actor) ?? [];
    this.#received.set(actor, received);
    return received;
  }

  /** Runs `turn` as a turn of one of the actors. */
  act(actor: string, turn: (context: Context<unknown>) => void): void {
    const context = this.#contexts.get(actor);
    context?.enter(() => turn(context));
  }

  /** Sends the list of cluster members to the transport. */
  know(members: readonly Member[]): void {
    this.#members = { type: 'members', members };
    this.#tellMembers();
  }

  /** Returns the link events that `watcher` has received. */
  linkEvents(watcher: string): LinkEvent[] {
    return this.received(watcher).flatMap(({ message }) => {
      const event = message as LinkEvent;
      return event.type === 'linkUp' || event.type === 'linkLost' ? [event] : [];
    });
  }

  close(): void {
    this.#direct?.end();
    this.#host.stop('transport');
    this.#host.pump();
    this.#platform.close();
  }

  #tellMembers(): void {
    const members = this.#members;
    if (members === null) return;
    this.act('membership', (context) => context.send(localRef<TransportCommand>('transport'), members));
  }

  #look(): void {
    for (const check of [...this.#waiting]) check();
  }

  #logWithDirectLinks(context: Context<unknown>): Actor<unknown> {
    const direct = new DirectLinks(context, this.#config, {
      received: (message) => this.receivedDirectly.push(message),
      lost: (node) => this.lostDirectly.push(node),
    });
    this.#direct = direct;
    return {
      receive: (message, reply) => {
        const event = message as DirectLinksEvent | LinkEvent;
        if (event.type === 'directPeers') this.directPeers = event.peers;
        if (event.type === 'socketDiverted') this.divertedSockets += 1;
        if (event.type === 'directPeers' || event.type === 'socketDiverted') direct.receive(event);
        else this.received('log').push({ message, reply });
      },
      timer: (key) => direct.timer(key),
      endOfBatch: () => direct.endOfBatch(),
    };
  }

  #startProbe(id: string): void {
    const probe: ActorDefinition<unknown, null, null> = {
      mailbox: { capacity: 4_096, overflow: { policy: 'credit' } },
      start: (context) => {
        this.#contexts.set(id, context);
        context.ready();
        if (id === 'log' && this.#config.hasDirectLinks === true) return this.#logWithDirectLinks(context);
        return {
          receive: (message, reply) => {
            this.received(id).push({ message, reply });
            // The transport has subscribed to the list of members.
            if (id === 'membership') this.#tellMembers();
          },
        };
      },
    };
    this.#host.start({ id, incarnation: 1, definition: hosted(probe), config: null, ports: null });
  }
}

/** Waits until the nodes are listening, and makes them known to each other. */
export async function linkNodes(...nodes: readonly LinkedNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.until(() => node.port > 0)));
  for (const node of nodes) node.know(nodes.map(memberOf));
}

/** Returns the member list entry of a server. */
export const memberOf = ({ name, port }: Pick<LinkedNode, 'name' | 'port'>): Member => ({
  name: nodeName(name),
  address: '127.0.0.1',
  port: 0,
  tags: { server: 'true', rpc_addr: `127.0.0.1:${port}` },
  status: 'alive',
  epoch: epoch(1),
  storeId: null,
  clusterId: null,
  commandLevel: 0,
});

export const agentOf = (node: LinkedNode): Member => ({
  ...memberOf(node),
  tags: { rpc_addr: `127.0.0.1:${node.port}` },
});

import type { SavedMembers } from '../../../actors/membership/core/former-agents.ts';
import type { Endpoint } from '../../../actors/membership/core/types.ts';
import type {
  GossipHandler,
  GossipNetwork,
  GossipNetworks,
  KnownMembers,
  OpenedNetwork,
} from '../../../actors/membership/network.ts';
import type { SimulatedWorld } from '../../simulation/host/thread.ts';
import type { FaultyNet } from './faulty-net.ts';

interface Listener {
  readonly node: string;
  readonly handler: GossipHandler;
}

const keyOf = (host: string, port: number): string => `${host}:${port}`;

/**
 * Simulates the network in `actors/membership/network.ts`: nodes exchange the same bytes, and the network has faults.
 */
export class SimulatedGossip {
  readonly net: FaultyNet;
  /** Addresses by host name. IP addresses don't have to be added. */
  readonly names = new Map<string, readonly string[]>();
  readonly #listeners = new Map<string, Listener>();
  /** Members that each node has stored. They are preserved when the node restarts. */
  readonly #remembered = new Map<string, readonly Endpoint[]>();

  readonly #lists = new Map<string, SavedMembers>();

  constructor(net: FaultyNet) {
    this.net = net;
  }

  /** Returns the network for one run of an actor. */
  networks(world: SimulatedWorld): GossipNetworks {
    return { open: (at, handler, opened) => this.#open(world, at, handler, opened) };
  }

  known({ node }: SimulatedWorld): KnownMembers {
    return {
      read: () => this.#remembered.get(node) ?? [],
      write: (members) => void this.#remembered.set(node, members),
      readList: () => this.#lists.get(node) ?? null,
      writeList: (list) => void this.#lists.set(node, list),
    };
  }

  #open(
    world: SimulatedWorld,
    { host, port }: { readonly host: string; readonly port: number },
    handler: GossipHandler,
    opened: OpenedNetwork,
  ): void {
    const key = keyOf(host, port);
    if (this.#listeners.has(key)) {
      world.after(0, () => opened(new Error('EADDRINUSE')));
      return;
    }
    const listener = { node: world.node, handler };
    this.#listeners.set(key, listener);
    const close = (): void => {
      if (this.#listeners.get(key) === listener) this.#listeners.delete(key);
    };
    world.onEnd(close);
    const network: GossipNetwork = {
      send: (to, body) => {
        const other = this.#listeners.get(keyOf(to.address, to.port));
        if (other === undefined) return;
        const copy = body.slice();
        this.net.carry(world.node, other.node, () => {
          const heard = this.#listeners.get(keyOf(to.address, to.port));
          heard?.handler.datagram({ address: host, port }, copy);
        });
      },
      ask: (to, question, done) => this.#ask(world, to, question, done),
      resolveHost: (name, done) => {
        const addresses = this.names.get(name) ?? (/^[\d.:]+$/.test(name) ? [name] : null);
        world.after(1, () => done(addresses ?? new Error('ENOTFOUND')));
      },
      close,
    };
    world.after(1, () => opened(network));
  }

  #ask(world: SimulatedWorld, to: Endpoint, question: Uint8Array, done: (answer: Uint8Array | Error) => void): void {
    const other = this.#listeners.get(keyOf(to.address, to.port));
    const failed = (): void => world.whenAwake(() => done(new Error('ECONNREFUSED')));
    if (other === undefined) {
      world.after(1, failed);
      return;
    }
    const ask = (): void => {
      if (this.#listeners.get(keyOf(to.address, to.port)) !== other) failed();
      else other.handler.question(question.slice(), (answer) => world.after(1, () => done(answer.slice())));
    };
    this.net.converse(world.node, other.node, ask, failed);
  }
}

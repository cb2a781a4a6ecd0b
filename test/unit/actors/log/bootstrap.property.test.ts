import { expect, it } from 'vitest';
import {
  BootstrapAgreement,
  type BootstrapEffect,
  type BootstrapOffer,
  type DiscoveredServer,
} from '../../../../actors/log/core/bootstrap.ts';
import { Prng } from '../../../../bench/support/prng.ts';
import { type VoterId, voterId } from '../../../../src/common/servers.ts';

/** A server that forms a cluster with others. `kept` and `joined` are on its disk, so they remain after a restart. */
interface Founder {
  readonly id: VoterId;
  core: BootstrapAgreement;
  kept: BootstrapOffer | null;
  joined: BootstrapOffer | null;
}

interface Message {
  readonly from: VoterId;
  readonly effect: Exclude<BootstrapEffect, { type: 'keep' | 'found' }>;
}

class World {
  readonly random: Prng;
  readonly expect: number;
  readonly servers: Founder[];
  messages: Message[] = [];
  #ids = 0;

  constructor(seed: number) {
    this.random = new Prng(seed);
    this.expect = 2 + this.random.below(3);
    // Twice as many servers could form two clusters that don't know each other.
    const count = this.expect + this.random.below(this.expect);
    this.servers = Array.from({ length: count }, (_, at) => {
      const id = voterId(`s${at}`);
      return { id, kept: null, joined: null, core: this.#start(id, null) };
    });
  }

  #start(id: VoterId, kept: BootstrapOffer | null): BootstrapAgreement {
    return new BootstrapAgreement(id, this.expect, kept, () => {
      this.#ids += 1;
      return `c${String(this.#ids).padStart(6, '0')}`;
    });
  }

  restart(server: Founder): void {
    if (server.joined === null) server.core = this.#start(server.id, server.kept);
  }

  /** Reports the other servers that the server currently discovers. */
  look(server: Founder, sees: (other: Founder) => boolean): void {
    if (server.joined !== null) return;
    const seen = this.servers
      .filter((other) => other === server || sees(other))
      .map(
        ({ id, joined }): DiscoveredServer => ({
          storeId: id,
          clusterId: joined?.clusterId ?? null,
          expect: this.expect,
        }),
      );
    this.#step(server, (out) => server.core.serversChanged(seen, out));
  }

  deliver({ from, effect }: Message): void {
    const server = this.servers.find(({ id }) => id === effect.to);
    if (server === undefined) return;
    const { offer } = effect;
    if (server.joined !== null) {
      if (effect.type === 'ask') this.messages.push(answer(server.id, offer, false));
    } else if (effect.type === 'ask') this.#step(server, (out) => server.core.asked(offer, out));
    else if (effect.type === 'withdraw') this.#step(server, (out) => server.core.withdrawn(offer, out));
    else this.#step(server, (out) => server.core.answered(from, offer, effect.accepted, out));
  }

  #step(server: Founder, step: (out: BootstrapEffect[]) => void): void {
    const out: BootstrapEffect[] = [];
    step(out);
    for (const effect of out) {
      if (effect.type === 'keep') server.kept = effect.offer;
      else if (effect.type === 'found') server.joined = effect.offer;
      else this.messages.push({ from: server.id, effect });
    }
  }

  /** The clusters in which a majority of the voters has joined. */
  working(): Set<string> {
    const working = new Set<string>();
    for (const { joined } of this.servers) {
      if (joined === null) continue;
      const members = this.servers.filter((other) => other.joined?.clusterId === joined.clusterId);
      if (members.length > joined.voters.length / 2) working.add(joined.clusterId);
    }
    return working;
  }
}

const answer = (to: VoterId, offer: BootstrapOffer, accepted: boolean): Message => ({
  from: to,
  effect: { type: 'answer', to: offer.founder, offer, accepted },
});

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
it('servers form at most one cluster despite lost messages, delays and restarts, and eventually exactly one', () => {
  for (let seed = 1; seed <= 400; seed += 1) {
    const world = new World(seed);
    const { random, servers } = world;
    for (let step = 0; step < 150; step += 1) {
      const server = servers[random.below(servers.length)];
      if (server === undefined) continue;
      const choice = random.below(10);
      if (choice < 4) world.look(server, () => random.below(3) > 0);
      else if (choice < 5) world.restart(server);
      else if (world.messages.length > 0) {
        const [message] = world.messages.splice(random.below(world.messages.length), 1);
        if (message !== undefined && random.below(4) > 0) world.deliver(message);
      }
      expect(world.working().size, `seed ${seed}`).toBeLessThanOrEqual(1);
    }
    world.messages = [];
    for (let round = 0; round < 20; round += 1) {
      for (const server of servers) world.look(server, () => true);
      for (let message = world.messages.shift(); message !== undefined; message = world.messages.shift()) {
        world.deliver(message);
      }
    }
    expect(world.working().size, `seed ${seed} ends with a cluster`).toBe(1);
  }
});

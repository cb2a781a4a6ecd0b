import { monoMs } from '../../src/common/units.ts';
import type { Context } from '../../src/runtime/types.ts';
import type { Endpoint, KnownNode } from './core/types.ts';
import type { Gossip } from './gossip.ts';
import type { MembershipCommand } from './protocol.ts';

const limits = {
  /** Longest time that a starting node waits for the result of its first attempt to join the cluster. */
  joinFirstMs: 3_000,
} as const;

const RETRY = 'join again';
const PATIENCE = 'join patience';

export interface JoinConfig {
  /**
   * Addresses of nodes in the cluster to join. A host name may have several IP addresses, and is resolved again for
   * each attempt.
   */
  readonly targets: readonly { readonly host: string; readonly port: number }[];
  /** How often to retry if no node could be reached. Null for a single attempt. */
  readonly retry: JoinRetry | null;
}

/**
 * After a restart, a node waits this long for responses of the members that it knew before. Then it starts anyway,
 * because these members also look for it.
 */
export const REMEMBERED_MS = 1_000;

export interface JoinRetry {
  readonly everyMs: number;
  /** Number of attempts after the first one. 0: unlimited. */
  readonly most: number;
}

export interface JoinEvents {
  /** The first attempt to join has ended, or takes so long that the node starts without waiting for it. */
  tried(): void;
  /** All addresses to join have turned out to belong to this node itself. */
  foundItself(): void;
  gaveUp(reason: string): void;
}

/** Finds the cluster that this node should join. */
export class Joiner {
  readonly #context: Context<MembershipCommand>;
  readonly #config: JoinConfig;
  readonly #gossip: Gossip;
  readonly #events: JoinEvents;
  /** Members that this node knew before its restart. If they don't respond, no problem is reported. */
  readonly #remembered: readonly Endpoint[];
  #tries = 0;
  #asked = 0;
  #hasAnswer = false;
  /** Number of nodes in the cluster that this node has found. 0 if it hasn't found one yet. */
  #found = 0;
  /** True if one of the addresses to join belongs to this node. */
  #isTarget = false;
  #hasFoundItself = false;
  #failures: string[] = [];

  constructor(
    context: Context<MembershipCommand>,
    config: JoinConfig,
    remembered: readonly Endpoint[],
    gossip: Gossip,
    events: JoinEvents,
  ) {
    this.#context = context;
    this.#remembered = remembered;
    this.#config = config;
    this.#gossip = gossip;
    this.#events = events;
  }

  /** True if all addresses to join belong to this node itself. */
  get hasFoundItself(): boolean {
    return this.#hasFoundItself;
  }

  begin(): void {
    const isAsked = this.#config.targets.length > 0;
    if (!isAsked && this.#remembered.length === 0) {
      this.#events.tried();
      return;
    }
    this.#context.log.info(isAsked ? 'joining the cluster' : 'joining the cluster again');
    this.#context.arm(PATIENCE, monoMs(this.#context.monoNow() + (isAsked ? limits.joinFirstMs : REMEMBERED_MS)));
    this.#try();
  }

  /**
   * Called while no server is running. Looks for servers at their last known addresses and at the addresses to join.
   * This is necessary if a server was installed again: it doesn't know any nodes, so they must find it.
   */
  findServers(known: readonly Endpoint[]): void {
    const look = (at: Endpoint): void =>
      this.#gossip.fetchMembers(at, (nodes) => {
        if (!(nodes instanceof Error)) this.#heard(at, nodes);
      });
    for (const at of [...known, ...this.#remembered]) look(at);
    for (const { host, port } of this.#config.targets) {
      this.#gossip.network?.resolveHost(host, (addresses) =>
        this.#context.enter(() => {
          if (!(addresses instanceof Error)) for (const address of addresses) look({ address, port });
        }),
      );
    }
  }

  /** Handles a timer. Returns false if it doesn't belong to this class. */
  timer(key: string): boolean {
    if (key === PATIENCE) this.#events.tried();
    else if (key === RETRY) this.#try();
    else return false;
    return true;
  }

  #try(): void {
    this.#tries += 1;
    this.#hasAnswer = false;
    this.#isTarget = false;
    this.#failures = [];
    this.#asked = this.#config.targets.length + 1;
    for (const at of this.#remembered) this.#ask(at, null);
    for (const { host, port } of this.#config.targets) {
      this.#gossip.network?.resolveHost(host, (addresses) =>
        this.#context.enter(() => {
          if (addresses instanceof Error) this.#failures.push(`${host}: ${addresses.message}`);
          else for (const address of addresses) this.#ask({ address, port }, this.#failures);
          this.#answered();
        }),
      );
    }
    this.#answered();
  }

  #ask(at: Endpoint, failures: string[] | null): void {
    this.#asked += 1;
    this.#gossip.fetchMembers(at, (known) => {
      if (known instanceof Error) failures?.push(`${at.address}:${at.port}: ${known.message}`);
      else this.#heard(at, known);
      this.#answered();
    });
  }

  #heard(at: Endpoint, known: readonly KnownNode[]): void {
    this.#hasAnswer = true;
    const { name, generation } = this.#gossip.core.self;
    const isOther = known.some(
      ({ announcement }) => announcement.name !== name || announcement.generation !== generation,
    );
    // If the response lists no node except this one, the address is this node's own. That happens if all servers have
    // the same list of addresses to join.
    if (!isOther) {
      this.#isTarget = true;
      return;
    }
    this.#found = Math.max(this.#found, known.length);
    this.#gossip.joined(known, at);
  }

  #answered(): void {
    this.#asked -= 1;
    if (this.#asked > 0) return;
    const { log } = this.#context;
    const { retry } = this.#config;
    const reason = this.#failures.join('; ');
    const isOnlyTarget = this.#found === 0 && this.#isTarget && reason === '';
    if (isOnlyTarget && !this.#hasFoundItself) {
      this.#hasFoundItself = true;
      log.info('there is no other node to join: all given addresses belong to this node');
      this.#events.foundItself();
    }
    if (this.#found > 0) log.info('found the cluster', { nodes: this.#found });
    else if (this.#config.targets.length === 0) log.info('none of the previously known nodes respond');
    else if (retry === null) {
      if (!isOnlyTarget) log.warn('no other node could be reached: continuing alone', { reason });
    } else if (retry.most > 0 && this.#tries > retry.most && !this.#hasAnswer) {
      this.#events.gaveUp(`no other node could be reached in ${this.#tries} attempts: ${reason}`);
      return;
    } else {
      // The node tries to join again even if all given addresses are its own, because a host name may later resolve to
      // other nodes.
      if (!isOnlyTarget) log.warn('no other node could be reached: trying again', { reason, afterMs: retry.everyMs });
      this.#context.arm(RETRY, monoMs(this.#context.monoNow() + retry.everyMs));
    }
    this.#context.disarm(PATIENCE);
    this.#events.tried();
  }
}

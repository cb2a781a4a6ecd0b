import { isDeepStrictEqual } from 'node:util';
import { relinquishVote } from '../../../actors/membership/actor.ts';
import { REMEMBERED_MS } from '../../../actors/membership/joiner.ts';
import { OutboundMembers } from '../../../actors/membership/outbound-members.ts';
import type { Member, MembershipCommand } from '../../../actors/membership/protocol.ts';
import { epoch, type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import type { ActorDefinition, Context, ReplyToken } from '../../../src/runtime/types.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import { isShortLivedNode, stoppingTag } from '../../../src/state/nodes/targets.ts';

export interface RosterConfig {
  readonly nodeName: NodeName;
  readonly nodes: readonly NodeName[];
  readonly tags: Member['tags'];
  /** Time between two greetings. They are most of the work of an idle cluster. */
  readonly greetMs?: number | undefined;
}

type RosterCommand =
  | MembershipCommand
  | { readonly type: 'random'; readonly member: Member; readonly isJoining?: boolean };

const GREET_MS = 200;
/** A node counts as failed when this number of its greetings is missing. */
const MISSED_GREETINGS = 5;

/**
 * Takes the place of gossip in a simulated cluster. Each node regularly sends a greeting to all others, and a silent
 * node counts as failed. Gossip itself has its own simulations.
 */
class Roster {
  readonly #context: Context<RosterCommand>;
  readonly #config: RosterConfig;
  readonly #greetMs: number;
  readonly #watchers = new Map<string, Extract<MembershipCommand, { type: 'watchMembers' }>>();
  readonly #outbound = new OutboundMembers();
  readonly #heard = new Map<NodeName, { readonly member: Member; readonly atMs: MonoMs }>();
  #self: Member;
  #isReady = false;
  #told: readonly Member[] = [];
  #whenLater: () => void = () => undefined;

  constructor(context: Context<RosterCommand>, config: RosterConfig) {
    this.#context = context;
    this.#config = config;
    this.#greetMs = config.greetMs ?? GREET_MS;
    const { nodeName: name, tags } = config;
    const store = { storeId: null, clusterId: null, commandLevel: tags.server === 'true' ? 0 : commandLevel };
    this.#self = { name, address: '127.0.0.1', port: 8946, tags, status: 'alive', epoch: epoch(0), ...store };
    context.arm('patience', monoMs(context.monoNow() + REMEMBERED_MS));
    this.#greet();
  }

  receive(message: RosterCommand, reply: ReplyToken | null): void {
    switch (message.type) {
      case 'random':
        this.#heard.set(message.member.name, { member: message.member, atMs: this.#context.monoNow() });
        if (message.isJoining === true) this.#sendGreeting(message.member.name, false);
        this.#tell();
        return;
      case 'announceEpoch':
        this.#self = { ...this.#self, epoch: message.epoch };
        this.#greet();
        return;
      case 'announceStop':
        this.#self = { ...this.#self, status: 'leaving', tags: { ...this.#self.tags, [stoppingTag]: 'true' } };
        this.#greet();
        return;
      case 'announceStore': {
        const { storeId, clusterId, commandLevel } = message;
        this.#self = { ...this.#self, storeId, clusterId, commandLevel };
        this.#greet();
        return;
      }
      case 'watchMembers':
        this.#watchers.set(message.watcher.actor, message);
        this.#send(message, this.#members());
        return;
      case 'outboundChanged':
        this.#outbound.change(message);
        for (const watch of this.#watchers.values())
          if (watch.withOutbound) this.#send(watch, this.#members(), message);
        return;
      case 'leave':
        // The other nodes are never notified that this one leaves, as if gossip were slow.
        relinquishVote(
          this.#context,
          (turn) => this.#later(turn),
          this.#members(),
          this.#config.nodeName,
          (reason) => {
            const members = this.#members();
            if (reply === null) return;
            this.#context.reply(reply, reason === null ? { type: 'leaves', members } : { type: 'refused', reason });
          },
        );
        return;
      case 'removeMember': {
        const isRemoved = this.#members().every(({ name, status }) => name !== message.node || status !== 'alive');
        if (isRemoved) this.#heard.delete(message.node);
        this.#tell();
        if (reply !== null) this.#context.reply(reply, { isRemoved });
        return;
      }
      default:
        if (reply !== null) this.#context.reply(reply, this.#members());
    }
  }

  timer(key: string): void {
    if (key === 'later') this.#whenLater();
    else if (key === 'patience') this.#becomeReady();
    else this.#greet();
  }

  /** As with gossip, the other actors only start when the members have responded, or have had their time. */
  #becomeReady(): void {
    if (this.#isReady) return;
    this.#isReady = true;
    this.#context.disarm('patience');
    this.#context.ready();
  }

  #later(turn: () => void): void {
    this.#whenLater = turn;
    this.#context.arm('later', monoMs(this.#context.monoNow() + GREET_MS));
  }

  #greet(): void {
    for (const node of this.#config.nodes) if (node !== this.#config.nodeName) this.#sendGreeting(node, !this.#isReady);
    this.#tell();
    this.#context.arm('greet', monoMs(this.#context.monoNow() + this.#greetMs));
  }

  /** A node that is joining gets a response at once. */
  #sendGreeting(node: NodeName, isJoining: boolean): void {
    this.#context.send({ actor: 'membership', node }, { type: 'random', member: this.#self, isJoining });
  }

  #members(): readonly Member[] {
    const now = this.#context.monoNow();
    const others = [...this.#heard.values()].map(
      ({ member, atMs }): Member =>
        now - atMs < MISSED_GREETINGS * this.#greetMs
          ? member
          : { ...member, status: isShortLivedNode(member.tags) ? 'left' : 'failed' },
    );
    return [this.#self, ...others].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  #tell(): void {
    const members = this.#members();
    if (members.length === this.#config.nodes.length) this.#becomeReady();
    // Most greetings change nothing, and comparing them as text would take a tenth of the simulation's time.
    const isSame = (one: Member, at: number): boolean =>
      one === this.#told[at] || isDeepStrictEqual(one, this.#told[at]);
    const isKnown = members.length === this.#told.length && members.every(isSame);
    this.#told = members;
    if (isKnown) return;
    for (const watch of this.#watchers.values()) this.#send(watch, members);
  }

  #send(
    { watcher, withOutbound }: Extract<MembershipCommand, { type: 'watchMembers' }>,
    members: readonly Member[],
    outbound = this.#outbound.all(),
  ): void {
    this.#context.send(watcher, { type: 'members', members, ...(withOutbound && { outbound }) });
  }
}

export const rosterDefinition: ActorDefinition<RosterCommand, RosterConfig, unknown> = {
  mailbox: { capacity: 4_096, overflow: { policy: 'credit' } },
  start: (context, config) => new Roster(context, config),
};

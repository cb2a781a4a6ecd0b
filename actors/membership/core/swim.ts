import { assertNever } from '../../../src/common/assert.ts';
import { type MonoMs, monoMs, type NodeName } from '../../../src/common/units.ts';
import { isLive, type MemberState, MemberStates, type MemberStatesOptions, questionBytes } from './member-table.ts';
import { LocalHealth, Prober, type Question, type Send } from './prober.ts';
import { retransmitLimit, syncIntervalMs } from './profile.ts';
import {
  type Announcement,
  type Datagram,
  type Endpoint,
  isSameEndpoint,
  type KnownNode,
  type NodeDetails,
  type Stage,
  type Update,
} from './types.ts';

/** If another node has this node's name, it is probed this many times. If it never answers, the name counts as free. */
const TRIES = 4;

/**
 * Handles the case that the cluster lists this node's name with a different address. That may be the previous address
 * of this node, or the address of a different node that is still running. So that address is probed. If a node answers
 * there, the name is taken.
 */
class NameConflict {
  readonly other: Announcement;
  readonly sequence: number;
  readonly #everyMs: number;
  #tries = 0;
  nextAt: MonoMs;

  constructor(other: Announcement, sequence: number, everyMs: number, now: MonoMs) {
    this.other = other;
    this.sequence = sequence;
    this.#everyMs = everyMs;
    this.nextAt = now;
  }

  /** Sends the next probe when it is due. Returns true if all probes went unanswered, so that the name is free. */
  tick(now: MonoMs, send: Send): boolean {
    if (now < this.nextAt) return false;
    if (this.#tries === TRIES) return true;
    this.#tries += 1;
    this.nextAt = monoMs(now + this.#everyMs);
    const { name, generation } = this.other;
    send(this.other, { type: 'ping', sequence: this.sequence, name, generation });
    return false;
  }
}

interface SwimOptions extends MemberStatesOptions {
  /** Maximum size of a datagram before encryption. */
  readonly datagramBytes: number;
}

export type SwimEffect =
  | { readonly type: 'send'; readonly to: Endpoint; readonly datagram: Datagram }
  /**
   * Exchange the member lists over TCP with the node at this address, and pass the received list to `merge`. `name` is
   * only set if that node did not answer a probe. If it then responds over TCP, UDP may be blocked.
   */
  | { readonly type: 'sync'; readonly with: Endpoint; readonly name?: NodeName }
  /** The member list has changed, or the information about a member. */
  | { readonly type: 'changed' }
  /** Another running node already has the name of this node, so this node must stop. */
  | { readonly type: 'nameTaken'; readonly by: Endpoint }
  /**
   * The last announcement of this node has been sent as often as gossip requires, so all other nodes probably have it.
   */
  | { readonly type: 'spread' };

/** Interval at which members that left or failed long ago are removed. */
const FORGET_EVERY_MS = 15_000;
/** Maximum time for which a stopping node waits until its last announcement has reached the other nodes. */
const SPREAD_WITHIN_MS = 3_000;

/**
 * Finds out which nodes belong to the cluster and which of them are alive. This also works while no server is running.
 *
 * It implements SWIM (Das, Gupta, Motivala 2002) with Lifeguard (Dadgar, Phillips, Currey 2017), as Serf does:
 *
 * 1. Every second, each node sends a ping to one other node. If no answer arrives, it asks some other nodes to ping
 *    that node too, in case only the direct path is broken.
 * 2. If they get no answer either, the silent node becomes suspect. It can refute the suspicion by announcing itself
 *    with a higher incarnation number. If it doesn't do so in time, it counts as failed.
 * 3. Such updates are sent together with pings and answers, and also in separate datagrams while there are new ones.
 * 4. Datagrams can get lost. So at intervals, two nodes also exchange their whole member lists over TCP.
 *
 * These problems are also handled:
 * - A node is slow, so it misses answers and would suspect all others. In this case, `LocalHealth` gives the others
 *   more time.
 * - A process was suspended, so all its deadlines have passed when it wakes up. `tick` postpones them.
 * - A firewall drops UDP packets. So a suspected node is also contacted over TCP, where it can refute the suspicion.
 * - Two nodes have the same name. `NameConflict` prevents the second one from joining.
 */
export class SwimCore {
  readonly #options: SwimOptions;
  readonly #states: MemberStates;
  readonly #health: LocalHealth;
  readonly #prober: Prober;
  #self: Announcement;
  #gossipAt: MonoMs | null = null;
  #syncAt: MonoMs;
  #maintainAt: MonoMs;
  #spreadUntil: MonoMs | null = null;
  #nameConflict: NameConflict | null = null;
  /**
   * Member lists that this node has received while it was checking whether its name is free. They are merged after the
   * check.
   */
  readonly #held: { readonly known: readonly KnownNode[]; readonly via: Endpoint }[] = [];

  constructor(options: SwimOptions, now: MonoMs) {
    const { profile, chance, self } = options;
    this.#options = options;
    this.#self = self;
    this.#states = new MemberStates(options, now);
    this.#health = new LocalHealth(profile.maxHealthScore);
    this.#prober = new Prober(profile, self.name, this.#states.table, this.#health, chance.below(0x1_0000_0000), now);
    this.#syncAt = monoMs(now + chance.below(profile.syncIntervalMs) + 1);
    this.#maintainAt = monoMs(now + FORGET_EVERY_MS);
  }

  get self(): Announcement {
    return this.#self;
  }

  /** True while the node checks whether another live node has its name. */
  get hasNameConflict(): boolean {
    return this.#nameConflict !== null;
  }

  /** All known nodes including this one, in random order. */
  members(): readonly MemberState[] {
    return this.#states.table.all();
  }

  member(name: NodeName): MemberState | undefined {
    return this.#states.table.get(name);
  }

  /** Everything this node knows, for an exchange with another node. */
  knownNodes(now: MonoMs): readonly KnownNode[] {
    return this.#states.table.knownNodes(now);
  }

  /** When `tick` must be called next. Null if there are no other nodes and nothing to send. */
  nextDeadline(): MonoMs | null {
    const times = [this.#gossipAt, this.#spreadUntil, this.#nameConflict?.nextAt ?? null, this.#states.nextDeadline];
    if (this.#states.table.size > 1) times.push(this.#prober.nextDeadline, this.#syncAt, this.#maintainAt);
    let first: MonoMs | null = null;
    for (const at of times) if (at !== null && (first === null || at < first)) first = at;
    return first;
  }

  /** Announces new details or a new stage of this node. */
  announce(now: MonoMs, fields: { readonly details?: NodeDetails; readonly stage?: Stage }, out: SwimEffect[]): void {
    this.#renew(now, { ...this.#self, ...fields, incarnation: this.#self.incarnation + 1 });
    if (fields.stage !== undefined && fields.stage !== 'alive') this.#spreadUntil = monoMs(now + SPREAD_WITHIN_MS);
    this.#end(now, out);
  }

  /**
   * Removes a node that is offline from the member lists of all nodes. Returns false if it is unknown or live. This
   * sends an announcement on behalf of the node. If the node is running after all, or returns, it announces itself with
   * a higher generation, and is listed again.
   */
  remove(now: MonoMs, name: NodeName, out: SwimEffect[]): boolean {
    const state = this.member(name);
    // Gossip forgets a node long before the cluster stops expecting it.
    if (state === undefined) return true;
    if (isLive(state)) return false;
    const { announcement } = state;
    const details = { ...announcement.details, tags: {} };
    const generation = announcement.generation + 1;
    this.#states.announced(now, { ...announcement, generation, incarnation: 1, stage: 'left', details });
    this.#end(now, out);
    return true;
  }

  /**
   * Handles the member list of a cluster that this node wants to join. This node first checks that its name is free,
   * and only then announces itself to the cluster.
   */
  joined(now: MonoMs, known: readonly KnownNode[], via: Endpoint, out: SwimEffect[]): void {
    const own = known.find(({ announcement }) => announcement.name === this.#self.name);
    if (own !== undefined && this.#nameConflict === null) this.#checkNameConflict(now, own.announcement, isLive(own));
    if (this.#nameConflict === null) this.#enter(now, known, via, out);
    else this.#held.push({ known, via });
    this.#end(now, out);
  }

  /** Merges the member list of another node. */
  merge(now: MonoMs, known: readonly KnownNode[], out: SwimEffect[]): void {
    this.#merge(now, known, true);
    this.#end(now, out);
  }

  receive(now: MonoMs, from: Endpoint, datagram: Datagram, out: SwimEffect[]): void {
    // A restarted node normally announces itself. If only a ping reveals the restart, the node may have lost its member
    // list together with its data, so the two nodes exchange their lists.
    if (datagram.type === 'ack' && datagram.updates.some((update) => this.#isUnnoticedRestart(update, from)))
      out.push({ type: 'sync', with: from });
    for (const update of datagram.updates) this.#learn(now, update, from, out);
    const send = this.#sender(out);
    switch (datagram.type) {
      case 'gossip':
        break;
      case 'ping':
        if (datagram.name !== this.#self.name) break;
        if (datagram.generation > this.#self.generation) this.#outlive(now, datagram.generation);
        this.#acknowledge(from, datagram, out);
        this.#prober.pingedBy(now, from, this.#isOther);
        break;
      case 'pingFor':
        this.#prober.relayProbe(now, from, datagram, send);
        break;
      case 'ack':
        if (this.#nameConflict?.sequence === datagram.sequence) {
          out.push({ type: 'nameTaken', by: this.#nameConflict.other });
        } else {
          this.#prober.acked(datagram.sequence, send);
        }
        break;
      case 'nack':
        this.#prober.nacked(datagram.sequence);
        break;
      default:
        assertNever(datagram);
    }
    this.#end(now, out);
  }

  /** Whether the update says that its sender has restarted, while this node still lists the old process as running. */
  #isUnnoticedRestart(update: Update, from: Endpoint): boolean {
    if (update.type !== 'announced' || !isSameEndpoint(from, update.announcement)) return false;
    const known = this.member(update.announcement.name);
    return (
      known !== undefined && this.#isOther(known) && known.announcement.generation < update.announcement.generation
    );
  }

  /**
   * Answers a ping. If the sender considers this node suspect or failed, or knows it from before a restart, the answer
   * includes the current announcement. This also applies if the sender's verdict is outdated, because this node may
   * have refuted it while the network was split. Without the announcement, the two parts would never find each other.
   */
  #acknowledge(from: Endpoint, ping: Extract<Datagram, { type: 'ping' }>, out: SwimEffect[]): void {
    const { name, generation } = this.#self;
    const isNews =
      ping.generation !== generation ||
      ping.updates.some((update) => update.type === 'judged' && update.verdict.name === name);
    this.#send(from, { type: 'ack', sequence: ping.sequence }, isNews ? this.#ownNews() : null, out);
  }

  tick(now: MonoMs, out: SwimEffect[]): void {
    const lateMs = now - (this.nextDeadline() ?? now);
    if (lateMs > this.#options.profile.probeTimeoutMs) {
      this.#prober.forget(now);
      this.#states.postponeVerdicts(lateMs);
    }
    const send = this.#sender(out);
    this.#states.expire(now);
    if (this.#nameConflict?.tick(now, send)) this.#nameIsFree(now, out);
    const silent = this.#prober.tick(now, this.#isOther, send);
    if (silent !== null) {
      const { name, generation } = silent.announcement;
      const { incarnation } = silent;
      this.#states.applyVerdict(now, { name, generation, incarnation, health: 'suspect', from: this.#self.name });
      // The suspected node is also contacted over TCP. So it can refute the suspicion immediately, even if a firewall
      // drops datagrams.
      out.push({ type: 'sync', with: { address: silent.announcement.address, port: silent.announcement.port }, name });
    }
    if (this.#gossipAt !== null && this.#gossipAt <= now) this.#gossip(now, out);
    if (this.#syncAt <= now) this.#sync(now, out);
    if (this.#maintainAt <= now) this.#maintain(now, out);
    if (this.#spreadUntil !== null && this.#spreadUntil <= now) this.#endSpreading(out);
    this.#end(now, out);
  }

  readonly #isOther = (state: MemberState): boolean => state.announcement.name !== this.#self.name && isLive(state);

  #sender(out: SwimEffect[]): Send {
    return (to, question, about) => {
      const first = about === undefined ? null : this.#states.verdictOn(about);
      this.#send(to, question, first, out);
    };
  }

  /** Sends a datagram and fills the rest of it with updates. `first` is added before all other updates. */
  #send(to: Endpoint, question: Question, first: Update | null, out: SwimEffect[]): void {
    const bare = { address: to.address, port: to.port };
    // Until this node knows that its name is free, it sends no updates, because other nodes would spread them.
    if (this.#nameConflict !== null) {
      out.push({ type: 'send', to: bare, datagram: { ...question, updates: [] } });
      return;
    }
    const { datagramBytes, sizeOf, profile } = this.#options;
    const name = 'name' in question ? question.name : '';
    const room = datagramBytes - questionBytes(question.type, name) - (first === null ? 0 : sizeOf(first));
    const news = this.#states.updateQueue.take(room, retransmitLimit(profile, this.#states.table.live));
    const updates = first === null ? news : [first, ...news];
    out.push({ type: 'send', to: bare, datagram: { ...question, updates } });
  }

  #ownNews(): Update | null {
    const update: Update = { type: 'announced', announcement: this.#self };
    return this.#options.sizeOf(update) > this.#options.updateBytes ? null : update;
  }

  #learn(now: MonoMs, update: Update, from: Endpoint, out: SwimEffect[]): void {
    switch (update.type) {
      case 'announced': {
        const { announcement } = update;
        if (announcement.name === this.#self.name) {
          const isThere = announcement.stage === 'alive' || announcement.stage === 'leaving';
          if (announcement.generation > this.#self.generation) this.#checkNameConflict(now, announcement, isThere);
          return;
        }
        const hadFailed = this.member(announcement.name)?.health === 'failed';
        const isNews = this.#states.announced(now, announcement);
        // A node that counted as failed is back. Perhaps the cluster was split into two parts. So the two nodes
        // exchange their member lists.
        if (isNews && hadFailed && isSameEndpoint(from, announcement)) out.push({ type: 'sync', with: from });
        return;
      }
      case 'judged':
        if (update.verdict.name === this.#self.name) this.#refute(now, update.verdict);
        else this.#states.applyVerdict(now, update.verdict);
        return;
      case 'outgrown':
        if (update.name !== this.#self.name && this.#states.isBehind(update)) out.push({ type: 'sync', with: from });
        return;
      default:
        assertNever(update);
    }
  }

  /** Refutes the report of another node that this node is suspect or has failed. */
  #refute(
    now: MonoMs,
    { generation, incarnation }: { readonly generation: number; readonly incarnation: number },
  ): void {
    const { stage } = this.#self;
    if (
      generation !== this.#self.generation ||
      incarnation < this.#self.incarnation ||
      stage === 'left' ||
      stage === 'stopped'
    )
      return;
    this.#health.change(1);
    this.#renew(now, { ...this.#self, incarnation: incarnation + 1 });
  }

  #renew(now: MonoMs, self: Announcement): void {
    this.#self = self;
    this.#states.announced(now, self);
  }

  #outlive(now: MonoMs, generation: number): void {
    this.#renew(now, { ...this.#self, generation: generation + 1, incarnation: 1 });
  }

  /**
   * Handles an announcement with this node's name, but a different generation. It comes either from this node before
   * its restart, or from a different node.
   */
  #checkNameConflict(now: MonoMs, other: Announcement, isThere: boolean): void {
    if (other.generation === this.#self.generation || this.#nameConflict !== null) return;
    if (isThere && !isSameEndpoint(other, this.#self)) {
      const { probeTimeoutMs } = this.#options.profile;
      this.#nameConflict = new NameConflict(other, this.#prober.newSequence(), probeTimeoutMs, now);
    } else if (other.generation > this.#self.generation) {
      this.#outlive(now, other.generation);
    }
  }

  #nameIsFree(now: MonoMs, out: SwimEffect[]): void {
    const other = this.#nameConflict?.other;
    this.#nameConflict = null;
    if (other !== undefined && other.generation > this.#self.generation) this.#outlive(now, other.generation);
    for (const { known, via } of this.#held.splice(0)) this.#enter(now, known, via, out);
  }

  #enter(now: MonoMs, known: readonly KnownNode[], via: Endpoint, out: SwimEffect[]): void {
    this.#merge(now, known, false);
    this.#states.spread(this.#self);
    out.push({ type: 'sync', with: via });
  }

  #merge(now: MonoMs, known: readonly KnownNode[], isToSpread: boolean): void {
    for (const node of known) {
      const { announcement, health } = node;
      if (announcement.name !== this.#self.name) this.#states.merge(now, node, isToSpread);
      else if (announcement.generation > this.#self.generation)
        this.#checkNameConflict(now, announcement, isLive(node));
      else if (health !== 'alive') this.#refute(now, announcement);
    }
  }

  #gossip(now: MonoMs, out: SwimEffect[]): void {
    const { gossipNodes, gossipToFailedMs, gossipIntervalMs } = this.#options.profile;
    const hears = (state: MemberState): boolean =>
      this.#isOther(state) || (state.health === 'failed' && now - state.since < gossipToFailedMs);
    for (const { announcement } of this.#states.table.sample(gossipNodes, hears)) {
      if (!this.#states.updateQueue.isEmpty) this.#send(announcement, { type: 'gossip' }, null, out);
    }
    this.#gossipAt = monoMs(now + gossipIntervalMs);
  }

  #sync(now: MonoMs, out: SwimEffect[]): void {
    const { profile } = this.#options;
    for (const { announcement } of this.#states.table.sample(1, this.#isOther)) {
      out.push({ type: 'sync', with: { address: announcement.address, port: announcement.port } });
    }
    this.#syncAt = monoMs(now + syncIntervalMs(profile, this.#states.table.live));
  }

  /**
   * Removes old entries, and sometimes probes a failed node in case it is back. The probability is chosen so that all
   * nodes together send about one such probe per interval.
   */
  #maintain(now: MonoMs, out: SwimEffect[]): void {
    this.#states.forgetOld(now);
    const { table } = this.#states;
    const isFailed = (state: MemberState): boolean =>
      state.health === 'failed' && state.announcement.stage === 'alive' && state.announcement.name !== this.#self.name;
    const failed = table.all().filter(isFailed);
    const one = failed[this.#options.chance.below(Math.max(failed.length, table.live))];
    if (one !== undefined) {
      const { name, generation } = one.announcement;
      this.#sender(out)(
        one.announcement,
        { type: 'ping', sequence: this.#prober.newSequence(), name, generation },
        one,
      );
    }
    const everyMs = failed.length === 0 ? FORGET_EVERY_MS : this.#options.profile.probeIntervalMs;
    this.#maintainAt = monoMs(now + everyMs);
  }

  #endSpreading(out: SwimEffect[]): void {
    this.#spreadUntil = null;
    out.push({ type: 'spread' });
  }

  #end(now: MonoMs, out: SwimEffect[]): void {
    const { updateQueue, table } = this.#states;
    const hasNews = !updateQueue.isEmpty && table.size > 1 && this.#nameConflict === null;
    if (!hasNews) this.#gossipAt = null;
    else this.#gossipAt ??= monoMs(now + this.#options.profile.gossipIntervalMs);
    if (this.#states.hasChanged) out.push({ type: 'changed' });
    this.#states.hasChanged = false;
    if (this.#spreadUntil !== null && !(hasNews && updateQueue.has(this.#self.name) && table.live > 0))
      this.#endSpreading(out);
  }
}

import type { VoterId } from '../../../src/common/servers.ts';
import {
  earliestOf,
  type LogIndex,
  logIndex,
  type MonoMs,
  monoMs,
  type Term,
  term,
} from '../../../src/common/units.ts';
import type { Leadership } from '../core/io.ts';
import { logLimits } from '../core/limits.ts';
import { Appends, candidacy, resignation } from './appends.ts';
import type { EtcdCoreOptions, EtcdEffect, EtcdInput, Moment, Read, Write } from './io.ts';
import { etcdLimits } from './limits.ts';
import { OldAnswers } from './old-answers.ts';
import type {
  EtcdOutcome,
  EtcdReadReply,
  EtcdRecord,
  EtcdTransaction,
  EtcdTransactionReply,
  EtcdWatchEvent,
} from './port.ts';
import {
  type Batch,
  decodeHead,
  decodeIdentity,
  decodeLeader,
  decodeServer,
  encodeHead,
  encodeIdentity,
  encodeLost,
  encodeServer,
  etcdKeys,
  firstHash,
  type Head,
  type LeaderRecord,
  type RegisteredServer,
  serverKey,
} from './records.ts';
import { Session } from './session.ts';
import { EntryStream, entryRange, type Place, placeOf } from './stream.ts';

export const limits = {
  /** Number of keys with log entries that are read per request. Their values can have several megabytes in total. */
  etcdKeysPerRead: 8,
  /**
   * Maximum total size of log entries in memory that wait to be applied, in bytes. Further entries stay in etcd and are
   * read later.
   */
  etcdEntriesBytes: 16 << 20,
  /** Interval at which etcd is read even without a notification from the watch, in case the watch missed a change. */
  etcdPollIntervalMs: 5_000,
  /**
   * Delay before a request that etcd rejected is retried. It is longer than after other failures, because usually
   * someone has to free space or fix a setting first.
   */
  etcdRefusedMs: 1_000,
} as const;

const NOBODY: Leadership = { term: term(0), leader: null, isLeader: false, barrier: logIndex(0) };
/** A server that lacks fewer entries than this counts as caught up, because it receives them in a moment. */
const FEW_ENTRIES = logLimits.entriesPerAppend;
const FROM_CONTROL = etcdKeys.head;
const textOf = (timeMs: number): string => (timeMs === 0 ? 'its beginning' : new Date(timeMs).toISOString());

/**
 * One server's view of the log in etcd, which `io.ts` explains. After each input, it requests whatever is still
 * missing: a lease, its registration, entries for the state, leadership, and then the append of its proposals.
 */
export class EtcdCore {
  readonly #options: EtcdCoreOptions;
  readonly #stream = new EntryStream(limits.etcdEntriesBytes);
  readonly #appends = new Appends();
  readonly #session: Session;
  readonly #oldAnswers = new OldAnswers();
  readonly #busy = new Set<Write | Read>();
  /** When a failed request may be repeated. */
  readonly #pausedUntil = new Map<Write | Read, MonoMs>();
  #servers = new Map<VoterId, RegisteredServer>();
  /** The registration that this server has written last. */
  #registration: RegisteredServer | null = null;
  #registerAgainAt: MonoMs = monoMs(0);
  #applied: LogIndex = logIndex(0);
  #clusterId: string | null = null;
  #head: Head | null = null;
  #leader: LeaderRecord | null = null;
  /** The revision of etcd at which `#leader` was the value of the leader's key. */
  #leaderRevision = 0;
  /** The leader record of this server. Null if this server doesn't lead. */
  #reign: LeaderRecord | null = null;
  /** True if etcd was restored from an old copy, and lacks entries that servers have applied. */
  #isOldCopy = false;
  /** True if this server leads after a restore of etcd that the dispatcher has not yet taken into account. */
  #leadsOldCopy = false;
  /** Why this server is about to stop. Before it stops, it records in etcd which entries are missing there. */
  #lastWords: string | null = null;
  /** The leader record that this server proposed in its last attempt to lead. */
  #candidate: Omit<LeaderRecord, 'createRevision'> | null = null;
  #follower: { readonly after: LogIndex; readonly mark: string | null } | null = null;
  #raisedTerm: Term = term(0);
  #abstainsUntil: MonoMs = monoMs(0);
  /** Whether etcd was read at least once. */
  #hasLooked = false;
  /** The read in progress returns the entries after this one. */
  #readBehind: LogIndex = logIndex(0);
  #isLookWanted = true;
  #lookAt: MonoMs = monoMs(0);
  /** The latest revision before the current read of all keys. If the read returns an earlier one, etcd was restored. */
  #lookFloor = 0;
  /** The last entry that this server had before it began to read all keys. etcd must have this entry too. */
  #placeBeforeLook: Place | null = null;
  #revision = 0;
  /** The latest revision up to which the changes by other servers are known. */
  #newsRevision = 0;
  #isWatching = false;
  #published: Leadership = NOBODY;
  #trouble: string | null = null;
  #failsSince: MonoMs | null = null;
  #isWriteRefused = false;
  #isStopped = false;

  constructor(options: EtcdCoreOptions) {
    this.#options = options;
    this.#session = new Session(options.leaseSeconds);
  }

  get leadership(): Leadership {
    return this.#published;
  }

  get clusterId(): string | null {
    return this.#clusterId;
  }

  get isWriteRefused(): boolean {
    return this.#isWriteRefused;
  }

  get isOldCopy(): boolean {
    return this.#reign !== null && this.#leadsOldCopy;
  }

  /** The leader according to etcd. Null if there is none. */
  get leader(): LeaderRecord | null {
    return this.#leader;
  }

  /** The leader record that this server has written to etcd. Null if this server doesn't lead. */
  get ownLeaderRecord(): LeaderRecord | null {
    return this.#reign;
  }

  get servers(): readonly RegisteredServer[] {
    return [...this.#servers.values()];
  }

  /** The lease of this server. Null if it has none. */
  get lease(): string | null {
    return this.#session.lease;
  }

  /** The name of a running server, or of the leader. Null if it isn't known. */
  nameOf(id: VoterId): string | null {
    if (id === this.#options.id) return this.#options.name;
    return this.#servers.get(id)?.name ?? (this.#leader?.id === id ? this.#leader.name : null);
  }

  /** The end of the log. Null if it isn't known yet. */
  get head(): Head | null {
    return this.#head;
  }

  get commitIndex(): LogIndex {
    return this.#head?.index ?? logIndex(0);
  }

  /** The index of the last entry. 1 if it isn't known yet, because 0 means that the log is empty. */
  get lastIndex(): LogIndex {
    return this.#head?.index ?? logIndex(1);
  }

  cachedEntries(...wanted: Parameters<EntryStream['cachedEntries']>): ReturnType<EntryStream['cachedEntries']> {
    return this.#stream.cachedEntries(...wanted);
  }

  step(input: EtcdInput, now: Moment, out: EtcdEffect[]): void {
    // A server that is about to stop ignores all inputs until the reason is recorded in etcd for the other servers.
    const isLast = this.#lastWords !== null && !(input.type === 'written' && input.of === 'lost');
    if (this.#isStopped || isLast) return;
    this.#take(input, now, out);
    if (!this.#isStopped && this.#lastWords === null) this.#goOn(now, out);
  }

  /** When the next tick is due. */
  nextDeadline(now: MonoMs): MonoMs {
    const pauses = [this.#lookAt, ...this.#pausedUntil.values(), this.#abstainsUntil].filter((until) => until > now);
    return earliestOf([...pauses, this.#session.nextDeadline(now)]) ?? monoMs(now + etcdLimits.etcdRetryMs);
  }

  #take(input: EtcdInput, now: Moment, out: EtcdEffect[]): void {
    switch (input.type) {
      case 'tick':
        return;
      case 'written':
        this.#busy.delete(input.of);
        this.#written(input.of, input.outcome, now, out);
        return;
      case 'read':
        this.#busy.delete(input.of);
        this.#ended(input.of, input.outcome, now, out);
        if (input.outcome.type !== 'done') return;
        if (input.of === 'look') this.#looked(input.outcome.reply, now, out);
        else this.#entriesRead(input.outcome.reply, now, out);
        return;
      case 'granted':
        this.#session.granted(input.outcome, now.monoMs);
        this.#report(input.outcome, true, now, out);
        return;
      case 'renewed':
        this.#session.renewed(input.askedAt, input.outcome, now.monoMs);
        this.#report(input.outcome, false, now, out);
        return;
      case 'watched':
        this.#watched(input.event, out);
        return;
      case 'follow':
        this.#follower = input;
        this.#applied = input.after;
        this.#stream.stop();
        this.#attach(out);
        return;
      case 'unfollow':
        this.#follower = null;
        this.#stream.stop();
        return;
      case 'sent':
        this.#stream.sent(input.to);
        return;
      case 'applied':
        this.#applied = input.index;
        return;
      case 'propose':
        if (this.#reign === null) out.push({ type: 'refused', proposals: input.proposals, reason: 'not_leader' });
        else this.#appends.propose(input.proposals);
        return;
      case 'raiseTerm':
        this.#raisedTerm = term(Math.max(this.#raisedTerm, input.term));
        return;
      case 'resign':
        this.#abstainsUntil = monoMs(now.monoMs + input.forMs);
        this.#endReign();
        return;
    }
  }

  /** Sends a request for everything that is missing now, such as the lease. */
  #goOn(now: Moment, out: EtcdEffect[]): void {
    const isLed = this.#reign !== null && this.#leader?.createRevision === this.#reign.createRevision;
    const isOutdated =
      this.#reign !== null && (this.#raisedTerm >= this.#reign.term || (this.#isOldCopy && !this.#leadsOldCopy));
    if (this.#reign !== null && (!isLed || isOutdated || !this.#session.isAlive(now.monoMs))) this.#endReign();
    this.#session.advance(now.monoMs, out);
    if ((this.#isLookWanted || now.monoMs >= this.#lookAt) && this.#may('look', now)) this.#look(now, out);
    if (this.#hasLooked && this.#clusterId === null) this.#found(now, out);
    if (this.#clusterId !== null) {
      this.#readEntries(now, out);
      this.#register(now, out);
      this.#takeLead(now, out);
      this.#append(now, out);
    }
    for (const refused of this.#appends.refused.splice(0)) out.push({ type: 'refused', ...refused });
    this.#publish(out);
  }

  #may(what: Write | Read, { monoMs: now }: Moment): boolean {
    return !this.#busy.has(what) && now >= (this.#pausedUntil.get(what) ?? 0);
  }

  #write(of: Write, transaction: EtcdTransaction, out: EtcdEffect[]): void {
    this.#busy.add(of);
    out.push({ type: 'write', of, transaction });
  }

  /** Reads all keys except entries and snapshots, at one revision. */
  #look(now: Moment, out: EtcdEffect[]): void {
    this.#busy.add('look');
    this.#isLookWanted = false;
    this.#lookFloor = this.#revision;
    this.#placeBeforeLook = this.#stream.place;
    this.#lookAt = monoMs(now.monoMs + limits.etcdPollIntervalMs);
    out.push({ type: 'read', of: 'look', range: { from: FROM_CONTROL, to: etcdKeys.previousSnapshots } });
  }

  #looked(reply: EtcdReadReply, now: Moment, out: EtcdEffect[]): void {
    const { revision, records } = reply;
    const applied = this.#placeBeforeLook?.index ?? this.#follower?.after ?? logIndex(0);
    if (this.#oldAnswers.isDoubtful(reply, { revision: this.#lookFloor, applied })) {
      this.#isLookWanted = true;
      this.#pausedUntil.set('look', monoMs(now.monoMs + etcdLimits.etcdRetryMs));
      return;
    }
    this.#hasLooked = true;
    const isPutBack = revision < this.#lookFloor;
    if (isPutBack) {
      // etcd was restored. Known revisions are no longer valid, because etcd now reuses them for other changes.
      this.#head = null;
      this.#leader = null;
      this.#leaderRevision = 0;
      this.#revision = revision;
      this.#newsRevision = 0;
      this.#isWatching = false;
    }
    this.#identify(records, out);
    if (this.#isStopped || this.#clusterId === null) return;
    // The watch may have reported later changes in the meantime.
    if (revision >= this.#leaderRevision) this.#setLeader(null, revision);
    if (revision >= this.#newsRevision) {
      this.#servers = new Map();
      this.#isOldCopy = false;
    }
    for (const record of records) this.#put(record, revision);
    if (!this.#isWatching) {
      this.#isWatching = true;
      out.push({ type: 'watch', revision: revision + 1 });
    }
    this.#revision = Math.max(this.#revision, revision);
    this.#newsRevision = Math.max(this.#newsRevision, revision);
    if (this.#stream.place === null) this.#attach(out);
    else if (this.#placeBeforeLook !== null) this.#compare(this.#placeBeforeLook, out);
    // Whether an append has succeeded is only visible in a read that began after it.
    if (this.#isLookWanted || this.#busy.has('append') || this.#head === null) return;
    const appended = this.#appends.lookedUp(this.#head, this.#leader);
    if (appended !== null) this.#extend(appended.batch, appended.head);
  }

  #identify(records: readonly EtcdRecord[], out: EtcdEffect[]): void {
    const record = records.find(({ key }) => key === etcdKeys.identity);
    const known = this.#clusterId;
    if (record === undefined) {
      if (known !== null) this.#stop('rolledBack', `etcd no longer contains the log of this cluster, ${known}`, out);
      return;
    }
    const { clusterId, region } = decodeIdentity(record);
    if (known !== null && known !== clusterId) {
      this.#stop('foreign', `etcd now contains the log of another cluster: ${clusterId} instead of ${known}`, out);
    } else if (region !== this.#options.region) {
      const message = `etcd contains the log of the region ${region}, not of ${this.#options.region}: use a separate --etcd-prefix for each region`;
      this.#stop('foreign', message, out);
    } else if (known === null) {
      this.#clusterId = clusterId;
      out.push({ type: 'belongs', clusterId });
    }
  }

  /** Records the value of a key that isn't an entry. Values older than the known ones are ignored. */
  #put(record: EtcdRecord, revision: number): void {
    const { key } = record;
    if (key === etcdKeys.head && this.#clusterId !== null) {
      if (record.modRevision >= (this.#head?.revision ?? 0)) this.#head = decodeHead(record, this.#clusterId);
    } else if (key === etcdKeys.leader) {
      if (revision >= this.#leaderRevision) this.#setLeader(decodeLeader(record), revision);
    } else if (revision < this.#newsRevision) {
      return;
    } else if (key === etcdKeys.lost) {
      this.#isOldCopy = true;
    } else if (key.startsWith(etcdKeys.servers)) {
      const server = decodeServer(record);
      this.#servers.set(server.id, server);
    }
  }

  #setLeader(leader: LeaderRecord | null, revision: number): void {
    this.#leader = leader;
    this.#leaderRevision = revision;
  }

  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  #watched(event: EtcdWatchEvent, out: EtcdEffect[]): void {
    if (event.type === 'compacted') {
      this.#isWatching = false;
      this.#isLookWanted = true;
      return;
    }
    for (const change of event.changes) {
      if (change.type === 'put') {
        if (!change.record.key.startsWith(etcdKeys.entries)) this.#put(change.record, event.revision);
        else if (this.#clusterId !== null && this.#stream.hasRoom) {
          if (this.#stream.takeRecord(change.record, this.#clusterId) === 'differs') this.#differs(out);
        }
      } else if (change.key === etcdKeys.leader) {
        if (event.revision >= this.#leaderRevision) this.#setLeader(null, event.revision);
      } else if (event.revision >= this.#newsRevision) {
        if (change.key === etcdKeys.lost) this.#isOldCopy = false;
        for (const { id } of this.#servers.values()) if (serverKey(id) === change.key) this.#servers.delete(id);
      }
    }
    this.#revision = Math.max(this.#revision, event.revision);
    this.#newsRevision = Math.max(this.#newsRevision, event.revision);
  }

  /** Starts sending entries to the `state` actor, after the last one that it has applied. */
  #attach(out: EtcdEffect[]): void {
    if (this.#follower === null || this.#clusterId === null) return;
    const { after, mark } = this.#follower;
    const place = placeOf(after, mark, this.#clusterId);
    if (place === null) {
      this.#stop('foreign', ofOwnLog(after), out);
    } else if (place.clusterId !== this.#clusterId) {
      const message = `the data directory belongs to the cluster ${place.clusterId}, but etcd contains the log of the cluster ${this.#clusterId}`;
      this.#stop('foreign', message, out);
    } else {
      this.#stream.follow(place);
      // etcd may lack entries that the state has applied. Only a new read shows that.
      this.#isLookWanted = true;
    }
  }

  /** Stops this server if etcd lacks entries that it has applied. */
  #compare({ index, hash, timeMs }: Place, out: EtcdEffect[]): void {
    const head = this.#head;
    if (head === null) this.#stop('damaged', 'etcd contains a cluster, but the head of its log is missing', out);
    else if (head.index < index) {
      const message = `etcd was restored to an older state: its log ends at entry ${head.index} from ${textOf(head.timeMs)}, but this server has applied entries up to ${index} from ${textOf(timeMs)}. ${index - head.index} entries would be lost`;
      this.#lastWords = message;
      const value = encodeLost({ index, timeMs });
      this.#write('lost', { compare: [], changes: [{ type: 'put', key: etcdKeys.lost, value }] }, out);
    } else if (head.index === index && head.hash !== hash) this.#differs(out);
  }

  #differs(out: EtcdEffect[]): void {
    const place = this.#stream.place;
    const message = `etcd was restored to an older state and then changed: at entry ${place?.index ?? 0} from ${textOf(place?.timeMs ?? 0)}, its log differs from the entries that this server has applied. Those entries would be lost`;
    this.#stop('rolledBack', message, out);
  }

  #stop(why: Extract<EtcdEffect, { type: 'stop' }>['why'], message: string, out: EtcdEffect[]): void {
    this.#isStopped = true;
    out.push({ type: 'stop', why, message });
  }

  #readEntries(now: Moment, out: EtcdEffect[]): void {
    const place = this.#stream.place;
    const isBehind = place !== null && this.#head !== null && place.index < this.#head.index;
    if (!isBehind || !this.#stream.hasRoom || !this.#may('entries', now)) return;
    this.#busy.add('entries');
    this.#readBehind = place.index;
    const range = { ...entryRange(this.#stream.nextKey), limit: limits.etcdKeysPerRead };
    out.push({ type: 'read', of: 'entries', range });
  }

  #entriesRead({ records, hasMore }: EtcdReadReply, now: Moment, out: EtcdEffect[]): void {
    // The entries are outdated if the watch has delivered them in the meantime, or if the state was replaced.
    if (this.#clusterId === null || this.#stream.place?.index !== this.#readBehind) return;
    for (const record of records) {
      const taken = this.#stream.takeRecord(record, this.#clusterId);
      if (taken === 'differs') {
        this.#differs(out);
        return;
      }
      if (taken !== 'taken') break;
    }
    if (this.#stream.place.index > this.#readBehind) return;
    const last = records.at(-1);
    if (hasMore && last !== undefined && !last.key.endsWith('/all')) this.#stream.readOnAfter(last.key);
    else {
      this.#stream.readAnew();
      this.#pausedUntil.set('entries', monoMs(now.monoMs + etcdLimits.etcdRetryMs));
      out.push({ type: 'snapshotNeeded' });
    }
  }

  #found(now: Moment, out: EtcdEffect[]): void {
    if (this.#follower === null || !this.#may('found', now)) return;
    const { after, mark } = this.#follower;
    if (after > 0) {
      const message = `etcd has no data with this prefix, but this server has applied ${after} entries, which would be lost`;
      if (mark === null) this.#stop('foreign', ofOwnLog(after), out);
      else this.#stop('rolledBack', message, out);
      return;
    }
    const { newClusterId, region } = this.#options;
    const head = { index: logIndex(0), term: term(0), bytes: 0, hash: firstHash(newClusterId), timeMs: now.wallMs };
    const transaction: EtcdTransaction = {
      compare: [{ key: etcdKeys.identity, createRevision: 0 }],
      changes: [
        { type: 'put', key: etcdKeys.identity, value: encodeIdentity(newClusterId, region) },
        { type: 'put', key: etcdKeys.head, value: encodeHead(head) },
      ],
    };
    this.#write('found', transaction, out);
  }

  #register(now: Moment, out: EtcdEffect[]): void {
    const { id, name, level } = this.#options;
    const { lease } = this.#session;
    if (lease === null || !this.#may('register', now)) return;
    const lacked = this.commitIndex - this.#applied;
    const behind = lacked < FEW_ENTRIES ? 0 : lacked;
    const known = this.#servers.get(id);
    if (known?.lease === lease && (known.behind === behind || now.monoMs < this.#registerAgainAt)) return;
    this.#registerAgainAt = monoMs(now.monoMs + limits.etcdPollIntervalMs);
    this.#registration = { id, name, level, lease, behind };
    const value = encodeServer(this.#registration);
    this.#write('register', { compare: [], changes: [{ type: 'put', key: serverKey(id), value, lease }] }, out);
  }

  /** Becomes the leader if there is none and this server has all committed entries. */
  #takeLead(now: Moment, out: EtcdEffect[]): void {
    const { id } = this.#options;
    const { lease } = this.#session;
    if (this.#reign !== null || this.#head === null || lease === null || !this.#session.isAlive(now.monoMs)) return;
    if (this.#leader !== null) {
      if (this.#leader.id !== id || this.#busy.has('campaign')) return;
      const isWon = this.#leader.lease === lease && this.#leader.term === this.#candidate?.term;
      if (isWon && this.#leader.term > this.#raisedTerm) {
        this.#reign = this.#leader;
        this.#leadsOldCopy = this.#isOldCopy;
      } else if (this.#may('resign', now)) this.#resign(this.#leader, this.#head, out);
      return;
    }
    const { index, hash } = this.#head;
    const isCaughtUp = this.#stream.place?.index === index && this.#stream.place.hash === hash;
    if (isCaughtUp && now.monoMs >= this.#abstainsUntil && !this.#isLookWanted && this.#may('campaign', now)) {
      this.#campaign(this.#head, lease, now, out);
    }
  }

  /** Deletes an old leader record of this server, after a restart or after it has given up its leadership. */
  #resign(leader: LeaderRecord, head: Head, out: EtcdEffect[]): void {
    const highest = term(Math.max(head.term, this.#raisedTerm));
    const isNoted = this.#leadsOldCopy && this.#raisedTerm >= leader.term;
    this.#write('resign', resignation(leader, head, highest, isNoted), out);
  }

  #campaign(head: Head, lease: string, now: Moment, out: EtcdEffect[]): void {
    const { id, name } = this.#options;
    const next = term(Math.max(head.term, this.#raisedTerm) + 1);
    this.#candidate = { id, name, term: next, barrier: logIndex(head.index + 1), lease };
    this.#write('campaign', candidacy(this.#candidate, head, now.wallMs), out);
  }

  #endReign(): void {
    if (this.#reign === null) return;
    this.#reign = null;
    this.#candidate = null;
    this.#appends.deposed(this.#busy.has('append'));
  }

  #append(now: Moment, out: EtcdEffect[]): void {
    if (this.#reign === null || this.#head === null || this.#appends.isOutcomeUnknown || !this.#may('append', now))
      return;
    const transaction = this.#appends.next(this.#reign, this.#head, now.wallMs);
    if (transaction !== null) this.#write('append', transaction, out);
  }

  #written(of: Write, outcome: EtcdOutcome<EtcdTransactionReply>, now: Moment, out: EtcdEffect[]): void {
    this.#ended(of, outcome, now, out);
    if (this.#lastWords !== null) {
      if (of === 'lost') this.#stop('rolledBack', this.#lastWords, out);
      return;
    }
    if (outcome.type === 'done') this.#revision = Math.max(this.#revision, outcome.reply.revision);
    if (of === 'append') {
      const end = this.#appends.ended(outcome);
      if (end.type === 'appended') this.#extend(end.batch, end.head);
      else if (end.type === 'look') this.#isLookWanted = true;
      else if (this.#reign === null) this.#appends.deposed(false);
    } else if (of !== 'register' || outcome.type !== 'done') this.#isLookWanted = true;
    else if (this.#registration !== null) this.#servers.set(this.#options.id, this.#registration);
  }

  /** Called with entries that this server has written. */
  #extend(batch: Batch, head: Head): void {
    if (head.revision >= (this.#head?.revision ?? 0)) this.#head = head;
    if (this.#stream.hasRoom) this.#stream.take(batch);
  }

  #ended(what: Write | Read, outcome: EtcdOutcome<unknown>, now: Moment, out: EtcdEffect[]): void {
    this.#report(outcome, what !== 'look' && what !== 'entries', now, out);
    if (outcome.type === 'done') return;
    const pauseMs = outcome.type === 'refused' ? limits.etcdRefusedMs : etcdLimits.etcdRetryMs;
    this.#pausedUntil.set(what, monoMs(now.monoMs + pauseMs));
    if (what === 'look') this.#isLookWanted = true;
  }

  /** Reports problems with etcd. A full etcd still serves reads, so only a successful write ends the problem. */
  #report(outcome: EtcdOutcome<unknown>, isWrite: boolean, { monoMs: now }: Moment, out: EtcdEffect[]): void {
    if (outcome.type === 'done' && this.#isWriteRefused && !isWrite) return;
    this.#isWriteRefused = outcome.type === 'refused' && isWrite;
    if (outcome.type === 'done') this.#failsSince = null;
    else this.#failsSince ??= now;
    const isBrief = outcome.type === 'unknown' && now - (this.#failsSince ?? now) < limits.etcdRefusedMs;
    const reason = outcome.type === 'done' ? null : outcome.message;
    if (isBrief || (reason === null) === (this.#trouble === null)) return;
    this.#trouble = reason;
    out.push({ type: 'trouble', reason });
  }

  #publish(out: EtcdEffect[]): void {
    const next = this.#leadershipNow();
    const { term: before, leader, isLeader, barrier } = this.#published;
    const isSame = next.term === before && next.leader === leader && next.isLeader === isLeader;
    if (isSame && next.barrier === barrier) return;
    this.#published = next;
    out.push({ type: 'leadership', ...next });
  }

  #leadershipNow(): Leadership {
    const { id } = this.#options;
    if (this.#reign !== null) {
      return { term: this.#reign.term, leader: id, isLeader: true, barrier: this.#reign.barrier };
    }
    const isOther = this.#leader !== null && this.#leader.id !== id;
    const highest = term(Math.max(this.#published.term, this.#leader?.term ?? 0));
    return { ...NOBODY, term: highest, leader: isOther ? (this.#leader?.id ?? null) : null };
  }
}

const ofOwnLog = (after: LogIndex): string =>
  `the data directory belongs to a cluster that stores its own log, up to entry ${after}. To move the cluster to etcd, restore a backup of it there`;

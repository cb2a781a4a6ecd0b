import { limits } from '../../../actors/log/etcd/client.ts';
import type {
  Etcd,
  EtcdChange,
  EtcdComparison,
  EtcdOutcome,
  EtcdRange,
  EtcdReadReply,
  EtcdRecord,
  EtcdSpace,
  EtcdTransaction,
  EtcdTransactionReply,
  EtcdWatchEvent,
  EtcdWatchedChange,
  EtcdWatchRange,
} from '../../../actors/log/etcd/port.ts';
import type { Prng } from '../../../bench/support/prng.ts';
import { assert } from '../../../src/common/assert.ts';
import type { Simulation } from '../host/simulation.ts';
import type { SimulatedWorld } from '../host/thread.ts';

/** Faults between a node and etcd. */
export interface EtcdFaults {
  /** Maximum additional delay in each direction. */
  slownessMs: number;
  /**
   * On average, one out of this many requests gets no response. It is executed, never executed, or executed later, even
   * after its timeout. 0 if all requests are answered.
   */
  unansweredOneIn: number;
  /**
   * There is no connection: new requests are refused, those in progress end as `unknown`, and watches continue later.
   */
  isCutOff: boolean;
  /** etcd rejects the password, because it was changed. */
  isDenied: boolean;
}

/** Everything that etcd stores on its disks. */
export interface EtcdCopy {
  readonly revision: number;
  readonly compactedRevision: number;
  readonly records: ReadonlyMap<string, Stored>;
  readonly history: readonly Happened[];
  readonly leases: ReadonlyMap<string, number>;
}

interface Stored extends EtcdRecord {
  readonly lease: string;
}

interface Happened {
  readonly revision: number;
  readonly change: EtcdWatchedChange;
}

interface Lease {
  readonly ttlSeconds: number;
  endsAtMs: number;
}

interface Watch {
  readonly range: EtcdWatchRange;
  readonly link: Link;
  readonly news: (event: EtcdWatchEvent) => void;
  /** The revision from which the client continues after its connection was interrupted. */
  resumeRevision: number;
  /** Null while the connection is interrupted. */
  connection: { nextRevision: number; isBusy: boolean } | null;
}

type Link = Pick<SimulatedWorld, 'node' | 'after' | 'onEnd'>;

/** Executes a read or a change. Called when etcd has reached a quorum. */
type Action<Reply> = () => EtcdOutcome<Reply>;

/** Ranges for the delay in one direction, and for a write to the disks of a quorum, in microseconds of virtual time. */
const travelUs = [50, 1_500] as const;
const commitUs = [200, 4_000] as const;
/** An unanswered request may be executed up to this much later, and so even after its timeout. */
const latestMs = 3 * limits.etcdRequestMs;
const reconnectMs = 500;
/** Limits of a real etcd with default settings. */
const mostOperations = 128;
const requestBytes = 1.5 * 1024 * 1024;
const leastTtlSeconds = 2;
/** Interval at which etcd looks for expired leases. */
const leaseCheckMs = 500;

const done = <Reply>(reply: Reply): EtcdOutcome<Reply> => ({ type: 'done', reply });
const unknown = (message: string) => ({ type: 'unknown', message }) as const;
const refused = (reason: 'no_space' | 'too_large' | 'denied' | 'other', message: string) =>
  ({ type: 'refused', reason, message }) as const;
const noSpace = refused('no_space', 'etcdserver: mvcc: database space exceeded');
const noLease = refused('other', 'etcdserver: requested lease not found');

/** A simulated etcd cluster with virtual time. All nodes of a simulation share it. */
export class EtcdTwin {
  /** Simulates the alarm NOSPACE: etcd only accepts reads, deletions and lease renewals. */
  isFull = false;
  /** What etcd's metrics report. */
  space: EtcdSpace | null = null;
  /** Returns how long a transaction is held up on its way, in ms. */
  delayOf: (transaction: EtcdTransaction) => number = () => 0;
  readonly #simulation: Simulation;
  readonly #random: Prng;
  readonly #faults = new Map<string, EtcdFaults>();
  readonly #leases = new Map<string, Lease>();
  readonly #watches = new Set<Watch>();
  #records = new Map<string, Stored>();
  #history: Happened[] = [];
  #revision = 1;
  #compactedRevision = 0;
  #lastLease = 0;
  /** Requests that wait for a quorum. Null while there is a quorum. */
  #waiting: (() => void)[] | null = null;

  constructor(simulation: Simulation, random: Prng) {
    this.#simulation = simulation;
    this.#random = random;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Returns the faults between a node and etcd. The caller can change them at any time. */
  faults(node: string): EtcdFaults {
    const known = this.#faults.get(node);
    if (known !== undefined) return known;
    const none: EtcdFaults = { slownessMs: 0, unansweredOneIn: 0, isCutOff: false, isDenied: false };
    this.#faults.set(node, none);
    return none;
  }

  /** Returns the current records, for checks. */
  records(from = '', to = '\uffff'): EtcdRecord[] {
    const found = [...this.#records.values()].filter(({ key }) => key >= from && key < to);
    return found.sort((one, other) => (one.key < other.key ? -1 : 1));
  }

  loseQuorum(): void {
    this.#waiting ??= [];
  }

  /**
   * Simulates the election of a new etcd leader. Some of the waiting requests are executed, the others are lost. All
   * leases start again with their full duration.
   */
  regainQuorum(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const [id, lease] of this.#leases) this.#begin(id, lease);
    for (const act of waiting) if (this.#random.below(2) === 0) act();
  }

  /** Deletes the history before `revision`. Changes before it can no longer be watched. */
  compact(revision = this.#revision): void {
    assert(revision <= this.#revision, 'only past revisions can be compacted');
    if (revision <= this.#compactedRevision) return;
    this.#compactedRevision = revision;
    // A real etcd also keeps the values that were written in this revision, because they are the current ones at that
    // point.
    const isLeft = ({ revision: at, change }: Happened): boolean =>
      at > revision || (at === revision && change.type === 'put');
    this.#history = this.#history.filter(isLeft);
  }

  copy(): EtcdCopy {
    return {
      revision: this.#revision,
      compactedRevision: this.#compactedRevision,
      records: new Map(this.#records),
      history: [...this.#history],
      leases: new Map([...this.#leases].map(([id, { ttlSeconds }]) => [id, ttlSeconds])),
    };
  }

  /**
   * Like `etcdctl snapshot restore`, followed by a start of all members. New changes get the same revisions as the lost
   * ones.
   */
  putBack(copy: EtcdCopy): void {
    this.#revision = copy.revision;
    this.#compactedRevision = copy.compactedRevision;
    this.#records = new Map(copy.records);
    this.#history = [...copy.history];
    this.#leases.clear();
    for (const [id, ttlSeconds] of copy.leases) this.#leases.set(id, { ttlSeconds, endsAtMs: 0 });
    for (const [id, lease] of this.#leases) this.#begin(id, lease);
    if (this.#waiting !== null) this.#waiting = [];
    for (const watch of this.#watches) this.#disconnect(watch);
  }

  /** Returns the port for one incarnation of an actor. Its requests and leases continue to exist after it has ended. */
  connect(link: Link): Etcd {
    let isOpen = true;
    const own = new Set<Watch>();
    const ask = <Reply>(act: Action<Reply>, answer: (outcome: EtcdOutcome<Reply>) => void, delayMs = 0): void => {
      assert(isOpen, 'etcd must not be used after it was closed');
      this.#request(link, act, delayMs, (outcome) => {
        if (isOpen) answer(outcome);
      });
    };
    const end = (watch: Watch): void => {
      own.delete(watch);
      this.#watches.delete(watch);
    };
    const close = (): void => {
      isOpen = false;
      for (const watch of own) end(watch);
    };
    link.onEnd(close);
    return {
      transact: (transaction, answer) => ask(() => this.#transact(transaction), answer, this.delayOf(transaction)),
      read: (range, answer) => ask(() => done(this.#read(range)), answer),
      watch: (range, news) => {
        const { revision } = range;
        assert(revision > 0, 'a watch must begin at a revision');
        const watch = { range, link, news, resumeRevision: revision, connection: null };
        own.add(watch);
        this.#watches.add(watch);
        this.#reconnect(watch, 0);
        return { close: () => end(watch) };
      },
      grantLease: (ttlSeconds, answer) => ask(() => this.#grant(ttlSeconds), answer),
      renewLease: (lease, answer) => ask(() => done({ ttlSeconds: this.#renew(lease) }), answer),
      revokeLease: (lease, answer) => ask(() => (this.#endLease(lease) ? done(null) : noLease), answer),
      measureSpace: (answer) => answer(this.space),
      close,
    };
  }

  #request<Reply>(
    link: Link,
    act: Action<Reply>,
    delayMs: number,
    answer: (outcome: EtcdOutcome<Reply>) => void,
  ): void {
    const faults = this.faults(link.node);
    let isAnswered = false;
    const finish = (outcome: EtcdOutcome<Reply>): void => {
      if (isAnswered) return;
      isAnswered = true;
      giveUp();
      answer(outcome);
    };
    const giveUp = link.after(limits.etcdRequestMs, () => finish(unknown('etcd has not answered in time')));
    const tell = (outcome: EtcdOutcome<Reply>): void => void link.after(this.#travelMs(faults), () => finish(outcome));
    if (faults.isCutOff) {
      tell(refused('other', 'connect ECONNREFUSED'));
      return;
    }
    const isUnanswered = faults.unansweredOneIn > 0 && this.#random.below(faults.unansweredOneIn) === 0;
    if (isUnanswered && this.#random.below(3) === 0) return;
    const lateMs = isUnanswered && this.#random.below(2) === 0 ? this.#random.below(latestMs) : 0;
    this.#simulation.after(this.#travelMs(faults) + lateMs + delayMs, () => {
      if (faults.isCutOff) {
        tell(unknown('the connection was closed'));
        return;
      }
      this.#afterQuorum(() => {
        const outcome = faults.isDenied ? refused('denied', 'etcdserver: authentication failed') : act();
        if (isUnanswered) return;
        tell(faults.isCutOff ? unknown('the connection was closed') : outcome);
      });
    });
  }

  #afterQuorum(act: () => void): void {
    this.#simulation.afterUs(this.#random.between(...commitUs), () => {
      if (this.#waiting === null) act();
      else this.#waiting.push(act);
    });
  }

  #travelMs({ slownessMs }: EtcdFaults): number {
    const slowMs = slownessMs === 0 ? 0 : this.#random.below(slownessMs);
    return this.#random.between(...travelUs) / 1_000 + slowMs;
  }

  #transact({ compare, changes }: EtcdTransaction): EtcdOutcome<EtcdTransactionReply> {
    if (Math.max(compare.length, changes.length) > mostOperations) {
      return refused('too_large', 'etcdserver: too many operations in txn request');
    }
    if (bytesOf(compare, changes) > requestBytes) return refused('too_large', 'etcdserver: request is too large');
    if (writesTwice(changes)) return refused('other', 'etcdserver: duplicate key given in txn request');
    if (this.isFull && changes.some(({ type }) => type === 'put')) return noSpace;
    if (!compare.every((comparison) => this.#holds(comparison))) {
      return done({ succeeded: false, revision: this.#revision });
    }
    const hasNoLease = (change: EtcdChange): boolean =>
      change.type === 'put' && change.lease !== undefined && !this.#leases.has(change.lease);
    if (changes.some(hasNoLease)) return noLease;
    this.#apply(changes);
    return done({ succeeded: true, revision: this.#revision });
  }

  #holds(comparison: EtcdComparison): boolean {
    const found = this.#records.get(comparison.key);
    if ('createRevision' in comparison) return (found?.createRevision ?? 0) === comparison.createRevision;
    return (found?.modRevision ?? 0) === comparison.modRevision;
  }

  /** All changes share one revision. If nothing was changed, the revision doesn't increase. */
  #apply(changes: readonly EtcdChange[]): void {
    const revision = this.#revision + 1;
    const happened = changes.flatMap((change) =>
      change.type === 'put' ? [this.#put(change, revision)] : this.#delete(change.from, change.to),
    );
    if (happened.length === 0) return;
    this.#revision = revision;
    this.#history.push(...happened.map((change) => ({ revision, change })));
    for (const watch of this.#watches) this.#carry(watch);
  }

  #put({ key, value, lease = '' }: EtcdChange & { type: 'put' }, modRevision: number): EtcdWatchedChange {
    const createRevision = this.#records.get(key)?.createRevision ?? modRevision;
    const record = { key, value: value.slice(), createRevision, modRevision };
    this.#records.set(key, { ...record, lease });
    return { type: 'put', record };
  }

  #delete(from: string, to: string): EtcdWatchedChange[] {
    const found = this.records(from, to);
    for (const { key } of found) this.#records.delete(key);
    return found.map(({ key }) => ({ type: 'delete', key }));
  }

  #read({ from, to, limit = Number.POSITIVE_INFINITY }: EtcdRange): EtcdReadReply {
    const found = this.records(from, to);
    return { revision: this.#revision, records: found.slice(0, limit).map(copyOf), hasMore: found.length > limit };
  }

  #grant(ttlSeconds: number): EtcdOutcome<{ readonly lease: string }> {
    if (this.isFull) return noSpace;
    this.#lastLease += 1;
    const id = String(this.#lastLease);
    const lease: Lease = { ttlSeconds: Math.max(leastTtlSeconds, ttlSeconds), endsAtMs: 0 };
    this.#leases.set(id, lease);
    this.#begin(id, lease);
    return done({ lease: id });
  }

  #renew(id: string): number {
    const lease = this.#leases.get(id);
    const { nowMs } = this.#simulation;
    if (lease === undefined || lease.endsAtMs < nowMs) return 0;
    this.#begin(id, lease);
    return lease.ttlSeconds;
  }

  #begin(id: string, lease: Lease): void {
    const ttlMs = lease.ttlSeconds * 1_000;
    lease.endsAtMs = this.#simulation.nowMs + ttlMs;
    this.#simulation.after(ttlMs + this.#random.below(leaseCheckMs), () => {
      const isOver = this.#leases.get(id) === lease && lease.endsAtMs <= this.#simulation.nowMs;
      // A lease doesn't expire while there is no quorum, because nobody can renew it. It starts again when the quorum
      // is back.
      if (isOver && this.#waiting === null) this.#endLease(id);
    });
  }

  #endLease(id: string): boolean {
    if (!this.#leases.delete(id)) return false;
    const held = [...this.#records.values()].filter(({ lease }) => lease === id);
    this.#apply(held.map(({ key }) => ({ type: 'delete', from: key, to: `${key}\0` })));
    return true;
  }

  /** Connects a watch after `afterMs`. If etcd can't be reached even then, tries again later. */
  #reconnect(watch: Watch, afterMs: number): void {
    const faults = this.faults(watch.link.node);
    watch.link.after(afterMs + this.#travelMs(faults), () => {
      if (!this.#watches.has(watch)) return;
      if (faults.isCutOff) {
        this.#reconnect(watch, reconnectMs);
        return;
      }
      const from = watch.resumeRevision;
      if (from >= this.#compactedRevision && from <= this.#revision + 1) {
        watch.connection = { nextRevision: from, isBusy: false };
        this.#carry(watch);
      } else {
        this.#watches.delete(watch);
        watch.news({ type: 'compacted', oldestRevision: Math.min(this.#compactedRevision, this.#revision) });
      }
    });
  }

  #disconnect(watch: Watch): void {
    if (watch.connection === null) return;
    watch.connection = null;
    this.#reconnect(watch, this.#random.below(reconnectMs));
  }

  /** Sends changes to a watch. Changes that happen while others are in transit are sent together later. */
  #carry(watch: Watch): void {
    const { connection, range, link } = watch;
    if (connection === null || connection.isBusy) return;
    const faults = this.faults(link.node);
    if (faults.isCutOff) {
      this.#disconnect(watch);
      return;
    }
    const first = this.#history.findLastIndex(({ revision }) => revision < connection.nextRevision) + 1;
    const news = this.#history.slice(first).filter(({ change }) => isWithin(range, change));
    const revision = news[this.#random.below(news.length + 1)]?.revision ?? this.#revision;
    connection.nextRevision = revision + 1;
    const changes = news.filter((each) => each.revision <= revision).map(({ change }) => change);
    if (changes.length === 0) return;
    connection.isBusy = true;
    link.after(this.#travelMs(faults), () => {
      if (!this.#watches.has(watch) || watch.connection !== connection) return;
      connection.isBusy = false;
      if (faults.isCutOff) {
        this.#disconnect(watch);
        return;
      }
      watch.resumeRevision = revision + 1;
      watch.news({ type: 'changes', revision, changes: changes.map(copyOfChange) });
      this.#carry(watch);
    });
  }
}

const keyOf = (change: EtcdWatchedChange): string => (change.type === 'put' ? change.record.key : change.key);

const isWithin = ({ from, to }: EtcdWatchRange, change: EtcdWatchedChange): boolean =>
  keyOf(change) >= from && keyOf(change) < to;

const copyOf = ({ key, value, createRevision, modRevision }: EtcdRecord): EtcdRecord => ({
  key,
  value: value.slice(),
  createRevision,
  modRevision,
});

const copyOfChange = (change: EtcdWatchedChange): EtcdWatchedChange =>
  change.type === 'put' ? { type: 'put', record: copyOf(change.record) } : change;

/** Returns the approximate size of a request. */
function bytesOf(compare: readonly EtcdComparison[], changes: readonly EtcdChange[]): number {
  const compared = compare.reduce((sum, { key }) => sum + key.length, 0);
  return changes.reduce(
    (sum, change) =>
      sum + (change.type === 'put' ? change.key.length + change.value.length : change.from.length + change.to.length),
    compared,
  );
}

/** Whether a key is written twice, or written and deleted. etcd rejects such transactions. */
function writesTwice(changes: readonly EtcdChange[]): boolean {
  const puts = changes.flatMap((change) => (change.type === 'put' ? [change.key] : []));
  const deletes = changes.flatMap((change) => (change.type === 'delete' ? [change] : []));
  return (
    new Set(puts).size < puts.length || puts.some((key) => deletes.some(({ from, to }) => key >= from && key < to))
  );
}

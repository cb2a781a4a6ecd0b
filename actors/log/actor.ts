import { assertNever } from '../../src/common/assert.ts';
import { earliestOf, type LogIndex, logIndex, type Term, term } from '../../src/common/units.ts';
import { exitCodes, stopForDisk } from '../../src/runtime/exit-codes.ts';
import type { Actor, ActorDefinition, Context, ReplyToken } from '../../src/runtime/types.ts';
import { type Store, StoreFull, withRecoverAdvice } from '../../src/store/port.ts';
import type { DirectLinks } from '../transport/client.ts';
import { AppendQueue, type LogCommit } from './append-queue.ts';
import { ensureIdentity, identityRecord } from './bootstrap.ts';
import type { RaftEffect, RaftInput } from './core/io.ts';
import { logLimits } from './core/limits.ts';
import type { RaftCore } from './core/raft.ts';
import type { StoredLog } from './core/raft-log.ts';
import type { HardState } from './core/types.ts';
import { LogSpace } from './disk-space.ts';
import { EtcdLogActor } from './etcd-actor.ts';
import { Feed, SnapshotRequests } from './feed.ts';
import {
  createRaftCore,
  isDamageError,
  type LogConfig,
  type LogPorts,
  openLog,
  readBack,
  readLog,
} from './log-store.ts';
import { ClusterPeers } from './peers.ts';
import { type Proposal, Proposals, ReadRequests } from './proposals.ts';
import type { LogCommand, LogRefusal } from './protocol.ts';
import { LogDamaged, randomId } from './records.ts';
import { type OmitNow, ServerAdmin } from './server-admin.ts';

export type { LogConfig } from './log-store.ts';

const TIMER = 'raft';
const STATE_OF_ETCD =
  'the data directory belongs to a cluster whose log is in etcd: start with --log=etcd, or restore a backup of that cluster into an empty directory';

/**
 * Runs Raft on this node. It performs the effects that the Raft core returns, batches proposals and disk writes, and
 * sends committed entries to the `state` actor.
 */
class LogActor implements Actor<LogCommand> {
  readonly #context: Context<LogCommand>;
  readonly #config: LogConfig;
  readonly #store: Store;
  readonly #peers: ClusterPeers;
  readonly #direct: DirectLinks | null;
  readonly #reads: ReadRequests;
  readonly #snapshots: SnapshotRequests;
  readonly #admin: ServerAdmin;
  #core: RaftCore;
  readonly #queue: AppendQueue;
  readonly #space: LogSpace;
  readonly #proposals = new Proposals();
  #feed: Feed | null = null;
  #whenStopped: (() => void) | null = null;
  /** True after the node has begun to stop because of a fault. The actor then ignores all messages. */
  #isHalted = false;

  constructor(context: Context<LogCommand>, config: LogConfig, ports: LogPorts) {
    const store = openLog(ports);
    this.#context = context;
    this.#config = config;
    this.#store = store;
    this.#queue = new AppendQueue(store);
    const { log, hardState, offer, identity: known } = readLog(store);
    this.#space = new LogSpace(store, config.retention, log.base, context);
    const drawId = (): string => randomId((bound) => context.random.below(bound));
    const identity = ensureIdentity(known, config, drawId);
    if (identity !== known) this.#queue.addWrite(identityRecord(identity));
    const { nodeName } = config;
    this.#peers = new ClusterPeers(
      context,
      { ...config, identity, offer, drawId },
      {
        write: (write, written) => this.#queue.addWrite(write, written),
        settled: () => this.#settled(),
        change: (change) => this.#stepLater({ type: 'changeMembers', change }),
        servers: () => this.#core.membership.servers,
        sendDirectly: (node, message) => this.#direct?.send(node, message) === true,
      },
    );
    this.#direct =
      ports.openDirectLinks?.(context, {
        received: (message) => this.receive(message, null),
        lost: (node) => this.receive({ type: 'linkLost', node }, null),
      }) ?? null;
    this.#snapshots = new SnapshotRequests(context);
    this.#reads = new ReadRequests(context, config.nodeName);
    this.#admin = new ServerAdmin(context, nodeName, {
      peers: this.#peers,
      core: () => this.#core,
      step: (input) => this.#step(input),
      copiedPercentOf: (id) => this.#space.copies.percentOf(id),
    });
    this.#core = this.#newCore(hardState, { ...log, entries: this.#space.trackEntries(log.entries) });
    this.#step({ type: 'tick' });
    this.endOfBatch();
  }

  #newCore(hardState: HardState | null, log: StoredLog): RaftCore {
    return createRaftCore(this.#context, this.#config.raftMultiplier, this.#peers.identity, hardState, log);
  }

  #copyProgressed({ id, server, index, percent }: Extract<LogCommand, { type: 'snapshotProgress' }>): void {
    const follower = this.#core.followers.find((one) => this.#peers.servers.nameOf(one.id) === server);
    if (follower === undefined) return;
    // Without the entries that follow this snapshot, the server would need another one right afterwards.
    if (Math.max(index, follower.match) < this.#core.compactedIndex) this.#snapshots.close(id);
    else this.#space.copies.progressed(follower.id, index, percent, this.#context.monoNow());
  }

  peerStarted(actor: string): void {
    this.#peers.peerStarted(actor);
  }

  receive(message: LogCommand, reply: ReplyToken | null): void {
    if (this.#isHalted) return;
    switch (message.type) {
      case 'propose':
        if (message.entry.length > logLimits.bytesPerAppend) this.#refuse(message, 'too_large');
        else if (!this.#peers.canAllServersRead(message, this.#core)) this.#refuse(message, 'servers_too_old');
        else if (!this.#peers.forward(message, this.#core)) this.#proposals.gather(message);
        return;
      case 'follow':
        if (message.mark === undefined) this.#follow(message.after, new Feed(message.follower, message.after));
        else this.#halt(exitCodes.logRolledBack, STATE_OF_ETCD);
        return;
      case 'abstain':
        this.#step({ type: 'abstain', abstains: true });
        return;
      case 'applied':
        this.#feed?.applied(message.index);
        this.#space.stateReported(message.durable, message.reusableBytes);
        this.#step({ type: 'applied', index: message.index });
        return;
      case 'readIndex': {
        const id = this.#reads.begin(reply, this.#peers.leaderNode(this.#core));
        if (id !== null) this.#step({ type: 'readIndex', id });
        return;
      }
      case 'raiseTerm':
        this.#raiseTerm(message.term);
        return;
      case 'listServers':
      case 'removeServer':
      case 'handOver':
      case 'readClock':
        this.#admin.receive(message, reply);
        return;
      case 'linkLost': {
        const peer = this.#peers.servers.idOf(message.node);
        if (peer !== null) this.#step({ type: 'peerLost', peer });
        return;
      }
      case 'directPeers':
      case 'socketDiverted':
        this.#direct?.receive(message);
        return;
      case 'linkUp':
      case 'openSnapshot':
      case 'readSnapshot':
        return;
      case 'raft':
        if (this.#peers.isForUs(message)) this.#step({ type: 'message', message: message.message });
        return;
      case 'placeSnapshot':
        this.#space.copies.opened(message.index, this.#context.monoNow());
        if (reply !== null) this.#context.reply(reply, this.#core.snapshotAt(message.index));
        return;
      case 'snapshotProgress':
        this.#copyProgressed(message);
        return;
      case 'adoptSnapshot':
        this.#feed = null;
        this.#snapshots.arrived(reply);
        this.#step({ type: 'adoptSnapshot', snapshot: message.snapshot });
        return;
      case 'members':
      case 'founding':
      case 'invitation':
      case 'watchLeadership':
        this.#peers.receive(message, this.#core);
        return;
      default:
        assertNever(message);
    }
  }

  timer(key: string): void {
    if (this.#isHalted || this.#direct?.timer(key) === true) return;
    if (key === TIMER) this.#step({ type: 'tick' });
    else if (!this.#admin.timer(key)) this.#peers.reconcile(this.#core);
  }

  /**
   * Called when this server has joined a cluster and its identity is stored on disk. Before that, the server must not
   * vote.
   */
  #settled(): void {
    this.#core = this.#newCore(null, { base: logIndex(0), baseTerm: term(0), baseServers: null, entries: [] });
    this.#peers.leadershipPublisher.refresh(this.#core);
  }

  endOfBatch(): void {
    if (!this.#isHalted) {
      if (this.#proposals.hasGathered) {
        const refused = this.#space.refuse(this.#proposals, this.#core, this.#queue.bytes);
        for (const proposal of refused) this.#refuse(proposal, 'storage_full');
      }
      for (const slice of this.#proposals.takeBatches()) {
        const canWait = slice.every((proposal) => proposal.canWait === true);
        this.#step({ type: 'propose', payloads: slice.map(({ entry }) => entry), canWait }, slice);
      }
      const isAlone = this.#core.membership.servers.length === 1;
      const compaction = this.#space.compaction(this.#core, isAlone, this.#context.monoNow());
      this.#queue.startNext(compaction, (error) => this.#context.enter(() => this.#flushed(error)));
      this.#pump();
      this.#arm();
    }
    this.#direct?.endOfBatch();
    const isDone = this.#isHalted ? !this.#queue.isFlushing : this.#queue.isIdle;
    if (this.#whenStopped !== null && isDone) this.#whenStopped();
  }

  /** Waits for all pending disk writes, then stops. After a fault, it waits only for the current write. */
  stop(done: () => void): void {
    this.#whenStopped = () => {
      this.#whenStopped = null;
      this.#isHalted = true;
      this.#direct?.end();
      this.#store.close(done);
    };
    this.endOfBatch();
  }

  check(): void {
    this.#core.check();
    this.#feed?.check();
  }

  #step(input: OmitNow<RaftInput>, proposed: readonly Proposal[] = []): void {
    const out: RaftEffect[] = [];
    this.#core.step({ ...input, now: this.#context.monoNow() }, out);
    for (const effect of out) this.#perform(effect, proposed);
  }

  /** Performs a Raft step, but only after the current step has ended. */
  #stepLater(input: OmitNow<RaftInput>): void {
    this.#context.enter(() => {
      if (!this.#isHalted) this.#step(input);
    });
  }

  #perform(effect: RaftEffect, proposed: readonly Proposal[]): void {
    switch (effect.type) {
      case 'append':
        this.#queue.push(effect);
        return;
      case 'accepted':
        this.#proposals.accepted(proposed.slice(0, effect.count), effect.firstIndex);
        return;
      case 'refused':
        for (const proposal of proposed.slice(effect.from)) this.#refuse(proposal, effect.reason);
        return;
      case 'dropped': {
        for (const proposal of this.#proposals.dropped(effect.from)) {
          // If another leader replaced the entry, only proposers on this node are notified.
          // Proposers on other nodes repeat the proposal to the next leader anyway.
          const isKnown = effect.reason === 'storage_full' || proposal.refusals.node === null;
          if (isKnown) this.#refuse(proposal, effect.reason);
        }
        return;
      }
      case 'commit':
        this.#proposals.committed(effect.index);
        this.#context.gauge('log_commit_index', effect.index);
        return;
      case 'leadership':
        this.#peers.leadershipPublisher.leadershipChanged(effect, this.#core);
        if (effect.isLeader) this.#peers.reconcile(this.#core);
        this.#context.enter(() => this.#admin.startedLeading());
        return;
      case 'membership':
        this.#peers.membershipChanged(effect, this.#core);
        return;
      case 'changeAccepted':
      case 'changeRefused':
        this.#admin.changed(effect);
        return;
      case 'entriesForgotten':
        this.#peers.entriesForgotten(effect.server, effect.acknowledged);
        return;
      case 'snapshotNeeded':
        this.#snapshots.needed(this.#peers.findSnapshotSource(this.#core));
        return;
      case 'snapshotAdopted':
      case 'snapshotRefused':
        this.#snapshots.answered(effect);
        return;
      case 'send':
        this.#peers.sendRaft(effect.message);
        return;
      case 'readEntries': {
        const { peer, from, to } = effect;
        const entries = this.#readBack(from, to, logLimits.bytesPerAppend);
        if (entries !== null) this.#stepLater({ type: 'entriesRead', peer, entries });
        return;
      }
      case 'readReady':
      case 'readRefused':
        this.#reads.end(effect);
        return;
      default:
        assertNever(effect);
    }
  }

  #arm(): void {
    const deadline = earliestOf([this.#core.nextDeadline(), this.#feed?.dueAt(this.#core.commitIndex) ?? null]);
    if (deadline === null) this.#context.disarm(TIMER);
    else this.#context.arm(TIMER, deadline);
  }

  #refuse(proposal: Pick<Proposal, 'sequence' | 'refusals'>, reason: LogRefusal['reason']): void {
    this.#context.count(`log_refused_${reason}`);
    this.#context.send(proposal.refusals, { type: 'proposalRefused', sequence: proposal.sequence, reason });
  }

  #flushed(error: Error | null): void {
    const commit = this.#queue.finishCommit(error);
    if (this.#isHalted) return;
    if (error === null) this.#durable(commit);
    else if (error instanceof StoreFull) {
      this.#space.commitFailed(commit, error);
      const first = commit.appends[0];
      if (first !== undefined) this.#step({ type: 'appendFailed', id: first.id });
    } else {
      this.#isHalted = true;
      stopForDisk(this.#context, exitCodes.logNotFlushed, "the log can't be written to disk", error);
    }
  }

  #durable(commit: LogCommit): void {
    this.#context.count('log_flushes');
    this.#space.written();
    for (const { written } of commit.extraWrites) written();
    for (const { id, entries, snapshot, thenSend } of commit.appends) {
      for (const entry of entries) this.#space.entryWritten(entry);
      for (const message of thenSend) this.#peers.sendRaft(message);
      this.#step({ type: 'persisted', id });
      if (snapshot !== null) this.#space.restartAfter(snapshot.index);
    }
    if (commit.compacted === null) return;
    const { index } = commit.compacted;
    this.#step({ type: 'compact', index });
    this.#space.deleted(index, this.#core, this.#queue.bytes);
  }

  #follow(after: LogIndex, feed: Feed): void {
    const { compactedIndex, lastIndex } = this.#core;
    this.#step({ type: 'abstain', abstains: false });
    if (after < compactedIndex && this.#core.membership.servers.length > 1) {
      this.#snapshots.fetch(this.#peers.findSnapshotSource(this.#core));
    } else if (after < compactedIndex) {
      this.#halt(
        exitCodes.logDamaged,
        withRecoverAdvice(
          `the state requires log entry ${after + 1}, but the log starts at entry ${compactedIndex + 1}`,
        ),
      );
    } else if (after > lastIndex) {
      this.#halt(
        exitCodes.logDamaged,
        withRecoverAdvice(`the state has applied log entry ${after}, but the log ends at entry ${lastIndex}`),
      );
    } else {
      this.#feed = feed;
      this.#step({ type: 'applied', index: after });
    }
  }

  /**
   * Sends committed entries to the `state` actor. Stops when too many of the sent entries have not been applied yet.
   */
  #pump(): void {
    const feed = this.#feed;
    if (feed === null || this.#isHalted) return;
    const readBack = (from: LogIndex, to: LogIndex, maxBytes: number) => this.#readBack(from, to, maxBytes);
    const now = this.#context.monoNow();
    for (const event of feed.take(this.#core, now, readBack)) this.#context.send(feed.follower, event);
  }

  #readBack(from: LogIndex, to: LogIndex, maxBytes: number): ReturnType<typeof readBack> | null {
    try {
      return readBack(this.#store, from, to, maxBytes);
    } catch (error) {
      if (!(error instanceof LogDamaged)) throw error;
      this.#halt(exitCodes.logDamaged, withRecoverAdvice(`the log is damaged: ${error.message}`));
      return null;
    }
  }

  #raiseTerm(seen: Term): void {
    if (seen <= this.#core.term + logLimits.termsAhead) this.#step({ type: 'raiseTerm', term: seen });
    else
      this.#context.log.error('ignoring the Raft term that another node has reported, because it is impossibly high', {
        term: seen,
      });
  }

  #halt(exitCode: number, message: string): void {
    this.#isHalted = true;
    this.#context.stopNode(exitCode, message);
  }
}

/** Takes the place of the log actor if the log is damaged. Ignores all messages until the node has stopped. */
const HALTED: Actor<LogCommand> = { receive: () => undefined };

export const definition: ActorDefinition<LogCommand, LogConfig, LogPorts> = {
  mailbox: { capacity: 16_384, overflow: { policy: 'credit' } },
  start: (context, config, ports) => {
    if (ports.etcd !== undefined) {
      const actor = new EtcdLogActor(context, config, ports.etcd);
      context.ready();
      return actor;
    }
    try {
      const actor = new LogActor(context, config, ports);
      context.ready();
      return actor;
    } catch (error) {
      if (!isDamageError(error)) throw error;
      context.stopNode(exitCodes.logDamaged, withRecoverAdvice(`the log is damaged: ${error.message}`));
      return HALTED;
    }
  },
};

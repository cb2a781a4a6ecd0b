import { type MonoMs, monoMs, type NodeName } from '../../src/common/units.ts';
import { type Context, localRef, type Ref } from '../../src/runtime/types.ts';
import { hasNoRules } from '../../src/state/machine/command-levels.ts';
import type { CommandResult, Origin } from '../../src/state/machine/command-results.ts';
import type { Command } from '../../src/state/machine/commands.ts';
import { stateMachineLimits } from '../../src/state/machine/limits.ts';
import type { TableReader } from '../../src/state/machine/overlay.ts';
import { encodeEntry, levelOf, purposeOf } from '../../src/state/machine/proposed-entries.ts';
import { EMPTY_META } from '../../src/state/machine/state-meta.ts';
import type { ManualRun } from '../../src/state/runs/attempts/node-messages.ts';
import type { DispatcherCommand } from '../dispatcher/protocol.ts';
import type { ProposalApplied } from '../state/protocol.ts';
import { JoinedProposals, joinProposals } from './joined-proposals.ts';
import type { Proposal } from './proposals.ts';
import type { LeadershipEvent, LogCommand, LogRefusal, RefusalReason } from './protocol.ts';

export type ProposalOutcome =
  | { readonly type: 'applied'; readonly result: CommandResult }
  | { readonly type: 'refused'; readonly reason: RefusalReason }
  /** No reply arrived in time. The command may still be executed. */
  | { readonly type: 'unknown' };

type ProposerMessage = ProposalApplied | LogRefusal;
/** What a proposer needs from the `Context` of its actor. */
type ProposerContext = Pick<Context<ProposerMessage>, 'wallNow' | 'monoNow' | 'random' | 'arm' | 'send'> & {
  readonly self: Ref<ProposerMessage>;
};
type Done = (outcome: ProposalOutcome) => void;

interface PendingProposal {
  /** Sends the proposal. Returns false if there is no node to send it to. */
  readonly send: (isFirst: boolean) => boolean;
  readonly done: Done;
  readonly begunAtMs: MonoMs;
  readonly deadlineMs: number;
  sendCount: number;
  sentAtMs: MonoMs;
  /**
   * How many of the sent copies of this proposal were refused. If all were refused, the command was certainly not
   * executed.
   */
  refusals: number;
  /** True while the proposal waits for a short time before it is sent again. */
  isWaiting: boolean;
  /** True if the requester no longer needs the command. The command is then not sent again. */
  isAbandoned: boolean;
  /** If the command was first sent in one log entry with others: the sequence number of that shared proposal. */
  joinedIn: number | null;
}

/** Information about the cluster that a proposer needs. */
type Known = Pick<LeadershipEvent, 'term' | 'leader' | 'commandLevel'>;

interface ProposerOptions {
  /**
   * True if clients request the commands. Such a command may wait for an election, and any leader may accept it. False
   * if the proposer belongs to the leader: its commands are only valid as long as that leader leads.
   */
  readonly mayForward: boolean;
  /**
   * If the state is given, commands wait until a new cluster has adopted its first rules, as they wait for a leader. A
   * job that was saved before would have no ID.
   */
  readonly state?: Pick<TableReader, 'single'>;
}

interface ProposalOptions {
  /**
   * The origin of the request, if another actor has requested the command through its own proposer. That actor receives
   * the result from the state of its own node.
   */
  readonly requester?: Origin | null;
  /** True if nobody waits for the command on a follower. */
  readonly canWait?: boolean;
  /** Replaces `PROPOSAL_TIMEOUT_MS`. */
  readonly timeoutMs?: number;
}

/** After this time without a reply, the outcome of a command is reported as unknown. */
const PROPOSAL_TIMEOUT_MS = 30_000;
/** How long a client's change waits for a leader; most elections take less than a second. */
const LEADER_WAIT_MS = 10_000;
const SWEEP_INTERVAL_MS = 1_000;
/** If a proposal was refused because there was no leader, it is sent again after this time. */
const RETRY_MS = 100;
/**
 * A proposal to another node is sent again after this time without a reply, because it may be lost. The time doubles
 * with each attempt, because the node may only be busy.
 */
const RESEND_AFTER_MS = 2_000;
const TIMER = 'proposer';

/**
 * Proposes commands to the log for one actor, and matches each reply to its command. The `log` actor reports refused
 * commands, and the `state` actor reports applied ones. The actor that uses this class must pass on to it: the messages
 * `proposalApplied`, `proposalRefused` and `leadership`, its own timers, and calls of `peerStarted`. An actor
 * that proposes `setJob` must also pass on `endOfBatch`.
 *
 * Messages may be lost, so a command may be sent several times, but it must be executed only once. The state machine
 * recognizes a repeated command by its sequence number, but remembers only the latest numbers. So new commands wait
 * here while a much older command has no reply.
 */
export class Proposer {
  readonly #context: ProposerContext;
  readonly #node: NodeName;
  readonly #mayForward: boolean;
  /** Null once the cluster has rules. */
  #newState: Pick<TableReader, 'single'> | null;
  /** The last known leader, even if it no longer leads. */
  #leader: { readonly term: number; readonly leader: NodeName } | null = null;
  #isLeaderless = true;
  /** True if, as far as this node knows, no server runs an older release than this one. */
  #areAllServersNew = true;
  /**
   * The epoch changes with each start of the actor. Otherwise the state machine could mistake a new command for a
   * repeated one (guarantee P5 in `docs/reference/guarantees.md`).
   */
  readonly #epoch: number;
  readonly #pending = new Map<number, PendingProposal>();
  /**
   * Sequence numbers of commands that were proposed on behalf of other actors. The keys are the origins of their
   * requests.
   */
  readonly #onBehalf = new Map<string, number>();
  readonly #joined = new JoinedProposals();
  #sequence: number;
  /** The last sequence number that was sent. Commands with later numbers wait until earlier commands have ended. */
  #lastSent: number;
  #sweepAtMs: MonoMs | null = null;

  constructor(context: ProposerContext, node: NodeName, options: ProposerOptions = { mayForward: false }) {
    this.#context = context;
    this.#mayForward = options.mayForward;
    this.#newState = options.state ?? null;
    this.#node = node;
    this.#epoch = context.wallNow() * 1024 + context.random.below(1024);
    this.#sequence = context.random.below(2 ** 30);
    this.#lastSent = this.#sequence;
  }

  /**
   * Proposes a command. `done` is called exactly once, while the owning actor handles a message.
   *
   * Returns a function that abandons the command. The command may still be executed if a log already has it.
   */
  propose(
    command: Command,
    done: Done,
    { requester = null, canWait = false, timeoutMs }: ProposalOptions = {},
  ): () => void {
    const { self } = this.#context;
    const origin = this.#nextOrigin();
    const { sequence } = origin;
    const propose: Proposal = {
      type: 'propose',
      sequence,
      entry: encodeEntry(requester ?? origin, command),
      purpose: purposeOf(command),
      refusals: self,
      mayForward: this.#mayForward,
      level: levelOf(command),
      ...(canWait ? { canWait } : {}),
    };
    if (requester !== null) this.#onBehalf.set(keyOf(requester), sequence);
    const ended: Done = (outcome) => {
      if (requester !== null) this.#onBehalf.delete(keyOf(requester));
      done(outcome);
    };
    const send: PendingProposal['send'] = (isFirst) => {
      const job = isFirst && this.#areAllServersNew && command.type === 'setJob' ? command.job.name : null;
      if (job === null || !this.#joined.hasRoom(job, propose)) this.endOfBatch();
      if (job === null) this.#context.send(localRef<LogCommand>('log'), propose);
      else this.#joined.add(job, propose);
      return true;
    };
    this.#begin(sequence, ended, send, timeoutMs);
    return () => {
      const pending = this.#pending.get(sequence);
      if (pending !== undefined) pending.isAbandoned = true;
    };
  }

  /**
   * Requests a manual run of a job from the leader's dispatcher, which chooses the nodes. The request contains the
   * origin of the command, so the job runs only once even if several leaders receive the request (guarantee P5).
   */
  run(wish: ManualRun, done: Done): void {
    const origin = this.#nextOrigin();
    this.#begin(origin.sequence, done, () => {
      const node = this.#isLeaderless ? null : (this.#leader?.leader ?? null);
      if (node === null) return false;
      this.#context.send<DispatcherCommand>({ actor: 'dispatcher', node }, { type: 'runByHand', ...wish, origin });
      return true;
    });
  }

  /** Sends the jobs that were saved since the last call, as one entry. */
  endOfBatch(): void {
    const [first, ...others] = this.#joined.take();
    if (first === undefined) return;
    const proposal = others.length === 0 ? first : joinProposals(first, others, this.#nextOrigin().sequence);
    for (const { sequence } of [first, ...others]) {
      const pending = this.#pending.get(sequence);
      if (pending !== undefined && proposal !== first) pending.joinedIn = proposal.sequence;
    }
    this.#context.send(localRef<LogCommand>('log'), proposal);
  }

  #nextOrigin(): Origin {
    this.#sequence += 1;
    return { node: this.#node, actor: this.#context.self.actor, epoch: this.#epoch, sequence: this.#sequence };
  }

  #begin(sequence: number, done: Done, send: PendingProposal['send'], timeoutMs = PROPOSAL_TIMEOUT_MS): void {
    const nowMs = this.#context.monoNow();
    if (this.#pending.size === 0) this.#sweepAfter(SWEEP_INTERVAL_MS);
    const deadlineMs = nowMs + timeoutMs;
    this.#pending.set(sequence, {
      send,
      done,
      begunAtMs: nowMs,
      deadlineMs,
      sendCount: 0,
      sentAtMs: nowMs,
      refusals: 0,
      isWaiting: false,
      isAbandoned: false,
      joinedIn: null,
    });
    this.#sendWaiting();
  }

  /**
   * After a restart of `log`, `state` or `dispatcher`, requests or replies may be lost. So all commands are sent again.
   * Each is still executed only once (guarantee P5).
   */
  peerStarted(actor: string): void {
    if (actor === 'log' || actor === 'state' || (actor === 'dispatcher' && this.#mayForward)) this.#resendAll();
  }

  /**
   * Proposals that were sent to the previous leader may be lost, so they are sent to the new one. Each is still
   * executed only once (guarantee P5).
   */
  leadershipChanged({ term, leader, commandLevel }: Known): void {
    this.#isLeaderless = leader === null;
    this.#areAllServersNew = commandLevel === undefined;
    if (!this.#mayForward || leader === null) return;
    const isNews = this.#leader?.term !== term || this.#leader.leader !== leader;
    this.#leader = { term, leader };
    if (isNews) this.#resendAll();
  }

  #resendAll(): void {
    for (const [sequence, pending] of this.#pending) if (pending.sendCount > 0) this.#send(sequence, pending);
  }

  receive(message: ProposerMessage): void {
    if (message.type === 'proposalApplied') {
      const sequence = message.epoch === this.#epoch ? message.sequence : this.#onBehalf.get(keyOf(message));
      if (sequence !== undefined) this.#end(sequence, { type: 'applied', result: message.result });
      return;
    }
    const { sequence, reason } = message;
    const pending = this.#pending.get(sequence);
    if (pending === undefined) this.#sendSeparately(message);
    else if (reason !== 'superseded') this.#refused(pending, sequence, reason);
    else if (this.#mayForward) this.#sendSoon(pending);
    else this.#end(sequence, { type: 'unknown' });
  }

  /**
   * The log has refused an entry with several commands, perhaps only because a server can't read such entries. So each
   * command is sent on its own, and gets its own result.
   */
  #sendSeparately(refusal: LogRefusal): void {
    for (const [sequence, pending] of this.#pending) {
      if (pending.joinedIn !== refusal.sequence) continue;
      pending.joinedIn = null;
      if (refusal.reason !== 'superseded') pending.refusals += 1;
      this.#send(sequence, pending);
    }
  }

  #refused(pending: PendingProposal, sequence: number, reason: RefusalReason): void {
    pending.refusals += 1;
    // If this node already knows that all servers have been upgraded, the leader will soon know it too, so the command
    // is sent again.
    const isNewsToLeader = reason === 'servers_too_old' && this.#areAllServersNew;
    const isBrief = reason === 'not_leader' || isNewsToLeader;
    const waitsForLeader = isBrief && this.#context.monoNow() < pending.begunAtMs + LEADER_WAIT_MS;
    // If only some copies of the command were refused, another copy may have been applied. So the command is sent
    // again, until the `state` actor reports the result.
    if (pending.refusals < pending.sendCount || (this.#mayForward && waitsForLeader)) {
      this.#sendSoon(pending);
    } else this.#end(sequence, { type: 'refused', reason });
  }

  #sendSoon(pending: PendingProposal): void {
    pending.isWaiting = true;
    this.#sweepAfter(RETRY_MS);
  }

  /** Handles a timer. Returns false if it doesn't belong to the proposer. */
  timer(key: string): boolean {
    if (key !== TIMER) return false;
    const now = this.#context.monoNow();
    this.#sweepAtMs = null;
    // First removes all proposals that have timed out, so that none of them is sent again.
    const overdue = [...this.#pending].filter(([, pending]) => pending.deadlineMs <= now);
    for (const [sequence] of overdue) this.#pending.delete(sequence);
    this.#sendWaiting();
    for (const [sequence, pending] of this.#pending) {
      if (pending.isWaiting || this.#mayBeLost(pending, now)) this.#send(sequence, pending);
    }
    for (const [, pending] of overdue) pending.done(outcomeAtTimeout(pending));
    if (this.#pending.size > 0) this.#sweepAfter(SWEEP_INTERVAL_MS);
    return true;
  }

  #end(sequence: number, outcome: ProposalOutcome): void {
    const pending = this.#pending.get(sequence);
    if (pending === undefined) return;
    this.#pending.delete(sequence);
    this.#sendWaiting();
    pending.done(outcome);
  }

  #sendWaiting(): void {
    const [oldest = this.#sequence] = this.#pending.keys();
    const last = Math.min(this.#sequence, oldest + stateMachineLimits.rememberedResultsPerOrigin - 1);
    while (this.#lastSent < last) {
      this.#lastSent += 1;
      const pending = this.#pending.get(this.#lastSent);
      if (pending !== undefined) this.#send(this.#lastSent, pending);
    }
  }

  #send(sequence: number, pending: PendingProposal): void {
    if (pending.isAbandoned) {
      const isRefused = pending.refusals === pending.sendCount;
      this.#end(sequence, isRefused ? { type: 'refused', reason: 'not_leader' } : { type: 'unknown' });
      return;
    }
    pending.sendCount += 1;
    pending.sentAtMs = this.#context.monoNow();
    pending.isWaiting = false;
    if (this.#awaitsRules() || !pending.send(pending.sendCount === 1)) this.#refused(pending, sequence, 'not_leader');
  }

  #awaitsRules(): boolean {
    const state = this.#newState;
    if (state === null) return false;
    if (hasNoRules((state.single('counters') ?? EMPTY_META).origin, state.single('ruleLevel') ?? 0)) return true;
    this.#newState = null;
    return false;
  }

  /**
   * Whether a proposal may have been lost without notice. That is only possible on the way to another node. Within this
   * node, messages are only lost when an actor restarts, and `peerStarted` reports that.
   */
  #mayBeLost({ sendCount, sentAtMs }: PendingProposal, nowMs: MonoMs): boolean {
    const isElsewhere = this.#leader !== null && this.#leader.leader !== this.#node;
    return isElsewhere && sendCount > 0 && nowMs >= sentAtMs + RESEND_AFTER_MS * 2 ** (sendCount - 1);
  }

  #sweepAfter(delayMs: number): void {
    const atMs = monoMs(this.#context.monoNow() + delayMs);
    if (this.#sweepAtMs !== null && this.#sweepAtMs <= atMs) return;
    this.#sweepAtMs = atMs;
    this.#context.arm(TIMER, atMs);
  }
}

const keyOf = ({ epoch, sequence }: Pick<Origin, 'epoch' | 'sequence'>): string => `${epoch}/${sequence}`;

/** A command that was never sent was certainly not executed, so it counts as refused. */
const outcomeAtTimeout = ({ sendCount }: PendingProposal): ProposalOutcome =>
  sendCount === 0 ? { type: 'refused', reason: 'overloaded' } : { type: 'unknown' };

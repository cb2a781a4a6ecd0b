import { voterId } from '../../../src/common/servers.ts';
import { type JobName, type NodeName, nodeOf } from '../../../src/common/units.ts';
import { notificationLimits } from '../../../src/notifications/limits.ts';
import { type AskOutcome, type Context, localRef, type Ref } from '../../../src/runtime/types.ts';
import type { InboundRequest } from '../../../src/state/inbound/requests.ts';
import type { RunSummary } from '../../../src/state/notifications/records.ts';
import type { OutputPiece } from '../../../src/state/outputs/whole-outputs.ts';
import type { BusyAttempt, RefusingNode } from '../../../src/state/runs/attempts/node-messages.ts';
import type { TakeOverReport } from '../../dispatcher/take-over.ts';
import type { ReadOutput } from '../../executor/protocol.ts';
import type { LogCommand, RemovalReply, ServersReply } from '../../log/protocol.ts';
import type { KeyQuestion } from '../../membership/packets.ts';
import type {
  LeaveReply,
  MemberRemoval,
  MembershipCommand,
  KeyReport as MembershipKeyReport,
  StayReply,
} from '../../membership/protocol.ts';
import type { NotificationChannel, NotifierCommand, SummaryReport, TestReport } from '../../notifier/protocol.ts';
import type { ApiCommand } from '../protocol.ts';
import { type Done, failure, type Result } from '../server/outcomes.ts';
import { toApiErrorCode } from '../server/writes.ts';
import type { ClusterMember, KnownCluster, LeaderClient, LeaderOutcome } from './cluster-view.ts';

/** Requests to other actors that don't change the replicated state of the jobs. */
export interface ClusterRequests {
  listBusy(done: Done<readonly BusyAttempt[]>): void;
  /** Live nodes that refuse to run jobs for this cluster. */
  listRefusing(done: Done<readonly RefusingNode[]>): void;
  /** Lists or changes the encryption keys of all nodes. */
  changeKeys(change: KeyChange, done: Done<KeyReport>): void;
  /**
   * Cancels an earlier request to leave the cluster. The result is false if the node was not leaving, or has already
   * begun to stop.
   */
  cancelLeave(node: NodeName, done: Done<boolean>): void;
  /**
   * Makes a node leave the cluster when its attempts have ended. If `node` is null, this node leaves. The result
   * contains all members of the cluster.
   */
  leave(node: NodeName | null, done: Done<readonly ClusterMember[]>): void;
  /** Removes an offline node from the list of members. The result is false if the node is unknown or live. */
  removeMember(node: NodeName, done: Done<boolean>): void;
  listServers(done: Done<LogServers>): void;
  removeServer(id: string, done: Done<null>): void;
  /**
   * Takes over the agents of another cluster, after its backup was restored in this one. Agents that still follow a
   * leader of the other cluster are not taken over.
   */
  takeOver(clusterId: string, done: Done<TakeOverReport>): void;
  listChannels(done: Done<readonly NotificationChannel[]>): void;
  /** Whether this node has a mail server. Undefined if the notifier doesn't respond. */
  hasMailServer(done: (has: boolean | undefined) => void): void;
  sendTest(to: string, done: Done<TestReport>): void;
  /** Sends a summary of runs once, because a user has requested it. */
  sendSummary(summary: RunSummary, done: Done<SummaryReport>): void;
  /** The latest requests that another server has received at the URL of a job. Empty if it doesn't respond. */
  listInbound(server: NodeName, job: JobName, done: (requests: readonly InboundRequest[]) => void): void;
  /** Reads a piece of a whole output on the node of its attempt. The result is null if the node doesn't have it. */
  readOutput(piece: WantedPiece, timeoutMs: number, done: Done<OutputPiece | null>): void;
}

type WantedPiece = Pick<ReadOutput, 'id' | 'offset' | 'maxBytes'>;

export type KeyChange = KeyQuestion;

/** For each encryption key, how many nodes have it, and how many nodes encrypt with it. */
export interface KeyReport {
  readonly nodes: number;
  readonly keys: readonly { readonly id: string; readonly nodes: number; readonly using: number }[];
  /** Nodes that could not carry out the request. */
  readonly problems: readonly { readonly node: NodeName; readonly reason: string }[];
}

/** What the leader knows about a server that has a copy of the Raft log. */
export interface LogServer {
  /** Identifies the server's data. If a server starts with an empty disk, it gets a new ID. */
  readonly id: string;
  readonly name: string;
  readonly votes: boolean;
  readonly match: number | null;
  readonly silentMs: number | null;
  readonly copiedPercent?: number;
}

export interface LogServers {
  readonly clusterId: string | null;
  readonly term: number;
  readonly leader: string | null;
  readonly commit: number;
  readonly servers: readonly LogServer[];
}

const BUSY_TIMEOUT_MS = 5_000;
/**
 * Time limit for requests about encryption keys. It is long enough for two attempts per node, each of which has its own
 * timeout.
 */
const KEYS_TIMEOUT_MS = 70_000;
const LEAVE_TIMEOUT_MS = 30_000;
const SERVERS_TIMEOUT_MS = 10_000;
/** Time in which the notifier reads the runs for a summary, even with many jobs on a busy machine. */
const SUMMARY_READ_MS = 120_000;
/**
 * Time limit for asking the notifier whether a mail server is configured. The notifier runs on this node, so it
 * normally responds at once. While it restarts, jobs are saved without the warning that no mail server is configured.
 */
const MAIL_SERVER_TIMEOUT_MS = 500;
const TAKE_OVER_TIMEOUT_MS = 15_000;
const INBOUND_TIMEOUT_MS = 1_000;

/**
 * Sends requests to other actors for the API's routes. These actors run on this node, on another one, or on the leader.
 */
export class ActorRequests<Message> implements ClusterRequests {
  readonly #context: Context<Message>;
  readonly #leader: LeaderClient;
  readonly #cluster: Pick<KnownCluster, 'leader'>;

  constructor(context: Context<Message>, leader: LeaderClient, cluster: Pick<KnownCluster, 'leader'>) {
    this.#context = context;
    this.#leader = leader;
    this.#cluster = cluster;
  }

  listBusy(done: Done<readonly BusyAttempt[]>): void {
    this.#leader.request<readonly BusyAttempt[]>({ type: 'listBusy' }, BUSY_TIMEOUT_MS, (outcome) =>
      done(answerOf(outcome)),
    );
  }

  listRefusing(done: Done<readonly RefusingNode[]>): void {
    // `carillon nodes` must also work if there is no leader. The list of refusing nodes is then empty.
    if (this.#cluster.leader() === null) done({ ok: true, value: [] });
    else
      this.#leader.request<readonly RefusingNode[]>({ type: 'listRefusing' }, BUSY_TIMEOUT_MS, (outcome) =>
        done(answerOf(outcome)),
      );
  }

  changeKeys(change: KeyChange, done: Done<KeyReport>): void {
    const membership = localRef<MembershipCommand>('membership');
    const request = { type: 'changeKeys', change } as const;
    this.#context.ask(membership, request, KEYS_TIMEOUT_MS, (outcome: AskOutcome<MembershipKeyReport>) => {
      const answer = answerOf(outcome);
      if (!answer.ok) done(answer);
      else if (answer.value.ok) done({ ok: true, value: answer.value });
      else done(failure(answer.value.code, answer.value.message));
    });
  }

  cancelLeave(node: NodeName, done: Done<boolean>): void {
    const membership: Ref<MembershipCommand> = { actor: 'membership', node };
    this.#context.ask(membership, { type: 'stay' }, BUSY_TIMEOUT_MS, (outcome: AskOutcome<StayReply>) => {
      const answer = answerOf(outcome);
      done(answer.ok ? { ok: true, value: answer.value.stays } : answer);
    });
  }

  removeMember(node: NodeName, done: Done<boolean>): void {
    const membership = localRef<MembershipCommand>('membership');
    const request = { type: 'removeMember', node } as const;
    this.#context.ask(membership, request, BUSY_TIMEOUT_MS, (outcome: AskOutcome<MemberRemoval>) => {
      const answer = answerOf(outcome);
      done(answer.ok ? { ok: true, value: answer.value.isRemoved } : answer);
    });
  }

  leave(node: NodeName | null, done: Done<readonly ClusterMember[]>): void {
    const membership: Ref<MembershipCommand> = { actor: 'membership', node };
    this.#context.ask(membership, { type: 'leave' }, LEAVE_TIMEOUT_MS, (outcome: AskOutcome<LeaveReply>) => {
      const answer = answerOf(outcome);
      if (!answer.ok) done(answer);
      else if (answer.value.type === 'leaves') done({ ok: true, value: answer.value.members });
      else done(failure(toApiErrorCode(answer.value.reason)));
    });
  }

  listServers(done: Done<LogServers>): void {
    const log = localRef<LogCommand>('log');
    this.#context.ask(log, { type: 'listServers' }, SERVERS_TIMEOUT_MS, (outcome: AskOutcome<ServersReply>) =>
      done(answerOf(outcome)),
    );
  }

  removeServer(id: string, done: Done<null>): void {
    const log = localRef<LogCommand>('log');
    const request = { type: 'removeServer', id: voterId(id) } as const;
    this.#context.ask(log, request, SERVERS_TIMEOUT_MS, (outcome: AskOutcome<RemovalReply>) => {
      const answer = answerOf(outcome);
      if (!answer.ok) done(answer);
      else if (answer.value.type === 'accepted') done({ ok: true, value: null });
      else done(failure(toApiErrorCode(answer.value.reason)));
    });
  }

  takeOver(clusterId: string, done: Done<TakeOverReport>): void {
    this.#leader.request<TakeOverReport>({ type: 'takeOver', clusterId }, TAKE_OVER_TIMEOUT_MS, (outcome) =>
      done(answerOf(outcome)),
    );
  }

  listChannels(done: Done<readonly NotificationChannel[]>): void {
    const notifier = localRef<NotifierCommand>('notifier');
    const answered = (outcome: AskOutcome<readonly NotificationChannel[]>): void => done(answerOf(outcome));
    this.#context.ask(notifier, { type: 'listChannels' }, SERVERS_TIMEOUT_MS, answered);
  }

  hasMailServer(done: (has: boolean | undefined) => void): void {
    const notifier = localRef<NotifierCommand>('notifier');
    const answered = (outcome: AskOutcome<readonly NotificationChannel[]>): void =>
      done(outcome.ok ? outcome.reply.some(({ kind }) => kind === 'mail') : undefined);
    this.#context.ask(notifier, { type: 'listChannels' }, MAIL_SERVER_TIMEOUT_MS, answered);
  }

  listInbound(node: NodeName, job: JobName, done: (requests: readonly InboundRequest[]) => void): void {
    const api: Ref<ApiCommand> = { actor: 'api', node };
    const answered = (outcome: AskOutcome<readonly InboundRequest[]>): void => done(outcome.ok ? outcome.reply : []);
    this.#context.ask(api, { type: 'listInboundRequests', job }, INBOUND_TIMEOUT_MS, answered);
  }

  readOutput(piece: WantedPiece, timeoutMs: number, done: Done<OutputPiece | null>): void {
    const executor: Ref<ReadOutput> = { actor: 'executor', node: nodeOf(piece.id) };
    const answered = (outcome: AskOutcome<OutputPiece | null>): void => done(answerOf(outcome));
    this.#context.ask(executor, { type: 'readOutput', ...piece }, timeoutMs, answered);
  }

  sendTest(to: string, done: Done<TestReport>): void {
    const notifier = localRef<NotifierCommand>('notifier');
    const answered = (outcome: AskOutcome<TestReport>): void => done(answerOf(outcome));
    this.#context.ask(notifier, { type: 'sendTest', to }, notificationLimits.sendMs + SERVERS_TIMEOUT_MS, answered);
  }

  sendSummary(summary: RunSummary, done: Done<SummaryReport>): void {
    const notifier = localRef<NotifierCommand>('notifier');
    const answered = (outcome: AskOutcome<SummaryReport>): void => done(answerOf(outcome));
    const timeoutMs = SUMMARY_READ_MS + notificationLimits.sendMs + SERVERS_TIMEOUT_MS;
    this.#context.ask(notifier, { type: 'sendSummary', summary }, timeoutMs, answered);
  }
}

function answerOf<Reply>(outcome: LeaderOutcome<Reply>): Result<Reply> {
  if (outcome.ok) return { ok: true, value: outcome.reply };
  if (outcome.reason === 'no_leader') return failure('no_leader');
  return failure(outcome.reason === 'rejected' ? 'overloaded' : 'outcome_unknown');
}

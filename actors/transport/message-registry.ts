import type { Server } from '../../src/common/servers.ts';
import type { Epoch, NodeName, WallNs } from '../../src/common/units.ts';
import {
  amount,
  bytes,
  count,
  flag,
  later,
  listOf,
  long,
  mapOf,
  nullable,
  oneOf,
  optional,
  stringMap,
  struct,
  text,
  variants,
} from '../../src/encoding/shapes.ts';
import {
  type KnownLine,
  type LineRef,
  lineStates,
  type MovedLines,
  type ReportedLine,
  requestedJobs,
  schedulers,
} from '../../src/importers/crontab/reported-lines.ts';
import type { MailThread, NotifiedAttempt } from '../../src/notifications/notification.ts';
import { relayedMessage } from '../../src/outbound/relayed.ts';
import { zoneOffer } from '../../src/schedule/zone-offer.ts';
import { inboundRequest } from '../../src/state/inbound/requests.ts';
import { keptOutput, outputPiece } from '../../src/state/outputs/whole-outputs.ts';
import { measurements } from '../../src/state/runs/attempts/attempt-result.ts';
import { ending } from '../../src/state/runs/attempts/endings.ts';
import {
  busyAttempt,
  leaderRequests,
  manualRun,
  outputFields,
  outputPositions,
  receipt,
  refusedAttach,
  refusingNode,
  workerEvents,
} from '../../src/state/runs/attempts/node-messages.ts';
import { causes, startedBy, stopReason } from '../../src/state/runs/records.ts';
import type { ApiCommand, SharedSecretKeys } from '../api/protocol.ts';
import type { CrontabsCommand, CrontabsReply, ListedLines } from '../crontabs/protocol.ts';
import type { DispatcherCommand } from '../dispatcher/protocol.ts';
import type { TakeOverReport } from '../dispatcher/take-over.ts';
import type { ExecutorCommand } from '../executor/protocol.ts';
import type { HubCommand, ProbeReply } from '../hub/protocol.ts';
import type {
  ClockReply,
  LogCommand,
  ReadIndexReply,
  RemovalReply,
  ServersReply,
  SnapshotOpening,
  SnapshotPart,
} from '../log/protocol.ts';
import type { LeaveReply, MembershipCommand, StayReply } from '../membership/protocol.ts';
import type { HandedMessage } from '../notifier/core/handed-messages.ts';
import type { NotifierCommand, TestReport } from '../notifier/protocol.ts';
import type { ProcessorCommand } from '../processor/protocol.ts';
import type { SchedulerCommand } from '../scheduler/protocol.ts';
import type { OriginReply, StateCommand } from '../state/protocol.ts';
import { attemptStart, MessageCodec, type MessageRow, messagesTo, ref } from './message-codec.ts';
import type { TransportCommand } from './protocol.ts';
import { foundingOffer, isBulkRaftMessage, raftMessage } from './raft-messages.ts';
import type { RelayCommand } from './relay/protocol.ts';

/**
 * All messages that may be sent between nodes, each with its code, its type, and its fields in the order on the wire.
 * Nodes may run different releases. So codes and fields are only added at the end. If a release already contains the
 * message, a new field must be wrapped in `added`.
 */
const toLog = messagesTo<LogCommand>('log');
const toExecutor = messagesTo<ExecutorCommand>('executor');
const toDispatcher = messagesTo<DispatcherCommand>('dispatcher');
const toApi = messagesTo<ApiCommand>('api');
const toProcessor = messagesTo<ProcessorCommand>('processor');

const toState = messagesTo<StateCommand>('state');
const toHub = messagesTo<HubCommand>('hub');
const toCrontabs = messagesTo<CrontabsCommand>('crontabs');

const bulk = { isBulk: () => true };
const toAgents = { withAgents: 'to' } as const;
/**
 * All messages from executors use the `bulk` connection, so that they arrive in order. Results can be large, because
 * they include the output.
 */
const ofExecutors = { ...bulk, withAgents: 'from' } as const;

const takeOverReport = struct<TakeOverReport>({
  taken: listOf(text()),
  refused: listOf(struct({ node: text(), reason: oneOf('has_leader', 'other_cluster', 'no_answer') })),
  working: optional(listOf(text())),
});

const readIndexReply = variants<ReadIndexReply>({
  index: [1, struct({ index: count() })],
  refused: [2, struct({ reason: oneOf('not_leader', 'overloaded') })],
});

const server = struct<Server>({ id: text(), name: text(), votes: flag, level: optional(count()) });
const snapshotOpening = variants<SnapshotOpening>({
  opened: [1, struct({ id: text(), index: count(), term: count(), servers: listOf(server) })],
  unavailable: [2, struct({})],
});
const snapshotPart = variants<SnapshotPart>({ part: [1, struct({ records: bytes })], gone: [2, struct({})] });
const serversReply = struct<ServersReply>({
  clusterId: nullable(text()),
  term: count(),
  leader: nullable(text()),
  commit: count(),
  servers: listOf(
    struct({
      id: text(),
      name: text(),
      votes: flag,
      match: nullable(count()),
      silentMs: nullable(amount()),
      copiedPercent: optional(count()),
    }),
  ),
});

const leaveReply = variants<LeaveReply>({
  leaves: [
    1,
    struct({
      members: listOf(
        struct({
          name: text(),
          address: text(),
          port: count(),
          tags: stringMap,
          status: oneOf('none', 'alive', 'leaving', 'left', 'failed'),
          epoch: count(),
          storeId: nullable(text()),
          clusterId: nullable(text()),
          commandLevel: count(),
        }),
      ),
    }),
  ],
  refused: [2, struct({ reason: oneOf('no_majority', 'not_leader') })],
});

const runState = {
  node: text<NodeName>(),
  startedAtNs: long<WallNs>(),
  finishedAtNs: long<WallNs>(),
  outcome: oneOf('running', 'success', 'failed', 'lost'),
};
const handedMessage = variants<HandedMessage>({
  mail: [
    1,
    struct({
      to: text(),
      subject: text(),
      text: text(),
      thread: optional(struct<MailThread>({ id: text(), references: listOf(text()), subject: later(text()) })),
    }),
  ],
  http: [
    2,
    struct({
      method: oneOf('GET', 'POST'),
      url: text(),
      headers: stringMap,
      body: text(),
      accepted: text(),
    }),
  ],
  run: [
    3,
    struct({
      channel: oneOf('mail-host', 'webhook-endpoint', 'pre-webhook-endpoint', 'cronitor-endpoint'),
      ownerEmail: text(),
      run: struct<NotifiedAttempt>({
        ...runState,
        id: text(),
        job: text(),
        runStamp: long(),
        attempt: count(),
        output: text(),
        droppedBytes: optional(count()),
        measured: optional(measurements),
        attempts: listOf(struct(runState)),
        stop: later(nullable(stopReason)),
        cause: later(oneOf(...causes)),
        startedBy: later(startedBy),
        scheduledAtMs: later(amount()),
        isTrial: later(flag),
        isCorrected: later(flag),
        stoppedBy: later(text()),
        ending: later(ending),
        hadNothingToDo: later(flag),
      }),
    }),
  ],
});

const removalReply = variants<RemovalReply>({
  accepted: [1, struct({})],
  refused: [
    2,
    struct({
      reason: oneOf(
        'not_leader',
        'change_in_progress',
        'already_member',
        'not_a_member',
        'already_voter',
        'not_caught_up',
        'no_majority',
        'too_many_servers',
      ),
    }),
  ],
});

const lineRef = { source: text(), id: text(), hash: text() };
const crontabsReply = struct<CrontabsReply>({
  lines: listOf(
    struct<ReportedLine>({
      path: text(),
      line: count(),
      ...lineRef,
      schedule: text(),
      user: text(),
      command: text(),
      hasPassword: flag,
      state: oneOf(...lineStates),
      reason: text(),
    }),
  ),
  notes: listOf(text()),
  jobs: text(),
  timers: listOf(text()),
  cronJobs: listOf(text()),
  problem: text(),
});
const listedLines = struct<ListedLines>({
  version: text(),
  lines: nullable(listOf(struct<KnownLine>({ ...lineRef, isSwitched: flag }))),
});
const movedLines = struct<MovedLines>({
  moved: listOf(struct<LineRef>(lineRef)),
  changed: count(),
  atMs: amount(),
  problem: text(),
});

/** Keeps the place of a field that earlier releases have sent. */
const formerWait = { waitMs: later<undefined>({ write: () => null, read: () => undefined }) };

export const messageRows: readonly MessageRow[] = [
  toLog(1, 'raft', { clusterId: text(), message: raftMessage }, { isBulk: isBulkRaftMessage }),
  toLog(2, 'propose', {
    sequence: count(),
    entry: bytes,
    purpose: oneOf('change', 'launch', 'end', 'deletion'),
    refusals: ref(),
    mayForward: optional(flag),
    level: optional(count()),
    canWait: optional(flag),
  }),
  messagesTo<DispatcherCommand>('dispatcher', 'api', 'state')(3, 'proposalRefused', {
    sequence: count(),
    reason: oneOf('not_leader', 'overloaded', 'storage_full', 'too_large', 'servers_too_old', 'superseded'),
  }),
  toLog(4, 'founding', {
    step: oneOf('ask', 'accept', 'refuse', 'withdraw'),
    from: text(),
    offer: foundingOffer,
  }),
  toLog(5, 'invitation', { clusterId: text() }),
  toLog(6, 'readIndex', {}, { reply: readIndexReply }),

  toState(
    7,
    'openSnapshot',
    { format: optional(count()), needsTurn: optional(flag), isForAll: optional(flag), newestFormat: optional(count()) },
    { reply: snapshotOpening, ...bulk },
  ),
  toState(8, 'readSnapshot', { id: text(), after: bytes }, { reply: snapshotPart, ...bulk }),
  toState(9, 'readOrigin', {}, { reply: struct<OriginReply>({ origin: nullable(count()) }) }),

  toExecutor(
    10,
    'attach',
    {
      term: count(),
      dispatcher: ref(),
      clusterId: optional(text()),
      takesOver: optional(text()),
      receipt: later(receipt),
    },
    toAgents,
  ),
  toExecutor(11, 'start', { term: count(), start: attemptStart, ...formerWait, receipt: later(receipt) }, toAgents),
  toExecutor(12, 'stopExecution', leaderRequests.stopExecution, toAgents),
  toExecutor(13, 'committed', leaderRequests.committed, toAgents),
  toExecutor(14, 'leaseGranted', leaderRequests.leaseGranted, toAgents),
  toExecutor(15, 'watchOutput', { id: text() }, toAgents),
  toExecutor(16, 'watchAllOutput', leaderRequests.watchAllOutput, toAgents),
  toExecutor(17, 'giveUp', leaderRequests.giveUp, toAgents),
  toExecutor(25, 'unwatchOutput', { id: text() }, toAgents),

  toDispatcher(30, 'workerReport', workerEvents.workerReport, ofExecutors),
  toDispatcher(31, 'leaseRenewal', workerEvents.leaseRenewal, ofExecutors),
  toDispatcher(32, 'startAcknowledged', workerEvents.startAcknowledged, ofExecutors),
  toDispatcher(33, 'startRefused', workerEvents.startRefused, ofExecutors),
  toDispatcher(34, 'outputChunk', { ...outputFields, ...outputPositions }, ofExecutors),
  toDispatcher(35, 'executionFinished', workerEvents.executionFinished, ofExecutors),
  toDispatcher(36, 'attachRefused', refusedAttach, ofExecutors),

  // Code 40 was used by a removed message.
  toDispatcher(41, 'listBusy', {}, { reply: listOf(busyAttempt) }),
  toDispatcher(47, 'takeOver', { clusterId: text() }, { reply: takeOverReport }),
  toDispatcher(48, 'listRefusing', {}, { reply: listOf(refusingNode) }),
  toDispatcher(42, 'followOutput', { id: text(), watcher: ref() }),
  toDispatcher(43, 'unfollowOutput', { id: text(), watcher: ref() }),
  toDispatcher(44, 'followAllOutput', { isWanted: flag, watcher: ref() }),
  toApi(45, 'outputArrived', { ...outputFields, job: text(), node: text(), ...outputPositions }, bulk),
  toApi(66, 'dispatcherRestarted', { node: text() }),
  toApi(65, 'shareSecretKeys', { make: flag }, { reply: struct<SharedSecretKeys>({ keys: listOf(text()) }) }),
  toApi(90, 'listInboundRequests', { job: text() }, { reply: listOf(inboundRequest) }),
  toDispatcher(46, 'runByHand', manualRun),

  toExecutor(
    100,
    'readOutput',
    { id: text(), offset: count(), maxBytes: count() },
    { reply: nullable(outputPiece), ...bulk, ...toAgents },
  ),
  toApi(101, 'outputsKept', { node: text(), outputs: listOf(keptOutput) }, ofExecutors),
  toExecutor(102, 'dropOutputs', { ids: listOf(text()) }, toAgents),

  toProcessor(50, 'process', {
    id: text(),
    job: text(),
    node: text(),
    success: flag,
    output: bytes,
    processors: mapOf(stringMap),
    answerTo: ref(),
    runStamp: long(),
    attempt: count(),
    scheduledAtMs: count(),
    startedAtNs: long(),
    finishedAtNs: long(),
    droppedBytes: optional(count()),
    ending: later(ending),
  }),
  toDispatcher(51, 'processed', { id: text(), output: bytes, failedProcessor: optional(text()) }),

  messagesTo<NotifierCommand>('notifier')(
    67,
    'sendForServer',
    { message: handedMessage },
    { reply: struct<TestReport>({ failure: nullable(text()) }), ...bulk },
  ),
  messagesTo<MembershipCommand>('membership')(62, 'leave', {}, { reply: leaveReply, ...toAgents }),
  messagesTo<MembershipCommand>('membership')(
    64,
    'stay',
    {},
    { reply: struct<StayReply>({ stays: flag }), ...toAgents },
  ),
  toLog(60, 'listServers', {}, { reply: serversReply }),
  toLog(61, 'removeServer', { id: text(), epoch: optional(count<Epoch>()) }, { reply: removalReply }),
  toLog(63, 'readClock', {}, { reply: struct<ClockReply>({ wallMs: count() }) }),
  messagesTo<TransportCommand>('transport')(68, 'directTicket', { node: text(), ticket: bytes }),
  messagesTo<SchedulerCommand>('scheduler')(
    110,
    'offerZones',
    { names: listOf(text()), withFiles: flag },
    { reply: zoneOffer },
  ),

  toHub(80, 'toAgents', { server: text(), items: listOf(relayedMessage) }, bulk),
  messagesTo<RelayCommand>('relay')(81, 'fromAgents', { items: listOf(relayedMessage) }, bulk),
  toHub(
    82,
    'probeAgent',
    { agent: text(), session: text(), isOrdered: later(flag) },
    {
      reply: struct<ProbeReply>({ isAlive: flag, isOrdered: later(flag) }),
      isBulk: ({ isOrdered }) => isOrdered === true,
    },
  ),

  toCrontabs(70, 'reportCrontabs', { jobs: oneOf(...requestedJobs) }, { reply: crontabsReply, ...bulk, ...toAgents }),
  toCrontabs(71, 'listLines', { known: text() }, { reply: listedLines, ...bulk, ...toAgents }),
  toCrontabs(
    72,
    'moveLines',
    { to: oneOf(...schedulers), lines: listOf(struct<LineRef>(lineRef)) },
    { reply: movedLines, ...bulk, ...toAgents },
  ),
];

export const messageCodec = new MessageCodec(messageRows);

import type { Envelope } from '../../../src/runtime/envelope.ts';
import { localRef } from '../../../src/runtime/types.ts';

const bytes = new Uint8Array([0, 255, 7]);
const here = localRef('dispatcher');
const raft = { from: 'store-a', to: 'store-b', term: 7 };
const output = { id: '5-b', part: 'live', offset: 12, chunk: bytes, closing: new Uint8Array() };
const finished = {
  type: 'executionFinished',
  id: '5-b',
  job: 'backup',
  startedAtNs: 5n,
  finishedAtNs: 6n,
  success: true,
  output: bytes,
  droppedBytes: 0,
};
const start = {
  id: '5-b',
  job: 'backup',
  stamp: 5n,
  node: 'b',
  epoch: 3,
  runStamp: 1_797_828_736_000_000_000n,
  attempt: 1,
  scheduledAtMs: 1_797_828_736_000,
  cause: 'schedule',
  assignedAtNs: 1_797_828_736_000_000_001n,
  executor: 'shell',
  executorConfig: { command: 'date', ['__proto__']: 'a name like others' },
  processors: { log: { forward: 'true' } },
  retries: 2,
  retry: { intervalMs: 1_000, backoff: 1.5, maxIntervalMs: 60_000 },
  exclusive: true,
  stop: null,
};
const crontabLine = { source: '/etc/crontab', id: '1a2b3c4d', hash: '5e6f7a8b' };
const offer = { clusterId: 'c1', founder: 'store-a', voters: ['store-a', 'store-b'] };

const handedRun = {
  id: '5-b',
  job: 'backup',
  node: 'b',
  runStamp: 5n,
  attempt: 1,
  outcome: 'failed',
  output: 'exit status 1\n',
  startedAtNs: 5n,
  finishedAtNs: 6n,
  attempts: [{ node: 'b', startedAtNs: 5n, finishedAtNs: 6n, outcome: 'failed' }],
};

/**
 * Examples of messages between actors, at least one for each row of `messageRows`. Their encodings are recorded under
 * the same names in test/fixtures/wire/messages.json.
 */
const relayed = { agent: 'web1', session: '5e55', message: new Uint8Array([150, 0]) };

const bodies: Readonly<Record<string, readonly [to: string, body: object]>> = {
  'sendForServer mail': [
    'notifier',
    { type: 'sendForServer', message: { type: 'mail', to: 'a@b.c', subject: 'failed', text: 'no disk' } },
  ],
  'sendForServer http': [
    'notifier',
    {
      type: 'sendForServer',
      message: { type: 'http', method: 'POST', url: 'https://a/b', headers: { A: 'b' }, body: '{}', accepted: '' },
    },
  ],
  'sendForServer run': [
    'notifier',
    {
      type: 'sendForServer',
      message: { type: 'run', channel: 'webhook-endpoint', ownerEmail: 'a@b.c', run: handedRun },
    },
  ],
  'raft preVoteRequest': ['log', raftMessage({ type: 'preVoteRequest', ...raft, lastIndex: 9, lastTerm: 6 })],
  'raft preVoteReply': ['log', raftMessage({ type: 'preVoteReply', ...raft, granted: true })],
  'raft voteRequest': [
    'log',
    raftMessage({ type: 'voteRequest', ...raft, lastIndex: 9, lastTerm: 6, transfer: false }),
  ],
  'raft voteReply': ['log', raftMessage({ type: 'voteReply', ...raft, granted: false })],
  'raft appendRequest': [
    'log',
    raftMessage({
      type: 'appendRequest',
      ...raft,
      prevIndex: 8,
      prevTerm: 6,
      entries: [
        { index: 9, term: 7, kind: 'barrier', payload: new Uint8Array() },
        { index: 10, term: 7, kind: 'command', payload: bytes },
        { index: 2 ** 40, term: 7, kind: 'configuration', payload: bytes },
      ],
      commit: 8,
    }),
  ],
  'raft appendAccepted': ['log', raftMessage({ type: 'appendAccepted', ...raft, match: 10 })],
  'raft appendRejected': [
    'log',
    raftMessage({ type: 'appendRejected', ...raft, rejected: 8, hintIndex: 4, hintTerm: null, hasForgotten: false }),
  ],
  'raft appendRejected, forgotten': [
    'log',
    raftMessage({ type: 'appendRejected', ...raft, rejected: 8, hintIndex: 4, hintTerm: 3, hasForgotten: true }),
  ],
  'raft heartbeatRequest': [
    'log',
    raftMessage({ type: 'heartbeatRequest', ...raft, commit: 8, commitTerm: null, round: 3 }),
  ],
  'raft heartbeatRequest with its term': [
    'log',
    raftMessage({ type: 'heartbeatRequest', ...raft, commit: 8, commitTerm: 6, round: 3 }),
  ],
  'raft heartbeatRequest with an urgent entry': [
    'log',
    raftMessage({ type: 'heartbeatRequest', ...raft, commit: 8, commitTerm: 6, round: 3, urgent: 7 }),
  ],
  'raft appendRequest with an urgent entry': [
    'log',
    raftMessage({ type: 'appendRequest', ...raft, prevIndex: 8, prevTerm: 6, entries: [], commit: 8, urgent: 7 }),
  ],
  directTicket: ['transport', { type: 'directTicket', node: 'a', ticket: new Uint8Array([205, 1, 2]) }],
  toAgents: ['hub', { type: 'toAgents', server: 'a', items: [relayed] }],
  fromAgents: ['relay', { type: 'fromAgents', items: [relayed] }],
  probeAgent: ['hub', { type: 'probeAgent', agent: 'web1', session: '5e55' }],
  'raft heartbeatReply': ['log', raftMessage({ type: 'heartbeatReply', ...raft, round: 3 })],
  'raft snapshotOffer': ['log', raftMessage({ type: 'snapshotOffer', ...raft, index: 6, indexTerm: 5 })],
  openSnapshot: ['state', { type: 'openSnapshot' }],
  listServers: ['log', { type: 'listServers' }],
  leave: ['membership', { type: 'leave' }],
  stay: ['membership', { type: 'stay' }],
  readClock: ['log', { type: 'readClock' }],
  removeServer: ['log', { type: 'removeServer', id: 'store-b' }],
  'removeServer leaving': ['log', { type: 'removeServer', id: 'store-b', epoch: 7 }],
  offerZones: ['scheduler', { type: 'offerZones', names: ['Asia/Tokyo'], withFiles: true }],
  readOrigin: ['state', { type: 'readOrigin' }],
  readSnapshot: ['state', { type: 'readSnapshot', id: '7-6', after: bytes }],
  'raft timeoutNow': ['log', raftMessage({ type: 'timeoutNow', ...raft })],
  propose: ['log', { type: 'propose', sequence: 4, entry: bytes, purpose: 'launch', refusals: here }],
  'propose forwarded': [
    'log',
    { type: 'propose', sequence: 4, entry: bytes, purpose: 'change', refusals: here, mayForward: false },
  ],
  'propose of a level': [
    'log',
    { type: 'propose', sequence: 4, entry: bytes, purpose: 'change', refusals: here, mayForward: false, level: 2 },
  ],
  proposalRefused: ['api', { type: 'proposalRefused', sequence: 4, reason: 'overloaded' }],
  founding: ['log', { type: 'founding', step: 'ask', from: 'store-a', offer }],
  invitation: ['log', { type: 'invitation', clusterId: 'c1' }],
  readIndex: ['log', { type: 'readIndex' }],
  attach: ['executor', { type: 'attach', term: 7, dispatcher: here }],
  'attach of a cluster': ['executor', { type: 'attach', term: 7, dispatcher: here, clusterId: 'c1', takesOver: 'c0' }],
  start: ['executor', { type: 'start', term: 7, start }],
  'start that waits': [
    'executor',
    { type: 'start', term: 7, start: { ...start, processors: null, retry: null, stop: 'replaced' } },
  ],
  'start with params': ['executor', { type: 'start', term: 7, start: { ...start, params: { day: 'monday' } } }],
  'start after others': [
    'executor',
    {
      type: 'start',
      term: 7,
      start: {
        ...start,
        parents: [{ job: 'a', status: 'success', executions: ['4-b'], output: 'done', values: { rows: '12' } }],
      },
    },
  ],
  'start with secrets': [
    'executor',
    {
      type: 'start',
      term: 7,
      start: {
        ...start,
        envSecrets: { PGPASSWORD: 'prod-db' },
        secrets: { values: { 'prod-db': 'hunter22' }, problem: '' },
      },
    },
  ],
  stopExecution: ['executor', { type: 'stopExecution', id: '5-b', graceMs: 5_000, reason: 'request' }],
  committed: ['executor', { type: 'committed', ids: ['5-b', '6-b'] }],
  leaseGranted: ['executor', { type: 'leaseGranted', epoch: 3, sentAtMs: 1_234.567 }],
  'leaseGranted with the last stamp': [
    'executor',
    { type: 'leaseGranted', epoch: 3, sentAtMs: 1_234.567, lastStamp: 9n },
  ],
  'committed with a receipt': [
    'executor',
    { type: 'committed', ids: ['5-b'], receipt: { kind: 'end', value: '5-b', signatures: [new Uint8Array([1, 2])] } },
  ],
  watchOutput: ['executor', { type: 'watchOutput', id: '5-b' }],
  readOutput: ['executor', { type: 'readOutput', id: '5-b', offset: 5_000_000_000, maxBytes: 8_192 }],
  outputsKept: ['api', { type: 'outputsKept', node: 'b', outputs: [{ id: '5-b', job: 'backup' }] }],
  dropOutputs: ['executor', { type: 'dropOutputs', ids: ['5-b'] }],
  unwatchOutput: ['executor', { type: 'unwatchOutput', id: '5-b' }],
  watchAllOutput: ['executor', { type: 'watchAllOutput', isWanted: true }],
  giveUp: ['executor', { type: 'giveUp', ids: [] }],
  workerReport: [
    'dispatcher',
    {
      type: 'workerReport',
      node: 'b',
      epoch: 3,
      sameBoot: true,
      journalSince: 1,
      running: ['5-b'],
      finished: [],
      interrupted: [{ id: '4-b', startedAtNs: 4n }],
    },
  ],
  'workerReport with what the node has seen': [
    'dispatcher',
    {
      type: 'workerReport',
      node: 'b',
      epoch: 3,
      sameBoot: true,
      journalSince: 1,
      running: [],
      finished: [],
      interrupted: [],
      seen: { lastStamp: 9n, lastEnded: '5-b' },
    },
  ],
  'workerReport after a damaged journal': [
    'dispatcher',
    {
      type: 'workerReport',
      node: 'b',
      epoch: 3,
      sameBoot: false,
      journalSince: 3,
      running: [],
      finished: [],
      interrupted: [],
      seen: { lastStamp: 9n, lastEnded: '5-b' },
      isJournalDamaged: true,
    },
  ],
  leaseRenewal: ['dispatcher', { type: 'leaseRenewal', node: 'b', epoch: 3, sentAtMs: 1_234.567, isStopping: false }],
  startAcknowledged: ['dispatcher', { type: 'startAcknowledged', id: '5-b', startedAtNs: 5n }],
  startRefused: ['dispatcher', { type: 'startRefused', id: '5-b', node: 'b', reason: 'other_epoch' }],
  attachRefused: [
    'dispatcher',
    { type: 'attachRefused', node: 'b', reason: 'other_cluster', term: 7, clusterId: 'c1' },
  ],
  'attachRefused of a take-over': [
    'dispatcher',
    { type: 'attachRefused', node: 'b', reason: 'has_leader', term: 7, clusterId: 'c1', takesOver: 'c1' },
  ],
  'attachRefused with what the node has seen': [
    'dispatcher',
    {
      type: 'attachRefused',
      node: 'b',
      reason: 'old_term',
      term: 7,
      clusterId: 'c1',
      seen: { lastStamp: 9n, lastEnded: null },
    },
  ],
  outputChunk: ['dispatcher', { type: 'outputChunk', ...output }],
  'outputChunk with times': ['dispatcher', { type: 'outputChunk', ...output, times: bytes }],
  executionFinished: [
    'dispatcher',
    {
      type: 'executionFinished',
      id: '5-b',
      job: null,
      startedAtNs: 5n,
      finishedAtNs: 6n,
      success: false,
      output: bytes,
      droppedBytes: 100,
    },
  ],
  executionFinishedForGood: [
    'dispatcher',
    {
      type: 'executionFinished',
      id: '5-b',
      job: null,
      startedAtNs: 5n,
      finishedAtNs: 6n,
      success: false,
      output: bytes,
      droppedBytes: 100,
      isFinal: true,
    },
  ],
  'executionFinished with values': ['dispatcher', { ...finished, values: { rows: '12' } }],
  'executionFinished with times': ['dispatcher', { ...finished, outputTimes: bytes }],
  'executionFinished with measurements': [
    'dispatcher',
    { ...finished, measured: { cpuMs: 5, exchange: '> GET / HTTP/1.1\n' } },
  ],
  'executionFinished in a pod': [
    'dispatcher',
    { ...finished, pod: { namespace: 'batch', name: 'a-1-x', node: 'node1', events: ['Pulled: done'] } },
  ],
  'executionFinished with dropped lines': ['dispatcher', { ...finished, droppedLines: 7 }],
  runByHand: [
    'dispatcher',
    {
      type: 'runByHand',
      name: 'backup',
      tags: { dc: 'dc1:1' },
      origin: { node: 'b', actor: 'api', epoch: 2 ** 50, sequence: 7 },
      by: { who: 'ann', from: '10.0.0.1', atMs: 1_700_000_000_000 },
    },
  ],
  'runByHand with input': [
    'dispatcher',
    {
      type: 'runByHand',
      name: 'backup',
      tags: null,
      origin: { node: 'b', actor: 'api', epoch: 1, sequence: 7 },
      input: { params: { day: 'monday' }, command: 'true', node: 'c' },
    },
  ],
  'runByHand on failed nodes': [
    'dispatcher',
    {
      type: 'runByHand',
      name: 'backup',
      tags: null,
      origin: { node: 'b', actor: 'api', epoch: 1, sequence: 7 },
      nodes: ['c'],
      series: { first: 5n, succeeded: ['d'] },
    },
  ],
  listBusy: ['dispatcher', { type: 'listBusy' }],
  reportCrontabs: ['crontabs', { type: 'reportCrontabs', jobs: 'ready' }],
  listLines: ['crontabs', { type: 'listLines', known: '1a2b' }],
  moveLines: ['crontabs', { type: 'moveLines', to: 'carillon', lines: [crontabLine] }],
  takeOver: ['dispatcher', { type: 'takeOver', clusterId: 'c0' }],
  listRefusing: ['dispatcher', { type: 'listRefusing' }],
  followOutput: ['dispatcher', { type: 'followOutput', id: '5-b', watcher: localRef('api') }],
  unfollowOutput: ['dispatcher', { type: 'unfollowOutput', id: '5-b', watcher: localRef('api') }],
  followAllOutput: ['dispatcher', { type: 'followAllOutput', isWanted: true, watcher: localRef('api') }],
  outputArrived: ['api', { ...output, type: 'outputArrived', job: 'backup', node: 'b' }],
  'outputArrived with times': ['api', { ...output, type: 'outputArrived', job: 'backup', node: 'b', times: bytes }],
  dispatcherRestarted: ['api', { type: 'dispatcherRestarted', node: 'b' }],
  listInboundRequests: ['api', { type: 'listInboundRequests', job: 'deploy' }],
  shareSecretKeys: ['api', { type: 'shareSecretKeys', make: true }],
  process: [
    'processor',
    {
      type: 'process',
      id: '5-b',
      job: 'backup',
      node: 'b',
      success: true,
      output: bytes,
      processors: {},
      answerTo: here,
      runStamp: 5n,
      attempt: 1,
      scheduledAtMs: 1_797_828_736_000,
      startedAtNs: 6n,
      finishedAtNs: 7n,
    },
  ],
  processed: ['dispatcher', { type: 'processed', id: '5-b', output: bytes }],
};

const busy = {
  id: '5-b',
  job: 'backup',
  node: 'b',
  runStamp: 5n,
  attempt: 1,
  startedAtNs: 6n,
  latestOutput: bytes,
};

/** Examples of replies, with the type of the request. */
const answers: Readonly<Record<string, readonly [from: string, question: string, body: object]>> = {
  'probeAgent answered': ['hub', 'probeAgent', { isAlive: true }],
  'readIndex answered': ['log', 'readIndex', { type: 'index', index: 12 }],
  'readIndex refused': ['log', 'readIndex', { type: 'refused', reason: 'not_leader' }],
  'openSnapshot answered': [
    'state',
    'openSnapshot',
    { type: 'opened', id: '7-6', index: 6, term: 5, servers: [{ id: 'store-a', name: 'a', votes: true }] },
  ],
  'openSnapshot unavailable': ['state', 'openSnapshot', { type: 'unavailable' }],
  'offerZones answered': [
    'scheduler',
    'offerZones',
    {
      version: '2026f',
      id: '2026f 1a',
      zones: [{ names: ['Cuba'], offsets: [{ from: 1_577_836_800, offset: -18_000 }] }],
    },
  ],
  'readOrigin answered': ['state', 'readOrigin', { origin: 7 }],
  'readSnapshot answered': ['state', 'readSnapshot', { type: 'part', records: bytes }],
  'readSnapshot gone': ['state', 'readSnapshot', { type: 'gone' }],
  'takeOver answered': ['dispatcher', 'takeOver', { taken: ['a'], refused: [{ node: 'b', reason: 'has_leader' }] }],
  'takeOver answered with nodes that worked before': [
    'dispatcher',
    'takeOver',
    { taken: [], refused: [], working: ['a'] },
  ],
  'listRefusing answered': ['dispatcher', 'listRefusing', [{ node: 'b', reason: 'other_cluster', clusterId: 'c1' }]],
  'listServers answered': [
    'log',
    'listServers',
    {
      clusterId: 'c1',
      term: 7,
      leader: 'store-a',
      commit: 12,
      servers: [
        { id: 'store-a', name: 'a', votes: true, match: 12, silentMs: 1.5 },
        { id: 'store-b', name: '', votes: false, match: null, silentMs: null },
      ],
    },
  ],
  'leave accepted': [
    'membership',
    'leave',
    {
      type: 'leaves',
      members: [
        {
          name: 'b',
          address: '10.0.0.2',
          port: 8_946,
          tags: { dc: 'dc1' },
          status: 'left',
          epoch: 3,
          storeId: 'store-b',
          clusterId: null,
          commandLevel: 1,
        },
      ],
    },
  ],
  stays: ['membership', 'stay', { stays: true }],
  'leave refused': ['membership', 'leave', { type: 'refused', reason: 'no_majority' }],
  'removeServer accepted': ['log', 'removeServer', { type: 'accepted' }],
  'removeServer refused': ['log', 'removeServer', { type: 'refused', reason: 'no_majority' }],
  'readClock answered': ['log', 'readClock', { wallMs: 1_700_000_000_000 }],
  'listInboundRequests answered': [
    'api',
    'listInboundRequests',
    [{ atMs: 1_700_000_000_000, outcome: 'started', reason: '', event: 'push', count: 1, run: 7n }],
  ],
  'shareSecretKeys answered': ['api', 'shareSecretKeys', { keys: ['c2VjcmV0'] }],
  'sendForServer answered': ['notifier', 'sendForServer', { failure: 'no such user' }],
  'listBusy answered': ['dispatcher', 'listBusy', [busy]],
  'reportCrontabs answered': [
    'crontabs',
    'reportCrontabs',
    {
      lines: [
        {
          path: '/etc/crontab',
          line: 3,
          ...crontabLine,
          schedule: '0 3 * * *',
          user: 'root',
          command: 'backup --password=***',
          hasPassword: true,
          state: 'dead',
          reason: 'no such program',
        },
      ],
      notes: ['a note'],
      jobs: '[]',
      timers: ['logrotate'],
      cronJobs: ['shop/report'],
      problem: '',
    },
  ],
  'readOutput answered': ['executor', 'readOutput', { totalBytes: 9, bytes: Uint8Array.of(1, 2) }],
  'readOutput answered with a partial output': [
    'executor',
    'readOutput',
    { totalBytes: 9, bytes: Uint8Array.of(1), isPartial: true },
  ],
  'listLines answered': ['crontabs', 'listLines', { version: '1a2b', lines: [{ ...crontabLine, isSwitched: true }] }],
  'moveLines answered': [
    'crontabs',
    'moveLines',
    { changed: 1, moved: [crontabLine], atMs: 1_797_828_736_000, problem: '1 line was edited' },
  ],
};

/** Envelopes that node `a` sends to other nodes, at least one for each type of message. */
export const nodeMessages: ReadonlyMap<string, Envelope> = new Map<string, Envelope>([
  ...Object.entries(bodies).map(([name, [to, body]]): [string, Envelope] => [
    name,
    { to, from: 'dispatcher', fromNode: 'a', body },
  ]),
  ...Object.entries(answers).map(([name, [from, question, body]]): [string, Envelope] => [
    name,
    { to: 'api', from, fromNode: 'a', replyTo: 2 ** 33, question, body },
  ]),
  ['asked', { to: 'dispatcher', from: 'api', fromNode: 'a', askId: 2 ** 33 + 1, body: { type: 'listBusy' } }],
  ['unanswered', { to: 'api', from: 'dispatcher', fromNode: 'a', replyTo: 4, failed: 'dead', body: null }],
]);

function raftMessage(message: object): object {
  return { type: 'raft', clusterId: 'c1', message };
}

import type { StringMap } from '../../../src/common/string-map.ts';
import {
  constant,
  count,
  flag,
  integer,
  listOf,
  mapOf,
  named,
  nullable,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import { ownTokenName } from '../../../src/state/access/access.ts';
import { hasNode, liveTags } from '../../../src/state/nodes/live-tags.ts';
import { sharedSettingsTag } from '../../../src/state/nodes/targets.ts';
import type { MemberStatus } from '../../membership/protocol.ts';
import { tagsOf } from '../problems/problems.ts';
import { busyJson } from '../runs/executions.ts';
import { ERROR_HEADER, plainAnswer } from '../server/answers.ts';
import { isListed } from '../server/authentication.ts';
import { askCodes, failure, jsonOf } from '../server/documentation.ts';
import { errorHeader } from '../server/errors.ts';
import type { Failure } from '../server/outcomes.ts';
import { refuse } from '../server/refusals.ts';
import { type Reply, route } from '../server/route.ts';
import { reference } from '../server/schemas.ts';
import type { Services } from '../server/services.ts';
import type { LogServer, LogServers } from './cluster-requests.ts';
import { type ClusterMember, findMissingKeyIds } from './cluster-view.ts';
import { cordonJson, cordonSchema } from './cordon-json.ts';

const limits = {
  /** Maximum number of job names in the list of jobs that could not run if a node were drained. */
  listedLostJobs: 20,
} as const;

/** The numbers that Serf uses for the status of a member. */
const statusNumbers: Readonly<Record<MemberStatus, number>> = { none: 0, alive: 1, leaving: 2, left: 3, failed: 4 };

/** The protocol versions of Serf, which are the same for every Dkron node. */
const protocols = {
  ProtocolMin: 1,
  ProtocolMax: 5,
  ProtocolCur: 2,
  DelegateMin: 2,
  DelegateMax: 5,
  DelegateCur: 4,
};

const member = {
  Name: text,
  Addr: text,
  Port: count,
  Tags: stringMap,
  Status: { ...integer(0, 4), description: '0: none, 1: alive, 2: leaving, 3: left, 4: failed.' },
  ProtocolMin: count,
  ProtocolMax: count,
  ProtocolCur: count,
  DelegateMin: count,
  DelegateMax: count,
  DelegateCur: count,
};
const leaderSchema = named('Leader', objectOf(member));
const memberSchema = named(
  'Member',
  objectOf({
    ...member,
    id: text,
    statusText: text,
    cordon: { ...optional(cordonSchema), description: 'Only present if the node may not start new jobs.' },
  }),
);

const socketAddress = objectOf({ IP: text, Port: count, Zone: text });
/** A server in the format of Dkron. */
const regionServer = named(
  'Server',
  objectOf({
    Name: text,
    ID: text,
    Region: text,
    Datacenter: text,
    Port: count,
    Bootstrap: flag,
    Expect: count,
    RaftVersion: count,
    BuildVersion: text,
    Addr: socketAddress,
    RPCAddr: socketAddress,
    Status: count,
  }),
);

const logServer = objectOf({
  id: { ...text, description: "Id of the server's data directory." },
  node_name: text,
  state: oneOf(['leader', 'follower', 'learner']),
  voter: flag,
  entries_behind: {
    ...nullable(integer()),
    description: 'Number of log entries that the server has not received yet. Null if this node is not the leader.',
  },
  silent_ms: { ...nullable(integer()), description: 'Time since the last response to the leader.' },
});

const status = {
  access: 'viewer',
  tag: 'default',
  needsCurrentState: false,
  summary: 'Get the name, version and tags of the node, and the number of cluster members.',
  answers: { 200: ['The node.', named('Status', objectOf({ agent: stringMap, serf: stringMap, tags: stringMap }))] },
  /** Counters that only exist in Serf are 0. */
  handle(
    _: unknown,
    { node, cluster, secretKeys, state }: Pick<Services, 'node' | 'cluster' | 'secretKeys' | 'state'>,
  ) {
    const members = cluster.members();
    const count = (status: MemberStatus): string => String(members.filter((each) => each.status === status).length);
    const lacking = cluster.isReady() ? [...new Set(findMissingKeyIds(secretKeys, state))].join() : '';
    return {
      agent: {
        ...(lacking === '' ? {} : { missing_secrets_key: lacking }),
        name: node.name,
        version: node.version,
      },
      serf: sortedMap({
        members: String(members.length),
        failed: count('failed'),
        left: count('left'),
        health_score: '0',
        member_time: '1',
        event_time: '1',
        query_time: '1',
        intent_queue: '0',
        event_queue: '0',
        query_queue: '0',
        encrypted: String(node.encrypted),
        coordinate_resets: '0',
      }),
      tags: shownTags(members.find(({ name }) => name === node.name)?.tags ?? {}),
    };
  },
} as const;

const getStatus = route('GET /v1', { id: 'status', ...status });
const getStatusWithSlash = route('GET /v1/', { id: 'statusWithSlash', ...status });

/** As in Dkron, each response contains new random IDs. */
const listMembers = route('GET /v1/members', {
  id: 'getMember',
  tag: 'members',
  summary: 'List all known nodes.',
  access: 'viewer',
  needsCurrentState: false,
  answers: { 200: ['The nodes.', listOf(memberSchema)] },
  handle: (_, { cluster, uuid }: Pick<Services, 'cluster' | 'uuid'>) =>
    cluster.members().map((one) => ({
      ...memberJson(one),
      id: uuid(),
      statusText: one.status,
      ...(one.cordon === undefined ? {} : { cordon: cordonJson(one.cordon) }),
    })),
});

const listRefusingNodes = route('GET /v1/members/refusing', {
  id: 'getRefusingMembers',
  tag: 'members',
  summary: 'List running nodes that refuse jobs from this cluster, because they belong to another cluster.',
  access: 'viewer',
  needsCurrentState: false,
  answers: {
    200: [
      'The nodes.',
      listOf(
        objectOf({
          node: text,
          reason: {
            ...oneOf(['other_cluster', 'has_leader']),
            description: '`has_leader`: the other cluster still has a leader.',
          },
          cluster: { ...text, description: 'The id of the other cluster.' },
        }),
      ),
    ],
  },
  errors: askCodes,
  handle:
    (_, { requests }: Pick<Services, 'requests'>) =>
    ({ whenDone }) =>
      requests.listRefusing(
        whenDone((nodes) => nodes.map(({ node, reason, clusterId: cluster }) => ({ node, reason, cluster }))),
      ),
});

/** If there is no leader, the response is status 500 with the body `null`, as in Dkron. */
const getLeader = route('GET /v1/leader', {
  id: 'getLeader',
  tag: 'default',
  summary: 'Get the leader.',
  access: 'viewer',
  needsCurrentState: false,
  answers: { 200: ['The leader.', leaderSchema] },
  responses: failure('leader_unknown', { 'text/plain': { schema: constant('null') } }),
  handle({ call }, { cluster }: Pick<Services, 'cluster'>) {
    const leader = cluster.members().find(({ name }) => name === cluster.leader());
    if (leader !== undefined) return memberJson(leader);
    const { headers, ...answer } = plainAnswer(500, 'text/plain; charset=utf-8', 'null');
    const error = errorHeader('leader_unknown', call.messageOf({ code: 'leader_unknown', message: '' }));
    return () => call.answer({ ...answer, headers: [...headers, [ERROR_HEADER, error]] });
  },
});

/**
 * Removes the tags that Dkron's nodes don't have and clients don't need. `GET /v1/load` returns the start time of the
 * process, and `GET /v1/problems` the differences between the settings of the servers.
 */
const shownTags = ({ carillon_started: _, [sharedSettingsTag]: __, ...tags }: StringMap): StringMap => sortedMap(tags);

const memberJson = ({ name, address, port, tags, status }: ClusterMember): ValueOf<typeof leaderSchema> => ({
  Name: name,
  Addr: address,
  Port: port,
  Tags: shownTags(tags),
  Status: statusNumbers[status],
  ...protocols,
});

const getIsLeader = route('GET /v1/isleader', {
  id: 'getIsLeader',
  tag: 'default',
  summary: 'Check whether this node is the leader.',
  access: 'viewer',
  needsCurrentState: false,
  answers: { 200: ['This node is the leader.', constant('I am a leader')] },
  responses: failure('not_leader', jsonOf(constant('I am a follower'))),
  handle: ({ call }, { cluster }: Pick<Services, 'cluster'>) =>
    cluster.isLeader()
      ? 'I am a leader'
      : () => call.json(404, '"I am a follower"', [[ERROR_HEADER, errorHeader('not_leader')]]),
});

/** This node leaves the cluster when its executions have ended. */
const leave = route('POST /v1/leave', {
  id: 'leave',
  tag: 'default',
  summary: 'Make this node leave the cluster.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: { 200: ['The servers, by region.', mapOf(listOf(regionServer))] },
  emptyErrors: askCodes,
  handle:
    (_, { requests, writes, node }: Pick<Services, 'requests' | 'writes' | 'node'>) =>
    ({ whenDone }) =>
      requests.leave(
        null,
        whenDone((members) => {
          writes.recordAuditEntry('node_drained', node.name);
          const regions = new Map<string, readonly ValueOf<typeof regionServer>[]>();
          for (const one of members) {
            if (one.tags.server !== 'true') continue;
            const region = one.tags.region ?? node.region;
            regions.set(region, [...(regions.get(region) ?? []), regionServerJson(one, region)]);
          }
          return sortedMap(Object.fromEntries(regions));
        }),
      ),
});

const isRunning = ({ status }: ClusterMember): boolean => status === 'alive' || status === 'leaving';

export const findMember = ({ cluster }: Pick<Services, 'cluster'>, node: string): ClusterMember =>
  cluster.members().find(({ name }) => name === node) ??
  refuse('node_not_found', `the node ${node} does not exist: GET /v1/members lists all nodes`);

export type Requesting = Pick<Services, 'cluster' | 'requests' | 'writes'>;

/** For nodes that will not return, for example after a crash. */
const removeMember = route('DELETE /v1/members/:node', {
  id: 'removeMember',
  tag: 'members',
  summary: 'Remove a node that is offline and will not return from the list of nodes.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: { 200: ['The node was removed.', objectOf({ removed: text })] },
  errors: ['node_not_found', 'node_running', 'server_needed', ...askCodes],
  handle({ path: { node: name } }, services: Requesting) {
    const { requests, writes } = services;
    const found = findMember(services, name);
    const refuseRunning = (): never =>
      refuse(
        'node_running',
        `the node ${name} is running, so it was not removed. To make it leave the cluster, use 'carillon drain ${name}' or POST /v1/members/${encodeURIComponent(name)}/drain`,
      );
    if (isRunning(found)) refuseRunning();
    const remove: Reply<{ readonly removed: string }> = ({ whenDone }) =>
      requests.removeMember(
        found.name,
        whenDone((isRemoved) => {
          if (!isRemoved) refuseRunning();
          writes.recordAuditEntry('node_removed', name);
          // Another machine that joins with this name later must be able to run jobs.
          if (found.cordon !== undefined)
            writes.propose({ type: 'setCordon', node: found.name, value: null }, () => undefined);
          return { removed: name };
        }),
      );
    if (found.tags.server !== 'true') return remove;
    return ({ whenDone }) =>
      requests.listServers(
        whenDone(({ servers }) => {
          const server = servers.find((each) => each.name === name);
          if (server === undefined) return remove;
          return refuse(
            'server_needed',
            `the server ${name} still has a vote. If it will not return, first remove it from the servers with 'carillon raft remove-peer --peer-id ${server.id}' or DELETE /v1/servers/${server.id}`,
          );
        }),
      );
  },
});

/** The node gets no new work, and leaves the cluster when its running executions have ended. */
const drainNode = route('POST /v1/members/:node/drain', {
  id: 'drainMember',
  tag: 'members',
  summary: 'Drain a node: it starts no new jobs, waits for its running ones, leaves the cluster and stops.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: { 202: ['The node is draining.', objectOf({ draining: text })] },
  errors: ['node_not_found', 'server_needed', ...askCodes],
  handle({ path: { node: name } }, services: Requesting) {
    const found = findMember(services, name);
    if (!isRunning(found))
      refuse(
        'node_not_found',
        `the node ${name} is not running, so it cannot be drained. If it will not return, remove it from the list with 'carillon members --remove ${name}' or DELETE /v1/members/${encodeURIComponent(name)}`,
      );
    return ({ answer, refuse }) =>
      services.requests.leave(found.name, (outcome) => {
        if (outcome.ok) {
          services.writes.recordAuditEntry('node_drained', name);
          answer({ draining: name });
        } else explainRemoval(services, outcome.failure, name, refuse);
      });
  },
});

const previewDrain = route('GET /v1/members/:node/drain', {
  id: 'previewDrain',
  tag: 'members',
  summary: 'List the enabled jobs that only this node can run. If it is drained or cordoned, they do not run.',
  access: 'operator of all jobs',
  answers: {
    200: ['The number of these jobs, and the names of the first ones.', objectOf({ total: count, jobs: listOf(text) })],
  },
  errors: ['node_not_found'],
  handle({ path }, services: Pick<Services, 'cluster' | 'jobIndex'>) {
    const { name: node } = findMember(services, path.node);
    const members = services.cluster.regionMembers();
    const others = members.filter(({ name }) => name !== node);
    const itself = members.filter(({ name }) => name === node).map(({ cordon: _, ...member }) => member);
    const [before, after] = [liveTags([...others, ...itself]), liveTags(others)];
    const isLost = (tagPairs: string): boolean => {
      const tags = tagsOf(tagPairs);
      return hasNode(tags, before) && !hasNode(tags, after);
    };
    return ({ answer }) =>
      services.jobIndex((index) => {
        const { total, names } = index.requiring(isLost, limits.listedLostJobs);
        answer({ total, jobs: names });
      });
  },
});

const cancelDrain = route('DELETE /v1/members/:node/drain', {
  id: 'undrainMember',
  tag: 'members',
  summary: 'Cancel the drain of an agent.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: { 200: ['The agent accepts new jobs again.', objectOf({ node: text })] },
  errors: ['node_not_found', 'not_draining', ...askCodes],
  handle({ path }, services: Requesting) {
    const { name } = findMember(services, path.node);
    return ({ whenDone }) =>
      services.requests.cancelLeave(
        name,
        whenDone((isCancelled) => {
          if (!isCancelled) refuse('not_draining');
          services.writes.recordAuditEntry('node_taken_back', name);
          return { node: name };
        }),
      );
  },
});

const takeOver = route('POST /v1/clusters/:cluster/take-over', {
  id: 'takeOverCluster',
  tag: 'default',
  summary:
    'Move the nodes of a former cluster to this one, after its backup was restored here. Nodes refuse if the former cluster still has a leader.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: {
    200: [
      '`taken`: nodes that were moved. `refused`: nodes that refused. `working`: nodes that already belonged to this cluster.',
      objectOf({
        taken: listOf(text),
        refused: listOf(objectOf({ node: text, reason: oneOf(['has_leader', 'other_cluster', 'no_answer']) })),
        working: optional(listOf(text)),
      }),
    ],
  },
  errors: askCodes,
  handle:
    ({ path: { cluster } }, { requests, writes }: Pick<Services, 'requests' | 'writes'>) =>
    ({ whenDone }) =>
      requests.takeOver(
        cluster,
        whenDone(({ taken, refused, working }) => {
          writes.recordAuditEntry('cluster_taken_over', cluster);
          return { taken, refused, ...(working === undefined ? {} : { working }) };
        }),
      ),
});

function regionServerJson(
  { name, address, tags, status }: ClusterMember,
  region: string,
): ValueOf<typeof regionServer> {
  const [, host = '', rpcPort = '0'] = /^(.*):([0-9]+)$/.exec(tags.rpc_addr ?? `${address}:0`) ?? [];
  const expect = Number.parseInt(tags.expect ?? '0', 10);
  const port = Number(rpcPort);
  return {
    Name: name,
    ID: name,
    Region: region,
    Datacenter: tags.dc ?? '',
    Port: port,
    Bootstrap: tags.bootstrap === '1',
    Expect: Number.isNaN(expect) ? 0 : expect,
    RaftVersion: 0,
    BuildVersion: tags.version ?? '',
    Addr: { IP: address, Port: port, Zone: '' },
    RPCAddr: { IP: host, Port: port, Zone: '' },
    Status: statusNumbers[status],
  };
}

const listBusy = route('GET /v1/busy', {
  id: 'busy',
  tag: 'default',
  summary: 'List running executions with their latest output.',
  access: 'viewer of their jobs',
  needsCurrentState: false,
  answers: { 200: ['The executions, oldest first.', listOf(reference('Execution'))] },
  emptyErrors: askCodes,
  handle:
    ({ caller, call }, { requests }: Pick<Services, 'requests'>) =>
    ({ whenDone }) =>
      requests.listBusy(
        whenDone((executions) => {
          const theirs = executions.filter(({ job }) => isListed(caller, job));
          const sorted = theirs.toSorted((a, b) =>
            a.startedAtNs < b.startedAtNs ? -1 : Number(a.startedAtNs > b.startedAtNs),
          );
          return () => call.list(sorted.map(busyJson));
        }),
      ),
});

const pausing = {
  tag: 'default',
  needsCurrentState: false,
  answers: { 200: ['Whether this node accepts new jobs.', named('Pause', objectOf({ paused: flag }))] },
} as const;

const getPause = route('GET /v1/pause', {
  ...pausing,
  id: 'pauseStatus',
  summary: 'Check whether this node accepts new jobs.',
  access: 'viewer',
  handle: (_, { pause }: Pick<Services, 'pause'>) => ({ paused: pause.isPaused }),
});

const pause = route('POST /v1/pause', {
  ...pausing,
  id: 'pause',
  summary: 'Accept no new jobs on this node until it restarts.',
  access: 'admin',
  isVital: true,
  handle: (_, services: Pausing) => setPause(services, true),
});

const unpause = route('POST /v1/unpause', {
  ...pausing,
  id: 'unpause',
  summary: 'Accept new jobs again.',
  access: 'admin',
  handle: (_, services: Pausing) => setPause(services, false),
});

type Pausing = Pick<Services, 'pause' | 'writes' | 'node' | 'warn'>;

function setPause({ pause, writes, node, warn }: Pausing, isPaused: boolean) {
  pause.isPaused = isPaused;
  writes.recordAuditEntry(isPaused ? 'node_paused' : 'node_unpaused', node.name);
  warn(`New job submissions ${isPaused ? 'paused' : 'resumed'}`, {});
  return { paused: isPaused };
}

const listServers = route('GET /v1/servers', {
  id: 'getServers',
  tag: 'members',
  summary: 'List the servers with their status, as seen by the leader.',
  access: 'viewer',
  needsCurrentState: false,
  answers: {
    200: [
      'The servers.',
      named(
        'Servers',
        objectOf({ cluster_id: nullable(text), term: count, commit_index: count, servers: listOf(logServer) }),
      ),
    ],
  },
  errors: askCodes,
  handle:
    (_, { requests }: Pick<Services, 'requests'>) =>
    ({ whenDone }) =>
      requests.listServers(
        whenDone((all) => ({
          cluster_id: all.clusterId,
          term: all.term,
          commit_index: all.commit,
          servers: all.servers.map((server) => serverJson(server, all)),
        })),
      ),
});

/** The server is identified by the name of its node or the ID of its store. */
const removeServer = route('DELETE /v1/servers/:server', {
  id: 'removeServer',
  tag: 'members',
  summary: 'Permanently remove a failed server from the Raft cluster.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: { 200: ['The server was removed.', objectOf({ removed: logServer })] },
  errors: ['server_not_found', 'server_needed', 'change_in_progress', ...askCodes],
  handle:
    ({ path: { server: wanted } }, services: Pick<Services, 'requests' | 'writes' | 'state'>) =>
    ({ whenDone }) =>
      services.requests.listServers(
        whenDone((all) => {
          const matching = all.servers.filter(({ id, name }) => id === wanted || name === wanted);
          const [server] = matching;
          if (server === undefined || matching.length > 1) {
            const known = all.servers.map(({ id, name }) => `${name} (${id})`).join(', ');
            const message = `id "${wanted}" was not found in the Raft configuration, which contains ${known}`;
            return refuse('server_not_found', message);
          }
          return ({ answer, refuse }) =>
            services.requests.removeServer(server.id, (outcome) => {
              if (outcome.ok) {
                services.writes.recordAuditEntry('server_removed', server.name);
                revokeTokenOf(services, server.name);
                answer({ removed: serverJson(server, all) });
              } else explainRemoval(services, outcome.failure, server.name, refuse);
            });
        }),
      ),
});

/**
 * Explains why the server can't be removed. If it is the only voting server, the usual message about a majority would
 * be confusing.
 */
function explainRemoval(
  { requests }: Pick<Services, 'requests'>,
  failure: Failure,
  name: string,
  refuse: (failure: Failure) => void,
): void {
  if (failure.code !== 'server_needed') {
    refuse(failure);
    return;
  }
  requests.listServers((outcome) => {
    const voters = outcome.ok ? outcome.value.servers.filter(({ votes }) => votes) : [];
    const isLast = voters.length === 1 && voters[0]?.name === name;
    const message = `${name} is the only voting server, so no jobs would run without it. First start another server, and wait until 'carillon raft list-peers' shows it as a voter. To only stop ${name}, end its process instead`;
    refuse(isLast ? { code: failure.code, message } : failure);
  });
}

/**
 * Revokes the admin token of the removed server, because its machine may get a new owner. If the server is still
 * running, it creates a new token.
 */
function revokeTokenOf({ state, writes }: Pick<Services, 'state' | 'writes'>, node: string): void {
  const left = state.access.tokens().find(({ name }) => name === ownTokenName(node));
  if (left !== undefined)
    writes.changeAccess({ type: 'removeToken', hash: left.hash, name: left.name }, () => undefined);
}

const serverJson = (
  { id, name, votes, match, silentMs }: LogServer,
  { leader, commit }: LogServers,
): ValueOf<typeof logServer> => ({
  id,
  node_name: name,
  state: id === leader ? 'leader' : votes ? 'follower' : 'learner',
  voter: votes,
  entries_behind: match === null ? null : Math.max(0, commit - match),
  silent_ms: silentMs,
});

export const clusterRoutes = [
  getStatus,
  getStatusWithSlash,
  listMembers,
  listRefusingNodes,
  removeMember,
  previewDrain,
  drainNode,
  cancelDrain,
  takeOver,
  getLeader,
  getIsLeader,
  leave,
  listServers,
  removeServer,
  listBusy,
  getPause,
  pause,
  unpause,
];

import type { StringMap } from '../../../src/common/string-map.ts';
import { mapInSlices } from '../../../src/common/time-slices.ts';
import {
  count,
  flag,
  integer,
  listOf,
  named,
  objectOf,
  oneOf,
  optional,
  stringMap,
  text,
  time,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import { isRestarting } from '../../../src/state/nodes/handovers.ts';
import { isUsable, tokenIdOf } from '../../../src/state/nodes/registration.ts';
import { inboundUrlTag, outboundTag, sharedSettingsTag } from '../../../src/state/nodes/targets.ts';
import type { MemberStatus } from '../../membership/protocol.ts';
import { timeOf } from '../server/answers.ts';
import { askCodes, writeCodes } from '../server/documentation.ts';
import { refuse } from '../server/refusals.ts';
import { propose, type Reply, replyInSlices, route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { ClusterMember } from './cluster-view.ts';
import { cordonJson, cordonSchema } from './cordon-json.ts';
import { findOutboundAgent } from './outbound-agents.ts';
import { findLapsedHost } from './short-lived-hosts.ts';

/** The numbers that Serf uses for the status of a member. */
export const statusNumbers: Readonly<Record<MemberStatus, number>> = {
  none: 0,
  alive: 1,
  leaving: 2,
  left: 3,
  failed: 4,
};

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
export const leaderSchema = named('Leader', objectOf(member));
export const memberSchema = named(
  'Member',
  objectOf({
    ...member,
    id: text,
    statusText: text,
    is_restarting: optional({ ...flag, description: 'True while the node is away for a handover. Its jobs continue.' }),
    cordon: { ...optional(cordonSchema), description: 'Only present if the node may not start new jobs.' },
    last_contact: {
      ...optional(time),
      description: 'When an outbound agent was last connected. The current time if it still is.',
    },
  }),
);

type MemberSources = Pick<Services, 'uuid' | 'state' | 'nowMs'>;

/** As in Dkron, each response contains new random IDs. */
export const listedMemberJson = (sources: MemberSources, member: ClusterMember): ValueOf<typeof memberSchema> => ({
  ...memberJson(member),
  id: sources.uuid(),
  statusText: member.status,
  is_restarting: isRestarting(sources.state, member, sources.nowMs()) || undefined,
  last_contact: lastContactOf(sources, member),
  ...(member.cordon === undefined ? {} : { cordon: cordonJson(member.cordon) }),
});

/** Number of members that are described in one slice. */
const MEMBERS_PER_SLICE = 500;

const listMembers = route('GET /v1/members', {
  id: 'getMember',
  tag: 'members',
  summary: 'List all known nodes.',
  access: 'viewer',
  needsCurrentState: false,
  answers: { 200: ['The nodes.', listOf(memberSchema)] },
  handle: (_, services: MemberSources & Pick<Services, 'cluster' | 'after'>) => {
    const toJson = (member: ClusterMember) => listedMemberJson(services, member);
    return replyInSlices(services, mapInSlices(services.cluster.members(), MEMBERS_PER_SLICE, toJson));
  },
});

/** Undefined if the agent was never connected, or if its server has failed before it could record the end. */
function lastContactOf({ state, nowMs }: Pick<Services, 'state' | 'nowMs'>, member: ClusterMember): string | undefined {
  const session = outboundTag in member.tags ? state.get('agentSessions', member.name) : undefined;
  if (session === undefined) return undefined;
  if (session.end !== null) return timeOf(session.end.atMs);
  return isRunning(member) ? timeOf(nowMs()) : undefined;
}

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

/**
 * Removes the tags that Dkron's nodes don't have and clients don't need. `GET /v1/load` returns the start time of the
 * process, and `GET /v1/problems` the differences between the settings of the servers.
 */
export const shownTags = ({
  carillon_started: _,
  [sharedSettingsTag]: __,
  [inboundUrlTag]: ___,
  ...tags
}: StringMap): StringMap => sortedMap(tags);

export const memberJson = ({ name, address, port, tags, status }: ClusterMember): ValueOf<typeof leaderSchema> => ({
  Name: name,
  Addr: address,
  Port: port,
  Tags: shownTags(tags),
  Status: statusNumbers[status],
  ...protocols,
});

export const isRunning = ({ status }: ClusterMember): boolean => status === 'alive' || status === 'leaving';

export const findMember = ({ cluster }: Pick<Services, 'cluster'>, node: string): ClusterMember =>
  cluster.members().find(({ name }) => name === node) ??
  refuse('node_not_found', `the node ${node} does not exist: GET /v1/members lists all nodes`);

export type Requesting = Pick<Services, 'cluster' | 'requests' | 'writes'>;

const removal = objectOf({
  removed: text,
  outbound: { ...optional(flag), description: 'True for an outbound agent, which can only return with a token.' },
  registration_token: {
    ...optional(text),
    description: 'The ID of the token with which the agent has registered, if this token can still be used.',
  },
});

/** For nodes that will not return, for example after a crash. */
const removeMember = route('DELETE /v1/members/:node', {
  id: 'removeMember',
  tag: 'members',
  summary: 'Remove a node that is offline and will not return from the list of nodes, or revoke an outbound agent.',
  access: 'admin',
  needsCurrentState: false,
  isVital: true,
  answers: { 200: ['The node was removed.', removal] },
  errors: ['node_not_found', 'node_running', 'server_needed', ...askCodes, ...writeCodes],
  handle({ path: { node: name } }, services: Requesting & Pick<Services, 'state' | 'nowMs'>) {
    const { requests, writes, state, nowMs } = services;
    const agent = findOutboundAgent(services, name) ?? findLapsedHost(services, name);
    if (agent !== undefined) {
      return propose(writes, { type: 'removeAgent', name: agent.name, nowMs: nowMs() }, () => {
        const token = state.get('registrationTokens', agent.token);
        const isOpen = token !== undefined && isUsable(token, nowMs());
        return { removed: name, outbound: true, ...(isOpen ? { registration_token: tokenIdOf(agent.token) } : {}) };
      });
    }
    const found = findMember(services, name);
    const refuseRunning = (): never =>
      refuse(
        'node_running',
        `the node ${name} is running, so it was not removed. To make it leave the cluster, use 'carillon nodes drain ${name}' (POST /v1/members/${encodeURIComponent(name)}/drain)`,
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
          const release = { type: 'releaseNode', node: found.name, nowMs: nowMs() } as const;
          return propose(writes, release, () => ({ removed: name }));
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
            `the server ${name} still has a vote. If it will not return, first remove it from the servers with 'carillon nodes raft remove-peer --peer-id ${server.id}' (DELETE /v1/servers/${server.id})`,
          );
        }),
      );
  },
});

export const memberRoutes = [listMembers, listRefusingNodes, removeMember];

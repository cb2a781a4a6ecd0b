import {
  constant,
  count,
  flag,
  integer,
  listOf,
  named,
  nullable,
  objectOf,
  oneOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { ownTokenName } from '../../../src/state/access/access.ts';
import { ERROR_HEADER, plainAnswer } from '../server/answers.ts';
import { askCodes, failure, jsonOf } from '../server/documentation.ts';
import { errorHeader } from '../server/errors.ts';
import type { Failure } from '../server/outcomes.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { LogServer, LogServers } from './cluster-requests.ts';
import { leaderSchema, memberJson } from './members.ts';

/**
 * Explains why the server can't be removed. If it is the only voting server, the usual message about a majority would
 * be confusing.
 */
export function explainRemoval(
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
    const message = `${name} is the only voting server, so no jobs would run without it. First start another server, and wait until 'carillon nodes raft list-peers' shows it as a voter. To only stop ${name}, end its process instead`;
    refuse(isLast ? { code: failure.code, message } : failure);
  });
}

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
  copied_percent: optional({
    ...count,
    description: "Only while the server copies the leader's state: how much it has received.",
  }),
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
 * Revokes the admin token of the removed server, because its machine may get a new owner. If the server is still
 * running, it creates a new token.
 */
function revokeTokenOf({ state, writes }: Pick<Services, 'state' | 'writes'>, node: string): void {
  const left = state.access.tokens().find(({ name }) => name === ownTokenName(node));
  if (left !== undefined)
    writes.changeAccess({ type: 'removeToken', hash: left.hash, name: left.name }, () => undefined);
}

const serverJson = (
  { id, name, votes, match, silentMs, copiedPercent }: LogServer,
  { leader, commit }: LogServers,
): ValueOf<typeof logServer> => ({
  id,
  node_name: name,
  state: id === leader ? 'leader' : votes ? 'follower' : 'learner',
  voter: votes,
  entries_behind: match === null ? null : Math.max(0, commit - match),
  silent_ms: silentMs,
  copied_percent: copiedPercent,
});

export const serverRoutes = [getLeader, getIsLeader, listServers, removeServer];

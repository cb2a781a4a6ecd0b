import {
  count,
  flag,
  listOf,
  mapOf,
  named,
  objectOf,
  optional,
  text,
  type ValueOf,
} from '../../../src/encoding/json-schema.ts';
import { sortedMap } from '../../../src/encoding/json-writer.ts';
import { runsOnlyOn } from '../../../src/state/nodes/job-places.ts';
import { askCodes } from '../server/documentation.ts';
import { refuse } from '../server/refusals.ts';
import { route } from '../server/route.ts';
import type { Services } from '../server/services.ts';
import type { ClusterMember } from './cluster-view.ts';
import { findMember, isRunning, type Requesting, statusNumbers } from './members.ts';
import { explainRemoval } from './servers.ts';

const limits = {
  /** Maximum number of job names in the list of jobs that could not run if a node were drained. */
  listedLostJobs: 20,
} as const;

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

/** This node leaves the cluster when its attempts have ended. */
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

/** The node gets no new work, and leaves the cluster when its running attempts have ended. */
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
        `the node ${name} is not running, so it cannot be drained. If it will not return, remove it from the list with 'carillon nodes remove ${name}' (DELETE /v1/members/${encodeURIComponent(name)})`,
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
    200: [
      'The number of these jobs, and the names of the first ones.',
      objectOf({
        total: count,
        jobs: listOf(text),
        is_last_server: optional({ ...flag, description: 'Set if no other server is up.' }),
      }),
    ],
  },
  errors: ['node_not_found'],
  handle({ path }, services: Pick<Services, 'cluster' | 'jobIndex'>) {
    const { name: node } = findMember(services, path.node);
    const servers = services.cluster
      .regionMembers()
      .filter(({ tags, status }) => tags.server === 'true' && status === 'alive');
    const isLast = servers.length === 1 && servers[0]?.name === node;
    return ({ answer }) =>
      services.jobIndex((index) => {
        const jobs = index.enabledWhere(runsOnlyOn(services.cluster.regionMembers(), node));
        answer({ total: jobs.length, jobs: jobs.slice(0, limits.listedLostJobs), is_last_server: isLast || undefined });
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

export const drainRoutes = [previewDrain, drainNode, cancelDrain, leave];

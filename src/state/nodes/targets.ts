import type { StringMap } from '../../common/string-map.ts';
import type { Epoch, NodeName } from '../../common/units.ts';
import { runsOutsideNodes } from '../jobs/executors.ts';
import type { JobDefinition } from '../jobs/records.ts';
import { allowTag, demandOf, demandTag, kindOfJob } from './allow-lists.ts';
import { withCount } from './tag-conditions.ts';

/** The node tag in which servers announce the ids of the secret keys that they have. */
export const secretKeysTag = 'secrets_keys';

/** A node that can run jobs: it is online, connected to this server, in the same region, and its epoch is known. */
export interface Worker {
  readonly node: NodeName;
  readonly epoch: Epoch;
  readonly tags: StringMap;
  /** Maximum number of concurrent attempts (`--max-executions`). Undefined if there is no limit. */
  readonly maxExecutions?: number;
  /** Maximum number of concurrent requests to one host (`--http-connections-per-host`). Undefined for the default. */
  readonly httpConnections?: number;
  /** Whether the node is draining or shutting down. It finishes its current work but gets nothing new. */
  readonly isLeaving?: boolean;
}

/** The tag in which nodes announce their maximum number of attempts. */
export const maxExecutionsTag = 'max_executions';

/** The tag in which nodes announce their number of connections to one host, unless it is the default. */
export const httpConnectionsTag = 'carillon_http_connections';

/** The tag of nodes that run `kubernetes` jobs. */
export const kubernetesTag = 'carillon_kubernetes';

/** If a node has this tag, it only runs jobs that require a certain other tag. The value is the name of that tag. */
export const onlyTag = 'carillon_only';

/** The tag of nodes that let admins manage the crontabs of their host. */
export const crontabsTag = 'carillon_crontabs';

/** The tag in which servers announce the settings that must be the same on all of them. */
export const sharedSettingsTag = 'carillon_settings';

/** The tag in which a node announces why it can't store outputs in S3, as long as it can't. */
export const uploadErrorTag = 'carillon_upload_error';

/** The tag in which a node announces the PID of a keeper, as long as that doesn't respond. */
export const silentKeeperTag = 'carillon_silent_keeper';

/** The tag in which a server announces since when its disk is full, as a Unix time in ms. */
export const diskFullTag = 'carillon_disk_full';

/** The tag in which a node announces the folder in which its jobs start, if that contains its data by accident. */
export const riskyFolderTag = 'carillon_risky_folder';

/** The tags in which a node announces the last day of a certificate, while that is near. */
export const endDateTags = {
  nodes: 'carillon_token_end',
  http: 'carillon_https_end',
  authority: 'carillon_ca_end',
} as const;

/** The tag of outbound agents. Its value is the server that holds, or last held, the connection. */
export const outboundTag = 'carillon_outbound';

/** The tag of an outbound agent whose copy was refused. It names the address of the copy and the time. */
export const copyTag = 'carillon_copy';

/** The tag in which a server announces the URL at which outbound agents reach it. */
export const inboundUrlTag = 'carillon_inbound';

/** The tag of a node that is shutting down. */
export const stoppingTag = 'carillon_stopping';

/** The tag of agents that come and go. Such a node owes nothing while it is away. */
export const shortLivedTag = 'carillon_short_lived';

export const isShortLivedNode = (tags: StringMap | null): boolean => tags?.[shortLivedTag] !== undefined;

/** Binds an instance of a job with `per_node` to its node. Unlike the tag `node`, it can't be configured, and no node announces it. */
export const bindingTag = 'carillon_node';

/**
 * Tags that only the node itself can set. Configured tags with these names are ignored, even if the node doesn't set
 * them, because other nodes would treat an agent with the tag `server` as a server.
 */
const reservedTags = [
  allowTag,
  bindingTag,
  copyTag,
  crontabsTag,
  diskFullTag,
  ...Object.values(endDateTags),
  httpConnectionsTag,
  inboundUrlTag,
  kubernetesTag,
  onlyTag,
  outboundTag,
  riskyFolderTag,
  sharedSettingsTag,
  'carillon_started',
  shortLivedTag,
  stoppingTag,
  silentKeeperTag,
  uploadErrorTag,
  'dc',
  'expect',
  'port',
  'region',
  'rpc_addr',
  secretKeysTag,
  'server',
  'version',
] as const;
export const isReservedTag = (name: string): boolean => reservedTags.some((tag) => tag === name);

const tagsOfProcess: ReadonlySet<string> = new Set([
  diskFullTag,
  ...Object.values(endDateTags),
  inboundUrlTag,
  secretKeysTag,
  sharedSettingsTag,
  silentKeeperTag,
  'carillon_started',
  stoppingTag,
  uploadErrorTag,
]);

/** Leaves out the tags that are only true of the node's current process. */
export const lastingTags = (tags: StringMap): StringMap =>
  Object.fromEntries(Object.entries(tags).filter(([name]) => !tagsOfProcess.has(name)));

/** All tags that nodes set themselves. Users can configure the last two on nodes that don't set them. */
export const ownTags = [...reservedTags, maxExecutionsTag, 'cert_until'] as const;
export type OwnTag = (typeof ownTags)[number];
const ownTagNames: ReadonlySet<string> = new Set(ownTags);
export const isOwnTag = (name: string): boolean => ownTagNames.has(name);

/** Each node has this tag with its name as the value, unless it is configured differently. */
export const nodeTag = 'node';
export const tagsWithName = (node: string, tags: StringMap): StringMap => ({
  [nodeTag]: node,
  ...tags,
  ...bindingOf(node),
});

/** A colon in the value of a tag would begin a number of nodes. */
export const bindingOf = (node: string): StringMap => ({ [bindingTag]: node.replaceAll(':', ' ') });

/** Creates a worker from the tags that its node announces. */
export function workerOf(node: NodeName, epoch: Epoch, announced: StringMap): Worker {
  const tags = tagsWithName(node, announced);
  const maxExecutions = limitIn(tags[maxExecutionsTag]);
  const httpConnections = limitIn(tags[httpConnectionsTag]);
  return { node, epoch, tags, ...(maxExecutions && { maxExecutions }), ...(httpConnections && { httpConnections }) };
}

function limitIn(tag = ''): number | undefined {
  const limit = Number(tag);
  return Number.isSafeInteger(limit) && limit > 0 ? limit : undefined;
}

/** Returns random integers. Simulations use a seeded generator. */
export interface Chooser {
  below(boundExclusive: number): number;
}

/** The part of a job that determines on which nodes it can run. */
export type PlacedJob = Pick<JobDefinition, 'tags' | 'executor' | 'executorConfig'> &
  Partial<Pick<JobDefinition, 'name' | 'savedByOperator'>>;

/** Undefined if each node accepts the job, because an admin has saved it. */
export const demandOfJob = (job: Omit<PlacedJob, 'tags'>): string | undefined =>
  job.savedByOperator === true ? demandOf(kindOfJob(job), job.name ?? '') : undefined;

/** An operator who overrides what a job runs, or where, is treated as if they had saved it. */
export const withOverrides = <Job extends Omit<PlacedJob, 'tags'>>(
  job: Job,
  input: { readonly isByOperator?: true } | undefined,
): Job => (input?.isByOperator === true ? { ...job, savedByOperator: true } : job);

/**
 * Returns the tags that a node needs to run the job: its own ones, one for the job of an operator, and one for a job that
 * runs as a Kubernetes Job. A single node starts such a job, even if its own tags select several.
 */
export function neededTags(job: PlacedJob): StringMap | null {
  const tags = runsOutsideNodes(job) ? { ...job.tags, [kubernetesTag]: withCount('on', 1) } : job.tags;
  const demand = demandOfJob(job);
  return demand === undefined ? tags : { ...tags, [demandTag]: demand };
}

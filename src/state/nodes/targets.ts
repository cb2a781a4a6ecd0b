import type { StringMap } from '../../common/string-map.ts';
import type { Epoch, NodeName } from '../../common/units.ts';
import { runsOutsideNodes } from '../jobs/executors.ts';
import type { JobDefinition } from '../jobs/records.ts';
import type { Target } from '../runs/records.ts';
import type { UntaggedRule } from '../settings/records.ts';

/** The node tag in which servers announce the ids of the secret keys that they have. */
export const secretKeysTag = 'secrets_keys';

/** A node that can run jobs: it is online, connected to this server, in the same region, and its epoch is known. */
export interface Worker {
  readonly node: NodeName;
  readonly epoch: Epoch;
  readonly tags: StringMap;
  /** Maximum number of concurrent executions (`--max-executions`). Undefined if there is no limit. */
  readonly maxExecutions?: number;
  /** Maximum number of concurrent requests to one host (`--http-connections-per-host`). Undefined for the default. */
  readonly httpConnections?: number;
  /** Whether the node is draining or shutting down. It finishes its current work but gets nothing new. */
  readonly isLeaving?: boolean;
}

/** The tag in which nodes announce their maximum number of executions. */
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

/** Binds an instance of a job with `per_node` to its node. Unlike the tag `node`, it can't be configured, and no node announces it. */
export const bindingTag = 'carillon_node';

/**
 * Tags that only the node itself can set. Configured tags with these names are ignored, even if the node doesn't set
 * them, because other nodes would treat an agent with the tag `server` as a server.
 */
const reservedTags = [
  bindingTag,
  copyTag,
  crontabsTag,
  ...Object.values(endDateTags),
  httpConnectionsTag,
  inboundUrlTag,
  kubernetesTag,
  onlyTag,
  outboundTag,
  sharedSettingsTag,
  'carillon_started',
  'carillon_stopping',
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

/** All tags that nodes set themselves. Users can configure the last two on nodes that don't set them. */
export const ownTags = [...reservedTags, maxExecutionsTag, 'cert_until'] as const;
export type OwnTag = (typeof ownTags)[number];
export const isOwnTag = (name: string): boolean => ownTags.some((tag) => tag === name);

/** Each node has this tag with its name as the value, unless it is configured differently. */
export const nodeTag = 'node';
export const tagsWithName = (node: string, tags: StringMap): StringMap => ({
  [nodeTag]: node,
  ...tags,
  ...bindingOf(node),
});

/** A colon in the value of a tag would begin a number of nodes. */
export const bindingOf = (node: string): StringMap => ({ [bindingTag]: node.replaceAll(':', ' ') });

/** Whether jobs with these tags can only run on a certain node. */
export const namesNode = (tags: StringMap | null): boolean =>
  tags !== null && (Object.hasOwn(tags, nodeTag) || Object.hasOwn(tags, bindingTag));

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

/** Value of `cardinality` if the job's tags don't limit the number of nodes. */
export const UNLIMITED = Number.MAX_SAFE_INTEGER;

export interface TagQuery {
  readonly tags: readonly (readonly [key: string, value: string])[];
  readonly cardinality: number;
}

/**
 * Parses tag values with Dkron's rules. `value:count` limits the number of nodes, and the smallest count of all tags
 * applies. A count is only recognised if there is exactly one colon. An invalid count is 0.
 */
export function parseTags(tags: StringMap | null): TagQuery {
  let cardinality = UNLIMITED;
  const clean = Object.entries(tags ?? {}).map(([key, raw]) => {
    const parts = raw.split(':');
    if (parts.length === 2) cardinality = Math.min(cardinality, parseCount(parts[1] ?? ''));
    return [key, parts[0] ?? ''] as const;
  });
  return { tags: clean, cardinality };
}

/**
 * Whether a node can run jobs that need these tags. The first argument is the result of `parseTags`. An outbound agent
 * must be selected by its name or by a tag that an admin gave it.
 */
export const matchesTags = ({ tags }: Pick<TagQuery, 'tags'>, own: StringMap): boolean =>
  tags.every(([key, value]) => own[key] === value) &&
  (own[onlyTag] === undefined || tags.some(([key]) => key === own[onlyTag])) &&
  (own[outboundTag] === undefined || tags.some(([key]) => !isOwnTag(key)));

/** Returns the outbound agents that have all of these tags, but aren't selected by them. */
export function findLeftOutAgents(wanted: StringMap | null, nodes: readonly StringMap[]): readonly string[] {
  const { tags, cardinality } = parseTags(wanted);
  if (tags.length === 0 || cardinality !== UNLIMITED || tags.some(([key]) => !isOwnTag(key))) return [];
  return nodes
    .filter((own) => own[outboundTag] !== undefined && tags.every(([key, value]) => own[key] === value))
    .map((own) => own[nodeTag] ?? '');
}

/**
 * Returns the tags that a node needs to run the job: its own ones, and a further one for a job that runs as a Kubernetes
 * Job. A single node starts such a job, even if its own tags select several.
 */
export const neededTags = (job: Pick<JobDefinition, 'tags' | 'executor' | 'executorConfig'>): StringMap | null =>
  runsOutsideNodes(job) ? { ...job.tags, [kubernetesTag]: 'on:1' } : job.tags;

/** Returns why none of these nodes runs `kubernetes` jobs if the job needs one. Null if there is one or none is needed. */
export const kubernetesProblem = ({ tags }: Pick<TagQuery, 'tags'>, nodes: readonly StringMap[]): string | null =>
  tags.some(([key]) => key === kubernetesTag) && !nodes.some((own) => own[kubernetesTag] !== undefined)
    ? 'no running node runs kubernetes jobs: start one with --kubernetes=on'
    : null;

/**
 * Describes a node on which a job doesn't run only because a tag differs in upper and lower case. Returns null if there
 * is none. Tag names from configuration files are always in lower case, so users can easily get this wrong.
 */
export function describeCaseMismatch(wanted: StringMap | null, nodes: readonly StringMap[]): string | null {
  const { tags } = parseTags(wanted);
  const names: string[] = [];
  let difference = '';
  for (const own of nodes) {
    const missing = tags.filter(([key, value]) => own[key] !== value);
    const [pair] = missing;
    const similar = missing.map((each) => findSimilarTag(each, own));
    const [found] = similar;
    if (pair === undefined || found === undefined || similar.includes(undefined)) continue;
    if (names.length === 0) difference = `the tag ${found.join('=')} instead of ${pair.join('=')}`;
    names.push(own[nodeTag] ?? 'a node');
  }
  const [first, ...others] = names;
  if (first === undefined) return null;
  if (others.length === 0) return `${first} has ${difference}`;
  return `${first} and ${others.length} other ${others.length === 1 ? 'node' : 'nodes'} have ${difference}`;
}

type Tag = readonly [key: string, value: string];

function findSimilarTag([key, value]: Tag, own: StringMap): Tag | undefined {
  // Comparing the lengths first is much faster if there are thousands of nodes.
  return Object.entries(own).find(
    ([otherKey, other]) =>
      otherKey.length === key.length &&
      other.length === value.length &&
      otherKey.toLowerCase() === key.toLowerCase() &&
      other.toLowerCase() === value.toLowerCase(),
  );
}

/** Returns on how many of the matching nodes a job runs at most. `untagged` determines where jobs without tags run. */
export const maxNodesOf = (tags: StringMap | null, untagged: UntaggedRule): number =>
  untagged === 'one' && Object.keys(tags ?? {}).length === 0 ? 1 : parseTags(tags).cardinality;

/** Parses an integer like Go. A number beyond 64 bits is invalid and counts as 0. */
function parseCount(text: string): number {
  if (!/^[+-]?\d+$/.test(text)) return 0;
  const count = Number(text);
  return Math.abs(count) < 2 ** 63 ? count : 0;
}

/**
 * Returns the nodes that match a job's tags. If more match than are needed, those with the lowest rank are chosen, and
 * ties are broken at random.
 */
export function chooseTargets(
  workers: readonly Worker[],
  tags: StringMap | null,
  chooser: Chooser,
  rankOf: (worker: Worker) => number | boolean = () => 0,
  order: ((workers: readonly Worker[]) => readonly Worker[]) | null = null,
  most = UNLIMITED,
): Target[] {
  const query = parseTags(tags);
  const qualifying = workers.filter((worker) => matchesTags(query, worker.tags));
  const wanted = Math.max(0, Math.min(query.cardinality, most, qualifying.length));
  if (wanted === qualifying.length) return qualifying.map(targetOf);
  const take = (from: readonly Worker[], count: number): readonly Worker[] => {
    // Shuffled first, so that ties in `order` are broken at random.
    const drawn = pick(from, order === null ? count : from.length, chooser);
    return order === null ? drawn : order(drawn).slice(0, count);
  };
  const ranked = qualifying.map((worker) => ({ worker, rank: Number(rankOf(worker)) }));
  const chosen: Worker[] = [];
  for (const rank of [...new Set(ranked.map((each) => each.rank))].sort((a, b) => a - b)) {
    const equals = ranked.filter((each) => each.rank === rank).map(({ worker }) => worker);
    chosen.push(...take(equals, Math.min(wanted - chosen.length, equals.length)));
  }
  return chosen.map(targetOf);
}

const targetOf = ({ node, epoch }: Worker): Target => ({ node, epoch });

function pick(workers: readonly Worker[], wanted: number, chooser: Chooser): Worker[] {
  const shuffled = [...workers];
  for (let index = 0; index < wanted && index < shuffled.length - 1; index += 1) {
    const other = index + chooser.below(shuffled.length - index);
    const swapped = shuffled[other];
    const here = shuffled[index];
    if (swapped === undefined || here === undefined) break;
    shuffled[index] = swapped;
    shuffled[other] = here;
  }
  return shuffled.slice(0, wanted);
}

import type { Member, MembershipCommand } from '../../../actors/membership/protocol.ts';
import { epoch, jobName, type NodeName, nodeName, wallMs } from '../../../src/common/units.ts';
import { localRef } from '../../../src/runtime/types.ts';
import { commandLevel } from '../../../src/state/machine/command-levels.ts';
import type { SessionChange } from '../../../src/state/nodes/apply-outbound.ts';
import { Cluster } from '../actions/harness/cluster.ts';
import { MIDNIGHT_MS } from '../actions/harness/starts.ts';

/** Something of which a cluster can store a lot. Apart from other jobs, it belongs to the job `work`. */
interface Dimension {
  /** The smaller size. In the larger cluster, the items have more records than a batch. */
  readonly small: number;
  readonly keys?: object;
  readonly grow: (cluster: Cluster, size: number) => Promise<void>;
  /** A request whose response must contain the size, so that a cluster that has stayed small doesn't pass. */
  readonly proof: readonly [target: string, read: (body: never) => number];
}

export const GROWTH = 10;
export const PING = '5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278';
export const HOOK = '6bf66975-d4c7-4bf5-bcc8-b8d8a82ea278';

const HOUR_MS = 3_600_000;
const REQUESTS_AT_ONCE = 100;
/** Both sizes have the same age, so that their periodic work coincides with the same probes. */
const READY_MS = 60_000;

const usual = { schedule: '0 6 * * *', command: 'work', owner: 'billing', tags: { kind: 'agent' } };
const onOneNode = { ...usual, tags: { node: 'a1' } };
const numbers = (size: number): readonly number[] => Array.from({ length: size }, (_, at) => at);

/** Plans runs whose keys begin with `outcome`, one millisecond apart. */
async function plan(cluster: Cluster, size: number, outcome: string, inMs = 10_000): Promise<void> {
  const firstMs = MIDNIGHT_MS + Math.ceil(cluster.nowMs) + inMs;
  for (const at of numbers(size)) {
    const run = { id: `${outcome}-${at}`, job: jobName('work'), atMs: wallMs(firstMs + at) };
    cluster.server.submit(0, { type: 'planRun', run: { ...run, input: null, by: '', failure: '' }, hasKey: true });
    if (at % REQUESTS_AT_ONCE === 0) await cluster.runFor(50);
  }
}

async function addJobs(cluster: Cluster, size: number): Promise<void> {
  for (const at of numbers(size)) {
    const job = JSON.stringify({ ...onOneNode, name: `other-${at}`, command: 'fails' });
    // A tenth of them fail, so that their problem grows too.
    cluster.server.http.request('POST', at % 10 === 0 ? '/v1/jobs?runoncreate' : '/v1/jobs', job, () => undefined);
    if (at % REQUESTS_AT_ONCE === 0) await cluster.runFor(200);
  }
}

const hostName = (at: number): NodeName => nodeName(`h${at}`);

/** Simulating so many hosts would take minutes, so they are offline. */
async function addHosts(cluster: Cluster, size: number): Promise<void> {
  const nowMs = wallMs(MIDNIGHT_MS + Math.ceil(cluster.nowMs));
  const times = { createdAtMs: nowMs, expiresAtMs: wallMs(nowMs + HOUR_MS) };
  const token = { hash: 'h', name: 'h', isPrefix: true, tags: { kind: 'agent' }, maxUses: size, uses: 0, ...times };
  const report = { epoch: epoch(1), address: '', isLeaving: false, tags: {} };
  const process = { server: nodeName('s1'), address: '', instance: 'i', attempt: 1, serial: 1, report, copy: null };
  const changes = numbers(size).map((at): SessionChange => {
    const name = hostName(at);
    const session = { id: name, ...process, commandLevel, end: { how: 'lost', atMs: nowMs } } as const;
    return { type: 'open', name, after: null, key: name, token: token.hash, session };
  });
  cluster.server.submit(0, { type: 'addRegistrationToken', token });
  cluster.server.submit(0, { type: 'changeAgentSessions', nowMs, changes });
  await listHosts(cluster, size, 'agent');
}

/** Does what `relay` would do, which this cluster lacks. */
export async function listHosts(cluster: Cluster, size: number, kind: string): Promise<void> {
  const host = { address: '127.0.0.1', port: 0, epoch: epoch(1), storeId: null, clusterId: null, commandLevel };
  const tags = { kind, region: 'global', role: 'dkron' };
  const members = numbers(size).map((at): Member => ({ ...host, name: hostName(at), tags, status: 'failed' }));
  const membership = localRef<MembershipCommand>('membership');
  cluster.server.node.send(membership, { type: 'outboundChanged', members, removed: [], isComplete: true });
  await cluster.runFor(5_000);
}

const lengthOf = ({ length }: readonly unknown[]): number => length;
const waiting = ['/v1/jobs/work/planned-counts', (body: { waiting: number }) => body.waiting] as const;

const rows = {
  jobs: { small: 300, grow: addJobs, proof: ['/v1/jobs', lengthOf] },
  instances: {
    small: 260,
    keys: { ...usual, per_node: true },
    grow: addHosts,
    proof: ['/v1/jobs/work/nodes', (body: { total: number }) => body.total],
  },
  'stored runs': {
    small: 300,
    keys: { retention: { count: 10_000 } },
    grow: (cluster, size) => plan(cluster, size, 'succeeds'),
    proof: ['/v1/jobs/work/executions', lengthOf],
  },
  'runs planned for later': {
    small: 500,
    grow: (cluster, size) => plan(cluster, size, 'succeeds', HOUR_MS),
    proof: ['/v1/jobs/work/planned-counts', (body: { later: number }) => body.later],
  },
  // Up to a thousand of them are open runs, which many requests read. With this size, their number doesn't double.
  'queued planned runs': {
    small: 600,
    keys: { pool: 'gate' },
    grow: (cluster, size) => plan(cluster, size + 1, 'hangs'),
    proof: waiting,
  },
  'retrying planned runs': {
    small: 300,
    keys: { retries: 1, retry: { interval: '1h' } },
    grow: (cluster, size) => plan(cluster, size, 'fails'),
    proof: waiting,
  },
  'planned runs that are not done': {
    small: 300,
    grow: (cluster, size) => plan(cluster, size, 'fails'),
    proof: ['/v1/not-repeated-runs?limit=0', (body: { total: number }) => body.total],
  },
} satisfies Record<string, Dimension>;

export type DimensionName = keyof typeof rows;
export const dimensions: Readonly<Record<DimensionName, Dimension>> = rows;
export const dimensionNames = Object.keys(rows) as readonly DimensionName[];

export const workOf = (name: DimensionName): object => ({ name: 'work', ...onOneNode, ...dimensions[name].keys });

/** Starts a cluster with some ordinary jobs, and makes it large in one dimension. */
export async function clusterOf(name: DimensionName, size: number): Promise<Cluster> {
  const cluster = await Cluster.start({ agents: 1 });
  cluster.script = ({ key, command }) => ({
    fails: key.startsWith('fails') || command === 'fails',
    runMs: key.startsWith('hangs') || command === 'hangs' ? HOUR_MS : 100,
    output: 'text',
  });
  await cluster.ask('PUT', '/v1/pools/gate', { size: 1 });
  const jobs = [
    workOf(name),
    { ...onOneNode, name: 'broken', command: 'fails' },
    { ...onOneNode, name: 'slow', command: 'hangs' },
    { name: 'child', command: 'child', after: 'broken' },
    { name: 'beat', schedule: '@daily', heartbeat: {} },
    { name: 'hook', command: 'hook', trigger: { from: 'url' } },
  ];
  await cluster.apply({ jobs });
  await cluster.ask('POST', '/v1/jobs/beat/url', { uuid: PING });
  await cluster.ask('POST', '/v1/jobs/hook/url', { uuid: HOOK });
  for (const job of ['work', 'work', 'broken', 'slow']) {
    await cluster.runFor(1_500);
    await cluster.ask('POST', `/v1/jobs/${job}/run`);
  }
  await dimensions[name].grow(cluster, size);
  await cluster.runTo(READY_MS);
  return cluster;
}

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Effort } from '../frame/effort.ts';
import { atMost, type Reading, type ReadingUnit } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import type { Experiment, Suite } from '../frame/suite.ts';
import { Agents } from '../outbound/agents.ts';
import { Cluster, until } from '../support/cluster.ts';
import { call } from '../support/http.ts';
import { carillon, choosePorts, NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorSeconds } from '../support/processes.ts';

const secondMs = 1_000;

export const outboundSuite: Suite = {
  name: 'outbound',
  about: 'three servers with thousands of outbound agents whose executors start nothing, and one real idle agent',
  isOptional: true,
  async open(scope, effort) {
    const key = `--encrypt=${randomBytes(32).toString('base64')}`;
    // The agents use the address of each server's API. This URL only appears in the printed command.
    const cluster = await Cluster.start(scope, 3, carillon, [
      key,
      '--inbound-url=http://127.0.0.1',
      '--executor-mode=none',
    ]);
    const real = await startRealAgents(scope, cluster, key);
    const count = effort.amount(2_000, 100);
    let connected: Promise<Agents> | undefined;
    const withAgents = (name: string, measure: (agents: Agents) => Promise<readonly Reading[]>): Experiment =>
      experiment(`${count} agents: ${name}`, async () => {
        connected ??= connect(scope, cluster, count, effort.seed);
        return measure(await connected);
      });
    return [
      withAgents('idle', () => idle(cluster, real, effort)),
      withAgents('a job on all of them', (agents) => jobOnAll(cluster, agents)),
      withAgents('the leader is killed', (agents) => failover(cluster, agents, effort)),
      withAgents('a tenth of them is away', (agents) => someAway(cluster, agents, effort)),
    ];
  },
};

const experiment = (name: string, measure: () => Promise<readonly Reading[]>): Experiment => ({
  type: 'experiment',
  name,
  run: async () => ({ readings: await measure(), curves: [] }),
});

const reading = (what: string, unit: ReadingUnit, ours: number, bound: number | null = null): Reading => ({
  what,
  unit,
  ours,
  baseline: null,
  target: bound === null ? null : atMost(bound, ''),
});

const createToken = async (server: NodeProcess, hosts: object): Promise<string> =>
  (await call<{ token: string }>(server, '/v1/registration-tokens', hosts)).token;

const createJob = (server: NodeProcess, name: string, tags: object, runMs: number, schedule = '@manually') =>
  call(server, '/v1/jobs', {
    name,
    schedule,
    tags,
    executor: 'shell',
    executor_config: { command: JSON.stringify({ runMs }) },
  });

const countsOf = (server: NodeProcess, job: string) =>
  call<{ success_count: number; error_count: number }>(server, `/v1/jobs/${job}`);

const logOf = (server: NodeProcess) => call<{ term: number; commit_index: number }>(server, '/v1/servers');

/** Returns the share of a core that each process uses. */
async function coresOf(pids: readonly number[], seconds: number): Promise<readonly number[]> {
  const before = pids.map((pid) => processorSeconds([pid]));
  await pause(seconds * secondMs);
  return pids.map((pid, at) => (processorSeconds([pid]) - (before[at] ?? 0)) / seconds);
}

/** The PIDs of two complete agents. */
interface RealAgents {
  readonly outbound: number;
  readonly gossiping: number;
}

async function startRealAgents(scope: Scope, cluster: Cluster, key: string): Promise<RealAgents> {
  await cluster.growTo(cluster.servers.length + 1, [key]);
  const leader = await cluster.leader();
  const [[ports], [gossiping]] = [await choosePorts(1), cluster.agents];
  if (ports === undefined || gossiping === undefined) throw new Error('there is no agent');
  const flags = [`--connect=${leader.url}`, `--register=${await createToken(leader, { name: 'real' })}`];
  const dataDirectory = join(scope.makeDirectory(), 'real');
  const outbound = new NodeProcess(scope, carillon, { name: 'real', dataDirectory, ports, flags });
  outbound.spawn();
  await until('the agent has registered', async () =>
    (await call<{ Name: string }[]>(leader, '/v1/members')).some(({ Name }) => Name === 'real'),
  );
  return { outbound: outbound.pid, gossiping: gossiping.pid };
}

/** All agents have the tag `fleet`, and a tenth of them also `busy`. */
async function connect(scope: Scope, cluster: Cluster, count: number, seed: number): Promise<Agents> {
  const leader = await cluster.leader();
  const idleToken = await createToken(leader, { prefix: 'idle-', count, tags: { fleet: 'yes' } });
  const busyToken = await createToken(leader, { prefix: 'busy-', count, tags: { fleet: 'yes', busy: 'yes' } });
  const agents = new Agents(scope, {
    agents: Array.from({ length: count }, (_, at) =>
      at < count / 10 ? { name: `busy-${at}`, token: busyToken } : { name: `idle-${at}`, token: idleToken },
    ),
    urls: cluster.servers.map(({ url }) => `${url}/`),
    seed,
  });
  await until('all agents are connected', async () => agents.connections.size === count);
  await until(
    'all agents are attached',
    async () => new Set(agents.attachments.map(({ agent }) => agent)).size === count,
  );
  return agents;
}

async function durationOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

async function idle(
  cluster: Cluster,
  { outbound, gossiping }: RealAgents,
  effort: Effort,
): Promise<readonly Reading[]> {
  const leader = await cluster.leader();
  const pids = cluster.servers.map(({ pid }) => pid);
  await pause(effort.amount(30 * secondMs, 0));
  const before = await logOf(leader);
  const [ofOutbound = 0, ofGossiping = 0, ...cores] = await coresOf(
    [outbound, gossiping, ...pids],
    effort.amount(60, 1),
  );
  const written = (await logOf(leader)).commit_index - before.commit_index;
  const [program = '', ...args] = [...carillon.command, 'nodes'];
  const listNodes = () => promisify(execFile)(program, args, { env: { CARILLON_API: leader.url } });
  return [
    reading('processor use of the busiest server', 'percent', 100 * Math.max(...cores), 5),
    reading('entries written to the log', 'count', written, 0),
    reading('memory of the largest server', 'MB', Math.max(...pids.map((pid) => anonymousMegabytes([pid])))),
    {
      ...reading('processor time per second of a real agent', 'ms', ofOutbound * secondMs),
      baseline: { contender: 'an agent that gossips', value: ofGossiping * secondMs },
      target: atMost((ofGossiping * secondMs) / 3, 'a third'),
    },
    reading('GET /v1/members', 'ms', await durationOf(() => call(leader, '/v1/members'))),
    reading('carillon nodes', 'ms', await durationOf(listNodes)),
  ];
}

async function jobOnAll(cluster: Cluster, agents: Agents): Promise<readonly Reading[]> {
  const leader = await cluster.leader();
  const readings: Reading[] = [];
  for (const job of ['first', 'second']) {
    await createJob(leader, job, { fleet: 'yes' }, 0);
    const askedAtMs = Date.now();
    await call(leader, `/v1/jobs/${job}/run`, {});
    const { length } = agents.names;
    await until('all have started', async () => agents.startsOf(job).length >= length);
    await until('all have succeeded', async () => (await countsOf(leader, job)).success_count === length);
    const starts = agents.startsOf(job);
    if (starts.length !== length || new Set(starts.map(({ agent }) => agent)).size !== length)
      throw new Error(`${starts.length} starts on ${length} agents`);
    const lastMs = Math.max(...starts.map(({ atMs }) => atMs)) - askedAtMs;
    readings.push(reading(`${job} job: from the request to the last start`, 'ms', lastMs, 5 * secondMs));
  }
  const listedMs = await durationOf(() => call(leader, '/v1/executions?job=second&_end=10000'));
  return [...readings, reading('list its executions', 'ms', listedMs)];
}

/** Compares a scheduled job on all agents with the same job while some are away, and counts its messages. */
async function someAway(cluster: Cluster, agents: Agents, effort: Effort): Promise<readonly Reading[]> {
  const leader = await cluster.leader();
  let messages = 0;
  const receiver = createServer((_, response) => {
    messages += 1;
    response.end();
  });
  await once(receiver.listen(0, '127.0.0.1').unref(), 'listening');
  const to = `webhook:http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const lastStartMs = async (name: string, starts: number): Promise<number> => {
    const dueMs = Math.ceil(Date.now() / secondMs + 3) * secondMs;
    const job = { name, schedule: `@at ${new Date(dueMs).toISOString()}`, tags: { fleet: 'yes' }, executor: 'shell' };
    const settings = { catchup: { policy: 'once', window: '10s' }, notify: { on: ['failure', 'missed'], to: [to] } };
    await call(leader, '/v1/jobs', { ...job, ...settings, executor_config: { command: JSON.stringify({ runMs: 0 }) } });
    await until('all have succeeded', async () => (await countsOf(leader, name)).success_count === starts);
    return Math.max(...agents.startsOf(name).map(({ atMs }) => atMs)) - dueMs;
  };
  const allPresentMs = await lastStartMs('all-present', agents.names.length);
  agents.killLastTenth();
  const awayCount = agents.names.length - agents.stayingCount;
  await until('the agents are down', async () => {
    const members = await call<{ statusText: string; Tags: { fleet?: string } }[]>(leader, '/v1/members');
    return members.filter(({ statusText, Tags }) => statusText === 'failed' && Tags.fleet).length === awayCount;
  });
  const someAwayMs = await lastStartMs('some-away', agents.stayingCount);
  const listed = () => call<{ runs: { nodes?: string[] }[] }>(leader, '/v1/not-repeated-runs?job=some-away');
  await until('the missing parts are listed', async () => (await listed()).runs[0]?.nodes?.length === awayCount);
  await pause(effort.amount(30, 2) * secondMs);
  receiver.close();
  return [
    {
      ...reading('from the due time to the last start', 'ms', someAwayMs),
      baseline: { contender: 'all agents present', value: allPresentMs },
    },
    reading('messages about the job', 'count', messages, 3),
  ];
}

/**
 * The busy agents have a long run meanwhile. A job on all agents each second would overload the machine, so only a sample
 * of the idle ones has such a job. For all others, it counts when the new leader asks for their report.
 */
async function failover(cluster: Cluster, agents: Agents, effort: Effort): Promise<readonly Reading[]> {
  const leader = await cluster.leader();
  const isOrphan = (agent: string): boolean => agents.connections.get(agent)?.url === `${leader.url}/`;
  const groups = [
    { what: 'agents of the other servers', names: agents.names.filter((agent) => !isOrphan(agent)), boundMs: 3_000 },
    { what: 'agents of the leader', names: agents.names.filter(isOrphan), boundMs: 20_000 },
  ].map((group) => ({ ...group, sample: group.names.slice(-effort.amount(10, 2)) }));
  const ticking = groups.flatMap(({ sample }) => sample);
  const busy = agents.names.filter((name) => name.startsWith('busy-'));
  // Long enough that a lease would end if it weren't renewed.
  await createJob(leader, 'long', { busy: 'yes' }, effort.amount(45, 8) * secondMs);
  await call(leader, '/v1/jobs/long/run', {});
  for (const node of ticking) await createJob(leader, node, { node }, 0, '* * * * * *');
  await until('the long run has started', async () => agents.startsOf('long').length === busy.length);
  await pause(effort.amount(10, 2) * secondMs);
  const { term } = await logOf(leader);
  const killedAtMs = Date.now();
  await leader.kill();
  const next = await cluster.leader(leader);
  const { term: nextTerm } = await logOf(next);
  await until('the long run has ended', async () => {
    const counts = await countsOf(next, 'long');
    return counts.success_count + counts.error_count >= busy.length;
  });
  const reached = () => new Set(agents.attachments.flatMap((one) => (one.term > term ? one.agent : [])));
  await until('the new leader has reached all agents', async () => reached().size === agents.names.length);
  const attachedAtMs = new Map(
    agents.attachments.flatMap((one) => (one.term > term ? [[one.agent, one.atMs] as const] : [])).reverse(),
  );
  const startedAtMs = (job: string): number | undefined =>
    agents.startsOf(job).find(({ scheduledAtMs }) => scheduledAtMs > killedAtMs)?.atMs;
  const latestMs = (times: readonly (number | undefined)[]): number =>
    Math.max(...times.map((atMs) => atMs ?? Number.POSITIVE_INFINITY)) - killedAtMs;
  const dueTimes = ticking.map((job) => agents.startsOf(job).map(({ scheduledAtMs }) => scheduledAtMs / secondMs));
  const sum = (counts: readonly number[]): number => counts.reduce((all, count) => all + count, 0);
  const missed = sum(dueTimes.map((times) => Math.max(...times) - Math.min(...times) + 1 - new Set(times).size));
  const doubled = sum(dueTimes.map((times) => times.length - new Set(times).size));
  const failed = sum(
    await Promise.all(['long', ...ticking].map(async (job) => (await countsOf(next, job)).error_count)),
  );
  return [
    ...groups.flatMap(({ what, names, sample, boundMs }) => [
      reading(`${what}: all reached`, 'ms', latestMs(names.map((name) => attachedAtMs.get(name))), boundMs),
      reading(`${what}: next start in the sample`, 'ms', latestMs(sample.map(startedAtMs)), boundMs),
    ]),
    reading('executions lost or failed', 'count', failed, 0),
    reading('due times without a start', 'count', missed, 0),
    reading('started twice', 'count', doubled + agents.startsOf('long').length - busy.length, 0),
    // If both servers become candidates at the same time, the vote is split, and they need another round.
    reading('rounds of voting until there is a leader', 'count', nextTerm - term),
    reading('later elections', 'count', (await logOf(next)).term - nextTerm, 0),
  ];
}

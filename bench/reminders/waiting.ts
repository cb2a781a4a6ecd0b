import { join } from 'node:path';
import { assert } from '../../src/common/assert.ts';
import type { Scope } from '../frame/scope.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { until } from '../support/cluster.ts';
import { type Ask, call } from '../support/http.ts';
import { clientConnections } from '../support/jobs.ts';
import { LeanClient } from '../support/lean-client.ts';
import { carillon, choosePorts, NodeProcess } from '../support/node-process.ts';
import { anonymousMegabytes, processorMsOf, processorSeconds, untilQuiet } from '../support/processes.ts';
import { startApplication, untilAllArrived } from './application.ts';
import { planRequest, plansPath, scattered, timeText, withinMonthMs } from './reminder.ts';
import { storedKey, writePlans } from './stored-plans.ts';

/** CPU times of a server with many planned runs. A start and a change of the leader last until a reminder has arrived. */
export interface WaitingCosts {
  readonly planMs: number;
  readonly moveMs: number;
  readonly cancelMs: number;
  readonly pageMs: number;
  readonly startMs: number;
  /** Of both remaining servers. */
  readonly newLeaderMs: number;
  readonly privateMegabytes: number;
}

const JOIN_WITHIN_MS = 600_000;
/** The reminder for the new leader is due at this time after it is planned. The old leader is killed before. */
const KILL_LEAD_MS = 1_000;

export async function measureWaiting(scope: Scope, stored: number, requests: number): Promise<WaitingCosts> {
  const { url, arrivals } = await startApplication(scope);
  const directory = scope.makeDirectory();
  await writePlans(join(directory, 's0'), url, stored);
  const places = await choosePorts(3);
  const servers = places.map((ports, at) => {
    const flags = [
      '--server',
      '--untagged-jobs=one',
      at === 0 ? '--bootstrap-expect=1' : `--retry-join=127.0.0.1:${places[0]?.gossip}`,
    ];
    return new NodeProcess(scope, carillon, { name: `s${at}`, dataDirectory: join(directory, `s${at}`), ports, flags });
  });
  const [first] = servers;
  assert(first !== undefined, 'there must be a server');

  // The first start after the log was rebuilt isn't an ordinary one.
  first.spawn();
  await first.untilServes();
  await first.stop();
  first.spawn();
  await first.untilServes();
  const client = new LeanClient(scope, first.url, clientConnections);
  const { headers } = await client.ask({ method: 'GET', path: `${plansPath}?_end=1`, status: 200 });
  assert(Number(headers['x-total-count']) === stored, 'the server must have all planned runs');
  await client.ask(planRequest('after-start', Date.now()));
  await untilAllArrived(arrivals, 1);
  const startMs = processorSeconds([first.pid]) * 1_000;

  await untilQuiet([first.pid]);
  // The first round warms up the server.
  await measureRequests(client, first.pid, { round: 0, stored, requests });
  const requestCosts = await measureRequests(client, first.pid, { round: 1, stored, requests });
  const privateMegabytes = anonymousMegabytes([first.pid]);

  const leader = await joinOthers(first, servers);
  const survivors = servers.filter((server) => server !== leader);
  await client.ask(planRequest('after-failover', Date.now() + KILL_LEAD_MS));
  const newLeaderMs = await processorMsOf(
    survivors.map(({ pid }) => pid),
    async () => {
      await leader.kill();
      await untilAllArrived(arrivals, 2);
    },
  );
  for (const server of survivors) await server.kill();
  return { ...requestCosts, startMs, newLeaderMs, privateMegabytes };
}

async function measureRequests(
  client: LeanClient,
  pid: number,
  { round, stored, requests }: { readonly round: number; readonly stored: number; readonly requests: number },
) {
  const eachMs = async (count: number, requestOf: (index: number) => Ask): Promise<number> => {
    const send = async (index: number): Promise<void> => {
      await client.ask(requestOf(index));
    };
    const totalMs = await processorMsOf([pid], () => closedLoop(clientConnections, count, send));
    return totalMs / count;
  };
  // Keys and times lie anywhere between the stored ones, so that the requests touch all parts of the store.
  const keyOf = (index: number): string => `${storedKey(Math.floor(scattered(index) * stored))}-${round}-${index}`;
  const pathOf = (index: number): string => `${plansPath}/${keyOf(index)}`;
  const timeMs = (index: number): number => withinMonthMs(Date.now(), scattered(index));
  const planMs = await eachMs(requests, (index) => planRequest(keyOf(index), timeMs(index)));
  const moveMs = await eachMs(requests, (index) => {
    const body = JSON.stringify({ at: timeText(timeMs(requests + index)) });
    return { method: 'PUT', path: pathOf(index), body, status: 200 };
  });
  const cancelMs = await eachMs(requests, (index) => ({ method: 'DELETE', path: pathOf(index), status: 200 }));
  const pageMs = await eachMs(Math.ceil(requests / 10), () => ({
    method: 'GET',
    path: `${plansPath}?_end=50`,
    status: 200,
  }));
  return { planMs, moveMs, cancelMs, pageMs };
}

/** Starts the other servers. Returns the leader when they have fetched the state, and vote. */
async function joinOthers(first: NodeProcess, servers: readonly NodeProcess[]): Promise<NodeProcess> {
  type Listed = { readonly node_name: string; readonly state: string; readonly voter: boolean };
  const listed = async () => (await call<{ servers: readonly Listed[] }>(first, '/v1/servers')).servers;
  for (const server of servers) if (server !== first) server.spawn();
  const doAllVote = async () => (await listed()).filter(({ voter }) => voter).length === servers.length;
  await until('all servers vote', () => doAllVote().catch(() => false), JOIN_WITHIN_MS);
  for (const server of servers) await server.untilAnswers(`${plansPath}?_end=1&consistent`, JOIN_WITHIN_MS);
  await untilQuiet(servers.map(({ pid }) => pid));
  const leaderName = (await listed()).find(({ state }) => state === 'leader')?.node_name;
  const leader = servers.find(({ name }) => name === leaderName);
  assert(leader !== undefined, 'there must be a leader');
  return leader;
}

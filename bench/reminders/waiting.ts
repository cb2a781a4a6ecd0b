import { assert } from '../../src/common/assert.ts';
import type { Scope } from '../frame/scope.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { Cluster } from '../support/cluster.ts';
import { type Ask, call } from '../support/http.ts';
import { clientConnections } from '../support/jobs.ts';
import { LeanClient } from '../support/lean-client.ts';
import { carillon } from '../support/node-process.ts';
import { anonymousMegabytes, processorMsOf, processorSeconds, untilQuiet } from '../support/processes.ts';
import { startApplication, untilAllArrived } from './application.ts';
import { jobCalling, planRequest, plansPath, scattered, timeText, withinMonthMs } from './reminder.ts';
import { storedKey, writePlans } from './stored-plans.ts';

/** CPU times of three servers with many planned runs. A start and a change of the leader last until a reminder has arrived. */
export interface WaitingCosts {
  readonly planMs: number;
  readonly moveMs: number;
  readonly cancelMs: number;
  readonly pageMs: number;
  readonly startMs: number;
  /** After their start, the servers verify all records in the background. */
  readonly verifyMs: number;
  /** Of both remaining servers. */
  readonly newLeaderMs: number;
  readonly privateMegabytes: number;
}

const VERIFIED_WITHIN_MS = 600_000;
/** The reminder for the new leader is due at this time after it is planned. The old leader is killed before. */
const KILL_LEAD_MS = 1_000;

export async function measureWaiting(scope: Scope, stored: number, requests: number): Promise<WaitingCosts> {
  const { url, arrivals } = await startApplication(scope);
  const cluster = await Cluster.start(scope, 3, carillon, ['--untagged-jobs=one']);
  const { servers } = cluster;
  await fill(scope, cluster, url, stored);

  for (const server of servers) server.spawn();
  for (const server of servers) await server.untilServes();
  const { pids } = cluster;
  const client = new LeanClient(scope, (await cluster.leader()).url, clientConnections);
  const { headers } = await client.ask({ method: 'GET', path: `${plansPath}?_end=1`, status: 200 });
  assert(Number(headers['x-total-count']) === stored, 'the leader must have all planned runs');
  await client.ask(planRequest('after-start', Date.now()));
  await untilAllArrived(arrivals, 1);
  const startMs = processorSeconds(pids) * 1_000;
  const verifyMs = await processorMsOf(pids, () => untilQuiet(pids, VERIFIED_WITHIN_MS));

  // The first round warms up the servers.
  await measureRequests(client, pids, { round: 0, stored, requests });
  const requestCosts = await measureRequests(client, pids, { round: 1, stored, requests });
  const privateMegabytes = anonymousMegabytes(pids);

  await untilQuiet(pids);
  const leader = await cluster.leader();
  const survivors = servers.filter((server) => server !== leader);
  await client.ask(planRequest('after-failover', Date.now() + KILL_LEAD_MS));
  const failOver = async (): Promise<void> => {
    await leader.kill();
    await untilAllArrived(arrivals, 2);
  };
  const newLeaderMs = await processorMsOf(
    survivors.map(({ pid }) => pid),
    failOver,
  );
  for (const server of survivors) await server.kill();
  return { ...requestCosts, startMs, verifyMs, newLeaderMs, privateMegabytes };
}

/** Leaves the servers stopped. */
async function fill(scope: Scope, cluster: Cluster, applicationUrl: string, stored: number): Promise<void> {
  const { servers } = cluster;
  const leader = await cluster.leader();
  await call(leader, '/v1/jobs', jobCalling(applicationUrl));
  await new LeanClient(scope, leader.url, 1).ask(planRequest(storedKey(0), withinMonthMs(Date.now(), 0)));
  for (const server of servers) await call(server, `${plansPath}/${storedKey(0)}?consistent`);
  await Promise.all(servers.map((server) => server.stop()));
  await writePlans(
    servers.map(({ dataDirectory }) => dataDirectory),
    stored,
  );
}

async function measureRequests(
  client: LeanClient,
  pids: readonly number[],
  { round, stored, requests }: { readonly round: number; readonly stored: number; readonly requests: number },
) {
  const eachMs = async (count: number, requestOf: (index: number) => Ask): Promise<number> => {
    const send = async (index: number): Promise<void> => {
      await client.ask(requestOf(index));
    };
    const totalMs = await processorMsOf(pids, () => closedLoop(clientConnections, count, send));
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

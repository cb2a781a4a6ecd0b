import { setTimeout as pause } from 'node:timers/promises';
import type { Scope } from '../frame/scope.ts';
import { profiled, saveProfiles } from '../midnight/profiles.ts';
import type { System } from '../midnight/systems.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { call } from '../support/http.ts';
import { clientConnections } from '../support/jobs.ts';
import { LeanClient } from '../support/lean-client.ts';
import { NodeProcess } from '../support/node-process.ts';
import { processorMsOf, processorSeconds, writtenBytes } from '../support/processes.ts';
import { startApplication, untilAllArrived } from './application.ts';
import { DAY_MS, jobCalling, listRequest, planRequest } from './reminder.ts';

/** A running system that delivers reminders. */
export interface Deliverer {
  /** The processes whose CPU time counts. That of the application doesn't. */
  readonly pids: readonly number[];
  /** Its API responds when a reminder is on the disk. */
  readonly url: string;
  /** Whether one request can plan many reminders. */
  readonly acceptsLists: boolean;
}

export type StartDeliverer = (scope: Scope, applicationUrl: string) => Promise<Deliverer>;

export interface Burst {
  readonly count: number;
  /** The period over which the due times are spread. */
  readonly spreadMs: number;
}

/** CPU times are those of one reminder. */
export interface DeliveryCosts {
  readonly planMs: number;
  /** With `LIST_LENGTH` reminders in each request. The same as `planMs` if the system accepts no lists. */
  readonly listedPlanMs: number;
  readonly deliverMs: number;
  /** Bytes that its delivery writes to the disk. */
  readonly deliverBytes: number;
  readonly perSecond: number;
}

export const LIST_LENGTH = 100;
const CONCURRENT_LISTS = 4;

/** How much longer than estimated planning may take, in each attempt. */
const planningMargins = [1.2, 3, 8];

/** `profiles` is the folder for CPU profiles, or null for none. */
export function serverOf({ program, key }: System, profiles: string | null): StartDeliverer {
  return async (scope, applicationUrl) => {
    const rawProfiles = scope.makeDirectory();
    const node = await NodeProcess.start(scope, profiles === null ? program : profiled(program, rawProfiles));
    const readyMs = Date.now();
    scope.defer(async () => {
      if (profiles === null) return;
      const endMs = Date.now();
      await node.stop();
      saveProfiles(rawProfiles, profiles, readyMs, endMs);
    });
    await call(node, '/v1/jobs', jobCalling(applicationUrl));
    return { pids: [node.pid], url: node.url, acceptsLists: key === 'carillon' };
  };
}

export async function measureDelivery(parent: Scope, start: StartDeliverer, burst: Burst): Promise<DeliveryCosts> {
  for (const margin of planningMargins) {
    const costs = await parent.within((scope) => attempt(scope, start, burst, margin));
    if (costs !== null) return costs;
  }
  throw new Error('the first reminder was due before the last one was planned');
}

/** Returns null if the reminders weren't planned before the first was due. */
async function attempt(scope: Scope, start: StartDeliverer, { count, spreadMs }: Burst, margin: number) {
  const { url, arrivals } = await startApplication(scope);
  const { pids, url: apiUrl, acceptsLists } = await start(scope, url);
  const client = new LeanClient(scope, apiUrl, clientConnections);
  const plan = async (key: string, atMs: number): Promise<void> => {
    await client.ask(planRequest(key, atMs));
  };
  const samples = Math.ceil(count / 20);
  const planSamples = (name: string) =>
    closedLoop(clientConnections, samples, (at) => plan(`${name}-${at}`, Date.now() + DAY_MS));
  await planSamples('warm-up');
  const { elapsedMs } = await planSamples('sample');
  const firstDueMs = Date.now() + 2_000 + Math.ceil((margin * elapsedMs * count) / samples);
  const dueMs = (at: number): number => firstDueMs + Math.floor((spreadMs * at) / count);
  const keyOf = (at: number): string => `order-${at}`;
  const usedMs = (): number => (processorSeconds(pids) * 1_000) / count;

  const beforePlans = usedMs();
  await closedLoop(clientConnections, count, (at) => plan(keyOf(at), dueMs(at)));
  const planMs = usedMs() - beforePlans;
  if (Date.now() > firstDueMs) return null;
  await pause(Math.max(0, firstDueMs - Date.now() - 100));
  const beforeCalls = usedMs();
  const bytesBeforeCalls = writtenBytes(pids);
  const lastMs = await untilAllArrived(arrivals, count);
  // The last results are recorded after their calls.
  await pause(500);
  const deliverMs = usedMs() - beforeCalls;
  const deliverBytes = Math.round((writtenBytes(pids) - bytesBeforeCalls) / count);
  for (let at = 0; at < count; at += 1) {
    if ((arrivals.get(keyOf(at)) ?? 0) < dueMs(at)) throw new Error(`reminder ${keyOf(at)} was early`);
  }
  const listedPlanMs = acceptsLists ? await measureLists(client, pids, count) : planMs;
  return { planMs, listedPlanMs, deliverMs, deliverBytes, perSecond: (count * 1_000) / (lastMs - firstDueMs) };
}

/** Returns the CPU time for each reminder. These reminders never become due. */
async function measureLists(client: LeanClient, pids: readonly number[], count: number): Promise<number> {
  const lists = Math.ceil(count / LIST_LENGTH);
  const planList = async (list: number): Promise<void> => {
    const keys = Array.from({ length: LIST_LENGTH }, (_, at) => `listed-${list * LIST_LENGTH + at}`);
    await client.ask(listRequest(keys, Date.now() + DAY_MS));
  };
  const totalMs = await processorMsOf(pids, () => closedLoop(CONCURRENT_LISTS, lists, planList));
  return totalMs / (lists * LIST_LENGTH);
}

import { setTimeout as pause } from 'node:timers/promises';
import type { Scope } from '../frame/scope.ts';
import { profiled, saveProfiles } from '../midnight/profiles.ts';
import type { System } from '../midnight/systems.ts';
import { closedLoop } from '../support/closed-loop.ts';
import { clientConnections } from '../support/jobs.ts';
import { LeanClient } from '../support/lean-client.ts';
import { NodeProcess } from '../support/node-process.ts';
import { processorSeconds } from '../support/processes.ts';
import { startApplication, untilAllArrived } from './application.ts';
import { DAY_MS, jobCalling, planRequest } from './reminder.ts';

/** A running system that delivers reminders. */
export interface Deliverer {
  /** The processes whose CPU time counts. That of the application doesn't. */
  readonly pids: readonly number[];
  /** Resolves when the reminder is on the disk. */
  plan(key: string, atMs: number): Promise<void>;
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
  readonly deliverMs: number;
  readonly perSecond: number;
}

/** How much longer than estimated planning may take, in each attempt. */
const planningMargins = [1.2, 3, 8];

/** `profiles` is the folder for CPU profiles, or null for none. */
export function serverOf({ program }: System, profiles: string | null): StartDeliverer {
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
    const client = new LeanClient(scope, node.url, clientConnections);
    const body = JSON.stringify(jobCalling(applicationUrl));
    await client.ask({ method: 'POST', path: '/v1/jobs', body, status: 201 });
    return {
      pids: [node.pid],
      async plan(key, atMs) {
        await client.ask(planRequest(key, atMs));
      },
    };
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
  const { pids, plan } = await start(scope, url);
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
  const lastMs = await untilAllArrived(arrivals, count);
  // The last results are recorded after their calls.
  await pause(500);
  const deliverMs = usedMs() - beforeCalls;
  for (let at = 0; at < count; at += 1) {
    if ((arrivals.get(keyOf(at)) ?? 0) < dueMs(at)) throw new Error(`reminder ${keyOf(at)} was early`);
  }
  return { planMs, deliverMs, perSecond: (count * 1_000) / (lastMs - firstDueMs) };
}

import { setTimeout as pause } from 'node:timers/promises';
import { request } from 'undici';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import { call, openPool } from '../support/http.ts';
import { clientConnections, createJobs, storedJob, storedName } from '../support/jobs.ts';
import { processorMsOf, untilQuiet } from '../support/processes.ts';
import { type Fleet, within } from './fleet.ts';

/* What it costs to derive verdicts: in the leader's watch over idle jobs, and in the pages that show them. */

const READY_LIMIT_MS = 300_000;
const ROUNDS = 9;
/** No job is due before the next 29 February. */
const schedule = '0 0 3 29 2 *';
const fleetJobs = { 'each-node': { schedule, per_node: true }, 'all-nodes': { schedule } };

const pages = {
  jobs: [
    '/v1/jobs?_sort=id&_order=ASC&_start=0&_end=50&runs=20&attention=true',
    '/v1/problems?_end=0&fold=true',
    '/v1/attention?limit=0',
  ],
  instances: ['/v1/jobs/each-node?health=true', '/v1/jobs/each-node/nodes'],
  sharedRuns: ['/v1/jobs/all-nodes?health=true', '/v1/jobs/all-nodes/nodes'],
} as const;

export interface VerdictCost {
  /** Processor time of the thread `api` in each idle second, and the log entries of the idle period. */
  readonly idleMs: number;
  readonly idleEntries: number;
  /** Processor time of the server for the requests of each page. */
  readonly pageMs: Readonly<Record<keyof typeof pages, number>>;
}

async function prepare(scope: Scope, fleet: Fleet, jobs: number): Promise<void> {
  const { leader, hosts } = fleet;
  const idle = Array.from({ length: jobs }, (_, at) => ({ ...storedJob(storedName(at)), schedule }));
  await createJobs(openPool(scope, leader.url, clientConnections), idle);
  for (const [name, fields] of Object.entries(fleetJobs)) {
    await fleet.save(name, { runMs: 0 }, fields);
    const hasNodes = async () => (await call<{ total: number }>(leader, `/v1/jobs/${name}/nodes`)).total === hosts;
    if ('per_node' in fields) await within(READY_LIMIT_MS, hasNodes);
    await fleet.start(name);
    if (!(await within(READY_LIMIT_MS, async () => (await fleet.recorded(name)) === hosts)))
      throw new Error(`${name} has not run on all hosts`);
  }
  await untilQuiet([leader.pid]);
}

async function measureIdle(fleet: Fleet, idleMs: number): Promise<Pick<VerdictCost, 'idleMs' | 'idleEntries'>> {
  const before = await fleet.appliedIndex();
  const usedMs = await processorMsOf([fleet.leader.pid], () => pause(idleMs), 'api');
  return { idleMs: usedMs / (idleMs / 1_000), idleEntries: (await fleet.appliedIndex()) - before };
}

/** The pages of a release don't request routes that it lacks. */
async function servedPaths({ leader }: Fleet, paths: readonly string[]): Promise<readonly string[]> {
  const served: string[] = [];
  for (const path of paths) {
    const { statusCode, body } = await request(`${leader.url}${path}`);
    await body.dump();
    if (statusCode !== 404) served.push(path);
  }
  return served;
}

/** The fleets take turns, so that a change of the machine's speed affects them alike. */
async function measurePage(
  fleets: readonly Fleet[],
  paths: readonly string[],
  visitsPerRound: number,
): Promise<readonly number[]> {
  const times = fleets.map((): number[] => []);
  for (let round = 0; round < ROUNDS; round += 1)
    for (const [at, fleet] of fleets.entries()) {
      const { leader } = fleet;
      const served = await servedPaths(fleet, paths);
      const visit = async (): Promise<void> => {
        for (let visits = 0; visits < visitsPerRound; visits += 1) for (const path of served) await call(leader, path);
      };
      times[at]?.push((await processorMsOf([leader.pid], visit)) / visitsPerRound);
    }
  return times.map(median);
}

/** Returns the costs in the order of the fleets. */
export async function measureVerdicts(
  scope: Scope,
  fleets: readonly Fleet[],
  load: { readonly jobs: number; readonly idleMs: number; readonly visitsPerRound: number },
): Promise<readonly VerdictCost[]> {
  for (const fleet of fleets) await prepare(scope, fleet, load.jobs);
  const jobs = await measurePage(fleets, pages.jobs, load.visitsPerRound);
  const instances = await measurePage(fleets, pages.instances, load.visitsPerRound);
  const sharedRuns = await measurePage(fleets, pages.sharedRuns, load.visitsPerRound);
  // The watch adapts its pace to the number of jobs when it begins its next round.
  await pause(load.idleMs);
  const idle = await Promise.all(fleets.map((fleet) => measureIdle(fleet, load.idleMs)));
  return idle.map((cost, at) => ({
    ...cost,
    pageMs: {
      jobs: jobs[at] ?? Number.NaN,
      instances: instances[at] ?? Number.NaN,
      sharedRuns: sharedRuns[at] ?? Number.NaN,
    },
  }));
}

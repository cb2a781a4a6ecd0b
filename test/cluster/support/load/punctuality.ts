import { setTimeout as pause } from 'node:timers/promises';
import type { Observer } from '../../../support/observer/observer.ts';
import type { NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';

/** How late jobs have started, according to the observer's clock. */
export interface Lateness {
  readonly due: number;
  readonly started: number;
  /** Number of starts of jobs that had already started. */
  readonly doubled: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly mostMs: number;
}

export interface DueJob {
  readonly name: string;
  readonly dueMs: number;
}

const connections = 32;
/** Time that is reserved for creating each job before the first one is due. */
const leadPerJobMs = 5;
const leadMs = 800;
const tries = 4;
let rounds = 0;

export interface DuePlan {
  readonly perSecond: number;
  readonly seconds: number;
}

/**
 * Creates shell jobs that are due once each. Their due times are distributed evenly over `seconds`, and begin soon
 * after all jobs were created.
 */
export async function createDueJobs(
  node: NodeProcess,
  observer: Observer,
  { perSecond, seconds }: DuePlan,
): Promise<readonly DueJob[]> {
  const count = perSecond * seconds;
  for (let attempt = 0; attempt < tries; attempt += 1) {
    rounds += 1;
    const firstMs = Date.now() + (leadMs + count * leadPerJobMs) * 2 ** attempt;
    const jobs = Array.from({ length: count }, (_, at) => ({
      name: `due-${rounds}-${at}`,
      dueMs: Math.round(firstMs + (at * 1_000) / perSecond),
    }));
    await createAll(node, observer, jobs);
    if (Date.now() < firstMs) return jobs;
  }
  throw new Error(`${count} jobs could not be created before they were due: the machine is too busy`);
}

async function createAll(node: NodeProcess, observer: Observer, jobs: readonly DueJob[]): Promise<void> {
  const waiting = [...jobs];
  const work = async (): Promise<void> => {
    for (let job = waiting.shift(); job !== undefined; job = waiting.shift()) {
      const { name, dueMs } = job;
      const config = { command: observer.command('true'), shell: 'true' };
      const schedule = `@at ${new Date(dueMs).toISOString()}`;
      const body = JSON.stringify({ name, schedule, executor: 'shell', executor_config: config });
      await createJob(node, body);
    }
  };
  await Promise.all(Array.from({ length: connections }, work));
}

/** Creates a job. If the node is overloaded, the request is repeated after the time in `Retry-After`. */
export async function createJob(node: NodeProcess, body: string): Promise<void> {
  for (;;) {
    const { status, headers } = await node.request({ method: 'POST', path: '/v1/jobs', body });
    if (status === 201) return;
    if (status !== 503) throw new Error(`${status} ${headers['carillon-error']}: ${body}`);
    await pause(Number(headers['retry-after']) * 1_000);
  }
}

/**
 * Waits until all jobs were due and have started. Gives up 30 seconds after the last due time, and doesn't count the
 * missing jobs as started.
 */
export async function watchDueJobs(jobs: readonly DueJob[], observer: Observer): Promise<Lateness> {
  const dueMs = new Map(jobs.map((job) => [job.name, job.dueMs]));
  const lastMs = Math.max(...jobs.map((job) => job.dueMs));
  await pause(Math.max(0, lastMs - Date.now()));
  const mine = () => observer.starts.filter(({ job }) => dueMs.has(job));
  const startedNames = () => new Set(mine().map(({ job }) => job)).size;
  await waitUntil(() => startedNames() === jobs.length, { what: '', deadlineMs: 30_000, intervalMs: 100 }).catch(() => {
    // The result shows how many jobs have started.
  });
  const starts = mine();
  const latenessMs = starts.map(({ job, atMs }) => atMs - (dueMs.get(job) ?? 0)).sort((a, b) => a - b);
  const quantile = (part: number): number => latenessMs[Math.ceil(latenessMs.length * part) - 1] ?? Number.NaN;
  return {
    due: jobs.length,
    started: startedNames(),
    doubled: starts.length - startedNames(),
    p50Ms: quantile(0.5),
    p99Ms: quantile(0.99),
    mostMs: quantile(1),
  };
}

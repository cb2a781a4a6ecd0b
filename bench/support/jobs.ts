import { setTimeout as pause } from 'node:timers/promises';
import type { Pool } from 'undici';
import { closedLoop } from './closed-loop.ts';
import { ask, askUntilTaken } from './http.ts';

/** The body of `POST /v1/jobs`, including `name`. */
export type JobBody = Readonly<Record<string, unknown>> & { readonly name: string };

export const clientConnections = 64;
const firstLeadMs = 500;
/** Time per job that must remain before it is due. Creating a job usually takes a fraction of this. */
const leadPerJobMs = 0.5;
const tries = 4;

export async function createJobs(pool: Pool, jobs: readonly JobBody[]): Promise<void> {
  await closedLoop(clientConnections, jobs.length, async (index) => {
    await askUntilTaken(pool, { method: 'POST', path: '/v1/jobs', body: JSON.stringify(jobs[index]), status: 201 });
  });
}

export async function deleteJobs(pool: Pool, names: readonly string[]): Promise<void> {
  await closedLoop(clientConnections, names.length, async (index) => {
    await askUntilTaken(pool, { method: 'DELETE', path: `/v1/jobs/${names[index]}`, status: 200 });
  });
}

/** Creates jobs that won't be due for years. */
export async function storeJobs(pool: Pool, count: number): Promise<void> {
  await createJobs(
    pool,
    Array.from({ length: count }, (_, index) => storedJob(storedName(index))),
  );
}

export const storedName = (index: number): string => `stored-${String(index).padStart(6, '0')}`;

/** Returns a typical job. */
export const storedJob = (name: string): JobBody => ({
  name,
  schedule: '@every 87600h',
  owner: 'bench',
  executor: 'shell',
  executor_config: { command: '/usr/bin/true --nothing', timeout: '30s' },
  metadata: { team: 'bench', purpose: 'measuring' },
});

/** Returns a schedule for a single run at this Unix time in milliseconds. */
export const atSchedule = (atMs: number): string => `@at ${new Date(atMs).toISOString()}`;

let rounds = 0;

/** The created jobs, and the time at which they are due. */
export interface CreatedAhead {
  readonly names: readonly string[];
  readonly fromMs: number;
}

/**
 * Creates jobs before the time from which they are due. If this takes too long, they are deleted, and there is another
 * attempt with more time. `bodyOf` receives the number of a job, a unique name, and this time.
 */
export async function createAhead(
  pool: Pool,
  count: number,
  bodyOf: (index: number, name: string, fromMs: number) => JobBody,
): Promise<CreatedAhead> {
  for (let attempt = 0; attempt < tries; attempt += 1) {
    rounds += 1;
    const names = Array.from({ length: count }, (_, index) => `due-${rounds}-${index}`);
    const leadMs = (firstLeadMs + count * leadPerJobMs) * 2 ** attempt;
    const fromMs = Date.now() + leadMs;
    await createJobs(
      pool,
      names.map((name, index) => bodyOf(index, name, fromMs)),
    );
    if (Date.now() < fromMs) return { names, fromMs };
    await deleteJobs(pool, names);
  }
  throw new Error(`${count} jobs could not be created in time: the machine is too busy`);
}

const retentionWithinMs = 30_000;
const retentionPollMs = 200;

/** Waits until the server stores at most this number of attempts of the job. Throws if it doesn't delete the others. */
export async function untilStoredAtMost(pool: Pool, job: string, maxStored: number): Promise<void> {
  const deadline = performance.now() + retentionWithinMs;
  for (;;) {
    const { body } = await ask(pool, { method: 'GET', path: `/v1/jobs/${job}/executions`, status: 200 });
    const attempts: readonly unknown[] = JSON.parse(body);
    if (attempts.length <= maxStored) return;
    if (performance.now() > deadline) {
      throw new Error(`${job} has ${attempts.length} executions, but retention should leave at most ${maxStored}`);
    }
    await pause(retentionPollMs);
  }
}

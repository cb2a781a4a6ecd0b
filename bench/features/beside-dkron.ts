import type { Pool } from 'undici';
import { figure } from '../bad-day/figures.ts';
import { readyPath } from '../beside/contenders.ts';
import { atMost, type Findings, type Reading } from '../frame/reading.ts';
import type { Scope } from '../frame/scope.ts';
import { median } from '../frame/statistics.ts';
import { until } from '../support/cluster.ts';
import { type Ask, ask, openPool } from '../support/http.ts';
import { clientConnections, createJobs, type JobBody, storedJob, storedName } from '../support/jobs.ts';
import { carillon, NodeProcess, type NodeProgram } from '../support/node-process.ts';

/* The rows that Dkron has too. It can't store the mixed jobs of the other rows, so both servers get plain ones. */

const targetRatio = 0.5;
/** Both servers keep this many attempts of a job. */
const KEPT_ATTEMPTS = 100;

interface Operation {
  readonly name: string;
  readonly repetitions: number;
  readonly ask: (at: number) => Ask;
}

const plainJob = (name: string, at: number): JobBody => ({
  ...storedJob(name),
  schedule: `0 ${at % 60} ${at % 24} 29 2 *`,
  executor_config: { command: `echo processed ${at} rows` },
});

const get = (path: string): Ask => ({ method: 'GET', path, status: 200 });
const save = (job: JobBody): Ask => ({ method: 'POST', path: '/v1/jobs', body: JSON.stringify(job), status: 201 });

function operationsOf(size: number): readonly Operation[] {
  const repetitions = Math.ceil(size / 30);
  const pathOf = (at: number): string => `/v1/jobs/new-${at}`;
  return [
    { name: 'the first list', repetitions: 1, ask: () => get('/v1/jobs') },
    { name: 'a later list', repetitions: 5, ask: () => get('/v1/jobs') },
    { name: 'a page of jobs', repetitions: 20, ask: () => get('/v1/jobs?_sort=name&_order=ASC&_start=0&_end=25') },
    { name: 'read each job', repetitions: size, ask: (at) => get(`/v1/jobs/${storedName(at)}`) },
    { name: "a job's attempts", repetitions, ask: () => get(`/v1/jobs/${storedName(0)}/executions`) },
    { name: 'create a job', repetitions, ask: (at) => save(plainJob(`new-${at}`, at)) },
    { name: 'change a job', repetitions, ask: (at) => save(plainJob(`new-${at}`, at + 1)) },
    { name: 'toggle a job', repetitions, ask: (at) => ({ method: 'POST', path: `${pathOf(at)}/toggle`, status: 200 }) },
    { name: 'delete a job', repetitions, ask: (at) => ({ method: 'DELETE', path: pathOf(at), status: 200 }) },
  ];
}

/** `dkron`: the path of its program. */
export async function compareWithDkron(scope: Scope, dkron: string, size: number): Promise<Findings> {
  const ours = await prepare(scope, carillon, size);
  const theirs = await prepare(scope, { command: [dkron], readyPath }, size);
  const readings: Reading[] = [];
  for (const { name, repetitions, ask: askOf } of operationsOf(size)) {
    const oursMs: number[] = [];
    const theirsMs: number[] = [];
    // The servers take turns, so that other load on the machine affects both.
    for (let at = 0; at < repetitions; at += 1) {
      oursMs.push(await durationMs(ours, askOf(at)));
      theirsMs.push(await durationMs(theirs, askOf(at)));
    }
    const baseline = { contender: 'Dkron', value: median(theirsMs) };
    readings.push(
      { ...figure(`${name}: time`, 'ms', median(oursMs)), baseline },
      figure(`${name}: time ÷ Dkron's`, 'times', median(oursMs) / baseline.value, atMost(targetRatio, '')),
    );
  }
  return { readings, curves: [] };
}

async function prepare(scope: Scope, program: NodeProgram, size: number): Promise<Pool> {
  const node = await NodeProcess.start(scope, program);
  const pool = openPool(scope, node.url, clientConnections);
  const jobs = Array.from({ length: size }, (_, at) => plainJob(storedName(at), at));
  await createJobs(pool, jobs);
  const path = `/v1/jobs/${storedName(0)}`;
  const attempts = Math.min(KEPT_ATTEMPTS, size);
  for (let run = 0; run < attempts; run += 1)
    await ask(pool, { method: 'POST', path: `${path}/run?wait`, status: 200 });
  await until(
    'all attempts have ended',
    async () => JSON.parse((await ask(pool, get(path))).body).success_count === attempts,
  );
  return pool;
}

async function durationMs(pool: Pool, question: Ask): Promise<number> {
  const begunMs = performance.now();
  await ask(pool, question);
  return performance.now() - begunMs;
}

import { setTimeout as pause } from 'node:timers/promises';
import type { Effort } from '../frame/effort.ts';
import { median } from '../frame/statistics.ts';
import type { Experiment } from '../frame/suite.ts';
import { ask } from '../support/http.ts';
import { createJobs, type JobBody } from '../support/jobs.ts';
import { type Lineup, Rounds } from './contenders.ts';
import { launchesPerSecond, pauseUntil, type ThreeServers } from './three-servers.ts';
import type { ServersOf } from './wake-ups.ts';

const secondMs = 1_000;
/** Not a multiple of the time between two launches, so that the turns fall on different instants between them. */
const turnMs = 413;
const visibleWithinMs = 10_000;

/** Medians in milliseconds. */
interface Waits {
  readonly createMs: number;
  /** From the same request until a follower returns the job. */
  readonly visibleMs: number;
  readonly runMs: number;
  /** From the start of a scheduled parent until the start of its child. */
  readonly childMs: number;
}

/** Measures work for which somebody waits, between launches for which nobody does. */
export const waitsBetweenLaunches = (lineup: Lineup, serversOf: ServersOf, effort: Effort): Experiment => ({
  type: 'experiment',
  name: `waiting for three servers with ${launchesPerSecond} shell jobs a second, p50`,
  async run() {
    const rounds = await Rounds.run(lineup, effort.amount(3, 1), (one) =>
      measure(serversOf(one), effort.amount(16, 2)),
    );
    const readings = [
      rounds.readings('create a job, 1 connection', 'ms', ({ createMs }) => createMs),
      rounds.readings('create a job and read it on a follower', 'ms', ({ visibleMs }) => visibleMs),
      rounds.readings('run --wait on a follower', 'ms', ({ runMs }) => runMs),
      rounds.readings('delay of a child', 'ms', ({ childMs }) => childMs),
    ];
    return { readings: readings.flat(), curves: [] };
  },
});

async function measure(servers: ThreeServers, turns: number): Promise<Waits> {
  const seconds = Math.ceil((turns * turnMs) / secondMs);
  const fromMs = await servers.scatter(seconds);
  const parents = Array.from({ length: turns }, (_, turn) => servers.job(Math.round(fromMs + (turn + 0.6) * turnMs)));
  const children = parents.map(({ name }) => ({ ...servers.job(null), parent_job: name }));
  await createJobs(servers.leader, parents);
  await createJobs(servers.leader, children);
  const requests = [];
  for (let turn = 0; turn < turns; turn += 1) {
    await pauseUntil(fromMs + turn * turnMs);
    requests.push(await createAndRun(servers, servers.job(null)));
  }
  await pauseUntil(Math.max(Date.now(), fromMs + seconds * secondMs) + 2 * secondMs);
  const startsMs = new Map((await servers.observer.hear()).map(({ job, atMs }) => [job, atMs]));
  const startMs = (job: string): number => {
    const atMs = startsMs.get(job);
    if (atMs === undefined) throw new Error(`${job} has not started`);
    return atMs;
  };
  return {
    createMs: median(requests.map(({ createMs }) => createMs)),
    visibleMs: median(requests.map(({ visibleMs }) => visibleMs)),
    runMs: median(requests.map(({ runMs }) => runMs)),
    childMs: median(children.map((child) => startMs(child.name) - startMs(child.parent_job))),
  };
}

async function createAndRun({ leader, follower }: ThreeServers, job: JobBody): Promise<Omit<Waits, 'childMs'>> {
  const path = `/v1/jobs/${job.name}`;
  const begunAt = performance.now();
  await createJobs(leader, [job]);
  const createdAt = performance.now();
  for (;;) {
    const { statusCode, body } = await follower.request({ method: 'GET', path });
    await body.dump();
    if (statusCode === 200) break;
    if (performance.now() > createdAt + visibleWithinMs) throw new Error(`${path}: ${statusCode} on a follower`);
    await pause(1);
  }
  const visibleAt = performance.now();
  // Dkron ignores the parameter, but always waits for the end.
  await ask(follower, { method: 'POST', path: `${path}/run?wait`, status: 200 });
  return { createMs: createdAt - begunAt, visibleMs: visibleAt - begunAt, runMs: performance.now() - visibleAt };
}

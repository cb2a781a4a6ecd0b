import { setTimeout as pause } from 'node:timers/promises';
import { wallMs } from '../../src/common/units.ts';
import { noCalendars } from '../../src/schedule/calendars.ts';
import { cronExtensions } from '../../src/schedule/cron-extensions.ts';
import { compileSchedule, nextDueMs } from '../../src/schedule/schedule.ts';
import { IntlZones } from '../../src/schedule/time-zones.ts';
import { median } from '../frame/statistics.ts';
import type { Work } from '../outbound/protocol.ts';
import { call } from '../support/http.ts';
import { MemoryWatch } from '../support/memory-watch.ts';
import { type Fleet, within } from './fleet.ts';

const CREATION_LIMIT_MS = 900_000;
const RECOVERY_LIMIT_MS = 300_000;
const REPETITIONS = 5;
const work: Work = {
  runMs: 500,
  spreadMs: 5_000,
  maxLines: 300,
  failPercent: 2,
  hangs: { percent: 0.3, timeoutMs: 10_000 },
};

export interface PerNodeLoad {
  readonly jobs: number;
  /** Each instance must get its own due times from it. */
  readonly schedule: string;
  /** For how long the jobs run before the leader is killed, and afterwards. */
  readonly periodMs: number;
}

export interface PerNodeOutcome {
  readonly creationMs: number;
  /** The highest private memory of any server. */
  readonly peakMegabytes: number;
  readonly editMs: number;
  readonly jobsPageMs: number;
  readonly jobPageMs: number;
  readonly dueTimes: number;
  readonly doubled: number;
  readonly unstarted: number;
  /** Due times with neither a start nor a record, and attempts without a recorded result. */
  readonly unrecorded: number;
}

/** The requests that the pages of the web interface make when they are opened. */
const jobsPage = ['/v1/jobs?_sort=id&_order=ASC&_start=0&_end=50&runs=20', '/v1/problems'];
const jobPage = (job: string): readonly string[] => [
  `/v1/jobs/${job}?health=true`,
  `/v1/not-repeated-runs?job=${job}&limit=5`,
  ...['days', 'nodes?_end=0', 'warnings', 'planned-runs'].map((part) => `/v1/jobs/${job}/${part}`),
];

async function medianMs(act: (repetition: number) => Promise<unknown>): Promise<number> {
  const durations: number[] = [];
  for (let repetition = 0; repetition < REPETITIONS; repetition += 1) {
    const beganMs = performance.now();
    await act(repetition);
    durations.push(performance.now() - beganMs);
  }
  return median(durations);
}

const keyOf = (instance: string, dueMs: number): string => `${instance} ${dueMs}`;

/** Computes the due times of all instances in a period, independently of the servers. */
function dueKeys(instances: readonly string[], schedule: string, fromMs: number, untilMs: number): readonly string[] {
  const sources = { zones: new IntlZones('UTC'), extensions: cronExtensions, calendars: noCalendars };
  return instances.flatMap((jobName) => {
    const compiled = compileSchedule({ schedule, timezone: '' }, { jobName, ...sources });
    if (!compiled.ok) throw new Error(compiled.error);
    const next = (afterMs: number): number => nextDueMs(compiled.schedule, wallMs(afterMs), wallMs(0)) ?? untilMs;
    const keys: string[] = [];
    for (let dueMs = next(fromMs); dueMs < untilMs; dueMs = next(dueMs)) keys.push(keyOf(jobName, dueMs));
    return keys;
  });
}

const startKeys = ({ agents }: Fleet, jobs: readonly string[]): readonly string[] =>
  jobs.flatMap((job) =>
    agents.startsOf(job).map(({ agent, scheduledAtMs }) => keyOf(`${job}@${agent}`, scheduledAtMs)),
  );

/** The jobs go on running, so it only counts what has ended before the servers are asked. */
async function countUnrecorded(fleet: Fleet, jobs: readonly string[], due: readonly string[]): Promise<number> {
  const started = new Set(startKeys(fleet, jobs));
  const unstarted = new Set(due.filter((key) => !started.has(key)));
  for (const state of unstarted.size === 0 ? [] : ['missed', 'skipped']) {
    const runs = await call<{ job_name: string; from: string; to: string }[]>(
      fleet.leader,
      `/v1/executions?state=${state}&_end=10000`,
    );
    for (const { job_name: job, from, to } of runs)
      for (let dueMs = Date.parse(from); dueMs <= Date.parse(to); dueMs += 1_000) unstarted.delete(keyOf(job, dueMs));
  }
  // A start that was on its way through the killed server may never reach its agent.
  const lost = await call<{ job_name: string; scheduled_at: string }[]>(
    fleet.leader,
    '/v1/executions?state=lost&_end=10000',
  );
  for (const { job_name: job, scheduled_at: due } of lost) unstarted.delete(keyOf(job, Date.parse(due)));
  let results = 0;
  for (const job of jobs) {
    const { length } = fleet.agents.endsOf(job);
    const isRecorded = async (): Promise<boolean> => (await fleet.recorded(job)) >= length;
    if (!(await within(RECOVERY_LIMIT_MS / jobs.length, isRecorded))) results += length - (await fleet.recorded(job));
  }
  return unstarted.size + results;
}

async function hasInstances({ leader, agents }: Fleet, job: string): Promise<boolean> {
  const found = [agents.names[0], agents.names.at(-1)].map((node) => call(leader, `/v1/jobs/${job}@${node}`));
  return (await Promise.allSettled(found)).every(({ status }) => status === 'fulfilled');
}

export async function measurePerNode(fleet: Fleet, load: PerNodeLoad): Promise<PerNodeOutcome> {
  const jobs = Array.from({ length: load.jobs }, (_, at) => `job-${at}`);
  const [edited = ''] = jobs;
  const fields = { schedule: load.schedule, per_node: true };
  const watches = fleet.cluster.servers.map(({ pid }) => new MemoryWatch(pid));
  try {
    const beganMs = Date.now();
    await fleet.profile('creation', async () => {
      for (const job of jobs) {
        await fleet.save(job, work, fields);
        if (!(await within(CREATION_LIMIT_MS, () => hasInstances(fleet, job))))
          throw new Error(`${job} has no instances`);
      }
    });
    const fromMs = Date.now();
    await fleet.profile('running', () => pause(load.periodMs));
    const open = (paths: readonly string[]) => Promise.all(paths.map((path) => call(fleet.leader, path)));
    const jobsPageMs = await medianMs(() => open(jobsPage));
    const jobPageMs = await medianMs(() => open(jobPage(edited)));
    const editMs = await fleet.profile('edit', () =>
      medianMs((at) => fleet.save(edited, { ...work, runMs: at }, fields)),
    );
    const killed = fleet.leader;
    await fleet.replaceLeader();
    const survivors = fleet.cluster.servers.filter((server) => server !== killed);
    await Promise.race([pause(load.periodMs), ...survivors.map((server) => server.failure())]);
    const instances = jobs.flatMap((job) => fleet.agents.names.map((node) => `${job}@${node}`));
    const due = dueKeys(instances, load.schedule, fromMs, Date.now());
    await within(RECOVERY_LIMIT_MS, async () => (await countUnrecorded(fleet, jobs, due)) === 0);
    const starts = startKeys(fleet, jobs);
    const started = new Set(starts);
    return {
      creationMs: fromMs - beganMs,
      peakMegabytes: Math.max(...watches.flatMap(({ samples }) => samples.map((one) => one.anonymousMegabytes))),
      editMs,
      jobsPageMs,
      jobPageMs,
      dueTimes: due.length,
      doubled: starts.length - started.size,
      unstarted: due.filter((key) => !started.has(key)).length,
      unrecorded: await countUnrecorded(fleet, jobs, due),
    };
  } finally {
    for (const watch of watches) watch.stop();
  }
}

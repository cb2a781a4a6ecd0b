import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Prng } from '../../../../bench/support/prng.ts';
import { Observer } from '../../../support/observer/observer.ts';
import { type NodeOptions, NodeProcess } from '../../../support/processes/node-process.ts';
import { waitUntil } from '../../../support/wait-until.ts';
import { keepersOf } from '../keepers.ts';
import { endProcesses, processesWith } from '../marked-processes.ts';
import { type FleetJob, handJob, isEndless, isSteady, MARKER, makeFleet } from './fleet.ts';
import { judge, type Verdict } from './judge.ts';
import { Writer } from './writer.ts';

export interface EpisodeOptions {
  readonly seed: number;
  readonly kills: number;
  /** Minimum number of due times per second. */
  readonly perSecond: number;
  /**
   * Pause of each client between two requests, in ms. The default is 20. Without a pause, the clients would use all
   * available CPU time.
   */
  readonly clientPauseMs?: number;
  /**
   * Injects a fault, instead of `kill -9`. If the node then doesn't run any more, it is started again. `at` is the
   * number of earlier faults.
   */
  readonly strike?: (node: NodeProcess, at: number) => Promise<void>;
  readonly node?: NodeOptions;
  /** Whether jobs keep running when the node is killed, because they run in its keeper process. */
  readonly jobsSurvive?: boolean;
}

/** The times at which a request was sent and answered, according to the observer's clock. */
export interface Asked {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The period from just before a fault until the node is ready again. */
export interface Outage extends Asked {
  /** When `strike` had completed. By then, everything that it killed had ended. */
  readonly struckMs: number;
}

/** Everything that `judge` needs to check an episode. */
export interface Episode {
  readonly node: NodeProcess;
  readonly observer: Observer;
  readonly fleet: readonly FleetJob[];
  readonly created: ReadonlyMap<string, Asked>;
  readonly disabled: ReadonlyMap<string, Asked>;
  /**
   * All due times until this moment were recorded before the jobs were disabled. Later ones may have no record, because
   * disabling a job discards its pending launches.
   */
  readonly settledMs: number;
  readonly outages: readonly Outage[];
  readonly jobsSurvive: boolean;
  readonly writers: readonly Writer[];
  /** Messages about processes of a killed node that kept running after the node had restarted. */
  readonly survivors: readonly string[];
}

const writerCount = 3;
/**
 * Maximum duration of an episode. At most 100 records of skipped runs are stored per job, and only complete records can
 * be checked.
 */
const longestMs = 55_000;
const connections = 32;
/** This is long because the node may be killed during a thousand attempts, and the machine may be busy. */
const servesWithinMs = 180_000;

/**
 * Runs many jobs on a node that is killed at random moments, and returns all violations of the guarantees. The seed
 * determines the moments.
 */
export async function runEpisode({
  seed,
  kills,
  perSecond,
  clientPauseMs = 20,
  strike = (node) => node.kill(),
  node: nodeOptions,
  jobsSurvive = false,
}: EpisodeOptions): Promise<Verdict> {
  const random = new Prng(seed);
  const folder = mkdtempSync(path.join(tmpdir(), 'carillon-kills-'));
  const observer = new Observer(folder);
  const mark = randomUUID();
  const node = await NodeProcess.start({ servesWithinMs, ...nodeOptions });
  const writers = Array.from(
    { length: writerCount },
    (_, at) => new Writer(node, random.fork(`writer ${at}`), `w${at}`, clientPauseMs),
  );
  let writing: Promise<unknown> = Promise.resolve();
  try {
    const fleet = makeFleet(perSecond, observer, mark);
    const created = await askAll(
      [...fleet, ...writers.map((writer) => handJob(writer.handJob, observer, mark))],
      ({ name, schedule, config }) => ({
        method: 'POST',
        path: '/v1/jobs',
        body: JSON.stringify({ name, schedule, ...config }),
      }),
      node,
    );
    const endMs = Date.now() + longestMs;
    writing = Promise.all(writers.map((writer) => writer.run()));
    await untilAcknowledged(writers);
    const outages: Outage[] = [];
    const survivors: string[] = [];
    while (outages.length < kills && Date.now() < endMs) {
      await untilRandomMoment(random, observer, perSecond);
      const fromMs = Date.now();
      await strike(node, outages.length);
      const struckMs = Date.now();
      // A keeper's jobs are meant to survive.
      const orphans = node.running || keepersOf(node).length > 0 ? [] : processesWith(`${MARKER}=${mark}`);
      if (!node.running) await node.boot();
      outages.push({ fromMs, struckMs, toMs: Date.now() });
      survivors.push(...(await untilGone(orphans, mark)));
    }
    for (const writer of writers) writer.stop();
    await writing;
    for (const writer of writers) await writer.compareAll();
    const settledMs = Date.now();
    await untilCaughtUp(observer, fleet, settledMs);
    const disabled = await askAll(fleet, ({ name }) => ({ method: 'POST', path: `/v1/jobs/${name}/toggle` }), node);
    await untilIdle(node);
    return await judge({
      node,
      observer,
      fleet,
      created,
      disabled,
      settledMs,
      outages,
      jobsSurvive,
      writers,
      survivors,
    });
  } finally {
    for (const writer of writers) writer.stop();
    await node.dispose();
    await writing;
    endProcesses(processesWith(`${MARKER}=${mark}`));
    observer.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Waits until the node has answered each kind of request, so that the faults have something to destroy. A busy node
 * may answer only a few requests between two faults.
 */
async function untilAcknowledged(writers: readonly Writer[]): Promise<void> {
  await waitUntil(
    () =>
      writers.some(({ toggled }) => toggled > 0) &&
      writers.some(({ runs }) => runs.launches.length > 0) &&
      writers.some(({ read }) => read > 0),
    { what: 'a job was toggled, run by hand and read', deadlineMs: servesWithinMs },
  );
}

/**
 * Waits until every steady job has started for a due time after `sinceMs`. The runs of a job start in order, so its
 * earlier due times then have a record. Jobs take turns, so jobs with fewer runs have no backlog either.
 */
async function untilCaughtUp(observer: Observer, fleet: readonly FleetJob[], sinceMs: number): Promise<void> {
  const isBehind = ({ name }: FleetJob): boolean =>
    isSteady(name) &&
    !observer.starts.some(
      ({ job, scheduledAtMs }) => job === name && scheduledAtMs !== null && scheduledAtMs > sinceMs,
    );
  await waitUntil(() => !fleet.some(isBehind), {
    what: 'all jobs are on time again',
    deadlineMs: servesWithinMs,
    intervalMs: 100,
    seen: () => `${fleet.filter(isBehind).length} are behind`,
  });
}

/** Waits until no job is running. Jobs that would take too long are stopped. */
async function untilIdle(node: NodeProcess): Promise<void> {
  let busy: readonly { readonly id: string; readonly job_name: string }[] = [];
  const isIdle = async (): Promise<boolean> => {
    busy = JSON.parse((await node.request({ method: 'GET', path: '/v1/busy' })).text) as typeof busy;
    for (const { id, job_name: job } of busy) {
      if (isEndless(job)) await node.request({ method: 'POST', path: `/v1/jobs/${job}/executions/${id}/stop` });
    }
    // An attempt that has ended on its node is stored as running until its result is in the log.
    const stored = await node.request({ method: 'GET', path: '/v1/executions?state=running' });
    return busy.length === 0 && JSON.parse(stored.text).length === 0;
  };
  await waitUntil(isIdle, {
    what: 'no job is running',
    deadlineMs: 60_000,
    seen: () => busy.map(({ id, job_name: job }) => `${id} of ${job}`).join(', '),
  });
}

/**
 * Waits for a random time, or for a random number of starts. In the second case, the fault occurs while other jobs are
 * about to start.
 */
async function untilRandomMoment(random: Prng, observer: Observer, perSecond: number): Promise<void> {
  const startsWanted = observer.starts.length + random.below(3 * perSecond);
  const fromMs = Date.now();
  const waitMs = random.below(2_500);
  const byStarts = random.below(2) === 0;
  await waitUntil(() => (byStarts ? observer.starts.length >= startsWanted : Date.now() >= fromMs + waitMs), {
    what: 'the moment of the next fault',
    intervalMs: 1,
    deadlineMs: 60_000,
    seen: () => `${observer.starts.length} starts`,
  });
}

/**
 * Waits until the processes that a killed node has left behind are gone. If some of them don't end, returns a message
 * about them.
 */
async function untilGone(orphans: readonly number[], mark: string): Promise<string[]> {
  const living = (): number[] => {
    const now = new Set(processesWith(`${MARKER}=${mark}`));
    return orphans.filter((pid) => now.has(pid));
  };
  try {
    await waitUntil(() => living().length === 0, {
      what: 'the orphaned processes have ended',
      deadlineMs: 15_000,
      intervalMs: 50,
    });
    return [];
  } catch {
    return [`${living().length} of ${orphans.length} processes kept running after the restart of their node`];
  }
}

/** Sends a request for each job. All requests must succeed. */
async function askAll(
  fleet: readonly FleetJob[],
  requestOf: (job: FleetJob) => { readonly method: string; readonly path: string; readonly body?: string },
  node: NodeProcess,
): Promise<ReadonlyMap<string, Asked>> {
  const asked = new Map<string, Asked>();
  const waiting = [...fleet];
  const work = async (): Promise<void> => {
    for (let job = waiting.pop(); job !== undefined; job = waiting.pop()) {
      const fromMs = Date.now();
      const answer = await node.request(requestOf(job));
      if (answer.status >= 300) throw new Error(`${job.name}: ${answer.status} ${answer.text}`);
      asked.set(job.name, { fromMs, toMs: Date.now() });
    }
  };
  await Promise.all(Array.from({ length: connections }, work));
  return asked;
}

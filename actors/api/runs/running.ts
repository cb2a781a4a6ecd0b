import type { StringMap } from '../../../src/common/string-map.ts';
import { runToCompletion, type TimeSliced } from '../../../src/common/time-slices.ts';
import {
  compareInstants,
  type JobName,
  type NodeName,
  type WallMs,
  wallMs,
  wallMsOfInstant,
} from '../../../src/common/units.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../src/state/machine/reads.ts';
import type { Cordon } from '../../../src/state/nodes/records.ts';
import {
  describeCaseMismatch,
  kubernetesProblem,
  matchesTags,
  neededTags,
  nodeTag,
  parseTags,
  tagsWithName,
} from '../../../src/state/nodes/targets.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { ExecutionRecord, UnplacedWork } from '../../../src/state/runs/records.ts';
import { lateLaunches } from '../../../src/state/schedules/catchup.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { ClusterMember, ClusterView } from '../nodes/cluster-view.ts';
import { secondOf } from '../server/answers.ts';
import type { Clock } from '../server/clock.ts';
import { CoalescedRead } from '../server/shared-reads.ts';
import { runListLimits } from './limits.ts';

/** Number of jobs whose running and waiting executions are read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 100;
/** Maximum number of job names that are listed for each node. */
const JOBS_PER_NODE = 5;

/**
 * Maximum time for which a list of running or waiting executions is cached, in ms. On a busy machine, reading it takes
 * long, but users still expect to see the runs that they have just started or stopped.
 */
const MAX_CACHE_MS = 1_000;

interface NodeLoad {
  readonly running: number;
  /** The names of some jobs that run on the node. */
  readonly jobs: readonly JobName[];
}

export interface Running {
  /** The running executions, most recent first. The list has at most `runLimits.listedLaunches` entries. */
  readonly executions: readonly ExecutionRecord[];
  /** The load of each node, including executions that are not in the list. */
  readonly loads: ReadonlyMap<NodeName, NodeLoad>;
}

interface Sources extends Clock {
  readonly state: StateReads;
  readonly rules: JobRules;
  readonly cluster: ClusterView;
}

/** Reads running executions and waiting work. There may be thousands, so they are read in slices. */
export class ActiveWork {
  readonly #state: StateReads;
  readonly #running: CoalescedRead<Running>;
  readonly #waiting: CoalescedRead<readonly UnplacedWork[]>;
  readonly #held: CoalescedRead<readonly HeldRun[]>;
  readonly #sources: Sources;

  constructor(sources: Sources) {
    const { state } = sources;
    this.#sources = sources;
    this.#state = state;
    this.#running = new CoalescedRead(() => readRunning(state), sources, MAX_CACHE_MS);
    this.#waiting = new CoalescedRead(() => readWaiting(state), sources, MAX_CACHE_MS);
    this.#held = new CoalescedRead(() => readHeldRuns(sources, null), sources);
  }

  /**
   * Passes the running executions of all jobs to `done`, immediately or later. The other methods do the same with their
   * results.
   */
  running(done: (running: Running) => void): void {
    this.#running.get(done);
  }

  /** The running executions of one job, or of all jobs. */
  executions(job: JobName | null, done: (executions: readonly ExecutionRecord[]) => void): void {
    if (job === null) this.#running.get(({ executions }) => done(executions));
    else done(latestFirst(this.#state.openExecutions(job)));
  }

  /**
   * The executions that wait for a node or for capacity, ordered by due time. If `job` is null, includes those of all
   * jobs, but at most `runLimits.listedLaunches`.
   */
  waiting(job: JobName | null, done: (work: readonly UnplacedWork[]) => void): void {
    if (job === null) this.#waiting.get(done);
    else done(inOrder(this.#state.waitingWork(job)));
  }

  /** Launches that are due but have not begun, and those that wait for a node that is offline. */
  unstarted(job: JobName | null, done: (launches: readonly HeldRun[]) => void): void {
    this.held(job, (held) => {
      this.waiting(job, (work) => {
        const awaiting = work.filter((each) => awaitsNode(each, this.#sources.nowMs()));
        const launches = awaiting.map(({ job: name, scheduledAtMs }) => ({
          job: name,
          dueAtMs: scheduledAtMs,
          reason: awaitedNodeReason,
        }));
        done([...held, ...launches].sort((a, b) => a.dueAtMs - b.dueAtMs));
      });
    });
  }

  /**
   * Runs that are due, but were neither started nor recorded as missed or skipped. If `job` is null, includes all jobs.
   */
  held(job: JobName | null, done: (launches: readonly HeldRun[]) => void): void {
    if (job === null) this.#held.get(done);
    else done(runToCompletion(readHeldRuns(this.#sources, job)));
  }
}

function* readRunning(state: StateReads): TimeSliced<Running> {
  const executions: ExecutionRecord[] = [];
  const loads = new Map<NodeName, { running: number; readonly jobs: JobName[] }>();
  for (const jobs of slicesOf((after) => state.jobsWith('launches', after, JOBS_PER_SLICE))) {
    if (jobs === null) {
      yield;
      continue;
    }
    for (const record of jobs.flatMap((job) => state.openExecutions(job))) {
      if (executions.length < runLimits.listedLaunches) executions.push(record);
      const load = loads.get(record.node) ?? { running: 0, jobs: [] };
      loads.set(record.node, load);
      load.running += 1;
      if (load.jobs.length < JOBS_PER_NODE && !load.jobs.includes(record.job)) load.jobs.push(record.job);
    }
  }
  return { executions: latestFirst(executions), loads };
}

function* readWaiting(state: StateReads): TimeSliced<readonly UnplacedWork[]> {
  const work: UnplacedWork[] = [];
  for (const jobs of slicesOf((after) => state.jobsWith('work', after, JOBS_PER_SLICE))) {
    if (jobs === null) yield;
    else work.push(...jobs.flatMap((job) => state.waitingWork(job)));
    if (work.length >= runLimits.listedLaunches) break;
  }
  return inOrder(work).slice(0, runLimits.listedLaunches);
}

/** Yields the names of jobs page by page. Between two pages, yields null, so that the caller can pause there. */
function* slicesOf(next: (after: string) => readonly JobName[]): Generator<readonly JobName[] | null, void> {
  let names = next('');
  for (;;) {
    yield names;
    if (names.length < JOBS_PER_SLICE) return;
    yield null;
    names = next(names.at(-1) ?? '');
  }
}

const latestFirst = (records: readonly ExecutionRecord[]): readonly ExecutionRecord[] =>
  records.toSorted((a, b) => (a.stamp > b.stamp ? -1 : Number(a.stamp < b.stamp)));

const inOrder = (work: readonly UnplacedWork[]): readonly UnplacedWork[] =>
  work.toSorted((a, b) => a.scheduledAtMs - b.scheduledAtMs || (a.stamp < b.stamp ? -1 : 1));

/** If a job is overdue for this long, the leader may not only be busy. */
const STALLED_MS = 30_000;

/** A launch that is due but has not begun. */
export interface HeldRun {
  readonly job: JobName;
  readonly dueAtMs: WallMs;
  readonly reason: string;
}

/**
 * Returns launches that should have begun, ordered by due time. If `only` is null, includes those of all jobs, but at
 * most `runLimits.listedLaunches`.
 */
function* readHeldRuns(sources: Omit<Sources, 'after'>, only: JobName | null): TimeSliced<readonly HeldRun[]> {
  const { state, rules, cluster, nowMs } = sources;
  // Launches that were due after `beforeMs` don't count as late yet.
  const beforeMs = wallMs(nowMs() - runLimits.lateStartThresholdMs);
  const names = only === null ? state.namesDueBefore(beforeMs, runLimits.listedLaunches) : [only];
  const live = liveTags(cluster.regionMembers());
  const held: HeldRun[] = [];
  for (const [index, name] of names.entries()) {
    const job = state.job(name);
    const dueAtMs = job === undefined ? null : firstDueTime(job, rules);
    if (job !== undefined && dueAtMs !== null && dueAtMs <= beforeMs) {
      held.push({ job: name, dueAtMs, reason: reasonOf(job, nowMs() - dueAtMs, cluster, live) });
    }
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  return held.sort((a, b) => a.dueAtMs - b.dueAtMs);
}

/**
 * Returns the first due time for which neither a launch nor a missed run has been recorded. Null if there is none. The
 * stored next run of the job can't be used, because it may be before the job's start date or after its end date.
 */
function firstDueTime(job: JobRecord, rules: Sources['rules']): WallMs | null {
  const { parentJob, schedule, disabled, quarantine, startsAt, expiresAt, anchorMs, recordedAhead } = job;
  if (disabled || quarantine !== null || parentJob !== '' || schedule === '') return null;
  const startsAtMs = startsAt === null ? 0 : wallMsOfInstant(startsAt) - 1;
  const afterMs = wallMs(Math.max(job.highWaterMs, job.effectiveFromMs, startsAtMs));
  const due = rules.next({ ...job, startsAt: null }, anchorMs, afterMs);
  if (due === null || (expiresAt !== null && compareInstants(due, expiresAt) > 0)) return null;
  const dueAtMs = wallMsOfInstant(due);
  return recordedAhead.some(({ fromMs, toMs }) => fromMs <= dueAtMs && dueAtMs <= toMs) ? null : dueAtMs;
}

/**
 * `due`: how often a delayed job has been due. `launches`: how many of these runs would still be started if the job
 * could run now.
 */
export interface HeldTimes {
  readonly due: number;
  readonly launches: number;
}

/** Counts the due times of a delayed job. Both numbers are at most `runListLimits.maxCountedHeldDueTimes`. */
export function heldTimes(
  { state, rules, nowMs }: Omit<Sources, 'cluster'>,
  { job: name, dueAtMs }: HeldRun,
): HeldTimes {
  const job = state.job(name);
  if (job === undefined) return { due: 1, launches: 0 };
  const untilMs = nowMs();
  const { windowMs, cap } = lateLaunches(job.catchup);
  const dueAfter = (afterMs: number): number => {
    let count = 0;
    for (let atMs = wallMs(afterMs); count < runListLimits.maxCountedHeldDueTimes; count += 1) {
      const due = rules.next({ ...job, startsAt: null }, job.anchorMs, atMs);
      if (due === null || wallMsOfInstant(due) > untilMs) break;
      if (job.expiresAt !== null && compareInstants(due, job.expiresAt) > 0) break;
      atMs = wallMsOfInstant(due);
    }
    return count;
  };
  const launches = dueAfter(Math.max(dueAtMs, untilMs - windowMs) - 1);
  return { due: dueAfter(dueAtMs - 1), launches: Math.min(launches, cap) };
}

function reasonOf(job: JobRecord, overdueMs: number, cluster: ClusterView, live: LiveTags): string {
  const sinceMs = cluster.leaderlessSince();
  if (sinceMs !== null) return `there has been no leader since ${secondOf(sinceMs)}`;
  const reason = noNodeReason(job, live);
  if (reason !== null) return reason;
  const busy = 'the nodes are busy with jobs that were due earlier';
  // The stored state doesn't show why the leader hasn't started the job yet. If it is only busy, it usually starts the
  // job before `STALLED_MS` have passed.
  return overdueMs < STALLED_MS
    ? busy
    : `${busy}, or the leader ${cluster.leader()} has a problem, which its log shows`;
}

export const awaitedNodeReason = 'waiting for a running node with the tags of the job (catchup)';

/**
 * Whether the work waits for a node that is offline. If a suitable node is online, it is found within milliseconds, so
 * work that has waited for longer needs an offline node.
 */
export const awaitsNode = ({ reason, dueAtMs, waits }: UnplacedWork, nowMs: WallMs): boolean =>
  waits === null && reason !== 'retry' && nowMs - dueAtMs > scheduleLimits.punctualMs;

/**
 * The tags of each node that can start executions. `byNode` groups them by the value of the tag `node`, which is
 * usually unique.
 */
export interface LiveTags {
  readonly all: readonly StringMap[];
  /** Nodes that are running, but may not start new executions. */
  readonly cordoned: readonly (Cordon & { readonly tags: StringMap })[];
  readonly byNode: ReadonlyMap<string, readonly StringMap[]>;
}

export function liveTags(members: readonly ClusterMember[]): LiveTags {
  const live = members.filter(({ status }) => status === 'alive');
  const all = live.filter(({ cordon }) => cordon === undefined).map(({ name, tags }) => tagsWithName(name, tags));
  const cordoned = live.flatMap(({ name, tags, cordon }) =>
    cordon === undefined ? [] : [{ ...cordon, tags: tagsWithName(name, tags) }],
  );
  const byNode = new Map<string, readonly StringMap[]>();
  for (const own of all) byNode.set(own[nodeTag] ?? '', [...(byNode.get(own[nodeTag] ?? '') ?? []), own]);
  return { all, cordoned, byNode };
}

/**
 * Whether a node can run a job with these `neededTags` at the moment. `live` is the result of `liveTags`. To check several jobs, compute it
 * only once, because there can be thousands of nodes.
 */
export function hasNode(tags: StringMap | null, live: LiveTags): boolean {
  const wanted = parseTags(tags);
  if (wanted.cardinality <= 0) return false;
  // There can be thousands of jobs that each need a different node, so only this node is examined.
  const [, node] = wanted.tags.find(([key]) => key === nodeTag) ?? [];
  const nodes = node === undefined ? live.all : (live.byNode.get(node) ?? []);
  return nodes.some((own) => matchesTags(wanted, own));
}

/** Explains why no executions start on a node. */
export const cordonText = ({ node, by, sinceMs }: Cordon): string =>
  `the node ${node} starts no new jobs, because ${by} cordoned it on ${secondOf(sinceMs)}. To undo this: carillon uncordon ${node}`;

/** The part of a job that determines on which nodes it can run. */
export type PlacedJob = Parameters<typeof neededTags>[0];

/** Returns why no node can run the job at the moment, or null if one can. */
export function noNodeReason(job: PlacedJob, live: LiveTags): string | null {
  const needed = neededTags(job);
  if (hasNode(needed, live)) return null;
  const wanted = parseTags(needed);
  const { cardinality, tags } = wanted;
  if (cardinality <= 0) return 'the tags of the job request 0 nodes';
  const cordoned = live.cordoned.find((node) => matchesTags(wanted, node.tags));
  if (cordoned !== undefined) return cordonText(cordoned);
  const problem = kubernetesProblem(wanted, live.all);
  if (problem !== null) return problem;
  const mismatch = describeCaseMismatch(job.tags, live.all);
  const hint = mismatch === null ? '' : `; ${mismatch} (tags are case-sensitive)`;
  return `no running node has the tags ${tags.map(([key, value]) => `${key}=${value}`).join(' and ')}${hint}`;
}

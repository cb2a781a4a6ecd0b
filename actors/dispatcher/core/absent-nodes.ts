import {
  type JobName,
  type MonoMs,
  monoMs,
  msUntil,
  type NodeName,
  type Now,
  type Stamp,
  type WallMs,
  wallMsOfInstant,
} from '../../../src/common/units.ts';
import { isDueAfterEnd } from '../../../src/schedule/kinds.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { isShortLivedNode, outboundTag } from '../../../src/state/nodes/targets.ts';
import { isDueStart, isFirstAttempt } from '../../../src/state/runs/launch/launch-rules.ts';
import { keyOfRun, type RunRef, type UnplacedWork } from '../../../src/state/runs/records.ts';
import { releasedMsOf } from '../../../src/state/runs/timing/held-work.ts';
import { hasDefaultWindow } from '../../../src/state/schedules/catchup.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import { dispatcherLimits } from './limits.ts';
import type { NodeRecord, Nodes } from './nodes.ts';
import type { StoredRuns, WaitingWorkInput } from './types.ts';
import type { WaitingWork, WaitingWorkItem } from './waiting-work.ts';

/**
 * Returns the absent nodes for which a run on all matching nodes waits. Only a job with its own window waits for one that has been
 * away for long. A short-lived node only counts during a handover, or if the job lists its name.
 */
export function awaitedNodes(
  absent: readonly NodeRecord[],
  job: JobRecord,
  nodes: Pick<Nodes, 'isHandingOver'>,
  stored: Pick<StoredRuns, 'get'>,
): readonly NodeName[] {
  const areNamed = selectorOf(job.tags).expectsNamedNodes;
  const isAwaited = ({ name, tags, isLongAway }: NodeRecord): boolean => {
    if (isShortLivedNode(tags) && !areNamed) return false;
    // A node without a record has left before the cluster had 0.14.
    const isExpected = areNamed || tags?.[outboundTag] !== undefined || stored.get('expectedNodes', name) !== undefined;
    return !hasDefaultWindow(job.catchup) || (isExpected && !isLongAway);
  };
  return absent.filter((node) => isAwaited(node) || nodes.isHandingOver(node)).map(({ name }) => name);
}

/**
 * Returns until when work waits for an absent node. For a scheduled run, the job's `catchup` setting limits the
 * delay after the due time. All other work was already accepted: retries, manual runs, and attempts that had to wait
 * for capacity or for other runs. It must survive a restart of its node, however long it has waited before. So it waits
 * for at least the default time, beginning now.
 */
export function nodeUntilMs(now: Now, { work, late, needsItsNode }: WaitingWorkInput): MonoMs {
  const windowMs = late?.windowMs ?? scheduleLimits.catchupWindowMs;
  // During a rollout, a retry keeps its place, so no other node can start the job. It only waits as long as the machine
  // may take to restart, even if the job's `catchup` setting allows hours.
  if (needsItsNode === true && !isFirstAttempt(work.reason))
    return monoMs(now.monoMs + Math.min(Math.max(windowMs, scheduleLimits.catchupWindowMs), dispatcherLimits.bootMs));
  const isLaunch = isDueStart(work) && work.waits === null;
  const restMs = isLaunch ? Math.min(windowMs, msUntil(releasedMsOf(work), now.wallNs) + windowMs) : windowMs;
  // If a run already has a node, it may have given up its capacity when the node became absent. After a change of the
  // leader, it isn't known when that was.
  const isNew = isLaunch && (work.node === null || work.isPart === true);
  return monoMs(now.monoMs + (isNew ? restMs : Math.max(restMs, scheduleLimits.catchupWindowMs)));
}

/**
 * Selects the scheduled runs that must not start any more, and returns their stamps. There are two kinds:
 *
 * - Many launches of a job may have been due while a node was absent. Only the latest of them run, and the job's
 *   `catchup` setting limits their number. Launches that already had to wait for something else were accepted before,
 *   so they all run.
 * - Launches that were due until `unknownUntilMs` may already have run.
 */
export function outdatedOf(waited: readonly WaitingWorkItem[], unknownUntilMs: WallMs): ReadonlySet<Stamp> {
  const outdated = new Set<Stamp>();
  const latest = new Map<JobName, Set<Stamp>>();
  for (const { work, late, nodeUntilMs: awaited, needsItsNode, hasGivenUpCapacity } of waited.toReversed()) {
    if (!isDueStart(work)) continue;
    if (mayHaveRun(work, unknownUntilMs)) outdated.add(work.stamp);
    // A new leader doesn't know which launches gave up their capacity, but these still name the node that they had.
    const wasAccepted = work.waits !== null || hasGivenUpCapacity || (work.node !== null && needsItsNode !== true);
    if (awaited === null || wasAccepted) continue;
    // A run on several nodes has several attempts.
    const groups = latest.get(work.job) ?? new Set();
    latest.set(work.job, groups);
    if (groups.size < (late?.cap ?? scheduleLimits.catchupCap)) groups.add(work.runStamp);
    if (!groups.has(work.runStamp)) outdated.add(work.stamp);
  }
  return outdated;
}

export const mayHaveRun = ({ cause, reason, scheduledAtMs }: UnplacedWork, unknownUntilMs: WallMs): boolean =>
  cause === 'schedule' && reason === 'start' && scheduledAtMs <= unknownUntilMs;

const canBlockNextRun = ({ concurrency }: Pick<JobRecord, 'concurrency'>): boolean =>
  concurrency === 'forbid' || concurrency === 'queue';

/**
 * Runs that are only waiting for offline nodes, because they have ended on all others. They must not delay anything
 * else: the next run of the job, which these nodes can join when they return, or jobs that run after this one.
 */
export class RunsWithoutNodes {
  readonly #work: WaitingWork;
  readonly #stored: StoredRuns;
  readonly #nodes: Nodes;
  /** Jobs with work that has waited for an offline node, although it may have ended since then. */
  readonly #jobs = new Set<JobName>();
  /** Those of them of which an attempt has ended since the last `retryIdle`. */
  readonly #progressed = new Set<JobName>();

  constructor(work: WaitingWork, stored: StoredRuns, nodes: Nodes) {
    this.#work = work;
    this.#stored = stored;
    this.#nodes = nodes;
  }

  /**
   * Returns a function that says until when other runs let work wait for its node. That is infinite if nothing else is
   * delayed. If the run continues on other nodes, this must be asked again when it has ended there. The function is only
   * valid for now: it reads each run once, because hundreds of its parts can wait.
   */
  limitsAt(now: Now): (input: WaitingWorkInput) => number {
    const runs = new Map<Stamp, { readonly patienceMs: number; readonly isIdle: boolean }>();
    return ({ work, needsItsNode, late }) => {
      if (needsItsNode !== true || work.node === null) return Number.POSITIVE_INFINITY;
      this.#jobs.add(work.job);
      const run = runs.get(work.runStamp) ?? {
        patienceMs: this.#patienceMs(work),
        isIdle: this.#restOf(work).length > 0,
      };
      runs.set(work.runStamp, run);
      if (run.patienceMs === Number.POSITIVE_INFINITY) return run.patienceMs;
      const dueMs = now.monoMs + msUntil(releasedMsOf(work), now.wallNs);
      const awayMs = dueMs - (this.#nodes.of(work.node).awaySinceMs ?? dueMs);
      // A node that has been away for longer than the window isn't just restarting.
      const limitMs = awayMs > (late?.windowMs ?? scheduleLimits.catchupWindowMs) ? dueMs : dueMs + run.patienceMs;
      return limitMs > now.monoMs || run.isIdle ? limitMs : Number.POSITIVE_INFINITY;
    };
  }

  /** Returns for how long after its due time a run may delay what depends on its end. */
  #patienceMs({ job: name, runStamp, scheduledAtMs, isCatchUp, reason }: UnplacedWork): number {
    const job = this.#stored.job(name);
    if (job === undefined) return Number.POSITIVE_INFINITY;
    if (job.runsWaiting > 0 || isDueAfterEnd(job.schedule)) return 0;
    if (isCatchUp === true) return Number.POSITIVE_INFINITY;
    const isDueSoon =
      wallMsOfInstant(job.next) > scheduledAtMs && wallMsOfInstant(job.next) - scheduledAtMs <= dispatcherLimits.bootMs;
    const { pending = 0, succeeded = 0, failed = 0 } = this.#stored.get('runs', keyOfRun(name, runStamp)) ?? {};
    // Without the only node of a run, its children have no result to start with.
    const delaysChildren = pending + succeeded + failed > 1;
    // Held deliveries start one after the other, and the next one may be for another node.
    const delaysDeliveries = job.heldDeliveries > 0 && isFirstAttempt(reason);
    if (job.dependentJobs !== null && (delaysChildren || delaysDeliveries))
      return isDueSoon ? 0 : dispatcherLimits.bootMs;
    // Nobody hears of a failure on the other nodes before the run has ended.
    return failed > 0 ? dispatcherLimits.bootMs : Number.POSITIVE_INFINITY;
  }

  /** Whether a part may go on waiting after the end of its run. It must not delay the next one. */
  mayCatchUp({ job: name, isPart, isCatchUp }: UnplacedWork): boolean {
    const job = isPart === true && isCatchUp !== true ? this.#stored.job(name) : undefined;
    return job !== undefined && job.runsWaiting === 0 && !isDueAfterEnd(job.schedule);
  }

  /** Returns the work without which the next run of the job can start. Call this before the job is launched. */
  blocking(job: JobName): readonly WaitingWorkItem[] {
    const stored = this.#jobs.has(job) ? this.#stored.job(job) : undefined;
    if (stored === undefined || !canBlockNextRun(stored)) return [];
    // Held work overlaps nothing, so it can go on waiting.
    const waiting = this.#work.ofJob(job).filter(({ work }) => work.awaits === undefined);
    const runs = new Map(waiting.map(({ work }) => [work.runStamp, work]));
    return [...runs.values()].flatMap((run) => this.#restOf(run));
  }

  /** Called when an attempt has ended. Work that waits for offline nodes may now be all that is left of its run. */
  attemptEnded(job: JobName): void {
    if (this.#jobs.has(job)) this.#progressed.add(job);
  }

  /** Tries waiting work again if nothing else is left of its run. Otherwise, each result would try each absent node. */
  retryIdle(nowMs: MonoMs): void {
    for (const job of this.#progressed) {
      const waiting = this.#work.ofJob(job);
      if (waiting.every(({ nodeUntilMs }) => nodeUntilMs === null)) this.#jobs.delete(job);
      else if (this.#hasIdleRun(job, waiting)) this.#work.retryJob(nowMs, job);
    }
    this.#progressed.clear();
  }

  #hasIdleRun(job: JobName, waiting: readonly WaitingWorkItem[]): boolean {
    const counts = new Map<Stamp, number>();
    for (const { work } of waiting) counts.set(work.runStamp, (counts.get(work.runStamp) ?? 0) + 1);
    return [...counts].some(([runStamp, count]) => {
      const pending = this.#stored.get('runs', keyOfRun(job, runStamp))?.pending ?? 0;
      return pending > 0 && pending <= count;
    });
  }

  jobRenamed(from: JobName, to: JobName): void {
    if (this.#jobs.delete(from)) this.#jobs.add(to);
    if (this.#progressed.delete(from)) this.#progressed.add(to);
  }

  clear(): void {
    this.#jobs.clear();
    this.#progressed.clear();
  }

  /** Returns the remaining work of a run if all of it needs nodes that are offline. Otherwise, returns an empty list. */
  #restOf({ job, runStamp }: RunRef): readonly WaitingWorkItem[] {
    const rest = this.#work
      .ofJob(job)
      .filter(
        ({ work, needsItsNode }) => work.runStamp === runStamp && needsItsNode === true && this.#isOffline(work.node),
      );
    return rest.length === this.#stored.get('runs', keyOfRun(job, runStamp))?.pending ? rest : [];
  }

  #isOffline(node: NodeName | null): boolean {
    return node !== null && !this.#nodes.isPresent(node);
  }
}

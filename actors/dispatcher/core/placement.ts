import type { StringMap } from '../../../src/common/string-map.ts';
import {
  earliestOf,
  type JobName,
  type MonoMs,
  monoMs,
  msUntil,
  type NodeName,
  type Now,
  type Stamp,
  type WallMs,
  wallMs,
  wallMsOf,
} from '../../../src/common/units.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import type { Command } from '../../../src/state/machine/commands.ts';
import { hasRun } from '../../../src/state/machine/reads.ts';
import { selectorOf } from '../../../src/state/nodes/node-selector.ts';
import { UNLIMITED } from '../../../src/state/nodes/tag-conditions.ts';
import { isShortLivedNode, neededTags, type Worker } from '../../../src/state/nodes/targets.ts';
import { getFreeCapacity } from '../../../src/state/pools/pools.ts';
import { calledHost } from '../../../src/state/runs/calls/called-hosts.ts';
import { findParentNodes } from '../../../src/state/runs/chains/parent-nodes.ts';
import type { AssignItem, LaunchItem, MissedItem } from '../../../src/state/runs/command-fields.ts';
import {
  advantageMsOf,
  isCapacityWait,
  isFirstAttempt,
  isNodeWait,
} from '../../../src/state/runs/launch/launch-rules.ts';
import { planKeyOf } from '../../../src/state/runs/launch/purposes.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import type { Target, UnplacedWork, WaitCause } from '../../../src/state/runs/records.ts';
import { keyOfRun, workKey } from '../../../src/state/runs/records.ts';
import {
  awaitsState,
  ignoresHours,
  isQueued as isQueuedRun,
  requestedMsOf,
} from '../../../src/state/runs/timing/held-work.ts';
import type { ZoneRules } from '../../../src/state/runs/timing/may-start.ts';
import { hasDefaultWindow } from '../../../src/state/schedules/catchup.ts';
import { scheduleLimits } from '../../../src/state/schedules/limits.ts';
import type { DueLaunch } from '../../../src/state/schedules/schedule-changes.ts';
import { awaitedNodes, mayHaveRun, nodeUntilMs, outdatedOf, RunsWithoutNodes } from './absent-nodes.ts';
import {
  assignBytes,
  LaunchBatches,
  launchesBytes,
  missedBytes,
  type PendingProposals,
  splitIntoChunks,
} from './batching.ts';
import { BurstPace } from './burst-pace.ts';
import { type HostHolds, missedInHold } from './host-holds.ts';
import { InstancePace } from './instance-pace.ts';
import { dispatcherLimits } from './limits.ts';
import { NodeCapacity, probeQueues, type Queues } from './node-capacity.ts';
import { NodeQueues } from './node-queues.ts';
import type { Nodes } from './nodes.ts';
import { PlacementRules } from './placement-rules.ts';
import { PlanLaunches } from './plan-launches.ts';
import { PoolPace } from './pool-pace.ts';
import { QueuedWork } from './queued-work.ts';
import { RegistrationWindow, limits as registrationLimits } from './registration-window.ts';
import { type HoursNow, StartTimes } from './start-times.ts';
import type { Effect, InitialState, NodeRequest, RunRequest, StoredRuns, WaitingWorkInput } from './types.ts';
import { byDueTime, WaitingWork, type WaitingWorkItem } from './waiting-work.ts';

export const limits = {
  /** While this many commands that assign waiting work are pending, further work stays in the queues of the nodes. */
  pendingAssignments: 2,
  /** A script may request a run as soon as its node is listed. The request waits this long for the node to finish its start. */
  startingNodeMs: 3_000,
} as const;

/** Whether one node is enough for the work, even if the job runs on several. */
const isForOneNode = ({ node, reason }: UnplacedWork): boolean => node !== null || !isFirstAttempt(reason);

/** Sorts launches for the free places of the nodes: by priority, and each job gets one before any gets a second. */
function inOrderOfTurns(launches: readonly DueLaunch[]): readonly DueLaunch[] {
  const counts = new Map<JobName, number>();
  const turns = launches.map((launch) => {
    const round = counts.get(launch.name) ?? 0;
    counts.set(launch.name, round + 1);
    return { launch, round, advantageMs: advantageMsOf(launch.priority) };
  });
  turns.sort((a, b) => b.advantageMs - a.advantageMs || a.round - b.round);
  return turns.map(({ launch }) => launch);
}

interface RunNodes {
  readonly targets: readonly Target[];
  readonly absentNodes: readonly NodeName[];
}

const noHours: HoursNow = {};
const noNodes: RunNodes = { targets: [], absentNodes: [] };

/**
 * Chooses nodes for due launches, for manual runs, and for work that the state has opened without a node (retries, for
 * example). If no slot is free, the work waits in `QueuedWork`.
 */
export class Placement {
  readonly #nodes: Nodes;
  readonly #proposals: PendingProposals;
  /**
   * True while the servers may run on an old copy of their data. Due launches are then paused, because they may already
   * have run.
   */
  isPaused = false;
  readonly #registration = new RegistrationWindow();
  readonly #work = new WaitingWork();
  readonly #instancePace = new InstancePace(this.#work);
  readonly #launches = new LaunchBatches<DueLaunch>();
  /** Manual runs that are not proposed yet, for example because a new leader still waits for reports of the nodes. */
  readonly #runs = new LaunchBatches<RunRequest>();
  /** Manual runs that wait for a starting node, and until when. */
  readonly #earlyRuns = new Map<RunRequest, MonoMs>();
  readonly #queued = new QueuedWork();
  readonly #capacity: NodeCapacity;
  readonly #nodeQueues: NodeQueues;
  readonly #pace: BurstPace;
  readonly #holds: HostHolds;
  readonly #poolPace: PoolPace;
  /** The pending proposals of `assign` commands. */
  readonly #assigning = new Set<number>();
  readonly #rules: PlacementRules;
  readonly #stored: StoredRuns;
  /** Waiting work has the tags that its job had when it began to wait. Those of these jobs must be read again. */
  readonly #editedJobs = new Set<JobName>();
  readonly #heldUp: RunsWithoutNodes;
  readonly #times: StartTimes;
  /** When the queued runs that wait in `#queued` expire, by their jobs. */
  readonly #queuedUntilMs = new Map<JobName, MonoMs>();
  readonly plans: PlanLaunches;
  #beganAtMs = monoMs(0);
  /** Launches that were due until then may have run, because the servers were restored from an older copy. */
  #unknownUntilMs = wallMs(0);

  constructor(nodes: Nodes, proposals: PendingProposals, stored: StoredRuns, holds: HostHolds, zones: ZoneRules) {
    this.#times = new StartTimes(stored, zones, () => this.#work.all());
    this.#holds = holds;
    this.#stored = stored;
    this.#heldUp = new RunsWithoutNodes(this.#work, stored, nodes);
    this.#nodes = nodes;
    this.#proposals = proposals;
    this.#capacity = new NodeCapacity(nodes, (host) => holds.has(host));
    this.#nodeQueues = new NodeQueues(nodes, this.#capacity, this.#queued);
    this.#pace = new BurstPace(nodes, this.#capacity, this.#queued, stored);
    this.#poolPace = new PoolPace(stored);
    this.#rules = new PlacementRules(nodes, stored);
    const chooseNodes = (request: NodeRequest) => {
      const chosen = this.#withAbsent(request.name, request.tags, this.#pick(request, true));
      return { ...chosen, ...this.#deadNodes(request.tags, chosen.absentNodes) };
    };
    const countRetries = (job: JobName): number =>
      this.#work.ofJob(job).filter(({ work }) => !isFirstAttempt(work.reason) && work.waits === null).length;
    this.plans = new PlanLaunches({
      stored,
      nodes,
      holds,
      proposals,
      capacity: this.#capacity,
      queued: this.#queued,
      chooseNodes,
      countRetries,
      times: this.#times,
    });
  }

  begin(now: Now, { work }: Pick<InitialState, 'work'>, unknownUntilMs: WallMs): void {
    this.#forget();
    this.#unknownUntilMs = unknownUntilMs;
    this.#registration.begin(now.monoMs);
    this.#beganAtMs = now.monoMs;
    // Waiting work may have become runnable while there was no leader. The queues of pools and nodes can be long, so
    // only as much of them is tried as there is room for.
    for (const item of work.filter((one) => !awaitsState(one.work)).map((given) => this.#withCalledHost(given))) {
      const cause = item.work.waits?.for;
      if (cause === undefined) this.#work.add(now, item);
      else if (isNodeWait(cause) || (cause === 'pool' && item.pool !== undefined)) this.#enqueue(item);
      else this.#work.wake(now, item);
    }
    for (const name of this.#queued.pools()) {
      const pool = this.#stored.get('pools', name);
      this.#wakeOfPool(now, name, pool === undefined ? Number.POSITIVE_INFINITY : getFreeCapacity(pool));
    }
  }

  end(out: Effect[]): void {
    this.#forget();
    for (const { origin } of [...this.#earlyRuns.keys(), ...this.#runs.takeAll()])
      out.push({ type: 'requestEnded', origin, refusal: 'not_leader' });
    this.#earlyRuns.clear();
  }

  /** Sets the number of known workers, and the number of nodes that are likely to become workers soon. */
  expect(announced: number, unannounced: number): void {
    this.#registration.expect(announced, unannounced);
  }

  /** Called when the available nodes have changed. Work that waits for a node is then tried again. */
  nodesChanged(nowMs: MonoMs, nodes?: readonly NodeName[]): void {
    this.#work.nodesChanged(nowMs, nodes);
  }

  due(now: Now, launches: readonly DueLaunch[], missed: readonly MissedItem[], out: Effect[]): void {
    // The outcomes of these commands are ignored, because the scheduler repeats its requests until the state shows them.
    for (const items of splitIntoChunks(missed, missedBytes)) {
      this.#proposals.propose({ type: 'missed', items, nowMs: wallMsOf(now.wallNs) }, out);
    }
    const isLate = ({ scheduledAtMs }: DueLaunch): boolean =>
      msUntil(scheduledAtMs, now.wallNs) < -registrationLimits.outageMs;
    if (!this.#registration.isOver && launches.some(isLate)) this.#registration.awaitAll();
    this.#launches.add(now.monoMs, launches);
  }

  /** Each server limits its pending requests, and the scheduler its pending launches. */
  run(now: Now, request: RunRequest): void {
    if (this.#isEarly(request)) this.#earlyRuns.set(request, monoMs(now.monoMs + limits.startingNodeMs));
    else this.#runs.add(now.monoMs, [request]);
  }

  #isEarly({ tags, input }: RunRequest): boolean {
    return this.#nodes.awaitsStart(tags, input?.node ?? null);
  }

  #releaseEarlyRuns(nowMs: MonoMs): void {
    for (const [request, untilMs] of this.#earlyRuns) {
      if (nowMs < untilMs && this.#isEarly(request)) continue;
      this.#earlyRuns.delete(request);
      this.#runs.add(nowMs, [request]);
    }
  }

  workOpened(now: Now, given: WaitingWorkInput): void {
    const item = this.#withCalledHost(given);
    const { job, stamp, waits, awaits } = item.work;
    const before = this.#work.placed(stamp);
    if (awaitsState(item.work)) {
      if (before !== undefined) this.#wakeNextAfter(now, before);
    } else if (waits !== null) {
      this.#enqueue(item);
      this.#watchExpiry(now, item);
      // Work that waits for a node or a pool no longer blocks its job's queue, so the next run of the job is tried.
      if (isNodeWait(waits.for) || waits.for === 'pool') this.#wakeNextOf(now, job, ['job']);
    } else if (before === undefined || before.work.waits === null) this.#work.add(now, item);
    else {
      // This work has given up its capacity, because its node is absent. So the next item in the queue is tried.
      this.#work.wake(now, item, before);
      this.#wakeNextAfter(now, before);
    }
    // A held run overlaps nothing, so it may have been all that the next run was waiting for.
    if (awaits !== undefined && waits === null) this.#wakeNextOf(now, job, ['replace', 'queue']);
  }

  #watchExpiry(now: Now, { work }: WaitingWorkInput): void {
    if (this.#queuedUntilMs.has(work.job) || !this.#isQueued(work)) return;
    const restMs = msUntil(requestedMsOf(work), now.wallNs) + runLimits.queuedRunMs;
    this.#queuedUntilMs.set(work.job, monoMs(now.monoMs + Math.max(restMs, scheduleLimits.punctualMs)));
  }

  #isQueued(work: UnplacedWork): boolean {
    if (work.cause !== 'manual' || work.reason !== 'start') return false;
    return isQueuedRun(this.#stored.get('runs', keyOfRun(work.job, work.runStamp)) ?? {});
  }

  #withCalledHost(input: WaitingWorkInput): WaitingWorkInput {
    const host = calledHost(this.#stored, input.host, input.work);
    return host === undefined || host === input.host ? input : { ...input, host };
  }

  #enqueue(input: WaitingWorkInput): void {
    const { node, waits } = input.work;
    if (node !== null && isNodeWait(waits?.for)) this.#nodeQueues.add(node, input);
    else this.#queued.enqueue(input);
  }

  /**
   * Called when a result is about to be proposed. The next run of its pool is assigned with the same write to the log,
   * so that the place isn't empty for another round trip. A child of the job may have a better claim to the place, but
   * it only joins the queue when the result is applied.
   */
  resultCollected(now: Now, job: JobName): void {
    const { pool = null, dependentJobs } = this.#stored.job(job) ?? {};
    if (pool !== null && dependentJobs === null) this.#wakeOfPool(now, pool, 1);
  }

  /** See `PoolPace.startsLate`. */
  startsLate(now: Now, job: JobName): void {
    this.#poolPace.startsLate(now.monoMs, job);
  }

  hasQueuedWork(job: JobName): boolean {
    return this.#queued.hasJobQueue(job);
  }

  attemptEnded(now: Now, job: JobName): void {
    this.#heldUp.attemptEnded(job);
    this.#wakeNextOf(now, job, ['job']);
  }

  changed(now: Now, change: Change): void {
    if (change.type === 'poolFreed')
      this.#wakeOfPool(now, change.pool, change.free - this.#work.countWokenOf(change.pool));
    else if (change.type === 'jobDeleted') this.#jobDeleted(change.name);
    else if (change.type === 'untaggedSet') this.#nodes.untagged = change.untagged;
    else if (change.type === 'cordonSet') {
      this.#nodes.of(change.node).isCordoned = change.value !== null;
      this.nodesChanged(now.monoMs);
    }
  }

  runEnded(now: Now, job: JobName): void {
    this.#wakeNextOf(now, job, ['replace', 'queue']);
  }

  /** Called when the job's settings have changed. Its waiting work may be runnable now. */
  jobSet(now: Now, job: JobName): void {
    this.#editedJobs.add(job);
    this.#work.retryJob(now.monoMs, job);
    this.#work.retryHeld(now.monoMs, job);
    this.#wakeAllOf(now, job);
  }

  #wakeAllOf(now: Now, job: JobName): void {
    this.#queuedUntilMs.delete(job);
    for (const item of this.#queued.takeAllOfJob(job)) this.#work.wake(now, item);
  }

  workPlaced(now: Now, stamp: Stamp): void {
    const placed = this.#work.placed(stamp)?.work;
    // Later runs of the job had to wait behind this one, even if they may run in parallel. Now the next one is tried.
    if (placed?.waits?.for === 'job') this.#wakeNextOf(now, placed.job, ['job']);
  }

  #jobDeleted(name: JobName): void {
    this.#work.dropJob(name);
    this.#editedJobs.delete(name);
    this.#rules.jobDeleted(name);
    this.#queued.takeAllOfJob(name);
  }

  jobRenamed(from: JobName, to: JobName): void {
    this.#work.jobRenamed(from, to);
    for (const item of this.#queued.takeAllOfJob(from)) this.#enqueue({ ...item, work: { ...item.work, job: to } });
    this.#heldUp.jobRenamed(from, to);
    this.#rules.jobDeleted(from);
  }

  assignEnded(now: Now, proposal: number, items: readonly AssignItem[], isRefused: boolean): void {
    for (const { stamp } of items) {
      if (isRefused) {
        this.#work.refused(now.monoMs, stamp, proposal);
        continue;
      }
      // Work that the state no longer lists, for example because it was cancelled, needs no capacity. So the next item
      // is tried.
      const gone = this.#work.applied(stamp, proposal);
      if (gone !== undefined) this.#wakeNextAfter(now, gone);
    }
  }

  /**
   * Called when work no longer waits for capacity, although it has not started. Other work can then use this capacity.
   * Work that waits for a pool or a node also occupies capacity of its job, and so does each retry during a rollout. So
   * this tries the next run of the job, and the next run that waits for the pool. `tick` checks the queues of the nodes.
   */
  #wakeNextAfter(now: Now, { work: { job, reason, waits }, pool }: WaitingWorkInput): void {
    if (waits === null && isFirstAttempt(reason)) return;
    const isOfJob = waits !== null && waits.for !== 'pool' && !isNodeWait(waits.for);
    this.#wakeNextOf(now, job, [isOfJob ? waits.for : 'job']);
    if (waits?.for === 'pool' && pool !== undefined) this.#wakeOfPool(now, pool, 1);
  }

  /** Called when the outcome of a proposal is known. Releases the slots that were reserved for it. */
  proposalEnded(proposal: number): void {
    this.#launches.answered(proposal);
    this.#runs.answered(proposal);
    this.#assigning.delete(proposal);
    this.#capacity.answered(proposal);
    this.#rules.settled();
  }

  tick(now: Now, out: Effect[]): void {
    if (!this.#registration.isOver) this.#registration.tryEnd(now.monoMs, this.#nodes.unreportedCount);
    if (!this.#registration.isOver) return;
    const due = this.#launches.take(now.monoMs, (launches) => this.#pace.isAhead(now, launches));
    const isPaused = this.isPaused || this.#nodes.areAllStopping;
    // While launches are paused, due ones are dropped here. The scheduler sends them again until they are recorded.
    if (!isPaused) this.#launch(now, due, out);
    this.#releaseEarlyRuns(now.monoMs);
    for (const request of this.#runs.take(now.monoMs)) this.#run(now, request, out);
    if (isPaused) return;
    this.#assignDue(now, out);
    this.plans.launch(now, out);
  }

  nextDeadline(): MonoMs | null {
    if (!this.#registration.isOver) return this.#registration.endsAtMs;
    const isPaused = this.isPaused || this.#nodes.areAllStopping;
    const ofWork = isPaused
      ? []
      : [
          this.#work.nextDeadline(),
          this.#instancePace.hasPostponed && this.#canAssignMore ? this.#nodes.nowMs : null,
          this.#poolPace.nextDeadline(),
          this.#holds.nextDeadline(),
          this.plans.nextDeadline(),
          earliestOf([...this.#queuedUntilMs.values()]),
        ];
    return earliestOf([
      ...ofWork,
      this.#launches.nextDeadline(),
      this.#runs.nextDeadline(),
      ...this.#earlyRuns.values(),
    ]);
  }

  check(): void {
    this.#capacity.check();
  }

  get #canAssignMore(): boolean {
    return this.#assigning.size < limits.pendingAssignments;
  }

  #forget(): void {
    this.#assigning.clear();
    this.plans.clear();
    this.#work.clear();
    this.#instancePace.clear();
    this.#heldUp.clear();
    this.#editedJobs.clear();
    this.#queuedUntilMs.clear();
    this.#launches.clear();
    this.#queued.clear();
    this.#poolPace.clear();
    this.#capacity.clear();
    this.#rules.clear();
  }

  /** Tries to start the run of the job that has waited longest for one of these reasons. */
  #wakeNextOf(now: Now, job: JobName, causes: readonly WaitCause[]): void {
    const next = this.#queued.takeOfJob(job, causes);
    if (next === undefined) return;
    if (this.#work.hurryEarlier(now.monoMs, next)) this.#queued.enqueue(next);
    else this.#work.wake(now, next);
  }

  /** Tries the work at the front of a pool's queue again, one item for each free place. */
  #wakeOfPool(now: Now, pool: string, places: number): void {
    if (!this.#poolPace.takesOver(now.monoMs, pool)) this.#takeFromPool(now, pool, places);
  }

  #takeFromPool(now: Now, pool: string, places: number): void {
    for (let left = places; left > 0; left -= 1) {
      const item = this.#queued.takeOfPool(pool);
      if (item === undefined) return;
      this.#work.wake(now, item);
    }
  }

  /**
   * Chooses nodes without reserving slots. With `mayWait`, returns an empty list if no qualifying node can be reached.
   */
  #pick(
    request: NodeRequest,
    mayWait: boolean,
    most = UNLIMITED,
    ownRankOf?: (worker: Worker) => number,
  ): readonly Target[] {
    const { name, tags, placement } = request;
    const usual = ownRankOf === undefined ? this.#rules.findUsualNode(request) : undefined;
    if (usual !== undefined) return this.#only(usual);
    const rankOf = ownRankOf ?? ((worker: Worker): number => Number(this.#capacity.isFull(worker.node, request.host)));
    const order =
      placement === undefined ? null : (free: readonly Worker[]) => this.#rules.order(free, placement, name);
    const chosen = this.#nodes.choose(tags, rankOf, order, mayWait, most);
    this.#rules.chosen(chosen, request);
    return chosen;
  }

  /**
   * Adds the nodes for which a run on all matching nodes waits. The part of a cordoned one is given up at once, and so is
   * listed as not done. A run for a single node, or only for cordoned ones, waits as a whole.
   */
  #withAbsent(name: JobName, tags: StringMap | null, chosen: readonly Target[]): RunNodes {
    const all = this.#nodes.absent(tags);
    const absent =
      chosen.length > 0 || all.some(({ isCordoned, isLongAway }) => !isCordoned && !isLongAway)
        ? all
        : all.filter(({ isCordoned }) => !isCordoned);
    const job = absent.length === 0 ? undefined : this.#stored.job(name);
    const absentNodes = job === undefined ? [] : awaitedNodes(absent, job, this.#nodes, this.#stored);
    if (absentNodes.length === 0) return { targets: chosen, absentNodes };
    const awaited = new Set(absentNodes);
    const targets = chosen.filter(({ node }) => !awaited.has(node));
    return targets.length + absentNodes.length > 1 ? { targets, absentNodes } : { targets: chosen, absentNodes: [] };
  }

  #deadNodes(tags: StringMap | null, awaited: readonly NodeName[]): Pick<AssignItem, 'deadNodes'> {
    if (!this.#nodes.hasLongAway) return {};
    const dead = this.#nodes
      .absent(tags)
      .filter(({ name, tags: own, isLongAway }) => isLongAway && !isShortLivedNode(own) && !awaited.includes(name))
      .map(({ name }) => name);
    const [first] = dead;
    if (first === undefined) return {};
    return { deadNodes: { count: dead.length, first, names: dead } };
  }

  #only(node: NodeName): readonly Target[] {
    const worker = this.#nodes.available(node);
    return worker === undefined ? [] : [{ node, epoch: worker.epoch }];
  }

  /**
   * Proposes all due launches in one command, or several if they are large. All launches of one job share a command.
   * Otherwise, if only the second command were accepted, the job's progress would move past the first launch, which
   * would then never run or be recorded.
   */
  #launch(now: Now, launches: readonly DueLaunch[], out: Effect[]): void {
    const blocking = launches.flatMap(({ name }) => this.#heldUp.blocking(name));
    const dropped = new Map(blocking.map((waiting) => [waiting.work.stamp, this.#withoutNode(waiting)]));
    this.#assign(now, [...dropped.values()], out);
    const jobs = new Map<JobName, LaunchItem[]>();
    for (const due of inOrderOfTurns(launches)) {
      const item = this.#itemOf(now, due);
      const items = jobs.get(due.name);
      if (items === undefined) jobs.set(due.name, [item]);
      else items.push(item);
    }
    for (const chunk of splitIntoChunks([...jobs.values()], launchesBytes)) {
      const items = chunk.flat().sort((a, b) => a.scheduledAtMs - b.scheduledAtMs);
      const proposal = this.#proposals.propose({ type: 'launch', nowNs: now.wallNs, items }, out, { canWait: true });
      this.#launches.proposed(proposal);
      this.#capacity.proposed(proposal, items);
    }
  }

  #itemOf(now: Now, due: DueLaunch): LaunchItem {
    const {
      tags,
      placement: _,
      priority: _priority,
      host: pattern,
      expectsPing,
      hasHours,
      isReleasedLate,
      ...launch
    } = due;
    const { opensAt, ...hours } = hasHours
      ? this.#times.ofJob(this.#stored.job(due.name), wallMsOf(now.wallNs))
      : noHours;
    // A due time from before this opening is held too, so that its wait doesn't count as a delay.
    if (opensAt !== undefined || (hours.closing !== undefined && this.#times.hasWaitedForHours(due)))
      return { ...launch, targets: [], isOutsideHours: true };
    const host = calledHost(this.#stored, pattern, { job: due.name });
    const { targets, absentNodes } = expectsPing
      ? noNodes
      : this.#withAbsent(due.name, tags, this.#pick(host === pattern ? due : { ...due, host }, true));
    const isWaiting = targets.length === 0 && absentNodes.length === 0 && !expectsPing;
    const awaitsNode = isWaiting && now.monoMs < this.#returnUntilMs(due.name, tags);
    const placed = this.#capacity.take(targets, host, this.#queued);
    return {
      targets: placed,
      ...launch,
      ...(this.#nodeQueues.isOverloaded(due.name, host, placed) ? { isOverloaded: true as const } : {}),
      ...(awaitsNode ? { awaitsNode } : {}),
      ...this.#deadNodes(tags, absentNodes),
      ...(absentNodes.length > 0 ? { absentNodes } : {}),
      ...(isReleasedLate === true && { isReleasedLate }),
      ...hours,
    };
  }

  /**
   * Proposes a separate command for each manual run, because each requester gets its own result. The log still writes
   * and applies the commands of a batch together.
   */
  #run(now: Now, request: RunRequest, out: Effect[]): void {
    const { origin, name, by, notesRefusal, input, key, nodes, series, permission } = request;
    const hours =
      request.hasHours && !ignoresHours(request) ? this.#times.ofJob(this.#stored.job(name), wallMsOf(now.wallNs)) : {};
    const only = input?.node === undefined ? (nodes ?? this.#parentNodes(request)) : [input.node];
    const host = calledHost(this.#stored, request.host, { job: name, params: input?.params });
    const chosen =
      only?.flatMap((node) => this.#nodes.withHandingOver(this.#only(node), null, node)) ??
      this.#nodes.withHandingOver(this.#pick({ ...request, host }, false), request.tags, null);
    const targets = this.#capacity.take(chosen, host, this.#queued);
    const absent = only === undefined ? this.#withAbsent(name, request.tags, chosen).absentNodes : [];
    const absentNodes = absent.filter((node) => !targets.some((target) => target.node === node));
    const command: Command = {
      type: 'run',
      nowNs: now.wallNs,
      name,
      targets,
      ...(by === undefined ? {} : { by }),
      ...(targets.length === 0 && notesRefusal === true ? { notesRefusal } : {}),
      ...(targets.length === 0 ? this.#cordonedNode(request.tags, only?.[0] ?? null) : {}),
      ...(input === undefined ? {} : { input }),
      ...(key === undefined ? {} : { key }),
      ...(series === undefined ? {} : { series }),
      ...(permission && { permission }),
      ...hours,
      ...(absentNodes.length > 0 && { absentNodes }),
      ...(only === undefined && this.#deadNodes(request.tags, absentNodes)),
    };
    const proposal = this.#proposals.propose(command, out, { origin });
    this.#runs.proposed(proposal);
    this.#capacity.proposed(proposal, [{ targets }]);
  }

  /** Undefined unless the job runs where its parent ran. */
  #parentNodes({ name, placement }: NodeRequest): readonly NodeName[] | undefined {
    const job = placement === 'parent' ? this.#stored.job(name) : undefined;
    return job === undefined ? undefined : findParentNodes(this.#stored, job, {});
  }

  #assignDue(now: Now, out: Effect[]): void {
    const due: AssignItem[] = [];
    const add = (item: AssignItem | null): void => void (item !== null && due.push(item));
    for (const { pool, free } of this.#poolPace.takeDue(now, (name) => this.#work.countWokenOf(name) > 0))
      this.#takeFromPool(now, pool, free);
    this.#heldUp.retryIdle(now.monoMs);
    for (const [job, untilMs] of this.#queuedUntilMs) if (untilMs <= now.monoMs) this.#wakeAllOf(now, job);
    const waited = this.#instancePace.select(this.#work.takeDue(now.monoMs).sort(byDueTime), this.#canAssignMore);
    const outdated = outdatedOf(waited, this.#unknownUntilMs);
    const limitOf = this.#heldUp.limitsAt(now);
    for (const waiting of waited)
      add(
        outdated.has(waiting.work.stamp)
          ? this.#withoutNode(waiting)
          : this.#choose(now, waiting, this.#queued, limitOf),
      );
    for (const { host, isOver } of this.#holds.takeDue(now.monoMs)) {
      for (const item of this.#takeMissedInHold(now, host)) add(item);
      const probe = isOver ? undefined : this.#takeProbe(host);
      if (probe !== undefined) add(this.#choose(now, probe, probeQueues, limitOf));
    }
    const assign = (input: WaitingWorkInput, queues: Queues): void => {
      const waiting = this.#work.takeNow(input);
      add(
        mayHaveRun(input.work, this.#unknownUntilMs)
          ? this.#withoutNode(input)
          : this.#choose(now, waiting, queues, limitOf),
      );
    };
    if (this.#canAssignMore) {
      this.#nodeQueues.serve(assign);
      for (const [host, heldJobs] of this.#holds.partialHolds()) this.#nodeQueues.servePastHold(host, heldJobs, assign);
    }
    this.#assign(now, due, out);
  }

  #takeMissedInHold(now: Now, host: string): readonly AssignItem[] {
    const missed = this.#queued.ofHost(host).flatMap((ofJob) => (ofJob.length > 1 ? missedInHold(now, ofJob) : []));
    return missed.map((input) => {
      this.#queued.removeOfHost(host, input);
      const { job, stamp } = this.#work.takeNow(input).work;
      return { job, stamp, targets: [], refusingHost: host };
    });
  }

  #takeProbe(host: string): WaitingWorkItem | undefined {
    const mayStart = ({ work }: WaitingWorkInput): boolean => !mayHaveRun(work, this.#unknownUntilMs);
    const byJob = this.#queued.ofHost(host).map((ofJob) => ofJob.filter(mayStart));
    // Cancelled work stays in its queue until it is tried, and would use up one probe after another.
    const exists = ({ work }: WaitingWorkInput): boolean =>
      this.#stored.get('work', workKey(work.job, work.stamp)) !== undefined;
    const first = this.#holds.chooseProbe(host, byJob);
    const existing = () => byJob.map((ofJob) => ofJob.filter(exists));
    const probe = first === undefined || exists(first) ? first : this.#holds.chooseProbe(host, existing());
    if (probe === undefined) return undefined;
    this.#queued.removeOfHost(host, probe);
    return this.#work.takeNow(probe);
  }

  /** Returns what the state must do with the work. Null if it goes on waiting here, which needs no write. */
  #choose(
    now: Now,
    waiting: WaitingWorkItem,
    queues: Queues,
    limitOf: (input: WaitingWorkInput) => number,
  ): AssignItem | null {
    const { job, stamp, awaits, dueAtMs, heldUntilMs } = waiting.work;
    const { closing, ...stop } = this.#times.ofWork(waiting, this.#editedJobs.has(job), wallMsOf(now.wallNs));
    const isRecorded = stop.hold?.awaits === awaits && stop.hold?.untilMs === dueAtMs;
    if (isRecorded && (heldUntilMs !== undefined || !isFirstAttempt(waiting.work.reason))) {
      this.#work.sleep(now, waiting);
      return null;
    }
    if ((stop.hold ?? stop.isOver) !== undefined) return { job, stamp, targets: [], ...stop };
    const item = this.#chooseNodes(now, waiting, queues, limitOf);
    return item === null || closing === undefined ? item : { ...item, closing };
  }

  /** Null if the work waits here for a node that is away. */
  #chooseNodes(
    now: Now,
    waiting: WaitingWorkItem,
    queues: Queues,
    limitOf: (input: WaitingWorkInput) => number,
  ): AssignItem | null {
    const { work, needsItsNode } = waiting;
    const { job, stamp } = work;
    const tags = this.#currentTags(waiting);
    if (waiting.placement === 'parent' && work.node === null) return { job, stamp, targets: [], followsParent: true };
    const isUnmatched = this.#isUnmatched(waiting, tags);
    if ((isUnmatched && needsItsNode === true) || this.#isPartOfGoneNode(waiting, tags))
      return { job, stamp, targets: [], isUnmatched: true };
    const chosen = this.#targetsOf(waiting, tags, isUnmatched ? null : work.node);
    const isForAll = !isForOneNode(work) && chosen.length > 0;
    const { absentNodes, ...nodes } = isForAll ? this.#withAbsent(job, tags, chosen) : { ...noNodes, targets: chosen };
    const targets = this.#capacity.take(nodes.targets, waiting.host, queues);
    if (absentNodes.length > 0) return { job, stamp, targets, absentNodes, ...this.#deadNodes(tags, absentNodes) };
    if (targets.length > 0) return { job, stamp, targets, ...(isForAll && this.#deadNodes(tags, [])) };
    const untilMs = waiting.nodeUntilMs ?? nodeUntilMs(now, waiting);
    const returnUntilMs = this.#returnUntilMs(job, tags, needsItsNode === true ? work.node : null, isForOneNode(work));
    // No run waits for a node that somebody has cordoned.
    if (work.isPart === true && work.node !== null && this.#nodes.of(work.node).isCordoned)
      return this.#withoutNode(waiting);
    const patienceMs = Math.max(untilMs, this.#excusedUntilMs(waiting, true));
    const usualMs = Math.min(patienceMs, returnUntilMs, limitOf(waiting));
    // The part of a queued run waits too, unless that would delay the steps after the run, or the news of a failure.
    const isPatient = work.isPart !== true || limitOf(waiting) === Number.POSITIVE_INFINITY;
    const isQueued = isPatient && this.#isQueued(work) && this.#stored.job(job)?.disabled === false;
    const plannedMs = isQueued || this.#waitsWithoutLimit(waiting) ? now.monoMs + scheduleLimits.catchupWindowMs : 0;
    const againMs = Math.max(usualMs, plannedMs, this.#excusedUntilMs(waiting, false));
    if (now.monoMs >= againMs) {
      const catchesUp = now.monoMs < Math.min(untilMs, returnUntilMs) && this.#heldUp.mayCatchUp(work);
      return { ...this.#withoutNode(waiting), ...(catchesUp && { catchesUp }) };
    }
    if (isCapacityWait(work.waits?.for) || (isQueued && work.awaits !== 'node')) {
      waiting.nodeUntilMs = untilMs;
      return { job, stamp, targets, awaitsNode: true };
    }
    this.#work.awaitNode(waiting, untilMs, againMs);
    return null;
  }

  /** No later run takes the place of a planned one. So it waits for a node as it does for a server, unless its job sets a limit. */
  #waitsWithoutLimit({ work, needsItsNode }: WaitingWorkInput): boolean {
    if (work.cause !== 'manual' || work.isPart === true) return false;
    const run = this.#stored.get('runs', keyOfRun(work.job, work.runStamp));
    if (run === undefined || planKeyOf(run) === undefined || run.pending + run.succeeded + run.failed > 1) return false;
    const job = this.#stored.job(work.job);
    const isNodeRemoved = needsItsNode === true && !this.#nodes.isListed(null, work.node);
    return job?.disabled === false && hasDefaultWindow(job.catchup) && !isNodeRemoved;
  }

  #currentTags({ work, tags }: WaitingWorkInput): StringMap | null {
    const job = this.#editedJobs.has(work.job) ? this.#stored.job(work.job) : undefined;
    return job === undefined ? tags : neededTags(job);
  }

  /** Whether a first attempt has a node that its job no longer selects. Users and parents can choose any node. */
  #isUnmatched({ work, placement }: WaitingWorkInput, tags: StringMap | null): boolean {
    if (tags === null || work.node === null || placement === 'parent' || !isFirstAttempt(work.reason)) return false;
    if (!this.#nodes.lacksTags(work.node, tags)) return false;
    return this.#stored.get('runs', keyOfRun(work.job, work.runStamp))?.input?.node !== work.node;
  }

  /** Whether the work is one of several parts of a run, and its short-lived node went away before it could start. */
  #isPartOfGoneNode({ work, needsItsNode, placement }: WaitingWorkInput, tags: StringMap | null): boolean {
    if (needsItsNode !== true || work.node === null || placement === 'parent' || !isFirstAttempt(work.reason))
      return false;
    if (!this.#nodes.isShortLivedAndGone(work.node) || selectorOf(tags).expectsNamedNodes) return false;
    const {
      pending = 0,
      succeeded = 0,
      failed = 0,
    } = this.#stored.get('runs', keyOfRun(work.job, work.runStamp)) ?? {};
    return pending + succeeded + failed > 1;
  }

  /** A job with its own window has said how late its scheduled runs may start, whatever the reason is. */
  #excusedUntilMs({ work, tags, needsItsNode }: WaitingWorkInput, countsDrains: boolean): number {
    const isLaunch = work.cause === 'schedule' && work.reason === 'start' && work.waits === null;
    if (isLaunch && !hasDefaultWindow(this.#stored.job(work.job)?.catchup ?? null)) return Number.NEGATIVE_INFINITY;
    return this.#nodes.excusedUntilMs(tags, needsItsNode === true ? work.node : null, countsDrains);
  }

  /** Work to which no node is assigned. It is then recorded as skipped. */
  #withoutNode({ work: { job, stamp, node }, tags, needsItsNode }: WaitingWorkInput): AssignItem {
    return { job, stamp, targets: [], ...this.#cordonedNode(tags, needsItsNode === true ? node : null) };
  }

  #cordonedNode(tags: StringMap | null, node: NodeName | null): Pick<AssignItem, 'cordonedNode'> {
    const cordonedNode = this.#nodes.cordonedWith(tags, node);
    return cordonedNode === undefined ? {} : { cordonedNode };
  }

  #assign(now: Now, due: readonly AssignItem[], out: Effect[]): void {
    for (const items of splitIntoChunks(due, assignBytes)) {
      const proposal = this.#proposals.propose({ type: 'assign', nowNs: now.wallNs, items }, out);
      this.#assigning.add(proposal);
      for (const { stamp } of items) this.#work.proposed(stamp, proposal);
      this.#capacity.proposed(proposal, items);
    }
  }

  /**
   * Until when to expect that an unavailable node with these tags, or the given one, returns. Infinite if it is listed.
   *
   * After a power failure, the servers may start before the agents, and don't list any agent that hasn't contacted them
   * yet. So for some time, a new leader expects that the node of each job that has run before will return. This doesn't
   * apply to launches on several nodes. They would only run on the first nodes that return, and count as successful.
   */
  #returnUntilMs(job: JobName, tags: StringMap | null, node: NodeName | null = null, isForOne = false): number {
    if (this.#nodes.isListed(tags, node)) return Number.POSITIVE_INFINITY;
    const needsOne = isForOne || this.#nodes.isForOneNode(tags);
    return needsOne && hasRun(this.#stored.job(job)) ? this.#beganAtMs + dispatcherLimits.bootMs : 0;
  }

  /**
   * Ranks nodes for a retry that prefers other nodes: first those on which the run hasn't failed, then the one whose
   * failure is the longest ago. Among nodes that have failed, free ones come first.
   */
  #rankForRetry(work: UnplacedWork, host: string | undefined): (worker: Worker) => number {
    const failed = new Map<NodeName, number>();
    for (const { node, attempt, state } of this.#stored.attemptsByRun(work))
      if (state.result === 'failed' || state.result === 'lost')
        failed.set(node, Math.max(attempt, failed.get(node) ?? 0));
    return (worker) => {
      const isFull = this.#capacity.isFull(worker.node, host);
      // If retention has already deleted all attempts, the node of the latest one is still known.
      const isLatest = failed.size === 0 && worker.node === work.node;
      const attempt = failed.get(worker.node) ?? Number(isLatest);
      return attempt === 0 ? Number(isFull) : 1 + attempt + (isFull ? runLimits.attemptsPerRun : 0);
    };
  }

  /**
   * A retry runs on the node of the previous attempt, as in Dkron. If that node is unavailable, another one is chosen,
   * unless the work needs its node.
   */
  #targetsOf(
    { work, retry, placement, host, needsItsNode }: WaitingWorkInput,
    tags: StringMap | null,
    ownNode: NodeName | null,
  ): readonly Target[] {
    const before = ownNode === null ? undefined : this.#nodes.available(ownNode);
    if (before === undefined && needsItsNode === true) return [];
    if (before !== undefined && work.isPart === true && !this.#nodes.isPresent(before.node)) return [];
    const wish = { name: work.job, tags, host, ...(placement === undefined ? {} : { placement }) };
    const prefersOthers = retry?.elsewhere === true && needsItsNode !== true && !isFirstAttempt(work.reason);
    const chosen =
      before !== undefined && !prefersOthers
        ? [before]
        : this.#pick(
            wish,
            true,
            isForOneNode(work) ? 1 : UNLIMITED,
            prefersOthers ? this.#rankForRetry(work, host) : undefined,
          );
    return chosen.map(({ node, epoch }) => ({ node, epoch }));
  }
}

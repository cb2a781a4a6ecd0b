import { Heap } from '../../../src/common/heap.ts';
import {
  type JobName,
  type MonoMs,
  monoMs,
  type NodeName,
  type Now,
  type WallMs,
  wallMsOf,
} from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { Change } from '../../../src/state/machine/changes.ts';
import { neededTags } from '../../../src/state/nodes/targets.ts';
import { calledHost } from '../../../src/state/runs/calls/called-hosts.ts';
import { hasHostPlaceholder } from '../../../src/state/runs/calls/hosts.ts';
import type { PlanLaunch } from '../../../src/state/runs/command-fields.ts';
import { advantageMsOf, placementOf } from '../../../src/state/runs/launch/launch-rules.ts';
import { type DuePlan, duePlansOf, type JobsWithDuePlans } from '../../../src/state/runs/planned/due-plans.ts';
import { hasJob, readPlan } from '../../../src/state/runs/planned/find-plan.ts';
import { heldUntilMs } from '../../../src/state/runs/planned/plan-holds.ts';
import { anyPlanOf } from '../../../src/state/runs/planned/plan-lists.ts';
import { roomForPlans } from '../../../src/state/runs/planned/plan-queue.ts';
import { getsNodesLater } from '../../../src/state/runs/planned/start-plans.ts';
import type { PendingProposals } from './batching.ts';
import { RETRY_REFUSED_MS } from './batching.ts';
import type { HostHolds } from './host-holds.ts';
import { limits as capacityLimits, type NodeCapacity } from './node-capacity.ts';
import { startKindOf } from './node-load.ts';
import type { Nodes } from './nodes.ts';
import type { QueuedWork } from './queued-work.ts';
import type { StartTimes } from './start-times.ts';
import type { Effect, NodeRequest, StoredRuns } from './types.ts';

export const limits = {
  /** Number of planned runs that one command opens, so that it takes only some milliseconds. */
  plansPerLaunch: 200,
  /** Each job whose runs wait here for room is asked after each change. With more jobs, the runs join the queues of the nodes. */
  jobsWaitingForRoom: 50,
  /** The pause after a refused command doubles up to this length. */
  maxLaunchPauseMs: 8_000,
} as const;

interface Parts {
  readonly stored: StoredRuns;
  readonly nodes: Nodes;
  readonly holds: HostHolds;
  readonly proposals: PendingProposals;
  readonly capacity: NodeCapacity;
  readonly queued: QueuedWork;
  chooseNodes(
    request: NodeRequest,
  ): Required<Pick<PlanLaunch, 'targets' | 'absentNodes'>> & Pick<PlanLaunch, 'deadNodes'>;
  countRetries(job: JobName): number;
  readonly times: StartTimes;
}

interface Place {
  readonly node: NodeName;
  readonly host: string | undefined;
}

/** A job with planned runs that are due until `untilMs`. */
interface DueJob {
  readonly jobId: string;
  untilMs: WallMs;
  /** Jobs take turns by this time, which is earlier with a higher priority, and then by the number of their last turn. */
  rankMs: number;
  turn: number;
  /** The first run of its last command. If that is still the first one, the state lets none start. */
  offered: string | null;
}

/** The runs of a job that can still join the current command. */
interface Supply {
  readonly job: JobRecord;
  readonly request: NodeRequest;
  readonly runs: Iterator<DuePlan, undefined>;
  readonly room: number;
  readonly hours: Pick<PlanLaunch, 'closing'>;
  taken: number;
}

/**
 * Opens the planned runs that are due. A run waits in its own record until a node has room for it, so that one command can
 * open and assign it. Only where a queue has to decide, such as that of a pool, are runs opened to wait in it.
 */
export class PlanLaunches {
  readonly #parts: Parts;
  readonly #due = new Map<string, DueJob>();
  /** The jobs that can't open another run until one of theirs ends. */
  readonly #full = new Map<JobName, DueJob>();
  /** The deleted jobs for which the state has checked whether their runs are still needed. */
  readonly #deleted = new Set<string>();
  /** Where runs wait for room. */
  #awaited: Place[] = [];
  /** Those of these places that haven't made enough room since. */
  #draining: readonly Place[] = [];
  #hasChanged = false;
  #proposal: number | null = null;
  #pause: { readonly lengthMs: number; untilMs: MonoMs | null } | null = null;
  #turns = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The scheduler repeats its offer each second, so this class may forget a job that can't go on. */
  offer({ jobIds, untilMs }: JobsWithDuePlans): void {
    for (const jobId of jobIds) {
      const due = this.#due.get(jobId) ?? { jobId, untilMs, rankMs: Number.NEGATIVE_INFINITY, turn: 0, offered: null };
      due.untilMs = untilMs;
      this.#due.set(jobId, due);
    }
    // A node that never has room for many must still get some.
    this.#awaited = [];
    this.#hasChanged = true;
  }

  stateChanged(changes: readonly Change[]): void {
    this.#hasChanged = true;
    for (const change of this.#full.size === 0 ? [] : changes) {
      if (change.type === 'jobDeleted' || change.type === 'jobRenamed') this.#full.delete(change.name);
      if (change.type !== 'launchEnded' && change.type !== 'attemptEnded') continue;
      const due = this.#full.get(change.job);
      this.#full.delete(change.job);
      if (due !== undefined && !this.#due.has(due.jobId)) this.#due.set(due.jobId, due);
    }
  }

  proposalEnded(nowMs: MonoMs, proposal: number, isApplied: boolean): void {
    if (proposal !== this.#proposal) return;
    this.#proposal = null;
    this.#hasChanged = true;
    const lengthMs = Math.min(
      this.#pause === null ? RETRY_REFUSED_MS : 2 * this.#pause.lengthMs,
      limits.maxLaunchPauseMs,
    );
    this.#pause = isApplied ? null : { lengthMs, untilMs: monoMs(nowMs + lengthMs) };
  }

  nextDeadline(): MonoMs | null {
    return this.#pause?.untilMs ?? null;
  }

  clear(): void {
    this.#due.clear();
    this.#full.clear();
    this.#deleted.clear();
    this.#proposal = null;
    this.#pause = null;
  }

  /** Only one command is pending at a time, so a busy server never gets the same runs twice. */
  launch(now: Now, out: Effect[]): void {
    if (now.monoMs < (this.#pause?.untilMs ?? 0)) return;
    if (this.#pause !== null) this.#pause.untilMs = null;
    if (this.#due.size === 0 || this.#proposal !== null) return;
    this.#draining = this.#awaited.filter(({ node, host }) => !this.#needsRefill(node, host));
    if (!this.#hasChanged && this.#draining.length === this.#awaited.length) return;
    this.#hasChanged = false;
    this.#awaited = [];
    const runs = this.#takeRuns(now);
    if (runs.length === 0) return;
    const { proposals, capacity } = this.#parts;
    this.#proposal = proposals.propose({ type: 'startPlannedRuns', nowNs: now.wallNs, runs }, out, { canWait: true });
    capacity.proposed(
      this.#proposal,
      runs.map(({ targets = [] }) => ({ targets })),
    );
  }

  #takeRuns(now: Now): readonly PlanLaunch[] {
    const line = new Heap<DueJob>((a, b) => a.rankMs - b.rankMs || a.turn - b.turn);
    for (const due of this.#due.values()) line.add(due);
    const supplies = new Map<DueJob, Supply>();
    const runs: PlanLaunch[] = [];
    let size = 0;
    for (let due = line.first; due !== undefined && size < limits.plansPerLaunch; due = line.first) {
      line.removeFirst();
      const supply = supplies.get(due) ?? this.#supplyOf(now, due, runs);
      const run = supply && this.#takeRun(due, supply);
      if (supply === undefined || run === undefined) continue;
      supplies.set(due, supply);
      runs.push(run);
      size += Math.max(1, run.targets?.length ?? 0);
      this.#turns += 1;
      due.turn = this.#turns;
      due.rankMs = now.monoMs - advantageMsOf(supply.job.priority ?? undefined);
      line.add(due);
    }
    return runs;
  }

  /** Undefined if none of the job's runs may start. */
  #supplyOf(now: Now, due: DueJob, launches: PlanLaunch[]): Supply | undefined {
    const { stored, countRetries } = this.#parts;
    const { jobId, untilMs } = due;
    const some = anyPlanOf(stored, jobId);
    const job = some !== undefined && hasJob(stored, some) ? stored.job(some.job) : undefined;
    if (job === undefined || heldUntilMs(stored, due) === Number.POSITIVE_INFINITY) {
      this.#due.delete(jobId);
      const first =
        job === undefined && !this.#deleted.has(jobId) ? duePlansOf(stored, jobId, untilMs).next().value : undefined;
      if (some === undefined || first === undefined) return undefined;
      this.#deleted.add(jobId);
      launches.push({ job: some.job, atMs: first.atMs, id: first.id });
      return undefined;
    }
    const { opensAt, ...hours } = this.#parts.times.ofJob(job, wallMsOf(now.wallNs));
    // Outside the hours, the runs stay in their own records, and nothing is written.
    if (opensAt !== undefined) {
      this.#due.delete(jobId);
      return undefined;
    }
    const room = roomForPlans(job, limits.plansPerLaunch, () => countRetries(job.name));
    const request = { name: job.name, tags: neededTags(job), ...placementOf(job) };
    return { job, request, runs: duePlansOf(stored, jobId, untilMs), room, hours, taken: 0 };
  }

  #takeRun(due: DueJob, supply: Supply): PlanLaunch | undefined {
    const { job, room, taken } = supply;
    const next = supply.runs.next().value;
    if (next === undefined || taken >= room || (taken === 0 && next.id === due.offered)) {
      this.#due.delete(due.jobId);
      if (next !== undefined) this.#full.set(job.name, { ...due, offered: null });
      return undefined;
    }
    const nodes = getsNodesLater(job) ? {} : this.#reserveNodes(supply, next);
    if (nodes === null) return undefined;
    if (taken === 0) due.offered = next.id;
    supply.taken += 1;
    return { job: job.name, atMs: next.atMs, id: next.id, ...nodes, ...supply.hours };
  }

  /** Null if the run goes on waiting in its own record. */
  #reserveNodes(supply: Supply, run: DuePlan): Pick<PlanLaunch, 'targets' | 'absentNodes' | 'deadNodes'> | null {
    const { stored, capacity, queued, chooseNodes } = this.#parts;
    const { request } = supply;
    const params = hasHostPlaceholder(request.host ?? '') ? readPlan(stored, run)?.input?.params : undefined;
    const host = calledHost(stored, request.host, { job: request.name, params });
    const { targets, absentNodes, deadNodes } = chooseNodes(host === request.host ? request : { ...request, host });
    const [first] = targets;
    if (first === undefined) return {};
    // If runs call different hosts, a busy one must not hold up those that follow.
    if (targets.length === 1 && host === request.host && this.#waitsForRoom(supply, first.node)) {
      this.#awaited.push({ node: first.node, host });
      return null;
    }
    return {
      targets: capacity.take(targets, host, queued),
      ...(absentNodes.length > 0 && { absentNodes }),
      ...(deadNodes && { deadNodes }),
    };
  }

  #waitsForRoom({ job, request: { host }, taken }: Supply, node: NodeName): boolean {
    const { nodes, holds, capacity, queued } = this.#parts;
    const hasOwnLimit =
      (job.pool ?? job.maxExecutions ?? job.rollout ?? nodes.of(node).worker?.maxExecutions) !== undefined;
    if (hasOwnLimit || (host !== undefined && holds.has(host)) || this.#due.size > limits.jobsWaitingForRoom)
      return false;
    const ofHost = host === undefined ? undefined : queued.lineOf(node, { type: 'connection', host });
    const line = ofHost ?? queued.lineOf(node, { type: 'start', kind: startKindOf(host) });
    // Each command costs several writes to disk, so a node that was full is only refilled when it has room for many.
    if (line === undefined) return capacity.isFull(node, host) || this.#isDraining(node, host);
    // While other jobs wait, their queue decides whose turn it is. The job needs enough runs in it for one refill.
    const own = line.countOf(job.name);
    return own === line.size || own + taken >= capacityLimits.startsPerNode;
  }

  #isDraining(node: NodeName, host: string | undefined): boolean {
    return this.#draining.some((one) => one.node === node && one.host === host);
  }

  #needsRefill(node: NodeName, host: string | undefined): boolean {
    const { capacity } = this.#parts;
    const hasConnections = host === undefined || capacity.freeCalls(node, host) >= capacity.refillSize(node, host);
    return hasConnections && capacity.freeSlots(node, host) >= capacity.refillSize(node, undefined);
  }
}

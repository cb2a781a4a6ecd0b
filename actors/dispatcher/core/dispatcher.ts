import { assert } from '../../../src/common/assert.ts';
import type { StringMap } from '../../../src/common/string-map.ts';
import {
  type AttemptId,
  attemptIdOf,
  earliestOf,
  type MonoMs,
  monoMs,
  type NodeName,
  type Now,
  nodeOf,
  type Stamp,
  type Term,
  type WallNs,
  wallMs,
  wallMsOf,
} from '../../../src/common/units.ts';
import { withFields } from '../../../src/common/with-fields.ts';
import { compareBytewise } from '../../../src/encoding/bytes.ts';
import { noNode } from '../../../src/state/inbound/records.ts';
import { isJobName } from '../../../src/state/jobs/definition/job-rules.ts';
import { runsOutsideNodes } from '../../../src/state/jobs/executors.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { AttemptStart, Change } from '../../../src/state/machine/changes.ts';
import { oldestLevel } from '../../../src/state/machine/command-levels.ts';
import { nodeLimits } from '../../../src/state/nodes/limits.ts';
import { type Chooser, kubernetesTag, neededTags, type Worker } from '../../../src/state/nodes/targets.ts';
import { compressOutput } from '../../../src/state/outputs/compressed-outputs.ts';
import { readableBy } from '../../../src/state/runs/attempts/attempt-result.ts';
import { lostWithKeeper } from '../../../src/state/runs/attempts/endings.ts';
import type {
  FinishedWork,
  LeaseRenewal,
  RefusingNode,
  WorkerReport,
  WrittenOutput,
} from '../../../src/state/runs/attempts/node-messages.ts';
import { calledHost } from '../../../src/state/runs/calls/called-hosts.ts';
import { hostOf } from '../../../src/state/runs/calls/hosts.ts';
import type { FinishItem, MissedItem, ProgressItem, ReassignItem } from '../../../src/state/runs/command-fields.ts';
import { lostAttemptKey } from '../../../src/state/runs/history/deleted-runs.ts';
import type { JobsWithDuePlans } from '../../../src/state/runs/planned/due-plans.ts';
import { keyOfRun } from '../../../src/state/runs/records.ts';
import { inUtc, type ZoneRules } from '../../../src/state/runs/timing/may-start.ts';
import type { DueLaunch } from '../../../src/state/schedules/schedule-changes.ts';
import type { ProposalOutcome } from '../../log/client.ts';
import type { TakeOverNodes } from '../take-over.ts';
import { Batcher, finishBytes, PendingProposals, reassignBytes, splitIntoChunks } from './batching.ts';
import { checkedChunk, checkedProgress, checkedResult } from './checked-results.ts';
import { EndlessLeases } from './endless-leases.ts';
import {
  annotationOf,
  createFinishItem,
  lossOf,
  withDeadKeeper,
  withFailedProcessor,
  withOutputSoFar,
} from './finish-items.ts';
import { Handovers } from './handovers.ts';
import { HostHolds } from './host-holds.ts';
import { KeptSlots } from './kept-slots.ts';
import { startOfLost } from './lost-attempts.ts';
import { isOutbound, Nodes } from './nodes.ts';
import { giveUpTimeoutMs, judgeReport, Leases, OpenAttempts, rolledBack } from './open-attempts.ts';
import { changedProgress, withEarlierStart } from './outside-runs.ts';
import { Placement } from './placement.ts';
import { ReportRequests, limits as reportLimits } from './report-requests.ts';
import { RollbackCheck } from './rollback-check.ts';
import { StartWindow } from './start-window.ts';
import { StopPace } from './stop-pace.ts';
import type { CheckedRefusal, DueWanted, Effect, InitialState, OpenAttempt, RunRequest, StoredRuns } from './types.ts';
import { isUrgentResult } from './urgent-results.ts';

export const limits = {
  /** If a node fails that watches Kubernetes Jobs, it takes up to this time until another node continues. */
  watcherCheckMs: 500,
} as const;

function addTo<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** How long urgent results are collected for one log entry, and the minimum interval between such entries, in ms. */
const GATHER_ENDS_MS = [5, 50] as const;

const unresponsiveReason = `may still run: its node did not respond for ${giveUpTimeoutMs / 1000} seconds`;

const unsentReason = `was never sent: its node was not connected for ${giveUpTimeoutMs / 1000} seconds`;

const unwatchedReason = 'may still run: no node was available that could stop it';

/**
 * Runs jobs on the nodes of the cluster ("workers"). Only the dispatcher of the leader is active.
 *
 * 1. The scheduler reports due launches. `Placement` chooses nodes for them and proposes a `launch` command.
 * 2. Once the command is committed, the state lists the attempts as open. Only then is the start sent to the node,
 *    and repeated until the node acknowledges it. So every later leader knows what may be running.
 * 3. The node reports the end. Processors handle the output, and a `finish` command records the end. Once that is
 *    committed, the node may forget the attempt.
 *
 * A new leader reads the open attempts from the state and asks each worker for a report (`attach`). The report shows
 * which attempts run, which never started, and which are lost (`judgeReport`). The new leader needs no other
 * information about earlier ones.
 *
 * These failures shaped the protocol:
 * - A node restarts: attempts that never began are assigned to its new process (`epoch`). Running attempts count as
 *   lost, unless it takes them over from a keeper. `Handovers` covers a restart that the node has announced.
 * - A node goes silent: when its lease expires, its attempts count as lost. Otherwise they would be listed as running
 *   forever. If it returns with them, they are reopened here, and their results correct the record. `KeptSlots` has the
 *   exception. An attempt whose start was never sent waits for a node again.
 * - A node fails, but its job runs outside of the node, for example as a Kubernetes Job. Then another node watches it.
 * - The servers were restored from old data, and would repeat runs that are missing in this data: see `RollbackCheck`.
 */
export class DispatcherCore {
  readonly #chooser: Chooser;
  readonly #stored: StoredRuns;
  readonly #storedBytes: number;
  #level = oldestLevel;
  readonly #nodes: Nodes;
  readonly #requests: ReportRequests;
  readonly #placement: Placement;
  readonly #attempts: OpenAttempts;
  readonly #window = new StartWindow();
  readonly #stopPace = new StopPace();
  readonly #ends = new Batcher<FinishItem>(...GATHER_ENDS_MS);
  /** Whether the last results were refused because the disk was full. */
  #isLogFull = false;
  readonly #reassignments = new Batcher<ReassignItem>(0);
  readonly #proposals = new PendingProposals();
  readonly #leases: Leases;
  readonly #handovers: Handovers;
  readonly #holds: HostHolds;
  readonly #endless = new EndlessLeases(this.#proposals);
  readonly #keptSlots: KeptSlots;
  /** The nodes whose lease has expired. If one resumes without a new link, it must report what it still runs. */
  readonly #unheardNodes = new Set<NodeName>();
  #beganAtMs = monoMs(0);
  readonly #rollback: RollbackCheck;
  /** When to check next whether runs outside of the nodes need another node that watches them. */
  #watchersDueMs = monoMs(0);
  readonly #isFollowed: (id: AttemptId) => boolean;
  #term: Term | null = null;

  /**
   * `storedBytes`: maximum number of output bytes that are stored for an attempt. Its node may retain more for
   * processors. `isFollowed`: whether a client follows the output of an attempt.
   */
  constructor(
    chooser: Chooser,
    storedBytes: number,
    stored: StoredRuns,
    isFollowed: (id: AttemptId) => boolean = () => false,
    zones: ZoneRules = inUtc,
  ) {
    this.#isFollowed = isFollowed;
    this.#chooser = chooser;
    this.#stored = stored;
    this.#storedBytes = storedBytes;
    this.#nodes = new Nodes(chooser);
    this.#requests = new ReportRequests(this.#nodes);
    this.#attempts = new OpenAttempts(this.#nodes);
    this.#handovers = new Handovers(this.#nodes, this.#proposals);
    this.#leases = new Leases(this.#nodes, this.#handovers.holdsLease);
    this.#keptSlots = new KeptSlots(this.#nodes, this.#attempts, stored);
    this.#rollback = new RollbackCheck(this.#nodes);
    this.#holds = new HostHolds(this.#proposals, chooser, stored);
    this.#placement = new Placement(this.#nodes, this.#proposals, stored, this.#holds, zones);
  }

  /** Called when this node starts leading, and again if it has missed state changes. */
  begin(now: Now, term: Term, state: InitialState, out: Effect[]): void {
    const { open, rollback } = state;
    this.#forget();
    this.#nodes.begin(state);
    this.#handovers.begin(now.monoMs, state.handovers ?? []);
    this.#holds.begin(now, state.holds ?? []);
    this.#rollback.begin(now, term, state);
    this.#term = term;
    this.#beganAtMs = now.monoMs;
    this.#placement.begin(now, state, rollback?.untilMs ?? wallMs(0));
    this.#leases.restart(now.monoMs);
    this.#endless.begin(state.endlessLeases ?? []);
    for (const start of open) this.#add(now, start, true);
    this.#requests.send(this.#nodes.online(), term, out);
    this.tick(now, out);
  }

  get launchDemand(): DueWanted {
    const term = this.#nodes.areAllStopping || this.#isPaused ? null : this.#term;
    return { term };
  }

  get #isPaused(): boolean {
    return this.#rollback.isInDoubt || this.#handovers.isServerLeaving;
  }

  /** Stops leading. Keeps the known workers, and the manual runs that have already been proposed. */
  end(out: Effect[]): void {
    this.#forget();
    this.#term = null;
    this.#placement.end(out);
  }

  #forget(): void {
    this.#requests.isTakingOver = false;
    this.#attempts.clear();
    this.#window.clear();
    this.#stopPace.clear();
    this.#keptSlots.clear();
    this.#unheardNodes.clear();
    this.#ends.clear();
    this.#reassignments.clear();
    this.#proposals.forget();
  }

  /** Sets the tags of all nodes that membership lists, including failed ones. `changed`: the only nodes that may differ. */
  setListed(
    now: Now,
    tags: ReadonlyMap<NodeName, StringMap>,
    longAway: ReadonlySet<NodeName> = new Set(),
    changed?: readonly NodeName[],
  ): void {
    this.#nodes.setListed(now.monoMs, tags, longAway);
    this.#placement.nodesChanged(now.monoMs, changed);
  }

  /** Sets the newest command level (version of the commands in the log) that all servers support. */
  setCommandLevel(level: number): void {
    this.#level = level;
  }

  /** `node`: this node, if it is the only server, and its jobs run in a keeper. Otherwise null. */
  setOnlyServer(now: Now, node: NodeName | null, out: Effect[]): void {
    const before = this.#handovers.onlyServer;
    this.#handovers.onlyServer = node;
    if (before === null || node !== null) return;
    // Another server is joining. The request for a report makes the node give up its endless lease.
    this.#leases.renewed(now.monoMs, before);
    this.linkChanged(before, true, out);
  }

  /** Called after `begin` if this server runs no jobs. It has then stopped those of its earlier processes. */
  releaseLease(node: NodeName, out: Effect[]): void {
    this.#endless.release(node, out);
  }

  /**
   * Sets the current workers. `unannounced` nodes are alive but haven't published the epoch of their process yet. A
   * node with a new epoch has restarted, and must report what it runs.
   */
  setWorkers(announced: readonly Worker[], unannounced: readonly NodeName[], out: Effect[]): void {
    this.#requests.send(this.#nodes.setWorkers(announced, unannounced), this.#term, out);
    const { length } = this.#nodes.online();
    this.#placement.expect(length, announced.length + unannounced.length - length);
  }

  /**
   * Called when the link to a node was lost or restored. Until the node has reported again, other nodes are preferred.
   */
  linkChanged(node: NodeName, hasLink: boolean, out: Effect[]): void {
    const changed = this.#nodes.linkChanged(node, hasLink);
    if (changed.worker !== null) this.#requests.send([changed], this.#term, out);
  }

  due(now: Now, launches: readonly DueLaunch[], missed: readonly MissedItem[], out: Effect[]): void {
    if (this.#term !== null) this.#placement.due(now, launches, missed, out);
  }

  plansDue(due: JobsWithDuePlans): void {
    if (this.#term !== null) this.#placement.plans.offer(due);
  }

  /** Starts a manual run. The request ends with the effect `requestEnded`. */
  run(now: Now, run: RunRequest, out: Effect[]): void {
    if (this.#term !== null) this.#placement.run(now, run);
    else out.push({ type: 'requestEnded', origin: run.origin, refusal: 'not_leader' });
  }

  /**
   * Handles committed changes of the state. Ignores them while this node doesn't lead, because `begin` will read the
   * whole state.
   */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
  changed(now: Now, changes: readonly Change[], out: Effect[]): void {
    if (this.#term === null) return;
    this.#placement.plans.stateChanged(changes);
    const ended = new Map<NodeName, AttemptId[]>();
    if (changes.some(({ type }) => type === 'jobSet' || type === 'attemptStopping')) this.hurryResults(now);
    for (const change of changes) {
      if (change.type === 'attemptOpened') this.#opened(now, change.start, out);
      else if (change.type === 'workOpened') this.#placement.workOpened(now, change);
      else if (change.type === 'workSetAside') this.#placement.workPlaced(now, change.stamp);
      else if (change.type === 'attemptEnded') {
        this.#stopPace.ended(change.id);
        const node = this.#attempts.ended(change.id, change.outcome);
        if (node !== null) addTo(ended, node, change.id);
        this.#placement.attemptEnded(now, change.job);
      } else if (change.type === 'attemptDetached' || (change.type === 'attemptDropped' && change.isReturned)) {
        const node = this.#attempts.ended(change.id, 'success');
        if (node !== null) addTo(ended, node, change.id);
        this.#placement.attemptEnded(now, change.job);
      } else if (change.type === 'launchEnded') {
        this.#placement.runEnded(now, change.job);
        // If the run never started, it may have occupied capacity of its job while it waited for a pool or a node.
        // Another run can now use this capacity.
        if (change.status === '') this.#placement.attemptEnded(now, change.job);
      } else if (change.type === 'jobSet') this.#placement.jobSet(now, change.schedule.name);
      else if (change.type === 'attemptStopping') this.#stopping(now, change, out);
      else if (change.type === 'attemptDropped') this.#attempts.drop(change.id);
      else if (change.type === 'jobRenamed') {
        this.#attempts.jobRenamed(change.name, change.to);
        this.#placement.jobRenamed(change.name, change.to);
      } else this.#placement.changed(now, change);
    }
    for (const [node, ids] of ended) out.push({ type: 'acknowledgeEnds', node, ids });
  }

  /** Compares the report of a worker with the attempts that the state lists as open on it. */
  reported(now: Now, report: WorkerReport, out: Effect[]): void {
    const node = this.#nodes.of(report.node);
    if (this.#term === null || node.worker?.epoch !== report.epoch) return;
    node.refusal = null;
    node.decidedRefusal = null;
    this.#leases.renewed(now.monoMs, report.node);
    this.#rollback.compare(now, report.node, report.seen, (id) => this.#attempts.get(id)?.isRecordedLost === false);
    if (this.#rollback.isOldCopy) {
      // The state is an old copy, so attempts that it lists as open may have ended after the copy was made. The
      // leader of the next term decides about them, because by then the rollback is recorded.
      this.#raiseTerm(now, out);
      return;
    }
    this.#nodes.markReported(node);
    this.#placement.nodesChanged(now.monoMs, [report.node]);
    this.#unheardNodes.delete(report.node);
    this.#handovers.reported(report, out);
    this.#takeWatched(report, out);
    this.#resumeLost(now, report, out);
    const judge = judgeReport(report, (stamp) => this.#rollback.isUnknown(stamp));
    const unwatched: OpenAttempt[] = [];
    for (const attempt of [...this.#attempts.on(report.node)]) {
      const verdict = judge(attempt);
      if (verdict.type === 'send' || verdict.type === 'again') this.#placement.startsLate(now, attempt.start.job);
      if (verdict.type === 'runs') this.#runs(now, attempt, out);
      else if (verdict.type === 'send') this.#send(now, attempt, out);
      else if (verdict.type === 'again') this.#reassign(now, attempt, report.epoch);
      else if (verdict.type === 'watch') unwatched.push(attempt);
      else if (verdict.type === 'lost') this.#lost(now, attempt, verdict.startedAtNs, verdict.why, verdict.written);
    }
    for (const attempt of unwatched) this.#send(now, this.#attempts.move(attempt, report), out);
    // Some interrupted attempts are not open in the state, for example because their job was deleted. Their ends are
    // acknowledged, because the worker would otherwise report them forever.
    const ids = report.interrupted.map((item) => item.id).filter((id) => !this.#attempts.interrupted(id));
    if (ids.length > 0) out.push({ type: 'acknowledgeEnds', node: report.node, ids });
  }

  /** Called when a node refuses to follow this leader. `isOurs`: the node belongs to this cluster. */
  attachRefused(now: Now, refusal: CheckedRefusal, isOurs: boolean, out: Effect[]): void {
    if (this.#term === null || (isOurs && refusal.term <= this.#term)) return;
    const isNew = this.#nodes.refused(refusal, isOurs);
    const isBelieved = isOurs && refusal.isUnproven !== true && this.#rollback.refused(now, refusal);
    // No election will bring this node back, so no work may be assigned to it.
    const isLeftOut = isOurs && !isBelieved && refusal.reason === 'old_term';
    if (isLeftOut) this.#nodes.of(refusal.node).status = 'refusing';
    if (isNew) out.push({ type: isLeftOut ? 'termNotBelieved' : 'attachRefused', refusal });
    if (isBelieved) this.#raiseTerm(now, out);
    else this.#placement.nodesChanged(now.monoMs);
  }

  /**
   * Begins a take-over: nodes of the cluster from whose backup this one was restored may now join this cluster. Asks
   * all nodes that don't follow this leader to follow it.
   */
  beginTakeOver(now: Now, out: Effect[]): TakeOverNodes {
    if (this.#term === null) return { asked: [], working: [] };
    this.#requests.isTakingOver = true;
    this.#rollback.beginTakeOver(now);
    const online = this.#nodes.online().sort((a, b) => compareBytewise(a.name, b.name));
    const working = online.filter(({ status }) => status === 'reported').map(({ name }) => name);
    const asked = online.filter(({ status }) => status !== 'reported');
    this.#requests.send(asked, this.#term, out);
    // Only agents are taken over. The old cluster no longer has any servers, so all servers in this list belong to this
    // cluster.
    const agents = asked.filter(({ worker }) => worker.tags.server !== 'true');
    return { asked: agents.map(({ name }) => name), working };
  }

  /** Live nodes that don't run jobs for this cluster, because they follow another leader. */
  refusingNodes(): RefusingNode[] {
    return this.#nodes.online().flatMap(({ name: node, decidedRefusal }) => {
      if (decidedRefusal === null) return [];
      const { reason, clusterId } = decidedRefusal;
      const isListed = clusterId !== null && (reason === 'other_cluster' || reason === 'has_leader');
      return isListed ? [{ node, reason, clusterId }] : [];
    });
  }

  /**
   * Ends the take-over. If nodes have followed a later term, now requests an election with a higher one. This isn't
   * done during the take-over, so that a single election is enough for all nodes.
   */
  endTakeOver(now: Now, out: Effect[]): void {
    this.#requests.isTakingOver = false;
    if (this.#term !== null) this.#raiseTerm(now, out);
  }

  /**
   * Called if the servers run on an old copy of their data. Records the rollback first. Then requests an election with
   * a term that is higher than any term that the nodes have followed.
   */
  #raiseTerm(now: Now, out: Effect[]): void {
    const seen = this.#requests.isTakingOver ? null : this.#rollback.termToExceed;
    const note = seen === null ? null : this.#rollback.takeNote(now);
    if (seen === null || note === 'under way') return;
    if (note === null) out.push({ type: 'raiseTerm', term: seen });
    else this.#proposals.propose({ type: 'noteRollback', ...note }, out);
  }

  /**
   * Called when the log contains the record of the rollback. Attempts up to `stamp` may have run without a record.
   * `stamp` is null if the stamp counter has already been raised.
   */
  #rollbackNoted(now: Now, stamp: Stamp | null, out: Effect[]): void {
    if (stamp !== null && stamp > now.wallNs) {
      // The clock was ahead before the rollback, so the nodes have seen stamps that lie in the future. New stamps must
      // be higher than these. So the stamp counter is raised, for which an `import` command without jobs is used.
      const command = { type: 'import', nowMs: wallMsOf(now.wallNs), lastStamp: stamp, items: [] } as const;
      this.#proposals.propose(command, out);
      return;
    }
    const seen = this.#rollback.termToExceed;
    if (seen !== null) out.push({ type: 'raiseTerm', term: seen });
  }

  /**
   * Handles a request of a node to renew its lease, which covers all its attempts. Ignores requests of an earlier
   * process of the node.
   */
  renewed(now: Now, renewal: LeaseRenewal, out: Effect[]): void {
    const { node, epoch, isStopping, outside = [], awaitsStarts } = renewal;
    const { worker, refusal } = this.#nodes.of(node);
    if (this.#term === null || epoch < (worker?.epoch ?? 0)) return;
    // If the node has refused to follow this leader, it sent this request to an earlier leader on the same server.
    if (refusal !== null) return;
    this.#leases.renewed(now.monoMs, node);
    if (this.#unheardNodes.delete(node)) this.#requests.send([this.#nodes.linkChanged(node, true)], this.#term, out);
    if (isStopping) {
      this.#nodes.markStopping(node, epoch);
      this.hurryResults(now);
    }
    this.#endless.renewed(renewal, node === this.#handovers.onlyServer, out);
    this.#handovers.renewed(now, renewal, out);
    this.#grant(now, renewal, out);
    for (const attempt of awaitsStarts === true ? this.#attempts.on(node) : [])
      if (attempt.phase === 'starting' && attempt.sentAtMs !== null) this.#send(now, attempt, out);
    const items = outside.flatMap(({ id, progress }) => {
      const start = this.#attempts.get(id)?.start;
      return start?.node === node ? changedProgress(this.#stored, start, checkedProgress(progress)) : [];
    });
    this.#noteProgress(items, out);
  }

  /** Completes the effect `readInput` for one node. */
  inputRead(node: NodeName, atMs: number): void {
    this.#leases.inputRead(node, atMs);
  }

  #grant(now: Now, renewal: LeaseRenewal, out: Effect[]): void {
    const { node, epoch, sentAtMs } = renewal;
    const lastStamp = this.#rollback.lastStampFor(node);
    const stamp = lastStamp === undefined ? {} : { lastStamp };
    const isEndless = node === this.#handovers.onlyServer && this.#endless.isRecorded(node);
    out.push({
      type: 'grantLease',
      node,
      epoch,
      sentAtMs,
      ...stamp,
      ...(isEndless ? { isEndless } : {}),
      ...this.#handovers.extensionOf(now.monoMs, renewal),
    });
  }

  /** The outcome is ignored, because nodes repeat the progress of their attempts with each renewal of their lease. */
  #noteProgress(items: readonly ProgressItem[], out: Effect[]): void {
    if (items.length > 0) this.#proposals.propose({ type: 'noteProgress', items }, out);
  }

  startAcknowledged(now: Now, id: AttemptId, startedAtNs: WallNs): void {
    const attempt = this.#attempts.get(id);
    if (attempt === undefined || attempt.phase !== 'starting') return;
    this.#window.responded(now.monoMs, attempt.start.node);
    this.#attempts.advance(attempt, 'running');
    attempt.startedAtNs = startedAtNs;
  }

  /** Returns the data that a node needs to start this attempt. Undefined if the attempt is not open. */
  openStart(id: AttemptId): AttemptStart | undefined {
    return this.#attempts.get(id)?.start;
  }

  outputArrived(id: AttemptId, chunk: Uint8Array): void {
    const attempt = this.#attempts.get(id);
    if (attempt !== undefined) attempt.latestOutput = checkedChunk(chunk);
  }

  /** Called when a worker reports the end of an attempt. The worker repeats its report until the end is committed. */
  finished(now: Now, reported: FinishedWork, out: Effect[]): void {
    if (this.#term === null) return;
    const finished = checkedResult(reported);
    const attempt = this.#attempts.get(finished.id) ?? this.#reopenFinished(now, finished);
    // That an application has accepted the call says nothing about its result.
    if (attempt?.isRecordedLost === true && finished.resultWithinMs !== undefined) this.#attempts.drop(finished.id);
    if (attempt === undefined || this.#attempts.get(finished.id) === undefined) {
      this.#finishedLate(now, finished, out);
      return;
    }
    if (attempt.phase === 'ending') return;
    const { begunAtNs, host } = attempt;
    const durationMs = Math.max(0, Number(finished.finishedAtNs - finished.startedAtNs) / 1e6);
    if (host !== undefined) this.#nodes.of(attempt.start.node).load.callEnded(host, durationMs, now.monoMs);
    if (host !== undefined) this.#holds.callEnded(now, host, attempt.start, finished, out);
    this.#attempts.advance(attempt, 'ending');
    const ended = begunAtNs === null ? finished : { ...finished, startedAtNs: begunAtNs };
    attempt.ended = ended;
    if (attempt.start.processors === null || finished.resultWithinMs !== undefined || finished.isReturned === true)
      this.processed(now, finished.id, finished.output);
    else out.push({ type: 'process', start: attempt.start, finished: ended });
  }

  #reopenFinished(now: Now, { id, job }: FinishedWork): OpenAttempt | undefined {
    const start = job === null ? undefined : startOfLost(this.#stored, job, id);
    return start && this.#reopen(now, start);
  }

  #reopen(now: Now, start: AttemptStart): OpenAttempt {
    const attempt = this.#add(now, start, true);
    attempt.isRecordedLost = true;
    return attempt;
  }

  /** If a node returns with running attempts that count as lost, users can see and stop them again. */
  #resumeLost(now: Now, { node, running, runningJobs = [] }: WorkerReport, out: Effect[]): void {
    const starts = running.flatMap((id, at) => {
      const job = nodeOf(id) === node && this.#attempts.get(id) === undefined ? runningJobs[at] : undefined;
      const start = job !== undefined && isJobName(job) ? startOfLost(this.#stored, job, id) : undefined;
      return start === undefined || runsOutsideNodes(start) ? [] : [start];
    });
    for (const start of starts) this.#reopen(now, start);
    const items = starts.map(({ job, stamp }) => ({ job, stamp, node }));
    if (items.length > 0) this.#proposals.propose({ type: 'noteRunning', nowMs: wallMsOf(now.wallNs), items }, out);
  }

  /** Called when late results are committed. Their nodes may now forget them. */
  #lateResultsRecorded(items: readonly FinishItem[], out: Effect[]): void {
    for (const { stamp, node, outcome } of items) {
      const id = attemptIdOf(stamp, node);
      if (outcome === 'lost' || this.#attempts.get(id)?.isRecordedLost !== true) continue;
      this.#attempts.drop(id);
      out.push({ type: 'acknowledgeEnds', node, ids: [id] });
    }
  }

  /**
   * Called when a node reports the end of an attempt that can't be reopened. If it was lost and its job was deleted,
   * the history still gets its result. Otherwise the end is already recorded and only needs to be acknowledged.
   */
  #finishedLate(now: Now, finished: FinishedWork, out: Effect[]): void {
    const { id, job } = finished;
    const stored = job === null ? undefined : this.#stored.attempt(currentName(this.#stored, job), id);
    const record = stored ?? this.#stored.get('attempts', lostAttemptKey(id));
    if (record?.state.type === 'lost' && finished.resultWithinMs === undefined)
      this.#ends.add(now.monoMs, annotationOf(record, finished, now));
    else if (record?.state.type !== 'running')
      for (const node of this.#findWatchers(nodeOf(id))) out.push({ type: 'acknowledgeEnds', node, ids: [id] });
  }

  /** Called when the job's processors have returned the output to store for this attempt. */
  processed(now: Now, id: AttemptId, output: Uint8Array, failedProcessor?: string): void {
    const attempt = this.#attempts.get(id);
    if (attempt === undefined || attempt.ended === null) return;
    const plain = createFinishItem(attempt, attempt.ended, output, now, this.#chooser, this.#storedBytes);
    const item = failedProcessor === undefined ? plain : withFailedProcessor(plain, attempt.ended, failedProcessor);
    const { job, node } = attempt.start;
    const { worker, isStopping } = this.#nodes.of(node);
    const isUrgent = isUrgentResult(attempt.start, item, {
      hasQueuedWork: this.#placement.hasQueuedWork(job),
      isNodeWaiting: isStopping || worker?.maxExecutions !== undefined,
      isFollowed: this.#isFollowed(id),
    });
    const compressed = compressOutput(item.output);
    const proposed = compressed === null ? item : withFields(item, compressed);
    this.#ends.add(now.monoMs, readableBy(this.#level, proposed), isUrgent || attempt.isRecordedLost);
    attempt.ended = null;
    // The slot of a limited node is only free when the result is recorded, so the next run would have to wait again.
    if (attempt.start.limited === true && worker?.maxExecutions === undefined)
      this.#placement.resultCollected(now, job);
  }

  isNodeStopping(node: NodeName): boolean {
    return this.#nodes.of(node).isStopping;
  }

  /** Called when something has changed that can make waiting results urgent. */
  hurryResults(now: Now): void {
    this.#ends.hurry(now.monoMs);
  }

  /** Called when the `processor` actor has restarted. It has lost its pending requests, so they are sent again. */
  processorStarted(out: Effect[]): void {
    for (const { start, ended } of this.#attempts.values()) {
      if (ended !== null) out.push({ type: 'process', start, finished: ended });
    }
  }

  proposalEnded(now: Now, proposal: number, outcome: ProposalOutcome, out: Effect[]): void {
    const pending = this.#proposals.answered(proposal);
    this.#placement.proposalEnded(proposal);
    this.#placement.plans.proposalEnded(now.monoMs, proposal, outcome.type === 'applied');
    if (pending === undefined) return;
    const { command, origin } = pending;
    const refusal = outcome.type === 'refused' ? outcome.reason : null;
    // An unknown outcome counts as a refusal, so that the command is proposed again.
    const isRefused = outcome.type !== 'applied' || outcome.result.type === 'refused';
    if (origin !== null) out.push({ type: 'requestEnded', origin, refusal });
    else if (command.type === 'finish') {
      this.#isLogFull = refusal === 'storage_full';
      // The log refuses these items if an offline server runs an older release that can't decode all of their fields.
      // They are then proposed again without the newer fields.
      const { items } = command;
      const readable = refusal === 'servers_too_old' ? items.map((item) => readableBy(oldestLevel, item)) : items;
      if (isRefused) this.#ends.requeue(now.monoMs, readable);
      else this.#lateResultsRecorded(items, out);
    } else if (command.type === 'reassign' && isRefused) this.#reassignments.requeue(now.monoMs, command.items);
    else if (command.type === 'assign') this.#placement.assignEnded(now, proposal, command.items, isRefused);
    else if (command.type === 'noteRollback' && !isRefused) this.#rollbackNoted(now, command.stamp, out);
    else if (command.type === 'import') this.#rollbackNoted(now, null, out);
    else if (command.type === 'recordEndlessLease') {
      this.#endless.proposalEnded(command.node, command.isHeld, proposal, isRefused);
      const { renewal } = this.#nodes.of(command.node);
      if (renewal !== null && this.#endless.isRecorded(command.node)) this.#grant(now, renewal, out);
    } else if (command.type === 'recordHandover')
      for (const renewal of this.#handovers.proposalEnded(command.node, proposal, isRefused))
        this.#grant(now, renewal, out);
  }

  /** Does everything that is due. Must be called at `nextDeadline` and after each message. */
  tick(now: Now, out: Effect[]): void {
    if (this.#term === null) return;
    this.#rollback.tick(now);
    if (this.#rollback.isOldCopy) this.#raiseTerm(now, out);
    this.#expireLeases(now, out);
    this.#requests.tick(now.monoMs, this.#term, out);
    for (const items of splitIntoChunks(this.#reassignments.take(now.monoMs), reassignBytes)) {
      this.#proposals.propose({ type: 'reassign', nowNs: now.wallNs, items }, out);
    }
    this.#nodes.tick(now.monoMs);
    if (this.#attempts.findSilentNodes(now.monoMs)) this.#placement.nodesChanged(now.monoMs);
    this.#replaceWatchers(now, out);
    this.#placement.isPaused = this.#isPaused;
    const before = out.length;
    this.#placement.tick(now, out);
    // The results come first, so that a job isn't skipped because of a run that has already ended.
    out.splice(before, 0, ...this.#proposeEnds(now, out.length > before));
    this.#requests.askQueued(now.monoMs, this.#term, out);
    for (const attempt of this.#window.takeDue(now.monoMs, this.#attempts.size)) this.#sendHeld(now, attempt, out);
    for (const attempt of this.#attempts.takeUnacknowledged(now.monoMs)) this.#send(now, attempt, out);
    const heldStops = this.#stopPace.takeDue(now.monoMs).flatMap((id) => this.#attempts.get(id) ?? []);
    for (const attempt of [...heldStops, ...this.#attempts.findDueStops(now.monoMs)]) this.#stop(now, attempt, out);
  }

  #proposeEnds(now: Now, canShareWrite: boolean): readonly Effect[] {
    const canWait = !this.#ends.isUrgent;
    const ends = this.#ends.take(now.monoMs, canShareWrite);
    const out: Effect[] = [];
    // On a full disk, there may only be space for one long output. When it is stored, its node can free the space of its
    // own copy. If all results were always proposed together, none would ever be stored.
    const proposed = this.#isLogFull && hasLongOutputs(ends) ? ends.slice(0, 1) : ends;
    if (proposed !== ends) this.#ends.requeue(now.monoMs, ends.slice(1));
    for (const items of splitIntoChunks(proposed, finishBytes))
      this.#proposals.propose({ type: 'finish', nowNs: now.wallNs, items }, out, { canWait });
    return out;
  }

  /** When `tick` must be called next if no message arrives earlier. */
  nextDeadline(): MonoMs | null {
    if (this.#term === null) return null;
    return earliestOf([
      this.#placement.nextDeadline(),
      this.#ends.dueMs,
      this.#reassignments.dueMs,
      this.#window.nextDeadline(),
      this.#stopPace.nextDeadline(),
      this.#attempts.nextResendMs(),
      this.#attempts.size === 0 ? null : this.#leases.nextDeadline(),
      this.#attempts.nextRestopMs(),
      this.#requests.nextDeadline(),
      this.#handovers.nextDeadline(),
      this.#attempts.outside.size === 0 ? null : this.#watchersDueMs,
    ]);
  }

  *running(): Iterable<Readonly<OpenAttempt>> {
    for (const attempt of this.#attempts.values())
      if (attempt.phase === 'running' && !attempt.isRecordedLost) yield attempt;
  }

  check(): void {
    assert(this.#term !== null || this.#attempts.size === 0, 'only a leader may track attempts');
    this.#attempts.check();
    this.#placement.check();
  }

  /**
   * Called when the state lists a new open attempt. If the node restarts before it has started the attempt, the
   * attempt is assigned to its new process, and this is called a second time.
   */
  #opened(now: Now, start: AttemptStart, out: Effect[]): void {
    const known = this.#attempts.get(start.id);
    if (known !== undefined && known.start.epoch >= start.epoch) return;
    this.#rollback.allotted(start.stamp);
    if (start.node === noNode) return;
    this.#placement.workPlaced(now, start.stamp);
    const attempt = this.#add(now, start, false);
    const { worker } = this.#nodes.of(start.node);
    // If the node restarted before the assignment was committed, the attempt must be assigned to its new process.
    if (worker !== null && worker.epoch > start.epoch) this.#reassign(now, attempt, worker.epoch);
    else if (this.#mustWaitForTurn(now, attempt)) attempt.isHeld = true;
    else this.#send(now, attempt, out);
  }

  /** Other nodes have their own connections, and a node that hasn't reported gets its starts with its report. */
  #mustWaitForTurn(now: Now, attempt: OpenAttempt): boolean {
    const { node, epoch } = attempt.start;
    return this.#isOutbound(node) && this.#nodes.follows(node, epoch) && !this.#window.admit(now.monoMs, attempt);
  }

  #isOutbound(node: NodeName): boolean {
    return isOutbound(this.#nodes.of(node));
  }

  /** While the attempt was held, it may have ended, or a report of its node may have settled it. */
  #sendHeld(now: Now, attempt: OpenAttempt, out: Effect[]): void {
    attempt.isHeld = false;
    attempt.leasedAtMs = this.#leases.awakeMs(now.monoMs);
    const isOpen = this.#attempts.get(attempt.start.id) === attempt;
    const isUnsent = attempt.phase === 'starting' && !attempt.isPossiblySent && attempt.reassignedEpoch === null;
    if (isOpen && isUnsent) this.#send(now, attempt, out);
  }

  #add(now: Now, start: AttemptStart, isPossiblySent: boolean): OpenAttempt {
    const host = calledHost(this.#stored, hostOf(start), start);
    return this.#attempts.add(start, host, isPossiblySent, this.#leases.awakeMs(now.monoMs));
  }

  /**
   * Sends the start message, but only to workers that have reported, because the report may show that the attempt has
   * already started.
   */
  #send(now: Now, attempt: OpenAttempt, out: Effect[]): void {
    const { node, epoch } = attempt.start;
    if (this.#term === null || !this.#nodes.follows(node, epoch)) {
      this.#attempts.unsent(attempt);
      return;
    }
    const start = this.#takesBack(attempt)
      ? withFields(attempt.start, { mayReturn: true })
      : withEarlierStart(this.#stored, attempt);
    this.#attempts.sent(attempt, now.monoMs);
    out.push({ type: 'start', node, term: this.#term, start });
  }

  /** Whether the node may return a call. A user who has requested the run may be following this very attempt. */
  #takesBack({ host, start }: OpenAttempt): boolean {
    if (host === undefined) return false;
    return (
      start.cause !== 'manual' ||
      (this.#stored.get('runs', keyOfRun(start.job, start.runStamp))?.startedBy?.how ?? 'request') !== 'request'
    );
  }

  #runs(now: Now, attempt: OpenAttempt, out: Effect[]): void {
    this.#attempts.advance(attempt, 'running');
    this.#noteProgress(this.#keptSlots.confirm(attempt), out);
    if (attempt.start.stop !== null) this.#stop(now, attempt, out);
  }

  #stopping(now: Now, change: Extract<Change, { type: 'attemptStopping' }>, out: Effect[]): void {
    const attempt = this.#attempts.get(change.id);
    if (attempt === undefined) {
      // The attempt has already ended, and its retry was cancelled. Another run can now use the capacity of the retry.
      this.#placement.attemptEnded(now, change.job);
      return;
    }
    attempt.start = { ...attempt.start, stop: change.reason };
    this.#stop(now, attempt, out);
  }

  /**
   * Asks the node to stop the attempt if the node may already have received the start message. Otherwise, the start
   * message will contain the request to stop.
   */
  #stop(now: Now, attempt: OpenAttempt, out: Effect[]): void {
    const { id, node, epoch, stop: reason } = attempt.start;
    if (reason === null || attempt.phase === 'ending') return;
    // A later process of the node may have taken over a running attempt.
    const current = attempt.phase === 'running' ? this.#nodes.of(node).worker?.epoch : undefined;
    const isThere = this.#nodes.follows(node, current ?? epoch);
    const mayHaveArrived = attempt.phase === 'running' || attempt.sentAtMs !== null;
    const isSent = isThere && mayHaveArrived && (!this.#isOutbound(node) || this.#stopPace.admit(now.monoMs, id));
    this.#attempts.stopSent(attempt, isSent ? now.monoMs : null);
    if (isSent) out.push({ type: 'stopExecution', node, id, reason });
  }

  #reassign(now: Now, attempt: OpenAttempt, epoch: Worker['epoch']): void {
    const { job, stamp, node } = attempt.start;
    attempt.reassignedEpoch = epoch;
    this.#reassignments.add(now.monoMs, { job, stamp, node, epoch });
  }

  /** The node of an attempt, and the other nodes that may have watched it if it runs outside of the nodes. */
  #findWatchers(node: NodeName): readonly NodeName[] {
    const watchers = this.#nodes.reportedWith(kubernetesTag, 'on');
    return [node, ...watchers.map(({ name }) => name).filter((name) => name !== node)];
  }

  /**
   * Called when a node reports its attempts. An earlier leader may have let it watch runs of other nodes. If another
   * node already watches such a run for this leader, or if the run has ended, the reporting node must stop doing so.
   */
  #takeWatched({ node, epoch, running, finished }: WorkerReport, out: Effect[]): void {
    const surplus: AttemptId[] = [];
    // An outbound agent could otherwise claim any such run, and be sent its secrets.
    const mayClaim = !this.#isOutbound(node);
    for (const id of [...running, ...finished]) {
      const attempt = this.#attempts.get(id);
      const watcher = attempt?.start.node ?? nodeOf(id);
      if (watcher === node || (attempt !== undefined && !runsOutsideNodes(attempt.start))) continue;
      if (attempt === undefined || this.#nodes.of(watcher).status === 'reported' || !mayClaim) surplus.push(id);
      else this.#attempts.move(attempt, { node, epoch });
    }
    if (surplus.length === 0) return;
    const ended = surplus.filter((id) => this.#attempts.get(id) === undefined);
    // If the node has the result of a run that has already ended, it may now remove the traces of the run.
    out.push({ type: 'acknowledgeEnds', node, ids: ended }, { type: 'stopWatching', node, ids: surplus });
  }

  /** Lets other nodes watch the runs outside of the nodes whose own node has failed or is shutting down. */
  #replaceWatchers(now: Now, out: Effect[]): void {
    // An old copy of the state may list runs as open that have already ended. They must not begin again.
    if (this.#attempts.outside.size === 0 || now.monoMs < this.#watchersDueMs || this.#rollback.isInDoubt) return;
    this.#watchersDueMs = monoMs(now.monoMs + limits.watcherCheckMs);
    const awakeMs = this.#leases.awakeMs(now.monoMs);
    for (const attempt of [...this.#attempts.outside]) {
      const { start, phase, leasedAtMs } = attempt;
      // After an election, the nodes need some time to report.
      const isNew = awakeMs - leasedAtMs < nodeLimits.leaseRenewMs;
      if (phase === 'ending' || isNew || this.#nodes.available(start.node) !== undefined) continue;
      if (this.#rollback.isUnknown(start.stamp)) {
        this.#lost(now, attempt, attempt.startedAtNs, rolledBack);
        continue;
      }
      const tags = neededTags(this.#stored.job(start.job) ?? { ...start, tags: null });
      const [target] = this.#nodes.choose(tags, () => 0, null, true, 1);
      if (target !== undefined) this.#send(now, this.#attempts.move(attempt, target), out);
      else if (start.stop !== null) this.#lost(now, attempt, attempt.startedAtNs, unwatchedReason);
    }
  }

  #lost(now: Now, attempt: OpenAttempt, startedAtNs: WallNs, why: string, written?: WrittenOutput): void {
    if (attempt.isRecordedLost) {
      this.#attempts.drop(attempt.start.id);
      return;
    }
    this.#attempts.advance(attempt, 'ending');
    const loss = lossOf(attempt, startedAtNs, why, now);
    const explained = why === lostWithKeeper ? withDeadKeeper(loss, attempt.start.node) : loss;
    this.#ends.add(now.monoMs, withOutputSoFar(explained, attempt, written));
  }

  /** Whether the concurrency of the job is limited, but its node doesn't stop it for lack of contact. */
  #keepsSlot({ keepsSlot, exclusive, limited, node }: AttemptStart): boolean {
    return keepsSlot === true || ((exclusive || limited === true) && this.#endless.mayBeHeld(node));
  }

  /**
   * An attempt whose start was never sent can't be running. But if its node is connected and doesn't report, the work
   * would be assigned to that node again and again, and nobody would be told.
   */
  #mayWaitAgain({ isPossiblySent, start }: OpenAttempt): boolean {
    if (isPossiblySent) return false;
    return !this.#nodes.withholdsReport(start.node, reportLimits.unreportedNodeWarningDelayMs);
  }

  /** The state only records the loss if the work can't wait any more, for example because somebody has stopped it. */
  #waitAgain(now: Now, attempt: OpenAttempt): void {
    this.#attempts.advance(attempt, 'ending');
    const loss = lossOf(attempt, attempt.startedAtNs, unsentReason, now);
    this.#ends.add(now.monoMs, { ...loss, isReturned: true });
  }

  /** Records attempts as lost if their node has not renewed its lease in time. */
  #expireLeases(now: Now, out: Effect[]): void {
    // After an absence, the keeper needs time to stop the jobs.
    for (const node of this.#handovers.takeExpired(now.monoMs, out)) this.#leases.renewed(now.monoMs, node);
    const silent = new Map<NodeName, AttemptId[]>();
    const ended = this.#leases.takeExpired(now.monoMs, this.#attempts.values(), out);
    const unsent = new Set(ended.filter((attempt) => this.#mayWaitAgain(attempt)));
    for (const attempt of unsent) this.#waitAgain(now, attempt);
    const expired = ended.filter((attempt) => !unsent.has(attempt));
    for (const { start } of expired) this.#unheardNodes.add(start.node);
    const kept = expired.filter(({ start }) => this.#keepsSlot(start));
    this.#noteProgress(
      kept.flatMap((attempt) => this.#keptSlots.keep(attempt)),
      out,
    );
    const released = this.#keptSlots.takeReleased(now.monoMs - this.#beganAtMs);
    for (const attempt of [...expired.filter(({ start }) => !this.#keepsSlot(start)), ...released]) {
      const { id, node } = attempt.start;
      this.#lost(now, attempt, attempt.startedAtNs, unresponsiveReason);
      addTo(silent, node, id);
    }
    for (const [node, ids] of silent) out.push({ type: 'giveUp', node, ids });
  }
}

const LONG_OUTPUTS_BYTES = 64 << 10;

const hasLongOutputs = (ends: readonly FinishItem[]): boolean =>
  ends.length > 1 && ends.reduce((bytes, { output }) => bytes + output.length, 0) > LONG_OUTPUTS_BYTES;

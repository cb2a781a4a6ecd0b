import { assertNever } from '../../src/common/assert.ts';
import {
  type AttemptId,
  attemptIdOf,
  type JobName,
  jobName,
  type LogIndex,
  logIndex,
  type MonoMs,
  type NodeName,
  type Now,
  type Term,
  type WallMs,
  wallMs,
  wallNsOf,
} from '../../src/common/units.ts';
import { exitCodes } from '../../src/runtime/exit-codes.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  localRef,
  type Ref,
  type ReplyToken,
} from '../../src/runtime/types.ts';
import type { CalendarSource } from '../../src/schedule/calendars.ts';
import type { ReadStoredZone, ReadZoneDefaults } from '../../src/schedule/cluster-zones.ts';
import { SecretKeys } from '../../src/security/secret-keys.ts';
import { isJobName, type JobRules } from '../../src/state/jobs/definition/job-rules.ts';
import { isInstanceName, jobOfInstance } from '../../src/state/jobs/instances/names.ts';
import type { JobRecord } from '../../src/state/jobs/records.ts';
import type { AttemptStart } from '../../src/state/machine/changes.ts';
import { isJobIntact } from '../../src/state/machine/checksums.ts';
import { commandLevel } from '../../src/state/machine/command-levels.ts';
import type { Origin } from '../../src/state/machine/command-results.ts';
import { StateReader } from '../../src/state/machine/state-reader.ts';
import { withAllowLists } from '../../src/state/nodes/allow-lists.ts';
import type { AllowList } from '../../src/state/nodes/records.ts';
import { outputLimits } from '../../src/state/outputs/limits.ts';
import { attemptStart, deletedJob } from '../../src/state/runs/attempts/attempt-start.ts';
import type { AttachRefusal, BusyAttempt, RefusedAttach } from '../../src/state/runs/attempts/node-messages.ts';
import { dispatchedWork } from '../../src/state/runs/attempts/open-attempt.ts';
import { ParentRuns } from '../../src/state/runs/chains/parent-runs.ts';
import { placementOf } from '../../src/state/runs/launch/launch-rules.ts';
import { planKeyOf } from '../../src/state/runs/launch/purposes.ts';
import { dateOfRun, fillRunDates } from '../../src/state/runs/placeholders/fill-run-dates.ts';
import { hasRunDates } from '../../src/state/runs/placeholders/run-dates.ts';
import { resolvePlaceholders } from '../../src/state/runs/placeholders/run-placeholders.ts';
import { keyOfRun } from '../../src/state/runs/records.ts';
import { StoredCalendars, storedZones } from '../../src/state/schedules/schedule-sources.ts';
import { withVariables } from '../../src/state/variables/variables.ts';
import { type Store, type StorePort, withRecoverAdvice } from '../../src/store/port.ts';
import type { ExecutorCommand } from '../executor/protocol.ts';
import { Proposer } from '../log/client.ts';
import type { LeadershipEvent, LogCommand, LogRefusal } from '../log/protocol.ts';
import { changedNames, MemberList } from '../membership/client.ts';
import type { Member, MembersEvent, MembershipCommand } from '../membership/protocol.ts';
import type { ProcessorCommand, ProcessorEvent } from '../processor/protocol.ts';
import type { SchedulerCommand } from '../scheduler/protocol.ts';
import type { StateCommand, StateEvent } from '../state/protocol.ts';
import type { TransportCommand } from '../transport/protocol.ts';
import { DispatcherCore } from './core/dispatcher.ts';
import type { DueWanted, Effect, OpenAttempt } from './core/types.ts';
import { findWorkers } from './find-workers.ts';
import { InboundStarts } from './inbound-starts.ts';
import { NodeInput } from './node-input.ts';
import { OperatorGate } from './operator-gate.ts';
import { OutputSubscriptions } from './output-subscriptions.ts';
import type { DispatcherCommand } from './protocol.ts';
import { QuorumCheck } from './quorum-check.ts';
import { Receipts } from './receipts.ts';
import { SecretDelivery } from './secret-delivery.ts';
import { TakeOver } from './take-over.ts';

const busyOf = (running: Iterable<Readonly<OpenAttempt>>): readonly BusyAttempt[] =>
  [...running].map(({ start, startedAtNs, latestOutput }) => ({
    id: start.id,
    job: start.job,
    node: start.node,
    runStamp: start.runStamp,
    attempt: start.attempt,
    startedAtNs,
    latestOutput,
  }));

/** Creates the message that asks the `processor` actor to handle the output of a finished attempt. */
const createProcessCommand = (
  { start, finished }: Extract<Effect, { type: 'process' }>,
  answerTo: Ref<ProcessorEvent>,
): ProcessorCommand => ({
  type: 'process',
  id: start.id,
  job: jobOfInstance(start.job),
  node: start.node,
  success: finished.success,
  runStamp: start.runStamp,
  attempt: start.attempt,
  scheduledAtMs: start.scheduledAtMs,
  startedAtNs: finished.startedAtNs,
  finishedAtNs: finished.finishedAtNs,
  output: finished.output,
  ending: finished.ending,
  processors: start.processors ?? {},
  answerTo,
  ...(finished.droppedBytes === 0 ? {} : { droppedBytes: finished.droppedBytes }),
});

const keyOf = ({ node, actor, epoch, sequence }: Origin): string => `${node}/${actor}/${epoch}/${sequence}`;

export interface DispatcherConfig {
  readonly nodeName: NodeName;
  /** The region of this node. Only members of the same region are given work. */
  readonly region: string;
  /** Time between SIGTERM and SIGKILL when an attempt is stopped. */
  readonly stopGraceMs: number;
  /**
   * Maximum number of output bytes that are stored for an attempt. Its node may retain more of the output for
   * processors. Default: `outputLimits.outputBytes`.
   */
  readonly outputLimitBytes?: number;
  /** Whether the jobs of this node run in a keeper. */
  readonly keepsJobs?: boolean;
  /** True if this server has no executor. */
  readonly runsNoJobs?: boolean;
  /** True if messages between nodes are encrypted. */
  readonly sealsLinks?: boolean;
  /** Where applications report the results of signed calls, with a slash at the end. */
  readonly resultsUrl?: string;
}

export interface DispatcherPorts {
  readonly store: StorePort;
  /** The keys that decrypt stored secrets. Undefined if this server has none. */
  readonly secretKeys?: SecretKeys;
  /** Computes the dates in parameters. Without it, they are not replaced. */
  readonly rules?: (calendars: CalendarSource, readDefaultZone: ReadZoneDefaults, readZone: ReadStoredZone) => JobRules;
}

const refusalTexts: Readonly<Record<Exclude<AttachRefusal, 'undecided'>, string>> = {
  old_term:
    'a node has already followed a leader with a later term, so this cluster was restored from an older copy of its data. The cluster will continue with an even later term',
  has_leader:
    'A NODE REFUSES JOBS FROM THIS CLUSTER, because the node follows another leader that is still running. If one of the clusters is a copy of the other, stop the copy',
  other_cluster:
    'A NODE REFUSES JOBS FROM THIS CLUSTER, because the node belongs to another cluster. If this cluster was restored from a backup of the other one, use carillon restore --take-over FILE',
};

const NOT_REPORTING =
  'A NODE RUNS NO JOBS FOR THIS CLUSTER: it is connected, but does not respond to the leader. Check the log of the node';

const TERM_NOT_BELIEVED =
  'A NODE RUNS NO JOBS FOR THIS CLUSTER: it claims to have followed a later leader, which nothing confirms. If the servers were restored from an older copy of their data, restart the leader; if that does not help, stop the node, delete work/ in its data directory, and start it. Otherwise, the node is defective or compromised: remove it';

const TAKE_OVER_TIMER = 'take over';
/** Unless a node is stopping, it only needs to know of a commit to forget the result. So this waits for its next start. */
const ACKNOWLEDGE_ENDS_MS = 250;

/**
 * Kubernetes Jobs and containers have the name of the job. Another node only finds them if this name is the same, so a
 * run of a renamed job keeps the earlier name.
 */
function withFirstName(start: AttemptStart): AttemptStart {
  // Nodes don't know instances. For them, the job runs there like any other.
  if (isInstanceName(start.job)) return { ...start, job: jobOfInstance(start.job) };
  if (start.startedAs === undefined) return start;
  const { startedAs: job, ...others } = start;
  return { ...others, job };
}

/**
 * The actor around `DispatcherCore`. It passes messages to the core, performs the effects that the core returns, and
 * keeps one timer for the core's next deadline.
 */
class DispatcherActor implements Actor<DispatcherCommand> {
  readonly #context: Context<DispatcherCommand>;
  readonly #config: DispatcherConfig;
  readonly #store: Store;
  readonly #reader: StateReader;
  readonly #proposer: Proposer;
  readonly #core: DispatcherCore;
  readonly #memberList = new MemberList();
  /** The members before their lists are added. */
  #announced: readonly Member[] = [];
  #allowLists: readonly AllowList[] = [];
  readonly #gate: OperatorGate;
  readonly #watch: OutputSubscriptions;
  /** The origins of manual runs whose outcome isn't known yet. Their requesters may send them again. */
  readonly #requests = new Set<string>();
  readonly #quorum: QuorumCheck;
  readonly #input: NodeInput;
  readonly #secrets: SecretDelivery;
  readonly #receipts: Receipts;
  readonly #parentRuns: ParentRuns;
  readonly #inbound: InboundStarts;
  readonly #rules: JobRules | null;
  /** The latest `dueWanted` message to the scheduler. Null if none was sent since the scheduler started. */
  #sentLaunchDemand: DueWanted | null = null;
  #leadership: LeadershipEvent | null = null;
  #members: readonly Member[] = [];
  #takeOver: TakeOver | null = null;
  /** The term in which `#core` acts as the leader's dispatcher. Null while this node doesn't lead. */
  #begunTerm: Term | null = null;
  /**
   * This actor knows all state changes up to this log index, either from events or because it has read the whole state.
   */
  #knownIndex: LogIndex = logIndex(0);
  /** A burst starts a hundred runs of one job together. This is only valid during one list of effects. */
  #lastStartedJob: JobRecord | undefined;
  readonly #startedAtMs: MonoMs;
  readonly #hadJobsAtStart: boolean;

  constructor(context: Context<DispatcherCommand>, config: DispatcherConfig, ports: DispatcherPorts) {
    this.#context = context;
    this.#config = config;
    this.#store = ports.store.open('state', 'read');
    this.#reader = new StateReader(this.#store);
    this.#startedAtMs = context.monoNow();
    this.#hadJobsAtStart = this.#reader.meta().jobCount > 0;
    this.#proposer = new Proposer(context, config.nodeName);
    const secretKeys = ports.secretKeys ?? new SecretKeys(null);
    this.#receipts = new Receipts(this.#reader, secretKeys);
    this.#parentRuns = new ParentRuns(this.#reader);
    this.#gate = new OperatorGate(config.nodeName);
    this.#secrets = new SecretDelivery(config, secretKeys, (name) => this.#reader.get('secrets', name));
    this.#inbound = new InboundStarts(config.resultsUrl ?? '', (id) => this.#reader.get('deliveryBodies', id));
    this.#rules =
      ports.rules?.(new StoredCalendars(this.#reader), () => this.#reader.timezone(), storedZones(this.#reader)) ??
      null;
    this.#quorum = new QuorumCheck(context, (effects) => this.#perform(effects));
    this.#input = new NodeInput(context);
    const { outputLimitBytes = outputLimits.outputBytes } = config;
    const isFollowed = (id: AttemptId): boolean => this.#watch.isFollowed(id);
    this.#core = new DispatcherCore(
      context.random,
      outputLimitBytes,
      this.#reader,
      isFollowed,
      this.#rules ?? undefined,
    );
    this.#watch = new OutputSubscriptions({
      context,
      executor: (node) => this.#executor(node),
      open: (id) => this.#core.openStart(id),
    });
    context.ready();
  }

  /** An actor that has restarted no longer knows its subscribers, so this actor subscribes again. */
  peerStarted(actor: string): void {
    const watcher = this.#context.self;
    if (actor === 'state')
      this.#context.send(localRef<StateCommand>(actor), { type: 'watchState', watcher, of: 'work' });
    if (actor === 'membership')
      this.#context.send(localRef<MembershipCommand>(actor), { type: 'watchMembers', watcher, withOutbound: true });
    if (actor === 'transport' || actor === 'relay')
      this.#context.send(localRef<TransportCommand>(actor), { type: 'watchLinks', watcher });
    if (actor === 'log') this.#context.send(localRef<LogCommand>('log'), { type: 'watchLeadership', watcher });
    if (actor === 'scheduler') this.#sentLaunchDemand = null;
    if (actor === 'processor') this.#step((_, out) => this.#core.processorStarted(out));
    this.#watch.watcherStarted(localRef(actor));
    this.#input.peerStarted(actor);
    this.#proposer.peerStarted(actor);
  }

  receive(message: DispatcherCommand, reply: ReplyToken | null): void {
    const now = this.#now();
    const out: Effect[] = [];
    switch (message.type) {
      case 'due':
        this.#core.due(now, message.launches, message.missed, out);
        break;
      case 'plansDue':
        this.#reader.refresh();
        this.#core.plansDue(message);
        break;
      case 'runByHand':
        if (this.#requests.has(keyOf(message.origin))) break;
        this.#requests.add(keyOf(message.origin));
        this.#core.run(now, { ...message, ...placementOf(this.#reader.job(message.name)) }, out);
        break;
      case 'takeOver':
        if (reply !== null) this.#beginTakeOver(message.clusterId, reply, out);
        break;
      case 'listBusy':
        if (reply !== null) this.#context.reply(reply, busyOf(this.#core.running()));
        break;
      case 'useResultsUrl':
        this.#inbound.useBaseUrl(message.url);
        break;
      case 'listRefusing':
        if (reply !== null) this.#context.reply(reply, this.#core.refusingNodes());
        break;
      case 'leadership':
        this.#leadership = message;
        this.#core.setCommandLevel(message.commandLevel ?? commandLevel);
        this.#core.setOnlyServer(
          now,
          message.isOnlyServer && this.#config.keepsJobs ? this.#config.nodeName : null,
          out,
        );
        this.#followLeadership(out);
        break;
      case 'following':
      case 'changed':
        this.#followState(message, out);
        break;
      case 'linkLost':
      case 'linkUp':
        this.#core.linkChanged(message.node, message.type === 'linkUp', out);
        if (message.type === 'linkLost') this.#watch.linkLost(message.node);
        break;
      case 'members':
        this.#setWorkers(message, out);
        break;
      case 'proposalApplied':
      case 'proposalRefused':
        this.#proposer.receive(message);
        break;
      case 'followOutput':
      case 'unfollowOutput':
      case 'followAllOutput':
        this.#watch.update(message);
        this.#core.hurryResults(now);
        break;
      case 'workerReport':
        this.#core.reported(now, this.#receipts.checkedReport(message), out);
        this.#takeOver?.reported(message.node);
        // Start messages are sent first: the executor must know an attempt before its output can be requested.
        this.#perform(out.splice(0));
        this.#watch.nodeReported(message.node);
        break;
      case 'attachRefused':
        this.#attachRefused(message, now, out);
        break;
      case 'leaseRenewal':
        this.#core.renewed(now, message, out);
        break;
      case 'startAcknowledged':
        this.#core.startAcknowledged(this.#now(), message.id, message.startedAtNs);
        break;
      case 'startRefused':
        // The dispatcher doesn't react: the node's next report will show that the attempt hasn't started.
        this.#context.count('starts_refused_total');
        break;
      case 'outputChunk':
        if (message.part === 'live') this.#core.outputArrived(message.id, message.chunk);
        this.#watch.outputArrived(message);
        break;
      case 'executionFinished':
        this.#core.finished(now, message, out);
        break;
      case 'processed':
        this.#core.processed(now, message.id, message.output, message.failedProcessor);
        break;
      default:
        assertNever(message);
    }
    this.#perform(out);
  }

  endOfBatch(): void {
    this.#tick();
  }

  timer(key: string): void {
    if (!this.#proposer.timer(key)) this.#tick();
  }

  check(): void {
    this.#core.check();
  }

  #beginTakeOver(clusterId: string, reply: ReplyToken, out: Effect[]): void {
    this.#takeOver?.tryFinish(this.#takeOver.deadlineMs);
    const asked = this.#core.beginTakeOver(this.#now(), out);
    this.#takeOver = new TakeOver(clusterId, asked, this.#context.monoNow(), (report) =>
      this.#context.reply(reply, report),
    );
    this.#context.arm(TAKE_OVER_TIMER, this.#takeOver.deadlineMs);
  }

  #tick(): void {
    if (this.#takeOver?.tryFinish(this.#context.monoNow()) === true) {
      this.#takeOver = null;
      this.#context.disarm(TAKE_OVER_TIMER);
      this.#step((now, out) => this.#core.endTakeOver(now, out));
    }
    this.#step((now, out) => this.#core.tick(now, out));
    const deadline = this.#core.nextDeadline();
    if (deadline === null) this.#context.disarm('tick');
    else this.#context.arm('tick', deadline);
    this.#sendLaunchDemand();
  }

  #step(step: (now: Now, out: Effect[]) => void): void {
    const out: Effect[] = [];
    step(this.#now(), out);
    this.#perform(out);
  }

  #now(): Now {
    const monoMs = this.#context.monoNow();
    this.#quorum.observe(monoMs, this.#begunTerm !== null);
    return { wallNs: this.#context.wallNowNs(), monoMs };
  }

  /**
   * If this node is the new leader, its dispatcher begins once the `state` actor has applied everything that earlier
   * leaders committed.
   */
  #followLeadership(out: Effect[]): void {
    const leadership = this.#leadership;
    const term = leadership?.isLeader === true ? leadership.term : null;
    if (this.#begunTerm === term) return;
    if (this.#begunTerm !== null) this.#core.end(out);
    this.#begunTerm = null;
    this.#quorum.ended();
    if (term === null || leadership === null || this.#knownIndex < leadership.barrier) return;
    // Until the servers share one state and adopt newer rules, each launch would be recorded as lost.
    if (!this.#reader.hasUnknownRules()) this.#begin(term, out);
  }

  #followState(event: StateEvent, out: Effect[]): void {
    if (event.appliedIndex <= this.#knownIndex) return;
    const hasGap = event.type === 'following' || event.after > this.#knownIndex;
    this.#knownIndex = event.appliedIndex;
    this.#reader.refresh();
    if (event.type === 'changed') this.#receipts.changed(event.changes);
    if (hasGap || event.changes.some(({ type }) => type === 'allowListSet')) this.#readAllowLists(out);
    if (hasGap && this.#begunTerm !== null) this.#begin(this.#begunTerm, out);
    else if (event.type === 'changed') this.#core.changed(this.#now(), event.changes, out);
    this.#followLeadership(out);
  }

  /** Reads the open attempts and waiting work from the state. Later changes arrive as events. */
  #begin(term: Term, out: Effect[]): void {
    const open: AttemptStart[] = [];
    let damaged: JobName | null = null;
    this.#reader.eachOpenAttempt((record) => {
      if (record.state.type === 'awaited') return true;
      // This leader may send the start message of an open attempt again. So the stored job is checked for damage, as
      // before each run.
      if (!isJobIntact(this.#store, record.job)) damaged = record.job;
      else {
        const job = this.#reader.job(record.job);
        const pool = job === undefined || job.pool === null ? undefined : this.#reader.get('pools', job.pool);
        open.push(
          attemptStart(
            job ?? deletedJob,
            record,
            pool ?? null,
            {
              attempt: (name, stamp, node) => this.#reader.attempt(name, attemptIdOf(stamp, node)),
              get: (run) => this.#reader.get('runs', keyOfRun(run.job, run.runStamp)),
            },
            this.#reader,
          ),
        );
      }
      return damaged === null;
    });
    if (damaged !== null) {
      const reason = `the stored record of job ${damaged} is damaged`;
      this.#context.stopNode(exitCodes.stateDiffers, withRecoverAdvice(reason));
      return;
    }
    const work = this.#reader
      .list('work')
      .map((item) =>
        dispatchedWork(
          item,
          this.#reader.job(item.job),
          this.#reader.get('runs', keyOfRun(item.job, item.runStamp)),
          this.#reader.timezone(),
        ),
      );
    this.#knownIndex = logIndex(Math.max(this.#knownIndex, this.#reader.appliedIndex()));
    this.#begunTerm = term;
    const { lastStamp, rollback } = this.#reader.meta();
    const isOldCopy = this.#leadership?.isOldCopy === true;
    const cordoned = this.#reader.list('cordons').map(({ node }) => node);
    const untagged = this.#reader.untagged() ?? this.#leadership?.untagged ?? 'all';
    const history = { lastStamp, rollback, isOldCopy, gapUntilMs: this.#gapUntilMs() };
    const handovers = this.#reader.list('handovers');
    const holds = this.#reader.list('hostHolds');
    const endlessLeases = this.#reader.list('endlessLeases').map(({ node }) => node);
    this.#core.begin(
      this.#now(),
      term,
      { open, work, cordoned, handovers, holds, endlessLeases, untagged, ...history },
      out,
    );
    if (this.#config.runsNoJobs === true) this.#core.releaseLease(this.#config.nodeName, out);
  }

  #gapUntilMs(): WallMs | null {
    const { jobCount, lastStamp, rollback } = this.#reader.meta();
    // The clock may have been corrected since the start.
    const startedMs = wallMs(Math.round(this.#context.wallNow() - (this.#context.monoNow() - this.#startedAtMs)));
    // A server that starts without a state gets the earlier jobs from the log.
    const hasEarlierJobs = this.#hadJobsAtStart || (jobCount > 0 && lastStamp < wallNsOf(startedMs));
    return hasEarlierJobs || rollback !== null ? startedMs : null;
  }

  #readAllowLists(out: Effect[]): void {
    const before = this.#allowLists;
    this.#allowLists = this.#reader.list('allowLists');
    if (this.#announced.length > 0 && before.length + this.#allowLists.length > 0)
      this.#setMembers(this.#announced, out);
  }

  #setWorkers(event: MembersEvent, out: Effect[]): void {
    const members = this.#memberList.update(event);
    if (members !== null) this.#setMembers(members, out);
  }

  #setMembers(announced: readonly Member[], out: Effect[]): void {
    this.#announced = announced;
    const members = withAllowLists(announced, this.#allowLists);
    const changed = changedNames(this.#members, members);
    this.#members = members;
    this.#secrets.setMembers(members);
    this.#receipts.setMembers(members);
    this.#gate.setMembers(members);
    const { workers, unannounced, listed, longAway } = findWorkers(members, this.#config);
    this.#core.setWorkers(workers, unannounced, out);
    this.#core.setListed(this.#now(), listed, longAway, changed);
  }

  #sendLaunchDemand(): void {
    const demand = this.#core.launchDemand;
    if (this.#sentLaunchDemand?.term === demand.term) return;
    this.#sentLaunchDemand = demand;
    this.#context.send(localRef<SchedulerCommand>('scheduler'), { type: 'dueWanted', ...demand });
  }

  #perform(effects: readonly Effect[]): void {
    for (const effect of effects) if (!this.#quorum.tryHold(effect)) this.#performOne(effect);
    this.#lastStartedJob = undefined;
  }

  #performOne(effect: Effect): void {
    switch (effect.type) {
      case 'propose':
        this.#proposer.propose(
          effect.command,
          (outcome) => this.#step((now, out) => this.#core.proposalEnded(now, effect.proposal, outcome, out)),
          // A client that follows all output needs the start of an attempt before its first line.
          { requester: effect.origin, canWait: effect.canWait === true && !this.#watch.isAllFollowed },
        );
        return;
      case 'attach':
        this.#context.send(this.#executor(effect.node), {
          type: 'attach',
          term: effect.term,
          dispatcher: this.#context.self,
          ...this.#receipts.forTerm(effect.node, effect.term),
          ...(this.#leadership?.clusterId === undefined ? {} : { clusterId: this.#leadership.clusterId }),
          ...(this.#takeOver === null ? {} : { takesOver: this.#takeOver.clusterId }),
        });
        return;
      case 'attachRefused': {
        const { node, reason, term: nodeTerm, clusterId: nodeCluster } = effect.refusal;
        if (reason !== 'undecided') this.#context.log.warn(refusalTexts[reason], { node, nodeCluster, nodeTerm });
        return;
      }
      case 'termNotBelieved':
        this.#context.log.warn(TERM_NOT_BELIEVED, { node: effect.refusal.node, nodeTerm: effect.refusal.term });
        return;
      case 'notReporting':
        this.#context.log.warn(NOT_REPORTING, { node: effect.node });
        return;
      case 'raiseTerm':
        this.#context.send(localRef<LogCommand>('log'), { type: 'raiseTerm', term: effect.term });
        return;
      case 'start':
        this.#sendStart(effect);
        return;
      case 'stopExecution':
        this.#context.send(this.#executor(effect.node), {
          type: 'stopExecution',
          id: effect.id,
          graceMs: this.#config.stopGraceMs,
          reason: effect.reason,
        });
        return;
      case 'acknowledgeEnds': {
        const delayMs = this.#core.isNodeStopping(effect.node) ? 0 : ACKNOWLEDGE_ENDS_MS;
        this.#context.sendWithin(delayMs, this.#executor(effect.node), {
          type: 'committed',
          ids: effect.ids,
          ...this.#receipts.forEnd(effect.node),
        });
        return;
      }
      case 'grantLease': {
        const { node, type: _, ...granted } = effect;
        this.#context.send(this.#executor(node), {
          type: 'leaseGranted',
          ...granted,
          ...this.#receipts.forStamp(node, granted.lastStamp),
        });
        return;
      }
      case 'readInput':
        this.#input.read(effect.nodes, (node) => this.#core.inputRead(node, effect.atMs));
        return;
      case 'giveUp':
        this.#context.count('executions_given_up_total', effect.ids.length);
        this.#context.log.warn('a node did not respond for too long: its running attempts are recorded as lost', {
          node: effect.node,
          executions: effect.ids.length,
        });
        this.#context.send(this.#executor(effect.node), { type: 'giveUp', ids: effect.ids });
        return;
      case 'stopWatching':
        this.#context.send(this.#executor(effect.node), { type: 'giveUp', ids: effect.ids });
        return;
      case 'process':
        this.#context.send(
          localRef<ProcessorCommand>('processor'),
          createProcessCommand(
            { ...effect, start: this.#gate.withAllowedProcessors(effect.start) },
            this.#context.self,
          ),
        );
        return;
      case 'requestEnded':
        this.#endRequest(effect);
        return;
      default:
        assertNever(effect);
    }
  }

  #attachRefused(refusal: RefusedAttach, now: Now, out: Effect[]): void {
    const { clusterId } = refusal;
    // During a take-over, ignores refusals of requests that were sent before it began.
    if (this.#takeOver !== null && refusal.takesOver !== this.#takeOver.clusterId) return;
    const isOurs = clusterId === null || clusterId === this.#leadership?.clusterId;
    this.#takeOver?.refused(refusal, isOurs);
    this.#core.attachRefused(now, this.#receipts.checkedRefusal(refusal), isOurs, out);
  }

  #sendStart({ node, start: given, ...command }: Extract<Effect, { type: 'start' }>): void {
    // The state only adds the key for a planned run itself, which has no parents. So its record needn't be read.
    const withOrigin = given.planKey === undefined ? this.#withPlanKey(this.#withParents(given)) : given;
    const start = this.#gate.admit(this.#inbound.complete(this.#withValues(withOrigin)));
    this.#context.send(this.#executor(node), { ...command, start, ...this.#receipts.forStamp(node, start.stamp) });
    this.#watch.attemptSent(start.id);
  }

  #withPlanKey(start: AttemptStart): AttemptStart {
    const run = start.cause === 'manual' ? this.#reader.get('runs', keyOfRun(start.job, start.runStamp)) : undefined;
    const planKey = run && planKeyOf(run);
    return planKey === undefined ? start : { ...start, planKey };
  }

  #withParents(start: AttemptStart): AttemptStart {
    const parents = start.cause !== 'schedule' ? this.#parentRuns.of(start) : [];
    return parents.length === 0
      ? start
      : { ...start, parents: parents.map((one) => ({ ...one, job: jobOfInstance(jobName(one.job)) })) };
  }

  /** Adds the values for all placeholders. If one of them is missing, the node fails the attempt with the reason. */
  #withValues(given: AttemptStart): AttemptStart {
    const lookUp = (name: string) => (isJobName(name) ? this.#reader.get('variables', name) : undefined);
    const { start, problem } = resolvePlaceholders(given, {
      variable: (name) => lookUp(name)?.value,
      defaults: () => {
        const job = this.#startedJob(given.job);
        const params = job === undefined ? null : withVariables(job, lookUp).params;
        return Object.fromEntries((params ?? []).map((param) => [param.name, param.default ?? '']));
      },
      fillDates: (texts) => {
        if (this.#rules === null || !hasRunDates(texts)) return texts;
        return fillRunDates(texts, this.#rules, dateOfRun(this.#reader, given, this.#startedJob(given.job)));
      },
    });
    const named = withFirstName(start);
    return problem === null ? this.#secrets.attachSecrets(named) : { ...named, secrets: { values: {}, problem } };
  }

  #startedJob(name: JobName): JobRecord | undefined {
    if (this.#lastStartedJob?.name !== name) this.#lastStartedJob = this.#reader.job(name);
    return this.#lastStartedJob;
  }

  #endRequest({ origin, refusal: reason }: Extract<Effect, { type: 'requestEnded' }>): void {
    this.#requests.delete(keyOf(origin));
    const { node, actor, sequence } = origin;
    if (reason !== null) this.#context.send<LogRefusal>({ actor, node }, { type: 'proposalRefused', sequence, reason });
  }

  #executor(node: NodeName): Ref<ExecutorCommand> {
    return { actor: 'executor', node: node === this.#config.nodeName ? null : node };
  }
}

export const definition: ActorDefinition<DispatcherCommand, DispatcherConfig, DispatcherPorts> = {
  mailbox: { capacity: 65_536, overflow: { policy: 'credit' } },
  start: (context, config, ports) => new DispatcherActor(context, config, ports),
};

import { assert, assertNever } from '../../src/common/assert.ts';
import {
  type AttemptId,
  type Epoch,
  monoMs,
  type NodeName,
  type Now,
  type Term,
  term,
} from '../../src/common/units.ts';
import { DecodeError } from '../../src/encoding/msgpack.ts';
import { system } from '../../src/platform/system.ts';
import { exitCodes, stopForDisk } from '../../src/runtime/exit-codes.ts';
import {
  type Actor,
  type ActorDefinition,
  type Context,
  type Logger,
  localRef,
  type Ref,
  type ReplyToken,
} from '../../src/runtime/types.ts';
import { settingsOfStart } from '../../src/state/conversion/previous-settings.ts';
import { hasStrictPlaceholders } from '../../src/state/jobs/definition/placeholder-modes.ts';
import type { AttemptEvents, AttemptHandle, AttemptRequest, Executor } from '../../src/state/jobs/executors.ts';
import { fillEnvironment, fillPlaceholders, findPlaceholders, hasPlaceholders } from '../../src/state/jobs/params.ts';
import type { AttemptStart } from '../../src/state/machine/changes.ts';
import { nodeLimits } from '../../src/state/nodes/limits.ts';
import { getRetainedBytes } from '../../src/state/outputs/outputs.ts';
import type { AttachRefusal, RefusedAttach } from '../../src/state/runs/attempts/node-messages.ts';
import { placeholderLookupOf } from '../../src/state/runs/placeholders/run-placeholders.ts';
import { runId } from '../../src/state/runs/runs.ts';
import { isStoreDamage, StoreFull } from '../../src/store/port.ts';
import type { OutputsKept } from '../api/protocol.ts';
import type { MembershipCommand } from '../membership/protocol.ts';
import type { UplinkCommand } from '../transport/protocol.ts';
import type { LeaderClaim } from './core/leader-fence.ts';
import { asciiParts } from './core/output-mask.ts';
import { needsLease } from './core/tracked-attempts.ts';
import type {
  AdoptedAttempt,
  JournalContents,
  JournalEntry,
  JournalWrite,
  WorkerEffect,
  WorkerInput,
  WorkerSettings,
} from './core/types.ts';
import { Worker } from './core/worker.ts';
import type { Guard } from './guard.ts';
import { describeLack, Journal, type JournalFile } from './journal.ts';
import type { Keepers, KeptEvents } from './keeper/keepers.ts';
import { startWork, type Work } from './keeper/work.ts';
import type { OutputFiles } from './output-files.ts';
import type { ExecutorCommand, ExecutorEvent, RunningCount } from './protocol.ts';
import { ExecutorStartup, type StartedEpoch } from './startup.ts';
import type { StopNotes } from './stop-notes.ts';

export const limits = {
  /** Longest time until a change of the journal is flushed. */
  journalFlushMs: 1_000,
  /** Interval at which the node deletes the whole outputs that are no longer needed. */
  outputCheckMs: 30_000,
} as const;

export interface ExecutorConfig extends WorkerSettings {
  readonly nodeName: NodeName;
}

export interface ExecutorPorts {
  readonly journal: JournalFile;
  readonly executors: ReadonlyMap<string, Executor>;
  /** Identifies the current boot of the operating system. Empty if unknown. */
  readonly bootId: string;
  readonly guard: Guard;
  /** Undefined if there is no guard that could leave any. */
  readonly stopNotes?: Pick<StopNotes, 'has' | 'retain'>;
  /** Undefined on systems without keepers. */
  readonly keepers?: Keepers | undefined;
  /** Writes whole outputs to files. */
  readonly archive?: (log: Logger, errorChanged: () => void) => OutputFiles;
}

/**
 * For how many of the latest terms the node remembers the dispatcher. With this, it can still respond to a request of
 * the previous leader after a new one was elected.
 */
const rememberedDispatchers = 4;
const FLUSH_TIMER = 'flush';
const OUTPUTS_TIMER = 'outputs';
const NO_HANDOVER = 'this node could not hand over its jobs';
const MAX_NAMED_JOBS = 10;
/** A short job ends within this time, and its start is then acknowledged together with its result. */
const ACKNOWLEDGE_START_MS = 20;

type EndInput = Extract<WorkerInput, { type: 'ended' | 'keeperLost' }>;
type LoggedRefusal = Exclude<AttachRefusal, 'undecided'>;
const refusalTexts: Readonly<Record<LoggedRefusal, string>> = {
  old_term:
    'this node rejected a leader whose term is too old, probably because the cluster was restored from an old copy. The leader now continues with a later term, and this node will then follow it',
  has_leader:
    "ANOTHER LEADER TRIES TO USE THIS NODE, but the node's own leader is still running, so somebody must have started a copy of the cluster. Stop the copy, or give it a different encryption key (carillon keys generate)",
  other_cluster:
    "ANOTHER CLUSTER TRIES TO USE THIS NODE. The jobs of that cluster are refused. If it was restored from a backup of this node's cluster, run this command in the restored cluster: carillon restore --take-over FILE",
};

/**
 * The actor around `Worker`. It passes messages and executor events to the worker as inputs, and carries out what the
 * worker decides: journal writes, starting and stopping of attempts, and messages to the dispatcher. Messages that
 * arrive during the startup are queued.
 */
class ExecutorActor implements Actor<ExecutorCommand> {
  readonly #context: Context<ExecutorCommand>;
  readonly #config: ExecutorConfig;
  readonly #ports: ExecutorPorts;
  readonly #journal: Journal;
  readonly #startup: ExecutorStartup;
  readonly #archive: OutputFiles | null;
  readonly #dispatchers = new Map<Term, Ref<ExecutorEvent>>();
  /**
   * The refusals that were already logged, each identified by the leader's cluster and the reason. See `#logRefusal`.
   */
  readonly #refusals = new Set<string>();
  readonly #handles = new Map<AttemptId, AttemptHandle>();
  #epoch: Epoch | null = null;
  #worker: Worker | null = null;
  /** Messages that arrived before the startup was complete. */
  #waiting: ExecutorCommand[] = [];
  #whenStopped: (() => void) | null = null;
  #isWindingDown = false;
  /** True if a handover was requested, even if it was cancelled. This actor then stops the node. */
  #stopsNode = false;
  /** What the connection of an outbound agent was last told. */
  #announcedWork: boolean | null = null;
  /** True if writing to the journal has failed. A shutdown then doesn't wait for running attempts. */
  #isBroken = false;
  #isFlushPlanned = false;
  #isClosing = false;
  /** True if the journal is closed, which is the last step of a shutdown. All messages are then ignored. */
  #isJournalClosed = false;

  constructor(context: Context<ExecutorCommand>, config: ExecutorConfig, ports: ExecutorPorts) {
    this.#context = context;
    this.#config = config;
    this.#ports = ports;
    this.#journal = new Journal(ports.journal);
    this.#archive = ports.archive?.(context.log, () => context.enter(() => this.#announceUploadError())) ?? null;
    const { executors, bootId, keepers } = ports;
    keepers?.onSilenceChanged(() => context.enter(() => this.#silenceChanged()));
    this.#startup = new ExecutorStartup(
      context,
      { journal: this.#journal, executors, bootId, keepers },
      (started) => this.#serve(started),
      (error) => this.#journalBroken(error),
    );
  }

  receive(message: ExecutorCommand, reply: ReplyToken | null): void {
    if (message.type === 'countRunning') {
      const count: RunningCount = { running: this.#worker?.runningCount ?? 0, drainMs: this.#config.drainMs };
      if (reply !== null) this.#context.reply(reply, count);
      return;
    }
    if (message.type === 'readOutput') {
      const piece = this.#archive?.read(message.id, message.offset, message.maxBytes);
      if (reply !== null) void piece?.then((read) => this.#context.enter(() => this.#context.reply(reply, read)));
      return;
    }
    if (this.#isJournalClosed) return;
    if (this.#worker === null) {
      if (message.type === 'handOver' && this.#startup.isDiskFull) this.#context.stopNode(0, NO_HANDOVER);
      if (this.#waiting.length < nodeLimits.attemptsPerWorker) this.#waiting.push(message);
      return;
    }
    if (message.type === 'attach') this.#claimed(this.#worker, message);
    else if (message.type === 'dropOutputs') this.#archive?.drop(message.ids);
    else if (message.type === 'handOver') this.#handOver(this.#worker);
    else if (message.type === 'windDown') {
      this.#isWindingDown = true;
      this.#announceStop();
      this.#step({ type: 'stop', ...(message.hurries ? { drainMs: 0 } : {}) });
      if (message.isLogged === true) this.#logWait(this.#worker);
    } else if (message.type === 'watchOutput')
      this.#step({ ...message, written: this.#handles.get(message.id)?.written?.() ?? null });
    else this.#step(message);
  }

  #handOver(worker: Worker): void {
    if (this.#isWindingDown || this.#whenStopped !== null) return;
    this.#isWindingDown = true;
    this.#stopsNode = true;
    this.#step({ type: 'handOver' });
    this.#announceStop();
    this.#logWait(worker);
  }

  /** Handles the request of a leader that wants this node to follow it. */
  #claimed(worker: Worker, claim: Extract<ExecutorCommand, { type: 'attach' }>): void {
    const { dispatcher } = claim;
    const out: WorkerEffect[] = [];
    const verdict = worker.judge(claim, this.#now(), out);
    if (verdict === 'follow') {
      this.#refusals.clear();
      this.#remember(claim.term, dispatcher);
      this.#step(claim);
    } else {
      this.#context.send(dispatcher, { type: 'attachRefused', ...verdict });
      // The worker may have created a message that checks whether the leader that this node has followed so far is
      // still alive. If both leaders have run on the same server, that server must receive the refusal first.
      for (const effect of out) this.#perform(effect);
      if (verdict.reason !== 'undecided') this.#logRefusal(verdict.reason, verdict, claim);
    }
  }

  /** A refused leader repeats its request. So each reason for a refusal is logged only once per cluster. */
  #logRefusal(reason: LoggedRefusal, { term: ownTerm, clusterId: own }: RefusedAttach, claim: LeaderClaim): void {
    const key = `${claim.clusterId} ${reason}`;
    if (this.#refusals.has(key)) return;
    this.#refusals.add(key);
    const terms = { term: claim.term, ownTerm };
    this.#context.log.warn(refusalTexts[reason], { cluster: claim.clusterId, ownCluster: own, ...terms });
  }

  timer(key: string): void {
    if (key === OUTPUTS_TIMER) this.#checkOutputs();
    else if (key !== FLUSH_TIMER) this.#startup.timer(key);
    else if (!this.#isClosing && !this.#isBroken) this.#flush();
  }

  /** The leader responds with `dropOutputs` if it no longer stores some of the attempts. */
  #checkOutputs(): void {
    if (this.#archive === null) return;
    this.#context.arm(OUTPUTS_TIMER, monoMs(this.#context.monoNow() + limits.outputCheckMs));
    const outputs = this.#archive.cleanUp(this.#context.wallNow());
    const leader = this.#dispatchers.get(term(Math.max(0, ...this.#dispatchers.keys())));
    if (outputs.length === 0 || leader === undefined) return;
    const api: Ref<OutputsKept> = { actor: 'api', node: leader.node };
    this.#context.send(api, { type: 'outputsKept', node: this.#config.nodeName, outputs });
  }

  peerStarted(actor: string): void {
    if (actor === 'membership') this.#announce();
    if (actor === 'transport') this.#announcedWork = null;
  }

  /** Called after each batch of messages and after each timer. Lets the worker do everything that is due. */
  endOfBatch(): void {
    if (this.#worker === null || this.#isJournalClosed) return;
    this.#step({ type: 'tick' });
    const deadline = this.#worker.nextDeadline();
    if (deadline === null) this.#context.disarm('tick');
    else this.#context.arm('tick', deadline);
    this.#context.gauge('executions_running', this.#handles.size);
    if (this.#config.isOutbound === true) this.#announceWork(this.#worker.hasWork);
  }

  #announceWork(hasWork: boolean): void {
    if (hasWork !== this.#announcedWork)
      this.#context.send(localRef<UplinkCommand>('transport'), { type: 'workChanged', hasWork });
    this.#announcedWork = hasWork;
  }

  stop(done: () => void): void {
    this.#whenStopped = done;
    if (!this.#isWindingDown) this.#announceStop();
    // If the startup is still in progress, it is completed before the node stops.
    if (this.#isJournalClosed) done();
    else if (this.#isBroken) this.#close();
    else if (this.#worker === null) this.#startup.stop();
    else {
      this.#step({ type: 'stop' });
      if (!this.#isWindingDown) this.#logWait(this.#worker);
    }
  }

  /** Logs which jobs delay the shutdown. Without this message, a node that waits for hours would seem to hang. */
  #logWait({ awaited }: Worker): void {
    const count = awaited.length;
    const runningJobs = [...new Set(awaited.flatMap(({ job }) => job ?? []))];
    const { drainMs } = this.#config;
    if (count === 0 || drainMs === 0) return;
    const until = new Date(this.#context.wallNow() + drainMs).toISOString();
    const named = runningJobs.slice(0, MAX_NAMED_JOBS).join(', ');
    const more = runningJobs.length > MAX_NAMED_JOBS ? ` and ${runningJobs.length - MAX_NAMED_JOBS} more` : '';
    this.#context.log.warn(
      `THE NODE WAITS FOR ITS RUNNING JOBS before it stops: ${named}${more}. It waits until the time in \`until\`, or up to 30 seconds after an internal fault. If the process is killed now, jobs without a keeper are lost (docs/operate/restarts-and-downtime.md)`,
      { executions: count, until },
    );
  }

  check(): void {
    this.#worker?.check();
    assert(this.#dispatchers.size <= rememberedDispatchers, 'the node must forget the dispatchers of old terms');
  }

  #serve({ contents, adopted, ...started }: StartedEpoch): void {
    if (this.#whenStopped !== null && (adopted.length === 0 || this.#startup.isDiskFull)) {
      this.#close();
      return;
    }
    const { executors } = this.#ports;
    const { nodeName: node, ...settings } = this.#config;
    const names = new Set(executors.keys());
    const processExecutors = new Set([...names].filter((name) => executors.get(name)?.killOrphan !== undefined));
    const outsideExecutors = new Set([...names].filter((name) => executors.get(name)?.release !== undefined));
    const options = { node, ...started, executors: names, processExecutors, outsideExecutors, ...settings };
    this.#epoch = started.epoch;
    this.#worker = new Worker(options, contents);
    this.#adopt(adopted, contents);
    this.#salvageOutputs(contents);
    // A shutdown during the startup also waits for the jobs in older keepers.
    if (this.#whenStopped !== null) this.#step({ type: 'stop' });
    this.#checkOutputs();
    this.#announce();
    // A shutdown that has waited for this moment reads the gauge.
    this.#context.gauge('executions_running', this.#handles.size);
    if (!this.#startup.isDiskFull) this.#context.ready();
    for (const message of this.#waiting.splice(0)) this.receive(message, null);
  }

  #adopt(attempts: readonly AdoptedAttempt[], { entries }: JournalContents): void {
    const ids = new Set(attempts.map(({ id }) => id));
    const { keepers } = this.#ports;
    this.#archive?.resume(ids);
    this.#ports.stopNotes?.retain([...ids]);
    if (keepers === undefined || ids.size === 0) return;
    this.#context.log.info('this node has taken over attempts from its keepers', { executions: ids.size });
    this.#step({ type: 'adopt', attempts });
    for (const entry of entries.filter(({ id }) => ids.has(id)))
      this.#handles.set(entry.id, keepers.follow(entry.id, this.#keptEventsOf(entry)));
  }

  /** Must be called before the first cleanup, which would delete the files of interrupted attempts. */
  #salvageOutputs({ entries }: JournalContents): void {
    for (const { id, job, executor, end } of entries) {
      const continues = this.#handles.has(id) || this.#ports.executors.get(executor)?.release !== undefined;
      const written = end !== null || continues ? undefined : this.#archive?.salvage(id, job ?? '');
      if (written !== undefined) this.#step({ type: 'outputFound', id, written });
    }
  }

  #announceStop(): void {
    this.#context.send(localRef<MembershipCommand>('membership'), { type: 'announceStop' });
  }

  #announce(): void {
    if (this.#epoch === null) return;
    this.#context.send(localRef<MembershipCommand>('membership'), { type: 'announceEpoch', epoch: this.#epoch });
    this.#announceUploadError();
    this.#announceSilentKeepers();
  }

  #silenceChanged(): void {
    if (this.#isClosing) return;
    const pids = this.#ports.keepers?.silent.join(' ') ?? '';
    if (pids === '') this.#context.log.info('no keeper is silent any more');
    else this.#context.log.error("a keeper doesn't respond, so another one gets the new attempts", { pids });
    this.#announceSilentKeepers();
  }

  #announceSilentKeepers(): void {
    const pids = this.#ports.keepers?.silent;
    if (pids !== undefined)
      this.#context.send(localRef<MembershipCommand>('membership'), { type: 'announceSilentKeepers', pids });
  }

  #announceUploadError(): void {
    if (this.#archive === null) return;
    const reason = this.#archive.error;
    this.#context.send(localRef<MembershipCommand>('membership'), { type: 'announceUploadError', reason });
  }

  #remember(attached: Term, dispatcher: Ref<ExecutorEvent>): void {
    this.#dispatchers.set(attached, dispatcher);
    if (this.#dispatchers.size <= rememberedDispatchers) return;
    this.#dispatchers.delete(term(Math.min(...this.#dispatchers.keys())));
  }

  #now(): Now {
    return { wallNs: this.#context.wallNowNs(), monoMs: this.#context.monoNow() };
  }

  #step(input: WorkerInput): void {
    const out: WorkerEffect[] = [];
    this.#worker?.step(input, this.#now(), out);
    for (const effect of out) this.#perform(effect);
  }

  #perform(effect: WorkerEffect): void {
    switch (effect.type) {
      case 'send': {
        const dispatcher = this.#dispatchers.get(effect.term);
        if (dispatcher === undefined) break;
        if (effect.event.type === 'startAcknowledged')
          this.#context.sendWithin(ACKNOWLEDGE_START_MS, dispatcher, effect.event);
        else if (effect.event.type === 'executionFinished') this.#context.sendSoon(dispatcher, effect.event);
        else this.#context.send(dispatcher, effect.event);
        break;
      }
      case 'journal':
        this.#write(effect.writes);
        break;
      case 'begin':
        this.#begin(effect.start);
        break;
      case 'halt':
        this.#handles.get(effect.id)?.stop(effect.graceMs);
        break;
      case 'release':
        this.#handles.delete(effect.id);
        this.#ports.executors.get(effect.executor)?.release?.(effect.id);
        this.#archive?.release(effect.id);
        break;
      case 'removeTraces':
        this.#ports.executors
          .get(effect.executor)
          ?.removeTraces?.(effect.traces, () => this.#enter({ type: 'tracesRemoved', id: effect.id }));
        break;
      case 'guard':
        if (this.#epoch !== null) this.#ports.guard.extend(effect.leaseMs, this.#epoch);
        this.#ports.keepers?.setLease(effect.leaseMs);
        break;
      case 'absenceUnrecorded':
        this.#context.log.warn(
          'the servers have not recorded the absence of this node. Its kept jobs continue as after a crash, so start it again soon',
        );
        break;
      case 'stopped':
        this.#close();
        break;
      default:
        assertNever(effect);
    }
  }

  #write(changes: readonly JournalWrite[]): void {
    if (this.#isClosing) return;
    try {
      this.#journal.append(changes);
    } catch (error) {
      this.#notWritten(error);
      return;
    }
    for (const change of changes) {
      if (change.type === 'forget') this.#ports.keepers?.forget(change.id);
      else if (change.type === 'entry' && change.entry.end !== null) this.#ports.keepers?.forget(change.entry.id);
    }
    this.#planFlush();
    this.#step({ type: 'journalled' });
    // A shutdown may have been waiting until this journal write was complete.
    if (this.#whenStopped !== null || this.#isWindingDown) this.#step({ type: 'tick' });
  }

  #notWritten(error: unknown): void {
    if (!(error instanceof StoreFull)) {
      this.#journalBroken(error);
      return;
    }
    const { lacks } = error;
    this.#context.log.error(`${describeLack(error)}: no jobs can be started`);
    this.#context.count('journal_full');
    this.#planFlush();
    this.#step({ type: 'journalFull', lacks });
  }

  #planFlush(): void {
    if (this.#isFlushPlanned) return;
    this.#isFlushPlanned = true;
    this.#context.arm(FLUSH_TIMER, monoMs(this.#context.monoNow() + limits.journalFlushMs));
  }

  #flush(then?: () => void): void {
    this.#isFlushPlanned = false;
    this.#context.disarm(FLUSH_TIMER);
    this.#journal.flush((error) =>
      this.#context.enter(() => {
        if (error instanceof StoreFull) this.#planFlush();
        else if (error !== null) this.#journalBroken(error);
        then?.();
      }),
    );
  }

  #begin(start: AttemptStart): void {
    const { executors, keepers } = this.#ports;
    const work = workOf(start, this.#config.outputLimitBytes);
    this.#context.count('executions_started');
    if (keepers?.runs(start.executor) === true) {
      this.#handles.set(start.id, this.#beginKept(keepers, start, work));
      return;
    }
    // No guard can stop a call, so its end needn't cost a look at the disk.
    const events = this.#eventsOf(start.id, start.executor !== 'http');
    const isOutside = executors.get(start.executor)?.release !== undefined;
    const followed = this.#archive?.follow(start, isOutside, events) ?? events;
    this.#handles.set(start.id, startWork(executors, work, followed));
  }

  #beginKept(keepers: Keepers, start: AttemptStart, given: Work): AttemptHandle {
    const { id, stamp, cause, job } = start;
    const work = { ...given, recording: this.#archive?.begin(start) ?? null };
    const facts = { id, stamp, cause, outputLimitBytes: work.request.outputLimitBytes, needsLease: needsLease(start) };
    return keepers.start(facts, work, this.#keptEventsOf(start), (reason) => {
      this.#context.log.warn("a keeper can't be started, so this attempt can't outlive the node", { job, reason });
      const ended: AttemptEvents['ended'] = (result) => this.#endRecorded({ type: 'ended', id, result });
      return startWork(this.#ports.executors, work, { ...this.#eventsOf(id), ended });
    });
  }

  #eventsOf(id: AttemptId, isGuarded = true): Required<Omit<AttemptEvents, 'foundPasswords'>> {
    return {
      started: (process) => this.#enter({ type: 'processStarted', id, process }),
      progress: (progress) => this.#enter({ type: 'progress', id, progress }),
      output: (chunk) => this.#enter({ type: 'output', id, chunk }),
      ended: (result) => this.#end({ type: 'ended', id, result }, isGuarded),
    };
  }

  #keptEventsOf({ id, job, executor }: Pick<JournalEntry, 'id' | 'job' | 'executor'>): KeptEvents {
    const { started, output } = this.#eventsOf(id);
    return {
      started,
      output,
      kept: () => this.#enter({ type: 'kept', id }),
      skipped: (skipped) => this.#enter({ type: 'outputSkipped', id, output: skipped }),
      ended: (end) => this.#endRecorded({ type: 'ended', id, result: end.result, kept: end }),
      lost: (process, error) => {
        this.#context.log.error('a keeper has died, so its attempt is killed', { execution: id, error });
        const killer = this.#ports.executors.get(executor);
        // A short output has no file, but this process has a copy.
        const written = this.#archive?.salvage(id, job ?? '') ?? this.#handles.get(id)?.written?.();
        const killed = (): void => this.#endRecorded({ type: 'keeperLost', id, written });
        if (killer?.killOrphan === undefined) killed();
        else killer.killOrphan(id, process, killed);
      },
    };
  }

  #enter(input: WorkerInput): void {
    this.#context.enter(() => this.#step(input));
  }

  #end(input: EndInput, isGuarded = true): void {
    this.#context.enter(() => {
      this.#handles.delete(input.id);
      const isStoppedByGuard = isGuarded && input.type === 'ended' && this.#ports.stopNotes?.has(input.id) === true;
      this.#step(isStoppedByGuard ? { ...input, isStoppedByGuard } : input);
    });
  }

  /** Ends an attempt whose output files the archive hasn't written itself. */
  #endRecorded(input: EndInput): void {
    this.#archive?.ended(input.id);
    this.#end(input);
  }

  #close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    let open = 1;
    const oneClosed = (): void => {
      open -= 1;
      if (open > 0) return;
      // Without an epoch, nothing was appended, and the file may not exist.
      if (this.#epoch === null || (this.#isBroken && !this.#journal.isFlushing)) this.#closeJournal();
      else this.#flush(() => this.#closeJournal());
    };
    const { executors, keepers } = this.#ports;
    for (const port of [...executors.values(), ...(keepers === undefined ? [] : [keepers])]) {
      open += 1;
      port.close(() => this.#context.enter(oneClosed));
    }
    oneClosed();
  }

  #closeJournal(): void {
    this.#context.disarm(FLUSH_TIMER);
    this.#isJournalClosed = true;
    this.#context.gauge('executions_running', 0);
    const hasHandedOver = this.#worker?.hasHandedOver === true;
    // After a handover, the guard is still needed if a keeper dies.
    if (!hasHandedOver) this.#ports.guard.close();
    this.#journal.close();
    if (this.#stopsNode) this.#context.stopNode(0, hasHandedOver ? 'this node has handed over its jobs' : NO_HANDOVER);
    this.#whenStopped?.();
  }

  #journalBroken(failure: unknown): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    if (this.#whenStopped !== null) this.#close();
    stopForDisk(this.#context, exitCodes.journalBroken, "the journal of running jobs can't be written", failure);
  }
}

function workOf(start: AttemptStart, storedBytes: number): Work {
  const { id, executor, params, parents, earlierStart, signing, webhookBody, planKey } = start;
  const request: AttemptRequest = {
    executionId: id,
    run: { id: runId(start.runStamp), cause: start.cause, ...(planKey && { key: planKey }) },
    jobName: start.job,
    scheduledAtMs: start.scheduledAtMs,
    attempt: start.attempt,
    priority: start.priority,
    mayReturn: start.mayReturn,
    ...inputOf(start),
    hasFormerDefaults: start.jobSettings === undefined,
    outputLimitBytes: getRetainedBytes(start.processors, storedBytes),
    ...(params === undefined ? {} : { params }),
    ...(parents === undefined ? {} : { parents }),
    ...(earlierStart === undefined ? {} : { earlierStart }),
    ...(signing === undefined ? {} : { signing }),
    ...(webhookBody === undefined ? {} : { webhookBody }),
  };
  // An application may repeat the request in its response, which viewers can read.
  const resultToken = signing?.resultUrl?.split('/').slice(-1) ?? [];
  const secrets = [...Object.values(start.secrets?.values ?? {}), ...resultToken];
  const values = system.hasCodePages ? [...secrets, ...secrets.flatMap(asciiParts)] : secrets;
  return { executor, request, secrets: values, recording: null };
}

/**
 * Replaces the placeholders in the job's settings. For shell jobs, they are only replaced in `env`, because these jobs
 * get parameters, secrets and the values of earlier jobs as environment variables.
 */
function inputOf(start: AttemptStart): Pick<AttemptRequest, 'config' | 'variables'> {
  const { executor, envSecrets } = start;
  const given = settingsOfStart(start) ?? {};
  const isFilled = findPlaceholders(given).some(({ key }) => hasPlaceholders(executor, key));
  if (!isFilled && envSecrets === undefined) return { config: given };
  const lookup = placeholderLookupOf(start);
  const config = executor === 'shell' ? given : fillPlaceholders(given, lookup, executor);
  const fillsEnv = hasStrictPlaceholders(given) && hasPlaceholders(executor, 'env');
  const own = fillsEnv ? fillEnvironment(given, lookup) : {};
  const variables = [
    ...Object.entries(own),
    ...Object.entries(envSecrets ?? {}).map(([name, secret]) => [name, lookup('secret', secret) ?? '']),
  ];
  return {
    config,
    ...(variables.length === 0 ? {} : { variables: Object.fromEntries(variables) }),
  };
}

/**
 * An actor that does nothing. It takes the place of the executor while the node shuts down because of a damaged
 * journal.
 */
const HALTED: Actor<ExecutorCommand> = { receive: () => undefined };

export const executorActor: ActorDefinition<ExecutorCommand, ExecutorConfig, ExecutorPorts> = {
  mailbox: { capacity: nodeLimits.attemptsPerWorker, overflow: { policy: 'credit' } },
  start: (context, config, ports) => {
    try {
      return new ExecutorActor(context, config, ports);
    } catch (error) {
      if (!(error instanceof DecodeError || isStoreDamage(error))) throw error;
      context.stopNode(
        exitCodes.journalBroken,
        `the journal of running jobs can't be read: ${error.message}. Check the disk. If you delete work/ in the data directory, jobs that were running are recorded as lost`,
      );
      return HALTED;
    }
  },
};

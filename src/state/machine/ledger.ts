import { assert } from '../../common/assert.ts';
import type { StringMap } from '../../common/string-map.ts';
import {
  idOfStamp,
  type JobName,
  type NodeName,
  type Stamp,
  stamp,
  type WallMs,
  type WallNs,
  wallMs,
  wallNs,
  wallNsOf,
} from '../../common/units.ts';
import { AccessLedger } from '../access/access.ts';
import { CalendarLedger } from '../calendars/calendars.ts';
import { currentName } from '../jobs/former-names.ts';
import { JobChangeLedger } from '../jobs/job-changes.ts';
import { changedJob } from '../jobs/job-fields.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { JobRecord, JobStatus } from '../jobs/records.ts';
import { PauseLedger } from '../pauses/schedule-pauses.ts';
import { PoolLedger } from '../pools/pools.ts';
import { RerunLedger } from '../reruns/reruns.ts';
import { StatsLedger } from '../runs/history/minute-stats.ts';
import { isRunning, OutcomeLedger } from '../runs/history/outcomes.ts';
import { runLimits } from '../runs/limits.ts';
import {
  type ExecutionRecord,
  executionKey,
  keyOfRun,
  type OpenRun,
  outputKey,
  type Rollback,
  type RunNote,
  type RunParent,
  type RunRef,
  type StartedBy,
  type UnplacedWork,
  type WaitCause,
  type WorkWait,
} from '../runs/records.ts';
import { SecretLedger } from '../secrets/stored-secrets.ts';
import type { DefaultTimezone, UntaggedRule } from '../settings/records.ts';
import { findVariables, missingVariableReason, withGivenVariables, withVariables } from '../variables/variables.ts';
import { release05Level, release06Level, release07Level } from './command-levels.ts';
import type { CommandResult } from './command-results.ts';
import { stateMachineLimits } from './limits.ts';
import { Overlay, type OverlayChanges, type OverlayTable, type RecordChange, type TableReader } from './overlay.ts';
import type { RememberedResult } from './remembered-results.ts';
import { EMPTY_META, type StateMeta } from './state-meta.ts';

const isNatural = (count: number): boolean => Number.isSafeInteger(count) && count >= 0;

/** Checks the job's counters. Returns the first problem, or null. Called several times for each run. */
function brokenJobInvariant(job: JobRecord): string | null {
  if (!isNatural(job.openRuns)) return 'openLaunches is not a natural number';
  const isCounted = isNatural(job.runsWaiting) && isNatural(job.executionsWaiting);
  if (!isCounted || !isNatural(job.executionsWaitingForNode) || !isNatural(job.executionsWaitingForPool))
    return 'a count of what waits is not natural';
  if (!isNatural(job.executionsKept)) return 'executionsKept is not a natural number';
  if (!isNatural(job.executionsRunning)) return 'executionsRunning is not a natural number';
  if (job.executionsRunning > job.executionsKept) return 'more executions run than are kept';
  if (!isNatural(job.notesKept)) return 'notesKept is not a natural number';
  if (!Number.isSafeInteger(job.highWaterMs)) return 'highWaterMs is not an integer';
  if (!Number.isSafeInteger(job.successCount) || !Number.isSafeInteger(job.errorCount))
    return 'a counter is not an integer';
  if (job.parentJob === job.name) return 'the job is its own parent';
  return null;
}

/** Recomputes the job's counters from the stored records. This repairs a quarantined job. */
export function recountJob(ledger: Ledger, job: JobRecord): JobRecord {
  let openRuns = 0;
  let executionsKept = 0;
  let executionsRunning = 0;
  let notesKept = 0;
  const waiting = { queue: 0, replace: 0, job: 0, pool: 0, node: 0 };
  ledger.visitOpenRuns(job.name, () => {
    openRuns += 1;
    return true;
  });
  ledger.visitExecutions(job.name, (record) => {
    executionsKept += 1;
    if (record.outcome === 'running') executionsRunning += 1;
    return true;
  });
  ledger.visitNotes(job.name, () => {
    notesKept += 1;
    return true;
  });
  ledger.visitWork(job.name, ({ waits }) => {
    if (waits !== null) waiting[waits.for] += 1;
    return true;
  });
  return {
    ...job,
    openRuns,
    runsWaiting: waiting.queue + waiting.replace,
    executionsWaiting: waiting.job,
    executionsWaitingForNode: waiting.node,
    executionsWaitingForPool: waiting.pool,
    executionsKept,
    executionsRunning,
    notesKept,
  };
}

const countedStatuses: ReadonlySet<string> = new Set<JobStatus>(['', 'success', 'failed', 'partially_failed']);

/** Returns the updated counters of the whole state. */
function nextMeta(
  before: StateMeta,
  jobs: readonly RecordChange<JobRecord>[],
  lastStamp: Stamp,
): Omit<StateMeta, 'untagged' | 'rollback' | 'followers' | 'timezone'> {
  // Most commands change neither the number of jobs nor their statuses.
  if (jobs.every(({ read, after }) => read?.status === after?.status))
    return { lastStamp, jobCount: before.jobCount, statusCounts: before.statusCounts };
  const statusCounts: Record<string, number> = Object.assign(Object.create(null), before.statusCounts);
  let jobCount = before.jobCount;
  const add = (job: JobRecord, by: number): void => {
    const status = countedStatuses.has(job.status) ? job.status : 'other';
    jobCount += by;
    const count = (statusCounts[status] ?? 0) + by;
    assert(count >= 0, 'the number of jobs with a status must not be negative');
    if (count === 0) delete statusCounts[status];
    else statusCounts[status] = count;
  };
  for (const { read, after } of jobs) {
    if (read !== undefined) add(read, -1);
    if (after !== null) add(after, 1);
  }
  return { lastStamp, jobCount, statusCounts };
}

const noteKey = keyOfRun;
const never = (): boolean => false;
const keyPrefixOf = (job: JobName): string => `${job}\0`;

/**
 * The replicated state as seen while commands are applied: the stored records combined with the changes of the current
 * batch, which aren't stored yet.
 */
export class Ledger {
  readonly stats: StatsLedger;
  readonly outcomes: OutcomeLedger;
  readonly pools: PoolLedger;
  readonly calendars: CalendarLedger;
  readonly reruns: RerunLedger;
  readonly secrets: SecretLedger;
  readonly pauses: PauseLedger;
  readonly access: AccessLedger;
  readonly changes: JobChangeLedger;
  /** The name of the user who has requested the current command. Empty if it is unknown. */
  requester = '';
  untagged: UntaggedRule | null;
  timezone: DefaultTimezone | null;
  rollback: Rollback | null;
  #followers: number;
  #ruleLevel: number;
  /** Gives access to tables for which this class has no methods, because only a few commands use them. */
  readonly overlay: Overlay;
  readonly #jobs: OverlayTable<JobRecord>;
  readonly #executions: OverlayTable<ExecutionRecord>;
  readonly #outputs: OverlayTable<Uint8Array>;
  readonly #launches: OverlayTable<OpenRun>;
  readonly #runParents: OverlayTable<readonly RunParent[]>;
  readonly #work: OverlayTable<UnplacedWork>;
  readonly #notes: OverlayTable<RunNote>;
  readonly #remembered: OverlayTable<RememberedResult>;
  readonly #quarantined = new Set<JobName>();
  #lastStamp: Stamp;

  constructor(reader: TableReader) {
    const overlay = new Overlay(reader);
    this.overlay = overlay;
    this.stats = new StatsLedger(overlay);
    this.outcomes = new OutcomeLedger(overlay);
    this.pools = new PoolLedger(overlay);
    this.calendars = new CalendarLedger(overlay);
    this.reruns = new RerunLedger(overlay);
    this.secrets = new SecretLedger(overlay, () => this.hasRules(release07Level));
    this.pauses = new PauseLedger(overlay);
    this.access = new AccessLedger(overlay);
    this.changes = new JobChangeLedger(overlay);
    this.#jobs = overlay.table('jobs');
    this.#executions = overlay.table('executions', isRunning);
    this.#outputs = overlay.table('outputs', never);
    this.#launches = overlay.table('launches');
    this.#runParents = overlay.table('launchParents', never);
    this.#work = overlay.table('work');
    this.#notes = overlay.table('notes', never);
    this.#remembered = overlay.table('remembered');
    const { lastStamp, untagged, timezone, rollback, followers } = reader.single('counters') ?? EMPTY_META;
    [this.#lastStamp, this.#followers] = [lastStamp, followers];
    [this.untagged, this.timezone, this.rollback] = [untagged, timezone, rollback];
    this.#ruleLevel = reader.single('ruleLevel') ?? 0;
  }

  /**
   * Whether the rules and records of the release with this command level are in force. While a cluster is being upgraded,
   * all servers follow the rules of the previous release, so that they have the same state.
   */
  hasRules(level: number): boolean {
    return this.#ruleLevel >= level;
  }

  adoptRules(level: number): void {
    if (this.hasRules(level)) return;
    this.#ruleLevel = level;
    this.overlay.setSingle('ruleLevel', level);
  }

  /** Returns what is stored about the start of a run. `level`: that of the first release that stores it. */
  startedBy(started: StartedBy | undefined, level: number = release05Level): { readonly startedBy?: StartedBy } {
    return started === undefined || !this.hasRules(level) ? {} : { startedBy: started };
  }

  /** Number of jobs that use `after`. */
  get followers(): number {
    return this.#followers;
  }

  /**
   * Returns a job, or undefined if it doesn't exist. Clients may send overlong names. These wouldn't fit into a key, so
   * they aren't looked up.
   */
  job(name: string): JobRecord | undefined {
    return name.length > jobLimits.jobNameBytes ? undefined : this.#jobs.get(name);
  }

  /** Visits the jobs after the one with this name, in key order. */
  visitJobsAfter(name: string, visit: (job: JobRecord) => boolean): void {
    this.#jobs.visit('', (key, job) => key === name || visit(job), name);
  }

  /**
   * Stores a job and returns the stored version. A job with inconsistent counters is quarantined: it is disabled, and
   * the reason is recorded (guarantee P6).
   */
  putJob(job: JobRecord): JobRecord {
    const broken = job.quarantine === null ? brokenJobInvariant(job) : null;
    const stored = broken === null ? job : { ...job, disabled: true, quarantine: broken };
    if (broken !== null) this.#quarantined.add(job.name);
    const before = this.#jobs.get(job.name);
    this.pools.jobChanged(before, stored);
    this.calendars.jobChanged(before, stored);
    this.secrets.jobChanged(before, stored);
    this.#followers += followersIn(stored) - followersIn(before);
    this.#jobs.put(job.name, stored);
    return stored;
  }

  /** Returns the jobs that were quarantined since the last call. */
  takeQuarantined(): JobName[] {
    const names = [...this.#quarantined];
    this.#quarantined.clear();
    return names;
  }

  /**
   * Gives a job its permanent ID, unless it has one. `former` is its ID if it was deleted and is restored now. Earlier
   * releases don't store IDs.
   */
  identifyJob(name: JobName, nowMs: WallMs, former?: string): void {
    const ids = this.overlay.table('jobIds');
    if (!this.hasRules(release05Level) || ids.get(name) !== undefined) return;
    ids.put(name, former ?? idOfStamp(this.allotStamp(wallNsOf(nowMs))));
  }

  /** Returns the current name of a job that was renamed, and otherwise the name itself. */
  currentName(name: JobName): JobName {
    return currentName({ get: (table, key) => this.overlay.table(table).get(key) }, name);
  }

  /** Returns the job with the values of the variables that its parameters use. Earlier releases have no variables. */
  withVariables(job: JobRecord): JobRecord {
    if (job.params === null || !this.hasRules(release06Level)) return job;
    return withVariables(job, (name) => this.overlay.table('variables').get(name));
  }

  /**
   * Returns why these parameters have no default values, if one of their variables doesn't exist. Otherwise null.
   * Servers of release 0.6 store a reason that doesn't name the variable.
   */
  describeMissingVariable(params: JobRecord['params']): string | null {
    if (params === null || !this.hasRules(release07Level)) return null;
    const missing = findVariables({ params }).find((name) => this.overlay.table('variables').get(name) === undefined);
    return missing === undefined ? null : missingVariableReason(missing);
  }

  /** Replaces variables in the parameters that a user has given for a run. */
  fillParams(params: StringMap): StringMap {
    if (!this.hasRules(release06Level)) return params;
    return withGivenVariables(params, (name) => this.overlay.table('variables').get(name));
  }

  /**
   * Commands may be proposed before a job is renamed, and applied afterwards. Returns a part of such a command with the
   * current name of the job. Null if the job was not renamed.
   */
  renamed<Item extends { readonly job: JobName }>(item: Item): Item | null {
    const job = this.currentName(item.job);
    return job === item.job ? null : { ...item, job };
  }

  /** Returns the permanent ID of a job for the record of its deletion. Earlier releases don't store it there. */
  idForDeletion(name: JobName): string {
    return this.hasRules(release06Level) ? (this.overlay.table('jobIds').get(name) ?? '') : '';
  }

  deleteJob(name: JobName): void {
    this.overlay.table('jobIds').delete(name);
    if (this.hasRules(release06Level)) this.overlay.table('firstNames').delete(name);
    const before = this.#jobs.get(name);
    this.pools.jobChanged(before, undefined);
    this.calendars.jobChanged(before, undefined);
    this.secrets.jobChanged(before, undefined);
    this.#followers -= followersIn(before);
    this.#jobs.delete(name);
    this.stats.forget(name);
    const backfills = this.overlay.table('backfills');
    if (!this.hasRules(release06Level) && backfills.get(name) !== undefined) backfills.delete(name);
    this.pauses.forget(name);
    this.reruns.jobDeleted(name, this.lastStampNs);
    this.changes.forget(name);
  }

  /** The time in the last stamp. It is close to the current time, which commands without a time don't know. */
  get lastStampNs(): WallNs {
    return wallNs(this.#lastStamp);
  }

  /** Returns a new stamp that is unique across all jobs: the given time or, if that is taken, the last stamp plus 1. */
  allotStamp(instantNs: bigint): Stamp {
    const last = this.#lastStamp;
    this.#lastStamp = stamp(instantNs > last ? instantNs : last + 1n);
    return this.#lastStamp;
  }

  /** Prevents stamps of restored records from being assigned again. */
  raiseLastStamp(to: Stamp): void {
    if (to > this.#lastStamp) this.#lastStamp = to;
  }

  execution(job: JobName, at: Stamp, node: NodeName): ExecutionRecord | undefined {
    return this.#executions.get(executionKey(job, at, node));
  }

  /**
   * Adds or replaces an execution. `before` is its current record, or undefined if the execution is new. The index of
   * runs by time is updated from both records.
   */
  putExecution(record: ExecutionRecord, before: ExecutionRecord | undefined): void {
    this.#executions.put(executionKey(record.job, record.stamp, record.node), record, before);
  }

  /** Restores an execution with its original stamp. */
  restoreExecution({ startedAs: _, ...record }: ExecutionRecord, output: Uint8Array): void {
    this.raiseLastStamp(record.stamp);
    this.#executions.put(executionKey(record.job, record.stamp, record.node), record);
    if (output.length > 0) this.putOutput(record, output);
  }

  deleteExecution(record: ExecutionRecord): void {
    this.#executions.delete(executionKey(record.job, record.stamp, record.node), record);
    if (record.outputBytes > 0) this.#outputs.delete(outputKey(record));
  }

  putOutput(record: ExecutionRecord, output: Uint8Array): void {
    this.#outputs.put(outputKey(record), output);
  }

  /** Visits executions from the oldest to the newest. With `from`, starts with those of the run with this stamp. */
  visitExecutions(job: JobName, visit: (record: ExecutionRecord) => boolean, from?: Stamp): void {
    const first = from === undefined ? null : `${keyPrefixOf(job)}${from}`;
    this.#executions.visit(keyPrefixOf(job), (_, record) => visit(record), first);
  }

  /** Returns the executions of a run. */
  executionsOf({ job, runStamp }: RunRef): readonly ExecutionRecord[] {
    const executions: ExecutionRecord[] = [];
    // Executions are sorted by their stamp, which is at least that of their run.
    this.visitExecutions(job, (record) => record.runStamp !== runStamp || executions.push(record) > 0, runStamp);
    return executions;
  }

  openRun(job: JobName, runStamp: Stamp): OpenRun | undefined {
    return this.#launches.get(keyOfRun(job, runStamp));
  }

  putOpenRun(run: OpenRun): void {
    assert(run.pending >= 0, 'the number of pending attempts of a launch must not be negative');
    this.#launches.put(keyOfRun(run.job, run.runStamp), run);
  }

  deleteOpenRun(run: OpenRun): void {
    const key = keyOfRun(run.job, run.runStamp);
    this.#launches.delete(key);
    if (run.cause === 'parent') this.#runParents.delete(key);
    if (run.rerun !== undefined) this.reruns.runDeleted(run, this.lastStampNs, this.hasRules(release06Level));
  }

  /** Stores the parent runs that triggered a run. They are passed to it as environment variables. */
  putRunParents({ job, runStamp }: RunRef, parents: readonly RunParent[]): void {
    this.#runParents.put(keyOfRun(job, runStamp), parents);
  }

  launchParents({ job, runStamp }: RunRef): readonly RunParent[] {
    return this.#runParents.get(keyOfRun(job, runStamp)) ?? [];
  }

  visitOpenRuns(job: JobName, visit: (run: OpenRun) => boolean): void {
    this.#launches.visit(keyPrefixOf(job), (_, run) => visit(run));
  }

  work(job: JobName, at: Stamp): UnplacedWork | undefined {
    return this.#work.get(keyOfRun(job, at));
  }

  /**
   * Stores waiting work and updates the counters of its job. A job record that was read before is outdated after this
   * call.
   */
  putWork(work: UnplacedWork): void {
    this.#countWaiting(work.job, this.work(work.job, work.stamp)?.waits ?? null, work.waits);
    this.#work.put(keyOfRun(work.job, work.stamp), work);
  }

  /** Deletes waiting work and updates the counters of its job. */
  deleteWork(work: UnplacedWork): void {
    this.#countWaiting(work.job, this.work(work.job, work.stamp)?.waits ?? null, null);
    this.#work.delete(keyOfRun(work.job, work.stamp));
  }

  visitWork(job: JobName, visit: (work: UnplacedWork) => boolean): void {
    this.#work.visit(keyPrefixOf(job), (_, work) => visit(work));
  }

  /**
   * Adds a note about missed or skipped runs, and deletes the oldest note if there are too many. Returns the number of
   * notes.
   */
  addNote(note: RunNote, kept: number, at: Stamp = this.allotStamp(wallNsOf(note.toMs))): number {
    this.stats.noted(note);
    this.#notes.put(noteKey(note.job, at), note);
    return this.#countNote(note, kept);
  }

  /** Adds due times to a note. Returns false if the note no longer exists, because old notes are deleted. */
  extendNote(at: Stamp, added: RunNote): boolean {
    const key = noteKey(added.job, at);
    const note = this.#notes.get(key);
    if (note === undefined) return false;
    this.stats.noted(added);
    const fromMs = wallMs(Math.min(note.fromMs, added.fromMs));
    const toMs = wallMs(Math.max(note.toMs, added.toMs));
    const startedBy = added.startedBy === undefined ? {} : { startedBy: added.startedBy };
    this.#notes.put(key, { ...note, fromMs, toMs, count: note.count + added.count, ...startedBy });
    return true;
  }

  /** Restores a note with its original stamp, unless it already exists. Returns the number of notes. */
  restoreNote(note: RunNote, at: Stamp, kept: number): number {
    this.raiseLastStamp(at);
    const key = noteKey(note.job, at);
    if (this.#notes.get(key) !== undefined) return kept;
    this.#notes.put(key, note);
    return this.#countNote(note, kept);
  }

  #countNote(note: RunNote, kept: number): number {
    if (kept < runLimits.notesPerJob) return kept + 1;
    this.#visitNoteKeys(note.job, (key, oldest) => {
      this.#notes.delete(key, oldest);
      return false;
    });
    return kept;
  }

  visitNotes(job: JobName, visit: (note: RunNote) => boolean): void {
    this.#visitNoteKeys(job, (_, note) => visit(note));
  }

  deleteNotes(job: JobName, isDropped: (note: RunNote) => boolean = () => true): void {
    this.#visitNoteKeys(job, (key, note) => {
      if (isDropped(note)) this.#notes.delete(key, note);
      return true;
    });
  }

  remembered(origin: string, epoch: number, sequence: number): CommandResult | undefined {
    const kept = this.#remembered.get(rememberedKey(origin, sequence));
    return kept !== undefined && kept.epoch === epoch && kept.sequence === sequence ? kept.result : undefined;
  }

  remember(origin: string, remembered: RememberedResult): void {
    this.#remembered.put(rememberedKey(origin, remembered.sequence), remembered);
  }

  /** Returns all changes since the last call. They must be written to the store before the ledger is used again. */
  drain(): OverlayChanges {
    const before = this.overlay.single('counters') ?? EMPTY_META;
    const { tables, singles } = this.overlay.drain();
    const counters = {
      ...nextMeta(before, tables.jobs ?? [], this.#lastStamp),
      untagged: this.untagged,
      timezone: this.timezone,
      rollback: this.rollback,
      followers: this.#followers,
    };
    return { tables, singles: { ...singles, counters } };
  }

  /** Frees cached records. */
  forgetKept(): void {
    this.overlay.forgetKept();
  }

  #countWaiting(name: JobName, before: WorkWait | null, after: WorkWait | null): void {
    const job = before?.for === after?.for ? undefined : this.job(name);
    if (job === undefined) return;
    const by = (causes: readonly WaitCause[]): number =>
      (after !== null && causes.includes(after.for) ? 1 : 0) - (before !== null && causes.includes(before.for) ? 1 : 0);
    const changed = changedJob(job, {
      runsWaiting: job.runsWaiting + by(['queue', 'replace']),
      executionsWaiting: job.executionsWaiting + by(['job']),
      executionsWaitingForNode: job.executionsWaitingForNode + by(['node']),
      executionsWaitingForPool: job.executionsWaitingForPool + by(['pool']),
    });
    this.putJob(changed);
  }

  #visitNoteKeys(job: JobName, visit: (key: string, note: RunNote) => boolean): void {
    this.#notes.visit(keyPrefixOf(job), visit);
  }
}

const followersIn = (job: JobRecord | undefined): number => (job === undefined || job.after === null ? 0 : 1);

const rememberedKey = (origin: string, sequence: number): string =>
  `${origin}\0${sequence % stateMachineLimits.rememberedResultsPerOrigin}`;

/** Returns the job's `highWaterMs` after all due times up to `to` were recorded. */
export const raiseHighWater = (job: JobRecord, to: WallMs): WallMs => (to > job.highWaterMs ? to : job.highWaterMs);

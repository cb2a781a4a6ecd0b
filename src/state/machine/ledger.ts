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
import { ClusterZones } from '../../schedule/cluster-zones.ts';
import { ownZoneOf } from '../../schedule/own-zone.ts';
import { isDefaultZone, type ZoneSource } from '../../schedule/zone-table.ts';
import { AccessLedger } from '../access/access.ts';
import type { Requester } from '../access/records.ts';
import { CalendarLedger } from '../calendars/calendars.ts';
import { currentName } from '../jobs/former-names.ts';
import { isInstanceName, jobOfInstance } from '../jobs/instances/names.ts';
import { progressOfJob } from '../jobs/instances/summed-progress.ts';
import { countInstance } from '../jobs/instances/undone-counts.ts';
import { JobChangeLedger } from '../jobs/job-changes.ts';
import { changedJob, hasSameSettings, jobRecordOf, withProgress } from '../jobs/job-fields.ts';
import { jobLimits } from '../jobs/limits.ts';
import type { JobRecord, JobSettings, JobStatus, Progress } from '../jobs/records.ts';
import { PauseLedger } from '../pauses/schedule-pauses.ts';
import { PoolLedger } from '../pools/pools.ts';
import { ProblemLedger } from '../problems/problem-ledger.ts';
import { RerunLedger } from '../reruns/reruns.ts';
import { PartsByNode } from '../runs/absences/parts-by-node.ts';
import { hasSameParents } from '../runs/chains/after.ts';
import { updateTimeline } from '../runs/history/timeline.ts';
import { isFirstAttempt } from '../runs/launch/launch-rules.ts';
import { RowLedger } from '../runs/node-rows/row-ledger.ts';
import type { BackedUpWork } from '../runs/not-done/saved-records.ts';
import { type Rollback, type UnplacedWork, type WaitCause, type WorkWait, workKey } from '../runs/records.ts';
import { RunLedger } from '../runs/storage/run-ledger.ts';
import { NextTurns } from '../runs/turns/chain-reach.ts';
import { indexInstance } from '../runs/verdict/unproved-instances.ts';
import { utcZone, type Zone } from '../schedules/local-time.ts';
import { SecretLedger } from '../secrets/stored-secrets.ts';
import type { DefaultTimezone, UntaggedRule } from '../settings/records.ts';
import { findVariables, withGivenVariables, withVariables } from '../variables/variables.ts';
import { hasUnknownRules, isUpgradingFrom013 } from './command-levels.ts';
import type { CommandResult } from './command-results.ts';
import { stateMachineLimits } from './limits.ts';
import {
  dropOldest,
  Overlay,
  type OverlayChanges,
  type OverlayTable,
  type RecordChange,
  type TableReader,
} from './overlay.ts';
import type { RememberedResult } from './remembered-results.ts';
import { EMPTY_META, type StateMeta } from './state-meta.ts';

const limits = {
  /** Number of decoded jobs that are cached while commands are applied. Each takes about a kilobyte. */
  keptJobs: 4_096,
} as const;

const isNatural = (count: number): boolean => Number.isSafeInteger(count) && count >= 0;

/** Checks the job's counters. Returns the first problem, or null. Called several times for each run. */
function brokenJobInvariant(job: JobRecord): string | null {
  if (!isNatural(job.openRuns)) return 'openLaunches is not a natural number';
  const isCounted = isNatural(job.runsWaiting) && isNatural(job.attemptsWaiting);
  if (!isCounted || !isNatural(job.attemptsWaitingForNode) || !isNatural(job.attemptsWaitingForPool))
    return 'a count of what waits is not natural';
  if (!isNatural(job.attemptsKept)) return 'attemptsKept is not a natural number';
  if (!isNatural(job.attemptsRunning)) return 'attemptsRunning is not a natural number';
  if (job.attemptsRunning > job.attemptsKept) return 'more executions run than are kept';
  if (!isNatural(job.heldDeliveries)) return 'a count of waiting deliveries is not natural';
  if (job.notDone !== null && !listCounters.every((name) => isNatural(job.notDone?.[name] ?? 0)))
    return 'a count of the work that is not done is not natural';
  if (!isNatural(job.notesKept)) return 'notesKept is not a natural number';
  if (!Number.isSafeInteger(job.highWaterMs)) return 'highWaterMs is not an integer';
  if (!Number.isSafeInteger(job.successCount) || !Number.isSafeInteger(job.errorCount))
    return 'a counter is not an integer';
  if (job.parentJob === job.name) return 'the job is its own parent';
  return null;
}

/** Recomputes the job's counters from the stored records. This repairs a quarantined job. */
export function recountJob(ledger: Ledger, job: JobRecord): JobRecord {
  const attempts = ledger.runs.attemptsOfJob(job.name);
  let notesKept = 0;
  const waiting = { queue: 0, replace: 0, job: 0, pool: 0, node: 0, connection: 0 };
  ledger.runs.visitAbsences(job.name, () => {
    notesKept += 1;
    return true;
  });
  ledger.visitWork(job.name, ({ waits }) => {
    if (waits !== null) waiting[waits.for] += 1;
    return true;
  });
  return {
    ...job,
    openRuns: ledger.runs.openRuns(job.name).length,
    oldestOpenRun: stamp(0n),
    runsWaiting: waiting.queue + waiting.replace,
    attemptsWaiting: waiting.job,
    attemptsWaitingForNode: waiting.node + waiting.connection,
    attemptsWaitingForPool: waiting.pool,
    attemptsKept: attempts.length,
    attemptsRunning: attempts.filter(({ state }) => state.result === 'running').length,
    notesKept,
  };
}

const countedStatuses: ReadonlySet<string> = new Set<JobStatus>(['', 'success', 'failed', 'partially_failed']);

/** Returns the updated counters of the whole state. */
function nextMeta(
  before: StateMeta,
  jobs: readonly RecordChange<Progress>[],
  lastStamp: Stamp,
): Omit<StateMeta, 'untagged' | 'rollback' | 'followers' | 'timezone' | 'origin' | 'format'> {
  // Most commands change neither the number of jobs nor their statuses.
  if (jobs.every(({ read, after }) => read?.status === after?.status))
    return { lastStamp, jobCount: before.jobCount, statusCounts: before.statusCounts };
  const statusCounts: Record<string, number> = Object.assign(Object.create(null), before.statusCounts);
  let jobCount = before.jobCount;
  const add = (job: Progress, by: number): void => {
    const status = countedStatuses.has(job.status) ? job.status : 'other';
    jobCount += by;
    const count = (statusCounts[status] ?? 0) + by;
    assert(count >= 0, 'the number of jobs with a status must not be negative');
    if (count === 0) delete statusCounts[status];
    else statusCounts[status] = count;
  };
  for (const { key, read, after } of jobs) {
    if (isInstanceName(key)) continue;
    if (read !== undefined) add(read, -1);
    if (after !== null) add(after, 1);
  }
  return { lastStamp, jobCount, statusCounts };
}

const keyPrefixOf = (job: JobName): string => `${job}\0`;

/**
 * The replicated state as seen while commands are applied: the stored records combined with the changes of the current
 * batch, which aren't stored yet.
 */
export class Ledger {
  /** An upper bound for the number of former names, so that a rename needn't count them. It isn't stored. */
  formerNamesAtMost = Number.POSITIVE_INFINITY;
  readonly runs: RunLedger;
  readonly nodeRows: RowLedger;
  readonly partsByNode: PartsByNode;
  readonly problems: ProblemLedger;
  readonly pools: PoolLedger;
  readonly calendars: CalendarLedger;
  readonly reruns: RerunLedger;
  readonly secrets: SecretLedger;
  readonly pauses: PauseLedger;
  readonly access: AccessLedger;
  readonly changes: JobChangeLedger;
  /** The name of the user who has requested the current command. Empty if it is unknown. */
  requester = '';
  /** The time of the current command or its request. If it has neither, that of the last stamp. */
  nowMs = wallMs(0);
  /** The jobs that this user may run: see `runnableJobs`. */
  runnable: readonly string[] | undefined;
  /** Null if the server itself has sent the current command. */
  by: Requester | null = null;
  /** Null until somebody chooses a rule, or restores one. */
  chosenUntagged: UntaggedRule | null;
  timezone: DefaultTimezone | null;
  rollback: Rollback | null;
  #followers: number;
  /** The jobs whose deletion the current command has undone. */
  readonly returnedJobs: BackedUpWork[] = [];
  #ruleLevel: number;
  #initialUntagged: UntaggedRule;
  /** The counters before this batch. */
  #meta: StateMeta;
  /** Gives access to tables for which this class has no methods, because only a few commands use them. */
  readonly overlay: Overlay;
  /** For functions that also work with the committed state. */
  readonly reads: TableReader & { readonly job: (name: string) => JobRecord | undefined };
  readonly #settings: OverlayTable<JobSettings>;
  readonly #progress: OverlayTable<Progress>;
  /** The jobs that were used recently. Decoding a definition would take a fifth of the time for a launch. */
  readonly #jobs = new Map<string, JobRecord>();
  /** The joins that have got other parents during the current command. */
  readonly changedJoins = new Set<JobName>();
  /** The nodes that have got other tags during the current command. */
  readonly retaggedNodes: NodeName[] = [];
  readonly turns = new NextTurns(this);
  readonly #work: OverlayTable<UnplacedWork>;
  readonly #remembered: OverlayTable<RememberedResult>;
  /** See `countPendingRetries`. It isn't stored. */
  readonly #pendingRetries = new Map<JobName, number>();
  readonly #quarantined = new Set<JobName>();
  #lastStamp: Stamp;

  /** `zones` only serve the lines of days. Without them, days are counted in UTC. */
  constructor(reader: TableReader, zones?: ZoneSource) {
    const overlay = new Overlay(reader);
    this.overlay = overlay;
    const readZone = (name: string) => overlay.table('zones').get(name);
    const ofCluster = zones && new ClusterZones(zones, () => this.timezone, readZone);
    this.runs = new RunLedger(overlay, (name) => this.#zoneOf(name, ofCluster));
    this.reads = { ...this.runs.reads, single: (name) => overlay.single(name), job: (name) => this.job(name) };
    this.nodeRows = new RowLedger(overlay);
    this.problems = new ProblemLedger(overlay);
    this.pools = new PoolLedger(overlay);
    this.calendars = new CalendarLedger(overlay);
    this.reruns = new RerunLedger(overlay);
    this.secrets = new SecretLedger(overlay);
    this.pauses = new PauseLedger(overlay);
    this.access = new AccessLedger(overlay);
    this.changes = new JobChangeLedger(overlay);
    this.#settings = overlay.table('jobs', () => false);
    this.#progress = overlay.table('progress', () => false);
    this.#work = overlay.table('work');
    this.partsByNode = new PartsByNode(this.#work);
    this.#remembered = overlay.table('remembered');
    this.#meta = reader.single('counters') ?? EMPTY_META;
    const { lastStamp, untagged, timezone, rollback, followers } = this.#meta;
    [this.#lastStamp, this.#followers] = [lastStamp, followers];
    [this.chosenUntagged, this.timezone, this.rollback] = [untagged, timezone, rollback];
    this.#ruleLevel = reader.single('ruleLevel') ?? 0;
    this.#initialUntagged = reader.single('initialUntagged') ?? 'all';
  }

  /**
   * Whether the rules and records of the release with this command level are in force. While a cluster is being upgraded,
   * all servers follow the rules of the previous release, so that they have the same state.
   */
  hasRules(level: number): boolean {
    return this.#ruleLevel >= level;
  }

  /** See `hasUnknownRules`. */
  get hasUnknownRules(): boolean {
    return hasUnknownRules(this.#meta.origin, this.#ruleLevel);
  }

  adoptRules(level: number): void {
    if (this.hasRules(level)) return;
    this.#ruleLevel = level;
    this.overlay.setSingle('ruleLevel', level);
  }

  /** Where jobs without `tags` run. */
  get untagged(): UntaggedRule {
    return this.chosenUntagged ?? this.#initialUntagged;
  }

  setInitialUntagged(rule: UntaggedRule): void {
    this.#initialUntagged = rule;
    this.overlay.setSingle('initialUntagged', rule);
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
    const known = this.#jobs.get(name);
    if (known !== undefined || name.length > jobLimits.jobNameBytes) return known;
    const settings = this.#settings.get(name);
    const progress = settings && this.#progress.get(name);
    if (settings === undefined || progress === undefined) return undefined;
    const job = withProgress(settings, progress);
    this.#jobs.set(name, job);
    return job;
  }

  /** Visits the jobs after the one with this name, in key order. */
  visitJobsAfter(name: string, visit: (job: JobSettings) => boolean): void {
    this.#settings.visit('', (key, job) => key === name || visit(job), name);
  }

  /**
   * Stores a job and returns the stored version. A job with inconsistent counters is quarantined: it is disabled, and
   * the reason is recorded (guarantee P6).
   */
  putJob(job: JobRecord, encodedDefinition?: Uint8Array): JobRecord {
    const broken = job.quarantine === null ? brokenJobInvariant(job) : null;
    const stored = broken === null ? job : { ...job, disabled: true, quarantine: broken };
    if (broken !== null) this.#quarantined.add(job.name);
    const before = this.job(job.name);
    this.pools.jobChanged(before, stored);
    this.#indexJob(job.name, before, stored);
    this.#followers += followersIn(stored) - followersIn(before);
    if (before === undefined || !hasSameSettings(before, stored)) {
      if (before !== undefined && !hasSameParents(stored, before)) this.#leaveChain(before);
      const isEncoded = encodedDefinition !== undefined && stored === job;
      // The bytes are only added to a copy, so that they don't remain in a job that a later command changes.
      this.#settings.put(
        job.name,
        isEncoded ? Object.assign(jobRecordOf(job, job, job), { encodedDefinition }) : stored,
        before,
      );
    }
    if (before === undefined) this.#progress.add(job.name, stored);
    else this.#progress.put(job.name, stored, before);
    this.#jobs.set(job.name, stored);
    return stored;
  }

  /** Like `putJob` with a changed copy of the job. Each launch does this five times, so the settings aren't compared. */
  changeProgress(job: JobRecord, changes: Partial<Progress>): JobRecord {
    const changed = changedJob(job, changes);
    if (job !== this.#jobs.get(job.name) || brokenJobInvariant(changed) !== null) return this.putJob(changed);
    this.pools.jobChanged(job, changed);
    this.#progress.put(job.name, changed, job);
    this.#jobs.set(job.name, changed);
    if (isInstanceName(job.name)) this.#addToJob(job, changed);
    return changed;
  }

  /**
   * Disables a job whose records contradict each other. An assertion would stop every server instead, and again after each
   * restart, because they all apply the same command.
   */
  quarantine(name: JobName, inconsistency: string): void {
    const job = this.job(name);
    if (job?.quarantine !== null) return;
    this.putJob({ ...job, disabled: true, quarantine: inconsistency });
    this.#quarantined.add(name);
  }

  /** Returns the jobs that were quarantined since the last call. */
  takeQuarantined(): JobName[] {
    const names = [...this.#quarantined];
    this.#quarantined.clear();
    return names;
  }

  /** Gives a job its permanent ID, unless it has one. `former` is its ID if it was deleted and is restored now. */
  identifyJob(name: JobName, nowMs: WallMs, former?: string): void {
    const ids = this.overlay.table('jobIds');
    if (ids.get(name) === undefined) ids.put(name, former ?? idOfStamp(this.allotStamp(wallNsOf(nowMs))));
  }

  /** Returns the current name of a job that was renamed, and otherwise the name itself. */
  currentName(name: JobName): JobName {
    return currentName({ get: (table, key) => this.overlay.table(table).get(key) }, name);
  }

  /** Returns the job as a user has written it. An instance also has keys that nobody has chosen. */
  writtenJob(name: JobName): JobRecord | undefined {
    return this.job(jobOfInstance(name));
  }

  /** Returns the job with the values of the variables that its parameters use. */
  withVariables(job: JobRecord): JobRecord {
    if (job.params === null) return job;
    return withVariables(job, (name) => this.overlay.table('variables').get(name));
  }

  /** Returns a variable that these parameters use, and that doesn't exist. Null if there is none. */
  findMissingVariable(params: JobRecord['params']): string | null {
    if (params === null) return null;
    return findVariables({ params }).find((name) => this.overlay.table('variables').get(name) === undefined) ?? null;
  }

  /** Replaces variables in the parameters that a user has given for a run. */
  fillParams(params: StringMap): StringMap {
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

  /** Returns the permanent ID of a job. Empty if there is no such job. */
  idOf(name: JobName): string {
    return this.overlay.table('jobIds').get(name) ?? '';
  }

  /** Whether the instances of a job are being deleted in steps. */
  isBeingDeleted(name: string): boolean {
    return this.job(name)?.perNode === true && this.overlay.table('jobDeletions').get(name) !== undefined;
  }

  deleteJob(name: JobName): void {
    if (this.isBeingDeleted(name)) this.overlay.table('jobDeletions').delete(name);
    this.overlay.table('jobIds').delete(name);
    this.overlay.table('firstNames').delete(name);
    const applied = this.overlay.table('appliedJobs');
    if (applied.get(name) !== undefined) applied.delete(name);
    const before = this.job(name);
    if (before !== undefined) this.#leaveChain(before);
    this.pools.jobChanged(before, undefined);
    this.#indexJob(name, before, undefined);
    this.#followers -= followersIn(before);
    this.#settings.delete(name, before);
    this.#progress.delete(name, before);
    this.#jobs.delete(name);
    this.#pendingRetries.delete(name);
    this.runs.forgetCached();
    this.nodeRows.deleteAll(name);
    this.runs.forgetDeletedAttempts(name);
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

  work(job: JobName, at: Stamp): UnplacedWork | undefined {
    return this.#work.get(workKey(job, at));
  }

  /**
   * Stores waiting work and updates the counters of its job. A job record that was read before is outdated after this
   * call.
   */
  putWork(work: UnplacedWork): void {
    const key = workKey(work.job, work.stamp);
    const before = this.#work.get(key);
    this.#countWork(work.job, before, work);
    this.#work.put(key, work);
    this.partsByNode.changed(key, before, work);
  }

  /** Deletes waiting work and updates the counters of its job. */
  deleteWork(work: UnplacedWork): void {
    const key = workKey(work.job, work.stamp);
    const before = this.#work.get(key);
    this.#countWork(work.job, before, undefined);
    this.#work.delete(key);
    this.partsByNode.changed(key, before, undefined);
  }

  visitWork(job: JobName, visit: (work: UnplacedWork) => boolean): void {
    this.#work.visit(keyPrefixOf(job), (_, work) => visit(work));
  }

  /** Returns all waiting attempts of a job. */
  workOf(job: JobName): readonly UnplacedWork[] {
    const all: UnplacedWork[] = [];
    this.visitWork(job, (work) => {
      all.push(work);
      return true;
    });
    return all;
  }

  /** Returns the number of attempts that wait for the time of their retry. A rollout asks before each start. */
  countPendingRetries(job: JobName): number {
    const known = this.#pendingRetries.get(job);
    if (known !== undefined) return known;
    let count = 0;
    this.visitWork(job, (work) => {
      count += pendingRetriesIn(work);
      return true;
    });
    this.#pendingRetries.set(job, count);
    return count;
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
    updateTimeline(this.overlay);
    const { tables, singles } = this.overlay.drain();
    dropOldest(this.#jobs, limits.keptJobs);
    this.#meta = {
      ...nextMeta(this.#meta, tables.progress ?? [], this.#lastStamp),
      untagged: this.chosenUntagged,
      timezone: this.timezone,
      rollback: this.rollback,
      followers: this.#followers,
      origin: this.#meta.origin,
      format: this.#meta.format,
    };
    return { tables, singles: { ...singles, counters: this.#meta } };
  }

  /** Frees cached records. */
  forgetKept(): void {
    this.#jobs.clear();
    this.#pendingRetries.clear();
    this.runs.forgetCached();
    this.overlay.forgetKept();
  }

  /** The end of the job's runs would no longer reach the former relatives that wait for them. */
  #leaveChain(before: JobRecord): void {
    if (before.parentJob !== '' && !isUpgradingFrom013(this)) this.turns.changed(before);
  }

  /** An instance uses what its job uses, so lists of users only name the job. */
  #indexJob(name: JobName, before: JobRecord | undefined, after: JobRecord | undefined): void {
    if (isInstanceName(name)) {
      this.#indexInstance(name, before, after);
      return;
    }
    this.calendars.jobChanged(before, after);
    this.secrets.jobChanged(before, after);
    if (after?.perNode === true && before?.perNode !== true) this.overlay.table('perNodeJobs').put(name, true);
    else if (before?.perNode === true && after?.perNode !== true) this.overlay.table('perNodeJobs').delete(name);
  }

  #indexInstance(name: JobName, before: JobRecord | undefined, after: JobRecord | undefined): void {
    indexInstance(this.overlay, name, before, after);
    countInstance(this.overlay, name, before, after);
  }

  #addToJob(before: JobRecord, after: JobRecord): void {
    this.#indexInstance(after.name, before, after);
    const job = this.job(jobOfInstance(after.name));
    const changes = job && progressOfJob(job, before, after);
    if (job !== undefined && changes != null) this.changeProgress(job, changes);
  }

  #zoneOf(job: JobName, zones: ZoneSource | undefined): Zone {
    const own = ownZoneOf(this.job(job));
    const name = isDefaultZone(own) ? (this.timezone?.name ?? '') : own;
    const found = zones?.find(name);
    return found?.ok ? { name, offsetMs: (atMs) => found.zone.offsetAt(Math.floor(atMs / 1_000)) * 1_000 } : utcZone;
  }

  #countWork(name: JobName, before: UnplacedWork | undefined, after: UnplacedWork | undefined): void {
    const retries = this.#pendingRetries.get(name);
    if (retries !== undefined)
      this.#pendingRetries.set(name, retries + pendingRetriesIn(after) - pendingRetriesIn(before));
    this.#countWaiting(name, before?.waits ?? null, after?.waits ?? null);
  }

  #countWaiting(name: JobName, before: WorkWait | null, after: WorkWait | null): void {
    const job = before?.for === after?.for ? undefined : this.job(name);
    if (job === undefined) return;
    const by = (causes: readonly WaitCause[]): number =>
      (after !== null && causes.includes(after.for) ? 1 : 0) - (before !== null && causes.includes(before.for) ? 1 : 0);
    this.changeProgress(job, {
      runsWaiting: job.runsWaiting + by(['queue', 'replace']),
      attemptsWaiting: job.attemptsWaiting + by(['job']),
      attemptsWaitingForNode: job.attemptsWaitingForNode + by(['node', 'connection']),
      attemptsWaitingForPool: job.attemptsWaitingForPool + by(['pool']),
    });
  }
}

const pendingRetriesIn = (work: UnplacedWork | undefined): number =>
  Number(work?.waits === null && !isFirstAttempt(work.reason));

const listCounters = ['listed', 'dueRecords', 'requestRecords', 'deliveryRecords', 'expiringRecords'] as const;

const followersIn = (job: JobRecord | undefined): number => (job === undefined || job.after === null ? 0 : 1);

const rememberedKey = (origin: string, sequence: number): string =>
  `${origin}\0${sequence % stateMachineLimits.rememberedResultsPerOrigin}`;

/** Returns the job's `highWaterMs` after all due times up to `to` were recorded. */
export const raiseHighWater = (job: JobRecord, to: WallMs): WallMs => (to > job.highWaterMs ? to : job.highWaterMs);

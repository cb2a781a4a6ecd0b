import type { TimeSliced } from '../../common/time-slices.ts';
import {
  type AttemptId,
  attemptIdOf,
  type JobName,
  jobName,
  nodeOf,
  type Stamp,
  stampOf,
  type WallMs,
  wallMsOf,
  wallNs,
  wallNsOf,
} from '../../common/units.ts';
import { compareBytewise } from '../../encoding/bytes.ts';
import type { RangeOptions, ReadOnlyStore, StoreSnapshot, StoreSpace } from '../../store/port.ts';
import { type AccessReads, type AuditReads, endsFirstSteps } from '../access/access.ts';
import { auditKey } from '../access/audit-log.ts';
import type { AccessToken } from '../access/records.ts';
import { DeletedNames } from '../jobs/deleted-names.ts';
import { instanceName, isInstanceName, jobOfInstance, keyAfterInstances } from '../jobs/instances/names.ts';
import { decodeListedJob, nextSecondOf } from '../jobs/job-codec.ts';
import type { ListedJob } from '../jobs/listed-job.ts';
import type { JobRecord } from '../jobs/records.ts';
import { plainOutput } from '../outputs/compressed-outputs.ts';
import { withheldOutput } from '../outputs/withheld-output.ts';
import type { PausedJob } from '../pauses/records.ts';
import { latestEntries } from '../runs/history/timeline.ts';
import { runLimits } from '../runs/limits.ts';
import { findSleepingRun } from '../runs/planned/find-plan.ts';
import { countSleepers } from '../runs/planned/plan-counts.ts';
import { nextRetries } from '../runs/planned/plan-lists.ts';
import { isOpenRun, isPlanned, sleepingAttemptOf } from '../runs/planned/planned-record.ts';
import {
  type AttemptRecord,
  absentRuns,
  keyOfRun,
  noteOf,
  outputKey,
  type Rollback,
  type Run,
  type RunNote,
  type RunRef,
  startedRuns,
  type UnplacedWork,
} from '../runs/records.ts';
import { endStateOf, isRunResult } from '../runs/results/run-results.ts';
import type { StoredRun } from '../runs/runs.ts';
import {
  attemptsOf,
  findAttempt,
  isEarlier,
  visitAttemptsOfJob,
  visitSeparateAttempts,
} from '../runs/storage/attempt-reads.ts';
import type { DefaultTimezone } from '../settings/records.ts';
import { hasUnknownRules } from './command-levels.ts';
import { DecodedRecords } from './decoded-records.ts';
import {
  jobRange,
  jobsWith,
  type KeyRange,
  keyText,
  needsConversion,
  prefixRange,
  tableKey,
  tableRange,
} from './keys.ts';
import type { Visit } from './overlay.ts';
import {
  type DeletedJob,
  type EntryQuery,
  isLateAttempt,
  type JobChange,
  type RecentPage,
  type RecentQuery,
  type RunEntry,
  type RunList,
} from './reads.ts';
import { EMPTY_META } from './state-meta.ts';
import { StoredTables } from './stored-tables.ts';
import type { RecordOf, Table } from './tables.ts';

const limits = {
  /** Number of jobs whose next run is read in one slice, which takes a few milliseconds. */
  jobsPerSlice: 2_000,
  /** The next runs of all jobs are only read again after this time for each job, so that this takes 1 % of a core. */
  dueJobsMsPerJob: 0.2,
} as const;

/**
 * Returns a page of the records of one job, newest first. `records` contains all of them, from oldest to newest.
 * `timeOf` returns the time by which they are sorted, and which must be in the requested period.
 */
function cutNewestFirst<Value>(
  records: readonly Value[],
  { start, end, fromMs, toMs }: Omit<RecentQuery, 'job'>,
  timeOf: (record: Value) => WallMs,
): RecentPage<Value> {
  const isWanted = (atMs: WallMs): boolean => atMs >= (fromMs ?? 0) && atMs < (toMs ?? Number.POSITIVE_INFINITY);
  const wanted = records.filter((record) => isWanted(timeOf(record))).reverse();
  wanted.sort((a, b) => timeOf(b) - timeOf(a));
  return { total: wanted.length, records: wanted.slice(start, end ?? wanted.length) };
}

/** Reads the committed state. While an actor handles a message (a turn), all its reads use the same snapshot. */
export class StateReader extends StoredTables {
  readonly access: AccessReads;
  declare protected readonly store: ReadOnlyStore;
  /** The jobs that can be due in a period, unless jobs are changed in it. */
  #soonDue: { readonly fromMs: number; readonly toMs: number; readonly names: readonly JobName[] } | null = null;
  #isConverted = false;
  readonly #lastNames = new Map<Table, string>();
  /** For each table, the latest record that was read twice in a row. */
  readonly #repeated = new Map<
    Table,
    { readonly name: string; readonly bytes: Uint8Array; readonly record: unknown }
  >();
  readonly #deletedJobs = new DeletedNames(this);
  readonly #recordsOfPages = new DecodedRecords();
  #readsForPage = false;

  constructor(store: ReadOnlyStore) {
    super(store);
    this.access = new AccessReader(this);
  }

  /**
   * Switches to a new snapshot, so that later reads in this turn see the latest changes. Call this when the `state`
   * actor reports changes.
   */
  refresh(): void {
    this.store.refresh();
  }

  /** Keeps the records that `read` decodes, because the same page will soon be requested again. */
  forPage<Result>(read: () => Result): Result {
    const before = this.#readsForPage;
    this.#readsForPage = true;
    try {
      return read();
    } finally {
      this.#readsForPage = before;
    }
  }

  /** Like `forPage`, for each slice of long work. */
  *forPageInSlices<Result>(work: TimeSliced<Result>): TimeSliced<Result> {
    for (;;) {
      const step = this.forPage(() => work.next());
      if (step.done === true) return step.value;
      yield;
    }
  }

  jobsAfter(name: string, limit: number): readonly JobRecord[] {
    return this.jobNamesAfter(name, limit).flatMap((each) => this.job(each) ?? []);
  }

  /** Like `space`, without the free pages of the files, which can't be reused while a backup reads them. */
  diskSpace(): StoreSpace | null {
    return this.store.space();
  }

  /** The space on the disk, including what is free within the files of the state. Null if there is no limit. */
  space(): StoreSpace | null {
    const space = this.store.space();
    return space && { ...space, freeBytes: space.freeBytes + this.store.reusableBytes() };
  }

  jobCount(): number {
    return this.meta().jobCount;
  }

  /**
   * Each planned run needs its job several times, and each attempt needs its run, which can name thousands of absent
   * nodes. Comparing the stored bytes is much faster than decoding them.
   */
  protected override decode<Name extends Table>(
    table: Name,
    name: string,
    key: Uint8Array,
    bytes: Uint8Array,
  ): RecordOf<Name> {
    if (this.#readsForPage && table !== 'calendars')
      return this.#recordsOfPages.decode(`${table} ${name}`, bytes, () => super.decode(table, name, key, bytes));
    if (table !== 'jobs' && table !== 'runs') return super.decode(table, name, key, bytes);
    const isRepeated = name === this.#lastNames.get(table);
    this.#lastNames.set(table, name);
    const known = this.#repeated.get(table);
    if (known?.name === name && Buffer.compare(known.bytes, bytes) === 0) return known.record as RecordOf<Name>;
    const record = super.decode(table, name, key, bytes);
    if (isRepeated) this.#repeated.set(table, { name, bytes: Buffer.from(bytes), record });
    return record;
  }

  /** Returns only the fields that lists need. This takes a third of the time that `job` takes. */
  listedJob(name: JobName): ListedJob | undefined {
    const progress = this.get('progress', name);
    return progress && this.read('jobs', name, (bytes) => decodeListedJob(bytes, progress));
  }

  /** This reader keeps no keys or bytes, so the store needn't copy them. */
  protected override scanRange<Name extends Table>(table: Name, range: RangeOptions, visit: Visit<RecordOf<Name>>) {
    super.scanRange(table, { ...range, isBorrowed: true }, visit);
  }

  /** Returns the names of the jobs that come after `name` in key order, without instances. Use '' to start with the first job. */
  jobNamesAfter(name: string, limit: number): readonly JobName[] {
    const names: JobName[] = [];
    for (let after: string | null = name; after !== null && names.length < limit; ) {
      const range = { ...rangeAfter('jobs', after), keysOnly: true };
      after = null;
      this.store.range(range, (key) => {
        const found = jobName(keyText(key));
        if (!isInstanceName(found)) return names.push(found) < limit;
        after = keyAfterInstances(jobOfInstance(found));
        return false;
      });
    }
    return names;
  }

  /** Like `jobNamesAfter`, for readers of runs. A job with `per_node` has none, but its instances do. */
  allNamesAfter(name: string, limit: number): readonly JobName[] {
    return this.#jobNames({ ...rangeAfter('jobs', name), limit });
  }

  /** Like `jobsAfter`, with instances. */
  allJobsAfter(name: string, limit: number): readonly JobRecord[] {
    return this.allNamesAfter(name, limit).flatMap((each) => this.job(each) ?? []);
  }

  hasInstances(): boolean {
    return this.lastKeys('perNodeJobs', '', 1).length > 0;
  }

  /** Returns up to `limit` names after skipping the first `skipped`. They include instances. */
  jobNames(skipped: number, limit: number, descending: boolean): readonly JobName[] {
    return this.#jobNames({ ...tableRange('jobs'), offset: skipped, limit, reverse: descending });
  }

  #jobNames(range: RangeOptions): readonly JobName[] {
    const names: JobName[] = [];
    this.store.range({ ...range, keysOnly: true }, (key) => names.push(jobName(keyText(key))) > 0);
    return names;
  }

  /** Returns the names of jobs whose `next` is before `now`, earliest first. */
  *namesDueBefore(now: WallMs, limit: number): TimeSliced<readonly JobName[]> {
    let soon = this.#soonDue;
    if (soon === null || now < soon.fromMs || now >= soon.toMs) {
      const jobs = this.jobCount();
      const toMs = now + (jobs > limits.jobsPerSlice ? jobs * limits.dueJobsMsPerJob : 0);
      soon = { fromMs: now, toMs, names: yield* this.#readDueJobs(toMs) };
      this.#soonDue = soon;
    }
    const due: JobName[] = [];
    for (const [at, name] of soon.names.entries()) {
      if (due.length === limit) break;
      if (isDueBy(this.read('progress', name, nextSecondOf) ?? 0, now)) due.push(name);
      if (at % limits.jobsPerSlice === limits.jobsPerSlice - 1) yield;
    }
    return due;
  }

  *#readDueJobs(untilMs: number): TimeSliced<readonly JobName[]> {
    const due: (readonly [second: number, job: JobName])[] = [];
    for (let after = ''; ; yield) {
      let read = 0;
      this.store.range(
        { ...rangeAfter('progress', after), limit: limits.jobsPerSlice, isBorrowed: true },
        (key, bytes) => {
          const second = nextSecondOf(bytes);
          if (isDueBy(second, untilMs)) due.push([second, jobName(keyText(key))]);
          read += 1;
          if (read === limits.jobsPerSlice) after = keyText(key);
          return true;
        },
      );
      if (read < limits.jobsPerSlice) return due.sort(([a], [b]) => a - b).map(([, name]) => name);
    }
  }

  /** Returns the last keys that start with `prefix` and precede `before`, in reverse order. */
  lastKeys(table: Table, prefix: string, limit: number, before?: string): readonly string[] {
    const keys: string[] = [];
    const end = before === undefined ? {} : { to: tableKey(table, before) };
    this.store.range(
      { ...prefixRange(table, prefix), ...end, reverse: true, keysOnly: true, limit },
      (key) => keys.push(keyText(key)) > 0,
    );
    return keys;
  }

  eachJob(visit: (job: JobRecord) => void): void {
    for (const job of this.jobsAfter('', Number.MAX_SAFE_INTEGER)) visit(job);
  }

  /**
   * Number of jobs per status. The key '' counts jobs that never finished. Non-standard statuses that clients have set
   * count as `other`.
   */
  statusCounts(): Readonly<Record<string, number>> {
    return this.meta().statusCounts;
  }

  /** Nodes, messages and links only know the job of an instance. The ID of the attempt shows which instance it is. */
  attempt(job: JobName, id: AttemptId): AttemptRecord | undefined {
    const [at, node] = [stampOf(id), nodeOf(id)];
    const own = findAttempt(this, job, at, node);
    if (own !== undefined || this.get('perNodeJobs', job) === undefined) return own;
    return findAttempt(this, instanceName(job, node), at, node);
  }

  /** Returns a run that has begun. Undefined if it isn't stored, or didn't start. */
  run({ job, runStamp }: RunRef): StoredRun | undefined {
    const run = this.get('runs', keyOfRun(job, runStamp)) ?? findSleepingRun(this, runStamp);
    return run?.job === job ? this.#withAttempts(run) : undefined;
  }

  #withAttempts(run: Run): StoredRun {
    const allAttempts = attemptsOf(this, run).filter(({ wiped }) => !wiped);
    return { ...run, result: isRunResult(run.result) ? run.result : null, allAttempts };
  }

  /** Returns the runs of a job that have begun, oldest first. With `limit`, only the latest ones. */
  runs(job: JobName, limit = Number.POSITIVE_INFINITY): readonly StoredRun[] {
    return this.latestRuns(job, limit).map((run) => this.#withAttempts(run));
  }

  /** Like `runs`, but only reads the records of the runs. */
  latestRuns(job: JobName, limit: number): readonly Run[] {
    return this.#latestRuns(job, limit, () => true);
  }

  /** Visits the attempts that `run` would return, in no particular order, without keeping thousands of them in memory. */
  visitAttempts(run: Run, visit: (attempt: AttemptRecord) => void): void {
    const visitShown = (attempt: AttemptRecord): boolean => {
      if (!attempt.wiped) visit(attempt);
      return true;
    };
    for (const attempt of run.attempts) visitShown(attempt);
    visitSeparateAttempts(this, run, visitShown);
  }

  /** Returns the runs of a job from the one with this key on, oldest first. With `untilKey`, only those before that one. */
  runsFrom(job: JobName, key: string, untilKey?: string): readonly StoredRun[] {
    const runs: Run[] = [];
    const add = (name: string, run: Run): boolean => {
      const isWanted = untilKey === undefined || name < untilKey;
      if (isWanted) runs.push(run);
      return isWanted;
    };
    this.scan('runs', startedRuns(job), add, key);
    return runs.map((run) => this.#withAttempts(run));
  }

  /** Returns the unfinished runs of a job, oldest first. */
  openRuns(job: JobName): readonly StoredRun[] {
    // The running attempts of a deleted job are still stored.
    const most = this.get('progress', job)?.openRuns ?? Number.POSITIVE_INFINITY;
    return this.#latestRuns(job, most, isOpenRun).map((run) => this.#withAttempts(run));
  }

  #latestRuns(job: JobName, limit: number, isWanted: (run: Run) => boolean): readonly Run[] {
    const runs: Run[] = [];
    const range = { ...prefixRange('runs', startedRuns(job)), reverse: true };
    if (limit > 0) this.scanRange('runs', range, (_, run) => !isWanted(run) || runs.push(run) < limit);
    return runs.reverse();
  }

  /** Returns all stored attempts of a job, sorted by stamp and then by node. */
  attemptsOfJob(job: JobName): readonly AttemptRecord[] {
    const attempts: AttemptRecord[] = [];
    this.visitAttemptsOfJob(job, (record) => attempts.push(record) > 0);
    return attempts;
  }

  visitAttemptsOfJob(job: JobName, visit: (record: AttemptRecord) => boolean): void {
    visitAttemptsOfJob(this, job, visit);
  }

  /**
   * Returns the latest attempts, newest first. They include running attempts that are hidden because the job's
   * history was deleted. `before` is a stamp or the ID of an attempt: only earlier attempts are returned.
   */
  lastAttemptsOfJob(job: JobName, limit: number, before?: string): readonly AttemptRecord[] {
    const found: AttemptRecord[] = [];
    const end = before === undefined ? {} : { to: tableKey('attempts', `${job}\0${before}`) };
    this.scanRange(
      'attempts',
      { ...jobRange('attempts', job), ...end, reverse: true, limit },
      (_, one) => found.push(one) > 0,
    );
    const oldest = found[limit - 1]?.stamp ?? 0n;
    const last = before === undefined ? {} : { to: tableKey('runs', `${startedRuns(job)}${before}\0`) };
    let left = limit;
    this.scanRange(
      'runs',
      { ...prefixRange('runs', startedRuns(job)), ...last, reverse: true },
      (_, { runStamp, attempts }) => {
        const wanted =
          before === undefined
            ? attempts
            : attempts.filter(({ stamp, node }) => compareBytewise(attemptIdOf(stamp, node), before) < 0);
        found.push(...wanted);
        left -= wanted.length;
        return left > 0 && runStamp > oldest;
      },
    );
    return found.sort((a, b) => (isEarlier(a, b) ? 1 : -1)).slice(0, limit);
  }

  /** Returns running attempts, except for those that are hidden because the job's history was deleted. */
  openAttempts(job: JobName): readonly AttemptRecord[] {
    const running = this.openRuns(job).flatMap(({ allAttempts }) =>
      allAttempts.filter(({ state }) => state.result === 'running'),
    );
    return running.sort((a, b) => (isEarlier(a, b) ? -1 : 1));
  }

  /** Returns the names of jobs that have records in this table. They are sorted, and start after `after`. */
  jobsWith(table: 'work' | 'history' | 'notDone' | 'runs', after: string, limit: number): readonly JobName[] {
    return jobsWith(this.store, { table, after, limit });
  }

  /**
   * Returns jobs that were due during a pause, sorted by name, and starting with the first one after `after`. `isOwed`:
   * whether the job runs once when the pause ends.
   */
  pausedJobs(
    pause: string,
    after: string,
    limit: number,
  ): readonly (Pick<PausedJob, 'isOwed' | 'dueMs'> & { readonly job: JobName })[] {
    const found: { readonly job: JobName; readonly isOwed: boolean; readonly dueMs: PausedJob['dueMs'] }[] = [];
    const prefix = `${pause}\0`;
    const visit = (key: string, { isOwed, dueMs }: PausedJob): boolean =>
      found.push({ job: jobName(key.slice(prefix.length)), isOwed, dueMs }) < limit;
    // No job name contains NUL, so this key is directly behind that of `after`.
    this.scan('pausedJobs', prefix, visit, after === '' ? null : `${prefix}${after}\0`);
    return found;
  }

  /** Returns the stored output. Empty if there is none. */
  output(attempt: AttemptRecord): Uint8Array {
    const { failedProcessor } = attempt;
    return failedProcessor === undefined ? this.outputForAdmins(attempt) : withheldOutput(failedProcessor);
  }

  outputForAdmins(attempt: AttemptRecord): Uint8Array {
    return attempt.shortOutput ?? plainOutput(attempt, this.store.get(storedOutputKey(attempt)));
  }

  /** Returns a part of the output. */
  outputPart(attempt: AttemptRecord, start: number, end?: number): Uint8Array {
    if ((attempt.shortOutput ?? attempt.compressedBytes ?? attempt.failedProcessor) !== undefined)
      return this.output(attempt).slice(start, end);
    return this.store.read(storedOutputKey(attempt), (bytes) => bytes.slice(start, end)) ?? new Uint8Array(0);
  }

  notes(job: JobName): readonly RunNote[] {
    return this.list('runs', absentRuns(job)).map(noteOf);
  }

  recentNotes(kind: RunNote['result'], query: RecentQuery): RecentPage<RunNote> {
    if (query.job === null || this.#isPerNode(query.job))
      return this.#recentIn(kind, query, ({ job, runStamp }) => {
        const run = this.get('runs', absentRuns(job) + runStamp);
        return run && noteOf(run);
      });
    const ofKind = this.notes(query.job).filter(({ result }) => result === kind);
    return cutNewestFirst(ofKind, query, ({ toMs }) => toMs);
  }

  /** Returns the attempts of the job's open runs that have no node yet. */
  openWork(job: JobName): readonly UnplacedWork[] {
    return this.list('work', `${job}\0`);
  }

  /** The same, with the retries of those of its latest runs that sleep in their own records, or else with the next such retry. */
  waitingWork(job: JobName): readonly UnplacedWork[] {
    if (countSleepers(this, job) === 0) return this.openWork(job);
    const latest = this.#latestRuns(job, runLimits.attemptsPerJob, () => true);
    const retries = latest.filter(isPlanned).flatMap((run) => sleepingAttemptOf(run) ?? []);
    return [...this.openWork(job), ...(retries.length > 0 ? retries : nextRetries(this, job, 1))];
  }

  /** Returns attempts that were recorded as lost. */
  recentLosses(query: RecentQuery): RecentPage<AttemptRecord> {
    if (query.job === null || this.#isPerNode(query.job))
      return this.#recentIn('lost', query, (entry) => this.attemptOf(entry));
    const lost = this.attemptsOfJob(query.job).filter((attempt) => endStateOf(attempt) === 'lost');
    return cutNewestFirst(lost, query, ({ finishedAtNs }) => wallMsOf(finishedAtNs));
  }

  /** Returns attempts that started late, whether finished or not. */
  recentLates(query: RecentQuery): RecentPage<AttemptRecord> {
    if (query.job === null || this.#isPerNode(query.job))
      return this.#recentIn('late', query, (entry) => this.attemptOf(entry));
    const late = this.attemptsOfJob(query.job).filter(isLateAttempt);
    return cutNewestFirst(late, query, ({ stamp }) => wallMsOf(wallNs(stamp)));
  }

  #isPerNode(job: JobName): boolean {
    return this.get('perNodeJobs', job) !== undefined;
  }

  #recentIn<Value>(
    list: RunList,
    { job: owner, start, end, prefix: given = '', fromMs = null, toMs = null }: RecentQuery,
    read: (entry: RunEntry) => Value | undefined,
  ): RecentPage<Value> {
    const query = { from: fromMs && wallNsOf(fromMs), to: toMs && wallNsOf(toMs), limit: runLimits.listedLaunches };
    const prefix = owner === null ? given : instanceName(owner, '');
    const entries = this.latestEntries(list, query).filter(({ job }) => job.startsWith(prefix));
    return {
      total: entries.length,
      records: entries.slice(start, end ?? entries.length).flatMap((entry) => read(entry) ?? []),
    };
  }

  /** Returns the attempt of an entry. Undefined if it was deleted in the meantime. */
  attemptOf({ job, attemptId }: RunEntry): AttemptRecord | undefined {
    return attemptId === null ? undefined : this.attempt(job, attemptId);
  }

  hasUnknownRules(): boolean {
    return hasUnknownRules(this.meta().origin, this.single('ruleLevel') ?? 0);
  }

  /** Whether the state was written by an earlier release, and is being converted. Until then, it must not be read. */
  isConverting(): boolean {
    this.#isConverted ||= !needsConversion(this.store);
    return !this.#isConverted;
  }

  /** Returns the latest entries of a list in the timeline, newest first. */
  latestEntries(list: RunList, query: EntryQuery): readonly RunEntry[] {
    return latestEntries(this.store, list, query);
  }

  /** The caller must close it. */
  snapshot(): StoreSnapshot {
    return this.store.snapshot();
  }

  /** Returns the stored attempts of a run, including hidden ones. */
  attemptsByRun({ job, runStamp }: RunRef): readonly AttemptRecord[] {
    const run = this.get('runs', keyOfRun(job, runStamp));
    return run === undefined ? [] : attemptsOf(this, run);
  }

  /** Returns the job of the run with this stamp. Undefined if the run isn't stored. */
  jobOfRun(runStamp: Stamp): JobName | undefined {
    const [entry] = this.latestEntries('all', { from: runStamp, to: runStamp + 1n, limit: 1 });
    return (entry ?? findSleepingRun(this, runStamp))?.job;
  }

  /** Returns the default time zone, or null if the cluster doesn't have one yet. */
  timezone(): DefaultTimezone | null {
    return this.meta().timezone;
  }

  /** Returns the latest stamp, or null if there is none yet. */
  lastStamp(): Stamp | null {
    const { lastStamp } = this.meta();
    return lastStamp === EMPTY_META.lastStamp ? null : lastStamp;
  }

  rollback(): Rollback | null {
    return this.meta().rollback;
  }

  /** Returns the jobs that use a calendar or secret. */
  jobsNaming(table: 'calendarUsers' | 'secretUsers', name: string): readonly JobName[] {
    const users: JobName[] = [];
    this.scan(table, `${name}\0`, (key) => users.push(jobName(key.slice(name.length + 1))) > 0);
    return users;
  }

  /** Returns the changes to a job, latest first. For `backup@web-1`, these are the changes to `backup`. */
  jobChanges(job: JobName): readonly JobChange[] {
    const changes: JobChange[] = [];
    this.scan(
      'jobChanges',
      `${jobOfInstance(job)}\0`,
      (key, record) => changes.push({ index: Number(key.slice(-16)), ...record }) > 0,
    );
    return changes.reverse();
  }

  /** Returns the last deleted job with this name. Undefined if none is stored. */
  deletedJob(name: JobName): DeletedJob | undefined {
    return this.#deletedJobs.find(name);
  }

  /** Visits the running attempts of all jobs, until `visit` returns false. */
  eachOpenAttempt(visit: (record: AttemptRecord) => unknown): void {
    for (const run of this.latestEntries('open', { limit: Number.POSITIVE_INFINITY }).toReversed())
      for (const record of this.attemptsByRun(run))
        if (record.state.result === 'running' && visit(record) === false) return;
  }
}

/** The public methods of `StateReader`, as a type that other objects can implement. */
export type StateReads = Pick<StateReader, keyof StateReader>;

class AccessReader implements AccessReads {
  readonly audit: AuditReads;
  readonly #reader: StateReader;

  constructor(reader: StateReader) {
    this.#reader = reader;
    this.audit = {
      range: () => reader.single('audit') ?? { first: 0, end: 0 },
      record: (number) => reader.get('audit', auditKey(number)),
    };
  }

  token(hash: string): AccessToken | undefined {
    return this.#reader.get('tokens', hash);
  }

  tokens(): readonly AccessToken[] {
    return this.#reader.list('tokens');
  }

  hasEndedFirstSteps(): boolean {
    const reader = this.#reader;
    return reader.single('hasEndedFirstSteps') === true || endsFirstSteps(reader.single('tokens'), this.tokens());
  }
}

const storedOutputKey = (attempt: AttemptRecord): Uint8Array => tableKey('outputs', outputKey(attempt));

/** Names contain no NUL, so the name followed by NUL is greater than the name and less than all following names. */
const rangeAfter = (table: 'jobs' | 'progress', name: string): KeyRange => ({
  from: tableKey(table, name === '' ? '' : `${name}\0`),
  to: tableRange(table).to,
});

/** Jobs that are never due have a time before 2001. */
const isDueBy = (nextSecond: number, atMs: number): boolean =>
  nextSecond >= 1_000_000_000 && nextSecond * 1_000 <= atMs;

import {
  type ExecutionId,
  executionId,
  type JobName,
  jobName,
  type LogIndex,
  logIndex,
  type Stamp,
  type WallMs,
  wallMsOf,
  wallNs,
  wallNsOf,
} from '../../common/units.ts';
import { storeLimits } from '../../store/limits.ts';
import type { RangeOptions, Store } from '../../store/port.ts';
import { type AccessReads, type AuditReads, auditKey } from '../access/access.ts';
import type { AccessToken, TokenRule } from '../access/records.ts';
import { exportState } from '../backups/backup.ts';
import { decodeListedJob } from '../jobs/job-codec.ts';
import type { ListedJob } from '../jobs/listed-job.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { PausedJob } from '../pauses/records.ts';
import { extractLastLines, type ParentRun } from '../runs/chains/after.ts';
import { minuteKey } from '../runs/history/minute-stats.ts';
import { countEntries, isIndexComplete, jobOfStoredRun, latestEntries } from '../runs/history/runs-by-time.ts';
import { decodeJobMinute, decodeMinute, type MinuteStats } from '../runs/history/stats-records.ts';
import { runLimits } from '../runs/limits.ts';
import {
  type ExecutionRecord,
  keyOfRun,
  type OpenRun,
  outputKey,
  type Rollback,
  type RunNote,
  type RunRef,
  type UnplacedWork,
} from '../runs/records.ts';
import { endStateOf, hasSucceeded, lastAttempts, resultOfNote } from '../runs/run-results.ts';
import type { DefaultTimezone, UntaggedRule } from '../settings/records.ts';
import {
  jobRange,
  jobsWith,
  type KeyRange,
  keyText,
  nextRunRange,
  parseNextRunKey,
  prefixRange,
  singleKey,
  tableKey,
  tableRange,
} from './keys.ts';
import type { TableReader } from './overlay.ts';
import {
  type Backup,
  type BackupOrigin,
  type DeletedJob,
  type EntryQuery,
  isLateExecution,
  type JobChange,
  type RecentPage,
  type RecentQuery,
  type RunEntry,
  type RunList,
  type StateReads,
} from './reads.ts';
import { isJobIntact } from './record-hashes.ts';
import { EMPTY_META, type StateMeta } from './state-meta.ts';
import { type RecordOf, rowOf, type Single, type SingleOf, singleRowOf, type Table } from './tables.ts';

const limits = {
  /**
   * How many bytes of each parent's output are passed to a job in its environment, whose size is limited by the
   * system.
   */
  parentOutputBytes: 4_000,
  /** Maximum number of a parent's executions that are read to find those that belong to a certain run. */
  parentExecutionsRead: 1_000,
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

/** Reads the committed state from a store. */
export class StateReader implements TableReader, StateReads {
  readonly access: AccessReads;
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
    this.access = new AccessReader(this);
  }

  get<Name extends Table>(table: Name, key: string): RecordOf<Name> | undefined {
    return this.#read(table, key, rowOf(table).decode);
  }

  /**
   * Returns undefined if the key is too long to be stored. Requests and job definitions can contain such names, and
   * the store would throw an error.
   */
  #read<Value>(table: Table, key: string, decode: (value: Uint8Array) => Value): Value | undefined {
    const storeKey = tableKey(table, key);
    return storeKey.length > storeLimits.storeKeyBytes ? undefined : this.#store.read(storeKey, decode);
  }

  /** Returns the records of a table whose keys start with `prefix`. The prefix must be empty or end in NUL. */
  list<Name extends Table>(table: Name, prefix = '', limit?: number): readonly RecordOf<Name>[] {
    const records: RecordOf<Name>[] = [];
    const range = { ...prefixRange(table, prefix), ...(limit === undefined ? {} : { limit }) };
    this.#scan(table, range, (_, record) => records.push(record) > 0);
    return records;
  }

  single<Name extends Single>(name: Name): SingleOf<Name> | undefined {
    return this.#store.read(singleKey(name), singleRowOf(name).decode);
  }

  scan<Name extends Table>(
    table: Name,
    prefix: string,
    visit: (key: string, value: RecordOf<Name>) => boolean,
    from: string | null = null,
  ): void {
    const range = prefixRange(table, prefix);
    this.#scan(table, from === null ? range : { ...range, from: tableKey(table, from) }, visit);
  }

  refresh(): void {
    this.#store.refresh();
  }

  /** Returns the index of the last log entry that was applied, or 0 if there is none. */
  appliedIndex(): LogIndex {
    return this.single('applied') ?? logIndex(0);
  }

  meta(): StateMeta {
    return this.single('counters') ?? EMPTY_META;
  }

  job(name: string): JobRecord | undefined {
    return this.get('jobs', name);
  }

  /** Whether the job's record is undamaged. Also true if there is no such job. */
  isJobIntact(name: string): boolean {
    return isJobIntact(this.#store, name);
  }

  jobsAfter(name: string, limit: number): readonly JobRecord[] {
    const jobs: JobRecord[] = [];
    this.#scan('jobs', { ...jobsRangeAfter(name), limit }, (_, job) => jobs.push(job) > 0);
    return jobs;
  }

  jobCount(): number {
    return this.meta().jobCount;
  }

  listedJob(name: JobName): ListedJob | undefined {
    return this.#read('jobs', name, decodeListedJob);
  }

  jobNamesAfter(name: string, limit: number): readonly JobName[] {
    return this.#jobNames({ ...jobsRangeAfter(name), limit });
  }

  jobNames(skipped: number, limit: number, descending: boolean): readonly JobName[] {
    return this.#jobNames({ ...tableRange('jobs'), offset: skipped, limit, reverse: descending });
  }

  #jobNames(range: RangeOptions): readonly JobName[] {
    const names: JobName[] = [];
    this.#store.range({ ...range, keysOnly: true }, (key) => names.push(jobName(keyText(key))) > 0);
    return names;
  }

  /** Returns jobs whose `next` is before `now`, earliest first. */
  jobsDueBefore(now: WallMs, limit: number): readonly JobRecord[] {
    return this.namesDueBefore(now, limit)
      .map((name) => this.job(name))
      .filter((job) => job !== undefined);
  }

  namesDueBefore(now: WallMs, limit: number): readonly JobName[] {
    const names: JobName[] = [];
    const range = nextRunRange(Math.floor(now / 1_000) + 1);
    this.#store.range({ ...range, limit, keysOnly: true }, (key) => names.push(jobName(parseNextRunKey(key))) > 0);
    return names;
  }

  eachJob(visit: (job: JobRecord) => void): void {
    this.scan('jobs', '', (_, job) => {
      visit(job);
      return true;
    });
  }

  statusCounts(): Readonly<Record<string, number>> {
    return this.meta().statusCounts;
  }

  execution(job: JobName, id: ExecutionId): ExecutionRecord | undefined {
    return this.get('executions', `${job}\0${id}`);
  }

  executions(job: JobName): readonly ExecutionRecord[] {
    return this.list('executions', `${job}\0`);
  }

  latestExecutions(job: JobName, limit: number, before?: string): readonly ExecutionRecord[] {
    const records: ExecutionRecord[] = [];
    const end = before === undefined ? {} : { to: tableKey('executions', `${job}\0${before}`) };
    const range = { ...jobRange('executions', job), ...end, reverse: true, limit };
    this.#scan('executions', range, (_, record) => records.push(record) > 0);
    return records;
  }

  openExecutions(job: JobName): readonly ExecutionRecord[] {
    const open: ExecutionRecord[] = [];
    this.eachOpenExecution((record) => record.wiped || open.push(record), job);
    return open;
  }

  jobsWith(table: 'launches' | 'work', after: string, limit: number): readonly JobName[] {
    return jobsWith(this.#store, { table, after, limit });
  }

  pausedJobs(pause: string, after: string, limit: number): ReturnType<StateReads['pausedJobs']> {
    const found: { readonly job: JobName; readonly isOwed: boolean }[] = [];
    const prefix = `${pause}\0`;
    const visit = (key: string, { isOwed }: PausedJob): boolean =>
      found.push({ job: jobName(key.slice(prefix.length)), isOwed }) < limit;
    // No job name contains NUL, so this key is directly behind that of `after`.
    this.scan('pausedJobs', prefix, visit, after === '' ? null : `${prefix}${after}\0`);
    return found;
  }

  output(execution: ExecutionRecord): Uint8Array {
    return this.#store.get(storedOutputKey(execution)) ?? new Uint8Array(0);
  }

  outputPart(execution: ExecutionRecord, start: number, end?: number): Uint8Array {
    return this.#store.read(storedOutputKey(execution), (bytes) => bytes.slice(start, end)) ?? new Uint8Array(0);
  }

  notes(job: JobName): readonly RunNote[] {
    return this.list('notes', `${job}\0`);
  }

  recentNotes(kind: RunNote['kind'], query: RecentQuery): RecentPage<RunNote> {
    if (query.job === null) return this.#recentIn(kind, 'notes', query);
    const ofKind = this.notes(query.job).filter((note) => resultOfNote(note) === kind);
    return cutNewestFirst(ofKind, query, ({ toMs }) => toMs);
  }

  waitingWork(job: JobName): readonly UnplacedWork[] {
    return this.list('work', `${job}\0`);
  }

  recentLosses(query: RecentQuery): RecentPage<ExecutionRecord> {
    if (query.job === null) return this.#recentIn('lost', 'executions', query);
    const lost = this.executions(query.job).filter((execution) => endStateOf(execution) === 'lost');
    return cutNewestFirst(lost, query, ({ finishedAtNs }) => wallMsOf(finishedAtNs));
  }

  recentLates(query: RecentQuery): RecentPage<ExecutionRecord> {
    if (query.job === null) return this.#recentIn('late', 'executions', query);
    const late = this.executions(query.job).filter(isLateExecution);
    return cutNewestFirst(late, query, ({ stamp }) => wallMsOf(wallNs(stamp)));
  }

  #recentIn<Name extends 'executions' | 'notes'>(
    list: RunList,
    table: Name,
    { start, end, prefix = '', fromMs = null, toMs = null }: Omit<RecentQuery, 'job'>,
  ): RecentPage<RecordOf<Name>> {
    const query = { from: fromMs && wallNsOf(fromMs), to: toMs && wallNsOf(toMs), limit: runLimits.listedLaunches };
    const read = (limit: number): readonly RunEntry[] => latestEntries(this.#store, list, { ...query, limit });
    const own = prefix === '' ? null : read(query.limit).filter(({ job }) => job.startsWith(prefix));
    const total = own?.length ?? countEntries(this.#store, list, query);
    const entries = own ?? read(Math.min(end ?? total, total));
    const records = entries.slice(start, end ?? total).map(({ record }) => this.get(table, record));
    return { total, records: records.filter((record) => record !== undefined) };
  }

  hasRunIndex(): boolean {
    return isIndexComplete(this.#store);
  }

  latestEntries(list: RunList, query: EntryQuery): readonly RunEntry[] {
    return latestEntries(this.#store, list, query);
  }

  backup(origin: BackupOrigin): Backup {
    const snapshot = this.#store.snapshot();
    return exportState({ ...origin, snapshot, meta: this.meta(), appliedIndex: this.appliedIndex() });
  }

  /** Returns the parent runs that triggered an unfinished run, if they are still stored. */
  parentRuns(job: JobName, runStamp: Stamp): readonly ParentRun[] {
    return (this.get('launchParents', keyOfRun(job, runStamp)) ?? []).map((parent) => {
      const executions = lastAttempts(this.executionsOfRun(parent));
      const told = executions.find((one) => !hasSucceeded(one)) ?? executions.at(-1);
      return {
        job: parent.job,
        status: parent.status,
        executions: executions.map(({ stamp, node }) => executionId(stamp, node)),
        output: told === undefined ? '' : extractLastLines(this.#endOfOutput(told)),
        values: Object.assign({}, ...executions.map(({ values }) => values)),
      };
    });
  }

  #endOfOutput(execution: ExecutionRecord): Uint8Array {
    return this.outputPart(execution, Math.max(0, execution.outputBytes - limits.parentOutputBytes));
  }

  /** Returns the stored executions of a run. If the job has run very often since then, the latest ones may be missing. */
  executionsOfRun({ job, runStamp }: RunRef): readonly ExecutionRecord[] {
    const found: ExecutionRecord[] = [];
    const range = { ...jobRange('executions', job), from: tableKey('executions', `${job}\0${runStamp}`) };
    this.#scan('executions', { ...range, limit: limits.parentExecutionsRead }, (_, record) => {
      if (record.runStamp === runStamp) found.push(record);
      return true;
    });
    return found;
  }

  jobOfRun(runStamp: Stamp): JobName | undefined {
    const job = jobOfStoredRun(this.#store, runStamp);
    if (job !== undefined) return job;
    // The run may still wait for its first execution. There are only a few unfinished runs.
    const open: string[] = [];
    this.#store.range({ ...tableRange('launches'), keysOnly: true }, (key) => {
      const [name = '', at] = keyText(key).split('\0');
      return at !== String(runStamp) || open.push(name) < 1;
    });
    return open.map(jobName)[0];
  }

  untagged(): UntaggedRule | null {
    return this.meta().untagged;
  }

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

  jobsNaming(table: 'calendarUsers' | 'secretUsers', name: string): readonly JobName[] {
    const users: JobName[] = [];
    this.scan(table, `${name}\0`, (key) => users.push(jobName(key.slice(name.length + 1))) > 0);
    return users;
  }

  jobChanges(job: JobName): readonly JobChange[] {
    const changes: JobChange[] = [];
    this.scan(
      'jobChanges',
      `${job}\0`,
      (key, record) => changes.push({ index: Number(key.slice(-16)), ...record }) > 0,
    );
    return changes.reverse();
  }

  deletedJob(name: JobName): DeletedJob | undefined {
    let found: DeletedJob | undefined;
    this.#scan('deletedJobs', { ...tableRange('deletedJobs'), reverse: true }, (key, record) => {
      if (record.name === name) found = { index: Number(key.split('\0')[0]), ...record };
      return found === undefined;
    });
    return found;
  }

  minutesBetween(job: JobName | null, from: number, to: number): readonly MinuteStats[] {
    return minutesBetween(this.#store, job, from, to);
  }

  #openRuns(job: JobName | null, visit: (run: OpenRun) => void): void {
    this.scan('launches', job === null ? '' : `${job}\0`, (_, run) => {
      visit(run);
      return true;
    });
  }

  /** Visits the running executions of one job or of all jobs, until `visit` returns false. */
  eachOpenExecution(visit: (record: ExecutionRecord) => unknown, only: JobName | null = null): void {
    const open = new Map<JobName, Set<Stamp>>();
    this.#openRuns(only, ({ job, runStamp }) => {
      open.set(job, (open.get(job) ?? new Set()).add(runStamp));
    });
    let isWanted = true;
    for (const [job, groups] of open) {
      if (!isWanted) return;
      // Reading starts at the earliest open run, because attempts have the same stamp as their run or a later one.
      const [first = ''] = groups;
      const range = { ...jobRange('executions', job), from: tableKey('executions', `${job}\0${first}`) };
      this.#scan('executions', range, (_, record) => {
        if (groups.has(record.runStamp) && record.outcome === 'running') isWanted = visit(record) !== false;
        return isWanted;
      });
    }
  }

  eachWork(visit: (work: UnplacedWork) => void): void {
    this.scan('work', '', (_, work) => {
      visit(work);
      return true;
    });
  }

  #scan<Name extends Table>(
    table: Name,
    range: RangeOptions,
    visit: (key: string, value: RecordOf<Name>) => boolean,
  ): void {
    const { decode } = rowOf(table);
    this.#store.range(range, (key, bytes) => visit(keyText(key), decode(bytes)));
  }
}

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

  rule(): TokenRule | null {
    return this.#reader.single('tokens') ?? null;
  }
}

const storedOutputKey = (execution: ExecutionRecord): Uint8Array => tableKey('outputs', outputKey(execution));

/**
 * Returns the statistics of the minutes with activity from `from` (inclusive) to `to` (exclusive), in no particular
 * order. If `job` is set, a minute may be split into several records.
 */
function minutesBetween(store: Store, job: JobName | null, from: number, to: number): MinuteStats[] {
  // `to` can be before `from`: a caller that looks for activity between two outages passes such a range if the outages
  // overlap.
  if (to <= from) return [];
  const found: MinuteStats[] = [];
  const take = (stats: MinuteStats): boolean => {
    if (stats.minute >= from && stats.minute < to) found.push(stats);
    return true;
  };
  if (job !== null) {
    store.range(jobRange('jobMinutes', job), (_, bytes) => take(decodeJobMinute(bytes).stats));
    return found;
  }
  const ring = tableRange('minutes');
  const [first, end] = [tableKey('minutes', minuteKey(from)), tableKey('minutes', minuteKey(to))];
  const isWhole = to - from >= runLimits.statMinutes;
  const wraps = !isWhole && from % runLimits.statMinutes > to % runLimits.statMinutes;
  const ranges = isWhole
    ? [ring]
    : wraps
      ? [
          { from: first, to: ring.to },
          { from: ring.from, to: end },
        ]
      : [{ from: first, to: end }];
  for (const range of ranges) store.range(range, (_, bytes) => take(decodeMinute(bytes)));
  return found;
}

/** Names contain no NUL, so the name followed by NUL is greater than the name and less than all following names. */
const jobsRangeAfter = (name: string): KeyRange => ({
  from: tableKey('jobs', name === '' ? '' : `${name}\0`),
  to: tableRange('jobs').to,
});

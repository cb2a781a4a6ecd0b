import type { StringMap } from '../../common/string-map.ts';
import {
  attemptIdOf,
  idOfStamp,
  type JobName,
  jobName,
  type Stamp,
  stamp,
  type WallMs,
  wallMs,
  wallMsOf,
  wallNs,
} from '../../common/units.ts';
import { pooledText } from '../../encoding/msgpack.ts';
import type { ZoneSource } from '../../schedule/zone-table.ts';
import type { Store, StoreWrite } from '../../store/port.ts';
import { keyText, singleKey } from '../machine/keys.ts';
import { Overlay } from '../machine/overlay.ts';
import type { StateMeta } from '../machine/state-meta.ts';
import { StateReader } from '../machine/state-reader.ts';
import { stateWrites } from '../machine/state-writes.ts';
import { SINGLES_CODE, tables } from '../machine/tables.ts';
import type { PlannedStep } from '../reruns/records.ts';
import { RerunLedger } from '../reruns/reruns.ts';
import { firstResultOf } from '../runs/attempts/attempt-state.ts';
import { countAttempts, minuteOf, noteDeletedAttempt, utcDayOf } from '../runs/history/attempt-counts.ts';
import { keepLost } from '../runs/history/deleted-runs.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { findRange, isDueOutcome, removeResult, replacesResult } from '../runs/history/outcome-ranges.ts';
import { updateTimeline } from '../runs/history/timeline.ts';
import { isFirstAttempt } from '../runs/launch/launch-rules.ts';
import { recordOfPlan, withoutStart } from '../runs/planned/planned-record.ts';
import { because, type Reason } from '../runs/reasons/reasons.ts';
import { type AttemptRecord, newRun, type PlannedRun, type Run, workKey } from '../runs/records.ts';
import { lastAttempts, withResult } from '../runs/results/run-results.ts';
import { isRepetition } from '../runs/runs.ts';
import { RunLedger } from '../runs/storage/run-ledger.ts';
import { RELEASE_08_LEVEL } from './adopt-rules.ts';
import { completeJobs } from './complete-jobs.ts';
import type { ConversionStep } from './conversion-step.ts';
import { limits } from './conversion-step.ts';
import { addConvertedPlan } from './convert-plans.ts';
import { convertNote, storeConvertedRun } from './convert-runs.ts';
import { mayRepeat } from './previous-attempts.ts';
import { collectParentEnds } from './previous-parent-ends.ts';
import { reasonOfText } from './previous-reasons.ts';
import {
  type MinuteStats,
  type PreviousAttempt,
  type PreviousBackfill,
  type PreviousTable,
  previousTables,
} from './previous-records.ts';

const currentCodes: ReadonlySet<number> = new Set([SINGLES_CODE, ...Object.values(tables).map(({ code }) => code)]);

/**
 * Returns the next writes that convert the state of an earlier release. Must be called until `needsConversion` returns
 * false. Each step replaces old records by new ones in one transaction, so after a crash the conversion continues where
 * it was. `origin`: see `StateMeta`.
 */
export function convertNext(store: Store, origin: number, zones?: ZoneSource): ConversionStep {
  const step = new Step(store);
  const writes = step.collectParentEnds() ?? step.foldStatistics();
  if (writes !== null) return { writes, jobs: 0 };
  return step.hasOldTables ? convertTables(step, origin) : completeJobs(store, origin, zones);
}

/** Replaces the tables of releases before 0.7. Their jobs are only counted when they are completed. */
function convertTables(step: Step, origin: number): ConversionStep {
  const { job, openRun, outcomes } = previousTables;
  // Deleted jobs can still have running attempts and outcomes.
  const table = [job, openRun, outcomes].find((each) => step.nextJob(each, '') !== undefined);
  if (table === undefined)
    return { writes: step.convertOthers() ?? step.deleteOldTables() ?? step.endTables(origin), jobs: 0 };
  for (let name = step.nextJob(table, ''); name !== undefined && !step.isFull; name = step.nextJob(table, name))
    step.convertJob(name);
  return { writes: step.drain(), jobs: 0 };
}

class Step {
  readonly #store: Store;
  readonly #reader: StateReader;
  readonly #overlay: Overlay;
  readonly #runs: RunLedger;
  readonly #deletions: StoreWrite[] = [];
  #meta: StateMeta;

  constructor(store: Store) {
    this.#store = store;
    this.#reader = new StateReader(store);
    this.#overlay = new Overlay(this.#reader);
    this.#runs = new RunLedger(this.#overlay);
    this.#meta = this.#reader.meta();
  }

  get hasOldTables(): boolean {
    return this.#meta.origin === null;
  }

  get isFull(): boolean {
    return this.#deletions.length >= limits.recordsPerStep;
  }

  /** Returns the first job after this one that has records in the table. */
  nextJob({ code }: PreviousTable<unknown>, after: string): JobName | undefined {
    let name: JobName | undefined;
    const range = { from: pooledText(code, after && `${after}\x01`).slice(), to: Uint8Array.of(code + 1) };
    this.#store.range({ ...range, limit: 1, keysOnly: true }, (key) => {
      name = jobName(keyText(key).split('\0')[0] ?? '');
      return false;
    });
    return name;
  }

  /** Reads and deletes the records of a table, or those of a job. */
  #take<Value>(
    { code, decode }: PreviousTable<Value>,
    job?: JobName,
  ): readonly (readonly [key: string, value: Value])[] {
    const range =
      job === undefined
        ? { from: Uint8Array.of(code), to: Uint8Array.of(code + 1) }
        : { from: pooledText(code, job).slice(), to: pooledText(code, `${job}\x01`).slice() };
    const records: (readonly [string, Value])[] = [];
    this.#store.range(
      range,
      (key, bytes) => this.#deletions.push({ key, value: null }) > 0 && records.push([keyText(key), decode(bytes)]) > 0,
    );
    return records;
  }

  #values<Value>(table: PreviousTable<Value>, job?: JobName): readonly Value[] {
    return this.#take(table, job).map(([, value]) => value);
  }

  convertJob(name: JobName): void {
    const [job] = this.#values(previousTables.job, name);
    if (job !== undefined) {
      this.#overlay.table('jobs').put(name, job);
      this.#overlay.table('progress').put(name, job);
      this.#identify(name);
    }
    const records = this.#values(previousTables.outcomes, name).toSorted((a, b) => a.ordinal - b.ordinal);
    const history = records.flatMap(({ ranges }) => ranges);
    const attempts = this.#values(previousTables.execution, name);
    const runs = this.#convertRuns(name, attempts, history);
    for (const [key, note] of job?.notesKept === 0 ? [] : this.#take(previousTables.note, name)) {
      const isCounted = findRange(history, note.toMs, isDueOutcome) !== null;
      this.#runs.putAbsence(convertNote(this.#runs, note, stamp(BigInt(key.slice(name.length + 1))), isCounted));
    }
    // The old outcomes also count the stored runs, while the history only counts the deleted ones.
    for (const run of runs)
      if (run.result !== null && (!isRepetition(run) || replacesResult(run))) removeResult(history, run.scheduledAtMs);
    if (history.length > 0) this.#runs.history.change(name, (ranges) => ranges.push(...history));
    const first = attempts.reduce(
      (min, one) => (one.state.result === 'running' ? min : Math.min(min, minuteOf(wallMsOf(one.finishedAtNs)))),
      Number.POSITIVE_INFINITY,
    );
    const minutes = this.#values(previousTables.jobMinute, name).filter(
      ({ minute, launches }) => minute < first && launches > 0,
    );
    this.#noteDeletedAttempts(name, minutes);
  }

  #noteDeletedAttempts(name: JobName, minutes: readonly MinuteStats[]): void {
    for (const { minute, succeeded, failed, lost } of minutes)
      if (succeeded + failed + lost > 0)
        noteDeletedAttempt(this.#overlay.table('deletedMinutes'), name, wallMs(minute * 60_000));
  }

  /** Null if the state has no such results, or they are collected. */
  collectParentEnds(): readonly StoreWrite[] | null {
    const mayHaveEnds = this.#meta.followers > 0 && (this.#reader.single('ruleLevel') ?? 0) < RELEASE_08_LEVEL;
    if (!mayHaveEnds || this.#reader.single('collectedEnds') !== undefined) return null;
    this.#overlay.setSingle('collectedEnds', collectParentEnds(this.#store));
    return this.drain();
  }

  /** Keeps what is still needed of the statistics that releases before 0.14 have for each minute. Null if there are none. */
  foldStatistics(): readonly StoreWrite[] | null {
    const { minutes, days, jobStats } = previousTables;
    // Both are ring buffers, in which a later day must replace the one of a year before.
    const all = [...this.#values(days), ...this.#values(minutes)].sort((a, b) => a.minute - b.minute);
    for (const { minute, succeeded, failed, lost } of all)
      countAttempts(this.#overlay.table('attemptDays'), {
        day: utcDayOf(minute * 60_000),
        succeeded,
        failed: failed + lost,
      });
    for (let name = this.nextJob(jobStats, ''); name !== undefined && !this.isFull; name = this.nextJob(jobStats, name))
      this.#noteDeletedAttempts(name, this.#values(jobStats, name).flat());
    return this.#deletions.length === 0 ? null : this.drain();
  }

  /** Releases before 0.5 don't store the permanent IDs of jobs, by which planned runs are converted. */
  #identify(name: JobName): void {
    const ids = this.#overlay.table('jobIds');
    if (ids.get(name) !== undefined) return;
    this.#meta = { ...this.#meta, lastStamp: stamp(this.#meta.lastStamp + 1n) };
    ids.put(name, idOfStamp(this.#meta.lastStamp));
  }

  #convertRuns(name: JobName, attempts: readonly PreviousAttempt[], history: readonly OutcomeRange[]): readonly Run[] {
    const open = new Map(this.#values(previousTables.openRun, name).map((run) => [run.runStamp, run]));
    const byRun = new Map<Stamp, PreviousAttempt[]>([...open.keys()].map((runStamp) => [runStamp, []]));
    for (const one of attempts) if (byRun.get(one.runStamp)?.push(one) === undefined) byRun.set(one.runStamp, [one]);
    const mixed = history.filter(({ kind }) => kind === 'partially_failed');
    const runs = [...byRun].map(([runStamp, own]) => {
      const known = own[0] && findRange(mixed, own[0].scheduledAtMs, isDueOutcome)?.kind;
      return storeConvertedRun(this.#runs, own, open.get(runStamp), known);
    });
    if (runs.length === 0) return runs;
    for (const { latest, ...series } of this.#values(previousTables.series, name))
      this.#runs.change({ job: name, runStamp: latest }, (run) => ({ ...run, series }));
    if (open.size === 0) return runs;
    for (const [key, parents] of this.#take(previousTables.parents, name)) {
      const ref = { job: name, runStamp: stamp(BigInt(key.slice(name.length + 1))) };
      this.#runs.change(ref, (run) => ({ ...run, startedBy: { how: 'parents', who: '', parents } }));
    }
    this.#convertWork(name);
    return runs;
  }

  #convertWork(name: JobName): void {
    const repeated = new Set<AttemptRecord['repeats']>();
    for (const { waitsFor, sinceMs, ...fields } of this.#values(previousTables.work, name)) {
      const work = {
        ...fields,
        waits: waitsFor === undefined || sinceMs === undefined ? null : { for: waitsFor, sinceMs },
      };
      const before = isFirstAttempt(work.reason)
        ? []
        : lastAttempts(this.#runs.attemptsOfRun(work)).filter(
            (one) => firstResultOf(one) === (work.reason === 'retry' ? 'failed' : 'lost'),
          );
      const repeats = before
        .flatMap((one) => (mayRepeat(work, one) ? attemptIdOf(one.stamp, one.node) : []))
        .find((id) => !repeated.has(id));
      repeated.add(repeats);
      this.#overlay.table('work').put(workKey(name, work.stamp), repeats === undefined ? work : { ...work, repeats });
    }
  }

  /** Converts the records that don't belong to a single job. Their number is limited. Null if there are none. */
  convertOthers(): readonly StoreWrite[] | null {
    for (const run of this.#values(previousTables.plan))
      this.#convertPlan(run, run.failure === '' ? undefined : reasonOfText(run.failure));
    for (const [key, { reason: text, ...step }] of this.#take(previousTables.rerunStep)) {
      const reason = text === '' ? undefined : reasonOfText(text);
      this.#overlay.table('rerunSteps').put(key, reason === undefined ? step : { ...step, reason });
      const rerun = this.#reader.get('reruns', key.split('\0')[0] ?? '');
      if (rerun?.kind !== 'plan' || step.state !== 'cancelled') continue;
      const { job, scheduledAtMs: atMs, input = null } = step.planned;
      this.#convertPlan(
        { job, atMs, input, id: rerun.plan, by: rerun.who, failure: text },
        reason ?? because('rerun_stopped'),
      );
    }
    for (const lost of this.#values(previousTables.lostAttempt)) {
      const { job, runStamp, scheduledAtMs, cause, nodeCounts = { succeeded: 0, failed: 1 } } = lost;
      const run = withResult(
        { ...newRun(job, runStamp, scheduledAtMs, cause, 0), ...nodeCounts, lost: 1 },
        wallMsOf(lost.finishedAtNs),
      );
      keepLost({ overlay: this.#overlay, lastStampNs: wallNs(this.#meta.lastStamp) }, run, [lost]);
    }
    // Reruns can only be read when their steps were written.
    if (this.#deletions.length === 0)
      for (const backfill of this.#values(previousTables.backfill)) this.#convertBackfill(backfill);
    return this.#deletions.length === 0 ? null : this.drain();
  }

  /** `reason`: why the run could not start. */
  #convertPlan(given: PlannedRun, reason: Reason | undefined): void {
    const run = recordOfPlan(given, given.jobId ?? this.#reader.get('jobIds', given.job) ?? `deleted ${given.job}`);
    const endedAtMs = wallMs(Math.max(given.atMs, wallMsOf(wallNs(this.#meta.lastStamp))));
    addConvertedPlan(this.#runs, reason === undefined ? run : withoutStart(run, reason, endedAtMs));
  }

  #convertBackfill({ job, total, left, open, input, ownParams = [], who }: PreviousBackfill): void {
    const running = open.flatMap((runStamp) => this.#runs.open({ job, runStamp }) ?? []);
    const stepOf = (scheduledAtMs: WallMs, params?: StringMap): PlannedStep => ({
      job,
      scheduledAtMs,
      cause: null,
      after: [],
      ...(params && { input: { params } }),
    });
    const steps = [
      ...running.map((run) => stepOf(run.scheduledAtMs)),
      ...left.map((atMs, at) => stepOf(atMs, ownParams[at])),
    ];
    const first = total - steps.length;
    const given = {
      kind: 'backfill',
      who,
      atOnce: Math.max(1, running.length),
      input,
      total,
      succeeded: first,
    } as const;
    const begun = running.map(({ runStamp }) => runStamp);
    const { id } = new RerunLedger(this.#overlay).begin(given, steps, wallNs(this.#meta.lastStamp), begun);
    for (const [at, run] of running.entries()) this.#runs.put({ ...run, rerun: { rerun: id, step: first + at } });
  }

  /** Deletes some records of the tables that no longer exist. They are indexes, mostly. Null if there are none. */
  deleteOldTables(): readonly StoreWrite[] | null {
    const deletions = this.#deletions;
    for (let code = SINGLES_CODE; code < 255 && !this.isFull; code += 1) {
      if (currentCodes.has(code)) continue;
      const range = { from: Uint8Array.of(code), to: Uint8Array.of(code + 1), keysOnly: true };
      this.#store.range(range, (key) => deletions.push({ key, value: null }) < 4 * limits.recordsPerStep);
    }
    return deletions.length === 0 ? null : this.drain();
  }

  endTables(origin: number): readonly StoreWrite[] {
    this.#meta = { ...this.#meta, origin };
    this.#overlay.setSingle('lacksProblems', true);
    this.#deletions.push({ key: pooledText(SINGLES_CODE, 'pastResults').slice(), value: null });
    return this.drain();
  }

  drain(): readonly StoreWrite[] {
    this.#overlay.setSingle('counters', this.#meta);
    updateTimeline(this.#overlay);
    // The hash is computed anew after the conversion.
    return [
      { key: singleKey('check'), value: null },
      ...this.#deletions,
      ...stateWrites(this.#overlay.drain(), this.#reader.appliedIndex()),
    ];
  }
}

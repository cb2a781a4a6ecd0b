import {
  compareInstants,
  type JobName,
  jobName,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../src/common/units.ts';
import { hasDueTimes, kindOfSchedule } from '../../../src/schedule/kinds.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { ALARMS_PER_JOB } from '../../../src/state/problems/apply-findings.ts';
import type { JobAlarm } from '../../../src/state/problems/records.ts';
import { awaitsAll, parentsOf } from '../../../src/state/runs/chains/after.ts';
import { type DelayReads, findDelayReason } from '../../../src/state/runs/explanations/delay-reason.ts';
import { isPause } from '../../../src/state/runs/reasons.ts';
import type { ExecutionRecord, RunNote } from '../../../src/state/runs/records.ts';
import { LocalTimes, readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { millisecondsOf, repeatMsOf } from './durations.ts';
import { idOf } from './executions.ts';

/**
 * A new leader reads all jobs to find those with alarms, but only this many per second. That takes a few milliseconds.
 */
const JOBS_SEARCHED = 1_000;
/** Number of jobs with alarms that are checked per second. */
const JOBS_CHECKED = 256;
/** Maximum number of parent jobs that are followed to find the schedule that starts a chain of jobs. */
const MAX_CHAIN = 32;
/** A job has one deadline per day. Its last two deadlines are in this period, even if a day was longer than usual. */
const DEADLINES_MS = 3 * 24 * 3_600_000;

interface AlarmReads extends DelayReads {
  jobsAfter(name: string, limit: number): readonly JobRecord[];
  /** Returns the alarms of a job that its problems contain, and that are not over. */
  raisedAlarms(name: JobName): readonly JobAlarm[];
  openExecutions(name: JobName): readonly ExecutionRecord[];
  pauses(): readonly SchedulePause[];
  readonly rules: Pick<JobRules, 'next' | 'defaultTimezone' | 'offsetSeconds'>;
}

export interface RaisedAlarm {
  readonly job: JobName;
  readonly alarm: JobAlarm;
}

/** Returns the first time after `afterMs` at which a job is expected to succeed, if its work was last done at `doneMs`. */
function expectedSince(
  { rules }: Pick<AlarmReads, 'rules'>,
  job: JobRecord,
  afterMs: number,
  doneMs: number,
): WallMs | null {
  const { startsAt, expiresAt } = job;
  const firstAfter = (givenMs: WallMs, anchorMs: WallMs): WallMs | null => {
    const fromMs = startsAt === null ? givenMs : wallMs(Math.max(givenMs, wallMsOfInstant(startsAt) - 1));
    const due = rules.next({ ...job, startsAt: null }, anchorMs, fromMs);
    return due === null || (expiresAt !== null && compareInstants(due, expiresAt) > 0) ? null : wallMsOfInstant(due);
  };
  const kind = kindOfSchedule(job.parentJob === '' ? job.schedule : '');
  return kind.expectedSince({ anchorMs: job.anchorMs, firstAfter }, wallMs(afterMs), wallMs(doneMs));
}

/**
 * Finds runs that take too long, and jobs that have not succeeded for too long or by a deadline. The records of
 * problems show which alarms were already raised.
 *
 * Pauses: a deadline during a pause doesn't count, and neither does a run that a pause has skipped for good. If the job
 * runs once after the pause (`run-once`), this run has to meet the next deadline. Pauses are deleted when they end, so a
 * new leader only knows which runs were skipped. It assumes that they were skipped for good, unless the job has run
 * since then.
 */
export class Alarms {
  readonly #reads: AlarmReads;
  /** The jobs with alarms. */
  readonly #jobs = new Set<JobName>();
  /**
   * When each job was last paused, or 0 if it never was. Earlier deadlines are ignored, and the time for
   * `overdue_after` doesn't begin before the end of the pause.
   */
  readonly #pausedMs = new Map<JobName, WallMs>();
  /** The pauses of the last days that this leader has seen, by ID. */
  readonly #pauses = new Map<string, SchedulePause>();
  /**
   * Name of the last job for which this leader has checked whether it has alarms. Null if all jobs have been checked.
   */
  #searchedTo: string | null = null;
  /** Jobs that still have to be checked in the current round. Each round checks all jobs with alarms. */
  #round: JobName[] = [];

  constructor(reads: AlarmReads) {
    this.#reads = reads;
  }

  /** Must be called when this node becomes the leader. */
  begin(): void {
    this.#jobs.clear();
    this.#pausedMs.clear();
    this.#pauses.clear();
    this.#round = [];
    this.#searchedTo = '';
  }

  add(name: JobName): void {
    this.#jobs.add(name);
  }

  /**
   * Checks the next jobs, and returns the alarms that have to be raised. Must be called every
   * second.
   */
  check(nowMs: WallMs): readonly RaisedAlarm[] {
    this.#search();
    if (this.#round.length === 0) this.#round = [...this.#jobs.keys()];
    const pauses = this.#reads.pauses().filter(({ fromMs }) => fromMs <= nowMs);
    this.#remember(pauses, nowMs);
    return this.#round.splice(0, JOBS_CHECKED).flatMap((name) => {
      const job = this.#reads.job(name);
      const isPaused = job !== undefined && pauses.some(({ selector }) => selectsJob(selector, job));
      if (isPaused) this.#pausedMs.set(name, nowMs);
      return this.#checkJob(name, job, nowMs);
    });
  }

  #remember(current: readonly SchedulePause[], nowMs: WallMs): void {
    for (const [id, pause] of this.#pauses) {
      if (pause.untilMs < nowMs - DEADLINES_MS) this.#pauses.delete(id);
      // If the pause is no longer stored, a user may have ended it early.
      else if (pause.untilMs > nowMs) this.#pauses.set(id, { ...pause, untilMs: nowMs });
    }
    for (const pause of current) this.#pauses.set(pause.id, pause);
  }

  #search(): void {
    if (this.#searchedTo === null) return;
    const jobs = this.#reads.jobsAfter(this.#searchedTo, JOBS_SEARCHED);
    for (const job of jobs) if (alarmsOf(job) !== null) this.#jobs.add(job.name);
    this.#searchedTo = jobs.at(-1)?.name ?? null;
  }

  #checkJob(name: JobName, job: JobRecord | undefined, nowMs: WallMs): readonly RaisedAlarm[] {
    const alarms = job === undefined ? null : alarmsOf(job);
    if (job === undefined || alarms === null) {
      this.#jobs.delete(name);
      this.#pausedMs.delete(name);
      return [];
    }
    const known = this.#reads.raisedAlarms(name);
    const raised: RaisedAlarm[] = [];
    const report = (given: Omit<JobAlarm, 'raisedMs' | 'explanation'>, explain: () => string): void => {
      const lastMs = known.findLast((one) => keyOf(one) === keyOf(given))?.raisedMs;
      if (lastMs === undefined || nowMs - lastMs >= alarms.repeatMs)
        raised.push({ job: name, alarm: { ...given, raisedMs: nowMs, explanation: explain() } });
    };
    const { slowMs } = alarms;
    if (slowMs !== null && job.executionsRunning > 0) {
      const open = this.#reads.openExecutions(name).toSorted((a, b) => Number(a.startedAtNs - b.startedAtNs));
      // A problem only stores this many alarms. Further executions are reported when these have ended.
      for (const record of open.slice(0, ALARMS_PER_JOB)) {
        const [sinceMs, execution] = [wallMsOf(record.startedAtNs), idOf(record)];
        if (nowMs > sinceMs + slowMs)
          report({ event: 'slow', sinceMs, limit: job.notify?.slowAfter ?? '', execution }, () => '');
      }
    }
    const missed = alarms.doneBy === null || job.disabled ? null : this.#missedDeadline(job, alarms.doneBy, nowMs);
    if (missed !== null) {
      const { deadlineMs: sinceMs, dueMs: forMs } = missed;
      report({ event: 'deadline', sinceMs, limit: alarms.doneBy ?? '', execution: '', forMs }, () =>
        this.#delayReason(job, forMs, nowMs),
      );
    }
    const sinceMs = alarms.overdueMs === null ? null : this.#overdueSince(job, alarms.overdueMs, nowMs);
    if (sinceMs !== null) {
      const overdue = { event: 'overdue', sinceMs, limit: job.notify?.overdueAfter ?? '', execution: '' } as const;
      report(overdue, () => this.#delayReason(job, sinceMs, nowMs));
    }
    return raised;
  }

  #delayReason(job: JobRecord, sinceMs: WallMs, nowMs: WallMs): string {
    const times = new LocalTimes(zoneOfJob(this.#reads.rules, job), nowMs, 'minute');
    return findDelayReason(this.#reads, job.name, { sinceMs, nowMs, times });
  }

  /**
   * Returns the latest deadline (`notify.done_by`) if the job has missed it, and when the job was due: the job was due since the previous
   * deadline, and has not done the work of its last due time. Otherwise returns null. For a job that is due at 23:00, a
   * deadline at 07:00 means 07:00 of the next day. The same applies to a job that is due exactly at its deadline.
   */
  #missedDeadline(
    job: JobRecord,
    doneBy: string,
    nowMs: WallMs,
  ): { readonly deadlineMs: WallMs; readonly dueMs: WallMs } | null {
    const deadlineMs = this.#latestDeadline(job, doneBy, nowMs);
    if (deadlineMs === null || deadlineMs <= this.#countsFrom(job)) return null;
    const beforeMs = this.#latestDeadline(job, doneBy, wallMs(deadlineMs - 1)) ?? deadlineMs;
    const chain = this.#chainOf(job);
    const [first = job] = chain;
    if (first.parentJob !== '' || !hasDueTimes(first.schedule) || chain.some(({ disabled }) => disabled)) return null;
    if (chain.some((one) => this.#awaitsFailure(one, beforeMs))) return null;
    const { forMs, atMs } = job.lastDone ?? { forMs: 0, atMs: 0 };
    const isDoneLate = atMs > deadlineMs && forMs >= beforeMs;
    if (isDoneLate || (forMs >= beforeMs && isFoundWorkDone(chain, forMs))) return null;
    const changedMs = Math.max(...chain.map((one) => one.effectiveFromMs));
    const dueAfter = (afterMs: number): WallMs | null =>
      expectedSince(this.#reads, first, afterMs, Math.max(atMs, changedMs));
    let dueMs = dueAfter(Math.max(beforeMs - 1, changedMs, forMs));
    if (dueMs === null || dueMs >= deadlineMs) return null;
    // A run that was still in progress has also done the work of the due times that were skipped because of it.
    const isExcused = ({ reason, toMs }: RunNote): boolean =>
      isPause(reason) || (reason.code === 'overlap' && toMs <= atMs);
    for (const note of this.#skippedRuns(chain, isExcused)) {
      if (note.toMs < dueMs || (isPause(note.reason) && this.#runsOnceAfter(note, deadlineMs))) continue;
      // A child job is skipped when its parent job ends. That is later than the time at which the first job of the
      // chain was due.
      const nextMs = dueAfter(dueMs);
      if (nextMs === null || nextMs > note.fromMs) dueMs = dueAfter(note.toMs);
      if (dueMs === null || dueMs >= deadlineMs) return null;
    }
    return { deadlineMs, dueMs };
  }

  /** Whether a job only starts after failures of its parents, and they haven't failed since this time. */
  #awaitsFailure(job: JobRecord, sinceMs: WallMs): boolean {
    if (job.after?.on !== 'failure') return false;
    const haveFailed = this.#parentsOf(job).map(
      ({ lastError }) => lastError !== null && wallMsOfInstant(lastError) >= sinceMs,
    );
    return awaitsAll(job) ? haveFailed.includes(false) : !haveFailed.includes(true);
  }

  /**
   * Returns when the job was enabled, or when it was last paused if that was later. Problems before this time don't
   * count.
   */
  #countsFrom(job: JobRecord): number {
    let pausedMs = this.#pausedMs.get(job.name);
    if (pausedMs === undefined) {
      // Nobody has decided that a job needn't run if its own failures have paused it.
      pausedMs =
        this.#skippedRuns(this.#chainOf(job), ({ reason }) => reason.code === 'paused').at(-1)?.toMs ?? wallMs(0);
      this.#pausedMs.set(job.name, pausedMs);
    }
    return Math.max(job.effectiveFromMs, pausedMs);
  }

  /** Returns the selected runs of these jobs that didn't start, oldest first. */
  #skippedRuns(jobs: readonly JobRecord[], isSelected: (note: RunNote) => boolean): readonly RunNote[] {
    return jobs
      .flatMap(({ name, notesKept }) => (notesKept === 0 ? [] : this.#reads.notes(name)))
      .filter(isSelected)
      .sort((a, b) => a.toMs - b.toMs);
  }

  /**
   * Whether the job runs once after the pause, in place of these skipped runs, and should finish before the deadline.
   */
  #runsOnceAfter({ job: name, toMs }: RunNote, deadlineMs: WallMs): boolean {
    const job = this.#reads.job(name);
    if (job === undefined) return false;
    const later = [...this.#pauses.values()].filter(
      ({ untilMs, selector }) => untilMs > toMs && selectsJob(selector, job),
    );
    if (later.length === 0) {
      // This node doesn't know the pause, because it wasn't the leader at that time. So the job's runs show whether it
      // has run after the pause.
      const startsMs = this.#reads.openExecutions(name).map(({ startedAtNs }) => wallMsOf(startedAtNs));
      const endsMs = [job.lastError, job.lastSuccess].flatMap((at) => (at === null ? [] : wallMsOfInstant(at)));
      return [...startsMs, ...endsMs].some((atMs) => atMs > toMs && atMs <= deadlineMs);
    }
    // The runs were skipped by the first pause that ended after they were due, or by one that overlaps with it.
    const endMs = Math.min(...later.map(({ untilMs }) => untilMs));
    return later.some(({ fromMs, onResume }) => onResume === 'run-once' && fromMs < endMs);
  }

  /** Returns the latest time at which it was `doneBy` in the job's time zone. */
  #latestDeadline(job: JobRecord, doneBy: string, nowMs: WallMs): WallMs | null {
    return readLocalTime(doneBy, zoneOfJob(this.#reads.rules, job), nowMs, 'latest');
  }

  /** Returns the jobs that lead to this one, and the job itself. The schedule of the first one starts the chain. */
  #chainOf(job: JobRecord): readonly JobRecord[] {
    const chain: JobRecord[] = [];
    for (let next: JobRecord | undefined = job; next !== undefined && chain.length <= MAX_CHAIN; ) {
      chain.unshift(next);
      next = this.#parentOf(next);
    }
    return chain;
  }

  /**
   * Returns the first parent of a job. If some parents are disabled, returns one that shows whether the job can still
   * start: a job that waits for all of its parents can't, and any other job needs only one that is enabled.
   */
  #parentOf(job: JobRecord): JobRecord | undefined {
    const parents = this.#parentsOf(job);
    return parents.find(({ disabled }) => disabled === awaitsAll(job)) ?? parents[0];
  }

  #parentsOf(job: JobRecord): readonly JobRecord[] {
    return parentsOf(job).flatMap((name) => this.#reads.job(jobName(name)) ?? []);
  }

  /**
   * Returns when the schedules before a child can start it again. A parent that is never due again doesn't excuse the
   * child, because nobody would notice that it has stopped running.
   */
  #nextCycleMs(job: JobRecord, sinceMs: WallMs, known = new Map<JobName, WallMs>()): WallMs {
    const parents = this.#parentsOf(job);
    if (parents.length === 0) return expectedSince(this.#reads, job, sinceMs, sinceMs) ?? sinceMs;
    const times = parents.map((parent) => known.get(parent.name) ?? this.#nextCycleMs(parent, sinceMs, known));
    const nextMs = wallMs(awaitsAll(job) ? Math.max(...times) : Math.min(...times));
    known.set(job.name, nextMs);
    return nextMs;
  }

  /**
   * Returns the start of the period in which the job should have succeeded again, or null if it isn't overdue. The
   * period normally starts with the last success. If the schedule itself has a longer pause, for example at weekends,
   * it starts with the next due time instead. Jobs without a schedule have no due times, so only the last success
   * counts.
   */
  #overdueSince(job: JobRecord, overdueMs: number, nowMs: WallMs): WallMs | null {
    const sinceMs = wallMs(Math.max(job.lastDone?.atMs ?? 0, this.#countsFrom(job)));
    if (job.disabled || nowMs - sinceMs <= overdueMs) return null;
    if (job.expiresAt !== null && nowMs > wallMsOfInstant(job.expiresAt)) return null;
    const dueMs =
      job.parentJob === '' ? expectedSince(this.#reads, job, sinceMs, sinceMs) : this.#nextCycleMs(job, sinceMs);
    if (dueMs === null) return null;
    const fromMs = dueMs - sinceMs > overdueMs ? dueMs : sinceMs;
    return nowMs - fromMs > overdueMs ? fromMs : null;
  }
}

/**
 * Whether a job before the last one has had nothing to do since the work that the last one has done. Such a job polls,
 * for example for a file, and its further due times expect nothing from the jobs after it.
 */
const isFoundWorkDone = (chain: readonly JobRecord[], doneForMs: number): boolean =>
  chain
    .slice(0, -1)
    .some(
      ({ lastDone }) => lastDone !== null && lastDone.realForMs < lastDone.forMs && lastDone.realForMs <= doneForMs,
    );

/** Returns the settings of a job's alarms. Null if the job has no alarms. */
function alarmsOf({ notify }: JobRecord) {
  const [slowMs, overdueMs] = [notify?.slowAfter, notify?.overdueAfter].map(millisecondsOf);
  const doneBy = notify?.doneBy ?? null;
  if ((slowMs ?? overdueMs ?? doneBy) === null) return null;
  // Each problem is reported once, unless the job requests reminders with `notify.repeat`.
  return { slowMs: slowMs ?? null, overdueMs: overdueMs ?? null, doneBy, repeatMs: repeatMsOf(notify?.repeat) };
}

/** Returns a text that is the same each time the same alarm is raised. */
const keyOf = ({ event, sinceMs, limit, execution }: Omit<JobAlarm, 'raisedMs' | 'explanation'>): string =>
  `${event} ${limit} ${event === 'deadline' ? sinceMs : execution}`;

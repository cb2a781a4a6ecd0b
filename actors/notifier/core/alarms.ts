import {
  compareInstants,
  type JobName,
  jobName,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import { alarmNotification } from '../../../src/notifications/notifications.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import type { JobAlarm } from '../../../src/state/problems/records.ts';
import { awaitsAll, parentsOf } from '../../../src/state/runs/chains/after.ts';
import { type DelayReads, findDelayReason } from '../../../src/state/runs/explanations/delay-reason.ts';
import { isPause } from '../../../src/state/runs/reasons.ts';
import type { ExecutionRecord, RunNote } from '../../../src/state/runs/records.ts';
import { LocalTimes, readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { millisecondsOf, repeatMsOf } from './durations.ts';
import { idOf, withOutput } from './executions.ts';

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
  /** Returns the latest executions of a job, newest first. */
  latestExecutions(name: JobName): readonly ExecutionRecord[];
  pauses(): readonly SchedulePause[];
  readonly rules: Pick<JobRules, 'next' | 'defaultTimezone' | 'offsetSeconds'>;
}

export type RaisedAlarm = Notification & { readonly alarm: JobAlarm };

/** The first due time after `afterMs` that lies between `starts_at` and `expires_at`. Null if there is none. */
function findFirstDue({ rules }: Pick<AlarmReads, 'rules'>, job: JobRecord, afterMs: WallMs): WallMs | null {
  const { startsAt, expiresAt, anchorMs } = job;
  const fromMs = startsAt === null ? afterMs : wallMs(Math.max(afterMs, wallMsOfInstant(startsAt) - 1));
  const due = rules.next({ ...job, startsAt: null }, anchorMs, fromMs);
  return due === null || (expiresAt !== null && compareInstants(due, expiresAt) > 0) ? null : wallMsOfInstant(due);
}

/**
 * Finds runs that take too long, and jobs that have not succeeded for too long or by a deadline. A new leader finds
 * the alarms of the former one in the records of problems.
 *
 * Pauses: a deadline during a pause doesn't count, and neither does a run that a pause has skipped for good. If the job
 * runs once after the pause (`run-once`), this run has to meet the next deadline. Pauses are deleted when they end, so a
 * new leader only knows which runs were skipped. It assumes that they were skipped for good, unless the job has run
 * since then.
 */
export class Alarms {
  readonly #reads: AlarmReads;
  /**
   * The jobs with alarms, each with its current problems. A problem is identified by a text, such as `overdue` or the
   * ID of a slow run. Its value is the time of the last report. Null if only the former leader has checked the job.
   */
  readonly #jobs = new Map<JobName, Map<string, WallMs> | null>();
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
    if (!this.#jobs.has(name)) this.#jobs.set(name, new Map());
  }

  /**
   * Checks the next jobs, and returns a notification for each problem that has to be reported. Must be called every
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
    for (const job of jobs) if (alarmsOf(job) !== null && !this.#jobs.has(job.name)) this.#jobs.set(job.name, null);
    this.#searchedTo = jobs.at(-1)?.name ?? null;
  }

  #checkJob(name: JobName, job: JobRecord | undefined, nowMs: WallMs): readonly RaisedAlarm[] {
    const alarms = job === undefined ? null : alarmsOf(job);
    if (job === undefined || alarms === null) {
      this.#jobs.delete(name);
      this.#pausedMs.delete(name);
      return [];
    }
    const reported = this.#jobs.get(name);
    const found = new Map<string, WallMs>();
    const raised: RaisedAlarm[] = [];
    const report = (
      given: Omit<JobAlarm, 'raisedMs' | 'explanation'>,
      explain: () => string,
      execution?: ExecutionRecord,
    ): void => {
      const key = keyOf(given);
      const lastMs =
        reported === null
          ? this.#reads.raisedAlarms(name).find((one) => keyOf(one) === key)?.raisedMs
          : reported?.get(key);
      const isDue = lastMs === undefined || nowMs - lastMs >= alarms.repeatMs;
      found.set(key, isDue ? nowMs : lastMs);
      if (!isDue) return;
      const alarm = { ...given, raisedMs: nowMs, explanation: explain() };
      raised.push({
        ...alarmNotification(name, alarm, execution === undefined ? null : withOutput(execution, '')),
        alarm,
      });
    };
    if (alarms.slowMs !== null && job.executionsRunning > 0) {
      for (const record of this.#reads.openExecutions(name)) {
        const [sinceMs, execution] = [wallMsOf(record.startedAtNs), idOf(record)];
        if (nowMs > sinceMs + alarms.slowMs)
          report({ event: 'slow', sinceMs, limit: job.notify?.slowAfter ?? '', execution }, () => '', record);
      }
    }
    const missed = alarms.doneBy === null || job.disabled ? null : this.#missedDeadline(job, alarms.doneBy, nowMs);
    if (missed !== null) {
      const deadline = {
        event: 'deadline',
        sinceMs: missed.deadlineMs,
        limit: alarms.doneBy ?? '',
        execution: '',
      } as const;
      report(deadline, () => this.#delayReason(job, missed.dueMs, nowMs));
    }
    const sinceMs = alarms.overdueMs === null ? null : this.#overdueSince(job, alarms.overdueMs, nowMs);
    if (sinceMs !== null) {
      const overdue = { event: 'overdue', sinceMs, limit: job.notify?.overdueAfter ?? '', execution: '' } as const;
      report(overdue, () => this.#delayReason(job, sinceMs, nowMs));
    }
    this.#jobs.set(name, found);
    return raised;
  }

  #delayReason(job: JobRecord, sinceMs: WallMs, nowMs: WallMs): string {
    const times = new LocalTimes(zoneOfJob(this.#reads.rules, job), nowMs, 'minute');
    return findDelayReason(this.#reads, job.name, { sinceMs, nowMs, times });
  }

  /**
   * Returns the latest deadline (`notify.done_by`) if the job has missed it, and when the job was due: the job was due since the previous
   * deadline, and has not succeeded after its last due time. Otherwise returns null. For a job that is due at 23:00, a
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
    if (first.parentJob !== '' || chain.some(({ disabled }) => disabled)) return null;
    const dueAfter = (afterMs: WallMs): WallMs | null => findFirstDue(this.#reads, first, afterMs);
    const effectiveFromMs = chain.map((one) => one.effectiveFromMs);
    let dueMs = dueAfter(wallMs(Math.max(beforeMs - 1, ...effectiveFromMs, this.#lastSuccessOf(job))));
    if (dueMs === null || dueMs >= deadlineMs) return null;
    for (const note of this.#skippedRuns(chain)) {
      if (note.toMs < dueMs || this.#runsOnceAfter(note, deadlineMs)) continue;
      // A child job is skipped when its parent job ends. That is later than the time at which the first job of the
      // chain was due.
      const nextMs = dueAfter(dueMs);
      if (nextMs === null || nextMs > note.fromMs) dueMs = dueAfter(note.toMs);
      if (dueMs === null || dueMs >= deadlineMs) return null;
    }
    return { deadlineMs, dueMs };
  }

  /**
   * Returns when the job last succeeded, or 0 if it never did. If a node loses its connection, its run is recorded as
   * lost, but may still succeed. This is only stored in the execution, and its exact end is unknown.
   */
  #lastSuccessOf({ name, lastSuccess, lastError }: JobRecord): number {
    const successMs = lastSuccess === null ? 0 : wallMsOfInstant(lastSuccess);
    if (lastError === null || wallMsOfInstant(lastError) <= successMs) return successMs;
    const lost = this.#reads.latestExecutions(name).find(({ late }) => late === 'success');
    return lost === undefined ? successMs : Math.max(successMs, wallMsOf(lost.finishedAtNs));
  }

  /**
   * Returns when the job was enabled, or when it was last paused if that was later. Problems before this time don't
   * count.
   */
  #countsFrom(job: JobRecord): number {
    let pausedMs = this.#pausedMs.get(job.name);
    if (pausedMs === undefined) {
      pausedMs = this.#skippedRuns(this.#chainOf(job)).at(-1)?.toMs ?? wallMs(0);
      this.#pausedMs.set(job.name, pausedMs);
    }
    return Math.max(job.effectiveFromMs, pausedMs);
  }

  /** Returns the runs of these jobs that were skipped because of pauses, oldest first. */
  #skippedRuns(jobs: readonly JobRecord[]): readonly RunNote[] {
    return jobs
      .flatMap(({ name, notesKept }) => (notesKept === 0 ? [] : this.#reads.notes(name)))
      .filter(({ reason }) => isPause(reason))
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
    const parents = parentsOf(job).flatMap((name) => this.#reads.job(jobName(name)) ?? []);
    return parents.find(({ disabled }) => disabled === awaitsAll(job)) ?? parents[0];
  }

  /**
   * Returns the start of the period in which the job should have succeeded again, or null if it isn't overdue. The
   * period normally starts with the last success. If the schedule itself has a longer pause, for example at weekends,
   * it starts with the next due time instead. Jobs without a schedule have no due times, so only the last success
   * counts.
   */
  #overdueSince(job: JobRecord, overdueMs: number, nowMs: WallMs): WallMs | null {
    const sinceMs = wallMs(Math.max(this.#lastSuccessOf(job), this.#countsFrom(job)));
    if (job.disabled || nowMs - sinceMs <= overdueMs) return null;
    if (job.schedule === '' || job.schedule === '@manually' || job.parentJob !== '') return sinceMs;
    if (job.expiresAt !== null && nowMs > wallMsOfInstant(job.expiresAt)) return null;
    const dueMs = findFirstDue(this.#reads, job, sinceMs);
    if (dueMs === null) return null;
    const fromMs = dueMs - sinceMs > overdueMs ? dueMs : sinceMs;
    return nowMs - fromMs > overdueMs ? fromMs : null;
  }
}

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

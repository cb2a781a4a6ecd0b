import { type JobName, jobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { JobRules } from '../../../src/state/jobs/definition/job-rules.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { ALARMS_PER_JOB } from '../../../src/state/problems/limits.ts';
import type { JobAlarm } from '../../../src/state/problems/records.ts';
import { workingSinceMs } from '../../../src/state/runs/attempts/outside-progress.ts';
import { findMissedDueTime } from '../../../src/state/runs/deadlines/done-by.ts';
import { findOverdueSince } from '../../../src/state/runs/deadlines/overdue.ts';
import type { FateReads } from '../../../src/state/runs/deadlines/owed-times.ts';
import { type DelayReads, findDelayReason } from '../../../src/state/runs/explanations/delay-reason.ts';
import { firstKeys } from '../../../src/state/runs/planned/find-plan.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { LocalTimes, readLocalTime, zoneOfJob } from '../../../src/state/schedules/local-time.ts';
import { idOf } from './attempts.ts';
import { millisecondsOf, repeatMsOf } from './durations.ts';

/**
 * A new leader reads all jobs to find those with alarms, but only this many per second. That takes a few milliseconds.
 */
const JOBS_SEARCHED = 1_000;
/** Number of jobs with alarms that are checked per second. */
const JOBS_CHECKED = 256;
/** For this time after a pause, the leader remembers that it has excused the jobs that have no due times. */
const REMEMBERED_PAUSE_MS = 7 * 24 * 3_600_000;

interface AlarmReads extends DelayReads, FateReads {
  jobsAfter(name: string, limit: number): readonly JobRecord[];
  /** Returns the alarms of a job that its problems contain, and that are not over. */
  raisedAlarms(name: JobName): readonly JobAlarm[];
  openAttempts(name: JobName): readonly AttemptRecord[];
  pauses(): readonly SchedulePause[];
  readonly rules: Pick<JobRules, 'dueTimes' | 'defaultTimezone' | 'offsetSeconds'>;
}

export interface RaisedAlarm {
  readonly job: JobName;
  readonly alarm: JobAlarm;
}

/**
 * Finds runs that take too long, and jobs that have not succeeded for too long or by a deadline. The records of
 * problems show which alarms were already raised. `src/state/runs/deadlines` reads what was expected of a job.
 */
export class Alarms {
  readonly #reads: AlarmReads;
  /** The jobs with alarms. */
  readonly #jobs = new Set<JobName>();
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
    if (this.#round.length === 0) this.#round = [...new Set([...this.#jobs, ...this.#jobsWithoutInstances()])];
    const pauses = this.#reads.pauses().filter(({ fromMs }) => fromMs <= nowMs);
    this.#remember(pauses, nowMs);
    return this.#round.splice(0, JOBS_CHECKED).flatMap((name) => this.#checkJob(name, this.#reads.job(name), nowMs));
  }

  /** The deadlines of a job with `per_node` apply to its instances. If no node matches, they apply to the job itself. */
  #jobsWithoutInstances(): readonly JobName[] {
    const { state } = this.#reads;
    return firstKeys(state, 'perNodeJobs', '', Number.POSITIVE_INFINITY)
      .filter((name) => state.get('nodeTotals', name) === undefined)
      .map(jobName);
  }

  #remember(current: readonly SchedulePause[], nowMs: WallMs): void {
    for (const [id, pause] of this.#pauses) {
      if (pause.untilMs < nowMs - REMEMBERED_PAUSE_MS) this.#pauses.delete(id);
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
    const hasInstances = job?.perNode === true && this.#reads.state.get('nodeTotals', name) !== undefined;
    if (job === undefined || alarms === null || hasInstances) {
      this.#jobs.delete(name);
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
    if (slowMs !== null && job.attemptsRunning > 0) {
      const open = this.#reads.openAttempts(name).toSorted((a, b) => Number(a.startedAtNs - b.startedAtNs));
      // A problem only stores this many alarms. Further attempts are reported when these have ended.
      for (const record of open.slice(0, ALARMS_PER_JOB)) {
        const [sinceMs, attemptId] = [workingSinceMs(record, nowMs), idOf(record)];
        if (nowMs > sinceMs + slowMs)
          report({ event: 'slow', sinceMs, limit: job.notify?.slowAfter ?? '', attemptId }, () => '');
      }
    }
    const missed = alarms.doneBy === null || job.disabled ? null : this.#missedDeadline(job, alarms.doneBy, nowMs);
    if (missed !== null) {
      const { deadlineMs: sinceMs, dueMs: forMs } = missed;
      report({ event: 'deadline', sinceMs, limit: alarms.doneBy ?? '', attemptId: '', forMs }, () =>
        this.#delayReason(job, forMs, nowMs),
      );
    }
    const { overdueMs } = alarms;
    // A job stays overdue until it succeeds, which ends the alarm. Reading its runs again would change nothing.
    const stillOverdue = known.findLast(
      ({ event, limit }) => event === 'overdue' && limit === job.notify?.overdueAfter,
    );
    const isRepeatDue = stillOverdue !== undefined && nowMs - stillOverdue.raisedMs >= alarms.repeatMs;
    const needsCheck = overdueMs !== null && (stillOverdue === undefined || isRepeatDue);
    const sinceMs = needsCheck
      ? findOverdueSince(this.#reads, job, { overdueMs, nowMs }, [...this.#pauses.values()])
      : null;
    if (sinceMs !== null) {
      const overdue = { event: 'overdue', sinceMs, limit: job.notify?.overdueAfter ?? '', attemptId: '' } as const;
      report(overdue, () => this.#delayReason(job, sinceMs, nowMs));
    }
    return raised;
  }

  #delayReason(job: JobRecord, sinceMs: WallMs, nowMs: WallMs): string {
    const times = new LocalTimes(zoneOfJob(this.#reads.rules, job), nowMs, 'minute');
    return findDelayReason(this.#reads, job.name, { sinceMs, nowMs, times });
  }

  /** If the job has missed its latest deadline (`notify.done_by`), returns it, and the due time whose work is missing. */
  #missedDeadline(
    job: JobRecord,
    doneBy: string,
    nowMs: WallMs,
  ): { readonly deadlineMs: WallMs; readonly dueMs: WallMs } | null {
    const zone = zoneOfJob(this.#reads.rules, job);
    const deadlineMs = readLocalTime(doneBy, zone, nowMs, 'latest');
    // Disabling the job has ended the alarm about this deadline.
    if (deadlineMs === null || (job.lastDisabled?.untilMs ?? 0) > deadlineMs) return null;
    const beforeMs = readLocalTime(doneBy, zone, wallMs(deadlineMs - 1), 'latest') ?? deadlineMs;
    const dueMs = findMissedDueTime(this.#reads, job, { fromMs: beforeMs, toMs: deadlineMs });
    return dueMs === null ? null : { deadlineMs, dueMs };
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
const keyOf = ({ event, sinceMs, limit, attemptId }: Omit<JobAlarm, 'raisedMs' | 'explanation'>): string =>
  `${event} ${limit} ${event === 'deadline' ? sinceMs : attemptId}`;

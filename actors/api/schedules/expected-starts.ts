import { type JobName, jobName, type NodeName, type Stamp, type WallMs, wallMs } from '../../../src/common/units.ts';
import { nameForTimes } from '../../../src/state/jobs/instances/instance-reads.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import { timingText } from '../../../src/state/jobs/listed-job.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import { ignoresPauses, isRunnable } from '../../../src/state/pauses/pause-rules.ts';
import type { SchedulePause } from '../../../src/state/pauses/records.ts';
import { pausedJobKey } from '../../../src/state/pauses/schedule-pauses.ts';
import { skippedDueMs } from '../../../src/state/pauses/skipped-run.ts';
import { awaitedParents, awaitsAll, parentsOf } from '../../../src/state/runs/chains/after.ts';
import { nextAttemptOf } from '../../../src/state/runs/explanations/next-attempt.ts';
import { runLimits } from '../../../src/state/runs/limits.ts';
import { holdsPlansOf } from '../../../src/state/runs/planned/plan-holds.ts';
import { nextRetries } from '../../../src/state/runs/planned/plan-lists.ts';
import { firstPlannedTimes } from '../../../src/state/runs/planned/plan-minutes.ts';
import { awaitsItsTime } from '../../../src/state/runs/timing/held-work.ts';
import { type Outlook, openingsOf, predictStart } from '../../../src/state/runs/timing/may-start.ts';
import { startOf, usualDurations } from '../runs/attempt-texts.ts';
import { runningOf } from '../runs/why/verdict.ts';
import type { Services } from '../server/services.ts';
import { DueMinutes } from './due-minutes.ts';

export interface ExpectedStart {
  readonly atMs: WallMs;
  /**
   * - `hours`: a run that exists already waits for the hours of its job, or for its turn after they have opened.
   * - `running`: the start is in the past, but the children of the run are still to come.
   */
  readonly cause: 'schedule' | 'parents' | 'plan' | 'retry' | 'end_of_pause' | 'hours' | 'running';
  /** Whether a user has requested the run or begun its chain, so that pauses don't apply. */
  readonly ignoresPauses?: boolean;
  /** See `Run`. */
  readonly runnable?: readonly string[] | undefined;
  /** Set if the run has already begun. */
  readonly runStamp?: Stamp;
  /** Set if the node is already known. */
  readonly node?: NodeName | null;
}

interface ExpectedRuns {
  /** In chronological order. Retries and the run after a pause may be later than the period. */
  readonly starts: readonly ExpectedStart[];
  /** The starts that parents would cause if the job weren't paused. */
  readonly prevented: readonly ExpectedStart[];
  /** True if the job is triggered by one that is due every few minutes, and these runs are left out. */
  readonly isHidden: boolean;
}

/** What the schedule or the parents of a job cause. */
interface RegularRuns extends ExpectedRuns {
  /** The first time at which a pause prevents a start. */
  readonly firstPausedMs?: WallMs | undefined;
}

const none: RegularRuns = { starts: [], prevented: [], isHidden: false };

interface Period {
  readonly nowMs: WallMs;
  readonly toMs: WallMs;
  readonly hasFrequent: boolean;
}

type Sources = Pick<Services, 'state' | 'rules'>;

/** Pauses begin when they are created, so there are no gaps between them. 0 if there are none. */
const endOf = (pauses: readonly SchedulePause[]): WallMs =>
  wallMs(Math.max(0, ...pauses.map(({ untilMs }) => untilMs)));

const pausesOf = (pauses: readonly SchedulePause[], job: JobRecord): readonly SchedulePause[] =>
  pauses.filter(({ selector }) => selectsJob(selector, job));

/** Returns the time until which these pauses hold back the schedule of the job. 0 if none does. */
export const endOfPauses = (pauses: readonly SchedulePause[], job: JobRecord): WallMs => endOf(pausesOf(pauses, job));

export function outlookOf({ state, rules }: Sources, job: JobRecord, all = state.list('schedulePauses')): Outlook {
  const pauses = pausesOf(all, job);
  return {
    job,
    openings: openingsOf(rules, job),
    pausedUntilMs: endOf(pauses),
    heldUntilMs: endOf(pauses.filter((pause) => holdsPlansOf(pause, job))),
  };
}

/** A run that was planned for a past time starts as soon as it may. */
export function plannedStartMs(outlook: Outlook, atMs: WallMs, nowMs: WallMs): WallMs {
  const fromMs = wallMs(Math.max(atMs, nowMs));
  const start = predictStart(outlook, 'plan', fromMs);
  return start.type === 'starts' ? start.atMs : fromMs;
}

/** Returns the time of the earliest planned run that can start at `fromMs` or later. */
export function plansFromMs(outlook: Outlook, nowMs: WallMs, fromMs: WallMs): WallMs {
  if (plannedStartMs(outlook, nowMs, nowMs) > nowMs) return wallMs(0);
  return outlook.openings === null ? fromMs : nowMs;
}

/** Number of a parent's planned runs for which the starts of its children are predicted. It can have a million. */
const PLANS_OF_PARENT = 1_000;

/**
 * Predicts when jobs really start, which pauses, skips, plans and retries make different from their due times. The starts
 * of children are estimated from the usual durations of their parents.
 */
export class ExpectedStarts {
  readonly #sources: Sources;
  readonly #period: Period;
  readonly #usualMs: (job: JobName) => number | null;
  readonly #pauses: readonly SchedulePause[];
  readonly #parents = new Map<string, ExpectedRuns>();

  constructor(sources: Sources, period: Period) {
    this.#sources = sources;
    this.#period = period;
    this.#usualMs = usualDurations(sources.state);
    this.#pauses = sources.state.list('schedulePauses');
  }

  /** Returns the expected runs of a job. Of the starts by its own schedule, and of its planned runs, only the first `dueTimes` are included. */
  of(name: JobName, dueTimes = 1): ExpectedRuns {
    return this.#predict(name, dueTimes);
  }

  #ofParent(name: string): ExpectedRuns {
    const known = this.#parents.get(name);
    if (known !== undefined) return known;
    // Prevents endless recursion, because older releases accepted jobs that run after themselves.
    this.#parents.set(name, none);
    const runs = this.#predict(jobName(name), 'all');
    this.#parents.set(name, runs);
    return runs;
  }

  #predict(name: JobName, dueTimes: number | 'all'): ExpectedRuns {
    const job = this.#sources.state.job(name);
    if (job === undefined || job.disabled) return none;
    const pauses = pausesOf(this.#pauses, job);
    const outlook = outlookOf(this.#sources, job, pauses);
    const regular =
      parentsOf(job).length === 0 ? this.#scheduled(job, endOf(pauses), dueTimes) : this.#triggered(outlook);
    const starts = [
      ...this.#open(job),
      ...this.#planned(outlook, dueTimes === 'all' ? PLANS_OF_PARENT : dueTimes),
      ...this.#afterPause(outlook, pauses, regular),
      ...regular.starts,
    ];
    starts.sort((a, b) => a.atMs - b.atMs);
    return { starts, prevented: regular.prevented, isHidden: regular.isHidden };
  }

  #scheduled(job: JobRecord, pauseEndMs: WallMs, dueTimes: number | 'all'): RegularRuns {
    const { nowMs, toMs, hasFrequent } = this.#period;
    const { rules } = this.#sources;
    const due = new DueMinutes(rules, timingText(job), nameForTimes(this.#sources.state, job.name));
    if (dueTimes === 'all' && !hasFrequent && due.isFrequentAt(nowMs)) return { ...none, isHidden: true };
    if (isPausedByFailures(job)) return none;
    const skippedUntilMs = skippedDueMs(rules, job, nowMs) ?? job.movedUntilMs;
    const fromMs = wallMs(Math.max(nowMs, skippedUntilMs + 1));
    const [firstPausedMs] = due.between(fromMs, pauseEndMs);
    const starts: ExpectedStart[] = [];
    const freeMs = wallMs(Math.max(fromMs, pauseEndMs));
    for (const atMs of due.startsBetween(freeMs, freeMs, toMs)) {
      starts.push({ atMs, cause: 'schedule' });
      if (starts.length === dueTimes) break;
    }
    return { ...none, starts, firstPausedMs };
  }

  #triggered(outlook: Outlook): RegularRuns {
    const { job } = outlook;
    // This job only runs if another job fails, and failures can't be predicted.
    if (job.after?.on === 'failure') return none;
    const parents = parentsOf(job);
    const ends = parents.flatMap((parent) => this.#endsOf(parent, job.name));
    const awaited = awaitedParents(job)?.jobs;
    const ended = new Set(parents.filter((parent) => awaited?.includes(parent) === false));
    const starts: ExpectedStart[] = [];
    const prevented: ExpectedStart[] = [];
    for (const { parent, ...end } of ends.sort((a, b) => a.atMs - b.atMs)) {
      ended.add(parent);
      if (awaitsAll(job) && ended.size < parents.length) continue;
      ended.clear();
      const start = predictStart(outlook, 'parents', end.atMs, end.ignoresPauses);
      if (start.type === 'never') continue;
      if (start.type === 'paused' || isPausedByFailures(job)) prevented.push({ ...end, cause: 'parents' });
      else starts.push({ ...end, atMs: start.atMs, cause: 'parents' });
    }
    const isHidden = parents.some((parent) => this.#ofParent(parent).isHidden);
    return { starts, prevented, isHidden, firstPausedMs: prevented[0]?.atMs };
  }

  #endsOf(parent: string, child: JobName) {
    const tookMs = this.#usualMs(jobName(parent)) ?? 0;
    const { starts } = this.#ofParent(parent);
    // A run on several nodes can have several unfinished attempts, but only the last one triggers the children.
    const lastOfRun = new Map(starts.map((start) => [start.runStamp ?? start, start]));
    return [...lastOfRun.values()].map((start) => ({
      parent,
      atMs: wallMs(Math.max(this.#period.nowMs, start.atMs + tookMs)),
      ignoresPauses: start.runnable ? isRunnable(start.runnable, child) : start.ignoresPauses === true,
      runnable: start.runnable,
    }));
  }

  /** Yields the running attempts, and the waiting ones whose time is known. */
  *#open(job: JobRecord): Generator<ExpectedStart> {
    if (job.openRuns === 0) return;
    const { state } = this.#sources;
    const { nowMs } = this.#period;
    const known = state
      .openWork(job.name)
      .filter((work) => awaitsItsTime(work, nowMs) || nextAttemptOf(work, job, nowMs) !== null);
    const keepsNode = job.retry?.elsewhere !== true;
    for (const run of state.openRuns(job.name)) {
      const ofRun = { runStamp: run.runStamp, ignoresPauses: ignoresPauses(run), runnable: run.runnable };
      const running = runningOf(run.allAttempts);
      if (running !== undefined) yield { ...ofRun, atMs: startOf(running), cause: 'running' };
      for (const { runStamp, dueAtMs, node, reason } of known) {
        const cause = reason === 'retry' ? 'retry' : 'hours';
        if (runStamp === run.runStamp) yield { ...ofRun, atMs: dueAtMs, cause, node: keepsNode ? node : null };
      }
    }
  }

  #planned(outlook: Outlook, limit: number): readonly ExpectedStart[] {
    const { state } = this.#sources;
    const { name, retry } = outlook.job;
    const { nowMs, toMs } = this.#period;
    const period = { fromMs: plansFromMs(outlook, nowMs, nowMs), toMs };
    const startOfPlan = (atMs: WallMs): WallMs => plannedStartMs(outlook, atMs, nowMs);
    const times = firstPlannedTimes(state, state.get('jobIds', name) ?? '', period, limit).map(startOfPlan);
    const retries = nextRetries(state, name, Math.min(limit, runLimits.attemptsPerJob)).map(
      ({ runStamp, dueAtMs, node }): ExpectedStart => ({
        runStamp,
        atMs: startOfPlan(dueAtMs),
        cause: 'retry',
        node: retry?.elsewhere === true ? null : node,
        ignoresPauses: true,
      }),
    );
    return [...retries, ...times.map((atMs): ExpectedStart => ({ atMs, cause: 'plan', ignoresPauses: true }))];
  }

  /** Returns the run that makes up for paused times, or the first of the held deliveries. `pauses` select the job. */
  #afterPause(outlook: Outlook, pauses: readonly SchedulePause[], regular: RegularRuns): readonly ExpectedStart[] {
    const { job } = outlook;
    if (job.heartbeat !== null || isPausedByFailures(job)) return [];
    const { state } = this.#sources;
    // A pause still owes its run to a job that it no longer selects.
    const owing = this.#pauses.filter((pause) => state.get('pausedJobs', pausedJobKey(pause, job.name))?.isOwed);
    const atMs = wallMs(Math.max(this.#period.nowMs, endOf(pauses), endOf(owing)));
    if (regular.starts.some((start) => start.cause === 'schedule' && start.atMs === atMs)) return [];
    const { firstPausedMs = Number.POSITIVE_INFINITY } = regular;
    const willOwe = pauses.some(({ onResume, untilMs }) => onResume === 'run-once' && firstPausedMs < untilMs);
    const runsOnce = owing.length > 0 || willOwe;
    const releasesDeliveries = pauses.length > 0 && job.heldDeliveries > 0;
    if (!runsOnce && !releasesDeliveries) return [];
    const start = predictStart(outlook, releasesDeliveries ? 'held_delivery' : 'end_of_pause', atMs);
    return start.type === 'starts' ? [{ atMs: start.atMs, cause: 'end_of_pause' }] : [];
  }
}

const DAY_MS = 86_400_000;

/** The next 24 hours, with all jobs. */
export const nextDay = (nowMs: WallMs): Period => ({ nowMs, toMs: wallMs(nowMs + DAY_MS), hasFrequent: true });

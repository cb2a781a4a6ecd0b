import type { Deed, History } from './history.ts';
import { type Action, CREATED_S, type Job, msOfTime, nodeFaults, parentsOf } from './scenario.ts';

/** Time for messages and commits. */
export const SLACK_MS = 400;
/** After a fault, elections and expired leases can take this long. */
export const RECOVERY_MS = 28_000;

export type DeedOf<Type extends Action['type']> = Deed & { readonly type: Type };

/** Returns the due times between two times, if the schedule alone determines them. It has taken effect at `sinceMs`. */
export function dueTimesOf(schedule: string | undefined, sinceMs: number, untilMs: number): readonly number[] {
  const [, fixed] = /^@(?:at|after) (\S+)/.exec(schedule ?? '') ?? [];
  const [, offset, cronStep] = /^(\d+)\/(\d+) /.exec(schedule ?? '') ?? [];
  const [, interval] = /^@every (\d+)s$/.exec(schedule ?? '') ?? [];
  const firstS = Math.floor(sinceMs / 1_000);
  const isDue = (atS: number): boolean => {
    if (fixed !== undefined) return atS * 1_000 === msOfTime(fixed);
    if (interval !== undefined) return (atS - firstS) % Number(interval) === 0;
    return cronStep !== undefined && (atS - Number(offset)) % Number(cronStep) === 0;
  };
  const seconds = Array.from({ length: Math.ceil(untilMs / 1_000) - firstS - 1 }, (_, at) => firstS + 1 + at);
  return seconds.filter(isDue).map((atS) => atS * 1_000);
}

/** What users and faults have done to the jobs, and when. */
export class Timeline {
  readonly history: History;
  readonly jobs: readonly Job[];
  readonly #faults: readonly Deed[];
  readonly #dueTimes = new Map<Job, readonly number[]>();

  constructor(history: History) {
    this.history = history;
    this.jobs = history.scenario.jobs;
    this.#faults = history.deeds.filter(({ type }) => nodeFaults.some((fault) => fault === type));
  }

  job(name: string): Job {
    return this.jobs.find((job) => job.name === name) as Job;
  }

  parentsOf(job: Job): readonly Job[] {
    return parentsOf(job).map((name) => this.job(name));
  }

  /** Whether the job has a parent or a child. */
  isStep(job: Job): boolean {
    return this.parentsOf(job).length > 0 || this.jobs.some((other) => this.parentsOf(other).includes(job));
  }

  /** Returns the job, and all jobs before it. */
  lineOf(job: Job): readonly Job[] {
    return [...new Set([job, ...this.parentsOf(job).flatMap((parent) => this.lineOf(parent))])];
  }

  /** Whether one of the jobs runs after the other, or both lead to the same step or follow the same job. */
  areInOneChain(a: Job, b: Job): boolean {
    const hasBoth = (line: readonly Job[]): boolean => line.includes(a) && line.includes(b);
    return (
      this.lineOf(a).some((one) => this.lineOf(b).includes(one)) || this.jobs.some((last) => hasBoth(this.lineOf(last)))
    );
  }

  /** Returns the jobs without parents from which the runs of this one follow. */
  rootsOf(job: Job): readonly Job[] {
    return this.lineOf(job).filter((one) => parentsOf(one).length === 0);
  }

  /** Returns the actions of these types that may have concerned the job between two times. */
  deeds<const Type extends Action['type']>(
    job: Job,
    types: readonly Type[],
    fromMs = 0,
    untilMs = Number.POSITIVE_INFINITY,
  ): readonly DeedOf<Type>[] {
    return this.history.deeds.filter(
      (deed): deed is DeedOf<Type> =>
        types.includes(deed.type as Type) &&
        (('job' in deed && deed.job) || job.name) === job.name &&
        deed.atMs <= untilMs + SLACK_MS &&
        deed.untilMs >= fromMs - SLACK_MS,
    );
  }

  has(job: Job, types: readonly Action['type'][], fromMs?: number, untilMs?: number): boolean {
    return this.deeds(job, types, fromMs, untilMs).length > 0;
  }

  /** Returns the actions that were certainly in effect during this whole period. */
  covering<const Type extends Action['type']>(job: Job, types: readonly Type[], fromMs: number, untilMs = fromMs) {
    return this.deeds(job, types, fromMs, untilMs).filter(
      (deed) => deed.atMs + SLACK_MS < fromMs && untilMs < deed.untilMs - SLACK_MS,
    );
  }

  /** Returns when the faults that affect this period are over. 0 if there are none. */
  disturbedUntil(fromMs: number, untilMs: number, types: readonly Action['type'][] = nodeFaults): number {
    let overMs = 0;
    for (const { type, atMs, untilMs: mendedMs } of this.#faults)
      if (types.includes(type) && atMs <= Math.max(untilMs, overMs) + SLACK_MS && mendedMs + RECOVERY_MS >= fromMs)
        overMs = Math.max(overMs, mendedMs + RECOVERY_MS);
    return overMs;
  }

  isDisturbed(fromMs: number, untilMs: number, types?: readonly Action['type'][]): boolean {
    return this.disturbedUntil(fromMs, untilMs, types) > 0;
  }

  /** Returns the due times of a job. An interval begins anew if the schedule is changed, or a deletion is undone. */
  dueTimes(job: Job): readonly number[] {
    const known = this.#dueTimes.get(job);
    if (known !== undefined) return known;
    const dueTimes: number[] = [];
    let [schedule, sinceMs] = [job.schedule, CREATED_S * 1_000];
    for (const deed of this.deeds(job, ['edit', 'delete'])) {
      if (deed.type === 'edit' && (deed.schedule ?? schedule) === schedule) continue;
      // If each due time counts, the undo lists those that have passed in between.
      if (deed.type === 'delete' && job.latest_only === false && schedule?.startsWith('@') === false) continue;
      dueTimes.push(...dueTimesOf(schedule, sinceMs, deed.atMs));
      schedule = deed.type === 'edit' ? deed.schedule : schedule;
      sinceMs = deed.untilMs;
    }
    dueTimes.push(...dueTimesOf(schedule, sinceMs, this.history.endMs));
    const allowed = dueTimes.filter((dueMs) => this.#isInCalendars(job, dueMs));
    this.#dueTimes.set(job, allowed);
    return allowed;
  }

  #isInCalendars({ calendars = {} }: Job, dueMs: number): boolean {
    const day = dueMs < (this.history.scenario.midnightS ?? 0) * 1_000 ? 'first-day' : 'second-day';
    return calendars.only?.includes(day) !== false && calendars.except?.includes(day) !== true;
  }
}

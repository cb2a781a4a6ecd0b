import type { Process } from './history.ts';
import { hasWorked } from './runs.ts';
import { type Job, PERIOD_S, parentsOf } from './scenario.ts';
import { SLACK_MS, type Timeline } from './timeline.ts';

export const PERIOD_MS = PERIOD_S * 1_000;

const periodAt = (atMs: number): number => Math.floor(atMs / PERIOD_MS);

/** Finds out for which period commands have run, from their due times and inputs. Periods are numbered from 0. */
export class Periods {
  readonly timeline: Timeline;
  /** The commands whose inputs belong to no common period. */
  readonly mixed: Process[] = [];
  readonly #byId = new Map<string, number>();

  constructor(timeline: Timeline) {
    this.timeline = timeline;
    for (const process of timeline.history.processes.filter(({ isTrial }) => !isTrial)) {
      const period = this.#find(process);
      if (period === undefined) this.mixed.push(process);
      else this.#byId.set(process.id, period);
    }
  }

  /** Undefined if the job has parents, or its calendar leaves out the day. */
  dueMsOf(job: Job, period: number): number | undefined {
    return this.timeline.dueTimes(job).find((dueMs) => periodAt(dueMs) === period);
  }

  isHoliday(job: Job, period: number): boolean {
    return job.calendars !== undefined && this.dueMsOf(job, period) === undefined;
  }

  processesOf(job: Job, period: number): readonly Process[] {
    return this.timeline.history.processes.filter((one) => one.job === job.name && this.#byId.get(one.id) === period);
  }

  /** Returns all parents that the job has had between two times. */
  parentsBetween(job: Job, fromMs: number, untilMs: number): readonly Job[] {
    const edits = this.timeline.deeds(job, ['editJoin'], 0, untilMs);
    const first = edits.findLast(({ atMs }) => atMs < fromMs)?.after.jobs ?? parentsOf(job);
    const later = edits.flatMap(({ atMs, after }) => (atMs < fromMs ? [] : after.jobs));
    return [...new Set([...first, ...later])].map((name) => this.timeline.job(name));
  }

  /** Whether the API can mean this period by a scheduled time. That is a due time, or the time at which a cycle was complete. */
  standsFor(job: Job, period: number, scheduledMs: number): boolean {
    const { timeline } = this;
    const started = timeline.history.processes.filter((one) => one.job === job.name && one.scheduledMs === scheduledMs);
    if (started.length > 0) return started.some(({ id }) => this.#byId.get(id) === period);
    if (scheduledMs % 1_000 === 0) return periodAt(scheduledMs) === period;
    const mayArriveThen = ({ startMs, endMs }: Process): boolean =>
      endMs - 1 <= scheduledMs && scheduledMs <= Math.max(endMs + SLACK_MS, timeline.disturbedUntil(startMs, endMs));
    const results = this.parentsBetween(job, scheduledMs, scheduledMs).flatMap((one) => this.processesOf(one, period));
    return results.filter(hasWorked).some(mayArriveThen);
  }

  #find({ inputs: ids, scheduledMs }: Process): number | undefined {
    const inputs = this.timeline.history.processes.filter(({ id }) => ids.includes(id));
    if (inputs.length === 0) return periodAt(scheduledMs);
    // A parent that has a holiday can contribute its closest due time instead.
    const fitsAll = (period: number): boolean =>
      inputs.every(({ id, job }) => this.#byId.get(id) === period || this.isHoliday(this.timeline.job(job), period));
    return inputs.flatMap(({ id }) => this.#byId.get(id) ?? []).find(fitsAll);
  }
}

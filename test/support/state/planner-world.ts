import { Planner } from '../../../actors/scheduler/core/planner.ts';
import { jobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { cronExtensions } from '../../../src/schedule/cron-extensions.ts';
import { ScheduleInterner } from '../../../src/schedule/schedule.ts';
import type { JobSchedule } from '../../../src/state/machine/changes.ts';
import type { MissedItem } from '../../../src/state/runs/command-fields.ts';
import type { DueLaunch, PlannerEffect, PlannerInput } from '../../../src/state/schedules/schedule-changes.ts';
import { testZones } from './schedules.ts';

const interner = new ScheduleInterner(testZones, cronExtensions);

export const START = wallMs(Date.parse('2024-01-15T10:20:30Z'));

export function jobOf(name: string, schedule: string, fields: Partial<JobSchedule> = {}): JobSchedule {
  return {
    name: jobName(name),
    schedule,
    timezone: '',
    clockChange: null,
    calendars: null,
    hours: null,
    latestOnly: null,
    startsAt: null,
    expiresAt: null,
    catchup: null,
    tags: null,
    scheduleRevision: 1,
    effectiveFromMs: START,
    anchorMs: START,
    highWaterMs: wallMs(0),
    recordedAhead: [],
    retentionAgeMs: null,
    hasSurplus: false,
    active: true,
    ...fields,
  };
}

type Due = Extract<PlannerEffect, { type: 'due' }>;

/**
 * Connects a planner with a minimal state machine. The test takes the place of the log between them, and decides what
 * is committed or lost.
 */
export class PlannerWorld {
  readonly jobs = new Map<string, JobSchedule>();
  /** All launches that the planner has requested, as `JOB@MS`. */
  readonly handedOver: string[] = [];
  /** Due times that the state has recorded as launched, by job. */
  readonly recorded = new Map<string, number[]>();
  readonly missed: MissedItem[] = [];
  readonly effects: PlannerEffect[] = [];
  inFlight: Due[] = [];
  nowMs: WallMs = START;
  planner = new Planner(interner, START);

  /**
   * Creates a new planner, which reads everything from the state. This happens after a restart, or if another node
   * becomes leader.
   */
  restart(): void {
    this.planner = new Planner(interner, this.nowMs);
    this.scan();
  }

  scan(): void {
    this.step({ type: 'scanStarted' });
    for (const job of this.jobs.values()) this.step({ type: 'jobSet', job });
    this.step({ type: 'scanEnded' });
  }

  set(job: JobSchedule): void {
    this.jobs.set(job.name, job);
    this.step({ type: 'jobSet', job });
  }

  delete(name: string): void {
    this.jobs.delete(name);
    this.step({ type: 'jobDeleted', name: jobName(name) });
  }

  /** Changes the wall clock by `ms`, and notifies the planner. */
  pass(ms: number): Due[] {
    this.nowMs = wallMs(this.nowMs + ms);
    return this.look();
  }

  look(): Due[] {
    const before = this.inFlight.length;
    this.step({ type: 'time', nowMs: this.nowMs });
    return this.inFlight.slice(before);
  }

  /**
   * Advances the time from deadline to deadline, as the scheduler actor does. `each` is called after each of these
   * steps.
   */
  run(ms: number, each: () => void = () => undefined): void {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const deadlineMs = this.planner.nextDeadline() ?? untilMs;
      this.nowMs = wallMs(Math.min(untilMs, Math.max(deadlineMs, this.nowMs + 1)));
      this.look();
      each();
      if (this.nowMs >= untilMs) return;
    }
  }

  /** The log commits everything that is in flight, and the state applies it. */
  commit(): void {
    for (const due of this.inFlight.splice(0)) {
      for (const item of due.missed) this.#miss(item);
      for (const launch of due.launches) this.#launch(launch);
    }
  }

  lose(): void {
    this.inFlight = [];
  }

  step(input: PlannerInput): void {
    const out: PlannerEffect[] = [];
    this.planner.step(input, out);
    // The check covers all jobs. It would take too long if it ran for each of thousands of jobs that are set.
    if (input.type !== 'jobSet' || this.jobs.size < 500) this.planner.check();
    for (const effect of out) {
      this.effects.push(effect);
      if (effect.type !== 'due') continue;
      this.inFlight.push(effect);
      for (const { name, scheduledAtMs } of effect.launches) this.handedOver.push(`${name}@${scheduledAtMs}`);
    }
  }

  #launch({ name, scheduleRevision, scheduledAtMs }: DueLaunch): void {
    const job = this.jobs.get(name);
    if (job === undefined || job.scheduleRevision !== scheduleRevision) return;
    const seenMs = Math.max(job.highWaterMs, job.effectiveFromMs);
    if (scheduledAtMs <= seenMs) return;
    this.recorded.set(name, [...(this.recorded.get(name) ?? []), scheduledAtMs]);
    this.jobs.set(name, { ...job, highWaterMs: scheduledAtMs });
    this.step({ type: 'recorded', name, upToMs: scheduledAtMs });
  }

  #miss(item: MissedItem): void {
    const job = this.jobs.get(item.name);
    if (job === undefined || job.scheduleRevision !== item.scheduleRevision || item.toMs <= job.highWaterMs) return;
    this.missed.push(item);
    const changed = { ...job, highWaterMs: item.toMs };
    this.jobs.set(item.name, changed);
    // The scheduler actor also reads the job again after it was recorded as missed.
    this.step({ type: 'jobSet', job: changed });
  }
}

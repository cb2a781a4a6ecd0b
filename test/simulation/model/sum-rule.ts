import type { Contradiction, History, Process, View } from './history.ts';
import { PERIOD_MS, Periods } from './periods.ts';
import { mayBeSkippedByUser } from './reasons.ts';
import { hasWorked } from './runs.ts';
import { type Job, msOf, parentsOf, serverFaults } from './scenario.ts';
import { SLACK_MS, Timeline } from './timeline.ts';

/* The sum for hosts and joins: at each view, each due time is done, open, listed, or skipped by somebody's choice. */

type Term = 'done' | 'listed' | 'open' | 'skipped';

/** The work that one period asks of a job or an instance, at the time of one view. */
class DueWork {
  readonly job: Job;
  readonly period: number;
  readonly view: View;
  readonly #periods: Periods;
  readonly #timeline: Timeline;
  readonly #processes: readonly Process[];
  /** The due time. For a child, the beginning of the period. */
  readonly #dueMs: number;

  constructor(periods: Periods, job: Job, period: number, view: View) {
    this.job = job;
    this.period = period;
    this.view = view;
    this.#periods = periods;
    this.#timeline = periods.timeline;
    this.#processes = periods.processesOf(job, period).filter(({ startMs }) => startMs < view.atMs);
    this.#dueMs = periods.dueMsOf(job, period) ?? period * PERIOD_MS;
  }

  /** Undefined if the work has vanished. */
  get term(): Term | undefined {
    if (this.#successes.length > 0) return 'done';
    if (this.#isListed) return 'listed';
    if (this.#isOpen) return 'open';
    return this.#isSkipped ? 'skipped' : undefined;
  }

  /** A fault or a stop can keep a success from counting. */
  get countsTwice(): boolean {
    const [first, second] = this.#successes;
    if (first === undefined || first.endMs + SLACK_MS > this.view.atMs) return false;
    if (this.#timeline.isDisturbed(this.#dueMs, first.endMs)) return false;
    if (this.#timeline.has(this.job, ['stop'], first.endMs, first.endMs)) return false;
    return second !== undefined || this.#isListed;
  }

  get #successes(): readonly Process[] {
    return this.#processes.filter((one) => hasWorked(one) && one.endMs < this.view.atMs + SLACK_MS);
  }

  get #isListed(): boolean {
    const { notDone = [] } = this.view.jobs.get(this.job.name) ?? {};
    return notDone.some(({ scheduledMs }) => this.#periods.standsFor(this.job, this.period, scheduledMs));
  }

  get #isRoot(): boolean {
    return parentsOf(this.job).length === 0;
  }

  /** The work of the parents for the same period. A parent that is added after the next period excuses nothing. */
  get #inputs(): readonly DueWork[] {
    return this.#periods
      .parentsBetween(this.job, this.#dueMs, Math.min(this.view.atMs, this.#dueMs + 2 * PERIOD_MS))
      .map((parent) => new DueWork(this.#periods, parent, this.period, this.view));
  }

  /** When the work was due, or its latest command has ended. */
  get #lastEventMs(): number {
    return Math.max(this.#dueMs, ...this.#processes.map(({ endMs }) => endMs));
  }

  /** When Carillon has decided at the latest whether the work starts. */
  get #decidedMs(): number {
    const readyMs = Math.max(this.#dueMs, ...this.#inputs.flatMap((input) => [input.#lastEventMs, input.#decidedMs]));
    const waitedMs = this.#timeline.history.views.findLast((view) => this.#isUnderWayIn(view))?.atMs ?? 0;
    const lastMs = Math.max(readyMs, this.#processes.length === 0 ? waitedMs : 0);
    return Math.max(lastMs, this.#timeline.disturbedUntil(this.#dueMs, lastMs));
  }

  #isUnderWayIn({ jobs }: View): boolean {
    const { underWayMs = [] } = jobs.get(this.job.name) ?? {};
    return underWayMs.some((scheduledMs) => this.#periods.standsFor(this.job, this.period, scheduledMs));
  }

  get #isOpen(): boolean {
    const { atMs } = this.view;
    if (atMs < this.#dueMs || this.#isUnderWayIn(this.view) || Math.abs(atMs - this.#lastEventMs) < SLACK_MS)
      return true;
    if (this.#processes.length > 0) return false;
    // A new leader needs some time to catch up.
    if (this.#isRoot) return atMs < this.#timeline.disturbedUntil(this.#dueMs, this.#dueMs, serverFaults);
    return this.#inputs.some((input) => input.#isOpen) || atMs < this.#awaitsResultUntilMs;
  }

  /** A join waits as long as `within` for a parent that has given it no result, which includes one that it has gained later. */
  get #awaitsResultUntilMs(): number {
    if (this.job.after === undefined) return 0;
    const edits = this.#timeline.deeds(this.job, ['editJoin'], this.#dueMs, this.#decidedMs);
    const mayLackResult = edits.length > 0 || this.#inputs.some((input) => input.#isDisabled);
    if (!mayLackResult) return 0;
    const withinMs = msOf(this.job.after.within ?? '12h');
    const deadlinesMs = this.#inputs.map((input) => input.#lastEventMs + withinMs);
    const parents = this.#inputs.map(({ job }) => job.name);
    // If a parent is running when the time is up, the join waits for its end, and looks again within the same time.
    const running = this.#timeline.history.processes.filter(
      ({ job, startMs, endMs }) => parents.includes(job) && deadlinesMs.some((atMs) => startMs < atMs && atMs < endMs),
    );
    const untilMs = Math.max(this.#decidedMs, ...running.map(({ endMs }) => endMs)) + withinMs + 1_000;
    return Math.max(untilMs, this.#timeline.disturbedUntil(untilMs, untilMs, serverFaults));
  }

  get #isDisabled(): boolean {
    return this.#processes.length === 0 && this.#timeline.has(this.job, ['disable'], this.#dueMs, this.#decidedMs);
  }

  get #isSkipped(): boolean {
    if (this.#isSettled || this.#isLeftOut) return true;
    const passesOn = (input: DueWork): boolean =>
      input.#successes.length === 0 && input.#isSkipped && (!input.#isDisabled || this.#mayBeLedBy(input.job));
    return this.#processes.length === 0 && this.#inputs.some(passesOn);
  }

  /** A disabled leader begins no cycle. Any other disabled parent blocks it. */
  #mayBeLedBy({ name, calendars }: Job): boolean {
    const edits = this.#timeline.deeds(this.job, ['editJoin'], 0, this.#decidedMs);
    const orders = [parentsOf(this.job), ...edits.map(({ after }) => after.jobs)];
    return calendars !== undefined || orders.some(([first]) => first === name);
  }

  /** Whether a person, or a later success with `latest_only`, has said that the work is no longer needed. */
  get #isSettled(): boolean {
    const { job, view } = this;
    if (this.#timeline.has(job, ['dismiss'], this.#processes[0]?.endMs ?? this.#dueMs, view.atMs)) return true;
    const later = periodsUntil(view).filter((period) => period > this.period);
    return (
      job.latest_only === true &&
      later.some((period) => new DueWork(this.#periods, job, period, view).#successes.length > 0)
    );
  }

  /** Whether an action, a calendar or `concurrency` has kept the work from starting or finishing. */
  get #isLeftOut(): boolean {
    const { job } = this;
    const timeline = this.#timeline;
    const mayBeReplaced = this.#isRoot && job.concurrency === 'replace';
    const isStopped = ({ end, startMs, endMs }: Process): boolean => {
      // Carillon can still stop an attempt whose host has crashed, until it counts as lost.
      const knownMs = Math.max(endMs, timeline.disturbedUntil(startMs, endMs));
      const isWanted = mayBeReplaced || timeline.has(job, ['stop'], startMs, knownMs);
      return isWanted && (end === 'stopped' || end === 'vanished');
    };
    if (this.#processes.length > 0) return this.#processes.some(isStopped);
    const untilMs = Math.max(this.#decidedMs, this.#awaitsResultUntilMs);
    if (timeline.has(job, ['pause', 'disable'], this.#dueMs, untilMs)) return true;
    if (!this.#isRoot) return false;
    return (
      this.#periods.isHoliday(job, this.period) || mayBeSkippedByUser(timeline, job, this.#dueMs) || this.#overlaps
    );
  }

  /** `Books` checks that the reason in such a note was true. */
  get #overlaps(): boolean {
    const { name, concurrency } = this.job;
    // After an outage, several due times are launched together, and the latest replaces the others without a note.
    if (concurrency === 'replace' && this.#timeline.isDisturbed(this.#dueMs, this.#dueMs)) return true;
    const notes = this.#timeline.history.notes.filter(({ job, state }) => job === name && state === 'skipped');
    return concurrency !== undefined && notes.some(({ fromMs, toMs }) => fromMs <= this.#dueMs && this.#dueMs <= toMs);
  }
}

/** The jobs are created in the middle of period 0. */
const periodsUntil = ({ atMs }: View): readonly number[] =>
  Array.from({ length: Math.floor(atMs / PERIOD_MS) }, (_, at) => at + 1);

/** Yields the work of each job and period, at each view. */
export function* dueWorkIn(periods: Periods): Generator<DueWork> {
  const { history, jobs } = periods.timeline;
  const isWhole = (period: number): boolean => (period + 1) * PERIOD_MS <= history.endMs;
  for (const view of history.views)
    for (const job of jobs)
      for (const period of periodsUntil(view).filter(isWhole)) yield new DueWork(periods, job, period, view);
}

const sumRules = {
  vanished: 'a due time is neither done, open, listed nor skipped by choice',
  doubled: 'a due time is done twice, or is both done and listed',
  mixed: 'a run has inputs from different periods',
} as const;

/** The history must have instances in the place of its jobs with `per_node`. */
export function* checkSum(history: History): Generator<Contradiction> {
  const periods = new Periods(new Timeline(history));
  for (const { job, startMs } of periods.mixed)
    yield { rule: sumRules.mixed, details: `${job} at ${Math.round(startMs)}` };
  for (const work of dueWorkIn(periods)) {
    const details = `${work.job.name} for ${work.period * PERIOD_MS} at ${Math.round(work.view.atMs)}`;
    if (work.term === undefined) yield { rule: sumRules.vanished, details };
    if (work.countsTwice) yield { rule: sumRules.doubled, details };
  }
}

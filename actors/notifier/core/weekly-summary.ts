import { type JobName, jobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { DeliveryEnd } from '../../../src/notifications/outbox.ts';
import { titleOfProblem } from '../../../src/notifications/problem-titles.ts';
import { selectsJob } from '../../../src/state/jobs/job-selector.ts';
import { scanInSlices } from '../../../src/state/machine/table-slices.ts';
import { WEEKLY_SUMMARY } from '../../../src/state/problems/apply-told.ts';
import { jobOfCause, withoutJobNames } from '../../../src/state/problems/causes.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import {
  jobsOf,
  lastsWithoutJobs,
  openProblems,
  openSince,
  seenWith,
  validAcknowledgement,
} from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, Problem } from '../../../src/state/problems/records.ts';
import { expiryOf, NEVER_MS } from '../../../src/state/runs/not-done/expiry.ts';
import { notDoneParts } from '../../../src/state/runs/not-done/long-lists.ts';
import type { LocalTimes } from '../../../src/state/schedules/local-time.ts';
import type { AddressedLetter } from './effects.ts';
import type { Listener } from './listeners.ts';
import type { NewsSources } from './untold-events.ts';

const HOUR_MS = 3_600_000;
const WEEK_MS = 7 * 24 * HOUR_MS;
/** The first Monday of the Unix epoch, at 09:00. */
const FIRST_DUE_MS = (4 * 24 + 9) * HOUR_MS;
/** A new leader first waits for the records of the former one, and for its own search for problems. */
const HANDOVER_MS = 60_000;
const LISTED_LINES = 40;
/** Number of jobs that are read each second. */
const JOBS_PER_STEP = 1_000;

type Sources = Pick<NewsSources, 'state' | 'recipients' | 'audiencesOf' | 'labelOf' | 'job'> & {
  defaultListeners(): readonly Listener[];
};

/** The lines for each person, by the hash of its address. */
type Lines = ReadonlyMap<string, string[]>;

/** Each Monday morning, tells the default emails and chats what has been open for over a day. */
export class WeeklySummary {
  readonly #sources: Sources;
  #notBeforeMs = 0;
  /** The due time for which this leader has looked at all recipients. */
  #handledMs = 0;
  #work: Generator<void, readonly AddressedLetter[]> | null = null;
  readonly #sending = new Set<string>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Must be called when this node becomes the leader, and when the clock was changed. */
  begin(nowMs: WallMs): void {
    this.#notBeforeMs = nowMs + HANDOVER_MS;
    this.#handledMs = 0;
    this.#work = null;
  }

  /** Must be called every second while this node leads, and its clock is settled. */
  takeDue(nowMs: WallMs): readonly AddressedLetter[] {
    this.#work ??= this.#findWork(nowMs);
    const step = this.#work?.next();
    if (step?.done !== true) return [];
    this.#work = null;
    return step.value;
  }

  #findWork(nowMs: WallMs): Generator<void, readonly AddressedLetter[]> | null {
    const { state, labelOf, recipients } = this.#sources;
    const people = this.#sources.defaultListeners().filter(({ isPerson }) => isPerson);
    if (people.length === 0 || nowMs < this.#notBeforeMs) return null;
    const isOn = state.single('hasWeeklySummary') !== false;
    const { times } = labelOf(jobName(''));
    if (!isOn || times === null) return null;
    const dueMs = nowMs - ((nowMs + times.zone.offsetMs(nowMs) - FIRST_DUE_MS) % WEEK_MS);
    if (isSameWeek(dueMs, this.#handledMs)) return null;
    this.#handledMs = dueMs;
    const untold = people.filter(
      ({ hash }) => !this.#sending.has(hash) && !isSameWeek(dueMs, recipients.last(WEEKLY_SUMMARY, hash)?.sentMs ?? 0),
    );
    return untold.length === 0 ? null : this.#write(untold, wallMs(Math.round(dueMs)), nowMs, times);
  }

  *#write(
    people: readonly Listener[],
    dueMs: WallMs,
    nowMs: WallMs,
    times: LocalTimes,
  ): Generator<void, readonly AddressedLetter[]> {
    const lines: Lines = new Map(people.map(({ hash }) => [hash, []]));
    const beforeMs = dueMs - problemLimits.longOpenMs;
    yield* this.#addProblems(lines, beforeMs, nowMs, times);
    yield* this.#addHolds(lines, beforeMs, times);
    yield* this.#addOwedWork(lines, beforeMs, times);
    return people.flatMap((person) => this.#letterOf(person, lines.get(person.hash) ?? [], dueMs, times));
  }

  /** Returns the lines of those people whom a job notifies. */
  #linesFor(lines: Lines, job: JobName): readonly string[][] {
    return this.#sources
      .audiencesOf(job)
      .map(({ listener }) => lines.get(listener.hash))
      .filter((own) => own !== undefined);
  }

  *#addProblems(lines: Lines, beforeMs: number, nowMs: WallMs, times: LocalTimes): Generator<void> {
    const { state } = this.#sources;
    const isOld = (problem: Problem): boolean =>
      openSince(problem) <= beforeMs ||
      (problem.downTags !== null && problem.lastMs - openSince(problem) >= problemLimits.longOpenMs);
    let read = 0;
    for (const problem of openProblems(state).filter(isOld)) {
      const isSnoozed = (job: JobName): boolean => validAcknowledgement(problem, [job], nowMs)?.untilMs != null;
      const ownJob = jobOfCause(problem.cause);
      const readers = ownJob === undefined ? [...lines.values()] : this.#linesFor(lines, ownJob);
      const isForAll = lastsWithoutJobs(problem) && !isSnoozed(ownJob ?? jobName(''));
      const jobs = new Map<string[], AffectedJob[]>(isForAll ? readers.map((own) => [own, []]) : []);
      for (const affected of jobsOf(state, problem.id).filter(({ job, end }) => end === null && !isSnoozed(job))) {
        for (const own of this.#linesFor(lines, affected.job)) {
          const known = jobs.get(own) ?? [];
          jobs.set(own, known);
          known.push(affected);
        }
        read += 1;
        if (read % JOBS_PER_STEP === 0) yield;
      }
      for (const [own, affected] of jobs) own.push(describeProblem(problem, affected, times));
    }
  }

  *#addHolds(lines: Lines, beforeMs: number, times: LocalTimes): Generator<void> {
    const { state } = this.#sources;
    for (const { node, sinceMs } of [...scanInSlices(state, 'cordons', '', JOBS_PER_STEP)].flat())
      if (sinceMs <= beforeMs)
        for (const own of lines.values()) own.push(`Node ${node} has been cordoned since ${times.at(sinceMs)}`);
    const pauses = [...scanInSlices(state, 'schedulePauses', '', JOBS_PER_STEP)]
      .flat()
      .filter(({ fromMs, isEnded }) => fromMs <= beforeMs && !isEnded);
    const told = new Map(pauses.map((pause) => [pause, new Set<string[]>()]));
    for (const jobs of pauses.length === 0 ? [] : scanInSlices(state, 'jobs', '', JOBS_PER_STEP)) {
      for (const [{ selector }, readers] of told)
        for (const job of jobs.filter((one) => selectsJob(selector, one)))
          for (const own of this.#linesFor(lines, job.name)) readers.add(own);
      yield;
    }
    for (const [{ fromMs, untilMs, reason }, readers] of told)
      for (const own of readers)
        own.push(`Jobs are paused from ${times.at(fromMs)} until ${times.at(untilMs)}${reason && `: ${reason}`}`);
  }

  *#addOwedWork(lines: Lines, beforeMs: number, times: LocalTimes): Generator<void> {
    let read = 0;
    const byJob = new Map<JobName, { readonly runs: number; readonly sinceMs: WallMs }>();
    for (const runs of notDoneParts(this.#sources.state)) {
      const job = runs[0] && this.#sources.job(runs[0].job);
      // Work that is about to expire needs nobody.
      const owed = runs.filter((run) => expiryOf(job, run) === NEVER_MS);
      const [first] = owed;
      if (first !== undefined) {
        const known = byJob.get(first.job) ?? { runs: 0, sinceMs: first.atMs };
        const sinceMs = wallMs(Math.min(first.atMs, known.sinceMs));
        byJob.set(first.job, { runs: known.runs + owed.length, sinceMs });
      }
      read += 1;
      if (read % JOBS_PER_STEP === 0) yield;
    }
    for (const [job, { runs, sinceMs }] of byJob) {
      if (sinceMs > beforeMs) continue;
      const count = runs === 1 ? '1 run is not done, from' : `${runs} runs are not done, since`;
      for (const own of this.#linesFor(lines, job)) own.push(`${job}: ${count} ${times.at(sinceMs)}`);
      read += 1;
      if (read % JOBS_PER_STEP === 0) yield;
    }
  }

  #letterOf(
    { recipient, hash }: Listener,
    lines: readonly string[],
    dueMs: WallMs,
    times: LocalTimes,
  ): readonly AddressedLetter[] {
    if (lines.length === 0) return [];
    const subject = 'Weekly summary:';
    const summary = `${lines.length === 1 ? '1 item has' : `${lines.length} items have`} been open for over a day (times in ${times.zone.name})`;
    const list = {
      title: subject,
      jobs: [],
      lines: lines.slice(0, LISTED_LINES),
      headlines: [],
      count: lines.length,
      page: 'ui/problems',
    };
    const notification = {
      event: 'failure',
      job: jobName('weekly-summary'),
      subject,
      summary,
      headline: () => summary,
      output: '',
      run: null,
      list,
    } as const;
    this.#sending.add(hash);
    const settled = (end: DeliveryEnd, nowMs: WallMs): [] => {
      this.#sending.delete(hash);
      const told = {
        problem: WEEKLY_SUMMARY,
        recipient: hash,
        sentMs: dueMs,
        revision: 0,
        messages: 1,
        isOver: false,
        allClears: 0,
        thread: '',
      };
      if (end === 'delivered') this.#sources.recipients.record(told, recipient);
      else this.begin(wallMs(nowMs + HOUR_MS));
      return [];
    };
    return [{ recipient, notification, settled }];
  }
}

/** A change of the offset from UTC moves the due time of a week by some hours. */
const isSameWeek = (oneMs: number, otherMs: number): boolean => Math.abs(oneMs - otherMs) < WEEK_MS / 2;

function describeProblem(problem: Problem, jobs: readonly AffectedJob[], times: LocalTimes): string {
  const title = titleOfProblem(
    jobs.length === 0 ? { ...problem, cause: withoutJobNames(problem.cause) } : seenWith(problem, jobs),
    times,
  );
  const [first] = jobs;
  const names = first === undefined ? '' : `${first.job}${jobs.length > 1 ? ` and ${jobs.length - 1} more` : ''}: `;
  return `${names}${title} (since ${times.at(openSince(problem))}${problem.acknowledgements.length > 0 ? ', acknowledged' : ''})`;
}

import { type JobName, jobName, type WallMs } from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import { withRemark } from '../../../src/notifications/notifications.ts';
import { pageOfProblem, titleOfCause } from '../../../src/notifications/problem-titles.ts';
import { isUpgradingFrom013 } from '../../../src/state/machine/command-levels.ts';
import { kindOf } from '../../../src/state/problems/causes.ts';
import { openSince, RECORDS_PER_SLICE } from '../../../src/state/problems/problem-reads.ts';
import type { Problem } from '../../../src/state/problems/records.ts';
import { DueProblems, pauseAfterEndMs } from './due-problems.ts';
import type { AddressedLetter } from './effects.ts';
import { findIncidents, type Incident, type IncidentSources, type Incidents, mayBeIncident } from './incidents.ts';
import { NODE_DOWN_MS } from './news.ts';
import { writeSentence } from './notice-texts.ts';
import { PendingMessages } from './pending-messages.ts';
import { SCANNED_JOBS } from './problem-scans.ts';
import { writeEvent } from './problem-texts.ts';

/** Opens and resolves the incidents of programs. What each has been told is in the replicated state. */
export class IncidentMessages {
  readonly due: DueProblems;
  readonly pending = new PendingMessages<true>();
  readonly #sources: IncidentSources;
  /** The problems whose jobs are being read, oldest first. */
  readonly #scans = new Map<string, Generator<number, Incidents>>();

  constructor(sources: IncidentSources) {
    this.#sources = sources;
    this.due = new DueProblems(sources.state, Number.POSITIVE_INFINITY);
  }

  /** Returns the messages that are due. Must be called every second while this node leads. */
  takeDue(nowMs: WallMs, isClockSettled: boolean): readonly AddressedLetter[] {
    // A leader of the previous release wouldn't resolve the incidents.
    if (isUpgradingFrom013(this.#sources.state)) return [];
    this.pending.endPauses(nowMs);
    for (const problem of this.due.take(nowMs, isClockSettled).filter(mayBeIncident)) {
      if (this.#scans.has(problem.id)) this.due.examineAt(problem.id, nowMs);
      else this.#scans.set(problem.id, findIncidents(this.#sources, problem));
    }
    const letters: AddressedLetter[] = [];
    let jobsRead = 0;
    // Each problem gets at least one slice, so that a large one doesn't delay the others.
    for (const [id, scan] of this.#scans) {
      let step = scan.next();
      for (; step.done !== true && (step.value < RECORDS_PER_SLICE || jobsRead < SCANNED_JOBS); step = scan.next())
        jobsRead += step.value;
      if (step.done !== true) continue;
      this.#scans.delete(id);
      letters.push(...this.#examine(id, step.value, nowMs));
    }
    return letters;
  }

  /** Leaves the waiting problems to the next leader. */
  end(): void {
    this.due.takeAll();
    this.#scans.clear();
  }

  #examine(id: string, incidents: Incidents, nowMs: WallMs): readonly AddressedLetter[] {
    const problem = this.#sources.state.get('problems', id);
    if (problem === undefined) return [];
    return [...incidents.values()].flatMap((incident) => this.#letterOf(problem, incident, nowMs) ?? []);
  }

  #letterOf(problem: Problem, incident: Incident, nowMs: WallMs): AddressedLetter | null {
    const { id } = problem;
    const { hash, topics } = incident.listener;
    // The problem is examined again when the earlier message has arrived.
    if (this.pending.sending(id, hash) !== undefined) return null;
    const last = this.#sources.recipients.last(id, hash);
    const openAs = last?.isOver === false ? last.incident : undefined;
    const lasts = incident.lasts && problem.resolvedMs === null;
    const dueMs = openAs === undefined ? openingMs(problem, incident) : 0;
    const isNews = openAs === undefined ? lasts : !lasts && topics.has('recovery');
    if (!isNews) return null;
    const waitUntilMs = Math.max(dueMs, this.pending.retryMs(id, hash) ?? 0);
    if (waitUntilMs > nowMs) {
      this.due.examineAt(id, waitUntilMs);
      return null;
    }
    const job = openAs ?? incident.first?.job ?? nameOf(problem, jobName(''));
    const text = openAs === undefined ? this.#writeOpening(problem, incident) : writeEnd(problem);
    const notification = { ...text, job, knownAs: nameOf(problem, job), problems: [id], isIncident: true } as const;
    return this.#send(problem, incident, notification, nowMs);
  }

  #writeOpening({ id, cause }: Problem, { first, jobs }: Incident): Omit<Notification, 'job'> {
    const title = titleOfCause(cause);
    if (first?.event === undefined)
      return { event: first === undefined ? 'failure' : 'not_run', ...writeSentence(title, pageOfProblem(id)) };
    const written = writeEvent(this.#sources, first.event);
    const remarks = [...(kindOf(cause) === 'node' ? [title] : []), ...(jobs > 1 ? [`${jobs} jobs are affected`] : [])];
    const text = remarks.length === 0 ? written : withRemark(written, remarks.join('; '));
    return { ...text, event: first.event.type === 'slow' ? 'slow' : 'not_run' };
  }

  #send(
    { id, revision }: Problem,
    { listener }: Incident,
    notification: Notification,
    sentMs: WallMs,
  ): AddressedLetter {
    const { recipient, hash } = listener;
    const { recipients } = this.#sources;
    this.pending.begin(id, hash, true);
    return {
      recipient,
      notification,
      settled: (end, nowMs) => {
        const retryMs = nowMs + pauseAfterEndMs[end];
        this.pending.end(id, hash, retryMs, nowMs);
        this.due.examineAt(id, retryMs);
        if (end !== 'delivered') return [];
        const { job, event } = notification;
        const { messages = 0, allClears = 0 } = recipients.last(id, hash) ?? {};
        const isOver = event === 'recovery';
        const counts = { messages: messages + 1, allClears: allClears + Number(isOver) };
        recipients.record(
          { problem: id, recipient: hash, revision, sentMs, isOver, thread: '', ...counts, incident: job },
          recipient,
          job,
        );
        return [];
      },
    };
  }
}

/** Infinite if the program hears of all these jobs in another way. */
function openingMs(problem: Problem, { jobs, hasDeadNode }: Incident): number {
  if (jobs > 0) return 0;
  return hasDeadNode === true ? openSince(problem) + NODE_DOWN_MS : Number.POSITIVE_INFINITY;
}

/** The names of jobs contain no colon, so the recovery of a job never resolves this incident, nor the reverse. */
const nameOf = ({ id, cause }: Problem, firstJob: JobName): JobName =>
  jobName(kindOf(cause) === 'node' && cause.key !== '' ? `node:${cause.key}` : `${firstJob}:${id}`);

const writeEnd = ({ id, cause }: Problem): Omit<Notification, 'job'> => ({
  event: 'recovery',
  ...writeSentence(`Resolved: ${titleOfCause(cause)}`, pageOfProblem(id)),
});

import type { WallMs } from '../../../src/common/units.ts';
import { wallMs } from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import { withRemark } from '../../../src/notifications/notifications.ts';
import { currentName } from '../../../src/state/jobs/former-names.ts';
import type { JobEvent } from '../../../src/state/problems/job-events.ts';
import { jobSlices, jobsOf, partKey, RECORDS_PER_SLICE } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob } from '../../../src/state/problems/records.ts';
import { DueProblems, pauseAfterEndMs } from './due-problems.ts';
import { type Effect, FRESH_MS, type Letter } from './effects.ts';
import { belongsToIncident, isNews, knownNameOf, wantsOnlyFirstMiss } from './news.ts';
import { SCANNED_JOBS } from './problem-scans.ts';
import { writeEvent } from './problem-texts.ts';
import type { Audience } from './told-jobs.ts';
import { type NewsSources, untoldEvents, withholdIfOutdated } from './untold-events.ts';

/**
 * Maximum number of messages to one program that are in the outbox. The others wait here, where each problem takes its turn.
 * So ten thousand failures with one cause don't delay the message about another one.
 */
const ACTIVE_PER_RECIPIENT = 100;
/** Maximum number of events that wait for one program. If there are more, it only gets the latest ones of each job. */
const WAITING_PER_RECIPIENT = 50_000;

interface Candidate {
  readonly audience: Audience;
  readonly event: JobEvent;
  /** When the event was known to be true. */
  readonly seenMs: WallMs;
}

/** The events for one program. `waiting`: by problem, in the order of their turns. */
interface Backlog {
  readonly waiting: Map<string | undefined, Candidate[]>;
  size: number;
  active: number;
}

/** Sends each event in a message of its own. */
export class EventMessages {
  readonly due: DueProblems;
  readonly #sources: NewsSources;
  readonly #backlogs = new Map<string, Backlog>();
  /** The remaining jobs of the large problems that are being examined. */
  readonly #scans = new Map<string, Iterator<readonly AffectedJob[], void>>();

  constructor(sources: NewsSources) {
    this.#sources = sources;
    this.due = new DueProblems(sources.state);
  }

  /** Returns the messages to a program after an event. The earlier events of the job that it has missed come first. */
  occurred(audience: Audience, event: JobEvent, nowMs: WallMs): readonly Effect[] {
    const { problem, job, order } = event;
    const affected = problem === undefined ? undefined : this.#sources.state.get('affectedJobs', partKey(problem, job));
    const missed =
      problem === undefined || affected === undefined ? [] : this.#untold(audience, { problem, affected }, nowMs);
    for (const one of [...missed.filter((earlier) => earlier.order < order), event])
      this.#add({ audience, event: one, seenMs: nowMs });
    return this.#next(audience.listener.hash, nowMs);
  }

  /** Returns the messages that an earlier attempt or the former leader has not delivered. Must be called every second. */
  takeDue(nowMs: WallMs, isClockSettled: boolean): readonly Effect[] {
    const { state } = this.#sources;
    for (const { id, jobs } of this.due.take(nowMs, isClockSettled)) {
      if (jobs <= SCANNED_JOBS) this.#addUntold(id, jobsOf(state, id), nowMs);
      else if (this.#scans.has(id)) this.due.examineAt(id, nowMs);
      else this.#scans.set(id, jobSlices(state, id));
    }
    this.#continueScan(nowMs);
    return [...this.#backlogs.keys()].flatMap((hash) => this.#next(hash, nowMs));
  }

  #continueScan(nowMs: WallMs): void {
    const [oldest] = this.#scans;
    if (oldest === undefined) return;
    const [problem, slices] = oldest;
    for (let read = 0; read < SCANNED_JOBS && this.#scans.has(problem); read += RECORDS_PER_SLICE) {
      const slice = slices.next();
      if (slice.done === true) this.#scans.delete(problem);
      else this.#addUntold(problem, slice.value, nowMs);
    }
  }

  #addUntold(problem: string, jobs: readonly AffectedJob[], nowMs: WallMs): void {
    for (const affected of jobs) {
      for (const audience of this.#sources.audiencesOf(affected.job)) {
        const events = audience.listener.isPerson ? [] : this.#untold(audience, { problem, affected }, nowMs);
        for (const event of events) this.#add({ audience, event, seenMs: wallMs(0) });
      }
    }
  }

  /** Leaves the waiting events to the next leader. */
  end(): void {
    this.due.takeAll();
    this.#scans.clear();
    for (const backlog of this.#backlogs.values()) {
      backlog.waiting.clear();
      backlog.size = 0;
    }
  }

  #untold(audience: Audience, part: Parameters<typeof untoldEvents>[1], nowMs: WallMs): readonly JobEvent[] {
    return untoldEvents(this.#sources, part, audience.listener, this.#sources.told.expected(audience), nowMs);
  }

  #add(candidate: Candidate): void {
    const { hash } = candidate.audience.listener;
    const { problem } = candidate.event;
    const backlog: Backlog = this.#backlogs.get(hash) ?? { waiting: new Map(), size: 0, active: 0 };
    this.#backlogs.set(hash, backlog);
    if (backlog.size >= WAITING_PER_RECIPIENT) this.#postpone(backlog, 0);
    const candidates = backlog.waiting.get(problem) ?? [];
    candidates.push(candidate);
    backlog.waiting.set(problem, candidates);
    backlog.size += 1;
  }

  /** Drops the waiting events. Their problems still have the latest ones. */
  #postpone(backlog: Backlog, untilMs: number): void {
    for (const problem of backlog.waiting.keys()) if (problem !== undefined) this.due.examineAt(problem, untilMs);
    backlog.waiting.clear();
    backlog.size = 0;
  }

  #next(hash: string, nowMs: WallMs): readonly Effect[] {
    const backlog = this.#backlogs.get(hash);
    if (backlog === undefined) return [];
    const effects: Effect[] = [];
    for (const [problem, candidates] of backlog.waiting) {
      if (backlog.active >= ACTIVE_PER_RECIPIENT) break;
      const candidate = candidates.shift();
      if (candidate === undefined) break;
      backlog.size -= 1;
      // The loop gets to this problem again after the others.
      backlog.waiting.delete(problem);
      if (candidates.length > 0) backlog.waiting.set(problem, candidates);
      const letter = this.letterOf(candidate, nowMs);
      if (letter === null) continue;
      backlog.active += 1;
      const settled: Letter['settled'] = (end, atMs) => {
        letter.settled?.(end, atMs);
        backlog.active -= 1;
        const retryMs = atMs + pauseAfterEndMs[end];
        if (end === 'failed') this.#postpone(backlog, retryMs);
        if ((end === 'failed' || end === 'refused') && problem !== undefined) this.due.examineAt(problem, retryMs);
        return this.#next(hash, atMs);
      };
      effects.push({ type: 'notify', recipient: candidate.audience.listener.recipient, ...letter, settled });
    }
    if (backlog.size + backlog.active === 0) this.#backlogs.delete(hash);
    return effects;
  }

  /** Returns the message about an event, if it is news. From then on, it counts as being on its way. */
  letterOf({ audience, event, seenMs }: Candidate, sentMs: WallMs): Letter | null {
    const sources = this.#sources;
    const { listener } = audience;
    const told = sources.told.expected(audience);
    if (!isNews(event, listener, told)) return null;
    const job = currentName(sources.state, event.job);
    const knownAs = knownNameOf(event, listener, told);
    const written = writeEvent(sources, { ...event, job });
    const isNotRun = event.type === 'missed' && wantsOnlyFirstMiss(listener);
    const notification = {
      ...written,
      ...(isNotRun &&
        ({ event: 'not_run', hint: 'Further ones are not reported until the job has run again.' } as const)),
      ...(knownAs !== job && belongsToIncident(event, listener) && { knownAs }),
    };
    const current = (nowMs: WallMs): Notification | null => {
      // A program that gets a failure, its recovery and the next failure within a moment still ends with the truth.
      const isFresh = Math.abs(nowMs - seenMs) <= FRESH_MS;
      if (isFresh && (event.type !== 'recovery' || event.failures.count > 0)) return notification;
      if (withholdIfOutdated(sources, event, nowMs)) return null;
      if (!this.#hasSucceededSince(event)) return notification;
      // A ping can't say that. Unless it has kept its place in the outbox, the ping for the success has overtaken it.
      return listener.recipient.type === 'ping' && sentMs - seenMs > FRESH_MS
        ? null
        : withRemark(notification, 'it has succeeded since');
    };
    const record = sources.told.send(audience, event);
    return {
      notification,
      current,
      settled(end, nowMs) {
        record(end, nowMs);
        if (end === 'delivered' && event.problem !== undefined)
          sources.recipients.recordEvent(event.problem, audience, nowMs);
        return [];
      },
    };
  }

  #hasSucceededSince(event: JobEvent): boolean {
    if (event.type !== 'failure' && event.type !== 'missed' && event.type !== 'deadline') return false;
    const job = this.#sources.job(currentName(this.#sources.state, event.job));
    const atMs = 'alarm' in event ? event.alarm.raisedMs : event.evidence.run.atMs;
    const isStillBlocked = event.type === 'missed' && job?.blocked != null;
    return job?.failure === null && !isStillBlocked && (job.lastDone?.atMs ?? 0) > atMs;
  }
}

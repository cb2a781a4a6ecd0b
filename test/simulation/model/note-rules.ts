import type { Books } from './books.ts';
import { awaitsAll, lacksDueTime } from './cycles.ts';
import type { Contradiction, Note, Process } from './history.ts';
import { CYCLE_MS, isLatestOnly, SAME_TIME_MS } from './list-rules.ts';
import {
  followsLateResult,
  followsUser,
  hasWorked,
  isDelivered,
  may,
  presumedResultOf,
  RACE_MS,
  type Run,
  type StartedRun,
} from './runs.ts';
import { type Job, runsElsewhere } from './scenario.ts';
import type { Timeline } from './timeline.ts';

/* Is the work listed that Carillon itself has noted as missed? */

/** Whether a run that has succeeded may have counted as lost or missed before. */
const mayHaveBlocked = (timeline: Timeline, { job, mayBeLate, processes }: Run): boolean =>
  mayBeLate &&
  (runsElsewhere(job) ||
    processes.some(
      ({ cause, startMs, endMs, node }) =>
        cause === 'manual' || timeline.deeds(job, ['cutAgent'], startMs, endMs).some((cut) => cut.node === node),
    ));

const isUndated = (books: Books, run: Run): boolean =>
  run.isRequested || books.timeline.dueTimes(run.job).length === 1 || lacksDueTime(books, run);

/** A result without a regular due time moves on to the next cycle, which then runs or is blocked instead. */
function hasMovedOn(books: Books, { job: name, fromMs, seenMs }: Note, atMs: number): boolean {
  const { timeline, history, started } = books;
  const job = timeline.job(name);
  const hasLaterNote = history.notes.some(
    (later) => later.job === name && later.fromMs > fromMs && later.seenMs <= atMs,
  );
  const hasLaterRun = started.some(
    (run) =>
      timeline.lineOf(job).includes(run.job) &&
      awaitsAll(run.job) &&
      fromMs < run.first.scheduledMs &&
      run.first.scheduledMs <= atMs,
  );
  if (!(hasLaterNote || hasLaterRun) || timeline.rootsOf(job).length === 1) return false;
  return started.some((run) => timeline.lineOf(job).includes(run.job) && isUndated(books, run) && run.fromMs <= seenMs);
}

/**
 * Whether a later cycle of a child has replaced this one. The note has the time at which the parent ended, while the list
 * of work that wasn't done has the due time, so the two can't be matched.
 */
const isAboutOvertakenCycle = ({ timeline }: Books, { job, reason }: Note): boolean =>
  reason.endsWith('(latest_only)') && timeline.parentsOf(timeline.job(job)).length > 0;

/** Returns the last time at which the note certainly didn't exist. */
const unseenUntil = ({ history }: Books, { fromMs, seenMs }: Note): number =>
  Math.max(fromMs, history.views.findLast(({ atMs }) => atMs < seenMs)?.atMs ?? 0);

/** Another result of a parent can complete a blocked cycle. The run then uses a result that has waited in this cycle. */
const mayCompleteBlockedCycle = ({ job, inputs }: Run, { fromMs, seenMs }: Note): boolean =>
  awaitsAll(job) && inputs.some((input) => input.fromMs <= seenMs && (input.isRequested || input.forMs >= fromMs));

/** The model doesn't know all cycles of a job with several parents, but those that Carillon has noted as missed must be listed. */
function* checkNotedCycles(books: Books, job: Job): Generator<Contradiction> {
  const { timeline } = books;
  const { notes, views, repairMs } = books.history;
  const line = timeline.lineOf(job);
  // Without fixed due times, a later result of one parent can take the place of its earlier one.
  if (!line.some(awaitsAll) || line.some(({ schedule }) => schedule?.endsWith('after the last run'))) return;
  for (const note of notes.filter((one) => one.job === job.name && one.state === 'missed' && !one.isManual)) {
    const { fromMs, reason, seenMs } = note;
    if (isAboutOvertakenCycle(books, note) || (!reason.startsWith('blocked') && mayLackItem(books, note))) continue;
    // The note is about one attempt or node of a run that has started.
    if (
      books.started.some((run) => run.job === job && run.first.scheduledMs === fromMs && run.first.cause === 'parent')
    )
      continue;
    const unseenMs = unseenUntil(books, note);
    const mayClose = (run: Run): boolean => {
      if (mayCompleteBlockedCycle(run, note)) return true;
      const isNear = Math.abs(run.forMs - fromMs) < CYCLE_MS;
      // In a job with several roots, a result without a due time can unblock a cycle.
      const hasOwnCycle = isDelivered(run) && timeline.rootsOf(job).length === 1;
      if (run.isRequested && !hasOwnCycle) return true;
      if (hasOwnCycle)
        return (
          Math.abs(run.forMs - fromMs) < SAME_TIME_MS ||
          (run.job === job && (isLatestOnly(job) || !reason.startsWith('blocked')))
        );
      // A poll with nothing to do moves its earlier result to a later cycle.
      if (run.job !== job && may(run, 'idle')) return true;
      return (
        (run.job === job && isLatestOnly(job)) ||
        (followsUser(run) && (isNear || run.job === job)) ||
        (isNear && mayHaveBlocked(timeline, run))
      );
    };
    const mayHaveEnded = (run: Run, atMs: number): boolean =>
      run.fromMs <= atMs &&
      run.processes.some((one) => one.endMs <= atMs || presumedResultOf(books.history.scenario, one) === 'success');
    const mayBeOver = (atMs: number): boolean =>
      timeline.has(job, ['dismiss'], unseenMs, atMs) ||
      line.some(
        (one) =>
          timeline.has(one, ['edit'], fromMs, atMs) ||
          books
            .of(one)
            .some(
              (run) =>
                may(run, 'success', 'idle') && run.untilMs >= unseenMs && mayHaveEnded(run, atMs) && mayClose(run),
            ),
      );
    for (const { atMs, jobs } of views.filter((view) => view.atMs >= seenMs && view.atMs < repairMs)) {
      const isMissing = jobs.get(job.name)?.notDone.every(({ scheduledMs }) => scheduledMs !== fromMs) === true;
      if (isMissing && !mayBeOver(atMs) && !hasMovedOn(books, note, atMs))
        yield {
          rule: 'a cycle that was missed is not listed',
          details: `${job.name} for ${fromMs} at ${atMs}: ${reason}`,
        };
    }
  }
}

/** Whether a run of the job, or of one before it, may have settled the work of a note before any view could show it. */
function maySettleUnseen(books: Books, note: Note, run: Run): boolean {
  const { timeline } = books;
  const job = timeline.job(note.job);
  const hasSucceeded = (one: Process): boolean =>
    runsElsewhere(run.job) ? one.startMs < note.seenMs : hasWorked(one) && one.endMs < note.seenMs + RACE_MS;
  if (!timeline.lineOf(job).includes(run.job) || !run.processes.some(hasSucceeded)) return false;
  if (run.job === job && isLatestOnly(job) && run.untilMs >= note.fromMs) return true;
  const hasOwnCycle = isDelivered(run) && timeline.rootsOf(job).length === 1;
  const isIrregular = (followsUser(run) && !hasOwnCycle) || mayHaveBlocked(timeline, run) || may(run, 'idle');
  const isSameTime = Math.abs(run.forMs - note.fromMs) < SAME_TIME_MS || run.processes[0]?.scheduledMs === note.fromMs;
  const mayCount = isIrregular || (hasOwnCycle && isSameTime) || mayCompleteBlockedCycle(run, note);
  return mayCount && run.untilMs >= unseenUntil(books, note);
}

/** Nobody owes a trial, or a part of a run that was stopped. A repaired cycle is listed with its original time. */
function mayLackItem({ timeline, started }: Books, { job: name, fromMs }: Note): boolean {
  const job = timeline.job(name);
  const isStopped = (run: StartedRun): boolean =>
    run.job === job && run.first.scheduledMs === fromMs && may(run, 'none');
  const startsRepair = (run: StartedRun): boolean =>
    timeline.parentsOf(job).includes(run.job) &&
    (followsUser(run) || followsLateResult(run) || mayHaveBlocked(timeline, run)) &&
    run.fromMs <= fromMs &&
    fromMs <= run.untilMs;
  return timeline.has(job, ['trial'], fromMs, fromMs) || started.some(isStopped) || started.some(startsRepair);
}

/** During a fault, the model often doesn't know whether a run was missed. But if Carillon has just noted that, it must list it. */
function* checkNewNotes(books: Books, job: Job): Generator<Contradiction> {
  const { notes, views, repairMs } = books.history;
  const missed = notes.filter((note) => note.job === job.name && note.state === 'missed' && !note.isManual);
  for (const note of missed.filter(({ seenMs }) => seenMs < repairMs)) {
    const { fromMs, seenMs, reason } = note;
    const view = views.find(({ atMs }) => atMs === seenMs)?.jobs.get(job.name);
    if (view === undefined || view.notDone.some(({ scheduledMs }) => scheduledMs === fromMs)) continue;
    if (isAboutOvertakenCycle(books, note)) continue;
    // The note about one attempt can precede the end of its run.
    if (view.underWayMs.includes(fromMs) && !reason.endsWith('was away')) continue;
    const mayBeOver =
      books.started.some((run) => maySettleUnseen(books, note, run)) ||
      books.timeline.has(job, ['dismiss', 'delete'], unseenUntil(books, note), seenMs) ||
      hasMovedOn(books, note, seenMs);
    if (!mayBeOver && !mayLackItem(books, note))
      yield {
        rule: 'a run that was just missed is not listed',
        details: `${job.name} for ${fromMs} at ${seenMs}: ${reason}`,
      };
  }
}

export function* checkNotes(books: Books): Generator<Contradiction> {
  for (const job of books.timeline.jobs) {
    yield* checkNotedCycles(books, job);
    yield* checkNewNotes(books, job);
  }
}

import type { Books } from './books.ts';
import type { Finding, Reader } from './reader.ts';
import { isUnidentified, may, must, originsOf, type Run } from './runs.ts';
import { isPoll, type Job } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/** Whether a person's choice may excuse the deadline. Overlaps and edits don't. */
function mayBeExcused(books: Books, job: Job, dueMs: number, deadlineMs: number): boolean {
  const { timeline } = books;
  const isChosen = (one: Job): boolean =>
    books
      .entriesOf(one)
      .some(({ request, reasons }) => request.untilMs >= dueMs && request.fromMs < deadlineMs && reasons.some(({ isChoice }) => isChoice));
  return timeline
    .lineOf(job)
    .some(
      (one) =>
        isChosen(one) ||
        (one.disabled ?? one.ephemeral ?? one.starts_at ?? one.expires_at) !== undefined ||
        timeline.has(one, ['pause', 'disable'], deadlineMs, timeline.disturbedUntil(deadlineMs, deadlineMs) || deadlineMs + 2_000) ||
        timeline.has(one, ['delete'], 0, deadlineMs + 2_000),
    );
}

/**
 * `done_by` is about the last due time before the deadline. For a child, these are the due times of all jobs with which its
 * chain begins, in whichever order it names its parents.
 */
export function* checkDeadline(reader: Reader): Generator<Finding> {
  const { books, job, runs } = reader;
  const { timeline } = books;
  const deadlineMs = Number(job.notify?.done_by?.slice(3) ?? 60) * 60_000;
  const messages = reader.about('deadline');
  if (messages.some(({ atMs }) => atMs < deadlineMs)) yield ['a deadline is reported too early', deadlineMs];
  if (messages.length > 1 + reader.doubles('deadline') && [0, Number.POSITIVE_INFINITY].includes(reader.repeatMs))
    yield ['a deadline is reported twice', deadlineMs];
  const line = timeline.lineOf(job);
  const hasOtherRules = (one: Job): boolean =>
    (one.after?.on ?? one.after?.when) !== undefined || (one !== job && isPoll(one)) || one.schedule?.endsWith('last run') === true;
  if (deadlineMs >= books.history.endMs || line.some(hasOtherRules)) return;
  const lastDue = timeline.rootsOf(job).flatMap((root) => {
    const dueMs = timeline.dueTimes(root).findLast((one) => one < deadlineMs);
    return books.entriesOf(root).find(({ request }) => request.origin === 'due' && request.fromMs === dueMs) ?? [];
  });
  if (lastDue.length === 0) return;

  const isForLastCycle = (run: Run): boolean =>
    lastDue.every(({ request: { purpose } }) => originsOf(run).some((one) => one.job === purpose.job && one.forMs >= purpose.forMs));
  const isDone = (run: Run): boolean =>
    must(run, 'success', 'idle') && !run.isPart && !isUnidentified(run) && run.untilMs < deadlineMs && isForLastCycle(run);
  const isEdited = line.some((one) => timeline.has(one, ['delete'], 0, deadlineMs));
  if (messages.length > 0 && runs.some(isDone) && !isEdited) yield ['a job that was done in time is reported', deadlineMs];
  const isSkipped = lastDue.every(({ reasons }) => reasons.length > 0 && reasons.every(({ name }) => name === 'skipped by a user'));
  if (messages.length > 0 && isSkipped) yield ['a deadline is reported although a user has skipped the run', deadlineMs];

  const firstMs = Math.min(...lastDue.map(({ request }) => request.fromMs));
  const dueMs = reader.dueMs(deadlineMs + SLACK_MS);
  const mayBeDone = (run: Run): boolean =>
    may(run, 'success', 'idle') && run.fromMs < reader.afterFaults(deadlineMs) && originsOf(run).some(({ forMs }) => forMs >= firstMs);
  if (runs.some(mayBeDone) || mayBeExcused(books, job, firstMs, deadlineMs) || reader.isSilenced(dueMs)) return;
  const news = reader.isPerson ? reader.messages.filter(({ atMs }) => atMs > deadlineMs) : [];
  if (reader.about('deadline', 0, dueMs).length + news.length === 0) yield ['a missed deadline is not reported', dueMs];
}

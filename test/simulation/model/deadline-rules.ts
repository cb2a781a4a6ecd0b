import type { Books, Entry } from './books.ts';
import { awaitsAll } from './cycles.ts';
import { type Finding, GATHER_MS, type Reader } from './reader.ts';
import { isEphemeral } from './reasons.ts';
import { followsUser, isUnidentified, may, must, originsOf, type Run } from './runs.ts';
import { CREATED_S, deadlineOf, isPoll, type Job, msOf, msOfTime } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/** Whether a person's choice may excuse the due times in a period from a deadline at its end. Overlaps and edits don't. */
function mayBeExcused(books: Books, job: Job, fromMs: number, deadlineMs: number): boolean {
  const { timeline } = books;
  const untilMs = Math.max(timeline.disturbedUntil(deadlineMs, deadlineMs), deadlineMs + 2_000);
  const isChosen = ({ request, reasons }: Entry): boolean =>
    request.untilMs >= fromMs - SLACK_MS && request.fromMs < untilMs && reasons.some(({ isChoice }) => isChoice);
  const isExcused = (one: Job): boolean =>
    books.entriesOf(one).some(isChosen) ||
    one.disabled === true ||
    isEphemeral(timeline, one) ||
    (one.expires_at !== undefined && msOfTime(one.expires_at) <= untilMs) ||
    // The model doesn't know all cycles that a pause has skipped in a job with several parents.
    timeline.has(one, ['pause'], awaitsAll(one) ? fromMs : deadlineMs, untilMs) ||
    // The pings of a heartbeat are recorded although its due time is skipped.
    timeline.has(
      one,
      one.heartbeat === undefined ? ['disable', 'delete'] : ['disable', 'delete', 'pause', 'skip'],
      fromMs - 20_000 * Number(one.heartbeat !== undefined),
      untilMs,
    );
  return timeline.lineOf(job).some(isExcused);
}

const overdueLimitOf = ({ notify }: Job): number => msOf(notify?.overdue_after ?? '1h');

/** Yields the periods without a success after which the job must have been reported as overdue. */
function* overduePeriods(reader: Reader, limitMs: number): Generator<readonly [fromMs: number, untilMs: number]> {
  const { books, job, runs } = reader;
  const { timeline } = books;
  const roots = timeline.rootsOf(job);
  const endsMs = [
    (CREATED_S + 1) * 1_000,
    ...runs.filter((run) => may(run, 'success', 'idle')).map(({ untilMs }) => untilMs),
    ...timeline
      .lineOf(job)
      .flatMap((one) =>
        timeline.deeds(one, ['pause', 'disable', 'delete', 'skip']).map(({ untilMs }) => untilMs + 1_000),
      ),
    ...roots.flatMap(({ starts_at }) => (starts_at === undefined ? [] : msOfTime(starts_at) + 1_000)),
  ];
  for (const fromMs of endsMs) {
    // If the job isn't due for a while, the time counts from its next due time. If it has none, it is never overdue.
    const nextMs = roots.map(
      (root) =>
        books.entriesOf(root).find(({ request }) => request.origin === 'due' && request.fromMs > fromMs)?.request
          .fromMs,
    );
    const isFirst = fromMs === endsMs[0] || runs.some(({ untilMs }) => untilMs === fromMs);
    const hasSchedule = ({ schedule = '@manually' }: Job): boolean => schedule !== '@manually';
    if (roots.some((root, at) => hasSchedule(root) && nextMs[at] === undefined)) continue;
    const dueMs = Math.max(fromMs, ...nextMs.flatMap((ms) => ms ?? []));
    const isRegular =
      isFirst &&
      dueMs < fromMs + limitMs - 10_000 &&
      !roots.some(({ schedule }) => /^@a(t|fter) /.test(schedule ?? ''));
    yield [fromMs, (isRegular ? fromMs : dueMs) + limitMs + SLACK_MS];
  }
}

export function* checkOverdueIsReported(reader: Reader): Generator<Finding> {
  const { books, job, runs } = reader;
  const limitMs = overdueLimitOf(job);
  const successes = runs.filter((run) => may(run, 'success', 'idle'));
  for (const [fromMs, alarmMs] of overduePeriods(reader, limitMs)) {
    const dueMs = reader.dueMs(alarmMs);
    const isEarly = job.starts_at !== undefined && fromMs < msOfTime(job.starts_at);
    if (dueMs > books.history.endMs || reader.maySucceed(fromMs + 1, dueMs) || reader.isSilenced(dueMs)) continue;
    // Paused time doesn't count.
    const isPaused = books.timeline.lineOf(job).some((one) => books.timeline.has(one, ['pause'], fromMs, alarmMs));
    if (isEarly || isPaused || mayBeExcused(books, job, fromMs, alarmMs)) continue;
    // Only a success for the latest time ends an earlier alarm.
    const endedMs = Math.max(
      0,
      ...successes.filter((run) => run.untilMs <= fromMs && reader.isCurrentSuccess(run)).map((run) => run.fromMs),
    );
    if (reader.about('overdue', endedMs, dueMs).length === 0) yield ['an overdue job is not reported', dueMs];
  }
}

export function* checkOverdueIsTrue(reader: Reader): Generator<Finding> {
  const limitMs = overdueLimitOf(reader.job);
  const successes = reader.runs.filter((run) => may(run, 'success', 'idle'));
  for (const { atMs } of reader.about('overdue')) {
    const isRecent = (run: Run): boolean => run.fromMs > atMs - limitMs + GATHER_MS && run.untilMs < atMs - GATHER_MS;
    const hasWorked = successes.some((run) => isRecent(run) && !followsUser(run) && reader.isCurrentSuccess(run));
    if (atMs < limitMs || hasWorked) yield ['a job that works is reported as overdue', atMs];
  }
}

export function* checkRepeatedOverdue(reader: Reader): Generator<Finding> {
  const { books, job } = reader;
  const messages = reader.about('overdue');
  for (const [at, { atMs, isOver }] of messages.entries()) {
    const beforeMs = messages[at - 1]?.atMs ?? Number.NEGATIVE_INFINITY;
    const isDelayed = !reader.isUndisturbed(0, atMs);
    const mayRemind =
      reader.repeatMs > 0 &&
      Number.isFinite(reader.repeatMs) &&
      (isDelayed || atMs - beforeMs >= reader.repeatMs - 1_000);
    const mayBeNew =
      at === 0 ||
      // After the recipients were unreachable, an old alarm can arrive after a newer one.
      (isOver && books.timeline.has(job, ['breakReceivers'], 0, atMs)) ||
      reader.maySucceed(beforeMs - GATHER_MS, atMs) ||
      books.timeline.has(job, ['disable', 'delete', 'pause'], 0, atMs);
    if (!mayRemind && !mayBeNew && reader.doubles('overdue') === 0) yield ['an overdue job is reported twice', atMs];
  }
}

/**
 * `done_by` is about the last due time before the deadline. For a child, these are the due times of all jobs with which its
 * chain begins, in whichever order it names its parents.
 */
function lastCycleOf({ books, job }: Reader) {
  const { timeline } = books;
  const deadlineMs = deadlineOf(job);
  const line = timeline.lineOf(job);
  if (deadlineMs >= books.history.endMs || line.some(({ after }) => after?.on === 'failure')) return undefined;
  // After a poll, or after any of several parents, an earlier success can be enough.
  const needsLastCycle = line.every(
    (one) =>
      one.after?.when !== 'any' && (one === job || !isPoll(one)) && !one.schedule?.endsWith('after the last run'),
  );
  const lastDue = timeline.rootsOf(job).flatMap((root) => {
    const due = books.entriesOf(root).filter(({ request }) => request.origin === 'due' && request.fromMs < deadlineMs);
    return due.sort((a, b) => a.request.fromMs - b.request.fromMs).slice(-1);
  });
  return lastDue.length === 0 ? undefined : { line, needsLastCycle, lastDue };
}

export function* checkDeadlineIsTrue(reader: Reader): Generator<Finding> {
  const { books, job, runs } = reader;
  const { timeline } = books;
  const deadlineMs = deadlineOf(job);
  const messages = reader.about('deadline');
  if (messages.some(({ atMs }) => atMs < deadlineMs)) yield ['a deadline is reported too early', deadlineMs];
  // Deleting a job ends its alarms. If the deletion is undone, they are raised again.
  const returns = timeline.deeds(job, ['delete'], deadlineMs).length;
  if (
    messages.length > 1 + returns + reader.doubles('deadline') &&
    [0, Number.POSITIVE_INFINITY].includes(reader.repeatMs)
  )
    yield ['a deadline is reported twice', deadlineMs];
  const cycle = lastCycleOf(reader);
  if (cycle === undefined) return;
  const { line, needsLastCycle, lastDue } = cycle;
  const isForLastCycle = (run: Run): boolean =>
    lastDue.every(({ request: { purpose } }) =>
      originsOf(run).some((one) => one.job === purpose.job && one.forMs >= purpose.forMs),
    );
  const isDone = (run: Run): boolean =>
    must(run, 'success', 'idle') &&
    !run.isPart &&
    !isUnidentified(run) &&
    run.untilMs < deadlineMs &&
    isForLastCycle(run);
  const isEdited = line.some((one) => timeline.has(one, ['delete'], 0, deadlineMs));
  if (messages.length > 0 && runs.some(isDone) && !isEdited && needsLastCycle)
    yield ['a job that was done in time is reported', deadlineMs];
  const isSkipped = lastDue.every(
    ({ reasons }) => reasons.length > 0 && reasons.every(({ name }) => name === 'skipped by a user'),
  );
  // A skip only excuses its own due time, so the one before it is still owed.
  const isEarlierWorkDone = lastDue.every(({ request: { purpose } }) => {
    const beforeMs = timeline.dueTimes(purpose.job).findLast((dueMs) => dueMs < purpose.forMs);
    if (beforeMs === undefined) return true;
    return runs.some((run) => must(run, 'success', 'idle') && run.forMs >= beforeMs && run.untilMs < deadlineMs);
  });
  if (messages.length > 0 && isSkipped && isEarlierWorkDone)
    yield ['a deadline is reported although a user has skipped the run', deadlineMs];
}

export function* checkDeadlineIsReported(reader: Reader): Generator<Finding> {
  const { books, job, runs } = reader;
  const deadlineMs = deadlineOf(job);
  const cycle = lastCycleOf(reader);
  if (cycle === undefined) return;
  const { needsLastCycle, lastDue } = cycle;
  const firstMs = !needsLastCycle ? 0 : Math.min(...lastDue.map(({ request }) => request.fromMs));
  const dueMs = reader.dueMs(deadlineMs + SLACK_MS);
  // A success just after the deadline prevents the alarm, unless the leader has already noticed it.
  const noticedMs = reader.isUndisturbed(0, deadlineMs) ? deadlineMs + 200 : reader.afterFaults(deadlineMs);
  const mayBeDone = (run: Run): boolean =>
    may(run, 'success', 'idle') && run.fromMs < noticedMs && originsOf(run).some(({ forMs }) => forMs >= firstMs);
  if (runs.some(mayBeDone) || mayBeExcused(books, job, firstMs, deadlineMs) || reader.isSilenced(dueMs)) return;
  if (reader.about('deadline', 0, dueMs).length === 0) yield ['a missed deadline is not reported', dueMs];
}

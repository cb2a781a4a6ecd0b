import type { Books } from './books.ts';
import { awaitsAll } from './cycles.ts';
import { checkDeadline, checkOverdue } from './deadline-rules.ts';
import { isFailing, mayFailUnseen } from './health-rules.ts';
import type { Contradiction } from './history.ts';
import { type Message, messagesOf } from './messages.ts';
import { errorOf } from './outputs.ts';
import { checkOwedMessages } from './owed-messages.ts';
import { FIRST_ALARM_MS, type Finding, GATHER_MS, Reader } from './reader.ts';
import { mayBeSkippedByUser } from './reasons.ts';
import { addressOf, channelsOf, hasObserver, newcomers } from './recipients.ts';
import { hasFailed, hasLimit, may, must, presumedResultOf, type Run, watchedProcessesOf } from './runs.ts';
import { agentFaults, agents, msOf, serverFaults } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/** Whether a message about a failure names the error of this run, and the nodes on which it has failed. */
function describes({ text, execution }: Message, run: Run, error: string): boolean {
  const { processes, job, mayBeLate } = run;
  if (job.heartbeat !== undefined && processes.length === 0)
    return text === '' || /no ping|no server could receive/i.test(text);
  if (
    execution !== undefined &&
    job.heartbeat === undefined &&
    !mayBeLate &&
    processes.length > 0 &&
    !processes.some(({ id }) => id === execution)
  )
    return false;
  if (mayBeLate || processes.length === 0 || processes.some(({ end }) => end === 'stopped') || text === '') return true;
  if (text.includes('not succeed on all nodes')) return !must(run, 'failure');
  const named = agents.filter((node) => new RegExp(`\\b${node}\\b`).test(text));
  const last = job.tags.kind === 'agent' ? agents.map((node) => processes.findLast((one) => one.node === node)) : [];
  const failed = [...last, processes.at(-1)].flatMap((one) =>
    one?.end === 'failure' || one?.end === 'timeout' ? one.node : [],
  );
  const hasNodes = named.length === 0 || agents.every((node) => named.includes(node) === failed.includes(node));
  return hasNodes && (text.includes(error) || /similar errors/.test(text));
}

function* checkFailures(reader: Reader): Generator<Finding> {
  const { books, job, possibleFailures, repeatMs } = reader;
  for (const { fromMs, untilMs } of reader.reportableFailures) {
    const [dueMs, isUndisturbed] = [reader.dueMs(untilMs), reader.isUndisturbed(fromMs, untilMs)];
    // A ping can't say that the job has succeeded since, so a late one is dropped.
    // Neither are the failures of a deleted job tried again.
    if (reader.isSilenced(dueMs) || ((reader.channel === 'ping' || job.ephemeral) && !isUndisturbed)) continue;
    // A leader that shuts down while it retries a message leaves later news to its successor.
    if (!Number.isFinite(dueMs) && books.timeline.has(job, ['breakReceivers']) && !books.history.scenario.waits)
      continue;
    const ownMs = isUndisturbed ? fromMs - repeatMs : 0;
    const sinceMs = reader.isPerson ? 0 : Math.max(ownMs, reader.workedUntil(fromMs));
    // People get only the latest trouble of a job in each message.
    const others = reader.isPerson ? reader.messages.filter(({ atMs }) => atMs >= fromMs && atMs <= dueMs) : [];
    if (reader.about('failure', sinceMs, dueMs).length + others.length === 0)
      yield ['a failure is not reported in time', untilMs];
  }
  const messages = reader.about('failure');
  if (mayFailUnseen(books, job, books.history.endMs)) return;
  const error = errorOf(books.history.scenario, job.name);
  const isDeletedDuring = ({ processes }: Run): boolean =>
    processes.some(({ startMs, endMs }) => books.timeline.has(job, ['delete'], startMs, endMs));
  for (const message of messages) {
    const earlier = possibleFailures.filter(({ fromMs }) => fromMs <= message.atMs);
    // If a job is deleted during a run, only the end of one attempt is reported, and regardless of earlier failures.
    if (earlier.some(isDeletedDuring)) continue;
    if (earlier.length < (job.pause_after_failures === undefined ? reader.afterFailures : 1))
      yield ['a failure is reported too early', message.atMs];
    else if (!earlier.some((run) => describes(message, run, error))) yield ['a failure is misreported', message.atMs];
  }
  const isFirst = ({ fromMs }: Run): boolean => isFailing(books, job, fromMs - 1) !== true;
  const rows = possibleFailures.filter((run) => isFirst(run) || reader.maySucceed(run.fromMs, run.untilMs));
  const times = possibleFailures.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]);
  const spanMs = times.length === 0 ? 0 : Math.max(...times) - Math.min(...times);
  // Without `repeat`, people only hear of another error, and of the return of the usual one.
  const unusual = possibleFailures.filter(
    ({ mayBeLate, processes }) => mayBeLate || processes.length === 0 || processes.some(({ end }) => end === 'stopped'),
  );
  const repetitions = reader.isPerson && job.notify?.repeat === undefined ? 2 * unusual.length : times.length;
  const reminders = repeatMs === 0 ? repetitions : Math.floor(spanMs / repeatMs);
  // The error of an attempt that has counted as lost is told too.
  const lateErrors = possibleFailures.flatMap(({ mayBeLate, processes }) =>
    mayBeLate ? processes.filter(hasFailed) : [],
  );
  const endsAfterDeletion = possibleFailures.filter(isDeletedDuring).length;
  const pauses =
    job.pause_after_failures === undefined ? 0 : 1 + rows.length + books.timeline.deeds(job, ['resume']).length;
  const allowed = Math.min(
    possibleFailures.length + lateErrors.length,
    rows.length + reminders + pauses + endsAfterDeletion + books.timeline.deeds(job, ['delete', 'restore']).length,
  );
  // An error that contains the job's name is another one after a rename.
  const renames = reader.isPerson ? books.timeline.deeds(job, ['rename']).length : 0;
  if (messages.length > allowed + renames + reader.doubles('failure'))
    yield ['a failure is repeated', messages.at(-1)?.atMs ?? 0];
}

/** After a relapse, people only hear of the end after five minutes without a failure. Calls that always time out prevent that. */
function keepsRelapsing({ books: { history }, job, isPerson }: Reader): boolean {
  const last = history.processes.findLast((one) => one.job === job.name);
  const { scenario } = history;
  return isPerson && scenario.waits === true && last !== undefined && presumedResultOf(scenario, last) === 'failure';
}

/** The last message about failures and recoveries becomes true in time, and stays so. */
function* checkRecoveries(reader: Reader): Generator<Finding> {
  const { books, job, messages, isPerson } = reader;
  const { views, endMs, scenario } = books.history;
  const lastAt = (atMs: number): Message | undefined =>
    messages.findLast((one) => one.atMs <= atMs && (isPerson || one.event === 'failure' || one.event === 'recovery'));
  const keepsFailing = (fromMs: number, untilMs: number): boolean =>
    isFailing(books, job, fromMs) === true && !reader.maySucceed(fromMs, untilMs);
  for (const { atMs } of reader.about('recovery')) {
    if (keepsFailing(atMs - GATHER_MS, atMs)) yield ['an all-clear is false', atMs];
    // A message to people names one event of each job, so one about a failure may have stood for an alarm.
    const hadAlarm =
      (job.notify?.overdue_after ?? job.notify?.done_by) !== undefined && messages.some((one) => one.atMs < atMs);
    if (!reader.wants('recovery') && !(isPerson && hadAlarm)) yield ['an all-clear is not wanted', atMs];
  }
  for (const { untilMs } of reader.reportableFailures) {
    const dueMs = reader.afterFaults(untilMs);
    if (
      dueMs < endMs &&
      keepsFailing(untilMs, dueMs) &&
      lastAt(dueMs)?.event === 'recovery' &&
      !reader.isSilenced(dueMs)
    )
      yield ['the last message says that a failing job works', dueMs];
  }
  if (!reader.wants('recovery') || books.timeline.has(job, ['delete']) || keepsRelapsing(reader)) return;
  for (const { atMs } of isPerson ? views.slice(-1) : views) {
    const troubles = reader.runs.filter((run) => run.fromMs <= atMs + SLACK_MS && !must(run, 'success', 'idle'));
    const sinceMs = Math.max(...troubles.map(({ untilMs }) => untilMs), 0);
    const success = reader.runs.find(
      ({ fromMs, untilMs }) => fromMs > sinceMs && isFailing(books, job, untilMs) === false,
    );
    if (success === undefined || success.untilMs > atMs || isFailing(books, job, atMs) !== false) continue;
    // People hear of the end when all their jobs in the problem work again.
    const team = scenario.jobs.filter((one) => addressOf(one, reader.channel) === addressOf(job, reader.channel));
    if (isPerson && team.some(({ name }) => views.at(-1)?.jobs.get(name)?.problems.length !== 0)) continue;
    const dueMs = isPerson || atMs === views.at(-1)?.atMs ? Number.POSITIVE_INFINITY : atMs;
    const lateMs = reader.runs.filter((run) => run.mayBeLate && run.fromMs <= atMs).map(({ untilMs }) => untilMs);
    const last = reader.afterFaults(Math.max(success.untilMs, ...lateMs)) <= dueMs ? lastAt(dueMs) : undefined;
    // A call that starts after the last view can still time out.
    const isAboutLaterRun = reader.runs.some(
      (run) => run.fromMs > atMs && run.fromMs < (last?.atMs ?? 0) && !must(run, 'success', 'idle'),
    );
    if (last?.event === 'failure' && last.atMs < endMs + GATHER_MS && !last.isOver && !isAboutLaterRun)
      yield ['a reported failure gets no all-clear', atMs];
  }
}

function* checkSlowRuns(reader: Reader): Generator<Finding> {
  const { books, job } = reader;
  const limitMs = msOf(job.notify?.slow_after ?? '1h');
  const slow = watchedProcessesOf(books.history, job).filter((one) => one.endMs - one.startMs > limitMs - 500);
  for (const { startMs, endMs, isTrial } of slow) {
    const dueMs = reader.dueMs(Math.max(FIRST_ALARM_MS, startMs + limitMs) + SLACK_MS);
    const isCertain = dueMs < endMs && !isTrial && !books.timeline.isDisturbed(startMs, endMs);
    const overlapping = slow.filter((one) => one.startMs < dueMs && one.endMs > startMs);
    if (isCertain && overlapping.length < 4 && !reader.isSilenced(dueMs) && reader.about('slow', 0, dueMs).length === 0)
      yield ['a run that hangs is not reported in time', dueMs];
  }
  if (books.timeline.isDisturbed(0, books.history.endMs)) return;
  const messages = reader.about('slow');
  for (const { atMs, group } of messages)
    if (group === '0' || !slow.some(({ startMs, endMs }) => atMs > startMs + limitMs - 500 && atMs < endMs + GATHER_MS))
      yield ['a message about a slow run is false', atMs];
  // Deleting a job ends its alarms. If the deletion is undone, they are raised again.
  const returns = slow.flatMap(({ startMs, endMs }) => books.timeline.deeds(job, ['delete'], startMs + limitMs, endMs));
  if (messages.length > slow.length + returns.length)
    yield ['a slow run is reported twice', messages.at(-1)?.atMs ?? 0];
}

function* checkMisses(reader: Reader): Generator<Finding> {
  const { books, job, runs } = reader;
  const messages = reader.about('missed');
  if (!reader.wants('missed') && !reader.wants('not_run')) {
    if (messages.length > 0) yield ['a message about a missed run is not wanted', messages[0]?.atMs ?? 0];
    return;
  }
  const dueTimes = books
    .entriesOf(job)
    .filter(
      ({ request, reasons }) => request.origin === 'due' && reasons.every(({ name }) => name !== 'paused by failures'),
    );
  for (const { forMs, untilMs } of dueTimes
    .map(({ run }) => run)
    .filter((run) => may(run, 'absent') && must(run, 'absent', 'failure'))) {
    const dueMs = reader.dueMs(untilMs);
    const news = reader.messages.filter(({ atMs }) => atMs >= forMs && atMs <= dueMs);
    const mayBeKnown = reader.wants('not_run') && messages.some(({ atMs }) => atMs < forMs);
    // A start ping may have been stored although the leader was killed before its answer. That run then fails.
    const mayHaveBegun =
      job.heartbeat !== undefined &&
      books.timeline.deeds(job, serverFaults, forMs, forMs + 1_000).some(({ atMs }) => atMs > forMs);
    // A missing ping is a failure, which `after_failures` may leave untold.
    const mayBeTooFew = job.heartbeat !== undefined && reader.afterFailures > 1;
    const mayHaveFailed = mayHaveBegun || mayBeTooFew || books.timeline.isDisturbed(forMs, untilMs, agentFaults);
    if (
      news.length === 0 &&
      !mayBeKnown &&
      !mayHaveFailed &&
      untilMs < books.history.endMs &&
      !reader.isSilenced(dueMs)
    )
      yield ["a run that didn't start is not reported", forMs];
  }
  // `missed` also reports skipped runs.
  const notStarted = runs.filter(
    (run) => may(run, 'absent') || (may(run, 'none') && (reader.wants('missed') || job.concurrency === 'replace')),
  );
  // The host of a heartbeat doesn't know that a user has skipped a due time, and runs anyway.
  const skipsMs =
    job.heartbeat !== undefined && reader.wants('missed')
      ? books.timeline.dueTimes(job).filter((dueMs) => mayBeSkippedByUser(books.timeline, job, dueMs))
      : [];
  const firstMissMs = Math.min(...notStarted.map(({ fromMs }) => fromMs), ...skipsMs);
  const mayMissUnseen =
    books.timeline.lineOf(job).some((one) => awaitsAll(one) || one.schedule?.endsWith('after the last run')) ||
    hasLimit(job) ||
    books.history.notes.some((note) => note.job === job.name && note.isManual) ||
    books.history.deeds.some(({ steps = [] }) =>
      steps.some((step) => step.job === job.name && step.state === 'cancelled'),
    ) ||
    !reader.isUndisturbed(0, books.history.endMs);
  for (const [at, { atMs }] of messages.entries()) {
    if (!mayMissUnseen && atMs < firstMissMs) yield ['a missed run is invented', atMs];
    const beforeMs = messages[at - 1]?.atMs ?? Number.NEGATIVE_INFINITY;
    const hasRun = books
      .of(job)
      .some(
        (run) =>
          !must(run, 'absent') && run.untilMs > beforeMs - 60_000 && (run.processes[0]?.startMs ?? run.fromMs) < atMs,
      );
    // Each outage of the servers is a separate problem, so it gets a separate email or chat message.
    const mayBeOtherOutage = reader.isPerson && books.timeline.deeds(job, serverFaults, 0, atMs).length > 1;
    if (
      at > 0 &&
      reader.wants('not_run') &&
      !mayBeOtherOutage &&
      !hasRun &&
      !books.timeline.has(job, ['breakReceivers'], 0, atMs) &&
      reader.doubles('missed') === 0 &&
      !mayFailUnseen(books, job, atMs)
    )
      yield ['not_run is repeated', atMs];
  }
}

/** A chat that becomes a default recipient is told of the jobs that are failing. A program only gets later events. */
function* checkNewcomer(reader: Reader): Generator<Finding> {
  const { books, job, channel } = reader;
  const [added] = books.timeline.deeds(job, ['addDefaults']);
  if (added === undefined || job.recipients !== 'default' || (channel !== 'chat' && channel !== 'webhook')) return;
  const dueMs = reader.afterFaults(added.untilMs + 2_000);
  if (!reader.isUndisturbed(0, dueMs) || reader.isSilenced(dueMs)) return;
  const messages = messagesOf(books.history.sent, job, channel, newcomers[channel].address);
  const first = messages.filter(({ atMs }) => atMs <= dueMs);
  if (channel === 'webhook') {
    const hasFailedSince = reader.possibleFailures.some(
      ({ fromMs, untilMs }) => untilMs > added.atMs - SLACK_MS && fromMs < dueMs,
    );
    if (!hasFailedSince && first.some(({ event }) => event === 'failure'))
      yield ['a new default recipient gets earlier events', dueMs];
    return;
  }
  const isOpen = ({ fromMs, untilMs }: Run): boolean =>
    untilMs < added.atMs &&
    isFailing(books, job, added.atMs) === true &&
    !reader.maySucceed(fromMs, dueMs) &&
    !books.timeline.has(job, ['disable'], fromMs, dueMs);
  if (first.length === 0 && reader.reportableFailures.some(isOpen))
    yield ['a new default recipient is not told of a failing job', dueMs];
}

const checks = [
  checkFailures,
  checkRecoveries,
  checkSlowRuns,
  checkOverdue,
  checkDeadline,
  checkMisses,
  checkOwedMessages,
  checkNewcomer,
];

export function* checkAlarms(books: Books): Generator<Contradiction> {
  for (const job of books.history.scenario.jobs) {
    const observer = new Reader(books, job, 'observer');
    for (const [rule, atMs] of hasObserver(job) ? checkOwedMessages(observer) : [])
      yield { rule, details: `${job.name}, observer, at ${Math.round(atMs)}` };
    for (const channel of channelsOf(job)) {
      const reader = new Reader(books, job, channel);
      for (const check of checks)
        for (const [rule, atMs] of check(reader))
          yield { rule, details: `${job.name}, ${channel}, at ${Math.round(atMs)}` };
    }
  }
}

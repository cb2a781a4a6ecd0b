import type { Entry } from './books.ts';
import { isPausedByFailures, isPlannedRun, mayBePausedByFailures, mayBeUntold } from './health-rules.ts';
import type { JobView } from './history.ts';
import { isCutShort } from './list-rules.ts';
import { unmet } from './matching.ts';
import { type Event, type Message, messagesOf } from './messages.ts';
import { FIRST_ALARM_MS, type Finding, type Reader } from './reader.ts';
import { channelsOf } from './recipients.ts';
import { mayBeAboutStep } from './requests.ts';
import {
  followsLateResult,
  followsUser,
  hasWorked,
  must,
  type Run,
  type StartedRun,
  watchedProcessesOf,
} from './runs.ts';
import { type Action, msOf } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/* While the servers and the receivers work, the manual says exactly which messages a program gets. Each of them must arrive. */

/** An event that must be reported. It occurs between the two times. */
interface Owed {
  readonly event: Event;
  readonly fromMs: number;
  readonly untilMs: number;
  /** Set if the API has shown the event. It is stored then, so a fault can only delay its message. */
  readonly isShown?: true;
}

/** The model reads a note within this time after it was recorded. */
const PROMPT_NOTE_MS = 8_000;

/** The leader notices within this time that an alarm is due. */
const ALARM_MS = 2_000;

function failures(reader: Reader): readonly Owed[] {
  const { books, job } = reader;
  const pausesJob = (run: Run): boolean =>
    must(run, 'failure') &&
    isPausedByFailures(books, job, run.untilMs + 1) &&
    !mayBePausedByFailures(books, job, run.fromMs - 1_000, run.fromMs - SLACK_MS - 1);
  const runs = new Set([...(reader.repeatMs === 0 ? reader.reportableFailures : []), ...reader.runs.filter(pausesJob)]);
  return [...runs].map(({ fromMs, untilMs }) => ({ event: 'failure', fromMs, untilMs }));
}

/** A fault of an agent can delay the result of a run whose command has failed, or turn it into a loss. Either is reported. */
function delayedFailures({ books, runs, repeatMs, afterFailures }: Reader): readonly Owed[] {
  if (repeatMs > 0 || afterFailures > 1) return [];
  const failed = runs.filter((run) => run.mayBeLate && must(run, 'failure') && !mayBeUntold(books, run));
  return failed.flatMap(({ fromMs, untilMs }) =>
    untilMs < books.history.endMs ? { event: 'failure', fromMs, untilMs } : [],
  );
}

/** Returns the actions that end a trouble without a recovery. An alarm can be part of a problem about missed runs. */
const silentEndsOf = (event: Event): readonly Action['type'][] =>
  event === 'failure' ? ['disable', 'delete'] : ['disable', 'delete', 'dismiss'];

/** The first success after a reported trouble is a recovery. */
function recoveries(reader: Reader): readonly Owed[] {
  const { books, job, runs } = reader;
  if (!reader.wants('recovery')) return [];
  // Each URL for pings only gets one event, so the one for recoveries doesn't know of alarms.
  const events = reader.channel === 'ping' ? ['failure'] : ['failure', 'overdue', 'deadline'];
  const owed = new Map<Run, Owed>();
  for (const { atMs, event, problem } of reader.messages) {
    const needsEnd = events.includes(event) || (event === 'missed' && problem !== undefined);
    const isLater = ({ fromMs, untilMs, mayBeLate, processes }: Run): boolean =>
      fromMs > atMs || (mayBeLate && untilMs > atMs && processes.some(({ endMs }) => endMs > atMs));
    // A planned run is other work than the one that was missed.
    const mayEnd = (run: Run): boolean => event !== 'missed' || !isPlannedRun(books, job, run);
    // The message may have been on its way when the job succeeded.
    const hasCrossed = runs.some((run) => must(run, 'success') && run.fromMs <= atMs && atMs < run.fromMs + SLACK_MS);
    if (hasCrossed && reader.about('recovery', atMs, atMs + SLACK_MS).length > 0) continue;
    const success = runs.find((run) => isLater(run) && needsEnd && mayEnd(run) && reader.isCurrentSuccess(run));
    if (success !== undefined && !books.timeline.has(job, silentEndsOf(event), atMs, success.untilMs))
      owed.set(success, { event: 'recovery', fromMs: atMs, untilMs: success.untilMs });
  }
  return [...owed.values()];
}

/** During a fault, the model doesn't know which success counts. But if the API shows that a reported trouble is over, that is news. */
function shownRecoveries(reader: Reader): readonly Owed[] {
  const { books, job, messages } = reader;
  const { views, processes } = books.history;
  if (!reader.wants('recovery') || job.ephemeral === true) return [];
  const works = (view: JobView | undefined): boolean => view?.problems.length === 0 && !view.isFailing;
  const owed = new Map<number, Owed>();
  for (const { event, problem, atMs: fromMs } of messages) {
    const untilMs = views.find(({ atMs, jobs }) => atMs > fromMs && works(jobs.get(job.name)))?.atMs;
    if (problem === undefined || event === 'recovery' || event === 'slow' || untilMs === undefined) continue;
    const hasSucceeded = processes.some(
      (one) => one.job === job.name && hasWorked(one) && fromMs < one.endMs && one.endMs < untilMs,
    );
    if (hasSucceeded && !books.timeline.has(job, silentEndsOf(event), fromMs, untilMs))
      owed.set(untilMs, { event: 'recovery', fromMs, untilMs, isShown: true });
  }
  return [...owed.values()];
}

/** Neither a trial nor the repetition of an earlier due time shows that the job runs again. */
const isRegular = (run: Run): boolean =>
  run.work !== '' && (run.isRequested || !followsUser(run)) && !followsLateResult(run);

/** `missed` reports each run that doesn't start. `not_run` only reports needed ones, and only the first since a run. */
function misses(reader: Reader): readonly Owed[] {
  const { books, job } = reader;
  const isReported = ({ request, run, reasons }: Entry): boolean =>
    request.isCertain &&
    reasons.length > 0 &&
    reasons.every(({ reportedFor = [] }) => reportedFor.includes(request.origin)) &&
    (request.origin !== 'blocked' || must(run, 'absent'));
  const isFirstSinceRun = ({ run: { fromMs } }: Entry): boolean => {
    const toldMs = reader.about('missed', 0, fromMs - SLACK_MS).at(-1)?.atMs;
    return (
      toldMs === undefined ||
      books.started.some(
        (run) => run.job === job && isRegular(run) && run.first.startMs > toldMs && run.untilMs < fromMs,
      )
    );
  };
  // With `latest_only`, it is no problem if a later run takes the place of an earlier one.
  const needsEachRun = job.latest_only !== true;
  const mayGiveWay = ({ reasons }: Entry): boolean =>
    reasons.some(({ name }) => name === 'full queue' || name === 'replaced');
  const entries = books
    .entriesOf(job)
    .filter((entry) => isReported(entry) || (needsEachRun && isCutShort(books, entry)));
  const needed = entries
    .filter((entry) => must(entry.run, 'absent') || isCutShort(books, entry))
    .filter((entry) => needsEachRun || !mayGiveWay(entry))
    .filter(isFirstSinceRun);
  const firsts = needed.filter(({ run }, at) => run.fromMs > (needed[at - 1]?.run.untilMs ?? 0));
  return (reader.wants('missed') ? entries : reader.wants('not_run') ? firsts : []).map(
    ({ run: { fromMs, untilMs } }) => ({ event: 'missed', fromMs, untilMs }),
  );
}

/** A job whose runs are replaced three times in a row gets nothing done. */
function replacements(reader: Reader): readonly Owed[] {
  const { books, job } = reader;
  if (job.concurrency !== 'replace' || books.timeline.has(job, ['stop', 'delete', 'restore', 'disable'])) return [];
  const runs = books.started.filter((run) => run.job === job).sort((a, b) => a.fromMs - b.fromMs);
  const isReplaced = (run: StartedRun): boolean =>
    run.first.cause === 'schedule' && must(run, 'none') && !run.mayBeLate;
  const thirds = runs.filter((_, at) => at >= 2 && runs.slice(at - 2, at + 1).every(isReplaced));
  return thirds.map(({ fromMs, untilMs }) => ({ event: 'missed', fromMs, untilMs }));
}

function slowRuns({ books, job }: Reader): readonly Owed[] {
  const limitMs = msOf(job.notify?.slow_after ?? '1h');
  const processes = watchedProcessesOf(books.history, job).filter((one) => !one.isTrial);
  return processes.flatMap(({ startMs, endMs }) => {
    const fromMs = Math.max(startMs + limitMs, FIRST_ALARM_MS - ALARM_MS);
    const slow = processes.filter((one) => one.startMs <= startMs + SLACK_MS && one.endMs > fromMs);
    // A lost attempt is no longer slow.
    if (books.timeline.isDisturbed(startMs, fromMs + 2 * ALARM_MS)) return [];
    return endMs > fromMs + 2 * ALARM_MS && slow.length < 4 && !books.timeline.has(job, ['delete'], startMs, fromMs)
      ? { event: 'slow', fromMs, untilMs: fromMs + 2 * ALARM_MS }
      : [];
  });
}

/** If `repeat` is a duration, alarms are repeated until the job succeeds. */
function reminders(reader: Reader): readonly Owed[] {
  const { books, job, repeatMs } = reader;
  if (repeatMs === 0 || !Number.isFinite(repeatMs)) return [];
  return [...reader.about('overdue'), ...reader.about('deadline')].flatMap(({ event, atMs }) => {
    const untilMs = atMs + repeatMs + ALARM_MS;
    if (untilMs > books.history.endMs) return [];
    const mayBeOver =
      reader.maySucceed(atMs, untilMs) ||
      books.timeline.has(job, ['disable', 'delete', 'pause', 'edit'], atMs, untilMs);
    // An alarm that a new leader has delivered may be much older than its message.
    return mayBeOver || !reader.isReachable(atMs, atMs) || (job.expires_at ?? job.ephemeral) !== undefined
      ? []
      : { event, fromMs: atMs + repeatMs - ALARM_MS, untilMs };
  });
}

/** The model doesn't know all cycles of a job with several parents, but each of Carillon's notes is an event too. */
function notedMisses(reader: Reader): readonly Owed[] {
  const { notes, endMs } = reader.books.history;
  const own = notes.filter(
    ({ job, reason }) =>
      job === reader.job.name && /^blocked|ended more than|forbid|queue|was away|no target nodes/.test(reason),
  );
  return reader.wants('missed') ? own.map(({ fromMs }) => ({ event: 'missed', fromMs, untilMs: endMs })) : [];
}

/** `not_run` reports the first miss since the job has last run. Its note shows it, also if a fault hides it from the model. */
function firstNotedMisses(reader: Reader): readonly Owed[] {
  const { notes } = reader.books.history;
  if (!reader.wants('not_run')) return [];
  const regular = reader.books.started.filter((run) => run.job === reader.job && isRegular(run));
  const own = notes.filter(({ job }) => job === reader.job.name).sort((a, b) => a.fromMs - b.fromMs);
  return own.flatMap(({ reason, fromMs: dueMs, seenMs }, at) => {
    // A miss that is noted long after its time may share its message with another one.
    if (!/^blocked|was away$/.test(reason) || seenMs - dueMs > PROMPT_NOTE_MS) return [];
    const between = regular.findLast(
      ({ first, untilMs }) => first.startMs > (own[at - 1]?.fromMs ?? 0) && untilMs < dueMs,
    );
    // With `latest_only`, a later cycle may have made the first blocked one unnecessary.
    if (between === undefined && (at > 0 || reader.job.latest_only === true)) return [];
    return { event: 'missed', fromMs: between?.first.startMs ?? 0, untilMs: seenMs, isShown: true } as const;
  });
}

/** The job runs on its other nodes in between, so even `not_run` reports each due time at which a host was away. */
function absentParts(reader: Reader): readonly Owed[] {
  const { notes } = reader.books.history;
  const own = notes.filter(
    (note) => note.job === reader.job.name && note.reason.endsWith('was away') && !mayBeAboutStep(reader.books, note),
  );
  // If parts wait for their host at the same time, no run may lie between their notes.
  const separate = own.filter((note) => !own.some((other) => other.fromMs < note.fromMs && note.fromMs < other.seenMs));
  return reader.wants('not_run')
    ? separate.map(({ fromMs, seenMs }) => ({ event: 'missed', fromMs, untilMs: seenMs, isShown: true }))
    : [];
}

/** The same rules apply to all recipients, so a webhook and the URLs for pings get the same events. */
function eventsOfOtherProgram({ books, job, channel }: Reader): readonly Owed[] {
  if (channel === 'observer' || !channelsOf(job).includes('ping')) return [];
  const other = messagesOf(books.history.received, job, channel === 'ping' ? 'webhook' : 'ping');
  // The URL for recoveries only hears of the end of failures.
  // It doesn't know of them, so it relies on the job's own count, which a deletion or a restore can reset.
  const endsFailure = (at: number): boolean =>
    !books.timeline.has(job, ['delete', 'restore'], 0, other[at]?.atMs) &&
    other.slice(0, at).findLast(({ event }) => event === 'failure' || event === 'recovery')?.event === 'failure';
  // A ping can't say that the job has succeeded since.
  const isPinged = ({ event, isOver }: Message, at: number): boolean =>
    event === 'recovery' ? endsFailure(at) : !isOver;
  const shared = channel === 'ping' ? other.filter(isPinged) : other;
  return shared.map(({ event, atMs }) => ({ event, fromMs: atMs, untilMs: atMs }));
}

/** Within each group, every event needs a separate message. */
function groupsOf({ channel }: Reader): readonly (readonly ((reader: Reader) => readonly Owed[])[])[] {
  if (channel === 'observer') return [[misses], [firstNotedMisses], [absentParts], [replacements]];
  return [
    [failures, delayedFailures, recoveries, misses, slowRuns, reminders],
    [shownRecoveries],
    [notedMisses],
    [firstNotedMisses],
    [absentParts],
  ];
}

export function* checkOwedMessages(reader: Reader): Generator<Finding> {
  const { messages, books } = reader;
  const lastMs = books.history.endMs - 1_000;
  const isDue = ({ fromMs, untilMs, isShown }: Owed): boolean =>
    reader.isReachable(fromMs, untilMs) || (isShown === true && Number.isFinite(reader.dueMs(untilMs)));
  const isCertain = (owed: Owed): boolean => owed.fromMs < lastMs && isDue(owed) && !reader.isSilenced(owed.untilMs);
  const reports = ({ event, fromMs, untilMs }: Owed, message: Message): boolean =>
    message.event === event && message.atMs >= fromMs - SLACK_MS && message.atMs <= reader.afterFaults(untilMs);
  for (const group of groupsOf(reader)) {
    const owed = group.flatMap((find) => find(reader)).filter(isCertain);
    for (const { event, fromMs } of unmet(owed, messages, reports)) yield [`a message is missing (${event})`, fromMs];
  }
  // A deletion affects all programs in the same way.
  const toldOthers = eventsOfOtherProgram(reader).filter(({ untilMs }) => untilMs < lastMs && reader.isInStep(untilMs));
  for (const { event, fromMs } of unmet(toldOthers, messages, reports))
    yield [`only another recipient gets a message (${event})`, fromMs];
}

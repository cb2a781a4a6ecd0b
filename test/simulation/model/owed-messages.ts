import type { Books, Entry } from './books.ts';
import { isPausedByFailures, mayBePausedByFailures, mayBeUntold } from './health-rules.ts';
import type { JobView } from './history.ts';
import { isCutShort } from './list-rules.ts';
import { unmet } from './matching.ts';
import { type Event, type Message, messagesOf } from './messages.ts';
import { errorOf } from './outputs.ts';
import { FIRST_ALARM_MS, FIRST_PAUSE_MS, type Finding, GATHER_MS, Reader } from './reader.ts';
import { addressOf, channelsOf, eventsOf, hasObserver } from './recipients.ts';
import { mayBeAboutStep } from './requests.ts';
import {
  followsLateResult,
  followsUser,
  hasWorked,
  may,
  must,
  type Run,
  type StartedRun,
  watchedProcessesOf,
} from './runs.ts';
import { type Action, agentFaults, type Job, msOf } from './scenario.ts';
import { SLACK_MS } from './timeline.ts';

/* While the servers and the receivers work, the manual says exactly which messages a recipient gets. Each of them must arrive. */

/** An event that must be reported. It occurs between the two times. */
interface Owed {
  readonly event: Event;
  readonly fromMs: number;
  readonly untilMs: number;
}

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

/** These actions change a problem without an event. Afterwards, the model doesn't know when people get which news. */
const interventions = ['acknowledge', 'delete', 'disable', 'dismiss', 'resume'] as const;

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
    // The message may have been on its way when the job succeeded.
    const hasCrossed = runs.some((run) => must(run, 'success') && run.fromMs <= atMs && atMs < run.fromMs + SLACK_MS);
    if (hasCrossed && reader.about('recovery', atMs, atMs + SLACK_MS).length > 0) continue;
    const success = runs.find((run) => isLater(run) && needsEnd && reader.isCurrentSuccess(run));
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
      owed.set(untilMs, { event: 'recovery', fromMs, untilMs });
  }
  return [...owed.values()];
}

/** `missed` reports each run that doesn't start. `not_run` only reports needed ones, and only the first since a run. */
function misses(reader: Reader): readonly Owed[] {
  const { books, job } = reader;
  const isReported = ({ request, run, reasons }: Entry): boolean =>
    request.isCertain &&
    reasons.length > 0 &&
    reasons.every(({ reportedFor = [] }) => reportedFor.includes(request.origin)) &&
    (request.origin !== 'blocked' || must(run, 'absent'));
  // Neither a trial nor the repetition of an earlier due time shows that the job runs again.
  const isRegular = (run: Run): boolean =>
    run.work !== '' && (run.isRequested || !followsUser(run)) && !followsLateResult(run);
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

/** The job runs on its other nodes in between, so even `not_run` reports each due time at which a host was away. */
function absentParts(reader: Reader): readonly Owed[] {
  const { notes, endMs } = reader.books.history;
  const own = notes.filter(
    (note) => note.job === reader.job.name && note.reason.endsWith('was away') && !mayBeAboutStep(reader.books, note),
  );
  // If parts wait for their host at the same time, no run may lie between their notes.
  const separate = own.filter((note) => !own.some((other) => other.fromMs < note.fromMs && note.fromMs < other.seenMs));
  return reader.wants('not_run') ? separate.map(({ fromMs }) => ({ event: 'missed', fromMs, untilMs: endMs })) : [];
}

/** The same rules apply to all recipients, so a webhook and the URLs for pings get the same events. */
function eventsOfOtherProgram({ books, job, channel }: Reader): readonly Owed[] {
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

interface TeamEvent {
  readonly job: Job;
  /** `success`: the job works again, whether or not it reports this. `unclear`: it may do so. */
  readonly event: Event | 'success' | 'unclear';
  readonly atMs: number;
}

const isTrouble = ({ event }: TeamEvent): boolean => event !== 'success' && event !== 'unclear';

/** The first message about a problem is sent after two to three seconds. */
const FIRST_DELAY_MS = 3_000;

/**
 * People get the same events as a webhook, but combined by problem. Yields the events of one problem that must reach them,
 * and when the message is begun, as far as the manual says.
 */
function* newsOfProblem(
  events: readonly TeamEvent[],
  hasEnd: boolean,
  hasOtherProblem: (job: Job, fromMs: number, untilMs: number) => boolean,
): Generator<readonly [TeamEvent, beginMs: number]> {
  const troubled = new Set<Job>();
  const told = new Set<Job>();
  let sentMs: readonly number[] = [];
  let isRelapse = false;
  for (const one of events) {
    const { event, job, atMs } = one;
    if (event === 'unclear' && troubled.has(job)) return;
    if (event === 'unclear') continue;
    if (event === 'success') {
      if (!troubled.delete(job) || troubled.size > 0) continue;
      // After a relapse, the next end has to wait for five minutes.
      if (isRelapse || !hasEnd) return;
      // An all-clear isn't sent if the trouble returns while it waits.
      if (events.some((other) => isTrouble(other) && other.atMs > atMs && other.atMs < atMs + FIRST_DELAY_MS)) return;
      if ((sentMs[0] ?? 0) > atMs) {
        // The first message already says that the job has succeeded since.
        [isRelapse, sentMs] = [true, []];
        continue;
      }
      // News about another job may take the place of the end.
      if (
        sentMs.some((ms) => ms > atMs) &&
        events.some((other) => other.job !== job && other.atMs < atMs && other.event !== 'success')
      )
        return;
      if (eventsOf(job).includes('recovery') || told.has(job)) yield [one, atMs];
      else if (sentMs.some((ms) => ms > atMs)) return;
      // Without an all-clear, the last message stays true, so the next one waits for its pause.
      else if (
        events.some((next) => isTrouble(next) && next.atMs > atMs && next.atMs < (sentMs.at(-1) ?? 0) + FIRST_PAUSE_MS)
      )
        return;
      // If one success ends several problems, the all-clear may belong to another one. Then this one has no relapse.
      const worked = events.findLast((other) => other.job === job && other.event === 'success' && other.atMs < atMs);
      if (hasOtherProblem(job, worked?.atMs ?? 0, atMs)) return;
      [isRelapse, sentMs] = [true, []];
      continue;
    }
    const isKnown = troubled.has(job);
    troubled.add(job);
    const [first, second] = sentMs;
    // After a relapse, the pauses between messages don't begin anew.
    if ((isRelapse && first !== undefined) || (event === 'slow' && isKnown)) continue;
    if (first === undefined) sentMs = [atMs + FIRST_DELAY_MS];
    else if (second === undefined && atMs > first - 1_000)
      sentMs = [first, Math.max(atMs + FIRST_DELAY_MS, first + FIRST_PAUSE_MS)];
    const nextMs = sentMs.find((ms) => ms > atMs + 1_000);
    // An alarm that is outdated by then is dropped, and so is a further miss.
    const isOutdated = (other: TeamEvent): boolean =>
      other.job === job &&
      ['success', 'unclear'].includes(other.event) &&
      other.atMs > atMs &&
      other.atMs < (nextMs ?? 0);
    const canExpire = event === 'overdue' || event === 'slow' || (event === 'missed' && (isRelapse || isKnown));
    if (nextMs === undefined || (canExpire && events.some(isOutdated))) continue;
    if (event === 'overdue' || event === 'deadline') told.add(job);
    yield [one, nextMs - FIRST_DELAY_MS];
  }
}

/** Returns the events that end a job's part in a problem, or may do so. */
function endsOfTrouble(hook: Reader, problem: string | undefined, first: Event): readonly TeamEvent[] {
  const { books, job, runs } = hook;
  const own = hook.messages.filter((message) => message.problem === (problem ?? message.problem));
  // A success for an earlier time ends a failure, but not a missed deadline. Then a second recovery ends the problem.
  const recoveries = own.filter(({ event }, at) => event === 'recovery' && own[at + 1]?.event !== 'recovery');
  // A problem lasts while the latest due run isn't done, even if a success for an earlier time counts as a recovery.
  const leavesProblemOpen = (run: Run): boolean =>
    runs.some((other) => must(other, 'absent') && other.forMs > run.forMs && other.fromMs < run.fromMs) ||
    (own.some(({ event }) => event === 'deadline') && hook.isBeforeLastCycle(run));
  const hasRecovery = ({ mayBeLate, fromMs }: Run): boolean =>
    !mayBeLate && recoveries.some(({ atMs }) => atMs > fromMs && atMs < fromMs + 100);
  const endsProblem = (run: Run): boolean =>
    (problem !== undefined && hook.isCurrentSuccess(run)) || (hasRecovery(run) && !leavesProblemOpen(run));
  return [
    ...runs
      .filter((run) => may(run, 'success', 'idle'))
      .map((run): TeamEvent => ({ job, event: endsProblem(run) ? 'success' : 'unclear', atMs: run.fromMs })),
    ...books.timeline
      .deeds(job, ['acknowledge', ...silentEndsOf(first)])
      .map(({ atMs }): TeamEvent => ({ job, event: 'unclear', atMs })),
  ];
}

/** If a job doesn't ask for `not_run`, people only get the misses that are problems. A blocked child may have none of its own. */
const unaskedMissesOf = ({ history }: Books, job: Job): readonly Message[] =>
  hasObserver(job) ? messagesOf(history.received, job, 'observer').filter(({ problem }) => problem !== undefined) : [];

/**
 * Returns the messages of a webhook that are also news to people. Without `notify.repeat`, the same error is only news
 * again after ten minutes, and no job fails for so long here.
 */
function newsOfHook(hook: Reader): readonly Message[] {
  const { books, job, messages } = hook;
  if (job.notify?.repeat !== undefined) return messages;
  const hasOwnError = ({ text }: Message): boolean => text.includes(errorOf(books.history.scenario, job.name));
  return messages.filter((message, at) => {
    const before = messages.slice(0, at).findLast(({ event }) => event === 'failure');
    // The failure of a disabled job belongs to no problem, so the next one is news.
    if (message.event !== 'failure' || before?.problem === undefined || message.text.includes('paused')) return true;
    const hasSucceeded = hook.runs.some(
      (run) => run.fromMs > before.atMs && run.fromMs < message.atMs && hook.isCurrentSuccess(run),
    );
    const hasRecovered = hook.about('recovery', before.atMs + SLACK_MS, message.atMs).length > 0;
    return hasSucceeded || hasRecovered || hasOwnError(message) !== hasOwnError(before);
  });
}

/** `not_run` isn't repeated until the job has run again, so a problem can begin with a miss that only people hear of. */
function followsUntoldMiss({ books, job, runs }: Reader, { event, atMs }: TeamEvent): boolean {
  const told = messagesOf(books.history.received, job, hasObserver(job) ? 'observer' : 'webhook');
  const isUntold = ({ fromMs, untilMs }: Run): boolean =>
    !told.some((one) => one.event === 'missed' && fromMs - SLACK_MS <= one.atMs && one.atMs <= untilMs);
  const isOver = ({ forMs }: Run): boolean =>
    runs.some((run) => must(run, 'success', 'idle') && run.forMs >= forMs && run.untilMs < atMs);
  return (
    event === 'missed' && runs.some((run) => must(run, 'absent') && run.untilMs < atMs && isUntold(run) && !isOver(run))
  );
}

/**
 * Jobs with the same error share a problem, and the timer for its next message. So if a failing job of another team has
 * just run, the model can't predict when this failure is sent.
 */
function followsOtherTeam({ history }: Books, team: readonly Job[], { event, atMs }: TeamEvent): boolean {
  const reporting = team.filter((one) => channelsOf(one).length > 0).map(({ name }) => name);
  const others = history.processes.filter(({ job, endMs }) => endMs < atMs && !reporting.includes(job));
  const failing = new Set(others.filter(({ end }) => end === 'failure').map(({ job }) => job));
  return event === 'failure' && others.some(({ job, endMs }) => failing.has(job) && endMs > atMs - FIRST_DELAY_MS);
}

function news(reader: Reader): readonly Owed[] {
  const { books, job, channel } = reader;
  const team = books.timeline.jobs.filter((one) => addressOf(one, channel) === addressOf(job, channel));
  const hooks = team.map((one) => new Reader(books, one, 'webhook'));
  const troubles = hooks.flatMap((hook) =>
    [...newsOfHook(hook), ...unaskedMissesOf(books, hook.job)]
      .filter(({ event }) => event !== 'recovery')
      .map(({ event, atMs, problem }) => {
        const key = problem ?? `${hook.job.name} ${event}`;
        return { job: hook.job, event, atMs, problem, key };
      }),
  );
  const all = [...new Set(troubles.map(({ key }) => key))].flatMap((key): readonly Owed[] => {
    const own = troubles.filter((one) => one.key === key);
    const [first] = own.toSorted((a, b) => a.atMs - b.atMs);
    if (hooks.some((hook) => hook.job === first?.job && followsUntoldMiss(hook, first))) return [];
    if (first !== undefined && followsOtherTeam(books, team, first)) return [];
    // A run that was skipped, or that took long, gets no recovery.
    const hasEnd = own.every(({ problem, event }) => problem !== undefined && event !== 'slow');
    const events = [
      ...own,
      ...hooks.flatMap((hook) => endsOfTrouble(hook, own[0]?.problem, own[0]?.event ?? 'failure')),
    ].sort((a, b) => a.atMs - b.atMs);
    const hasOtherProblem = (one: Job, fromMs: number, untilMs: number): boolean =>
      troubles.some(
        (other) =>
          other.job === one &&
          other.key !== key &&
          other.problem !== undefined &&
          other.event !== 'slow' &&
          fromMs <= other.atMs &&
          other.atMs <= untilMs,
      );
    const owed = [...newsOfProblem(events, hasEnd, hasOtherProblem)].filter(([one]) => one.job === job);
    // One message stands for all events that have waited for it, and for those that wait when the problem ends.
    const isCovered = (beginMs: number, at: number): boolean =>
      owed.slice(at + 1).some(([other]) => other.atMs <= beginMs + FIRST_DELAY_MS);
    return owed
      .filter(([, beginMs], at) => !isCovered(beginMs, at))
      .map(([{ event, atMs }, untilMs]) => ({
        event: event === 'success' || event === 'unclear' ? 'recovery' : event,
        fromMs: atMs,
        untilMs,
      }));
  });
  // One success can end several problems.
  const distinct = all.filter(
    (one, at) => !all.slice(0, at).some(({ event, fromMs }) => event === 'recovery' && fromMs === one.fromMs),
  );
  // The alarm about a slow run is dropped if the run ends first, with whichever result.
  const limitMs = msOf(job.notify?.slow_after ?? '1h');
  const isStillTrue = ({ event, fromMs, untilMs }: Owed): boolean =>
    event !== 'slow' ||
    books.history.processes.some(
      (one) =>
        one.job === job.name && one.startMs + limitMs < fromMs + SLACK_MS && one.endMs > untilMs + FIRST_DELAY_MS,
    );
  const unknownMs = Math.min(...hooks.map((hook) => unpredictableSince(hook, job)));
  // The first message about a problem, and the first alarm after a recovery, wait for no pause.
  const isPrompt = ({ event, fromMs, untilMs }: Owed): boolean =>
    untilMs === fromMs && (event === 'overdue' || event === 'slow' || (event === 'failure' && team.length === 1));
  const predictable = distinct.filter((one) => one.untilMs + FIRST_DELAY_MS < unknownMs || isPrompt(one));
  return predictable.filter(isStillTrue).filter((one) => !distinct.some((other) => includes(other, one)));
}

/**
 * The pauses between messages belong to problems. Returns since when the webhook of a job in the team no longer shows them:
 * `repeat` hides the events of another job, a job has two problems between which its alarms can move, or events race.
 */
function unpredictableSince(hook: Reader, judged: Job): number {
  const all = [...hook.messages, ...unaskedMissesOf(hook.books, hook.job)].sort((a, b) => a.atMs - b.atMs);
  const messages = all.filter(({ event, problem }) => event !== 'slow' && problem !== undefined);
  const changesProblem = ({ problem, atMs }: Message, at: number): boolean => {
    const before = messages[at - 1];
    if (before === undefined) return false;
    // The first of two events in quick succession may be sent alone, together with the second, or not at all.
    return (before.event !== 'recovery' && before.problem !== problem) || atMs - before.atMs < FIRST_DELAY_MS;
  };
  const first = hook.job !== judged && hook.repeatMs > 0 ? messages[0] : messages.find(changesProblem);
  return first?.atMs ?? Number.POSITIVE_INFINITY;
}

/** Whether the message about one problem of a job makes that about another problem unnecessary. */
function includes(sent: Owed, other: Owed): boolean {
  const occursWhileWaiting = (event: Owed, waiting: Owed): boolean =>
    waiting.fromMs < event.fromMs && event.fromMs <= waiting.untilMs + FIRST_DELAY_MS;
  // A message that is sent after a success says that the job has succeeded since.
  if (other.event === 'recovery') return occursWhileWaiting(other, sent) && sent.untilMs <= other.untilMs;
  // A message names one event of each job, so a failure with another error also stands for the alarms that wait.
  const standsForAlarm = sent.event === 'failure' && (other.event === 'overdue' || other.event === 'deadline');
  return (sent.event === other.event || standsForAlarm) && occursWhileWaiting(sent, other);
}

/** Returns what programs were told about the problems of a job. */
const troublesOf = (books: Books, job: Job): readonly Message[] =>
  [...newsOfHook(new Reader(books, job, 'webhook')), ...unaskedMissesOf(books, job)]
    .filter(({ event }) => event !== 'recovery')
    .sort((a, b) => a.atMs - b.atMs);

/** Returns since when the emails about a job may wait for those about another job with the same address and problem. */
function sharedSince({ books, job }: Reader): number {
  // The default chat has the same jobs as the default email address.
  if (job.recipients === 'default') return Number.POSITIVE_INFINITY;
  const own = troublesOf(books, job);
  const team = books.timeline.jobs.filter((one) => one !== job && addressOf(one, 'email') === addressOf(job, 'email'));
  const sinceMs = team
    .flatMap((one) => troublesOf(books, one))
    .flatMap((other) =>
      own.filter(({ problem }) => problem === other.problem).map(({ atMs }) => Math.max(atMs, other.atMs)),
    );
  // With `repeat`, a webhook may not hear of the problem of a node. Its end waits for all jobs of the recipient.
  const ends = messagesOf(books.history.received, job, 'chat').filter(({ event }) => event === 'recovery');
  const mayBeShared = ({ atMs }: Message): boolean =>
    books.timeline.isDisturbed(0, atMs, agentFaults) && team.some((one) => troublesOf(books, one).length > 0);
  // When a node goes down, jobs can join its problem without a webhook event, so only emails show that.
  const emails = team.flatMap((one) => messagesOf(books.history.received, one, 'email'));
  const movedMs = emails.filter(({ text }) => /Node a\d (is|went) down/.test(text)).map(({ atMs }) => atMs);
  // The failures of a disabled job only join a problem when it is enabled.
  const hasFailedBy = (one: Job, atMs: number): boolean =>
    books.of(one).some((run) => may(run, 'failure') && run.fromMs < atMs);
  const disabledMs = [job, ...team]
    .flatMap((one) => books.timeline.deeds(one, ['disable']).filter(({ untilMs }) => hasFailedBy(one, untilMs)))
    .flatMap(({ untilMs }) => (team.length === 0 ? [] : untilMs));
  return Math.min(...sinceMs, ...movedMs, ...disabledMs, ...ends.filter(mayBeShared).map(({ atMs }) => atMs));
}

/** Emails and chats follow the same rules, so they get the same messages about the problems that a job has alone. */
function messagesOfOtherPerson(reader: Reader): readonly Owed[] {
  const { books, job, channel } = reader;
  const sharedMs = sharedSince(reader);
  const other = messagesOf(books.history.received, job, channel === 'chat' ? 'email' : 'chat');
  return other
    .filter(({ atMs }) => atMs < sharedMs)
    .map(({ event, atMs }) => ({ event, fromMs: atMs - 1_000, untilMs: atMs }));
}

/** Pauses only delay the news about a job. Its last failure, miss or deadline, and its last recovery, arrive in the end. */
function* checkLastNews(reader: Reader): Generator<Finding> {
  const { books, job, messages, runs } = reader;
  const { timeline, history } = books;
  if (!reader.isReachable(0, history.endMs)) return;
  const troubles = troublesOf(books, job).filter(({ event, problem }) => event !== 'slow' && problem !== undefined);
  const last = troubles.at(-1);
  if (last === undefined || last.atMs > history.endMs || timeline.has(job, silentEndsOf(last.event), last.atMs)) return;
  const hasNewsSince = (sinceMs: number): boolean => messages.some(({ atMs }) => atMs > sinceMs);
  // While a host is away, people only hear once a day that its parts are missed.
  const isKnownAbsence =
    job.notify?.repeat === undefined &&
    !reader.wants('missed') &&
    last.text.endsWith('was away') &&
    messages.at(-1)?.text.includes('on some of its nodes') === true;
  // If the webhook was unreachable, people may have heard of the event before it.
  const mayLackNews =
    isKnownAbsence ||
    last.event === 'overdue' ||
    timeline.has(job, ['acknowledge']) ||
    timeline.has(job, ['resume'], last.atMs) ||
    !reader.isReachable(last.atMs, last.atMs);
  if (!mayLackNews && !hasNewsSince(last.atMs)) yield ['the last trouble of a job is never reported', last.atMs];

  const success = runs.find((run) => may(run, 'success', 'idle') && run.untilMs > last.atMs);
  const team = timeline.jobs.filter((one) => addressOf(one, reader.channel) === addressOf(job, reader.channel));
  const view = history.views.at(-1);
  const isResolved = team.every(({ name }) => view?.jobs.get(name)?.problems.length === 0);
  if (success === undefined || !isResolved || !reader.wants('recovery') || success.untilMs > (view?.atMs ?? 0)) return;
  const told = messages.findLast(({ event }) => event !== 'slow');
  const isOpen =
    told !== undefined &&
    told.event !== 'recovery' &&
    !told.isOver &&
    !timeline.has(job, silentEndsOf(told.event), told.atMs);
  // A second all-clear can wait for five minutes.
  const mayBeHeld = history.scenario.waits !== true && messages.some(({ event }) => event === 'recovery');
  if (isOpen && !mayBeHeld && !hasNewsSince(success.fromMs))
    yield ['the last trouble of a job gets no all-clear', success.fromMs];
}

/** If a chat was told that a run didn't start, a webhook for `not_run` has got this event before. */
function missesOfChat(reader: Reader): readonly Owed[] {
  const { books, job } = reader;
  const told = messagesOf(books.history.received, job, 'chat').filter(({ event }) => event === 'missed');
  // Misses that occur together are one event, but people get a message for each of their problems.
  const distinct = told.filter(({ atMs }, at) => {
    const before = told[at - 1];
    return before === undefined || (atMs > before.atMs + GATHER_MS && !reader.mayArriveAgain(before));
  });
  return distinct.map(({ event, atMs }) => ({ event, fromMs: 0, untilMs: atMs }));
}

/** Default recipients include no ping URL. But each alarm in their chat follows from an event that the webhook has got. */
function troublesOfChat(reader: Reader): readonly Owed[] {
  const { books, job } = reader;
  const told = messagesOf(books.history.received, job, 'chat');
  const troubles = told.filter(
    (one) => one.event !== 'recovery' && one.event !== 'missed' && !reader.mayArriveAgain(one),
  );
  // If a job loses runs on two nodes at once, people hear of both problems, while a program may only get the first failure.
  const isLoss = (one: Message | undefined): one is Message => one?.text.includes('was lost') === true;
  const separate = troubles.filter((one, at) => {
    const before = troubles[at - 1];
    return !(isLoss(one) && isLoss(before) && one.atMs - before.atMs < 1_000);
  });
  return separate.map(({ event, atMs }) => ({ event, fromMs: 0, untilMs: atMs }));
}

function messagesOfPeer(reader: Reader): readonly Owed[] {
  if (reader.channel === 'observer') return missesOfChat(reader);
  if (reader.channel === 'webhook' && reader.job.recipients === 'default') return troublesOfChat(reader);
  return reader.isPerson ? messagesOfOtherPerson(reader) : eventsOfOtherProgram(reader);
}

/** Within each group, every event needs a separate message. */
function groupsOf({ channel, isPerson }: Reader): readonly (readonly ((reader: Reader) => readonly Owed[])[])[] {
  if (channel === 'observer') return [[misses], [absentParts], [replacements]];
  return isPerson
    ? [[news]]
    : [
        [failures, delayedFailures, recoveries, misses, slowRuns, reminders],
        [shownRecoveries],
        [notedMisses],
        [absentParts],
      ];
}

export function* checkOwedMessages(reader: Reader): Generator<Finding> {
  const { isPerson, messages, books, job } = reader;
  const isCalm = ({ fromMs, untilMs }: Owed): boolean =>
    fromMs < books.history.endMs - 1_000 &&
    (isPerson ? reader.isUndisturbed(0, untilMs) : reader.isReachable(fromMs, untilMs));
  const isSilenced = ({ untilMs }: Owed): boolean =>
    isPerson
      ? (job.disabled ?? job.ephemeral) !== undefined || books.timeline.has(job, interventions, 0, untilMs + GATHER_MS)
      : reader.isSilenced(untilMs);
  // The all-clear of another problem may already have said that the job works.
  const isKnown = ({ event, fromMs }: Owed): boolean =>
    isPerson && event === 'recovery' && messages.findLast(({ atMs }) => atMs < fromMs)?.event === 'recovery';
  const isCertain = (owed: Owed): boolean => isCalm(owed) && !isSilenced(owed) && !isKnown(owed);
  // A message to people only names one event of each job.
  const reports = ({ event, fromMs, untilMs }: Owed, message: Message): boolean =>
    (isPerson || message.event === event) &&
    message.atMs >= fromMs - SLACK_MS &&
    message.atMs <= reader.afterFaults(untilMs);
  for (const group of groupsOf(reader)) {
    const owed = group.flatMap((find) => find(reader)).filter(isCertain);
    for (const { event, fromMs } of unmet(owed, messages, reports))
      yield [`a message is missing (${event}${isPerson ? ', people' : ''})`, fromMs];
  }
  // An acknowledgement or a deletion affects all recipients of a kind in the same way.
  const toldOthers = messagesOfPeer(reader).filter(
    ({ untilMs }) => untilMs < books.history.endMs - 1_000 && reader.isInStep(untilMs),
  );
  for (const { event, fromMs } of unmet(toldOthers, messages, reports))
    yield [`only another recipient gets a message (${event})`, fromMs];
  if (isPerson) yield* checkLastNews(reader);
}

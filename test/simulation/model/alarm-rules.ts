import { addressOf, type Channel, channels, type Event, type Message, messagesOf } from './messages.ts';
import { type Contradiction, isFailing, lineOf, mayFailUnseen } from './run-rules.ts';
import { agents, CREATED_S, type Job, msOf, parentsOf } from './scenario.ts';
import { dueTimes, may, mayWait, must, type Run, SLACK_MS, type Work } from './work.ts';

/** A server raises no alarms until its clock has been steady for 30 s. */
const FIRST_ALARM_MS = 32_000;
/** A new leader waits this long for the messages of the former one. */
const HANDOVER_MS = 15_000;
/** The longest pause between two attempts to deliver a message, and the shorter ones before it. */
const RETRIES_MS = 170_000;
/** Messages to people wait for more jobs with the same news, and pause for a minute after the first one. */
const [GATHER_MS, FIRST_PAUSE_MS] = [4_000, 60_000];
const SERVER_FAULTS = /Leader|Servers/;

/** One recipient of one job. */
class Reader {
  readonly work: Work;
  readonly job: Job;
  readonly channel: Channel;
  readonly messages: readonly Message[];
  readonly runs: readonly Run[];
  readonly isPerson: boolean;
  readonly afterFailures: number;
  /** The minimum time between two messages about failures in a row. */
  readonly repeatMs: number;

  constructor(work: Work, job: Job, channel: Channel) {
    [this.work, this.job, this.channel] = [work, job, channel];
    this.messages = messagesOf(work.history.received, job, channel);
    this.runs = work.of(job).filter((run) => run.work !== '');
    this.isPerson = channel === 'email' || channel === 'chat';
    const { after_failures = 1, repeat = 'each' } = job.notify ?? {};
    this.afterFailures = after_failures;
    this.repeatMs = repeat === 'each' ? 0 : repeat === 'once' ? Number.POSITIVE_INFINITY : msOf(repeat);
  }

  wants(event: string): boolean {
    return this.job.notify?.on?.includes(event) === true;
  }

  /** The model doesn't know the runs after the end of the scenario. */
  about(event: Event, fromMs = 0, untilMs = this.work.history.endMs): readonly Message[] {
    return this.messages.filter((one) => one.event === event && one.atMs >= fromMs - SLACK_MS && one.atMs <= untilMs);
  }

  /** Returns when a message that nothing else delays has to arrive, in spite of the faults around this time. */
  afterFaults(atMs: number): number {
    let dueMs = atMs + SLACK_MS + (this.isPerson ? GATHER_MS : 0);
    for (const { type, atMs: fromMs, untilMs } of this.work.history.deeds) {
      const overMs = type === 'breakReceivers' ? untilMs + RETRIES_MS : 0;
      const ledMs = SERVER_FAULTS.test(type) ? this.work.disturbedUntil(fromMs, untilMs, SERVER_FAULTS) : 0;
      if (fromMs <= dueMs) dueMs = Math.max(dueMs, overMs, ledMs + HANDOVER_MS);
    }
    return dueMs;
  }

  /** Returns when news of this time has to arrive. Infinite if it may wait for the shutdown. */
  dueMs(atMs: number): number {
    const address = addressOf(this.job, this.channel);
    const dueMs = this.afterFaults(atMs);
    const earlier = this.work.history.received.filter((one) => this.isPerson && one.to === address && one.atMs < dueMs);
    const [first, second] = earlier;
    const latestMs = first === undefined ? dueMs : this.afterFaults(Math.max(atMs, first.atMs + FIRST_PAUSE_MS));
    return second === undefined && latestMs < this.work.history.endMs ? latestMs : Number.POSITIVE_INFINITY;
  }

  isUndisturbed(fromMs: number, untilMs: number): boolean {
    const faultlessMs = untilMs + SLACK_MS + (this.isPerson ? GATHER_MS : 0);
    return this.afterFaults(untilMs) === faultlessMs && this.work.disturbedUntil(fromMs, untilMs) === 0;
  }

  /** Whether it may lack news on purpose, because a user has acknowledged a problem. */
  isSilenced(untilMs: number): boolean {
    return this.isPerson && this.work.deeds(this.job, /acknowledge/, 0, untilMs).length > 0;
  }

  /** How many messages may arrive twice, because their leader was killed before it had stored their delivery. */
  doubles(event: Event): number {
    const kills = this.work.deeds(this.job, SERVER_FAULTS);
    return this.about(event).filter(({ atMs }) => kills.some((kill) => Math.abs(kill.atMs - atMs) < 2_500)).length;
  }

  maySucceed(fromMs: number, untilMs: number): boolean {
    return this.runs.some((run) => may(run, 'success', 'idle') && run.untilMs >= fromMs && run.fromMs <= untilMs);
  }

  get possibleFailures(): readonly Run[] {
    return this.runs.filter((run) => may(run, 'failure') || run.mayBeLate);
  }

  /** The runs that have certainly failed, and after enough others that the recipient has to know. */
  get reportableFailures(): readonly Run[] {
    const failures = this.runs.filter((run) => must(run, 'failure') && !run.mayBeLate && Number.isFinite(run.untilMs));
    const isOwn = (run: Run): boolean => run.processes[0]?.cause === 'schedule';
    const inRow = (last: Run): readonly Run[] =>
      failures.filter((run) => isOwn(run) && run.untilMs <= last.untilMs && !this.maySucceed(run.fromMs, last.untilMs));
    return failures.filter((run) => this.afterFailures === 1 || inRow(run).length >= this.afterFailures);
  }

  /** Returns the latest time before this one at which the job has certainly worked. */
  workedUntil(atMs: number): number {
    const times = this.runs.map(({ untilMs }) => untilMs + 1).filter((ms) => ms < atMs);
    return Math.max(0, ...times.filter((ms) => isFailing(this.work, this.job, ms) === false)) - 2 * SLACK_MS;
  }
}

/** The rule that is broken, and the time. */
type Finding = readonly [rule: string, atMs: number];

/** Whether a message about a failure names the error of this run, and the nodes on which it has failed. */
function describes({ text, execution }: Message, run: Run): boolean {
  const { processes, job, mayBeLate } = run;
  if (job.heartbeat !== undefined && processes.length === 0) return text === '' || /no ping/i.test(text);
  if (execution !== undefined && !mayBeLate && !processes.some(({ id }) => id === execution)) return false;
  if (mayBeLate || processes.length === 0 || processes.some(({ end }) => end === 'stopped') || text === '') return true;
  if (text.includes('not succeed on all nodes')) return !must(run, 'failure');
  const named = agents.filter((node) => text.includes(node));
  const last = job.tags.kind === 'agent' ? agents.map((node) => processes.findLast((one) => one.node === node)) : [];
  const failed = [...last, processes.at(-1)].flatMap((one) => (one?.end === 'failure' ? one.node : []));
  const hasNodes = named.length === 0 || agents.every((node) => named.includes(node) === failed.includes(node));
  return hasNodes && (text.includes(`${job.name} is broken`) || /similar errors/.test(text));
}

function* checkFailures(reader: Reader): Generator<Finding> {
  const { work, job, possibleFailures, repeatMs } = reader;
  for (const { fromMs, untilMs } of reader.reportableFailures) {
    const [dueMs, isUndisturbed] = [reader.dueMs(untilMs), reader.isUndisturbed(fromMs, untilMs)];
    // A ping can't say that the job has succeeded since, so a late one is dropped.
    // Neither are the failures of a deleted job tried again.
    if (reader.isSilenced(dueMs) || ((reader.channel === 'ping' || job.ephemeral) && !isUndisturbed)) continue;
    // A leader that shuts down while it retries a message leaves later news to its successor.
    if (!Number.isFinite(dueMs) && work.deeds(job, /breakReceivers/).length > 0 && !work.history.scenario.waits)
      continue;
    const ownMs = isUndisturbed ? fromMs - repeatMs : 0;
    const sinceMs = reader.isPerson ? 0 : Math.max(ownMs, reader.workedUntil(fromMs));
    // People get only the latest trouble of a job in each message.
    const others = reader.isPerson ? reader.messages.filter(({ atMs }) => atMs >= fromMs && atMs <= dueMs) : [];
    if (reader.about('failure', sinceMs, dueMs).length + others.length === 0)
      yield ['a failure is not reported in time', untilMs];
  }
  const messages = reader.about('failure');
  if (mayFailUnseen(work, job, work.history.endMs)) return;
  for (const message of messages) {
    const earlier = possibleFailures.filter(({ fromMs }) => fromMs <= message.atMs);
    if (earlier.length < (job.pause_after_failures === undefined ? reader.afterFailures : 1))
      yield ['a failure is reported too early', message.atMs];
    else if (!earlier.some((run) => describes(message, run))) yield ['a failure is misreported', message.atMs];
  }
  const isFirst = ({ fromMs }: Run): boolean => isFailing(work, job, fromMs - 1) !== true;
  const rows = possibleFailures.filter((run) => isFirst(run) || reader.maySucceed(run.fromMs, run.untilMs));
  const times = possibleFailures.flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]);
  const spanMs = times.length === 0 ? 0 : Math.max(...times) - Math.min(...times);
  const reminders = repeatMs === 0 ? times.length : Math.floor(spanMs / repeatMs);
  const pauses = job.pause_after_failures === undefined ? 0 : 1 + rows.length + work.deeds(job, /resume/).length;
  const allowed = Math.min(possibleFailures.length, rows.length + reminders + pauses);
  // An error that contains the job's name is another one after a rename.
  const renames = reader.isPerson ? work.deeds(job, /rename/).length : 0;
  if (messages.length > allowed + renames + reader.doubles('failure'))
    yield ['a failure is repeated', messages.at(-1)?.atMs ?? 0];
}

/** The last message about failures and recoveries becomes true in time, and stays so. */
function* checkRecoveries(reader: Reader): Generator<Finding> {
  const { work, job, messages, isPerson } = reader;
  const { views, endMs, scenario } = work.history;
  const lastAt = (atMs: number): Message | undefined =>
    messages.findLast((one) => one.atMs <= atMs && (isPerson || one.event === 'failure' || one.event === 'recovery'));
  const keepsFailing = (fromMs: number, untilMs: number): boolean =>
    isFailing(work, job, fromMs) === true && !reader.maySucceed(fromMs, untilMs);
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
  if (!reader.wants('recovery')) return;
  for (const { atMs } of isPerson ? views.slice(-1) : views) {
    const troubles = reader.runs.filter((run) => run.fromMs <= atMs + SLACK_MS && !must(run, 'success', 'idle'));
    const sinceMs = Math.max(...troubles.map(({ untilMs }) => untilMs), 0);
    const success = reader.runs.find(
      ({ fromMs, untilMs }) => fromMs > sinceMs && isFailing(work, job, untilMs) === false,
    );
    if (success === undefined || success.untilMs > atMs || isFailing(work, job, atMs) !== false) continue;
    // People hear of the end when all their jobs in the problem work again.
    const team = scenario.jobs.filter((one) => addressOf(one, reader.channel) === addressOf(job, reader.channel));
    if (isPerson && team.some(({ name }) => views.at(-1)?.jobs.get(name)?.problems.length !== 0)) continue;
    const dueMs = isPerson || atMs === views.at(-1)?.atMs ? Number.POSITIVE_INFINITY : atMs;
    const last = reader.afterFaults(success.untilMs) <= dueMs ? lastAt(dueMs) : undefined;
    if (last?.event === 'failure' && !last.isOver) yield ['a reported failure gets no all-clear', atMs];
  }
}

/** Whether nothing suspends the job's alarms. */
const isWatched = ({ work, job }: Reader): boolean =>
  [job.disabled, job.starts_at, job.expires_at, job.ephemeral].every((key) => key === undefined) &&
  work.deeds(job, /disable/).length === 0 &&
  lineOf(work, job).every((one) => work.deeds(one, /pause/).length === 0);

function* checkSlowRuns(reader: Reader): Generator<Finding> {
  const { work, job } = reader;
  const limitMs = msOf(job.notify?.slow_after ?? '1h');
  const slow = work.history.processes.filter((one) => one.job === job.name && one.endMs - one.startMs > limitMs - 500);
  for (const { startMs, endMs, isTrial } of slow) {
    const dueMs = reader.dueMs(Math.max(FIRST_ALARM_MS, startMs + limitMs) + SLACK_MS);
    const isCertain = dueMs < endMs && !isTrial && work.disturbedUntil(startMs, endMs) === 0;
    const overlapping = slow.filter((one) => one.startMs < dueMs && one.endMs > startMs);
    if (isCertain && overlapping.length < 4 && !reader.isSilenced(dueMs) && reader.about('slow', 0, dueMs).length === 0)
      yield ['a run that hangs is not reported in time', dueMs];
  }
  if (work.disturbedUntil(0, work.history.endMs) > 0) return;
  const messages = reader.about('slow');
  for (const { atMs, group } of messages)
    if (group === '0' || !slow.some(({ startMs, endMs }) => atMs > startMs + limitMs - 500 && atMs < endMs + GATHER_MS))
      yield ['a message about a slow run is false', atMs];
  if (messages.length > slow.length) yield ['a slow run is reported twice', messages.at(-1)?.atMs ?? 0];
}

function* checkOverdue(reader: Reader): Generator<Finding> {
  const { work, job, runs } = reader;
  const limitMs = msOf(job.notify?.overdue_after ?? '1h');
  const successes = runs.filter((run) => may(run, 'success', 'idle'));
  const isExpected = isWatched(reader) && !/^@a(t|fter) /.test(job.schedule ?? '');
  const roots = lineOf(work, job).filter((one) => parentsOf(one).length === 0);
  const beginsLater = roots.filter((one) => one.starts_at !== undefined || /^@a(t|fter) /.test(one.schedule ?? ''));
  // A child is due with its chain. These roots are first due within one period after 50 s.
  const firstMs = Math.max(0, ...beginsLater.map((one) => dueTimes(one, 90_000).find((ms) => ms > 50_000) ?? 80_000));
  for (const sinceMs of isExpected ? [(CREATED_S + 1) * 1_000, ...successes.map(({ untilMs }) => untilMs)] : []) {
    const dueMs = reader.dueMs(Math.max(sinceMs, firstMs) + limitMs + SLACK_MS);
    if (dueMs > work.history.endMs || reader.maySucceed(sinceMs + 1, dueMs) || reader.isSilenced(dueMs)) continue;
    const news = reader.isPerson ? reader.messages.filter(({ atMs }) => atMs > sinceMs + limitMs - GATHER_MS) : [];
    if (reader.about('overdue', 0, dueMs).length + news.length === 0) yield ['an overdue job is not reported', dueMs];
  }
  const messages = reader.about('overdue');
  for (const [at, { atMs }] of messages.entries()) {
    const isRecent = (run: Run): boolean => run.fromMs > atMs - limitMs + GATHER_MS && run.untilMs < atMs - GATHER_MS;
    // A success for an earlier time than another one doesn't count.
    const isOwn = ({ processes: [first], forMs }: Run): boolean =>
      first?.cause === 'schedule' && !successes.some((other) => other.forMs > forMs && other.fromMs < atMs);
    if (atMs < limitMs || successes.some((run) => must(run, 'success', 'idle') && isOwn(run) && isRecent(run)))
      yield ['a job that works is reported as overdue', atMs];
    const beforeMs = messages[at - 1]?.atMs ?? Number.NEGATIVE_INFINITY;
    const mayRemind = atMs - beforeMs >= (reader.repeatMs || Number.POSITIVE_INFINITY) - SLACK_MS;
    const isDelayed = reader.isPerson || !reader.isUndisturbed(0, atMs);
    if (
      !mayRemind &&
      isWatched(reader) &&
      reader.doubles('overdue') === 0 &&
      !(isDelayed && reader.repeatMs === 45_000)
    )
      if (!reader.maySucceed(beforeMs - GATHER_MS, atMs)) yield ['an overdue job is reported twice', atMs];
  }
}

/** `done_by` is about the last due time before the deadline. */
function* checkDeadline(reader: Reader): Generator<Finding> {
  const { work, job, runs } = reader;
  const deadlineMs = Number(job.notify?.done_by?.slice(3) ?? 60) * 60_000;
  const messages = reader.about('deadline');
  if (messages.some(({ atMs }) => atMs < deadlineMs)) yield ['a deadline is reported too early', deadlineMs];
  if (messages.length > 1 + reader.doubles('deadline') && [0, Number.POSITIVE_INFINITY].includes(reader.repeatMs))
    yield ['a deadline is reported twice', deadlineMs];
  const lastMs = deadlineMs < work.history.endMs ? dueTimes(job, deadlineMs).at(-1) : undefined;
  if (lastMs === undefined) return;
  const own = runs.filter((run) => run.forMs >= lastMs);
  if (messages.length > 0 && own.some((run) => must(run, 'success', 'idle') && !run.isPart && run.untilMs < deadlineMs))
    yield ['a job that was done in time is reported', deadlineMs];
  const dueMs = reader.dueMs(deadlineMs + SLACK_MS);
  const mayBeDone = own.some((run) => may(run, 'success', 'idle') && run.fromMs < reader.afterFaults(deadlineMs));
  if (mayBeDone || !isWatched(reader) || work.maySkip(job, lastMs) || reader.isSilenced(dueMs)) return;
  const news = reader.isPerson ? reader.messages.filter(({ atMs }) => atMs > deadlineMs) : [];
  if (reader.about('deadline', 0, dueMs).length + news.length === 0) yield ['a missed deadline is not reported', dueMs];
}

function* checkMisses(reader: Reader): Generator<Finding> {
  const { work, job, runs } = reader;
  const messages = reader.about('missed');
  if (!reader.wants('missed') && !reader.wants('not_run')) {
    if (messages.length > 0) yield ['a message about a missed run is not wanted', messages[0]?.atMs ?? 0];
    return;
  }
  const absences = runs.filter((run) => may(run, 'absent'));
  for (const { forMs, untilMs } of absences.filter((run) => must(run, 'absent', 'failure') && !run.isRequested)) {
    const dueMs = reader.dueMs(untilMs);
    const news = reader.messages.filter(({ atMs }) => atMs >= forMs && atMs <= dueMs);
    const mayBeKnown = reader.wants('not_run') && messages.some(({ atMs }) => atMs < forMs);
    // A start ping may have been stored although the leader was killed before its answer. That run then fails.
    const mayHaveBegun =
      job.heartbeat !== undefined && work.deeds(job, SERVER_FAULTS, forMs, forMs).some(({ atMs }) => atMs > forMs);
    const mayHaveFailed = mayHaveBegun || work.disturbedUntil(forMs, untilMs, /Agent/) > 0;
    if (news.length === 0 && !mayBeKnown && !mayHaveFailed && untilMs < work.history.endMs && !reader.isSilenced(dueMs))
      yield ["a run that didn't start is not reported", forMs];
  }
  const mayMissUnseen =
    parentsOf(job).length > 0 ||
    mayWait(job) ||
    work.maySkip(job, 0, work.history.endMs) ||
    !reader.isUndisturbed(0, work.history.endMs);
  for (const [at, { atMs }] of messages.entries()) {
    if (!mayMissUnseen && !absences.some(({ forMs }) => forMs <= atMs)) yield ['a missed run is invented', atMs];
    const beforeMs = messages[at - 1]?.atMs ?? Number.NEGATIVE_INFINITY;
    const hasRun = work
      .of(job)
      .some((run) => !must(run, 'absent') && run.untilMs > beforeMs - 60_000 && run.fromMs < atMs);
    if (
      at > 0 &&
      reader.wants('not_run') &&
      !hasRun &&
      reader.doubles('missed') === 0 &&
      !mayFailUnseen(work, job, atMs)
    )
      yield ['not_run is repeated', atMs];
  }
}

/** A job has no problem if its latest scheduled run has succeeded on time, and nothing else has happened since. */
function* checkProblems(work: Work, job: Job): Generator<Contradiction> {
  for (const { atMs, jobs } of work.history.views) {
    const { problems = [] } = jobs.get(job.name) ?? {};
    const begun = work.of(job).filter((run) => (run.processes[0]?.startMs ?? run.forMs) <= atMs + SLACK_MS);
    const last = begun.findLast(({ processes: [first] }) => first?.cause === 'schedule');
    if (problems.length === 0 || last === undefined || !must(last, 'success', 'idle') || last.untilMs > atMs) continue;
    const isOnTime = last.untilMs - last.forMs < 5_000 && atMs - last.forMs < 25_000;
    const isAlone = begun.every((run) => run === last || run.untilMs < last.forMs);
    // The model doesn't know which due times such a job has missed.
    if (job.schedule?.endsWith('after the last run') && work.disturbedUntil(last.untilMs, atMs) > 0) continue;
    if (isOnTime && isAlone && isFailing(work, job, atMs) === false)
      yield { rule: 'a problem has no cause', details: `${job.name} is ${problems} at ${Math.round(atMs)}` };
  }
}

const checks = [checkFailures, checkRecoveries, checkSlowRuns, checkOverdue, checkDeadline, checkMisses];

export function* checkAlarms(work: Work): Generator<Contradiction> {
  for (const job of work.history.scenario.jobs) {
    yield* checkProblems(work, job);
    for (const channel of job.notify === undefined ? [] : channels) {
      const reader = new Reader(work, job, channel);
      for (const check of checks)
        for (const [rule, atMs] of check(reader))
          yield { rule, details: `${job.name}, ${channel}, at ${Math.round(atMs)}` };
    }
  }
}

import type { JobName, WallMs } from '../../../src/common/units.ts';
import { headlineOf, type JobLabel } from '../../../src/notifications/message-texts.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import type { CauseIdentity } from '../../../src/notifications/problem-causes.ts';
import type { ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';
import type { Recipient } from '../../../src/state/notifications/recipients.ts';
import type { FindAcknowledgement } from './acknowledgements.ts';

/** How long the first message about a problem waits for more jobs with the same problem. */
const GATHER_MS = 2_000;
/** Pauses after the first, second and each further message about the same problem. */
const PAUSES_MS = [60_000, 300_000, 600_000] as const;
export const LONGEST_PAUSE_MS = PAUSES_MS[2];
/** Maximum number of messages to one recipient per minute. If there are more, the last one lists the others. */
const MESSAGES_PER_MINUTE = 10;
/**
 * If there is news about more problems of a recipient at the same time, it is sent in one message. For example, each job
 * may report a broken database with a different error.
 */
const SEPARATE_PROBLEMS = 3;
/** Maximum number of jobs that one message lists. */
const LISTED_JOBS = 1_000;
/** Maximum number of problems that are remembered for one recipient. */
const PROBLEMS_PER_RECIPIENT = 100;

/** What several jobs have in common. */
const pluralVerbs: Readonly<Record<ReportedEvent, string>> = {
  failure: 'failed',
  recovery: 'succeeded again',
  missed: 'did not run',
  not_run: 'did not run',
  late: 'started late',
  stopped: 'were stopped',
  start: 'started',
  success: 'succeeded',
  output: 'wrote output',
  slow: 'are taking too long',
  overdue: 'have not succeeded for too long',
  deadline: 'were not done in time',
  memory: 'used too much memory',
  cpu: 'used too much processor time',
  fast: 'were unusually short',
};

const isLost = ({ event, run }: Notification): boolean => event === 'failure' && run?.outcome === 'lost';

/**
 * Returns the event that stands for all events of the same problem. An outage interrupts runs, prevents others, and
 * delays the next ones.
 */
const kindOf = (notification: Notification): ReportedEvent =>
  isLost(notification) || notification.event === 'not_run' || notification.event === 'late'
    ? 'missed'
    : notification.event;

const verbOf = (notification: Notification): string =>
  isLost(notification) ? 'were interrupted' : pluralVerbs[notification.event];

/** Events that are no problems. Each of them is reported separately, and immediately. */
const hasEnd = (kind: ReportedEvent): boolean => kind === 'failure' || kind === 'missed';

const isPlain = (event: ReportedEvent): boolean => event === 'start' || event === 'success' || event === 'output';

interface JobNews {
  readonly event: ReportedEvent;
  /** For example `failed`, for a message about several jobs. */
  readonly verb: string;
  readonly title: string;
  /** The headline of the message about this job. */
  readonly line: string;
  /** The message about this job. Null if it can't be the only one, so that its output isn't stored. */
  readonly whole: Notification | null;
}

/** A problem of one or more jobs that one recipient is notified about. */
class Problem {
  /** When the next message is due. Infinite if there is no news. */
  dueMs = Number.POSITIVE_INFINITY;
  readonly #kind: ReportedEvent;
  readonly #cause: CauseIdentity;
  readonly #compareTitles: CompareTitles;
  /** The affected jobs, and whether the recipient is notified when they succeed again. */
  readonly #open = new Map<JobName, boolean>();
  /** Number of affected jobs whose recovery will be reported. */
  #awaited = 0;
  /** All jobs whose recovery was awaited since the problem began. */
  readonly #involved = new Set<JobName>();
  readonly #news = new Map<JobName, JobNews>();
  readonly #recovered = new Map<JobName, JobNews>();
  /** Whether runs were interrupted or missed. Late starts then only show that the problem is ending. */
  #hasMissed = false;
  /** The jobs of which the recipient doesn't know yet that they have the problem. */
  readonly #newJobs = new Set<JobName>();
  #firstJob: JobName | null = null;
  #messages = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #isEndReported = false;
  /** When a job was affected that the acknowledgement didn't include. Earlier acknowledgements have ended. */
  #worseMs = Number.NEGATIVE_INFINITY;

  constructor(kind: ReportedEvent, cause: CauseIdentity, compareTitles: CompareTitles) {
    this.#compareTitles = compareTitles;
    this.#kind = kind;
    this.#cause = cause;
  }

  has(job: JobName, kind: ReportedEvent): boolean {
    return kind === this.#kind && this.#open.has(job);
  }

  /** Whether the recipient is notified when this job succeeds again. */
  awaits(job: JobName): boolean {
    return this.#open.get(job) === true;
  }

  /** Whether the recipient will be notified that this job has succeeded again. */
  hasRecovered(job: JobName): boolean {
    return this.#recovered.has(job);
  }

  /** Whether several jobs did not run, or started late, and their next success will be reported. */
  get isOutage(): boolean {
    return this.#kind === 'missed' && this.#awaited > 0 && this.#involved.size > 1;
  }

  /** The jobs about which there is news that has not been sent. */
  get waiting(): readonly JobName[] {
    return [...this.#news.keys(), ...this.#recovered.keys()];
  }

  /** Whether the problem can be forgotten. */
  isOver(nowMs: WallMs): boolean {
    return this.#awaited === 0 && this.#isQuiet(nowMs);
  }

  #isQuiet(nowMs: WallMs): boolean {
    return this.dueMs === Number.POSITIVE_INFINITY && nowMs - this.#lastMs > LONGEST_PAUSE_MS;
  }

  /** `isAwaited`: whether the recipient is notified when the job succeeds again. */
  report(job: JobName, news: JobNews, isAwaited: boolean, nowMs: WallMs): void {
    if (this.#isQuiet(nowMs)) {
      this.#messages = 0;
      this.#isEndReported = false;
    }
    const before = this.#open.get(job);
    if (before === undefined && !this.#involved.has(job)) this.#newJobs.add(job);
    if (isAwaited && before !== true) {
      // All jobs had succeeded, so the end was about to be reported. But the problem continues.
      if (this.#awaited === 0 && this.#messages > 0) this.dueMs = Number.POSITIVE_INFINITY;
      this.#awaited += 1;
      this.#involved.add(job);
    }
    this.#open.set(job, isAwaited || before === true);
    this.#recovered.delete(job);
    this.#firstJob ??= job;
    // If a run of the job was interrupted or missed, this is more important than the late start of the next one.
    if (news.event !== 'late' || (this.#news.get(job)?.event ?? 'late') === 'late') addNews(this.#news, job, news);
    this.#expect(nowMs, this.#messages > 0);
  }

  recover(job: JobName, news: JobNews, nowMs: WallMs): void {
    const isAwaited = this.#open.get(job) === true;
    this.#open.delete(job);
    if (!isAwaited) return;
    this.#awaited -= 1;
    // The message about the end also lists jobs whose problem has not been reported yet. But if a full pool delays many
    // jobs again and again, people want to know how many, even if these jobs succeed in the end.
    if (this.#messages > 0 && this.#news.get(job)?.event !== 'late') this.#news.delete(job);
    addNews(this.#recovered, job, news);
    this.#expect(nowMs, this.#awaited > 0 || this.#isEndReported);
  }

  /** Removes a job whose recovery needn't be reported. */
  forget(job: JobName): void {
    if (this.#open.get(job) === true) this.#awaited -= 1;
    this.#open.delete(job);
    this.#involved.delete(job);
  }

  /** Returns the pause after this number of messages. */
  #pauseMs(messages: number): number {
    return PAUSES_MS[Math.min(messages, PAUSES_MS.length) - 1] ?? 0;
  }

  #expect(nowMs: WallMs, isFollowUp: boolean): void {
    const dueMs = Math.max(nowMs + GATHER_MS, isFollowUp ? this.#lastMs + this.#pauseMs(this.#messages) : 0);
    // The end is reported soon, even if there was other news that could wait.
    this.dueMs = Math.min(this.dueMs, dueMs);
  }

  /** Returns the messages that are due: at most one about affected jobs, and one about jobs that succeed again. */
  take(nowMs: WallMs, findAcknowledgement: FindAcknowledgement): readonly Notification[] {
    const isFirst = this.#messages === 0;
    const news = this.#takeNews(nowMs, findAcknowledgement);
    // After an outage, most jobs succeed before the first message is sent. It then also reports the end of the problem.
    const isOver = isFirst && news.length > 0 && this.#open.size === 0 && this.#recovered.size > 0;
    // It is confusing if a message about affected jobs and one about successes arrive at the same time.
    const isPartlyOver = news.length > 0 && this.#awaited > 0 && this.#recovered.size > 0;
    const recovered = isPartlyOver ? [] : this.#takeRecovered();
    const messages = isOver ? news.map(withEnd) : [...news, ...recovered];
    this.dueMs = isPartlyOver ? nowMs + this.#pauseMs(this.#messages + 1) : Number.POSITIVE_INFINITY;
    if (messages.length > 0) {
      this.#messages += 1;
      this.#lastMs = nowMs;
    }
    return messages.map((message) => ({ ...message, orderedWith: this.#firstJob ?? message.job }));
  }

  #takeNews(nowMs: WallMs, findAcknowledgement: FindAcknowledgement): readonly Notification[] {
    const news = sorted(this.#news, this.#compareTitles);
    const added = news.filter(([job]) => this.#newJobs.has(job)).length;
    this.#news.clear();
    this.#newJobs.clear();
    const isSilent = news.every(
      ([job, { event }]) => (findAcknowledgement(job, event, this.#cause.key) ?? this.#worseMs) > this.#worseMs,
    );
    const isEnding = this.#hasMissed && news.every(([, { event }]) => event === 'late');
    if (isSilent || isEnding) return [];
    this.#worseMs = nowMs;
    this.#hasMissed = this.#kind === 'missed' && news.some(([, { event }]) => event !== 'late');
    const [only] = news;
    if (news.length === 1 && only?.[1].whole != null) return [only[1].whole];
    const isFollowUp = this.#messages > 0 && this.#kind !== 'recovery';
    const more = isFollowUp && added === news.length ? 'more ' : '';
    const again = isFollowUp && added === 0 ? ' again' : '';
    const title = `${news.length} ${more}${news.length === 1 ? 'job' : 'jobs'}`;
    const cause = this.#cause.title === '' ? '' : `: ${this.#cause.title}`;
    const summary = `${listVerbs(news)}${again}${cause}`;
    return [listOf(news, { title, summary, shown: this.#cause.title === '' ? 'line' : 'title' })];
  }

  #takeRecovered(): readonly Notification[] {
    const recovered = sorted(this.#recovered, this.#compareTitles);
    this.#recovered.clear();
    if (recovered.length === 0) return [];
    const all = this.#involved.size;
    const isOver = this.#awaited === 0;
    if (isOver) {
      this.#involved.clear();
      this.#isEndReported = true;
    }
    const whole = recovered[0]?.[1].whole;
    if (all === 1 && whole != null) return [whole];
    const title = isOver ? `All ${all} jobs` : `${recovered.length} of ${all} jobs`;
    return [listOf(recovered, { title, summary: pluralVerbs.recovery, shown: 'title' })];
  }
}

type CompareTitles = (a: string, b: string) => number;

/** Sorts the jobs by their titles, so that people find theirs in a long list. Jobs that aren't listed come last. */
const sorted = (
  news: ReadonlyMap<JobName, JobNews>,
  compare: CompareTitles,
): readonly (readonly [JobName, JobNews])[] =>
  [...news].sort(([, a], [, b]) => Number(a.title === '') - Number(b.title === '') || compare(a.title, b.title));

/** Returns a text such as `failed, did not run or started late`. */
function listVerbs(news: readonly (readonly [JobName, JobNews])[]): string {
  const verbs = [...new Set(news.map(([, { verb }]) => verb))];
  return [verbs.slice(0, -1).join(', '), ...verbs.slice(-1)].filter((part) => part !== '').join(' or ');
}

/** Adds to a message about a problem that all of its jobs have succeeded in the meantime. */
function withEnd(message: Notification): Notification {
  const end = message.list === undefined ? 'it has succeeded since' : 'all have succeeded since';
  return {
    ...message,
    summary: `${message.summary}; ${end}`,
    headline: (tell) => `${message.headline(tell)}; ${end}`,
  };
}

function addNews(all: Map<JobName, JobNews>, job: JobName, news: JobNews): void {
  const isOnly = all.size === 0 || (all.size === 1 && all.has(job));
  const isListed = all.size < LISTED_JOBS || all.has(job);
  all.set(job, isOnly ? news : { ...news, whole: null, ...(isListed ? {} : { title: '', line: '' }) });
}

/** Creates a message that lists several jobs. */
function listOf(
  news: readonly (readonly [JobName, Pick<JobNews, 'event' | 'title' | 'line'>])[],
  given: {
    readonly title: string;
    readonly summary: string;
    readonly shown: 'title' | 'line';
    readonly unlisted?: number;
  },
): Notification {
  const { title, summary, shown, unlisted = 0 } = given;
  const [[job, { event }]] = news as readonly [readonly [JobName, JobNews]];
  const linesOf = (key: 'title' | 'line'): readonly string[] =>
    news.map(([, one]) => one[key]).filter((line) => line !== '');
  const jobs = news.map(([name]) => name);
  const list = { title, jobs, lines: linesOf(shown), headlines: linesOf('line'), count: news.length + unlisted };
  return { event, job, summary, headline: () => summary, output: '', run: null, list };
}

interface Inbox {
  readonly recipient: Recipient;
  readonly problems: Map<string, Problem>;
  /** Events that are no problems. */
  readonly others: Notification[];
  /** Number of further messages that were too many to list. */
  unlisted: number;
  /** Whether messages are waiting because too many were sent in the last minute. */
  isDelayed: boolean;
  /** When messages were sent in the last minute. */
  sentMs: readonly WallMs[];
}

/** A message that has to be sent now. */
export interface DueMessage {
  readonly recipient: Recipient;
  readonly notification: Notification;
}

interface CombinedMessagesOptions {
  readonly labelOf: (job: JobName) => JobLabel;
  readonly compareTitles: CompareTitles;
  /** Reads the acknowledged problems. */
  readonly acknowledgements: (nowMs: WallMs) => FindAcknowledgement;
}

/**
 * Combines messages to people. All jobs with the same problem are in one message. Later news about the problem is sent
 * after increasing pauses, and its end is reported once.
 *
 * What a recipient already knows is only stored in memory. A new leader reports a problem again if there is news about
 * it.
 */
export class CombinedMessages {
  readonly #options: CombinedMessagesOptions;
  readonly #inboxes = new Map<string, Inbox>();
  #hasOutage = false;

  constructor(options: CombinedMessagesOptions) {
    this.#options = options;
  }

  /**
   * Returns the messages that are sent immediately. `isAwaited`: whether the recipient is notified when the job succeeds
   * again.
   */
  add(recipient: Recipient, notification: Notification, isAwaited: boolean, nowMs: WallMs): readonly DueMessage[] {
    const { event, job, cause = { key: '', title: '' } } = notification;
    const id = JSON.stringify(recipient);
    const inbox: Inbox = this.#inboxes.get(id) ?? {
      recipient,
      problems: new Map(),
      others: [],
      unlisted: 0,
      isDelayed: false,
      sentMs: [],
    };
    this.#inboxes.set(id, inbox);
    const problems = [...inbox.problems.values()];
    if (event === 'recovery' || event === 'success') {
      if (problems.some((problem) => problem.hasRecovered(job))) return [];
      const solved = problems.filter((problem) => problem.awaits(job));
      // If the job had failed after a single missed run, its success is only reported as the end of the failure.
      const reported = solved.filter((problem) => problem.isOutage || problem.has(job, 'failure'));
      for (const problem of solved) {
        if (reported.length === 0 || reported.includes(problem))
          problem.recover(job, this.#newsOf(notification), nowMs);
        else problem.forget(job);
      }
      if (solved.length > 0) return [];
    }
    if (isPlain(event) && recipient.type === 'mail') {
      // Each of these emails contains the output of a run.
      return [{ recipient, notification }];
    }
    if (isPlain(event)) {
      this.#addOther(inbox, notification);
      return this.#takeDue(inbox, nowMs);
    }
    const kind = kindOf(notification);
    const key = `${kind} ${cause.key}`;
    // If a job fails again for another reason, that is still the same problem.
    const known = problems.find((problem) => problem.has(job, kind)) ?? inbox.problems.get(key);
    const problem = known ?? new Problem(kind, cause, this.#options.compareTitles);
    if (known === undefined) {
      const [oldest] = inbox.problems.keys();
      if (oldest !== undefined && inbox.problems.size >= PROBLEMS_PER_RECIPIENT) {
        const messages = inbox.problems.get(oldest)?.take(nowMs, this.#options.acknowledgements(nowMs)) ?? [];
        for (const message of messages) this.#addOther(inbox, message);
        inbox.problems.delete(oldest);
      }
      inbox.problems.set(key, problem);
    }
    problem.report(job, this.#newsOf(notification), isAwaited && hasEnd(kind), nowMs);
    return [];
  }

  /** The jobs about which there is news that has not been sent to all recipients. */
  waitingJobs(): readonly JobName[] {
    return [...this.#inboxes.values()].flatMap(({ problems, others }) => [
      ...[...problems.values()].flatMap(({ waiting }) => waiting),
      ...others.map(({ job }) => job),
    ]);
  }

  get hasOutage(): boolean {
    return this.#hasOutage;
  }

  /** Must be called when a job was deleted or renamed. Otherwise, its problems would never be over. */
  forget(job: JobName): void {
    for (const { problems } of this.#inboxes.values()) for (const problem of problems.values()) problem.forget(job);
  }

  /** Reports the end of an outage to those who were notified of it. Must be called when a run has succeeded. */
  endOutage(recovery: Notification, nowMs: WallMs): void {
    if (!this.#hasOutage) return;
    const { job } = recovery;
    for (const { problems } of this.#inboxes.values()) {
      for (const problem of problems.values()) {
        if (problem.isOutage && problem.awaits(job)) problem.recover(job, this.#newsOf(recovery), nowMs);
      }
    }
  }

  #newsOf(notification: Notification): JobNews {
    const label = this.#options.labelOf(notification.job);
    const line = headlineOf(notification, label);
    return { event: notification.event, verb: verbOf(notification), title: label.title, line, whole: notification };
  }

  #addOther(inbox: Inbox, notification: Notification): void {
    const { others } = inbox;
    if (others.length < MESSAGES_PER_MINUTE) others.push(notification);
    else if (others.length < LISTED_JOBS) {
      // This message will only be a line in a list, so its output isn't stored.
      const { title, line } = this.#newsOf(notification);
      const summary = line.slice(title.length).trim();
      others.push({ ...notification, headline: () => summary, output: '', run: null });
    } else inbox.unlisted += 1;
  }

  /** Returns the messages that are due. Must be called every second. */
  check(nowMs: WallMs): readonly DueMessage[] {
    const due: DueMessage[] = [];
    this.#hasOutage = false;
    for (const [id, inbox] of this.#inboxes) {
      due.push(...this.#takeDue(inbox, nowMs));
      for (const [key, problem] of inbox.problems) if (problem.isOver(nowMs)) inbox.problems.delete(key);
      this.#hasOutage ||= [...inbox.problems.values()].some(({ isOutage }) => isOutage);
      if (inbox.problems.size + inbox.others.length + inbox.sentMs.length === 0) this.#inboxes.delete(id);
    }
    return due;
  }

  /** Returns all waiting messages. Must be called when this node stops leading, and when it shuts down. */
  flush(nowMs: WallMs): readonly DueMessage[] {
    const due: DueMessage[] = [];
    for (const inbox of this.#inboxes.values()) {
      inbox.sentMs = [];
      for (const problem of inbox.problems.values()) problem.dueMs = Math.min(problem.dueMs, nowMs);
      due.push(...this.#takeDue(inbox, nowMs));
    }
    this.#inboxes.clear();
    return due;
  }

  /** Combines messages about different problems. */
  #digestOf(messages: readonly Notification[], adverb = '', unlisted = 0): Notification {
    const news = messages.flatMap((message) => {
      const one = this.#newsOf(message);
      const lines = message.list?.headlines ?? [one.line];
      return lines.map((line, at) => [message.list?.jobs[at] ?? message.job, { ...one, line }] as const);
    });
    const hidden = messages.reduce(
      (count, { list }) => count + (list === undefined ? 0 : list.count - list.headlines.length),
      unlisted,
    );
    const title = `${news.length + hidden} ${adverb}jobs`;
    return listOf(news, { title, summary: listVerbs(news), shown: 'line', unlisted: hidden });
  }

  #takeDue(inbox: Inbox, nowMs: WallMs): readonly DueMessage[] {
    const { recipient, problems, others } = inbox;
    inbox.sentMs = inbox.sentMs.filter((sentMs) => nowMs - sentMs < 60_000);
    const left = MESSAGES_PER_MINUTE - inbox.sentMs.length;
    const due = [...problems.values()].filter(({ dueMs }) => dueMs <= nowMs);
    if (others.length + due.length === 0) return [];
    if (left === 0) {
      inbox.isDelayed = true;
      return [];
    }
    const find = this.#options.acknowledgements(nowMs);
    const news = due.flatMap((problem) => problem.take(nowMs, find));
    const isEnd = ({ event }: Notification): boolean => event === 'recovery';
    const parts = [news.filter((one) => !isEnd(one)), news.filter(isEnd)];
    const combined = parts.flatMap((part) => (part.length > SEPARATE_PROBLEMS ? [this.#digestOf(part)] : part));
    const messages = [...others.splice(0), ...combined];
    // Messages that had to wait because of the limit are combined into one.
    const separate = inbox.isDelayed ? 1 : left;
    const single = messages.length <= separate ? messages : messages.slice(0, separate - 1);
    inbox.isDelayed = false;
    const rest = messages.slice(single.length);
    const last = rest.length === 0 ? [] : [this.#digestOf(rest, 'more ', inbox.unlisted)];
    inbox.unlisted = 0;
    const sent = [...single, ...last];
    inbox.sentMs = [...inbox.sentMs, ...sent.map(() => nowMs)];
    return sent.map((notification) => ({ recipient, notification }));
  }
}

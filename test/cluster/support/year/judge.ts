import { type CompanyJob, DAY_MS, formatTime, HOUR_MS, MINUTE_MS, STEP_MS, workOf } from './jobs.ts';

export interface Message {
  readonly atMs: number;
  readonly text: string;
}

/** The titles and jobs of all open problems. */
export type ProblemList = Message;

export interface Attempt {
  readonly atMs: number;
  readonly isDone: boolean;
}

interface Period {
  readonly fromMs: number;
  readonly untilMs: number;
}

interface Fault extends Period {
  readonly subject: string;
}

/** What has happened, according to the files of the jobs and the story, and what Carillon has said. */
export interface History extends Period {
  readonly jobs: readonly CompanyJob[];
  readonly attempts: ReadonlyMap<string, readonly Attempt[]>;
  /** Dead hosts, and things that are about to run out. */
  readonly faults: readonly Fault[];
  readonly removedAtMs: ReadonlyMap<string, number>;
  readonly chatOutage: Period;
  readonly messages: readonly Message[];
  readonly problemLists: readonly ProblemList[];
}

interface Trouble extends Fault {
  /** A message about one of these tells of the trouble: its subject, a parent that blocks it, or its dead host. */
  readonly names: readonly string[];
  /** From then on, the job works again, although this work may still be owed. */
  readonly worksAgainMs: number;
}

const WEEK_MS = 7 * DAY_MS;
/** Work that hasn't failed only counts as trouble if it is this late. */
const GRACE_MS = HOUR_MS;
/** The weekly summary leaves out what is less than a day old. */
const LONGEST_SILENCE_MS = WEEK_MS + DAY_MS + HOUR_MS;
/** A message can arrive before the line of its job has been read. */
const READING_DELAY_MS = MINUTE_MS;

export const mentions = (text: string, name: string): boolean => new RegExp(`(?<![\\w-])${name}(?![\\w-])`).test(text);

export const isAllClear = ({ text }: Message): boolean =>
  /^(?:Resolved|.*(?:succeeded again|no longer down|was renewed))/.test(text);

const contains = ({ fromMs, untilMs }: Period, atMs: number): boolean => fromMs <= atMs && atMs < untilMs;
const isAbout = ({ text }: Message, { names }: Trouble): boolean => names.some((name) => mentions(text, name));
const quote = ({ atMs, text }: Message): string => `${formatTime(atMs)} ${JSON.stringify(text)}`;
const describe = ({ subject, fromMs }: Trouble): string => `${subject} (trouble since ${formatTime(fromMs)})`;

function dueTimesOf(job: CompanyJob, { fromMs, untilMs }: Period): readonly number[] {
  const steps = Array.from({ length: Math.ceil((untilMs - fromMs) / STEP_MS) }, (_, step) => fromMs + step * STEP_MS);
  return steps.filter((atMs) => job.isDue(new Date(atMs)));
}

/** `causes`: the faults, and the troubles of the job's parents. */
function troublesOfJob(history: History, job: CompanyJob, node: string, causes: readonly Fault[]): readonly Trouble[] {
  const troubles: Trouble[] = [];
  const removedMs = history.removedAtMs.get(node) ?? Infinity;
  let worksAgainMs = removedMs;
  const dueTimes = dueTimesOf(job, history);
  const attemptsOf = (dueMs: number) => history.attempts.get(workOf(job, node, dueMs)) ?? [];
  const successes = dueTimes
    .flatMap(attemptsOf)
    .filter(({ isDone }) => isDone)
    .sort((a, b) => a.atMs - b.atMs);
  for (const dueMs of dueTimes.toReversed()) {
    const attempts = attemptsOf(dueMs);
    const doneMs = attempts.find(({ isDone }) => isDone)?.atMs ?? removedMs;
    // For a job that only needs its latest run, any later success does the work, even a rerun of an earlier time.
    const nextSuccess = job.isLatestOnly ? successes.find(({ atMs }) => atMs >= dueMs) : undefined;
    worksAgainMs = Math.min(worksAgainMs, nextSuccess?.atMs ?? doneMs);
    const untilMs = job.isLatestOnly ? worksAgainMs : doneMs;
    if (untilMs <= dueMs + GRACE_MS && attempts.every(({ isDone }) => isDone)) continue;
    const own = causes.filter((cause) => [node, ...job.parents].includes(cause.subject) && contains(cause, dueMs));
    const names = [job.name, ...own.map(({ subject }) => subject)];
    troubles.unshift({ subject: job.name, names, fromMs: dueMs, untilMs, worksAgainMs });
  }
  return joinOverlapping(troubles);
}

/** Further failures of a job that is still broken are the same trouble. */
function joinOverlapping(troubles: readonly Trouble[]): readonly Trouble[] {
  const joined: Trouble[] = [];
  for (const trouble of troubles) {
    const last = joined.at(-1);
    if (last === undefined || last.worksAgainMs <= trouble.fromMs) joined.push(trouble);
    else joined[joined.length - 1] = { ...last, untilMs: Math.max(last.untilMs, trouble.untilMs) };
  }
  return joined;
}

function findTroubles(history: History): readonly Trouble[] {
  const troubles: Trouble[] = history.faults.map((fault) => ({
    ...fault,
    names: [fault.subject],
    worksAgainMs: fault.untilMs,
  }));
  for (const job of history.jobs)
    for (const node of job.nodes) troubles.push(...troublesOfJob(history, job, node, troubles));
  return troubles;
}

function* findSilences(history: History, trouble: Trouble): Generator<string> {
  const { chatOutage, messages } = history;
  const alerts = messages.filter((one) => one.atMs >= trouble.fromMs && isAbout(one, trouble) && !isAllClear(one));
  const reachableMs = contains(chatOutage, trouble.fromMs) ? chatOutage.untilMs : trouble.fromMs;
  const firstMs = alerts[0]?.atMs ?? history.untilMs;
  if (firstMs > reachableMs + GRACE_MS + DAY_MS) yield `not told within a day: ${describe(trouble)}`;
  const endMs = Math.min(trouble.untilMs, history.untilMs);
  const isLastForLong = ({ atMs }: Message, at: number): boolean =>
    Math.min(alerts[at + 1]?.atMs ?? endMs, endMs) - atMs > LONGEST_SILENCE_MS;
  const last = alerts.find(isLastForLong);
  if (last !== undefined) yield `no reminder after ${formatTime(last.atMs)}: ${describe(trouble)}`;
}

function* findFalseEnds({ messages, problemLists }: History, trouble: Trouble): Generator<string> {
  for (const message of messages.filter((one) => isAllClear(one) && mentions(one.text, trouble.subject))) {
    // A job may work again while earlier work is owed, if the message says so.
    const endMs = message.text.includes('not done') ? trouble.worksAgainMs : trouble.untilMs;
    if (contains({ fromMs: trouble.fromMs, untilMs: endMs - READING_DELAY_MS }, message.atMs))
      yield `called resolved: ${describe(trouble)}: ${quote(message)}`;
  }
  const known = { fromMs: trouble.fromMs + GRACE_MS + DAY_MS, untilMs: trouble.worksAgainMs };
  const list = problemLists.find((one) => contains(known, one.atMs) && !isAbout(one, trouble));
  if (list !== undefined) yield `not among the problems on ${formatTime(list.atMs)}: ${describe(trouble)}`;
}

function* findWrongWork(history: History): Generator<string> {
  const worksOf = (job: CompanyJob) =>
    dueTimesOf(job, history).flatMap((dueMs) => job.nodes.map((node) => workOf(job, node, dueMs)));
  const needed = new Set(history.jobs.flatMap(worksOf));
  for (const [work, attempts] of history.attempts) {
    if (!needed.has(work)) yield `never due: ${work}`;
    if (attempts.filter(({ isDone }) => isDone).length > 1) yield `done twice: ${work}`;
  }
}

export interface Verdict {
  readonly violations: readonly string[];
  readonly troubleCount: number;
  readonly quietWeeks: number;
}

export function judge(history: History): Verdict {
  const troubles = findTroubles(history);
  // An all-clear may take a day too.
  const busy = [...troubles, history.chatOutage].map(({ fromMs, untilMs }) => ({ fromMs, untilMs: untilMs + DAY_MS }));
  const noise = history.messages.filter(({ atMs }) => !busy.some((period) => contains(period, atMs)));
  const violations = [
    ...troubles.flatMap((trouble) => [...findSilences(history, trouble), ...findFalseEnds(history, trouble)]),
    ...noise.map((message) => `sent although nothing was wrong: ${quote(message)}`),
    ...troubles.filter(({ untilMs }) => untilMs === Infinity).map((trouble) => `never repaired: ${describe(trouble)}`),
    ...findWrongWork(history),
  ];
  const weekCount = Math.floor((history.untilMs - history.fromMs) / WEEK_MS);
  const weeksMs = Array.from({ length: weekCount }, (_, week) => history.fromMs + week * WEEK_MS);
  const quiet = weeksMs.filter((weekMs) =>
    busy.every(({ fromMs, untilMs }) => untilMs <= weekMs || fromMs >= weekMs + WEEK_MS),
  );
  return { violations, troubleCount: troubles.length, quietWeeks: quiet.length };
}

import {
  type AttemptId,
  type JobName,
  jobName,
  nodeOf,
  type Stamp,
  stamp,
  type WallMs,
  wallMs,
  wallNs,
  wallNsOf,
} from '../../../src/common/units.ts';
import { describeNames } from '../../../src/encoding/name-ranges.ts';
import { headlineOf, type JobLabel, zoneSuffix } from '../../../src/notifications/message-texts.ts';
import type { Notification, NotifiedAttempt } from '../../../src/notifications/notification.ts';
import {
  alarmNotification,
  failureNotification,
  lateNotification,
  missedNotification,
  runNotification,
  withPause,
  withRemark,
} from '../../../src/notifications/notifications.ts';
import { describeDelay, errorOfRun, titleOfCause, titleOfProblem } from '../../../src/notifications/problem-titles.ts';
import { instanceName } from '../../../src/state/jobs/instances/names.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import { findBlockedJobs, hasStartedDespite } from '../../../src/state/problems/blocked-jobs.ts';
import { kindOf, namedValuesOf, reasonOfCause, shorten } from '../../../src/state/problems/causes.ts';
import type { JobEvent, RunEvent, TroubleEvent } from '../../../src/state/problems/job-events.ts';
import type { JobInProblem } from '../../../src/state/problems/problem-reads.ts';
import { openDurationMs, openSince } from '../../../src/state/problems/problem-reads.ts';
import type { AffectedJob, JobAlarm, Problem, ProblemCause, RunEvidence } from '../../../src/state/problems/records.ts';
import { NAMED_NODES } from '../../../src/state/problems/run-troubles.ts';
import { plainEnding } from '../../../src/state/runs/attempts/endings.ts';
import { childrenOf } from '../../../src/state/runs/chains/after.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import type { NodeRow } from '../../../src/state/runs/node-rows/records.ts';
import { groupByError } from '../../../src/state/runs/node-rows/row-reads.ts';
import { isFailing } from '../../../src/state/runs/node-rows/spread.ts';
import { countNotDoneRuns } from '../../../src/state/runs/not-done/not-done-reads.ts';
import type { NotDoneRun } from '../../../src/state/runs/not-done/records.ts';
import type { Reason } from '../../../src/state/runs/reasons/reasons.ts';
import type { AttemptRecord, LateStartCause, RunNote } from '../../../src/state/runs/records.ts';
import { missedReason } from '../../../src/state/schedules/catchup.ts';
import { formatDuration, type LocalTimes } from '../../../src/state/schedules/local-time.ts';
import { soleAttempt } from './attempts.ts';
import { countJobs, type JobNews, LISTED_JOBS, listOf, listVerbs, sortedByTitle, verbOf } from './job-lists.ts';

export interface TextSources {
  job(name: JobName): JobRecord | undefined;
  /** Reads an attempt with its output. Without an ID, the one that explains the result of the run. */
  run(job: JobName, runStamp: Stamp, id?: string): NotifiedAttempt | null;
  runningAttempt(job: JobName, id: string): AttemptRecord | undefined;
  /** Returns the parameters and the idempotency key of a run, such as `day=2026-03-01`. */
  inputOf(job: JobName, runStamp: Stamp): readonly string[];
  /** Reads the whole list of a job's runs that are not done. */
  undoneOf(job: JobName): readonly NotDoneRun[];
  missedKeyOf(note: Omit<RunNote, 'kind'>): string | undefined;
  rowsOf(job: JobName): readonly NodeRow[];
  countPlanRetries(job: JobName): number;
  /** Whether planned runs of the job are due, running or waiting for a retry. */
  hasPlansUnderWay(job: JobName, atMs: WallMs): boolean;
  labelOf(job: JobName): JobLabel;
  compareTitles(a: string, b: string): number;
}

/** A job about which a recipient gets news. */
export interface NewsItem {
  readonly affected: AffectedJob;
  readonly event: TroubleEvent;
}

/** How a message relates to the earlier ones. `more`: these jobs are new. `again`: they were reported before. */
export type Sequel = 'first' | 'more' | 'again' | 'relapse' | 'reminder';

/** Stands for an attempt that retention has deleted, or whose output isn't needed. */
function runOfEvidence(job: JobName, evidence: RunEvidence): NotifiedAttempt {
  const { run, node, attempt, startedMs, line, way, cause } = evidence;
  const error = errorOfRun(evidence);
  const failure = run.state === 'lost' ? 'lost' : 'failed';
  // A run that has only failed by leaving out nodes has no failed attempt.
  const outcome = cause?.code === 'incomplete' ? 'success' : failure;
  const ended = { node, outcome, startedAtNs: wallNsOf(startedMs), finishedAtNs: wallNsOf(run.atMs) } as const;
  const { attemptId: id, runStamp } = run;
  const named = cause && namedValuesOf(cause);
  const ending = way && {
    ...plainEnding(way, error),
    line,
    cause: named?.line ?? named?.error ?? named?.status ?? named?.signal ?? '',
    key: cause?.key ?? '',
  };
  return soleAttempt({
    ...ended,
    id,
    job,
    runStamp,
    attempt,
    output: `${error}\n${line}`,
    ...(ending && { ending }),
  });
}

/** Returns the message about a single event. */
export function writeEvent(sources: TextSources, event: JobEvent): Notification {
  const linked = event.problem === undefined ? {} : { problems: [event.problem] };
  if (event.type !== 'recovery') return { ...writeTrouble(sources, event, { isAlone: true }), ...linked };
  const run = sources.run(event.job, event.runStamp);
  const summary = 'succeeded again';
  const withoutRun = { event: 'recovery', job: event.job, summary, headline: () => summary, output: '', run } as const;
  return { ...(run === null ? withoutRun : runNotification('recovery', run)), ...linked };
}

interface Circumstances {
  /** Whether the message is sent by itself, so that it needs the output. */
  readonly isAlone: boolean;
  readonly isRelapse?: boolean;
  /** If this is given, the message is about all that has happened to the job in the problem. */
  readonly part?: JobInProblem;
}

function writeTrouble(
  sources: TextSources,
  event: TroubleEvent,
  { isAlone, isRelapse = false, part }: Circumstances,
): Notification {
  const { job: name } = event;
  if ('alarm' in event)
    return alarmNotification(name, event.alarm, event.type === 'slow' ? slowRun(sources, name, event.alarm) : null);
  const { evidence } = event;
  const { runStamp, attemptId, dueMs, atMs } = evidence.run;
  if (event.type === 'late') {
    const cause = part?.problem.cause ?? evidence.cause;
    const why = cause === undefined ? '' : lateReasonOf(cause, part?.problem, evidence);
    return lateNotification(name, evidence.node, { dueAtMs: dueMs, startedAtMs: atMs }, why);
  }
  if (evidence.reason !== null) return writeMiss(sources, event, evidence.reason, part);
  const stored = isAlone ? sources.run(name, runStamp, attemptId) : null;
  // After a late success, only the problem still knows what had gone wrong.
  const isCorrected = stored?.outcome === 'success' && evidence.cause?.code !== 'incomplete';
  const run = stored === null || isCorrected ? runOfEvidence(name, evidence) : stored;
  const input = sources.inputOf(name, runStamp);
  const plain = failureNotification(run, { isAgain: isRelapse, others: evidence.others });
  const withInput = input.length === 0 ? plain : withRemark(plain, `with ${shorten(input.join(', '))}`);
  const failure = evidence.remark === undefined ? withInput : withRemark(withInput, reasonText(evidence.remark));
  const own = sources.job(name);
  const job = own?.perNode === true ? sources.job(instanceName(name, evidence.node)) : own;
  return job !== undefined && isPausedByFailures(job) && (part !== undefined || evidence.row?.hasPaused === true)
    ? withPause(failure, job.failuresInRow)
    : failure;
}

function writeMiss(
  sources: TextSources,
  { job, evidence, isSkipped }: RunEvent,
  reason: Reason,
  part: JobInProblem | undefined,
): Notification {
  const { dueMs, atMs, count } = evidence.run;
  // The problem lacks the misses of nodes that didn't count yet. `describeAbsent` has the numbers from their rows.
  const counted = evidence.absent?.group == null ? part?.affected : undefined;
  const { misses = count, sinceMs = dueMs } = counted ?? {};
  const fromMs = misses === count ? dueMs : wallMs(Math.min(sinceMs, dueMs));
  const result = isSkipped ? 'skipped' : 'missed';
  const note = { job, result, count: misses, reason, fromMs, toMs: atMs } as const;
  const missed = missedNotification(
    note,
    part && isAboutNodes(part.problem, evidence) ? titleOfProblem(part.problem, null) : undefined,
  );
  const key = sources.missedKeyOf(note);
  return key === undefined ? missed : withRemark(missed, `with key ${shorten(key)}`);
}

const isAboutNodes = ({ cause }: Problem, { absent }: RunEvidence): boolean =>
  kindOf(cause) === 'node' || absent !== undefined;

/** What the runs of a problem with this cause have waited for. */
const waitsByCause: Partial<Record<Problem['cause']['code'], LateStartCause>> = {
  no_server: 'launch',
  full_pool: 'pool',
  busy_node: 'node',
  busy_host: 'connection',
  burst: 'burst',
  awaited_node: 'nodes',
  earlier_runs: 'queue',
};

function awaitedNameOf(cause: ProblemCause): string {
  const { pool, host, busyNode } = namedValuesOf(cause);
  return pool ?? host ?? busyNode ?? '';
}

function lateReasonOf(cause: ProblemCause, problem: Problem | undefined, { node }: RunEvidence): string {
  if (problem?.cause.code === 'disk_full') return `the disk of ${namedValuesOf(problem.cause).server} was full`;
  const wait = waitsByCause[cause.code];
  if (wait !== undefined) return describeDelay(wait, awaitedNameOf(cause), node);
  return kindOf(cause) === 'late' || problem === undefined ? '' : titleOfProblem(problem, null);
}

function slowRun(sources: TextSources, job: JobName, { attemptId, sinceMs }: JobAlarm): NotifiedAttempt {
  const { runStamp = stamp(0n), attempt = 1 } = sources.runningAttempt(job, attemptId) ?? {};
  const node = nodeOf(attemptId as AttemptId);
  const begun = { node, outcome: 'running', startedAtNs: wallNsOf(sinceMs), finishedAtNs: wallNs(0n) } as const;
  return soleAttempt({ ...begun, id: attemptId, job, runStamp, attempt, output: '' });
}

/** Returns the message about jobs that a problem affects. `isOver`: whether all of them have succeeded since. */
export function writeNews(
  sources: TextSources,
  problem: Problem,
  items: readonly NewsItem[],
  sequel: Sequel,
  isOver: boolean,
): Notification {
  const [first] = items;
  const message =
    first !== undefined && items.length === 1
      ? writeTrouble(sources, first.event, {
          isAlone: true,
          isRelapse: sequel === 'relapse',
          part: { problem, affected: first.affected },
        })
      : writeList(sources, problem, items, sequel);
  const times = timesOf(sources, items.length === 1 ? message.job : undefined);
  const runbooks = new Set(
    items.slice(0, LISTED_JOBS).flatMap(({ affected }) => sources.job(affected.job)?.metadata?.runbook || []),
  );
  const nodeHints = isOver ? [] : [...describeNodes(sources, items), ...describeAbsent(sources, items)];
  const hints = [
    ...(times === null ? [] : describeTimes(problem, items, sequel, times)),
    ...(isOver
      ? []
      : [
          ...nodeHints,
          ...describeCount(items, times),
          ...describeRecovered(items),
          ...describeBlocked(sources, items),
          ...describeStarted(sources, items),
          ...describeWindow(items),
        ]),
    ...[...runbooks].slice(0, LISTED_RUNBOOKS).map((runbook) => `Runbook: ${runbook}`),
  ];
  const chatHints = isOver ? [] : [...nodeHints, ...describeCount(items, times), ...describeWindow(items)];
  const whole = {
    ...message,
    problems: [problem.id],
    chatHints,
    ...(hints.length === 0 ? {} : { hint: hints.join('\n') }),
  };
  if (sequel === 'reminder') return withRemark(whole, 'this is a reminder');
  if (!isOver) return whole;
  const undoneRuns = countUndone(
    sources,
    items.map(({ affected }) => affected),
  );
  return withRemark(
    { ...whole, undoneRuns },
    message.list === undefined ? 'it has succeeded since' : 'all have succeeded since',
  );
}

const LISTED_RUNBOOKS = 5;
const NAMED_JOBS = 10;

const listNames = (jobs: readonly JobName[]): string =>
  `${jobs.slice(0, NAMED_JOBS).join(', ')}${jobs.length > NAMED_JOBS ? ' and others' : ''}`;

/** The message about a single job has the time of its run in the headline. */
function describeTimes(
  problem: Problem,
  items: readonly NewsItem[],
  sequel: Sequel,
  times: LocalTimes,
): readonly string[] {
  const [first, since] = [times.at(problem.openedMs), times.at(openSince(problem))];
  const cameBack = `The problem came back at ${since} (${times.zone.name}). It first occurred at ${first}.`;
  if (items.length === 1) return problem.relapse === undefined ? [] : [cameBack];
  // The jobs of one recipient can recover and fail again while those of others keep the problem open.
  const again = times.at(
    wallMs(items.reduce<number>((ms, { affected }) => Math.min(ms, affected.sinceMs), problem.lastMs)),
  );
  return [
    problem.relapse === undefined ? `The problem began at ${first} (${times.zone.name}).` : cameBack,
    ...(sequel === 'relapse' && again !== since ? [`These jobs have been affected again since ${again}.`] : []),
  ];
}

const LISTED_ERRORS = 5;

/** The headline of a run on a few nodes already names each of them with its error. */
function describeNodes(sources: TextSources, [first, ...others]: readonly NewsItem[]): readonly string[] {
  const evidence = first?.event.type === 'failure' && others.length === 0 ? first.event.evidence : undefined;
  if (first === undefined || evidence?.spread === undefined) return [];
  const { nodes, failing } = evidence.spread;
  if (nodes <= NAMED_NODES && failing === 1 + (evidence.others?.count ?? 0)) return [];
  const rows = sources.rowsOf(first.affected.job).filter(isFailing);
  const groups = groupByError(rows);
  if (groups.length === 0) return [];
  const lines = groups
    .slice(0, LISTED_ERRORS)
    .map((group) => `${describeNames(group.rows.map(({ node }) => node))}: ${titleOfCause(group.cause)}`);
  const further = groups.length > LISTED_ERRORS ? [`and ${groups.length - LISTED_ERRORS} more`] : [];
  return [`It is failing on ${rows.length} of ${Math.max(nodes, rows.length)} nodes:`, ...lines, ...further];
}

/** A problem is named after one node, although others may be absent too. Those that nobody has planned come first. */
function describeAbsent(sources: TextSources, items: readonly NewsItem[]): readonly string[] {
  return items.slice(0, NAMED_JOBS).flatMap(({ event }) => {
    const { absent, reason } = event.type === 'missed' ? event.evidence : {};
    if (absent === undefined) return [];
    const rows = absent.group === null ? [] : sources.rowsOf(event.job);
    const withWeight = (weight: string) =>
      rows.filter(({ absence }) => absence?.weight === weight).map(({ node }) => node);
    const nodes = [...absent.named, ...['counting', 'brief', 'planned'].flatMap(withWeight)];
    const count = absent.group === null ? Number(reason?.values[0]) : nodes.length;
    const more = count > NAMED_NODES ? ` and ${count - NAMED_NODES} more` : '';
    const isKnown = count === 0 || (count === 1 && absent.group === null);
    const names = `${nodes.slice(0, NAMED_NODES).join(', ')}${more}`;
    return isKnown ? [] : `${event.job} did not start on ${names}.${describeMisses(rows)}`;
  });
}

function describeMisses(rows: readonly NodeRow[]): string {
  const absences = rows.flatMap(({ absence }) => absence ?? []);
  const misses = absences.reduce((sum, { missesInRow }) => sum + missesInRow, 0);
  const planned = absences.filter(({ weight }) => weight === 'planned').length;
  const isMixed = planned > 0 && planned < absences.length;
  const aboutPlanned = isMixed ? ` ${planned} of them ${planned === 1 ? 'is' : 'are'} away as planned.` : '';
  return `${aboutPlanned}${misses > absences.length ? ` ${misses} runs were missed there so far.` : ''}`;
}

/** People don't hear of each failure, so they get the number. */
function describeCount(items: readonly NewsItem[], times: LocalTimes | null): readonly string[] {
  const rows = items.flatMap(({ event }) => (event.type === 'failure' ? (event.evidence.row ?? []) : []));
  const count = rows.reduce((sum, row) => sum + row.count, 0);
  const [first] = rows;
  if (first === undefined || count === rows.length) return [];
  // The headline about a single job already names the time zone.
  return [
    rows.length === 1 && times !== null
      ? `${count} runs have failed since ${times.at(first.sinceMs)}${items.length === 1 ? '' : zoneSuffix(times)}.`
      : `${count} runs have failed so far.`,
  ];
}

function describeWindow(items: readonly NewsItem[]): readonly string[] {
  const usual = reasonText(missedReason(null));
  const hadUsualWindow = ({ event }: NewsItem): boolean =>
    event.type === 'missed' && event.evidence.reason !== null && reasonText(event.evidence.reason) === usual;
  return items.some(hadUsualWindow)
    ? ["To start such runs late, set the job's catchup, or the cluster's catchup_window."]
    : [];
}

function describeRecovered(items: readonly NewsItem[]): readonly string[] {
  const jobs = items.flatMap(({ affected: { job, end } }) => (end?.how === 'succeeded' ? job : []));
  if (jobs.length === 0) return [];
  return [items.length === 1 ? 'It has succeeded since.' : `These jobs have succeeded since: ${listNames(jobs)}.`];
}

function describeBlocked(sources: TextSources, items: readonly NewsItem[]): readonly string[] {
  const jobs = items.slice(0, LISTED_JOBS).map(({ affected }) => affected);
  const blocked = findBlockedJobs(sources, jobs);
  const [first] = blocked;
  if (first === undefined) return [];
  if (blocked.length === 1) return [`${first.job} will not start until ${first.after} succeeds.`];
  return [`These later jobs of the chain will not start: ${listNames(blocked.map(({ job }) => job))}.`];
}

function describeStarted(sources: TextSources, items: readonly NewsItem[]): readonly string[] {
  const started = items.slice(0, LISTED_JOBS).flatMap(({ event, affected }) => {
    const job = sources.job(event.job);
    if (job === undefined || event.type !== 'failure' || affected.end !== null) return [];
    return childrenOf(sources, job).filter((child) => hasStartedDespite(child, event.evidence.run.runStamp));
  });
  const names = [...new Set(started.map(({ name }) => name))];
  return names.length === 0 ? [] : [`${listNames(names)} ${names.length === 1 ? 'has' : 'have'} already started.`];
}

/** Without a job, returns the times of the cluster. */
const timesOf = (sources: TextSources, job = jobName('')): LocalTimes | null => sources.labelOf(job).times;

/** Several jobs can be in many time zones, so their title has that of the cluster. */
function titleForJobs(sources: TextSources, problem: Problem, jobs: readonly { readonly job: JobName }[]): string {
  const [only, other] = jobs;
  const times = timesOf(sources, other === undefined ? only?.job : undefined);
  const title = titleOfProblem(problem, times);
  const hasTime = title !== titleOfProblem(problem, null);
  return hasTime ? `${title} (${times?.zone.name})` : title;
}

function writeList(sources: TextSources, problem: Problem, items: readonly NewsItem[], sequel: Sequel): Notification {
  // Jobs that are only counted needn't be read.
  const unread: TextSources = { ...sources, job: () => undefined, inputOf: () => [] };
  const news = items.map(({ event, affected }, at): JobNews => {
    const one = writeTrouble(at < LISTED_JOBS ? sources : unread, event, {
      isAlone: false,
      part: { problem, affected },
    });
    const label = at < LISTED_JOBS ? sources.labelOf(one.job) : null;
    return {
      job: one.job,
      event: one.event,
      verb: verbOf(one),
      title: label?.title ?? '',
      line: label === null ? '' : headlineOf(one, label),
    };
  });
  const sorted = sortedByTitle(news, sources.compareTitles);
  const title = titleForJobs(sources, problem, sorted);
  const [error = title, ...variants] = kindOf(problem.cause) === 'failure' ? errorsOf(items) : [];
  const further =
    variants.length > 1 ? `, and ${variants.length} similar errors` : variants.map((one) => `; ${one}`).join('');
  const cause = kindOf(problem.cause) === 'late' ? lateCauseOf(problem, title) : `${error}${further}`;
  const hasDetails =
    variants.length > 0 ||
    new Set(news.map(({ verb }) => verb)).size > 1 ||
    items.some(({ event }) => 'evidence' in event && event.evidence.others !== undefined);
  const summary = `${listVerbs(sorted)}${sequel === 'again' || sequel === 'relapse' ? ' again' : ''}: ${cause}`;
  return listOf(sorted, {
    title: countJobs(news.length, sequel === 'more' ? 'more ' : ''),
    summary,
    shown: hasDetails ? 'line' : 'title',
  });
}

/** Returns the different errors of the jobs. Those of one problem may differ in details, such as an address. */
function errorsOf(items: readonly NewsItem[]): readonly string[] {
  const errors = items.flatMap(({ event }) => {
    const { cause, line = '' } = event.type === 'failure' ? event.evidence : {};
    if (cause === undefined) return [];
    return cause.code === 'http_status' && line !== '' ? `${titleOfCause(cause)} (${line})` : titleOfCause(cause);
  });
  return [...new Set(errors)];
}

function countUndone(sources: TextSources, jobs: readonly AffectedJob[]): number {
  const countOf = (name: JobName): number => {
    const job = sources.job(name);
    if (job?.perNode !== true) return countNotDoneRuns(job ?? { notDone: null });
    return sources.rowsOf(name).reduce((sum, { node }) => sum + countOf(instanceName(name, node)), 0);
  };
  return jobs.reduce((sum, { job }) => sum + countOf(job), 0);
}

/** An all-clear names up to this many runs that are still not done. Beyond that, it only counts them. */
const NAMED_UNDONE_RUNS = 5;
/** Parameters can have kilobytes, which wouldn't fit into a sentence. */
const NAMED_INPUT_CHARACTERS = 100;

/** Leaves out runs with no or long parameters, and those that are no longer stored. */
const inputsOfUndone = (sources: TextSources, job: JobName): readonly string[] =>
  sources
    .undoneOf(job)
    .map(({ runStamp }) => (runStamp === undefined ? '' : sources.inputOf(job, runStamp).join(', ')))
    .filter((input) => input !== '' && input.length <= NAMED_INPUT_CHARACTERS);

/** The verb already says that the jobs started late. */
function lateCauseOf({ cause }: Problem, title: string): string {
  const { code } = cause;
  const name = awaitedNameOf(cause);
  if (code === 'full_pool' || code === 'busy_node' || code === 'busy_host' || code === 'burst')
    return describeDelay(waitsByCause[code] ?? null, name, name);
  return code === 'awaited_node' ? 'no node was available' : title;
}

/** Returns the message that these jobs have recovered. The problem may still affect jobs of other recipients. */
export function writeAllClear(
  sources: TextSources,
  problem: Problem,
  jobs: readonly AffectedJob[],
  endMs: WallMs,
): Notification {
  const [first] = jobs;
  const run = first?.end && jobs.length === 1 ? sources.run(first.job, first.end.runStamp) : null;
  const about = { problems: [problem.id], undoneRuns: countUndone(sources, jobs) };
  if (first !== undefined && run !== null) {
    const undoneInputs = about.undoneRuns > NAMED_UNDONE_RUNS ? [] : inputsOfUndone(sources, first.job);
    return { ...runNotification('recovery', run), ...about, undoneInputs };
  }
  const news = jobs.map(({ job }, at): JobNews => {
    const title = at < LISTED_JOBS ? sources.labelOf(job).title : '';
    return { job, event: 'recovery', verb: 'succeeded again', title, line: title && `${title} succeeded again` };
  });
  const sorted = sortedByTitle(news, sources.compareTitles);
  const title = titleForJobs(sources, problem, jobs);
  // The title names the node of the latest miss, which needn't be one of those in the alert.
  const isAboutAway = problem.resolvedMs !== null && reasonOfCause(problem.cause)?.code === 'nodes_away';
  const cause = isAboutAway ? 'Not started on nodes that were away' : title;
  const texts =
    problem.resolvedMs === null
      ? {
          title: jobs.length === 1 ? '1 job' : `All ${jobs.length} jobs`,
          summary: `succeeded again, but the problem continues: ${cause}`,
        }
      : {
          title: `Resolved after ${formatDuration(openDurationMs(problem, endMs))}:`,
          summary: `${cause} (${countJobs(jobs.length)})`,
        };
  return { ...listOf(sorted, { ...texts, shown: 'title' }), ...about };
}

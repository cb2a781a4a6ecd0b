import { type JobName, type NodeName, type WallMs, type WallNs, wallMsOf } from '../common/units.ts';
import { onNodeOf } from '../state/inbound/records.ts';
import type { ReportedEvent } from '../state/notifications/notify-policy.ts';
import { causeOfFailure, shorten } from '../state/problems/causes.ts';
import type { JobAlarm, RunEvidence } from '../state/problems/records.ts';
import { unknownEnding } from '../state/runs/attempts/endings.ts';
import { explainSkip, reasonText } from '../state/runs/explanations/reason-texts.ts';
import { isReplacement } from '../state/runs/reasons/reasons.ts';
import type { RunNote } from '../state/runs/records.ts';
import { describeTrigger } from '../state/runs/runs.ts';
import { formatDuration, type LocalTimes } from '../state/schedules/local-time.ts';
import { describeFailure } from './ending-texts.ts';
import { GoTime } from './go-time.ts';
import type { Notification, NotifiedAttempt } from './notification.ts';
import { pageOfProblem, titleOfCause } from './problem-titles.ts';
import type { TemplateData } from './template.ts';

/** Converts a time for templates. As in Dkron, an unfinished attempt has Go's zero time, which is in year 1. */
export const timeOf = (ns: bigint): GoTime => new GoTime(ns === 0n ? -62_135_596_800_000_000_000n : ns);

/**
 * Returns the variables for notification templates, such as `.Report` and `.JobName`. They are formatted like in Dkron.
 */
export function templateData(run: NotifiedAttempt, reportingNode: NodeName): TemplateData {
  const [startTime, finishedAt] = [timeOf(run.startedAtNs), timeOf(run.finishedAtNs)];
  const success = run.outcome === 'success';
  const members = run.attempts.map(
    (each) =>
      `\t[Node]: ${each.node} [Start]: ${timeOf(each.startedAtNs)} [End]: ${timeOf(each.finishedAtNs)} ` +
      `[Success]: ${each.outcome === 'success'}\n`,
  );
  const report =
    `Executed: ${run.job}\nReporting node: ${reportingNode}\nStart time: ${startTime}\nEnd time: ${finishedAt}\n` +
    `Success: ${success}\nNode: ${run.node}\nOutput: ${run.output}\nExecution group: ${run.runStamp}\n${members.join('')}`;
  return {
    Report: report,
    JobName: run.job,
    ReportingNode: reportingNode,
    StartTime: startTime,
    FinishedAt: finishedAt,
    Success: String(success),
    NodeName: run.node,
    Output: run.output,
  };
}

const withReason = (what: string, reason: string): string => (reason === '' ? what : `${what}: ${reason}`);

/** Says what started a run, such as `(by ann) `. Empty if it was the schedule. */
function triggerOf({ cause, startedBy, scheduledAtMs }: NotifiedAttempt, times: LocalTimes): string {
  if (cause === undefined || scheduledAtMs === undefined) return '';
  const trigger = describeTrigger({ cause, startedBy, scheduledAtMs }, (atMs) => times.at(atMs));
  return trigger === '' ? '' : `(${trigger}) `;
}

/** Says what started a run, and when it ended or, if it hasn't ended, when it started. */
const atTimeOf =
  (run: NotifiedAttempt) =>
  (times: LocalTimes): string => {
    const { startedAtNs, finishedAtNs } = run;
    const atMs = wallMsOf(finishedAtNs === 0n ? startedAtNs : finishedAtNs);
    return `${triggerOf(run, times)}at ${times.at(atMs)}`;
  };

interface FailureDetails {
  /** Whether the recipient was last told that the job works. */
  readonly isAgain?: boolean;
  readonly others?: RunEvidence['others'];
}

/** Maximum number of characters of the reason for a failure. */
const REASON_CHARACTERS = 600;

export function failureNotification(
  run: NotifiedAttempt,
  { isAgain = false, others }: FailureDetails = {},
): Notification {
  const { job, node, output, outcome } = run;
  // If the run has only failed because it didn't start on all nodes, it has no failed attempt.
  const ending = outcome === 'success' ? undefined : (run.ending ?? unknownEnding);
  const cause = ending && causeOfFailure(job, node, ending);
  const whole = ending === undefined ? '' : describeFailure(ending);
  const { count = 0, named = [] } = others ?? {};
  const isSame = (other: (typeof named)[number]): boolean =>
    titleOfCause(other.cause) === (cause && titleOfCause(cause));
  const nodes = [...new Set([node, ...named.filter(isSame).map((other) => other.node)])].sort().join(', ');
  const reason = [
    whole.length > REASON_CHARACTERS ? `${shorten(whole, REASON_CHARACTERS)}…` : whole,
    ...named.flatMap((other) => (isSame(other) ? [] : `on ${other.node}: ${titleOfCause(other.cause)}`)),
    ...(count > named.length ? [`and on ${count - named.length} more nodes`] : []),
  ].join('; ');
  const what =
    ending === undefined
      ? 'did not succeed on all nodes'
      : `${outcome === 'lost' ? 'was lost' : 'failed'}${isAgain ? ' again' : ''}${onNodeOf({ node: nodes })}`;
  return {
    event: 'failure',
    job,
    ...(cause === undefined || whole === '' ? {} : { cause: { key: cause.key, title: titleOfCause(cause) } }),
    summary: withReason(what, reason),
    headline: (tell) => withReason(`${what}${tell(atTimeOf(run))}`, reason),
    output,
    run,
  };
}

/** Adds to the summary and the headline. */
export const withRemark = (notification: Notification, remark: string): Notification => ({
  ...notification,
  summary: `${notification.summary}; ${remark}`,
  headline: (tell, zone) => `${notification.headline(tell, zone)}; ${remark}`,
});

/** Adds to the notification of a failed run that it has paused the schedule of the job, and how to resume it. */
export const withPause = (notification: Notification, failures: number): Notification =>
  withRemark(
    notification,
    `its schedule is paused after ${failures} failures in a row, to resume it: carillon resume ${notification.job}`,
  );

/** Reports a run that a user has stopped, or that a newer run has replaced. */
export function stoppedNotification(run: NotifiedAttempt): Notification {
  const what = `was stopped${run.stoppedBy === undefined ? '' : ` by ${run.stoppedBy}`}${onNodeOf(run)}`;
  const reason = run.stop === 'replaced' ? 'a newer run has replaced it' : '';
  return {
    event: 'stopped',
    job: run.job,
    summary: withReason(what, reason),
    headline: (tell) => withReason(`${what}${tell(atTimeOf(run))}`, reason),
    output: run.output,
    run,
  };
}

/** Whether a user has stopped the attempt, or a newer run has replaced it. It then neither succeeded nor failed. */
export const wasStopped = ({ stop = null }: Pick<NotifiedAttempt, 'stop'>): boolean => stop !== null;

const summaries = {
  start: 'started',
  success: 'succeeded',
  recovery: 'succeeded again',
  output: 'wrote output',
} as const;

export function runNotification(event: keyof typeof summaries, run: NotifiedAttempt): Notification {
  const { job, output, outcome } = run;
  if (run.isCorrected === true) {
    const summary = `was reported as lost, but has succeeded${onNodeOf(run)}`;
    return { event, job, summary, headline: () => summary, output, run };
  }
  // People who read the output also want to know whether the run has succeeded.
  const result = event === 'output' ? summaries.success : summaries[event];
  return {
    event,
    job,
    summary: `${summaries[event]}${onNodeOf(run)}`,
    headline:
      event === 'output' && (outcome !== 'success' || wasStopped(run))
        ? (wasStopped(run) ? stoppedNotification : failureNotification)(run).headline
        : (tell) => `${result}${onNodeOf(run)}${tell(atTimeOf(run))}`,
    output,
    run,
  };
}

/** A notification that contains no output. */
const notice = (
  event: ReportedEvent,
  about: NotifiedAttempt | JobName,
  summary: string,
  headline: Notification['headline'] = () => summary,
): Notification => {
  const run = typeof about === 'string' ? null : about;
  return { event, job: typeof about === 'string' ? about : about.job, summary, headline, output: '', run };
};

/** Returns a headline such as `has not succeeded since 02:00, for 26h`. Without the time, there is no comma. */
const sinceHeadline =
  (what: string, sinceMs: number, duration: string, run: NotifiedAttempt | null = null): Notification['headline'] =>
  (tell) => {
    const since = tell((times) => `${run === null ? '' : triggerOf(run, times)}since ${times.at(sinceMs)}`);
    return `${what}${since}${since === '' ? '' : ','} ${duration}`;
  };

export function slowNotification(run: NotifiedAttempt, after: string): Notification {
  const [what, duration] = [`has been running${onNodeOf(run)}`, `for more than ${after}`];
  return notice('slow', run, `${what} ${duration}`, sinceHeadline(what, wallMsOf(run.startedAtNs), duration, run));
}

export function memoryNotification(run: NotifiedAttempt, usedBytes: number, limit: string): Notification {
  const megabytes = Math.round(usedBytes / 2 ** 20).toLocaleString('en');
  return notice('memory', run, `used ${megabytes} MB of memory${onNodeOf(run)}, more than ${limit}`);
}

export function cpuNotification(run: NotifiedAttempt, usedMs: number, limit: string): Notification {
  const seconds = Math.round(usedMs / 1_000).toLocaleString('en');
  return notice('cpu', run, `used ${seconds} s of processor time${onNodeOf(run)}, more than ${limit}`);
}

/** Reports a successful run that took less time than `least`. */
export const fastNotification = (run: NotifiedAttempt, took: string, least: string): Notification =>
  notice('fast', run, `succeeded${onNodeOf(run)} after only ${took}, less than ${least}`);

/** `reason` says why the job has not succeeded. Empty if that isn't known. */
export function overdueNotification(job: JobName, sinceMs: number, after: string, reason: string): Notification {
  const [what, duration] = ['has not succeeded', withReason(`for ${after}`, reason)];
  return notice('overdue', job, `${what} ${duration}`, (tell, zone) => {
    const line = sinceHeadline(what, sinceMs, duration)(tell, zone);
    // The subject of an email has no other time that would name the zone.
    return /\d:\d\d/.test(reason) && !line.includes(zone) ? `${line}${zone}` : line;
  });
}

export const deadlineNotification = (job: JobName, doneBy: string, reason: string): Notification =>
  notice('deadline', job, withReason(`was not done by ${doneBy}`, reason), (_, zone) =>
    withReason(`was not done by ${doneBy}${zone}`, reason),
  );

/** `run`: the attempt of a slow run. */
export function alarmNotification(
  job: JobName,
  { event, sinceMs, limit, explanation }: JobAlarm,
  run: NotifiedAttempt | null,
): Notification {
  if (run !== null) return slowNotification(run, limit);
  if (event === 'deadline') return deadlineNotification(job, limit, explanation);
  return overdueNotification(job, sinceMs, limit, explanation);
}

/** `text` tells people why. A problem may know more than the note, such as the node that is down. */
export function missedNotification(
  { job, result, count, reason, fromMs, toMs }: Omit<RunNote, 'kind'>,
  text = explainSkip(reason).text,
): Notification {
  const isOne = count === 1;
  const where = reason.code === 'nodes_away' ? ' on some of its nodes' : '';
  const absent = isOne ? 'did not run' : `${result} ${count} runs`;
  const replaced = isOne ? 'was replaced' : `was replaced ${count} times`;
  const what = isReplacement(reason) ? replaced : `${absent}${where}`;
  const dueAt = (times: LocalTimes): string =>
    fromMs === toMs ? `at ${times.at(fromMs)}` : `from ${times.at(fromMs)} to ${times.at(toMs)}`;
  const summary = `${result} ${isOne ? 'a run' : `${count} runs`}: ${reasonText(reason)}`;
  const headline: Notification['headline'] = (tell) => withReason(`${what}${tell(dueAt)}`, text);
  return {
    ...notice('missed', job, summary, headline),
    cause: { key: text, title: text },
    ...(isReplacement(reason) && { isReplaced: true }),
  };
}

export const lateNotification = (
  job: JobName,
  node: NodeName,
  { dueAtMs, startedAtMs }: { readonly dueAtMs: WallMs; readonly startedAtMs: WallMs },
  why: string,
): Notification => {
  const summary = `started ${formatDuration(startedAtMs - dueAtMs)} late on ${node}`;
  const headline: Notification['headline'] = (tell) =>
    withReason(`${summary}${tell((times) => `at ${times.at(startedAtMs)}`)}`, why);
  return { ...notice('late', job, withReason(summary, why), headline), cause: { key: why, title: why } };
};

/**
 * Returns the request body for webhooks without a template. `publicUrl` is empty if it isn't configured.
 * `timezone`: that of the job.
 */
export function notificationJson(
  notification: Pick<Notification, 'job' | 'summary' | 'run' | 'problems' | 'knownAs' | 'subject'> & {
    readonly event: string;
  },
  reportingNode: NodeName,
  publicUrl = '',
  timezone?: string,
): string {
  const { event, job, summary, run, problems: [problem] = [] } = notification;
  const link = problem === undefined || publicUrl === '' ? undefined : `${publicUrl}${pageOfProblem(problem)}`;
  const about =
    run === null
      ? {}
      : {
          execution: run.id,
          group: String(run.runStamp),
          node: run.node,
          attempt: run.attempt,
          // A run that has left out nodes can fail although its attempts have succeeded.
          success: run.outcome === 'success' && event !== 'failure',
          outcome: run.outcome,
          started_at: isoTime(run.startedAtNs),
          finished_at: run.finishedAtNs === 0n ? null : isoTime(run.finishedAtNs),
          output: run.output,
        };
  return JSON.stringify({
    event,
    job,
    text: `${notification.subject ?? job} ${summary}`,
    reporting_node: reportingNode,
    ...about,
    problem,
    link,
    known_as: notification.knownAs,
    // Only the texts of these events contain times of day.
    timezone: event === 'deadline' || event === 'overdue' ? timezone : undefined,
  });
}

export const isoTime = (at: WallNs): string => new Date(wallMsOf(at)).toISOString();

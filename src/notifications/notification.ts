import type { JobName, Stamp } from '../common/units.ts';
import type { ReportedEvent } from '../state/notifications/notify-policy.ts';
import type { AttemptRecord, AttemptStateName } from '../state/runs/records.ts';
import type { LocalTimes } from '../state/schedules/local-time.ts';

/** An attempt with its output. */
export interface NotifiedAttempt
  extends Pick<AttemptRecord, 'job' | 'node' | 'attempt' | 'startedAtNs' | 'finishedAtNs' | 'measured'>,
    Partial<
      Pick<AttemptRecord, 'stop' | 'stoppedBy' | 'cause' | 'startedBy' | 'scheduledAtMs' | 'ending' | 'hadNothingToDo'>
    > {
  readonly id: string;
  readonly runStamp: Stamp;
  readonly outcome: AttemptStateName;
  readonly output: string;
  /** Number of bytes that were dropped from the beginning of the output, because it was too long. Defaults to 0. */
  readonly droppedBytes?: number;
  /** Whether the run had a different command or environment than the job. */
  readonly isTrial?: boolean;
  /** Whether the attempt was recorded as lost before its node reported that it has succeeded. */
  readonly isCorrected?: boolean;
  /** All stored attempts of the same run, including this one. */
  readonly attempts: readonly Pick<NotifiedAttempt, 'node' | 'startedAtNs' | 'finishedAtNs' | 'outcome'>[];
}

type TellTime = (phrase: (times: LocalTimes) => string) => string;

/** A notification about an event of a job, such as a failure. */
export interface Notification {
  /** Set if the event is `missed`, but the run had started, and a newer one has replaced it. */
  readonly isReplaced?: true;
  readonly event: ReportedEvent;
  readonly job: JobName;
  /** A single line without the job's name, such as `failed on node1: exit status 3`. */
  readonly summary: string;
  /**
   * Returns the summary for emails and chats, which also says when this happened. It passes phrases with times, such as
   * `at 02:14`, to `tell`, which returns them with a space in front, or returns an empty text if no times are shown.
   * `zone` is the suffix for times that are always shown, such as ` (Europe/Berlin)`.
   */
  readonly headline: (tell: TellTime, zone: string) => string;
  /** An additional sentence at the end of emails. */
  readonly hint?: string;
  /** The sentences of the hint that chats get too. */
  readonly chatHints?: readonly string[];
  /** If the message says that jobs work again: the number of their runs whose work is still not done. */
  readonly undoneRuns?: number;
  /** The parameters of each of these runs, such as `customer=13`, if they are few. */
  readonly undoneInputs?: readonly string[];
  /** The output of the job. */
  readonly output: string;
  /** The attempt that the event is about, or null if there is none. */
  readonly run: NotifiedAttempt | null;
  /** If the event belongs to no problem, messages to people with the same key are combined. */
  readonly cause?: { readonly key: string; readonly title: string };
  /** The IDs of the problems that the message is about. */
  readonly problems?: readonly string[];
  readonly thread?: MailThread;
  /** The name that the job had when it began to fail, if it was renamed since. On-call services find incidents by it. */
  readonly knownAs?: JobName;
  /** Set if the message opens or resolves the one incident of a whole problem. Its name is in `knownAs`. */
  readonly isIncident?: true;
  /** Whether this is a test message, whose job doesn't exist. */
  readonly isTest?: true;
  /** Set if the message is about a problem that affects no run. It replaces the name of the job in texts. */
  readonly subject?: string;
  /** The jobs that a combined message is about. */
  readonly list?: JobList;
}

/** The `Message-ID` of an email, and those of the emails that it replies to. */
export interface MailThread {
  readonly id: string;
  readonly references: readonly string[];
  /** The subject of the first email, if this is a reply. */
  readonly subject?: string;
}

export interface JobList {
  /** Replaces the name of the job, for example `12 jobs`. */
  readonly title: string;
  readonly jobs: readonly JobName[];
  readonly lines: readonly string[];
  /** What happened to each of these jobs, such as `backup failed on db1: disk full`. */
  readonly headlines: readonly string[];
  /** Number of jobs. The list may have fewer lines. */
  readonly count: number;
  /**
   * The page of the web interface about all jobs, and those about each line, as paths that are relative to its URL. The
   * path of a line can be empty. Default: the Problems page.
   */
  readonly page?: string;
  readonly pages?: readonly string[];
}

/** Returns the output of the job itself, without the error with which the output of a failed attempt begins. */
export function ownOutputOf({
  output,
  outcome,
  ending,
}: Pick<NotifiedAttempt, 'outcome' | 'output' | 'ending'>): string {
  const error = outcome === 'success' ? '' : (ending?.error ?? '');
  if (error === '' || !output.startsWith(error)) return output;
  const errorEnd = output.indexOf('\n', error.length);
  return errorEnd < 0 ? '' : output.slice(errorEnd + 1);
}

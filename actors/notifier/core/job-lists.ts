import { assert } from '../../../src/common/assert.ts';
import type { JobName } from '../../../src/common/units.ts';
import type { Notification } from '../../../src/notifications/notification.ts';
import type { ReportedEvent } from '../../../src/state/notifications/notify-policy.ts';

/** Maximum number of jobs that one message lists. */
export const LISTED_JOBS = 1_000;

/** Pauses after the first, second and each further message about the same subject. */
const PAUSES_MS = [60_000, 300_000, 600_000] as const;
export const LONGEST_PAUSE_MS = PAUSES_MS[2];
/** How long the first message waits for more jobs with the same news. */
export const GATHER_MS = 2_000;

export const pauseAfter = (messages: number): number => PAUSES_MS[Math.min(messages, PAUSES_MS.length) - 1] ?? 0;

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

export function verbOf({ event, run, isReplaced }: Notification): string {
  if (isReplaced) return 'were replaced';
  return event === 'failure' && run?.outcome === 'lost' ? 'were interrupted' : pluralVerbs[event];
}

/** A job in a message about several jobs. Its title and line are empty if it is only counted. */
export interface JobNews {
  readonly job: JobName;
  readonly event: ReportedEvent;
  readonly verb: string;
  readonly title: string;
  /** The headline of the message about this job. */
  readonly line: string;
}

/** Sorts the jobs by their titles, so that people find theirs in a long list. Jobs that aren't listed come last. */
export const sortedByTitle = <News extends JobNews>(
  news: readonly News[],
  compare: (a: string, b: string) => number,
): readonly News[] =>
  news.toSorted((a, b) => Number(a.title === '') - Number(b.title === '') || compare(a.title, b.title));

/** Returns a text such as `failed, did not run or started late`. */
export function listVerbs(news: readonly JobNews[]): string {
  const verbs = [...new Set(news.map(({ verb }) => verb))];
  return [verbs.slice(0, -1).join(', '), ...verbs.slice(-1)].filter((part) => part !== '').join(' or ');
}

export const countJobs = (count: number, adjective = ''): string =>
  `${count} ${adjective}${count === 1 ? 'job' : 'jobs'}`;

interface ListTexts {
  readonly title: string;
  readonly summary: string;
  readonly shown: 'title' | 'line';
  readonly unlisted?: number;
  /** The page of each line. */
  readonly pages?: readonly string[];
}

/** Creates a message that lists several jobs. */
export function listOf(
  news: readonly JobNews[],
  { title, summary, shown, unlisted = 0, pages = [] }: ListTexts,
): Notification {
  const [first] = news;
  assert(first !== undefined, 'a message must be about a job');
  const linesOf = (key: 'title' | 'line'): readonly string[] =>
    news.map((one) => one[key]).filter((line) => line !== '');
  const jobs = news.map(({ job }) => job);
  const list = { title, jobs, pages, lines: linesOf(shown), headlines: linesOf('line'), count: news.length + unlisted };
  return { event: first.event, job: first.job, summary, headline: () => summary, output: '', run: null, list };
}

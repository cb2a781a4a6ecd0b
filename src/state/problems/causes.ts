import type { JobName } from '../../common/units.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import type { PlacedJob } from '../nodes/live-tags.ts';
import { neededTags, parseTags } from '../nodes/targets.ts';
import { endingRows } from '../runs/ending-rows.ts';
import type { Ending } from '../runs/endings.ts';
import type { Reason } from '../runs/reasons.ts';
import type { CauseCode, ProblemCause } from './records.ts';

/** Longer values and keys are cut off, so that they fit into a title and into a key of the store. */
const CAUSE_CHARACTERS = 300;

/** The kinds of problems in the API and in metrics. */
export const problemKinds = [
  'failure',
  'node',
  'outage',
  'cannot_run',
  'late',
  'slow',
  'overdue',
  'crontab',
  'upload',
  'disk',
  'delivery',
  'channel',
] as const;
export type ProblemKind = (typeof problemKinds)[number];

const kinds: Readonly<Record<CauseCode, ProblemKind>> = {
  error: 'failure',
  http_status: 'failure',
  exit: 'failure',
  signal: 'failure',
  time_limit: 'failure',
  memory_limit: 'failure',
  unknown_error: 'failure',
  silence: 'failure',
  incomplete: 'failure',
  node_down: 'node',
  no_contact: 'node',
  no_server: 'outage',
  no_node: 'cannot_run',
  obstacle: 'cannot_run',
  quarantine: 'cannot_run',
  no_next_run: 'cannot_run',
  other_cluster: 'cannot_run',
  full_pool: 'late',
  busy_node: 'late',
  busy_host: 'late',
  burst: 'late',
  awaited_node: 'late',
  not_started: 'late',
  no_leader: 'late',
  earlier_runs: 'late',
  runs_twice: 'crontab',
  runs_nowhere: 'crontab',
  slow: 'slow',
  overdue: 'overdue',
  deadline: 'overdue',
  uploads_refused: 'upload',
  disk_filling: 'disk',
  delivery_refused: 'delivery',
  delivery_unverified: 'delivery',
  undelivered: 'channel',
};

export const kindOf = ({ code }: ProblemCause): ProblemKind => kinds[code];

/** Returns the node that a problem is about. Everybody who may see the nodes may see such a problem. */
export const nodeOfCause = (cause: ProblemCause): string | undefined =>
  kindOf(cause) === 'node' ? cause.key : isOfOneNode(cause) ? cause.values[1] : undefined;

const isOfOneNode = ({ code }: ProblemCause): boolean =>
  code === 'uploads_refused' || code === 'disk_filling' || code === 'other_cluster';

/** Returns the job that a problem is about, although none of its runs is affected. */
export const jobOfCause = (cause: ProblemCause): JobName | undefined =>
  kindOf(cause) === 'delivery' ? (cause.key as JobName) : undefined;

/**
 * Whether a reader of the jobs with this prefix may see the problem, even if it affects none of them. A channel that
 * isn't shared belongs to the team of its job.
 */
export function isVisibleWithoutJobs(cause: ProblemCause, prefix: string): boolean {
  if (kindOf(cause) !== 'channel') return nodeOfCause(cause) !== undefined;
  const [, , job = ''] = cause.values;
  return job === '' || job.startsWith(prefix);
}

/** Returns the cause for readers who may not know all jobs. */
export const withoutJobNames = (cause: ProblemCause): ProblemCause =>
  cause.code === 'disk_filling' ? { ...cause, values: cause.values.slice(0, 3) } : cause;

/** Cuts a text off without leaving half of a character. */
export const shorten = (text: string, characters = CAUSE_CHARACTERS): string =>
  text.length <= characters ? text : text.slice(0, characters).replace(/[\ud800-\udbff]$/, '');

/** By default, jobs share the cause if its first value is the same. */
export const causeOf = (code: CauseCode, values: readonly string[] = [], key = values[0] ?? ''): ProblemCause => ({
  code,
  values: values.map((value) => shorten(value)),
  key: shorten(key),
});

/** Returns a text that is the same for all causes that make up one problem. */
export function groupOf(cause: ProblemCause): string {
  const kind = kindOf(cause);
  return `${kind === 'failure' || kind === 'node' || kind === 'overdue' ? kind : cause.code} ${cause.key}`;
}

const encoder = new TextEncoder();

export const shortHash = (text: string): string => (crc32c(encoder.encode(text)) >>> 0).toString(16).padStart(8, '0');

/** Returns the ID that earlier releases have derived from a cause, and from a state such as `failed`. */
export const formerId = ({ key }: ProblemCause, state: string): string => shortHash(`${state} ${key}`);

export const hadId = (cause: ProblemCause, id: string): boolean =>
  ['failed', 'partially_failed', 'lost'].some((state) => formerId(cause, state) === id);

export function causeOfFailure(job: JobName, node: string, ending: Ending): ProblemCause {
  const [code, values, key] = endingRows[ending.code].problem({ ...ending, job, node });
  return causeOf(code, values, key);
}

/** `explanation`: why no node can run the job, if that is known. */
export function causeOfMissingNode(job: PlacedJob, ...explanation: readonly string[]): ProblemCause {
  const tags = parseTags(neededTags(job)).tags.map(([key, value]) => `${key}=${value}`);
  return causeOf('no_node', [tags.join(' and '), ...explanation]);
}

export const causeOfObstacle = ({ code, values }: Reason): ProblemCause =>
  causeOf('obstacle', [code, ...values], [code, ...values].join(' '));

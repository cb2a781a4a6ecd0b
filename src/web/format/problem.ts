import type { Problems } from '../../../dist/api-types.d.ts';
import { duration } from './duration.ts';
import { capital, locale } from './formats.ts';
import type { StateName } from './states.ts';
import { timeOfDay } from './time-of-day.ts';
import { withoutTrigger } from './trigger.ts';

export type Problem = Problems['problems'][number];

export const problemStates = {
  failed: 'failed',
  partially_failed: 'partly',
  lost: 'lost',
  runs_twice: 'twice',
  missed: 'missed',
  late: 'late',
  slow: 'running',
  never_runs: 'never',
} as const satisfies Record<Problem['state'], StateName>;

type Cause = Pick<Problems['causes'][number], 'code' | 'title'>;

/** Describes the problem of a job and its reason in one sentence, without the full stop. */
export function problemSentence(problem: Problem, cause?: Cause): string {
  const { code, title = '' } = cause ?? {};
  if (problem.alarm !== undefined && problem.alarm === problem.error) return capital(problem.alarm);
  const { state, error = '', node, since = '', late_ms: lateMs = 0, count = 1 } = problem;
  switch (state) {
    case 'lost':
      return lostWords(node ?? '');
    case 'missed':
      return `Missed ${count === 1 ? 'a run' : `${count.toLocaleString(locale)} runs`}: ${title === '' ? withoutTrigger(error) : title.slice(0, 1).toLowerCase() + title.slice(1)}`;
    case 'late':
      if (node === undefined) return `Due since ${timeOfDay(since)}, but not started: ${error}`;
      return `Started ${duration(lateMs)} late on ${node}; was due at ${timeOfDay(since)}`;
    case 'slow':
      return `Running since ${timeOfDay(since)}, longer than usual`;
    case 'never_runs':
    case 'runs_twice':
      // If a node is cordoned, the text of the API ends with a command and a time in UTC.
      return code === 'no_node' ? title : capital(error);
    default:
      // The last line of a killed run is usually an ordinary one.
      return failure(problem, code === 'signal' ? [title] : reasonsOf(problem));
  }
}

/** Describes a run that was lost because its node failed. `lateEnd` is the result if the node has reported it later. */
export function lostWords(node: string, lateEnd?: 'success' | 'failed'): string {
  if (lateEnd === undefined) return `Node ${node} went down. Outcome unknown`;
  return `Node ${node} was unreachable. It later reported that the run ${lateEnd === 'success' ? 'succeeded' : 'failed'}`;
}

function failure(problem: Problem, why: readonly string[]): string {
  const { state, failures = 1, attempt = 1, since } = problem;
  const where = state === 'partially_failed' ? ' on some nodes' : '';
  if (failures > 1 && since !== undefined) {
    return [`Failed ${failures} times in a row${where} since ${timeOfDay(since)}`, ...why.slice(-1)].join(': ');
  }
  const [first = 'Failed', ...rest] = why;
  const attempts = attempt > 1 ? ` after ${attempt} attempts` : '';
  return [`${capital(first)}${where}${attempts}`, ...rest].join(': ');
}

function reasonsOf({ error = '', last_line: lastLine = '' }: Problem): readonly string[] {
  if (isOutOfTime(lastLine)) return [endWords({ error, last_line: lastLine })];
  return [exitText(error), lastLine].filter((part) => part !== '');
}

type Ending = Pick<Problem, 'error' | 'last_line'>;

/** Matches the last line of output if a job was stopped because of its time limit. */
const timeLimit = /execution time exceeding defined timeout (\S+)\. /;
const isOutOfTime = (lastLine: string): boolean => timeLimit.test(lastLine);

const unitsMs: ReadonlyMap<string | undefined, number> = new Map([
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1_000],
  ['ms', 1],
]);

/** Returns the time limit that the run has exceeded, such as "10 min". Null if the run ended for another reason. */
export function timeLimitOf({ last_line: lastLine = '' }: Ending): string | null {
  const [, limit] = timeLimit.exec(lastLine) ?? [];
  if (limit === undefined) return null;
  const parts = [...limit.matchAll(/([\d.]+)(h|ms|m|s)/g)];
  return duration(parts.reduce((sum, [, value, unit]) => sum + Number(value) * (unitsMs.get(unit) ?? 0), 0));
}

/** Describes how a failed run ended. */
export function endWords(run: Ending): string {
  const limit = timeLimitOf(run);
  return limit === null ? capital(exitText(run.error ?? '') || 'failed') : `Timed out after ${limit}`;
}

/** Changes "exit status 1" to "exit code 1". Other error messages are returned unchanged. */
export const exitText = (error: string): string => error.replace(/^exit status (\d+)$/, 'exit code $1');

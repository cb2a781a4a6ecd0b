import type { Problems } from '../../../dist/api-types.d.ts';
import { lostWithKeeper } from '../../state/runs/attempts/endings.ts';
import { shownFailure } from '../../state/runs/explanations/shown-failure.ts';
import { duration } from './duration.ts';
import { capital, locale } from './formats.ts';
import { plainError } from './plain-error.ts';
import type { StateName } from './states.ts';
import { timeOfDay } from './time-of-day.ts';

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
      return lostWords(problem, node ?? '');
    case 'missed':
      if (problem.stopped || problem.blocked) return capital(problem.explanation ?? error);
      return `Missed ${count === 1 ? 'a run' : `${count.toLocaleString(locale)} runs`}: ${title === '' ? (problem.explanation ?? error) : title.slice(0, 1).toLowerCase() + title.slice(1)}`;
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

/** Describes a run whose result didn't arrive. `late_end` is the result if it was reported later. */
export function lostWords(
  {
    ending,
    late_end: lateEnd,
    running_at: runningAt,
    node_removed: isRemoved,
  }: Ending & {
    readonly node_removed?: boolean;
    readonly late_end?: 'success' | 'failed';
    readonly running_at?: string;
  },
  node: string,
): string {
  if (runningAt !== undefined) return `Node ${node} was unreachable. It has returned, and is still running the job`;
  if (node === '' || ending?.code === 'no_result')
    return `No result arrived in time. ${lateEnd === undefined ? 'Outcome unknown' : `The run later reported that it ${lateEnd === 'success' ? 'succeeded' : 'failed'}`}`;
  if (ending?.value.endsWith(lostWithKeeper)) return `The keeper process on ${node} died. Outcome unknown`;
  if (lateEnd === undefined) return `Node ${node} ${isRemoved ? 'was removed' : 'went down'}. Outcome unknown`;
  return `Node ${node} was unreachable. It later reported that the run ${lateEnd === 'success' ? 'succeeded' : 'failed'}`;
}

function failure(problem: Problem, why: readonly string[]): string {
  const { state, failures = 1, attempt = 1, since } = problem;
  const where = state === 'partially_failed' ? ' on some nodes' : '';
  if (failures > 1 && since !== undefined) {
    // If a call got no response, the last part is only advice, which makes no sense without the cause.
    const reasons = problem.ending?.code === 'no_response' ? why : why.slice(-1);
    return [`Failed ${failures} times in a row${where} since ${timeOfDay(since)}`, ...reasons].join(': ');
  }
  const [first = 'Failed', ...rest] = why;
  // The words for a time limit already end with "after 5 s".
  const joint = timeLimitOf(problem) === null ? ' after' : ', in the last of';
  const attempts = attempt > 1 ? `${joint} ${attempt} attempts` : '';
  return [`${capital(first)}${where}${attempts}`, ...rest].join(': ');
}

function reasonsOf(problem: Problem): readonly string[] {
  if (timeLimitOf(problem) !== null) return [endWords(problem)];
  return [errorWords(problem), shownFailure(problem).line].filter((part) => part !== '');
}

type Ending = Pick<Problem, 'error' | 'ending'>;

/** Returns the time limit that the run has exceeded, such as "10 min". Null if the run ended for another reason. */
export const timeLimitOf = ({ ending }: Ending): string | null =>
  ending?.code === 'time_limit' && ending.value !== '' ? duration(Number(ending.value)) : null;

/** Describes how a failed run ended. */
export function endWords(run: Ending): string {
  const limit = timeLimitOf(run);
  return limit === null ? capital(errorWords(run) || 'failed') : `Timed out after ${limit}`;
}

/** Returns "exit code 1", or the message of the executor if it says more, as those about pods may. */
export const errorWords = ({ error = '', ending }: Ending): string =>
  ending?.code === 'exit' && error.endsWith(` ${ending.value}`)
    ? `exit code ${ending.value}`
    : plainError(shownFailure({ error, ending }).error);

import { executionId, instantOfNs, type JobName } from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { jsonBytes, jsonString } from '../../../src/encoding/json-writer.ts';
import { httpStatus } from '../../../src/notifications/problem-causes.ts';
import { type StateReads, startNs } from '../../../src/state/machine/reads.ts';
import { encodeText } from '../../../src/state/outputs/outputs.ts';
import { LINE_BYTES, readFailure } from '../../../src/state/problems/stored-failure.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/run-results.ts';

interface FailureText {
  /** The line that the executor has added before the output. */
  readonly error: string;
  /** The line of the output that best explains the failure. */
  readonly lastLine: string;
  /** The lines of the output after `lastLine`. */
  readonly context: readonly string[];
  /** `error` and `last_line` as JSON members with a comma in front of each. Empty ones are left out. */
  readonly members: string;
}

/** Returns texts that explain why an execution failed. They are empty if it is running or has succeeded. */
export function failureText(state: Pick<StateReads, 'outputPart'>, execution: ExecutionRecord): FailureText {
  const failure = readFailure(state, execution);
  if (failure === null) return errorText('');
  const { errorBytes, error, lastLine, context } = failure;
  const members = member('error', errorBytes) + member('last_line', encodeText(lastLine).subarray(0, LINE_BYTES));
  const shown = httpStatus(execution.values) === undefined ? context : [lastLine, ...context];
  return { error, lastLine, context: shown.slice(0, 2).map((one) => one.slice(0, LINE_BYTES)), members };
}

/** Returns this error instead of one from an output. */
export const errorText = (error: string): FailureText => ({
  error,
  lastLine: '',
  context: [],
  members: member('error', encodeText(error)),
});

/** The texts of `failureText` as JSON members. */
export const errorMembers = (state: Pick<StateReads, 'outputPart'>, execution: ExecutionRecord): string =>
  failureText(state, execution).members;

const member = (name: string, line: Uint8Array): string => (line.length === 0 ? '' : `,"${name}":${jsonBytes(line)}`);

/** The usual duration is the median of this number of executions. */
const USUAL_SAMPLES = 20;

/** An execution that was recorded as lost has succeeded if its node reported this later. */
export const stateOf = (execution: ExecutionRecord): string =>
  hasSucceeded(execution) ? 'succeeded' : execution.outcome;

export const durationMs = ({ startedAtNs, finishedAtNs }: ExecutionRecord): number =>
  finishedAtNs > startedAtNs ? Number((finishedAtNs - startedAtNs) / 1_000_000n) : 0;

/** The median duration of the latest successful executions in ms. Null if there are none. */
export function usualMs(latest: readonly ExecutionRecord[]): number | null {
  const ended = latest.slice(0, USUAL_SAMPLES).filter(({ outcome }) => outcome === 'success');
  const durations = ended.map(durationMs).sort((a, b) => a - b);
  return durations[durations.length >> 1] ?? null;
}

/** Returns a function that works like `usualMs`, but reads the executions of each job only once. */
export function usualDurations(state: Pick<StateReads, 'latestExecutions'>): (job: JobName) => number | null {
  const known = new Map<JobName, number | null>();
  return (job) => {
    const before = known.get(job);
    if (before !== undefined) return before;
    const usual = usualMs(state.latestExecutions(job, USUAL_SAMPLES));
    known.set(job, usual);
    return usual;
  };
}

/**
 * The latest `count` executions of a job as additional JSON members: `runs` with the most recent one first, and
 * `usual_ms`.
 */
export function runsMembers(state: Pick<StateReads, 'latestExecutions'>, job: JobName, count: number): string {
  const latest = state.latestExecutions(job, Math.max(count, USUAL_SAMPLES)).filter(({ wiped }) => !wiped);
  return `"runs":[${latest.slice(0, count).map(runJson).join(',')}],"usual_ms":${usualMs(latest)}`;
}

function runJson(record: ExecutionRecord): string {
  const { stamp, node, outcome, stop } = record;
  const duration = outcome === 'running' ? '' : `,"duration_ms":${durationMs(record)}`;
  const stopped = stop === null ? '' : `,"stop":"${stop}"`;
  return (
    `{"id":${jsonString(executionId(stamp, node))},"state":"${stateOf(record)}"` +
    `,"started_at":"${formatInstant(instantOfNs(startNs(record)))}"${duration}${stopped}}`
  );
}

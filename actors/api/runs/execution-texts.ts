import { executionId, instantOfNs, type JobName } from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { jsonBytes, jsonString } from '../../../src/encoding/json-writer.ts';
import { httpStatus } from '../../../src/notifications/problem-causes.ts';
import { type StateReads, startNs } from '../../../src/state/machine/reads.ts';
import { encodeText } from '../../../src/state/outputs/outputs.ts';
import { explainFailure, SEARCHED_BYTES } from '../../../src/state/problems/failure-line.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { hasSucceeded } from '../../../src/state/runs/run-results.ts';

/** Maximum length of an error message in the list. Longer ones are cut off. */
const LINE_BYTES = 256;
const NEWLINE = 0x0a;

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
  const { outcome, droppedBytes, outputBytes, late } = execution;
  if (outcome === 'running' || hasSucceeded(execution) || outputBytes === 0)
    return { error: '', lastLine: '', context: [], members: '' };
  // If the output was too long, its beginning was dropped, including the error line.
  const error = droppedBytes > 0 ? EMPTY : firstLine(state.outputPart(execution, 0, LINE_BYTES));
  const errorBytes = error.length === 0 ? 0 : error.length + 1;
  const restBytes = Math.min(outputBytes - errorBytes, SEARCHED_BYTES);
  const rest = restBytes <= 0 ? EMPTY : state.outputPart(execution, -restBytes);
  const text = decoder.decode(rest);
  // If only the end of the output was read, its first line is incomplete.
  const isCut = restBytes < outputBytes - errorBytes;
  const { line, context } = explainFailure(isCut ? text.slice(text.indexOf('\n') + 1) : text);
  // The stored line says that the execution may still be running.
  const shownError = late === 'failed' ? encodeText('execution lost: its node later reported that it failed') : error;
  const members = member('error', shownError) + member('last_line', encodeText(line).subarray(0, LINE_BYTES));
  const shown = httpStatus(execution.values) === undefined ? context : [line, ...context];
  return {
    error: decoder.decode(shownError),
    lastLine: line,
    context: shown.slice(0, 2).map((one) => one.slice(0, LINE_BYTES)),
    members,
  };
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

const EMPTY = new Uint8Array(0);
const decoder = new TextDecoder();

function firstLine(bytes: Uint8Array): Uint8Array {
  const end = bytes.indexOf(NEWLINE);
  return end < 0 ? bytes : bytes.subarray(0, end);
}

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

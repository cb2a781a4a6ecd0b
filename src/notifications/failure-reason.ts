import { findFailureLine } from '../state/problems/failure-line.ts';
import type { ExecutionState } from '../state/runs/records.ts';

/** Maximum number of characters of the error, and of the output line, in a notification. */
const SHOWN_CHARACTERS = 300;

interface StoredOutput {
  readonly output: string;
  /** Number of bytes that were dropped from the beginning of the output, because it was too long. Defaults to 0. */
  readonly droppedBytes?: number;
}

interface FailureReason {
  /**
   * The job's exit code. Null if the job didn't exit normally, or if a processor has replaced the output from which the
   * code is read.
   */
  readonly exitCode: number | null;
  /** The error message in the first line of the output. Empty if that line was dropped. */
  readonly error: string;
  /** The output line that best explains the failure, shortened. */
  readonly lastLine: string;
}

/**
 * Extracts the reason for a failure from the output of an execution. Its first line contains the error, and the rest is
 * the job's own output. If the output was too long, it begins with an incomplete line instead.
 */
export function failureReasonOf({ output, droppedBytes = 0 }: StoredOutput): FailureReason {
  // `split` would be slow, because the output may have a hundred thousand lines.
  const errorEnd = output.indexOf('\n');
  const error = errorEnd < 0 ? output : output.slice(0, errorEnd);
  const lastLine = errorEnd < 0 ? '' : findFailureLine(output.slice(errorEnd + 1));
  const code = /^exit status ([0-9]+)$/.exec(error)?.[1];
  // The first line may still contain the error, because replacing secrets by asterisks can shorten the output.
  if (droppedBytes > 0 && code === undefined) return { exitCode: null, error: '', lastLine: cut(lastLine) };
  return { exitCode: code === undefined ? null : Number(code), error: cut(error), lastLine: cut(lastLine) };
}

const cut = (line: string): string => (line.length > SHOWN_CHARACTERS ? `${line.slice(0, SHOWN_CHARACTERS)}…` : line);

/** Returns the output of the job itself, without the first line, which contains the error if the run has failed. */
export function ownOutputOf(run: StoredOutput & { readonly outcome: ExecutionState }): string {
  const { output, outcome } = run;
  const errorEnd = output.indexOf('\n');
  const error = errorEnd < 0 ? output : output.slice(0, errorEnd);
  if (outcome === 'success' || failureReasonOf(run).error !== error) return output;
  return errorEnd < 0 ? '' : output.slice(errorEnd + 1);
}

import type { StateReads } from '../machine/state-reader.ts';
import { encodeText } from '../outputs/outputs.ts';
import type { ExecutionRecord } from '../runs/records.ts';
import { hasSucceeded } from '../runs/run-results.ts';
import { explainFailure, SEARCHED_BYTES } from './failure-line.ts';

/** Maximum length of an error message in the list. Longer ones are cut off. */
export const LINE_BYTES = 256;
const NEWLINE = 0x0a;

interface StoredFailure {
  /** The line that the executor has added before the output. It may not be valid UTF-8. */
  readonly errorBytes: Uint8Array;
  readonly error: string;
  /** The line of the output that best explains the failure. */
  readonly lastLine: string;
  /** The lines of the output after `lastLine`. */
  readonly context: readonly string[];
}

/** Reads why an execution failed. Null if it is running, has succeeded, or has no output. */
export function readFailure(state: Pick<StateReads, 'outputPart'>, execution: ExecutionRecord): StoredFailure | null {
  const { outcome, droppedBytes, outputBytes, late } = execution;
  if (outcome === 'running' || hasSucceeded(execution) || outputBytes === 0) return null;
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
  return { errorBytes: shownError, error: decoder.decode(shownError), lastLine: line, context };
}

const EMPTY = new Uint8Array(0);
const decoder = new TextDecoder();

function firstLine(bytes: Uint8Array): Uint8Array {
  const end = bytes.indexOf(NEWLINE);
  return end < 0 ? bytes : bytes.subarray(0, end);
}

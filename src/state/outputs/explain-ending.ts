import type { Ending, WayOfEnding } from '../runs/attempts/endings.ts';
import { errorGroupKey, errorText, namelessGroupKey } from './error-groups.ts';
import { explainFailure, isFailureLine, SEARCHED_BYTES } from './failure-line.ts';
import { unreachableServer } from './unreachable-servers.ts';

export const limits = {
  /** Maximum length of the error and of each line of output that an attempt stores apart from its output. */
  errorLineCharacters: 300,
} as const;

/** Cuts a text off without leaving half of a character. */
const cut = (text: string): string => text.slice(0, limits.errorLineCharacters).replace(/[\ud800-\udbff]$/, '');

const decoder = new TextDecoder();

interface FailedAttempt {
  readonly job: string;
  readonly error: string;
  /** What the job has written, without the error. */
  readonly output: Uint8Array;
  /** A line that Carillon has added to the output, and that says why it has ended the job. */
  readonly remark?: string | undefined;
}

/** Finds out why an attempt has failed. */
export function explainEnding({ code, value }: WayOfEnding, { job, error, output, remark }: FailedAttempt): Ending {
  const text = decoder.decode(output.subarray(-SEARCHED_BYTES));
  // The first line of the searched part may be incomplete.
  const found = explainFailure(output.length > SEARCHED_BYTES ? text.slice(text.indexOf('\n') + 1) : text, remark);
  // If a signal has ended the job, for example because the machine had no memory left, its last line is usually an
  // ordinary one.
  const isIgnored = code === 'signal' && !isFailureLine(found.line);
  const line = isIgnored || errorText(found.line) === '' ? undefined : found.line;
  const explaining = line ?? (code === 'exit' || code === 'signal' ? '' : error);
  const cause = errorText(explaining);
  const server = unreachableServer(cause);
  const key = server === undefined ? errorGroupKey(explaining, job) : `server ${server}`;
  const namelessKey = server === undefined ? namelessGroupKey(explaining, job) : undefined;
  return {
    code,
    value,
    error: cut(error),
    line: cut(found.line),
    context: found.context.map(cut),
    cause: cut(cause),
    key,
    ...(namelessKey !== undefined && { namelessKey }),
  };
}

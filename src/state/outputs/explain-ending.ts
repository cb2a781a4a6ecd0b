import type { Ending, WayOfEnding } from '../runs/attempts/endings.ts';
import { errorGroupKey, errorText, namelessGroupKey } from './error-groups.ts';
import { explainFailure, isFailureLine, SEARCHED_BYTES } from './failure-line.ts';
import { encodeText } from './outputs.ts';
import { unreachableServer } from './unreachable-servers.ts';

export const limits = {
  /** Maximum length of the error and of each line of output that an attempt stores apart from its output. */
  errorLineCharacters: 300,
} as const;

/** Cuts a text off without leaving half of a character. */
const cut = (text: string): string => text.slice(0, limits.errorLineCharacters).replace(/[\ud800-\udbff]$/, '');

/** The beginning of the names of the temporary folders from which scripts run. */
export const runFolderPrefix = 'carillon-run-';
const runFolder = new RegExp(String.raw`(?<![^\s"'(])[^\s"'(]*[\\/]${runFolderPrefix}[^\\/\s]+[\\/]`, 'g');

/** Interpreters begin their errors with the path of the script, which would push the error out of an alert. */
const withoutRunFolder = (text: string): string =>
  text.includes(runFolderPrefix) ? text.replace(runFolder, '') : text;

const decoder = new TextDecoder();

interface FailedAttempt {
  readonly job: string;
  readonly error: string;
  /** What the job has written, without the error. */
  readonly output: Uint8Array;
  /** A line that Carillon has added to the output, and that says why it has ended the job. Or why there is no output. */
  readonly remark?: string | undefined;
}

/** Finds out why an attempt has failed. */
export function explainEnding({ code, value }: WayOfEnding, { job, error, output, remark }: FailedAttempt): Ending {
  const text = withoutRunFolder(decoder.decode(output.subarray(-SEARCHED_BYTES)));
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
    line: cut(found.line || (remark ?? '')),
    context: found.context.map(cut),
    cause: cut(cause),
    key,
    ...(namelessKey !== undefined && { namelessKey }),
  };
}

/** A processor may have removed lines that must not be stored or sent, so the ending only quotes what is left. */
export function endingAfterProcessors(
  job: string,
  { ending, success }: { readonly ending?: Ending | undefined; readonly success: boolean },
  output: Uint8Array,
): Ending | undefined {
  if (ending === undefined || success) return ending;
  const errorLine = encodeText(`${ending.error}\n`);
  const hasError = errorLine.every((byte, at) => output[at] === byte);
  const isHarmless = hasError || ending.code === 'exit' || ending.code === 'signal';
  return explainEnding(ending, {
    job,
    error: isHarmless ? ending.error : '',
    output: output.subarray(hasError ? errorLine.length : 0),
  });
}

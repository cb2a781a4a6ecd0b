import { toPlainText } from '../../encoding/plain-text.ts';

/** How many bytes at the end of the output are searched. This is enough for a stack trace with its causes. */
export const SEARCHED_BYTES = 8 << 10;

/** Error messages of the operating system. */
const systemErrors =
  'connection (?:refused|reset|timed out)|no route to host|network is unreachable|name or service not known|permission denied|no such file or directory|no space left on device|read-only file system|input/output error|broken pipe|command not found|cannot allocate memory|out of memory|too many open files';

/** Lines that mention an error, unless they report that there were none. */
const failures = [
  /(?<![\w/.-])(?:caused by|errors?|err!|fatal|panic|critical|emerg(?:ency)?|exception)(?![\w./-])/i,
  /[A-Za-z](?:Error|Exception)\b/,
  // Error messages of apt.
  /^E: /,
  // Responses in the output of `curl -v`, in the logs of HTTP jobs, and in messages of HTTP clients.
  /\bHTTP(?:\/[\d.]+)? [45]\d\d\b/,
  new RegExp(`\\b(?:${systemErrors})\\b`, 'i'),
] as const;
const noFailure =
  /\b(?:0|no|without|zero) (?:\w+ )?(?:errors?|exceptions?|failures?|failed)\b|\b(?:errors?|failures?|failed)\s*[:=]\s*(?:0|none|null|nil|false|""|'')\s*(?:$|[\s,;)])/i;

/** Words that often describe an error, but also occur in other lines. */
const mayFail =
  /\b(?:failed|failure|cannot|can't|could not|couldn't|unable to|refused|rejected|denied|unauthorized|forbidden|timed out|aborted|killed|unreachable|unavailable|not found)\b/i;

/** Lines about errors that the program has handled, and lines with a log level below error. */
const isHandled = /\b(?:ignor(?:ed|ing)|skipp(?:ed|ing)|retry(?:ing)?)\b|\b(?:TRACE|DEBUG|INFO|NOTICE|WARN(?:ING)?)\b/;

/** Lines that follow an error but don't explain it. */
const remarks = [
  // Stack frames in Java, JavaScript, C#, Python, Ruby, PHP and Go, and the lines that replace omitted frames.
  /^(?:\.\.\.|…) \d+ (?:more|common frames omitted)/,
  /^at .*(?:[(:]|\bin )/,
  /^File ".*", line \d+/,
  /^from .*:\d+(?::in|$)/,
  /^#\d+ /,
  /^(?:goroutine \d+ \[|created by |\S+\.go:\d+|exit status \d+$)/,
  /^-+ End of .* ---$/i,
  // Lines with which Python introduces a stack trace, or an error raised while another was being handled.
  /^(?:Traceback \(most recent call last\):|(?:The above exception was|During handling of the above exception).*:)$/,
  // Source code that throws an error, and commands that a shell prints because of `set -x`.
  /^(?:throw|raise)\b|^\++ /,
  // The last lines that Node.js prints for an uncaught error.
  /^(?:[a-z]\w*: .*,|[a-z]\w*: '.*'|Node\.js v[\d.]+)$/,
  // Instructions for the user, such as where to find more information.
  /^(?:note: run with|npm ERR! (?:A complete log|\s*\/)|npm error A complete log|\[ERROR\]\s*(?:$|->|\[Help|To see|Re-run|For more|After correcting))/,
  /^(?:Try|See|Run) [`'"‘].* (?:--help|-h)['"’]/,
  // Lines in which make(1) only reports that a command has failed.
  /^g?make(?:\[\d+\])?: \*\*\* .* Error \d+$/,
  // Lines without letters or digits, such as separators and brackets.
  /^[^\p{L}\p{N}]*$/u,
] as const;

/** Finds places in a text where a line may report an error. This is faster than checking each line. */
export const possibleFailure = new RegExp(
  `^E: |err|fatal|panic|critical|emerg|exception|caused by|HTTP\\S* [45]|${systemErrors}`,
  'gim',
);

const isFailure = (line: string): boolean => failures.some((failure) => failure.test(line)) && !noFailure.test(line);

/** Whether the line reports an error. `line` must be plain text without spaces around it. */
export const isFailureLine = (line: string): boolean => isFailure(line) && !remarks.some((remark) => remark.test(line));

/**
 * The beginning of a line that names the cause of the previous error. In stack traces of Java and C#, the original
 * cause comes last.
 */
const deeperCause = /^(?:caused by: |---> )/i;

export interface ExplainedFailure {
  /** The line that best explains the failure. Empty if the output has no such line. */
  readonly line: string;
  /** Up to two lines that follow this line in the output or, if it is the last one, up to two lines before it. */
  readonly context: readonly string[];
}

const CONTEXT_LINES = 2;

/**
 * Finds the line that explains why a run has failed. This is the first line that mentions an error, because later
 * errors are often consequences. If no line mentions an error, the last meaningful line is the best explanation.
 * `remark`: a line with which Carillon has said why it has ended the job. It takes precedence.
 */
export function explainFailure(output: string, remark?: string): ExplainedFailure {
  const end = output.slice(-SEARCHED_BYTES);
  // The first line may be cut off, so it is left out.
  const whole = end.length < output.length ? end.slice(end.indexOf('\n') + 1) : end;
  const indented = toPlainText(whole)
    .split('\n')
    .filter((line) => line.trim() !== '');
  const lines = indented.map((line) => line.trim());
  const own = remark === undefined ? -1 : lines.lastIndexOf(remark);
  const at = own >= 0 ? own : findLine(lines, indented);
  const after = lines.slice(at + 1, at + 1 + CONTEXT_LINES);
  const context = after.length > 0 ? after : lines.slice(Math.max(0, at - CONTEXT_LINES), Math.max(0, at));
  return { line: lines[at] ?? '', context };
}

/** Returns the index of the line that best explains the failure, or -1 if there are no lines. */
function findLine(lines: readonly string[], indented: readonly string[]): number {
  const isRemark = (line: string, at: number): boolean =>
    remarks.some((remark) => remark.test(line)) || isQuotedSource(indented, at);
  const first = lines.findIndex((line, at) => isFailure(line) && !isHandled.test(line) && !isRemark(line, at));
  if (first >= 0) return findCause(lines, first, isRemark);
  const possible = lines.findIndex(
    (line, at) => (isFailure(line) || mayFail.test(line)) && !noFailure.test(line) && !isRemark(line, at),
  );
  if (possible >= 0) return possible;
  const last = lines.findLastIndex((line, at) => !isRemark(line, at));
  return last >= 0 ? last : lines.length - 1;
}

/** Whether the line is source code that is quoted in a stack trace or marked with `^`. */
const isQuotedSource = (lines: readonly string[], at: number): boolean =>
  (/^\s*File ".*", line \d+/.test(lines[at - 1] ?? '') && /^\s{4}/.test(lines[at] ?? '')) ||
  /^\s*[~^]+\s*$/.test(lines[at + 1] ?? '');

/**
 * If a stack trace follows the error, returns the index of the line with the original cause. Otherwise, returns
 * `error`.
 */
function findCause(lines: readonly string[], error: number, isRemark: (line: string, at: number) => boolean): number {
  let found = error;
  for (let at = error + 1; at < lines.length; at += 1) {
    const line = lines[at] ?? '';
    if (deeperCause.test(line)) found = at;
    else if (!isRemark(line, at)) break;
  }
  return found;
}

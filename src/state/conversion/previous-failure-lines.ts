import { toPlainText } from '../../encoding/plain-text.ts';

/*
 * How release 0.7 found the error in an output, and grouped errors. The replicated state depends on these rules for
 * attempts without an `ending`, so they must never change. `src/state/outputs` has the current ones.
 */

export const SEARCHED_BYTES = 8 << 10;

export const ownRemark = /^\[carillon: .*\]$|shell: Job '.*' (?:execution time|memory usage) .*exceeding defined/;

const systemErrors =
  'connection (?:refused|reset|timed out)|no route to host|network is unreachable|name or service not known|permission denied|no such file or directory|no space left on device|read-only file system|input/output error|broken pipe|command not found|cannot allocate memory|out of memory|too many open files';

const failures = [
  /(?<![\w/.-])(?:caused by|errors?|err!|fatal|panic|critical|emerg(?:ency)?|exception)(?![\w./-])/i,
  /[A-Za-z](?:Error|Exception)\b/,
  /^E: /,
  /\bHTTP(?:\/[\d.]+)? [45]\d\d\b/,
  new RegExp(`\\b(?:${systemErrors})\\b`, 'i'),
] as const;
const noFailure =
  /\b(?:0|no|without|zero) (?:\w+ )?(?:errors?|exceptions?|failures?|failed)\b|\b(?:errors?|failures?|failed)\s*[:=]\s*(?:0|none|null|nil|false|""|'')\s*(?:$|[\s,;)])/i;

const mayFail =
  /\b(?:failed|failure|cannot|can't|could not|couldn't|unable to|refused|rejected|denied|unauthorized|forbidden|timed out|aborted|killed|unreachable|unavailable|not found)\b/i;

const isHandled = /\b(?:ignor(?:ed|ing)|skipp(?:ed|ing)|retry(?:ing)?)\b|\b(?:TRACE|DEBUG|INFO|NOTICE|WARN(?:ING)?)\b/;

const remarks = [
  /^(?:\.\.\.|…) \d+ (?:more|common frames omitted)/,
  /^at .*(?:[(:]|\bin )/,
  /^File ".*", line \d+/,
  /^from .*:\d+(?::in|$)/,
  /^#\d+ /,
  /^(?:goroutine \d+ \[|created by |\S+\.go:\d+|exit status \d+$)/,
  /^-+ End of .* ---$/i,
  /^(?:Traceback \(most recent call last\):|(?:The above exception was|During handling of the above exception).*:)$/,
  /^(?:throw|raise)\b|^\++ /,
  /^(?:[a-z]\w*: .*,|[a-z]\w*: '.*'|Node\.js v[\d.]+)$/,
  /^(?:note: run with|npm ERR! (?:A complete log|\s*\/)|npm error A complete log|\[ERROR\]\s*(?:$|->|\[Help|To see|Re-run|For more|After correcting))/,
  /^g?make(?:\[\d+\])?: \*\*\* .* Error \d+$/,
  /^[^\p{L}\p{N}]*$/u,
] as const;

const isFailure = (line: string): boolean => failures.some((failure) => failure.test(line)) && !noFailure.test(line);

export const isFailureLine = (line: string): boolean => isFailure(line) && !remarks.some((remark) => remark.test(line));

const deeperCause = /^(?:caused by: |---> )/i;

interface ExplainedFailure {
  readonly line: string;
  readonly context: readonly string[];
}

const CONTEXT_LINES = 2;

export function explainFailure(output: string): ExplainedFailure {
  const end = output.slice(-SEARCHED_BYTES);
  const whole = end.length < output.length ? end.slice(end.indexOf('\n') + 1) : end;
  const indented = toPlainText(whole)
    .split('\n')
    .filter((line) => line.trim() !== '');
  const lines = indented.map((line) => line.trim());
  const at = findLine(lines, indented);
  const after = lines.slice(at + 1, at + 1 + CONTEXT_LINES);
  const context = after.length > 0 ? after : lines.slice(Math.max(0, at - CONTEXT_LINES), Math.max(0, at));
  return { line: lines[at] ?? '', context };
}

function findLine(lines: readonly string[], indented: readonly string[]): number {
  const own = lines.findLastIndex((line) => ownRemark.test(line));
  if (own >= 0) return own;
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

const isQuotedSource = (lines: readonly string[], at: number): boolean =>
  (/^\s*File ".*", line \d+/.test(lines[at - 1] ?? '') && /^\s{4}/.test(lines[at] ?? '')) ||
  /^\s*[~^]+\s*$/.test(lines[at + 1] ?? '');

function findCause(lines: readonly string[], error: number, isRemark: (line: string, at: number) => boolean): number {
  let found = error;
  for (let at = error + 1; at < lines.length; at += 1) {
    const line = lines[at] ?? '';
    if (deeperCause.test(line)) found = at;
    else if (!isRemark(line, at)) break;
  }
  return found;
}

const READ_CHARACTERS = 2_000;
const KEY_CHARACTERS = 250;

const month = '(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)[a-z]{0,6}';
const weekday = '(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]{0,6}';
const clock = String.raw`\d{1,2}:\d\d(?::\d\d)?(?:[.,]\d+)?`;
const zone = String.raw`(?:\s?(?:Z|UTC|GMT|[+-]\d\d:?\d\d)(?![\w:]))?`;
const date = String.raw`(?:\d{2,4}[-/.]\d\d?[-/.]\d{2,4}|${month} +\d{1,2}(?:,? \d{4})?|\d{1,2}[ /-]${month}(?:[ /-]\d{4})?)`;

const time = `(?:(?:${weekday},? +)?${date}(?:[T :,]+${clock}${zone}(?: \\d{4})?)?|${clock}${zone})`;
const timeAtStart = new RegExp(String.raw`^[[(<]?${time}[\])>]?(?![\w-]):?\s*`);
const anyTime = new RegExp(String.raw`(?<![\w.-])${time}(?!\w)`, 'g');

export const errorText = (line: string): string =>
  toPlainText(line.slice(0, READ_CHARACTERS)).trim().replace(timeAtStart, '');

const uuid = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/gi;
const numberedWord = /[a-z]*\d[a-z\d]*/gi;
const joinedNumbers = /0(?:[.,:/-]+0)+/g;
const signedNumber = /(?<![\w)\]])[-+]0/g;

function withoutDigits(word: string): string {
  const isHexadecimal = /^[0-9a-f]+$/i.test(word);
  const [, name = ''] = isHexadecimal ? [] : (/^([a-z]+)\d+$/i.exec(word) ?? []);
  return `${name}0`;
}

export function errorGroupKey(line: string, job = ''): string {
  const text = errorText(line);
  const shared = job === '' ? text : text.replaceAll(new RegExp(`(?<![\\w-])${job}(?![\\w-])`, 'g'), '');
  return shared
    .replace(anyTime, '0')
    .replace(uuid, '0')
    .replace(numberedWord, withoutDigits)
    .replace(joinedNumbers, '0')
    .replace(signedNumber, '0')
    .replace(/\s+/g, ' ')
    .slice(0, KEY_CHARACTERS);
}
const noConnection =
  /\bconnection (?:to \S+ )?(?:refused|timed out)|\b(?:can't|couldn't|cannot|could not|unable to|failed to) connect\b|\bE(?:CONNREFUSED|TIMEDOUT|HOSTUNREACH)\b|no route to host|i\/o timeout|timeout expired|the database system is (?:starting up|shutting down|in recovery mode)/i;

const address =
  /\b(?:to|at|on|tcp|host|ECONNREFUSED|ETIMEDOUT|EHOSTUNREACH)[ =]["'`]?([\w.-]+)["'`]?(?: \([^)]{1,50}\))?(?::|,? port[ =])(\d{1,5})\b/i;
const hostInQuotes = /\b(?:at|on) ["'`]([\w.-]+)["'`]/i;

export function unreachableServer(line: string): string | undefined {
  if (!noConnection.test(line)) return undefined;
  const [, host = hostInQuotes.exec(line)?.[1], port] = address.exec(line) ?? [];
  return host === undefined ? undefined : [host.toLowerCase(), ...(port === undefined ? [] : [port])].join(':');
}

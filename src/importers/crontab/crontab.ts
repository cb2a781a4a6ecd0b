import { fieldKinds } from '../../schedule/parse.ts';
import { TrackedValue } from '../tracked-value.ts';
import type { CronKind } from './cron-environment.ts';

/** A line of a crontab that runs a command, with the variables and comments above it that apply to this line. */
export interface CronEntry {
  /** From 1. */
  readonly line: number;
  readonly text: string;
  /** A name such as `@daily`, or five fields. */
  readonly schedule: readonly string[];
  /** The user in the sixth column. Null if the crontab belongs to a single user. */
  readonly user: string | null;
  readonly command: string;
  /** Whether the line ends with CR LF, and the CR isn't in a comment of the shell. `command` doesn't contain the CR. */
  readonly endsWithCarriageReturn: boolean;
  /** Variables that are set above this line. The last value of each variable counts. */
  readonly variables: ReadonlyMap<string, string>;
  /** Comments directly above this line. */
  readonly comments: readonly string[];
  /** A hyphen before the schedule. */
  readonly prefix?: string;
  /** Only in lines of anacron. `period` is a number of days, or a name such as `@monthly`. */
  readonly anacron?: { readonly name: string; readonly period: string; readonly delayMinutes: number };
  /** Whether `--switch` has commented out this line, because its job runs instead. */
  readonly isSwitched: boolean;
  /** The line's ID from the mark of `--switch`. Null if there is no mark, or if it was written by an older release. */
  readonly markedId: string | null;
}

/**
 * When a job replaces a line, `--switch` writes this mark at the start of the line, which makes the line a comment. The
 * mark contains the line's ID, so that the line keeps its job if other lines are added or removed. Marks of older
 * releases have no ID.
 */
export const switchMark = /^#carillon(?: ([0-9a-f]{8}))?# /;
export const switchMarkOf = (lineId: string): string => `#carillon ${lineId}# `;

/** Why cron can't run a line as it is written. */
export const carriageReturn =
  'it ends with CR LF, as on Windows, and cron treats the CR as a part of the command. Convert the file with dos2unix';

/** A comment at the end of a command. Quotes after the `#` may mean that it is a part of an argument. */
const finalComment = /\s#[^"']*$/;

interface UnreadLine {
  readonly line: number;
  readonly text: string;
  readonly reason: string;
}

export interface Crontab {
  readonly entries: readonly CronEntry[];
  readonly unread: readonly UnreadLine[];
}

/** Parses a crontab as cron does (crontab(5)). `hasUsers`: whether the sixth column is the user, as in /etc/crontab. */
export function parseCrontab(text: string, hasUsers: boolean): Crontab {
  const entries: CronEntry[] = [];
  const unread: UnreadLine[] = [];
  const variables = new Map<string, string>();
  let comments: string[] = [];
  for (const [index, withEnding] of text.split('\n').entries()) {
    const written = withEnding.replace(/\r$/, '');
    const [mark = '', markedId = null] = switchMark.exec(written) ?? [];
    const isSwitched = mark !== '';
    const line = written.slice(mark.length).trimStart();
    if (line.startsWith('#')) {
      comments = commentsAfter(comments, line);
      continue;
    }
    const variable = isSwitched ? null : variableIn(line);
    if (variable !== null) variables.set(...variable);
    else if (line !== '') {
      const at = { line: index + 1, text: line.trimEnd() };
      const columns = columnsOf(line, hasUsers);
      if (typeof columns !== 'string') {
        const endsWithCarriageReturn = written !== withEnding && !finalComment.test(columns.command);
        entries.push({
          ...at,
          ...columns,
          endsWithCarriageReturn,
          variables: new Map(variables),
          comments,
          isSwitched,
          markedId,
        });
      } else if (!isSwitched) unread.push({ ...at, reason: columns });
    }
    comments = [];
  }
  return { entries, unread };
}

/** Matches the column titles in the comment that `crontab -e` writes into a new file. */
const titles = /\bm\s+h\b.*\bdow\b|\*\s+\*\s+\*\s+\*\s+\*/;

/**
 * Adds a comment line to the comment lines above it. Together, they describe the next job. Column titles and
 * commented-out schedules don't describe a job, so the list starts again after them.
 */
function commentsAfter(before: string[], line: string): string[] {
  const text = line.replace(/^[#\s]+/, '').trimEnd();
  if (titles.test(text) || fieldsIn(text) !== null) return [];
  // A copy for each line would take quadratic time.
  if (text !== '') before.push(text);
  return before;
}

export const isVariableLine = (line: string): boolean => !/^\s*#/.test(line) && variableIn(line.trim()) !== null;

function variableIn(line: string): readonly [name: string, value: string] | null {
  const match = /^(?:"([^"]*)"|'([^']*)'|([^\s="']+))\s*=\s*(.*)$/.exec(line);
  if (match === null) return null;
  const [, double, single, bare, written = ''] = match;
  const value = written.trimEnd();
  return [double ?? single ?? bare ?? '', /^(["'])(.*)\1$/.exec(value)?.[2] ?? value];
}

const kinds = [
  fieldKinds.minute,
  fieldKinds.hour,
  fieldKinds.dayOfMonth,
  fieldKinds.month,
  // Sunday can also be written as 7.
  { ...fieldKinds.dayOfWeek, most: 7 },
] as const;

/** Whether cron would accept this text for the field at this position. */
function isField(text: string, at: number): boolean {
  const kind = kinds[at] ?? fieldKinds.minute;
  const isValue = (value: string): boolean =>
    kind.names.has(value.toLowerCase()) ||
    (/^\d{1,2}$/.test(value) && Number(value) >= kind.least && Number(value) <= kind.most);
  return text.split(',').every((item) => {
    const [, range = '', step] = /^([^/]+)(?:\/(\d+))?$/.exec(item) ?? [];
    if (step !== undefined && Number(step) === 0) return false;
    const random = /^(\d*)~(\d*)$/.exec(range);
    if (random !== null) return random.slice(1).every((value) => value === '' || isValue(value));
    return range === '*' || (range.split('-').length <= 2 && range.split('-').every(isValue));
  });
}

function fieldsIn(line: string): { readonly schedule: readonly string[]; readonly rest: string } | null {
  const [, descriptor, rest = ''] = /^(@\w+)(?:\s+(.*))?$/.exec(line) ?? [];
  if (descriptor !== undefined) return { schedule: [descriptor], rest };
  const match = /^(\S+)\s+(\S+)\s+(\S+)\s+(\S+)\s+(\S+)(?:\s+(.*))?$/.exec(line);
  const schedule = match?.slice(1, 6) ?? [];
  return schedule.length === 5 && schedule.every(isField) ? { schedule, rest: match?.[6] ?? '' } : null;
}

/**
 * Cron itself doesn't detect that a line has too many fields. It runs the sixth field as the beginning of the command.
 */
export const tooManyFields =
  'expected five schedule fields, but found six or more: remove the fields for seconds and years';

type Columns = Pick<CronEntry, 'schedule' | 'user' | 'command' | 'prefix' | 'anacron'>;

/** Returns the columns of a line. If the line is invalid, returns a string with the reason instead. */
function columnsOf(written: string, hasUsers: boolean): Columns | string {
  const anacron = anacronColumns(written);
  if (anacron !== null) return anacron;
  const [prefix = ''] = /^-(?=[*@\d])/.exec(written) ?? [];
  const fields = fieldsIn(written.slice(prefix.length));
  if (fields === null) return whyNoFields(written);
  const { schedule, rest } = fields;
  if (rest.trim() === '') return 'the line has no command';
  const [, sixth = ''] = /^(\S+)\s+\S/.exec(rest) ?? [];
  if (/^[*\d/,-]+$/.test(sixth)) return tooManyFields;
  if (!hasUsers) return { prefix, schedule, user: null, command: rest };
  const [, user = '', command = ''] = /^(\S+)\s*(.*)$/.exec(rest) ?? [];
  return command === '' ? 'the line has no command after the user' : { prefix, schedule, user, command };
}

function whyNoFields(line: string): string {
  const schedule = line.split(/\s+/, 5);
  const wrong = schedule.findIndex((text, at) => !isField(text, at));
  const names = ['minute', 'hour', 'day of the month', 'month', 'day of the week'];
  if (schedule.length < 5 || wrong < 0 || !/^[-*\d]/.test(line))
    return 'expected five schedule fields and a command, or NAME=value';
  return `${JSON.stringify(schedule[wrong])} is not a valid ${names[wrong]}`;
}

/** Named periods of anacrontab(5), in days. */
export const periods: ReadonlyMap<string, number> = new Map([
  ['@daily', 1],
  ['@weekly', 7],
  ['@monthly', 30],
  ['@yearly', 365],
]);

/**
 * Parses a line of anacron, such as `7 10 cron.weekly command`, with period in days, delay in minutes, job name and
 * command. Null if it is not such a line.
 */
function anacronColumns(line: string): Columns | string | null {
  const match = /^(\d+|@daily|@weekly|@monthly|@yearly)\s+(\d+)\s+([A-Za-z][\w.-]*)\s+(\S.*)$/.exec(line);
  if (match === null || fieldsIn(line)?.schedule.length === 5) return null;
  const [, period = '', delay = '', name = '', command = ''] = match;
  const days = periods.get(period) ?? Number(period);
  const dates: ReadonlyMap<number, readonly string[]> = new Map([
    [1, ['*', '*', '*']],
    [7, ['*', '*', '0']],
    [30, ['1', '*', '*']],
    [365, ['1', '1', '*']],
  ]);
  const date = dates.get(days >= 28 && days <= 31 ? 30 : days);
  if (date === undefined)
    return `anacron runs this every ${days} days: create a job with the schedule "@every ${days * 24}h" instead`;
  // Anacron has no fixed times, but usually starts its jobs in the morning.
  const schedule = [String(Number(delay) % 60), '3', ...date];
  return { schedule, user: 'root', command, anacron: { name, period, delayMinutes: Number(delay) } };
}

/**
 * A command as cron runs it. The text before the first unescaped `%` is the command for the shell, and the text after
 * it is the standard input.
 */
interface CronCommand {
  readonly command: string;
  /** The standard input of the command. Null if the line contains no `%`. */
  readonly input: string | null;
}

/** Variables that are also settings of cron or anacron itself. */
const cronSetting =
  /^(?:MAIL(?:TO|FROM)|NO_MAIL_OUTPUT|CONTENT_T(?:YPE|RANSFER_ENCODING)|CRON_(?:TZ|WITHIN)|RANDOM_DELAY|START_HOURS_RANGE|PREFERRED_HOUR|MLS_LEVEL|SHELL|HOME)$/;

/**
 * Returns everything that determines what a line does, for a conversion that must use all of it. Options such as `-n`
 * and settings such as `MAILTO` are keys of their own, so passing a variable to the command doesn't count as their use.
 */
export function trackLine({
  line,
  text,
  isSwitched,
  markedId,
  variables,
  command,
  ...columns
}: CronEntry): TrackedValue {
  const [options = ''] = /^(?:-[a-z]+\s+)+/.exec(command) ?? [];
  return new TrackedValue({
    ...columns,
    ...Object.fromEntries((options.match(/\S+/g) ?? []).map((option) => [option, true])),
    ...Object.fromEntries([...variables].filter(([name]) => cronSetting.test(name))),
    command: command.slice(options.length),
    variables: Object.fromEntries(variables),
  }).essential();
}

/**
 * Whether cron opens a PAM session for a line, which sets variables, limits and the umask. Cronie doesn't do so for
 * root's lines in system crontabs. `user`: the column for the user, if there is one.
 */
export const opensSession = (user: string | null, kind: CronKind): boolean =>
  kind !== 'busybox' && !(kind === 'cronie' && user === 'root');

/**
 * Splits the last column of a line into the command and its standard input. The first `%` ends the command. In the
 * input, each further `%` is a line break. `\%` is a percent sign. In the command, Debian's cron also replaces `\\`
 * with a single backslash, but cronie doesn't.
 */
export function splitAtPercent(written: string, kind: CronKind): CronCommand {
  let command = '';
  let at = 0;
  while (at < written.length && written[at] !== '%') {
    const next = written[at] === '\\' ? (written[at + 1] ?? '') : '';
    const isEscape = next === '%' || (next === '\\' && kind === 'debian');
    command += isEscape ? next : `${written[at]}${next}`;
    at += next === '' ? 1 : 2;
  }
  if (at >= written.length) return { command, input: null };
  const input = written
    .slice(at + 1)
    .split(/(?<!\\)%/)
    .map((line) => line.replaceAll('\\%', '%'))
    .join('\n');
  return { command, input: input === '' || input.endsWith('\n') ? input : `${input}\n` };
}

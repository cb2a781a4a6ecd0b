import { toPlainText } from '../encoding/plain-text.ts';
import { withoutGuards } from '../state/crontabs/line-conditions.ts';
import type { JobRecord } from '../state/jobs/records.ts';
import { shorten } from '../state/problems/causes.ts';
import { formatDuration, type LocalTimes } from '../state/schedules/local-time.ts';
import { maskPasswords } from '../state/secrets/masked-command.ts';
import type { JobList, Notification, NotifiedAttempt } from './notification.ts';
import { ownOutputOf } from './notification.ts';
import { pageOfProblem } from './problem-titles.ts';
import { dkronSubjectPrefix } from './settings.ts';

/** How a message refers to a job and its times. */
export interface JobLabel {
  /** The name under which people know the job. */
  readonly title: string;
  /** Formats times in the job's time zone. Null if the zone isn't known: the message then contains no times. */
  readonly times: LocalTimes | null;
}

/** A longer command isn't a good title. */
const TITLE_CHARACTERS = 80;
/** A longer name would leave no space in the first line of a message to say what has happened. */
const DISPLAY_NAME_CHARACTERS = 150;

/**
 * Returns the name under which people know a job. If the job is a line of a crontab, that is its command, which they
 * know from the emails of cron. The name of such a job was generated. Passwords in the command are hidden, because the
 * message may be sent to a chat.
 */
export function titleOf({
  name,
  displayname,
  metadata,
  executorConfig,
}: Pick<JobRecord, 'name' | 'displayname' | 'metadata' | 'executorConfig'>): string {
  if (displayname.length > DISPLAY_NAME_CHARACTERS) return `${shorten(displayname, DISPLAY_NAME_CHARACTERS)}…`;
  if (displayname !== '') return displayname;
  const command = metadata?.crontab === undefined ? '' : withoutGuards(executorConfig?.command ?? '').trim();
  const isShort = command !== '' && command.length <= TITLE_CHARACTERS && !command.includes('\n');
  return isShort ? maskPasswords(command) : name;
}

const isUtc = ({ zone }: LocalTimes): boolean => /^(?:Etc\/)?(?:UTC|UCT|Universal|Zulu)$/.test(zone.name);

/** Returns the text that follows a time. The reader may be in another time zone than the job. */
export function zoneSuffix(times: LocalTimes | null): string {
  if (times === null) return '';
  return isUtc(times) ? ' UTC' : ` (${times.zone.name})`;
}

/**
 * Returns one line that says what happened to which job, on which node and why, such as `backup failed on db1 at 02:14
 * (Europe/Berlin): exit status 3 (disk full)`. Without `hasTime`, it doesn't say when this happened.
 */
export function headlineOf(notification: Notification, { title: jobTitle, times }: JobLabel, hasTime = true): string {
  const title = notification.list?.title ?? jobTitle;
  const zone = zoneSuffix(times);
  const text = notification.headline((phrase) => (times === null || !hasTime ? '' : ` ${phrase(times)}${zone}`), zone);
  return toPlainText(`${title} ${text}`).replace(/\s*\n\s*/g, ' ');
}

/**
 * Returns the URL of the problem. Without one, returns that of the run, of the job if there is no run, or of all problems
 * if the message is about several jobs. Empty if the public URL isn't configured.
 */
export function linkOf(
  { job, run, list, problems = [], isTest }: Pick<Notification, 'job' | 'run' | 'list' | 'problems' | 'isTest'>,
  publicUrl: string,
): string {
  if (publicUrl === '') return '';
  if (isTest) return `${publicUrl}ui/`;
  const [problem] = problems;
  if (problem !== undefined && problems.length === 1) return `${publicUrl}${pageOfProblem(problem)}`;
  if (list !== undefined) return `${publicUrl}${list.page ?? 'ui/problems'}`;
  const page = `${publicUrl}ui/jobs/${encodeURIComponent(job)}`;
  return run === null ? page : `${page}/runs/${run.id}`;
}

/**
 * Emails and chat messages contain at most this many characters from the end of an output. Only emails about the event
 * `output` contain all of it, as those of cron do.
 */
const MAILED_CHARACTERS = 20_000;
const CHATTED_CHARACTERS = 2_000;

/** Mail programs only show the beginning of a longer subject. */
const SUBJECT_CHARACTERS = 200;

export function subjectOf(notification: Notification, label: JobLabel): string {
  const line = headlineOf(notification, label, false);
  return line.length > SUBJECT_CHARACTERS ? `${shorten(line, SUBJECT_CHARACTERS)}…` : line;
}

/** Returns the subject and the text of an email. `prefix` is the configured prefix for subjects. */
export function mailTexts(
  notification: Notification,
  label: JobLabel,
  { prefix, publicUrl }: { readonly prefix: string; readonly publicUrl: string },
): { readonly subject: string; readonly text: string } {
  const { event, job, run, hint, list } = notification;
  const ownPrefix = prefix === '' || prefix === dkronSubjectPrefix ? '' : `${prefix.trimEnd()} `;
  const first = notification.thread?.subject;
  const subject = `${first === undefined ? '' : 'Re: '}${ownPrefix}${first ?? subjectOf(notification, label)}`;
  const linked = list?.pages === undefined ? notification : { ...notification, list: withLinks(list, publicUrl) };
  const output = notification.isTest ? '' : shownOutput(linked, MAILED_CHARACTERS);
  const whole = event === 'output' ? output.length : MAILED_CHARACTERS;
  const isCut = output.length > whole;
  const link = linkOf(notification, publicUrl);
  const begin = isCut ? `[The first ${(output.length - whole).toLocaleString('en')} characters are not shown]\n` : '';
  const isTooLong = (run?.droppedBytes ?? 0) > 0 && output !== '';
  const isOpenProblem = notification.problems?.length === 1 && event !== 'recovery';
  const parts = [
    event === 'output' && output.trim() !== '' ? '' : headlineOf(notification, label),
    `${isTooLong ? '[The beginning was not stored, because the output exceeded --output-limit]\n' : begin}${output.slice(-whole).trimEnd()}`,
    [
      ...describeUndone(notification),
      ...(hint === undefined ? [] : [hint]),
      ...(run === null || label.times === null ? [] : [describeRun(run, label.times)]),
      ...(label.title === job || list !== undefined || notification.isTest ? [] : [`Job: ${job}`]),
      ...(isCut && link === '' ? [`To print the whole output: carillon logs ${job} ${run?.id}`] : []),
      ...(link === '' ? [] : [isOpenProblem ? `To see the problem, acknowledge it or rerun its jobs: ${link}` : link]),
    ].join('\n'),
  ];
  return {
    subject,
    text: `${parts.filter((part) => part !== '').join('\n\n')}\n`,
  };
}

/**
 * Returns the output of the job, without the error, which is part of the headline. If the message is about several jobs,
 * returns their list, with at most this number of characters.
 */
export function shownOutput({ output, run, list }: Notification, characters: number): string {
  if (list !== undefined) return shownJobs(list, characters);
  return output === '' || run === null ? output : ownOutputOf({ ...run, output });
}

/** Adds the URL of its page to each line. */
const withLinks = (list: JobList, publicUrl: string): JobList => ({
  ...list,
  lines: list.lines.map((line, at) =>
    publicUrl === '' || !list.pages?.[at] ? line : `${line}\n  ${publicUrl}${list.pages[at]}`,
  ),
});

/** Returns a list with one job per line. If it is too long, its last line is the number of jobs that were left out. */
export function shownJobs({ lines, count }: JobList, characters: number): string {
  const end = (shown: number): string => (shown === count ? '' : `and ${count - shown} more`);
  let length = end(0).length;
  const tooMany = lines.findIndex((line) => {
    length += line.length + 1;
    return length > characters;
  });
  const shown = tooMany < 0 ? lines : lines.slice(0, tooMany);
  return [...shown, end(shown.length)].join('\n').trim();
}

/** For example `Started at 02:13 (Europe/Berlin), took 1 min 2 s, attempt 3`. */
function describeRun({ startedAtNs, finishedAtNs, attempt }: NotifiedAttempt, times: LocalTimes): string {
  const start = `Started at ${times.at(Number(startedAtNs / 1_000_000n))} (${times.zone.name})`;
  const took = finishedAtNs === 0n ? '' : `, took ${formatDuration(Number((finishedAtNs - startedAtNs) / 1_000_000n))}`;
  return `${start}${took}${attempt === 1 ? '' : `, attempt ${attempt}`}`;
}

/** A text for a chat message. `line` contains Slack's markup. */
export interface ChatText {
  readonly line: string;
  /** The end of the job's output, not escaped. */
  readonly output: string;
  /** The URL of the run or job. Empty if the public URL isn't configured. */
  readonly link: string;
}

/** A job that works again hasn't done the work of its failed runs. Returns one sentence, or none. */
export function describeUndone({ undoneRuns: runs = 0, undoneInputs: inputs = [] }: Notification): readonly string[] {
  if (runs === 0) return [];
  const which = inputs.length === runs ? `: ${inputs.join('; ')}` : '';
  return [`${runs === 1 ? '1 failed or missed run was' : `${runs} failed or missed runs were`} not done${which}.`];
}

export function chatText(notification: Notification, label: JobLabel, publicUrl: string): ChatText {
  const line = [
    headlineOf(notification, label),
    ...describeUndone(notification),
    ...(notification.chatHints ?? []),
  ].join('\n');
  if (notification.isTest) return { line: escapeSlack(line), output: '', link: linkOf(notification, publicUrl) };
  const title = notification.list?.title ?? label.title;
  // An asterisk in the title, for example in a command, would end the bold text.
  const isBold = line.startsWith(title) && !title.includes('*');
  return {
    line: isBold ? `*${escapeSlack(title)}*${escapeSlack(line.slice(title.length))}` : escapeSlack(line),
    output: shownOutput(notification, CHATTED_CHARACTERS).slice(-CHATTED_CHARACTERS),
    link: linkOf(notification, publicUrl),
  };
}

/** Returns the whole message in Slack's markup. The output of a job can't add links or mention people. */
export function slackText({ line, output, link }: ChatText): string {
  const shown = escapeSlack(toPlainText(output).trim().replaceAll('```', "'''"));
  // Mattermost reads this as Markdown, in which the backticks of a code block need their own lines.
  const text = [withoutMarkdown(line), ...(shown === '' ? [] : ['```', shown, '```'])].join('\n');
  return link === '' ? text : `${text}\n<${link}|Open in Carillon>`;
}

/**
 * The first line quotes the job's error. Mattermost would act on `@channel` and `[text](URL)` in it, and Slack would show
 * backslashes, so a zero-width space separates their parts.
 */
const withoutMarkdown = (line: string): string =>
  line.replace(/(?<![a-z0-9])@(?=\w)|\](?=\()/gi, '$&\u200b').replaceAll('```', "'''");

/** Escapes the three characters that have a special meaning in Slack's markup. */
export const escapeSlack = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

/** The order in which messages list the titles of jobs. */
export const compareTitles = new Intl.Collator('en', { numeric: true }).compare;

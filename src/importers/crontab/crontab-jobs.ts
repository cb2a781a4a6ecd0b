import { createHash } from 'node:crypto';
import { stringify } from 'yaml';
import type { JsonObject } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { hasUnknownSunday, sixFieldsOfBusybox } from '../../schedule/busybox.ts';
import { descriptors, sixFields } from '../../schedule/parse.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { hashKey, lineKey } from '../../state/crontabs/crontab-switches.ts';
import { nodeTag } from '../../state/nodes/targets.ts';
import { readRecipient } from '../../state/notifications/recipients.ts';
import { findPasswordsInVariable, maskPasswords } from '../../state/secrets/masked-command.ts';
import { type CronKind, type Limit, limitCommands, servicePath } from './cron-environment.ts';
import { cronJobName, legal } from './cron-job-names.ts';
import { serviceUmask } from './cron-umask.ts';
import { type CronEntry, type Crontab, carriageReturn, commandOf, opensSession } from './crontab.ts';
import { bytesOf, hasForeignBytes, readable, shellWord } from './foreign-bytes.ts';
import { defaultOwner, type OwnerRule, ownerByRules } from './job-owners.ts';
import { withLock } from './machine-lock.ts';

/** Home directories of the machine's accounts, by account name. */
export type Homes = ReadonlyMap<string, string>;

/** Settings of cron that apply to all lines of a crontab. */
export interface CronSettings {
  /** The cron that the crontabs were written for. It determines how their text is interpreted. */
  readonly kind: CronKind;
  /** The cron of the machine. It determines which files are crontabs, and the environment of their jobs. */
  readonly installed: CronKind;
  /** Time zone of the schedules. */
  readonly timezone: string;
  /** Environment variables that PAM sets for all jobs. */
  readonly environment: ReadonlyMap<string, string>;
  /** The PATH that jobs get from cron if the crontab doesn't set PATH. */
  readonly path: string;
  /** Notes about settings of cron that can't be imported. */
  readonly notes: readonly string[];
  /** Resource limits that PAM sets for a user. */
  readonly limitsOf: (user: string) => ReadonlyMap<string, Limit>;
  readonly umaskOf: (user: string) => number;
  /** Whether a line of /etc/crontab runs a folder such as /etc/cron.daily if anacron isn't installed. */
  readonly replacesAnacron: (folder: string) => boolean;
}

/** Where a crontab comes from, and which node will run its jobs. */
export interface CrontabOrigin {
  readonly cron: CronSettings;
  readonly host: string;
  /** The user that the crontab belongs to, or the path of a crontab that has a column for the user. */
  readonly source: string;
  /**
   * A hash of the crontab's content. Only set if the crontab was read from standard input, and therefore has no path
   * that identifies it.
   */
  readonly contentHash?: string;
  /** The user for lines that don't specify one. */
  readonly user: string;
  readonly homes: Homes;
  /** Rules for the owners of the jobs, from a file of the user. */
  readonly ownerRules?: readonly OwnerRule[];
  /** Whether it is certain that a folder doesn't exist on the host. */
  readonly isMissing: (folder: string) => boolean;
  /** Whether the jobs are created disabled, because cron still runs the lines. `--switch` enables the jobs later. */
  readonly isDisabled: boolean;
}

type IdentifiedCrontab = Pick<CrontabOrigin, 'host' | 'source' | 'contentHash'>;

export const crontabId = ({ host, source, contentHash = '' }: IdentifiedCrontab): string =>
  `${host}:${source}${contentHash}`;

export const hashOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 8);

const lineId = (command: string, number: number): string => hashOf(`${number}\0${command}`);

export const lineHash = ({ schedule, user, command, variables }: CronEntry): string =>
  hashOf(JSON.stringify([schedule, user, command, [...variables].sort()]));

const hasOldMark = ({ isSwitched, markedId }: CronEntry): boolean => isSwitched && markedId === null;

/**
 * Returns an ID for each line. It is a hash of the line's command. If several lines have the same command, they are
 * numbered, and the number is part of the hash. Lines that `--switch` commented out keep their IDs, even if a line with
 * the same command is added.
 */
export function lineIds(entries: readonly CronEntry[]): readonly string[] {
  const marked = new Set(entries.map(({ markedId }) => markedId));
  const numbers = new Map<string, number>();
  const newId = (command: string): string => {
    const number = (numbers.get(command) ?? 0) + 1;
    numbers.set(command, number);
    const id = lineId(command, number);
    return marked.has(id) ? newId(command) : id;
  };
  const ids = new Map<CronEntry, string>();
  // Marks of older releases have no ID, so the IDs of their lines are computed again. To get the same IDs as when
  // `--switch` wrote the marks, only the lines that existed then are numbered at first: the marked ones, and those that
  // can't be imported and therefore have no mark.
  const commands = new Set(entries.filter(hasOldMark).map(({ command }) => command));
  const wasNumbered = (entry: CronEntry): boolean =>
    commands.has(entry.command) && (entry.isSwitched || !sixFields(entry.schedule).ok);
  const oldFirst = [...entries].sort((a, b) => Number(wasNumbered(b)) - Number(wasNumbered(a)));
  for (const entry of oldFirst) ids.set(entry, entry.markedId ?? newId(entry.command));
  return entries.map((entry) => ids.get(entry) ?? '');
}

/** Treats the lines that `--switch` commented out as normal lines with the same IDs, so that they can be converted. */
export function asLines(crontab: Crontab): Crontab {
  const ids = lineIds(crontab.entries);
  const entries = crontab.entries.map((entry, index) => ({
    ...entry,
    isSwitched: false,
    markedId: ids[index] ?? null,
  }));
  return { ...crontab, entries };
}

/** Converts the schedule of a line to six fields, or returns why that is impossible. */
export const translateSchedule = (
  { schedule, anacron }: Pick<CronEntry, 'schedule' | 'anacron'>,
  kind: CronKind,
): ReturnType<typeof sixFields> =>
  kind === 'busybox' && anacron === undefined ? sixFieldsOfBusybox(schedule) : sixFields(schedule);

/** The result of an import, ready to be printed. */
export interface ImportedJobs {
  /** YAML documents for `jobs apply`. Lines or jobs that can't be converted are comments, with the reason. */
  readonly text: string;
  readonly jobs: number;
  /** Notes about what the jobs do differently than before, one sentence each. */
  readonly notes: readonly string[];
}

/** A line of a crontab, and the job that can replace it. */
export interface ConvertedLine {
  readonly entry: CronEntry;
  readonly id: string;
  /** Null if `--switch` has already commented out the line, or if it can't be converted. */
  readonly job: JsonObject | null;
  /** Why the line can't be converted. Empty if it can. */
  readonly problem: string;
}

/** `names`: job names that are already in use. The names of the new jobs are added. */
export function convertLines(
  { entries }: Crontab,
  origin: CrontabOrigin,
  names: Set<string>,
): readonly ConvertedLine[] {
  const ids = lineIds(entries);
  return entries.map((entry, index) => {
    const id = ids[index] ?? '';
    if (entry.isSwitched) return { entry, id, job: null, problem: '' };
    // A copy of a crontab may have got its line endings from an editor, so this only applies to those that cron reads.
    if (origin.isDisabled && entry.endsWithCarriageReturn) return { entry, id, job: null, problem: carriageReturn };
    const translated = translateSchedule(entry, origin.cron.kind);
    if (!translated.ok) return { entry, id, job: null, problem: translated.reason };
    const { command } = commandOf(entry, origin.cron.kind);
    const { source } = origin;
    const what = entry.anacron?.name ?? cronJobName({ command: readable(command), source, comments: entry.comments });
    const name = unusedName(`${legal(origin.host)}-${legal(what)}`, names);
    return { entry, id, job: jobOf(entry, { schedule: translated.schedule, name, id }, origin), problem: '' };
  });
}

/** `names`: as for `convertLines`. */
export function importCrontab(
  crontab: Crontab,
  origin: CrontabOrigin,
  names: Set<string>,
): ImportedJobs & { readonly definitions: readonly JsonObject[] } {
  const notes = new Set<string>();
  const definitions: JsonObject[] = [];
  const documents = convertLines(crontab, origin, names).map(({ entry, job, problem }) => {
    if (job === null) return { line: entry.line, text: problem === '' ? '' : comment(entry, problem) };
    for (const note of differencesOf(entry, origin)) notes.add(note);
    definitions.push(job);
    return {
      line: entry.line,
      text: `---\n${notesOf(entry, origin.cron.kind)}${stringify(job, { lineWidth: 0 })}`,
    };
  });
  const others = crontab.unread.map((line) => ({ line: line.line, text: comment(line, line.reason) }));
  const sorted = [...documents, ...others].sort((a, b) => a.line - b.line);
  return { text: sorted.map(({ text }) => text).join(''), jobs: definitions.length, definitions, notes: [...notes] };
}

/**
 * Returns the email addresses and the local users to which cron sends the output of a line. BusyBox only sends emails
 * if MAILTO is set.
 */
function recipientsOf({ variables, user }: CronEntry, origin: Pick<CrontabOrigin, 'user' | 'cron'>): readonly string[] {
  const written = variables.get('MAILTO') ?? (origin.cron.kind === 'busybox' ? '' : (user ?? origin.user));
  return written
    .split(',')
    .map((text) => text.trim())
    .filter((text) => text !== '');
}

const isRecipient = (text: string): boolean => readRecipient(`mail:${text}`).ok;

/**
 * Whether a command probably fails if there is nothing to do, as in `[ -x /srv/report ] && /srv/report`. The exit code
 * is then that of the condition.
 */
const failsWithoutReason = (command: string): boolean =>
  /^(?:(?:\/usr)?\/bin\/)?(?:test|\[\[?|command\s+-v)\s[^;]*?&&/.test(command) && !command.includes('||');

/** Returns notes about what the imported job does differently from cron. */
export function* differencesOf(entry: CronEntry, origin: CrontabOrigin): Generator<string> {
  const { cron } = origin;
  if (failsWithoutReason(commandOf(entry, cron.kind).command)) {
    yield `${origin.source}, line ${entry.line}: the job will fail whenever its condition is false, because cron ignores exit codes, but Carillon doesn't. ` +
      'To prevent this, write "if CONDITION; then COMMAND; fi" in the crontab';
  }
  if (cron.kind === 'busybox' && hasUnknownSunday(entry.schedule)) {
    yield `${origin.source}, line ${entry.line}: BusyBox doesn't know 7 as Sunday, and runs this line on every weekday, so the job does the same. ` +
      'To run it on Sundays, write 0 instead of 7 in the crontab';
  }
  const { variables, user } = entry;
  for (const text of recipientsOf(entry, origin).filter((recipient) => !isRecipient(recipient)))
    yield `${shown(text)} will receive no email, because it is neither an email address nor the name of a user. Correct MAILTO in the crontab`;
  for (const [name, value] of [...sessionOf(entry, origin).environment, ...variables]) {
    if (findPasswordsInVariable(name, value).length === 0) continue;
    yield `${origin.source}: the variable ${shown(name)} seems to contain a password. It is copied into the jobs, where only admins can read it. ` +
      "To encrypt it, store it with 'carillon secrets set', and use env_secrets";
  }
  if (entry.endsWithCarriageReturn) {
    yield `${origin.source} has Windows line endings (CR LF). The jobs ignore them, but cron doesn't, so the jobs may run commands that have never worked in cron`;
  }
  const zone = variables.get('CRON_TZ') ?? '';
  if (zone !== '' && cron.kind === 'debian') {
    yield `Debian's cron ignores CRON_TZ=${shown(zone)}, so the imported jobs also run in ${cron.timezone}. ` +
      `To run them in ${shown(zone)}, change the timezone of the jobs`;
  }
  if (variables.has('RANDOM_DELAY') && cron.kind === 'cronie')
    yield 'RANDOM_DELAY is not imported: the jobs start at their scheduled times, without a random delay';
  const account = user ?? origin.user;
  const home = homeOf(entry, origin);
  if (home === null && entry.anacron === undefined) {
    yield `The home directory of ${account} is unknown, so its jobs will run in the folder of the Carillon agent. ` +
      'Import the crontab on its own machine, or set HOME in the crontab';
  }
  if (home !== null && !noHomes.has(home) && entry.anacron === undefined && folderOf(entry, origin) !== home)
    yield `The jobs of ${account} will run in the folder /, because the home directory ${shown(home)} doesn't exist`;
  const limits = [...sessionOf(entry, origin).limits].map(([name, { soft, hard }]) => `${name}=${soft}:${hard}`);
  if (limits.length > 0) {
    yield `The jobs of ${account} will run with the resource limits from /etc/security/limits.conf (${limits.join(', ')}). ` +
      "They can't exceed the limits of the Carillon agent. If necessary, raise the agent's limits in its service file";
  }
}

/**
 * Returns a YAML document which declares that the documents after it contain all jobs of this crontab. It also lists
 * the lines that `--switch` has commented out, so that `jobs apply` neither changes nor deletes their jobs.
 */
export function scopeDocument({ entries }: Crontab, origin: IdentifiedCrontab): string {
  const ids = lineIds(entries);
  const switched = ids.filter((_, index) => entries[index]?.isSwitched);
  const scope = { prune: { [crontabKey]: crontabId(origin) }, ...(switched.length === 0 ? {} : { switched }) };
  const about =
    switched.length === 0
      ? ''
      : '# Jobs of lines that --switch commented out in cron are listed under "switched". They are neither changed nor deleted.\n';
  return `---\n# 'jobs apply --prune' deletes jobs of this crontab that are missing below.\n${about}${stringify(scope)}`;
}

const comment = ({ line, text }: Pick<CronEntry, 'line' | 'text'>, reason: string): string =>
  `# NOT IMPORTED, line ${line}: ${shown(text)}\n#   ${reason}\n`;

const shown = (text: string): string => visible(readable(text).replaceAll('\t', ' '));

function notesOf(entry: CronEntry, kind: CronKind): string {
  const { line, text } = entry;
  const { input } = commandOf(entry, kind);
  const payload =
    input === null ? '' : `# payload is passed to standard input: ${visible(JSON.stringify(readable(input)))}\n`;
  return `# line ${line}: ${shown(text)}\n${payload}`;
}

export function unusedName(wanted: string, names: Set<string>): string {
  let name = wanted;
  for (let number = 2; names.has(name); number += 1) name = `${wanted}-${number}`;
  names.add(name);
  return name;
}

/** Catch-up settings for runs that were missed while the machine was off. */
const catchupOf = ({ anacron }: CronEntry): object =>
  anacron === undefined ? {} : { catchup: { policy: 'once', window: `${Math.min(anacron.days, 30) * 24}h` } };

function jobOf(
  entry: CronEntry,
  { schedule, name, id }: Readonly<Record<'schedule' | 'name' | 'id', string>>,
  origin: CrontabOrigin,
): JsonObject {
  const { variables, comments } = entry;
  const to = recipientsOf(entry, origin)
    .filter(isRecipient)
    .map((recipient) => `mail:${recipient}`);
  const description = maskPasswords(readable(comments.join(' ')));
  const { host, source, ownerRules = [] } = origin;
  const line = { host, source, user: entry.user ?? origin.user, command: entry.command };
  const owner = ownerByRules(line, ownerRules) ?? defaultOwner(line, variables.get('MAILTO') ?? '');
  return {
    name,
    schedule: zonedSchedule(schedule),
    timezone: zoneOf(variables, origin.cron),
    clock_change: 'once',
    ...(owner === '' ? {} : { owner: readable(owner) }),
    ...(origin.isDisabled ? { disabled: true } : {}),
    tags: { [nodeTag]: origin.host },
    ...(to.length === 0 ? {} : { notify: { on: ['output', 'not_run'], to } }),
    ...catchupOf(entry),
    metadata: {
      [crontabKey]: crontabId(origin),
      [lineKey]: id,
      ...(origin.isDisabled ? { [hashKey]: lineHash(entry) } : {}),
      ...(description === '' ? {} : { description }),
    },
    executor: 'shell',
    executor_config: configOf(entry, { user: entry.user ?? origin.user, id }, origin),
  };
}

/** Returns the time zone in which cron interprets the schedule of a line. */
export const zoneOf = (variables: ReadonlyMap<string, string>, { kind, timezone }: CronSettings): string =>
  (kind === 'cronie' && variables.get('CRON_TZ')) || timezone;

/** Converts schedules such as `@daily` to fields. A job's time zone would have no effect on the short form. */
export const zonedSchedule = (schedule: string): string => descriptors.get(schedule) ?? schedule;

/** Home directories of accounts such as `nobody`. They never exist, or are not a directory. */
const noHomes: ReadonlySet<string> = new Set(['/nonexistent', '/dev/null']);

const homeOf = ({ variables, user }: CronEntry, origin: Pick<CrontabOrigin, 'user' | 'homes'>): string | null =>
  variables.get('HOME') ?? origin.homes.get(user ?? origin.user) ?? null;

/**
 * Returns the folder in which the command runs. Null if it is unknown. Except for cronie, cron also runs the command if
 * the home directory doesn't exist, but a job would fail. Anacron always uses the root folder.
 */
function folderOf(entry: CronEntry, origin: CrontabOrigin): string | null {
  const home = homeOf(entry, origin);
  const isIgnored =
    home !== null && (noHomes.has(home) || (origin.cron.installed !== 'cronie' && origin.isMissing(home)));
  return isIgnored || entry.anacron !== undefined ? '/' : home;
}

/** What PAM sets for a line. */
interface Session {
  readonly environment: ReadonlyMap<string, string>;
  readonly limits: ReadonlyMap<string, Limit>;
  readonly umask: number;
}

function sessionOf(entry: CronEntry, { cron, user }: CrontabOrigin): Session {
  if (!opensSession(entry, cron.installed)) return { environment: new Map(), limits: new Map(), umask: serviceUmask };
  const account = entry.user ?? user;
  return { environment: cron.environment, limits: cron.limitsOf(account), umask: cron.umaskOf(account) };
}

/**
 * Returns a condition for lines of /etc/anacrontab that run a folder such as /etc/cron.daily. On Debian, /etc/crontab
 * has lines that run these folders if anacron is removed later, and these lines have their own jobs. Without the
 * condition, the scripts would run twice. On Red Hat, only anacron runs these folders, so the job must continue.
 */
function anacronCondition({ anacron, command }: CronEntry, { replacesAnacron }: CronSettings): string {
  const [, folder] = /\brun-parts\b.*(\/etc\/cron\.(?:daily|weekly|monthly))\b/.exec(command) ?? [];
  const isReplaced = anacron !== undefined && folder !== undefined && replacesAnacron(folder);
  return isReplaced ? '[ -x /usr/sbin/anacron ] || exit 0; ' : '';
}

function configOf(
  entry: CronEntry,
  { user, id }: Readonly<Record<'user' | 'id', string>>,
  origin: CrontabOrigin,
): object {
  const { cron } = origin;
  const session = sessionOf(entry, origin);
  const { variables, anacron } = entry;
  const { command, input } = commandOf(entry, cron.kind);
  const home = homeOf(entry, origin);
  const all = new Map([
    ...(home === null ? [] : [['HOME', home] as const]),
    ['LOGNAME', user],
    ['USER', user],
    ['SHELL', '/bin/sh'],
    ['PATH', anacron === undefined ? cron.path : servicePath],
    ...[...session.environment].filter(([name]) => !ownVariables.has(name)),
    // LOGNAME can't be changed in a crontab.
    ...[...variables].filter(([name]) => name !== 'LOGNAME'),
  ]);
  // Anacron always uses /bin/sh, and only passes SHELL to the command.
  const shell = (anacron === undefined && variables.get('SHELL')) || '/bin/sh';
  const isCsh = /(?:^|\/)t?csh$/.test(shell);
  // The value of `env` is split at commas, and must be valid UTF-8. Variables with other values are exported by the
  // command itself.
  const needsShell = (value: string): boolean => value.includes(',') || hasForeignBytes(value);
  const exports = [...all]
    .filter(([, value]) => needsShell(value))
    .map(([name, value]) => (isCsh ? `setenv ${name} ${shellWord(value)}; ` : `export ${name}=${shellWord(value)}; `));
  const env = [...all].filter(([, value]) => !needsShell(value)).map((pair) => pair.join('='));
  const folder = folderOf(entry, origin);
  const text = command.trimEnd();
  const umask = session.umask === serviceUmask ? '' : `umask ${session.umask.toString(8).padStart(3, '0')}; `;
  const preparation = `${limitCommands(session.limits)}${umask}${exports.join('')}${anacronCondition(entry, cron)}`;
  const prepared = `${preparation}${hasForeignBytes(text) ? `eval ${shellWord(text)}` : text}`;
  return {
    // BusyBox doesn't start a line again while it is still running on this machine. `concurrency: forbid` would apply to
    // the whole cluster. So if the node lost its connection to the leader, it would stop the job.
    command: cron.kind === 'busybox' && !isCsh ? withLock(prepared, user, id) : prepared,
    shell: shell === '/bin/sh' ? true : shell,
    su: user,
    ...(folder === null ? {} : { cwd: folder }),
    env: env.join(','),
    ...(input === null ? {} : { payload: bytesOf(input).toString('base64') }),
  };
}

/**
 * Cron sets these variables itself, and ignores their values in /etc/environment. `findCronPath` handles the exception
 * for PATH.
 */
const ownVariables: ReadonlySet<string> = new Set(['HOME', 'LOGNAME', 'SHELL', 'PATH']);

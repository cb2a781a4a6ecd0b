import { createHash } from 'node:crypto';
import type { JsonObject } from '../../encoding/json-object.ts';
import { pipelinesOf } from '../../encoding/shell-commands.ts';
import { readShellTokens } from '../../encoding/shell-tokens.ts';
import { visible } from '../../encoding/visible-text.ts';
import { hasUnknownSunday, sixFieldsOfBusybox } from '../../schedule/busybox.ts';
import { descriptors, sixFields } from '../../schedule/parse.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { hashKey, lineKey } from '../../state/crontabs/crontab-switches.ts';
import { conditionStart, falseConditionCode, guardedCondition } from '../../state/crontabs/line-conditions.ts';
import { withNeededPipefail } from '../../state/jobs/definition/script-failures.ts';
import { placeholderModeKey } from '../../state/jobs/executor-keys.ts';
import { jobLimits } from '../../state/jobs/limits.ts';
import { findPlaceholders } from '../../state/jobs/params.ts';
import { copiedCommandNotes } from '../../state/jobs/spelling/command-notes.ts';
import { hasSetE } from '../../state/jobs/spelling/script-lists.ts';
import { hiddenFailureNotes } from '../../state/jobs/spelling/script-notes.ts';
import { nodeTag } from '../../state/nodes/targets.ts';
import { DEFAULT } from '../../state/notifications/job-recipients.ts';
import { readRecipient } from '../../state/notifications/recipients.ts';
import { findPasswordsInVariable, maskPasswords } from '../../state/secrets/masked-command.ts';
import { Refusal, type TrackedValue } from '../tracked-value.ts';
import { anacronTimingOf } from './anacron-times.ts';
import { type CronKind, type Limit, limitCommands, servicePath } from './cron-environment.ts';
import { cronJobName, legal } from './cron-job-names.ts';
import { serviceUmask } from './cron-umask.ts';
import { carriageReturn, opensSession, splitAtPercent } from './crontab.ts';
import { bytesOf, hasForeignBytes, readable, shellWord } from './foreign-bytes.ts';
import { defaultOwner, type OwnerRule, ownerByRules } from './job-owners.ts';
import { withAnacronLock, withLock } from './machine-lock.ts';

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
  /** Variables that PAM sets to a value that isn't known before a job runs. */
  readonly computedVariables: readonly string[];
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
  /** Why cron doesn't run the lines of a user. Undefined if it does. */
  readonly whyIgnored?: (user: string) => string | undefined;
  /** Whether it is the very file that cron reads, instead of a copy. */
  readonly isInstalled: boolean;
}

export type IdentifiedCrontab = Pick<CrontabOrigin, 'host' | 'source' | 'contentHash'>;

export const crontabId = ({ host, source, contentHash = '' }: IdentifiedCrontab): string =>
  `${host}:${source}${contentHash}`;

/** Converts the schedule of a line to six fields, or returns why that is impossible. */
export const translateSchedule = (schedule: readonly string[], kind: CronKind): ReturnType<typeof sixFields> =>
  kind === 'busybox' ? sixFieldsOfBusybox(schedule) : sixFields(schedule);

/**
 * Splits a line at each `&&` outside of groups and quotes. It stays whole if it has other operators than pipes there,
 * because then it doesn't end when one of the parts fails.
 */
function andListOf(line: string): readonly string[] {
  const outer = pipelinesOf(line).filter(({ isSubstituted, isGrouped }) => !isSubstituted && !isGrouped);
  const inner = outer.filter(({ end, endAt }) => end !== '' && (end !== ';' || line.slice(endAt + 1).trim() !== ''));
  if (inner.some(({ end }) => end !== '&&')) return [line];
  const starts = [0, ...inner.map(({ endAt }) => endAt + '&&'.length)];
  return starts.map((start, at) => line.slice(start, inner[at]?.endAt));
}

/**
 * Lets a line such as `[ -x /srv/report ] && /srv/report` end with `falseConditionCode` if its condition is false. A test
 * after other work, as in `dump && [ -s file ] && upload`, checks that work, so it still fails the job.
 */
function withGuardedConditions(command: string): string {
  const parts = andListOf(command);
  const work = parts.findIndex(
    (part, at) => at === parts.length - 1 || !(conditionStart.test(part) || /^\s*cd\s/.test(part)),
  );
  return parts.map((part, at) => (at < work && conditionStart.test(part) ? guardedCondition(part) : part)).join('&&');
}

export const shown = (text: string): string => visible(readable(text).replaceAll('\t', ' '));

/** Identifies a line in its crontab. */
interface LinePlace {
  readonly id: string;
  readonly hash: string;
  readonly number: number;
}

/** Converts the result of `trackLine`. Throws a `Refusal` if the job would do something else than the line. */
export function jobOf(
  line: TrackedValue,
  place: LinePlace,
  origin: CrontabOrigin,
): JsonObject & { readonly name: string } {
  const { host, source, cron, ownerRules = [] } = origin;
  line.at('prefix').harmless('a hyphen before the schedule only turns off the log of cron');
  if (line.at('endsWithCarriageReturn').flag()) {
    // A copy of a crontab may have got its line endings from an editor, so this only applies to those that cron reads.
    if (origin.isInstalled) throw new Refusal(carriageReturn);
    line.note(
      `${source} has Windows line endings (CR LF). The jobs ignore them, but cron doesn't, so the jobs may run commands that have never worked in cron`,
    );
  }
  const { schedule, timezone, ...catchup } = timingOf(line, place, origin);
  const user = line.at('user').text() || origin.user;
  const ignored = origin.whyIgnored?.(user);
  if (ignored !== undefined)
    throw new Refusal(`cron doesn't run it, because ${ignored}: correct this, and import again`);
  const written = line.at('command').text();
  // Anacron and BusyBox give `%` no special meaning.
  const work =
    isAnacron(line) || cron.kind === 'busybox' ? { command: written, input: null } : splitAtPercent(written, cron.kind);
  const ofScript = hiddenFailureNotes(withNeededPipefail({ command: work.command, shell: 'true' }));
  const notes = [...percentNotes(work), ...[...copiedCommandNotes(work.command), ...ofScript].map(({ text }) => text)];
  for (const note of notes) line.note(`${source}, line ${place.number}: ${note}`);
  const comments = textsIn(line.at('comments'));
  const what = line.at('anacron', 'name').text() || cronJobName({ command: readable(work.command), source, comments });
  const description = maskPasswords(readable(comments.join(' ')));
  const about = { host, source, user, command: written };
  const owner = ownerByRules(about, ownerRules) ?? defaultOwner(about, line.at('MAILTO').text());
  return {
    name: `${legal(host)}-${legal(what)}`,
    schedule,
    timezone,
    clock_change: 'once',
    // Cron never repeats a run either.
    latest_only: true,
    ...(owner === '' ? {} : { owner: readable(owner) }),
    // Cron still runs the line.
    disabled: true,
    tags: { [nodeTag]: host },
    ...notifyOf(line, user, cron.kind),
    ...catchup,
    metadata: {
      [crontabKey]: crontabId(origin),
      [lineKey]: place.id,
      [hashKey]: place.hash,
      ...(description === '' ? {} : { description }),
    },
    executor: 'shell',
    executor_config: configOf(line, { ...work, user, id: place.id }, origin),
  };
}

/** A `%` in the format of `date`, in a URL or in quotes is hardly meant to begin the standard input. */
function percentNotes({ command, input }: ReturnType<typeof splitAtPercent>): readonly string[] {
  if (input === null) return [];
  const isInArgument = /(?:\s\+|:\/\/)\S*$|\$[({][^)}]*$/.test(command.slice(-200));
  if (!isInArgument && readShellTokens(command).isComplete) return [];
  return [
    'cron ends the command at its first %, and so does the job. If the rest belongs to the command, write \\% in the crontab, and import it again',
  ];
}

const isAnacron = (line: TrackedValue): boolean => line.at('anacron').isSet;
const textsIn = (list: TrackedValue): readonly string[] => list.items().map((item) => item.text());

/** Returns the job's keys `schedule`, `timezone`, `hours` and `catchup`. */
function timingOf(line: TrackedValue, { number }: LinePlace, origin: CrontabOrigin): JsonObject {
  const { cron, source } = origin;
  const fields = textsIn(line.at('schedule'));
  const zone = line.at('CRON_TZ').text();
  if (zone !== '' && cron.kind !== 'cronie')
    line.note(
      `${cron.kind === 'debian' ? "Debian's cron" : 'BusyBox'} ignores CRON_TZ=${shown(zone)}, so the imported jobs also run in ${cron.timezone}. ` +
        `To run them in ${shown(zone)}, change the timezone of the jobs`,
    );
  const timezone = zoneOf(zone, cron);
  if (cron.kind !== 'cronie') line.at('RANDOM_DELAY').harmless('only cronie reads it');
  if (isAnacron(line)) return { ...anacronTimingOf(line, fields, randomDelayMinutes(line, origin)), timezone };
  line.harmlessKeys({ 'only anacron reads it': ['START_HOURS_RANGE', 'PREFERRED_HOUR', 'NO_MAIL_OUTPUT'] });
  const translated = translateSchedule(fields, cron.kind);
  if (!translated.ok) throw new Refusal(translated.reason);
  if (cron.kind === 'busybox' && hasUnknownSunday(fields))
    line.note(
      `${source}, line ${number}: BusyBox doesn't know 7 as Sunday, and runs this line on every weekday, so the job does the same. ` +
        'To run it on Sundays, write 0 instead of 7 in the crontab',
    );
  return { schedule: zonedSchedule(translated.schedule), timezone };
}

/**
 * With `RANDOM_DELAY`, hosts don't all start a line at the same time. Cronie chooses a fraction of it when it starts.
 * Here, the fraction is derived from the host's name, so that each import has the same result.
 */
function randomDelayMinutes(line: TrackedValue, { cron, host }: CrontabOrigin): number {
  if (cron.kind !== 'cronie') return 0;
  const maxMinutes = line.at('RANDOM_DELAY').count() ?? 0;
  if (maxMinutes > 24 * 60) throw line.at('RANDOM_DELAY').invalid('at most 1440 minutes');
  return Math.floor((maxMinutes * createHash('sha256').update(host).digest().readUInt16BE()) / 2 ** 16);
}

/** Cron sends the output of a line to addresses and local users. BusyBox only sends emails if MAILTO is set. */
function notifyOf(line: TrackedValue, user: string, kind: CronKind): JsonObject {
  for (const key of ['MAILFROM', 'CONTENT_TYPE', 'CONTENT_TRANSFER_ENCODING'])
    line.at(key).report(`${key} is not imported: emails have the sender and the format of Carillon`);
  // With this option, cronie only sends the output of failed commands. Other crons take it for the command.
  const event = kind === 'cronie' && !isAnacron(line) && line.at('-n').flag() ? 'failure' : 'output';
  const written = line.keys.includes('MAILTO') ? line.at('MAILTO').text() : kind === 'busybox' ? '' : user;
  if (isAnacron(line) && line.at('NO_MAIL_OUTPUT').text() !== '') return {};
  const recipients = written
    .split(',')
    .map((text) => text.trim())
    .filter((text) => text !== '');
  const invalid = recipients.find((text) => !readRecipient(`mail:${text}`).ok);
  if (invalid !== undefined)
    throw new Refusal(
      `${shown(invalid)} would receive no email, because it is neither an email address nor the name of a user: correct MAILTO in the crontab`,
    );
  if (recipients.length === 0) return {};
  // A line that discards its output fails silently for these recipients, so the default ones get its failures.
  const events = 2 * recipients.length < jobLimits.recipientsPerJob ? [event, 'not_run'] : [event];
  const mailed = recipients.flatMap((text) => events.map((one) => `${one}:mail:${text}`));
  return { notify: { to: [DEFAULT, ...mailed] } };
}

/** Returns the time zone in which cron interprets the schedule of a line. `variable`: the value of `CRON_TZ`. */
export const zoneOf = (variable: string | undefined, { kind, timezone }: CronSettings): string =>
  (kind === 'cronie' && variable) || timezone;

/** Converts schedules such as `@daily` to fields. */
export const zonedSchedule = (schedule: string): string => descriptors.get(schedule) ?? schedule;

/** Home directories of accounts such as `nobody`. They never exist, or are not a directory. */
const noHomes: ReadonlySet<string> = new Set(['/nonexistent', '/dev/null']);

/**
 * Returns the folder in which the command starts. Except for cronie, cron also runs the command if the home directory
 * doesn't exist, but a job would fail. Anacron always uses the root folder.
 */
function folderOf(line: TrackedValue, user: string, home: string | null, origin: CrontabOrigin): string {
  if (home === null || isAnacron(line) || noHomes.has(home)) return '/';
  if (origin.cron.installed === 'cronie' || !origin.isMissing(home)) return home;
  line.note(`The jobs of ${user} will run in the folder /, because the home directory ${shown(home)} doesn't exist`);
  return '/';
}

/** What PAM sets for a line. */
interface Session {
  readonly environment: ReadonlyMap<string, string>;
  readonly limits: ReadonlyMap<string, Limit>;
  readonly umask: number;
}

function sessionOf(line: TrackedValue, user: string, cron: CronSettings): Session {
  if (isAnacron(line) || !opensSession(line.at('user').text(), cron.installed))
    return { environment: new Map(), limits: new Map(), umask: serviceUmask };
  const unknown = cron.computedVariables.find(
    (name) => !ownVariables.has(name) && !line.at('variables').keys.includes(name),
  );
  if (unknown !== undefined)
    throw new Refusal(`/etc/security/pam_env.conf computes its variable ${unknown}: set this variable in the crontab`);
  const limits = cron.limitsOf(user);
  const listed = [...limits].map(([name, { soft, hard }]) => `${name}=${soft}:${hard}`).join(', ');
  if (listed !== '')
    line.note(
      `The jobs of ${user} will run with the resource limits from /etc/security/limits.conf (${listed}). ` +
        "They can't exceed the limits of the Carillon agent. If necessary, raise the agent's limits in its service file",
    );
  return { environment: cron.environment, limits, umask: cron.umaskOf(user) };
}

/**
 * Returns a condition for lines of /etc/anacrontab that run a folder such as /etc/cron.daily. On Debian, /etc/crontab
 * has lines that run these folders if anacron is removed later, and these lines have their own jobs. Without the
 * condition, the scripts would run twice. On Red Hat, only anacron runs these folders, so the job must continue.
 */
function anacronCondition(command: string, { replacesAnacron }: CronSettings): string {
  const [, folder] = /\brun-parts\b.*(\/etc\/cron\.(?:daily|weekly|monthly))\b/.exec(command) ?? [];
  return folder !== undefined && replacesAnacron(folder) ? '[ -x /usr/sbin/anacron ] || exit 0; ' : '';
}

function configOf(
  line: TrackedValue,
  { user, id, command, input }: Readonly<Record<'user' | 'id' | 'command', string>> & { readonly input: string | null },
  origin: CrontabOrigin,
): object {
  const { cron } = origin;
  const session = sessionOf(line, user, cron);
  const variables = line.at('variables');
  variables.at('LOGNAME').harmless("cron doesn't let a crontab change it");
  const own = variables.keys
    .filter((name) => name !== 'LOGNAME')
    .map((name) => [name, variables.at(name).text()] as const);
  for (const [name, value] of [...session.environment, ...own])
    if (findPasswordsInVariable(name, value).length > 0)
      line.note(
        `${origin.source}: the variable ${shown(name)} seems to contain a password. It is copied into the jobs, where only admins can read it. ` +
          "To encrypt it, store it with 'carillon secrets set', and use env_secrets",
      );
  const home = line.at('HOME').text() || (origin.homes.get(user) ?? null);
  const all = new Map([
    ...(home === null ? [] : [['HOME', home] as const]),
    ['LOGNAME', user],
    ['USER', user],
    ['SHELL', '/bin/sh'],
    ['PATH', isAnacron(line) ? servicePath : cron.path],
    ...[...session.environment].filter(([name]) => !ownVariables.has(name)),
    ...own,
  ]);
  if (isAnacron(line)) line.at('SHELL').harmless('anacron only passes it to the command');
  const shell = (!isAnacron(line) && line.at('SHELL').text()) || '/bin/sh';
  const isCsh = /(?:^|\/)t?csh$/.test(shell);
  // The value of `env` is split at commas, and must be valid UTF-8. Variables with other values are exported by the
  // command itself.
  const needsShell = (value: string): boolean => value.includes(',') || hasForeignBytes(value);
  const exports = [...all]
    .filter(([, value]) => needsShell(value))
    .map(([name, value]) => (isCsh ? `setenv ${name} ${shellWord(value)}; ` : `export ${name}=${shellWord(value)}; `));
  const env = [...all].filter(([, value]) => !needsShell(value)).map((pair) => pair.join('='));
  const delaySeconds = randomDelayMinutes(line, origin) * 60;
  // If the home directory is unknown here, the shell finds it, because `su` sets HOME on the node.
  const start = isAnacron(line)
    ? anacronCondition(command, cron)
    : `${delaySeconds === 0 ? '' : `sleep ${delaySeconds}; `}${home === null ? 'cd; ' : ''}`;
  const written = command.trimEnd();
  const guarded = withGuardedConditions(written);
  const text = hasSetE(shell) ? guarded : written;
  if (text !== guarded)
    line.note(
      `${origin.source}: with ${shown(shell)}, a job fails whenever the condition before && is false. Use "if" instead`,
    );
  const umask = session.umask === serviceUmask ? '' : `umask ${session.umask.toString(8).padStart(3, '0')}; `;
  const preparation = `${limitCommands(session.limits)}${umask}${exports.join('')}${start}`;
  const prepared = `${preparation}${hasForeignBytes(text) ? `eval ${shellWord(text)}` : text}`;
  // BusyBox doesn't start a line again while it is still running on this machine. `concurrency: forbid` would apply to
  // the whole cluster. So if the node lost its connection to the leader, it would stop the job.
  const ofCron = cron.kind === 'busybox' && !isCsh ? withLock(prepared, user, id) : prepared;
  return withoutPlaceholders({
    command: isAnacron(line) ? withAnacronLock(prepared) : ofCron,
    // Unlike in cron, a failed dump in a pipe lets the job fail.
    shell: withNeededPipefail({ command: written, shell: shell === '/bin/sh' ? 'true' : shell }).shell,
    su: user,
    cwd: folderOf(line, user, home, origin),
    env: env.join(','),
    ...(text === written ? {} : { nothing_to_do_codes: String(falseConditionCode) }),
    ...(input === null ? {} : { payload: bytesOf(input).toString('base64') }),
  });
}

/** Cron leaves a text such as `${run.date}` to the shell. */
function withoutPlaceholders(
  config: Readonly<Record<'command' | 'env' | 'cwd', string>> & { readonly shell: unknown; readonly su: string },
): object {
  const { command, env, cwd } = config;
  return findPlaceholders({ command, env, cwd }).length === 0 ? config : { ...config, [placeholderModeKey]: 'off' };
}

/**
 * Cron sets these variables itself, and ignores their values in /etc/environment. `findCronPath` handles the exception
 * for PATH.
 */
const ownVariables: ReadonlySet<string> = new Set(['HOME', 'LOGNAME', 'SHELL', 'PATH']);

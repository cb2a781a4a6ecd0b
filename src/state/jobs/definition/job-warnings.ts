import { findNearest } from '../../../common/nearest-word.ts';
import type { StringMap } from '../../../common/string-map.ts';
import { type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { SECONDS_PER_DAY } from '../../../encoding/calendar.ts';
import { goDurationMs, parseGoBool, parseGoInteger } from '../../../encoding/go-text.ts';
import { calendarEndWarning } from '../../../schedule/calendars.ts';
import { hasDueTimes, hasFixedDueTimes } from '../../../schedule/kinds.ts';
import { durationMsOf } from '../../../schedule/spelled-durations.ts';
import type { ClockChangeRule } from '../../../schedule/zone-table.ts';
import { crontabKey } from '../../crontabs/crontab-key.ts';
import { inboundWarnings } from '../../inbound/job-warnings.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { hasCountInside } from '../../nodes/tag-conditions.ts';
import { spellingHints } from '../../nodes/tag-spellings.ts';
import { neededTags, outboundTag } from '../../nodes/targets.ts';
import { describeCaseMismatch, findLeftOutAgents, kubernetesProblem } from '../../nodes/unmatched-nodes.ts';
import { namesDefault, recipientSourceOf } from '../../notifications/job-recipients.ts';
import { alarmEvents, type NotifyPolicy, type ReportedEvent } from '../../notifications/notify-policy.ts';
import { mailAddressesIn, readAddresses, readRecipient } from '../../notifications/recipients.ts';
import { describeRetiredUrl } from '../../notifications/retired-urls.ts';
import { findUnusedKeys } from '../../runs/entrance/unused-keys.ts';
import { runLimits } from '../../runs/limits.ts';
import { periodOf } from '../../runs/timing/period.ts';
import { HIDDEN, hasHiddenPassword } from '../../secrets/masked-command.ts';
import { findReferencedSecrets } from '../../secrets/stored-secrets.ts';
import type { UntaggedRule } from '../../settings/records.ts';
import type { ValueType } from '../executor-keys.ts';
import { configKeys, executorKeys, neededKeys, placeholderModeKey } from '../executor-keys.ts';
import { resolveConfigKey, runsOutsideNodes } from '../executors.ts';
import { keyOf, namedFields } from '../job-fields.ts';
import { paramsOf } from '../params.ts';
import type { SubmittedJob } from '../records.ts';
import { hoursNotes } from './hours-notes.ts';
import { redirectModeError, redirectModeOf } from './http-config.ts';
import type { JobRules } from './job-rules.ts';
import { partitionerWarnings } from './kafka-config.ts';
import { unknownPlaceholderNotes } from './placeholder-notes.ts';
import { placeholderWarnings } from './placeholder-warnings.ts';
import { findScheduleMistakes } from './schedule-warnings.ts';
import { interpreterOf, shellLineOf } from './script-config.ts';
import { hasUrlInBackground } from './script-failures.ts';
import {
  detectShellOperators,
  findExpansion,
  isForWindows,
  isUnknownShell,
  shellWordsOf,
  splitCommand,
} from './shell-config.ts';
import { exclusionNotes, unknownValueNotes } from './tag-notes.ts';
import { timeNotes } from './time-notes.ts';

type CheckedJob = Pick<
  SubmittedJob,
  | 'name'
  | 'schedule'
  | 'timezone'
  | 'startsAt'
  | 'clockChange'
  | 'calendars'
  | 'parentJob'
  | 'disabled'
  | 'tags'
  | 'pool'
  | 'executor'
  | 'executorConfig'
  | 'processors'
  | 'ownerEmail'
  | 'envSecrets'
  | 'params'
  | 'notify'
  | 'trigger'
  | 'heartbeat'
  | 'placement'
  | 'metadata'
  | 'latestOnly'
  | 'retention'
> &
  Partial<Pick<SubmittedJob, 'after' | 'expiresAt' | 'retry' | 'retries' | 'onLost' | 'perNode' | 'hours'>>;

export interface WarningContext {
  readonly rules: JobRules;
  readonly nowMs: WallMs;
  /** Tags of all nodes that are online. Null if not known. */
  readonly nodes: readonly StringMap[] | null;
  /** Returns whether a pool has a size. The function itself is undefined if pools aren't known. */
  readonly hasSize?: ((pool: string) => boolean) | undefined;
  /**
   * Returns the days of a calendar, or undefined if it doesn't exist. The function itself is undefined if calendars
   * aren't known.
   */
  readonly calendarDays?: ((name: string) => StringMap | undefined) | undefined;
  readonly hasSecret?: ((name: string) => boolean) | undefined;
  /** Whether a secret exists, but is not a key of Standard Webhooks. */
  readonly isUnusableKey?: ((name: string) => boolean) | undefined;
  readonly hasVariable?: ((name: string) => boolean) | undefined;
  readonly hasWebhook?: ((name: string) => boolean) | undefined;
  /** Returns where jobs without tags run. Undefined if not known. */
  readonly untagged?: (() => UntaggedRule) | undefined;
  /** The rule of jobs without `clock_change`. Undefined if not known. */
  readonly clockChange?: ClockChangeRule | undefined;
  /** Whether the servers can send email. Undefined if not known. */
  readonly hasMailServer?: boolean | undefined;
  /** Whether the cluster has default recipients. Undefined if not known. */
  readonly hasDefaultRecipients?: boolean | undefined;
}

/** `field`: the key that the warning is about, or empty. `secret`: a secret that doesn't exist. */
export interface JobWarning {
  readonly text: string;
  readonly field: string;
  readonly secret?: string;
  /** Set if the job runs on all nodes, because it has no tags. */
  readonly untagged?: boolean;
  /** Set if the job works as well as before, so that `apply --strict` must not fail. */
  readonly isNote?: boolean;
}

export const warningsAbout = (field: string, texts: readonly string[]): readonly JobWarning[] =>
  texts.map((text) => ({ text, field }));

export const jobWarnings = (job: CheckedJob, context: WarningContext): readonly string[] =>
  locateWarnings(job, context).map(({ text }) => text);

/** Warns about settings that are accepted, as in Dkron, but have no effect or an unexpected one. */
export function locateWarnings(
  job: CheckedJob,
  {
    rules,
    nowMs,
    nodes,
    hasSize,
    calendarDays,
    hasSecret,
    isUnusableKey,
    hasVariable,
    hasWebhook,
    untagged,
    clockChange,
    hasMailServer,
    hasDefaultRecipients,
  }: WarningContext,
): readonly JobWarning[] {
  const schedule = [
    ...(job.parentJob === '' ? scheduleWarnings(job, rules, nowMs) : ignoredScheduleWarnings(job)),
    ...(job.parentJob === '' && clockChange === 'wall_clock' ? clockChangeWarnings(job, rules, nowMs) : []),
  ];
  const isPlacedByTags = job.heartbeat === null && job.placement !== 'parent';
  const everywhere =
    nodes === null || untagged === undefined || !isPlacedByTags
      ? []
      : untaggedWarnings(neededTags(job), nodes, untagged);
  const recipients = [
    ...recipientWarnings(job),
    ...(job.notify === null ? [] : unheardWarnings(job.notify)),
    ...usageWarnings(job),
    ...(hasWebhook === undefined ? [] : webhookWarnings(job, hasWebhook)),
    ...(hasMailServer === false ? mailWarnings(job) : []),
  ];
  const secrets = findReferencedSecrets(job).filter((name) => hasSecret?.(name) === false);
  return [
    ...warningsAbout('executor_config', [...placeholderWarnings(job, hasVariable), ...executorWarnings(job)]),
    ...[...unknownPlaceholderNotes(job)].map((text) => ({ text, field: 'executor_config', isNote: true })),
    ...partitionerWarnings(job),
    ...warningsAbout('schedule', schedule),
    ...warningsAbout('tags', nodes === null || !isPlacedByTags ? [] : tagWarnings(neededTags(job), nodes)),
    ...findUnusedKeys(job).map(({ key, text, isHarmless }) => ({ text, field: key, isNote: isHarmless })),
    ...latestOnlyNotes(job),
    ...retryNotes(job),
    ...retiredUrlNotes(job),
    ...placeNotes(job, nodes),
    ...leftOutNotes(job, nodes),
    ...wordNotes(job, nodes, untagged),
    ...timeNotes(job, rules, nowMs).map((note) => ({ ...note, isNote: true })),
    ...hoursNotes(job, rules, nowMs).map((text) => ({ text, field: 'hours', isNote: true })),
    ...retentionNotes(job, rules, nowMs),
    ...everywhere.map((text) => ({ text, field: 'tags', untagged: true })),
    ...warningsAbout('notify', recipients),
    ...(hasDefaultRecipients === false ? nobodyWarnings(job) : []),
    ...warningsAbout(
      'pool',
      job.pool === null || hasSize === undefined || hasSize(job.pool) ? [] : [unsized(job.pool)],
    ),
    ...warningsAbout('calendars', calendarDays === undefined ? [] : calendarWarnings(job, calendarDays, nowMs)),
    ...inboundWarnings(job, isUnusableKey),
    ...secrets.map((secret) => {
      if (secret === job.trigger?.secret)
        return { text: noSecret(secret, 'every webhook will be refused'), field: 'trigger', secret };
      const field = Object.values(job.envSecrets ?? {}).includes(secret) ? 'env_secrets' : 'executor_config';
      return { text: noSecret(secret), field, secret };
    }),
  ];
}

/**
 * Returns the warnings about what a stored job needs and the cluster lacks, such as a secret. Unlike the others, they
 * can become true or false without an edit. Most about the schedule and the tags are left out, because the next runs
 * and the problems of the job show them.
 */
export function clusterWarnings(job: CheckedJob, context: WarningContext): readonly JobWarning[] {
  const anywhere = new Set(jobWarnings(job, { rules: context.rules, nowMs: context.nowMs, nodes: null }));
  const lacking = locateWarnings(job, context).filter(
    ({ text, field }) => !anywhere.has(text) && field !== 'schedule' && field !== 'tags',
  );
  return [...lacking, ...leftOutNotes(job, context.nodes)];
}

const retryNotes = ({ retry, retries, onLost }: CheckedJob): readonly JobWarning[] =>
  retry != null && retries === 0 && onLost !== 'rerun'
    ? [
        {
          text: 'retry only sets the delays, so failed runs are not retried. Add a number such as retries: 3',
          field: 'retries',
          isNote: true,
        },
      ]
    : [];

function* retiredUrlNotes({ notify, processors, executorConfig }: CheckedJob): Generator<JobWarning> {
  const settings = {
    notify: notify?.to ?? [],
    processors: Object.values(processors ?? {}).flatMap((config) => Object.values(config ?? {})),
    executor_config: Object.values(executorConfig ?? {}),
  };
  for (const [field, values] of Object.entries(settings)) {
    const text = describeRetiredUrl(values);
    if (text !== null) yield { text, field, isNote: true };
  }
}

function wordNotes(
  job: CheckedJob,
  nodes: WarningContext['nodes'],
  untagged: WarningContext['untagged'],
): readonly JobWarning[] {
  const selector = selectorOf(neededTags(job));
  if (nodes === null || !selector.hasWords || job.heartbeat !== null || job.placement === 'parent') return [];
  const rule = job.perNode === true ? 'all' : untagged?.();
  const texts = [...unknownValueNotes(selector, nodes), ...exclusionNotes(selector, nodes, rule)];
  return texts.map((text) => ({ text, field: 'tags', isNote: true }));
}

const NAMED_AGENTS = 3;

/** No problem shows these hosts, because the job succeeds on all others. */
function leftOutNotes(job: CheckedJob, nodes: WarningContext['nodes']): readonly JobWarning[] {
  const isPlacedByTags = job.heartbeat === null && job.placement !== 'parent';
  const names = isPlacedByTags ? findLeftOutAgents(selectorOf(neededTags(job)), nodes ?? []) : [];
  if (names.length === 0) return [];
  const more = names.length > NAMED_AGENTS ? ` and ${names.length - NAMED_AGENTS} more` : '';
  const text = `the job doesn't run on ${names.slice(0, NAMED_AGENTS).join(', ')}${more}, because built-in tags such as dc don't select outbound agents. To include them, use a tag of your own, such as kind=db`;
  return [{ text, field: 'tags', isNote: true }];
}

/** Dkron's clients often send a schedule beside `parent_job`, so only jobs with `after` get this warning. */
function ignoredScheduleWarnings({ after, schedule, parentJob }: CheckedJob): readonly string[] {
  if ((after ?? null) === null || schedule === '' || !hasDueTimes(schedule)) return [];
  return [
    `schedule is ignored, so the job runs after each run of ${parentJob}. To run it only at these times, give the schedule to a further job, and add that job to after`,
  ];
}

/** Settings that seem to depend on the job's nodes, or to select them, and don't. */
function* placeNotes({ timezone, placement, tags }: CheckedJob, nodes: WarningContext['nodes']): Generator<JobWarning> {
  if (timezone === 'Local' && nodes?.length !== 1) {
    const text = 'timezone: Local means the default time zone of the cluster, not that of each node';
    yield { text, field: 'timezone', isNote: true };
  }
  if (placement === 'parent' && Object.keys(tags ?? {}).length > 0) {
    const text = 'tags select no nodes, because a job with placement: parent runs wherever its parent ran';
    yield { text, field: 'tags', isNote: true };
  }
}

function latestOnlyNotes(job: CheckedJob): readonly JobWarning[] {
  if (job.latestOnly !== true || paramsOf(job).length === 0) return [];
  const text =
    'latest_only ignores parameters: a success makes all earlier runs unnecessary, also those with other values';
  return [{ text, field: 'latest_only', isNote: true }];
}

/** `age` only deletes attempts earlier. It doesn't keep more of them. */
function retentionNotes(job: CheckedJob, rules: JobRules, nowMs: WallMs): readonly JobWarning[] {
  const { age = null, count = null } = job.retention ?? {};
  const kept = runLimits.executionsPerJob;
  if (age === null || (count ?? kept) !== kept || job.parentJob !== '' || !hasFixedDueTimes(job.schedule)) return [];
  let dueMs = nowMs;
  for (let runs = 0; runs < kept; runs += 1) {
    const next = rules.next({ ...job, startsAt: null }, nowMs, dueMs);
    if (next === null || wallMsOfInstant(next) <= dueMs) return [];
    dueMs = wallMsOfInstant(next);
  }
  const needed = Math.ceil((kept * (goDurationMs(age) ?? 0)) / (dueMs - nowMs));
  const text = `retention: only the latest ${kept} attempts are kept. Keeping all for ${age} takes a count of about ${needed}`;
  return needed > kept ? [{ text, field: 'retention', isNote: true }] : [];
}

function calendarWarnings(
  { calendars }: CheckedJob,
  calendarDays: (name: string) => StringMap | undefined,
  nowMs: WallMs,
): readonly string[] {
  return [...(calendars?.except ?? []), ...(calendars?.only ?? [])].flatMap((name) => {
    const days = calendarDays(name);
    return (days === undefined ? noCalendar(name) : calendarEndWarning(name, days, nowMs)) ?? [];
  });
}

/** Warns about unknown keys, and suggests the key that was probably meant. */
export function unknownKeyWarnings(unknown: readonly string[], executor: string): readonly string[] {
  // In old versions of Dkron, jobs had keys such as `command` instead of an executor.
  const ofExecutor = configKeys.get(executor === '' ? 'shell' : executor) ?? [];
  return unknown.map((key) => {
    const near = findNearest(key, jobKeys);
    const place = near ?? (ofExecutor.includes(key) ? `executor_config.${key}` : undefined);
    return `unknown key ${JSON.stringify(key)} is ignored${place === undefined ? '' : `: did you mean ${place}?`}`;
  });
}

const jobKeys = namedFields.map(({ key }) => key);

const noSecret = (name: string, effect = 'every run will fail'): string =>
  `the secret ${name} does not exist, so ${effect}. To create it: carillon secrets set ${name}`;

const noCalendar = (name: string): string =>
  `the calendar ${name} does not exist, so it counts as empty. To create it: carillon calendars set ${name} FILE`;

const unsized = (pool: string): string =>
  `the pool ${pool} has no size, so it limits nothing. To set a size: carillon pools set ${pool} 5`;

/** Warns about limits for memory and processor time that are ignored, because only shell jobs are measured. */
const usageWarnings = ({ executor, notify }: CheckedJob): readonly string[] =>
  executor === 'shell' || (notify?.memoryOver ?? notify?.cpuOver ?? null) === null
    ? []
    : ['notify.memory_over and notify.cpu_over are ignored, because only shell jobs are measured'];

/** The key in `notify` that turns on each alarm. */
const alarmKeys = {
  slow: 'slowAfter',
  overdue: 'overdueAfter',
  deadline: 'doneBy',
  memory: 'memoryOver',
  cpu: 'cpuOver',
  fast: 'fasterThan',
} as const satisfies Record<(typeof alarmEvents)[number], keyof NotifyPolicy>;

/** Warns about events that have no recipient, and about recipients of alarms that are off. */
function* unheardWarnings(notify: NotifyPolicy): Generator<string> {
  const prefixes = notify.to.map(readRecipient).flatMap((read) => (read.ok ? [read.event] : []));
  const isUnheard = (event: ReportedEvent): boolean =>
    !namesDefault({ notify }) && prefixes.length > 0 && prefixes.every((prefix) => prefix !== null && prefix !== event);
  const unheard = (what: string, event: string): string =>
    `${what} notifies nobody, because each recipient in notify.to is limited to another event: add a recipient that begins with "${event}:"`;
  for (const event of alarmEvents) {
    const key = `notify.${keyOf(alarmKeys[event])}`;
    const isOn = (notify[alarmKeys[event]] ?? null) !== null;
    if (isOn && isUnheard(event)) yield unheard(key, event);
    if (!isOn && prefixes.includes(event))
      yield `the recipient that begins with "${event}:" is never notified: set ${key}`;
  }
  // Failures that no entry gets go to the default recipients.
  const chosen = notify.on.filter((event) => event !== 'failure');
  for (const event of chosen.filter(isUnheard)) yield unheard(`${event} in notify.on`, event);
}

type NotifiedPeople = Pick<CheckedJob, 'ownerEmail' | 'notify'>;

/** Warns about jobs that are meant to notify somebody. For all other jobs together, there is one hint in `carillon status`. */
function nobodyWarnings(job: CheckedJob): readonly JobWarning[] {
  if (recipientSourceOf(job) !== 'default') return [];
  const remedy = 'set notify.to, or the default recipients in Settings';
  if (job.notify !== null) return [{ text: `notify has no recipient: ${remedy}`, field: 'notify' }];
  if (job.heartbeat === null) return [];
  return [{ text: `nobody is notified if a ping is missing: ${remedy}`, field: 'notify', isNote: true }];
}

/**
 * Returns the email addresses that are notified about the job: those in `notify.to` or, if it is empty, the owner's.
 */
export function findMailRecipients({ ownerEmail, notify }: NotifiedPeople): readonly string[] {
  if (notify === null || notify.to.length === 0) return readAddresses(ownerEmail).addresses;
  return mailAddressesIn(notify.to);
}

function webhookWarnings({ notify }: NotifiedPeople, hasWebhook: (name: string) => boolean): readonly string[] {
  return (notify?.to ?? []).flatMap((text) => {
    const read = readRecipient(text);
    const isUnknown = read.ok && read.recipient.type === 'namedWebhook' && !hasWebhook(read.recipient.name);
    return isUnknown
      ? [`notify.to contains ${text}, but there is no webhook with this name. To add it, open Settings`]
      : [];
  });
}

function mailWarnings(job: NotifiedPeople): readonly string[] {
  const recipients = findMailRecipients(job);
  return recipients.length === 0
    ? []
    : [
        `${recipients.join(', ')} will receive no email, because the servers have no mail server: set mail-host on each server`,
      ];
}

function recipientWarnings({ ownerEmail, notify, processors }: CheckedJob): readonly string[] {
  const { invalid } = readAddresses(ownerEmail);
  const channels = (notify?.to ?? []).flatMap((text) => {
    const read = readRecipient(text);
    return read.ok && read.recipient.type === 'slackTeam' ? [read.recipient.channel] : [];
  });
  const channel = [...channels, processors?.slack?.channel ?? ''].find((name) => name !== '');
  return [
    ...invalid.map((text) => `owner_email: ${JSON.stringify(text)} is not a valid email address and is ignored`),
    ...(channel === undefined ? [] : [ownChannel(channel)]),
  ];
}

const ownChannel = (channel: string): string =>
  `the channel ${channel} is ignored, because a Slack webhook always posts to its own channel. To use several channels, configure a Slack team with a separate webhook for each`;

function executorWarnings(job: CheckedJob): readonly string[] {
  const { executor, executorConfig } = job;
  const config = executorConfig ?? {};
  const keys = Object.keys(config).filter((key) => key !== placeholderModeKey);
  if (executor === '') return job.heartbeat === null ? [noExecutor(keys)] : [];
  const known = configKeys.get(executor) ?? keys;
  const unknown = keys.filter((key) => !known.includes(resolveConfigKey(executor, key)));
  const isGiven = (needed: string): boolean =>
    keys.some((key) => resolveConfigKey(executor, key) === needed && (config[key] ?? '').trim() !== '');
  const hasDefault = (key: string): boolean => key === 'method' && isGiven('sign');
  const missing = (neededKeys.get(executor) ?? []).filter((key) => !isGiven(key) && !hasDefault(key));
  return [
    ...unknown.map((key) => `executor_config.${key} is ignored${suggestKey(key, known)}`),
    ...missing.map((key) => `executor_config.${key} is missing, so every run will fail`),
    ...(executor === 'kubernetes' && !runsOutsideNodes({ executor, executorConfig })
      ? ['executor_config has neither image nor template, so every run will fail']
      : []),
    ...(executor === 'shell' || executor === 'container'
      ? [...commandWarnings(config, isForWindows(job)), ...maskWarnings(job)]
      : []),
    ...(executor === 'http' ? requestWarnings(config) : []),
    ...[...(executorKeys.get(executor) ?? [])].flatMap(([name, { type }]) => {
      const warning = type && config[name] && valueWarnings[type]?.(config[name], name, executor);
      return warning ? `executor_config.${name} ${warning}` : [];
    }),
  ];
}

/** Suggests the first executor that knows all settings of the job. */
function noExecutor(keys: readonly string[]): string {
  const [meant = 'shell'] = [...configKeys].find(([, known]) => keys.every((key) => known.includes(key))) ?? [];
  const purpose = meant === 'shell' ? 'To run a command' : 'To use its executor_config';
  return `the job has no executor, so every run will fail. ${purpose}, set "executor": "${meant}"`;
}

function suggestKey(key: string, known: readonly string[]): string {
  const nearest = findNearest(key, known);
  return nearest === undefined ? `: known keys are ${known.join(', ')}` : `: did you mean ${nearest}?`;
}

/**
 * Without one of these characters, a command is never cut off at a shell operator, and can always be split into words.
 */
const signs = /[\\'"`();&|<>]/;

function* commandWarnings(config: StringMap, isWindows: boolean): Generator<string> {
  const { command = '', shell = '' } = config;
  if (isUnknownShell(shell)) {
    yield `executor_config.shell ${JSON.stringify(shell)} is not a known shell, so the command runs without a shell: use "true", the name of a shell such as bash, or a path`;
  }
  if ((interpreterOf(config) ?? shellWordsOf(config)) === null && !isWindows) {
    if (signs.test(command)) yield* splitWarnings(command);
    if (shell === '') yield* expansionWarnings(command);
  } else if (shellLineOf(config) !== null && hasUrlInBackground(command)) {
    yield 'the & in the URL makes the shell run the command in the background, so every run succeeds: put quotes around the URL';
  }
}

/** A copy of a job from a crontab has the marks of the hidden passwords, but not the passwords. */
function* maskWarnings({ executorConfig, metadata }: CheckedJob): Generator<string> {
  // In the job of the crontab line itself, the server restores them.
  if (metadata?.[crontabKey] !== undefined) return;
  const { command = '', env = '', env_json: json = '' } = executorConfig ?? {};
  if (hasHiddenPassword(command) || [...env.split(','), json].some(hasHiddenPassword)) {
    yield `executor_config contains ${HIDDEN} in place of a password. If this is a copy of another job, enter the password, or use env_secrets`;
  }
}

/** Warnings for a command that runs without a shell. */
function* splitWarnings(command: string): Generator<string> {
  const split = splitCommand(command);
  const operators = detectShellOperators(command);
  if (!split.ok)
    yield `the command can't be split into words, so every run will fail. To run it in a shell, set "shell": "true"`;
  else if (operators !== 'none') {
    const dropped = JSON.stringify(split.rest.slice(0, 60));
    const advice =
      operators === 'background'
        ? `put quotes around the argument with the &, or set "shell": "true" to run the command in a shell`
        : `to run the whole command in a shell, set "shell": "true"`;
    yield `the command ends before ${dropped}, which is ignored: ${advice}`;
  }
}

function* expansionWarnings(command: string): Generator<string> {
  const first = splitCommand(command).ok ? findExpansion(command) : null;
  if (first === null) return;
  yield `${JSON.stringify(first.slice(0, 60))} is not expanded, because the command runs without a shell. To expand it, set "shell": "true"; if this is intended, set "shell": "false"`;
}

/** Warns about values that the http executor ignores, or that make every run fail. */
function* requestWarnings(config: StringMap): Generator<string> {
  const { url = '', headers = '', expectCode = '' } = config;
  if (url !== '' && !url.startsWith('${') && !/^https?:\/\/[^/]/i.test(url)) {
    yield `executor_config.url must start with http:// or https:// and a host; otherwise every run will fail`;
  }
  if (!isHeaderList(headers)) {
    const example = JSON.stringify([headers.includes(':') && !/["[{]/.test(headers) ? headers : 'Name: value']);
    yield `executor_config.headers is not a JSON array of headers and is ignored: did you mean ${example}?`;
  }
  if (redirectModeOf(config) === null) yield `${redirectModeError(config)}; every run will fail`;
  const codes = expectCode.replace(/,$/, '').split(',');
  if (expectCode !== '' && !codes.every((code) => /^(?:[1-9]\d\d|[1-5]xx)$/i.test(code.trim()))) {
    yield `executor_config.expectCode must be a list of statuses such as 200,204 or 2xx, but is ${JSON.stringify(expectCode)}. Responses that match no entry count as failures`;
  }
}

/** Returns the rest of a sentence that begins with the key. Null if the value is fine. */
type ValueWarning = (value: string, key: string, executor: string) => string | null;

const valueWarnings: Readonly<Partial<Record<ValueType, ValueWarning>>> = {
  seconds(value, _, executor) {
    if (value.includes('${') || parseGoInteger(value).ok) return null;
    const seconds = Math.ceil((durationMsOf(value) ?? 30_000) / 1_000);
    const effect = executor === 'http' ? 'is ignored' : 'makes every run fail';
    return `${effect}, because it must be a number of seconds, such as ${seconds}`;
  },
  flag: (value) => (parseGoBool(value).ok ? null : 'is ignored, because it must be true or false'),
  exactFlag: (value, key) =>
    value !== 'true' && /^(?:true|yes|on|1)$/i.test(value)
      ? `is ${JSON.stringify(value)}, which counts as false: set "${key}": "true"`
      : null,
  presence: (value) =>
    /^(?:false|no|off|0)$/i.test(value)
      ? `is ${JSON.stringify(value)}, but any value turns it on: remove this key`
      : null,
};

function isHeaderList(text: string): boolean {
  if (text === '') return true;
  try {
    const headers: unknown = JSON.parse(text);
    return Array.isArray(headers) && headers.every((header) => typeof header === 'string' && header.includes(':'));
  } catch {
    return false;
  }
}

function* scheduleWarnings(job: CheckedJob, rules: JobRules, nowMs: WallMs): Generator<string> {
  const { schedule } = job;
  if (!hasDueTimes(schedule)) return;
  const startMs = wallMs(Math.max(nowMs, periodOf(job).firstMs - 1));
  const [firstDueMs] = rules.dueTimes(job, nowMs, startMs);
  if (firstDueMs === undefined && rules.scheduleError(job) === null)
    yield `the schedule ${JSON.stringify(schedule)} has no future run times, so the job will not run`;
  if (schedule.startsWith('@')) return;
  const isValid = (meant: string): boolean => rules.scheduleError({ ...job, schedule: meant }) === null;
  yield* findScheduleMistakes(schedule, { isValid, today: Math.floor(nowMs / 1000 / SECONDS_PER_DAY) });
}

function clockChangeWarnings(job: CheckedJob, rules: JobRules, nowMs: WallMs): readonly string[] {
  if (job.clockChange !== null || rules.affectingClockChange(job, nowMs) === null) return [];
  return [
    'the job is skipped or runs twice when daylight saving time begins or ends. To run it once, set "clock_change": "once"; if this is intended, set "clock_change": "wall_clock"',
  ];
}

function untaggedWarnings(
  tags: StringMap | null,
  all: readonly StringMap[],
  untagged: () => UntaggedRule,
): readonly string[] {
  const nodes = all.filter((own) => own[outboundTag] === undefined);
  if (Object.keys(tags ?? {}).length > 0 || nodes.length < 2 || untagged() !== 'all') return [];
  const region = nodes[0]?.region ?? 'global';
  return [
    `the job has no tags, so it runs on all ${nodes.length} nodes. To run it on one of them, add the tag region=${region}:1`,
  ];
}

function tagWarnings(tags: StringMap | null, nodes: readonly StringMap[]): readonly string[] {
  const wanted = selectorOf(tags);
  if (wanted.count <= 0)
    return ['the number of nodes in a tag must be greater than 0; otherwise the job runs on no node'];
  const miscounted = Object.entries(tags ?? {}).find(([, written]) => hasCountInside(written));
  if (miscounted !== undefined)
    return [
      `only the first value in ${miscounted.join('=')} is used, and its number of nodes is ignored: write one number at the end, as in "web or api:1"`,
    ];
  const problem = kubernetesProblem(wanted, nodes);
  if (problem !== null) return [problem];
  const mismatch = describeCaseMismatch(wanted, nodes);
  const warnings = mismatch === null ? [] : [`${mismatch}, so the job does not run there: tags are case-sensitive`];
  if (wanted.conditions.length === 0 || nodes.some((own) => wanted.matches(own))) return warnings;
  return [
    ...warnings,
    `no running node has the tags ${wanted.describe(', ')}, so the job will not run until there is such a node${spellingHints(wanted, nodes)}`,
  ];
}

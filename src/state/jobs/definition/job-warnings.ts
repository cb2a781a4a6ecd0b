import type { StringMap } from '../../../common/string-map.ts';
import { wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { SECONDS_PER_DAY } from '../../../encoding/calendar.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { calendarEndWarning } from '../../../schedule/calendars.ts';
import { hasDueTimes, hasFixedDueTimes } from '../../../schedule/kinds.ts';
import { inboundRemarks } from '../../inbound/job-warnings.ts';
import { type NodeSelector, selectorOf } from '../../nodes/node-selector.ts';
import { spellingHints } from '../../nodes/tag-spellings.ts';
import { neededTags } from '../../nodes/targets.ts';
import { describeCaseMismatch, findLeftOutAgents, kubernetesProblem } from '../../nodes/unmatched-nodes.ts';
import { namesDefault, recipientSourceOf } from '../../notifications/job-recipients.ts';
import { alarmEvents, type NotifyPolicy, type ReportedEvent } from '../../notifications/notify-policy.ts';
import { mailAddressesIn, readAddresses, readRecipient } from '../../notifications/recipients.ts';
import { describeRetiredUrl } from '../../notifications/retired-urls.ts';
import { findUnusedKeys } from '../../runs/entrance/unused-keys.ts';
import { periodOf } from '../../runs/timing/period.ts';
import { findReferencedSecrets } from '../../secrets/stored-secrets.ts';
import type { UntaggedRule } from '../../settings/records.ts';
import { configKeys } from '../executor-keys.ts';
import { keyOf } from '../job-fields.ts';
import { jobLimits } from '../limits.ts';
import { paramsOf } from '../params.ts';
import type { JobDefinition } from '../records.ts';
import { usesLastSuccess } from './counted-days.ts';
import { hoursNotes } from './hours-notes.ts';
import { findRefusals, hasNoDueTime, type RefusalContext } from './job-refusals.ts';
import { monthNote } from './month-notes.ts';
import { placeholderRemarks } from './placeholder-warnings.ts';
import { type Remark, remarks } from './remarks.ts';
import { findScheduleMistakes } from './schedule-warnings.ts';
import { interpreterOf } from './script-config.ts';
import { findExpansion, isForWindows, shellWordsOf, splitCommand } from './shell-config.ts';
import { exclusionNotes, unknownValueNotes } from './tag-notes.ts';
import { zoneNote } from './time-notes.ts';
import { findMeantSetting, unknownSettingsOf } from './unknown-keys.ts';

export interface WarningContext extends RefusalContext {
  /** Unlike `nodes`, this includes the nodes that are down. Undefined if they aren't known. */
  readonly allNodes?: readonly StringMap[] | null | undefined;
  readonly hasSecret?: ((name: string) => boolean) | undefined;
  /** Whether a secret exists, but is not a key of Standard Webhooks. */
  readonly isUnusableKey?: ((name: string) => boolean) | undefined;
  readonly hasVariable?: ((name: string) => boolean) | undefined;
  readonly hasWebhook?: ((name: string) => boolean) | undefined;
  /** Returns where jobs without tags run. Undefined if not known. */
  readonly untagged?: (() => UntaggedRule) | undefined;
  /** Whether the servers can send email. Undefined if not known. */
  readonly hasMailServer?: boolean | undefined;
  /** Whether the cluster has default recipients. Undefined if not known. */
  readonly hasDefaultRecipients?: boolean | undefined;
}

export const jobWarnings = (job: JobDefinition, context: WarningContext): readonly string[] =>
  locateWarnings(job, context).map(({ text }) => text);

/** Returns the warnings and notes about a job that may be saved. */
export const locateWarnings = (
  job: JobDefinition,
  context: WarningContext,
  refusals = findRefusals(job, context),
): readonly Remark[] => [
  ...refusals.flatMap(({ field, text, isAcceptedByDkron }) =>
    remarks(isAcceptedByDkron ? 'acceptedMistake' : 'storedMistake', field, text),
  ),
  ...placeholderRemarks(job, context.hasVariable),
  ...settingRemarks(job),
  ...timeRemarks(job, context),
  ...nodeRemarks(job, context),
  ...findUnusedKeys(job).flatMap(({ key, text, isHarmless }) => (isHarmless ? remarks('unusedKey', key, text) : [])),
  ...retiredUrlNotes(job),
  ...alertRemarks(job, context),
  ...inboundRemarks(job, context.isUnusableKey),
  ...missingSecretWarnings(job, context),
];

/**
 * Returns the warnings about what a stored job needs and the cluster lacks, such as a secret. Unlike the others, they
 * can become true or false without an edit. Most about the schedule and the tags are left out, because the next runs
 * and the problems of the job show them.
 */
export function clusterWarnings(job: JobDefinition, context: WarningContext): readonly Remark[] {
  const anywhere = new Set(jobWarnings(job, { rules: context.rules, nowMs: context.nowMs, nodes: null }));
  return locateWarnings(job, context).filter(
    ({ name, text, field }) => name === 'leftOutAgents' || (!anywhere.has(text) && !/^(?:schedule|tags)/.test(field)),
  );
}

function* settingRemarks(job: JobDefinition): Generator<Remark> {
  const { executor } = job;
  const config = job.executorConfig ?? {};
  const known = configKeys.get(executor) ?? [];
  const field = 'executor_config';
  for (const key of unknownSettingsOf(job).filter((one) => findMeantSetting(one, executor) === undefined))
    yield* remarks('unrelatedKey', field, `executor_config.${key} is ignored: known keys are ${known.join(', ')}`);
  if (known.includes('debug') && /^(?:false|no|off|0)$/i.test(config.debug ?? ''))
    yield* remarks(
      'debugIsOn',
      field,
      `executor_config.debug is ${JSON.stringify(config.debug)}, but any value turns it on: remove this key`,
    );
  if (executor !== 'shell' && executor !== 'container') return;
  yield* remarks('notExpanded', field, isForWindows(job) ? null : expansionWarning(config));
}

function expansionWarning(config: StringMap): string | null {
  const { command = '', shell = '' } = config;
  const first = shell === '' ? findExpansion(command) : null;
  if (first === null || (interpreterOf(config) ?? shellWordsOf(config)) !== null || !splitCommand(command).ok)
    return null;
  return `${JSON.stringify(first.slice(0, 60))} is not expanded, because the command runs without a shell. To expand it, set "shell": "true"; if this is intended, set "shell": "false"`;
}

function* timeRemarks(job: JobDefinition, context: WarningContext): Generator<Remark> {
  const { rules, nowMs, nodes, calendarDays } = context;
  if (job.parentJob === '') yield* scheduleRemarks(job, context);
  else yield* remarks('ignoredSchedule', 'schedule', ignoredScheduleWarnings(job));
  yield* remarks('surprisingZone', 'timezone', zoneNote(job.timezone));
  if (job.timezone === 'Local' && nodes?.length !== 1)
    yield* remarks(
      'surprisingZone',
      'timezone',
      'timezone: Local means the default time zone of the cluster, not that of each node',
    );
  yield* remarks('outsideHours', 'hours', hoursNotes(job, rules, nowMs));
  yield* remarks('shortRetention', 'retention', retentionNote(job, context));
  if (job.latestOnly === true && paramsOf(job).length > 0 && !usesLastSuccess(job))
    yield* remarks(
      'latestOnlyParams',
      'latest_only',
      'latest_only ignores parameters: a success makes all earlier runs unnecessary, also those with other values',
    );
  for (const name of [...(job.calendars?.except ?? []), ...(job.calendars?.only ?? [])]) {
    const days = calendarDays?.(name);
    if (days !== undefined) yield* remarks('calendarEnds', 'calendars', calendarEndWarning(name, days, nowMs) ?? null);
  }
}

function* scheduleRemarks(job: JobDefinition, { rules, nowMs }: WarningContext): Generator<Remark> {
  const { schedule } = job;
  if (!hasDueTimes(schedule)) return;
  const startMs = wallMs(Math.max(nowMs, periodOf(job).firstMs - 1));
  const [firstDueMs] = rules.dueTimes(job, nowMs, startMs);
  // A cron expression that is never due by itself is refused.
  const isAccepted = (): boolean =>
    schedule.startsWith('@') || rules.next({ ...job, calendars: null, hours: null }, nowMs, startMs) !== null;
  if (firstDueMs === undefined && rules.scheduleError(job) === null && isAccepted())
    yield* remarks('noDueTime', 'schedule', hasNoDueTime(schedule));
  if (schedule.startsWith('@')) return;
  const isValid = (meant: string): boolean => rules.scheduleError({ ...job, schedule: meant }) === null;
  const today = Math.floor(nowMs / 1000 / SECONDS_PER_DAY);
  yield* remarks('doubtfulSchedule', 'schedule', findScheduleMistakes(schedule, { isValid, today }));
  yield* remarks('monthsWithoutRun', 'schedule', monthNote(job, rules, nowMs));
}

/** Dkron's clients often send a schedule beside `parent_job`, so only jobs with `after` get this warning. */
function ignoredScheduleWarnings({ after, schedule, parentJob }: JobDefinition): readonly string[] {
  if ((after ?? null) === null || schedule === '' || !hasDueTimes(schedule)) return [];
  return [
    `schedule is ignored, so the job runs after each run of ${parentJob}. To run it only at these times, give the schedule to a further job, and add that job to after`,
  ];
}

/** The number of due times from which the frequency of a job is estimated. */
const SAMPLED_RUNS = 100;

function retentionNote(job: JobDefinition, { rules, nowMs }: WarningContext): string | null {
  const { age = null, count = null } = job.retention ?? {};
  const kept = jobLimits.maxRetentionCount;
  if (age === null || count !== kept || job.parentJob !== '' || !hasFixedDueTimes(job.schedule)) return null;
  let dueMs = nowMs;
  for (let runs = 0; runs < SAMPLED_RUNS; runs += 1) {
    const next = rules.next({ ...job, startsAt: null }, nowMs, dueMs);
    if (next === null || wallMsOfInstant(next) <= dueMs) return null;
    dueMs = wallMsOfInstant(next);
  }
  const needed = Math.ceil((SAMPLED_RUNS * (goDurationMs(age) ?? 0)) / (dueMs - nowMs));
  return needed > kept ? `retention: only the latest ${kept} attempts are kept, of about ${needed} in ${age}` : null;
}

function* nodeRemarks(job: JobDefinition, context: WarningContext): Generator<Remark> {
  const { nodes, untagged } = context;
  if (job.placement === 'parent' && Object.keys(job.tags ?? {}).length > 0)
    yield* remarks(
      'ignoredTags',
      'tags',
      'tags select no nodes, because a job with placement: parent runs wherever its parent ran',
    );
  if (nodes === null || job.heartbeat !== null || job.placement === 'parent') return;
  const selector = selectorOf(neededTags(job));
  yield* unmatchedRemarks(selector, nodes, context.allNodes ?? nodes);
  yield* remarks('leftOutAgents', 'tags', leftOutNote(findLeftOutAgents(selector, nodes)));
  if (selector.hasWords) {
    yield* remarks('unknownTagValue', 'tags', unknownValueNotes(selector, nodes));
    yield* remarks(
      'exclusionScope',
      'tags',
      exclusionNotes(selector, nodes, job.perNode === true ? 'all' : untagged?.()),
    );
  }
}

/** `--strict` judges the files, so a host that is only down gives no warning. */
function* unmatchedRemarks(
  wanted: NodeSelector,
  running: readonly StringMap[],
  all: readonly StringMap[],
): Generator<Remark> {
  if (wanted.count <= 0) return;
  const problem = kubernetesProblem(wanted, all);
  yield* remarks('noNode', 'tags', problem);
  if (problem !== null) return;
  const mismatch = describeCaseMismatch(wanted, all);
  if (mismatch !== null)
    yield* remarks('noNode', 'tags', `${mismatch}, so the job does not run there: tags are case-sensitive`);
  if (wanted.conditions.length === 0 || running.some((own) => wanted.matches(own))) return;
  const text = `no running node has the tags ${wanted.describe(', ')}, so the job will not run until there is such a node${spellingHints(wanted, all)}`;
  yield* remarks(all.some((own) => wanted.matches(own)) ? 'nodeAway' : 'noNode', 'tags', text);
}

const NAMED_AGENTS = 3;

/** No problem shows these hosts, because the job succeeds on all others. */
function leftOutNote(names: readonly string[]): string | null {
  if (names.length === 0) return null;
  const more = names.length > NAMED_AGENTS ? ` and ${names.length - NAMED_AGENTS} more` : '';
  return `the job doesn't run on ${names.slice(0, NAMED_AGENTS).join(', ')}${more}, because built-in tags such as dc don't select outbound agents. To include them, use a tag of your own, such as kind=db`;
}

function retiredUrlNotes({ notify, processors, executorConfig }: JobDefinition): readonly Remark[] {
  const ofProcessors = Object.values(processors ?? {}).flatMap((config) => Object.values(config ?? {}));
  return [
    ...remarks('retiredUrl', 'notify', describeRetiredUrl(notify?.to ?? [])),
    ...remarks('retiredUrl', 'processors', describeRetiredUrl(ofProcessors)),
    ...remarks('retiredUrl', 'executor_config', describeRetiredUrl(Object.values(executorConfig ?? {}))),
  ];
}

function missingSecretWarnings(job: JobDefinition, { hasSecret }: WarningContext): readonly Remark[] {
  const missing = findReferencedSecrets(job).filter((name) => hasSecret?.(name) === false);
  return missing.flatMap((secret) => {
    const isOfTrigger = secret === job.trigger?.secret;
    const ofRuns = Object.values(job.envSecrets ?? {}).includes(secret) ? 'env_secrets' : 'executor_config';
    const effect = isOfTrigger ? 'every webhook will be refused' : 'every run will fail';
    const text = `the secret ${secret} does not exist, so ${effect}. To create it: carillon secrets set ${secret}`;
    return remarks('missingInCluster', isOfTrigger ? 'trigger' : ofRuns, text).map((remark) => ({ ...remark, secret }));
  });
}

function* alertRemarks(job: JobDefinition, context: WarningContext): Generator<Remark> {
  const { hasWebhook, hasMailServer, hasDefaultRecipients } = context;
  yield* remarks('ignoredRecipient', 'notify', recipientWarnings(job));
  if (job.notify !== null) yield* remarks('unheardEvent', 'notify', unheardWarnings(job.notify));
  yield* remarks('unheardEvent', 'notify', usageWarnings(job));
  if (hasWebhook !== undefined) yield* remarks('missingInCluster', 'notify', webhookWarnings(job, hasWebhook));
  if (hasMailServer === false) yield* remarks('noMailServer', 'notify', mailWarnings(job));
  // For jobs that aren't meant to notify anybody, there is one hint in `carillon status`.
  if (hasDefaultRecipients !== false || recipientSourceOf(job) !== 'default') return;
  const remedy = 'set notify.to, or the default recipients in Settings';
  if (job.notify !== null) yield* remarks('noRecipient', 'notify', `notify has no recipient: ${remedy}`);
  else if (job.heartbeat !== null)
    yield* remarks('noHeartbeatRecipient', 'notify', `nobody is notified if a ping is missing: ${remedy}`);
}

/** Warns about limits for memory and processor time that are ignored, because only shell jobs are measured. */
const usageWarnings = ({ executor, notify }: JobDefinition): readonly string[] =>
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

type NotifiedPeople = Pick<JobDefinition, 'ownerEmail' | 'notify'>;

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

function recipientWarnings({ ownerEmail, notify, processors }: JobDefinition): readonly string[] {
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

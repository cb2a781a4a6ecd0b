import { assertNever } from '../../../common/assert.ts';
import type { StringMap } from '../../../common/string-map.ts';
import type { Instant, WallMs } from '../../../common/units.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import type { ZonedInstant } from '../../../encoding/json-time.ts';
import type { Calendar } from '../../../schedule/calendars.ts';
import { readHours } from '../../../schedule/hours/read-hours.ts';
import type { ScheduleSpec } from '../../../schedule/schedule.ts';
import type { ClockChangeRule } from '../../../schedule/zone-table.ts';
import { findInboundError } from '../../inbound/job-rules.ts';
import { DEFAULT, NOBODY } from '../../notifications/job-recipients.ts';
import { readRecipient } from '../../notifications/recipients.ts';
import type { ConfigKey } from '../executor-keys.ts';
import { executorKeys } from '../executor-keys.ts';
import { executorsWithEnvironment, runsOutsideNodes } from '../executors.ts';
import { perNodeError } from '../instances/key-rules.ts';
import { endOfHours, type FieldType, jobFields, keyOf, leastOf, namedFields, type Part } from '../job-fields.ts';
import { jobLimits } from '../limits.ts';
import { declarationError, getParamVariableName, unattendedError } from '../params.ts';
import { readContainerConfig } from './container-config.ts';
import { usesLastSuccess } from './counted-days.ts';
import type { JobDraft } from './job-json.ts';
import { isJobName, nameError } from './job-names.ts';
import { readKubernetesConfig } from './kubernetes-config.ts';
import { isForWindows, largestExitCodes, parseMemoryLimit } from './shell-config.ts';

/** The fields of a job that determine its due times. */
export interface Timing extends ScheduleSpec {
  readonly name: string;
  readonly startsAt: Instant | null;
}

/** A group of jobs that have the same due times. `timing` is the result of `timingText`. */
export interface TimedJobs {
  readonly timing: string;
  /** The job's name, if the due times depend on it. Otherwise empty. */
  readonly name: string;
  readonly count: number;
}

/** A time that matches the schedule but is skipped, for example because of a calendar. */
export interface LeftOutTime extends ZonedInstant {
  /** Null if daylight saving time skips it. */
  readonly calendar: string | null;
  /** Set if the job's `hours` leave it out instead. */
  readonly isOutsideHours?: true;
  /** If they leave out several times in a row, these are one entry, and this is the last of them. */
  readonly until?: ZonedInstant;
}

export interface PreviewRange {
  readonly after: Instant;
  readonly count: number;
  /** When the job expires. Undefined if it doesn't. */
  readonly expiresAt?: Instant | null;
}

export type Preview =
  | { readonly ok: true; readonly dueTimes: readonly ZonedInstant[]; readonly leftOut: readonly LeftOutTime[] }
  | { readonly ok: false; readonly error: string };

/**
 * The wording of error messages: that of Dkron, which clients of its API may expect, or plain words, with the key, its
 * value and an example.
 */
export type Wording = 'dkron' | 'plain';

/** Settings of the cluster on which due times depend. */
export interface PlannedTimes {
  /** The days of calendars, by their names. */
  readonly calendars: ReadonlyMap<string, StringMap>;
  readonly timezone?: string | undefined;
  readonly clockChange?: ClockChangeRule | undefined;
}

/**
 * Validation that depends on schedules, time zones and executors. Methods ending in `Error` return null if the value is
 * valid.
 */
export interface JobRules {
  /**
   * Returns the parser's error message, without the prefix `can't parse job schedule: `. Null if the schedule is valid.
   */
  scheduleError(timing: Pick<Timing, 'name' | 'schedule' | 'timezone'>, wording?: Wording): string | null;
  /** Returns the days of a calendar as numbers of days since 1970-01-01. */
  calendarDays(name: string): Calendar;
  /** The time zone of jobs that don't specify one. */
  defaultTimezone(): string;
  /** The rule of jobs without `clock_change`. */
  defaultClockChange(): ClockChangeRule;
  /** Upgrading from 0.13: see `ZoneSource`. */
  hasEarlierRules?(): boolean;
  /** Returns Go's error message if the time zone is unknown. Otherwise, returns null. */
  timezoneError(timezone: string): string | null;
  /** Parses a Go duration into nanoseconds. Null if it is invalid. */
  duration(text: string): bigint | null;
  /** Returns what is wrong with this value of `mem_limit`, or null if it is valid. */
  memoryLimitError(text: string): string | null;
  /**
   * Returns an error message that continues a sentence starting with `success_codes`, or null if the value is valid.
   */
  successCodesError(text: string, largest: number): string | null;
  /** Returns the next run for display, or null if there is none. `@every` intervals are counted from `anchorMs`. */
  next(timing: Timing, anchorMs: WallMs, nowMs: WallMs): Instant | null;
  /**
   * Returns up to `count` due times after `range.after`, or the parser's error. Due times of cron schedules have the
   * UTC offset of the schedule's time zone. All other due times have that of the job's time zone. `@every` intervals
   * are counted from `anchorMs`. The last possible year is 9999.
   */
  preview(timing: Timing, anchorMs: WallMs, range: PreviewRange): Preview;
  /**
   * Returns all due times after `afterMs`, including those before the job's `startsAt`. Empty if the schedule is
   * invalid.
   */
  dueTimes(timing: Omit<Timing, 'startsAt'>, anchorMs: WallMs, afterMs: WallMs): Iterable<WallMs>;
  /**
   * Adds to `counts` how often these jobs are due in each minute, starting at `fromMs`. Returns the number of due times
   * that were computed. Each takes about 1 µs.
   */
  addDueMinutes(counts: Float64Array, jobs: TimedJobs, fromMs: WallMs): number;
  /** Returns a copy of these rules that uses settings which aren't stored yet. */
  withSettings(planned: PlannedTimes): JobRules;
  /** Returns the UTC offset in seconds, positive east of Greenwich. An empty time zone means UTC. */
  offsetSeconds(timezone: string, at: Instant): number;
}

/** An invalid value in a job. */
export interface JobError {
  /** The path of the value, such as `executor_config.timeout`. */
  readonly field: string;
  readonly message: string;
}

/** Adds the field to an error message. Null if there is no error. */
const at = (field: string, message: string | null): JobError | null => (message === null ? null : { field, message });

/**
 * Returns the first validation error, or null if the job is valid. Dkron's checks come first, in its order and with its
 * messages.
 */
export function findJobError(job: JobDraft, rules: JobRules, wording: Wording = 'dkron'): JobError | null {
  const isPlain = wording === 'plain';
  return (
    at('name', nameError(job.name)) ??
    at('parent_job', job.parentJob === job.name ? 'the job can not have itself as parent' : null) ??
    at('schedule', scheduleError(job, rules, wording)) ??
    at('concurrency', concurrencyError(job.concurrency, isPlain)) ??
    at('concurrency', job.concurrency === 'allow' && usesLastSuccess(job) ? overlappingPeriods : null) ??
    at('timezone', timezoneError(job.timezone, rules, isPlain)) ??
    (job.executor === 'shell' ? shellError(job, rules, isPlain) : null) ??
    (job.executor === 'container' ? containerError(job.executorConfig ?? {}) : null) ??
    (runsOutsideNodes(job) ? kubernetesError(job.executorConfig ?? {}) : null) ??
    findInboundError(job) ??
    ownFieldError(job, { duration: (text) => rules.duration(text), isPlain })
  );
}

const overlappingPeriods = `with \${run.last_success}, runs that overlap would work on the same period: set concurrency: queue`;

/** Like `findJobError`, but returns only the message. */
export const validateJob = (job: JobDraft, rules: JobRules, wording?: Wording): string | null =>
  findJobError(job, rules, wording)?.message ?? null;

/** Completes a message with the invalid value. */
const withValue = (message: string, value: unknown): string => `${message}, but is ${JSON.stringify(value)}`;

function timezoneError(timezone: string, rules: JobRules, isPlain: boolean): string | null {
  const error = timezone === '' ? null : rules.timezoneError(timezone);
  return error === null || !isPlain ? error : withValue('timezone must be a name such as Europe/Berlin', timezone);
}

// These have their own module, so that a thread can check a name without loading all other rules.
export { isJobName, isJobOrInstanceName, nameError } from './job-names.ts';

function scheduleError(job: JobDraft, rules: JobRules, wording: Wording): string | null {
  if (job.schedule === '' && (job.parentJob !== '' || job.after !== null || job.trigger !== null)) return null;
  if (job.schedule.trim() === '' && wording === 'plain' && job.parentJob === '' && job.after === null)
    return 'the job has no schedule. To run it only on request, set "schedule": "@manually"';
  const error = rules.scheduleError(job, wording);
  return error === null ? null : `can't parse job schedule: ${error}`;
}

function shellError(job: JobDraft, rules: JobRules, isPlain: boolean): JobError | null {
  const errorOf = (field: string, { type }: ConfigKey, value: string): string | null => {
    if (type === 'duration' && rules.duration(value) === null)
      return isPlain
        ? withValue(`${field} must be a duration such as 90s or 1h30m`, value)
        : 'Error parsing job timeout value';
    const ofSize = type === 'size' ? rules.memoryLimitError(value) : null;
    if (ofSize !== null)
      return isPlain
        ? withValue(`${field} must be a size such as 512MB or 2GB`, value)
        : `Error parsing job memory limit value: ${ofSize}`;
    if (type !== 'exitCodes') return null;
    const ofCodes = rules.successCodesError(value, largestExitCodes[isForWindows(job) ? 'windows' : 'unix']);
    return ofCodes === null ? null : `${field} ${ofCodes}`;
  };
  for (const [name, key] of executorKeys.get('shell') ?? []) {
    const value = job.executorConfig?.[name] ?? '';
    if (value === '') continue;
    const field = `executor_config.${name}`;
    const error = at(field, errorOf(field, key, value));
    if (error !== null) return error;
  }
  return null;
}

/**
 * Without an image, `container` may be the name of a plugin, so the job is accepted. A warning points out the missing
 * image.
 */
function containerError(config: StringMap): JobError | null {
  const read = (config.image ?? '') === '' ? null : readContainerConfig(config);
  return read === null || read.ok ? null : settingError(read.error);
}

function kubernetesError(config: StringMap): JobError | null {
  const read = readKubernetesConfig(config);
  return read.ok ? null : settingError(read.error);
}

/** `error` starts with the name of the key. */
const settingError = (error: string): JobError => ({
  field: `executor_config.${error.split(/\W/, 1)[0]}`,
  message: `executor_config.${error}`,
});

interface OwnRules extends Pick<JobRules, 'duration'> {
  readonly isPlain: boolean;
}

const ownFields = namedFields.filter(({ unset }) => unset !== undefined);

/** Checks the fields that only Carillon has. Returns the first error or null. */
function ownFieldError(job: JobDraft, rules: OwnRules): JobError | null {
  for (const { property, key, type } of ownFields) {
    const value = job[property];
    if (value === null || value === '') continue;
    const error = valueError(key, type, value, rules) ?? ruleError(job, property, rules);
    if (error !== null) return error;
  }
  return null;
}

/** Checks rules that the field's type can't express, such as dependencies on other fields. */
function ruleError(job: JobDraft, property: keyof JobDraft, rules: OwnRules): JobError | null {
  switch (property) {
    case 'pool':
      return at('pool', poolNameError(job.pool ?? ''));
    case 'placement':
      return at('placement', placementError(job));
    case 'perNode':
      return at('per_node', job.perNode === true ? perNodeError(job) : null);
    case 'hours': {
      const read = readHours(job.hours ?? '');
      return at('hours', 'error' in read ? read.error : null);
    }
    case 'runTimeout': {
      const lacksHours = job.runTimeout === endOfHours && !job.hours;
      return at('run_timeout', lacksHours ? `run_timeout "${endOfHours}" requires hours, such as "22:00-05:00"` : null);
    }
    case 'queueLimit':
      return at('queue_limit', job.concurrency === 'queue' ? null : 'queue_limit requires concurrency "queue"');
    case 'retry':
      return at('retry.max_interval', retryError(job, rules));
    case 'notify':
      return notifyError(job, rules);
    case 'envSecrets':
      return at('env_secrets', envSecretsError(job));
    case 'params':
      return at('params', paramsError(job));
    case 'after':
      return at('after.jobs', afterError(job)) ?? at('after.offsets', offsetsError(job));
    default:
      return null;
  }
}

function placementError(job: JobDraft): string | null {
  if (job.placement !== 'parent') return null;
  if (job.parentJob === '' && job.after === null)
    return 'placement "parent" requires a parent: set after, or remove placement';
  return runsOutsideNodes(job) ? 'placement "parent" has no effect on a Kubernetes Job: remove it' : null;
}

const NS_PER_MS = 1_000_000n;

/** Returns an error if `value` isn't valid for the field called `name`. Otherwise, returns null. */
function valueError(name: string, type: FieldType, value: unknown, rules: OwnRules): JobError | null {
  if (type.kind === 'parts') return partsError(name, type.parts, value as Readonly<Record<string, unknown>>, rules);
  if (type.kind === 'partsList') {
    const items = value as readonly Readonly<Record<string, unknown>>[];
    if (items.length > type.most) return at(name, `${name} can have at most ${type.most} entries`);
    for (const item of items) {
      const error = partsError(name, type.parts, item, rules);
      if (error !== null) return error;
    }
    return null;
  }
  const error = typeError(name, type, value, rules);
  const isSimple = type.kind === 'integer' || type.kind === 'choice' || type.kind === 'duration';
  return at(name, error === null || !isSimple || !rules.isPlain ? error : withValue(error, simple(value)));
}

const simple = (value: unknown): unknown => (typeof value === 'bigint' ? Number(value) : value);

type PlainType = Exclude<FieldType, { readonly kind: 'parts' | 'partsList' }>;

function typeError(name: string, type: PlainType, value: unknown, rules: OwnRules): string | null {
  switch (type.kind) {
    case 'integer':
      if (type.most === undefined) return null;
      return isWithin(value as bigint, 1, type.most) ? null : `${name} must be from 1 to ${type.most}`;
    case 'choice':
      return type.of.includes(value as string) ? null : `${name} must be ${choiceOf(type.of)}`;
    case 'texts': {
      const unknown = (value as readonly string[]).find((text) => type.of?.includes(text) === false);
      return unknown === undefined
        ? null
        : `${name} must only contain ${type.of?.join(', ')}, but contains ${JSON.stringify(unknown)}`;
    }
    case 'duration': {
      if (value === type.word) return null;
      const given = rules.duration(value as string);
      const isInside = given !== null && isWithin(given, type.leastMs, type.mostMs, NS_PER_MS);
      return isInside ? null : `${name} must be a duration such as 90s or 1h30m, ${boundsOf(type)}`;
    }
    case 'text':
    case 'flag':
    case 'time':
    case 'textMap':
    case 'textMaps':
      return null;
    default:
      return assertNever(type);
  }
}

function partsError(
  name: string,
  parts: Readonly<Record<string, Part>>,
  values: Readonly<Record<string, unknown>>,
  rules: OwnRules,
): JobError | null {
  for (const [part, { type }] of Object.entries(parts)) {
    const held = values[part] ?? null;
    const error = held === null ? null : valueError(`${name}.${keyOf(part)}`, type, held, rules);
    if (error !== null) return error;
  }
  return null;
}

const isWithin = (value: bigint, least: number, most = Number.MAX_SAFE_INTEGER, unit = 1n): boolean =>
  value >= BigInt(least) * unit && value <= BigInt(most) * unit;

const choiceOf = (of: readonly string[]): string => (of.length === 2 ? of.join(' or ') : `one of ${of.join(', ')}`);

function boundsOf(type: Extract<FieldType, { readonly kind: 'duration' }>): string {
  if (type.mostMs !== undefined) return `from ${leastOf(type)} to ${type.mostMs / 3_600_000}h`;
  return type.leastMs === 0 ? 'and not negative' : `at least ${leastOf(type)} and less than 2562047h`;
}

function concurrencyError(concurrency: string, isPlain: boolean): string | null {
  const { type } = jobFields.concurrency;
  if (concurrency === '' || (type.kind === 'text' && type.of?.includes(concurrency) === true)) return null;
  if (isPlain) return withValue('concurrency must be one of allow, forbid, replace, queue', concurrency);
  return 'invalid concurrency policy value, use "allow", "forbid", "replace" or "queue"';
}

/** Checks a pool name. Returns an error message, or null if it is valid. */
export function poolNameError(name: string): string | null {
  if (/^[\p{Ll}0-9_-]+$/u.test(name) && Buffer.byteLength(name) <= jobLimits.jobNameBytes) return null;
  return `pool must be a name of lower-case letters, digits, - and _, with at most ${jobLimits.jobNameBytes} bytes`;
}

function envSecretsError({ envSecrets, executor, params }: JobDraft): string | null {
  const given = Object.entries(envSecrets ?? {});
  if (given.length > 0 && !executorsWithEnvironment.includes(executor)) {
    return `env_secrets is only supported by executors that run programs (${executorsWithEnvironment.join(', ')}). With other executors, write \${secret.NAME} into executor_config instead`;
  }
  for (const [variable, name] of given) {
    if (!/^[A-Za-z_]\w*$/.test(variable) || /^CARILLON_/.test(variable))
      return `env_secrets contains ${JSON.stringify(variable)}, which is not a valid name for an environment variable of a job`;
    const param = params?.find((one) => getParamVariableName(one.name) === variable);
    if (param !== undefined)
      return `env_secrets contains ${variable}, which is already the environment variable of the parameter ${param.name}`;
    if (!isJobName(name)) return `env_secrets.${variable} must be the name of a secret, but is ${JSON.stringify(name)}`;
  }
  return null;
}

function retryError({ retry }: JobDraft, rules: OwnRules): string | null {
  if (retry === null || (rules.duration(retry.maxInterval) ?? 0n) >= (rules.duration(retry.interval) ?? 0n))
    return null;
  return `retry.max_interval (${retry.maxInterval}) must not be shorter than retry.interval`;
}

function offsetsError({ after }: JobDraft): string | null {
  for (const [parent, offset] of Object.entries(after?.offsets ?? {})) {
    if (after?.when === 'any' || after?.jobs.length === 1)
      return 'after.offsets only applies to a job that waits for all of several jobs: remove it';
    if (after?.jobs.includes(parent) !== true)
      return `after.offsets: ${JSON.stringify(parent)} is not among after.jobs`;
    if (Math.abs(goDurationMs(offset) ?? Number.POSITIVE_INFINITY) > jobLimits.maxParentWaitMs)
      return `after.offsets.${parent} must be a duration of at most 30 days, such as 14h or -10h`;
  }
  return null;
}

function afterError({ name, parentJob, after }: JobDraft): string | null {
  if (after === null) return null;
  const [first] = after.jobs;
  if (first === undefined) return 'after.jobs must not be empty: list the jobs that this job runs after';
  if (after.jobs.length > jobLimits.parentsPerJob) return `after.jobs can have at most ${jobLimits.parentsPerJob} jobs`;
  if (after.jobs.includes(name)) return 'the job can not have itself as parent';
  const wrong = after.jobs.find((parent) => nameError(parent) !== null);
  if (wrong !== undefined) return `after.jobs: ${JSON.stringify(wrong)} is not a valid job name`;
  if (parentJob === '' || parentJob === first) return null;
  return `parent_job (${parentJob}) differs from the first job in after.jobs (${first}): remove parent_job`;
}

function notifyError({ notify }: JobDraft, rules: OwnRules): JobError | null {
  if (notify === null) return null;
  if (notify.to.length > jobLimits.recipientsPerJob)
    return at('notify.to', `notify.to can have at most ${jobLimits.recipientsPerJob} recipients`);
  if (notify.to.includes(NOBODY) && notify.to.length > 1)
    return at('notify.to', `notify.to: ${NOBODY} means that nobody is notified: remove it, or the other recipients`);
  for (const recipient of notify.to.filter((one) => one !== NOBODY && one !== DEFAULT)) {
    const read = readRecipient(recipient);
    if (!read.ok) return at('notify.to', `notify.to: ${read.problem}`);
  }
  const doneBy = notify.doneBy ?? null;
  if (doneBy !== null && !/^(?:[01]\d|2[0-3]):[0-5]\d$/.test(doneBy))
    return at('notify.done_by', 'notify.done_by must be a time of day from 00:00 to 23:59, such as 07:00');
  const memory = parseMemoryLimit(notify.memoryOver ?? '');
  if (!memory.ok)
    return at('notify.memory_over', `notify.memory_over must be a size such as 512MB or 2GB: ${memory.error}`);
  const repeat = notify.repeat ?? 'each';
  if (repeat === 'each' || repeat === 'once' || (rules.duration(repeat) ?? 0n) > 0n) return null;
  return at('notify.repeat', 'notify.repeat must be "each", "once" or a duration such as 12h');
}

function paramsError({ params, schedule, parentJob, trigger }: JobDraft): string | null {
  const declared = params ?? [];
  const isByHand = (schedule === '@manually' || (schedule === '' && trigger !== null)) && parentJob === '';
  const error = declarationError(declared) ?? (isByHand ? null : unattendedError(declared));
  return error === null ? null : `params: ${error}`;
}

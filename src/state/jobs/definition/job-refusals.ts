import type { StringMap } from '../../../common/string-map.ts';
import { type WallMs, wallMs } from '../../../common/units.ts';
import { isJsonObject } from '../../../encoding/json-object.ts';
import { findHoursMistake } from '../../../schedule/hours/hours-mistakes.ts';
import { hasDueTimes } from '../../../schedule/kinds.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import { hasCountInside } from '../../nodes/tag-conditions.ts';
import { findMisspelledTag } from '../../nodes/tag-spellings.ts';
import { awaitsAll, offsetOf, parentsOf } from '../../runs/chains/after.ts';
import { findUnusedKeys } from '../../runs/entrance/unused-keys.ts';
import { periodOf } from '../../runs/timing/period.ts';
import { importKeys } from '../import-keys.ts';
import { isSameSetting } from '../job-changes.ts';
import { namedFields } from '../job-fields.ts';
import type { JobDefinition } from '../records.ts';
import type { JobRules } from './job-rules.ts';
import { placeholderRefusals } from './placeholder-warnings.ts';
import type { Refusal } from './refusal.ts';
import { findUselessDays } from './schedule-warnings.ts';
import { settingRefusals } from './setting-refusals.ts';

/*
 * What somebody writes takes effect, or is refused. Unlike the errors of `job-rules.ts`, these mistakes can be in stored
 * jobs, backups and exports of Dkron. So they are only checked where somebody saves a job, and never in the state.
 */

export interface RefusalContext {
  readonly rules: JobRules;
  readonly nowMs: WallMs;
  /** The tags of the nodes. Null if they aren't known. */
  readonly nodes: readonly StringMap[] | null;
  /** Whether a pool has a size. Undefined if the pools aren't known. */
  readonly hasSize?: ((pool: string) => boolean) | undefined;
  /** Returns the days of a calendar, or undefined if it doesn't exist. Undefined if the calendars aren't known. */
  readonly calendarDays?: ((name: string) => StringMap | undefined) | undefined;
}

/** Returns the part of the context that the state knows. */
export const namesIn = (state: Pick<StateReads, 'get'>): Pick<RefusalContext, 'hasSize' | 'calendarDays'> => ({
  hasSize: (pool) => typeof state.get('pools', pool)?.size === 'number',
  calendarDays: (name) => state.get('calendars', name)?.days,
});

/**
 * Returns why a job can't be saved. A mistake that the stored job has too is no reason, unless the save changes its key.
 * So a new refusal never stops a job, or a program that saves it again. `readStored` is only called if it matters.
 */
export function refusalsOfSave(
  job: JobDefinition,
  readStored: () => JobDefinition | undefined,
  context: RefusalContext,
  found = findRefusals(job, context),
): readonly Refusal[] {
  const dropped = droppedOffsetRefusals(job, readStored);
  if (found.length === 0 || dropped.length > 0) return dropped;
  // An imported command does what it did in its former scheduler, whatever that is.
  const isImported = Object.keys(job.metadata ?? {}).some((key) => importKeys.has(key));
  const refusals = found.filter(({ field }) => !isImported || field !== 'executor_config.command');
  const stored = refusals.length === 0 ? undefined : readStored();
  if (stored === undefined) return refusals;
  const known = new Set(findRefusals(stored, context).map(({ field, text }) => `${field}: ${text}`));
  return refusals.filter(
    ({ field, text }) => !known.has(`${field}: ${text}`) || !isSameSetting(valueAt(stored, field), valueAt(job, field)),
  );
}

/** An upgrade may have stored offsets that the job's file lacks. Without them, the runs of other days would be paired. */
function droppedOffsetRefusals(job: JobDefinition, readStored: () => JobDefinition | undefined): readonly Refusal[] {
  const stored = awaitsAll(job) && job.after?.offsets == null ? readStored() : undefined;
  if (stored === undefined) return [];
  const parents = parentsOf(job).filter((parent) => offsetOf(stored, parent) !== 0);
  if (parents.length === 0) return [];
  const lineWith = (offset?: string): string => {
    const entries = parents.map((parent) => `${parent}: ${offset ?? stored.after?.offsets?.[parent]}`);
    return `"offsets: {${entries.join(', ')}}"`;
  };
  const text = `the stored job has offsets, without which other runs of its parents are paired. To keep the pairs, add ${lineWith()} to after. To pair the closest due times, add ${lineWith('0s')}`;
  return [{ field: 'after.offsets', text }];
}

const properties = new Map(namedFields.map(({ key, property }) => [key, property]));

function valueAt(job: JobDefinition, field: string): unknown {
  const [key = '', ...rest] = field.split('.');
  const value: unknown = Reflect.get(job, properties.get(key) ?? '');
  return rest.length > 0 && isJsonObject(value) ? value[rest.join('.')] : value;
}

export const findRefusals = (job: JobDefinition, context: RefusalContext): readonly Refusal[] => [
  ...settingRefusals(job),
  ...placeholderRefusals(job),
  ...unusedKeyRefusals(job),
  ...missingNameRefusals(job, context),
  ...timeRefusals(job, context),
  ...tagRefusals(job, context),
];

function* missingNameRefusals(job: JobDefinition, { hasSize, calendarDays }: RefusalContext): Generator<Refusal> {
  const { pool, calendars } = job;
  if (pool !== null && hasSize?.(pool) === false)
    yield {
      field: 'pool',
      text: `the pool ${pool} has no size, so it limits nothing. To set a size: carillon pools set ${pool} 5`,
    };
  if (calendars === null || calendarDays === undefined) return;
  for (const name of [...calendars.except, ...calendars.only].filter((one) => calendarDays(one) === undefined))
    yield {
      field: 'calendars',
      text: `the calendar ${name} does not exist. To create it: carillon calendars set ${name} FILE`,
    };
}

function* timeRefusals(job: JobDefinition, { rules, nowMs }: RefusalContext): Generator<Refusal> {
  const { schedule } = job;
  const ofHours = job.hours === null ? null : findHoursMistake(job.hours);
  if (ofHours !== null) yield { field: 'hours', text: ofHours };
  // An `@at` in the past is what remains of a job that has run.
  if (job.parentJob !== '' || !hasDueTimes(schedule) || schedule.startsWith('@')) return;
  const dueTimesOf = (text: string, afterMs: WallMs): Iterable<WallMs> =>
    rules.dueTimes({ name: job.name, schedule: text, timezone: job.timezone }, nowMs, afterMs);
  for (const text of findUselessDays(schedule, (probe) => dueTimesOf(probe, nowMs))) yield { field: 'schedule', text };
  const [, weekday] = /\s(LW|1W)\s/i.exec(schedule) ?? [];
  if (weekday !== undefined && (job.calendars?.except.length ?? 0) > 0)
    yield { field: 'schedule', text: skipsMonths(weekday.toUpperCase()) };
  const [firstDueMs] = dueTimesOf(schedule, wallMs(Math.max(nowMs, periodOf(job).firstMs - 1)));
  if (firstDueMs === undefined && rules.scheduleError(job) === null)
    yield { field: 'schedule', text: hasNoDueTime(schedule), isAcceptedByDkron: true };
}

const skipsMonths = (weekday: string): string =>
  `if calendars.except contains the day that ${weekday} selects, that month has no run. To move the run to a working day, write ${weekday.replace('W', 'B')}`;

export const hasNoDueTime = (schedule: string): string =>
  `the schedule ${JSON.stringify(schedule)} has no future run times, so the job will not run`;

function* tagRefusals({ tags }: JobDefinition, { nodes }: RefusalContext): Generator<Refusal> {
  if (tags === null) return;
  if (selectorOf(tags).count <= 0) {
    const text = 'the number of nodes in a tag must be greater than 0; otherwise the job runs on no node';
    yield { field: 'tags', text, isAcceptedByDkron: true };
  }
  for (const [key, written] of Object.entries(tags)) {
    const text = hasCountInside(written)
      ? `only the first value in ${key}=${written} is used, and its number of nodes is ignored: write one number at the end, as in "web or api:1"`
      : findMisspelledTag(key, written, nodes ?? []);
    if (text !== null) yield { field: `tags.${key}`, text };
  }
}

function* unusedKeyRefusals(job: JobDefinition): Generator<Refusal> {
  for (const { key, text, isHarmless } of findUnusedKeys(job))
    if (!isHarmless) yield { field: key, text: `${text}: remove it` };
  if (job.retry !== null && job.retries === 0 && job.onLost !== 'rerun')
    yield {
      field: 'retry',
      text: 'retry only sets the delays, so failed runs are not retried. Add a number such as retries: 3',
    };
}

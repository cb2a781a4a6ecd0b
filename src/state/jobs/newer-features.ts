import { settingsFor013 } from '../conversion/previous-settings.ts';
import { oldestLevel } from '../machine/command-levels.ts';
import { definitionFields, hoursSeparator } from './job-fields.ts';
import { findPlaceholders } from './params.ts';
import type { JobDefinition } from './records.ts';

/** A key or a spelling that the previous release doesn't understand. */
interface NewerFeature {
  /** Returns the setting as it stands in a job file, such as `partitioner: java`. Null if the job doesn't use the feature. */
  settingOf(job: JobDefinition): string | null;
  /** Returns the values with which the previous release accepts the job. */
  replacement(job: JobDefinition): Partial<JobDefinition>;
}

/** The rows of `jobFields` whose level the previous release doesn't have. */
export const newerFields = definitionFields.filter(({ level = oldestLevel }) => level > oldestLevel);

const newerKeys = newerFields.map(
  ({ key, property }): NewerFeature => ({
    settingOf: (job) => (job[property] === null ? null : `${key}: ${asOneLine(job[property])}`),
    replacement: () => ({ [property]: null }),
  }),
);

const asOneLine = (value: unknown): string =>
  typeof value === 'string' ? value.replaceAll('\n', hoursSeparator) : JSON.stringify(value);

const newerDate = /\$\{run\.(?:last_success|scheduled_at[:+-]|[^}]*%z)[^}]*\}/g;
/** The previous release only replaces `${run.scheduled_at}` in settings. */
const newerDateInDefault = new RegExp(`${newerDate.source}|\\$\\{run\\.scheduled_at\\}`, 'g');

const newerDates: NewerFeature = {
  settingOf({ executorConfig, params }) {
    const inSettings = findPlaceholders(executorConfig ?? {}).flatMap(({ text }) => text.match(newerDate) ?? []);
    const inDefaults = (params ?? []).flatMap((one) => one.default?.match(newerDateInDefault) ?? []);
    return inSettings[0] ?? inDefaults[0] ?? null;
  },
  replacement({ executorConfig, params }) {
    const older = (text: string): string => text.replace(newerDateInDefault, () => `\${run.date}`);
    return {
      executorConfig:
        executorConfig && Object.fromEntries(Object.entries(executorConfig).map(([key, text]) => [key, older(text)])),
      params: params?.map((one) => ({ ...one, default: one.default && older(one.default) })) ?? null,
    };
  },
};

/**
 * Jobs with these features are refused until all servers have this release, and are disabled in a backup for the previous
 * one. Each stored job is checked, so `settingOf` must be fast.
 */
const newerFeatures: readonly NewerFeature[] = [...newerKeys, newerDates];

export const hasNewerFeatures = (job: JobDefinition): boolean =>
  job.savedByOperator !== null || newerFeatures.some((feature) => feature.settingOf(job) !== null);

/** The key of `metadata` that keeps the removed settings, where people can also read them in the previous release. */
export const removedSettingsKey = 'removed_for_downgrade';

/**
 * Without its newer features, a job would run at other times or in other places. So it is disabled. `isKeptOffNodes`:
 * whether it selects nodes that don't accept it from an operator.
 */
export function jobForPreviousRelease<Job extends JobDefinition>(stored: Job, isKeptOffNodes: boolean): Job {
  const job = { ...stored, savedByOperator: null, executorConfig: settingsFor013(stored) };
  const used = newerFeatures.filter((feature) => feature.settingOf(job) !== null);
  if (used.length === 0 && !isKeptOffNodes) return job;
  const settings = used.map((feature) => feature.settingOf(job));
  const removed = [...settings, ...(isKeptOffNodes ? ['saved_by_operator: true'] : [])].join('\n');
  const older = { ...job, disabled: true, metadata: { ...job.metadata, [removedSettingsKey]: removed } };
  for (const feature of used) Object.assign(older, feature.replacement(older));
  return older;
}

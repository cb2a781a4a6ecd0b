import type { StringMap } from '../../common/string-map.ts';
import { type JobName, jobName } from '../../common/units.ts';
import {
  InvalidValue,
  listOf as jsonListOf,
  text as jsonText,
  objectOf,
  optional,
  readJson,
  type Schema,
  stringMap,
} from '../../encoding/json-schema.ts';
import { listOf, record, type Static, sortedStringMap, text } from '../../encoding/shapes.ts';
import { asksForAll } from '../nodes/tag-conditions.ts';
import { jobOfInstance } from './instances/names.ts';
import type { JobRecord } from './records.ts';

export const limits = {
  /**
   * Maximum number of job names with which a pause or rerun selects its jobs. Each page of the web UI loads these
   * names.
   */
  selectorNames: 1_000,
} as const;

/**
 * Selects jobs for a change that affects several of them, such as a pause. A job must meet all conditions. Empty
 * conditions are ignored, so an empty selector selects every job.
 */
export const jobSelector = record({
  /** The beginning of the job's name. */
  jobs: text(),
  owner: text(),
  tags: sortedStringMap,
  metadata: sortedStringMap,
  /** Names of jobs, sorted. */
  names: listOf(text<JobName>()),
});
export type JobSelector = Static<typeof jobSelector>;

export const everyJob: JobSelector = { jobs: '', owner: '', tags: {}, metadata: {}, names: [] };

export type SelectableJob = Pick<JobRecord, 'name' | 'owner' | 'tags' | 'metadata'>;

export const selectsEveryJob = ({ jobs, owner, tags, metadata, names }: JobSelector): boolean =>
  jobs + owner === '' && Object.keys(tags).length + Object.keys(metadata).length + names.length === 0;

/** Code that decides about runs or changes jobs passes `rules`, see `asksForAll`. */
export const selectsJob = (selector: JobSelector, job: SelectableJob): boolean =>
  job.name.startsWith(selector.jobs) &&
  (selector.owner === '' || job.owner === selector.owner) &&
  Object.entries(selector.metadata).every(([key, value]) => job.metadata?.[key] === value) &&
  asksForAll(job.tags, selector.tags) &&
  (selector.names.length === 0 || isIn(selector.names, job.name) || isIn(selector.names, jobOfInstance(job.name)));

/** Whether the sorted list contains the name. Uses a binary search, because each run is compared with all pauses. */
function isIn(sorted: readonly JobName[], name: JobName): boolean {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? '') < name) low = middle + 1;
    else high = middle;
  }
  return sorted[low] === name;
}

/** A selector as JSON, without empty conditions. */
export const selectorSchema = {
  ...objectOf({
    jobs: optional({ ...jsonText, description: "The beginning of the jobs' names." }),
    owner: optional(jsonText),
    tags: optional(stringMap),
    metadata: optional(stringMap),
    names: optional({ ...jsonListOf(jsonText), maxItems: limits.selectorNames }),
  }),
  description: 'Jobs must match all conditions. Without conditions, all jobs are selected.',
  example: '{"owner":"billing"}',
};

/** A selector in a request. */
export const givenSelector: Schema<JobSelector> = {
  ...selectorSchema,
  read: (given, field) => {
    const { jobs = '', owner = '', tags = {}, metadata = {}, names } = readJson(selectorSchema, given, field);
    if (names?.length === 0) throw new InvalidValue(`${field}.names`, `${field}.names must contain at least one job`);
    return { jobs, owner, tags, metadata, names: [...new Set(names?.map(jobName))].sort() };
  },
};

/** Describes the selected jobs in a sentence: `all jobs`, `3 jobs`, or `jobs of billing with metadata tier=gold`. */
export function describeSelector(selector: JobSelector): string {
  if (selectsEveryJob(selector)) return 'all jobs';
  const { jobs, owner, tags, metadata, names } = selector;
  const [first = 'jobs'] = names;
  const subject = names.length > 1 ? `${names.length} jobs` : first;
  const pairs = (map: StringMap): string =>
    Object.entries(map)
      .map(([key, value]) => `${key}=${value}`)
      .join(', ');
  const conditions = [
    jobs === '' ? '' : `whose names begin with ${jobs}`,
    Object.keys(tags).length === 0 ? '' : `with the tags ${pairs(tags)}`,
    Object.keys(metadata).length === 0 ? '' : `with the metadata ${pairs(metadata)}`,
  ].filter((condition) => condition !== '');
  return [owner === '' ? subject : `${subject} of ${owner}`, conditions.join(' and ')]
    .filter((part) => part !== '')
    .join(' ');
}

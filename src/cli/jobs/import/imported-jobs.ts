import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { legal } from '../../../importers/crontab/cron-job-names.ts';
import { hashOf, type ImportedJobs, unusedName } from '../../../importers/crontab/crontab-jobs.ts';
import type { ForeignJob, ForeignJobs, RefusedJob } from '../../../importers/foreign-jobs.ts';
import { importedYaml } from '../../../importers/imported-yaml.ts';
import { readableName, withHash } from '../../../importers/readable-names.ts';
import { describeHarmless } from '../../../importers/tracked-value.ts';
import { cronExtensions } from '../../../schedule/cron-extensions.ts';
import { IntlZones } from '../../../schedule/time-zones.ts';
import { ScheduleRules } from '../../../state/jobs/definition/schedule-rules.ts';
import { foreignKeys } from '../../../state/jobs/import-keys.ts';
import { jobsInText } from '../apply/job-files.ts';
import { planWrite } from '../apply/plan.ts';

/** Combines jobs from the same source that are in several files. Afterwards, each job has its own ID. */
export function combineForeignJobs(all: readonly ForeignJobs[]): readonly ForeignJobs[] {
  return [...new Set(all.map(({ source }) => source))].map((source) => {
    const own = all.filter((one) => one.source === source);
    const jobs = new Map<string, ForeignJob>();
    const refused = own.flatMap((one) => one.refused);
    const titles = new Set<string>();
    for (const job of own.flatMap((one) => one.jobs)) {
      const id = job.id ?? unusedName(job.title, titles);
      const earlier = jobs.get(id);
      if (earlier !== undefined && !isDeepStrictEqual(earlier, job))
        refused.push({
          id,
          title: earlier.title,
          reasons: [`a later definition has the same ID ${id}, and replaces it`],
        });
      jobs.set(id, { ...job, id });
    }
    return { source, jobs: [...jobs.values()], refused, notes: own.flatMap(({ notes }) => notes) };
  });
}

export interface WrittenJobs extends ImportedJobs {
  readonly refused: number;
  /** The jobs without their later steps. */
  readonly firstSteps: readonly JsonObject[];
}

/** Writes jobs of another scheduler as YAML documents. `names`: job names that are already in use. */
export function importForeignJobs(found: ForeignJobs, names: Set<string>): WrittenJobs {
  const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  const nameOf = namesOf(found.jobs, names);
  const refused: RefusedJob[] = [...found.refused];
  const valid = new Map<ForeignJob, readonly JsonObject[]>();
  for (const foreign of found.jobs) {
    const jobs = chainOf(foreign, found.source, nameOf, names);
    const reason = jobs
      .map((job) => planWrite(textOf(job, 'name'), '', jobsInText(yamlOf(job), false)[0] ?? {}, undefined, rules))
      .find((problem) => typeof problem === 'string');
    if (reason === undefined) valid.set(foreign, jobs);
    else refused.push({ ...foreign, reasons: [reason] });
  }
  const startable = startableJobs([...valid.keys()]);
  const written = [...valid].filter(([foreign]) => startable.has(foreign.id));
  for (const foreign of valid.keys())
    if (!startable.has(foreign.id))
      refused.push({ ...foreign, reasons: ['it runs after a job that is not imported, or after itself'] });
  const documents = written.flatMap(([{ title, comment }, jobs]) =>
    jobs.map((job, at) => {
      const lines = at === 0 && comment !== undefined ? [title, comment] : [title];
      return `---\n${lines.map((line) => `# ${visible(line)}\n`).join('')}${importedYaml(job)}`;
    }),
  );
  const comments = refused.map(
    ({ title, reasons }) =>
      `# NOT IMPORTED, ${visible(title)}\n${reasons.map((one) => `#   ${visible(one)}\n`).join('')}`,
  );
  const imported = written.map(([foreign]) => foreign);
  const leftOut = describeHarmless(imported.flatMap(({ harmless }) => harmless)).map((text) => `# ${text}\n`);
  return {
    text: [updateDocument(found.source), ...documents, ...comments, ...leftOut].join(''),
    jobs: documents.length,
    refused: refused.length,
    firstSteps: written.map(([, [job = {}]]) => job),
    notes: [...found.notes, ...differenceNotes(imported)],
  };
}

/** Returns the name of each job by its ID. Jobs that want the same name are told apart by their IDs, not by their order. */
function namesOf(jobs: readonly ForeignJob[], names: Set<string>): ReadonlyMap<string | null, string> {
  const wanted = jobs.map(({ id, name }) => ({ id, name: readableName(name) }));
  const counts = new Map<string, number>();
  for (const { name } of wanted) counts.set(name, (counts.get(name) ?? 0) + 1);
  return new Map(
    wanted.map(({ id, name }) => [id, unusedName(counts.get(name) === 1 ? name : withHash(name, id ?? ''), names)]),
  );
}

const yamlOf = (job: JsonObject): string => stringify(job, { lineWidth: 0, aliasDuplicateObjects: false });

const parentsOf = ({ settings: { after } }: ForeignJob): readonly string[] =>
  isJsonObject(after) && Array.isArray(after.jobs) ? after.jobs.map(String) : [];

/** Returns the IDs of the jobs whose parents are all among these jobs, and don't form a circle. */
function startableJobs(jobs: readonly ForeignJob[]): ReadonlySet<string | null> {
  const ids = new Set<string | null>();
  for (let before = -1; before < ids.size; ) {
    before = ids.size;
    for (const job of jobs) if (parentsOf(job).every((id) => ids.has(id))) ids.add(job.id);
  }
  return ids;
}

/** Returns a job for each step. The later ones are enabled, because they only run after the first one. */
function chainOf(
  foreign: ForeignJob,
  source: string,
  nameOf: ReadonlyMap<string | null, string>,
  names: Set<string>,
): readonly JsonObject[] {
  const withParents = (settings: JsonObject, jobs: readonly string[]): JsonObject =>
    isJsonObject(settings.after) ? { ...settings, after: { ...settings.after, jobs } } : settings;
  const name = nameOf.get(foreign.id) ?? '';
  const parents = parentsOf(foreign).map((id) => nameOf.get(id) ?? legal(id));
  const jobs = [jobOf({ ...foreign, settings: withParents(foreign.settings, parents) }, source, name)];
  for (const step of foreign.laterSteps ?? []) {
    const suffix = `-step-${jobs.length + 1}`;
    const settings = withParents(step, [textOf(jobs.at(-1) ?? {}, 'name')]);
    const job = jobOf(
      { id: `${foreign.id}${suffix}`, isStopped: false, settings },
      source,
      unusedName(name + suffix, names),
    );
    jobs.push({ ...job, disabled: false });
  }
  return jobs;
}

/** Returns a disabled job with the settings of a job from another scheduler. */
export function jobOf(
  { id, isStopped, settings }: Pick<ForeignJob, 'id' | 'isStopped' | 'settings'>,
  source: string,
  name: string,
): JsonObject {
  const { schedule, timezone, metadata, ...others } = settings;
  return {
    name,
    schedule,
    timezone,
    disabled: true,
    ...others,
    metadata: {
      ...(isJsonObject(metadata) ? metadata : {}),
      [foreignKeys.source]: source,
      [foreignKeys.item]: id,
      [foreignKeys.hash]: settingsHash(settings),
      ...(isStopped ? { [foreignKeys.disabled]: 'true' } : {}),
    },
  };
}

/**
 * Returns a document which declares that the jobs after it update those that were imported from the same source before,
 * even if these have been renamed.
 */
const updateDocument = (source: string): string =>
  `---\n# 'jobs apply' updates the jobs that were imported before. It deletes none, even with --prune.\n${stringify({ update: { [foreignKeys.source]: source } })}`;

/**
 * Returns a hash of the settings that come from the other scheduler. If the hash of a stored job is different, a user
 * has changed the job after the import.
 */
export const settingsHash = ({ schedule, timezone, executor_config: config }: JsonObject): string =>
  hashOf(JSON.stringify([schedule, timezone, isJsonObject(config) ? Object.entries(config).sort() : null]));

/** Maximum number of jobs that a note lists. Further jobs are only counted. */
const maxListedTitles = 5;

/** Lists each difference once, with the jobs that it applies to. */
function differenceNotes(jobs: readonly ForeignJob[]): readonly string[] {
  const titles = new Map<string, Set<string>>();
  const stopped = 'it was disabled or suspended in the old scheduler. Only enable it if it should run again';
  for (const { title, differences, isStopped } of jobs)
    for (const text of [...differences, ...(isStopped ? [stopped] : [])])
      titles.set(text, (titles.get(text) ?? new Set()).add(visible(title)));
  return [...titles].map(([text, all]) => {
    const more = all.size - maxListedTitles;
    const listed = `${[...all].slice(0, maxListedTitles).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
    return `${listed}: ${visible(text)}`;
  });
}

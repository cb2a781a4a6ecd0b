import { stringify } from 'yaml';
import { isJsonObject, type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { legal } from '../../../importers/crontab/cron-job-names.ts';
import { hashOf, type ImportedJobs, unusedName } from '../../../importers/crontab/crontab-jobs.ts';
import type { Difference, ForeignJob, ForeignJobs } from '../../../importers/foreign-jobs.ts';
import { cronExtensions } from '../../../schedule/cron-extensions.ts';
import { IntlZones } from '../../../schedule/time-zones.ts';
import { ScheduleRules } from '../../../state/jobs/definition/schedule-rules.ts';
import { jobsInText } from '../apply/job-files.ts';
import { planWrite } from '../apply/plan.ts';
import { foreignKeys } from '../apply/scopes.ts';

/**
 * Combines jobs from the same source that are in several files. If a job is defined several times, the last definition
 * counts.
 */
export function combineForeignJobs(all: readonly ForeignJobs[]): readonly ForeignJobs[] {
  return [...new Set(all.map(({ source }) => source))].map((source) => {
    const own = all.filter((one) => one.source === source);
    return {
      source,
      jobs: [...new Map(own.flatMap(({ jobs }) => jobs.map((job) => [job.id, job]))).values()],
      refused: own.flatMap(({ refused }) => refused),
      differences: own.flatMap(({ differences }) => differences),
      notes: own.flatMap(({ notes }) => notes),
    };
  });
}

/** Maximum number of jobs that a note lists. Further jobs are only counted. */
const maxListedTitles = 5;

/** Writes jobs of another scheduler as YAML documents. `names`: job names that are already in use. */
export function importForeignJobs(found: ForeignJobs, names: Set<string>): ImportedJobs {
  const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  const refused = [...found.refused];
  const documents: string[] = [];
  for (const foreign of found.jobs) {
    const { title } = foreign;
    const job = jobOf(foreign, found.source, unusedName(legal(foreign.name) || 'job', names));
    const text = stringify(job, { lineWidth: 0, aliasDuplicateObjects: false });
    const [parsed = {}] = jobsInText(text, false);
    const problem = planWrite(textOf(job, 'name'), '', parsed, undefined, rules);
    if (typeof problem === 'string') refused.push({ title, reason: problem });
    else documents.push(`---\n# ${visible(title)}\n${text}`);
  }
  const comments = refused.map(({ title, reason }) => `# NOT IMPORTED, ${visible(title)}\n#   ${visible(reason)}\n`);
  return {
    text: `${updateDocument(found.source)}${documents.join('')}${comments.join('')}`,
    jobs: documents.length,
    notes: [...found.notes, ...differenceNotes(found.differences)],
  };
}

/** Returns a disabled job with the settings of a job from another scheduler. */
export function jobOf({ id, isStopped, settings }: ForeignJob, source: string, name: string): JsonObject {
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

/** Lists each difference once, with the jobs that it applies to. */
function differenceNotes(differences: readonly Difference[]): readonly string[] {
  const titles = new Map<string, Set<string>>();
  for (const { title, text } of differences) titles.set(text, (titles.get(text) ?? new Set()).add(visible(title)));
  return [...titles].map(([text, all]) => {
    const more = all.size - maxListedTitles;
    const listed = `${[...all].slice(0, maxListedTitles).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
    return `${listed}: ${text}`;
  });
}

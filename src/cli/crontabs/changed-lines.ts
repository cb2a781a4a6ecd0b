import { type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { asLines, importCrontab } from '../../importers/crontab/crontab-jobs.ts';
import type { CrontabSource } from '../../importers/crontab/machine-crontabs.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { IntlZones } from '../../schedule/time-zones.ts';
import { hashKey } from '../../state/crontabs/crontab-switches.ts';
import type { JobRules } from '../../state/jobs/definition/job-rules.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import { jobsInText } from '../jobs/apply/job-files.ts';
import { type Change, changeText, planWrite } from '../jobs/apply/plan.ts';
import { jobsByOrigin, metadataOf, originOf } from '../jobs/apply/scopes.ts';

/** The settings of a job that come from its crontab. Other settings, such as `retries`, can only be set in the job. */
const importedKeys = /^(?:schedule|timezone|notify|catchup|executor_config\.(?:command|shell|su|cwd|env|payload))\b/;

/** Returns what differs between a stored job and the job that its crontab line would become now. */
export function differencesFrom(imported: JsonObject, stored: JsonObject, rules: JobRules): readonly Change[] {
  const write = planWrite(textOf(stored, 'name'), '', imported, stored, rules);
  const changes = write === null || typeof write === 'string' ? [] : (write.changes ?? []);
  return changes.filter(({ key }) => importedKeys.test(key));
}

/** A crontab line whose job has different settings, because the line or the job was changed after the import. */
interface ChangedLine {
  /** Describes the differences. */
  readonly text: string;
  /**
   * Whether it is certain that the line itself was edited after the import. Jobs that were imported by an older release
   * don't contain the hash that is needed for this.
   */
  readonly isEdited: boolean;
  readonly job: JsonObject;
}

/**
 * Compares jobs with the crontab lines from which they were imported, and returns those that are different. `jobs`: the
 * stored jobs by line number.
 */
export function findChangedLines(
  { crontab, origin }: CrontabSource,
  path: string,
  jobs: ReadonlyMap<number, JsonObject>,
): readonly ChangedLine[] {
  const rules = new ScheduleRules(new IntlZones('UTC'), cronExtensions);
  const { text } = importCrontab(asLines(crontab), origin, new Set());
  const imported = jobsByOrigin(jobsInText(text, false));
  return [...jobs].flatMap(([line, stored]) => {
    const job = imported.get(originOf(stored) ?? '');
    const changed = job === undefined ? [] : differencesFrom(job, stored, rules);
    const title = `${path}, line ${line}, and the job ${visible(textOf(stored, 'name'))}:`;
    if (job === undefined || changed.length === 0) return [];
    const hash = metadataOf(stored, hashKey);
    const isEdited = hash !== '' && hash !== metadataOf(job, hashKey);
    return { text: [title, ...changed.map(changeText)].join('\n'), isEdited, job: stored };
  });
}

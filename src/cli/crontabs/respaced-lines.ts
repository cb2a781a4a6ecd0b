import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { withoutLock } from '../../importers/crontab/machine-lock.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { lineKey } from '../../state/crontabs/crontab-switches.ts';
import { withoutGuards } from '../../state/crontabs/line-conditions.ts';
import type { JobFiles } from '../jobs/apply/job-files.ts';
import { metadataOf, originOf } from '../jobs/apply/scopes.ts';

/** Returns a text that is equal for the jobs of two crontab lines whose commands only differ in spaces at the end. */
export function workOf(job: JsonObject): string {
  const settings = isJsonObject(job.executor_config) ? job.executor_config : {};
  const command = withoutLock(withoutGuards(textOf(settings, 'command')));
  const input = Buffer.from(textOf(settings, 'payload'), 'base64').toString('latin1');
  return JSON.stringify([textOf(settings, 'su'), command.trimEnd(), input.trimEnd()]);
}

/**
 * The ID of a line is a hash of its command as it is written. Marks in crontabs and stored jobs contain these IDs, so the
 * hash can't ignore spaces at the end. Instead, this connects a line that has gained or lost such spaces to the job of
 * its former ID. That job then gets the new ID.
 */
export function withRespacedLines(files: JobFiles, stored: readonly JsonObject[]): JobFiles {
  if (files.scopes.length === 0) return files;
  const keyOf = (job: JsonObject): string => `${metadataOf(job, crontabKey)}\n${workOf(job)}`;
  const filedLines = new Set(files.jobs.map(({ origin }) => origin));
  const storedLines = new Set(stored.map(originOf));
  const switched = new Set(files.scopes.flatMap(({ switchedLines }) => [...switchedLines]));
  const formerLines = new Map<string, string[]>();
  for (const job of stored) {
    const origin = originOf(job);
    const line = metadataOf(job, lineKey);
    if (origin === null || line === '' || filedLines.has(origin) || switched.has(line)) continue;
    formerLines.set(keyOf(job), [...(formerLines.get(keyOf(job)) ?? []), origin]);
  }
  const jobs = files.jobs.map((entry) => {
    const isNewLine = entry.origin !== undefined && !storedLines.has(entry.origin);
    const origin = isNewLine ? formerLines.get(keyOf(entry.job))?.shift() : undefined;
    return origin === undefined ? entry : { ...entry, origin };
  });
  return { ...files, jobs };
}

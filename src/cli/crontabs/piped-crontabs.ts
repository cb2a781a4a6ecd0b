import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { crontabKey } from '../../state/crontabs/crontab-key.ts';
import { lineKey } from '../../state/crontabs/crontab-switches.ts';
import type { FiledJob, JobFiles } from '../jobs/apply/job-files.ts';
import { lineRef, metadataOf } from '../jobs/apply/scopes.ts';
import { workOf } from './respaced-lines.ts';

/**
 * ID of a system crontab that was read from standard input, such as `web1:-1a2b3c4d`. Its path isn't known, so the ID
 * ends with a hash of its content. Older releases gave all these crontabs of a host the same ID, without a hash.
 */
const pipedId = /^(.*:-)([0-9a-f]{8})?$/s;

/** Returns the host of a crontab from standard input, in the form `web1:-`. Undefined for other crontabs. */
const hostOf = (id: string): string | undefined => pipedId.exec(id)?.[1];

interface RecognizedFiles {
  readonly files: JobFiles;
  /**
   * Names of stored jobs that may come from an older version of a crontab in the input. If all lines of a crontab on
   * standard input were edited, nothing connects it to its stored jobs, so it counts as a new crontab. In that case,
   * this list contains the jobs that were imported from other crontabs on standard input for the same host.
   */
  readonly maybeOutdated: readonly string[];
}

/**
 * Gives each crontab from standard input the ID under which its jobs are stored. The ID that the import has computed
 * contains a hash of the content, so an edited crontab would otherwise count as a new one.
 */
export function withStoredIds(files: JobFiles, stored: readonly JsonObject[]): RecognizedFiles {
  const jobs = files.jobs.map(({ job }) => job);
  const storedIds = new Map<string, string>();
  const hostsWithNew = new Set<string>();
  for (const { selector } of files.scopes) {
    const id = selector.get(crontabKey) ?? '';
    const storedId = findStoredId(id, jobs, stored);
    const host = hostOf(id);
    if (storedId !== undefined) storedIds.set(id, storedId);
    else if (host !== undefined && jobsOf(jobs, id).length > 0) hostsWithNew.add(host);
  }
  // An ID without a hash may be shared by several crontabs, so their jobs get the new ID with a hash.
  const newId = (id: string): string => {
    const storedId = storedIds.get(id) ?? id;
    return storedId.endsWith(':-') ? id : storedId;
  };
  const withId = (entry: FiledJob): FiledJob => {
    const { job, origin } = entry;
    const id = metadataOf(job, crontabKey);
    const storedId = storedIds.get(id);
    if (origin === undefined || storedId === undefined || !isJsonObject(job.metadata)) return entry;
    const metadata = { ...job.metadata, [crontabKey]: newId(id) };
    return { ...entry, origin: lineRef(storedId, metadataOf(job, lineKey)), job: { ...job, metadata } };
  };
  const scopes = files.scopes.map((scope) => {
    const id = scope.selector.get(crontabKey);
    return id === undefined ? scope : { ...scope, selector: new Map([...scope.selector, [crontabKey, newId(id)]]) };
  });
  const recognized = new Set(storedIds.values());
  const maybeOutdated = stored.filter((job) => {
    const id = metadataOf(job, crontabKey);
    return hostsWithNew.has(hostOf(id) ?? '') && !recognized.has(id);
  });
  return {
    files: { ...files, scopes, jobs: files.jobs.map(withId) },
    maybeOutdated: maybeOutdated.map((job) => textOf(job, 'name')),
  };
}

/**
 * Returns the ID under which the jobs of a crontab from standard input are stored. Undefined if no stored jobs belong
 * to this crontab.
 */
function findStoredId(id: string, jobs: readonly JsonObject[], stored: readonly JsonObject[]): string | undefined {
  const host = hostOf(id);
  if (host === undefined) return undefined;
  const ids = new Set(stored.map((job) => metadataOf(job, crontabKey)));
  if (ids.has(id)) return id;
  return [...ids].find((other) => hostOf(other) === host && isSameCrontab(jobsOf(jobs, id), jobsOf(stored, other)));
}

const jobsOf = (jobs: readonly JsonObject[], id: string): readonly JsonObject[] =>
  jobs.filter((job) => metadataOf(job, crontabKey) === id);

/**
 * Whether these are probably the jobs of two versions of the same crontab: they have a crontab line in common, or all
 * their commands and users are the same.
 */
function isSameCrontab(before: readonly JsonObject[], after: readonly JsonObject[]): boolean {
  const idOf = (job: JsonObject): string =>
    `${metadataOf(job, lineKey)} ${isJsonObject(job.executor_config) ? textOf(job.executor_config, 'su') : ''}`;
  return [idOf, workOf].some((commandOf) => haveSameLines(before, after, commandOf));
}

function haveSameLines(
  before: readonly JsonObject[],
  after: readonly JsonObject[],
  commandOf: (job: JsonObject) => string,
): boolean {
  const commandsOf = (jobs: readonly JsonObject[]): readonly string[] => jobs.map(commandOf).sort();
  const lineOf = (job: JsonObject): string => `${commandOf(job)} ${textOf(job, 'schedule')}`;
  const lines = new Set(before.map(lineOf));
  return after.some((job) => lines.has(lineOf(job))) || commandsOf(before).join() === commandsOf(after).join();
}

import { type JsonObject, textOf } from '../../../encoding/json-object.ts';
import { isJobName } from '../../../state/jobs/definition/job-rules.ts';
import {
  type ApiAnswer,
  type ApiClient,
  listOf,
  objectIn,
  objectsIn,
  parentsIn,
  refusalOf,
} from '../../client/api-client.ts';
import { eachAtOnce } from '../../client/each-at-once.ts';
import type { JobFiles } from './job-files.ts';
import { originOf, type Selector } from './scopes.ts';

/** A request for a single job costs about as much as ten jobs in a list. */
const maxListedJobs = (filedJobs: number): number => 100 + 10 * filedJobs;

const withMarks = 'applied=true';

/**
 * Requests jobs with their secrets, so that these can be compared too. If the token isn't allowed to see secrets,
 * requests the jobs without them. Then jobs with secrets always count as changed. `isLatest`: whether the response must
 * include all acknowledged changes, which requires a leader.
 */
export async function requestWithSecrets(
  client: ApiClient,
  path: string,
  filters: readonly string[],
  isLatest: boolean,
): Promise<ApiAnswer> {
  const query = isLatest ? [...filters, 'consistent'] : filters;
  const send = (parts: readonly string[]) =>
    client.send({ method: 'GET', path: `${path}?${parts.join('&')}`, about: 'list of jobs', timeoutMs: 0 });
  const answer = await send(['secrets=shown', ...query]);
  return answer.status === 403 ? await send(query) : answer;
}

/** Requests the list of jobs. `filters`: parameters of its query. */
export async function storedJobs(
  client: ApiClient,
  isLatest: boolean,
  filters: readonly string[] = [],
): Promise<ApiAnswer> {
  const answer = await requestWithSecrets(client, 'v1/jobs', filters, isLatest);
  if (answer.status >= 300) throw refusalOf(answer, 'list of jobs');
  return answer;
}

/**
 * Returns at least the stored jobs on which the plan for these files depends. An application may have created many
 * thousands of others. `prune`: the metadata of the jobs that may be deleted, or null if none may.
 */
export async function relevantJobs(
  client: ApiClient,
  { jobs, scopes }: JobFiles,
  prune: Selector | null,
  isLatest: boolean,
): Promise<readonly JsonObject[]> {
  const list = async (filters: readonly string[]) =>
    objectsIn(await storedJobs(client, isLatest, [withMarks, ...filters]));
  // An imported job is identified by its origin, so it may be stored under any name.
  const hasImports = scopes.length > 0 || jobs.some(({ job }) => originOf(job) !== null);
  if (hasImports || prune?.size === 0) return await list([]);
  const pageSize = maxListedJobs(jobs.length);
  const page = await list([`_end=${pageSize}`]);
  if (page.length < pageSize) return page;
  const filters = [...(prune ?? [])].map(([key, value]) =>
    String(new URLSearchParams({ [`metadata[${key}]`]: value })),
  );
  const selected = prune === null ? [] : await list(filters);
  const names = [
    ...jobs.flatMap(({ job, renamedFrom = '' }) => [textOf(job, 'name'), renamedFrom, ...parentsIn(job)]),
    // A job can't be deleted while one of its children remains.
    ...selected.flatMap((job) => listOf(job, 'dependent_jobs')),
  ];
  return await withNamedJobs(client, selected, names, isLatest);
}

/** Adds the jobs with these names and all their ancestors, with which the files could form a cycle. */
async function withNamedJobs(
  client: ApiClient,
  known: readonly JsonObject[],
  names: readonly string[],
  isLatest: boolean,
): Promise<readonly JsonObject[]> {
  const found = new Map(known.map((job) => [textOf(job, 'name'), job]));
  const requested = new Set(['', ...found.keys()]);
  let wanted = [...names, ...known.flatMap(parentsIn)];
  while (wanted.length > 0) {
    const missing = [...new Set(wanted)].filter((name) => !requested.has(name) && isJobName(name));
    wanted = [];
    await eachAtOnce(missing, async (name) => {
      requested.add(name);
      const answer = await requestWithSecrets(client, `v1/jobs/${encodeURIComponent(name)}`, [withMarks], isLatest);
      // The list doesn't contain the jobs of other teams either.
      if (answer.status === 404 || answer.status === 403) return;
      if (answer.status >= 300) throw refusalOf(answer, `job ${name}`);
      const job = objectIn(answer);
      found.set(textOf(job, 'name'), job);
      wanted.push(...parentsIn(job));
    });
  }
  return [...found.values()];
}

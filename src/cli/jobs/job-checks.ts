import { runToCompletion } from '../../common/time-slices.ts';
import { wallMs } from '../../common/units.ts';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { cronExtensions } from '../../schedule/cron-extensions.ts';
import { HostZones } from '../../schedule/host-zones.ts';
import { checkJobs } from '../../state/jobs/checks/check-jobs.ts';
import { JobSet } from '../../state/jobs/checks/job-set.ts';
import { submittedJob } from '../../state/jobs/definition/job-json.ts';
import { ScheduleRules } from '../../state/jobs/definition/schedule-rules.ts';
import { jobLimits } from '../../state/jobs/limits.ts';
import type { Answer } from '../client/answer-types.ts';
import { type ApiClient, objectIn, refusalOf } from '../client/api-client.ts';
import type { CliHost } from '../program/types.ts';
import type { Setting } from './apply/file-settings.ts';
import { clusterValuesIn } from './cluster-facts.ts';
import { decodeJson } from './decoded-jobs.ts';

export type JobsCheck = Answer<'POST /v1/job-checks'>;

/** An entry of `jobs` in the request. */
export interface GivenJob {
  readonly job: JsonObject;
  readonly short?: boolean;
  readonly unchanged?: boolean;
  readonly renamed_from?: string | undefined;
}

interface GivenSet {
  readonly jobs: readonly GivenJob[];
  readonly deleted?: readonly string[];
  readonly settings?: JsonObject;
}

/** Makes the checks that need no knowledge of a cluster. */
export function checkWithoutServer(jobs: readonly GivenJob[], host: CliHost): JobsCheck {
  const entries = jobs.flatMap(({ job, short = false, unchanged }) => {
    const decoded = decodeJson(job);
    if (!decoded.ok) return [];
    return { job: submittedJob(decoded.value), unknownKeys: decoded.unknownKeys, isShort: short, isSaved: !unchanged };
  });
  const rules = new ScheduleRules(new HostZones('UTC'), cronExtensions);
  const set = new JobSet(entries, { rules, nowMs: wallMs(host.clock.nowMs()), nodes: null });
  const { errors, warnings, notes } = runToCompletion(checkJobs(set));
  return { errors: [...errors], warnings: [...warnings], notes: [...notes], plan: [], deleted: [] };
}

/** Upgrading from 0.13: returns null if the server lacks the route. Parents must come before their children. */
export async function checkOnServer(
  client: ApiClient,
  { jobs, deleted = [], settings = {} }: GivenSet,
): Promise<JobsCheck | null> {
  const checks: JobsCheck[] = [];
  for (const [at, part] of inParts(jobs.map((job) => JSON.stringify(job))).entries()) {
    const others = JSON.stringify({ deleted: at === 0 ? deleted : [], settings });
    const body = `{"jobs":[${part.join()}],${others.slice(1)}`;
    const answer = await client.send({ method: 'POST', path: 'v1/job-checks', body, about: 'the jobs', timeoutMs: 0 });
    if (answer.status === 404) return null;
    if (answer.status >= 300) throw refusalOf(answer, 'the jobs');
    checks.push(objectIn(answer));
  }
  return {
    errors: checks.flatMap((check) => check.errors),
    warnings: checks.flatMap((check) => check.warnings),
    notes: checks.flatMap((check) => check.notes),
    plan: checks.flatMap((check) => check.plan),
    deleted: checks.flatMap((check) => check.deleted),
  };
}

/** Half of a request is left for the settings and the deleted jobs. */
function inParts(jobs: readonly string[]): readonly (readonly string[])[] {
  const parts: string[][] = [[]];
  let bytes = 0;
  for (const job of jobs) {
    bytes += Buffer.byteLength(job);
    if (bytes > jobLimits.checkedSetBytes / 2) {
      parts.push([]);
      bytes = Buffer.byteLength(job);
    }
    parts.at(-1)?.push(job);
  }
  return parts;
}

/** Returns what checks depend on. The values of variables and the URLs of webhooks stay here. */
export function settingsForCheck(planned: readonly Setting[], changedSummaries: readonly string[]): JsonObject {
  const { timezone, clock_change, untagged_jobs, default_recipients } = clusterValuesIn(planned);
  const of = (wanted: Setting['section']): readonly Setting[] => planned.filter(({ section }) => section === wanted);
  const datesOf = ({ days }: JsonObject): readonly string[] => (isJsonObject(days) ? Object.keys(days) : []);
  return {
    timezone,
    clock_change,
    untagged_jobs,
    default_recipients,
    vars: of('vars').map(({ name }) => name),
    webhooks: of('webhooks').map(({ name }) => name),
    summaries: changedSummaries,
    pools: Object.fromEntries(of('pools').map(({ name, values }) => [name, textOf(values, 'rate')])),
    calendars: Object.fromEntries(of('calendars').map(({ name, values }) => [name, datesOf(values)])),
  };
}

export const checkLines = ({ warnings, notes }: JobsCheck): string =>
  [...warnings.map((text) => `Warning: ${visible(text)}\n`), ...notes.map((text) => `Note: ${visible(text)}\n`)].join(
    '',
  );

/** Returns a line for each setting in these stored jobs that has no effect, or probably not the intended one. */
export async function warningsOf(client: ApiClient, stored: readonly JsonObject[], host: CliHost): Promise<string> {
  const jobs = stored.map((job) => ({ job, unchanged: true }));
  return checkLines((await checkOnServer(client, { jobs })) ?? checkWithoutServer(jobs, host));
}

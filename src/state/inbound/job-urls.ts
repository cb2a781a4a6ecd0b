import type { JobName } from '../../common/units.ts';
import type { JobDefinition, JobRecord } from '../jobs/records.ts';
import type { CommandResult } from '../machine/command-results.ts';
import { DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { Overlay, TableReader } from '../machine/overlay.ts';
import type { SetJobUrl } from './command-fields.ts';

export const hasUrl = ({ heartbeat, trigger }: Pick<JobDefinition, 'heartbeat' | 'trigger'>): boolean =>
  heartbeat !== null || trigger !== null;

interface UrlReads extends Pick<TableReader, 'get'> {
  job(name: JobName): JobRecord | undefined;
}

/** The length of a UUID. Longer texts might not fit into a key, so they aren't looked up. */
const SECRET_CHARACTERS = 36;

/** Returns the job whose URL contains this secret. */
export function findJobOfUrl(state: UrlReads, secret: string): JobRecord | undefined {
  const name = secret.length === SECRET_CHARACTERS ? state.get('urlJobs', secret) : undefined;
  return name === undefined ? undefined : state.job(name);
}

export const jobOfUrl = (ledger: Ledger, secret: string): JobRecord | undefined =>
  findJobOfUrl({ get: ledger.runs.reads.get, job: (name) => ledger.job(name) }, secret);

export const urlNotFound = refused('url_not_found', 'no job has this URL');

export function applySetJobUrl(ledger: Ledger, { job: name, secret, replaces }: SetJobUrl): CommandResult {
  const job = ledger.job(name);
  if (job === undefined) return refused('job_not_found', `there is no job ${name}`);
  if (!hasUrl(job)) return refused('job_has_no_url', `job ${name} has neither heartbeat nor trigger`);
  const { overlay } = ledger;
  if (!replaces && overlay.table('jobUrls').get(name) !== undefined) return DONE;
  if ((overlay.table('urlJobs').get(secret) ?? name) !== name)
    return refused('url_in_use', 'another job has this UUID');
  takeUrl(overlay, name);
  putUrl(overlay, name, secret);
  return DONE;
}

export function putUrl(overlay: Overlay, job: JobName, secret: string): void {
  overlay.table('jobUrls').put(job, secret);
  overlay.table('urlJobs').put(secret, job);
}

/** Removes the URL of a job, and returns its secret. */
export function takeUrl(overlay: Overlay, job: JobName): string | undefined {
  const secret = overlay.table('jobUrls').get(job);
  if (secret === undefined) return undefined;
  overlay.table('jobUrls').delete(job);
  overlay.table('urlJobs').delete(secret);
  return secret;
}

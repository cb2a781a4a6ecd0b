import type { JobName } from '../../common/units.ts';
import type { JobIdentity } from '../jobs/job-changes.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { awaitPing, awaitResult, dropPingDeadline } from './deadlines.ts';
import { putUrl, takeUrl } from './job-urls.ts';

/** Called when a job has got a new name, while the old one still has its records. Its URL stays the same. */
export function moveInbound(ledger: Ledger, job: JobRecord, from: JobName): void {
  const { overlay, runs } = ledger;
  const secret = takeUrl(overlay, from);
  if (secret !== undefined) putUrl(overlay, job.name, secret);
  for (const due of overlay.table('pings').get(job.name)?.waiting ?? []) awaitPing(ledger, job.name, due);
  for (const attempt of runs.openRunsOf(job).flatMap((run) => runs.attemptsOfRun(run)))
    if (attempt.state.type === 'awaited') awaitResult(ledger, attempt, attempt.state.untilMs);
}

/** Returns what is stored with a job when it is deleted. */
export function identityOf(ledger: Ledger, job: JobName): JobIdentity {
  const id = ledger.idOf(job);
  const url = ledger.overlay.table('jobUrls').get(job);
  return url === undefined ? { id } : { id, url };
}

/** Gives a restored job its former URL, unless another job has got it in the meantime. */
export function restoreUrl({ overlay }: Ledger, job: JobName, secret: string): void {
  if (overlay.table('urlJobs').get(secret) === undefined) putUrl(overlay, job, secret);
}

/** Called before a job is deleted. Deadlines of attempts that no longer exist are dropped when they pass. */
export function forgetInbound(ledger: Ledger, job: JobName): void {
  const { overlay } = ledger;
  if (takeUrl(overlay, job) === undefined && overlay.table('pings').get(job) === undefined) return;
  for (const due of overlay.table('pings').get(job)?.waiting ?? []) dropPingDeadline(ledger, job, due);
  overlay.table('pings').delete(job);
}

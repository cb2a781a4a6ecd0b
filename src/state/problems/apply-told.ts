import type { Ledger } from '../machine/ledger.ts';
import { partKey } from './problem-reads.ts';
import type { ToldJob, ToldRecipient } from './records.ts';

/** What a recipient was told is kept for this long after the job's trouble is over. */
const KEPT_MS = 8 * 86_400_000;
/** Number of other records that are checked with each new one. It is more than one, so that old ones can't accumulate. */
const CHECKED_PER_RECORD = 2;

/** The weekly summary is recorded like the message about a problem with this ID. */
export const WEEKLY_SUMMARY = 'weekly';

export const toldKey = ({ jobId, recipient }: Pick<ToldJob, 'jobId' | 'recipient'>): string => `${jobId}\0${recipient}`;

/** A former leader may still report a message when the next one has sent a later one. */
export function applyToldRecipient({ overlay }: Ledger, told: ToldRecipient): void {
  const [table, key] = [overlay.table('toldRecipients'), partKey(told.problem, told.recipient)];
  const { revision = 0, sentMs = 0 } = table.get(key) ?? {};
  const isLatest = told.revision > revision || (told.revision === revision && told.sentMs >= sentMs);
  if (told.problem === WEEKLY_SUMMARY || (isLatest && overlay.table('problems').get(told.problem) !== undefined))
    table.put(key, told);
}

/** Returns the position of the latest event that a recipient knows. */
export const latestOrderOf = (told: ToldJob | undefined): number => Math.max(0, ...Object.values(told?.orders ?? {}));

export function applyToldJob(ledger: Ledger, told: ToldJob): void {
  const [table, key] = [ledger.overlay.table('toldJobs'), toldKey(told)];
  const stored = table.get(key);
  if (latestOrderOf(told) >= latestOrderOf(stored) || told.sentMs > (stored?.sentMs ?? 0)) table.put(key, told);
  const isNewFailure = told.orders.failure > (stored?.orders.failure ?? 0) || told.failedMs > (stored?.failedMs ?? 0);
  if (told.counting !== undefined && isNewFailure)
    ledger.nodeRows.setBaseline(ledger.currentName(told.job), told.counting);
  const others: ToldJob[] = [];
  const add = (other: string, one: ToldJob): boolean => other === key || others.push(one) < CHECKED_PER_RECORD;
  table.visit('', add, key);
  if (others.length === 0) table.visit('', add);
  for (const other of others)
    if (other.sentMs < told.sentMs - KEPT_MS && !hasTrouble(ledger, other)) table.delete(toldKey(other));
}

function hasTrouble(ledger: Ledger, { job: name, jobId }: ToldJob): boolean {
  const job = ledger.job(ledger.currentName(name));
  if (job === undefined || ledger.idOf(job.name) !== jobId) return false;
  return (job.failure ?? job.blocked) !== null || ledger.problems.ofJob(job.name).length > 0;
}

import { type WallNs, wallMsOf } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import type { UnplacedWork } from '../records.ts';
import { repetitionRetries } from './plan-repetitions.ts';
import { planOnlyAwaiting, setAside } from './sleeping-retries.ts';

/*
 * A job only has a limited number of open runs, but any number of planned runs can be due, or sleep before a retry. The
 * others are their own records until it is their turn.
 */

/** Returns how many more planned runs a job may open. Runs that sleep before a retry take no place in its queue. */
export function roomForPlans({ openRuns }: JobRecord, wanted: number, countRetries: () => number): number {
  const free = runLimits.queuedAttemptsPerJob - openRuns;
  if (free >= wanted) return wanted;
  return Math.max(0, Math.min(wanted, free + countRetries(), runLimits.openRunsPerJob - openRuns));
}

export const isQueueFull = (ledger: Ledger, job: JobRecord): boolean =>
  roomForPlans(job, 1, () => ledger.countPendingRetries(job.name)) === 0;

/** The scheduler looks for new times once a second, so a retry that is due sooner waits for a node at once. */
const SHORTEST_SLEEP_MS = 1_000;

/** Called when an attempt of any run waits for its retry. */
export function retryWaits(ledger: Ledger, retry: UnplacedWork, nowNs: WallNs, out: Change[]): void {
  const job = ledger.job(retry.job);
  if (job === undefined) return;
  const retried = ledger.runs.open(retry);
  if (retried === undefined || planKeyOf(retried) === undefined) return;
  ledger.reruns.releasePlace(retried, nowNs);
  repetitionRetries(ledger, retried);
  const plan = retry.dueAtMs - wallMsOf(nowNs) > SHORTEST_SLEEP_MS ? planOnlyAwaiting(ledger, retry) : undefined;
  if (plan !== undefined) setAside(ledger, plan, retry, out);
}

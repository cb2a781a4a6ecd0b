import type { Stamp, WallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { StoredTables } from '../machine/stored-tables.ts';
import { purposeOf } from '../runs/launch/purposes.ts';
import { startedRuns } from '../runs/records.ts';
import { afterFailure } from '../runs/results/job-health.ts';
import { attemptsOf } from '../runs/storage/attempt-reads.ts';
import { decisionAfterEdit } from '../runs/verdict/decisions.ts';
import type { ImportItem } from './command-fields.ts';

type SavedHealth = NonNullable<Extract<ImportItem, { readonly type: 'job' }>['health']>;

/** Running attempts are restored as lost, so their runs count as failures. */
export function healthOf(snapshot: StoredTables, job: JobRecord, nowMs: WallMs): SavedHealth {
  let health = job;
  const runs = job.attemptsRunning === 0 ? [] : snapshot.list('runs', startedRuns(job.name));
  for (const run of runs) {
    const purpose = run.result === null ? purposeOf(run) : null;
    if (purpose === null || !attemptsOf(snapshot, run).some(({ state }) => state.result === 'running')) continue;
    const result = run.succeeded > 0 ? 'partially_failed' : 'lost';
    health = { ...health, ...afterFailure(health, purpose, { result, runStamp: run.runStamp }, nowMs) };
  }
  const { status, failure, lastDone, formerZones } = health;
  // A restore must not pause a job.
  const { failuresInRow } = job.pauseAfterFailures === null ? health : job;
  return { status, failuresInRow, failure, lastDone, lastDecision: decisionAfterEdit(job, nowMs), formerZones };
}

/** `before`: the job that the restore has replaced. If it has run since the backup, it knows more. */
export function restoreHealth(ledger: Ledger, job: JobRecord, before: JobRecord | undefined, saved: SavedHealth): void {
  // The backup counts a running attempt as lost, but in its own cluster, that attempt goes on and gets a result.
  const knowsRun = before !== undefined && saved.failure !== null && hasSeenRun(ledger, before, saved.failure.runStamp);
  if (before === undefined || (!knowsRun && latestNewsMs(before) < latestNewsMs(saved)))
    ledger.changeProgress(job, saved);
}

function hasSeenRun(ledger: Ledger, job: JobRecord, runStamp: Stamp): boolean {
  if (ledger.runs.get({ job: job.name, runStamp }) !== undefined) return true;
  // After a later run, retention may have deleted the record.
  return job.latestRun > runStamp;
}

const latestNewsMs = ({ lastDone, failure }: SavedHealth): number =>
  Math.max(lastDone?.atMs ?? 0, failure?.sinceMs ?? 0, Number((failure?.runStamp ?? 0n) / 1_000_000n));

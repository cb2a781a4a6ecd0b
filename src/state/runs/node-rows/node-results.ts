import { type JobName, type WallMs, wallMsOf } from '../../../common/units.ts';
import { noNode } from '../../inbound/records.ts';
import { isInstanceName } from '../../jobs/instances/names.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { kindOf, shorten } from '../../problems/causes.ts';
import { failureOfAttempt } from '../../problems/run-troubles.ts';
import { purposeOf } from '../launch/purposes.ts';
import { needsEachNode } from '../not-done/each-node.ts';
import { isBesideUndoneWork } from '../not-done/overridden-params.ts';
import type { AttemptRecord, Run } from '../records.ts';
import { reaches } from '../results/job-health.ts';
import { hasSucceeded } from '../results/run-results.ts';
import type { NodeRow } from './records.ts';
import { isFailing } from './spread.ts';

/** Updates the row of a node when the last attempt of a run has ended there, or when a late report has corrected it. */
export function noteNodeResult(ledger: Ledger, run: Run, attempt: AttemptRecord): void {
  const { nodeRows } = ledger;
  const { job: name, runStamp } = run;
  const nodes = run.pending + run.succeeded + run.failed + (run.absentNodes?.length ?? 0);
  // Most jobs only ever have one node, and their own progress says the same as a row.
  if (nodes === 1 && nodeRows.totals(name) === undefined) return;
  const job = ledger.job(name);
  if (job === undefined || isInstanceName(name) || attempt.node === noNode || !needsEachNode(ledger, job)) return;
  const row = withResult(
    ledger,
    name,
    nodeRows.row(name, attempt.node) ?? nodeRows.takeIdle(name, attempt.node),
    run,
    attempt,
  );
  if (row !== null) nodeRows.put(name, { ...row, counts: true }, { job: name, runStamp, nodes });
}

/** Returns the row after an attempt. Null if the attempt says nothing about the node, such as a trial or a stopped one. */
export function withResult(
  ledger: Ledger,
  job: JobName,
  row: NodeRow,
  run: Run,
  attempt: AttemptRecord,
): NodeRow | null {
  const forMs = purposeOf(run)?.forMs;
  if (forMs === undefined) return null;
  const ended = { forMs, atMs: wallMsOf(attempt.finishedAtNs), stamp: attempt.stamp };
  const nowMs = wallMsOf(ledger.lastStampNs);
  if (hasSucceeded(attempt)) return isBesideUndoneWork(ledger, run) ? null : afterSuccess(row, ended, nowMs);
  if (attempt.stop !== null) return null;
  const { cause, line } = failureOfAttempt(job, attempt);
  // A host that fails and then dies still has its error.
  if (isFailing(row) && kindOf(cause) !== 'failure') return row;
  const before = row.failuresInRow > 0 ? row.lastFailure : null;
  const isCorrection = before?.stamp === attempt.stamp;
  const latestMs = before === null || reaches(forMs, before.forMs, nowMs) ? forMs : before.forMs;
  return {
    ...row,
    lastFailure: { ...ended, forMs: latestMs, cause, line: shorten(line) },
    failuresInRow: row.failuresInRow + Number(!isCorrection),
    failingSinceMs: before === null ? ended.atMs : row.failingSinceMs,
  };
}

/** As for the whole job, a backfill of an earlier day doesn't end today's failure. */
function afterSuccess(row: NodeRow, success: NonNullable<NodeRow['lastSuccess']>, nowMs: WallMs): NodeRow {
  const isLatest = reaches(success.forMs, row.lastSuccess?.forMs ?? 0, nowMs);
  const works = reaches(success.forMs, row.lastFailure?.forMs ?? 0, nowMs);
  // The attempt may have been recorded as lost before.
  const wasNoFailure = row.lastFailure?.stamp === success.stamp;
  return {
    ...row,
    ...(isLatest && { lastSuccess: success }),
    ...((works || wasNoFailure) && { failuresInRow: 0 }),
    ...(wasNoFailure && { lastFailure: null }),
  };
}

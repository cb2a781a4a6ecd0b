import { type WallMs, wallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { defaultInput } from '../launch/launch-rules.ts';
import { isBelated, isPart, purposeOf, sourceOf } from '../launch/purposes.ts';
import { textOfParams } from '../not-done/overridden-params.ts';
import type { Run } from '../records.ts';
import { reaches } from './job-health.ts';

/* `${run.last_success}`: a job that works on the period from this time to its own leaves no gap, and does nothing twice. */

type Done = Pick<JobRecord, 'lastDone'>;

/** 0 if the job has no such success. */
export const lastSuccessMsOf = ({ lastDone }: Done): WallMs => lastDone?.wholeMs ?? lastDone?.forMs ?? wallMs(0);

/** Whether the run has done the usual work of its job on all nodes. */
function isWholeSuccess(ledger: Ledger, job: JobRecord, run: Run): boolean {
  const purpose = purposeOf(run);
  if (purpose === null || run.result !== 'succeeded' || (isPart(purpose) && run.completesWork !== true)) return false;
  if (run.absentNodes !== undefined || run.reason?.code === 'nodes_long_away') return false;
  const hasDefaults = job.params === null || (sourceOf(purpose) === 'due_time' && purpose.given === undefined);
  if (hasDefaults || run.startedBy?.how === 'done') return true;
  return textOfParams(run.input) === textOfParams(defaultInput(ledger.withVariables(job)).input);
}

/** Called when a run has been concluded. `before`: its job before that. */
export function noteLastSuccess(ledger: Ledger, before: JobRecord, ended: Run): void {
  const job = ledger.job(before.name);
  if (job?.lastDone == null) return;
  const formerMs = lastSuccessMsOf(before);
  const run = isPart(ended.purpose) ? (ledger.runs.get(ended) ?? ended) : ended;
  const counts = isWholeSuccess(ledger, job, run);
  const latestMs = counts && reaches(run.scheduledAtMs, formerMs, ledger.nowMs) ? run.scheduledAtMs : formerMs;
  storeLastSuccess(ledger, job, latestMs);
}

/** Called when a late report has turned a success into a failure. */
export function withdrawSuccess(ledger: Ledger, { job: name, scheduledAtMs, lastSuccessMs }: Run): void {
  const job = ledger.job(name);
  if (job !== undefined && lastSuccessMs !== undefined && lastSuccessMsOf(job) === scheduledAtMs)
    storeLastSuccess(ledger, job, lastSuccessMs);
}

/** Called when a due time is reached whose run took place while the clock was ahead. */
export function withdrawEarlySuccesses(ledger: Ledger, job: JobRecord, dueMs: WallMs): void {
  if (job.lastDone === null || job.lastDone.forMs < dueMs) return;
  const forMs = findSuccessBefore(ledger, job, dueMs);
  ledger.changeProgress(job, { lastDone: forMs === 0 ? null : { forMs, atMs: forMs, realForMs: forMs } });
}

function storeLastSuccess(ledger: Ledger, job: JobRecord, atMs: WallMs): void {
  if (job.lastDone === null || lastSuccessMsOf(job) === atMs) return;
  const { wholeMs: _, ...lastDone } = job.lastDone;
  ledger.changeProgress(job, { lastDone: atMs === lastDone.forMs ? lastDone : { ...lastDone, wholeMs: atMs } });
}

/** Returns the value for a run that begins now. For a run of the past, the stored runs show what came before it. */
export function findLastSuccessMs(ledger: Ledger, job: JobRecord, { scheduledAtMs: ownMs, purpose }: Run): WallMs {
  const latestMs = lastSuccessMsOf(job);
  // A request can arrive in the millisecond of a due time. Its period is then empty.
  if (latestMs < ownMs || (latestMs === ownMs && !isBelated(purpose))) return latestMs;
  return findSuccessBefore(ledger, job, ownMs);
}

function findSuccessBefore(ledger: Ledger, job: JobRecord, ownMs: WallMs): WallMs {
  let foundMs = wallMs(0);
  ledger.runs.visit(job.name, (run) => {
    const times = [run.lastSuccessMs ?? 0, isWholeSuccess(ledger, job, run) ? run.scheduledAtMs : 0];
    foundMs = wallMs(Math.max(foundMs, ...times.filter((atMs) => atMs < ownMs)));
    return true;
  });
  return foundMs;
}

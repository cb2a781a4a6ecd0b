import type { Ledger } from '../machine/ledger.ts';
import { withPassedResults } from '../runs/chains/passed-results.ts';
import type { NotDoneRun } from '../runs/not-done/records.ts';
import {
  findUndonePlan,
  isPlannedWork,
  replaceUndonePlan,
  undoneTotalsOf,
  writeUndonePlan,
} from '../runs/not-done/undone-plans.ts';

/**
 * Releases before 0.12 list planned runs among the other work that is not done. Moves those among the next records to
 * their own list. Returns whether further records may follow.
 */
export function moveUndonePlans(ledger: Ledger, most: number): boolean {
  const { overlay } = ledger;
  const next = nextRecords(ledger, 'notDone', overlay.single('convertedWork'), most);
  for (const [key, run] of next) {
    overlay.setSingle('convertedWork', key);
    const job = isPlannedWork(run.purpose) ? ledger.job(run.job) : undefined;
    if (job?.notDone == null) continue;
    overlay.table('notDone').delete(key);
    writeUndonePlan(overlay, ledger.idOf(job.name), run, 1);
    // Release 0.10 hasn't counted them separately.
    const planRecords = undoneTotalsOf(ledger.runs.reads, job.name).runs;
    ledger.changeProgress(job, { notDone: { ...job.notDone, planRecords } });
  }
  return next.size === most;
}

/**
 * To repeat a planned run of a child, its record needs copies of the outputs and values of its parents. Release 0.11
 * doesn't store these. Adds them to at most `most` records, and returns true if it must be called again.
 */
export function copyParentResults(ledger: Ledger, most: number): boolean {
  const { overlay } = ledger;
  const next = nextRecords(ledger, 'undonePlans', overlay.single('copiedWork'), most);
  for (const [key, { follows, passed, purpose }] of next) {
    overlay.setSingle('copiedWork', key);
    if (follows === undefined || passed !== undefined) continue;
    const jobId = key.slice(0, key.indexOf('\0'));
    const job = overlay.table('undoneTotals').get(jobId)?.job;
    const isOfExistingJob = job !== undefined && overlay.table('jobIds').get(job) === jobId;
    const run = isOfExistingJob ? findUndonePlan(ledger.runs.reads, job, purpose) : undefined;
    if (run !== undefined) replaceUndonePlan(overlay, jobId, run, withPassedResults(ledger, run));
  }
  return next.size === most;
}

function nextRecords(
  { overlay }: Ledger,
  table: 'notDone' | 'undonePlans',
  afterKey: string | undefined,
  most: number,
): ReadonlyMap<string, NotDoneRun> {
  const next = new Map<string, NotDoneRun>();
  const add = (key: string, run: NotDoneRun): boolean => {
    next.set(key, run);
    return next.size < most;
  };
  overlay.table(table).visit('', add, `${afterKey ?? ''}\0`);
  return next;
}

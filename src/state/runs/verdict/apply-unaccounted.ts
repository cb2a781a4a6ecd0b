import { type JobName, jobName, type NodeName, type WallMs } from '../../../common/units.ts';
import { amount, later, listOf, record, type Static, text } from '../../../encoding/shapes.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { recordAbsence, skippedAt } from '../absences/absences.ts';
import { parentsOf } from '../chains/after.ts';
import { parentRunOf } from '../chains/records.ts';
import { readSteps, resultsOfStep } from '../chains/step-inputs.ts';
import { currentGapMs, forDueTime, wholeOf } from '../launch/purposes.ts';
import { addNotDone } from '../not-done/not-done-ledger.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import type { NotDoneRun } from '../not-done/records.ts';
import { because } from '../reasons/reasons.ts';
import { concludeAbsence } from '../results/conclude-run.ts';

/** Work that was due, and of which the leader has found no trace. `nodes`: set if only their parts are missing. */
export const unaccountedWork = record({
  job: text<JobName>(),
  forMs: amount<WallMs>(),
  nodes: later(listOf(text<NodeName>())),
});
export type UnaccountedWork = Static<typeof unaccountedWork>;

/** Lists the work as not done. It is then reported, repeated and dismissed like missed work, and never starts by itself. */
export function applyUnaccounted(ledger: Ledger, { job: name, forMs, nodes }: UnaccountedWork, out: Change[]): void {
  const job = ledger.job(name);
  // The evidence may have arrived since the leader has looked.
  if (job === undefined || job.openRuns > 0 || forMs <= job.excusedUntilMs) return;
  const work = workFor(ledger, job, forMs);
  const listed = findNotDone(ledger.runs.reads, job, work.purpose);
  const reason = because('unaccounted');
  const found = { ...work, job: name, atMs: forMs, recordedMs: ledger.nowMs, reason };
  const absence = skippedAt(name, forMs, reason, job.parentJob === '' ? 'schedule' : 'parent');
  if (nodes === undefined) {
    if (listed !== undefined || forMs <= (job.lastDone?.forMs ?? 0)) return;
    if (job.parentJob === '' && forMs > job.highWaterMs) ledger.changeProgress(job, { highWaterMs: forMs });
    recordAbsence(ledger, absence, out);
    concludeAbsence(ledger, found, out);
    return;
  }
  const known = new Set(listed === undefined ? [] : (listed.nodes ?? nodes));
  const lacking = nodes.filter(
    (node) => !known.has(node) && (ledger.nodeRows.row(name, node)?.lastSuccess?.forMs ?? 0) < forMs,
  );
  if (lacking.length === 0) return;
  recordAbsence(ledger, { ...absence, isDue: false }, out);
  addNotDone(ledger, {
    ...(listed ?? { ...found, state: 'missed', wasDone: true }),
    reason,
    nodes: [...known, ...lacking].sort(),
  });
}

/** A rerun of a step needs the results of its parents. */
function workFor(ledger: Ledger, job: JobRecord, forMs: WallMs): Pick<NotDoneRun, 'purpose' | 'follows'> {
  const { reads } = ledger.runs;
  const step = job.parentJob === '' ? undefined : readSteps(reads, job.name, forMs)[0];
  if (step?.purpose.forMs !== forMs) return { purpose: forDueTime(forMs, forMs + currentGapMs(job)) };
  const follows = resultsOfStep(reads, job, step).map((result) =>
    parentRunOf(jobName(parentsOf(job)[result.parent] ?? ''), result),
  );
  return { purpose: wholeOf(step.purpose), follows };
}

import { stamp, type WallMs, wallMs, wallMsOfInstant } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { isFailedStatus } from '../machine/changes.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { noteOf, type Run } from '../runs/records.ts';
import { isFailedResult } from '../runs/run-results.ts';
import { hasOwnResult } from '../runs/runs.ts';
import { causeOf } from './causes.ts';
import { problemLimits } from './limits.ts';
import {
  noEvidence,
  recordTrouble,
  type Trouble,
  type TroubleLedgers,
  troubleOfFailure,
  troubleOfMiss,
} from './run-troubles.ts';

/**
 * Opens the problems that the stored runs of a job show, after a restore or a conversion. Can be called again when more
 * runs have been restored. `history`: the results of runs that are no longer stored.
 */
export function recordPastTroubles(
  { problems, runs }: TroubleLedgers,
  job: JobRecord,
  nowMs: WallMs,
  history: readonly OutcomeRange[] = [],
): void {
  const known = problems.ofJob(job.name).filter(({ affected }) => affected.awaits !== null);
  const isCurrent = known.some(({ affected }) => affected.revision > 0 || affected.condition !== null);
  if (job.disabled || isCurrent) return;
  for (const { problem } of known) problems.discard(problem.id, job.name, nowMs);
  const successMs = job.lastSuccess === null ? 0 : wallMsOfInstant(job.lastSuccess);
  const failures = isFailedStatus(job.status) ? failuresOf({ problems, runs }, job) : [];
  const earlier = history.filter(
    ({ kind, firstMs, isTrial }) =>
      firstMs > successMs && isTrial !== true && ['failed', 'partially_failed', 'lost'].includes(kind),
  );
  for (const trouble of failures) {
    const sinceMs = wallMs(Math.min(trouble.sinceMs, ...earlier.map(({ firstMs }) => firstMs)));
    // All failures in a row belong to the problem of the latest error.
    recordTrouble(problems, job, { ...trouble, sinceMs, cause: (failures.at(-1) ?? trouble).cause }, null);
  }
  if (job.notesKept === 0) return;
  const missed: Run[] = [];
  runs.visitAbsences(job.name, (run) => run.result !== 'missed' || missed.push(run) > 0);
  for (const note of missed.map(noteOf)) {
    if (note.toMs > Math.max(successMs, nowMs - problemLimits.missedRunsMs))
      recordTrouble(problems, job, troubleOfMiss(job, note), null);
  }
}

/** Returns the failures since the last success, oldest first. */
function failuresOf({ runs }: TroubleLedgers, job: JobRecord): readonly Trouble[] {
  const ended: Run[] = [];
  runs.visit(job.name, (run) => run.result === null || ended.push(run) > 0);
  if (ended.length === 0) {
    const atMs = job.lastError === null ? job.effectiveFromMs : wallMsOfInstant(job.lastError);
    const state = job.status === 'partially_failed' ? job.status : 'failed';
    const run = { state, runStamp: stamp(0n), dueMs: atMs, atMs, count: 1, execution: '' } as const;
    return [{ cause: causeOf('unknown_error'), evidence: { ...noEvidence, run, startedMs: atMs }, sinceMs: atMs }];
  }
  const own = ended.filter(hasOwnResult).sort((a, b) => a.endedAtMs - b.endedAtMs);
  return own
    .slice(own.findLastIndex(({ result }) => !isFailedResult(result)) + 1)
    .map((run) => troubleOfFailure(runs, run));
}

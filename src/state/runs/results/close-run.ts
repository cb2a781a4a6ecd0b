import { assert } from '../../../common/assert.ts';
import { stamp, type WallNs, wallMsOf } from '../../../common/units.ts';
import { deliveryRunEnded } from '../../inbound/deliveries.ts';
import { applyDeleteJob } from '../../jobs/apply-job.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { hasNotificationFor } from '../../notifications/notify-policy.ts';
import { pauseRuleAfter } from '../../pauses/pause-rules.ts';
import { restartInterval } from '../../schedules/interval-after-end.ts';
import { catchUpOf, recordAbsentNodes } from '../absences/absent-parts.ts';
import type { ChildStart } from '../chains/apply-after.ts';
import { type NewRun, type StartRequest, startedByParents } from '../entrance/requests.ts';
import { isForFormerJob } from '../launch/ephemeral-jobs.ts';
import { isPart, planKeyOf } from '../launch/purposes.ts';
import { addNotDone } from '../not-done/not-done-ledger.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import type { EndedRun, Run, RunRef, RunResult } from '../records.ts';
import { isTrialRun } from '../runs.ts';
import { concludeRun } from './conclude-run.ts';
import { endRun } from './end-run.ts';
import { longestRowOf } from './job-health.ts';
import { hadNothingToDo, isRunResult, statusOfResult, withStop } from './run-results.ts';

/**
 * Ends a run once none of its attempts is pending, and returns the requests for its children. An ephemeral job is deleted
 * after a success.
 */
export function closeRun(ledger: Ledger, of: RunRef, atNs: WallNs, out: Change[]): readonly StartRequest[] {
  const open = ledger.runs.open(of);
  if (open !== undefined && open.pending < 0) ledger.quarantine(of.job, 'more attempts have ended than were pending');
  const stored = ledger.job(of.job);
  if (open?.turn !== undefined && stored !== undefined) ledger.turns.changed(stored);
  if (open === undefined || stored === undefined || open.pending > 0) return [];
  // If a user has stopped a rerun on failed nodes before it had started on all of them, it has no result.
  const isAbandoned = open.failed === 0 && ledger.reruns.wasStopped(open);
  const before = open.reopened && { ...open, ...open.reopened };
  const run = endRun(ledger, isAbandoned ? withStop(open, 'request') : open, wallMsOf(atNs));
  const oldest = stored.openRuns > 1 ? ledger.runs.firstOpenRun(run.job, stored.oldestOpenRun) : undefined;
  const job = ledger.changeProgress(stored, {
    openRuns: stored.openRuns - 1,
    oldestOpenRun: oldest?.runStamp ?? stamp(0n),
  });
  ledger.reruns.runEnded(run, job.openRuns === 0, atNs);
  restartInterval(ledger, job, wallMsOf(atNs), out);
  const children = isAbandoned ? abandon(ledger, job, run, atNs, out) : announceResult(ledger, run, atNs, out, before);
  if (before === undefined) recordAbsentNodes(ledger, run, out);
  deliveryRunEnded(ledger, run);
  const isDone = run.result === 'succeeded' && !hadNothingToDo(run) && !isTrialRun(run) && !isPart(run.purpose);
  // As in Dkron, an ephemeral job with children is not deleted: `applyDeleteJob` refuses this.
  if (isDone && job.ephemeral && !isForFormerJob(ledger, job, run)) applyDeleteJob(ledger, job.name, 'kept', out);
  return before === undefined ? [...children, ...catchUpOf(ledger, job, run, atNs)] : children;
}

function abandon(ledger: Ledger, job: JobRecord, run: EndedRun, atNs: WallNs, out: Change[]): readonly StartRequest[] {
  concludeRun(ledger, run, wallMsOf(atNs), out);
  out.push(endOfRun(job, run, null));
  return [];
}

/** Draws the conclusions from the result of a run, and returns the requests for its children. `lost`: see `concludeRun`. */
export function announceResult(
  ledger: Ledger,
  run: EndedRun,
  atNs: WallNs,
  out: Change[],
  lost?: Run,
): readonly StartRequest[] {
  const before = ledger.job(run.job);
  assert(before !== undefined, 'only the run of an existing job has consequences');
  const result = isRunResult(run.result) ? run.result : null;
  const ended = { ...endOfRun(before, run, result), ...(lost && correctionOf(lost, run)) };
  const position = out.length;
  out.push(ended);
  const starts = concludeRun(ledger, run, wallMsOf(atNs), out, lost);
  const hasRecovered = before.failure !== null && ledger.job(run.job)?.failure === null;
  if (hasRecovered) out[position] = { ...ended, endedFailures: Math.max(1, longestRowOf(before)) };
  for (const start of starts) detachFromParents(ledger, start);
  const { turn } = run;
  return starts.map((start) => requestOfChild({ ...start, ...pauseRuleAfter(ledger, run, start.job), turn }, atNs));
}

export const requestOfChild = (start: ChildStart & Pick<NewRun, 'turn'>, nowNs: WallNs): StartRequest => ({
  origin: { type: 'parents' },
  run: { ...start, cause: 'parent', startedBy: startedByParents(start.follows), scheduledAtMs: wallMsOf(nowNs), nowNs },
});

const correctionOf = (before: Run, { result, succeeded }: EndedRun) =>
  ({
    isCorrection: true,
    ...(before.result === 'succeeded' && result !== 'succeeded' && { isOverturned: true as const }),
    ...(succeeded <= before.succeeded && { hasNewError: true as const }),
  }) as const;

/** If the run of a blocked child doesn't take place now either, a rerun can start it without its parents. */
function detachFromParents(ledger: Ledger, { job, purpose, follows }: ChildStart): void {
  const child = ledger.job(job);
  const listed = child && findNotDone(ledger.runs.reads, child, purpose);
  if (listed?.blockedBy !== undefined) addNotDone(ledger, { ...listed, blockedBy: [], follows });
}

function endOfRun(job: JobRecord, run: Run, result: RunResult | null): Extract<Change, { type: 'launchEnded' }> {
  const status = result === null ? '' : statusOfResult(result);
  // A monitor that knows of the start also needs the end of a run that had nothing to do.
  const isWanted = !hadNothingToDo(run) || hasNotificationFor(job.notify, 'start');
  const isReported =
    status === 'success' && run.startedBy?.how !== 'done' && isWanted && hasNotificationFor(job.notify, 'success');
  const planKey = planKeyOf(run);
  return {
    type: 'launchEnded',
    job: job.name,
    runStamp: run.runStamp,
    status,
    before: job.status,
    result,
    ...(hadNothingToDo(run) && { hadNothingToDo: true }),
    ...(isReported && { isReported }),
    ...(planKey && { planKey }),
  };
}

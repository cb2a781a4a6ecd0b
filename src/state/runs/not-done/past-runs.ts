import type { JobName, Stamp, WallMs } from '../../../common/units.ts';
import { jobName, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { parentsOf } from '../chains/after.ts';
import { markBlocked } from '../chains/blocked-runs.ts';
import { includesTime } from '../history/outcome-ranges.ts';
import { readOutcomes } from '../history/stored-outcomes.ts';
import { currentGapMs, forDueTime, isPart, purposeOf, wholeOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import { isBlocked } from '../reasons/reasons.ts';
import type { Run, RunPurpose } from '../records.ts';
import { timesIn } from '../report/due-times.ts';
import { afterFailure, afterSuccess, failureOfStatus } from '../results/job-health.ts';
import { hadNothingToDo, isFailedResult, isRunResult, isStoppedResult } from '../results/run-results.ts';
import { isTrialRun } from '../runs.ts';
import { isBeforeSuccess } from './latest-only.ts';
import { addNotDone, limits, takeNotDone } from './not-done-ledger.ts';
import { findRecord, notDoneRuns, shortLists } from './not-done-reads.ts';
import { notDoneOf } from './record-of-run.ts';
import { notDoneStates } from './records.ts';

/**
 * Derives from the stored runs and the history of a job whether it works, and which work wasn't done. Called after the
 * restore of a backup from before 0.11, after an undone deletion, and by the conversion. Can be called again when more runs
 * have been restored. `hasList`: whether the list was saved.
 */
export function deriveFromPastRuns(ledger: Ledger, name: JobName, nowMs: WallMs, hasList = false): void {
  const { reads } = ledger.runs;
  const stored: Run[] = [];
  ledger.runs.visit(name, (run) => stored.push(run) > 0);
  const ended = stored.filter(({ result }) => isRunResult(result)).sort((a, b) => a.endedAtMs - b.endedAtMs);
  deriveHealth(ledger, name, stored, ended, hasList);
  const job = ledger.job(name);
  if (hasList || job === undefined || (job.lastError === null && job.notesKept === 0 && job.errorCount === 0)) return;
  const { ranges } = readOutcomes(reads, name);
  const isRepeated = (atMs: WallMs, runStamp?: Stamp): boolean =>
    ranges.some(
      (range) =>
        (range.kind === 'repeated' || range.kind === 'settled') &&
        includesTime(range, atMs) &&
        (range.runStamp ?? runStamp) === runStamp,
    );
  const period = { fromMs: wallMs(nowMs - runLimits.outcomeDays * 86_400_000), toMs: wallMs(nowMs + 1) };
  const gapMs = currentGapMs(job);
  const storedTimes = new Set(ended.map(({ scheduledAtMs }) => scheduledAtMs));
  const deleted = ranges
    .flatMap((range) => {
      const { kind, runStamp, isTrial, isRequest, reason } = range;
      const state = notDoneStates.find((one) => one === kind);
      // The parameters of deleted requests and the parents of deleted children are unknown.
      if (state === undefined || (runStamp ?? isTrial ?? isRequest ?? reason?.request) !== undefined) return [];
      const times = [...take(timesIn(range, period), range.isEven ? limits.notDoneDueTimes : 1)];
      return times.map((atMs) => ({
        job: name,
        purpose: forDueTime(atMs, atMs + gapMs),
        state,
        atMs,
        recordedMs: atMs,
        ...(reason && { reason }),
      }));
    })
    .filter(({ atMs, state }) => !isRepeated(atMs) && (state === 'missed' || !storedTimes.has(atMs)));
  for (const run of deleted.sort((a, b) => a.atMs - b.atMs).slice(-limits.notDoneDueTimes))
    if (findRecord(reads, ledger.job(name) ?? job, run.purpose) === undefined)
      addNotDone(
        ledger,
        isBlocked(run.reason)
          ? {
              ...run,
              state: 'blocked',
              blockedBy: parentsOf(job).map((parent) => ({ job: jobName(parent), work: { forMs: run.atMs, id: '' } })),
            }
          : run,
      );
  for (const run of ended) {
    const purpose = workDoneBy(run);
    if (purpose === null || isPart(purpose) || (run.result === 'succeeded' && run.absentNodes !== undefined)) continue;
    if (run.result === 'succeeded') takeNotDone(ledger, name, purpose);
    else if (
      isFailedResult(run.result) &&
      run.endedAtMs >= period.fromMs &&
      !isRepeated(run.scheduledAtMs, run.runStamp)
    )
      addNotDone(ledger, {
        ...notDoneOf(run, purpose, run.endedAtMs),
        ...(run.failedNodes && { nodes: run.failedNodes }),
      });
  }
  if (job.parentJob === '') return;
  const current = ledger.job(name) ?? job;
  const blocked = notDoneRuns(reads, name, shortLists(reads, name)).findLast(({ state }) => state === 'blocked');
  if (blocked !== undefined) markBlocked(ledger, current, blocked.purpose.forMs, blocked.blockedBy);
}

function workDoneBy(run: Run): RunPurpose | null {
  const purpose = purposeOf(run);
  return purpose !== null && run.completesWork === true ? wholeOf(purpose) : purpose;
}

function* take<Item>(items: Iterable<Item>, limit: number): Generator<Item> {
  let left = limit;
  for (const item of items) {
    yield item;
    left -= 1;
    if (left === 0) return;
  }
}

/** `ended`: the runs with results, in the order in which they ended. */
function deriveHealth(
  ledger: Ledger,
  name: JobName,
  stored: readonly Run[],
  ended: readonly Run[],
  hasList: boolean,
): void {
  const job = ledger.job(name);
  if (job === undefined) return;
  const counting = ended.filter((run) => !isStoppedResult(run.result) && !isTrialRun(run));
  const successMs = job.lastSuccess === null ? null : wallMsOfInstant(job.lastSuccess);
  const known = successMs === null ? null : { forMs: successMs, atMs: successMs, realForMs: successMs };
  // Retention can delete the run that has failed, and keep an earlier success for a child.
  const isDeleted = (runStamp = 0n): boolean => runStamp !== 0n && stored.every((run) => run.runStamp !== runStamp);
  const keptFailure = isDeleted(job.failure?.runStamp) ? job.failure : null;
  let health: JobRecord =
    counting.length === 0
      ? { ...job, failure: failureOfStatus(job) }
      : { ...job, failure: keptFailure, lastDone: null, failuresInRow: Number(keptFailure !== null) };
  for (const run of counting) {
    const purpose = workDoneBy(run) ?? forDueTime(run.scheduledAtMs);
    if (run.reason?.code === 'overtaken' && isBeforeSuccess(health, purpose)) continue;
    const changed = isFailedResult(run.result)
      ? afterFailure(health, purpose, { ...run, result: run.result }, run.endedAtMs)
      : afterSuccess(health, purpose, hadNothingToDo(run), run.endedAtMs);
    health = { ...health, ...changed };
  }
  // It can also keep old runs for a child, and delete the latest success. The job's own record then knows more.
  const hasLaterSuccess = counting.every(({ endedAtMs }) => endedAtMs < (job.lastDone?.atMs ?? 0));
  const isOnlyImported = job.lastDone?.forMs === successMs;
  if (hasList && counting.length > 0 && hasLaterSuccess && !isOnlyImported) health = job;
  const { status, failure, lastDone } = health;
  // The counter of a job with `pause_after_failures` was stored before, and also counts runs that were deleted.
  const failuresInRow = job.pauseAfterFailures === null ? health.failuresInRow : job.failuresInRow;
  ledger.changeProgress(job, {
    status,
    failure,
    failuresInRow,
    lastDone: lastDone ?? known,
    latestRun: stored.findLast(isWholeRun)?.runStamp ?? job.latestRun,
  });
}

const isWholeRun = (run: Run): boolean =>
  !isTrialRun(run) && !isPart(run.purpose) && (run.attempts.length > 0 || run.more !== undefined);

/** A restored attempt doesn't show whether its run was for all nodes, so this is called when the runs are restored too. */
export function findLatestRun(ledger: Ledger, name: JobName): void {
  const job = ledger.job(name);
  if (job === undefined) return;
  const latestFrom = (first?: Stamp): Stamp | undefined => {
    let latest: Stamp | undefined;
    const note = (run: Run): boolean => {
      if (isWholeRun(run)) latest = run.runStamp;
      return true;
    };
    ledger.runs.visit(name, note, first);
    return latest;
  };
  // A restore calls this for each batch, so a long history is only read if no recent run counts.
  ledger.changeProgress(job, { latestRun: latestFrom(job.latestRun) ?? latestFrom() ?? job.latestRun });
}

import { stamp, type WallMs, wallNsOf } from '../../../common/units.ts';
import { resumePings } from '../../inbound/due-pings.ts';
import { putAndNotify } from '../../jobs/apply-job.ts';
import { launchesFixedTimes } from '../../jobs/job-schedule.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { isUpgradingFrom013 } from '../../machine/command-levels.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { anchorAfterUndo } from '../../schedules/anchors.ts';
import { awaitsAll, lineOf, parentsOf } from '../chains/after.ts';
import { passOn, type WorkEnd } from '../chains/apply-after.ts';
import { turnAway } from '../entrance/turn-away.ts';
import { currentGapMs, isPart, purposeOf } from '../launch/purposes.ts';
import { owed } from '../reasons/reason-rows.ts';
import { because } from '../reasons/reasons.ts';
import type { Run } from '../records.ts';
import { requestOfChild } from '../results/close-run.ts';
import { hadNothingToDo, isRunResult, isStoppedResult, statusOfResult } from '../results/run-results.ts';
import { notDoneRuns } from './not-done-reads.ts';
import { resumeHeldRuns } from './resume-held-runs.ts';

/* When a deletion is undone, the job gets its verdict back. Nothing that was due in between starts by itself. */

/** Called after each command, once the instances have returned too. A restore has its own rules for the time in between. */
export function continueReturnedJobs(ledger: Ledger, isRestore: boolean, out: Change[]): void {
  if (ledger.returnedJobs.length === 0) return;
  for (const { job: name, deleted, pings = [], held } of ledger.returnedJobs.splice(0)) {
    if (held !== undefined && !isRestore) resumeHeldRuns(ledger, name, held, ledger.nowMs, out);
    const stored = ledger.job(name);
    if (stored === undefined || deleted === undefined || isRestore) continue;
    const { atMs, recordedMs, anchorMs, status, failure, lastDone, lastDecision, formerZones } = deleted;
    const { nowMs } = ledger;
    // Most jobs have returned with their status, from which their problem was derived. Instances are created anew.
    const health = stored.status === '' && { status, failure };
    const { failuresInRow, skippedMs = 0 } = deleted;
    const brakes = !isUpgradingFrom013(ledger) && { failuresInRow, skipsNext: skippedMs > nowMs };
    const kept = { ...health, ...brakes, lastDone, lastDecision, formerZones };
    const job = ledger.changeProgress(stored, { ...kept, returnedMs: nowMs });
    resumePings(ledger, job, pings, out);
    if (job.parentJob !== '') followParentsSince(ledger, job, atMs, out);
    // The scheduler finds the due times in between, and the entrance turns them away.
    else if (job.latestOnly === false && launchesFixedTimes(job))
      putAndNotify(ledger, { ...job, effectiveFromMs: recordedMs, anchorMs }, 'rescheduled', out);
    else if (anchorAfterUndo(ledger, job, anchorMs, job.anchorMs) !== job.anchorMs)
      putAndNotify(ledger, { ...job, anchorMs }, 'rescheduled', out);
  }
}

/** Gives a step the results that it has missed. A join would otherwise wait for a parent that has already succeeded. */
function followParentsSince(ledger: Ledger, job: JobRecord, sinceMs: WallMs, out: Change[]): void {
  const counts =
    job.latestOnly === false ||
    (job.latestOnly === null && lineOf(ledger, job.name).some(({ latestOnly }) => latestOnly === false));
  if (job.disabled) return;
  // The parent may have returned first, and its due times in between must block the step in either order.
  const isNeeded = ({ outcome }: WorkEnd): boolean => counts || awaitsAll(job) || outcome === 'absent';
  const parents = parentsOf(job).flatMap((name) => ledger.job(name) ?? []);
  const ends = parents.flatMap((parent) =>
    endsSince(ledger, parent, sinceMs)
      .filter(isNeeded)
      .map((end) => ({ parent, end })),
  );
  const reason = counts ? owed(because('job_deleted')) : because('job_deleted');
  for (const { parent, end } of ends.sort((a, b) => a.end.endedAtMs - b.end.endedAtMs))
    for (const start of passOn(ledger, { ...parent, dependentJobs: [job.name] }, end, out))
      turnAway(ledger, requestOfChild(start, wallNsOf(end.endedAtMs)), reason, out);
}

function endsSince(ledger: Ledger, parent: JobRecord, sinceMs: WallMs): readonly WorkEnd[] {
  const ends: WorkEnd[] = [];
  ledger.runs.visit(parent.name, (run: Run) => {
    const { result, runStamp, endedAtMs } = run;
    const work = endedAtMs > sinceMs ? purposeOf(run) : null;
    if (
      work === null ||
      !isRunResult(result) ||
      isStoppedResult(result) ||
      (isPart(work) && run.completesWork !== true)
    )
      return true;
    // Without children, a run doesn't store the length of its cycle.
    const purpose = run.purpose ?? { ...work, gapMs: currentGapMs(parent) };
    const status = run.completesWork === true ? 'success' : statusOfResult(result);
    ends.push({ purpose, outcome: hadNothingToDo(run) ? 'idle' : status, runStamp, endedAtMs });
    return true;
  });
  for (const { purpose, state, wasDone, recordedMs } of notDoneRuns(ledger.runs.reads, parent.name, 'limited'))
    if (recordedMs > sinceMs && (state === 'missed' || state === 'blocked') && wasDone !== true)
      ends.push({ purpose, outcome: 'absent', runStamp: stamp(0n), endedAtMs: recordedMs });
  return ends;
}

import type { JobName, WallMs, WallNs } from '../../common/units.ts';
import { amount, constant, count, later, listOf, long, record, text } from '../../encoding/shapes.ts';
import { auditedParams } from '../access/audit-log.ts';
import { applyDeleteAttempts } from '../jobs/apply-job.ts';
import { deleteAttemptsFields } from '../jobs/command-fields.ts';
import { applyContinueFinalDeletion } from '../jobs/final-deletions.ts';
import { nameJobs } from '../machine/audited-jobs.ts';
import { job } from '../machine/command-fields.ts';
import { oldestLevel, release014Level } from '../machine/command-levels.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import { applyStop, applyStopRun } from './actions/apply-stop.ts';
import { applyStopJob, stopJobFields } from './actions/stop-job.ts';
import { applyProgress } from './attempts/apply-progress.ts';
import { levelOfDetails } from './attempts/attempt-result.ts';
import { applyFinish } from './attempts/end-attempt.ts';
import { applyNoteRunning } from './attempts/late-result.ts';
import { hostHold, isRefusing } from './calls/refusing-hosts.ts';
import { applyMarkDone, markDoneFields } from './chains/mark-done.ts';
import {
  assignFields,
  dismissFields,
  finishFields,
  launchFields,
  missedFields,
  noteRunningFields,
  planLaunch,
  planSetting,
  progressFields,
  pruneFields,
  reassignFields,
  runFields,
  stopFields,
  stopRunFields,
} from './command-fields.ts';
import { applyPrune } from './history/retention.ts';
import { applyDropKeptRuns } from './history/runs-for-undo.ts';
import { applyLaunch, applyMissed } from './launch/apply-launch.ts';
import { applyRun } from './launch/apply-run.ts';
import { applyDismiss } from './not-done/apply-dismiss.ts';
import { applyPlanRun, applySetPlannedRun, applySetPlannedRuns } from './planned/apply-planned-run.ts';
import { applyCancelPlannedRun, applyCancelPlannedRuns } from './planned/cancel-plan.ts';
import { applyCancelPrefix } from './planned/cancel-prefix.ts';
import { applyHurryRetries } from './planned/hurry-retries.ts';
import { applyStartPlannedRuns } from './planned/start-plans.ts';
import { applySweepPlans } from './planned/sweep-plans.ts';
import { plannedRun, rollback } from './records.ts';
import { applyAssign, applyReassign } from './waiting/apply-assign.ts';

export const runCommands = {
  deleteExecutions: command({
    code: 4,
    fields: deleteAttemptsFields,
    purpose: 'deletion',
    jobs: ({ name }) => [name],
    audit: ({ name, isContinued }) => (isContinued === true ? null : { action: 'executions_deleted', about: name }),
    apply: applyDeleteAttempts,
  }),
  /** Deletes more of what was kept for a deletion that can no longer be undone. */
  continueFinalDeletion: command({
    code: 242,
    fields: record({ jobId: text() }),
    purpose: 'deletion',
    isRequested: false,
    apply: applyContinueFinalDeletion,
  }),
  /** Deletes runs that were kept for the undo of a deletion. */
  dropKeptRuns: command({
    code: 243,
    fields: record({ nowMs: later(count<WallMs>()) }),
    purpose: 'deletion',
    isRequested: false,
    apply: applyDropKeptRuns,
  }),
  /** Launches scheduled jobs. All jobs that are due at the same time are in one command. */
  launch: command({
    code: 5,
    fields: launchFields,
    purpose: 'launch',
    isRequested: false,
    apply: applyLaunch,
  }),
  /** Starts a manual run. Also used if a request to save a job contains the query parameter `runoncreate`. */
  run: command({
    code: 6,
    fields: runFields,
    purpose: 'change',
    audit: ({ name, input }) => ({ action: 'job_run', about: name, ...auditedParams(input?.params) }),
    apply: applyRun,
  }),
  missed: command({
    code: 7,
    fields: missedFields,
    purpose: 'end',
    isRequested: false,
    apply: applyMissed,
  }),
  /** Assigns nodes to waiting work. */
  assign: command({
    code: 8,
    fields: assignFields,
    purpose: 'launch',
    isRequested: false,
    apply: applyAssign,
  }),
  /**
   * Assigns an attempt to the new epoch of its node, if the node was restarted before the attempt began (guarantee
   * P2).
   */
  reassign: command({ code: 9, fields: reassignFields, purpose: 'end', isRequested: false, apply: applyReassign }),
  /** Records what nodes have reported about attempts that run outside of the nodes. */
  noteProgress: command({
    code: 88,
    fields: progressFields,
    purpose: 'end',
    isRequested: false,
    apply: applyProgress,
  }),
  /** Records that a hold begins or, with the current time, that it has ended early. */
  holdHost: command({
    code: 194,
    fields: record({ nowMs: amount<WallMs>(), hold: hostHold }),
    purpose: 'end',
    isRequested: false,
    apply({ overlay }, { nowMs, hold }) {
      const holds = overlay.table('hostHolds');
      holds.visit('', (host, other) => {
        if (!isRefusing(other, nowMs)) holds.delete(host);
        return true;
      });
      holds.put(hold.host, hold);
      return DONE;
    },
  }),
  noteRunning: command({
    code: 161,
    fields: noteRunningFields,
    purpose: 'end',
    isRequested: false,
    apply: applyNoteRunning,
  }),
  finish: command({
    code: 10,
    fields: finishFields,
    level: ({ items }) => Math.max(...items.map(levelOfDetails), oldestLevel),
    purpose: 'end',
    isRequested: false,
    apply: applyFinish,
  }),
  /** Deletes attempts that exceed their job's `retention`, at most `attemptsPerPrune` per command. */
  prune: command({ code: 12, fields: pruneFields, purpose: 'deletion', isRequested: false, apply: applyPrune }),
  /** Stops an attempt, or cancels its pending retry. */
  stop: command({
    code: 14,
    fields: stopFields,
    purpose: 'end',
    audit: ({ job }) => ({ action: 'execution_stopped', about: job }),
    apply: applyStop,
  }),
  stopRun: command({
    code: 82,
    fields: stopRunFields,
    purpose: 'end',
    audit: ({ job }) => ({ action: 'execution_stopped', about: job }),
    apply: applyStopRun,
  }),
  stopJob: command({
    code: 215,
    fields: stopJobFields,
    purpose: 'end',
    audit: ({ name, isContinued }) => (isContinued === true ? null : { action: 'execution_stopped', about: name }),
    apply: applyStopJob,
  }),
  /** Removes work from the list of what is not done. */
  dismiss: command({
    code: 160,
    fields: dismissFields,
    purpose: 'deletion',
    audit: ({ items }) => ({ action: 'runs_dismissed', about: nameJobs(items.map((item) => item.job)) }),
    apply: applyDismiss,
  }),
  /** Records that the cluster was restored from an older copy of its data. See `Rollback`. */
  noteRollback: command({
    code: 20,
    fields: rollback,
    purpose: 'end',
    isRequested: false,
    apply(ledger, { untilMs, stamp }, out) {
      ledger.rollback = { untilMs, stamp };
      out.push({ type: 'rolledBack', untilMs });
      return DONE;
    },
  }),
  /** Plans a run of a job for a later time. */
  planRun: command({
    code: 39,
    /** `hasKey`: whether the ID is the client's `Idempotency-Key`. */
    fields: record({
      run: plannedRun,
      hasKey: later(constant(true)),
      timeText: later(text()),
      nowMs: later(amount<WallMs>()),
    }),
    purpose: 'change',
    audit: ({ run }) => ({ action: 'job_run_planned', about: run.job }),
    isRoutine: () => true,
    apply: applyPlanRun,
  }),
  /** Plans a run, or changes the time and the parameters of the one with this key. */
  setPlannedRun: command({
    code: 93,
    fields: planSetting,
    purpose: 'change',
    audit: ({ run }) => ({ action: 'job_run_planned', about: run.job }),
    isRoutine: () => true,
    apply: applySetPlannedRun,
  }),
  /** Like `setPlannedRun`, for several runs of one job. */
  setPlannedRuns: command({
    code: 217,
    fields: record({ items: listOf(planSetting) }),
    purpose: 'change',
    audit: ({ items }) => ({ action: 'job_run_planned', about: items[0]?.run.job ?? '' }),
    isRoutine: () => true,
    apply: applySetPlannedRuns,
  }),
  cancelPlannedRun: command({
    code: 40,
    /** The name of a deleted job doesn't lead to its ID. */
    fields: record({ atMs: amount<WallMs>(), job, id: text(), jobId: later(text()) }),
    purpose: 'deletion',
    audit: ({ job: name }) => ({ action: 'planned_run_cancelled', about: name }),
    isRoutine: () => true,
    apply: applyCancelPlannedRun,
  }),
  cancelPlannedRuns: command({
    code: 212,
    /** `jobId` is set if the job is deleted. */
    fields: record({ job: text<JobName>(), ids: listOf(text()), jobId: later(text()) }),
    level: ({ jobId }) => (jobId === undefined ? oldestLevel : release014Level),
    purpose: 'deletion',
    audit: ({ job: name }) => ({ action: 'planned_run_cancelled', about: name }),
    isRoutine: () => true,
    apply: applyCancelPlannedRuns,
  }),
  cancelPrefix: command({
    code: 231,
    fields: record({ nowNs: long<WallNs>(), job, prefix: text() }),
    purpose: 'deletion',
    audit: ({ job: name }) => ({ action: 'planned_run_cancelled', about: name }),
    isRoutine: () => true,
    apply: applyCancelPrefix,
  }),
  hurryRetries: command({
    code: 232,
    fields: record({ nowNs: long<WallNs>(), job, key: later(text()) }),
    purpose: 'change',
    audit: ({ job: name }) => ({ action: 'job_run', about: name }),
    apply: applyHurryRetries,
  }),
  markDone: command({
    code: 213,
    fields: markDoneFields,
    purpose: 'change',
    audit: ({ job: name }) => ({ action: 'job_marked_done', about: name }),
    apply: applyMarkDone,
  }),
  /** Starts planned runs that are due. Runs that are no longer planned are ignored. */
  startPlannedRuns: command({
    code: 41,
    fields: record({ nowNs: long<WallNs>(), runs: listOf(planLaunch) }),
    purpose: 'launch',
    isRequested: false,
    apply: applyStartPlannedRuns,
  }),
  sweepPlans: command({
    code: 214,
    fields: record({ nowMs: amount<WallMs>(), reachedMs: amount<WallMs>() }),
    purpose: 'deletion',
    isRequested: false,
    apply: applySweepPlans,
  }),
};

import { type LogIndex, type WallMs, wallNs } from '../../common/units.ts';
import { storedTextOf } from '../conversion/previous-reasons.ts';
import { identityOf } from '../inbound/job-records.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { enterRun } from '../runs/entrance/enter-run.ts';
import { keepRuns } from '../schedules/keep-moved-runs.ts';
import { applyEditEffects } from '../schedules/passed-times.ts';
import { applyDeleteJob, applySetDisabled, applySetJob } from './apply-job.ts';
import { type BulkChange, needsBulkChange } from './bulk-changes.ts';
import type { BulkChangeItem, ContinueBulkChange } from './command-fields.ts';
import { deleteNextInstances, needsDeletionSteps } from './instances/delete-in-steps.ts';
import { applyRunInstances } from './instances/run-instances.ts';
import { definitionChecksum, readVersion, restoredFields } from './job-changes.ts';
import { jobLimits } from './limits.ts';
import { withSaver } from './saved-by.ts';

export const limits = {
  /** Number of bulk changes that are stored, so that they can be undone. Beyond that, the oldest are deleted. */
  bulkChanges: 100,
} as const;

/** Stores a bulk change for the leader, and deletes the oldest one if there are too many. */
export function applyBeginBulkChange(ledger: Ledger, change: BulkChange, out: Change[]): CommandResult {
  const table = ledger.overlay.table('bulkChanges');
  const all: BulkChange[] = [];
  table.visit('', (_, stored) => all.push(stored) > 0);
  if (all.length >= limits.bulkChanges) {
    const [oldest] = all.filter(({ isComplete }) => isComplete).sort((a, b) => a.by.atMs - b.by.atMs);
    if (oldest === undefined) return refused('limit_reached', 'too many bulk changes are in progress: try again later');
    table.delete(oldest.id);
  }
  table.put(change.id, change);
  out.push({ type: 'bulkChangeBegan', id: change.id });
  return DONE;
}

/**
 * Changes the next jobs of a bulk change. The leader repeats commands that may have been lost, so a command is ignored
 * if its jobs were already handled.
 */
export function applyContinueBulkChange(
  ledger: Ledger,
  command: ContinueBulkChange,
  out: Change[],
  index: LogIndex,
): CommandResult {
  const { id, after, handledTo, items } = command;
  const table = ledger.overlay.table('bulkChanges');
  const change = table.get(id);
  if (change === undefined || change.isComplete || change.handledTo !== after) return DONE;
  // The leader continues the change on behalf of its requester.
  ledger.runnable = change.by.runnable;
  const apply = change.action === 'restore' ? restorer(ledger, change, command, out, index) : null;
  let { changed, refused: refusedJobs, refusal } = change;
  let isInterrupted = false;
  let reached = after;
  for (const item of items) {
    // Somebody has changed the job after the leader has read it. The leader continues with this job.
    if (isOutdated(ledger, item)) {
      isInterrupted = true;
      break;
    }
    const position = changed + refusedJobs;
    const result = apply?.(item) ?? changeJob(ledger, change, { ...item, position }, command.nowMs, out, index);
    if (result === 'unfinished') {
      isInterrupted = true;
      break;
    }
    if (result === 'changed') changed += 1;
    else if (result !== 'unneeded') {
      refusedJobs += 1;
      refusal ||= `${item.job}: ${result.problem}`;
    }
    reached = item.job;
  }
  const isComplete = handledTo === null && !isInterrupted;
  const names = isComplete && change.names.length > jobLimits.keptBulkChangeNames ? [] : change.names;
  const edit = change.edit === undefined || !isComplete ? {} : { edit: { ...change.edit, patches: [] } };
  const progress = { names, ...edit, changed, refused: refusedJobs, refusal, isComplete };
  table.put(id, {
    ...change,
    ...progress,
    handledTo: isInterrupted ? reached : (handledTo ?? change.handledTo),
  });
  return DONE;
}

function isOutdated(ledger: Ledger, { job: name, replaces }: BulkChangeItem): boolean {
  const job = replaces === undefined ? undefined : ledger.job(name);
  return job !== undefined && definitionChecksum(job) !== replaces;
}

/** `unfinished`: the job has so many instances that the leader deletes most of them first. */
type ItemResult = 'changed' | 'unneeded' | 'unfinished' | { readonly problem: string };

/** `position`: the number of jobs that the bulk change has handled before this one. */
// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: split it before you add a case
function changeJob(
  ledger: Ledger,
  change: BulkChange,
  { job: name, next, position, definition, problem, move, effects }: BulkChangeItem & { readonly position: number },
  nowMs: WallMs,
  out: Change[],
  index: LogIndex,
): ItemResult {
  const job = ledger.job(name);
  if (job === undefined || !needsBulkChange(change, job, (of) => ledger.changes.latestBulkChange(of)))
    return 'unneeded';
  if (change.action === 'run') {
    const nowNs = wallNs(BigInt(nowMs) * 1_000_000n);
    if (job.perNode === true) {
      const result = applyRunInstances(ledger, { name, nowNs }, out);
      return result.type === 'refused' ? { problem: result.message } : 'changed';
    }
    const startedBy = { how: 'request', who: ledger.requester } as const;
    const run = {
      job: name,
      cause: 'manual',
      scheduledAtMs: nowMs,
      nowNs,
      startedBy,
      runnable: ledger.runnable,
    } as const;
    const fate = enterRun(ledger, { origin: { type: 'bulk_change' }, run }, out);
    if (fate.type !== 'refused') return 'changed';
    const advice = fate.reason.code === 'job_disabled' ? ': enable it first' : '';
    return { problem: storedTextOf(fate.reason) + advice };
  }
  if (change.action === 'delete') {
    const identity = identityOf(ledger, name);
    const obstacle = ledger.changes.findRestoreObstacle(job, change.id);
    if (obstacle !== null)
      return { problem: `${obstacle}, so this could not be undone. To delete the job anyway: carillon jobs delete` };
    if (needsDeletionSteps(ledger.reads, name)) {
      const begun = deleteNextInstances(ledger, { name, running: 'kept', by: change.by, bulkChange: change.id }, out);
      return begun.type === 'refused' ? { problem: begun.message } : 'unfinished';
    }
    const result = applyDeleteJob(ledger, name, 'kept', out);
    if (result.type === 'refused') return { problem: result.message };
    ledger.changes.deletedInBulk(index, position, change, { job, ...identity });
    return 'changed';
  }
  if (change.action === 'change' || change.action === 'revert') {
    if (problem !== undefined) return { problem };
    if (definition === undefined) return 'unneeded';
    if (!ledger.changes.canKeep(job)) return { problem: 'the previous settings are too long to be stored' };
    const notKept = move === undefined ? null : keepRuns(ledger, job, move, change);
    if (notKept !== null) return { problem: `its next run can't keep its time: ${notKept.message}` };
    const result = applySetJob(ledger, { nowMs, job: withSaver(definition, job, change.by, true), next }, out, index);
    if (result.type === 'refused') return { problem: result.message };
    const moved = ledger.job(name);
    if (move !== undefined && moved !== undefined) ledger.putJob({ ...moved, movedUntilMs: move.untilMs });
    if (effects !== undefined) applyEditEffects(ledger, name, effects, nowMs, out);
    ledger.changes.changed(index, change.by, { job, id: '' }, ledger.job(name), change.id);
    return 'changed';
  }
  const result = applySetDisabled(ledger, { nowMs, name, disabled: change.action === 'disable', next }, out, index);
  if (result.type === 'refused') return { problem: result.message };
  ledger.changes.changed(index, change.by, { job, id: '' }, ledger.job(name), change.id);
  return 'changed';
}

/**
 * Returns a function that restores a deleted job, to undo the bulk change that deleted it. The function has no effect
 * if the job was created again in the meantime.
 */
function restorer(
  ledger: Ledger,
  { undoes }: BulkChange,
  { nowMs, items }: ContinueBulkChange,
  out: Change[],
  index: LogIndex,
): (item: BulkChangeItem) => ItemResult {
  const deleted = ledger.changes.deletedBy(undoes, new Set(items.map(({ job }) => job)));
  return ({ job: name, next }) => {
    const found = deleted.get(name);
    if (found === undefined || ledger.job(name) !== undefined) return 'unneeded';
    const job = { ...readVersion(found.record.former), id: '' };
    const result = applySetJob(ledger, { nowMs, job, next, ...restoredFields(found.record) }, out, index);
    if (result.type === 'refused') return { problem: result.message };
    ledger.changes.restored(found.key);
    return 'changed';
  };
}

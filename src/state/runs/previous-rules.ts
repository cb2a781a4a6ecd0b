import { executionId, type WallMs, type WallNs, wallMsOf } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import { release07Level } from '../machine/command-levels.ts';
import { type Refused, refused } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import type { PlannedStep } from '../reruns/records.ts';
import { isExclusive } from './launch-rules.ts';
import { hasJob, type PlannedRecord, withoutStart } from './plan-ledger.ts';
import { because } from './reasons.ts';
import type { Begun, ExecutionRecord, endedStatuses, Run, UnplacedWork } from './records.ts';
import { countLateSuccess, countNode, lastAttempts } from './run-results.ts';

/*
 * The decisions in which release 0.6 differs from this one. Until the cluster adopts the rules of this release, all
 * servers must make these decisions, because some may still run that release.
 */

const limits = {
  /** Maximum number of planned runs. All of them are counted when another one is added. */
  plannedRuns: 1_000,
} as const;

/** Returns an error if there are too many planned runs, and none of them belongs to a deleted job. */
export function limitPlansAsBefore(ledger: Ledger): Refused | null {
  const { plans } = ledger.runs;
  const stored: PlannedRecord[] = [];
  plans.visitDue((run) => stored.push(run) > 0);
  if (stored.length < limits.plannedRuns) return null;
  const orphan = stored.find((run) => !hasJob(plans.reads, run));
  if (orphan === undefined)
    return refused(
      'limit_reached',
      `there are already ${limits.plannedRuns} planned runs: upgrade all servers to plan more`,
    );
  const reason = because('job_deleted');
  plans.take(orphan);
  plans.addEnded(withoutStart(orphan, reason, wallMsOf(ledger.lastStampNs)));
  listPlanAsBefore(ledger, orphan, { type: 'refused', reason }, ledger.lastStampNs);
  return null;
}

/** Each planned run that is due is also a rerun with one step, and takes up the number of a rerun. */
export function listPlanAsBefore({ reruns, runs }: Ledger, run: PlannedRecord, begun: Begun, nowNs: WallNs): void {
  const { job, scheduledAtMs, input, plan, startedBy } = run;
  const planned: PlannedStep = {
    job,
    scheduledAtMs,
    cause: null,
    after: [],
    ...(input === undefined ? {} : { input }),
  };
  const given = { kind: 'plan', plan: plan.id, who: startedBy?.who ?? '', atOnce: 1 } as const;
  if (begun.type === 'started') {
    const { id } = reruns.begin(given, [planned], nowNs, [begun.runStamp]);
    runs.change({ job, runStamp: begun.runStamp }, (open) => ({ ...open, rerun: { rerun: id, step: 0 } }));
  } else if (begun.type === 'refused') {
    const endedAtMs = wallMsOf(nowNs);
    const rerun = reruns.begin({ ...given, next: 1, cancelled: 1, endedAtMs }, [planned], nowNs);
    reruns.putStep(rerun, 0, { planned, state: 'cancelled', runStamp: null, endedAtMs, reason: begun.reason });
  }
}

/** The status follows from the counters alone, even if the run was stopped. */
export function statusAsBefore({ succeeded, failed }: Run): (typeof endedStatuses)[number] {
  if (failed === 0) return 'success';
  return succeeded === 0 ? 'failed' : 'partially_failed';
}

/** Returns the run as its rerun counts it: by the counters alone, like the status. */
export function stepAsBefore(run: Run): Run {
  const status = statusAsBefore(run);
  return { ...run, result: status === 'success' ? 'succeeded' : status };
}

/**
 * A dropped retry always counts as a failure, even if the attempt before it has succeeded late, or if an attempt that has
 * succeeded on another node is mistaken for that one.
 */
export const droppedRetryAsBefore = ({ outcome, stop }: Pick<ExecutionRecord, 'outcome' | 'stop'>) =>
  ({ outcome: outcome === 'lost' ? outcome : 'failed', late: null, stop }) as const;

/**
 * If a late success is mistaken for that of a last attempt, the number of failures can become negative. The status depends
 * on it, and so do the children.
 */
export const countLateSuccessAsBefore = (run: Run): Run => ({ ...countLateSuccess(run), failed: run.failed - 1 });

/** A lost attempt counts as repeated if any attempt with the next number waits, even if it repeats another one. */
export const isRepeatedAsBefore = (
  lost: ExecutionRecord,
  attempts: readonly ExecutionRecord[],
  waiting: readonly UnplacedWork[],
): boolean =>
  waiting.some(({ attempt }) => attempt === lost.attempt + 1) ||
  !lastAttempts(guessRepetitions(attempts)).some(({ stamp, node }) => stamp === lost.stamp && node === lost.node);

/**
 * Returns a run whose counters are those of its last attempts. Where late results have made the counters wrong, the
 * result follows from the attempts, unless retention has deleted some of them.
 */
export function recountAsBefore(run: Run, attempts: readonly ExecutionRecord[]): Run {
  const last = lastAttempts(guessRepetitions(attempts));
  const { stop: _, ...unstopped } = run;
  const counted = last.reduce(countNode, { ...unstopped, pending: last.length, succeeded: 0, failed: 0, lost: 0 });
  return last.length >= run.succeeded + run.failed
    ? counted
    : { ...counted, succeeded: run.succeeded, failed: run.failed, lost: 0 };
}

/**
 * Attempts of release 0.6 don't name the one that they repeat. It is assumed to be the previous attempt on the same node
 * or, if there is none, a previous attempt on another node that didn't succeed. Unless `isOnlyEnded` is set, this can
 * even be one that is still running, as that release assumes.
 */
export function guessRepetitions(
  attempts: readonly ExecutionRecord[],
  isOnlyEnded = false,
): readonly ExecutionRecord[] {
  const retries = attempts.filter(({ attempt }) => attempt > 1);
  if (retries.length === 0) return attempts;
  const repeated = new Map<ExecutionRecord, ExecutionRecord>();
  const open = new Set(
    attempts.filter(({ outcome }) => outcome !== 'success' && !(isOnlyEnded && outcome === 'running')),
  );
  const byNode = new Map(attempts.map((one) => [`${one.attempt} ${one.node}`, one]));
  for (const retry of retries) {
    const before = byNode.get(`${retry.attempt - 1} ${retry.node}`);
    if (before !== undefined && open.delete(before)) repeated.set(retry, before);
  }
  // A lost attempt is more likely to have been repeated on another node.
  const others = [...open].sort((a, b) => Number(b.outcome === 'lost') - Number(a.outcome === 'lost'));
  for (const retry of retries.filter((one) => !repeated.has(one))) {
    const at = others.findIndex(({ attempt }) => attempt === retry.attempt - 1);
    for (const before of at < 0 ? [] : others.splice(at, 1)) repeated.set(retry, before);
  }
  return attempts.map((one) => {
    const { repeats: _, ...attempt } = one;
    const before = repeated.get(one);
    return before === undefined ? attempt : { ...attempt, repeats: executionId(before.stamp, before.node) };
  });
}

/** Whether waiting work is assumed to repeat an attempt. A lost attempt may be repeated on any node. */
export const mayRepeat = ({ runStamp, attempt, node }: UnplacedWork, before: ExecutionRecord): boolean =>
  runStamp === before.runStamp && attempt === before.attempt + 1 && (node === null || node === before.node);

/** If the clock is slightly behind the last launch of an exclusive job, a manual run gets the due time of that launch. */
export function dueAsBefore(ledger: Ledger, job: JobRecord, nowNs: WallNs): WallMs | null {
  const aheadMs = job.highWaterMs - wallMsOf(nowNs);
  const isEarly = isExclusive(job) && job.openRuns > 0 && aheadMs > 0 && aheadMs <= 250;
  return isEarly && !ledger.hasRules(release07Level) ? job.highWaterMs : null;
}

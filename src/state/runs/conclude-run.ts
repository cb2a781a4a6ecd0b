import type { NodeName, WallMs } from '../../common/units.ts';
import { stamp, wallMs } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import type { Ledger } from '../machine/ledger.ts';
import { awaitsAll } from './chains/after.ts';
import type { ChildStart, WorkEnd } from './chains/apply-after.ts';
import { childSucceeded, passOn } from './chains/apply-after.ts';
import type { DueTimes } from './history/outcome-ranges.ts';
import { afterFailure, afterSuccess, withoutLoss } from './job-health.ts';
import { forDueTime, purposeOf, wholeOf } from './purposes.ts';
import type { Reason } from './reasons.ts';
import { isObstacle } from './reasons.ts';
import type { EndedRun, Run, RunPurpose } from './records.ts';
import { hadNothingToDo, hasSucceeded, isFailedResult, isStoppedResult, statusOfResult } from './run-results.ts';
import { isRepetition } from './runs.ts';
import type { UnrepeatedRun } from './unrepeated/records.ts';
import { addUnrepeated, countUnlisted, limits, takeUnrepeated } from './unrepeated/unrepeated-ledger.ts';
import { findUnrepeated, mayBeCounted, unrepeatedRuns } from './unrepeated/unrepeated-reads.ts';

/*
 * What follows from the result of a run: whether its job works, which work remains to be done, and which children start.
 * All three depend on what the run was for, and not on the order in which runs end.
 */

/** `lost`: the run as it was recorded, if its result has now been corrected by a late success. */
export function concludeRun(
  ledger: Ledger,
  run: EndedRun,
  nowMs: WallMs,
  out: Change[],
  lost?: Run,
): readonly ChildStart[] {
  const { result, runStamp } = run;
  const [job, given] = [ledger.job(run.job), purposeOf(run)];
  if (job === undefined || given === null) return [];
  const purpose = lost === undefined ? given : { ...given, isBelated: true as const };
  const listed = findUnrepeated(ledger.runs.reads, job, purpose);
  if ((purpose.nodes ?? run.series) !== undefined && (result === 'skipped' || isStoppedResult(result))) {
    // The nodes that have succeeded before the stop have done their part.
    const done = new Set(
      ledger.runs
        .executionsOf(run)
        .filter(hasSucceeded)
        .map(({ node }) => node),
    );
    const nodes = listed?.nodes?.filter((node) => !done.has(node)) ?? [];
    if (listed !== undefined && nodes.length > 0) addUnrepeated(ledger, { ...listed, nodes });
    return [];
  }
  if (result === 'skipped') return [];
  // If two runs repeat the same work, or if a lost run succeeds after its repetition, only the first one counts.
  const isRedundant =
    (purpose.isRepair || lost !== undefined) && listed === undefined && !mayBeCounted(job, purpose.forMs);
  const end = (outcome: WorkEnd['outcome']): readonly ChildStart[] =>
    job.dependentJobs === null || isRedundant || listed?.wasDone
      ? []
      : passOn(ledger, job, { purpose, outcome, runStamp, endedAtMs: nowMs, isCorrection: lost !== undefined }, out);
  if (isStoppedResult(result)) return end('stopped');
  const missing = missingNodes(run, purpose, listed);
  if (result === 'succeeded') {
    const isWhole = purpose.nodes === undefined || missing?.length === 0;
    const health = lost === undefined ? job : withoutLoss(job, lost, countLaterFailures(ledger, job, purpose));
    ledger.changeProgress(job, afterSuccess(health, isWhole ? wholeOf(purpose) : purpose, hadNothingToDo(run), nowMs));
    if (listed !== undefined && missing !== undefined && !isWhole) addUnrepeated(ledger, { ...listed, nodes: missing });
    if (!isWhole) return [];
    markDone(ledger, job, run, purpose, nowMs);
    return end(hadNothingToDo(run) ? 'idle' : 'success');
  }
  if (lost !== undefined) {
    // The run has still failed on other nodes.
    if (listed !== undefined)
      addUnrepeated(ledger, { ...listed, state: 'partially_failed', ...(missing && { nodes: missing }) });
    if (job.failure?.forMs === purpose.forMs) ledger.changeProgress(job, { status: 'partially_failed' });
    return [];
  }
  if (isFailedResult(result)) ledger.changeProgress(job, afterFailure(job, purpose, { result, runStamp }, nowMs));
  const isPart = purpose.nodes !== undefined;
  if (!isRedundant && !(result === 'missed' && listed !== undefined && listed.state !== 'blocked'))
    addUnrepeated(ledger, {
      ...unrepeatedOf(run, purpose, nowMs),
      ...(listed && { atMs: listed.atMs }),
      ...(missing && { nodes: missing }),
      ...((listed === undefined ? isPart : listed.wasDone) && { wasDone: true }),
    });
  return isPart ? [] : end(isFailedResult(result) ? statusOfResult(result) : 'absent');
}

const countLaterFailures = ({ runs }: Ledger, { name }: JobRecord, { forMs }: RunPurpose): number =>
  unrepeatedRuns(runs.reads, name).filter(
    ({ state, purpose }) => state !== 'missed' && state !== 'blocked' && purpose.forMs > forMs,
  ).length;

/** Returns the nodes on which the work is missing after this run. Undefined if it isn't divided into nodes. */
function missingNodes(
  run: EndedRun,
  { nodes }: RunPurpose,
  listed: UnrepeatedRun | undefined,
): readonly NodeName[] | undefined {
  if (nodes === undefined) return run.failedNodes;
  const own = run.result === 'succeeded' ? [] : (run.failedNodes ?? nodes);
  if (listed === undefined) return own.length > 0 ? own : undefined;
  return listed.nodes && [...listed.nodes.filter((node) => !nodes.includes(node)), ...own].sort();
}

export const unrepeatedOf = (run: Run, { isRepair: _, ...purpose }: RunPurpose, recordedMs: WallMs): UnrepeatedRun => ({
  job: run.job,
  purpose: wholeOf(purpose),
  state: isFailedResult(run.result) ? run.result : 'missed',
  atMs: run.scheduledAtMs,
  recordedMs,
  ...(run.runStamp !== 0n && { runStamp: run.runStamp }),
  ...(run.input && { input: run.input }),
  ...(run.reason && { reason: run.reason }),
  ...(run.startedBy?.parents && { follows: run.startedBy.parents }),
});

function markDone(ledger: Ledger, job: JobRecord, run: Run, purpose: RunPurpose, nowMs: WallMs): void {
  if (job.unrepeated === null) return;
  const taken = takeUnrepeated(ledger, job.name, purpose);
  if (taken === undefined && purpose.isRepair && mayBeCounted(job, purpose.forMs))
    countUnlisted(ledger, { job: job.name, recordedMs: nowMs }, -1, purpose.forMs);
  if (taken === undefined || taken.runStamp === run.runStamp) return;
  if (!isRepetition(run) || purpose.nodes !== undefined) ledger.runs.history.markRepeated(job.name, taken.atMs);
  if (run.cause === 'manual' && awaitsAll(job)) childSucceeded(ledger, job, purpose, nowMs);
}

/** Lists runs that should have begun and didn't. The children of their job are then blocked. */
export function concludeAbsence(
  ledger: Ledger,
  run: Omit<UnrepeatedRun, 'state'> & { readonly reason: Reason },
  out: Change[],
): void {
  const job = ledger.job(run.job);
  const { purpose, reason, laterMs, recordedMs: endedAtMs } = run;
  if (job === undefined || !isObstacle(reason)) return;
  addUnrepeated(ledger, { ...run, state: 'missed' });
  if (job.dependentJobs !== null)
    passOn(ledger, job, { purpose, outcome: 'absent', runStamp: stamp(0n), endedAtMs, laterMs }, out);
}

/** Lists due times that no leader has launched. `nextMs`: the due time after them. */
export function concludeMissed(
  ledger: Ledger,
  of: Pick<UnrepeatedRun, 'job' | 'recordedMs'> & { readonly reason: Reason },
  due: DueTimes,
  nextMs: number,
  out: Change[],
): void {
  const [firstMs = due.toMs, ...laterMs] = latestDueTimes(due, nextMs);
  const unlisted = due.count - 1 - laterMs.length;
  if (unlisted > 0) countUnlisted(ledger, of, unlisted, wallMs(firstMs - 1));
  const purpose = forDueTime(firstMs, nextMs > 0 ? (laterMs[0] ?? nextMs) : 0);
  concludeAbsence(ledger, { ...of, purpose, atMs: firstMs, ...(laterMs.length > 0 && { laterMs }) }, out);
}

/** After a long outage, only the first and the last due time are recorded. If they aren't evenly spaced, only the last is known. */
function latestDueTimes({ fromMs, toMs, count, gapsMs }: DueTimes, nextMs: number): readonly WallMs[] {
  const times = [fromMs];
  for (const gapMs of gapsMs ?? []) times.push(wallMs((times.at(-1) ?? 0) + gapMs));
  if (times.length === count) return times;
  const stepMs = (toMs - fromMs) / (count - 1);
  const length = count === 2 || stepMs === nextMs - toMs ? Math.min(count, limits.unrepeatedDueTimes) : 1;
  return Array.from({ length }, (_, at) => wallMs(toMs - (length - 1 - at) * stepMs));
}

import { attemptIdOf, type JobName, type NodeName, stamp, type WallMs, wallMsOfInstant } from '../../common/units.ts';
import { instanceName, isInstanceName, jobOfInstance, nodeOfInstance } from '../jobs/instances/names.ts';
import { isPausedByFailures, type JobRecord } from '../jobs/records.ts';
import type { Ledger } from '../machine/ledger.ts';
import { withResult } from '../runs/node-rows/node-results.ts';
import type { NodeRow } from '../runs/node-rows/records.ts';
import { emptyTotals, rowKey } from '../runs/node-rows/records.ts';
import {
  absentNodesIn,
  countingAbsences,
  countingNodes,
  isCounting,
  isFailing,
  limits as spreadLimits,
} from '../runs/node-rows/spread.ts';
import { isBesideUndoneWork } from '../runs/not-done/overridden-params.ts';
import type { Run } from '../runs/records.ts';
import { isFailedResult, lastAttempts } from '../runs/results/run-results.ts';
import { isTrialRun } from '../runs/runs.ts';
import { endsAlarm, isOutdatedAlarm } from './alarm-ends.ts';
import { causeOf, kindOf, nodeOfCause } from './causes.ts';
import { recoveryIn } from './job-events.ts';
import { mayJoinProblemOfHost } from './many-hosts.ts';
import { clearedAt, type JobEnd } from './problem-ledger.ts';
import type { JobInProblem } from './problem-reads.ts';
import { recordTrouble } from './record-trouble.ts';
import type { JobAlarm } from './records.ts';
import { findLateStart, type Trouble } from './run-troubles.ts';
import { reviewRows, troubleOnNodes } from './spreading-failures.ts';

export const countingLimits = {
  /** By default, a node only counts as failing after this many failures in a row, if it is due again soon. */
  defaultAfterFailures: 3,
  /** How soon that is, in ms. */
  dueSoonMs: 3_600_000,
} as const;

/* An instance has no problems. Its trouble is that of its job, whose rows say whether it is worth a message. */

/** Like `recordTrouble`, also for an instance. */
export function recordTroubleOf(ledger: Ledger, job: JobRecord, trouble: Trouble, nowMs: WallMs): void {
  if (!isInstanceName(job.name)) {
    recordTrouble(ledger.problems, job, trouble, nowMs);
    return;
  }
  const evidence = { ...trouble.evidence, node: nodeOfInstance(job.name) };
  const pauseAfterFailures = isFirstToPause(ledger, job) ? job.pauseAfterFailures : null;
  recordTrouble(ledger.problems, { ...asJob(ledger, job), pauseAfterFailures }, { ...trouble, evidence }, nowMs);
}

/** A pause is always news. In an outage, it must not be so for each of a thousand nodes. */
function isFirstToPause(ledger: Ledger, { name, failuresInRow, pauseAfterFailures }: JobRecord): boolean {
  if (failuresInRow !== pauseAfterFailures) return false;
  let isFirst = true;
  ledger.reads.scan('nodeRows', rowKey(jobOfInstance(name)), (_, { node, lastFailure }) => {
    const other = lastFailure === null ? undefined : ledger.job(instanceName(jobOfInstance(name), node));
    // One command can pause several nodes. Their rows are then updated one after the other.
    const isKnown = (lastFailure?.stamp ?? 0n) >= (other?.failure?.runStamp ?? 0n);
    if (other !== undefined && other.name !== name && isKnown && isPausedByFailures(other)) isFirst = false;
    return isFirst;
  });
  return isFirst;
}

/** Returns an instance under the name of its job. Its row has already decided whether it has failed often enough. */
export function asJob(ledger: Ledger, instance: JobRecord): JobRecord {
  if (!isInstanceName(instance.name)) return instance;
  const name = jobOfInstance(instance.name);
  const { failure = null, lastSuccess = null, lastError = null } = ledger.job(name) ?? {};
  const notify = instance.notify && { ...instance.notify, afterFailures: null };
  return { ...instance, name, notify, failure, lastSuccess, lastError, pauseAfterFailures: null };
}

/** Called when a run of an instance has ended, or was corrected. */
export function recordEndOfInstance(ledger: Ledger, run: Run, isNewFailure: boolean, nowMs: WallMs): void {
  const instance = ledger.job(run.job);
  const [name, node] = [jobOfInstance(run.job), nodeOfInstance(run.job)];
  const before = ledger.nodeRows.row(name, node);
  if (instance === undefined || before === undefined) return;
  const attempts = ledger.runs.attemptsOfRun(run);
  const last = lastAttempts(attempts).at(-1);
  const { absence: _, ...present } = before;
  const counted = (last && withResult(ledger, name, present, run, last)) ?? before;
  const hasWorked =
    run.result === 'succeeded' && !isTrialRun(run) && instance.failure === null && !isBesideUndoneWork(ledger, run);
  const isOver = (alarm: JobAlarm): boolean =>
    alarm.event === 'slow'
      ? attempts.some((one) => alarm.attemptId === attemptIdOf(one.stamp, node))
      : hasWorked && endsAlarm(instance, alarm, run, nowMs);
  const alarms = counted.alarms.filter((alarm) => !isOver(alarm));
  const { sharesProblem: _shared, ...recovered } = counted;
  const row = {
    ...(hasWorked ? recovered : counted),
    alarms,
    counts: countsByItself({ ...counted, alarms }, instance, run, nowMs),
  };
  ledger.nodeRows.put(name, row);
  reviewRows(ledger, name, nowMs);
  relieveJob(ledger, name, { ended: { node, run, hasWorked } }, nowMs);
  if (!isNewFailure || !isFailedResult(run.result) || isTrialRun(run)) return;
  const trouble = troubleOnNodes(ledger, name, run);
  const totals = ledger.nodeRows.totals(name);
  if (kindOf(trouble.cause) !== 'failure')
    recordTroubleOf(ledger, instance, fileLoss(ledger, name, row, trouble), nowMs);
  else if (totals !== undefined && isCounting(row, totals)) recordTroubleOf(ledger, instance, trouble, nowMs);
}

/** Returns the trouble of an attempt that its node has interrupted. If the job has too many problems, the row joins a shared one. */
function fileLoss(ledger: Ledger, job: JobName, row: NodeRow, loss: Trouble): Trouble {
  const { problems, nodeRows } = ledger;
  const hasOwnProblem = mayJoinProblemOfHost(problems, job, problems.latest(loss.cause));
  if (hasOwnProblem) return loss;
  nodeRows.put(job, { ...row, sharesProblem: true });
  return { ...loss, cause: causeOf('further_nodes') };
}

/** With a thousand nodes, some fail at each due time and work again at the next. Nobody has to hear of those. */
function countsByItself(row: NodeRow, instance: JobRecord, run: Run, nowMs: WallMs): boolean {
  if (!isFailing(row)) return false;
  if (row.counts || row.alarms.length > 0) return true;
  const { forMs = 0, gapMs = 0 } = run.purpose ?? {};
  const nextOfChain = gapMs === 0 ? 0 : forMs + gapMs;
  const nextMs = instance.parentJob === '' ? wallMsOfInstant(instance.next) : nextOfChain;
  return isWorthAlert(instance, row.failuresInRow, nextMs, nowMs);
}

/** Whether an instance has failed or missed enough runs in a row, or won't get another chance soon. */
export function isWorthAlert(instance: JobRecord, runsInRow: number, nextMs: number, nowMs: WallMs): boolean {
  if (runsInRow >= (instance.notify?.afterFailures ?? countingLimits.defaultAfterFailures)) return true;
  const isDueAgain = nextMs > 0 && !instance.disabled && !isPausedByFailures(instance);
  return !isDueAgain || nextMs > nowMs + countingLimits.dueSoonMs;
}

/** What may have ended some trouble of a job. */
interface Relief {
  readonly ended?: { readonly node: NodeName; readonly run: Run; readonly hasWorked: boolean };
  readonly goneNodes?: readonly NodeName[];
}

/** Ends the trouble of a job with `per_node` that is over. It is only a recovery if no failing node counts any more. */
export function relieveJob(ledger: Ledger, name: JobName, relief: Relief, nowMs: WallMs): void {
  const { problems, nodeRows } = ledger;
  updateStatus(ledger, name, nowMs);
  const parts = problems.ofJob(name);
  if (parts.length === 0) return;
  const { alarmed = 0, slow = 0 } = nodeRows.totals(name) ?? {};
  const counting = nodeRows.counting(name);
  const success = relief.ended?.hasWorked === true && counting === 0 ? relief.ended.run : undefined;
  let order: number | undefined;
  for (const part of parts) {
    const { problem, affected } = part;
    const isOver = kindOf(problem.cause) === 'failure' ? counting === 0 : endsTroubleOfNode(ledger, part, relief);
    const awaits = isOver ? null : affected.awaits;
    const hasEnded = ({ alarm, isOver }: (typeof affected.alarms)[number]): boolean =>
      !isOver && (alarm.event === 'slow' ? slow : alarmed) === 0;
    if (awaits === affected.awaits && !affected.alarms.some(hasEnded)) continue;
    const alarms = affected.alarms.map((one) => (hasEnded(one) ? { ...one, isOver: true } : one));
    order ??= problems.nextOrder();
    const end: JobEnd = success
      ? { how: 'succeeded', atMs: nowMs, runStamp: success.runStamp, order }
      : clearedAt(nowMs);
    problems.relieve(problem.id, { ...affected, awaits, alarms }, end);
    const recovery = awaits === null ? recoveryIn(problem.id, { ...affected, end }) : undefined;
    const wasOnlyLate = affected.failures + affected.misses + affected.alarms.length === 0;
    if (recovery !== undefined && !wasOnlyLate) problems.report(recovery);
  }
}

/** Other nodes succeed all the time. Absent nodes have to return, and a lost or late run is only made up for by its node. */
function endsTroubleOfNode(
  { runs, nodeRows }: Ledger,
  { problem, affected }: JobInProblem,
  { ended, goneNodes }: Relief,
): boolean {
  if (problem.cause.code === 'further_nodes') return (nodeRows.totals(affected.job)?.sharing ?? 0) === 0;
  const { counting, group } = affected.latest?.absent ?? {};
  if (group != null) {
    const totals = nodeRows.totals(affected.job) ?? emptyTotals;
    return (counting === 0 ? absentNodesIn(totals[group.kind]) : countingAbsences(totals, group.kind)) === 0;
  }
  const node = affected.latest?.node || nodeOfCause(problem.cause);
  if (ended === undefined) return goneNodes?.some((gone) => gone === node) === true;
  if (node !== undefined && node !== ended.node) return false;
  if (affected.awaits === 'success') return ended.hasWorked;
  return ended.run.cause === 'schedule' && findLateStart(runs, ended.run) === undefined;
}

/**
 * Stores the alarm of an instance in its row. Returns the alarm of the job, if this is the first such alarm, if it reminds
 * of that one, or if the number of nodes with an alarm has doubled.
 */
export function noteAlarmOfInstance(ledger: Ledger, instance: JobName, alarm: JobAlarm): JobAlarm | null {
  const { nodeRows, problems } = ledger;
  const [name, node] = [jobOfInstance(instance), nodeOfInstance(instance)];
  const row = nodeRows.row(name, node);
  if (row === undefined) return null;
  const others = row.alarms.filter(({ event, attemptId }) => event !== alarm.event || attemptId !== alarm.attemptId);
  const isNewNode = row.alarms.every(({ event }) => (event === 'slow') !== (alarm.event === 'slow'));
  nodeRows.put(name, { ...row, alarms: [...others, alarm].slice(-ALARMS_PER_ROW), counts: isFailing(row) });
  reviewRows(ledger, name, alarm.raisedMs);
  updateStatus(ledger, name, alarm.raisedMs);
  const { alarmed = 0, slow = 0 } = nodeRows.totals(name) ?? {};
  const nodes = alarm.event === 'slow' ? slow : alarmed;
  const known = problems
    .ofJob(name)
    .flatMap(({ affected }) => affected.alarms)
    .findLast((one) => !one.isOver && one.alarm.event === alarm.event)?.alarm;
  const hasDoubled = isNewNode && nodes > spreadLimits.minAddedNodes && Number.isInteger(Math.log2(nodes));
  // An alarm is only raised again when `notify.repeat` says so, or for the next deadline.
  const before = row.alarms.find(({ event }) => event === alarm.event);
  const isReminder = known !== undefined && before !== undefined && known.raisedMs <= before.raisedMs;
  if (known !== undefined && !hasDoubled && !isReminder) return null;
  const where = nodes === 1 ? `on ${node}` : `on ${node} and ${nodes - 1} more`;
  return { ...alarm, explanation: alarm.explanation === '' ? where : `${where}: ${alarm.explanation}` };
}

const ALARMS_PER_ROW = 12;

/** Called when an instance was changed. Ends the alarms that its settings no longer ask for. */
export function endStaleAlarms(ledger: Ledger, instance: JobRecord, nowMs: WallMs): void {
  const name = jobOfInstance(instance.name);
  const row = ledger.nodeRows.row(name, nodeOfInstance(instance.name));
  const isStale = (alarm: JobAlarm): boolean =>
    isOutdatedAlarm(instance, alarm) || (instance.disabled && alarm.event !== 'slow');
  if (row === undefined || !row.alarms.some(isStale)) return;
  ledger.nodeRows.put(name, { ...row, alarms: row.alarms.filter((alarm) => !isStale(alarm)) });
  relieveJob(ledger, name, {}, nowMs);
}

/** A job with `per_node` works unless a failing node counts. */
function updateStatus(ledger: Ledger, name: JobName, nowMs: WallMs): void {
  const job = ledger.job(name);
  const totals = ledger.nodeRows.totals(name);
  if (job?.perNode !== true) return;
  const counting = totals === undefined ? 0 : countingNodes(totals);
  const failed = counting === totals?.nodes ? 'failed' : 'partially_failed';
  const working = job.lastDone === null ? '' : 'success';
  const status = counting > 0 ? failed : working;
  if (status === job.status && counting > 0 === (job.failure !== null)) return;
  const failure = counting === 0 ? null : (job.failure ?? { forMs: nowMs, sinceMs: nowMs, runStamp: stamp(0n) });
  ledger.changeProgress(job, { status, failure });
}

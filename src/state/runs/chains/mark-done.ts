import type { StringMap } from '../../../common/string-map.ts';
import type { JobName, WallNs } from '../../../common/units.ts';
import { sortedMap } from '../../../encoding/json-writer.ts';
import { listOf, long, record, type Static, sortedStringMap, text } from '../../../encoding/shapes.ts';
import { noNode } from '../../inbound/records.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, refused } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { encodeText } from '../../outputs/outputs.ts';
import { applyFinish } from '../attempts/end-attempt.ts';
import { enterRun, settleRun } from '../entrance/enter-run.ts';
import { refusalOf } from '../launch/check-run.ts';
import { noRetry } from '../launch/launch-rules.ts';
import { isPart, isSameWork, purposeOf, repairing, repeating, wholeOf } from '../launch/purposes.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import { because } from '../reasons/reasons.ts';
import {
  keyOfRunsSince,
  type Run,
  runParent,
  runPurpose,
  startedRuns,
  type UnplacedWork,
  type WorkRef,
} from '../records.ts';
import { attemptsOf } from '../storage/attempt-reads.ts';
import { dropWork } from '../waiting/drop-work.ts';
import { childrenOf } from './after.ts';
import { followsParentNodes, nodesOfMarkedStep } from './parent-nodes.ts';

export const markDoneFields = record({
  nowNs: long<WallNs>(),
  job: text<JobName>(),
  purpose: runPurpose,
  follows: listOf(runParent),
  /** What the job would have written to `$CARILLON_VALUES`. */
  values: sortedStringMap,
});

type Reads = Pick<StateReads, 'get' | 'scan' | 'single' | 'job'>;

/** Returns the stored runs of a job for a piece of work, oldest first. */
export function runsOfWork(reads: Pick<Reads, 'scan'>, job: JobName, work: WorkRef): readonly Run[] {
  const runs: Run[] = [];
  const collect = (_: string, run: Run): boolean => {
    const purpose = purposeOf(run);
    if (purpose !== null && isSameWork(purpose, work)) runs.push(run);
    return true;
  };
  // A join can be dated by a parent that is due after its other parents have ended, but never after it has started.
  reads.scan('runs', startedRuns(job), collect, keyOfRunsSince(job, work.forMs));
  return runs;
}

/** Returns why a step can't be marked as done. Null if it can. */
export function markDoneError(reads: Reads, job: JobRecord, work: WorkRef, values: StringMap): string | null {
  const { name } = job;
  const runs = runsOfWork(reads, name, work);
  const isRunning = (run: Run): boolean =>
    run.result === null && attemptsOf(reads, run).some(({ state }) => state.result === 'running');
  if (runs.some(isRunning)) return `${name} is running for this cycle: wait for it, or stop it`;
  const listed = findNotDone(reads, job, work);
  const parents = listed?.blockedBy?.map((parent) => parent.job) ?? [];
  if (parents.length > 0) return `${name} waits for ${parents.join(' and ')}: rerun that first, or mark it as done`;
  const last = runs.at(-1);
  const children = childrenOf(reads, job);
  if (listed === undefined && last?.result === 'succeeded' && !isPart(last.purpose)) {
    if (!isCorrection(reads, last, values)) return `${name} has already succeeded for this cycle`;
    const busy = children.find((child) => runsOfWork(reads, child.name, work).some(({ result }) => result === null));
    if (busy !== undefined) return `${busy.name} is running with the earlier values: wait for it, or stop it`;
  }
  const bound = children.find(followsParentNodes);
  if (bound === undefined || nodesOfMarkedStep(reads, name, work).length > 0) return null;
  return `${bound.name} runs on the nodes of ${name}, so ${name} has to run: use a rerun`;
}

/** Whether a person has marked the step as done with other values. */
function isCorrection(reads: Reads, run: Run, values: StringMap): boolean {
  const former = attemptsOf(reads, run).at(-1)?.values ?? {};
  return run.startedBy?.how === 'done' && JSON.stringify(sortedMap(former)) !== JSON.stringify(sortedMap(values));
}

/** Records that a person has done a step. It becomes a run that succeeds without a node, so all that follows is as usual. */
export function applyMarkDone(ledger: Ledger, command: Static<typeof markDoneFields>, out: Change[]): CommandResult {
  const { nowNs, job: name, follows, values } = command;
  const job = ledger.job(name);
  if (job === undefined) return refusalOf(name, because('job_missing', name));
  const work = wholeOf(command.purpose);
  const error = markDoneError(ledger.reads, job, work, values);
  if (error !== null) return refused('step_conflict', error);
  dropWaitingAttempts(ledger, name, work, nowNs, out);
  const listed = findNotDone(ledger.runs.reads, ledger.job(name) ?? job, work);
  const { requester: who } = ledger;
  const run = {
    job: name,
    cause: 'manual',
    scheduledAtMs: listed?.atMs ?? work.forMs,
    nowNs,
    purpose: listed === undefined ? repeating(work) : repairing(work),
    startedBy: { how: 'done', who, ...(follows.length > 0 && { parents: follows }) },
    input: { params: listed?.input?.params ?? {} },
    ignoresPauses: false,
  } as const;
  const fate = enterRun(ledger, { origin: { type: 'done' }, run }, out);
  if (fate.type !== 'starts') return refusalOf(name, because('job_missing', name));
  const output = encodeText(`marked as done${who === '' ? '' : ` by ${who}`}\n`);
  const times = { startedAtNs: nowNs, finishedAtNs: nowNs, retryAtMs: noRetry };
  const item = {
    job: name,
    stamp: fate.runStamp,
    node: noNode,
    outcome: 'success',
    output,
    droppedBytes: 0,
    ...times,
  } as const;
  applyFinish(ledger, { nowNs, items: [Object.keys(values).length > 0 ? { ...item, values } : item] }, out);
  return { type: 'launched', runStamp: fate.runStamp };
}

/** A retry, or a run that waits for its turn, would do the work again. */
function dropWaitingAttempts(ledger: Ledger, job: JobName, work: WorkRef, nowNs: WallNs, out: Change[]): void {
  const stamps = new Set(runsOfWork(ledger.reads, job, work).map(({ runStamp }) => runStamp));
  const waiting: UnplacedWork[] = [];
  ledger.visitWork(job, (one) => !stamps.has(one.runStamp) || waiting.push(one) > 0);
  for (const one of waiting) {
    // This ends the run neither as a failure, which could start other jobs, nor as work that is not done.
    ledger.runs.change(one, (run) => ({ ...run, reason: because('marked_done', ledger.requester) }));
    dropWork(ledger, one, null, nowNs, out);
    settleRun(ledger, one, nowNs, out);
  }
}

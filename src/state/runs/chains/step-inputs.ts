import { type JobName, jobName, type WallMs, wallMs } from '../../../common/units.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { isSameWork } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import type { RunPurpose, WorkRef } from '../records.ts';
import { parentsOf } from './after.ts';
import { followsParentNodes } from './parent-nodes.ts';
import { readPassed } from './passed-results.ts';
import { type ParentResult, parentRunOf } from './records.ts';
import { type ChainStep, stepKey } from './step-records.ts';
import { limits } from './stored-cycles.ts';

/* Each job that runs after others remembers its inputs, so that a night can be repeated with them. Work that is not done keeps them anyway. */

const KEPT_MS = runLimits.outcomeDays * 86_400_000;

type Reads = Pick<TableReader, 'get' | 'scan'>;

export const findStep = (reads: Reads, job: JobName, work: WorkRef): ChainStep | undefined =>
  reads.get('chainSteps', stepKey(reads.get('jobIds', job) ?? '', work));

/** Returns the steps of a job that are for this time or a later one, oldest first. */
export function readSteps(reads: Reads, job: JobName, fromMs = 0): readonly ChainStep[] {
  const jobId = reads.get('jobIds', job) ?? '';
  const steps: ChainStep[] = [];
  reads.scan(
    'chainSteps',
    `${jobId}\0`,
    (_, step) => steps.push(step) > 0,
    stepKey(jobId, { forMs: wallMs(Math.max(0, fromMs)), id: '' }),
  );
  return steps;
}

/** Returns the steps of a job that have got the result of this work of a parent. */
export const stepsWithInput = (reads: Reads, job: JobRecord, parentId: string, work: WorkRef): readonly ChainStep[] =>
  readSteps(reads, job.name).filter(({ inputs }) =>
    inputs.some(({ jobId, result }) => jobId === parentId && isSameWork(result.purpose, work)),
  );

/** Returns the results of a step for the parents that its job has now. */
export function resultsOfStep(reads: Reads, job: JobRecord, { inputs }: ChainStep): readonly ParentResult[] {
  return parentsOf(job).flatMap((name, parent) => {
    const input = inputs.find(({ jobId }) => jobId === reads.get('jobIds', name));
    return input === undefined ? [] : { ...input.result, parent };
  });
}

/** Called when the parents of a job have the results with which it starts. */
export function keepStep(
  ledger: Ledger,
  job: JobRecord,
  purpose: RunPurpose,
  results: readonly ParentResult[],
  startedAtMs: WallMs,
): void {
  const former = findStep(ledger.runs.reads, job.name, purpose);
  const inputs = results.map((result) => {
    const name = jobName(parentsOf(job)[result.parent] ?? '');
    const kept = former?.inputs.find((input) => input.result.runStamp === result.runStamp)?.passed;
    const passed = copyOf(ledger, job, name, result) ?? kept;
    return { jobId: ledger.idOf(name), result, ...(passed && { passed }) };
  });
  putStep(ledger, job.name, { purpose, startedAtMs, inputs });
}

/** No copy outlives the `retention.age` of its job. With `placement: parent`, each node gets something else. */
function copyOf(ledger: Ledger, job: JobRecord, parent: JobName, result: ParentResult) {
  const run = parentRunOf(parent, result);
  const ageMs = goDurationMs(ledger.job(parent)?.retention?.age ?? '') ?? KEPT_MS;
  const stored = ledger.runs.get(run);
  if (stored === undefined || ageMs < KEPT_MS) return undefined;
  if (followsParentNodes(job) && (stored.succeeded + stored.failed > 1 || stored.purpose?.type === 'part'))
    return undefined;
  return readPassed(ledger, run);
}

/** Stores a step, and deletes the oldest ones of its job. */
export function putStep({ overlay }: Ledger, job: JobName, step: ChainStep): void {
  const [steps, counts] = [overlay.table('chainSteps'), overlay.table('chainStepCounts')];
  const jobId = overlay.table('jobIds').get(job) ?? '';
  const key = stepKey(jobId, step.purpose);
  let count = (counts.get(jobId) ?? 0) + Number(steps.get(key) === undefined);
  steps.put(key, step);
  steps.visit(`${jobId}\0`, (oldestKey, { startedAtMs }) => {
    if (count <= limits.cyclesPerJob && startedAtMs >= step.startedAtMs - KEPT_MS) return false;
    steps.delete(oldestKey);
    count -= 1;
    return true;
  });
  counts.put(jobId, count);
}

/** Called when the runs of a deleted job can no longer return, or when the history of one of its parents is deleted. */
export function forgetSteps({ overlay }: Pick<Ledger, 'overlay'>, jobId: string): void {
  const [steps, counts] = [overlay.table('chainSteps'), overlay.table('chainStepCounts')];
  if (counts.get(jobId) === undefined) return;
  steps.visit(`${jobId}\0`, (key) => {
    steps.delete(key);
    return true;
  });
  counts.delete(jobId);
}

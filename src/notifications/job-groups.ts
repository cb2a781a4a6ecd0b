import type { TimeSliced } from '../common/time-slices.ts';
import { type ExecutionId, executionId, type JobName, type WallMs, wallMs, wallMsOf } from '../common/units.ts';
import type { StateReads } from '../state/machine/reads.ts';
import { causeOfFailure } from '../state/problems/causes.ts';
import { readFailure } from '../state/problems/stored-failure.ts';
import { explainSkip, reasonText } from '../state/runs/explanations/reason-texts.ts';
import { minuteOf } from '../state/runs/history/minute-stats.ts';
import { findExecution } from '../state/runs/history/stored-outcomes.ts';
import { reportLimits } from '../state/runs/report/limits.ts';
import type { TroubledJob } from '../state/runs/report/report.ts';
import { capital, titleOfCause } from './problem-titles.ts';

/** A job in a group. */
export interface GroupedJob extends TroubledJob {
  /** The last failed execution. Null if it is no longer stored. */
  readonly execution: ExecutionId | null;
}

/** Jobs that failed with the same error, or that were missed for the same reason. */
export interface JobGroup {
  readonly status: TroubledJob['status'];
  /** Null if the jobs were missed because no server could launch them, or if the error is no longer stored. */
  readonly error: string | null;
  readonly jobs: GroupedJob[];
}

type Sources = Pick<StateReads, 'scan' | 'run' | 'outputPart' | 'minutesBetween'>;

/** Number of jobs to read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 10;

/**
 * Groups jobs by their error. Groups with the latest problem come first. Returns at most `reportLimits.reportedJobs` jobs
 * with each status.
 */
export function* groupJobs(state: Sources, jobs: readonly TroubledJob[]): TimeSliced<readonly JobGroup[]> {
  const groups = new Map<string, JobGroup>();
  const outages = new Outages(state, jobs);
  const most: number = reportLimits.reportedJobs;
  const left = { failed: most, missed: most, recovered: most };
  let read = 0;
  for (const job of jobs.toSorted((a, b) => b.lastMs - a.lastMs || (a.job < b.job ? -1 : 1))) {
    if (left[job.status] === 0) continue;
    left[job.status] -= 1;
    if (read > 0 && read % JOBS_PER_SLICE === 0) yield;
    read += 1;
    const { key, error, execution } = job.status === 'missed' ? outages.causeOf(job) : causeOf(state, job);
    const name = `${job.status} ${key}`;
    const group = groups.get(name) ?? { status: job.status, error, jobs: [] };
    groups.set(name, group);
    group.jobs.push({ ...job, execution, recoveredMs: recoveryOf(state, job) });
  }
  return [...groups.values()];
}

/**
 * Returns when the job recovered: the end of its first successful run after the failures. If that run is no longer
 * stored, returns its due time. Null if the job has not recovered.
 */
function recoveryOf(state: Sources, { job, recoveredMs }: TroubledJob): WallMs | null {
  const record = recoveredMs === null ? undefined : findExecution(state, { job, dueMs: recoveredMs }, false);
  return record === undefined ? recoveredMs : wallMsOf(record.finishedAtNs);
}

interface Cause {
  /** Jobs with the same key have the same cause. */
  readonly key: string;
  readonly error: string | null;
  readonly execution: ExecutionId | null;
}

/** Maximum length of an error in a report. Longer ones are cut off. */
const MAX_ERROR_CHARACTERS = 256;

function causeOf(state: Sources, { job, lastMs, result }: TroubledJob): Cause {
  const record = findExecution(state, { job, dueMs: lastMs }, true);
  if (record === undefined) return { key: '', error: null, execution: null };
  const execution = executionId(record.stamp, record.node);
  const { error, lastLine } = readFailure(state, record) ?? { error: '', lastLine: '' };
  const isLost = result === 'lost';
  const cause = causeOfFailure({ job, isLost, node: record.node, error, lastLine, values: record.values });
  const { key } = cause;
  // Without an error message, jobs may have failed for different reasons, so each job gets a separate group.
  if (key === '') return { key: `${job}\0`, error: 'Failed', execution };
  return { key, error: titleOfCause(cause).slice(0, MAX_ERROR_CHARACTERS), execution };
}

/** Groups missed runs by outage. If something was launched between two of them, they belong to different outages. */
class Outages {
  readonly #ends = new Map<JobName, WallMs>();

  constructor(state: Pick<StateReads, 'minutesBetween'>, jobs: readonly TroubledJob[]) {
    let last: WallMs[] = [];
    for (const { job, firstMs, lastMs } of jobs.filter(isOutage).sort((a, b) => a.firstMs - b.firstMs)) {
      const [startMs, endMs] = last;
      const isSeparate =
        startMs === undefined ||
        endMs === undefined ||
        state.minutesBetween(null, minuteOf(endMs) + 1, minuteOf(firstMs)).some(({ launches }) => launches > 0);
      last = isSeparate ? [firstMs, lastMs] : [startMs, wallMs(Math.max(lastMs, endMs))];
      this.#ends.set(job, last[0] ?? firstMs);
    }
  }

  causeOf(job: TroubledJob): Cause {
    const startMs = this.#ends.get(job.job);
    if (startMs !== undefined) return { key: `${startMs}`, error: null, execution: null };
    const { reason } = job;
    const error = capital(
      reason === undefined || reason.code === 'rolled_back' ? reasonText(reason) : explainSkip(reason).text,
    );
    return { key: error, error, execution: null };
  }
}

const isOutage = ({ status, reason }: TroubledJob): boolean => status === 'missed' && reason?.code === 'not_in_time';

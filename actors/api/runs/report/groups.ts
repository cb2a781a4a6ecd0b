import type { TimeSliced } from '../../../../src/common/time-slices.ts';
import {
  type ExecutionId,
  executionId,
  type JobName,
  type WallMs,
  wallMs,
  wallMsOf,
} from '../../../../src/common/units.ts';
import { capital, causeOfFailure } from '../../../../src/notifications/problem-causes.ts';
import type { StateReads } from '../../../../src/state/machine/reads.ts';
import { isRerunActive, stepsPrefix } from '../../../../src/state/reruns/reruns.ts';
import { explainSkip } from '../../../../src/state/runs/explanations/skip-reasons.ts';
import { minuteOf } from '../../../../src/state/runs/history/minute-stats.ts';
import { rolledBackReason } from '../../../../src/state/runs/launch-rules.ts';
import { findExecution } from '../../../../src/state/runs/runs.ts';
import { failureText } from '../execution-texts.ts';
import { reportLimits } from './limits.ts';
import type { TroubledJob } from './report.ts';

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

type Sources = Pick<StateReads, 'get' | 'list' | 'scan' | 'outputPart' | 'minutesBetween'>;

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

/** The current states of jobs in groups. */
export interface JobStates {
  /** Jobs that are running, or that a rerun will start. */
  readonly running: ReadonlySet<JobName>;
  readonly disabled: ReadonlySet<JobName>;
}

/** Number of jobs whose state is read in one slice, which takes a few milliseconds. */
const STATES_PER_SLICE = 100;

/**
 * Reads the current states of the jobs in a report. They are not part of the report, which may be cached, because users
 * must see at once which jobs they have started.
 */
export function* readJobStates(
  state: Pick<StateReads, 'list' | 'job'>,
  groups: readonly JobGroup[],
): TimeSliced<JobStates> {
  const running = new Set<JobName>();
  const disabled = new Set<JobName>();
  for (const rerun of state.list('reruns').filter(isRerunActive)) {
    for (const { planned, state: step } of state.list('rerunSteps', stepsPrefix(rerun)))
      if (step === 'waiting' || step === 'running') running.add(planned.job);
    yield;
  }
  const names = groups.flatMap(({ jobs }) => jobs).map(({ job }) => job);
  for (const [index, name] of names.entries()) {
    if (index > 0 && index % STATES_PER_SLICE === 0) yield;
    const job = state.job(name);
    if (job === undefined || job.disabled) disabled.add(name);
    if (job !== undefined && job.openRuns > 0) running.add(name);
  }
  return { running, disabled };
}

/**
 * Returns when the job recovered: the end of its first successful run after the failures. If that run is no longer
 * stored, returns its due time. Null if the job has not recovered.
 */
function recoveryOf(state: Sources, { job, recoveredMs }: TroubledJob): WallMs | null {
  const record = recoveredMs === null ? undefined : findExecution(state, job, recoveredMs, false);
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
  const record = findExecution(state, job, lastMs, true);
  if (record === undefined) return { key: '', error: null, execution: null };
  const execution = executionId(record.stamp, record.node);
  const { error, lastLine } = failureText(state, record);
  const isLost = result === 'lost';
  const { key, title } = causeOfFailure({ job, isLost, node: record.node, error, lastLine, values: record.values });
  // Without an error message, jobs may have failed for different reasons, so each job gets a separate group.
  if (key === '') return { key: `${job}\0`, error: 'Failed', execution };
  return { key, error: title.slice(0, MAX_ERROR_CHARACTERS), execution };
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
    const error = capital(job.reason === rolledBackReason ? job.reason : explainSkip(job.reason).text);
    return { key: error, error, execution: null };
  }
}

const isOutage = ({ status, reason }: TroubledJob): boolean =>
  status === 'missed' && reason !== rolledBackReason && explainSkip(reason).kind === 'leader';

import { runInSlices, type TimeSliced } from '../../../src/common/time-slices.ts';
import {
  executionId,
  instantOfNs,
  type JobName,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { causeOfFailure } from '../../../src/notifications/problem-causes.ts';
import type { JobQuery, StateReads } from '../../../src/state/machine/reads.ts';
import { reasonText } from '../../../src/state/runs/explanations/reason-texts.ts';
import type { OutcomeKind } from '../../../src/state/runs/history/history-records.ts';
import { type OutcomeReads, readOutcomes } from '../../../src/state/runs/history/stored-outcomes.ts';
import type { ExecutionRecord } from '../../../src/state/runs/records.ts';
import { hasSucceeded, isFailedResult, lastAttempts } from '../../../src/state/runs/run-results.ts';
import { hasOwnResult, type StoredRun } from '../../../src/state/runs/runs.ts';
import type { JobIndex } from '../jobs/job-index/job-index.ts';
import type { JobListing } from '../jobs/job-index/listing.ts';
import { jobListLimits } from '../jobs/limits.ts';
import { durationMs, errorText, failureText, usualMs } from '../runs/execution-texts.ts';
import { timeOf, timeOrNull } from '../server/answers.ts';
import type { JobProblem } from './causes.ts';
import { problemListLimits } from './limits.ts';

/** Number of jobs whose latest failure is read in one slice, which takes a few milliseconds. */
const JOBS_PER_SLICE = 10;
/** A job without stored executions takes only this fraction of the time, so more of them are read in one slice. */
const UNKNOWN_SHARE = 0.05;

type FailureState = 'failed' | 'partially_failed' | 'lost';
type Failure = JobProblem & { readonly state: FailureState };

const statuses = ['failed', 'partially_failed'] as const;

const latestFailures: JobQuery = {
  sort: 'last_error',
  descending: true,
  search: '',
  prefix: '',
  metadata: [],
  tags: [],
  owner: null,
  status: null,
  disabled: false,
  start: 0,
  end: problemListLimits.groupedFailures,
};

interface FailedJob {
  readonly name: JobName;
  readonly owner: string;
  readonly status: (typeof statuses)[number];
  readonly lastErrorMs: WallMs;
  /** A text that changes each time an execution of the job ends. */
  readonly version: string;
}

/** Returns the jobs with this status that failed most recently. `total`: number of all jobs with this status. */
function failedJobs(index: JobIndex, status: FailedJob['status']): { jobs: readonly FailedJob[]; total: number } {
  const { names, total } = index.page({ ...latestFailures, status });
  const jobs = names.flatMap((name) => {
    const job = index.find(name);
    if (job === undefined) return [];
    const { owner, lastErrorMs, endCount } = job;
    return [{ name, owner, status, lastErrorMs, version: `${status} ${endCount} ${lastErrorMs}` }];
  });
  return { jobs, total };
}

interface KnownFailure {
  /**
   * The `version` of the `FailedJob` when its failure was read. If the job now has a different version, the failure is
   * outdated.
   */
  readonly version: string;
  /** Null if the job has no problem, because a user has stopped its latest run. */
  readonly failure: Failure | null;
}

export interface Failures {
  readonly failures: readonly Failure[];
  /** Number of failed jobs that were not examined, because there are too many. */
  readonly left: number;
}

interface Sources {
  readonly state: OutcomeReads & Pick<StateReads, 'runs' | 'outputPart' | 'job' | 'jobChanges'>;
  readonly jobs: Pick<JobListing, 'index'>;
  readonly after: (delayMs: number, turn: () => void) => () => void;
}

/**
 * Finds out why jobs have failed. Thousands may fail for the same reason, so the result for each job is held in memory
 * until the job runs again.
 */
export class FailureReader {
  readonly #sources: Sources;
  readonly #known = new Map<JobName, KnownFailure>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** Passes the failed jobs to `done`, immediately or later. The job with the latest failure comes first. */
  read(done: (failures: Failures) => void): void {
    this.#sources.jobs.index((index) => {
      const found = statuses.map((status) => failedJobs(index, status));
      const latest = found.flatMap(({ jobs }) => jobs).sort((a, b) => b.lastErrorMs - a.lastErrorMs);
      const listed = latest.slice(0, problemListLimits.groupedFailures);
      const total = found.reduce((sum, one) => sum + one.total, 0);
      runInSlices(this.#readAll(listed), this.#sources.after, (failures) =>
        done({ failures, left: total - listed.length }),
      );
    });
  }

  *#readAll(jobs: readonly FailedJob[]): TimeSliced<readonly Failure[]> {
    if (this.#known.size > 2 * problemListLimits.groupedFailures) this.#known.clear();
    const failures: Failure[] = [];
    let read = 0;
    for (const job of jobs) {
      let known = this.#known.get(job.name);
      if (known?.version !== job.version) {
        const latest = this.#sources.state.runs(job.name, jobListLimits.runsPerListedJob);
        known = { version: job.version, failure: this.#read(job, latest) };
        this.#known.set(job.name, known);
        read += latest.length === 0 ? UNKNOWN_SHARE : 1;
        if (read >= JOBS_PER_SLICE) {
          read = 0;
          yield;
        }
      }
      if (known.failure !== null) failures.push({ ...known.failure, owner: job.owner });
    }
    return failures;
  }

  #read({ name, owner, status }: FailedJob, runs: readonly StoredRun[]): Failure | null {
    const { state } = this.#sources;
    const latest = runs.flatMap(({ executions }) => executions).reverse();
    const ended = runs.filter(({ result }) => result !== null).sort((a, b) => endOf(b) - endOf(a));
    // If a user has stopped the latest run, or it was replaced or had a different command, this is not a problem. Whether
    // the job has a problem then depends on the run before it. The same applies if a user has stopped a rerun on failed
    // nodes that had only succeeded so far.
    const from = ended.findIndex(
      ({ result, startedBy }) => result !== 'succeeded' || startedBy?.how !== 'failed_nodes',
    );
    const counted = ended.slice(Math.max(0, from)).filter(hasOwnResult);
    const [run] = counted;
    const attempts = run === undefined ? [] : lastAttempts(run.executions);
    // If the run has only failed because it didn't start on all nodes, it has no failed execution.
    const last =
      attempts.findLast((one) => !hasSucceeded(one)) ??
      (run !== undefined && isFailedResult(run.result) ? attempts.at(-1) : undefined);
    if (last === undefined) return ended.length > 0 ? null : this.#unknownFailure(name, owner, status);
    // If a rerun on the failed nodes fails everywhere, the job has still succeeded on the other nodes before. So it
    // counts as partially failed.
    const hasSucceededBefore = (run?.series?.succeeded.length ?? 0) > 0;
    const result = run?.result === 'lost' || run?.result === 'partially_failed' ? run.result : 'failed';
    const kind = hasSucceededBefore ? 'partially_failed' : result;
    const at = counted.findIndex((one) => one.result === 'succeeded');
    const row = at < 0 ? counted : counted.slice(0, at);
    const success = counted[at]?.executions.at(-1);
    const isWholeRow = at >= 0 || (runs.length < jobListLimits.runsPerListedJob && !this.#hasDeletedRuns(name, latest));
    const firstMs = wallMsOf((row.at(-1)?.executions[0] ?? last).startedAtNs);
    const sinceMs = isWholeRow ? firstMs : this.#firstFailureMs(name);
    const { error, lastLine, context, shown } = hasSucceeded(last)
      ? errorText(reasonText(run?.reason))
      : failureText(state, last);
    const details = {
      at: formatInstant(instantOfNs(last.finishedAtNs)),
      execution: executionId(last.stamp, last.node),
      node: last.node,
      attempt: last.attempt,
      duration_ms: durationMs(last),
      usual_ms: usualMs(latest),
      failures: isWholeRow ? Math.max(row.length, 1) : undefined,
      since: timeOrNull(sinceMs) ?? undefined,
      scheduled_at: timeOf(last.scheduledAtMs),
      changed_at: success && this.#changedAt(last, success),
      ...shown,
    };
    return {
      job: name,
      owner,
      state: kind,
      sinceMs,
      untilMs: wallMsOf(last.finishedAtNs),
      context,
      details,
      ...causeOfFailure({ job: name, isLost: kind === 'lost', node: last.node, error, lastLine, values: last.values }),
    };
  }

  /** Whether earlier executions are no longer stored, because of the job's `retention`, for example. */
  #hasDeletedRuns(name: JobName, stored: readonly ExecutionRecord[]): boolean {
    const { successCount = 0, errorCount = 0 } = this.#sources.state.job(name) ?? {};
    return successCount + errorCount > stored.length;
  }

  /**
   * Returns when the job first failed after its last success, if not all later failures can be read. The
   * results of runs are stored for longer than their executions. If this failure is no longer stored, returns when the
   * job last succeeded.
   */
  #firstFailureMs(name: JobName): WallMs | null {
    const { ranges } = readOutcomes(this.#sources.state, name);
    const counted = ranges.filter((range) => range.isTrial !== true);
    const successMs = Math.max(0, ...counted.flatMap(({ kind, lastMs }) => (kind === 'succeeded' ? lastMs : [])));
    const failures = counted.filter(({ kind, lastMs }) => failedKinds.includes(kind) && lastMs > successMs);
    if (failures.length > 0)
      return wallMs(Math.min(...failures.map(({ firstMs, lastMs }) => (firstMs > successMs ? firstMs : lastMs))));
    const lastSuccess = this.#sources.state.job(name)?.lastSuccess ?? null;
    return lastSuccess === null ? null : wallMsOfInstant(lastSuccess);
  }

  /** Returns when the job was changed between its last success and the failure. Undefined if it was not changed. */
  #changedAt(last: ExecutionRecord, success: ExecutionRecord): string | undefined {
    const isBetween = (atMs: WallMs): boolean =>
      atMs > wallMsOf(success.startedAtNs) && atMs < wallMsOf(last.startedAtNs);
    const change = this.#sources.state.jobChanges(last.job).find(({ by }) => isBetween(by.atMs));
    return change && timeOf(change.by.atMs);
  }

  /** Describes the failure of a job whose executions are no longer stored, or were never imported. */
  #unknownFailure(name: JobName, owner: string, state: FailureState): Failure {
    const lastError = this.#sources.state.job(name)?.lastError ?? null;
    const atMs = lastError === null ? null : wallMsOfInstant(lastError);
    const details = lastError === null ? {} : { at: formatInstant(lastError) };
    const cause = causeOfFailure({ job: name, isLost: false, node: '', error: '', lastLine: '', values: undefined });
    return { job: name, owner, state, sinceMs: atMs, untilMs: atMs, context: [], details, ...cause };
  }
}

const failedKinds: readonly OutcomeKind[] = ['failed', 'partially_failed', 'lost'];

/** When the last execution of a run ended. */
const endOf = ({ executions }: StoredRun): number =>
  Math.max(...executions.map(({ finishedAtNs }) => wallMsOf(finishedAtNs)));

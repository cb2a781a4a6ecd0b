import {
  type JobName,
  type MonoMs,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import { type Change, isFailedStatus } from '../../../src/state/machine/changes.ts';
import { isLateExecution } from '../../../src/state/machine/reads.ts';
import type { NotifiedMark } from '../../../src/state/notifications/records.ts';
import type { ExecutionRecord, RunNote, RunResult } from '../../../src/state/runs/records.ts';
import { isFailedResult } from '../../../src/state/runs/run-results.ts';
import { hasOwnResult, type StoredRun } from '../../../src/state/runs/runs.ts';

/** News about a job that the former leader may not have reported before its process died. */
export interface UnreportedNews {
  readonly run: { readonly executions: readonly ExecutionRecord[]; readonly result: RunResult } | null;
  /** The status of the job before this run. */
  readonly before: 'failed' | 'success';
  readonly notes: readonly RunNote[];
  /** An execution that started late. */
  readonly late: ExecutionRecord | null;
}

interface Reads {
  jobsAfter(name: string, limit: number): readonly JobRecord[];
  latestRuns(name: JobName): readonly StoredRun[];
  notes(name: JobName): readonly RunNote[];
  mark(): NotifiedMark | undefined;
}

/** Number of jobs that are checked per second. That takes some tens of milliseconds. */
const JOBS_CHECKED = 5_000;
/** News can wait this long: an hour for a receiver that is busy, and ten minutes because of earlier messages. */
const MAX_WAIT_MS = 70 * 60_000;

/**
 * A new leader first waits until the former one, if it still works, has sent its messages, and has recorded that.
 */
const HANDOVER_MS = 10_000;
/** If no leader has recorded anything yet, news of this period is reported. */
const DEFAULT_MS = 10 * 60_000;

/**
 * Finds news in the state that no leader has reported. Messages to people wait in the memory of the leader, for up to ten
 * minutes. If its process is killed, the next leader finds out from the state what it has not reported. This also works
 * if there is only one server.
 */
export class Handover {
  /** Whether the search is over. Only then may this leader record what it has reported. */
  isDone = true;
  isMarkMissing = false;
  readonly #reads: Reads;
  /** Jobs about which this leader has already reported news. */
  readonly #known = new Set<JobName>();
  readonly #found: UnreportedNews[] = [];
  #beganMs = 0;
  #mark: NotifiedMark | null = null;
  #waiting: ReadonlySet<JobName> = new Set();
  #untilMs = wallMs(0);
  #lastJob = '';

  constructor(reads: Reads) {
    this.#reads = reads;
  }

  /** Must be called when this node becomes the leader. */
  begin(nowMs: MonoMs): void {
    this.isDone = false;
    this.#beganMs = nowMs;
    this.#mark = null;
    this.#known.clear();
    this.#found.length = 0;
    this.#lastJob = '';
  }

  /** Must be called for each change that this leader reports. */
  changed(change: Change): void {
    if (this.isDone) return;
    if (change.type === 'launchNoted') this.#known.add(change.note.job);
    else if (change.type === 'launchEnded') this.#known.add(change.job);
  }

  /** Checks the next jobs. Returns the news of all jobs at the end. Must be called every second while this node leads. */
  check(nowMs: MonoMs, wallNowMs: WallMs): readonly UnreportedNews[] {
    if (this.isDone || nowMs - this.#beganMs < HANDOVER_MS) return [];
    if (this.#mark === null) {
      const mark = this.#reads.mark();
      this.isMarkMissing = mark === undefined;
      this.#untilMs = wallMs(wallNowMs - (nowMs - this.#beganMs));
      this.#mark = mark ?? { untilMs: wallMs(this.#untilMs - DEFAULT_MS), waiting: [] };
      this.#waiting = new Set(this.#mark.waiting);
    }
    const jobs = this.#reads.jobsAfter(this.#lastJob, JOBS_CHECKED);
    for (const job of jobs) this.#found.push(...this.#newsOf(job, this.#mark));
    this.#lastJob = jobs.at(-1)?.name ?? '';
    if (jobs.length === JOBS_CHECKED) return [];
    this.isDone = true;
    this.#known.clear();
    return this.#found.splice(0);
  }

  #newsOf(job: JobRecord, mark: NotifiedMark): readonly UnreportedNews[] {
    if (this.#known.has(job.name)) return [];
    const isWaiting = this.#waiting.has(job.name);
    const sinceMs = wallMs(mark.untilMs - (isWaiting ? MAX_WAIT_MS : 0));
    const isNew = (atMs: WallMs): boolean => atMs > sinceMs && atMs <= this.#untilMs;
    const notes = job.notesKept === 0 ? [] : this.#reads.notes(job.name).filter(({ toMs }) => isNew(toMs));
    const hasEnded = [job.lastSuccess, job.lastError].some((at) => at !== null && isNew(wallMsOfInstant(at)));
    const runs = hasEnded || job.executionsRunning > 0 ? this.#reads.latestRuns(job.name) : [];
    const late =
      runs
        .flatMap(({ executions }) => executions)
        .findLast((one) => isLateExecution(one) && isNew(wallMsOf(one.startedAtNs))) ?? null;
    const counted = runs.filter(hasOwnResult);
    const last = counted.at(-1);
    const firstFailure =
      counted.findLastIndex(({ result }, at) => at < counted.length - 1 && !isFailedResult(result)) + 1;
    // The failures in a row before the last run.
    const failures = counted.slice(firstFailure, -1);
    // If the job has recovered from a failure that nobody was notified of, nobody is notified of the end either.
    const isAwaited = isWaiting || failures.some((run) => endOf(run) <= mark.untilMs);
    const isNews =
      last !== undefined &&
      isNew(endOf(last)) &&
      (isFailedResult(last.result) ? isFailedStatus(job.status) : failures.length > 0 && isAwaited);
    const run = isNews && last.result !== null ? { executions: last.executions, result: last.result } : null;
    return run === null && notes.length === 0 && late === null
      ? []
      : [{ run, before: failures.length > 0 ? 'failed' : 'success', notes, late }];
  }
}

const endOf = ({ executions }: StoredRun): WallMs =>
  wallMs(Math.max(...executions.map(({ finishedAtNs }) => wallMsOf(finishedAtNs))));

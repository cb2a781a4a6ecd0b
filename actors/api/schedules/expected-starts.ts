import { type JobName, jobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import { isPausedByFailures, type JobRecord } from '../../../src/state/jobs/records.ts';
import { awaitedParents, awaitsAll, parentsOf } from '../../../src/state/runs/chains/after.ts';
import { usualDurations } from '../runs/execution-texts.ts';
import type { Services } from '../server/services.ts';
import { DueMinutes } from './due-minutes.ts';

interface ExpectedRuns {
  /** The start times in chronological order. If the job is running, the first one is in the past. */
  readonly startsMs: readonly WallMs[];
  /** True if these runs are triggered by a job that is due every few minutes. */
  readonly isFrequent: boolean;
  /** Whether only runs that have already started will take place, because the schedule is paused after failures. */
  readonly isPaused?: boolean;
}

const none: ExpectedRuns = { startsMs: [], isFrequent: false };

interface Period {
  readonly nowMs: WallMs;
  readonly toMs: WallMs;
  readonly hasFrequent: boolean;
}

/**
 * Estimates the start times of jobs that run after other jobs, from the due times and the usual durations of those
 * other jobs.
 */
export class ExpectedStarts {
  readonly #sources: Pick<Services, 'state' | 'rules'>;
  readonly #period: Period;
  readonly #usualMs: (job: JobName) => number | null;
  readonly #known = new Map<JobName, ExpectedRuns>();

  constructor(sources: Pick<Services, 'state' | 'rules'>, period: Period) {
    this.#sources = sources;
    this.#period = period;
    this.#usualMs = usualDurations(sources.state);
  }

  /** Returns the expected runs of a job until the end of the period. */
  of(name: JobName): ExpectedRuns {
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    // Prevents endless recursion, because older releases accepted jobs that run after themselves.
    this.#known.set(name, none);
    const job = this.#sources.state.job(name);
    if (job === undefined || job.disabled) return none;
    const { startsMs, isFrequent } = parentsOf(job).length === 0 ? this.#scheduled(name) : this.#triggered(job);
    const [latest] = this.#sources.state.latestExecutions(name, 1);
    const running = latest?.state.result === 'running' ? [latest.scheduledAtMs] : [];
    const runs = { startsMs: [...running, ...startsMs], isFrequent, isPaused: isPausedByFailures(job) };
    this.#known.set(name, runs);
    return runs;
  }

  #scheduled(name: JobName): ExpectedRuns {
    const { nowMs, toMs, hasFrequent } = this.#period;
    const timing = this.#sources.state.listedJob(name)?.timing ?? '';
    if (timing === '') return none;
    const due = new DueMinutes(this.#sources.rules, timing, name);
    const isFrequent = due.isFrequentAt(nowMs);
    return { startsMs: isFrequent && !hasFrequent ? [] : [...due.between(nowMs, toMs)], isFrequent };
  }

  #triggered(job: JobRecord): ExpectedRuns {
    // This job only runs if another job fails, and failures can't be predicted.
    if (job.after?.on === 'failure') return none;
    const parents = parentsOf(job);
    const ends = parents.flatMap((parent) => {
      const tookMs = this.#usualMs(jobName(parent)) ?? 0;
      const { startsMs, isPaused } = this.of(jobName(parent));
      return startsMs
        .filter((startMs) => isPaused !== true || startMs < this.#period.nowMs)
        .map((startMs) => ({ parent, atMs: wallMs(Math.max(this.#period.nowMs, startMs + tookMs)) }));
    });
    const isFrequent = parents.some((parent) => this.of(jobName(parent)).isFrequent);
    const awaited = awaitedParents(job)?.jobs;
    const ended = new Set(parents.filter((parent) => awaited?.includes(parent) === false));
    const startsMs: WallMs[] = [];
    for (const { parent, atMs } of ends.sort((a, b) => a.atMs - b.atMs)) {
      ended.add(parent);
      if (awaitsAll(job) && ended.size < parents.length) continue;
      startsMs.push(atMs);
      ended.clear();
    }
    return { startsMs, isFrequent };
  }
}

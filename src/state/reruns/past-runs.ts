import { instantOfMs, type JobName, type WallMs, wallMs, wallMsOf, wallMsOfInstant } from '../../common/units.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/reads.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { type OutcomeReads, StoredOutcomes } from '../runs/history/stored-outcomes.ts';
import type { DueOutcome, RunInput } from '../runs/records.ts';
import { isRepetition, isTrialRun, type StoredRun } from '../runs/runs.ts';
import { rerunLimits } from './limits.ts';
import type { RerunCause, RerunRequest } from './records.ts';

export interface PastRunSources {
  readonly state: OutcomeReads & Pick<StateReads, 'runs'>;
  readonly rules: Pick<JobRules, 'preview' | 'dueTimes'>;
  /** Called if the due times in a period can't be determined, because the schedule has changed since then. */
  readonly onUnknownTimes: (job: JobName, period: MissedPeriod) => void;
}

/** Due times that were missed during an outage. Only their number and the first and last one are known. */
export interface MissedPeriod {
  readonly fromMs: WallMs;
  readonly toMs: WallMs;
  readonly count: number;
}

/** A stored job, or a deleted one. */
export type PastJob = Pick<JobRecord, 'lastSuccess' | 'openRuns' | 'anchorMs'> &
  Pick<JobRecord, 'name' | 'schedule' | 'timezone' | 'startsAt' | 'clockChange' | 'calendars'>;

/** A run that didn't succeed. */
export interface PastRun {
  readonly scheduledAtMs: WallMs;
  readonly cause: RerunCause;
  readonly input: RunInput | undefined;
  /** Why the run doesn't have to be repeated. Null if it has to be. */
  readonly settled: string | null;
}

const causeOfResult: Readonly<Record<DueOutcome, RerunCause | null>> = {
  succeeded: null,
  failed: 'failed',
  partially_failed: 'failed',
  lost: 'lost',
  stopped: 'failed',
  replaced: 'failed',
  missed: 'missed',
  skipped: 'skipped',
};

/** Returns the runs of a job in this period that had one of the requested results, in the order of their due times. */
export function findPastRuns(sources: PastRunSources, job: PastJob, request: RerunRequest): readonly PastRun[] {
  const { state } = sources;
  const outcomes = new StoredOutcomes(state, job.name, sources.rules);
  const found = new Map<WallMs, DueOutcome>();
  for (const range of outcomes.between(request.fromMs, wallMs(request.toMs + 1))) {
    const cause = causeOfResult[range.kind];
    // A trial run is only repeated if the request selects a single due time.
    const isLeftOut = range.isTrial === true && request.fromMs !== request.toMs;
    if (cause === null || !request.causes.includes(cause) || isLeftOut) continue;
    for (const atMs of timesOfRange(sources, job, range, request)) {
      // Another range may contain the final result of this due time.
      if (range.isEven || outcomes.of(atMs)?.kind === range.kind) found.set(atMs, range.kind);
    }
  }
  if (found.size === 0) return [];
  const runs = state.runs(job.name);
  const repeated = repeatedManually(found, runs);
  const lastSuccessMs = job.lastSuccess === null ? 0 : wallMsOfInstant(job.lastSuccess);
  return [...found]
    .sort(([a], [b]) => a - b)
    .map(([scheduledAtMs, result]) => {
      const own = runs.filter((run) => run.scheduledAtMs === scheduledAtMs);
      const ends = own.flatMap(({ executions }) => executions).map(({ finishedAtNs }) => wallMsOf(finishedAtNs));
      const hasRecovered = request.skipsRecovered && lastSuccessMs > Math.max(scheduledAtMs, ...ends);
      const settled =
        (outcomes.isRepeated(scheduledAtMs) ? 'has succeeded since' : null) ??
        (own.some((run) => run.result === null) ? 'is running now' : null) ??
        (result === 'stopped' ? 'was stopped by a user' : null) ??
        (result === 'replaced' ? 'was replaced by a newer run' : null) ??
        (repeated.has(scheduledAtMs) ? 'was repeated manually, and succeeded' : null) ??
        (hasRecovered ? 'the job has succeeded since' : null);
      return {
        scheduledAtMs,
        cause: causeOfResult[result] ?? 'failed',
        input: (own.find((run) => run.result === result) ?? own[0])?.input,
        settled,
      };
    });
}

/**
 * Returns the due times of failed runs that a user has already repeated: the job was started manually with the same
 * parameters later on, and succeeded. Each success only counts for the last failure before it.
 */
function repeatedManually(found: ReadonlyMap<WallMs, DueOutcome>, runs: readonly StoredRun[]): ReadonlySet<WallMs> {
  const textOf = (run: StoredRun | undefined): string => JSON.stringify(run?.input ?? { params: {} });
  const successes = runs.filter(
    (run) => run.cause === 'manual' && run.result === 'succeeded' && !isRepetition(run) && !isTrialRun(run),
  );
  const repeated = new Set<WallMs>();
  const open = [...found]
    .filter(([, result]) => result !== 'skipped')
    .map(([atMs]) => ({ atMs, text: textOf(runs.find((run) => run.scheduledAtMs === atMs)) }))
    .sort((a, b) => a.atMs - b.atMs);
  for (const success of successes) {
    const at = open.findLastIndex(({ atMs, text }) => atMs < success.scheduledAtMs && text === textOf(success));
    for (const { atMs } of at < 0 ? [] : open.splice(at, 1)) repeated.add(atMs);
  }
  return repeated;
}

/**
 * Maximum number of due times to compute. It is one more than a rerun can have, because a larger plan is refused
 * anyway.
 */
const mostTimes = rerunLimits.rerunSteps + 1;

/** Returns the due times of the range that are in the requested period. */
function timesOfRange(
  sources: PastRunSources,
  job: PastJob,
  { firstMs, lastMs, count, isEven }: OutcomeRange,
  { fromMs, toMs }: RerunRequest,
): readonly WallMs[] {
  if (!isEven)
    return dueTimesOf(sources, job, { fromMs: firstMs, toMs: lastMs, count }).filter(
      (atMs) => atMs >= fromMs && atMs <= toMs,
    );
  const stepMs = count === 1 ? 1 : (lastMs - firstMs) / (count - 1);
  const first = Math.max(0, Math.ceil((fromMs - firstMs) / stepMs));
  const last = Math.min(count - 1, Math.floor((toMs - firstMs) / stepMs));
  const length = Math.min(mostTimes, Math.max(0, last - first + 1));
  return Array.from({ length }, (_, at) => wallMs(firstMs + stepMs * (first + at)));
}

/**
 * Computes missed due times with the current schedule, because releases before 0.5.0 haven't stored the schedule that was
 * in force.
 */
function dueTimesOf(
  { rules, onUnknownTimes }: PastRunSources,
  job: PastJob,
  { fromMs, toMs, count }: MissedPeriod,
): readonly WallMs[] {
  const length = Math.min(count, mostTimes);
  const preview = rules.preview(job, job.anchorMs, { after: instantOfMs(wallMs(fromMs - 1)), count: length });
  const times = preview.ok ? preview.dueTimes.map(({ instant }) => wallMsOfInstant(instant)) : [];
  if (times[0] === fromMs && times.length === length && (length < count || times.at(-1) === toMs)) return times;
  const known = [fromMs, toMs];
  onUnknownTimes(job.name, { fromMs, toMs, count: count - known.length });
  return known;
}

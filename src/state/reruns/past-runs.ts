import {
  instantOfMs,
  type JobName,
  type Stamp,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
} from '../../common/units.ts';
import type { JobRules } from '../jobs/definition/job-rules.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { StateReads } from '../machine/state-reader.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { type OutcomeReads, StoredOutcomes } from '../runs/history/stored-outcomes.ts';
import type { DueOutcome, RunInput } from '../runs/records.ts';
import { isRepetition, isRequestedRun, isTrialRun, type StoredRun } from '../runs/runs.ts';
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
  /** The run, if a user has requested it. */
  readonly repeats: Stamp | undefined;
  /** Whether a user has requested the run, and its input is unknown, because retention has deleted it. */
  readonly isInputLost: boolean;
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

/** The result of a due time, or that of one of the requested runs at this time. */
interface Found {
  readonly atMs: WallMs;
  readonly result: DueOutcome;
  readonly runStamp: Stamp | undefined;
  /** The stored runs that it stands for, including those that have repeated it. */
  readonly own: readonly StoredRun[];
}

/** Returns the runs of a job in this period that had one of the requested results, in the order of their due times. */
export function findPastRuns(sources: PastRunSources, job: PastJob, request: RerunRequest): readonly PastRun[] {
  const { state } = sources;
  const outcomes = new StoredOutcomes(state, job.name, sources.rules);
  const ranges = outcomes.between(request.fromMs, wallMs(request.toMs + 1)).filter(({ kind, isTrial }) => {
    const cause = causeOfResult[kind];
    // A trial run is only repeated if the request selects a single due time.
    return cause !== null && request.causes.includes(cause) && (isTrial !== true || request.fromMs === request.toMs);
  });
  if (ranges.length === 0) return [];
  const runs = state.runs(job.name);
  const found = new Map<WallMs | Stamp, Found>();
  for (const range of ranges) {
    const named = runs.find(({ runStamp }) => runStamp === range.runStamp);
    const runStamp = named === undefined || isRequestedRun(named) ? range.runStamp : undefined;
    for (const atMs of timesOfRange(sources, job, range, request)) {
      // Another range may contain the final result of this due time.
      if (!range.isEven && outcomes.of(atMs)?.kind !== range.kind) continue;
      const own = runs.filter((run) => run.scheduledAtMs === atMs && belongsTo(run, runStamp));
      found.set(runStamp ?? atMs, { atMs, result: range.kind, runStamp, own });
    }
  }
  const sorted = [...found.values()].sort((a, b) => a.atMs - b.atMs || Number((a.runStamp ?? 0n) - (b.runStamp ?? 0n)));
  const repeated = repeatedManually(sorted, runs);
  const lastSuccessMs = job.lastSuccess === null ? 0 : wallMsOfInstant(job.lastSuccess);
  return sorted.map((one) => {
    const { atMs, result, runStamp, own } = one;
    const ends = own.flatMap(({ executions }) => executions).map(({ finishedAtNs }) => wallMsOf(finishedAtNs));
    const hasRecovered = request.skipsRecovered && lastSuccessMs > Math.max(atMs, ...ends);
    const settled =
      (outcomes.isRepeated(atMs, runStamp) ? 'has succeeded since' : null) ??
      (own.some((run) => run.result === null) ? 'is running now' : null) ??
      (result === 'stopped' ? 'was stopped by a user' : null) ??
      (result === 'replaced' ? 'was replaced by a newer run' : null) ??
      (repeated.has(one) ? 'was repeated manually, and succeeded' : null) ??
      (hasRecovered ? 'the job has succeeded since' : null);
    return {
      scheduledAtMs: atMs,
      cause: causeOfResult[result] ?? 'failed',
      input: inputOf(one),
      repeats: runStamp,
      isInputLost: runStamp !== undefined && own.length === 0,
      settled,
    };
  });
}

/** Whether a run is the requested run with this stamp, or repeats it. Without a stamp, the same for a due time. */
function belongsTo(run: StoredRun, runStamp: Stamp | undefined): boolean {
  if (!isRequestedRun(run)) return runStamp === undefined || isRepetition(run);
  return runStamp !== undefined && (run.runStamp === runStamp || run.startedBy?.repeats === runStamp);
}

const inputOf = ({ own, result }: Found): RunInput | undefined =>
  (own.find((run) => run.result === result) ?? own[0])?.input;

/**
 * Returns the failed runs that a user has already repeated: the job was started manually with the same parameters later
 * on, and succeeded. Each success only counts for the last failure before it.
 */
function repeatedManually(found: readonly Found[], runs: readonly StoredRun[]): ReadonlySet<Found> {
  const textOf = (input: RunInput | undefined): string => JSON.stringify(input ?? { params: {} });
  const successes = runs.filter(
    (run) => run.cause === 'manual' && run.result === 'succeeded' && !isRepetition(run) && !isTrialRun(run),
  );
  const repeated = new Set<Found>();
  const open = found.filter(({ result }) => result !== 'skipped').map((one) => ({ one, text: textOf(inputOf(one)) }));
  for (const { scheduledAtMs, input } of successes) {
    const at = open.findLastIndex(({ one, text }) => one.atMs < scheduledAtMs && text === textOf(input));
    for (const { one } of at < 0 ? [] : open.splice(at, 1)) repeated.add(one);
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

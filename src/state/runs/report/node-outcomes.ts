import type { TimeSliced } from '../../../common/time-slices.ts';
import type { JobName } from '../../../common/units.ts';
import { isInstanceName, isInstanceOn } from '../../jobs/instances/names.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import type { OutcomeRange } from '../history/history-records.ts';
import type { JobOutcomes } from '../history/outcome-cache.ts';
import { addRun, isDueOutcome } from '../history/outcome-ranges.ts';
import { keyOfRunsSince, type Run, startedRuns } from '../records.ts';
import { isFailedResult, isRunResult, knownResultOf } from '../results/run-results.ts';
import { countIn, type Period } from './due-times.ts';

/** Reading this many attempts takes a few milliseconds. */
const ATTEMPTS_PER_SLICE = 200;

interface NodeOutcomes extends JobOutcomes {
  /** Whether runs of the period were deleted, so that their nodes are unknown. */
  readonly hasUnknownNodes: boolean;
}

/**
 * Reduces the results of a job in a period to the runs that had an attempt on a node, each with the result of its last
 * attempt there. Only stored runs name their nodes, but all results of an instance belong to its node.
 */
export function* outcomesOnNode(
  state: Pick<StateReads, 'scan' | 'run'>,
  job: JobName,
  all: JobOutcomes,
  node: string,
  period: Period,
): TimeSliced<NodeOutcomes> {
  if (isInstanceOn(job, node)) return { ...all, hasUnknownNodes: false };
  const started = isInstanceName(job) ? 0 : countStarted(all.ranges, period);
  if (started === 0) return { ...all, ranges: [], isCut: all.isCut && !isInstanceName(job), hasUnknownNodes: false };
  const runs: Run[] = [];
  const collect = (_: string, run: Run): boolean => {
    if (run.scheduledAtMs >= period.fromMs && run.scheduledAtMs < period.toMs) runs.push(run);
    return true;
  };
  state.scan('runs', startedRuns(job), collect, keyOfRunsSince(job, period.fromMs));
  const stored: OutcomeRange[] = [];
  const own: OutcomeRange[] = [];
  let read = 0;
  for (const run of runs) {
    addRun(stored, run, true);
    const attempts = state.run(run)?.allAttempts ?? [];
    const last = attempts.findLast((attempt) => attempt.node === node);
    const hasOwnResult = run.result === 'succeeded' || isFailedResult(run.result);
    if (last !== undefined) addRun(own, hasOwnResult ? { ...run, result: knownResultOf(last) } : run, true);
    read += 1 + attempts.length;
    if (read < ATTEMPTS_PER_SLICE) continue;
    read = 0;
    yield;
  }
  // The work of a failed run is also done if another node has repeated it.
  const isRepetition = ({ kind }: OutcomeRange): boolean => kind === 'repeated';
  const ranges =
    own.length === 0 ? [] : [...own.filter((one) => !isRepetition(one)), ...all.ranges.filter(isRepetition)];
  yield;
  return { ...all, ranges, hasUnknownNodes: countStarted(stored, period) < started };
}

const countStarted = (ranges: readonly OutcomeRange[], period: Period): number =>
  ranges
    .filter(({ kind }) => isDueOutcome(kind) && isRunResult(kind))
    .reduce((sum, range) => sum + countIn(range, period), 0);

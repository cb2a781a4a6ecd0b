import { assert } from '../../../common/assert.ts';
import { attemptIdOf, type WallNs, wallMs } from '../../../common/units.ts';
import { deliveryRunEnded } from '../../inbound/deliveries.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Change } from '../../machine/changes.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { plainLengthOf } from '../../outputs/compressed-outputs.ts';
import { addSuccess } from '../../reruns/run-series.ts';
import type { AttemptReport, NoteRunning } from '../command-fields.ts';
import { enterRun, settleRun } from '../entrance/enter-run.ts';
import { purposeOf } from '../launch/purposes.ts';
import { noteNodeResult } from '../node-rows/node-results.ts';
import { isOutstanding } from '../not-done/not-done-reads.ts';
import { wakeRun } from '../planned/sleeping-retries.ts';
import type { AttemptRecord, Run, UnplacedWork } from '../records.ts';
import { announceResult } from '../results/close-run.ts';
import { endRun } from '../results/end-run.ts';
import { countResult } from '../results/job-counters.ts';
import { countNode, hasSucceeded, uncountNode } from '../results/run-results.ts';
import { nextAttempt } from '../retries/retries.ts';
import { nextAttemptOf, repeatedBy } from '../waiting/drop-work.ts';
import { detailsOf } from './attempt-result.ts';
import { correctedState } from './attempt-state.ts';
import { openUnplacedWork } from './open-attempt.ts';

/*
 * Whoever did the work has the last word. If a node returns with an attempt that is recorded as lost, or if an
 * application reports another result than its status code has suggested, this report replaces what was recorded.
 */

/** Stores the whole result of an attempt that had already ended, and corrects its run. */
export function recordLateResult(
  ledger: Ledger,
  before: AttemptRecord,
  item: AttemptReport,
  nowNs: WallNs,
  out: Change[],
): void {
  const { outcome } = item;
  wakeRun(ledger, before, out);
  const job = ledger.job(before.job);
  assert(job !== undefined, 'the attempts that have ended are deleted with their job');
  const reported = withLateResult(ledger, before, item);
  ledger.runs.putAttempt(reported);
  // A lost attempt was already counted as an error.
  if (outcome === 'success' || before.state.result === 'success')
    ledger.changeProgress(job, countResult(ledger, job, before, item));
  if (outcome === 'success') addSuccess(ledger.runs, job, reported);
  const counts = correctPart(ledger, before, reported, nowNs, out);
  const isLateFailure = before.state.type === 'lost' && outcome === 'failed';
  const run = counts ? ledger.runs.get(reported) : undefined;
  if (run !== undefined) noteNodeResult(ledger, run, reported);
  if (counts && isLateFailure) retryLateFailure(ledger, reported, item, nowNs, out);
}

/** The failure of a lost attempt gets its retry, unless the work was settled, or a later run has started. */
function retryLateFailure(
  ledger: Ledger,
  failed: AttemptRecord,
  item: AttemptReport,
  nowNs: WallNs,
  out: Change[],
): void {
  const job = ledger.job(failed.job);
  const run = ledger.runs.get(failed);
  if (job === undefined || run === undefined || run.stop !== undefined) return;
  if (run.result !== null && !mayReopen(ledger, job, run)) return;
  const retry = nextAttempt(ledger, job, failed, item, nowNs);
  if (retry === null) return;
  ledger.runs.put(uncountNode(reopen(ledger, job, run), failed));
  openUnplacedWork(ledger, retry, job, out);
}

function mayReopen(ledger: Ledger, job: JobRecord, run: Run): boolean {
  const purpose = purposeOf(run);
  const isLatest = job.openRuns === 0 && job.latestRun <= run.runStamp && job.latestOtherRun <= run.runStamp;
  return isLatest && purpose !== null && isOutstanding(ledger.runs.reads, job, purpose);
}

function reopen(ledger: Ledger, job: JobRecord, run: Run): Run {
  const { result, endedAtMs, succeeded } = run;
  if (result === null) return run;
  ledger.changeProgress(job, { openRuns: 1, oldestOpenRun: run.runStamp });
  // The step of a rerun has already ended with this run.
  const { rerun: _, ...rest } = run;
  return { ...rest, result: null, endedAtMs: wallMs(0), reopened: { result, endedAtMs, succeeded } };
}

export function withLateResult(ledger: Ledger, before: AttemptRecord, item: AttemptReport): AttemptRecord {
  const { shortOutput: _, compressedBytes: __, ending, ...kept } = before;
  const { startedAtNs, finishedAtNs, output, droppedBytes } = item;
  // If the report has no ending, that of the loss still says why the result was late.
  const loss = before.state.result === 'lost' && ending !== undefined ? { ending } : {};
  const times = { startedAtNs, finishedAtNs };
  const state = correctedState(before, item);
  const record = {
    ...kept,
    ...loss,
    ...times,
    state,
    outputBytes: plainLengthOf(item),
    droppedBytes,
    ...detailsOf(item),
  };
  return ledger.runs.withOutput(record, output);
}

/** What has followed an attempt on the same part of its run. */
type Sequel =
  /** The attempt doesn't count: another one has succeeded, or decides in place of this failure. */
  | { readonly type: 'other_counts' }
  | { readonly type: 'waiting'; readonly work: UnplacedWork }
  | { readonly type: 'running' }
  /** `last` has ended, and the run has counted it. It may be the attempt itself. */
  | { readonly type: 'ended'; readonly last: AttemptRecord };

function findSequel(
  ledger: Ledger,
  before: AttemptRecord,
  later: readonly AttemptRecord[],
  isSuccess: boolean,
): Sequel {
  const last = later.at(-1) ?? before;
  const work = nextAttemptOf(ledger, last);
  const isRepeated = later.length > 0 || work !== null;
  if (before.isSurplus === true || later.some(hasSucceeded) || (isRepeated && !isSuccess))
    return { type: 'other_counts' };
  if (work !== null) return { type: 'waiting', work };
  return last.state.result === 'running' ? { type: 'running' } : { type: 'ended', last };
}

/** A success of any attempt settles its part of the run. A failure only counts if no attempt follows it. Returns whether it counts. */
function correctPart(
  ledger: Ledger,
  before: AttemptRecord,
  reported: AttemptRecord,
  nowNs: WallNs,
  out: Change[],
): boolean {
  const later = laterAttemptsOf(ledger, reported);
  const sequel = findSequel(ledger, before, later, hasSucceeded(reported));
  if (sequel.type === 'other_counts') return false;
  for (const attempt of later) ledger.runs.putAttempt({ ...attempt, isSurplus: true });
  const run = ledger.runs.get(reported);
  assert(run !== undefined, 'a reported attempt must belong to a run');
  // A running attempt keeps its slot. When it ends, `countingAttemptOf` finds this one.
  if (sequel.type === 'running') return true;
  if (sequel.type === 'ended') {
    correctRun(ledger, run, countNode(uncountNode(run, sequel.last), reported), reported, nowNs, out);
    return true;
  }
  ledger.deleteWork(sequel.work);
  ledger.runs.put(countNode(run, reported));
  out.push({ type: 'attemptDetached', id: attemptIdOf(reported.stamp, reported.node), job: reported.job });
  settleRun(ledger, reported, nowNs, out);
  return true;
}

function correctRun(
  ledger: Ledger,
  before: Run,
  counted: Run,
  reported: AttemptRecord,
  nowNs: WallNs,
  out: Change[],
): void {
  assert(counted.pending === before.pending, 'a correction must not change what is pending');
  if (before.result === null) {
    ledger.runs.put(counted);
    return;
  }
  const ended = endRun(ledger, counted, before.endedAtMs, reported);
  const children = announceResult(ledger, ended, nowNs, out, before);
  deliveryRunEnded(ledger, ended);
  for (const child of children) enterRun(ledger, child, out);
}

/** Returns the attempts that have repeated this one, in their order. */
function laterAttemptsOf(ledger: Ledger, first: AttemptRecord): readonly AttemptRecord[] {
  const lastStamp = ledger.runs.get(first)?.more?.lastStamp ?? 0n;
  if (lastStamp <= first.stamp) return [];
  const repetitions = ledger.runs.attemptsOfRun(first).filter(({ repeats }) => repeats !== undefined);
  const byRepeated = new Map(repetitions.map((attempt) => [attempt.repeats, attempt]));
  const nextOf = ({ stamp, node }: AttemptRecord): AttemptRecord | undefined =>
    byRepeated.get(attemptIdOf(stamp, node));
  const later: AttemptRecord[] = [];
  for (let next = nextOf(first); next !== undefined; next = nextOf(next)) later.push(next);
  return later;
}

/** Returns the attempt whose result counts for a part of a run, given its last one. */
export function countingAttemptOf(ledger: Ledger, last: AttemptRecord): AttemptRecord {
  const earlier = last.isSurplus === true ? repeatedBy(ledger, last) : undefined;
  return earlier === undefined ? last : countingAttemptOf(ledger, earlier);
}

/** Records that a node has returned, and still runs attempts that are recorded as lost. Users can then stop them again. */
export function applyNoteRunning(ledger: Ledger, { items, nowMs }: NoteRunning): CommandResult {
  for (const { job, stamp, node } of items) {
    const record = ledger.runs.attempt(ledger.currentName(job), stamp, node);
    if (record?.state.type === 'lost')
      ledger.runs.putAttempt({ ...record, state: { ...record.state, runningAtMs: nowMs } });
  }
  return DONE;
}

import { type LogIndex, type WallMs, wallMs, wallMsOfInstant, ZERO_INSTANT } from '../../common/units.ts';
import { putAndNotify } from '../jobs/apply-job.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Change } from '../machine/changes.ts';
import { type CommandResult, DONE } from '../machine/command-results.ts';
import type { Ledger } from '../machine/ledger.ts';
import { kindOf } from '../problems/causes.ts';
import { childrenOf } from '../runs/chains/after.ts';
import type { OutcomeRange } from '../runs/history/history-records.ts';
import { addRun } from '../runs/history/outcome-ranges.ts';
import { runLimits } from '../runs/limits.ts';
import { dropNotDone } from '../runs/not-done/not-done-ledger.ts';
import { shortLists } from '../runs/not-done/not-done-reads.ts';
import { noteOf, type Run } from '../runs/records.ts';
import { visitAttemptsOfJob } from '../runs/storage/attempt-reads.ts';
import { isIntervalAhead, isLongRewind, isMissedAhead, lacksNotes } from './clock-ahead.ts';
import type { RewindClock, RewindItem } from './command-fields.ts';
import { restartInterval } from './interval-after-end.ts';
import { rememberRewind } from './long-rewinds.ts';
import type { RecordedRange, TimeRange } from './time-range.ts';

/**
 * Corrects a job after the clock was ahead and was set back to `nowMs`. Due times in the future that were recorded as
 * missed become due again. Those that were already launched or skipped are not launched a second time (P1,
 * docs/reference/guarantees.md).
 */
export function applyRewind(
  ledger: Ledger,
  { nowMs, items }: RewindClock,
  out: Change[],
  index: LogIndex,
): CommandResult {
  for (const { job: name, ...item } of items) {
    const stored = ledger.job(name);
    if (stored === undefined) continue;
    if (isIntervalAhead(stored, nowMs)) rewindInterval(ledger, { ...stored, scheduleRevision: index }, nowMs, out);
    else rewindSchedule(ledger, stored, { ...item, nowMs, index }, out);
  }
  return DONE;
}

function rewindSchedule(
  ledger: Ledger,
  stored: JobRecord,
  { nowMs, next, index, doubtsRuns }: Omit<RewindItem, 'job'> & { readonly nowMs: WallMs; readonly index: LogIndex },
  out: Change[],
): void {
  const { name } = stored;
  const found = aheadOf(ledger, stored, nowMs);
  const isLong = isLongRewind(stored, nowMs);
  const keepsMisses =
    isLong &&
    stored.highWaterMs - nowMs > DAY_MS &&
    mayBeRealMisses(found, next === null ? nowMs : wallMsOfInstant(next));
  const ahead = keepsMisses ? { ...found, missed: [], firstMs: Math.min(found.firstMs, firstMissOf(found)) } : found;
  const again = dueAgain(stored, ahead, nowMs);
  const isSettled = stored.effectiveFromMs <= nowMs && (stored.highWaterMs <= nowMs || !lacksNotes(stored));
  if (again.length === 0 && isSettled && doubtsRuns === undefined) return;
  let dropped = 0;
  ledger.runs.visitAbsences(name, (run) => {
    if (keepsMisses || !isMissedAhead(noteOf(run), nowMs)) return true;
    dropped += 1;
    ledger.runs.deleteAbsence(run, true);
    // The due times in the past were really missed.
    const ranges: OutcomeRange[] = [];
    addRun(ranges, run, false);
    ledger.runs.history.change(name, (latest) => latest.push(...ranges.filter(({ firstMs }) => firstMs <= nowMs)));
    ledger.runs.days.addRanges(name, ranges, nowMs);
    return true;
  });
  if (isLong) rememberRewind(ledger, stored, dropped > 0);
  if (!keepsMisses) ledger.runs.days.dueAgain(name, nowMs);
  for (const period of again) ledger.runs.history.dueAgain(name, period);
  const job: JobRecord = {
    ...stored,
    // Because of the new revision, launches that were planned while the clock was ahead are ignored.
    scheduleRevision: index,
    effectiveFromMs: wallMs(Math.min(stored.effectiveFromMs, nowMs)),
    highWaterMs: wallMs(Math.min(stored.highWaterMs, nowMs, ...again.map(({ fromMs }) => fromMs - 1))),
    recordedAhead: recordedBeside(again, stored, ahead, nowMs, doubtsRuns),
    notesKept: stored.notesKept - dropped,
    excusedUntilMs: nowMs,
    returnedMs: wallMs(0),
    next: stored.schedule === '' ? stored.next : (next ?? ZERO_INSTANT),
  };
  putAndNotify(ledger, job, 'updated', out);
  if (!keepsMisses) forgetMissesAhead(ledger, job, nowMs);
}

/** Such a job has no fixed due times that could run twice, so its interval simply begins again. */
function rewindInterval(ledger: Ledger, stored: JobRecord, nowMs: WallMs, out: Change[]): void {
  const times = { effectiveFromMs: nowMs, highWaterMs: nowMs, excusedUntilMs: nowMs, recordedAhead: [] };
  const job = putAndNotify(ledger, { ...stored, ...times }, 'updated', out);
  restartInterval(ledger, job, nowMs, out);
  forgetMissesAhead(ledger, job, nowMs);
}

/** Within this distance, misses are always due again. If the clock returns, they are recorded once more. */
const DAY_MS = 86_400_000;

const firstMissOf = ({ missed }: Ahead): number => Math.min(...missed.map(({ fromMs }) => fromMs));

/**
 * A clock that has jumped ahead has missed the job's next due time. If the misses begin much later, the clock may be behind now,
 * and their work is really owed.
 */
const mayBeRealMisses = (ahead: Ahead, nextMs: WallMs): boolean => firstMissOf(ahead) > nextMs + DAY_MS;

/** These runs will still take place, and so will those of the jobs after them. */
function forgetMissesAhead(ledger: Ledger, first: JobRecord, nowMs: WallMs): void {
  const jobs = new Map([[first.name, first]]);
  for (const job of jobs.values()) {
    for (const { problem, affected } of ledger.problems.ofJob(job.name))
      if (kindOf(problem.cause) === 'outage' && affected.sinceMs > nowMs)
        ledger.problems.discard(problem.id, job.name, nowMs);
    dropNotDone(
      ledger,
      job.name,
      shortLists(ledger.runs.reads, job.name),
      ({ state, atMs }) => atMs <= nowMs || !['missed', 'blocked'].includes(state),
      nowMs,
    );
    for (const child of childrenOf(ledger, job)) jobs.set(child.name, child);
  }
}

/** The recorded due times of a job that are in the future. */
interface Ahead {
  readonly missed: readonly TimeRange[];
  /** The first future due time that was launched or skipped. Infinity if there is none. */
  readonly firstMs: number;
  /** Whether earlier launches may have been deleted from the job's history. */
  readonly isCut: boolean;
}

function aheadOf(ledger: Ledger, job: JobRecord, nowMs: WallMs): Ahead {
  const missed: TimeRange[] = [];
  let firstMs = Number.POSITIVE_INFINITY;
  let reachesBack = false;
  ledger.runs.visitAbsences(job.name, (run) => {
    const note = noteOf(run);
    const { fromMs, toMs } = note;
    if (isMissedAhead(note, nowMs)) missed.push({ fromMs, toMs });
    else if (toMs > nowMs) firstMs = Math.min(firstMs, fromMs);
    return true;
  });
  const look = ({ cause, scheduledAtMs, runStamp, input }: Run): boolean => {
    // A backfill run may be for a due time in the past. Its stamp shows when it really began.
    const isPast = cause === 'manual' && input !== undefined;
    if (isPast ? runStamp / 1_000_000n <= nowMs : scheduledAtMs <= nowMs) reachesBack = true;
    else if (cause === 'schedule') firstMs = Math.min(firstMs, scheduledAtMs);
    return true;
  };
  ledger.runs.visit(job.name, look);
  let attemptsAhead = 0;
  visitAttemptsOfJob(ledger.reads, job.name, ({ scheduledAtMs }) => {
    attemptsAhead += Number(scheduledAtMs > nowMs);
    return true;
  });
  // Retention keeps some older attempts, such as failed ones, while it deletes those after them.
  if (attemptsAhead >= runLimits.attemptsPerJob && job.retention === null) reachesBack = false;
  const dropsSome =
    job.attemptsKept >= (job.retention?.count ?? runLimits.attemptsPerJob) || job.retention?.age != null;
  return { missed, firstMs, isCut: !reachesBack && dropsSome };
}

/** Returns the ranges after `nowMs` in which nothing was launched or skipped. Their due times are due again. */
function dueAgain(job: JobRecord, { missed, firstMs }: Ahead, nowMs: WallMs): readonly TimeRange[] {
  const isYoung = job.effectiveFromMs > nowMs;
  if (!isYoung && (missed.length > 0 || !lacksNotes(job))) return missed;
  // If notes may have been deleted, all due times before the first known launch are due again.
  const toMs = wallMs(Math.min(isYoung ? job.effectiveFromMs : job.highWaterMs, firstMs - 1));
  return toMs > nowMs ? [...missed, { fromMs: wallMs(nowMs + 1), toMs }] : missed;
}

/**
 * Returns the recorded ranges in the future, except for those that become due again. If there are too many, the latest
 * ones are dropped.
 */
function recordedBeside(
  again: readonly TimeRange[],
  job: JobRecord,
  ahead: Ahead,
  nowMs: WallMs,
  isOwed: true | undefined,
): readonly RecordedRange[] {
  const fromMs = wallMs(ahead.isCut ? nowMs + 1 : Math.min(ahead.firstMs, job.highWaterMs + 1));
  let recorded: readonly TimeRange[] = [{ fromMs, toMs: job.highWaterMs }];
  for (const gap of again) {
    recorded = recorded.flatMap((range) => [
      { fromMs: range.fromMs, toMs: wallMs(Math.min(range.toMs, gap.fromMs - 1)) },
      { fromMs: wallMs(Math.max(range.fromMs, gap.toMs + 1)), toMs: range.toMs },
    ]);
    recorded = recorded.filter((range) => range.fromMs <= range.toMs);
  }
  return [
    ...recorded.map((range) => (isOwed ? { ...range, isOwed } : range)),
    ...dropPassedRanges(job.recordedAhead, nowMs),
  ]
    .filter((range) => range.fromMs <= range.toMs)
    .sort((a, b) => a.fromMs - b.fromMs)
    .slice(0, runLimits.notesPerJob);
}

/** Removes ranges that are in the past. */
export const dropPassedRanges = (recorded: readonly RecordedRange[], atMs: WallMs): readonly RecordedRange[] =>
  recorded.length === 0 ? recorded : recorded.filter(({ toMs }) => toMs > atMs);

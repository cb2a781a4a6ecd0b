import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';
import { problemLimits } from '../../../src/state/problems/limits.ts';
import type { RunNote } from '../../../src/state/runs/records.ts';

export const limits = {
  /** Number of latest skipped runs that are examined to find jobs that an earlier run blocks. */
  examinedSkips: 1_000,
} as const;

/** A job is blocked if it was skipped at least this many times in a row because of an earlier run. */
const BLOCKED_TIMES = 3;
/** Number of attempts that are searched for a success. */
const EXAMINED_RUNS = 20;

type Reads = Pick<StateReads, 'recentNotes' | 'lastAttemptsOfJob' | 'notes'>;

/** Returns the latest runs of jobs that an earlier run prevents from starting. */
export function findBlockedRuns(state: Reads, nowMs: WallMs): readonly RunNote[] {
  const blocked = new Map<JobName, boolean>();
  const isBlocked = (job: JobName): boolean => {
    const known = blocked.get(job) ?? isBlockedByRun(state, job);
    blocked.set(job, known);
    return known;
  };
  const fromMs = wallMs(nowMs - problemLimits.missedRunsMs);
  const { records: skipped } = state.recentNotes('skipped', {
    job: null,
    start: 0,
    end: limits.examinedSkips,
    fromMs,
  });
  return skipped.filter(({ job, reason }) => reason.code === 'overlap' && isBlocked(job));
}

/**
 * Whether a job with the concurrency `forbid` no longer starts, because an earlier run doesn't end. If the usual
 * duration of the job is known, and the run is still active, this run is reported as slow instead.
 */
function isBlockedByRun(state: Reads, name: JobName): boolean {
  const latest = state.lastAttemptsOfJob(name, EXAMINED_RUNS);
  const has = (wanted: string): boolean => latest.some(({ state }) => state.result === wanted);
  if (has('running') && has('success')) return false;
  const startedMs = latest[0]?.scheduledAtMs ?? 0;
  const skipped = state.notes(name).filter(({ toMs, reason }) => toMs > startedMs && reason.code === 'overlap');
  return skipped.reduce((sum, { count }) => sum + count, 0) >= BLOCKED_TIMES;
}

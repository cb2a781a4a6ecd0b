import { type JobName, type WallMs, wallMs } from '../../../src/common/units.ts';
import type { StateReads } from '../../../src/state/machine/reads.ts';
import type { RunNote } from '../../../src/state/runs/records.ts';
import { problemListLimits } from './limits.ts';

/** How long missed, skipped and late runs are listed as problems. */
export const RECENT_MS = 24 * 3_600_000;
/** A job is blocked if it was skipped at least this many times in a row because of an earlier run. */
const BLOCKED_TIMES = 3;
/** Number of executions that are searched for a success. */
const EXAMINED_RUNS = 20;

type Reads = Pick<StateReads, 'recentNotes' | 'latestExecutions' | 'notes' | 'job'>;

/** Returns the latest runs of jobs that an earlier run prevents from starting. */
export function findBlockedRuns(state: Reads, nowMs: WallMs, prefix = ''): readonly RunNote[] {
  const blocked = new Map<JobName, boolean>();
  const isBlocked = (job: JobName): boolean => {
    const known = blocked.get(job) ?? isBlockedByRun(state, job);
    blocked.set(job, known);
    return known;
  };
  const skipped = recentNotes(state, 'skipped', nowMs, prefix);
  return skipped.filter(({ job, reason }) => reason.code === 'overlap' && isBlocked(job));
}

/** Returns the latest missed or skipped runs of the last day. `prefix`: only of jobs whose names begin with this text. */
export const recentNotes = (
  state: Pick<StateReads, 'recentNotes'>,
  kind: RunNote['result'],
  nowMs: WallMs,
  prefix = '',
): readonly RunNote[] =>
  state.recentNotes(kind, {
    job: null,
    prefix,
    start: 0,
    end: problemListLimits.groupedLaunches,
    fromMs: wallMs(nowMs - RECENT_MS),
  }).records;

/** Returns the number of jobs that are currently skipped although they should run. */
export function countSkippedJobs(state: Reads, nowMs: WallMs): number {
  const latest = new Map<JobName, WallMs>();
  const skipped = recentNotes(state, 'missed', nowMs).filter(({ kind }) => kind === 'skipped');
  for (const { job, toMs } of [...skipped, ...findBlockedRuns(state, nowMs)])
    latest.set(job, wallMs(Math.max(toMs, latest.get(job) ?? 0)));
  return [...latest].filter(([job, atMs]) => isUnresolved(state, job, atMs)).length;
}

/** Whether the job still has the problem that it didn't run at this time: it is enabled, and hasn't succeeded since. */
export function isUnresolved(state: Pick<StateReads, 'job'>, name: JobName, atMs: WallMs): boolean {
  const job = state.job(name);
  const hasRunSince = job?.lastSuccess != null && job.lastSuccess[0] * 1_000 >= atMs;
  return job !== undefined && !job.disabled && !hasRunSince;
}

/**
 * Whether a job with the concurrency `forbid` no longer starts, because an earlier run doesn't end. If the usual
 * duration of the job is known, and the run is still active, this run is reported as slow instead.
 */
function isBlockedByRun(state: Reads, name: JobName): boolean {
  const latest = state.latestExecutions(name, EXAMINED_RUNS);
  const has = (wanted: string): boolean => latest.some(({ outcome }) => outcome === wanted);
  if (has('running') && has('success')) return false;
  const startedMs = latest[0]?.scheduledAtMs ?? 0;
  const skipped = state.notes(name).filter(({ toMs, reason }) => toMs > startedMs && reason.code === 'overlap');
  return skipped.reduce((sum, { count }) => sum + count, 0) >= BLOCKED_TIMES;
}

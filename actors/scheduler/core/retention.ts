import { assert } from '../../../src/common/assert.ts';
import {
  type JobName,
  type MonoMs,
  monoMs,
  type WallMs,
  wallMs,
  wallMsOf,
  wallNsOf,
} from '../../../src/common/units.ts';
import type { JobRecord } from '../../../src/state/jobs/records.ts';
import type { Change, JobSchedule } from '../../../src/state/machine/changes.ts';
import type { PruneItem } from '../../../src/state/runs/command-fields.ts';
import type { RetentionReads } from '../../../src/state/runs/history/needed-runs.ts';
import { findExpired, hasSurplusAttempts } from '../../../src/state/runs/history/retention.ts';
import { schedulerLimits } from './limits.ts';

/** Interval between checks. It is long enough for the last `prune` command to be applied before the next check. */
const CHECK_INTERVAL_MS = 1_000;
/** Old attempts are removed in batches, so that a busy job causes at most one `prune` command per minute. */
const LONGEST_GATHER_MS = 60_000;
const GATHER_DIVISOR = 10;

/**
 * Decides when old attempts of a job must be deleted, because they have reached the maximum age or because the job's
 * `retention` setting was lowered.
 */
export class RetentionSchedule {
  readonly #agesMs = new Map<JobName, number>();
  /** When to check each job. The job whose last check was longest ago comes first. */
  readonly #dueMs = new Map<JobName, number>();
  /** Jobs whose finished attempts are all protected. A new run can release them long before it ends. */
  readonly #keeping = new Set<JobName>();
  #nextCheckMs: MonoMs = monoMs(0);

  scanStarted(): void {
    this.#agesMs.clear();
    this.#dueMs.clear();
  }

  changed(change: Change, nowMs: WallMs): void {
    if (change.type === 'jobSet') this.jobSet(change.schedule, nowMs);
    else if (change.type === 'attemptEnded') this.#ended(change.job, change.hasSurplus, nowMs);
    else if (change.type === 'jobDeleted') {
      this.#agesMs.delete(change.name);
      this.#keeping.delete(change.name);
      this.#dueMs.delete(change.name);
    }
  }

  jobSet({ name, retentionAgeMs, hasSurplus }: JobSchedule, nowMs: WallMs): void {
    if (retentionAgeMs === null) this.#agesMs.delete(name);
    else this.#agesMs.set(name, retentionAgeMs);
    if (retentionAgeMs !== null || hasSurplus) this.#dueMs.set(name, nowMs);
    else this.#dueMs.delete(name);
  }

  /** Attempts above the limit are deleted after a delay, because clients may still be waiting for their result. */
  #ended(name: JobName, hasSurplus: boolean, nowMs: WallMs): void {
    if (!this.#agesMs.has(name) && !hasSurplus) return;
    // The previous run may be older than the job allows, and was only kept because it was the latest one.
    const [dueMs, knownMs] = [nowMs + CHECK_INTERVAL_MS, this.#dueMs.get(name)];
    if (knownMs === undefined || this.#keeping.delete(name) || (hasSurplus && knownMs > dueMs))
      this.#dueMs.set(name, dueMs);
  }

  /** Returns the jobs to check now. The caller passes each one that still exists to `checked`. */
  takeDue(nowMs: WallMs, atMs: MonoMs): JobName[] {
    const due: JobName[] = [];
    if (atMs < this.#nextCheckMs) return due;
    this.#nextCheckMs = monoMs(atMs + CHECK_INTERVAL_MS);
    for (const [name, dueMs] of this.#dueMs) {
      if (dueMs > nowMs) continue;
      due.push(name);
      if (due.length === schedulerLimits.historiesPerPruneTurn) break;
    }
    for (const name of due) {
      this.#dueMs.delete(name);
      this.#keeping.delete(name);
    }
    return due;
  }

  /**
   * Called for each job that is checked now. Returns which of its attempts to delete, or null if there is nothing to
   * delete yet.
   */
  checked(reads: RetentionReads, job: JobRecord, nowMs: WallMs): PruneItem | null {
    const ageMs = this.#agesMs.get(job.name) ?? null;
    const endedBeforeMs = ageMs === null ? null : wallMs(Math.max(0, nowMs - ageMs));
    if (endedBeforeMs === null && !hasSurplusAttempts(job)) return null;
    const dropping = {
      endedBefore: endedBeforeMs === null ? null : wallNsOf(endedBeforeMs),
      nowNs: wallNsOf(nowMs),
      most: 1,
    };
    const { expired, nextEndNs } = findExpired(reads, job, dropping);
    if (expired.length === 0) {
      if (ageMs === null || job.attemptsKept === job.attemptsRunning) return null;
      if (nextEndNs === null) this.#keeping.add(job.name);
      this.#dueMs.set(job.name, (nextEndNs === null ? nowMs : wallMsOf(nextEndNs)) + ageMs + gatherMs(ageMs));
      return null;
    }
    // A command deletes a limited number of attempts and can get lost, so the job is checked again.
    this.#dueMs.set(job.name, nowMs);
    return { job: job.name, endedBeforeMs };
  }

  check(): void {
    for (const ageMs of this.#agesMs.values()) assert(ageMs > 0, 'the maximum age must be positive');
  }
}

const gatherMs = (ageMs: number): number => Math.min(LONGEST_GATHER_MS, Math.floor(ageMs / GATHER_DIVISOR));

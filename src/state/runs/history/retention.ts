import { type WallNs, wallMs, wallMsOf, wallNs, wallNsOf } from '../../../common/units.ts';
import { crc32c } from '../../../encoding/crc32c.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { isInstanceName } from '../../jobs/instances/names.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import type { Prune } from '../command-fields.ts';
import { purposeOf } from '../launch/purposes.ts';
import { runLimits } from '../limits.ts';
import { rowKey } from '../node-rows/records.ts';
import { findNotDone } from '../not-done/not-done-reads.ts';
import { countSleepers } from '../planned/plan-counts.ts';
import { isOpenRun } from '../planned/planned-record.ts';
import type { AttemptRecord, Run } from '../records.ts';
import { keyOfRun } from '../records.ts';
import { isFailedResult } from '../results/run-results.ts';
import { visitAttemptsOfJob } from '../storage/attempt-reads.ts';
import { type RetentionReads, runsNeededByChildren } from './needed-runs.ts';

export const retentionLimits = {
  /** Default number of stored attempts of an instance. A job has thousands of instances, so they keep less than other jobs. */
  attemptsPerInstance: 10,
} as const;

export const limits = {
  /**
   * Maximum number of attempts that one command deletes. In measurements, this took 10 ms to apply and 30 ms to
   * commit.
   */
  attemptsPerPrune: 1_000,
  /** Number of failed attempts that a job without `retention` keeps beside its latest attempts, and for how many days. */
  keptFailures: 10,
  keptFailureDays: 30,
  /** While more planned runs of a job sleep before a retry, retention also deletes their attempts. */
  protectedSleepers: 1_000,
} as const;

type Kept = Pick<JobRecord, 'name' | 'attemptsKept' | 'attemptsRunning' | 'retention'>;

/** Returns how long a job's attempts are retained, in ms. Null if their age doesn't matter. */
export function retentionAgeMs({ retention }: Pick<JobRecord, 'retention'>): number | null {
  return retention === null || retention.age === null ? null : goDurationMs(retention.age);
}

/**
 * Returns how many finished attempts exceed the job's limit. Running attempts count towards the limit but are never
 * deleted.
 */
function countSurplusAttempts(kept: Kept): number {
  const { attemptsKept, attemptsRunning } = kept;
  return Math.max(0, Math.min(attemptsKept - maxExecutions(kept), attemptsKept - attemptsRunning));
}

export const maxExecutions = ({ name, retention }: Pick<Kept, 'name' | 'retention'>): number =>
  retention?.count ?? (isInstanceName(name) ? retentionLimits.attemptsPerInstance : runLimits.attemptsPerJob);

export const maxProtectedSleepers = (job: Pick<Kept, 'name' | 'retention'>): number =>
  Math.min(maxExecutions(job), limits.protectedSleepers);

/** Attempts are deleted in groups, because finding the oldest one takes a tenth of the time for a launch and its end. */
const groupSize = (kept: Pick<Kept, 'name' | 'retention'>): number => Math.ceil(maxExecutions(kept) / 10);

export const hasSurplusAttempts = (kept: Kept): boolean => countSurplusAttempts(kept) >= groupSize(kept);

/**
 * Whether the job deletes its surplus attempts with this launch, even if they are fewer than a group. Each job has its
 * own turn. Otherwise, jobs with the same schedule would all delete a group in the same second, and delay their starts:
 * by 50 ms with 100 jobs.
 */
export function isTurnToDrop({ name, retention, successCount, errorCount }: JobRecord): boolean {
  return (successCount + errorCount + crc32c(Buffer.from(name))) % groupSize({ name, retention }) === 0;
}

/**
 * A paused child can need thousands of its parent's runs, and each search for surplus attempts reads them all. So the more
 * of them there are, the more rarely it takes place. Otherwise, the time would grow with the square of their number.
 */
export function isTurnToSearch(ledger: Ledger, job: JobRecord, run: Run): boolean {
  // The attempts of an open run can't be deleted, so a search for each of its thousand nodes would only read them again.
  if (run.more !== undefined && !isPowerOfTwo(run.more.count)) return false;
  // The same goes for the attempts of many runs that wait for their retries.
  const sleepers = countProtectedSleepers(ledger.runs.reads, job);
  const waiting = job.openRuns - job.attemptsRunning + sleepers;
  if (waiting > MANY_OPEN_RUNS) return job.attemptsKept % MANY_OPEN_RUNS === 0;
  if (job.dependentJobs === null) return true;
  const rarity = 2 ** (32 - Math.clz32(Math.floor(countSurplusAttempts(job) / runLimits.attemptsPerJob)));
  return job.attemptsKept % rarity === 0;
}

/**
 * Whether the end of an attempt of this run makes the scheduler search for surplus attempts. Each search reads all
 * attempts of the run, so for a run on many nodes it only takes place when the number of pending nodes has halved.
 */
export const isTurnToPrune = (run: Run | undefined): boolean =>
  run === undefined || (run.more?.count ?? 0) < MANY_ATTEMPTS || isPowerOfTwo(run.pending);

function countProtectedSleepers(reads: Pick<TableReader, 'get'>, job: JobRecord): number {
  const sleepers = job.retries === 0 ? 0 : countSleepers(reads, job.name);
  return sleepers <= maxProtectedSleepers(job) ? sleepers : 0;
}

const MANY_OPEN_RUNS = 64;
const MANY_ATTEMPTS = 256;

const isPowerOfTwo = (count: number): boolean => (count & (count - 1)) === 0;

/**
 * Deletes surplus attempts and their outputs, oldest first, and returns their number. One command deletes a limited
 * number; `prune` deletes the rest.
 */
export function dropSurplus(ledger: Ledger, job: JobRecord): number {
  const keptSinceMs = wallMsOf(ledger.lastStampNs);
  return drop(ledger, job, { endedBefore: null, nowNs: wallNs(0n), most: limits.attemptsPerPrune, keptSinceMs });
}

/** Deletes surplus attempts, and those that are too old by the clock of the leader. */
export function applyPrune(ledger: Ledger, { items }: Prune): CommandResult {
  let most: number = limits.attemptsPerPrune;
  for (const { job: name, endedBeforeMs } of items) {
    const job = ledger.job(name);
    if (job === undefined || most === 0) continue;
    const endedBefore = endedBeforeMs === null ? null : wallNsOf(endedBeforeMs);
    const nowNs = wallNsOf(wallMs((endedBeforeMs ?? 0) + (retentionAgeMs(job) ?? 0)));
    const dropped = drop(ledger, job, { endedBefore, nowNs, most });
    most -= dropped;
    if (dropped > 0) ledger.putJob({ ...job, attemptsKept: job.attemptsKept - dropped });
  }
  return DONE;
}

function drop(ledger: Ledger, job: JobRecord, dropping: Dropping): number {
  const { expired } = findExpired(ledger.reads, job, dropping);
  for (const [record, run] of expired) ledger.runs.deleteAttempt(record, run);
  return expired.length;
}

interface Dropping {
  /** Attempts that ended before this time are deleted. Null if age doesn't matter. */
  readonly endedBefore: WallNs | null;
  /** The time by the clock of the leader. */
  readonly nowNs: WallNs;
  readonly most: number;
  /** A launch can end a failed run by replacing its retry. The problem still needs the error of such a run. */
  readonly keptSinceMs?: number;
}

/**
 * Whether the attempt started after `before`. Attempts are sorted by start time, so all following ones then ended
 * after `before`, too. An attempt that started while the clock was ahead doesn't count.
 */
const beganSince = ({ stamp, startedAtNs }: AttemptRecord, before: WallNs, nowNs: WallNs): boolean =>
  stamp >= before && startedAtNs >= before && startedAtNs <= nowNs;

/**
 * Returns the attempts of a job that have to be deleted, and the end of the next one that expires by its age. Those of
 * an open run, of the latest run, and of runs that a child needs are never deleted.
 */
export function findExpired(
  reads: RetentionReads,
  job: JobRecord,
  { endedBefore, nowNs, most, keptSinceMs = Number.POSITIVE_INFINITY }: Dropping,
) {
  const expired: (readonly [AttemptRecord, Run | undefined])[] = [];
  let nextEndNs: WallNs | null = null;
  let surplus = countSurplusAttempts(job);
  if (surplus === 0 && endedBefore === null) return { expired, nextEndNs };
  const needed = runsNeededByChildren(reads, job);
  const failures: typeof expired = [];
  const room = roomForFailures(job);
  const keepsRows = job.retention === null && reads.get('nodeTotals', job.name) !== undefined;
  const isUnfinished = countProtectedSleepers(reads, job) > 0 ? (run: Run) => run.result === null : isOpenRun;
  const isUnexamined = (run: Run | undefined): boolean =>
    run !== undefined && (isUnfinished(run) || (isFailedResult(run.result) && run.endedAtMs >= keptSinceMs));
  const isCurrent = ({ runStamp }: AttemptRecord, run: Run | undefined): boolean =>
    runStamp === job.latestRun ||
    (runStamp === job.latestOtherRun && runStamp > job.latestRun) ||
    isUnexamined(run ?? reads.get('runs', keyOfRun(job.name, runStamp)));
  visitAttemptsOfJob(reads, job.name, (record, run) => {
    if (record.state.result === 'running' || isCurrent(record, run)) return true;
    const isSurplus = surplus > 0;
    // Runs that a child needs don't count towards the limit, so that they don't displace newer ones.
    surplus -= 1;
    if (needed.has(record.runStamp) || (keepsRows && isInRow(reads, record)))
      return surplus > 0 || endedBefore !== null;
    if (room > 0 && isFailureOfInterest(reads, job, record)) {
      failures.push([record, run]);
      expired.push(...failures.splice(0, failures.length - room));
      return expired.length < most && surplus > 0;
    }
    const isLast = endedBefore === null || beganSince(record, endedBefore, nowNs);
    if (isSurplus || (!isLast && record.finishedAtNs < endedBefore)) expired.push([record, run]);
    else if (nextEndNs === null || record.finishedAtNs < nextEndNs) nextEndNs = record.finishedAtNs;
    // If age doesn't matter, no attempt after the last surplus one has to be read.
    return expired.length < most && (surplus > 0 || (isSurplus ? endedBefore !== null : !isLast));
  });
  return { expired, nextEndNs };
}

/** Whether it is the latest attempt or the latest failure on its node. The table of nodes links to their outputs. */
function isInRow(reads: RetentionReads, { job, node, stamp }: AttemptRecord): boolean {
  const row = reads.get('nodeRows', rowKey(job, node));
  return (
    row !== undefined &&
    (stamp === row.lastFailure?.stamp || (row.failuresInRow === 0 && stamp === row.lastSuccess?.stamp))
  );
}

/** The failures of the current row are among the latest attempts, which are kept anyway. */
function roomForFailures({ retention, errorCount, failuresInRow }: JobRecord): number {
  const keepsFailures = retention === null && errorCount > 0;
  return keepsFailures ? limits.keptFailures - failuresInRow : 0;
}

const KEPT_FAILURE_NS = BigInt(limits.keptFailureDays * 86_400) * 1_000_000_000n;

/** A job that runs every five minutes would otherwise lose Friday's error before anybody looks on Monday. */
function isFailureOfInterest(
  reads: RetentionReads,
  job: JobRecord,
  { state, stop, stamp, runStamp }: AttemptRecord,
): boolean {
  if (state.result !== 'failed' || stop !== null) return false;
  if (job.latestRun - stamp <= KEPT_FAILURE_NS) return true;
  const run = reads.get('runs', keyOfRun(job.name, runStamp));
  const purpose = run && purposeOf(run);
  return purpose != null && findNotDone(reads, job, purpose) !== undefined;
}

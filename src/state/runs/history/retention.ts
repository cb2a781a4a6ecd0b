import { type JobName, type WallMs, type WallNs, wallMs, wallNs, wallNsOf } from '../../../common/units.ts';
import { crc32c } from '../../../encoding/crc32c.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import type { JobRecord } from '../../jobs/records.ts';
import { type CommandResult, DONE } from '../../machine/command-results.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { Prune } from '../command-fields.ts';
import { runLimits } from '../limits.ts';
import type { ExecutionRecord, Run } from '../records.ts';

export const limits = {
  /**
   * Maximum number of executions that one command deletes. In measurements, this took 10 ms to apply and 30 ms to
   * commit.
   */
  executionsPerPrune: 1_000,
} as const;

type Kept = Pick<JobRecord, 'executionsKept' | 'executionsRunning' | 'retention'>;

/** Returns how long a job's executions are retained, in ms. Null if their age doesn't matter. */
export function retentionAgeMs({ retention }: Pick<JobRecord, 'retention'>): number | null {
  return retention === null || retention.age === null ? null : goDurationMs(retention.age);
}

/**
 * Returns how many finished executions exceed the job's limit. Running executions count towards the limit but are never
 * deleted.
 */
function countSurplusExecutions(kept: Kept): number {
  const { executionsKept, executionsRunning } = kept;
  return Math.max(0, Math.min(executionsKept - maxExecutions(kept), executionsKept - executionsRunning));
}

const maxExecutions = ({ retention }: Pick<Kept, 'retention'>): number =>
  retention?.count ?? runLimits.executionsPerJob;

/** Executions are deleted in groups, because finding the oldest one takes a tenth of the time for a launch and its end. */
const groupSize = (kept: Pick<Kept, 'retention'>): number => Math.ceil(maxExecutions(kept) / 10);

export const hasSurplusExecutions = (kept: Kept): boolean => countSurplusExecutions(kept) >= groupSize(kept);

/**
 * Whether the job deletes its surplus executions with this launch, even if they are fewer than a group. Each job has its
 * own turn. Otherwise, jobs with the same schedule would all delete a group in the same second, and delay their starts:
 * by 50 ms with 100 jobs.
 */
export function isTurnToDrop({ name, retention, successCount, errorCount }: JobRecord): boolean {
  return (successCount + errorCount + crc32c(Buffer.from(name))) % groupSize({ retention }) === 0;
}

/**
 * Deletes surplus executions and their outputs, oldest first, and returns their number. One command deletes a limited
 * number; `prune` deletes the rest.
 */
export function dropSurplus(ledger: Ledger, name: JobName, kept: Kept): number {
  return dropEnded(ledger, name, {
    surplus: countSurplusExecutions(kept),
    endedBefore: null,
    nowNs: wallNs(0n),
    most: limits.executionsPerPrune,
  });
}

/** Deletes surplus executions, and those that are too old by the clock of the leader. */
export function applyPrune(ledger: Ledger, { items }: Prune): CommandResult {
  let most: number = limits.executionsPerPrune;
  for (const { job: name, endedBeforeMs } of items) {
    const job = ledger.job(name);
    if (job === undefined || most === 0) continue;
    const endedBefore = endedBeforeMs === null ? null : wallNsOf(endedBeforeMs);
    const nowNs = wallNsOf(wallMs((endedBeforeMs ?? 0) + (retentionAgeMs(job) ?? 0)));
    const dropped = dropEnded(ledger, name, { surplus: countSurplusExecutions(job), endedBefore, nowNs, most });
    most -= dropped;
    if (dropped > 0) ledger.putJob({ ...job, executionsKept: job.executionsKept - dropped });
  }
  return DONE;
}

interface Dropping {
  readonly surplus: number;
  /** Executions that ended before this time are deleted. Null if age doesn't matter. */
  readonly endedBefore: WallNs | null;
  /** The time by the clock of the leader. */
  readonly nowNs: WallNs;
  readonly most: number;
}

/**
 * Whether the execution started after `before`. Executions are sorted by start time, so all following ones then ended
 * after `before`, too. An execution that started while the clock was ahead doesn't count.
 */
const beganSince = ({ stamp, startedAtNs }: ExecutionRecord, before: WallNs, nowNs: WallNs): boolean =>
  stamp >= before && startedAtNs >= before && startedAtNs <= nowNs;

function dropEnded(ledger: Ledger, name: JobName, dropping: Dropping): number {
  const { surplus, endedBefore, nowNs, most } = dropping;
  // If age doesn't matter, no execution after the last surplus one has to be read.
  const limit = endedBefore === null ? Math.min(surplus, most) : most;
  if (limit === 0) return 0;
  const going: (readonly [ExecutionRecord, Run | undefined])[] = [];
  ledger.runs.visitExecutions(name, (record, run) => {
    const isSurplus = going.length < surplus;
    if (!isSurplus && (endedBefore === null || beganSince(record, endedBefore, nowNs))) return false;
    if (record.outcome === 'running') return true;
    if (isSurplus || (endedBefore !== null && record.finishedAtNs < endedBefore)) going.push([record, run]);
    return going.length < limit;
  });
  for (const [record, run] of going) ledger.runs.deleteExecution(record, run);
  return going.length;
}

/**
 * Returns when the first of the job's finished executions ended, or null if there is none. Stops at the first execution
 * that started after `beforeMs`.
 */
export function earliestEnd(
  visit: (each: (record: ExecutionRecord) => boolean) => void,
  beforeMs: WallMs,
  nowMs: WallMs,
): WallNs | null {
  const before = wallNsOf(beforeMs);
  let earliest: WallNs | null = null;
  visit((record) => {
    const { outcome, finishedAtNs } = record;
    if (outcome === 'running') return true;
    if (earliest === null || finishedAtNs < earliest) earliest = finishedAtNs;
    return earliest >= before && !beganSince(record, before, wallNsOf(nowMs));
  });
  return earliest;
}

import type { TimeSliced } from '../../../common/time-slices.ts';
import { type JobName, type NodeName, type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { secondOf } from '../../../encoding/json-time.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { describeFullDisk, findFullDisk } from '../../nodes/full-disks.ts';
import { type LiveTags, liveTags, noNodeReason, type TaggedNode } from '../../nodes/live-tags.ts';
import { findRange } from '../../schedules/time-range.ts';
import { awaitsNode } from '../launch/launch-rules.ts';
import { runLimits } from '../limits.ts';
import type { UnplacedWork } from '../records.ts';
import { JOBS_PER_SLICE } from '../storage/active-runs.ts';
import { releasedMsOf } from '../timing/held-work.ts';
import { hasExpired, periodOf } from '../timing/period.ts';

/** If a job is overdue for this long, the leader may not only be busy. */
const STALLED_MS = 30_000;

/** A launch that is due but has not begun. */
export interface HeldRun {
  /** Set if it waits for a node that is offline. */
  readonly awaitsNode?: true;
  readonly awaitsLeader?: true;
  readonly job: JobName;
  readonly dueAtMs: WallMs;
  readonly reason: string;
}

/** What a server knows about its cluster. It explains why runs have not begun. */
export interface ClusterSituation {
  /** The members on which jobs can run. */
  regionMembers(): readonly TaggedNode[];
  leader(): NodeName | null;
  /** Since when this server has known no leader. Null if it knows one. */
  leaderlessSince(): WallMs | null;
}

export interface OverdueSources {
  readonly state: Pick<StateReads, 'namesDueBefore' | 'job'>;
  readonly rules: Pick<JobRules, 'next'>;
  readonly nowMs: () => WallMs;
}

/**
 * Returns the runs that should have begun, ordered by due time. If `only` is null, includes those of all jobs.
 */
export function* readOverdueRuns<Run extends Pick<HeldRun, 'dueAtMs'>>(
  { state, rules, nowMs }: OverdueSources,
  only: JobName | null,
  describe: (job: JobRecord, dueAtMs: WallMs) => Run,
): TimeSliced<readonly Run[]> {
  // Launches that were due after `beforeMs` don't count as late yet.
  const beforeMs = wallMs(nowMs() - runLimits.lateStartThresholdMs);
  const names = only === null ? yield* state.namesDueBefore(beforeMs, Number.POSITIVE_INFINITY) : [only];
  const runs: Run[] = [];
  for (const [index, name] of names.entries()) {
    const job = state.job(name);
    const dueAtMs = job === undefined ? null : firstDueTime(job, rules);
    if (job !== undefined && dueAtMs !== null && dueAtMs <= beforeMs) runs.push(describe(job, dueAtMs));
    if (index % JOBS_PER_SLICE === JOBS_PER_SLICE - 1) yield;
  }
  return runs.sort((a, b) => a.dueAtMs - b.dueAtMs);
}

/** Like `readOverdueRuns`, with the reason for each delay. */
export function readHeldRuns(
  sources: OverdueSources & { readonly cluster: ClusterSituation },
  only: JobName | null,
): TimeSliced<readonly HeldRun[]> {
  const { cluster, nowMs } = sources;
  const live = liveTags(cluster.regionMembers());
  return readOverdueRuns(sources, only, (job, dueAtMs) => ({
    job: job.name,
    dueAtMs,
    reason: reasonOf(job, nowMs() - dueAtMs, cluster, live),
    ...(cluster.leaderlessSince() !== null && { awaitsLeader: true as const }),
  }));
}

/** Returns the held runs and those that wait for a node that is offline, ordered by due time. */
export function unstartedRuns(
  held: readonly HeldRun[],
  work: readonly UnplacedWork[],
  nowMs: WallMs,
): readonly HeldRun[] {
  const awaiting = work
    .filter((each) => awaitsNode(each, nowMs) && each.isPart !== true && each.awaits !== 'node')
    .map((each) => ({
      job: each.job,
      dueAtMs: releasedMsOf(each),
      reason: awaitedNodeReason,
      awaitsNode: true as const,
    }));
  return [...held, ...awaiting].sort((a, b) => a.dueAtMs - b.dueAtMs);
}

/**
 * Returns the first due time for which neither a launch nor a missed run has been recorded. Null if there is none. The
 * stored next run of the job can't be used, because it may be before the job's start date or after its end date.
 */
function firstDueTime(job: JobRecord, rules: OverdueSources['rules']): WallMs | null {
  const { parentJob, schedule, disabled, quarantine, anchorMs, recordedAhead } = job;
  if (disabled || job.perNode === true || quarantine !== null || parentJob !== '' || schedule === '') return null;
  const afterMs = wallMs(Math.max(job.highWaterMs, job.effectiveFromMs, periodOf(job).firstMs - 1));
  const due = rules.next({ ...job, startsAt: null }, anchorMs, afterMs);
  if (due === null || hasExpired(job, wallMsOfInstant(due))) return null;
  const dueAtMs = wallMsOfInstant(due);
  return findRange(recordedAhead, dueAtMs) === undefined ? dueAtMs : null;
}

function reasonOf(job: JobRecord, overdueMs: number, cluster: ClusterSituation, live: LiveTags): string {
  const sinceMs = cluster.leaderlessSince();
  if (sinceMs !== null) return `there has been no leader since ${secondOf(sinceMs)}`;
  const disk = findFullDisk(cluster);
  if (disk !== null) return describeFullDisk(disk, secondOf);
  const reason = noNodeReason(job, live);
  if (reason !== null) return reason;
  const busy = 'the nodes are busy with jobs that were due earlier';
  // The stored state doesn't show why the leader hasn't started the job yet. If it is only busy, it usually starts the
  // job before `STALLED_MS` have passed.
  return overdueMs < STALLED_MS
    ? busy
    : `${busy}, or the leader ${cluster.leader()} has a problem, which its log shows`;
}

export const awaitedNodeReason = 'waiting for a running node with the tags of the job (catchup)';

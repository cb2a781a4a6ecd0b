import { type JobName, type NodeName, type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { hasDueTimes } from '../../../schedule/kinds.ts';
import { catchupOf } from '../../inbound/grace.ts';
import type { JobRules } from '../../jobs/definition/job-rules.ts';
import { isInstanceName } from '../../jobs/instances/names.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { StateReads } from '../../machine/state-reader.ts';
import { withAllowList } from '../../nodes/allow-lists.ts';
import { selectorOf } from '../../nodes/node-selector.ts';
import type { ExpectedNode } from '../../nodes/records.ts';
import { isShortLivedNode, neededTags, outboundTag, tagsWithName } from '../../nodes/targets.ts';
import { intervalMsOf } from '../../schedules/anchors.ts';
import { lateLaunches, withDefaultWindow } from '../../schedules/catchup.ts';
import { findRange } from '../../schedules/time-range.ts';
import { zoneSinceMs } from '../../settings/records.ts';
import { awaitsAll, parentRecordsOf, startsChild } from '../chains/after.ts';
import { readCycles } from '../chains/cycle-reads.ts';
import { followsParentNodes } from '../chains/parent-nodes.ts';
import { currentGapMs, purposeOf } from '../launch/purposes.ts';
import { keyOfRun } from '../records.ts';
import { findPeriodReason, periodOf } from '../timing/period.ts';

/* Derives which work a job had to do, without asking whether a run was created for it. */

export const limits = {
  /** How long after the end of its catch-up window work may lack a record before people are told, in ms. */
  unaccountedAfterMs: 600_000,
} as const;

export interface VerdictReads {
  readonly state: StateReads;
  readonly rules: Pick<JobRules, 'dueTimes'>;
  readonly nowMs: WallMs;
  /** Set while no leader can record runs. What is due meanwhile gets its record afterwards. */
  readonly isOutage?: boolean;
  job(name: JobName): JobRecord | undefined;
}

export interface DueWork {
  /** 0 if the job has never been due. */
  readonly forMs: WallMs;
  /**
   * `owed`: it needs evidence. `excused`: the verdict from before stays. `awaited`: the leader may still launch it.
   * `disabled`: it would have been due if the job were enabled.
   */
  readonly status: 'owed' | 'excused' | 'awaited' | 'disabled';
}

export function findDueWork(reads: VerdictReads, job: JobRecord): DueWork {
  if (job.parentJob !== '') {
    const forMs = wallMs(awaitsAll(job) ? dueTimeOfJoin(reads, job) : dueTimeOfStep(reads, job));
    return { forMs, status: forMs > Math.max(job.effectiveFromMs, job.excusedUntilMs) ? 'owed' : 'excused' };
  }
  const forMs = firstUnlaunchedTime(reads, job);
  if (forMs === undefined)
    return { forMs: job.highWaterMs, status: job.highWaterMs > job.excusedUntilMs ? 'owed' : 'excused' };
  if (job.disabled) return { forMs, status: 'disabled' };
  const isOwed = reads.isOutage !== true && reads.nowMs > forMs + patienceMsOf(reads.state, job);
  return { forMs, status: isOwed ? 'owed' : 'awaited' };
}

/** Returns how long after its time the work of a job may lack a record. */
export function patienceMsOf(state: StateReads, job: JobRecord): number {
  const catchup = withDefaultWindow(catchupOf(job), job, state.meta().timezone, currentGapMs(job));
  // The scheduler doesn't follow each ping that moves the interval of a heartbeat.
  const phaseMs = job.heartbeat === null ? 0 : (intervalMsOf(job) ?? 0);
  return lateLaunches(catchup).windowMs + phaseMs + limits.unaccountedAfterMs;
}

/** Returns the first past due time that is later than all that the job has recorded. */
export function firstUnlaunchedTime(
  { state, rules, nowMs }: Omit<VerdictReads, 'job'>,
  job: JobRecord,
): WallMs | undefined {
  // Each instance has its own schedule, and compiling 10,000 of them would slow down the table of nodes.
  if (!hasDueTimes(job.schedule) || (isInstanceName(job.name) && wallMsOfInstant(job.next) > nowMs)) return undefined;
  const firstAfter = (atMs: number): WallMs | undefined => {
    const [dueMs] = rules.dueTimes(job, job.anchorMs, wallMs(atMs));
    if (dueMs === undefined || dueMs > nowMs || findPeriodReason(job, dueMs) !== null) return undefined;
    const recorded = findRange(job.recordedAhead, dueMs);
    if (recorded !== undefined) return firstAfter(recorded.toMs);
    const sinceMs = zoneSinceMs(state.meta().timezone, job.timezone === '');
    return dueMs <= sinceMs ? firstAfter(sinceMs) : dueMs;
  };
  const startsMs = periodOf(job).firstMs - 1;
  const recordedMs = Math.max(job.highWaterMs, job.excusedUntilMs, job.lastDone?.forMs ?? 0);
  return firstAfter(Math.max(recordedMs, job.effectiveFromMs, job.movedUntilMs, startsMs));
}

function dueTimeOfStep(reads: VerdictReads, job: JobRecord): number {
  const times = parentRecordsOf(reads, job).flatMap((parent) => [
    startsChild(job, 'success') ? (parent.lastDone?.realForMs ?? 0) : 0,
    startsChild(job, 'failed') ? timeOfFailure(reads.state, parent) : 0,
  ]);
  return Math.max(0, ...times);
}

/** Repetitions, single parts and corrected results don't always start the children. */
function timeOfFailure(state: StateReads, { name, failure, lastDone }: JobRecord): number {
  const run = failure === null ? undefined : state.get('runs', keyOfRun(name, failure.runStamp));
  const purpose = run && purposeOf(run);
  return purpose?.type === 'first' && purpose.forMs > (lastDone?.forMs ?? 0) ? purpose.forMs : 0;
}

/** A join is due for its latest complete cycle. If each parent has succeeded since, these results must be in a cycle too. */
function dueTimeOfJoin(reads: VerdictReads, job: JobRecord): number {
  const { state } = reads;
  const [key] = state.lastKeys('chainSteps', `${state.get('jobIds', job.name)}\0`, 1);
  const completeMs = (key === undefined ? undefined : state.get('chainSteps', key))?.purpose.forMs ?? 0;
  const parents = parentRecordsOf(reads, job);
  const oldestMs = Math.min(...parents.map(({ lastDone }) => lastDone?.realForMs ?? 0));
  const endedMs = Math.max(job.lastDone?.atMs ?? 0, job.lastDecision?.atMs ?? 0, completeMs);
  if (oldestMs <= endedMs || !startsChild(job, 'success') || !isAtRest(job) || !parents.every(hasOnlySucceeded))
    return completeMs;
  const isCollected = readCycles(state, job.name).some(({ results }) =>
    results.some(({ purpose }) => purpose.forMs >= oldestMs),
  );
  return isCollected ? completeMs : oldestMs;
}

const isAtRest = ({ openRuns, failure, notDone }: JobRecord): boolean =>
  openRuns === 0 && failure === null && notDone === null;

/** Any later run of a parent may have withdrawn its result. */
function hasOnlySucceeded(parent: JobRecord): boolean {
  const { lastDone, excusedUntilMs } = parent;
  return (
    isAtRest(parent) && lastDone !== null && lastDone.realForMs === lastDone.forMs && excusedUntilMs < lastDone.forMs
  );
}

/** Whether a run on all matching nodes needed a part for this one. */
export function isNodeExpected(state: StateReads, job: JobRecord, node: NodeName, forMs: WallMs): boolean {
  const known = followsParentNodes(job) ? undefined : (state.get('expectedNodes', node) ?? outboundNodeOf(state, node));
  if (known === undefined || isShortLivedNode(known.tags) || known.taggedMs >= forMs - TAG_DELAY_MS) return false;
  return selectorOf(neededTags(job)).matches(
    tagsWithName(node, withAllowList(known.tags, state.get('allowLists', node))),
  );
}

/** Undefined unless the node is an outbound agent that is expected while it is away. */
export function outboundNodeOf(
  state: Pick<StateReads, 'get'>,
  node: NodeName,
): Pick<ExpectedNode, 'tags' | 'taggedMs'> | undefined {
  const agent = state.get('outboundAgents', node);
  if (agent === undefined || agent.isShortLived === true) return undefined;
  const session = state.get('agentSessions', node);
  const ownTags = session?.report.tags ?? (agent.restored?.hasLeft === false ? agent.restored.tags : undefined);
  if (ownTags === undefined || session?.end?.how === 'left') return undefined;
  const tags = { ...ownTags, ...agent.tags, [outboundTag]: session?.server ?? '' };
  return { tags, taggedMs: agent.taggedMs ?? wallMs(0) };
}

/** The leader selects nodes by its list of members, which follows the log with a delay. */
const TAG_DELAY_MS = 30_000;

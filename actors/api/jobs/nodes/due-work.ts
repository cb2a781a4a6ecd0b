import { oncePerKey } from '../../../../src/common/caches.ts';
import {
  type JobName,
  type NodeName,
  type WallMs,
  wallMs,
  wallMsOf,
  wallMsOfInstant,
  wallNs,
} from '../../../../src/common/units.ts';
import { instanceName } from '../../../../src/state/jobs/instances/names.ts';
import { selectsJob } from '../../../../src/state/jobs/job-selector.ts';
import type { JobRecord, Progress } from '../../../../src/state/jobs/records.ts';
import type { StateReads } from '../../../../src/state/machine/state-reader.ts';
import { pausesInForce } from '../../../../src/state/pauses/pauses-in-force.ts';
import { followsParentNodes } from '../../../../src/state/runs/chains/parent-nodes.ts';
import { purposeOf } from '../../../../src/state/runs/launch/purposes.ts';
import type { NodeRow } from '../../../../src/state/runs/node-rows/records.ts';
import { rowKey } from '../../../../src/state/runs/node-rows/records.ts';
import { absentRuns } from '../../../../src/state/runs/records.ts';
import type { StoredRun } from '../../../../src/state/runs/runs.ts';
import { latestUnrepeated } from '../../../../src/state/runs/unrepeated/long-lists.ts';
import type { UnrepeatedRun } from '../../../../src/state/runs/unrepeated/records.ts';
import type { Clock } from '../../server/clock.ts';

/* A row only has the results of attempts. This finds the due work of a node that has no such result. */

export interface WorkSources extends Pick<Clock, 'nowMs'> {
  readonly state: StateReads;
}

/** Why a node isn't fine although its last attempt may have succeeded. */
export interface Shortfall {
  readonly state: 'blocked' | 'overdue' | 'missed' | 'paused' | 'stopped';
  readonly sinceMs: WallMs | null;
}

interface Unfinished extends Shortfall {
  /** Undefined for all nodes. */
  readonly nodes?: ReadonlySet<NodeName> | undefined;
  /** Whether a node's last success has taken the place of this work. */
  readonly isOutdatedBy: (success: Success) => boolean;
}

type Success = Pick<NonNullable<NodeRow['lastSuccess']>, 'forMs' | 'atMs'>;

/** The first of these that applies is shown. */
const order: readonly Shortfall['state'][] = ['blocked', 'overdue', 'paused', 'stopped', 'missed'];

/** Returns a function that says why a node's latest due work isn't done. Runs that the nodes share are only read once. */
export function shortfallsOf({ state, nowMs }: WorkSources, job: JobRecord) {
  const atMs = nowMs();
  const sharedMs = latestSharedWork(state, job);
  const pauses = pausesInForce(state, atMs);
  const unfinishedOf = oncePerKey((name: JobName): readonly Unfinished[] => {
    const progress = state.get('progress', name);
    if (progress === undefined) return [];
    const own = pauses.filter(({ selector }) => selectsJob(selector, { ...job, name }));
    const all = [
      ...listedWork(state, name, progress),
      ...overdueWork(state, name, progress, atMs),
      ...stoppedWork(state, name, progress),
      ...own.map(({ fromMs }): Unfinished => ({ state: 'paused', sinceMs: fromMs, isOutdatedBy: () => false })),
    ];
    return all.sort((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
  });
  return (node: NodeName, success: Success | null): Shortfall | null => {
    const unfinished = unfinishedOf(job.perNode === true ? instanceName(job.name, node) : job.name);
    const applies = ({ nodes, isOutdatedBy }: Unfinished): boolean =>
      nodes?.has(node) !== false && (success === null || !isOutdatedBy(success));
    const isLeftOut = success !== null && success.forMs < sharedMs;
    return unfinished.find(applies) ?? (isLeftOut ? { state: 'missed', sinceMs: sharedMs } : null);
  };
}

/** Returns the time of the latest ended run for all nodes, or 0. A node that it didn't expect is listed nowhere. */
function latestSharedWork(state: StateReads, job: JobRecord): WallMs {
  if (job.perNode === true || followsParentNodes(job)) return wallMs(0);
  const failed = job.failure && state.run({ job: job.name, runStamp: job.failure.runStamp });
  const failedMs = failed && failed.input?.node === undefined ? purposeOf(failed)?.forMs : 0;
  const forMs = Math.max(job.lastDone?.forMs ?? 0, failedMs ?? 0);
  // Work that a person has marked as done has run on no node.
  let hasRun = false;
  state.scan('nodeRows', rowKey(job.name), (_, { lastSuccess, lastFailure }) => {
    hasRun = lastSuccess?.forMs === forMs || lastFailure?.forMs === forMs;
    return !hasRun;
  });
  return wallMs(hasRun ? forMs : 0);
}

/** Number of a job's latest listed runs that are examined. */
const EXAMINED_RUNS = 20;

function listedWork(state: StateReads, name: JobName, { unrepeated, highWaterMs }: Progress): readonly Unfinished[] {
  const listed = unrepeated === null ? [] : latestUnrepeated(state, name, EXAMINED_RUNS).slice(-EXAMINED_RUNS);
  return listed.flatMap((run) => {
    const { purpose, nodes, atMs } = run;
    const shown = stateOfListed(run);
    // A manual run doesn't do the work of the latest due time.
    const isOutdatedBy = ({ forMs }: Success): boolean => forMs > purpose.forMs && purpose.forMs !== highWaterMs;
    return shown === null ? [] : { state: shown, sinceMs: atMs, nodes: nodes && new Set(nodes), isOutdatedBy };
  });
}

/** The row shows a node's own failure. If a node without one owes a part of a failed run, the run hasn't reached it. */
function stateOfListed({ state, reason, blockedBy = [], nodes }: UnrepeatedRun): Shortfall['state'] | null {
  if (state === 'blocked' || blockedBy.length > 0) return 'blocked';
  if (reason?.code === 'stopped_unfinished' || reason?.code === 'run_stopped') return 'stopped';
  return state === 'missed' || nodes !== undefined ? 'missed' : null;
}

/** A run has time until its job is due again. If runs overlap and keep succeeding, none of them hangs. */
function overdueWork(state: StateReads, name: JobName, progress: Progress, nowMs: WallMs): readonly Unfinished[] {
  const oldest = progress.openRuns === 0 ? undefined : state.run({ job: name, runStamp: progress.oldestOpenRun });
  if (oldest?.result !== null) return [];
  const sinceMs = wallMsOf(wallNs(oldest.runStamp));
  const gapMs = oldest.cause === 'parent' ? (oldest.purpose?.gapMs ?? 0) : 0;
  const isDueAgain = gapMs > 0 ? nowMs > sinceMs + gapMs : progress.highWaterMs > sinceMs;
  if (!isDueAgain) return [];
  const running = oldest.executions.filter((attempt) => attempt.state.result === 'running');
  const nodes =
    oldest.succeeded + oldest.failed === 0 && running.length === 0
      ? undefined
      : new Set(running.map(({ node }) => node));
  return [{ state: 'overdue', sinceMs, nodes, isOutdatedBy: ({ atMs }) => atMs > sinceMs }];
}

/** Stopped work is usually not listed. */
function* stoppedWork(state: StateReads, name: JobName, progress: Progress): Generator<Unfinished> {
  const { lastError, lastDone, latestRun, highWaterMs, notesKept } = progress;
  const doneMs = lastDone?.forMs ?? 0;
  // A stopped attempt counts as an error, so the runs of most nodes needn't be read.
  const run =
    lastError !== null && wallMsOfInstant(lastError) >= doneMs
      ? state.run({ job: name, runStamp: latestRun })
      : undefined;
  const work = run && purposeOf(run);
  if (run !== undefined && work != null)
    yield {
      state: 'stopped',
      sinceMs: run.endedAtMs || null,
      nodes: stoppedNodesOf(run),
      isOutdatedBy: ({ forMs }) => forMs >= work.forMs,
    };
  const [key] = notesKept > 0 && highWaterMs > doneMs ? state.lastKeys('runs', absentRuns(name), 1) : [];
  const unstarted = key === undefined ? undefined : state.get('runs', key);
  if (unstarted?.reason?.code === 'run_stopped' && unstarted.scheduledAtMs === highWaterMs)
    yield { state: 'stopped', sinceMs: highWaterMs, isOutdatedBy: ({ forMs }) => forMs >= highWaterMs };
}

function stoppedNodesOf({ executions, result, failedNodes = [] }: StoredRun): ReadonlySet<NodeName> {
  const stopped = executions.filter(({ stop, state }) => stop === 'request' && state.result !== 'running');
  return new Set([...stopped.map(({ node }) => node), ...(result === 'stopped' ? failedNodes : [])]);
}

import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../src/common/units.ts';
import type { NodeChanges } from '../../../src/state/jobs/instances/instances.ts';
import { instanceName } from '../../../src/state/jobs/instances/names.ts';
import type { AttemptRecord } from '../../../src/state/runs/records.ts';
import { finishItem, type StateHarness } from './state-harness.ts';

export const hostName = (at: number): string => `h-${String(at).padStart(4, '0')}`;
export const hostNames = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => hostName(at));

/** Returns the error line of an attempt, null for a success, or undefined if it keeps running. */
export type ErrorOn = (node: string) => string | null | undefined;

/** Ends these attempts with one command. */
export function endAttempts(state: StateHarness, attempts: readonly AttemptRecord[], errorOn: ErrorOn): void {
  const items = attempts.flatMap((attempt) => {
    const error = errorOn(attempt.node);
    if (error === undefined) return [];
    const output = error === null ? 'done' : `exit status 1\n${error}\n`;
    return finishItem(attempt, error === null ? 'success' : 'failed', output, state.nowMs);
  });
  state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
}

/** Creates the instances of a job with `per_node`, as the leader does. */
export function matchNodes(
  state: StateHarness,
  job: string,
  changes: Partial<Record<keyof NodeChanges, readonly string[]>>,
): void {
  const [matched = [], unmatched = [], removed = []] = [changes.matched, changes.unmatched, changes.removed].map(
    (nodes) => nodes?.map(nodeName),
  );
  state.apply({ type: 'matchNodes', nowMs: state.nowMs, jobs: [{ job: jobName(job), matched, unmatched, removed }] });
}

/** Launches these jobs now, each on its node. `gapMs`: when they are due again. */
export function launchEach(
  state: StateHarness,
  jobs: readonly (readonly [job: string, node: string])[],
  gapMs: number,
): void {
  const items = jobs.map(([name, node]) => ({
    name: jobName(name),
    scheduleRevision: state.job(name).scheduleRevision,
    scheduledAtMs: state.nowMs,
    targets: [{ node: nodeName(node), epoch: epoch(1) }],
    next: instantOfMs(wallMs(state.nowMs + gapMs)),
  }));
  state.apply({ type: 'launch', nowNs: wallNsOf(state.nowMs), items });
}

/** Runs the instances of a job on these nodes once. */
export function runInstances(
  state: StateHarness,
  job: string,
  nodes: readonly string[],
  gapMs: number,
  errorOn: ErrorOn,
): void {
  state.nowMs = wallMs(state.nowMs + 1);
  const first = state.changes.length;
  launchEach(
    state,
    nodes.map((node) => [instanceName(job, node), node]),
    gapMs,
  );
  const started = state.changes
    .slice(first)
    .flatMap((change) =>
      change.type === 'attemptOpened' ? (state.reader.attempt(change.start.job, change.start.id) ?? []) : [],
    );
  endAttempts(state, started, errorOn);
}

import type { NodeName, WallMs } from '../../../common/units.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { scheduleLimits } from '../../schedules/limits.ts';
import { isEarlierWork, purposeOf } from '../launch/purposes.ts';
import { type AttemptRecord, keyOfRunsSince, type Run, startedRuns, type Work } from '../records.ts';
import { hasSucceeded } from '../results/run-results.ts';
import { attemptsOf } from '../storage/attempt-reads.ts';
import { needsEachNode } from './each-node.ts';

/** What the runs for later work have done. If the job doesn't need each node, any node counts for all. */
export interface LaterWork {
  hasStartedOn(node: NodeName | null): boolean;
  hasSucceededOn(node: NodeName | null): boolean;
}

const nothing: LaterWork = { hasStartedOn: () => false, hasSucceededOn: () => false };

/** With `latest_only: true`, older work never starts after newer work. Backfills and trials are exempt. */
export function findLaterWork(
  reads: Pick<TableReader, 'get' | 'scan'>,
  job: JobRecord,
  isForEachNode: boolean,
  work: Work | null,
  nowMs: WallMs,
): LaterWork {
  if (job.latestOnly !== true || work === null || work.isBackfill === true) return nothing;
  const attempts: AttemptRecord[] = [];
  const collect = (_: string, run: Run): boolean => {
    const purpose = purposeOf(run);
    // A run from a time when the clock was ahead must not hold back all others.
    if (purpose !== null && isEarlierWork(work, purpose) && purpose.forMs <= nowMs + scheduleLimits.clockAheadMs)
      attempts.push(...attemptsOf(reads, run));
    return true;
  };
  reads.scan('runs', startedRuns(job.name), collect, keyOfRunsSince(job.name, work.forMs));
  const includes = (some: readonly AttemptRecord[]) => {
    const nodes = new Set(some.map(({ node }) => node));
    return (node: NodeName | null): boolean => (isForEachNode && node !== null ? nodes.has(node) : nodes.size > 0);
  };
  return { hasStartedOn: includes(attempts), hasSucceededOn: includes(attempts.filter(hasSucceeded)) };
}

export const laterWorkIn = (ledger: Ledger, job: JobRecord, work: Work | null, nowMs: WallMs): LaterWork =>
  job.latestOnly === true ? findLaterWork(ledger.runs.reads, job, needsEachNode(ledger, job), work, nowMs) : nothing;

/** Returns the pieces of a job's work whose place no later one among them takes. `nodesOf` returns undefined for all nodes. */
export function latestForEachNode<Some extends { readonly purpose: Work }>(
  all: readonly Some[],
  nodesOf: (one: Some) => readonly NodeName[] | undefined,
): readonly Some[] {
  const kept = all.filter(({ purpose }) => purpose.isBackfill === true);
  const others = all.filter(({ purpose }) => purpose.isBackfill !== true);
  const covered = new Set<NodeName>();
  for (const one of others.sort((a, b) => (isEarlierWork(a.purpose, b.purpose) ? 1 : -1))) {
    const nodes = nodesOf(one);
    if (nodes === undefined) return [...kept, one];
    if (nodes.some((node) => !covered.has(node))) kept.push(one);
    for (const node of nodes) covered.add(node);
  }
  return kept;
}

import { type JobName, type WallMs, wallMs, wallMsOfInstant } from '../../../common/units.ts';
import { awaitParents, dropJoinDeadline } from '../../inbound/deadlines.ts';
import type { JobRecord, Progress } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { currentGapMs } from '../launch/purposes.ts';
import type { Join } from './join.ts';
import { type Cycle, resultOf } from './records.ts';

/*
 * The deadlines of release 0.11, for clusters that still have such servers. A job has one deadline, in `waitsFor`, at which
 * only some reasons for a missing result block it.
 */

export function previousLack(join: Join, cycle: Cycle, parent: number): 'lacking' | 'distant' | 'none' {
  const isCycle = join.stateOf(cycle) !== 'spare' || join.isDisabled(join.pairs.leader);
  if (isCycle && join.isDisabled(parent)) return 'lacking';
  const isIdle = join.lines[parent]?.every(({ openRuns }) => openRuns === 0);
  const due = cycle.results.find(join.pairs.leads)?.purpose;
  const root = join.rhythms[parent]?.root;
  if (due !== undefined && root !== undefined) {
    const sinceMs = due.forMs - root.highWaterMs;
    const untilMs = wallMsOfInstant(root.next) - due.forMs;
    const offsetMs = join.offsetsMs[parent] ?? 0;
    const hasSkipped = isIdle && sinceMs + offsetMs <= untilMs - offsetMs;
    if (hasSkipped && 2 * currentGapMs(root) <= due.gapMs) return 'lacking';
    if (root.highWaterMs !== 0 && Math.min(sinceMs, Math.abs(untilMs)) >= join.withinMs) return 'distant';
  }
  return cycle.isChanged && isIdle ? 'distant' : 'none';
}

/** Whether the job goes on waiting for a cycle after the next one has begun, so that it keeps its deadline. */
export function keepsPreviousDeadline(join: Join, cycle: Cycle): boolean {
  if (join.hasCurrentRules) return false;
  const isLacking = (parent: number): boolean =>
    resultOf(cycle, parent) === undefined && previousLack(join, cycle, parent) === 'lacking';
  const willBlock = Number.isFinite(join.expiryMsOf(cycle)) && [...join.names.keys()].some(isLacking);
  return willBlock || (cycle.isChanged === true && cycle.blocked === undefined);
}

export function withPreviousDeadline(
  join: Join,
  cycles: readonly Cycle[],
  waitsFor: Progress['waitsFor'],
  nowMs: WallMs,
): Progress['waitsFor'] {
  const { ledger, job } = join;
  const pendingMs = (ledger.job(job.name) ?? job).waitsFor?.expiresMs;
  if (waitsFor === null) {
    if (pendingMs !== undefined) dropJoinDeadline(ledger, job.name, pendingMs);
    return null;
  }
  if (pendingMs !== undefined) return { ...waitsFor, expiresMs: pendingMs };
  const comingMs = cycles.map((cycle) => join.expiryMsOf(cycle)).filter((atMs) => atMs > nowMs);
  const expiresMs = wallMs(Math.min(...comingMs));
  if (!Number.isFinite(expiresMs)) return waitsFor;
  awaitParents(ledger, job.name, expiresMs);
  return { ...waitsFor, expiresMs };
}

/** Returns the job without its deadline. Undefined if it has another one by now. */
export function takePreviousDeadline(ledger: Ledger, name: JobName, atMs: WallMs): JobRecord | undefined {
  const job = ledger.job(name);
  if (job?.waitsFor?.expiresMs !== atMs) return undefined;
  const { expiresMs: _, ...waitsFor } = job.waitsFor;
  return ledger.changeProgress(job, { waitsFor });
}

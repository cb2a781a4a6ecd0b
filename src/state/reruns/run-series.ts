import type { JobName, Stamp } from '../../common/units.ts';
import type { JobRecord } from '../jobs/records.ts';
import type { Overlay } from '../machine/overlay.ts';
import type { ExecutionRecord } from '../runs/records.ts';
import type { SeriesSoFar } from './records.ts';

/** Called when a rerun on failed nodes begins. */
export function continueSeries(overlay: Overlay, job: JobName, latest: Stamp, { first, succeeded }: SeriesSoFar): void {
  const table = overlay.table('runSeries');
  const known = table.get(job);
  // A lost execution may have been reported as succeeded after the rerun was requested.
  const added = known?.first === first ? known.succeeded : [];
  table.put(job, { first, latest, succeeded: [...new Set([...succeeded, ...added])] });
}

/**
 * Called when an execution begins. If it is the first execution of a run, a new series begins, unless the run continues
 * a series.
 */
export function beginSeries(
  overlay: Overlay,
  { name, rollout }: JobRecord,
  { runStamp, input }: ExecutionRecord,
): void {
  if (rollout === null || input?.node !== undefined) return;
  const table = overlay.table('runSeries');
  if ((table.get(name)?.latest ?? 0n) < runStamp) table.put(name, { first: runStamp, latest: runStamp, succeeded: [] });
}

/** Called when an execution has succeeded, or when a lost one is reported as succeeded. */
export function addSuccess(overlay: Overlay, { name, rollout }: JobRecord, execution: ExecutionRecord): void {
  const { runStamp, node, input } = execution;
  if (rollout === null || input?.node !== undefined) return;
  const table = overlay.table('runSeries');
  const known = table.get(name);
  if (known === undefined || runStamp < known.first || runStamp > known.latest || known.succeeded.includes(node))
    return;
  table.put(name, { ...known, succeeded: [...known.succeeded, node] });
}

export const forgetSeries = (overlay: Overlay, job: JobName): void => overlay.table('runSeries').delete(job);

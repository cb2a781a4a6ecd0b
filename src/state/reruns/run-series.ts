import type { JobName, NodeName, Stamp } from '../../common/units.ts';
import { listOf, long, record, type Static, text } from '../../encoding/shapes.ts';
import type { ExecutionRecord, JobRecord } from '../jobs/records.ts';
import type { Overlay } from '../machine/overlay.ts';

const seriesFields = {
  /** ID (`group`) of the run with which the series began. */
  first: long<Stamp>(),
  /** The nodes on which the job has succeeded since the series began. */
  succeeded: listOf(text<NodeName>()),
};

/** The part of a series that a rerun on failed nodes continues. */
export const seriesSoFar = record(seriesFields);
export type SeriesSoFar = Static<typeof seriesSoFar>;

/**
 * A series consists of a run and its reruns on failed nodes, which must not repeat the job where it has succeeded. Each
 * run begins a new series and ends the previous one. There are two exceptions: reruns on failed nodes continue the
 * series, and runs on a node that the user has selected don't affect it.
 *
 * Older servers don't store this table. So for jobs without `rollout`, which these servers support, a series is only
 * stored when its first rerun begins. Until then, its successes are known from the executions.
 */
export const runSeries = record({
  ...seriesFields,
  /** ID (`group`) of the latest run in the series. If the job has run again since, the series has ended. */
  latest: long<Stamp>(),
});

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
export function beginSeries(overlay: Overlay, { name, rollout }: JobRecord, { group, input }: ExecutionRecord): void {
  if (rollout === null || input?.node !== undefined) return;
  const table = overlay.table('runSeries');
  if ((table.get(name)?.latest ?? 0n) < group) table.put(name, { first: group, latest: group, succeeded: [] });
}

/** Called when an execution has succeeded, or when a lost one is reported as succeeded. */
export function addSuccess(overlay: Overlay, { name, rollout }: JobRecord, execution: ExecutionRecord): void {
  const { group, node, input } = execution;
  if (rollout === null || input?.node !== undefined) return;
  const table = overlay.table('runSeries');
  const known = table.get(name);
  if (known === undefined || group < known.first || group > known.latest || known.succeeded.includes(node)) return;
  table.put(name, { ...known, succeeded: [...known.succeeded, node] });
}

export const forgetSeries = (overlay: Overlay, job: JobName): void => overlay.table('runSeries').delete(job);

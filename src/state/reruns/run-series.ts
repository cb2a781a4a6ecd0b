import type { JobRecord } from '../jobs/records.ts';
import { isPart } from '../runs/launch/purposes.ts';
import type { AttemptRecord, Run, RunRef } from '../runs/records.ts';
import type { RunLedger } from '../runs/storage/run-ledger.ts';

/* Upgrading from 0.13: see `runSeries`. */

const hasSeries = ({ rollout }: JobRecord, { input }: Pick<Run, 'input'>): boolean =>
  rollout !== null && input?.node === undefined;

/** Called when an attempt begins. A rollout begins a new series, unless it continues one. */
export const withSeries = (job: JobRecord, run: Run): Run =>
  hasSeries(job, run) && run.series === undefined ? { ...run, series: { first: run.runStamp, succeeded: [] } } : run;

/** The first run of a rollout is for all nodes. Later runs of its series only repeat the work on some of them. */
export const isWholeRollout = ({ series, runStamp, purpose }: Run): boolean =>
  series?.first === runStamp && !isPart(purpose);

/** Called when an attempt has succeeded, or when a lost one is reported as succeeded. */
export function addSuccess(runs: RunLedger, job: JobRecord, attempt: AttemptRecord): void {
  if (!hasSeries(job, attempt)) return;
  const { node, state } = attempt;
  const own = runs.get(attempt);
  const ofSeries: RunRef[] = [attempt];
  // Reruns on failed nodes may have continued the series since.
  const addLater = (run: Run): boolean =>
    run.series?.first !== (own?.series?.first ?? attempt.runStamp) || ofSeries.push(run) > 0;
  if (state.type === 'corrected') runs.visit(job.name, addLater, attempt.runStamp);
  for (const ref of ofSeries)
    runs.change(ref, (run) =>
      run.series === undefined || run.series.succeeded.includes(node)
        ? run
        : { ...run, series: { ...run.series, succeeded: [...run.series.succeeded, node] } },
    );
}

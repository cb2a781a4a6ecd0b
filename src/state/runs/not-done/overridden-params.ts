import type { JobRecord } from '../../jobs/records.ts';
import type { Ledger } from '../../machine/ledger.ts';
import { defaultInput } from '../launch/launch-rules.ts';
import { sourceOf } from '../launch/purposes.ts';
import type { Run, RunInput } from '../records.ts';
import { isBeforeSuccess, needsOnlyLatest } from './latest-only.ts';
import { notDoneRuns } from './not-done-reads.ts';
import type { NotDoneRun } from './records.ts';

/* A success with `dry=yes` says nothing about the work that has failed with `dry=no`. */

export const textOfParams = (input: RunInput | undefined): string =>
  JSON.stringify(Object.entries(input?.params ?? {}).sort());

/** Returns a function that says whether a success of the run can stand for listed work. Undefined if it can for any. */
export function paramsTestOf(ledger: Ledger, job: JobRecord, run: Run): ((listed: NotDoneRun) => boolean) | undefined {
  const isRequested = run.cause === 'manual' || run.purpose?.given !== undefined;
  if (!isRequested || job.params === null || job.notDone === null) return undefined;
  if (ledger.writtenJob(job.name)?.latestOnly === true) return undefined;
  const { input: defaults } = defaultInput(ledger.withVariables(job));
  const own = textOfParams(run.input);
  if (own === textOfParams(defaults)) return undefined;
  return ({ input = defaults }) => textOfParams(input) === own;
}

/** Whether the job's latest regular work is not done, and this success must not make it seem so. */
export function isBesideUndoneWork(ledger: Ledger, run: Run): boolean {
  if (run.input === undefined || run.purpose === undefined || sourceOf(run.purpose) === 'due_time') return false;
  const job = ledger.job(run.job);
  const hasSameParams = job && paramsTestOf(ledger, job, run);
  if (job === undefined || hasSameParams === undefined) return false;
  const listed = notDoneRuns(ledger.runs.reads, job.name, needsOnlyLatest(job) ? 'limited' : 'due_time');
  return listed.some((one) => !isBeforeSuccess(job, one.purpose) && !hasSameParams(one));
}

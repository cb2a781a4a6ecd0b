import type { StringMap } from '../../../common/string-map.ts';
import type { JobName, NodeName, Stamp } from '../../../common/units.ts';
import { nodeOf, stampOf, wallMsOf, wallNs } from '../../../common/units.ts';
import { goDurationMs } from '../../../encoding/go-text.ts';
import { executorKeys } from '../../jobs/executor-keys.ts';
import { endOfHours } from '../../jobs/job-fields.ts';
import type { JobRecord } from '../../jobs/records.ts';
import type { AttemptRecord, Run, RunRef } from '../records.ts';

interface Attempts {
  attempt(job: JobName, stamp: Stamp, node: NodeName): AttemptRecord | undefined;
  get(run: RunRef): Run | undefined;
}

/** Returns when `run_timeout` ends for an attempt and its retries. Infinite if the job has none. */
export function deadlineOf(
  attempts: Attempts,
  { runTimeout }: Pick<JobRecord, 'runTimeout'>,
  attempt: AttemptRecord,
): number {
  if (runTimeout === null) return Number.POSITIVE_INFINITY;
  if (runTimeout === endOfHours) return attempts.get(attempt)?.closing?.atMs ?? Number.POSITIVE_INFINITY;
  const { job, repeats, startedAtNs } = attempt;
  const before = repeats === undefined ? undefined : attempts.attempt(job, stampOf(repeats), nodeOf(repeats));
  if (before !== undefined) return deadlineOf(attempts, { runTimeout }, before);
  // A planned run may have lost its earlier attempts while it slept.
  const hasSlept = repeats !== undefined && attempt.startedBy?.how === 'plan';
  return wallMsOf(hasSlept ? wallNs(attempt.runStamp) : startedAtNs) + (goDurationMs(runTimeout) ?? 0);
}

/** Shortens the `timeout` of an attempt, so that it ends with its run. Plugins have their own keys, and get no limit. */
export function withTimeLeft(
  { executor, executorConfig }: Pick<JobRecord, 'executor' | 'executorConfig'>,
  leftMs: number,
): StringMap | null {
  const key = executorKeys.get(executor)?.get('timeout');
  if (!Number.isFinite(leftMs) || key === undefined) return executorConfig;
  const [unit, own] = [key.type === 'seconds' ? '' : 's', executorConfig?.timeout ?? ''];
  const ownMs = goDurationMs(unit === '' ? `${own || key.defaultSeconds}s` : own) || Number.POSITIVE_INFINITY;
  return ownMs <= leftMs
    ? executorConfig
    : { ...executorConfig, timeout: `${Math.max(1, Math.ceil(leftMs / 1_000))}${unit}` };
}

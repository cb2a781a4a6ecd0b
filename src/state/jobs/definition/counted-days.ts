import { hasDueTimes } from '../../../schedule/kinds.ts';
import { countYearly, isAtMostDaily } from '../../../schedule/yearly-count.ts';
import { placeholderModeKey } from '../executor-keys.ts';
import { findPlaceholders, hasPlaceholders } from '../params.ts';
import type { JobDefinition } from '../records.ts';

/* A later run doesn't make up for one that works on its own date or period, so each run of such a job counts. */

type Dated = Pick<JobDefinition, 'executorConfig' | 'params'>;

/** Two dollar signs escape a placeholder. */
const datePlaceholder = /(?<!\$)\$\{run\.(date|previous|month)\b/g;

/** Returns which dates of its run a job uses. */
export function datesUsedBy({ executorConfig, params }: Dated): ReadonlySet<string> {
  const texts = [...Object.values(executorConfig ?? {}), ...(params ?? []).map((one) => one.default ?? '')];
  const dated = texts.filter((text) => text.includes('${run.'));
  return new Set(dated.flatMap((text) => [...text.matchAll(datePlaceholder)].map(([, date = '']) => date)));
}

const lastSuccess = '${run.last_success';

/** Such a job works on the period since its last success. So a later run makes up for earlier ones, and two must not overlap. */
export function usesLastSuccess({
  executor,
  executorConfig,
  params,
}: Dated & Pick<JobDefinition, 'executor'>): boolean {
  if (params?.some((one) => one.default?.includes(lastSuccess))) return true;
  if (executorConfig === null || executorConfig[placeholderModeKey] === 'basic') return false;
  return findPlaceholders(executorConfig).some(
    ({ key, text }) => text.startsWith(lastSuccess) && hasPlaceholders(executor, key),
  );
}

/** Whether the job gets `latest_only: false`, because it doesn't set this key. A step learns that from its cycle. */
export function impliesEachRun(job: JobDefinition): boolean {
  if (job.latestOnly !== null || job.parentJob !== '' || job.heartbeat !== null || job.trigger !== null) return false;
  const dates = datesUsedBy(job);
  if (dates.size === 0 || !hasDueTimes(job.schedule)) return false;
  if (dates.has('previous') || (dates.has('date') && isAtMostDaily(job.schedule))) return true;
  const yearly = countYearly(job.schedule);
  return dates.has('month') && yearly > 0 && yearly <= 12;
}

/** A day that daylight saving time has shortened. */
export const SHORTEST_DAY_MS = 23 * 3_600_000;

/** Like `impliesEachRun`, for a step whose cycles are `gapMs` apart. */
export function impliesEachCycle(step: Dated & Pick<JobDefinition, 'latestOnly'>, gapMs: number): boolean {
  if (step.latestOnly !== null || gapMs === 0) return false;
  const dates = datesUsedBy(step);
  return dates.has('previous') || (dates.has('date') && gapMs >= SHORTEST_DAY_MS);
}

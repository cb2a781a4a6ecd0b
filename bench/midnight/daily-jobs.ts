import type { Pool } from 'undici';
import { nextSecondMs } from '../lateness/rounds.ts';
import { ask } from '../support/http.ts';
import { createJobs, type JobBody } from '../support/jobs.ts';

const timedJobs = 1_000;
const minLeadMs = 2_000;
const hourMs = 3_600_000;

export const customerName = (index: number): string => `customer-${String(index).padStart(6, '0')}`;

/** Returns a schedule for this time of day, in UTC, which is the time zone of the nodes. */
export function dailyAt(atMs: number): string {
  const time = new Date(atMs);
  return `${time.getUTCSeconds()} ${time.getUTCMinutes()} ${time.getUTCHours()} * * *`;
}

/**
 * Saves the jobs with a daily schedule for an instant soon afterwards, and returns this instant. Null if saving took
 * longer than `margin` times the estimate, which comes from saving some of the jobs first.
 */
export async function saveDueSoon(pool: Pool, jobs: readonly JobBody[], margin: number): Promise<number | null> {
  const save = (some: readonly JobBody[], atMs: number): Promise<void> =>
    createJobs(
      pool,
      some.map((job) => ({ ...job, schedule: dailyAt(atMs) })),
    );
  const sampleSize = Math.min(timedJobs, Math.ceil(jobs.length / 2));
  // The first requests are slow, because the server's code isn't optimised yet.
  await save(jobs.slice(-sampleSize), Date.now() - hourMs);
  const beganMs = Date.now();
  await save(jobs.slice(0, sampleSize), Date.now() - hourMs);
  const estimateMs = ((Date.now() - beganMs) / sampleSize) * jobs.length;
  const dueMs = nextSecondMs(minLeadMs + estimateMs * margin);
  await save(jobs, dueMs);
  return Date.now() < dueMs - minLeadMs / 2 ? dueMs : null;
}

/** Returns the number of customers' jobs whose run has succeeded, according to the server. */
export async function countSucceeded(pool: Pool): Promise<number> {
  const { body } = await ask(pool, { method: 'GET', path: '/v1/jobs', status: 200 });
  const jobs: readonly { readonly name: string; readonly success_count: number }[] = JSON.parse(body);
  return jobs.filter((job) => job.name.startsWith('customer-') && job.success_count > 0).length;
}

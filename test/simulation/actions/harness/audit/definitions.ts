import { CronExpressionParser } from 'cron-parser';
import type { Cluster } from '../cluster.ts';
import { MIDNIGHT_MS } from '../starts.ts';
import { nextAllowedMs } from './hours-rules.ts';

/** The keys of a stored job that decide which work it owes. */
export interface Definition {
  readonly name: string;
  readonly owner: string;
  readonly schedule: string;
  readonly disabled: boolean;
  readonly tags: Readonly<Record<string, string>> | null;
  readonly parent_job: string;
  readonly concurrency: string;
  readonly after?: { readonly jobs: readonly string[]; readonly on?: string };
  readonly catchup?: { readonly policy?: string };
  readonly heartbeat?: object;
  readonly hours?: string;
  readonly latest_only?: boolean;
  readonly pause_after_failures?: number;
  readonly per_node?: boolean;
  readonly placement?: string;
}

export async function readDefinitions(cluster: Cluster): Promise<ReadonlyMap<string, Definition>> {
  const jobs = await cluster.ask<readonly Definition[]>('GET', '/v1/jobs');
  return new Map(jobs.map((job) => [job.name, job]));
}

export const parentsOf = ({ after, parent_job: parent }: Definition): readonly string[] =>
  after?.jobs ?? (parent === '' ? [] : [parent]);

export const needsAllAgents = ({ tags }: Definition): boolean => tags?.kind?.split(' or ').includes('agent') === true;

/** Returns the due times after `fromMs`, and until `untilMs`. They come from a library, and not from Carillon's own code. */
export function dueTimesOf(job: Definition, fromMs: number, untilMs: number): readonly number[] {
  const { schedule } = job;
  if (schedule === '' || schedule === '@manually') return [];
  const period = {
    currentDate: MIDNIGHT_MS + Math.floor(fromMs),
    endDate: MIDNIGHT_MS + Math.floor(untilMs),
    tz: 'UTC',
  };
  const dueTimes = [...CronExpressionParser.parse(schedule, period)].map((due) => due.getTime() - MIDNIGHT_MS);
  return dueTimes.filter((dueMs) => !isLeftOutByHours(job, dueMs));
}

/** Of the times between two openings, only the latest is due, unless an allowed one follows the opening soon enough. */
function isLeftOutByHours(job: Definition, dueMs: number): boolean {
  const opensMs = nextAllowedMs(job, dueMs);
  if (opensMs === dueMs || job.latest_only === false) return false;
  const later = CronExpressionParser.parse(job.schedule, { currentDate: MIDNIGHT_MS + dueMs, tz: 'UTC' });
  const nextMs = later.next().getTime() - MIDNIGHT_MS;
  return nextMs < opensMs || (nextAllowedMs(job, nextMs) === nextMs && nextMs - opensMs < opensMs - dueMs);
}

import type { JobName } from '../../common/units.ts';
import type { AuditRecord } from '../access/records.ts';
import { release06Level } from './command-levels.ts';
import type { Ledger } from './ledger.ts';

/** Returns the name of the first job and the number of the others, such as `load and 3 more`. */
export function nameJobs(names: Iterable<JobName>): string {
  const [first = '', ...others] = new Set(names);
  return others.length === 0 ? first : `${first} and ${others.length} more`;
}

export type AuditedJobs = Pick<AuditRecord, 'jobs'>;

/** Servers of earlier releases don't store the jobs, and all servers must have the same records. */
export const auditedJobs = (ledger: Ledger, jobs: string): AuditedJobs =>
  jobs !== '' && ledger.hasRules(release06Level) ? { jobs } : {};

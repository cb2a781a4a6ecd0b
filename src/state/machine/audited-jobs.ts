import type { JobName } from '../../common/units.ts';
import type { AuditRecord } from '../access/records.ts';

/** Returns the name of the first job and the number of the others, such as `load and 3 more`. */
export function nameJobs(names: Iterable<JobName>): string {
  const [first = '', ...others] = new Set(names);
  return others.length === 0 ? first : `${first} and ${others.length} more`;
}

export type AuditedJobs = Pick<AuditRecord, 'jobs'>;

export const auditedJobs = (jobs: string): AuditedJobs => (jobs === '' ? {} : { jobs });

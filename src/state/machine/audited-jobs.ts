import type { JobName } from '../../common/units.ts';
import type { AuditRecord } from '../access/access.ts';
import type { Acknowledgement } from '../jobs/job-changes.ts';
import { describeSelector } from '../jobs/job-selector.ts';
import type { PlannedStep } from '../reruns/reruns.ts';
import { release06Level } from './command-levels.ts';
import type { Ledger } from './ledger.ts';

/** Returns the name of the first job and the number of the others, such as `load and 3 more`. */
function nameJobs(names: Iterable<JobName>): string {
  const [first = '', ...others] = new Set(names);
  return others.length === 0 ? first : `${first} and ${others.length} more`;
}

export const jobsOfSteps = (steps: readonly PlannedStep[]): string => nameJobs(steps.map(({ job }) => job));

type AuditedJobs = Pick<AuditRecord, 'jobs'>;

/** Servers of earlier releases don't store the jobs, and all servers must have the same records. */
const stored = (ledger: Ledger, jobs: string): AuditedJobs =>
  jobs !== '' && ledger.hasRules(release06Level) ? { jobs } : {};

/** The jobs of an acknowledged problem. If `value` is null, the acknowledgement is removed. */
export function jobsOfCause(ledger: Ledger, cause: string, value: Acknowledgement | null): AuditedJobs {
  const known = value ?? ledger.overlay.single('acknowledged')?.findLast((one) => one.cause === cause);
  if (known === undefined) return {};
  const { names = [], jobs } = known;
  return stored(ledger, names.length > 0 ? nameJobs(names) : jobs > 0 ? `${jobs} jobs` : '');
}

export function jobsOfPause(ledger: Ledger, id: string): AuditedJobs {
  const pause = ledger.pauses.get(id);
  return pause === undefined ? {} : stored(ledger, describeSelector(pause.selector));
}

export function jobsOfRerun(ledger: Ledger, id: number): AuditedJobs {
  const rerun = ledger.reruns.get(id);
  if (rerun === undefined) return {};
  const steps = Array.from({ length: rerun.total }, (_, at) => ledger.reruns.step(rerun, at)?.planned ?? []).flat();
  return stored(ledger, jobsOfSteps(steps));
}

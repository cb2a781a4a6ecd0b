import type { Requester } from '../access/records.ts';
import { isSameDefinition } from './job-codec.ts';
import type { JobDefinition } from './records.ts';

/**
 * Records in a definition whether an operator has saved it, which decides what nodes accept it. A save that only disables
 * or enables a job says nothing about its definition. With `isBulk`, an admin hasn't seen the job, and doesn't vouch for it.
 */
export function withSaver<Job extends JobDefinition>(
  job: Job,
  stored: JobDefinition | undefined,
  { isOperator }: Pick<Requester, 'isOperator'>,
  isBulk = false,
): Job {
  const savedByOperator = keepsSaver(job, stored, isOperator === true, isBulk)
    ? (stored?.savedByOperator ?? null)
    : (isOperator ?? null);
  return job.savedByOperator === savedByOperator ? job : { ...job, savedByOperator };
}

function keepsSaver(
  job: JobDefinition,
  stored: JobDefinition | undefined,
  isOperator: boolean,
  isBulk: boolean,
): boolean {
  if (stored === undefined || isOperator === (stored.savedByOperator === true)) return false;
  if (!isOperator && (isBulk || job.disabled === stored.disabled)) return isBulk;
  return isSameDefinition({ ...job, disabled: stored.disabled, savedByOperator: stored.savedByOperator }, stored);
}

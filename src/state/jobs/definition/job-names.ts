import { isNodeName } from '../../../common/servers.ts';
import { jobName } from '../../../common/units.ts';
import { isInstanceName, jobOfInstance, nodeOfInstance } from '../instances/names.ts';
import { jobLimits } from '../limits.ts';

export const isJobName = (name: string): boolean => nameError(name) === null;

/** Whatever reads or starts runs also accepts the name of an instance. */
export function isJobOrInstanceName(name: string): boolean {
  const given = jobName(name);
  if (!isInstanceName(given)) return isJobName(given);
  return (
    isJobName(jobOfInstance(given)) &&
    isNodeName(nodeOfInstance(given)) &&
    Buffer.byteLength(given) <= jobLimits.jobNameBytes
  );
}

/** Checks a job name. Returns an error message, or null if it is valid. */
export function nameError(name: string): string | null {
  if (name === '') return 'name cannot be empty';
  const illegal = /[^\p{Ll}0-9_-]/u.exec(name);
  if (illegal !== null) return `name contains illegal character '${illegal[0]}'`;
  if (Buffer.byteLength(name) > jobLimits.jobNameBytes) return `name is longer than ${jobLimits.jobNameBytes} bytes`;
  return null;
}

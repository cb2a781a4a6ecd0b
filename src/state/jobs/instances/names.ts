import { type JobName, jobName, type NodeName, nodeName } from '../../../common/units.ts';

/* A job with `per_node` has one instance `JOB@NODE` for each node. Only the name of the node can contain another `@`. */

export const instanceName = (job: string, node: string): JobName => jobName(`${job}@${node}`);

export const isInstanceName = (name: string): boolean => name.includes('@');

/** Returns the job that an instance belongs to. Any other name is returned as it is. */
export function jobOfInstance(name: JobName): JobName {
  const at = name.indexOf('@');
  return at < 0 ? name : jobName(name.slice(0, at));
}

export const nodeOfInstance = (name: JobName): NodeName => nodeName(name.slice(name.indexOf('@') + 1));

export const isInstanceOn = (name: JobName, node: string): boolean =>
  isInstanceName(name) && nodeOfInstance(name) === node;

/** Returns a key that follows the names of all instances of a job, and precedes those of all later jobs. */
export const keyAfterInstances = (job: JobName): string => `${job}A`;

/** Whether the name is that of the job, or of one of its instances. */
export const belongsToJob = (name: JobName, job: string): boolean => name === job || jobOfInstance(name) === job;

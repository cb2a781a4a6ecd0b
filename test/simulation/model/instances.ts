import type { Deed, History } from './history.ts';
import { type Action, agents, type Job } from './scenario.ts';

/* The manual says that an instance decides like a job that was written for its node, so the model judges it as such a job. */

/** Returns the job in the name of an instance. Other names stay as they are. */
export const jobOfInstance = (name: string): string => name.replace(/@.*/, '');

/** Returns the instances of a job with `per_node`, and otherwise the job itself. */
export function instancesOf(job: Job): readonly Job[] {
  if (job.per_node !== true) return [job];
  // Alerts are about the job as a whole, which the rules for messages can't predict.
  const { notify: _, ...keys } = job;
  return agents.map((node) => ({
    latest_only: true,
    ...keys,
    name: `${job.name}@${node}`,
    tags: { kind: 'agent:1' },
    ...(job.parent_job !== undefined && { parent_job: `${job.parent_job}@${node}` }),
  }));
}

/** Replaces each job with `per_node` by its instances. An action for the job counts for each of them. */
export function withInstances(history: History): History {
  const { scenario, deeds } = history;
  const forEachInstance = (deed: Deed): readonly Deed[] => {
    const job = scenario.jobs.find(({ name }) => 'job' in deed && deed.job === name);
    if (job?.per_node !== true) return [deed];
    return instancesOf(job).map(({ name }) => ({
      ...deed,
      job: name,
      ...(deed.steps && { steps: deed.steps.filter((step) => nodeOf(step.job) === nodeOf(name)) }),
    }));
  };
  const jobs = scenario.jobs.flatMap(instancesOf);
  return { ...history, scenario: { ...scenario, jobs }, deeds: deeds.flatMap(forEachInstance) };
}

const nodeOf = (instance: string): string => instance.replace(/.*@/, '');

/** Returns the same action for all instances of its job. */
export const forWholeJob = (action: Action): Action =>
  'job' in action ? { ...action, job: jobOfInstance(action.job ?? '') } : action;

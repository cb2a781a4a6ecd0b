import type { Deed, History, Listed } from './history.ts';
import { SAME_TIME_MS } from './list-rules.ts';
import { parentsOf, planOf } from './scenario.ts';

/** Whether this action has requested the run. All manual runs with a parameter have the same value. */
function requests(deed: Deed, { order, scheduledMs }: Pick<Listed, 'order' | 'scheduledMs'>): boolean {
  if (deed.type === 'plan') return planOf(deed).order === order;
  if (deed.type === 'run') return deed.order === order && Math.abs(deed.atMs - scheduledMs) < SAME_TIME_MS;
  return 'order' in deed && deed.order === order;
}

/**
 * A step gets the parameters of its cycle. The model identifies it by its inputs, so the value must not make it look like a
 * request to the step itself. The audit of the twins checks these values.
 */
export function withoutInheritedOrders(history: History): History {
  const { scenario, deeds, processes, views } = history;
  const steps = new Set(scenario.jobs.flatMap((job) => (parentsOf(job).length === 0 ? [] : job.name)));
  const own = <Run extends Pick<Listed, 'order' | 'scheduledMs'>>(job: string, run: Run): Run => {
    const isOwn = !steps.has(job) || deeds.some((deed) => 'job' in deed && deed.job === job && requests(deed, run));
    return isOwn ? run : { ...run, order: '' };
  };
  return {
    ...history,
    processes: processes.map((process) => own(process.job, process)),
    deeds: deeds.map((deed) => (deed.steps ? { ...deed, steps: deed.steps.map((step) => own(step.job, step)) } : deed)),
    views: views.map((view) => ({
      ...view,
      jobs: new Map(
        [...view.jobs].map(([job, shown]) => [job, { ...shown, notDone: shown.notDone.map((run) => own(job, run)) }]),
      ),
    })),
  };
}

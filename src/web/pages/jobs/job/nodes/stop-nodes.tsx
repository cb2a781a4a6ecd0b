import { useLiveQuery } from '../../../../api/live.ts';
import { ActionButton } from '../../../../components/action-button.tsx';
import { askToStopJob } from '../../../../components/stop-run.tsx';

function useHasAttempts(job: string, state: 'running' | 'waiting'): boolean {
  const { answer } = useLiveQuery(
    'GET /v1/executions',
    { job, state, _end: 1 },
    { concerns: (event) => event.job === job, restMs: 500 },
  );
  return (answer?.body.length ?? 0) > 0;
}

/** Stops a job on all of its nodes. The button is left out while nothing runs or waits. */
export function StopNodes({ job }: { readonly job: string }) {
  const isRunning = useHasAttempts(job, 'running');
  const isWaiting = useHasAttempts(job, 'waiting');
  if (!isRunning && !isWaiting) return null;
  return (
    <ActionButton job={job} action="stop" className="button danger" onClick={() => askToStopJob(job)}>
      Stop…
    </ActionButton>
  );
}

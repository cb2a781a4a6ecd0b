import { useLiveQuery } from '../../../../api/live.ts';
import { allows } from '../../../../api/offers.ts';
import { ActionButton } from '../../../../components/action-button.tsx';
import { askToStopJob } from '../../../../components/stop-run.tsx';

/** The latest attempts may already be stopping, so more than one is loaded. */
const loadedAttempts = 20;

function useStoppable(job: string, state: 'running' | 'waiting') {
  const { answer } = useLiveQuery(
    'GET /v1/executions',
    { job, state, _end: loadedAttempts },
    { concerns: (event) => event.job === job, restMs: 500 },
  );
  return answer?.body.filter((row) => 'attempt' in row).find((row) => allows(row, 'stop'));
}

/** Stops a job on all of its nodes, if the server offers that for one of them. */
export function StopNodes({ job }: { readonly job: string }) {
  const running = useStoppable(job, 'running');
  const waiting = useStoppable(job, 'waiting');
  return (
    <ActionButton of={running ?? waiting} action="stop" className="button danger" onClick={() => askToStopJob(job)}>
      Stop…
    </ActionButton>
  );
}

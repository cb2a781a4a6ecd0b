import { useLocation } from 'wouter';
import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { allows } from '../../../api/offers.ts';
import { Icon } from '../../../components/icon.tsx';
import { jobPath } from '../../../format/job-state.ts';
import { RerunButton } from '../../reruns/not-done.tsx';

type Attempt = Pick<RecentExecution, 'job_name' | 'run'>;

/** Loads the run of an attempt. Its other attempts may have ended differently. */
export function useWholeRun({ job_name: name, run }: Attempt) {
  const { answer, isPrevious } = useLiveQuery(
    'GET /v1/runs/{run}',
    {},
    { path: { run }, concerns: ({ job }) => job === name },
  );
  return isPrevious ? undefined : answer?.body;
}

/** Repeats the run of an attempt, with the same scheduled time and input, and shows the page of its job. */
export function RerunRun({ run, className }: { readonly run: Attempt; readonly className: string }) {
  const [, navigate] = useLocation();
  const whole = useWholeRun(run);
  if (whole === undefined || !allows(whole, 'rerun')) return null;
  const { job, scheduled_at, work_id: id } = whole;
  return (
    <RerunButton
      asked={{ runs: [{ job, scheduled_at, id }] }}
      className={className}
      onStarted={() => navigate(jobPath(job))}
    >
      <Icon name="run" />
      Rerun
    </RerunButton>
  );
}

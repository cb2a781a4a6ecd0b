import { Link } from 'wouter';
import type { NotRepeatedRun } from '../../../../dist/api-types.d.ts';
import { State } from '../../components/state.tsx';
import { countText } from '../../format/formats.ts';
import { jobPath, undonePath } from '../../format/job-state.ts';
import { shownRun } from '../../format/shown-run.ts';
import { detailsOf, moreRuns, RerunButton, stateOf, useNotDone } from '../reruns/not-done.tsx';
import { WorkMenu } from './work-menu.tsx';

/** The runs in an opened row of Problems, oldest first. */
export function RowRuns({ job, blockedRuns }: { readonly job: string; readonly blockedRuns: number }) {
  const { runs = [], total = 0 } = useNotDone({ job }, moreRuns).answer?.body ?? {};
  return (
    <ul aria-label={`Runs of ${job}`}>
      {total > runs.length && (
        <li className="more">
          <Link className="link" href={jobPath(job)}>
            {countText(total - runs.length, 'older run')}
          </Link>
        </li>
      )}
      {runs.toReversed().map((run) => (
        <RunLine key={`${run.job} ${run.scheduled_at} ${run.id}`} run={run} isInstance={run.job !== job} />
      ))}
      {blockedRuns > 0 && <li className="more quiet">{countText(blockedRuns, 'blocked run')} of later jobs</li>}
    </ul>
  );
}

function RunLine({ run, isInstance }: { readonly run: NotRepeatedRun; readonly isInstance: boolean }) {
  const { job, key } = run;
  const { due } = shownRun(run);
  const about = [job, due, key].filter(Boolean).join(', ');
  const details = [isInstance && job, detailsOf(run)].filter(Boolean).join(' · ');
  const asked = { runs: [run] };
  return (
    <li>
      <Link className="name" href={undonePath(run)} title="Why?">
        {due}
      </Link>
      <State state={stateOf(run)} />
      <span className="quiet one-line" title={details}>
        {details}
      </span>
      <div className="do">
        {run.actions.includes('rerun') && (
          <RerunButton asked={asked} className="button plain">
            Rerun<span className="only-reader">: {about}</span>
          </RerunButton>
        )}
        <WorkMenu about={about} of={run} asked={asked} count={1} run={run} />
      </div>
    </li>
  );
}

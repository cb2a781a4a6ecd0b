import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { Crumbs } from '../../../components/crumbs.tsx';
import { jobPath } from '../../../format/job-state.ts';

interface Props {
  readonly job: string;
  /** Names the run: its key or its due time. */
  readonly here: string;
  readonly state: ReactNode;
  readonly summary: ReactNode;
  /** The buttons. */
  readonly children: ReactNode;
}

export const RunHead = ({ job, here, state, summary, children }: Props) => (
  <>
    <Crumbs
      above={[
        ['Runs', '/runs'],
        [job, jobPath(job)],
      ]}
      here={here}
    />
    <div className="job-head">
      <div>
        <h1>
          <Link className="one-line" href={jobPath(job)}>
            {job}
          </Link>
          {state}
        </h1>
        {summary}
      </div>
      <span className="push only-wide" />
      {children}
    </div>
  </>
);

import { useState } from 'react';
import { Link } from 'wouter';
import { useLiveQuery } from '../../../../api/live.ts';
import { Problem } from '../../../../components/dialog-parts.tsx';
import { State } from '../../../../components/state.tsx';
import { countText } from '../../../../format/formats.ts';
import { jobPath } from '../../../../format/job-state.ts';
import { timeOfDay } from '../../../../format/time-of-day.ts';
import { OutputPane } from '../output.tsx';
import { Runs } from '../runs.tsx';
import { shownNodeStates } from './use-nodes.ts';

interface Props {
  readonly job: string;
  readonly node: string;
}

/** The history of a job on one of its nodes. */
export function NodeHistory({ job, node }: Props) {
  const [selected, select] = useState<string>();
  const { answer, error } = useLiveQuery(
    'GET /v1/jobs/{job}/nodes/{node}',
    {},
    { path: { job, node }, concerns: (event) => event.job === job && (event.node ?? node) === node },
  );
  const { node: row, attempts = [] } = answer?.body ?? {};
  const attempt = attempts.find(({ id }) => id === selected) ?? attempts[0];
  return (
    <>
      <section className="card" aria-label={`History on ${node}`}>
        <div className="section-head flows">
          <h2>History on {node}</h2>
          <span className="push" />
          <Link className="link" href={`/nodes/${encodeURIComponent(node)}`}>
            View node
          </Link>
          <Link className="link" href={jobPath(job)}>
            All nodes
          </Link>
        </div>
        {row !== undefined && (
          <p className="state-line">
            <State state={shownNodeStates[row.state]} iconOnly />
            {row.failures_in_row > 0 && `${countText(row.failures_in_row, 'failure')} in a row. `}
            {row.last_success === null ? 'No success yet.' : `Last success: ${timeOfDay(row.last_success.at)}.`}
            {row.absence !== undefined && ` The node is ${row.absence}.`}
          </p>
        )}
        <Problem error={error?.message ?? null} />
      </section>
      {attempt !== undefined && <OutputPane key={attempt.id} execution={attempt} />}
      {attempt !== undefined && (
        <div className="card">
          <Runs runs={attempts} unrun={[]} waiting={[]} selected={attempt.id} select={select} />
        </div>
      )}
    </>
  );
}

import { useState } from 'react';
import { Link } from 'wouter';
import type { Job, JobNodes } from '../../../../../dist/api-types.d.ts';
import { Icon } from '../../../components/icon.tsx';
import { State } from '../../../components/state.tsx';
import { problemSentence } from '../../../format/problem.ts';
import { isWebPage } from '../../../format/web-page.ts';
import { Acknowledge, AcknowledgeButton, UnacknowledgeButton } from '../../problems/acknowledge.tsx';
import { useProblemsOf, useRenewProblems } from '../../problems/count.tsx';
import { hasPage, othersOf, problemPath, stateOfCause, textOf, titleOf, workOf } from '../../problems/words.ts';
import { failingWords, RerunFailing } from './nodes/failing-nodes.tsx';

interface Props {
  readonly job: Job;
  /** Undefined unless the job runs on all of several nodes. */
  readonly nodes: JobNodes | undefined;
}

/** Shown while the job has a problem: who is working on it, and the runbook. The page of the problem has the rest. */
export function Incident({ job: { name, metadata, parent_job: parent }, nodes }: Props) {
  const { answer } = useProblemsOf(name);
  const renew = useRenewProblems();
  const [isAcknowledging, setAcknowledging] = useState(false);
  const problem = answer?.body.problems.find(({ job }) => job === name);
  const cause = answer?.body.causes[0];
  const failing = nodes?.totals.failed ? nodes : undefined;
  const rerun = failing && <RerunFailing nodes={failing} hasParents={parent !== ''} />;
  // A few failures among many nodes are no problem yet.
  if (problem === undefined || cause === undefined)
    return (
      failing && (
        <section className="incident" aria-label="Failing nodes">
          <div className="item">
            <State state="partly" iconOnly />
            <h2>{failingWords(failing.totals)}</h2>
            <div className="do">{rerun}</div>
          </div>
        </section>
      )
    );
  const { acknowledged } = cause;
  const runbook = metadata?.runbook ?? '';
  return (
    <section className="incident" aria-label="Current problem">
      <div className="item">
        <State state={stateOfCause({ ...cause, state: problem.state })} iconOnly />
        <div>
          <h2>{failing === undefined ? problemSentence(problem, cause) : failingWords(failing.totals)}</h2>
          {failing !== undefined && cause.kind !== 'failure' && <p>{problemSentence(problem, cause)}</p>}
          <p>{workOf(acknowledged)}</p>
          {problem.alarm !== undefined && problem.alarm !== problem.error && <p>Overdue: {problem.alarm}</p>}
          {hasPage(cause) && (
            <p>
              {othersOf(cause)}{' '}
              <Link className="link" href={problemPath(cause.id)}>
                View problem
              </Link>
            </p>
          )}
        </div>
        <div className="do">
          {acknowledged === null ? (
            <AcknowledgeButton about={textOf(titleOf(cause))} onClick={() => setAcknowledging(true)} />
          ) : (
            <UnacknowledgeButton cause={cause} renew={renew} />
          )}
          {isWebPage(runbook) && (
            <a className="button low" href={runbook} target="_blank" rel="noreferrer">
              <Icon name="link" />
              Runbook
            </a>
          )}
          {rerun}
        </div>
      </div>
      {isAcknowledging && <Acknowledge cause={cause} onClose={() => setAcknowledging(false)} renew={renew} />}
    </section>
  );
}

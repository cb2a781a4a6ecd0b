import { useState } from 'react';
import { Link } from 'wouter';
import type { Job } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Icon } from '../../../components/icon.tsx';
import { State } from '../../../components/state.tsx';
import { runPath } from '../../../format/job-state.ts';
import { problemSentence, problemStates } from '../../../format/problem.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { isWebPage } from '../../../format/web-page.ts';
import { ownZone } from '../../../format/zone.ts';
import { Acknowledge, AcknowledgeButton, ReopenButton } from '../../problems/acknowledge.tsx';
import { useProblemsOf, useRenewProblems } from '../../problems/count.tsx';
import { hasPage, othersOf, problemPath, textOf, titleOf, workOf } from '../../problems/words.ts';

/** Number of actions that are shown at first. */
const fewActions = 4;

/**
 * Shown while the job has a problem: who is working on it, the runbook, and what has been done so far. So people who are
 * woken up at night don't repeat what a colleague has already tried.
 */
export function Incident({ job: { name, metadata } }: { readonly job: Job }) {
  const { answer } = useProblemsOf(name);
  const renew = useRenewProblems();
  const [isAcknowledging, setAcknowledging] = useState(false);
  const problem = answer?.body.problems.find(({ job }) => job === name);
  const cause = answer?.body.causes[0];
  if (problem === undefined || cause === undefined) return null;
  const { acknowledged } = cause;
  const runbook = runbookOf(metadata);
  return (
    <section className="incident" aria-label="Current problem">
      <div className="item">
        <State state={problemStates[problem.state]} iconOnly />
        <div>
          <h2>{problemSentence(problem, cause)}</h2>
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
            <ReopenButton cause={cause} renew={renew} />
          )}
          {runbook !== null && (
            <a className="button low" href={runbook} target="_blank" rel="noreferrer">
              <Icon name="link" />
              Runbook
            </a>
          )}
        </div>
      </div>
      <Actions name={name} since={problem.since ?? problem.at} />
      {isAcknowledging && <Acknowledge cause={cause} onClose={() => setAcknowledging(false)} renew={renew} />}
    </section>
  );
}

/** Returns the URL in the metadata `runbook`. Null if there is none, or if it isn't a web page. */
function runbookOf(metadata: Job['metadata']): string | null {
  const url = metadata?.runbook ?? '';
  return isWebPage(url) ? url : null;
}

/** What users have done with the job since the problem began. */
function Actions({ name, since }: { readonly name: string; readonly since: string | undefined }) {
  const [isWhole, setWhole] = useState(false);
  const { answer } = useLiveQuery(
    'GET /v1/jobs/{job}/actions',
    { timezone: ownZone, ...(since === undefined ? {} : { since }) },
    {
      path: { job: name },
      concerns: ({ job, topic }) => job === name || topic === 'pause',
      restMs: 1_000,
      isOff: since === undefined,
    },
  );
  const actions = answer?.body ?? [];
  if (actions.length === 0) return null;
  const shown = isWhole ? actions : actions.slice(0, fewActions);
  return (
    <ul className="done-so-far" aria-label="Actions since the problem began">
      {shown.map(({ at, by, text, execution }) => (
        <li key={`${at} ${text}`}>
          <time dateTime={at}>{timeOfDay(at)}</time>
          <span>{by === '' ? 'Unknown user' : by}</span>
          <p>{execution === undefined ? text : <Link href={runPath(name, execution)}>{text}</Link>}</p>
        </li>
      ))}
      {shown.length < actions.length && (
        <li>
          <button className="link" type="button" onClick={() => setWhole(true)}>
            Show {actions.length - shown.length} more
          </button>
        </li>
      )}
    </ul>
  );
}

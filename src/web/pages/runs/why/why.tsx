import { useState } from 'react';
import { Link, useLocation, useSearchParams } from 'wouter';
import { useLiveQuery } from '../../../api/live.ts';
import { Crumbs } from '../../../components/crumbs.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { Backfill } from '../../../components/past-times.tsx';
import { State } from '../../../components/state.tsx';
import { StopWaiting } from '../../../components/stop-run.tsx';
import { usePathNames } from '../../../components/use-path-names.ts';
import { useTitle } from '../../../components/use-title.ts';
import { healthOf, jobPath, plannedRunPath, runPath } from '../../../format/job-state.ts';
import type { StateName } from '../../../format/states.ts';
import { ownZone, writtenOffsetMs } from '../../../format/zone.ts';
import { Undelivered } from '../../notifications/undelivered.tsx';
import { problemPath } from '../../problems/words.ts';
import { DismissButton } from '../../reruns/dismiss.tsx';
import { RerunButton } from '../../reruns/not-done.tsx';
import { Around } from './around.tsx';
import { Facts } from './facts.tsx';
import { clockOf, dayOf } from './local-time.ts';
import { type Explanation, stateOfAnswer } from './outcomes.ts';
import { Question } from './question.tsx';

/** Explains why a job ran or didn't run at a certain time: the answer, and the facts that led to it. */
export default function WhyPage() {
  const { name = '' } = usePathNames();
  const [parameters] = useSearchParams();
  const at = parameters.get('at') ?? '';
  const id = parameters.get('id') ?? '';
  const { answer, error } = useLiveQuery(
    'GET /v1/jobs/{job}/why',
    { timezone: ownZone, ...(at === '' ? {} : { at }), ...(id === '' ? {} : { id }) },
    { path: { job: name }, concerns: ({ job, topic }) => job === name || topic === 'pause' },
  );
  const title = answer === undefined ? `Why did ${name} run, or not?` : question(answer.body);
  useTitle(title);
  if (error !== null) {
    const isUnknown = error.status === 404;
    return (
      <>
        <Notice isBad isPage title={isUnknown ? `Job ${name} not found.` : "Couldn't explain this time."}>
          {isUnknown ? <Link href="/jobs">Show all jobs</Link> : error.message}
        </Notice>
        <Question key={name} job={name} at="" timezone="" />
      </>
    );
  }
  if (answer === undefined) return null;
  const { body } = answer;
  return (
    <>
      <Crumbs above={[['Schedule', '/schedule']]} here="Why?" />
      <div className="head">
        <h1>{title}</h1>
      </div>
      <Undelivered job={body.job} />
      <Question key={`${body.job} ${body.at}`} job={body.job} at={body.at} timezone={body.timezone} />
      <div className="columns">
        <section className="card" aria-label="Answer">
          <div className="answer">
            <State state={stateOfAnswer(body)} iconOnly />
            <div>
              <h2>{body.answer}</h2>
              {body.detail !== '' && <p className="quiet">{body.detail}.</p>}
              {body.key !== undefined && (
                <p>
                  This is about the planned run{' '}
                  <Link className="link" href={plannedRunPath(body.job, body.key)}>
                    {body.key}
                  </Link>
                  . Other keys may have the same time.
                </p>
              )}
              <Today explanation={body} />
              <Actions explanation={body} />
            </div>
          </div>
          <Facts explanation={body} />
        </section>
        <Around explanation={body} />
      </div>
    </>
  );
}

const withoutRun: readonly Explanation['outcome'][] = ['waiting', 'skipped', 'missed', 'not_due', 'not_stored'];

function question({ job, outcome, at }: Explanation): string {
  const time = timeWords(at);
  if (Date.parse(at) > Date.now()) return `Will ${job} run at ${time}?`;
  return withoutRun.includes(outcome) ? `Why didn't ${job} run at ${time}?` : `Why did ${job} run at ${time}?`;
}

/** Formats a time: "03:00" or, for another day, "03:00 on Thu 25 March". */
function timeWords(at: string): string {
  const today = new Date(Date.now() + writtenOffsetMs(at)).toISOString();
  return at.slice(0, 10) === today.slice(0, 10) ? clockOf(at) : `${clockOf(at)} on ${dayOf(at, today)}`;
}

const healthWords: Readonly<Partial<Record<StateName, string>>> = {
  succeeded: 'The job works.',
  failed: 'The job is failing.',
  partly: 'The job is failing on some nodes.',
  blocked: 'The job is blocked by its parents.',
};

const useJob = (job: string) =>
  useLiveQuery(
    'GET /v1/jobs/{job}',
    { health: true },
    { path: { job }, concerns: (event) => event.job === job && event.topic !== 'execution' },
  );

/** Says whether the job works now, and whether the work of this time is still missing. */
function Today({ explanation: { job, not_repeated: notDone } }: { readonly explanation: Explanation }) {
  const { answer, error, isPrevious } = useJob(job);
  const health = answer === undefined || error !== null || isPrevious ? undefined : healthWords[healthOf(answer.body)];
  return (
    <p>
      {health} {notDone !== undefined && <span className="notDone">The work of this run is not done.</span>}
    </p>
  );
}

/** Buttons to open the run, to start a run that was skipped or missed, or to change the setting that prevented it. */
function Actions({ explanation }: { readonly explanation: Explanation }) {
  const { job, at, actions, around, not_repeated: notDone, problem } = explanation;
  const [isAsking, setAsking] = useState(false);
  const run = around.find((one) => one.at === at)?.run;
  return (
    <div className="remedies">
      {notDone !== undefined && actions.includes('rerun') && (
        <RerunButton asked={{ runs: [notDone] }} className="button main">
          Rerun
        </RerunButton>
      )}
      {notDone !== undefined && actions.includes('dismiss') && (
        <DismissButton asked={{ runs: [notDone] }} count={1} className="button" />
      )}
      {run !== undefined && (
        <Link className="button" href={runPath(run.job, run.execution)}>
          Show run
        </Link>
      )}
      {problem !== undefined && (
        <Link className="button" href={problemPath(problem.id)} title={problem.title}>
          View problem
        </Link>
      )}
      {actions.includes('stop') && <StopWaitingAt explanation={explanation} />}
      {actions.includes('backfill') && (
        <button className="button" type="button" onClick={() => setAsking(true)}>
          <Icon name="run" />
          Run for {clockOf(at)}
        </button>
      )}
      {actions.includes('change_overlap') && (
        <Link className="button" href={`${jobPath(job)}/edit`}>
          Change overlap rule
        </Link>
      )}
      {isAsking && <BackfillAt name={job} at={at} onClose={() => setAsking(false)} />}
    </div>
  );
}

function BackfillAt({
  name,
  at,
  onClose,
}: {
  readonly name: string;
  readonly at: string;
  readonly onClose: () => void;
}) {
  const [, navigate] = useLocation();
  const { answer, error } = useJob(name);
  if (answer === undefined) return <Problem error={error?.message ?? null} />;
  return <Backfill job={answer.body} dueTime={at} onClose={onClose} onStarted={() => navigate(jobPath(name))} />;
}

/** A button to stop the run that was due at this time, and still waits. */
function StopWaitingAt({ explanation: { job, at, key } }: { readonly explanation: Explanation }) {
  const { answer } = useLiveQuery(
    'GET /v1/executions',
    { job, state: 'waiting' },
    { concerns: (event) => event.job === job },
  );
  const run = answer?.body
    .filter((one) => one.state === 'waiting')
    .find((one) => Date.parse(one.scheduled_at) === Date.parse(at) && one.key === key);
  return run === undefined ? null : <StopWaiting run={run} className="button danger" />;
}

import { createContext, useContext, useState } from 'react';
import { Link } from 'wouter';
import type { NotRepeatedRun } from '../../../../dist/api-types.d.ts';
import { Icon } from '../../components/icon.tsx';
import { State } from '../../components/state.tsx';
import { countText } from '../../format/formats.ts';
import { definingJob, jobPath, whyPath } from '../../format/job-state.ts';
import { shownRun } from '../../format/shown-run.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import {
  detailsOf,
  MoreRows,
  moreRuns,
  RerunButton,
  rerunLabel,
  type Scope,
  stateOf,
  useAskedFor,
  useNotRepeated,
} from '../reruns/not-repeated.tsx';
import type { Asked } from '../reruns/start.ts';
import { blocksWords, type Cause } from './words.ts';
import { WorkMenu } from './work-menu.tsx';

const fewJobs = 20;

/** The problems that the page has loaded. A row says who is already working on that of its job. */
export const CausesContext = createContext<readonly Cause[]>([]);

function useAcknowledgement(job: string): string {
  const isOwn = ({ jobs, acknowledged }: Cause): boolean => acknowledged !== null && jobs.includes(definingJob(job));
  const acknowledged = useContext(CausesContext).find(isOwn)?.acknowledged;
  if (acknowledged == null) return '';
  const { who, note } = acknowledged;
  // Without tokens, the server doesn't know who it was.
  const by = who === 'local' ? '' : ` by ${who}`;
  return `Acknowledged${by}${note === '' ? '' : `: ${note}`}`;
}

/** The page is loaded after the browser has looked for the section that its address names. */
function scrollIfLinked(section: HTMLElement | null): void {
  if (location.hash === `#${section?.id}`) section?.scrollIntoView();
}

/** The work that is not done, with one row for each job, oldest first. */
export function NotDoneTable({ scope }: { readonly scope: Scope }) {
  const [limit, setLimit] = useState(fewJobs);
  const { answer } = useNotRepeated({ ...scope, by_job: true, fold: true }, limit);
  const all = useAskedFor(scope);
  if (answer === undefined || answer.body.total === 0) return null;
  const { runs, total, jobs, folded_jobs: folded = 0, older } = answer.body;
  const job = jobs === 1 ? runs[0]?.job : undefined;
  const title = scope.earlier === true ? 'Earlier runs' : 'Not done';
  return (
    <section
      className="not-done"
      id={scope.earlier === true ? 'earlier' : 'not-done'}
      aria-label={title}
      ref={scrollIfLinked}
    >
      <div className="section-head flows">
        <h2>{title}</h2>
        <span className="quiet">Runs that were due and still have to succeed</span>
        <span className="push" />
        <div className="work-actions">
          {rerunLabel(answer.body) !== null && (
            <RerunButton asked={all} job={job} className="button">
              Rerun all…
            </RerunButton>
          )}
          <WorkMenu about={countText(total, 'run')} asked={all} count={total} job={job} />
        </div>
      </div>
      <table className="lined">
        <thead>
          <tr>
            <th className="job-column">Job</th>
            <th className="time-column">Result</th>
            <th className="due-column">Due</th>
            <th>Note</th>
            <th className="word-column only-wide">Owner</th>
            <th className="time-column">
              <span className="only-reader">Actions</span>
            </th>
          </tr>
        </thead>
        {runs.map((run) => (
          <JobRows key={run.job} run={run} scope={scope} />
        ))}
      </table>
      <MoreRows shown={runs.length} total={jobs - folded} older={older} setLimit={setLimit} />
    </section>
  );
}

/** The runs of one job, which are represented by the oldest one until the row is opened. */
function JobRows({ run, scope }: { readonly run: NotRepeatedRun; readonly scope: Scope }) {
  const { job, scheduled_at: at, job_runs: count = 1, blocks = [] } = run;
  const [isOpen, setOpen] = useState(false);
  const ofJob = { job, ...(scope.earlier !== undefined && { earlier: scope.earlier }) };
  const all = useAskedFor(ofJob);
  const acknowledgement = useAcknowledgement(job);
  const note = [count === 1 && detailsOf(run), blocks.length > 0 && blocksWords(blocks), acknowledgement]
    .filter(Boolean)
    .join(' · ');
  return (
    <tbody>
      <tr>
        <td className="lead">
          <Link className="name" href={jobPath(job)} title={job}>
            {job}
          </Link>
        </td>
        <td>
          <Link href={whyPath(job, at, run.id)} title="Why?">
            <State state={stateOf(run)} />
          </Link>
        </td>
        <td>
          {count === 1 ? (
            shownRun(run).due
          ) : (
            <button className="opener" type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
              {countText(count, 'run')} since {timeOfDay(at)}
              <Icon name="right" />
            </button>
          )}
        </td>
        <td className="quiet work-note" title={note}>
          {note}
        </td>
        <td className="quiet only-wide">{run.owner}</td>
        <Actions run={run} about={job} asked={count === 1 ? { runs: [run] } : all} look="button" />
      </tr>
      {isOpen && count > 1 && <RunRows scope={ofJob} />}
    </tbody>
  );
}

function RunRows({ scope }: { readonly scope: Scope }) {
  const { runs = [], total = 0 } = useNotRepeated(scope, moreRuns).answer?.body ?? {};
  return (
    <>
      {total > runs.length && (
        <tr className="inside">
          <td colSpan={2} />
          <td className="quiet" colSpan={4}>
            The page of the job lists the earlier runs.
          </td>
        </tr>
      )}
      {runs.toReversed().map((run) => (
        <tr key={`${run.scheduled_at} ${run.id}`} className="inside">
          <td />
          <td className="only-wide">
            <State state={stateOf(run)} />
          </td>
          <td className="lead">
            <Link className="link" href={whyPath(run.job, run.scheduled_at, run.id)}>
              {shownRun(run).due}
            </Link>
          </td>
          <td className="quiet" colSpan={2}>
            {detailsOf(run)}
          </td>
          <Actions run={run} about={`${run.job}, ${shownRun(run).due}`} asked={{ runs: [run] }} look="button plain" />
        </tr>
      ))}
    </>
  );
}

interface ActionsProps {
  readonly run: NotRepeatedRun;
  /** Tells the buttons of several rows apart, for screen readers. */
  readonly about: string;
  readonly asked: Asked;
  readonly look: string;
}

const Actions = ({ run, about, asked, look }: ActionsProps) => (
  <td className="act">
    <div className="work-actions">
      {run.actions.includes('rerun') && (
        <RerunButton asked={asked} job={run.job} className={look}>
          Rerun<span className="only-reader">: {about}</span>
        </RerunButton>
      )}
      <WorkMenu about={about} asked={asked} count={run.job_runs ?? 1} job={run.job} run={run} />
    </div>
  </td>
);

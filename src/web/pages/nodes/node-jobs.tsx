import { Link } from 'wouter';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { allows } from '../../api/offers.ts';
import { Nothing } from '../../components/nothing.tsx';
import { SearchField } from '../../components/search-field.tsx';
import { State } from '../../components/state.tsx';
import { FromNow } from '../../components/times.tsx';
import { roughly } from '../../format/duration.ts';
import { countText, locale } from '../../format/formats.ts';
import { definingJob, jobPath, runPath } from '../../format/job-state.ts';
import { shownRun } from '../../format/shown-run.ts';
import { minuteWords } from '../../format/time-of-day.ts';
import { shownNodeStates } from '../jobs/job/nodes/use-nodes.ts';
import { RerunButton, useAskedFor } from '../reruns/not-done.tsx';

type Work = Operations['GET /v1/members/{node}/work']['answer'];

interface Props {
  readonly work: Work;
  readonly search: string;
  readonly onSearch: (text: string) => void;
}

/** One row for each job of a node: those with work that is not done, then running ones, and then by their next run. */
export function NodeJobs({ work, search, onSearch }: Props) {
  const { owed, running, due, only_here: bound } = work;
  const jobs = [...new Set([owed, running, due, bound].flatMap(({ rows }) => rows.map(({ job }) => definingJob(job))))];
  const isCut = due.has_more || [owed, running, bound].some(({ total, rows }) => total > rows.length);
  return (
    <section className="card" aria-label="Jobs">
      <div className="section-head flows">
        <h2>Jobs</h2>
        {jobs.length > 0 && !isCut && <span className="quiet">{jobs.length}</span>}
        <span className="push" />
        <SearchField label="Find a job" placeholder="Find a job" value={search} onChange={onSearch} />
      </div>
      {jobs.length === 0 ? (
        <Nothing icon="jobs" title={search === '' ? 'No jobs' : 'No matching jobs'}>
          This list has the jobs that are running here, or are due within 24 hours.
        </Nothing>
      ) : (
        <table className="lined">
          <thead>
            <tr>
              <th>Job</th>
              <th>Last result here</th>
              <th className="time-column">Last success</th>
              <th>Next</th>
              <th className="word-column">Only here</th>
              <th className="word-column">Not done</th>
              <th className={owed.rows.some((run) => run.has_other_nodes) ? 'long-action-column' : 'time-column'}>
                <span className="only-reader">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {jobs.map((job) => (
              <Row key={job} job={job} work={work} />
            ))}
          </tbody>
        </table>
      )}
      {isCut && (
        <p className="quiet foot">
          Only some are listed. In all, {countText(running.total, 'run is', 'runs are')} active,{' '}
          {countText(owed.total, 'is', 'are')} waiting or not done, and {countText(bound.total, 'job')} can only run
          here.
        </p>
      )}
    </section>
  );
}

interface RowProps {
  readonly job: string;
  readonly work: Work;
}

/** Some lists name a job with `per_node`, and others its instance on this node. */
const isOf =
  (job: string) =>
  (row: { readonly job: string }): boolean =>
    definingJob(row.job) === job;

function Row({ job, work }: RowProps) {
  const isOwn = isOf(job);
  const success = work.results?.find(isOwn)?.last_success;
  const next = work.due.rows.find(isOwn);
  const { total_of_job: total = 0, waiting_of_job: waiting = 0 } = work.owed.rows.find(isOwn) ?? {};
  // As on all other pages, a run that still waits doesn't count as not done.
  const owed = total - waiting;
  const isBound = next?.only_here === true || work.only_here.rows.some(isOwn);
  return (
    <tr>
      <td className="lead">
        <Link className="name" href={jobPath(job)}>
          {job}
        </Link>
      </td>
      <td>
        <LastResult job={job} work={work} />
      </td>
      <td data-label="Last success">{success !== undefined && minuteWords(success)}</td>
      <td data-label="Next" title={next?.note}>
        {next !== undefined && minuteWords(next.at)}
        {next?.note !== undefined && <span className="quiet">, {next.note}</span>}
      </td>
      <td data-label="Only here">{isBound && 'Yes'}</td>
      <td data-label="Not done">
        {owed > 0 && (
          <Link className="link" href={jobPath(job)}>
            {countText(owed, 'run')}
          </Link>
        )}
        {waiting > 0 && <span className="quiet"> {waiting.toLocaleString(locale)} waiting</span>}
      </td>
      <td className="act">
        <Rerun job={job} work={work} />
      </td>
    </tr>
  );
}

/** If only some runs of the job are listed, the dialog shows the plan for all of them. */
function Rerun({ job, work }: RowProps) {
  const listed = work.owed.rows.filter(isOf(job));
  const wholeJob = useAskedFor({ job: listed[0]?.job ?? job });
  const runs = listed.filter((run) => allows(run, 'rerun'));
  if (runs.length === 0) return null;
  const areAllListed = listed.length === listed[0]?.total_of_job;
  return (
    <RerunButton asked={areAllListed ? { runs } : wholeJob} className="button">
      <span>
        Rerun<span className="only-reader"> {job}</span>
        {runs.some((run) => run.has_other_nodes) && ' on failed nodes'}
      </span>
    </RerunButton>
  );
}

/**
 * Shows the server's verdict on the job's latest work here. The last result takes its place if it says the same, because
 * it leads to its run, or if there is no verdict, because other nodes can do the work too.
 */
function LastResult({ job, work }: RowProps) {
  const running = work.running.rows.find(isOf(job));
  const result = work.results?.find(isOf(job));
  const judged = work.states?.find(isOf(job));
  const verdict = judged && <State state={shownNodeStates[judged.state]} label={judged.title} />;
  if (running !== undefined) {
    const isAboutRun = judged?.state === 'overdue' || judged?.state === 'slow';
    return (
      <Link href={runPath(running.job, running.execution)}>
        {isAboutRun ? verdict : <State state="running" />}{' '}
        <span className="quiet">
          started <FromNow at={running.started_at} />
          {running.usual_ms !== undefined && `, usually ${roughly(running.usual_ms)}`}
        </span>
      </Link>
    );
  }
  if (result === undefined) return verdict;
  const shown = shownRun(result);
  if (judged !== undefined && shownNodeStates[judged.state] !== shown.state) return verdict;
  return (
    <Link href={runPath(result.job, result.execution)}>
      <State state={shown.state} /> {shown.state !== 'succeeded' && <span className="quiet">{shown.due}</span>}
    </Link>
  );
}

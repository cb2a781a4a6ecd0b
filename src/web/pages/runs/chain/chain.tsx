import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link, Redirect, useSearchParams } from 'wouter';
import type { ApiError } from '../../../api/client.ts';
import { useEvents, useLiveQuery, useRenewal } from '../../../api/live.ts';
import { allows } from '../../../api/offers.ts';
import { Crumbs } from '../../../components/crumbs.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { StateIcon } from '../../../components/state.tsx';
import { usePathNames } from '../../../components/use-path-names.ts';
import { useTitle } from '../../../components/use-title.ts';
import { countText } from '../../../format/formats.ts';
import { jobChainPath, jobPath, runPath } from '../../../format/job-state.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { ownZone } from '../../../format/zone.ts';
import { useProblemsOf } from '../../problems/count.tsx';
import { problemPath } from '../../problems/words.ts';
import { RerunButton } from '../../reruns/not-done.tsx';
import { ChosenJob } from './chosen-job.tsx';
import { Drawing, focusJob } from './drawing.tsx';
import { JobRows } from './job-rows.tsx';
import { type Graph, loadGraph } from './load-graph.ts';
import { type Neighbour, statesOf } from './rows.ts';
import { ChainViews } from './views.tsx';

/** Shows which jobs run after which, and how one run of this chain went. */
export default function ChainPage() {
  const { name = '', run } = usePathNames();
  return run === undefined ? <Chain key={name} name={name} /> : <ChainOfRun run={run} />;
}

/** Finds the job for an address that only contains a run. With `?log`, it shows the log of a run without followers. */
function ChainOfRun({ run }: { readonly run: string }) {
  const { answer, error } = useLiveQuery('GET /v1/runs/{run}/chain', {}, { path: { run }, concerns: () => false });
  const prefersLog = useSearchParams()[0].has('log');
  const [first, ...others] = answer?.body.runs ?? [];
  if (first === undefined) return error && <Failure error={error} />;
  const attempt = prefersLog && others.length === 0 ? first.execution : undefined;
  return <Redirect to={attempt === undefined ? jobChainPath(first.job, run) : runPath(first.job, attempt)} replace />;
}

const Failure = ({ error }: { readonly error: ApiError }) => (
  <Notice isBad isPage title="Couldn't load the chain.">
    {error.message}
  </Notice>
);

function useGraph(name: string) {
  const queryKey = ['graph', name];
  const query = useQuery<Graph, ApiError>({ queryKey, queryFn: ({ signal }) => loadGraph(name, signal), gcTime: 0 });
  const renewal = useRenewal({ queryKey, exact: true });
  useEvents(({ events, missed }) => {
    if (missed || events.some(({ job = '' }) => query.data?.jobs.has(job))) renewal.dataChanged(1_000);
  });
  return query;
}

function Chain({ name }: { readonly name: string }) {
  useTitle(`Chain of ${name}`);
  const run = useSearchParams()[0].get('run');
  const [chosen, choose] = useState(name);
  const [search, setSearch] = useState('');
  const { data: graph, error: graphError } = useGraph(name);
  const { answer, error: runError } = useLiveQuery(
    'GET /v1/jobs/{job}/chains',
    { timezone: ownZone, ...(run === null ? {} : { run }) },
    // Events that arrive before the jobs are known may concern them too.
    { path: { job: name }, concerns: ({ job = '' }) => graph?.jobs.has(job) ?? true },
  );
  const { chain, neighbours = [] } = answer?.body ?? {};
  const failed = chain?.not_repeated ?? [];
  const offered = failed.filter((run) => allows(run, 'rerun'));
  const problems = useProblemsOf(failed[0]?.job ?? '');
  const problem = failed.length === 0 || problems.isPrevious ? undefined : problems.answer?.body.causes[0];
  const failure = graphError ?? runError;
  if (graph === undefined || answer === undefined) return failure && <Failure error={failure} />;
  const at = neighbours.findIndex((one) => one.selected);
  const selected = neighbours[at];
  const states = selected === undefined ? {} : statesOf(selected);
  const wanted = search.trim().toLowerCase();
  const found = wanted === '' ? null : [...graph.jobs.keys()].filter((job) => job.includes(wanted));
  const step = (to: Neighbour | undefined, label: string, icon: 'left' | 'right') =>
    to !== undefined && (
      <Link className="button square" href={jobChainPath(name, to.run)} aria-label={label} title={label}>
        <Icon name={icon} />
      </Link>
    );
  return (
    <>
      <Crumbs
        above={[
          ['Jobs', '/jobs'],
          [name, jobPath(name)],
        ]}
        here="Chain"
      />
      <div className="job-head">
        <div>
          <h1>
            <span className="one-line">
              Chain of <Link href={jobPath(name)}>{name}</Link>
            </span>
          </h1>
          <p className="quiet">
            {graph.isCut && 'More than '}
            {countText(graph.jobs.size, 'job')}
            {chain && ` · Run of ${minuteWords(chain.from).replace('Today', 'today')}`}
            {chain?.complete === false && ` · Only ${countText(chain.runs.length, 'run')} are shown`}
          </p>
        </div>
        <span className="push only-wide" />
        <SearchField
          label="Find a job"
          placeholder="Find a job"
          value={search}
          onChange={setSearch}
          onKeyDown={(event) => {
            if (event.key !== 'Enter' || found?.[0] === undefined) return;
            // Otherwise, the same key would also open the job that gets the focus.
            event.preventDefault();
            focusJob(found.includes(wanted) ? wanted : found[0]);
          }}
        />
        {step(neighbours[at - 1], 'Previous run', 'left')}
        {step(neighbours[at + 1], 'Next run', 'right')}
        <ChainViews job={name} current="graph" />
        <FormLink className="button" href={`/new?parent=${encodeURIComponent(name)}`}>
          <Icon name="plus" />
          New job
        </FormLink>
      </div>
      <div className={failed.length > 0 ? 'notice bad chain-answer' : 'panel chain-answer'}>
        {failed.length > 0 && <Icon name="failed" />}
        <p>{chain?.answer ?? 'No run of this chain is stored.'}</p>
        {problem !== undefined && (
          <Link className="button" href={problemPath(problem.id)}>
            View problem
          </Link>
        )}
        {offered.length > 0 && (
          <RerunButton asked={{ runs: offered }} className="button">
            Rerun
          </RerunButton>
        )}
        <Problem error={runError?.message ?? null} />
      </div>
      <OtherCycles jobs={graph.jobs} shown={chain?.not_repeated.length ?? 0} />
      <Drawing jobs={graph.jobs} chosen={chosen} choose={choose} found={found} states={states} />
      <JobRows jobs={graph.jobs} chain={chain} found={found} states={states} />
      <ChosenJob jobs={graph.jobs} name={chosen} states={states} />
    </>
  );
}

/** Says that work is also missing in other cycles. A cycle in which no job has started has no run to show. */
function OtherCycles({ jobs, shown }: { readonly jobs: Graph['jobs']; readonly shown: number }) {
  const affected = [...jobs.values()].map(({ job }) => job).filter((job) => job.not_repeated !== undefined);
  const total = affected.reduce((sum, job) => sum + (job.not_repeated ?? 0), 0);
  if (total <= shown) return null;
  const names = affected.map(({ name }) => name);
  return (
    <section className="notice chain-answer" aria-label="Not done">
      <StateIcon state="notDone" />
      <p>In all, {countText(total, 'run of this chain was', 'runs of this chain were')} not done.</p>
      {affected.some((job) => allows(job, 'rerun')) && (
        <RerunButton asked={{ selector: { names } }} className="button">
          Rerun all…
        </RerunButton>
      )}
    </section>
  );
}

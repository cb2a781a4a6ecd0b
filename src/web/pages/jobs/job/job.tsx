import { useQuery } from '@tanstack/react-query';
import { type ComponentProps, type ReactNode, useDeferredValue, useRef, useState } from 'react';
import { Link, useLocation, useSearchParams } from 'wouter';
import type { Execution, ListedJob } from '../../../../../dist/api-types.d.ts';
import { selectorOf } from '../../../../state/nodes/node-selector.ts';
import { bindingTag } from '../../../../state/nodes/targets.ts';
import { type ApiError, request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { allows } from '../../../api/offers.ts';
import { attemptsPerJob } from '../../../api/server-limits.ts';
import { useNodeMatches } from '../../../api/targets.ts';
import { Problem } from '../../../components/dialog-parts.tsx';
import { Loading } from '../../../components/loading.tsx';
import { Nothing } from '../../../components/nothing.tsx';
import { Notice } from '../../../components/notice.tsx';
import { Backfill } from '../../../components/past-times.tsx';
import { needsValues, RunWith } from '../../../components/run-with.tsx';
import { Segments } from '../../../components/segments.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { usePathNames } from '../../../components/use-path-names.ts';
import { useTitle } from '../../../components/use-title.ts';
import { withParameters } from '../../../format/address.ts';
import { countText, pairTexts } from '../../../format/formats.ts';
import { definingJob, historyOf, jobPath, jobState, stateCounts } from '../../../format/job-state.ts';
import { countOnline } from '../../../format/run-on.ts';
import { useKeys } from '../../../layout/keys.ts';
import { hostNames } from '../../crontabs/groups.ts';
import { ConfirmDeletion } from '../list/confirm-deletion.tsx';
import { Refusal } from '../list/refusal.tsx';
import { type ActionKind, useJobActions } from '../list/use-job-actions.ts';
import { Days } from './days/days.tsx';
import { Definition } from './facts.tsx';
import { Figures } from './figures.tsx';
import { JobHead } from './head.tsx';
import { History } from './history.tsx';
import { Inbound } from './inbound.tsx';
import { Neighbours } from './neighbours.tsx';
import { NextRuns } from './next-runs.tsx';
import { DayBars } from './nodes/day-bars.tsx';
import { NodeHistory } from './nodes/node-history.tsx';
import { NodeTable } from './nodes/node-table.tsx';
import { RunBars, SharedRunTable, useSharedRuns } from './nodes/shared-runs.tsx';
import { useJobNodes } from './nodes/use-nodes.ts';
import { OutputPane } from './output.tsx';
import { PastRuns } from './past-runs.tsx';
import { PlannedRuns } from './planned-runs.tsx';
import { Rename } from './rename.tsx';
import { isAttempt, isUnrun, isWaiting, lastAttemptsOf, Runs } from './runs.tsx';
import { Script } from './script.tsx';
import { Status } from './status.tsx';
import { Warnings } from './warnings.tsx';

const drawnRuns = 60;
const fewRuns = 10;
const unrunLaunches = 20;

/** The page of a job. It shows whether the job works, what it is doing now, and when it will run next. */
export default function JobPage() {
  const { name = '' } = usePathNames();
  useTitle(name);
  const { answer, isPrevious, error, renew } = useLiveQuery(
    'GET /v1/jobs/{job}',
    { health: true },
    {
      path: { job: name },
      concerns: ({ job, topic }) => topic === 'pause' || (job === definingJob(name) && topic !== 'execution'),
      restMs: 500,
    },
  );
  const job = isPrevious ? undefined : answer?.body;
  if (error !== null && (job === undefined || error.status === 404)) {
    return (
      <Notice isBad isPage title={error.status === 404 ? `Job ${name} not found.` : "Couldn't load the job."}>
        {error.status === 404 ? <Link href="/jobs">Show all jobs</Link> : error.message}
      </Notice>
    );
  }
  return job === undefined ? null : <Shown key={name} job={job} renew={renew} />;
}

function Shown({ job, renew }: { readonly job: ListedJob; readonly renew: () => void }) {
  const { name } = job;
  const [, navigate] = useLocation();
  const [isDeleting, setDeleting] = useState(false);
  const [isRenaming, setRenaming] = useState(false);
  const { act, refused, forget } = useJobActions({
    onDeletion: (deletion) => navigate('/jobs', { state: { deletion } }),
  });
  const [parameters, setParameters] = useSearchParams();
  const nodes = useJobNodes(name, { _end: 0 }).answer?.body;
  const hasNodes = job.per_node === true || (nodes?.totals.nodes ?? 0) > 1;
  const loaded = useRuns(job, parameters.has('run'));
  const { runs, unrun } = loaded;
  // During the first rendering, this is false, so that the heading and the output appear before the rest of the page.
  const isWhole = useDeferredValue(true, false);
  const runWith = (): void => setParameters({ with: '' }, { replace: true });
  const backfill = (): void => setParameters({ backfill: '' }, { replace: true });
  const mayRun = allows(job, 'run');
  const start = (kind: ActionKind): void => {
    if (kind === 'delete') setDeleting(true);
    else if (kind === 'run' && needsValues(job)) runWith();
    else void act(kind, [name]).then(renew);
  };
  useKeys({
    r: () => mayRun && start('run'),
    e: () => allows(job, 'edit') && navigate(`${jobPath(definingJob(name))}/edit`),
  });
  const state = jobState({
    ...job,
    runs: runs.slice(0, 1).map((one) => ({ ...one, awaits_retry: one.next_attempt !== undefined })),
  });
  return (
    <>
      <JobHead
        job={job}
        state={state}
        hasNodes={hasNodes}
        start={start}
        runWith={runWith}
        backfill={backfill}
        rename={() => setRenaming(true)}
      />
      <Refusal refused={refused} start={start} forget={forget} />
      {mayRun && <WithValues job={job} renew={renew} />}
      <Warnings job={job} />
      <NoNode job={job} />
      <Paused job={job} renew={renew} />
      {(!hasNodes || nodes !== undefined) && (
        <Status job={job} state={state} latest={runs[0]} nodes={hasNodes ? nodes : undefined}>
          <Figures job={job} runs={runs} />
        </Status>
      )}
      <PastRuns name={name} />
      <div className="columns">
        <div className="stack">
          {(job.heartbeat ?? job.trigger) !== undefined && <Inbound job={job} />}
          {hasNodes ? <OnNodes job={job} unrun={unrun} /> : <OnOneNode job={job} loaded={loaded} isWhole={isWhole} />}
          <Script job={job} />
        </div>
        {isWhole && (
          <div className="stack">
            <NextRuns job={job} renew={renew} />
            <PlannedRuns name={name} />
            <Definition job={job} />
            <Neighbours job={job} />
          </div>
        )}
      </div>
      {isRenaming && <Rename name={name} onClose={() => setRenaming(false)} />}
      {isDeleting && (
        <ConfirmDeletion
          names={[name]}
          onClose={() => setDeleting(false)}
          onConfirm={() => void act('delete', [name])}
        />
      )}
    </>
  );
}

type LoadedRuns = ReturnType<typeof useRuns>;

const missedAmong = (unrun: LoadedRuns['unrun']) =>
  unrun
    .filter((one) => one.state === 'missed')
    .map((one) => ({ ...one, state: one.blocked ? ('blocked' as const) : ('missed' as const) }));

const views = [
  ['runs', 'Runs'],
  ['days', 'Days'],
] as const;

interface HistoryProps {
  readonly job: string;
  /** Counts the runs that `children` draw. */
  readonly summary: string;
  readonly children: ReactNode;
}

/** The history of a job, either by runs or by days. */
function HistoryViews({ job, summary, children }: HistoryProps) {
  const [parameters, setParameters] = useSearchParams();
  const view = parameters.has('day') || parameters.get('history') === 'days' ? 'days' : 'runs';
  const show = (chosen: typeof view): void =>
    setParameters(withParameters(parameters, { history: chosen === 'days' ? chosen : '', day: '' }), { replace: true });
  return (
    <section className="card" aria-label="History">
      <div className="section-head flows">
        <h2>History</h2>
        <Segments label="History by" options={views} value={view} onSelect={show} />
        <span className="push" />
        {view === 'runs' && <span className="quiet one-line">{summary}</span>}
      </div>
      {view === 'runs' ? (
        children
      ) : (
        <div className="stack">
          <Days job={job} />
        </div>
      )}
    </section>
  );
}

interface OneNodeProps {
  readonly job: ListedJob;
  readonly loaded: LoadedRuns;
  readonly isWhole: boolean;
}

/** The output and the history of a job that has few attempts in each run. */
function OnOneNode({ job, loaded, isWhole }: OneNodeProps) {
  const { runs, unrun, waiting, all, setAll, isLoaded, error } = loaded;
  const [parameters, setParameters] = useSearchParams();
  const run = runs.find(({ id }) => id === parameters.get('run')) ?? runs[0];
  const pane = useRef<HTMLDivElement>(null);
  const [hasSelected, setHasSelected] = useState(false);
  const select = (id: string): void => {
    setHasSelected(true);
    setParameters(id === runs[0]?.id ? {} : { run: id }, { replace: true });
    pane.current?.scrollIntoView({ block: 'nearest' });
  };
  // After a failure, the status has the end of the output, so the history comes first. The output never moves away.
  const [isOutputFirst, setOutputFirst] = useState(parameters.has('run') || job.verdict === 'fine');
  if (!isOutputFirst && runs[0]?.state === 'running') setOutputFirst(true);
  // The output of a lost run is usually only the reason that the status already gives.
  const hasOutput = run !== undefined && (run.state !== 'lost' || hasSelected || isOutputFirst);
  const output = (
    <div key="output" className="output-place" ref={pane}>
      {hasOutput && <OutputPane key={run.id} execution={run} />}
    </div>
  );
  const listed = lastAttemptsOf(runs);
  const history = historyOf(listed, missedAmong(unrun), drawnRuns);
  return (
    <>
      {!isLoaded &&
        (error === null ? <Loading className="" /> : <Problem error={`Couldn't load the runs: ${error.message}`} />)}
      {isLoaded && run === undefined && job.heartbeat === undefined && (
        <div className="card flush">
          <Nothing
            icon="runs"
            title={job.success_count + job.error_count > 0 ? 'No runs are stored.' : 'No run has started yet.'}
          >
            The output of a run appears here while it is active.
          </Nothing>
        </div>
      )}
      {isOutputFirst && output}
      {isWhole && runs.length + unrun.length + waiting.length + job.success_count + job.error_count > 0 && (
        <HistoryViews job={job.name} summary={stateCounts(history)}>
          {history.length > 0 && <History entries={history} selected={run?.id} select={select} />}
          <Runs
            runs={all ? listed : listed.slice(0, fewRuns)}
            unrun={unrun}
            waiting={waiting}
            selected={run?.id}
            select={select}
          />
          {(listed.length > fewRuns || runs.length >= drawnRuns) && !all && (
            <p className="foot">
              <button className="row-button link" type="button" onClick={() => setAll(true)}>
                Show all
              </button>
            </p>
          )}
        </HistoryViews>
      )}
      {!isOutputFirst && output}
    </>
  );
}

/** The nodes and the history of a job that runs on all of several nodes. With `per_node`, they share no runs. */
function OnNodes({ job, unrun }: { readonly job: ListedJob; readonly unrun: LoadedRuns['unrun'] }) {
  const { name, per_node: isPerNode = false } = job;
  const node = useSearchParams()[0].get('node');
  const runs = useSharedRuns(name, isPerNode || node !== null);
  if (node !== null) return <NodeHistory key={node} job={name} node={node} />;
  return (
    <>
      <HistoryViews job={name} summary="">
        {isPerNode ? <DayBars job={name} /> : <RunBars job={name} runs={runs} />}
      </HistoryViews>
      <NodeTable job={name} />
      <SharedRunTable job={name} runs={runs} unrun={unrun} />
    </>
  );
}

interface WithValuesProps {
  readonly job: ListedJob;
  readonly renew: () => void;
}

/**
 * The dialogs to run the job with options and to backfill it. The query parameters of the URL determine which one is
 * open: `backfill`, or `with`, which may contain the ID of a run to repeat.
 */
function WithValues({ job, renew }: WithValuesProps) {
  const [parameters, setParameters] = useSearchParams();
  const close = (): void => setParameters({}, { replace: true });
  if (parameters.has('backfill')) return <Backfill job={job} onClose={close} onStarted={renew} />;
  const withRun = parameters.get('with');
  if (withRun === null) return null;
  if (withRun === '') return <RunWith job={job} onClose={close} onStarted={renew} />;
  return <RunAgain key={withRun} execution={withRun} job={job} onClose={close} onStarted={renew} />;
}

interface AgainProps extends Omit<ComponentProps<typeof RunWith>, 'input'> {
  readonly execution: string;
}

/** The dialog to run the job with options, which contains the input of an earlier run. */
function RunAgain({ execution, ...others }: AgainProps) {
  const job = others.job.name;
  const { data: run, error } = useQuery<Execution, ApiError>({
    queryKey: ['execution', job, execution],
    queryFn: async ({ signal }) =>
      (await request('GET /v1/jobs/{job}/executions/{execution}', { path: { job, execution }, signal })).body,
  });
  if (run !== undefined) return <RunWith input={run.input} {...others} />;
  if (error === null) return null;
  const title = error.status === 404 ? 'This run is no longer stored.' : "Couldn't load the run.";
  return (
    <Notice isBad title={title} action={{ label: 'Close', run: others.onClose }}>
      {error.status === 404 ? null : error.message}
    </Notice>
  );
}

/**
 * Loads the stored attempts, the runs that wait, and the due times that were missed or skipped. `isLinked`: whether the address contains
 * a run, which may be an older one.
 */
function useRuns({ name, retention, per_node: isOff = false }: ListedJob, isLinked: boolean) {
  const [all, setAll] = useState(false);
  const [needsAll] = useState(isLinked);
  const kept = retention?.count ?? attemptsPerJob;
  const concerns = ({ job }: { readonly job?: string }): boolean => job === name;
  const query = { job: name, _end: all || needsAll ? kept : drawnRuns };
  const attempts = useLiveQuery('GET /v1/executions', query, { concerns, restMs: 500, isOff });
  const unrunQuery = { job: name, _end: unrunLaunches } as const;
  const missed = useLiveQuery('GET /v1/executions', { ...unrunQuery, state: 'missed' }, { concerns, isOff });
  const skipped = useLiveQuery('GET /v1/executions', { ...unrunQuery, state: 'skipped' }, { concerns, isOff });
  const queued = useLiveQuery('GET /v1/executions', { ...unrunQuery, state: 'waiting' }, { concerns, isOff });
  const waiting = (queued.answer?.body ?? []).filter(isWaiting);
  const unrun = [...(missed.answer?.body ?? []), ...(skipped.answer?.body ?? [])].filter(isUnrun);
  const { answer, error } = attempts;
  return {
    runs: (answer?.body ?? []).filter(isAttempt),
    unrun,
    waiting,
    all,
    setAll,
    isLoaded: answer !== undefined,
    error,
  };
}

/** Says that the schedule is paused because the job has failed too often, and offers to resume it. */
function Paused({ job, renew }: { readonly job: ListedJob; readonly renew: () => void }) {
  const { name, paused_nodes: nodes } = job;
  const failures = job.paused_after_failures ?? (nodes && job.pause_after_failures);
  const where = nodes === undefined ? '' : ` on ${countText(nodes, 'node')}`;
  const { attempt, error } = useAttempt();
  if (failures == null || job.disabled) return null;
  const resume = (): void =>
    attempt(async () => {
      await request('POST /v1/jobs/{job}/resume', { path: { job: name } });
      renew();
    });
  return (
    <Notice
      title={`The schedule is paused${where} after ${countText(failures, 'failure')} in a row.`}
      {...(allows(job, 'resume') ? { action: { label: 'Resume', run: resume } } : {})}
    >
      {error ?? 'It also resumes when a manual run succeeds.'}
    </Notice>
  );
}

/** Warns if no node can run the job. */
function NoNode({ job }: { readonly job: ListedJob }) {
  const { tags, disabled } = job;
  const [, navigate] = useLocation();
  const matches = useNodeMatches(job);
  if (matches === undefined || countOnline(matches) > 0 || disabled || tags === null) return null;
  const offline = [...matches.draining.names, ...matches.offline.names].sort();
  const count = matches.draining.count + matches.offline.count;
  // The stored tags can end with a number of nodes, which would look like a part of the value.
  const { [bindingTag]: node, ...wanted } = selectorOf(tags).tags;
  return (
    <Notice title="No node for the next run." action={{ label: 'Show nodes', run: () => navigate('/nodes') }}>
      {offline.length === 1 && `${offline[0]}, the only matching node, is offline.`}
      {offline.length > 1 && `All matching nodes are offline: ${hostNames(offline, 3, count)}.`}
      {offline.length === 0 && (
        <>
          {node === undefined ? 'No running node has' : `${node} is not running, or doesn't have`} the tags{' '}
          <span className="code">{pairTexts(wanted).join(', ')}</span>.
        </>
      )}
    </Notice>
  );
}

import { useQuery } from '@tanstack/react-query';
import { type CSSProperties, type KeyboardEvent, useState } from 'react';
import { Link, useLocation, useParams } from 'wouter';
import type { ApiError } from '../../../api/client.ts';
import { useEvents, useRenewal } from '../../../api/live.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { State } from '../../../components/state.tsx';
import { useTitle } from '../../../components/use-title.ts';
import { afterWords, conditionWords } from '../../../format/after.ts';
import { locale } from '../../../format/formats.ts';
import { isUnwell, jobPath } from '../../../format/job-state.ts';
import { problemSentence } from '../../../format/problem.ts';
import { scheduleWords } from '../../../format/schedule.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { useProblems } from '../../problems/count.tsx';
import { useJobActions } from '../list/use-job-actions.ts';
import { type Place, placesOf, reachable } from './layout.ts';
import type { GraphJob } from './links.ts';
import { type Graph, loadGraph } from './load-graph.ts';

/** Minimum time between a response and the next request for the graph, in ms. */
const refetchMs = 1_000;
const rowPx = 44;
const nodePx = 28;
/** Width of a job as a fraction of the column's width. */
const nodeShare = 0.8;

/** Shows the graph of dependent jobs: which failed job blocks other jobs, and which jobs depend on it. */
export default function GraphPage() {
  const { name = '' } = useParams();
  useTitle(`Chain of ${name}`);
  const queryKey = ['graph', name];
  const { data, error } = useQuery<Graph, ApiError>({
    queryKey,
    queryFn: ({ signal }) => loadGraph(name, signal),
    placeholderData: (before) => before,
    gcTime: 0,
  });
  const renewal = useRenewal({ queryKey, exact: true });
  useEvents(({ events, missed }) => {
    const concerns = events.some(({ job, topic }) => job !== undefined && topic !== 'member' && data?.jobs.has(job));
    if (missed || concerns) renewal.dataChanged(refetchMs);
  });
  if (error !== null && data === undefined) {
    return (
      <Notice isBad isPage title="Couldn't load the jobs.">
        {error.message}
      </Notice>
    );
  }
  if (data === undefined) return null;
  const job = data.jobs.get(name);
  if (job === undefined) {
    return (
      <Notice isBad isPage title={`Job ${name} not found.`}>
        <Link href="/jobs">Show all jobs</Link>
      </Notice>
    );
  }
  return <Shown key={name} graph={data} job={job} />;
}

function Shown({ graph, job }: { readonly graph: Graph; readonly job: GraphJob }) {
  const [chosenName, choose] = useState(job.name);
  const [search, setSearch] = useState('');
  const { jobs } = graph;
  const unfinished = [...jobs.values()].filter(({ state }) => state !== 'succeeded').length;
  const [isWhole, setWhole] = useState(unfinished === 0);
  const chosen = jobs.get(chosenName) ?? job;
  const isFound = ({ name }: GraphJob): boolean => search !== '' && name.includes(search.toLowerCase());
  const find = (text: string): void => {
    setSearch(text);
    const found = [...jobs.values()].find(({ name }) => text !== '' && name.includes(text.toLowerCase()));
    if (found !== undefined) choose(found.name);
  };
  return (
    <>
      <div className="job-head">
        <div>
          <h1>
            <Link href={jobPath(job.name)}>{job.name}</Link> <State state={job.state} />
          </h1>
          <p className="quiet">{summaryOf(graph)}</p>
        </div>
        <span className="push only-wide" />
        <SearchField label="Find a job" placeholder="Find a job" value={search} onChange={find} />
        <FormLink className="button only-wide" href={`/new?parent=${encodeURIComponent(chosen.name)}`}>
          <Icon name="plus" />
          Add job
        </FormLink>
      </div>
      <Failure jobs={jobs} />
      <div className="filters only-narrow">
        <fieldset className="segments" aria-label="Which jobs">
          {[false, true].map((whole) => (
            <label key={String(whole)}>
              <input type="radio" name="which" checked={isWhole === whole} onChange={() => setWhole(whole)} />
              {whole ? `All (${jobs.size})` : `Unfinished (${unfinished})`}
            </label>
          ))}
        </fieldset>
      </div>
      <Drawing jobs={jobs} chosen={chosen} choose={choose} isFound={isFound} isWhole={isWhole} />
      <div className="legend graph-legend only-wide">
        <span>Line: on success</span>
        <span>
          <i />
          On failure
        </span>
        <span>
          <i className="held" />
          Blocked
        </span>
        <span className="push" />
        <span>
          <kbd>Arrows</kbd> follow the lines
        </span>
        <span>
          <kbd>Enter</kbd> open the job
        </span>
      </div>
      <Foot jobs={jobs} chosen={chosen} />
    </>
  );
}

const number = (count: number): string => count.toLocaleString(locale);

function summaryOf({ jobs, isCut }: Graph): string {
  if (jobs.size === 1) return 'No linked jobs';
  const count = (isCounted: (job: GraphJob) => boolean): number => [...jobs.values()].filter(isCounted).length;
  const parts = [
    [count(({ state }) => state === 'succeeded'), 'succeeded'],
    [count(({ state }) => state === 'running'), 'running'],
    [count(({ state }) => isUnwell(state)), 'failed'],
    [count(({ state }) => state === 'waiting'), 'waiting'],
  ] as const;
  const words = parts.filter(([some]) => some > 0).map(([some, what]) => `${number(some)} ${what}`);
  const total = `Chain of ${isCut ? 'more than ' : ''}${number(jobs.size)} jobs`;
  return (words.length === 0 ? total : `${total}: ${words.join(', ')}`) + doneWords([...jobs.values()]);
}

/** Estimates when all jobs that aren't blocked will have finished. */
function doneWords(jobs: readonly GraphJob[]): string {
  const open = jobs.filter(({ state, heldBy }) => heldBy === null && (state === 'running' || state === 'waiting'));
  const ends = open.flatMap(({ expected }) => expected?.endsMs ?? []);
  return open.length === 0 || ends.length < open.length ? '' : `. Ends around ${timeOfDay(Math.max(...ends))}`;
}

type Jobs = Graph['jobs'];

/** Shows the failed job that blocks the largest number of other jobs. */
function Failure({ jobs }: { readonly jobs: Jobs }) {
  const { act, repeat, isBusy, refused } = useJobActions();
  const { answer } = useProblems(10_000);
  const held = new Map<string, number>();
  for (const { heldBy } of jobs.values()) if (heldBy !== null) held.set(heldBy, (held.get(heldBy) ?? 0) + 1);
  const [worst] = [...held].sort(([, a], [, b]) => b - a);
  if (worst === undefined) return null;
  const [name, count] = worst;
  const problem = answer?.body.problems.find(({ job }) => job === name);
  const what = count === 1 ? '1 job' : `${number(count)} jobs`;
  const rerun = (): Promise<boolean> =>
    problem?.scheduled_at === undefined
      ? act('run', [name])
      : repeat({ job: name, scheduled_at: problem.scheduled_at });
  return (
    <div className="notice bad" role="alert">
      <Icon name="failed" />
      <div>
        <b>
          {name} failed and blocks {what}.
        </b>{' '}
        {refused?.message ?? (problem !== undefined && problemSentence(problem))}
      </div>
      <span className="push" />
      <Link className="button low plain" href={jobPath(name)}>
        Output
      </Link>
      <ActionButton
        job={name}
        needs="runner"
        className="button low"
        disabled={isBusy || answer === undefined}
        onClick={() => void rerun()}
      >
        Rerun
      </ActionButton>
    </div>
  );
}

interface DrawingProps {
  readonly jobs: Jobs;
  readonly chosen: GraphJob;
  readonly choose: (name: string) => void;
  readonly isFound: (job: GraphJob) => boolean;
  /** Whether successful jobs are included on phones, where the graph is displayed as a list. */
  readonly isWhole: boolean;
}

function Drawing({ jobs, chosen, choose, isFound, isWhole }: DrawingProps) {
  const [, navigate] = useLocation();
  const places = placesOf([...jobs.values()]);
  const columns = Math.max(...[...places.values()].map(({ column }) => column)) + 1;
  const rows = Math.max(...[...places.values()].map(({ row }) => row)) + 1;
  const width = 100 / (columns - 1 + nodeShare);
  const heightPx = rows * rowPx - (rowPx - nodePx);
  const related = new Set([
    chosen.name,
    ...reachable(chosen.name, (name) => jobs.get(name)?.parents ?? []),
    ...reachable(chosen.name, (name) => jobs.get(name)?.children ?? []),
  ]);
  const isOnWay = (from: string, to: string): boolean => related.has(from) && related.has(to);
  const inColumn = (column: number): readonly GraphJob[] =>
    [...places]
      .filter(([, place]) => place.column === column)
      .sort(([, a], [, b]) => a.row - b.row)
      .flatMap(([name]) => jobs.get(name) ?? []);
  const move = (event: KeyboardEvent, job: GraphJob): void => {
    const column = inColumn(places.get(job.name)?.column ?? 0);
    const at = column.indexOf(job);
    const next = {
      ArrowRight: job.children[0],
      ArrowLeft: job.parents[0],
      ArrowDown: column[at + 1]?.name,
      ArrowUp: column[at - 1]?.name,
    }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    document.getElementById(`graph-${next}`)?.focus();
  };
  return (
    <div className="graph-frame">
      <nav
        className={isWhole ? 'graph whole' : 'graph'}
        aria-label="Jobs, in the order they run"
        style={{ height: heightPx, minWidth: columns * 160 }}
      >
        <svg className="edges" viewBox={`0 0 100 ${heightPx}`} preserveAspectRatio="none" aria-hidden="true">
          {[...jobs.values()].flatMap((job) =>
            job.parents.map((parent) => (
              <path
                key={`${parent} ${job.name}`}
                className={`${job.job.after?.on === 'failure' ? 'if-failed' : ''} ${isOnWay(parent, job.name) ? 'on' : ''}`}
                d={edge(places.get(parent), places.get(job.name), width)}
              />
            )),
          )}
        </svg>
        {Array.from({ length: columns }, (_, column) => (
          <div key={inColumn(column)[0]?.name ?? column}>
            <h2>Step {column + 1}</h2>
            <ol>
              {inColumn(column).map((job) => (
                <li
                  key={job.name}
                  className={[
                    job.heldBy === null ? job.state : 'blocked',
                    related.has(job.name) || isFound(job) ? 'related' : '',
                  ].join(' ')}
                  style={placeStyle(places.get(job.name), width)}
                >
                  <a
                    id={`graph-${job.name}`}
                    href={`#${job.name}`}
                    title={job.name}
                    tabIndex={job === chosen ? 0 : -1}
                    aria-current={job === chosen}
                    onFocus={() => choose(job.name)}
                    onClick={(event) => {
                      event.preventDefault();
                      event.currentTarget.focus();
                    }}
                    onDoubleClick={() => navigate(jobPath(job.name))}
                    onKeyDown={(event) => {
                      if (event.key === 'Enter') navigate(jobPath(job.name));
                      else move(event, job);
                    }}
                  >
                    <State state={job.heldBy === null ? job.state : 'waiting'} iconOnly />
                    <span className="one-line">{job.name}</span>
                    <span className="after">
                      {job.parents.length > 0 && afterWords(job.job)}
                      {job.heldBy !== null && `; blocked by ${job.heldBy}`}
                    </span>
                  </a>
                </li>
              ))}
            </ol>
          </div>
        ))}
      </nav>
    </div>
  );
}

const placeStyle = ({ column, row }: Place = { column: 0, row: 0 }, width: number): CSSProperties =>
  ({ '--x': column * width, '--y': row * rowPx, '--w': nodeShare * width }) as CSSProperties;

/**
 * Draws a line from the right side of one job to the left side of another. In the columns between them, the line runs
 * between two rows, so that it doesn't cross other jobs.
 */
function edge(from: Place | undefined, to: Place | undefined, width: number): string {
  if (from === undefined || to === undefined) return '';
  const gap = (1 - nodeShare) * width;
  const [startY = 0, endY = 0] = [from, to].map(({ row }) => row * rowPx + nodePx / 2);
  const curve = (x: number, fromY: number, toY: number): string =>
    `C${x + gap / 2} ${fromY} ${x + gap / 2} ${toY} ${x + gap} ${toY}`;
  const startX = (from.column + nodeShare) * width;
  const lastX = to.column * width - gap;
  if (to.column - from.column === 1) return `M${startX} ${startY}${curve(startX, startY, endY)}`;
  const laneY = startY + rowPx / 2;
  return `M${startX} ${startY}${curve(startX, startY, laneY)}L${lastX} ${laneY}${curve(lastX, laneY, endY)}`;
}

function Foot({ jobs, chosen }: { readonly jobs: Jobs; readonly chosen: GraphJob }) {
  const { job, parents, children, heldBy, expected } = chosen;
  const listed = (names: readonly string[]) =>
    names.flatMap((name) => {
      const one = jobs.get(name);
      if (one === undefined) return [];
      return [
        <li key={name}>
          <State state={one.state} iconOnly />
          <span className="one-line">{name}</span>
          {one.job.after?.on === 'failure' && one.parents.includes(chosen.name) && (
            <span className="quiet">on failure</span>
          )}
        </li>,
      ];
    });
  return (
    <section className="graph-foot" aria-live="polite" aria-label="Selected job">
      <div>
        <p className="name one-line">{chosen.name}</p>
        <p className="when">
          <State state={chosen.state} />
          {heldBy !== null && <span className="quiet">, blocked by {heldBy}</span>}
          {expected !== null && (
            <span>
              {chosen.state === 'running'
                ? `, ends around ${timeOfDay(expected.endsMs)}`
                : `, starts around ${timeOfDay(expected.beginsMs)}`}
            </span>
          )}
        </p>
      </div>
      <div>
        <h2>{parents.length === 0 ? 'When' : conditionWords(job)}</h2>
        <ul>{parents.length === 0 ? <li>{scheduleWords(job)}</li> : listed(parents)}</ul>
      </div>
      <div>
        <h2>Followed by</h2>
        <ul>{children.length === 0 ? <li className="quiet">No jobs</li> : listed(children)}</ul>
      </div>
      <div>
        <Link className="button low" href={jobPath(chosen.name)}>
          Open
        </Link>
      </div>
    </section>
  );
}

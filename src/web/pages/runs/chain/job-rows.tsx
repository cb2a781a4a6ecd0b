import { useState } from 'react';
import { Link } from 'wouter';
import { useClusterZone } from '../../../api/cluster-zone.ts';
import { Nothing } from '../../../components/nothing.tsx';
import { TimeAxis } from '../../../components/time-axis.tsx';
import { useNow } from '../../../components/use-now.ts';
import { afterWords } from '../../../format/after.ts';
import { roughly } from '../../../format/duration.ts';
import { locale } from '../../../format/formats.ts';
import { jobPath, runPath } from '../../../format/job-state.ts';
import { scheduleWords } from '../../../format/schedule.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { markedWords } from '../../../format/trigger.ts';
import { zoneLabel } from '../../../format/zone.ts';
import { placesOf } from './layout.ts';
import type { GraphJob } from './links.ts';
import type { Graph } from './load-graph.ts';
import { barsOf, type Chain, type ChainRun, type ChainStates, type Span } from './rows.ts';
import { ChainState } from './run-state.tsx';

/** If a chain has more jobs than this, those that had no effect on its end are hidden at first. */
const fewJobs = 40;

interface Props {
  readonly jobs: Graph['jobs'];
  readonly chain: Chain | undefined;
  readonly states: ChainStates;
  /** The jobs that the search has found. Null without a search. */
  readonly found: readonly string[] | null;
}

/** One row for each job: its result and its times in the selected run of the chain. */
export function JobRows(props: Props) {
  const { jobs, chain, found } = props;
  const [isWhole, setWhole] = useState(false);
  // The selected run can contain jobs that have left the chain since then.
  const names = [...new Set([...placesOf([...jobs.values()]).keys(), ...(chain?.runs ?? []).map(({ job }) => job)])];
  const runsOf = (job: string): readonly ChainRun[] => chain?.runs.filter((run) => run.job === job) ?? [];
  const isPlain = (job: string): boolean =>
    runsOf(job).length > 0 && runsOf(job).every(({ state, critical }) => state === 'succeeded' && !critical);
  const usual = isWhole || names.length <= fewJobs ? names : names.filter((job) => !isPlain(job));
  const shown = found === null ? usual : names.filter((job) => found.includes(job));
  if (shown.length === 0 && found !== null)
    return (
      <section className="card">
        <Nothing icon="search" title="No job of this chain has such a name" />
      </section>
    );
  return (
    <section className="card chain-run" aria-label="Jobs of the chain">
      {chain !== undefined && (
        <div className="chain-axis">
          <TimeAxis fromMs={Date.parse(chain.from)} toMs={Math.max(Date.parse(chain.to), Date.parse(chain.from) + 1)} />
        </div>
      )}
      <ol>
        {shown.map((job) => (
          <Row key={job} {...props} job={job} runs={runsOf(job)} />
        ))}
      </ol>
      {found === null && shown.length < names.length && (
        <button className="button" type="button" onClick={() => setWhole(true)}>
          Show {(names.length - shown.length).toLocaleString(locale)} more successful jobs
        </button>
      )}
    </section>
  );
}

function Row({ jobs, chain, states, job, runs }: Props & { readonly job: string; readonly runs: readonly ChainRun[] }) {
  const linked = jobs.get(job);
  const last = runs.at(-1);
  const clusterZone = useClusterZone();
  const schedule = linked && [scheduleWords(linked.job), zoneLabel(linked.job, clusterZone)].filter(Boolean).join(', ');
  const when = linked && (linked.parents.length === 0 ? schedule : afterWords(linked.job));
  const isBlocked = chain?.not_repeated.some((one) => one.job === job && one.state === 'blocked');
  return (
    <li className={last?.critical ? 'critical' : undefined}>
      <div className="chain-job">
        <ChainState job={job} states={states} />
        <Link className="one-line" href={last?.execution === undefined ? jobPath(job) : runPath(job, last.execution)}>
          {job}
        </Link>
        <span className="quiet small one-line" title={when}>
          {when}
        </span>
      </div>
      <div className="track" aria-hidden="true">
        {chain && runs.map((run) => <Bars key={run.run ?? ''} chain={chain} run={run} />)}
      </div>
      <p className={last?.late_ms === undefined ? 'note quiet' : 'note late'}>
        {last && (isBlocked ? 'Blocked' : noteOf(last, linked))}
      </p>
    </li>
  );
}

function noteOf(run: ChainRun, job: GraphJob | undefined): string {
  const { state, late_ms: lateMs, delay, reason, started_at: started, ended_at: ended, repeats } = run;
  if (state === 'not_started') return `Didn't run: ${reason}`;
  if (run.marked_by !== undefined) return markedWords(run.marked_by);
  if (lateMs !== undefined) return `${roughly(lateMs)} late: ${delay}`;
  const expected = ended === undefined ? job?.expected : null;
  if (started === undefined) return expected ? `Starts around ${timeOfDay(expected.beginsMs)}` : (reason ?? '');
  const start = `${repeats === undefined ? '' : 'Rerun at '}${timeOfDay(started)}`;
  if (ended !== undefined) return `${start}, ${shownRun({ ...run, state }).took}`;
  return reason ?? (expected ? `${start}, ends around ${timeOfDay(expected.endsMs)}` : start);
}

function Bars({ chain, run }: { readonly chain: Chain; readonly run: ChainRun }) {
  const nowMs = useNow(run.state === 'running' ? 1_000 : 60_000);
  const bars = barsOf(chain, run, nowMs);
  const bar = (className: string, span: Span | null) =>
    span !== null && (
      <span
        className={className}
        style={{ left: `${span.from * 100}%`, width: `${Math.max(0, span.to - span.from) * 100}%` }}
      />
    );
  return (
    <>
      {bar('wait', bars.wait)}
      {bar(`is-${run.state}`, bars.run)}
      {bar('excess', bars.excess)}
    </>
  );
}

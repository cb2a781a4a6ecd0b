import { useRef, useState } from 'react';
import { Link } from 'wouter';
import { useLiveQuery } from '../../../api/live.ts';
import { type NotStarted, startRerun } from '../../../api/reruns.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { State } from '../../../components/state.tsx';
import { TimeAxis } from '../../../components/time-axis.tsx';
import { useNow } from '../../../components/use-now.ts';
import { useTitle } from '../../../components/use-title.ts';
import { duration, roughly } from '../../../format/duration.ts';
import { locale } from '../../../format/formats.ts';
import { jobPath, runPath } from '../../../format/job-state.ts';
import { timeOfDay, whenWords } from '../../../format/time-of-day.ts';
import { ownZone } from '../../../format/zone.ts';
import { askToRerun } from '../../reruns/rerun-plan.tsx';
import { barsOf, type Chain, type ChainRun, canRerun, notableRuns, type Span, stateOf } from './rows.ts';

/** All runs that have triggered each other, on one time axis. */
export default function ChainPage({ params: { run } }: { readonly params: { readonly run: string } }) {
  const [areAllShown, showAll] = useState(false);
  const [refused, setRefused] = useState<NotStarted | null>(null);
  const names = useRef<ReadonlySet<string>>(new Set());
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/runs/{run}/chain',
    { timezone: ownZone },
    {
      path: { run },
      concerns: ({ topic, job = '' }) => topic !== 'job' && names.current.has(job),
    },
  );
  const chain = answer?.body;
  names.current = new Set(chain?.runs.map(({ job }) => job));
  const title = chain === undefined ? 'Chain' : `Chain of ${chain.runs[0]?.job}`;
  useTitle(title);
  const rerun = ({ job, scheduled_at }: ChainRun): void =>
    askToRerun([{ job, scheduled_at }], () => {
      void startRerun([{ job, scheduled_at }]).then((problem) => {
        setRefused(problem);
        renew();
      });
    });
  if (chain === undefined) {
    return error === null ? null : (
      <Notice isBad title={error.status === 404 ? 'Run not found.' : "Couldn't load the chain."}>
        {error.message}
      </Notice>
    );
  }
  const shown = areAllShown ? chain.runs : notableRuns(chain.runs);
  const hidden = chain.runs.length - shown.length;
  return (
    <>
      <div className="head">
        <h1>{title}</h1>
        <span className="quiet">{whenWords(Date.parse(chain.from))}</span>
      </div>
      {refused !== null && (
        <Notice isBad title={refused.title} action={{ label: 'Close', run: () => setRefused(null) }}>
          {refused.reason}
        </Notice>
      )}
      <section className="panel chain-run">
        <p className="answer">{chain.answer}</p>
        <ol>
          {shown.map((one) => (
            <Row key={one.run ?? one.job} chain={chain} run={one} rerun={rerun} />
          ))}
        </ol>
        <div className="chain-axis">
          <TimeAxis fromMs={Date.parse(chain.from)} toMs={Math.max(Date.parse(chain.to), Date.parse(chain.from) + 1)} />
        </div>
        {hidden > 0 && (
          <button className="button low" type="button" onClick={() => showAll(true)}>
            Show {hidden.toLocaleString(locale)} more successful runs
          </button>
        )}
        {!chain.complete && (
          <p className="quiet">The chain has more runs. Only {chain.runs.length.toLocaleString(locale)} are shown.</p>
        )}
      </section>
    </>
  );
}

interface RowProps {
  readonly chain: Chain;
  readonly run: ChainRun;
  readonly rerun: (run: ChainRun) => void;
}

function Row({ chain, run, rerun }: RowProps) {
  const { job, execution, late_ms: lateMs, reason } = run;
  const parents = [...new Set(run.after.flatMap((at) => chain.runs[at]?.job ?? []))];
  return (
    <li className={run.critical ? 'critical' : undefined}>
      <div className="name">
        <State state={stateOf(run)} iconOnly {...(run.state === 'not_started' ? { label: 'Not started' } : {})} />
        <Link className="one-line" href={execution === undefined ? jobPath(job) : runPath(job, execution)} title={job}>
          {job}
        </Link>
        {parents.length > 0 && (
          <span className="quiet small one-line" title={parents.join(', ')}>
            {run.repeats === undefined ? `after ${parents.join(', ')}` : 'rerun'}
          </span>
        )}
      </div>
      <Track chain={chain} run={run} />
      <div className="note">
        {lateMs === undefined ? (
          <span className="quiet">{reason ?? timesOf(run)}</span>
        ) : (
          <span className="late" title={run.delay}>
            {roughly(lateMs)} late: {run.delay}
          </span>
        )}
        {canRerun(chain.runs, run) && (
          <ActionButton needs="runner" job={job} className="button low" onClick={() => rerun(run)}>
            <Icon name="run" />
            Rerun from here
          </ActionButton>
        )}
      </div>
    </li>
  );
}

function timesOf({ started_at: started, ended_at: ended }: ChainRun): string {
  if (started === undefined) return '';
  const startMs = Date.parse(started);
  return `${timeOfDay(startMs)}${ended === undefined ? '' : `, ${duration(Date.parse(ended) - startMs)}`}`;
}

function Track({ chain, run }: Omit<RowProps, 'rerun'>) {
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
    <div className="track" aria-hidden="true">
      {bar('wait', bars.wait)}
      {bar(`is-${stateOf(run)}`, bars.run)}
      {bar('excess', bars.excess)}
    </div>
  );
}

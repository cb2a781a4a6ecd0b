import { Link } from 'wouter';
import type { RecentExecution, WaitingExecution } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Nothing } from '../../../components/nothing.tsx';
import { Notice } from '../../../components/notice.tsx';
import { State } from '../../../components/state.tsx';
import { askToStop, StopWaiting } from '../../../components/stop-run.tsx';
import { useNow } from '../../../components/use-now.ts';
import { roughly } from '../../../format/duration.ts';
import { percent } from '../../../format/formats.ts';
import { explanationPath, runPath } from '../../../format/job-state.ts';
import { withKey } from '../../../format/planned-run.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { waitingSentence } from '../../../format/waiting.ts';
import { Pages, pageLength } from './pages.tsx';
import { RunTable } from './run-table.tsx';
import type { Scope } from './view.ts';

interface Props {
  readonly state: 'running' | 'waiting';
  readonly scope: Scope;
  readonly page: number;
  readonly show: (page: number) => void;
}

/**
 * Lists the running attempts, or the waiting ones and the reasons why they wait. Running attempts are sorted by
 * their start, oldest first, because old ones may be stuck.
 */
export function ActiveRuns({ state, scope, page, show }: Props) {
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/executions',
    {
      state,
      _start: page * pageLength,
      _end: (page + 1) * pageLength,
      ...(state === 'running' ? { _order: 'ASC' } : {}),
      ...scope,
    },
    { concerns: ({ topic }) => topic === 'execution' || topic === 'launch' || topic === 'job' },
  );
  const rows = answer?.body ?? [];
  const total = answer?.total ?? 0;
  return (
    <>
      {error !== null && (
        <Notice isBad title="Couldn't load the runs." action={{ label: 'Try again', run: renew }}>
          {error.message}
        </Notice>
      )}
      {answer !== undefined && total === 0 && (
        <Nothing icon="runs" title={state === 'running' ? 'No active runs' : 'No waiting runs'} />
      )}
      {rows.length > 0 && (
        <RunTable sort={null}>
          {rows.map((row) => {
            if ('started_at' in row) return <RunningRow key={row.id} run={row} />;
            if (row.state !== 'waiting') return null;
            const { job_name: job, scheduled_at: at, attempt, node_name: node = '' } = row;
            return <WaitingRow key={`${job} ${at} ${row.run} ${attempt} ${node}`} run={row} />;
          })}
        </RunTable>
      )}
      <Pages page={page} total={total} show={show} />
    </>
  );
}

function RunningRow({ run }: { readonly run: RecentExecution }) {
  const { id, job_name: job, owner = '', started_at: startedAt, scheduled_at: at, usual_ms: usualMs = null } = run;
  const ranMs = Math.max(1_000, useNow(1_000) - Date.parse(startedAt));
  return (
    <tr data-row>
      <td className="cell-job name one-line">
        <Link href={runPath(job, id)}>{job}</Link>
      </td>
      <td className="cell-result">
        <State state="running" />
      </td>
      <td className="cell-time">{timeOfDay(at)}</td>
      <td className="quiet only-broad">{run.node_name}</td>
      <td className="quiet number only-desk">{roughly(Math.floor(ranMs / 1_000) * 1_000)}</td>
      <td className="one-line why" title={run.waiting_for}>
        {withKey(run, run.waiting_for ?? (usualMs === null ? '' : progressWords(ranMs / Math.max(usualMs, 1))))}
      </td>
      <td className="quiet only-desk one-line">{owner}</td>
      <td className="only-wide number">
        <ActionButton of={run} action="stop" className="row-button link" onClick={() => askToStop(run)}>
          Stop…
        </ActionButton>
      </td>
    </tr>
  );
}

const progressWords = (share: number): string =>
  share > 1 ? 'Longer than usual' : `${percent(share).replace('%', ' %')} of the usual duration`;

function WaitingRow({ run }: { readonly run: WaitingExecution }) {
  const { job_name: job, owner = '', scheduled_at: at, due_at: dueAt, attempts } = run;
  const hasTime = attempts !== undefined || run.waits_for === 'hours';
  const later = !hasTime && Date.parse(dueAt) > Date.now() ? `, at ${timeOfDay(dueAt)}` : '';
  const why = withKey(run, `${waitingSentence(run)}${later}`);
  return (
    <tr data-row>
      <td className="cell-job name one-line">
        <Link href={explanationPath(job, at, run.key)}>{job}</Link>
      </td>
      <td className="cell-result">
        <State state="waiting" />
      </td>
      <td className="cell-time">{timeOfDay(at)}</td>
      <td className="quiet only-broad">{run.node_name}</td>
      <td className="quiet number only-desk">–</td>
      <td className="one-line why" title={why}>
        {why}
      </td>
      <td className="quiet only-desk one-line">{owner}</td>
      <td className="only-wide number">
        <StopWaiting run={run} className="row-button link" />
      </td>
    </tr>
  );
}

import { memo, useDeferredValue, useEffect, useRef } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Nothing } from '../../../components/nothing.tsx';
import { Params } from '../../../components/params.tsx';
import { roughly } from '../../../format/duration.ts';
import { repetitionWords } from '../../../format/follow-up.ts';
import { locale } from '../../../format/formats.ts';
import { runPath, whyPath } from '../../../format/job-state.ts';
import { withKey } from '../../../format/planned-run.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { triggerWords } from '../../../format/trigger.ts';
import { Pages, pageLength } from './pages.tsx';
import { RunState, reasonOf } from './run-result.tsx';
import { RunTable } from './run-table.tsx';
import { countRuns, type RunSummary } from './summary.ts';
import { scopeOf, type View, type ViewChange } from './view.ts';
import { ViewLink } from './view-link.tsx';

type Run = Operations['GET /v1/runs']['answer'][number];
type Status = Run['status'];

interface Props {
  readonly summary: RunSummary;
  readonly view: View;
  readonly change: (change: ViewChange) => void;
  readonly team: string;
}

const unsuccessful = ['failed', 'recovered', 'stopped', 'missed'] as const satisfies readonly Status[];

const statusesOf = (result: View['result']): readonly Status[] => {
  if (result === 'all' || result === 'running' || result === 'waiting') return [];
  return result === null ? unsuccessful : [result];
};

/** Words that follow the number of runs, as in "12 runs missed". */
const shownWords = {
  all: ' in all',
  succeeded: ' succeeded',
  failed: ' that failed, and were not repeated',
  recovered: ' that were repeated',
  stopped: ' stopped',
  missed: ' that were missed or blocked, and were not repeated',
  skipped: ' skipped',
  running: '',
  waiting: '',
} as const satisfies Record<NonNullable<View['result']>, string>;

/**
 * Lists the runs of the period. If a part of the period is selected on the chart, only the runs of that part are
 * listed.
 */
export function RunList({ summary, view, change, team }: Props) {
  const { period, selected, result, sort, isReversed, page } = view;
  const { fromMs, toMs } = selected ?? period;
  const statuses = statusesOf(result);
  const isDescending = (sort === 'scheduled_at') !== isReversed;
  const {
    answer: latest,
    error,
    renew,
  } = useLiveQuery(
    'GET /v1/runs',
    {
      from: new Date(fromMs).toISOString(),
      to: new Date(toMs).toISOString(),
      _sort: sort,
      _order: isDescending ? 'DESC' : 'ASC',
      _start: page * pageLength,
      _end: (page + 1) * pageLength,
      ...(statuses.length === 0 ? {} : { status: statuses.join(',') }),
      ...scopeOf(view, team),
    },
    {
      concerns: ({ topic, type }) => (topic === 'execution' || topic === 'launch') && type !== 'started',
      restMs: 3_000,
    },
  );
  // The server creates the summary and this list from the same report. So when a new summary has arrived, the list is
  // loaded again.
  const listed = useRef(summary);
  useEffect(() => {
    if (listed.current !== summary) renew();
    listed.current = summary;
  }, [summary, renew]);
  // After a click on a filter or a heading, the rows are replaced when the click has been painted.
  const answer = useDeferredValue(latest);
  const rows = answer?.body ?? [];
  const hasParams = rows.some(({ params = {} }) => Object.keys(params).length > 0);
  const total = answer?.total ?? 0;
  const { all } = countRuns(summary, selected);
  return (
    <>
      {error !== null && (
        <p className="card-foot failed" role="alert">
          {error.message}
        </p>
      )}
      {answer !== undefined && total === 0 && (
        <Nothing
          icon="runs"
          title={
            all === 0
              ? 'No runs in this range'
              : view.result === null
                ? 'No run has failed or was missed'
                : 'No such runs'
          }
          action={
            all > 0 && (
              <ViewLink className="button" result="all">
                Show all runs
              </ViewLink>
            )
          }
        />
      )}
      {rows.length > 0 && (
        <RunTable hasParams={hasParams} sort={sort} isDescending={isDescending} sortBy={(one) => change({ sort: one })}>
          {rows.map((run) => (
            <Row key={`${run.job} ${run.scheduled_at} ${run.execution ?? ''}`} run={run} hasParams={hasParams} />
          ))}
        </RunTable>
      )}
      {total > 0 && (
        <p className="card-foot">
          {total > rows.length && `${rows.length} of `}
          {total.toLocaleString(locale)}
          {result === 'all' && total < all && ' latest'}
          {result === null ? ' that did not succeed' : shownWords[result]}
        </p>
      )}
      <Pages page={page} total={total} show={(one) => change({ page: one })} />
    </>
  );
}

interface RowProps {
  readonly run: Run;
  readonly hasParams: boolean;
}

const Row = memo(function Row({ run, hasParams }: RowProps) {
  const { job, owner, scheduled_at: at, execution } = run;
  const reason = [run.started_by ? triggerWords(run) : '', reasonOf(run)].filter((part) => part !== '').join(': ');
  const repetition = repetitionWords(run);
  const why = withKey(run, [reason, repetition].filter((text) => text !== '').join('. '));
  return (
    <tr data-row>
      <td className="cell-job name one-line">
        <Link href={execution === undefined ? whyPath(job, at) : runPath(job, execution)}>{job}</Link>
      </td>
      <td className="cell-result">
        <RunState run={run} />
      </td>
      <td className="cell-time">{minuteWords(at)}</td>
      {hasParams && (
        <td className="cell-params">
          <Params params={run.params} />
        </td>
      )}
      <td className="quiet only-broad">{run.node}</td>
      <td className="quiet number only-desk">{shownRun({ ...run, state: run.result }, roughly).took || '–'}</td>
      <td className="one-line why" title={why}>
        {why}
      </td>
      <td className="quiet only-desk one-line">{owner}</td>
    </tr>
  );
});

import { useDeferredValue, useEffect } from 'react';
import { expiredBefore } from '../../../../state/runs/explanations/incomplete-periods.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Loading } from '../../../components/loading.tsx';
import { Notice } from '../../../components/notice.tsx';
import { useNow } from '../../../components/use-now.ts';
import { useRowKeys } from '../../../components/use-row-keys.ts';
import { useTeam } from '../../../components/use-team.ts';
import { useTitle } from '../../../components/use-title.ts';
import { countText } from '../../../format/formats.ts';
import { minuteWords, whenWords } from '../../../format/time-of-day.ts';
import { ActivityLink } from '../../access/activity/link.tsx';
import { ActiveRuns } from './active-runs.tsx';
import { CopyLink } from './copy-link.tsx';
import { Figures } from './figures.tsx';
import { Filters } from './filters.tsx';
import { FoundOutputs } from './output-search.tsx';
import { Queues } from './queues.tsx';
import { ResultTabs } from './result-tabs.tsx';
import { RunChart } from './run-chart.tsx';
import { RunList } from './run-list.tsx';
import type { RunSummary } from './summary.ts';
import { Teams } from './teams.tsx';
import { activeStateOf, scopeOf, useView, type View, type ViewChange } from './view.ts';

/** Minimum time between a response and the next request for the summary, in ms. */
const restMs = 3_000;

const timeOf = (atMs: number): string => new Date(atMs).toISOString();

/** Shows how the runs of a period ended. */
export default function RunsPage() {
  useTitle('Runs');
  useRowKeys();
  const [view, change] = useView(useNow(15_000));
  const [team] = useTeam();
  const { period } = view;
  const isSearch = view.find !== '';
  const scope = scopeOf(view, team);
  const query = { from: timeOf(period.fromMs), to: timeOf(period.toMs), ...scope };
  const summary = useLiveQuery('GET /v1/runs/summary', query, {
    concerns: ({ topic, type }) => (topic === 'execution' || topic === 'launch') && type !== 'started',
    restMs,
    isOff: isSearch,
  });
  const { answer, error, renew } = summary;
  // If there are many jobs, the server caches the summary for some seconds. If the response was outdated, the summary
  // is requested again.
  useEffect(() => {
    if (answer?.body.is_current !== false) return undefined;
    const timer = setTimeout(renew, restMs);
    return () => clearTimeout(timer);
  }, [answer, renew]);
  return (
    <>
      <div className="head">
        <h1>Runs</h1>
        <span className="quiet">
          {minuteWords(period.fromMs)} to {minuteWords(period.toMs).replace('Today', 'today')}
        </span>
        <span className="push" />
        <ActivityLink />
        <CopyLink view={view} />
      </div>
      <Filters view={view} change={change} />
      <Queues team={team} />
      {isSearch ? (
        <FoundOutputs
          key={JSON.stringify([view.find, view.selected ?? period, scope])}
          text={view.find}
          period={view.selected ?? period}
          scope={scope}
        />
      ) : (
        <>
          {error !== null && (
            <Notice isBad title="Couldn't load the runs." action={{ label: 'Try again', run: renew }}>
              {error.message}
            </Notice>
          )}
          {answer === undefined && error === null && <Loading />}
          {(answer !== undefined || error !== null) && (
            <Report
              summary={error?.status === 404 ? undefined : answer?.body}
              view={view}
              change={change}
              team={team}
            />
          )}
        </>
      )}
    </>
  );
}

interface ReportProps {
  /** Undefined if it couldn't be loaded. The active runs don't depend on it. */
  readonly summary: RunSummary | undefined;
  readonly view: View;
  readonly change: (change: ViewChange) => void;
  readonly team: string;
}

function Report({ summary, view, change, team }: ReportProps) {
  // The tables take longest to render, so the figures and the chart appear before them.
  const isWhole = useDeferredValue(true, false);
  const active = activeStateOf(view);
  const scope = scopeOf(view, team);
  return (
    <>
      {summary !== undefined && (
        <>
          <Gaps summary={summary} />
          <div className="card flush">
            <Figures summary={summary} />
            <RunChart summary={summary} selected={view.selected} onSelect={(selected) => change({ selected })} />
          </div>
        </>
      )}
      {isWhole && (
        <section className="card flush" id="runs" aria-labelledby="runs-title">
          <ResultTabs summary={summary} scope={scope} view={view} change={change} />
          {active !== null && (
            <ActiveRuns state={active} scope={scope} page={view.page} show={(page) => change({ page })} />
          )}
          {active === null && summary !== undefined && (
            <RunList summary={summary} view={view} change={change} team={team} />
          )}
        </section>
      )}
      {isWhole && summary !== undefined && <Teams teams={summary.teams} />}
    </>
  );
}

/** Says which runs are missing, because they are no longer stored. */
function Gaps({ summary }: { readonly summary: RunSummary }) {
  const [since, jobs] = [expiredBefore(summary), summary.incomplete_jobs];
  if (since === null && jobs === 0) return null;
  const earlier = since === null ? '' : `Runs before ${whenWords(Date.parse(since))} are no longer stored.`;
  const some = jobs === 0 ? '' : `Some runs of ${countText(jobs, 'job')} are no longer stored.`;
  return <Notice title="Incomplete:">{[earlier, some].filter((text) => text !== '').join(' ')}</Notice>;
}

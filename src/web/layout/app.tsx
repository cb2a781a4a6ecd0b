import type { Query } from '@tanstack/react-query';
import { useQueryClient } from '@tanstack/react-query';
import { lazy, Suspense, useCallback, useSyncExternalStore } from 'react';
import { Redirect, Route, Switch, useLocation } from 'wouter';
import { ApiError, isTemporary } from '../api/client.ts';
import { useConnection } from '../api/live.ts';
import { Notice } from '../components/notice.tsx';
import { ObstacleQuestion } from '../components/run-obstacles.tsx';
import { StopRunDialog } from '../components/stop-run.tsx';
import { useNow } from '../components/use-now.ts';
import { duration } from '../format/duration.ts';
import { Jobs } from '../pages/jobs/list/jobs.tsx';
import { Pauses } from '../pages/pauses/pauses.tsx';
import { RerunDialog } from '../pages/reruns/dialog.tsx';
import { FailedNodesDialog } from '../pages/reruns/failed-nodes.tsx';
import { ErrorBoundary } from './error-boundary.tsx';
import { OpenNotice, Session } from './session.tsx';
import { Shortcuts } from './shortcuts.tsx';
import { Top } from './top.tsx';

const ActivityPage = lazy(() => import('../pages/access/activity/activity.tsx'));
const EditJob = lazy(() => import('../pages/jobs/edit/edit.tsx'));
const ImportPage = lazy(() => import('../pages/jobs/import/import.tsx'));
const ChainPage = lazy(() => import('../pages/runs/chain/chain.tsx'));
const NightsPage = lazy(() => import('../pages/runs/nights/nights.tsx'));
const ComparePage = lazy(() => import('../pages/runs/compare/compare.tsx'));
const JobPage = lazy(() => import('../pages/jobs/job/job.tsx'));
const RunPage = lazy(() => import('../pages/runs/run/run.tsx'));
const WhyPage = lazy(() => import('../pages/runs/why/why.tsx'));
const ProblemsPage = lazy(() => import('../pages/problems/page.tsx'));
const ProblemPage = lazy(() => import('../pages/problems/problem-page.tsx'));
const RunsPage = lazy(() => import('../pages/runs/list/runs.tsx'));
const SchedulePage = lazy(() => import('../pages/schedules/schedule.tsx'));
const CrontabsPage = lazy(() => import('../pages/crontabs/crontabs.tsx'));
const DocsPage = lazy(() => import('../pages/docs/docs.tsx'));
const Settings = lazy(() => import('../pages/settings/settings.tsx'));
const NodePage = lazy(() => import('../pages/nodes/node.tsx'));
const NodesPage = lazy(() => import('../pages/nodes/nodes.tsx'));

/** Renders the page for the current address, together with the parts that all pages have in common. */
export function App() {
  const [location] = useLocation();
  return (
    <Session>
      <Top />
      <ErrorBoundary>
        <Pauses />
        <Shortcuts />
        <StopRunDialog />
        <RerunDialog />
        <FailedNodesDialog />
        <ObstacleQuestion />
      </ErrorBoundary>
      <main id="main" tabIndex={-1}>
        <OpenNotice />
        <OfflineNotice />
        <IncompleteNotice />
        <ErrorBoundary key={location}>
          <Suspense fallback={null}>
            <Switch>
              <Route path="/jobs" component={Jobs} />
              <Route path="/new" component={EditJob} />
              <Route path="/import" component={ImportPage} />
              <Route path="/jobs/:name/edit" component={EditJob} />
              <Route path="/jobs/:name/runs/:execution/compare" component={ComparePage} />
              <Route path="/jobs/:name/runs/:execution" component={RunPage} />
              <Route path="/jobs/:name/planned-runs/:key" component={RunPage} />
              <Route path="/jobs/:name/why" component={WhyPage} />
              <Route path="/jobs/:name" component={JobPage} />
              <Route path="/jobs/:name/chain" component={ChainPage} />
              <Route path="/jobs/:name/nights" component={NightsPage} />
              <Route path="/activity" component={ActivityPage} />
              <Route path="/chains/:run" component={ChainPage} />
              <Route path="/problems" component={ProblemsPage} />
              <Route path="/problems/:id" component={ProblemPage} />
              <Route path="/runs" component={RunsPage} />
              <Route path="/schedule" component={SchedulePage} />
              <Route path="/nodes" component={NodesPage} />
              <Route path="/nodes/:name" component={NodePage} />
              <Route path="/crontabs" component={CrontabsPage} />
              <Route path="/settings" component={Settings} />
              <Route path="/docs">
                <Redirect to="/docs/README" replace />
              </Route>
              <Route path="/docs/*" component={DocsPage} />
              <Route path="/">
                <Redirect to="/jobs" replace />
              </Route>
              <Route>
                <div className="head">
                  <h1>Page not found</h1>
                </div>
              </Route>
            </Switch>
          </Suspense>
        </ErrorBoundary>
      </main>
    </Session>
  );
}

/** If the connection is lost for a shorter time than this, only the top bar shows it. */
const quietMs = 5_000;

/** Shows how old the displayed data is while the connection is lost. */
function OfflineNotice() {
  const connection = useConnection();
  const nowMs = useNow(1_000);
  if (connection.state !== 'offline' || nowMs - connection.sinceMs < quietMs) return null;
  return (
    <Notice isBad title={`No connection for ${duration(nowMs - connection.sinceMs)}.`}>
      This page is out of date. It reconnects automatically.
    </Notice>
  );
}

/** Errors with which the server answers a question, such as whether a job exists, are up to the page. Dialogs show their own. */
const isMissing = ({ state: { error }, queryKey }: Query): boolean =>
  error instanceof ApiError &&
  (isTemporary(error) || error.status === 429) &&
  !error.code.includes('leader') &&
  queryKey[0] !== 'plan';

/** Says that something is left out because its request has failed. A page's own message hides this one. */
function IncompleteNotice() {
  const client = useQueryClient();
  const cache = client.getQueryCache();
  const failed = { type: 'active', predicate: isMissing } as const;
  const subscribe = useCallback(
    (changed: () => void) =>
      cache.subscribe(({ type }) => {
        if (type === 'updated' || type === 'removed' || type === 'observerRemoved') queueMicrotask(changed);
      }),
    [cache],
  );
  const error = useSyncExternalStore(
    subscribe,
    () => cache.getAll().find((query) => isMissing(query) && query.isActive())?.state.error,
  );
  if (useConnection().state === 'offline' || error == null) return null;
  return (
    <div className="incomplete">
      <Notice
        isBad
        title="This page is incomplete."
        action={{ label: 'Try again', run: () => void client.refetchQueries(failed) }}
      >
        {error.message}
      </Notice>
    </div>
  );
}

import { useQuery } from '@tanstack/react-query';
import { Link, useLocation, useSearchParams } from 'wouter';
import type { Comparison } from '../../../../../dist/api-types.d.ts';
import { type ApiError, request } from '../../../api/client.ts';
import { useAllows } from '../../../api/offers.ts';
import { Crumbs } from '../../../components/crumbs.tsx';
import { settingsTitle } from '../../../components/diff.tsx';
import { Notice } from '../../../components/notice.tsx';
import { State } from '../../../components/state.tsx';
import { usePathNames } from '../../../components/use-path-names.ts';
import { useTitle } from '../../../components/use-title.ts';
import { activityPath, jobPath, runPath } from '../../../format/job-state.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { RerunRun } from '../run/rerun-run.tsx';
import { Facts } from './facts.tsx';
import { OutputPair } from './output-pair.tsx';

/** Compares a run with an earlier successful one, to find out what was different this time. */
export default function ComparePage() {
  const { name = '', execution = '' } = usePathNames();
  useTitle(`Comparison of ${name}`);
  const [parameters, setParameters] = useSearchParams();
  const [other, withTimes] = [parameters.get('with'), parameters.has('times')];
  const { data, error } = useQuery<Comparison, ApiError>({
    queryKey: ['comparison', name, execution, other, withTimes],
    queryFn: async ({ signal }) => {
      const query = { ...(other === null ? {} : { with: other }), ...(withTimes ? { times: true } : {}) };
      const path = { job: name, execution };
      return (await request('GET /v1/jobs/{job}/executions/{execution}/comparison', { path, query, signal })).body;
    },
    placeholderData: (before) => before,
  });
  if (data === undefined) {
    if (error === null) return null;
    return (
      <Notice isBad={error.status !== 404} isPage title="Can't compare this run.">
        {error.message}{' '}
        <Link className="link" href={runPath(name, execution)}>
          View run
        </Link>
      </Notice>
    );
  }
  const { run } = data;

  return (
    <>
      <Crumbs
        above={[
          ['Runs', '/runs'],
          [name, jobPath(name)],
          [shownRun(run).due, runPath(name, run.id)],
        ]}
        here="Compare"
      />
      <div className="job-head">
        <div>
          <h1>
            <Link className="one-line" href={jobPath(name)}>
              {name}
            </Link>
            <State state={shownRun(run).state} />
          </h1>
          <p className="quiet">Compared with {other === null ? 'the last successful run before it' : 'another run'}</p>
        </div>
        <span className="push only-wide" />
        <Link className="button" href={runPath(name, run.id)}>
          View run
        </Link>
        <RerunRun run={run} className="button" />
      </div>
      <Suspicion comparison={data} />
      <Facts comparison={data} />
      <OutputPair
        lines={data.output}
        withTimes={withTimes}
        setWithTimes={(next) =>
          setParameters(
            (before) => {
              const after = new URLSearchParams(before);
              if (next) after.set('times', '');
              else after.delete('times');
              return after;
            },
            { replace: true },
          )
        }
      />
    </>
  );
}

/** Shows the most likely cause of the problem. */
function Suspicion({ comparison: { run, good, settings, changed_by: changes } }: { readonly comparison: Comparison }) {
  const [, navigate] = useLocation();
  const mayRestore = useAllows(run.job_name, 'edit');
  const [latest] = changes;
  const oldest = changes.at(-1);
  const isSameNode = run.node_name === good.node_name;
  if (latest !== undefined && oldest !== undefined && settings.length > 0) {
    const history = `${activityPath(run.job_name)}&before=${encodeURIComponent(oldest.id)}`;
    const when = minuteWords(latest.at).replace('Today', 'today');
    const isOlder = Date.parse(good.started_at) < Date.parse(run.started_at);
    return (
      <Notice
        title={`The ${changedWords(settings)} changed between these runs.`}
        {...(isOlder && mayRestore
          ? { action: { label: 'Restore previous version', run: () => navigate(history) } }
          : {})}
      >
        Changed {latest.who === 'local' ? '' : `by ${latest.who}, `}
        {when}.{' '}
        {isSameNode
          ? 'Both runs used the same node.'
          : `The nodes were also different: ${run.node_name} instead of ${good.node_name}.`}
      </Notice>
    );
  }
  if (isSameNode) return null;
  return (
    <Notice title="The runs used different nodes.">
      {run.node_name} instead of {good.node_name}. The job definition is the same.
    </Notice>
  );
}

/** Names the changed settings, for example "command" or "retries and timeout". */
function changedWords(settings: Comparison['settings']): string {
  const isSwitch = settings.length === 1 && settings[0]?.key === 'disabled';
  return isSwitch ? 'settings' : settingsTitle(settings).toLowerCase();
}

import type { ReactNode } from 'react';
import { Link } from 'wouter';
import type { Job, JobChange, RecentExecution } from '../../../../../dist/api-types.d.ts';
import { defaultExpectCode } from '../../../../state/jobs/definition/http-config.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { type Fact, Facts } from '../../../components/facts.tsx';
import { Params } from '../../../components/params.tsx';
import { Progress } from '../../../components/progress.tsx';
import { State } from '../../../components/state.tsx';
import { useNow } from '../../../components/use-now.ts';
import { bytes, memory } from '../../../format/bytes.ts';
import { duration } from '../../../format/duration.ts';
import { placeWords } from '../../../format/elsewhere.ts';
import { capital, percent } from '../../../format/formats.ts';
import { statusWords } from '../../../format/http-status.ts';
import { activityPath, jobChainPath, plannedRunPath, runPath, whyPath } from '../../../format/job-state.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { minuteWords, timeOfDay, whenWords } from '../../../format/time-of-day.ts';
import { triggerWords } from '../../../format/trigger.ts';
import { Attempts } from './attempts.tsx';
import { LaterSteps } from './later-steps.tsx';
import { lastGood, type RunProps } from './outcome.tsx';
import { StoredOutput } from './stored-output.tsx';

/**
 * The column next to the log. It shows how the job was started and with which settings, and which jobs run after it.
 */
export function Side({ run, runs, children }: RunProps & { readonly children: ReactNode }) {
  const { job_name: name } = run;
  const path = { job: name };
  const concerns = ({ job, topic }: { readonly job?: string; readonly topic: string }): boolean =>
    topic === 'job' && job === name;
  const job = useLiveQuery('GET /v1/jobs/{job}', {}, { path, concerns }).answer?.body;
  const changes = useLiveQuery('GET /v1/jobs/{job}/changes', {}, { path, concerns }).answer?.body;
  return (
    <div className="stack side">
      {run.state === 'running' && <HowFar run={run} />}
      {children}
      <Attempts run={run} runs={runs} />
      {run.values?.http_status !== undefined && <Response run={run} status={run.values.http_status} job={job} />}
      <Details run={run} job={job} changes={changes} />
      {run.state !== 'running' && job?.processors?.s3 !== undefined && <StoredOutput job={name} execution={run.id} />}
      {run.pod !== undefined && <Pod pod={run.pod} />}
      {job !== undefined && isLinked(job) && <Chain run={run} hasChildren={(job.dependent_jobs ?? []).length > 0} />}
      <LastGood run={run} runs={runs} />
    </div>
  );
}

/** Shows the progress of a run, based on its usual duration. */
function HowFar({ run: { started_at: started, usual_ms: usualMs = null } }: Pick<RunProps, 'run'>) {
  const nowMs = useNow(1_000);
  if (usualMs === null) return null;
  const startedMs = Date.parse(started);
  const share = (nowMs - startedMs) / Math.max(usualMs, 1);
  const words = share > 1 ? 'Longer than usual' : `Ends around ${timeOfDay(startedMs + usualMs)}`;
  return (
    <section className="card">
      <div className="section-head">
        <h2>Progress</h2>
        <span className="push" />
        <span className="quiet">{words}</span>
      </div>
      <Progress share={share} label={`${percent(Math.min(share, 1))} of the usual duration`} isFull={share > 1.5} />
    </section>
  );
}

/** Whether the job runs after other jobs, or other jobs run after it. */
const isLinked = ({ parent_job: parent, dependent_jobs: children }: Job): boolean =>
  parent !== '' || (children ?? []).length > 0;

const Chain = ({ run, hasChildren }: Pick<RunProps, 'run'> & { readonly hasChildren: boolean }) => (
  <section className="card later-steps">
    <h2>Chain</h2>
    {hasChildren && <LaterSteps run={run} />}
    <Link className="link" href={jobChainPath(run.job_name, run.run)}>
      Show all runs
    </Link>
  </section>
);

interface ResponseProps {
  readonly run: RecentExecution;
  readonly status: string;
  readonly job: Job | undefined;
}

/** The response to the request of an HTTP job. */
function Response({ run, status, job }: ResponseProps) {
  const facts: readonly Fact[] = [
    ['Status', <State key="status" state={shownRun(run).state} label={statusWords(status)} />],
    ['Expected', job && (job.executor_config?.expectCode || defaultExpectCode)],
    ['Duration', shownRun(run).took],
    ['Size', run.response_bytes !== undefined && bytes(run.response_bytes)],
  ];
  return (
    <section className="card">
      <h2>Response</h2>
      <Facts facts={facts} />
    </section>
  );
}

/** The pod in which a Kubernetes job has run. */
function Pod({ pod }: { readonly pod: NonNullable<RecentExecution['pod']> }) {
  return (
    <section className="card">
      <h2>Pod</h2>
      <Facts
        facts={[
          ['Name', pod.name && <code className="command">{pod.name}</code>],
          ['Namespace', pod.namespace],
          ['Kubernetes node', pod.node],
          ['Events', pod.events.length > 0 && pod.events.map((event) => <div key={event}>{event}</div>)],
        ]}
      />
    </section>
  );
}

interface DetailsProps {
  readonly run: RecentExecution;
  readonly job: Job | undefined;
  /** Changes of the job, latest first. Undefined until they have arrived. */
  readonly changes: readonly JobChange[] | undefined;
}

function Details({ run, job, changes }: DetailsProps) {
  const { input, attempt, late_ms: lateMs } = run;
  const later = (changes ?? []).filter(({ at }) => at !== null && Date.parse(at) > Date.parse(run.started_at));
  const definition = changes?.[later.length];
  /** Returns a setting of the job at the time of the run. */
  const settingAtStart = (key: string, now: string | undefined): string | undefined => {
    if (changes === undefined) return undefined;
    const changed = later.flatMap(({ settings }) => settings).findLast((setting) => setting.key === key);
    return changed === undefined ? now : (changed.before ?? undefined);
  };
  const config = job?.executor_config ?? {};
  const command = input?.command ?? settingAtStart('executor_config.command', config.command);
  const method = settingAtStart('executor_config.method', config.method)?.toUpperCase();
  const url = settingAtStart('executor_config.url', config.url);
  const secrets = job === undefined ? [] : secretsOf(job);
  const onTime = lateMs === undefined ? 'on time' : `${duration(lateMs)} late`;
  const concerns = (event: { readonly job?: string }): boolean => event.job === run.job_name;
  const { answer } = useLiveQuery('GET /v1/runs/{run}', {}, { path: { run: run.run }, concerns });
  const { waited, work_id: workId } = answer?.body ?? {};
  const why =
    run.key === undefined ? whyPath(run.job_name, run.scheduled_at, workId) : plannedRunPath(run.job_name, run.key);
  const facts: readonly Fact[] = [
    [
      'Node',
      run.node_name !== '' && (
        <Link key="node" className="link" href={`/nodes?node=${encodeURIComponent(run.node_name)}`}>
          {run.node_name}
        </Link>
      ),
    ],
    ['Attempt', run.state === 'running' && job !== undefined && job.retries > 0 && `${attempt} of ${job.retries + 1}`],
    [
      'Trigger',
      <Link key="why" className="link" href={why} title="Why did it run?">
        {triggerWords(run)}
        {run.cause === 'schedule' && `, ${onTime}`}
      </Link>,
    ],
    ['Delay', waited !== undefined && capital(waited)],
    ['Command', command && <code className="command">{command}</code>],
    [
      'Request',
      job?.executor === 'http' && changes !== undefined && <code className="command">{`${method} ${url}`}</code>,
    ],
    ['CPU time', run.cpu_ms !== undefined && duration(run.cpu_ms)],
    ['Memory', run.memory_bytes !== undefined && `${memory(run.memory_bytes)} at most`],
    ['Parameters', input?.params !== undefined && <Params key="params" params={input.params} />],
    ['Environment', input?.env !== undefined && <code className="command">{input.env}</code>],
    [
      'Secrets',
      secrets.length > 0 &&
        secrets.map(([place, secret]) => (
          <div key={place}>
            <code>{place}</code> <span className="quiet">from {secret}</span>
          </div>
        )),
    ],
    [
      'Definition',
      definition?.at != null && (
        <Link className="link" href={activityPath(run.job_name)}>
          {minuteWords(definition.at)}
        </Link>
      ),
    ],
  ];
  return (
    <section className="card">
      <h2>Details</h2>
      <Facts facts={facts} />
    </section>
  );
}

/** Lists which environment variables and HTTP headers contain secrets. */
function secretsOf({ env_secrets: variables, executor_config: config }: Job): readonly (readonly [string, string])[] {
  const headers = (config?.headers ?? '').matchAll(/"([^":]+):[^"]*\$\{secret\.([\w-]+)\}/g);
  return [
    ...Object.entries(variables ?? {}),
    ...[...headers].map(([, name = '', secret = '']) => [name, secret] as const),
  ];
}

function LastGood({ run, runs }: RunProps) {
  const good = lastGood(run, runs);
  if (run.state === 'succeeded' || run.state === 'running' || good === undefined) return null;
  return (
    <section className="card">
      <h2>Last successful run</h2>
      <p>
        <Link className="link" href={runPath(good.job_name, good.id)}>
          {whenWords(Date.parse(good.scheduled_at))}
        </Link>
        , {shownRun(good).took}, {placeWords(good.node_name)}.{' '}
        <Link className="link" href={`${runPath(run.job_name, run.id)}/compare`}>
          Compare
        </Link>
      </p>
    </section>
  );
}

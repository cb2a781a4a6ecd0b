import type { ReactNode } from 'react';
import { Link, useSearchParams } from 'wouter';
import { type ServerEvent, useLiveQuery } from '../../../api/live.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { State } from '../../../components/state.tsx';
import { rememberTeam } from '../../../components/use-team.ts';
import { countText } from '../../../format/formats.ts';
import { jobPath } from '../../../format/job-state.ts';
import type { StateName } from '../../../format/states.ts';
import {
  type GroupedJob,
  type JobGroup,
  type JobToRun,
  jobsToRun,
  type RunSummary,
  stateOfResult,
  timeFormatOf,
} from './summary.ts';
import { changeView, type Result } from './view.ts';

interface Props {
  readonly summary: RunSummary;
  readonly rerun: (jobs: readonly JobToRun[]) => Promise<void>;
}

/** Jobs that still fail, that did not run, and that have recovered. Each section is grouped by error. */
export function JobSections({ summary, rerun }: Props) {
  const { failing, missed, recovered, jobs } = summary;
  const acknowledged = useAcknowledged();
  const time = timeFormatOf(summary);
  if (failing.length + missed.length + recovered.length === 0)
    return (
      <section>
        <div className="section-head">
          <h2>Still failing</h2>
          <span className="quiet">0 jobs</span>
        </div>
        <p className="quiet nothing">No failed or missed runs</p>
      </section>
    );
  return (
    <div className="stack">
      <Section id="failing" title="Still failing" count={jobs.failing} groups={failing}>
        {(group) => (
          <Group
            key={keyOf(group)}
            state={stateOfGroup(group)}
            title={titleOf(group)}
            facts={[whatFailed(group, time), teamsOf(group), acknowledged(group)]}
          >
            <RunButton group={group} verb="Rerun" rerun={rerun} />
          </Group>
        )}
      </Section>
      <Section id="missed" title="Did not run" count={jobs.missed} groups={missed}>
        {(group) => (
          <Group
            key={keyOf(group)}
            state="missed"
            title={group.error ?? `No leader ${outageOf(group, time)}`}
            facts={[<Missed key="missed" group={group} />, teamsOf(group)]}
          >
            <RunButton group={group} verb="Run" rerun={rerun} />
          </Group>
        )}
      </Section>
      <Section id="recovered" title="Failed, then recovered" count={jobs.recovered} groups={recovered}>
        {(group) => (
          <Group
            key={keyOf(group)}
            state="succeeded"
            title={titleOf(group)}
            facts={[
              <Names key="jobs" group={group} after={`, ${timesOf(group, time).join('–')}`} />,
              recoveryOf(group, time),
            ]}
          >
            <ShowRuns group={group} result="recovered" />
          </Group>
        )}
      </Section>
    </div>
  );
}

/** Lost runs are never in the same group as failed ones. */
const stateOfGroup = ({ jobs: [first] }: JobGroup): StateName => stateOfResult(first?.result ?? 'failed');

const titleOf = ({ error }: JobGroup): string => error ?? 'Error no longer stored';

/**
 * Several groups can have the same error, because some errors don't reveal the cause. So the key also contains a job.
 */
const keyOf = ({ error, jobs }: JobGroup): string => `${error} ${jobs[0]?.job}`;

/** Maximum number of groups to show. There are rarely more, and the list of runs contains all of them. */
const mostGroups = 50;

interface SectionProps {
  readonly id: string;
  readonly title: string;
  readonly count: number;
  readonly groups: readonly JobGroup[];
  readonly children: (group: JobGroup) => ReactNode;
}

function Section({ id, title, count, groups, children }: SectionProps) {
  if (groups.length === 0) return null;
  const shown = groups.slice(0, mostGroups);
  const left = count - shown.reduce((sum, { jobs }) => sum + jobs.length, 0);
  return (
    <section id={id} aria-labelledby={`${id}-title`}>
      <div className="section-head">
        <h2 id={`${id}-title`}>{title}</h2>
        <span className="quiet">{countText(count, 'job')}</span>
      </div>
      <ul>{shown.map(children)}</ul>
      {left > 0 && <p className="quiet">{countText(left, 'more job')}</p>}
    </section>
  );
}

interface GroupProps {
  readonly state: StateName;
  readonly title: string;
  /** Details about the group. Empty ones aren't displayed. */
  readonly facts: readonly ReactNode[];
  readonly children: ReactNode;
}

function Group({ state, title, facts, children }: GroupProps) {
  return (
    <li className="problem" data-row>
      <State state={state} iconOnly />
      <div>
        <h3>{title}</h3>
        <p>
          {facts
            .filter((fact) => fact !== '')
            .reduce((before, fact) => (
              <>
                {before} · {fact}
              </>
            ))}
        </p>
      </div>
      <div className="do">{children}</div>
    </li>
  );
}

const JobLink = ({ job }: { readonly job: string }) => <Link href={jobPath(job)}>{job}</Link>;

/** Shows the names of one or two jobs. If there are more, shows their number. */
function Names({ group: { jobs }, after }: { readonly group: JobGroup; readonly after: string }) {
  const [first, second] = jobs;
  if (first === undefined || jobs.length > 2)
    return (
      <>
        {countText(jobs.length, 'job')}
        {after}
      </>
    );
  return (
    <>
      <JobLink job={first.job} />
      {second !== undefined && (
        <>
          {' and '}
          <JobLink job={second.job} />
        </>
      )}
      {after}
    </>
  );
}

function whatFailed(group: JobGroup, time: TimeFormat): ReactNode {
  const [only] = group.jobs;
  const isRepeated = group.jobs.length === 1 && only !== undefined && only.runs > 1;
  const after = isRepeated ? countText(only.runs, 'run') : timesOf(group, time).join('–');
  return <Names group={group} after={`, ${after}`} />;
}

function Missed({ group }: { readonly group: JobGroup }) {
  const runs = group.jobs.reduce((sum, job) => sum + job.runs, 0);
  const what = group.jobs.length === runs ? 'a run' : countText(runs, 'run');
  return <Names group={group} after={` missed ${what}`} />;
}

type TimeFormat = ReturnType<typeof timeFormatOf>;

/** Returns when the runs were due: a single time, or the first and the last one. */
function timesOf({ jobs }: JobGroup, time: TimeFormat): readonly string[] {
  const first = time(Math.min(...jobs.map(({ since }) => Date.parse(since))));
  const last = time(Math.max(...jobs.map(({ scheduled_at: at }) => Date.parse(at))));
  return first === last ? [first] : [first, last];
}

function outageOf(group: JobGroup, time: TimeFormat): string {
  const times = timesOf(group, time);
  return times.length === 1 ? `at ${times[0]}` : `from ${times.join(' to ')}`;
}

const mostTeams = 3;

function teamsOf({ jobs }: JobGroup): string {
  const teams = [...new Set(jobs.map(({ owner }) => owner))].filter((owner) => owner !== '').sort();
  return teams.length > mostTeams ? countText(teams.length, 'team') : teams.join(', ');
}

function recoveryOf({ jobs }: JobGroup, time: TimeFormat): string {
  const times = jobs.flatMap(({ recovered_at: at }) => at ?? []).sort();
  const last = times.at(-1);
  return last === undefined || jobs.length < 3 ? '' : `all succeeded by ${time(last)}`;
}

/** Returns a function that says who has acknowledged the problem of a job in the group. */
function useAcknowledged(): (group: JobGroup) => string {
  // No event reports that a problem was acknowledged, so the list is loaded again when jobs are launched, at most every
  // 30 seconds.
  const options = { concerns: ({ topic }: ServerEvent) => topic === 'launch', restMs: 30_000 };
  const { answer } = useLiveQuery('GET /v1/problems', {}, options);
  const causes = answer?.body.causes ?? [];
  return ({ jobs }) => {
    const cause = causes.find((one) => one.acknowledged !== null && jobs.some(({ job }) => one.jobs.includes(job)));
    return cause?.acknowledged == null ? '' : `acknowledged by ${cause.acknowledged.who}`;
  };
}

interface RunButtonProps {
  readonly group: JobGroup;
  readonly verb: 'Rerun' | 'Run';
  readonly rerun: Props['rerun'];
}

/** Starts the jobs of a group, except for those that are running already. */
function RunButton({ group, verb, rerun }: RunButtonProps) {
  const jobs = jobsToRun([group]);
  const [only] = jobs;
  if (only === undefined) return <State state={group.jobs.some(({ running }) => running) ? 'running' : 'disabled'} />;
  const label =
    group.jobs.length === 1 ? (verb === 'Run' ? 'Run now' : verb) : `${verb} ${countText(jobs.length, 'job')}`;
  return (
    <ActionButton needs="runner" className="button low" data-run onClick={() => void rerun(jobs)}>
      {label}
      {group.jobs.length === 1 && <span className="only-reader">: {only.job}</span>}
    </ActionButton>
  );
}

/** Shows the runs of a group in the list below. */
function ShowRuns({ group: { jobs }, result }: { readonly group: JobGroup; readonly result: Result }) {
  const runs = jobs.reduce((sum, job) => sum + job.runs, 0);
  const teams = new Set(jobs.map(({ owner }: GroupedJob) => owner));
  const [team = ''] = teams.size === 1 ? teams : [];
  return (
    <ViewLink className="button low plain" result={result} {...(team === '' ? {} : { team })}>
      Show {countText(runs, 'run')}
    </ViewLink>
  );
}

interface ViewLinkProps {
  readonly className?: string;
  readonly team?: string;
  readonly result?: Result | null;
  readonly children: ReactNode;
}

/** A link that limits the list of runs to a team, to a result, or to both. */
export function ViewLink({ className = '', team, result, children }: ViewLinkProps) {
  const [parameters] = useSearchParams();
  const after = changeView(parameters, result === undefined ? {} : { result });
  if (team !== undefined) after.set('owner', team);
  const showList = (): void => {
    if (team !== undefined) rememberTeam(team);
    if (result !== undefined) requestAnimationFrame(() => document.getElementById('runs')?.scrollIntoView());
  };
  return (
    <Link className={className} href={`/runs?${after}`} onClick={showList}>
      {children}
    </Link>
  );
}

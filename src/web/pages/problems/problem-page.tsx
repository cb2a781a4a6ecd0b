import { type ReactNode, useState } from 'react';
import { Link, useParams } from 'wouter';
import type { ProblemAccount } from '../../../../dist/api-types.d.ts';
import { attentionRows } from '../../api/server-limits.ts';
import { Crumbs } from '../../components/crumbs.tsx';
import { Icon } from '../../components/icon.tsx';
import { Notice } from '../../components/notice.tsx';
import { State } from '../../components/state.tsx';
import { useTitle } from '../../components/use-title.ts';
import { countText, locale } from '../../format/formats.ts';
import { chainPath, jobPath, runPath } from '../../format/job-state.ts';
import { plainError } from '../../format/plain-error.ts';
import type { StateName } from '../../format/states.ts';
import { textOf as plainText, terminalLines } from '../../format/terminal-text.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { isWebPage } from '../../format/web-page.ts';
import { NodeGroups } from '../jobs/job/nodes/node-table.tsx';
import { notificationsPath } from '../notifications/channels.ts';
import { recipientWords } from '../notifications/recipient-words.ts';
import { NotDoneList, useAskedFor } from '../reruns/not-done.tsx';
import { Acknowledge, AcknowledgeButton, UnacknowledgeButton } from './acknowledge.tsx';
import { useAttention, useProblem, useRenewProblems } from './count.tsx';
import { DetailsLink } from './details-link.tsx';
import { SolutionButton } from './solution.tsx';
import { detailOf, problemPath, relapseOf, runbookLabel, stateOfCause, statusOf, workOf } from './words.ts';

/** Shows what happened, to which jobs, and what was done. After the end of the problem, this is its account. */
export default function ProblemPage() {
  const { id = '' } = useParams();
  const { answer, error } = useProblem(id);
  useTitle(plainError(answer?.body.title ?? 'Problem'));
  if (answer !== undefined) return <Account problem={answer.body} />;
  return (
    error !== null && (
      <Notice isBad title="Couldn't load the problem.">
        {error.message}
      </Notice>
    )
  );
}

function Account({ problem }: { readonly problem: ProblemAccount }) {
  const title = plainError(problem.title);
  const {
    cause,
    solution,
    node,
    resolved_at: resolvedAt,
    acknowledged,
    log,
    jobs,
    job_count: count,
    blocked,
    actions,
    not_repeated: notDone,
  } = problem;
  const offers = { actions: problem.offered_actions };
  const all = useAskedFor({ problem: problem.id });
  const knownBlockedRuns = useBlockedRuns(problem);
  const isCounted = knownBlockedRuns !== undefined;
  const blockedRuns = knownBlockedRuns ?? 0;
  const total = notDone.total + blockedRuns;
  const renew = useRenewProblems();
  const [isAcknowledging, setAcknowledging] = useState(false);
  const [refusal, setRefusal] = useState('');
  const runbooks = problem.runbooks.filter(({ runbook }) => isWebPage(runbook));
  return (
    <>
      <Crumbs above={[['Problems', '/problems']]} here={`Since ${timeOfDay(problem.opened_at)}`} />
      <div className="head wraps problem-head">
        <h1>{title}</h1>
        {/* The last button is the main one. */}
        <div className="do ends-with-main">
          <AcknowledgeButton of={offers} about={title} onClick={() => setAcknowledging(true)} />
          <UnacknowledgeButton of={offers} cause={problem} renew={renew} />
          {runbooks.length === 1 && runbooks[0] !== undefined && <Runbook url={runbooks[0].runbook} label="Runbook" />}
          {isCounted &&
            solution.actions.map((action) => (
              <SolutionButton
                key={action}
                solution={solution}
                action={action}
                all={all}
                total={total}
                renew={renew}
                cause={cause ?? undefined}
                onRefusal={setRefusal}
              />
            ))}
          {problem.kind === 'channel' && (
            <Link className="button" href={notificationsPath}>
              View channels
            </Link>
          )}
          {cause === null && node !== undefined && (
            <Link className="button" href={`/nodes?node=${encodeURIComponent(node)}`}>
              View node
            </Link>
          )}
          {problem.kind === 'delivery' && problem.job !== undefined && (
            <Link className="button" href={jobPath(problem.job)}>
              View job
            </Link>
          )}
        </div>
      </div>
      <section className="card incident" aria-label="Status">
        <div className="item">
          <State state={stateOf(problem)} iconOnly />
          <div>
            <h2>{statusOf(problem)}</h2>
            {problem.reopened_at !== undefined && <p>{relapseOf(problem)}</p>}
            {problem.shared_outage === undefined ? (
              <p>{effectOf(problem)}</p>
            ) : (
              <SharedOutage {...problem.shared_outage} />
            )}
            {isCounted && count > 0 && <p>{missingWorkOf(total, blockedRuns)}</p>}
            {resolvedAt === null && <p>{workOf(acknowledged)}</p>}
            {refusal !== '' && (
              <p className="refused" role="alert">
                {refusal}
              </p>
            )}
            {runbooks.length > 1 && (
              <div className="runbooks">
                {runbooks.map(({ runbook, jobs: names }) => (
                  <Runbook key={runbook} url={runbook} label={runbookLabel(names)} />
                ))}
              </div>
            )}
          </div>
        </div>
      </section>
      <div className="columns">
        <div className="stack">
          {problem.node_errors?.map(({ job, groups }) => (
            <Section key={job} title={`Errors of ${job}`}>
              <NodeGroups job={job} groups={groups} query={{ failing: true }} />
            </Section>
          ))}
          {log !== null && (
            <Section title={`Error of ${log.job}${log.node && ` on ${log.node}`}`}>
              <div className="tail whole">
                <pre>{terminalLines(log.lines.join('\n')).map(plainText).join('\n')}</pre>
                <Link className="link" href={runPath(log.job, log.execution)}>
                  View log
                </Link>
              </div>
            </Section>
          )}
          {isCounted && (
            <NotDoneList scope={{ problem: problem.id }} className="card" hasButton={false} blockedRuns={blockedRuns} />
          )}
          {jobs.length > 0 && (
            <Section
              title="Jobs"
              note={count > jobs.length ? `${jobs.length} of ${count.toLocaleString(locale)}` : count}
            >
              <ul className="problem-jobs">
                {byName(jobs).map((one) => (
                  <AffectedJob key={one.problem.job} {...one} isOfPlans={problem.cause?.code === 'planned_runs'} />
                ))}
              </ul>
            </Section>
          )}
        </div>
        <div className="stack">
          {blocked.length > 0 && (
            <Section title="Blocked jobs" note={blocked.length}>
              {blocked.map(({ job, after, run }, at) => (
                <p key={job}>
                  <JobLink job={job} /> will not start until {after} succeeds.{' '}
                  {run !== undefined && blocked.findIndex((one) => one.run === run) === at && (
                    <Link className="link" href={chainPath(run)}>
                      View chain
                    </Link>
                  )}
                </p>
              ))}
            </Section>
          )}
          <Section title="Alerts">
            <Notified recipients={problem.notified} />
          </Section>
          <Section title="What happened">
            <p>
              <span className="quiet">{timeOfDay(problem.opened_at)}</span> The problem began
            </p>
            {actions.map(({ at, by, text, job, execution }) => (
              <p key={`${at} ${job} ${text} ${execution}`}>
                <span className="quiet">{timeOfDay(at)}</span> {job !== undefined && <JobLink job={job} />}
                {job !== undefined && ': '}
                {job === undefined || execution === undefined ? (
                  text
                ) : (
                  <Link className="link" href={runPath(job, execution)}>
                    {text}
                  </Link>
                )}
                {by !== '' && <span className="quiet"> ({by})</span>}
              </p>
            ))}
          </Section>
        </div>
      </div>
      {isAcknowledging && <Acknowledge cause={problem} onClose={() => setAcknowledging(false)} renew={renew} />}
    </>
  );
}

/** Returns the number of runs of later jobs that wait for the problem. Its rows on Problems and its rerun count them too. */
function useBlockedRuns({ id, not_repeated: { total } }: ProblemAccount): number | undefined {
  const rows = useAttention('', attentionRows, 2_000).answer?.body.rows;
  if (total === 0) return 0;
  return rows?.filter(({ cause }) => cause?.id === id).reduce((sum, row) => sum + row.blocked_runs, 0);
}

const SharedOutage = ({ problem, nodes, job, job_count: count }: NonNullable<ProblemAccount['shared_outage']>) => (
  <p>
    It is one of {countText(nodes, 'node')} that went down together. Their outage affects <JobLink job={job} />
    {count > 1 && ` and ${countText(count - 1, 'other job')}`}.{' '}
    <Link className="link" href={problemPath(problem)}>
      View the affected runs
    </Link>
  </p>
);

const Section = ({
  title,
  note,
  children,
}: {
  readonly title: string;
  readonly note?: string | number;
  readonly children: ReactNode;
}) => (
  <section className="card" aria-label={title}>
    <div className="section-head">
      <h2>{title}</h2>
      <span className="quiet">{note}</span>
    </div>
    {children}
  </section>
);

function Notified({ recipients }: { readonly recipients: ProblemAccount['notified'] }) {
  if (recipients.length === 0) return <p className="quiet">Nobody got an alert.</p>;
  return recipients.map(({ to, at, undelivered }) => (
    <p key={`${to} ${at}`} className="notified">
      {at !== null && <span className="quiet">{timeOfDay(at)}</span>} {recipientWords(to)}{' '}
      {undelivered !== undefined && (
        <span className="refused">
          {at === null ? 'got no alert' : 'gets no further alerts'}: {undelivered}
        </span>
      )}
    </p>
  ));
}

const Runbook = ({ url, label }: { readonly url: string; readonly label: string }) => (
  <a className="button" href={url} target="_blank" rel="noreferrer">
    <Icon name="link" />
    <span className="one-line">{label}</span>
  </a>
);

const JobLink = ({ job }: { readonly job: string }) => (
  <Link className="link" href={jobPath(job)}>
    {job}
  </Link>
);

function stateOf({ resolved_at: resolvedAt, cause, not_repeated: { total } }: ProblemAccount): StateName {
  if (resolvedAt === null) return cause === null ? 'failed' : stateOfCause(cause);
  return total === 0 ? 'succeeded' : 'notDone';
}

function missingWorkOf(total: number, blockedRuns: number): string {
  if (total === 0) return 'No run is left to repeat.';
  const blocked = blockedRuns === 0 ? '' : `, including ${countText(blockedRuns, 'blocked run')} of later jobs`;
  return `${countText(total, 'run was', 'runs were')} not done${blocked}.`;
}

type Affected = ProblemAccount['jobs'][number];

/** The order of the server changes with each failure. */
const byName = (jobs: readonly Affected[]): readonly Affected[] =>
  jobs.toSorted((a, b) => (a.problem.job < b.problem.job ? -1 : 1));

/** A job is only green if it works, and if its work was done. */
function Ended({ how, isDone }: Pick<NonNullable<Affected['end']>, 'how'> & { readonly isDone: boolean }) {
  if (how === 'disabled' || how === 'deleted') return <State state="disabled" label={endLabels[how]} />;
  if (!isDone) return <State state="notDone" label={`${endLabels[how]}, not done`} />;
  return <State state="succeeded" label={endLabels[how]} />;
}

const endLabels = { succeeded: 'Works again', cleared: 'Resolved', disabled: 'Disabled', deleted: 'Deleted' } as const;

function AffectedJob(props: Affected & { readonly isOfPlans: boolean }) {
  const { problem, owner, end, failed_execution: failed, is_done: isDone, isOfPlans } = props;
  const { job, state, at, running = false } = problem;
  const attempt = failed ?? (state === 'late' ? undefined : problem.execution);
  const time = end?.at ?? at;
  return (
    <li>
      <Link className="one-line" href={jobPath(job)}>
        {job}
      </Link>
      {end !== null ? (
        <Ended how={end.how} isDone={isDone} />
      ) : running ? (
        <State state="running" />
      ) : (
        <span className="quiet one-line only-wide">
          {[owner, problem.alarm ?? detailOf(problem)].filter((part) => part !== '').join(' · ')}
        </span>
      )}
      <span className="quiet">{time !== undefined && timeOfDay(time)}</span>
      <DetailsLink job={job} at={problem.scheduled_at ?? at} execution={attempt} isOfPlans={isOfPlans} />
    </li>
  );
}

function effectOf({
  kind,
  job_count: count,
  cause,
  runs: { failed, missed, late },
  resolved_at: resolvedAt,
}: ProblemAccount): string {
  if (kind === 'channel')
    return resolvedAt === null
      ? 'Repair the channel, and send a test. It then gets the alerts about problems that it has missed.'
      : 'The channel works again, or is no longer used.';
  if (kind === 'delivery') return 'Refused webhooks start no run, and most senders do not repeat them.';
  if (kind === 'refusal')
    return resolvedAt === null
      ? 'The runs start when the host accepts calls again.'
      : 'No run waits for the host any more.';
  if (kind === 'expiry') return resolvedAt === null ? 'It must be renewed.' : 'It was renewed, or is no longer used.';
  if (kind === 'risk') return resolvedAt === null ? 'Nothing is lost yet.' : 'The data is no longer at risk.';
  if (kind === 'keeper')
    return resolvedAt === null ? 'New runs use another keeper.' : 'The keeper has resumed or ended.';
  // If several nodes were down, their jobs may be listed under the problem of another one.
  if (count === 0) return resolvedAt === null ? 'No job is affected.' : 'No job is listed under this problem.';
  const open = cause?.job_count ?? 0;
  const sentences = [
    open === 0 ? `It affected ${countText(count, 'job')}.` : `It affects ${countText(open, 'job')}.`,
    open > 0 && open < count && `${countText(count - open, 'other job works', 'other jobs work')} again.`,
    failed > 0 && `${countText(failed, 'run')} did not succeed.`,
    missed > 0 && `${countText(missed, 'run')} did not start.`,
    late > 0 && `${countText(late, 'run')} started late.`,
  ];
  return sentences.filter((sentence) => sentence !== false).join(' ');
}

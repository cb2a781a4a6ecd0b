import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import type { JobNodes, ListedJob, RecentExecution } from '../../../../../dist/api-types.d.ts';
import { allows } from '../../../api/offers.ts';
import { Icon } from '../../../components/icon.tsx';
import { State } from '../../../components/state.tsx';
import { nextAttemptWords } from '../../../format/follow-up.ts';
import { countText } from '../../../format/formats.ts';
import { jobStateWords } from '../../../format/job-state.ts';
import { problemSentence } from '../../../format/problem.ts';
import { runState } from '../../../format/shown-run.ts';
import type { StateName } from '../../../format/states.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { isWebPage } from '../../../format/web-page.ts';
import { Acknowledge, AcknowledgeButton, UnacknowledgeButton } from '../../problems/acknowledge.tsx';
import { useProblemsOf, useRenewProblems } from '../../problems/count.tsx';
import { Output } from '../../problems/output.tsx';
import {
  type Cause,
  hasPage,
  othersOf,
  problemPath,
  stateOfCause,
  textOf,
  titleOf,
  workOf,
} from '../../problems/words.ts';
import { NotDoneList, useNotDone } from '../../reruns/not-done.tsx';
import { failingWords, RerunFailing } from './nodes/failing-nodes.tsx';
import { shownNodeStates } from './nodes/use-nodes.ts';
import { Repair, UndoneWords } from './undone-work.tsx';

interface Props {
  readonly job: ListedJob;
  readonly state: StateName;
  readonly latest: RecentExecution | undefined;
  /** Undefined unless the job runs on all of several nodes. */
  readonly nodes: JobNodes | undefined;
  /** Shown instead if nothing is wrong. */
  readonly children: ReactNode;
}

const tones: Partial<Record<StateName, string>> = {
  failed: 'bad',
  partly: 'bad',
  stopped: 'bad',
  lost: 'unknown',
  missed: 'warn',
  late: 'warn',
  blocked: 'warn',
  notDone: 'warn',
};

/** What is wrong with a job, and the one button that repairs it. */
export function Status(props: Props) {
  const { job, latest, nodes, children } = props;
  const [isListed, setListed] = useState(false);
  const undone = useNotDone({ job: job.name, earlier: false }).answer?.body;
  const { state, title, details, cause } = useHeadline(props);
  const mayRerunNodes = allows(nodes, 'rerun_failed_nodes');
  const tone = cause?.acknowledged ? '' : (tones[state] ?? '');

  const hasTrouble = cause !== undefined || nodes?.trouble !== undefined || latest?.next_attempt !== undefined;
  if (tone === '' && job.not_repeated === undefined && !hasTrouble) return children;
  return (
    <>
      <section className={`job-status ${tone}`} aria-label="Status">
        <State state={state} iconOnly />
        <div>
          <h2>{title}</h2>
          {details.map((text) => (
            <p key={text}>{text}</p>
          ))}
          <p>
            {undone && <UndoneWords undone={undone} isListed={isListed} toggle={() => setListed(!isListed)} />}
            {cause && <ProblemLink cause={cause} />}
          </p>
        </div>
        <div className="do">
          {cause && <ProblemActions cause={cause} runbook={job.metadata?.runbook ?? ''} />}
          {nodes && <RerunFailing nodes={nodes} />}
          {!mayRerunNodes && undone && <Repair job={job.name} undone={undone} />}
        </div>
        {cause?.latest.job === job.name && nodes === undefined && <Output cause={cause} about={job.name} />}
      </section>
      {isListed && <NotDoneList scope={{ job: job.name }} className="card" hasButton={mayRerunNodes} />}
    </>
  );
}

interface Headline {
  readonly state: StateName;
  readonly title: string;
  readonly details: readonly string[];
  readonly cause?: Cause;
}

/** Failing nodes come first, then the job's problem, then its latest run. */
function useHeadline({ job, state, latest, nodes }: Props): Headline {
  const { problems = [], causes: [cause] = [] } = useProblemsOf(job.name).answer?.body ?? {};
  const problem = problems.find((one) => one.job === job.name);
  const failing = nodes?.totals.failed ? failingWords(nodes.totals) : undefined;
  const trouble = job.disabled ? undefined : headlineOfNodes(nodes);
  const retry = latest?.next_attempt && nextAttemptWords(latest.next_attempt);
  if (problem === undefined || cause === undefined) {
    // A few failures among many nodes are no problem yet.
    if (failing !== undefined) return { state: 'partly', title: failing, details: [] };
    if (trouble !== undefined) return { ...trouble, details: [] };
    const isOfLatest = latest !== undefined && runState(latest) === state;
    const details = isOfLatest ? [minuteWords(latest.started_at)] : [];
    return { state, title: retry ?? jobStateWords(state, job), details };
  }
  const sentence = problemSentence(problem, cause);
  const details = [
    failing === undefined && trouble?.title,
    failing !== undefined && cause.kind !== 'failure' && sentence,
    problem.alarm !== undefined && problem.alarm !== problem.error && `Overdue: ${problem.alarm}`,
    cause.acknowledged !== null && workOf(cause.acknowledged),
    retry,
  ];
  return {
    state: stateOfCause({ ...cause, state: problem.state }),
    title: failing ?? (state === 'blocked' ? jobStateWords(state, job) : sentence),
    details: details.filter((text) => typeof text === 'string'),
    cause,
  };
}

function headlineOfNodes(nodes: JobNodes | undefined): Pick<Headline, 'state' | 'title'> | undefined {
  if (nodes?.trouble === undefined) return undefined;
  const { state, text } = nodes.trouble;
  return { state: shownNodeStates[state], title: text.charAt(0).toUpperCase() + text.slice(1) };
}

const ProblemLink = ({ cause }: { readonly cause: Cause }) =>
  hasPage(cause) && (
    <>
      {cause.blocked.length > 0 && `Blocks ${countText(cause.blocked.length, 'job')}. `}
      {othersOf(cause)}{' '}
      <Link className="link" href={problemPath(cause.id)}>
        View problem
      </Link>
    </>
  );

function ProblemActions({ cause, runbook }: { readonly cause: Cause; readonly runbook: string }) {
  const renew = useRenewProblems();
  const [isAcknowledging, setAcknowledging] = useState(false);
  return (
    <>
      <AcknowledgeButton of={cause} about={textOf(titleOf(cause))} onClick={() => setAcknowledging(true)} />
      <UnacknowledgeButton of={cause} cause={cause} renew={renew} />
      {isWebPage(runbook) && (
        <a className="button" href={runbook} target="_blank" rel="noreferrer">
          <Icon name="link" />
          Runbook
        </a>
      )}
      {isAcknowledging && <Acknowledge cause={cause} onClose={() => setAcknowledging(false)} renew={renew} />}
    </>
  );
}

import { useState } from 'react';
import { Link } from 'wouter';
import { useLiveQuery } from '../../api/live.ts';
import { Icon } from '../../components/icon.tsx';
import { State } from '../../components/state.tsx';
import { useNow } from '../../components/use-now.ts';
import { countText } from '../../format/formats.ts';
import { chainPath, runPath } from '../../format/job-state.ts';
import { textOf as plainText, terminalLines } from '../../format/terminal-text.ts';
import { useNotRepeated } from '../reruns/not-repeated.tsx';
import { AcknowledgeButton } from './acknowledge.tsx';
import { ProblemJobs } from './problem-jobs.tsx';
import { Solution } from './solution.tsx';
import { WithJob } from './with-job.tsx';
import {
  blocksWords,
  type Cause,
  effectOf,
  hasPage,
  problemPath,
  stateOfCause,
  teamsOf,
  textOf,
  titleOf,
} from './words.ts';

export type Fate = 'Resolved' | 'Acknowledged';

interface Props {
  readonly cause: Cause;
  /** The selected team, or an empty string. */
  readonly owner: string;
  /** What has happened to the problem while the user was reading the list. Null if it is still open. */
  readonly fate: Fate | null;
  readonly acknowledge: () => void;
  readonly renew: () => Promise<void>;
}

/** A problem with its cause, its team, an excerpt of the output, and the button that solves it. */
export function ProblemItem({ cause, owner, fate, acknowledge, renew }: Props) {
  const [refusal, setRefusal] = useState('');
  const [isOpen, setOpen] = useState(false);
  const nowMs = useNow(15_000);
  const title = titleOf(cause);
  const effect = effectOf(cause, nowMs);
  const teams = teamsOf(cause);
  const team = teams === '' ? '' : ` · ${teams}`;
  const output = <Output cause={cause} about={textOf(title)} />;
  return (
    <li className="problem" data-row tabIndex={-1}>
      <State state={fate === null ? stateOfCause(cause) : 'fresh'} iconOnly {...(fate && { label: fate })} />
      <div>
        <h3>{hasPage(cause) ? <Link href={problemPath(cause.id)}>{textOf(title)}</Link> : textOf(title)}</h3>
        {cause.job_count === 1 ? (
          <p>
            <WithJob {...effect} />
            {cause.state === 'missed' && <OtherRuns cause={cause} owner={owner} />}
            {team}
            {hasOutput(cause) && (
              <button
                className="opener"
                type="button"
                aria-label={`Output of ${cause.latest.job}`}
                title="Output"
                aria-expanded={isOpen}
                onClick={() => setOpen(!isOpen)}
              >
                <Icon name="right" />
              </button>
            )}
          </p>
        ) : (
          <ProblemJobs cause={cause} owner={owner} summary={`${effect.words}${team}`}>
            {output}
          </ProblemJobs>
        )}
        {isOpen && cause.job_count === 1 && output}
        <Blocked jobs={cause.blocked} />
        {refusal !== '' && (
          <p className="refused" role="alert">
            {refusal}
          </p>
        )}
      </div>
      <div className="do">
        {fate === null ? (
          <>
            <AcknowledgeButton about={textOf(title)} onClick={acknowledge} />
            <Solution cause={cause} owner={owner} renew={renew} onRefusal={setRefusal} />
          </>
        ) : (
          <span className="quiet">{fate}</span>
        )}
      </div>
    </li>
  );
}

/** The button also repeats the runs of jobs that work again, which the problem no longer names. */
function OtherRuns({ cause, owner }: Pick<Props, 'cause' | 'owner'>) {
  const { repeatable = 0 } = useNotRepeated({ problem: cause.id, owner }, 0).answer?.body ?? {};
  return repeatable > (cause.latest.count ?? 1) ? `. In all, ${countText(repeatable, 'run')} are not done` : null;
}

/** The later jobs of chains that won't start. */
function Blocked({ jobs }: { readonly jobs: Cause['blocked'] }) {
  if (jobs.length === 0) return null;
  const run = jobs.find((one) => one.run !== undefined)?.run;
  return (
    <p>
      {blocksWords(jobs.map(({ job }) => job))}.{' '}
      {run !== undefined && (
        <Link className="link" href={chainPath(run)}>
          View chain
        </Link>
      )}
    </p>
  );
}

const hasOutput = ({ state, context, latest }: Cause): boolean =>
  latest.execution !== undefined && (context.length > 0 || ['slow', 'failed', 'partially_failed'].includes(state));

/** Lines of the output of the latest run, and a link to the whole output. */
export function Output({ cause, about }: { readonly cause: Cause; readonly about: string }) {
  const { state, context, latest } = cause;
  const { job, execution } = latest;
  if (execution === undefined || !hasOutput(cause)) return null;
  if (state === 'slow') return <LiveOutput job={job} execution={execution} about={about} />;
  return <Lines lines={context} href={runPath(job, execution)} label="View log" about={about} />;
}

interface LinesProps {
  readonly lines: readonly string[];
  readonly href: string;
  readonly label: string;
  readonly about: string;
}

const Lines = ({ lines, href, label, about }: LinesProps) => (
  <div className={lines.length === 0 ? 'tail none' : 'tail'}>
    {lines.length > 0 && <pre>{lines.join('\n')}</pre>}
    <Link className="link" href={href}>
      {label}
      <span className="only-reader">: {about}</span>
    </Link>
  </div>
);

interface LiveOutputProps {
  readonly job: string;
  readonly execution: string;
  readonly about: string;
}

/**
 * The latest lines of a running execution. No event reports new output, so the lines are loaded again whenever another
 * event arrives.
 */
function LiveOutput({ job, execution, about }: LiveOutputProps) {
  const { answer } = useLiveQuery(
    'GET /v1/jobs/{job}/executions/{execution}/lines',
    { limit: 2 },
    { path: { job, execution }, concerns: () => true, restMs: 5_000 },
  );
  const text = (answer?.body.lines ?? []).map((line) => line.text).join('\n');
  const lines = terminalLines(text).map(plainText);
  return (
    <Lines
      lines={lines.filter((line) => line.trim() !== '')}
      href={runPath(job, execution)}
      label="Follow log"
      about={about}
    />
  );
}

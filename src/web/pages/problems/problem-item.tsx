import { useState } from 'react';
import { Link } from 'wouter';
import type { AttentionRow, NotRepeatedRun } from '../../../../dist/api-types.d.ts';
import { Icon } from '../../components/icon.tsx';
import { State } from '../../components/state.tsx';
import { useNow } from '../../components/use-now.ts';
import { capital, countText, locale } from '../../format/formats.ts';
import { chainPath, undonePath } from '../../format/job-state.ts';
import { type StateName, stateWords } from '../../format/states.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { stateOf, useAskedFor } from '../reruns/not-done.tsx';
import { AcknowledgeButton, remarkOf, UnacknowledgeButton } from './acknowledge.tsx';
import { hasOutput, Output } from './output.tsx';
import { ProblemJobs } from './problem-jobs.tsx';
import { RowRuns } from './row-runs.tsx';
import { SolutionButton } from './solution.tsx';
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
import { WorkMenu } from './work-menu.tsx';

export type Fate = 'Resolved' | 'Acknowledged' | 'Moved';

interface Props {
  readonly row: AttentionRow;
  /** The selected team, or an empty string. */
  readonly owner: string;
  /** What has happened to the row while the user was reading the list. Null if it is still listed here. */
  readonly fate: Fate | null;
  readonly acknowledge: (cause: Cause) => void;
  readonly renew: () => Promise<void>;
}

/** A job, or several with the same problem: the error, the team, the runs that are not done, and the button that solves it. */
export function ProblemItem(props: Props) {
  const { row, owner, fate } = props;
  const { job, cause, oldest } = row;
  const [refusal, setRefusal] = useState('');
  const [isOpen, setOpen] = useState(false);
  return (
    <li data-row tabIndex={-1}>
      <State state={fate === null ? stateOfRow(row) : 'fresh'} iconOnly {...(fate && { label: fate })} />
      <div className="what">
        {cause !== undefined && <CauseWords row={row} cause={cause} owner={owner} />}
        {cause === undefined && oldest !== undefined && <WorkWords row={row} oldest={oldest} />}
        {refusal !== '' && (
          <p className="refused" role="alert">
            {refusal}
          </p>
        )}
      </div>
      <span className="quiet one-line only-wide">{cause === undefined ? oldest?.owner : teamsOf(cause)}</span>
      {fate === null ? <Opener row={row} isOpen={isOpen} toggle={() => setOpen(!isOpen)} /> : <span />}
      <div className="do">
        {fate === null ? <Actions {...props} onRefusal={setRefusal} /> : <span className="quiet">{fate}</span>}
      </div>
      {isOpen && (
        <div className="inside">
          {cause !== undefined && <Output cause={cause} about={textOf(titleOf(cause))} />}
          {row.runs > 0 && <RowRuns job={job} blockedRuns={row.blocked_runs} />}
        </div>
      )}
    </li>
  );
}

function stateOfRow({ cause, oldest }: AttentionRow): StateName {
  if (cause !== undefined) return stateOfCause(cause);
  return oldest === undefined ? 'notDone' : stateOf(oldest);
}

const isShared = ({ cause }: AttentionRow): boolean => cause !== undefined && cause.job_count > 1;

function CauseWords({ row, cause, owner }: Pick<Props, 'row' | 'owner'> & { readonly cause: Cause }) {
  const effect = effectOf(cause, useNow(15_000));
  const title = textOf(titleOf(cause));
  const blocked = cause.blocked.map(({ job }) => job);
  const chain = cause.blocked.find(({ run }) => run !== undefined)?.run;
  return (
    <>
      <h3>{hasPage(cause) ? <Link href={problemPath(cause.id)}>{title}</Link> : title}</h3>
      {isShared(row) ? (
        <ProblemJobs cause={cause} owner={owner} summary={effect.words}>
          <Output cause={cause} about={title} />
        </ProblemJobs>
      ) : (
        <p>
          <WithJob {...effect} />
          {row.problem_jobs > 1 && (
            <>
              {' · '}
              <Link className="link" href={problemPath(cause.id)}>
                same error in {row.problem_jobs} jobs
              </Link>
            </>
          )}
        </p>
      )}
      {blocked.length > 0 && (
        <p>
          {blocksWords(blocked)}.{' '}
          {chain !== undefined && (
            <Link className="link" href={chainPath(chain)}>
              View chain
            </Link>
          )}
        </p>
      )}
      {cause.acknowledged !== null && <p>{remarkOf(cause)}</p>}
    </>
  );
}

/** Describes a job that has no problem any more, but still has runs that are not done. */
function WorkWords({ row, oldest }: { readonly row: AttentionRow; readonly oldest: NotRepeatedRun }) {
  const { scheduled_at: at, key, planned, reason, blocks = [] } = oldest;
  const isSingle = row.runs - row.blocked_runs === 1;
  const when = `${isSingle ? 'due' : 'since'} ${timeOfDay(at)}`;
  const words = [isSingle && planned && `key ${key}`, when, row.group === 'earlier' && 'a later run has succeeded']
    .filter(Boolean)
    .join(' · ');
  return (
    <>
      <h3>
        <Link href={undonePath(oldest)} title="Why?">
          {capital(reason ?? row.error ?? stateWords[stateOf(oldest)])}
        </Link>
      </h3>
      <p>
        <WithJob job={row.job} words={`· ${words}`} />
      </p>
      {blocks.length > 0 && <p>{blocksWords(blocks)}.</p>}
    </>
  );
}

interface OpenerProps {
  readonly row: AttentionRow;
  readonly isOpen: boolean;
  readonly toggle: () => void;
}

/** Counts the runs of a row, and opens it. A row of several jobs opens below its title instead. */
function Opener({ row, isOpen, toggle }: OpenerProps) {
  const { job, cause, group, runs, blocked_runs: blocked } = row;
  const badge = runs > 0 && (
    <span
      className={group === 'open' ? 'badge bad' : 'badge'}
      title={blocked > 0 ? `Including ${countText(blocked, 'blocked run')} of later jobs` : undefined}
    >
      {runs.toLocaleString(locale)} not done
    </span>
  );
  const hasContent = runs > 0 || (cause !== undefined && hasOutput(cause));
  if (isShared(row) || !hasContent) return <span className="runs-of-row">{badge}</span>;
  return (
    <button className="opener runs-of-row" type="button" aria-expanded={isOpen} onClick={toggle}>
      {badge || <span className="quiet">Output</span>}
      <span className="only-reader"> of {job}</span>
      <Icon name="right" />
    </button>
  );
}

function Actions({
  row,
  owner,
  acknowledge,
  renew,
  onRefusal,
}: Props & { readonly onRefusal: (message: string) => void }) {
  const { job, cause, oldest, solution, jobs: names } = row;
  const ownRuns = row.runs - row.blocked_runs;
  const ofJob = useAskedFor({ job });
  const ofCause = useAskedFor(cause === undefined ? { job } : { problem: cause.id, owner });
  const all = names === undefined ? ofCause : { selector: { names: [...names] } };
  const [action] = solution.actions;
  return (
    <>
      {cause !== undefined && (
        <>
          <AcknowledgeButton of={cause} about={textOf(titleOf(cause))} onClick={() => acknowledge(cause)} />
          <UnacknowledgeButton of={cause} cause={cause} renew={renew} />
        </>
      )}
      {action !== undefined && (
        <SolutionButton
          solution={solution}
          action={action}
          cause={cause}
          all={all}
          job={job}
          renew={renew}
          onRefusal={onRefusal}
        />
      )}
      {oldest === undefined ? (
        <span className="no-menu" />
      ) : (
        <WorkMenu
          about={job}
          of={oldest}
          asked={ownRuns === 1 ? { runs: [oldest] } : ofJob}
          count={ownRuns}
          run={oldest}
        />
      )}
    </>
  );
}

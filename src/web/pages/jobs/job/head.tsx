import { Link } from 'wouter';
import type { ListedJob, RecentExecution } from '../../../../../dist/api-types.d.ts';
import { shortSchedule } from '../../../../schedule/foreign-schedules.ts';
import { useClusterZone } from '../../../api/cluster-zone.ts';
import { allows } from '../../../api/job-actions.ts';
import { pauseOf, usePauses } from '../../../api/pauses.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { State } from '../../../components/state.tsx';
import { nextAttemptWords } from '../../../format/follow-up.ts';
import { countText } from '../../../format/formats.ts';
import { definingJob, jobChainPath, jobPath, jobStateWords, nightsPath } from '../../../format/job-state.ts';
import { scheduleWords } from '../../../format/schedule.ts';
import type { StateName } from '../../../format/states.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { zoneLabel } from '../../../format/zone.ts';
import { RerunButton } from '../../reruns/not-repeated.tsx';
import { JobMenu } from '../list/job-menu.tsx';
import type { ActionKind } from '../list/use-job-actions.ts';

interface Props {
  readonly job: ListedJob;
  readonly state: StateName;
  /** The retry of the latest run, if one is planned. */
  readonly next: RecentExecution['next_attempt'];
  readonly start: (kind: ActionKind) => void;
  readonly runWith: () => void;
  readonly backfill: () => void;
  readonly rename: () => void;
}

export function JobHead({ job, state, next, start, runWith, backfill, rename }: Props) {
  const { name, displayname, owner, owner_email: email, disabled, undone_due_time: undone } = job;
  const defining = definingJob(name);
  const isStartable = allows(job, 'run');
  const zone = zoneLabel(job, useClusterZone());
  const pause = pauseOf(usePauses(), job);
  return (
    <div className="job-head">
      <div>
        <h1>
          <span className="one-line">{name}</span>
          <State state={state} label={next === undefined ? jobStateWords(state, job) : nextAttemptWords(next)} />
          {job.paused_after_failures !== undefined && !disabled && <State state="paused" />}
          {job.waiting_deliveries !== undefined && (
            <State
              state="waiting"
              label={`${countText(job.waiting_deliveries, 'delivery waits', 'deliveries wait')}`}
            />
          )}
          {pause !== undefined && !disabled && (
            <State state="paused" label={`Paused until ${timeOfDay(pause.until)}`} />
          )}
        </h1>
        <p className="quiet">
          {displayname !== '' && (
            <>
              <span className="short" title={displayname}>
                {displayname}
              </span>
              {' · '}
            </>
          )}
          {defining !== name && (
            <>
              One node of{' '}
              <Link className="link" href={jobPath(defining)}>
                {defining}
              </Link>
              {' · '}
            </>
          )}
          <span title={shortSchedule(job.schedule)}>{scheduleWords(job)}</span>
          {zone !== '' && <>, {zone}</>}
          {owner !== '' && (
            <>
              {' · '}
              <Link
                className="link short"
                href={`/jobs?owner=${encodeURIComponent(owner)}`}
                title={`${owner} ${email}`}
              >
                {owner}
              </Link>
            </>
          )}
          {' · '}
          <Link className="link" href={jobChainPath(name)}>
            Chain
          </Link>
          {job.per_node !== true && (job.parent_job !== '' || (job.dependent_jobs ?? []).length > 0) && (
            <>
              {' · '}
              <Link className="link" href={nightsPath(name)}>
                Nights
              </Link>
            </>
          )}
        </p>
      </div>
      <span className="push only-wide" />
      {isStartable && (
        <>
          {undone !== undefined && (
            <RerunButton
              asked={{ runs: [{ job: name, scheduled_at: undone, id: '' }] }}
              job={name}
              className="button main"
            >
              Rerun {timeOfDay(undone)}
            </RerunButton>
          )}
          <ActionButton
            needs="runner"
            job={name}
            className={undone === undefined ? 'button main' : 'button'}
            onClick={() => start('run')}
          >
            <Icon name="run" />
            Run now
          </ActionButton>
          <ActionButton needs="runner" job={name} className="button only-wide" onClick={runWith}>
            Run with options…
          </ActionButton>
        </>
      )}
      {defining === name && (
        <ActionButton job={name} className="button" onClick={() => start(disabled ? 'enable' : 'disable')}>
          {disabled ? 'Enable' : 'Disable'}
        </ActionButton>
      )}
      <FormLink job={name} className="button" href={`${jobPath(defining)}/edit`}>
        Edit
      </FormLink>
      <JobMenu
        name={name}
        onRunWith={isStartable ? runWith : undefined}
        onBackfill={allows(job, 'backfill') ? backfill : undefined}
        onRename={rename}
        onDelete={() => start('delete')}
        isLarge
      />
    </div>
  );
}

import { Link } from 'wouter';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { shortSchedule } from '../../../../schedule/foreign-schedules.ts';
import { ownZoneOf } from '../../../../schedule/own-zone.ts';
import { useClusterZone } from '../../../api/cluster-zone.ts';
import { everyJob } from '../../../api/job-selection.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { CopyButton } from '../../../components/copy-button.tsx';
import { Crumbs } from '../../../components/crumbs.tsx';
import { FormLink } from '../../../components/form-link.tsx';
import { Icon } from '../../../components/icon.tsx';
import { State } from '../../../components/state.tsx';
import { countText } from '../../../format/formats.ts';
import { hoursWords } from '../../../format/hours.ts';
import { definingJob, jobPath, jobStateWords } from '../../../format/job-state.ts';
import { scheduleWords } from '../../../format/schedule.ts';
import type { StateName } from '../../../format/states.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { foreignZone, zoneLabel } from '../../../format/zone.ts';
import { openPauseDialog } from '../../pauses/pause-selection.ts';
import { JobMenu } from '../list/job-menu.tsx';
import type { ActionKind } from '../list/use-job-actions.ts';
import { shortCommandOf } from './facts.tsx';
import { StopNodes } from './nodes/stop-nodes.tsx';

interface Props {
  readonly job: ListedJob;
  readonly state: StateName;
  /** Whether the job runs on all of several nodes. */
  readonly hasNodes: boolean;
  readonly start: (kind: ActionKind) => void;
  readonly runWith: () => void;
  readonly backfill: () => void;
  readonly rename: () => void;
}

export function JobHead({ job, state, hasNodes, start, runWith, backfill, rename }: Props) {
  const { name, displayname, owner, owner_email: email, disabled } = job;
  const command = shortCommandOf(job);
  const defining = definingJob(name);
  const clusterZone = useClusterZone();
  const zone = zoneLabel(job, clusterZone);
  const hoursZone = foreignZone(ownZoneOf(job) || clusterZone);
  const { pause } = job;
  const isPaused = !disabled && (pause !== undefined || job.paused_after_failures !== undefined);
  const description = job.metadata?.description;
  return (
    <>
      <Crumbs above={[['Jobs', '/jobs']]} here={name} />
      <div className="job-head">
        <div>
          <h1>
            <span className="one-line">{name}</span>
            {!(isPaused && state === 'paused') && <State state={state} label={jobStateWords(state, job)} />}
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
          {description !== undefined && <p className="description">{description}</p>}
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
            {job.hours && (
              <>
                {' · Hours '}
                <span className="short" title={job.hours}>
                  {hoursWords(job.hours)}
                </span>
                {hoursZone !== '' && hoursZone !== zone && <>, {hoursZone}</>}
              </>
            )}
            {owner !== '' && (
              <>
                {' · Owner '}
                <Link
                  className="link short"
                  href={`/jobs?owner=${encodeURIComponent(owner)}`}
                  title={`${owner} ${email}`}
                >
                  {owner}
                </Link>
              </>
            )}
          </p>
          {command !== null && (
            <div className="job-command">
              <code title={command}>{command}</code>
              <CopyButton text={command} label="Copy command" />
            </div>
          )}
        </div>
        <span className="push only-wide" />
        {hasNodes && <StopNodes job={name} />}
        <ActionButton of={job} action="run" className="button" onClick={() => start('run')}>
          <Icon name="run" />
          Run now
        </ActionButton>
        <ActionButton of={job} action="enable" className="button" onClick={() => start('enable')}>
          Enable
        </ActionButton>
        <FormLink job={name} className="button" href={`${jobPath(defining)}/edit`}>
          Edit
        </FormLink>
        <JobMenu
          job={job}
          onRunWith={runWith}
          onBackfill={backfill}
          onPause={() => openPauseDialog({ ...everyJob, names: [name] })}
          onDisable={() => start('disable')}
          onRename={rename}
          onDelete={() => start('delete')}
          isLarge
        />
      </div>
    </>
  );
}

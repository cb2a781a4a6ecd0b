import { memo, type ReactNode, useDeferredValue } from 'react';
import { navigate } from 'wouter/use-browser-location';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { shortSchedule } from '../../../../schedule/foreign-schedules.ts';
import { uiBase } from '../../../api/client.ts';
import { useClusterZone } from '../../../api/cluster-zone.ts';
import { useStartInHours } from '../../../api/next-start.ts';
import { allows } from '../../../api/offers.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Icon } from '../../../components/icon.tsx';
import { RunStrip } from '../../../components/run-strip.tsx';
import { State, StateIcon } from '../../../components/state.tsx';
import { FromNow } from '../../../components/times.tsx';
import { useNow } from '../../../components/use-now.ts';
import { awaitedBy } from '../../../format/after.ts';
import { roughly } from '../../../format/duration.ts';
import { countText, locale } from '../../../format/formats.ts';
import { historyOf, jobState, jobStateWords, nextRun } from '../../../format/job-state.ts';
import { scheduleWords } from '../../../format/schedule.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { zoneLabel } from '../../../format/zone.ts';
import { dialog } from '../../reruns/start.ts';
import { JobMenu } from './job-menu.tsx';
import type { ShownJob } from './steady-order.ts';
import { shownRuns } from './use-listed-jobs.ts';

export interface RowActions {
  readonly run: (job: ListedJob) => void;
  readonly toggle: (job: ListedJob) => void;
  readonly remove: (job: ListedJob) => void;
  readonly select: (job: ListedJob, isRange: boolean) => void;
}

interface Props {
  readonly job: ShownJob;
  readonly index: number;
  readonly isSelected: boolean;
  readonly isSelectable: boolean;
  /** Whether no online node has the tags that the job requires. */
  readonly hasNoNode: boolean;
  /** Where the job runs, in words. */
  readonly place: string;
  readonly actions: RowActions;
}

export const JobRow = memo(function JobRow(props: Props) {
  const { job, index, isSelected, isSelectable, actions } = props;
  const { name } = job;
  const state = jobState(job);
  // Details are rendered later, because only the names are needed while scrolling.
  const isWhole = useDeferredValue(true, false);
  return (
    <tr className={isSelected ? 'selected' : undefined} aria-rowindex={index + 2} data-job={name}>
      <td className="only-wide">
        {isWhole && isSelectable && (
          <input
            className="pick"
            type="checkbox"
            aria-label={`Select ${name}`}
            checked={isSelected}
            onChange={() => undefined}
            onClick={(event) => actions.select(job, event.shiftKey)}
          />
        )}
      </td>
      <td className="cell-name">
        {isWhole ? <State state={state} label={jobStateWords(state, job)} iconOnly /> : <StateIcon state={state} />}
        <NameLink name={name}>{job.displayname || name}</NameLink>
        {isWhole && job.runs_not_done !== undefined && <NotDoneWork job={job} count={job.runs_not_done} />}
      </td>
      {isWhole ? (
        <Details {...props} />
      ) : (
        <>
          <td className="only-wide" colSpan={4} />
          <td className="only-wide only-broad" colSpan={3} />
        </>
      )}
    </tr>
  );
});

/** Shows how many runs of the job are not done. A click shows the plan of their rerun. */
function NotDoneWork({ job, count }: { readonly job: ListedJob; readonly count: number }) {
  const { name } = job;
  const mayRun = allows(job, 'rerun');
  const words = `${countText(count, 'run')} not done`;
  const label = `${count.toLocaleString(locale)} not done`;
  return (
    <button
      className={job.attention === 'open' ? 'badge bad' : 'badge'}
      type="button"
      title={mayRun ? `${words}. Rerun…` : words}
      aria-label={mayRun ? `${label}: rerun ${name}` : label}
      disabled={!mayRun}
      onClick={() => dialog.ask({ selector: { names: [name] } })}
    >
      {label}
    </button>
  );
}

/** Shows the time zone of the job's schedule, if its local time differs from that of the browser. */
function ZoneLabel({ job }: { readonly job: ListedJob }) {
  const label = zoneLabel(job, useClusterZone());
  return label === '' ? null : <span className="quiet"> {label}</span>;
}

/** A link to the job's page. It is faster than wouter's `Link`, which would subscribe to the address in each row. */
function NameLink({ name, children }: { readonly name: string; readonly children: ReactNode }) {
  const address = `${uiBase.pathname}jobs/${encodeURIComponent(name)}`;
  return (
    <a
      className="name one-line"
      href={address}
      title={name}
      onClick={(event) => {
        if (event.ctrlKey || event.metaKey || event.altKey || event.shiftKey) return;
        event.preventDefault();
        navigate(address);
      }}
    >
      {children}
    </a>
  );
}

function Details({ job, hasNoNode, place, actions }: Props) {
  const { name, runs = [], missed_runs: missed = [] } = job;
  const took = runs[0]?.duration_ms === undefined || runs[0].state === 'lost' ? '' : shownRun(runs[0], roughly).took;
  const history = job.per_node === true ? [] : historyOf(runs, missed, shownRuns);
  return (
    <>
      <td className="only-wide" title={shortSchedule(job.schedule)}>
        <span className="words">
          {scheduleWords(job)}
          <ZoneLabel job={job} />
        </span>
      </td>
      <td className="cell-place quiet" title={place}>
        {place.includes('=') ? <span className="tag">{place}</span> : place}
      </td>
      <td className="cell-strip">
        {job.per_node === true && <span className="quiet">On each node</span>}
        {history.length > 0 && <RunStrip entries={history} places={shownRuns} nowMs={Date.now()} />}
      </td>
      <td className="only-wide">
        <LastRun job={job} />
        {took && <span className="only-broad quiet"> · {took}</span>}
      </td>
      <td className="cell-next">
        <NextRun job={job} hasNoNode={hasNoNode} />
      </td>
      <td className="only-wide only-broad quiet" title={job.owner}>
        {job.owner}
      </td>
      <td className="only-wide only-broad cell-actions">
        <span className="actions">
          <ActionButton
            of={job}
            action="run"
            className="button square plain"
            aria-label={`Run ${name} now`}
            title="Run now"
            onClick={() => actions.run(job)}
          >
            <Icon name="run" />
          </ActionButton>
          <ActionButton
            of={job}
            action={job.disabled ? 'enable' : 'disable'}
            className="button square plain"
            aria-label={`${job.disabled ? 'Enable' : 'Disable'} ${name}`}
            title={job.disabled ? 'Enable' : 'Disable'}
            onClick={() => actions.toggle(job)}
          >
            <Icon name={job.disabled ? 'enable' : 'disabled'} />
          </ActionButton>
          <JobMenu job={job} onDelete={() => actions.remove(job)} />
        </span>
      </td>
    </>
  );
}

function LastRun({ job }: { readonly job: ListedJob }) {
  const [last] = job.runs ?? [];
  if (last === undefined) {
    // A job with `per_node` has no runs of its own, but knows when its instances last ended.
    const ends = [job.last_success, job.last_error].filter((end) => end !== null);
    const [latest] = ends.sort((a, b) => Date.parse(b) - Date.parse(a));
    return latest === undefined ? <span className="quiet">not yet</span> : <FromNow at={latest} zone={job.timezone} />;
  }
  const startedMs = Date.parse(last.started_at);
  if (last.duration_ms === undefined) return <SoFar sinceMs={startedMs} />;
  return <FromNow at={new Date(startedMs + last.duration_ms).toISOString()} zone={job.timezone} />;
}

function SoFar({ sinceMs }: { readonly sinceMs: number }) {
  const ranMs = Math.max(1_000, useNow(1_000) - sinceMs);
  return <span className="running">{roughly(Math.floor(ranMs / 1_000) * 1_000)} so far</span>;
}

function NextRun({ job, hasNoNode }: Pick<Props, 'job' | 'hasNoNode'>) {
  if (job.isGone) return <span className="quiet">no longer listed</span>;
  if (job.disabled) return <span className="quiet">disabled</span>;
  if (job.pause !== undefined || nextRun(job).type === 'paused') {
    const failures = `after ${countText(job.paused_after_failures ?? 0, 'failure')} in a row`;
    return (
      <span title={`Paused ${job.pause === undefined ? failures : `until ${timeOfDay(job.pause.until)}`}`}>
        <State state="paused" label="paused" />
      </span>
    );
  }
  if (hasNoNode) {
    return (
      <span className="state never" title="No node can start this job at the moment">
        <Icon name="warning" />
        no node
      </span>
    );
  }
  return job.hours === undefined ? <NextDue job={job} /> : <NextInHours job={job} />;
}

/** This is a separate component, so that the rows of jobs without hours don't subscribe to events. */
function NextInHours({ job }: Pick<Props, 'job'>) {
  const start = useStartInHours(job);
  if (start === undefined) return <NextDue job={job} />;
  return (
    <>
      <span className="only-narrow">Next: </span>
      <FromNow at={start} zone={job.timezone} isDue />
    </>
  );
}

function NextDue({ job }: Pick<Props, 'job'>) {
  const next = nextRun(job);
  const awaited = awaitedBy(job);
  if (jobState(job) === 'blocked' && awaited.length === 0) {
    const words = jobStateWords('blocked', job).replace('B', 'b');
    return (
      <span className="blocked" title={words}>
        {words}
      </span>
    );
  }
  if (awaited.length > 0) return <span className="quiet">waits for {awaited.join(', ')}</span>;
  if (job.parent_job !== '')
    return <span className="quiet">after {job.after === undefined ? 'parent' : 'other jobs'}</span>;
  if (next.type !== 'due') return <span className="quiet">{whyNever(job)}</span>;
  return (
    <>
      {job.skips_next === true ? 'skips run ' : <span className="only-narrow">Next: </span>}
      <FromNow at={next.at} zone={job.timezone} isDue />
    </>
  );
}

function whyNever({ schedule, expires_at: end, trigger, heartbeat }: ListedJob): string {
  if ((schedule === '' || schedule === '@manually') && (trigger ?? heartbeat) !== undefined)
    return trigger ? 'on webhook' : 'on ping';
  if (schedule === '@manually') return 'manual';
  if (end === null && schedule.endsWith(' after the last run')) return 'after this run';
  return end !== null && Date.parse(end) < Date.now() ? 'expired' : 'no next run';
}

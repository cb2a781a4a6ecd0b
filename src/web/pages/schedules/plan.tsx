import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { type BulkChange, changeJobs, changeWords, undoChange } from '../../api/bulk-changes.ts';
import { request } from '../../api/client.ts';
import { useLiveQuery } from '../../api/live.ts';
import { ActionButton } from '../../components/action-button.tsx';
import { Problem, Select } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import type { Period } from '../../components/time-axis.tsx';
import { toggled } from '../../components/toggled.ts';
import { useAttempt } from '../../components/use-attempt.ts';
import { roughly } from '../../format/duration.ts';
import { countText, locale } from '../../format/formats.ts';
import { jobPath } from '../../format/job-state.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { periodOf } from './agenda-rows.ts';
import type { Load } from './load.ts';

type LoadedJob = Operations['GET /v1/forecast/jobs']['answer'][number];
type Plan = Operations['POST /v1/forecast/plan']['answer'];

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

/** How the selected jobs are moved: all by the same time, or each by up to this time. */
const moves = [
  ['spread 30', 'Spread over 30 min'],
  ['spread 60', 'Spread over 1 h'],
  ['spread 120', 'Spread over 2 h'],
  ['spread 240', 'Spread over 4 h'],
  ['move 30', 'Move 30 min later'],
  ['move 60', 'Move 1 h later'],
  ['move -30', 'Move 30 min earlier'],
  ['move -60', 'Move 1 h earlier'],
] as const;
type Move = (typeof moves)[number][0];

interface Props {
  readonly load: Load;
  readonly period: Period;
  readonly planning: Planning;
  readonly renew: () => void;
}

/** Lists the jobs of a period, to move them to times with less load. All moves are applied together. */
export function MoveJobs({ load, period, planning, renew }: Props) {
  const { jobs, setJobs, move, setMove, plan, isCurrent } = planning;
  const [applied, setApplied] = useState<BulkChange | null>(null);
  const { attempt, error, isBusy } = useAttempt();
  const due = useJobs(period);
  const listed = due ?? [];
  const moved = plan?.moves.length ?? 0;
  const finish = (change: Promise<BulkChange>): void =>
    attempt(async () => {
      const done = await change;
      setApplied(done.action === 'revert' ? null : done);
      setJobs(new Set());
      renew();
      if (done.refusal !== null) throw new Error(done.refusal);
    });
  const toggle = (name: string): void => setJobs(toggled(jobs, name));
  const isAll = listed.length > 0 && listed.every(({ job }) => jobs.has(job));
  return (
    <>
      <section className="card">
        <div className="section-head plan-head">
          <h2>
            Due from {timeOfDay(period.fromMs)} to {withoutDay(period.toMs)}
          </h2>
          <span className="push" />
          {applied !== null && jobs.size === 0 && (
            <>
              <span role="status">{changeWords(applied)}</span>
              <ActionButton
                of={applied}
                action="undo"
                className="button"
                onClick={() => finish(undoChange(applied.id, () => undefined))}
              >
                Undo
              </ActionButton>
            </>
          )}
          {jobs.size > 0 && (
            <>
              <Select aria-label="Change" value={move} options={moves} onChange={(value) => setMove(value as Move)} />
              <ActionButton
                route="POST /v1/bulk-changes/preview"
                className="button main"
                disabled={isBusy || !isCurrent || moved === 0}
                onClick={() =>
                  plan &&
                  finish(
                    changeJobs(
                      { action: 'change', each: plan.each, moved_minutes: plan.moved_minutes },
                      () => undefined,
                    ),
                  )
                }
              >
                Move {countText(moved, 'job')}
              </ActionButton>
            </>
          )}
        </div>
        <Problem error={error} />
        {listed.length === 0 ? (
          due !== undefined && <p className="quiet">No jobs are due in this period</p>
        ) : (
          <table className="plan-jobs">
            <thead>
              <tr>
                <th className="cell-pick">
                  <input
                    className="pick"
                    type="checkbox"
                    aria-label="Select all jobs"
                    checked={isAll}
                    onChange={() => setJobs(isAll ? new Set() : new Set(listed.map(({ job }) => job)))}
                  />
                </th>
                <th>Job</th>
                <th className="cell-due">Due</th>
                <th className="only-wide">Duration</th>
                <th className="only-wide">Nodes</th>
                <th className="only-wide">Owner</th>
              </tr>
            </thead>
            <tbody>
              {listed.map((job) => (
                <Row key={job.job} job={job} plan={plan} isSelected={jobs.has(job.job)} toggle={toggle} />
              ))}
            </tbody>
          </table>
        )}
      </section>
      {load.slower.length > 0 && <Slower jobs={load.slower} />}
    </>
  );
}

const withoutDay = (atMs: number): string => timeOfDay(atMs).replace(/^\D+/, '');

/** Returns the hour around the peak. */
export function peakHour({ peak: { at }, from }: Load): Period {
  const fromMs = Date.parse(from);
  const startMs = fromMs + Math.floor((Date.parse(at) - fromMs) / hourMs) * hourMs;
  return { fromMs: startMs, toMs: startMs + hourMs };
}

function useJobs(period: Period): readonly LoadedJob[] | undefined {
  const { answer } = useLiveQuery('GET /v1/forecast/jobs', periodOf(period.fromMs, period.toMs), {
    concerns: ({ topic }) => topic === 'job',
    restMs: 5_000,
  });
  return answer?.body;
}

type Planning = ReturnType<typeof usePlanning>;

/** The selected jobs, how they are moved, and the resulting plan. `from` is undefined while no jobs can be selected. */
export function usePlanning(from: string | undefined) {
  const [jobs, setJobs] = useState<ReadonlySet<string>>(new Set());
  const [move, setMove] = useState<Move>('spread 60');
  const isAsked = from !== undefined && jobs.size > 0;
  const [kind, minutes] = move.split(' ');
  const amount = kind === 'spread' ? { spread_minutes: Number(minutes) } : { move_minutes: Number(minutes) };
  const body = { jobs: [...jobs], ...amount, ...(from === undefined ? {} : { from }) };
  const { data, isPlaceholderData } = useQuery({
    queryKey: ['load plan', body],
    queryFn: async ({ signal }) => (await request('POST /v1/forecast/plan', { body, signal })).body,
    enabled: isAsked,
    gcTime: 0,
    placeholderData: (before) => before,
  });
  // While the previous plan is still shown, it must not be applied, because the user has selected another one.
  return { jobs, setJobs, move, setMove, plan: isAsked ? (data ?? null) : null, isCurrent: !isPlaceholderData };
}

interface RowProps {
  readonly job: LoadedJob;
  readonly plan: Plan | null;
  readonly isSelected: boolean;
  readonly toggle: (name: string) => void;
}

function Row({ job: { job, at, followers, duration_ms: took, nodes, owner }, plan, isSelected, toggle }: RowProps) {
  const moved = isSelected ? plan?.moves.find((one) => one.job === job) : undefined;
  const problem = isSelected ? plan?.problems.find((one) => one.job === job)?.problem : undefined;
  const dueMs = Date.parse(at);
  return (
    <tr>
      <td className="cell-pick">
        <input
          className="pick"
          type="checkbox"
          aria-label={`Select ${job}`}
          checked={isSelected}
          onChange={() => toggle(job)}
        />
      </td>
      <td>
        <Link className="one-line" href={jobPath(job)}>
          {job}
        </Link>
        {followers > 0 && <span className="quiet"> and {followers.toLocaleString(locale)} after it</span>}
        {problem !== undefined && <p className="late small">Not moved: {problem}</p>}
      </td>
      <td>
        {timeOfDay(dueMs)}
        {moved !== undefined && (
          <>
            {' → '}
            <b>{withoutDay(dueMs + moved.minutes * minuteMs)}</b>
          </>
        )}
      </td>
      <td className="only-wide">{took === 0 ? <span className="quiet">Unknown</span> : roughly(took)}</td>
      <td className="only-wide">{nodes.toLocaleString(locale)}</td>
      <td className="only-wide quiet">{owner}</td>
    </tr>
  );
}

type SlowerJob = Load['slower'][number];

/** Jobs whose latest runs all took longer than earlier ones. */
const Slower = ({ jobs }: { readonly jobs: readonly SlowerJob[] }) => (
  <section className="card" aria-labelledby="slower">
    <div className="section-head">
      <h2 id="slower">Getting slower</h2>
      <span className="quiet">The latest runs took longer than earlier ones</span>
    </div>
    <table className="plan-jobs">
      <tbody>
        {jobs.map(({ job, owner, before_ms: beforeMs, now_ms: afterMs }) => (
          <tr key={job}>
            <td>
              <Link className="one-line" href={jobPath(job)}>
                {job}
              </Link>
            </td>
            <td>
              {roughly(beforeMs)} → <b>{roughly(afterMs)}</b>
            </td>
            <td className="late">
              <Icon name="clock" /> +{Math.round((afterMs / Math.max(1, beforeMs) - 1) * 100)}%
            </td>
            <td className="only-wide quiet">{owner}</td>
          </tr>
        ))}
      </tbody>
    </table>
  </section>
);

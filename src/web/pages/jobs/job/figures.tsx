import type { ReactNode } from 'react';
import type { ListedJob, RecentExecution } from '../../../../../dist/api-types.d.ts';
import { useStartInHours } from '../../../api/next-start.ts';
import { useNodeMatches, usePlacement } from '../../../api/targets.ts';
import { FromNow } from '../../../components/times.tsx';
import { useNow } from '../../../components/use-now.ts';
import { duration, elapsedMs, roughly } from '../../../format/duration.ts';
import { placeWords } from '../../../format/elsewhere.ts';
import { countText } from '../../../format/formats.ts';
import { nextRun } from '../../../format/job-state.ts';
import { placeOf } from '../../../format/place.ts';
import { countOnline } from '../../../format/run-on.ts';
import { shownRun } from '../../../format/shown-run.ts';
import { minuteWords, timeOfDay } from '../../../format/time-of-day.ts';

interface Props {
  readonly job: ListedJob;
  /** Latest first. */
  readonly runs: readonly RecentExecution[];
}

/** The four figures at the top of the page of a job with which nothing is wrong. */
export function Figures({ job, runs }: Props) {
  return (
    <section className="card flush figures" aria-label="Summary">
      <LastRun job={job} runs={runs} />
      <NextRun job={job} />
      <UsualDuration runs={runs} />
      <Place job={job} />
    </section>
  );
}

const Figure = ({
  label,
  value,
  children,
}: {
  readonly label: string;
  readonly value: string;
  readonly children?: ReactNode;
}) => (
  <div>
    {label}
    <b className="one-line">{value}</b>
    <small>{children}</small>
  </div>
);

function ActiveRun({ run }: { readonly run: RecentExecution }) {
  const { started_at: startedAt, node_name: node } = run;
  const takenMs = elapsedMs(startedAt, useNow(1_000));
  return (
    <Figure label="Active run" value={duration(takenMs)}>
      Since {timeOfDay(startedAt)}, {placeWords(node)}
    </Figure>
  );
}

function LastRun({ job, runs: [latest] }: Props) {
  if (latest?.state === 'running') return <ActiveRun run={latest} />;
  // A job with `per_node` has no runs of its own.
  const at = latest?.started_at ?? job.last_success;
  if (at === null) return <Figure label="Last run" value="–" />;
  const took = latest === undefined ? '' : shownRun(latest).took;
  return (
    <Figure label="Last run" value={minuteWords(at)}>
      {took && `Took ${took}`}
    </Figure>
  );
}

function NextRun({ job }: Pick<Props, 'job'>) {
  const next = nextRun(job);
  const { pause } = job;
  const start = useStartInHours(job);
  // A short pause may end long before the job is due.
  const isDueLater = next.type === 'due' && pause !== undefined && Date.parse(next.at) > Date.parse(pause.until);
  const isHeld = pause !== undefined && (!isDueLater || job.runs_after_pause === true);
  if (isHeld && !job.disabled) return <Figure label="Next run" value="After the pause" />;
  if (start !== undefined)
    return (
      <Figure label="Next run" value={minuteWords(start)}>
        <FromNow at={start} zone={job.timezone} isDue />
      </Figure>
    );
  if (job.parent_job !== '' && !job.disabled) return <Figure label="Next run" value="After its parents" />;
  if (next.type !== 'due' || job.disabled) return <Figure label="Next run" value="–" />;
  return (
    <Figure label="Next run" value={minuteWords(next.at)}>
      {job.skips_next === true ? 'Will be skipped' : <FromNow at={next.at} zone={job.timezone} isDue />}
    </Figure>
  );
}

function UsualDuration({ runs }: Pick<Props, 'runs'>) {
  const durations = runs
    .filter(({ state, started_by: starter }) => state === 'succeeded' && starter?.how !== 'done')
    .map(({ started_at: start, finished_at: end }) => Date.parse(end) - Date.parse(start))
    .sort((a, b) => a - b);
  const medianMs = durations[Math.floor(durations.length / 2)];
  if (medianMs === undefined) return <Figure label="Usual duration" value="–" />;
  return (
    <Figure label="Usual duration" value={roughly(medianMs)}>
      Median of {countText(durations.length, 'run')}
    </Figure>
  );
}

function Place({ job }: Pick<Props, 'job'>) {
  const placement = usePlacement();
  const matches = useNodeMatches(job);
  if (placement === null || matches === undefined) return <Figure label="Runs on" value="–" />;
  const hasChoice = countOnline(matches) > 1 && job.heartbeat === undefined && job.placement !== 'parent';
  return (
    <Figure label="Runs on" value={placeOf(job, matches, placement)}>
      {hasChoice && `${countText(countOnline(matches), 'node')} online`}
    </Figure>
  );
}

import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import type { ListedJob } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { DueTimes, ZoneWords } from '../../../components/due-times.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { afterWords, awaitedBy } from '../../../format/after.ts';
import { nextRun } from '../../../format/job-state.ts';
import { unscheduledWords } from '../../../format/schedule.ts';
import { minuteWords, whenWords } from '../../../format/time-of-day.ts';

const few = 2;
const many = 20;

/** Shows the next due times as computed by the server. */
export function NextRuns({ job, renew }: Omit<SkipProps, 'next'>) {
  const [count, setCount] = useState(few);
  const { name, schedule, timezone, parent_job: parent, disabled, next } = job;
  const isScheduled = !disabled && parent === '' && schedule !== '' && nextRun(job).type !== 'paused';
  const { data: loaded } = useQuery({
    // The query key contains `next`, so that the due times are loaded again after each run.
    queryKey: [
      'next runs',
      job.name,
      schedule,
      timezone,
      next,
      job.starts_at,
      job.expires_at,
      job.calendars,
      job.skips_next,
      job.hours,
      job.latest_only,
    ],
    enabled: isScheduled,
    queryFn: async ({ signal }) => {
      // Because the request contains the job's name, the server takes all settings into account that affect the
      // schedule.
      const query = { n: many, name };
      return (await request('GET /v1/schedule/preview', { query, signal })).body;
    },
    gcTime: 0,
    placeholderData: (before) => before,
  });
  // After the job was disabled or paused, `loaded` still contains the times from before.
  const data = isScheduled ? loaded : undefined;
  const times = (data?.next ?? []).slice(0, count);
  const last = times.at(-1) ?? '';
  const leftOut = (data?.left_out ?? []).filter(({ time }) => Date.parse(time) < Date.parse(last));
  return (
    <section className="card">
      <div className="section-head">
        <h2>Next</h2>
        <span className="push" />
        {times.length > 0 && next !== null && <SkipNext job={job} renew={renew} />}
      </div>
      {times.length > 0 && <DueTimes times={times} zone={timezone} leftOut={leftOut} waiting={data?.waiting} />}
      <p className="quiet small">
        <ZoneWords times={times} zone={timezone} />
      </p>
      {times.length > 0 && job.next_until !== undefined && (
        <p className="quiet">These are the times of the first node. Last node: {minuteWords(job.next_until)}</p>
      )}
      {times.length === 0 && <p className="quiet">{whyNone(job, data !== undefined)}</p>}
      {count === few && (data?.next.length ?? 0) > few && (
        <button className="row-button link" type="button" onClick={() => setCount(many)}>
          Show next {many}
        </button>
      )}
    </section>
  );
}

interface SkipProps {
  readonly job: ListedJob;
  readonly renew: () => void;
}

function SkipNext({ job, renew }: SkipProps) {
  const { name } = job;
  const { attempt, error, isBusy } = useAttempt();
  const isSkipped = job.skips_next === true;
  const toggle = async (): Promise<void> => {
    await request(isSkipped ? 'DELETE /v1/jobs/{job}/skip' : 'POST /v1/jobs/{job}/skip', { path: { job: name } });
    renew();
  };
  return (
    <>
      <ActionButton
        of={job}
        action="skip"
        className="button plain"
        disabled={isBusy}
        onClick={() => void attempt(toggle)}
      >
        {isSkipped ? 'Undo skip' : 'Skip next run'}
      </ActionButton>
      <Problem error={error} />
    </>
  );
}

function whyNone(job: ListedJob, isAnswered: boolean): string {
  const { disabled, parent_job: parent, schedule } = job;
  if (disabled) return 'The job is disabled. Enable it to schedule runs.';
  if (nextRun(job).type === 'paused') return 'The schedule is paused because the last runs have failed.';
  const awaited = awaitedBy(job);
  if (awaited.length > 0) return `Waiting for ${awaited.join(' and ')}. The other parent jobs have finished.`;
  if (job.after !== undefined) return `Triggered by other jobs. ${afterWords(job)}.`;
  if (parent !== '') return `Runs each time ${parent} succeeds.`;
  if (schedule === '@manually' || schedule === '') return unscheduledWords(job);
  if (job.expires_at !== null && Date.parse(job.expires_at) < Date.now())
    return `Expired: ${whenWords(Date.parse(job.expires_at))}. To run the job again, change its end date.`;
  if (schedule.endsWith(' after the last run')) return 'The next interval begins when the current run has ended.';
  return isAnswered ? 'No future runs' : '';
}

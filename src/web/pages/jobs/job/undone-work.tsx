import type { ListedJob, Operations } from '../../../../../dist/api-types.d.ts';
import { allows } from '../../../api/offers.ts';
import { countText } from '../../../format/formats.ts';
import { timeOfDay } from '../../../format/time-of-day.ts';
import { RerunButton, rerunLabel, useAskedFor } from '../../reruns/not-done.tsx';

type Undone = Operations['GET /v1/not-repeated-runs']['answer'];

interface WordsProps {
  readonly undone: Undone;
  readonly isListed: boolean;
  readonly toggle: () => void;
}

/** Counts the runs of a job that are not done, and opens their list, where they can be dismissed. */
export function UndoneWords({ undone: { total, earlier = 0 }, isListed, toggle }: WordsProps) {
  if (total + earlier === 0) return null;
  return (
    <>
      <button className="row-button link" type="button" aria-expanded={isListed} onClick={toggle}>
        {total > 0 ? countText(total + earlier, 'run') : countText(earlier, 'earlier run')} not done
      </button>
      {'. '}
    </>
  );
}

/** Repeats the runs since the job's last success. If there are none, its latest due time may still be open. */
export function Repair({ job, undone }: { readonly job: ListedJob; readonly undone: Undone }) {
  const { name, undone_due_time: dueTime } = job;
  const all = { ...useAskedFor({ job: name, earlier: false }), others: undone.earlier };
  const label = rerunLabel({ ...undone, total: undone.total + undone.earlier });
  const due = dueTime === undefined ? undefined : { job: name, scheduled_at: dueTime, id: '' };
  const run = label === null ? due : undone.runs[0];
  if (run === undefined || !allows(job, 'rerun')) return null;
  const isSingle = label === null || undone.total === 1;
  return (
    <RerunButton asked={isSingle ? { runs: [run] } : all} className="button main">
      {isSingle ? `Rerun ${timeOfDay(run.scheduled_at)}` : label}
    </RerunButton>
  );
}

import { describeCounts } from '../../../../../state/runs/explanations/day-words.ts';
import { Problem } from '../../../../components/dialog-parts.tsx';
import { jobPath } from '../../../../format/job-state.ts';
import { formatDate } from '../days/dates.ts';
import { useDays } from '../days/days.tsx';
import { ShareBars } from './share-bars.tsx';

/** The instances of a job with `per_node` share no runs, so each bar adds up their runs of one day. */
export function DayBars({ job }: { readonly job: string }) {
  const { answer, error } = useDays(job);
  if (answer === undefined) return error && <Problem error={`Couldn't load the history: ${error.message}`} />;
  const { days, has_parents: hasParents } = answer.body;
  const bars = days.map(({ date, runs }) => ({
    key: date,
    href: `${jobPath(job)}?day=${date}`,
    title: `${formatDate(date)}: ${describeCounts(runs, hasParents)}`,
    date: formatDate(date, { day: 'numeric', month: 'short' }),
    failed: (runs.failed ?? 0) + (runs.lost ?? 0) + (runs.failed_again ?? 0),
    absent: runs.missed ?? 0,
    total: Object.values(runs).reduce((sum, count) => sum + count, 0),
  }));
  return <ShareBars bars={bars} caption="Share of each day's runs" absentLabel="Missed" />;
}

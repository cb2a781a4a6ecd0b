import { countText } from '../../../format/formats.ts';
import type { RunSummary } from './summary.ts';

/** The words after the number of missed runs: "runs of 24 jobs did not start". */
export function missedWords({ runs: { missed }, jobs_with_missed_runs: jobs }: RunSummary): string {
  if (missed > jobs) return `runs of ${countText(jobs, 'job')} did not start`;
  return missed === 1 ? 'job did not run' : 'jobs did not run';
}

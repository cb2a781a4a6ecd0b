import type { Operations } from '../../../../../dist/api-types.d.ts';
import type { Period } from '../../../components/time-axis.tsx';
import { dateFormat } from '../../../format/formats.ts';

export type RunSummary = Operations['GET /v1/runs/summary']['answer'];

type Totals = RunSummary['runs'];

const noRuns: Totals = { succeeded: 0, failed: 0, lost: 0, stopped: 0, missed: 0, skipped: 0 };

/** Adds up the runs of several steps of the chart. */
export const sumOf = (steps: readonly Totals[]): Totals =>
  steps.reduce(
    (sum, step) => ({
      succeeded: sum.succeeded + step.succeeded,
      failed: sum.failed + step.failed,
      lost: sum.lost + step.lost,
      stopped: sum.stopped + step.stopped,
      missed: sum.missed + step.missed,
      skipped: sum.skipped + step.skipped,
    }),
    noRuns,
  );

/** Counts the runs in the period or in the selected part of it. `all` includes missed and skipped ones. */
export function countRuns({ steps, step_seconds: seconds, from }: RunSummary, selected: Period | null) {
  const startOf = (step: number): number => Date.parse(from) + step * seconds * 1_000;
  const isShown = (step: number): boolean =>
    selected === null || (startOf(step) >= selected.fromMs && startOf(step) < selected.toMs);
  const { succeeded, failed, stopped, missed, skipped } = sumOf(steps.filter((_, step) => isShown(step)));
  const unsuccessful = failed + stopped + missed;
  return { unsuccessful, all: unsuccessful + succeeded + skipped };
}

const dayMs = 24 * 3_600_000;

/**
 * Returns a function that formats times in the period. They only include the day if the period is longer than 24 hours.
 */
export function timeFormatOf({ from, to }: Pick<RunSummary, 'from' | 'to'>): (at: string | number) => string {
  const length = Date.parse(to) - Date.parse(from);
  const day = length <= dayMs ? {} : length <= 7 * dayMs ? weekday : date;
  const format = dateFormat({ ...day, hour: '2-digit', minute: '2-digit' });
  return (at) => format.format(typeof at === 'number' ? at : Date.parse(at)).replace(',', '');
}

const weekday = { weekday: 'short' } as const;
const date = { day: 'numeric', month: 'short' } as const;

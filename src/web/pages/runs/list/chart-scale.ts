import type { RunSummary } from './summary.ts';

export type Step = RunSummary['steps'][number];

/** Size of the drawing. It is scaled to the width of the page. */
export const chartWidth = 1_232;
export const chartHeight = 92;

/** Maximum heights of the bars above and below the line. */
const above = 64;
const below = 21;
/** Space between the bars above and below the line. */
const line = 3;
/**
 * Minimum heights of the bars below the line, so that a single failure remains visible next to thousands of runs.
 * Missed runs are drawn as a frame, which needs more space.
 */
const leastFilled = 3;
const leastFramed = 5;
/**
 * The scale below the line always includes at least this number of problems. Otherwise, a single failure would look as
 * bad as a hundred.
 */
const leastProblems = 10;

/** How runs are drawn: successful ones above a line, and problems below it. */
export interface ChartScale {
  /** Vertical position of the line. */
  readonly zero: number;
  /**
   * `succeeded` is the number of successful runs at the upper end of the scale, and `problems` the number of problems
   * at its lower end.
   */
  readonly succeeded: number;
  readonly problems: number;
  /** How much taller a problem is drawn than a successful run. Never less than 1. */
  readonly enlarged: number;
}

/** Number of runs that are drawn below the line. `failed` includes lost runs. */
export const problemsIn = ({ failed, stopped, missed }: Step): number => failed + stopped + missed;

const most = (steps: readonly Step[], countOf: (step: Step) => number): number => Math.max(1, ...steps.map(countOf));

/**
 * Problems are rare, so they are usually enlarged. If there are so many that they would be drawn smaller than
 * successful runs, both get the same scale.
 */
export function chartScale(steps: readonly Step[]): ChartScale {
  const succeeded = roundAbove(most(steps, (step) => step.succeeded));
  const problems = roundAbove(Math.max(leastProblems, most(steps, problemsIn)));
  const enlarged = below / problems / (above / succeeded);
  if (enlarged >= 1) return { zero: above, succeeded, problems, enlarged };
  return { zero: ((above + below) * succeeded) / (succeeded + problems), succeeded, problems, enlarged: 1 };
}

/** Returns the smallest number from the series 1, 2, 5, 10, 20, … that isn't less than `count`. */
function roundAbove(count: number): number {
  const ten = 10 ** Math.floor(Math.log10(count));
  return ten * (count <= ten ? 1 : count <= 2 * ten ? 2 : count <= 5 * ten ? 5 : 10);
}

export interface Bar {
  readonly kind: 'succeeded' | 'failed' | 'lost' | 'missed' | 'skipped';
  readonly top: number;
  readonly height: number;
}

/** Returns the bars of a step. Those below the line are stacked, so that their total length shows all problems. */
export function barsOf(step: Step, { zero, succeeded, problems }: ChartScale): readonly Bar[] {
  const bars: Bar[] = [];
  const height = Math.max(1, (step.succeeded / succeeded) * zero);
  if (step.succeeded > 0) bars.push({ kind: 'succeeded', top: zero - height, height });
  // If there are only skipped runs, a flat line shows that nothing was supposed to run.
  else if (step.skipped > 0) bars.push({ kind: 'skipped', top: zero - 1, height: 1 });
  const unit = (above + below - zero) / problems;
  let top = zero + line;
  const stack = (kind: Bar['kind'], count: number, least: number): void => {
    if (count === 0) return;
    const size = Math.max(least, count * unit);
    bars.push({ kind, top, height: size });
    top += size;
  };
  stack('failed', step.failed - step.lost + step.stopped, leastFilled);
  stack('lost', step.lost, leastFilled);
  stack('missed', step.missed, leastFramed);
  return bars;
}

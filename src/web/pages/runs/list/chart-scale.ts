import type { RunSummary } from './summary.ts';

export type Step = RunSummary['steps'][number];

/** Size of the drawing. It is scaled to the width of the page. */
export const chartWidth = 1_232;
export const chartHeight = 92;

/** Space above the scale, for bars that exceed it because of their minimum heights. */
const headroom = 7;
/** Maximum heights of the successful runs and of the problems, if they have different scales. */
const succeededHeight = 64;
const problemsHeight = chartHeight - headroom - succeededHeight;
/**
 * Minimum heights of problems, so that a single failure remains visible next to thousands of runs. Missed runs are
 * drawn as a frame, which needs more space.
 */
const leastFilled = 3;
const leastFramed = 5;
/**
 * The scale of problems always includes at least this number. Otherwise, a single failure would look as bad as a
 * hundred.
 */
const leastProblems = 10;
/** A smaller difference between the two scales isn't worth its explanation. */
const minEnlargement = 2;

/** How runs are drawn. Problems are stacked on top of the successful runs. */
export interface ChartScale {
  /** The number of runs at the upper end of the scale, and the height of such a bar. */
  readonly runs: number;
  readonly height: number;
  /** How much taller a problem is drawn than a successful run. Never less than 1. */
  readonly enlarged: number;
}

/** `failed` includes lost runs. */
export const problemsIn = ({ failed, stopped, missed }: Step): number => failed + stopped + missed;

const most = (steps: readonly Step[], countOf: (step: Step) => number): number => Math.max(1, ...steps.map(countOf));

/** All runs have the same scale, unless problems are so rare that their bars couldn't be compared. */
export function chartScale(steps: readonly Step[]): ChartScale {
  const succeeded = roundAbove(most(steps, (step) => step.succeeded));
  const problems = roundAbove(Math.max(leastProblems, most(steps, problemsIn)));
  const enlarged = problemsHeight / problems / (succeededHeight / succeeded);
  if (enlarged >= minEnlargement) return { runs: succeeded, height: succeededHeight, enlarged };
  const runs = roundAbove(most(steps, (step) => step.succeeded + problemsIn(step)));
  return { runs, height: chartHeight - headroom, enlarged: 1 };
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

/** Returns the bars of a step, from the bottom to the top. */
export function barsOf(step: Step, { runs, height: scaleHeight, enlarged }: ChartScale): readonly Bar[] {
  const bars: Bar[] = [];
  const unit = scaleHeight / runs;
  let top = chartHeight;
  const stack = (kind: Bar['kind'], height: number, least: number): void => {
    if (height === 0) return;
    const drawn = Math.max(least, height);
    top -= drawn;
    bars.push({ kind, top, height: drawn });
  };
  stack('succeeded', step.succeeded * unit, 1);
  // If there are only skipped runs, a flat line shows that nothing was supposed to run.
  if (step.succeeded === 0 && step.skipped > 0) stack('skipped', 1, 1);
  stack('failed', (step.failed - step.lost + step.stopped) * unit * enlarged, leastFilled);
  stack('lost', step.lost * unit * enlarged, leastFilled);
  stack('missed', step.missed * unit * enlarged, leastFramed);
  return bars;
}

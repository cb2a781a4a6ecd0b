import { type Run, runState, stateCounts } from '../format/job-state.ts';
import type { StateName } from '../format/states.ts';

const barWidth = 4;
const step = 5;
const tallest = 16;

interface Props {
  /** The runs to show, latest first. */
  readonly runs: readonly Run[];
  readonly places: number;
  readonly nowMs: number;
}

/**
 * A small bar chart of the latest runs, with the last one on the right. The height shows the duration. Runs that didn't
 * succeed have a mark below the bar.
 */
export function RunStrip({ runs, places, nowMs }: Props) {
  const shown = runs.slice(0, places);
  const durations = shown.map((run) => run.duration_ms ?? Math.max(0, nowMs - Date.parse(run.started_at)));
  const longestMs = Math.max(1, ...durations);
  const width = places * step - 1;
  const paths = new Map<StateName, string>();
  for (const [index, run] of shown.entries()) {
    const x = (places - 1 - index) * step;
    const height = Math.max(3, Math.round(((durations[index] ?? 0) / longestMs) * tallest));
    const state = runState(run);
    paths.set(state, `${paths.get(state) ?? ''}${barPath(state, x, height)}`);
  }
  return (
    <svg width={width} height={20} viewBox={`0 0 ${width} 20`} role="img" aria-label={summary(shown)}>
      {[...paths].map(([state, path]) => (
        <path key={state} className={`bar-${state}`} d={path} />
      ))}
    </svg>
  );
}

function barPath(state: StateName, x: number, height: number): string {
  const bar = (top: number, size: number): string => `M${x} ${top}h${barWidth}v${size}h-${barWidth}z`;
  const body = bar(tallest - height, height);
  if (state === 'succeeded' || state === 'running') return body;
  const foot = bar(tallest + 1, 3);
  if (state !== 'lost' || height < 6) return body + foot;
  // For a lost run, the bar has a gap, because it is unknown how the run ended.
  const half = Math.floor((height - 1) / 2);
  return bar(tallest - height, half) + bar(tallest - half, half) + foot;
}

const summary = (runs: readonly Run[]): string =>
  runs.length === 0 ? 'No runs yet' : `Last ${runs.length === 1 ? 'run' : `${runs.length} runs`}: ${stateCounts(runs)}`;

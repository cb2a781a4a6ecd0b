import { type HistoryEntry, type Run, stateCounts } from '../format/job-state.ts';
import { barMs } from '../format/shown-run.ts';
import type { StateName } from '../format/states.ts';

const barWidth = 4;
const step = 5;
const tallest = 16;

interface Props {
  /** The runs to show, latest first. */
  readonly entries: readonly HistoryEntry<Run>[];
  readonly places: number;
  readonly nowMs: number;
}

/**
 * A small bar chart of the latest runs, with the last one on the right. The height shows the duration. Runs that didn't
 * succeed have a mark below the bar, and those that didn't start are drawn as a frame.
 */
export function RunStrip({ entries, places, nowMs }: Props) {
  const durations = entries.map(({ run }) => (run === null ? 0 : barMs(run, nowMs)));
  const longestMs = Math.max(1, ...durations);
  const width = places * step - 1;
  const paths = new Map<StateName, string>();
  for (const [index, { state }] of entries.entries()) {
    const x = (places - 1 - index) * step;
    const share = state === 'lost' ? 0.5 : (durations[index] ?? 0) / longestMs;
    const height = Math.max(3, Math.round(share * tallest));
    paths.set(state, `${paths.get(state) ?? ''}${barPath(state, x, height)}`);
  }
  return (
    <svg width={width} height={20} viewBox={`0 0 ${width} 20`} role="img" aria-label={summary(entries)}>
      {[...paths].map(([state, path]) => (
        <path key={state} className={`bar-${state}`} d={path} />
      ))}
    </svg>
  );
}

function barPath(state: StateName, x: number, height: number): string {
  if (state === 'missed' || state === 'blocked') return `M${x + 0.5} ${tallest - 4.5}h3v7h-3z`;
  const bar = (top: number, size: number): string => `M${x} ${top}h${barWidth}v${size}h-${barWidth}z`;
  const body = bar(tallest - height, height);
  if (state === 'succeeded' || state === 'running') return body;
  const foot = bar(tallest + 1, 3);
  if (state !== 'lost' || height < 6) return body + foot;
  // For a lost run, the bar has a gap, because it is unknown how the run ended.
  const half = Math.floor((height - 1) / 2);
  return bar(tallest - height, half) + bar(tallest - half, half) + foot;
}

const summary = (runs: Props['entries']): string =>
  runs.length === 0 ? 'No runs yet' : `Last ${runs.length === 1 ? 'run' : `${runs.length} runs`}: ${stateCounts(runs)}`;

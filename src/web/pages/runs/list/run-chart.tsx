import { useState } from 'react';
import type { Period } from '../../../components/time-axis.tsx';
import { TimeChart } from '../../../components/time-chart.tsx';
import { countText, locale } from '../../../format/formats.ts';
import {
  type Bar,
  barsOf,
  type ChartScale,
  chartHeight,
  chartScale,
  chartWidth,
  problemsIn,
  type Step,
} from './chart-scale.ts';
import { type RunSummary, sumOf, timeFormatOf } from './summary.ts';

/** Space between two bars. */
const gap = 4;

interface Props {
  readonly summary: RunSummary;
  readonly selected: Period | null;
  readonly onSelect: (selected: Period | null) => void;
}

/** The number of runs over time. Dragging selects a part of the period. */
export function RunChart({ summary, selected, onSelect }: Props) {
  const { steps, step_seconds: seconds, from, to } = summary;
  const [dragged, setDragged] = useState<Period | null>(null);
  const [fromMs, toMs] = [Date.parse(from), Date.parse(to)];
  const edgesMs = Array.from({ length: steps.length + 1 }, (_, step) =>
    Math.min(toMs, fromMs + step * seconds * 1_000),
  );
  const shown = dragged ?? selected;
  const scale = chartScale(steps);
  return (
    <section className="run-chart" aria-labelledby="runs-per-step">
      <div className="section-head">
        <h2 id="runs-per-step">{titleOf(seconds)}</h2>
        <span className="quiet" role="status">
          {shown === null ? 'Drag to select a range' : readout(summary, shown, edgesMs)}
        </span>
        {selected !== null && (
          <button className="button plain" type="button" onClick={() => onSelect(null)}>
            Clear
          </button>
        )}
        {scale.enlarged > 1 && problemsIn(summary.runs) > 0 && (
          <span className="quiet push">
            Failed and missed runs at {Math.round(scale.enlarged).toLocaleString(locale)}× scale
          </span>
        )}
      </div>
      <TimeChart
        label={describe(summary, edgesMs)}
        width={chartWidth}
        height={chartHeight}
        edgesMs={edgesMs}
        selected={selected}
        onSelect={onSelect}
        onDrag={setDragged}
        scale={<Scale scale={scale} runs={summary.runs} />}
      >
        <Bars
          steps={steps}
          scale={scale}
          edges={edgesMs.map((atMs) => ((atMs - fromMs) / (toMs - fromMs)) * chartWidth)}
        />
      </TimeChart>
    </section>
  );
}

interface BarsProps {
  readonly steps: readonly Step[];
  readonly scale: ChartScale;
  /** Horizontal positions at which the steps begin and end. */
  readonly edges: readonly number[];
}

const kinds = ['succeeded', 'skipped', 'failed', 'lost', 'missed'] as const satisfies readonly Bar['kind'][];

function Bars({ steps, scale, edges }: BarsProps) {
  const bars = steps.flatMap((step, at) => {
    const [start = 0, end = chartWidth] = edges.slice(at, at + 2);
    const width = Math.max(1, end - start - gap);
    return barsOf(step, scale).map((bar) => ({ kind: bar.kind, path: pathOf(bar, start + gap / 2, width) }));
  });
  return kinds.map((kind) => (
    <path
      key={kind}
      className={`bar-${kind}`}
      d={bars
        .filter((bar) => bar.kind === kind)
        .map(({ path }) => path)
        .join('')}
    />
  ));
}

const round = (value: number): number => Math.round(value * 10) / 10;

function pathOf({ kind, top, height }: Bar, x: number, width: number): string {
  // Missed runs are drawn as a frame. Half of the frame's line is outside the path, so the path has to be smaller.
  const border = kind === 'missed' ? 0.5 : 0;
  const [w, h] = [round(width - 2 * border), round(height - 2 * border)];
  return `M${round(x + border)} ${round(top + border)}h${w}v${h}h${-w}z`;
}

const labelHeight = 16;

/** The end of the scale only has a label if there are runs, because it would otherwise look like their number. */
function Scale({ scale, runs }: { readonly scale: ChartScale; readonly runs: Step }) {
  const zeroTop = chartHeight - labelHeight / 2;
  return (
    <>
      {runs.succeeded + problemsIn(runs) > 0 && (
        <span className="scale" style={{ top: zeroTop - scale.height }}>
          {scale.runs.toLocaleString(locale)}
        </span>
      )}
      <span className="scale" style={{ top: zeroTop }}>
        0
      </span>
    </>
  );
}

function titleOf(seconds: number): string {
  const minutes = seconds / 60;
  if (minutes < 60) return minutes === 1 ? 'Runs per minute' : `Runs per ${minutes} minutes`;
  if (minutes < 1_440) return minutes === 60 ? 'Runs per hour' : `Runs per ${minutes / 60} hours`;
  return 'Runs per day';
}

function readout(summary: RunSummary, { fromMs, toMs }: Period, edgesMs: readonly number[]): string {
  const { succeeded, failed, missed, stopped } = sumOf(
    summary.steps.filter((_, step) => (edgesMs[step + 1] ?? 0) > fromMs && (edgesMs[step] ?? 0) < toMs),
  );
  const time = timeFormatOf(summary);
  const parts = [countText(succeeded + failed, 'run'), `${failed.toLocaleString(locale)} failed`];
  if (missed > 0) parts.push(`${missed.toLocaleString(locale)} missed`);
  if (stopped > 0) parts.push(`${stopped.toLocaleString(locale)} stopped`);
  return `${time(fromMs)}–${time(toMs)}: ${parts.join(', ')}`;
}

/** Describes the chart for screen readers. */
function describe(summary: RunSummary, edgesMs: readonly number[]): string {
  const { steps, step_seconds: seconds, runs } = summary;
  const time = timeFormatOf(summary);
  const edge = (step: number): string => time(edgesMs[step] ?? 0);
  const parts = [`${titleOf(seconds)}, ${edge(0)} to ${edge(steps.length)}`];
  const most = Math.max(...steps.map(({ failed }) => failed));
  const worst = steps.findIndex(({ failed }) => failed === most);
  if (most > 0) parts.push(`Most failures between ${edge(worst)} and ${edge(worst + 1)}: ${most}`);
  if (runs.missed > 0) parts.push(countText(runs.missed, 'missed run'));
  return parts.join('. ');
}

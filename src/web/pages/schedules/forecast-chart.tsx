import type { Period } from '../../components/time-axis.tsx';
import { hoursIn, TimeChart } from '../../components/time-chart.tsx';
import { locale } from '../../format/formats.ts';
import { chartHeight, chartWidth, topOfScale } from './load.ts';

interface Props {
  readonly fromMs: number;
  readonly stepMs: number;
  readonly values: readonly number[];
  /** The values after a planned change. */
  readonly planned?: readonly number[] | undefined;
  /** The highest possible value, such as the number of nodes or the size of a pool. Null if there is no limit. */
  readonly limit: number | null;
  readonly label: string;
  readonly selected?: Period | null;
  /** Called when the user has selected some hours of the chart. */
  readonly onSelect: (period: Period) => void;
}

/** The expected load over time. Dragging selects a part of the period. */
export function ForecastChart({ fromMs, stepMs, values, planned, limit, label, selected = null, onSelect }: Props) {
  const most = Math.max(1, ...values, ...(planned ?? []));
  // A limit far above the load would make the chart flat.
  const shownLimit = limit !== null && limit <= 2 * most ? limit : null;
  const top = topOfScale(Math.max(most, shownLimit ?? 0));
  const yOf = (value: number): number => Math.round((chartHeight - (value / top) * chartHeight) * 10) / 10;
  const lineOf = (steps: readonly number[]): string =>
    steps.map((value, at) => `V${yOf(value)}H${((at + 1) / steps.length) * chartWidth}`).join('');
  return (
    <TimeChart
      label={label}
      selected={selected}
      onSelect={onSelect}
      width={chartWidth}
      height={chartHeight}
      edgesMs={hoursIn({ fromMs, toMs: fromMs + values.length * stepMs })}
      scale={<LoadScale top={top.toLocaleString(locale)} />}
    >
      <path className="skyline" d={`M0 ${chartHeight}${lineOf(values)}V${chartHeight}z`} />
      {planned !== undefined && <path className="planned" d={`M0 ${yOf(planned[0] ?? 0)}${lineOf(planned)}`} />}
      {shownLimit !== null && <path className="limit" d={`M0 ${yOf(shownLimit)}H${chartWidth}`} />}
    </TimeChart>
  );
}

export const LoadScale = ({ top }: { readonly top: string }) => (
  <>
    <span className="scale top-of-scale">{top}</span>
    <span className="scale" style={{ top: chartHeight - 8 }}>
      0
    </span>
  </>
);

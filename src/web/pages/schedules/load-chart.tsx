import { useState } from 'react';
import { Select } from '../../components/dialog-parts.tsx';
import type { Period } from '../../components/time-axis.tsx';
import { hoursIn, TimeChart } from '../../components/time-chart.tsx';
import { countText, locale } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { type Load, topOfScale } from './load.ts';

/** Size of the drawing. It is scaled to the width of the page. */
const width = 1_152;
export const chartHeight = 56;

type Series = Pick<Load, 'runs' | 'busy_nodes' | 'matching_nodes' | 'pools'>;

interface Props {
  readonly load: Load;
  /** The load after the moves that the user is planning. */
  readonly planned: Series | undefined;
  readonly selected: Period | null;
  readonly onSelect: (period: Period) => void;
}

/** `shown`: `runs`, `nodes`, or the name of a pool after `pool:`. */
function seriesOf({ runs, busy_nodes: busy, matching_nodes: nodes, pools }: Series, shown: string) {
  const pool = pools.find(({ name }) => `pool:${name}` === shown);
  if (pool !== undefined)
    return { title: `Pool ${pool.name}`, values: pool.runs, limit: pool.size, waiting: pool.waiting };
  if (shown === 'nodes') return { title: 'Busy nodes', values: busy, limit: nodes, waiting: [] };
  return { title: 'Active runs', values: runs, limit: null, waiting: [] };
}

/** The expected load in the next 24 hours. Dragging selects some of them. */
export function LoadChart({ load, planned, selected, onSelect }: Props) {
  const [shown, setShown] = useState('runs');
  const { title, values, limit, waiting } = seriesOf(load, shown);
  const after = planned && seriesOf(planned, shown).values;
  const [fromMs, stepMs] = [Date.parse(load.from), load.step_seconds * 1_000];
  const [most, mostWaiting] = [Math.max(...values), Math.max(0, ...waiting)];
  const peakAt = timeOfDay(shown === 'runs' ? load.peak.at : fromMs + values.indexOf(most) * stepMs);
  const amount = `${most.toLocaleString(locale)}${limit === null ? '' : ` of ${limit.toLocaleString(locale)}`}`;
  // The chart of a constant load would be a plain block.
  const isFlat = values.every((value) => value === most);
  const summary = [
    isFlat ? `No peaks: at most ${amount} at a time` : `Peak of ${amount} at ${peakAt}`,
    ...(mostWaiting === 0 ? [] : [`up to ${countText(mostWaiting, 'run')} waiting`]),
    ...(after === undefined ? [] : [`${Math.max(...after).toLocaleString(locale)} after the move`]),
  ].join(', ');
  const highest = Math.max(1, most, ...(after ?? []));
  // A limit far above the load would make the chart flat.
  const shownLimit = limit !== null && limit <= 2 * highest ? limit : null;
  const top = topOfScale(Math.max(highest, shownLimit ?? 0));
  const yOf = (value: number): number => Math.round((chartHeight - (value / top) * chartHeight) * 10) / 10;
  const lineOf = (steps: readonly number[]): string =>
    steps.map((value, at) => `V${yOf(value)}H${((at + 1) / steps.length) * width}`).join('');
  const series = [
    'runs',
    ...(load.matching_nodes > 1 ? ['nodes'] : []),
    ...load.pools.map(({ name }) => `pool:${name}`),
  ];
  const scale = (
    <>
      <span className="scale top-of-scale">{top.toLocaleString(locale)}</span>
      <span className="scale" style={{ top: chartHeight - 8 }}>
        0
      </span>
    </>
  );
  return (
    <section aria-labelledby="load">
      <div className="section-head plan-head">
        <h2 id="load">Next 24 hours</h2>
        <span className="quiet" role="status">
          {summary}
        </span>
        <span className="push" />
        {series.length > 1 && (
          <Select
            aria-label="Load of"
            value={shown}
            options={series.map((one) => [one, seriesOf(load, one).title])}
            onChange={setShown}
          />
        )}
      </div>
      {!(isFlat && selected === null && after === undefined) && (
        <TimeChart
          label={`${title} in the next 24 hours. ${summary}`}
          selected={selected}
          onSelect={onSelect}
          width={width}
          height={chartHeight}
          edgesMs={hoursIn({ fromMs, toMs: fromMs + values.length * stepMs })}
          scale={scale}
        >
          <path className="skyline" d={`M0 ${chartHeight}${lineOf(values)}V${chartHeight}z`} />
          {after !== undefined && <path className="planned" d={`M0 ${yOf(after[0] ?? 0)}${lineOf(after)}`} />}
          {shownLimit !== null && <path className="limit" d={`M0 ${yOf(shownLimit)}H${width}`} />}
        </TimeChart>
      )}
    </section>
  );
}

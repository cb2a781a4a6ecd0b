import { useState } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../api/live.ts';
import type { Pause } from '../../api/pauses.ts';
import { Select } from '../../components/dialog-parts.tsx';
import type { Period } from '../../components/time-axis.tsx';
import { LoadingChart } from '../../components/time-chart.tsx';
import { useNow } from '../../components/use-now.ts';
import { locale } from '../../format/formats.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { hourStart } from './agenda-rows.ts';
import { ForecastChart } from './forecast-chart.tsx';
import { chartHeight } from './load.ts';
import { LoadChart } from './load-chart.tsx';

const dayMs = 24 * 3_600_000;

type Load = Operations['GET /v1/forecast/load']['answer'];

/** What the chart shows: `nodes`, `starts`, or the name of a pool after `pool:`. */
type Shown = 'nodes' | 'starts' | `pool:${string}`;

interface Props {
  readonly nowMs: number;
  readonly pauses: readonly Pause[];
  /** Called when the user has selected a part of the chart, with the hours of the day at its start and end. */
  readonly onSelect: (fromHour: number, toHour: number) => void;
}

/** Loads the expected load of 24 hours, which begin with the current hour. It changes when jobs are changed. */
export function useLoad() {
  const from = new Date(hourStart(useNow(60_000))).toISOString();
  return useLiveQuery('GET /v1/forecast/load', { from }, { concerns: ({ topic }) => topic === 'job', restMs: 10_000 });
}

/** The expected load of the nodes or of a pool, or the number of runs that start. */
export function LoadPanel({ nowMs, pauses, onSelect }: Props) {
  const [shown, setShown] = useState<Shown>('nodes');
  const load = useLoad().answer?.body;
  const choice = (
    <>
      <Select aria-label="Load of" value={shown} onChange={(value) => setShown(value as Shown)}>
        <option value="nodes">Nodes</option>
        {load?.pools.map(({ name }) => (
          <option key={name} value={`pool:${name}`}>
            Pool {name}
          </option>
        ))}
        <option value="starts">Runs per minute</option>
      </Select>
      <Link className="button low" href="/schedule/plan">
        Plan
      </Link>
    </>
  );
  const select = ({ fromMs, toMs }: Period): void => {
    if (toMs - fromMs >= dayMs) onSelect(0, 24);
    else onSelect(new Date(fromMs).getHours(), new Date(toMs).getHours() || 24);
  };
  if (shown === 'starts')
    return (
      <LoadChart nowMs={nowMs} pauses={pauses} onSelect={select}>
        {choice}
      </LoadChart>
    );
  if (load === undefined) return <LoadingChart height={chartHeight} />;
  const { values, limit, title } = seriesOf(load, shown);
  const [fromMs, stepMs] = [Date.parse(load.from), load.step_seconds * 1_000];
  const most = Math.max(...values);
  const of = limit === null ? '' : ` of ${limit.toLocaleString(locale)}`;
  const peak = `at most ${most.toLocaleString(locale)}${of}, at ${timeOfDay(fromMs + values.indexOf(most) * stepMs)}`;
  return (
    <section className="panel" aria-labelledby="load">
      <div className="section-head">
        <h2 id="load">{title}</h2>
        <span className="quiet only-wide">Next 24 hours: {peak}</span>
        <span className="push" />
        {choice}
      </div>
      <ForecastChart
        fromMs={fromMs}
        stepMs={stepMs}
        values={values}
        limit={limit}
        label={`${title}, next 24 hours: ${peak}`}
        onSelect={select}
      />
    </section>
  );
}

function seriesOf({ busy_nodes: busy, nodes, pools }: Load, shown: Exclude<Shown, 'starts'>) {
  const pool = pools.find(({ name }) => `pool:${name}` === shown);
  if (pool === undefined) return { values: busy, limit: nodes, title: 'Busy nodes' };
  return { values: pool.runs, limit: pool.size, title: `Pool ${pool.name}` };
}

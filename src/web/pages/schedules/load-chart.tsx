import type { ReactNode } from 'react';
import { useLiveQuery } from '../../api/live.ts';
import type { Pause } from '../../api/pauses.ts';
import type { Period } from '../../components/time-axis.tsx';
import { hoursIn, LoadingChart, TimeChart } from '../../components/time-chart.tsx';
import { locale } from '../../format/formats.ts';
import { LoadScale } from './forecast-chart.tsx';
import {
  chartHeight,
  chartStart,
  chartWidth,
  compareLoad,
  type Load,
  type LoadStep,
  loadOf,
  stepMs,
  topOfScale,
} from './load.ts';

interface Props {
  readonly nowMs: number;
  readonly pauses: readonly Pause[];
  /** Called when the user has selected some hours of the chart. */
  readonly onSelect: (period: Period) => void;
  /** Shown at the end of the title. */
  readonly children: ReactNode;
}

/** Shows whether the load of the last 24 hours was normal, and how many runs are due in the next 24 hours. */
export function LoadChart({ nowMs, pauses, onSelect, children }: Props) {
  const day = useLiveQuery(
    'GET /v1/stats',
    { from: new Date(chartStart(nowMs)).toISOString(), step: '15m' },
    { concerns: ({ topic }) => topic === 'execution' || topic === 'launch', restMs: 10_000 },
  );
  const week = useLiveQuery('GET /v1/stats', { past: '168h', step: '15m' }, { concerns: () => false });
  const forecast = useLiveQuery('GET /v1/forecast', {}, { concerns: ({ topic }) => topic === 'job', restMs: 5_000 });
  if (day.answer === undefined || forecast.answer === undefined) return <LoadingChart height={chartHeight} />;
  const load = loadOf(day.answer.body, week.answer?.body, forecast.answer.body, nowMs);
  const comparison = compareLoad(load);
  const average = `${numberWords(load.average)} on average${comparison === '' ? '' : `, ${comparison}`}`;
  return (
    <section className="panel" aria-labelledby="load">
      <div className="section-head">
        <h2 id="load">Runs per minute</h2>
        <span className="quiet only-wide">All teams: {average}</span>
        <span className="push" />
        <Legend hasUsual={load.usualAverage !== null} hasPause={pauses.length > 0} />
        {children}
      </div>
      <Chart
        load={load}
        pauses={pauses}
        label={`Runs per minute over the last 24 hours: ${average}`}
        onSelect={onSelect}
      />
    </section>
  );
}

const numberWords = (value: number): string => value.toLocaleString(locale, { maximumSignificantDigits: 2 });

function Legend({ hasUsual, hasPause }: { readonly hasUsual: boolean; readonly hasPause: boolean }) {
  const entries = [
    ['past', 'Last 24 h'],
    ...(hasUsual ? [['usual', 'Usual'] as const] : []),
    ['plan', 'Due'],
    ...(hasPause ? [['paused', 'Paused'] as const] : []),
  ] as const;
  return (
    <span className="legend only-wide">
      {entries.map(([key, words]) => (
        <span key={key}>
          <i className={`key-${key}`} />
          {words}
        </span>
      ))}
    </span>
  );
}

interface ChartProps extends Pick<Props, 'pauses' | 'onSelect'> {
  readonly load: Load;
  readonly label: string;
}

function Chart({ load, pauses, label, onSelect }: ChartProps) {
  const { fromMs, toMs, nowMs, steps } = load;
  const top = topOfScale(Math.max(...steps.flatMap(({ ended, due, usual }) => [ended ?? 0, due ?? 0, usual ?? 0])));
  const partOf = (atMs: number): number => (Math.max(fromMs, Math.min(toMs, atMs)) - fromMs) / (toMs - fromMs);
  const xOf = (atMs: number): number => round(partOf(atMs) * chartWidth);
  const yOf = (value: number): number => round(chartHeight - (value / top) * chartHeight);
  return (
    <TimeChart
      label={label}
      onSelect={onSelect}
      width={chartWidth}
      height={chartHeight}
      edgesMs={hoursIn(load)}
      scale={
        <>
          <LoadScale top={numberWords(top)} />
          <i className="now" style={{ '--from': partOf(nowMs) } as object} />
        </>
      }
    >
      <defs>
        <pattern id="hatch" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
          <path d="M0 0v6" />
        </pattern>
      </defs>
      <path className="ended" d={steps.map((step) => barOf(step, nowMs, xOf, yOf)).join('')} />
      <path className="skyline" d={skylineOf(steps, nowMs, xOf, yOf)} />
      <path className="usual" d={usualOf(steps, xOf, yOf)} />
      {pauses.map(({ id, from, until }) => {
        const x = xOf(Date.parse(from));
        return (
          <rect key={id} className="paused-band" x={x} y={0} width={xOf(Date.parse(until)) - x} height={chartHeight} />
        );
      })}
    </TimeChart>
  );
}

const round = (value: number): number => Math.round(value * 10) / 10;

type Place = (value: number) => number;

function barOf({ atMs, ended }: LoadStep, nowMs: number, xOf: Place, yOf: Place): string {
  if (ended === null || ended === 0) return '';
  const [left, right] = [xOf(atMs), xOf(Math.min(nowMs, atMs + stepMs))];
  return right - left < 1 ? '' : `M${left} ${chartHeight}V${yOf(ended)}H${round(right - 1)}V${chartHeight}z`;
}

function skylineOf(steps: readonly LoadStep[], nowMs: number, xOf: Place, yOf: Place): string {
  const parts = steps.flatMap(({ atMs, due }) => (due === null ? [] : [`V${yOf(due)}H${xOf(atMs + stepMs)}`]));
  return `M${xOf(nowMs)} ${chartHeight}${parts.join('')}V${chartHeight}z`;
}

function usualOf(steps: readonly LoadStep[], xOf: Place, yOf: Place): string {
  let isDrawn = false;
  return steps
    .map(({ atMs, usual }) => {
      const start = isDrawn ? 'V' : `M${xOf(atMs)} `;
      isDrawn = usual !== null;
      return usual === null ? '' : `${start}${yOf(usual)}H${xOf(atMs + stepMs)}`;
    })
    .join('');
}

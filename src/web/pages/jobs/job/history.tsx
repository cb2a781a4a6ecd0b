import type { RecentExecution } from '../../../../../dist/api-types.d.ts';
import { roughly } from '../../../format/duration.ts';
import { type HistoryEntry, stateCounts } from '../../../format/job-state.ts';
import { barMs, shownRun } from '../../../format/shown-run.ts';
import { type StateName, stateWords } from '../../../format/states.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { BarDates } from './bar-dates.tsx';

interface Props {
  /** The runs to show, latest first. */
  readonly entries: readonly HistoryEntry<RecentExecution>[];
  readonly selected: string | undefined;
  readonly select: (id: string) => void;
}

const step = 13;
const barWidth = 10;
const ground = 52;

/**
 * A bar chart with the durations of the latest runs, in which failures are highlighted. Clicking on a bar selects the
 * run.
 */
export function History({ entries, selected, select }: Props) {
  const places = Math.max(30, entries.length);
  const nowMs = Date.now();
  const longestMs = Math.max(1, ...entries.map(({ run }) => (run === null ? 0 : barMs(run, nowMs))));
  const width = places * step - (step - barWidth);
  const summary = stateCounts(entries);
  return (
    <div className="history">
      <span className="history-top">{roughly(longestMs)}</span>
      <span className="history-ground">0</span>
      <svg preserveAspectRatio="none" viewBox={`0 0 ${width} 56`} role="img" aria-label={`Last runs: ${summary}`}>
        {entries.map(({ state, run }, index) => {
          const x = (places - 1 - index) * step;
          if (run === null) {
            return (
              <path key={x} className={`bar-${state}`} d={`M${x + 0.5} ${ground - 8.5}h${barWidth - 1}v12H${x + 0.5}z`}>
                <title>{stateWords[state]}</title>
              </path>
            );
          }
          const shown = shownRun(run);
          // A lost run has no duration, but its bar needs space for the gap that marks it.
          const share = state === 'lost' ? 0.5 : barMs(run, nowMs) / longestMs;
          const height = Math.max(3, Math.round(share * (ground - 3)));
          return (
            // There is no keyboard support here, because the same runs can be selected in the table below.
            <g key={run.id} className={`history-run bar-${state}`} onPointerDown={() => select(run.id)}>
              <title>{[stateWords[shown.state], shown.due, shown.took].filter(Boolean).join(', ')}</title>
              <rect
                className={run.id === selected ? 'history-hit here' : 'history-hit'}
                x={x - 1.5}
                y={0}
                width={step}
                height={56}
              />
              <path d={barOf(state, x, height)} />
            </g>
          );
        })}
      </svg>
      <BarDates labels={entries.toReversed().map(({ atMs }) => minuteWords(atMs))} places={places} />
    </div>
  );
}

function barOf(state: StateName, x: number, height: number): string {
  const bar = (top: number, size: number): string => `M${x} ${top}h${barWidth}v${size}h-${barWidth}z`;
  const top = ground - height;
  if (state === 'succeeded' || state === 'running') return bar(top, height);
  const foot = bar(ground + 1, 3);
  if (state !== 'lost' || height < 8) return bar(top, height) + foot;
  const half = Math.floor((height - 2) / 2);
  return bar(top, half) + bar(ground - half, half) + foot;
}

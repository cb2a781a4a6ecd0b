import { useMemo } from 'react';
import { useSearchParams } from 'wouter';
import type { ServerEvent } from '../../../../api/event-stream.ts';
import { useLiveQuery } from '../../../../api/live.ts';
import { Problem } from '../../../../components/dialog-parts.tsx';
import { duration } from '../../../../format/duration.ts';
import { countText } from '../../../../format/formats.ts';
import { formatDate } from './dates.ts';
import { DayRuns } from './day-runs.tsx';
import { DayGrid } from './grid.tsx';
import { type ShownDay, shownDaysOf } from './shown-days.ts';
import { DurationTrend } from './trend.tsx';

export function useDays(job: string) {
  const concerns = (event: ServerEvent): boolean =>
    event.job === job && event.topic === 'launch' && event.type !== 'began';
  return useLiveQuery('GET /v1/jobs/{job}/days', {}, { path: { job }, concerns, restMs: 10_000 });
}

/** Shows how each day of the last year went. */
export function Days({ job }: { readonly job: string }) {
  const [parameters, setParameters] = useSearchParams();
  const { answer, error } = useDays(job);
  const body = answer?.body;
  const days = useMemo(() => (body === undefined ? [] : shownDaysOf(body)), [body]);
  // During an upgrade, the request may reach a server that doesn't have the route.
  if (body === undefined)
    return (
      <Problem error={error === null || error.status === 404 ? null : `Couldn't load the days: ${error.message}`} />
    );
  const worked = days.filter(({ mark }) => mark === 'succeeded' || mark === 'repeated').length;
  const position = days.findIndex(({ date }) => date === parameters.get('day'));
  const selected = days[position];
  const select = (day: string): void => setParameters({ ...Object.fromEntries(parameters), day }, { replace: true });
  const stepButton = (label: string, day: ShownDay | undefined) => (
    <button
      className="button"
      type="button"
      aria-label={`${label} day`}
      disabled={day === undefined}
      onClick={() => day && select(day.date)}
    >
      {label}
    </button>
  );
  return (
    <>
      <section aria-label="Days">
        <p className="quiet">
          {worked} of {countText(body.days.length, 'day')} with runs succeeded. Days are counted in {body.timezone}.
        </p>
        <DayGrid days={days} selected={selected?.date} select={select} />
        {!body.is_complete && <p className="quiet">Not all runs before {formatDate(body.complete_since)} are known.</p>}
        <div aria-live="polite">
          {selected !== undefined && (
            <section className="day" aria-label="Selected day">
              <div className="section-head">
                <h3>
                  {formatDate(selected.date, { weekday: 'short', day: 'numeric', month: 'short', year: 'numeric' })}
                </h3>
                <span className="push" />
                {stepButton('Previous', days[position - 1])}
                {stepButton('Next', days[position + 1])}
              </div>
              <p>{figuresOf(selected)}</p>
              {selected.line !== undefined && <DayRuns key={selected.date} job={job} line={selected.line} />}
            </section>
          )}
        </div>
      </section>
      <DurationTrend days={body.days} />
    </>
  );
}

function figuresOf({ text, line }: ShownDay): string {
  const { usual_ms: usualMs, longest_ms: longestMs } = line ?? {};
  if (longestMs === undefined) return `${text}.`;
  if (usualMs === longestMs) return `${text}. Took ${duration(usualMs)}.`;
  return `${text}. ${usualMs === undefined ? 'Longest' : `Usually ${duration(usualMs)}, longest`} attempt ${duration(longestMs)}.`;
}

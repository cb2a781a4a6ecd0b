import { useState } from 'react';
import { Link } from 'wouter';
import type { SharedRun, UnrunLaunch } from '../../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../../api/live.ts';
import { State } from '../../../../components/state.tsx';
import { countText, locale, percent } from '../../../../format/formats.ts';
import { runPath, whyPath } from '../../../../format/job-state.ts';
import { shownRunStates } from '../../../../format/states.ts';
import { minuteWords, whenWords } from '../../../../format/time-of-day.ts';
import { reasonWords, triggerWords } from '../../../../format/trigger.ts';

const fewRuns = 10;
const fewestBars = 30;

/** Loads the runs of a job on many nodes, latest first. */
export function useSharedRuns(name: string, isOff: boolean): readonly SharedRun[] {
  const options = { path: { job: name }, restMs: 2_000, isOff };
  const { answer } = useLiveQuery(
    'GET /v1/jobs/{job}/shared-runs',
    {},
    { ...options, concerns: ({ job }) => job === name },
  );
  return answer?.body ?? [];
}

interface Props {
  readonly job: string;
  readonly runs: readonly SharedRun[];
}

const nodesOf = ({ succeeded, failed, away, pending }: SharedRun): number =>
  Math.max(1, succeeded + failed + away + pending);

const pathOf = (job: string, { execution, scheduled_at: at }: SharedRun): string =>
  execution === undefined ? whyPath(job, at) : runPath(job, execution);

function countsOf(run: SharedRun): string {
  const counts = [
    [run.succeeded, 'succeeded'],
    [run.failed, 'failed'],
    [run.away, 'away'],
    [run.pending, 'not finished'],
  ] as const;
  return counts.flatMap(([count, word]) => (count === 0 ? [] : `${count.toLocaleString(locale)} ${word}`)).join(', ');
}

/** One bar for each run, with the share of its nodes that failed or were away. The scale fits the worst run. */
export function ShareBars({ job, runs }: Props) {
  const [latest, oldest] = [runs[0], runs.at(-1)];
  if (latest === undefined || oldest === undefined) return null;
  const worst = Math.max(0.01, ...runs.map((run) => (run.failed + run.away) / nodesOf(run)));
  const top = Math.ceil(worst * 100) / 100;
  const width = `${100 / Math.max(fewestBars, runs.length)}%`;
  const part = (run: SharedRun, count: number, className: string) =>
    count > 0 && <i className={className} style={{ height: `${(count / nodesOf(run) / top) * 100}%` }} />;
  return (
    // The table of runs has the same links, also for the keyboard and screen readers.
    <div className="shares" aria-hidden="true">
      <span className="scale">
        <span>{percent(top)}</span>
        <span>0</span>
      </span>
      <div>
        {runs.toReversed().map((run) => (
          <Link
            key={run.run}
            href={pathOf(job, run)}
            tabIndex={-1}
            title={`${minuteWords(run.scheduled_at)}: ${countsOf(run)}`}
            style={{ width }}
          >
            {part(run, run.failed, 'share-failed')}
            {part(run, run.away, 'share-away')}
          </Link>
        ))}
      </div>
      <p>
        <span>Share of nodes since {minuteWords(oldest.scheduled_at).replace('Today ', '')}:</span>
        <i className="share-failed" /> Failed
        <i className="share-away" /> Away
      </p>
    </div>
  );
}

/** One row for each run, and for due times that were missed or skipped. */
export function SharedRunTable({ job, runs, unrun }: Props & { readonly unrun: readonly UnrunLaunch[] }) {
  const [isWhole, setWhole] = useState(false);
  const rows = [
    ...runs.map((run) => ({
      key: run.run,
      at: run.scheduled_at,
      state: shownRunStates[run.state],
      href: pathOf(job, run),
      counts: countsOf(run),
      note: run.started_by === undefined ? '' : triggerWords(run),
    })),
    ...unrun.map((launch) => ({
      key: `${launch.state} ${launch.from} ${launch.explanation}`,
      at: launch.from,
      state: launch.blocked ? ('blocked' as const) : launch.state,
      href: whyPath(job, launch.from),
      counts: launch.count === 1 ? '' : countText(launch.count, 'run'),
      note: reasonWords(launch),
    })),
  ].sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
  if (rows.length === 0) return null;
  return (
    <section aria-label="Runs">
      <div className="section-head">
        <h2>Runs</h2>
        <span className="push" />
        {rows.length > fewRuns && !isWhole && (
          <button className="row-button link" type="button" onClick={() => setWhole(true)}>
            Show all
          </button>
        )}
      </div>
      <table className="lined">
        <thead>
          <tr>
            <th className="time-column">Result</th>
            <th className="time-column">Scheduled</th>
            <th>Nodes</th>
            <th>Note</th>
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, isWhole ? undefined : fewRuns).map(({ key, at, state, href, counts, note }) => (
            <tr key={key}>
              <td>
                <State state={state} />
              </td>
              <td>
                <Link href={href}>{whenWords(Date.parse(at))}</Link>
              </td>
              <td>{counts}</td>
              <td className="quiet" title={note}>
                {note}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

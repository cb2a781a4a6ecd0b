import { useState } from 'react';
import { Link } from 'wouter';
import type { SharedRun, UnrunLaunch } from '../../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../../api/live.ts';
import { State } from '../../../../components/state.tsx';
import { countText, locale } from '../../../../format/formats.ts';
import { runPath, whyPath } from '../../../../format/job-state.ts';
import { shownRunStates } from '../../../../format/states.ts';
import { minuteWords, whenWords } from '../../../../format/time-of-day.ts';
import { reasonWords, triggerWords } from '../../../../format/trigger.ts';
import { ShareBars } from './share-bars.tsx';

const fewRuns = 10;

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

/** One bar for each run, with the share of its nodes that failed or were away. */
export function RunBars({ job, runs }: Props) {
  if (runs.length === 0) return null;
  const bars = runs.toReversed().map((run) => ({
    key: run.run,
    href: pathOf(job, run),
    title: `${minuteWords(run.scheduled_at)}: ${countsOf(run)}`,
    date: minuteWords(run.scheduled_at),
    failed: run.failed,
    absent: run.away,
    total: nodesOf(run),
  }));
  return <ShareBars bars={bars} caption="Share of nodes" absentLabel="Away" />;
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
    <section className="card" aria-label="Runs">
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

import { useState } from 'react';
import { Link } from 'wouter';
import type { JobDay } from '../../../../../../dist/api-types.d.ts';
import type { ServerEvent } from '../../../../api/event-stream.ts';
import { useLiveQuery } from '../../../../api/live.ts';
import { Problem } from '../../../../components/dialog-parts.tsx';
import { Segments } from '../../../../components/segments.tsx';
import { countText, dateFormat } from '../../../../format/formats.ts';
import { runPath, whyPath } from '../../../../format/job-state.ts';
import { shownRun } from '../../../../format/shown-run.ts';
import { RunState, reasonOf } from '../../../runs/list/run-result.tsx';

const PAGE_LENGTH = 10;
const filters = [
  [false, 'All'],
  [true, 'Not succeeded'],
] as const;

interface Props {
  readonly job: string;
  readonly line: JobDay;
}

/** Lists the runs of a day, as far as they are still stored. */
export function DayRuns({ job, line: { from, to, runs: counts, deleted_runs: deleted } }: Props) {
  const { repeated: _, failed_again: __, ...firstResults } = counts;
  const total = Object.values(firstResults).reduce((sum, count) => sum + count, 0);
  const unsuccessful = total - (counts.succeeded ?? 0);
  const hasFilter = total > PAGE_LENGTH && unsuccessful > 0;
  const [{ start, isFiltered }, setView] = useState({ start: 0, isFiltered: hasFilter });
  const status = isFiltered ? 'failed,recovered,stopped,missed,skipped' : '';
  const query = { job, from, to, status, _order: 'ASC', _start: start, _end: start + PAGE_LENGTH } as const;
  const concerns = (event: ServerEvent): boolean => event.job === job && event.topic === 'launch';
  const { answer, error } = useLiveQuery('GET /v1/runs', query, { concerns, restMs: 5_000 });
  if (answer === undefined) return <Problem error={error && `Couldn't load the runs: ${error.message}`} />;
  const stored = answer.total ?? 0;
  const clock = dateFormat({ timeStyle: 'medium' });
  const turn = (runs: number) => () => setView({ isFiltered, start: start + runs });
  return (
    <>
      {hasFilter && (
        <Segments
          label="Runs of the day"
          options={filters}
          value={isFiltered}
          onSelect={(value) => setView({ start: 0, isFiltered: value })}
        />
      )}
      <ul className="day-runs">
        {answer.body.map((run) => (
          <li key={`${run.scheduled_at} ${run.run} ${run.result}`}>
            <Link
              className="link"
              href={run.execution === undefined ? whyPath(job, run.scheduled_at) : runPath(job, run.execution)}
            >
              {clock.format(Date.parse(run.scheduled_at))}
            </Link>
            <RunState run={run} />
            <span className="quiet one-line" title={reasonOf(run)}>
              {reasonOf(run) || shownRun({ ...run, state: run.result }).took}
            </span>
          </li>
        ))}
      </ul>
      {stored > PAGE_LENGTH && (
        <div className="section-head">
          <button className="button" type="button" disabled={start === 0} onClick={turn(-PAGE_LENGTH)}>
            Earlier runs
          </button>
          <button className="button" type="button" disabled={start + PAGE_LENGTH >= stored} onClick={turn(PAGE_LENGTH)}>
            Later runs
          </button>
        </div>
      )}
      {deleted > 0 && (
        <p className="quiet">The details and outputs of {countText(deleted, 'run')} are no longer stored.</p>
      )}
    </>
  );
}

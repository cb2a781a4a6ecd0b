import { useState } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { useRefusal } from '../../../api/session.ts';
import { Problem } from '../../../components/dialog-parts.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { State } from '../../../components/state.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { locale, pairTexts } from '../../../format/formats.ts';
import { runPath } from '../../../format/job-state.ts';
import { type StateName, shownRunStates, stateWords } from '../../../format/states.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import { Pages, pageLength } from '../../runs/list/pages.tsx';

type PlannedRun = Operations['GET /v1/jobs/{job}/planned-runs']['answer'][number];

interface Props {
  readonly name: string;
  /** Whether planned runs have already started. They can still be found when none waits. */
  readonly hasPast: boolean;
}

/** Lists runs that are planned for a later time, and finds any planned run by the beginning of its key. */
export function PlannedRuns({ name, hasPast }: Props) {
  const [page, setPage] = useState(0);
  const [search, setSearch] = useState('');
  const prefix = search.trim();
  const options = { path: { job: name }, concerns: ({ job }: { readonly job?: string }) => job === name };
  const route = 'GET /v1/jobs/{job}/planned-runs';
  const waiting = useLiveQuery(route, { _start: page * pageLength, _end: (page + 1) * pageLength }, options);
  // One more than is shown, to find out whether there are others.
  const found = useLiveQuery(route, { prefix, _end: pageLength + 1 }, { ...options, isOff: prefix === '' });
  const { answer, error: refusal, isPrevious, renew } = prefix === '' ? waiting : found;
  const { attempt, error } = useAttempt();
  const mayCancel = useRefusal('runner', name) === null;
  const runs = refusal === null ? (answer?.body ?? []) : [];
  const cancel = ({ id }: PlannedRun): void =>
    attempt(() => request('DELETE /v1/jobs/{job}/planned-runs/{run}', { path: { job: name, run: id } }).then(renew));
  const total = waiting.answer?.total ?? 0;
  if (total === 0 && !hasPast && search === '') return null;
  return (
    <section className="card" aria-labelledby="planned-runs">
      <div className="section-head flows">
        <h2 id="planned-runs">Planned runs</h2>
        <span className="quiet">{total.toLocaleString(locale)}</span>
        <span className="push" />
        <SearchField label="Find a run by its key" placeholder="Find by key" value={search} onChange={setSearch} />
      </div>
      <ul className="planned-runs">
        {runs.slice(0, pageLength).map((run) => (
          <li key={run.id}>
            <State state={stateOf(run)} iconOnly {...(run.state === 'cancelled' && { label: 'Cancelled' })} />
            <span>{whenWords(Date.parse(run.at))}</span>
            <span className="quiet">
              <code>{run.id}</code> {detailsOf(run)}
            </span>
            {run.run !== undefined && (
              <Link className="link" href={runPath(name, run.run)}>
                Log<span className="only-reader">: {run.id}</span>
              </Link>
            )}
            {mayCancel && run.state === 'planned' && (
              <button className="row-button link" type="button" onClick={() => cancel(run)}>
                Cancel<span className="only-reader"> the run of {whenWords(Date.parse(run.at))}</span>
              </button>
            )}
          </li>
        ))}
      </ul>
      {prefix === '' && <Pages page={page} total={total} show={setPage} />}
      {prefix !== '' && answer?.body.length === 0 && !isPrevious && (
        <p className="quiet">No stored run has a key that begins with this text.</p>
      )}
      {runs.length > pageLength && <p className="quiet">More runs match. Type more of the key.</p>}
      <Problem error={error ?? refusal?.message ?? null} />
    </section>
  );
}

function stateOf({ state, result }: PlannedRun): StateName {
  if (state === 'started') return result === undefined ? 'running' : shownRunStates[result];
  return ({ planned: 'waiting', not_run: 'missed', cancelled: 'skipped' } as const)[state];
}

function detailsOf(run: PlannedRun): string {
  const { state, explanation = '', by, params } = run;
  if (state === 'not_run') return `Not started: ${explanation}`;
  const outcome = { planned: '', cancelled: 'Cancelled', started: stateWords[stateOf(run)] }[state];
  return [outcome, by === 'local' ? '' : by, ...pairTexts(params)].filter((part) => part !== '').join(', ');
}

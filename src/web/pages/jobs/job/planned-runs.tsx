import { useState } from 'react';
import type { Operations } from '../../../../../dist/api-types.d.ts';
import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { useRefusal } from '../../../api/session.ts';
import { Problem } from '../../../components/dialog-parts.tsx';
import { State } from '../../../components/state.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { locale, pairTexts } from '../../../format/formats.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import { Pages, pageLength } from '../../runs/list/pages.tsx';

type PlannedRun = Operations['GET /v1/jobs/{job}/planned-runs']['answer'][number];

/** Lists runs that a user has planned for a later time. They can be cancelled. */
export function PlannedRuns({ name }: { readonly name: string }) {
  const [page, setPage] = useState(0);
  const { answer, renew } = useLiveQuery(
    'GET /v1/jobs/{job}/planned-runs',
    { _start: page * pageLength, _end: (page + 1) * pageLength },
    { path: { job: name }, concerns: ({ job }) => job === name },
  );
  const { attempt, error } = useAttempt();
  const mayCancel = useRefusal('runner', name) === null;
  const runs = answer?.body ?? [];
  const cancel = ({ id }: PlannedRun): void =>
    attempt(() => request('DELETE /v1/jobs/{job}/planned-runs/{run}', { path: { job: name, run: id } }).then(renew));
  const total = answer?.total ?? 0;
  if (total === 0) return null;
  return (
    <section aria-labelledby="planned-runs">
      <div className="section-head">
        <h2 id="planned-runs">Planned runs</h2>
        <span className="quiet">{total.toLocaleString(locale)}</span>
      </div>
      <ul className="planned-runs">
        {runs.map((run) => (
          <li key={run.id}>
            <State state={run.state === 'planned' ? 'waiting' : 'missed'} iconOnly />
            <span>{whenWords(Date.parse(run.at))}</span>
            <span className="quiet">{detailsOf(run)}</span>
            {mayCancel && run.state === 'planned' && (
              <button className="row-button link" type="button" onClick={() => cancel(run)}>
                Cancel<span className="only-reader"> the run of {whenWords(Date.parse(run.at))}</span>
              </button>
            )}
          </li>
        ))}
      </ul>
      <Pages page={page} total={total} show={setPage} />
      <Problem error={error} />
    </section>
  );
}

function detailsOf({ state, explanation = '', by, params }: PlannedRun): string {
  if (state === 'not_run') return `Not started: ${explanation}`;
  return [by === 'local' ? '' : by, ...pairTexts(params)].filter((part) => part !== '').join(', ');
}

import { useState } from 'react';
import { Link, useSearchParams } from 'wouter';
import type { PlannedRun } from '../../../../../dist/api-types.d.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Problem, Select } from '../../../components/dialog-parts.tsx';
import { RetryNow } from '../../../components/retry-now.tsx';
import { SearchField } from '../../../components/search-field.tsx';
import { State } from '../../../components/state.tsx';
import { useDebounced } from '../../../components/use-debounced.ts';
import { withParameters } from '../../../format/address.ts';
import { countText, locale, pairTexts } from '../../../format/formats.ts';
import { plannedRunPath } from '../../../format/job-state.ts';
import { shownPhase } from '../../../format/planned-run.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import { Pages, pageLength } from '../../runs/list/pages.tsx';
import { CancelPlan } from '../../runs/run/planned-actions.tsx';

const route = 'GET /v1/jobs/{job}/planned-runs';

const phases = [
  ['all', 'All phases'],
  ['planned', 'Planned'],
  ['queued', 'Queued'],
  ['running', 'Running'],
  ['retrying', 'Retrying'],
  ['not_done', 'Not done'],
  ['settled', 'Settled'],
] as const;
type Phase = (typeof phases)[number][0];

const optionsFor = (job: string) => ({
  path: { job },
  concerns: (event: { readonly job?: string }) => event.job === job,
});

/** Lists the next planned runs of a job, and finds any of them by its phase and the beginning of its key. */
export function PlannedRuns({ name }: { readonly name: string }) {
  const [parameters, setParameters] = useSearchParams();
  const set = (values: Record<string, string>): void =>
    setParameters((before) => withParameters(before, values), { replace: true });
  const search = parameters.get('key') ?? '';
  const prefix = useDebounced(search.trim());
  const phase = phases.find(([one]) => one === parameters.get('phase'))?.[0] ?? (prefix === '' ? null : 'all');
  const [page, setPage] = useState(0);
  const next = useLiveQuery(route, { _start: page * pageLength, _end: (page + 1) * pageLength }, optionsFor(name));
  const total = next.answer?.total ?? 0;
  // Keys that have started can still be found, even if retention has deleted their runs.
  const isOff = next.answer === undefined || total > 0;
  const any = useLiveQuery(route, { phase: 'all', _end: 1 }, { ...optionsFor(name), restMs: 5_000, isOff });
  // The card must stay while the user works with it.
  const [hadKeys, setHadKeys] = useState(false);
  if (!hadKeys && (total > 0 || phase !== null || (any.answer?.body.length ?? 0) > 0)) setHadKeys(true);
  if (!hadKeys) return null;
  return (
    <section className="card" aria-labelledby="planned-runs">
      <div className="section-head">
        <h2 id="planned-runs">Planned runs</h2>
        {phase === null && next.answer !== undefined && <span className="quiet">{total.toLocaleString(locale)}</span>}
      </div>
      <div className="planned-filters">
        <SearchField
          label="Find a run by its key"
          placeholder="Find by key"
          value={search}
          onChange={(key) => set({ key })}
        />
        <Select aria-label="Phase" value={phase ?? ''} options={phases} onChange={(one) => set({ phase: one })}>
          {prefix === '' && <option value="">Next runs</option>}
        </Select>
      </div>
      <Retries job={name} />
      {phase === null ? (
        <>
          <Rows runs={next.answer?.body ?? []} renew={next.renew} />
          {next.answer?.total === 0 && <p className="quiet">No run is planned for later.</p>}
          <Pages page={page} total={total} show={setPage} />
          <Problem error={next.error?.message ?? null} />
        </>
      ) : (
        <Found key={`${phase} ${prefix}`} job={name} phase={phase} prefix={prefix} />
      )}
    </section>
  );
}

function Retries({ job }: { readonly job: string }) {
  const { answer } = useLiveQuery('GET /v1/jobs/{job}/planned-counts', {}, optionsFor(job));
  const counts = answer?.body;
  if (counts === undefined || counts.retrying === 0) return null;
  const waiting = `${countText(counts.retrying, 'run waits', 'runs wait')} for a retry`;
  return (
    <div className="planned-filters">
      <span className="quiet">{waiting}</span>
      <RetryNow of={counts} job={job} className="button" />
    </div>
  );
}

/** The server doesn't count these runs, so each page only leads to its neighbours. */
function Found({ job, phase, prefix }: { readonly job: string; readonly phase: Phase; readonly prefix: string }) {
  /** The last cursor of each earlier page. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const after = cursors.at(-1);
  const { answer, error, isPrevious, renew } = useLiveQuery(
    route,
    // One more than is shown, to find out whether there are others.
    { phase, _end: pageLength + 1, ...(prefix !== '' && { prefix }), ...(after !== undefined && { after }) },
    // To find a few runs in one phase, the server may have to read many keys.
    { ...optionsFor(job), restMs: 3_000 },
  );
  const runs = answer?.body.slice(0, pageLength) ?? [];
  const next = (answer?.body.length ?? 0) > pageLength ? runs.at(-1)?.cursor : undefined;
  return (
    <>
      <Rows runs={runs} renew={renew} />
      {answer?.body.length === 0 && <p className="quiet">No stored run matches.</p>}
      {(next ?? after) !== undefined && (
        <nav className="pages" aria-label="Pages">
          <button
            className="button"
            type="button"
            disabled={after === undefined}
            onClick={() => setCursors(cursors.slice(0, -1))}
          >
            Previous
          </button>
          <span className="quiet">Page {(cursors.length + 1).toLocaleString(locale)}</span>
          <button
            className="button"
            type="button"
            disabled={next === undefined}
            onClick={() => next !== undefined && !isPrevious && setCursors([...cursors, next])}
          >
            Next
          </button>
        </nav>
      )}
      <Problem error={error?.message ?? null} />
    </>
  );
}

function Rows({ runs, renew }: { readonly runs: readonly PlannedRun[]; readonly renew: () => void }) {
  return (
    <ul className="planned-runs">
      {runs.map((run) => (
        <li key={run.id}>
          <State {...shownPhase(run)} iconOnly />
          <span className="quiet">
            <Link className="link" href={plannedRunPath(run.job, run.id)}>
              {run.id}
            </Link>{' '}
            {detailsOf(run)}
          </span>
          <span>{whenWords(Date.parse(run.at))}</span>
          <CancelPlan of={run} plan={run} renew={renew} className="row-button link" />
        </li>
      ))}
    </ul>
  );
}

function detailsOf(run: PlannedRun): string {
  const { state, phase, explanation = '', last_error: lastError, by, params } = run;
  if (state === 'not_run') return `Not started: ${explanation}`;
  const outcome = phase === 'planned' ? '' : shownPhase(run).label;
  if (lastError !== undefined && phase !== 'settled') return `${outcome}: ${lastError}`;
  return [outcome, by === 'local' ? '' : by, ...pairTexts(params)].filter((part) => part !== '').join(', ');
}

import { Link } from 'wouter';
import type { JobChange, Operations } from '../../../../../dist/api-types.d.ts';
import { changeWords, undoChange } from '../../../api/bulk-changes.ts';
import { request } from '../../../api/client.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { ActionButton } from '../../../components/action-button.tsx';
import { Problem } from '../../../components/dialog-parts.tsx';
import { Diff } from '../../../components/diff.tsx';
import { State } from '../../../components/state.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { countText } from '../../../format/formats.ts';
import { activityPath, runPath } from '../../../format/job-state.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { ownZone } from '../../../format/zone.ts';
import { problemPath } from '../../problems/words.ts';
import { RerunProgress, StopRerun } from '../../reruns/progress.tsx';
import { Since, type Version } from './versions.tsx';

type Entry = Operations['GET /v1/activity']['answer']['entries'][number];

/** Loads the latest entries of a job or, if `job` is empty, of all jobs. */
export const useActivity = (job: string, limit: number, search = '') =>
  useLiveQuery(
    'GET /v1/activity',
    { limit, search, timezone: ownZone, ...(job === '' ? {} : { job }) },
    // Users who aren't admins get no events about some entries, such as bulk changes without an effect.
    { concerns: (event) => job === '' || event.job === job, restMs: job === '' ? 3_000 : 1_000, pollMs: 15_000 },
  );

/** Entries have no ID, and several can be identical. A row must keep its state when newer ones are added above it. */
export function withKeys(entries: readonly Entry[]): readonly (readonly [key: string, entry: Entry])[] {
  const counts = new Map<string, number>();
  return entries.map((entry) => {
    const key = `${entry.at} ${entry.text}`;
    counts.set(key, (counts.get(key) ?? 0) + 1);
    return [`${key} ${counts.get(key)}`, entry];
  });
}

interface Props {
  readonly entry: Entry;
  /** The definition after this change. Only known in the activity of a single job. */
  readonly version: Version | undefined;
  readonly restore: () => void;
  readonly renew: () => void;
}

export function EntryRow({ entry, version, restore, renew }: Props) {
  const { at, who, job, change, bulk_change: bulk, rerun, undoable, undone, from = change?.from } = entry;
  const { attempt, error, isBusy } = useAttempt();
  const when = at === null ? 'Earlier' : minuteWords(at);
  const source = [change?.applied === true && 'carillon apply', from && `from ${from}`].filter(Boolean).join(', ');
  const title = bulk === undefined ? entry.text : changeWords(bulk);
  const undo = async (): Promise<void> => {
    if (job !== undefined && change !== undefined)
      await request('POST /v1/jobs/{job}/changes/{change}/undo', { path: { job, change: change.id } });
    if (bulk === undefined) return;
    const { changed, refusal } = await undoChange(bulk.id, () => undefined);
    const left = countText(bulk.changed - changed, 'job');
    if (changed < bulk.changed) throw new Error(`Not undone for ${left}. ${refusal ?? 'There are later changes.'}`);
  };
  return (
    <li>
      <p>
        <b>{when}</b>
        <span>{who}</span>
        <span className="quiet small">{source}</span>
      </p>
      <div>
        <p className="name">{version === undefined ? <Title entry={entry} title={title} /> : title}</p>
        {change !== undefined && <Settings change={change} />}
        {bulk?.names !== undefined && bulk.names.length > 1 && (
          <details className="rest">
            <summary className="link">Show jobs</summary>
            {bulk.names.join(', ')}
          </details>
        )}
        {rerun !== undefined && <RerunProgress rerun={rerun} />}
        <Problem error={error} />
      </div>
      {version?.runs !== undefined && change?.type !== 'deleted' && (
        <div className="since">
          <Since runs={version.runs} />
        </div>
      )}
      <div className="do">
        {bulk?.complete === false && <span className="quiet">In progress</span>}
        {rerun !== undefined && <StopRerun rerun={rerun} title={title} renew={renew} />}
        {entry.is_current && <State state="succeeded" label="Current" />}
        {version !== undefined && entry.restorable && (
          <ActionButton route="POST /v1/jobs" className="button" onClick={restore}>
            Restore<span className="only-reader"> the definition of {when}</span>
          </ActionButton>
        )}
        {undone === true && <span className="quiet">Undone</span>}
        {undoable === true && (
          <ActionButton
            route="POST /v1/jobs"
            className="button"
            disabled={isBusy}
            onClick={() => attempt(() => undo().finally(renew))}
          >
            Undo<span className="only-reader"> {title}</span>
          </ActionButton>
        )}
      </div>
    </li>
  );
}

function Title({ entry: { job, execution, problem }, title }: { readonly entry: Entry; readonly title: string }) {
  if (problem !== undefined) return <Link href={problemPath(problem)}>{title}</Link>;
  if (job === undefined) return title;
  return <Link href={execution === undefined ? activityPath(job) : runPath(job, execution)}>{title}</Link>;
}

const fewSettings = 4;

function Settings({ change: { type, settings } }: { readonly change: JobChange }) {
  const shown = type === 'created' ? [] : settings.slice(0, fewSettings);
  const rest = settings.slice(shown.length);
  return (
    <>
      {type === 'not_kept' && <p className="quiet">Older history isn't stored.</p>}
      {type === 'deleted' && <p className="quiet">The definition of the job is still stored.</p>}
      {type === 'changed' && settings.length === 0 && <p className="quiet">The change was too long to be stored.</p>}
      {shown.length > 0 && <Diff settings={shown} />}
      {rest.length > 0 && (
        <details className="rest">
          <summary className="link">
            {type === 'created' ? `Show ${rest.length} settings` : `Show ${rest.length} more`}
          </summary>
          <Diff settings={rest} />
        </details>
      )}
    </>
  );
}

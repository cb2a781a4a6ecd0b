import { Popover, PopoverDisclosure, PopoverProvider } from '@ariakit/react';
import { useQueryClient } from '@tanstack/react-query';
import { type ReactNode, useState } from 'react';
import { Link } from 'wouter';
import type { Operations } from '../../../../../dist/api-types.d.ts';
import { type BulkChange, changeWords, isUndoable, latestChanges } from '../../../api/bulk-changes.ts';
import { request } from '../../../api/client.ts';
import { useRefusal } from '../../../api/session.ts';
import { Problem } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { jobPath } from '../../../format/job-state.ts';
import { minuteWords } from '../../../format/time-of-day.ts';
import { LISTED } from './steady-order.ts';

/** Number of changes that are listed. */
const shownChanges = 12;

/** A change of a single job. */
type JobChange = Operations['GET /v1/job-changes']['answer'][number];

interface Changes {
  readonly bulk: readonly BulkChange[];
  readonly single: readonly JobChange[];
}

/** A list of the latest changes that users made to one or more jobs. Each can be undone, even after a reload. */
export function RecentChanges({ undo }: { readonly undo: (change: BulkChange) => Promise<void> }) {
  const client = useQueryClient();
  const [isOpen, setOpen] = useState(false);
  const [changes, setChanges] = useState<Changes | null>(null);
  const { attempt, error } = useAttempt();
  const load = async (): Promise<void> => {
    const [bulk, single] = await Promise.all([latestChanges(), request('GET /v1/job-changes')]);
    setChanges({ bulk, single: single.body });
  };
  if (useRefusal('operator') !== null) return null;
  const undoSingle = async ({ job, id }: JobChange): Promise<void> => {
    await request('POST /v1/jobs/{job}/changes/{change}/undo', { path: { job, change: id } });
    await Promise.all([load(), client.invalidateQueries({ queryKey: [LISTED] })]);
  };
  const bulk = (changes?.bulk ?? [])
    .filter(
      ({ action, undoes, changed, complete }) => action !== 'run' && undoes === null && (changed > 0 || !complete),
    )
    .map((change) => ({
      key: change.id,
      at: change.at,
      by: change.by,
      words: changeWords(change),
      link: null,
      state: change.complete ? 'Undone' : 'In progress',
      undo: isUndoable(change, changes?.bulk) ? () => undo(change).then(load) : null,
    }));
  const single = (changes?.single ?? []).map((change) => ({
    key: `${change.job} ${change.id}`,
    at: change.at,
    by: change.who,
    words: `${change.job} ${change.type}`,
    link: change.type === 'changed' ? settingsWords(change) : null,
    state: '',
    undo: change.undoable ? () => undoSingle(change) : null,
  }));
  const shown = [...bulk, ...single].sort((a, b) => Date.parse(b.at) - Date.parse(a.at)).slice(0, shownChanges);
  return (
    <PopoverProvider
      open={isOpen}
      setOpen={(next) => {
        setOpen(next);
        if (next) attempt(load);
      }}
      placement="bottom-end"
    >
      <PopoverDisclosure className="button plain" aria-label="Recent changes" title="Recent changes">
        <Icon name="undo" />
        <span className="only-wide">Recent changes</span>
      </PopoverDisclosure>
      <Popover className="popover recent-changes" gutter={4} portal unmountOnHide aria-label="Recent changes">
        <Problem error={error} />
        {changes !== null && shown.length === 0 && <p className="quiet">No recent changes</p>}
        <ul>
          {shown.map(({ key, at, by, words, link, state, undo: revert }) => (
            <li key={key}>
              <div>
                <p>{words}</p>
                {link}
                <p className="quiet small">
                  {minuteWords(at)}
                  {by !== 'local' && `, ${by}`}
                </p>
              </div>
              {revert === null ? (
                <span className="quiet">{state}</span>
              ) : (
                <button className="button low" type="button" onClick={() => attempt(revert)}>
                  Undo<span className="only-reader"> {words}</span>
                </button>
              )}
            </li>
          ))}
        </ul>
      </Popover>
    </PopoverProvider>
  );
}

const namedSettings = 2;

/** Names the changed settings, and links to the differences. */
function settingsWords({ job, settings }: JobChange): ReactNode {
  const more = settings.length > namedSettings ? ` and ${settings.length - namedSettings} more` : '';
  return (
    <p className="small">
      <Link className="link" href={`${jobPath(job)}/history`}>
        {settings.length === 0 ? 'Show history' : settings.slice(0, namedSettings).join(', ') + more}
      </Link>
    </p>
  );
}

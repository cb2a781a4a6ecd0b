import { type RefObject, useEffect, useState } from 'react';
import { useWho } from '../../../api/session.ts';
import { Icon } from '../../../components/icon.tsx';
import { locale } from '../../../format/formats.ts';
import { type Draft, textAt } from './draft.ts';
import { type Aside, newDraftId, removeDraft, type StoredDraft, storeDraft, storedDrafts } from './stored-drafts.ts';

interface Stored {
  /** Earlier input for this job that wasn't saved, latest first. */
  readonly offered: readonly StoredDraft[];
  readonly discard: (stored: StoredDraft) => void;
  /** Removes the stored input of this form. Must be called when the input was saved or discarded. */
  readonly remove: () => void;
}

interface Options {
  readonly base: Draft | null;
  readonly draft: Draft;
  readonly aside: RefObject<Aside>;
  /** The text of the JSON view, if it isn't valid. Otherwise null. */
  readonly json: string | null;
  /** Whether there is unsaved input. */
  readonly isChanged: boolean;
}

/** Stores unsaved input in the browser, so that it survives if the tab is closed. */
export function useStoredDraft({ base, draft, aside, json, isChanged }: Options): Stored {
  const [id] = useState(newDraftId);
  const [earlier, setEarlier] = useState(storedDrafts);
  const user = useWho()?.name ?? '';
  const job = base === null ? '' : String(base.name);
  useEffect(() => {
    if (isChanged) storeDraft({ id, job, user, atMs: Date.now(), base, draft, aside: [...aside.current], json });
    else removeDraft(id);
  }, [id, job, user, base, draft, aside, json, isChanged]);
  const discard = (stored: StoredDraft): void => {
    removeDraft(stored.id);
    setEarlier(earlier.filter((one) => one !== stored));
  };
  return {
    offered: earlier.filter((one) => one.job === job && one.user === user),
    discard,
    remove: () => removeDraft(id),
  };
}

interface Props {
  readonly from: Stored;
  readonly restore: (stored: StoredDraft) => void;
}

/** Offers to restore input that wasn't saved. */
export function OfferedDraft({ from: { offered, discard }, restore }: Props) {
  const [stored] = offered;
  if (stored === undefined) return null;
  const { job, draft, atMs } = stored;
  return (
    <div className="notice" role="status">
      <Icon name="clock" />
      <div>
        <b>Unsaved changes{job === '' && textAt(draft, 'name') !== '' ? ` to ${textAt(draft, 'name')}` : ''}</b> from{' '}
        {new Date(atMs).toLocaleString(locale, { dateStyle: 'medium', timeStyle: 'short' })}
      </div>
      <span className="push" />
      <button
        className="button"
        type="button"
        onClick={() => {
          discard(stored);
          restore(stored);
        }}
      >
        Restore
      </button>
      <button className="button" type="button" onClick={() => discard(stored)}>
        Discard
      </button>
    </div>
  );
}

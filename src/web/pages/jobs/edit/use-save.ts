import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { useLocation } from 'wouter';
import { request } from '../../../api/client.ts';
import { useAttempt } from '../../../components/use-attempt.ts';
import { jobPath } from '../../../format/job-state.ts';
import { allowLeaving } from '../../../layout/leave-guard.tsx';
import { bodyOf, type Draft, draftOf, textAt } from './draft.ts';
import { inWordsOfForm } from './fields.ts';
import { plainSentence } from './server-errors.ts';

interface Save {
  readonly save: (draft: Draft) => void;
  readonly isSaving: boolean;
  /** The reason why saving has failed, or null. */
  readonly problem: string | null;
  /** The current version, if someone else has saved the job since the form was opened. Otherwise null. */
  readonly theirs: Draft | null;
  /** Sets `theirs` to null, after the user has seen that version. */
  readonly forget: () => void;
}

/** Saves the job and opens its page. If someone else has changed the job since `base`, it isn't saved. */
export function useSave(base: Draft | null, onSaved: () => void): Save {
  const client = useQueryClient();
  const [, navigate] = useLocation();
  const { attempt, error, isBusy } = useAttempt();
  const [theirs, setTheirs] = useState<Draft | null>(null);

  const write = async (draft: Draft): Promise<void> => {
    const job = textAt(draft, 'name');
    if (base !== null) {
      const current = draftOf(
        (await request('GET /v1/jobs/{job}', { path: { job }, query: { consistent: true } })).body,
      );
      const known = theirs ?? base;
      if (JSON.stringify(current) !== JSON.stringify(known)) {
        setTheirs(current);
        return;
      }
    }
    await request('POST /v1/jobs', { body: bodyOf(draft) });
    allowLeaving();
    onSaved();
    await client.invalidateQueries();
    navigate(jobPath(job));
  };

  return {
    save: (draft) => attempt(() => write(draft)),
    isSaving: isBusy,
    problem: error && inWordsOfForm(plainSentence(error)),
    theirs,
    forget: () => setTheirs(null),
  };
}

import { useQueryClient } from '@tanstack/react-query';
import { useRef, useState } from 'react';
import { useLocation } from 'wouter';
import type { Job } from '../../../../../dist/api-types.d.ts';
import { idOfStamp, stamp } from '../../../../common/units.ts';
import { definedPart } from '../../../../state/jobs/definition/defined-part.ts';
import { messageOf, request } from '../../../api/client.ts';
import { runAfterAsking } from '../../../components/run-obstacles.tsx';
import { needsValues } from '../../../components/run-with.tsx';
import { useAttempt } from '../../../components/use-attempt.ts';
import { jobPath, runPath } from '../../../format/job-state.ts';
import { allowLeaving } from '../../../layout/leave-guard.tsx';
import { bodyOf, type Draft, textAt } from './draft.ts';
import type { SavingQuery } from './form-state.ts';
import { inWordsOfForm } from './form-words.ts';
import { plainSentence } from './server-errors.ts';
import { removeDraftsOfNewJob } from './stored-drafts.ts';

interface Save {
  readonly save: (draft: Draft) => void;
  /** Sets whether the job is run after it is saved. The choice also holds if a dialog comes in between. */
  readonly setRunning: (isRunning: boolean) => void;
  readonly isSaving: boolean;
  /** The reason why saving has failed, or null. */
  readonly problem: string | null;
  /** The current version, if someone else has saved the job since the form was opened. Otherwise null. */
  readonly theirs: Draft | null;
  /** Sets `theirs` to null, after the user has seen that version. */
  readonly forget: () => void;
}

/** Saves the job and opens its page. If someone else has changed the job since `base`, it isn't saved. */
export function useSave(base: Draft | null, query: SavingQuery, onSaved: () => void): Save {
  const client = useQueryClient();
  const [, navigate] = useLocation();
  const { attempt, error, isBusy } = useAttempt();
  const [theirs, setTheirs] = useState<Draft | null>(null);
  const isRunning = useRef(false);

  const write = async (draft: Draft): Promise<void> => {
    const job = textAt(draft, 'name');
    if (base !== null) {
      const current = definedPart(
        (await request('GET /v1/jobs/{job}', { path: { job }, query: { consistent: true } })).body,
      );
      const known = theirs ?? base;
      if (JSON.stringify(current) !== JSON.stringify(known)) {
        setTheirs(current);
        return;
      }
    }
    const { body: saved } = await request('POST /v1/jobs', { query, body: bodyOf(draft) });
    allowLeaving();
    onSaved();
    if (base === null) removeDraftsOfNewJob(job);
    const { path, notRun } = isRunning.current ? await startRun(saved) : { path: jobPath(job) };
    await client.invalidateQueries();
    navigate(path, { state: { notRun } });
  };

  return {
    save: (draft) => attempt(() => write(draft)),
    setRunning: (isWanted) => {
      isRunning.current = isWanted;
    },
    isSaving: isBusy,
    problem: error && inWordsOfForm(plainSentence(error)),
    theirs,
    forget: () => setTheirs(null),
  };
}

/** The new run is among this many latest ones, even if the job is also due meanwhile. */
const latestRuns = 20;

interface NextPage {
  readonly path: string;
  /** Why the job wasn't run. The page of the job shows it, because the job is saved anyway. */
  readonly notRun?: string;
}

/** Runs a job, and returns the page with its output. A run that has to wait is shown on the page of its job. */
async function startRun(saved: Job): Promise<NextPage> {
  const job = saved.name;
  if (needsValues(saved)) return { path: `${jobPath(job)}?with` };
  let run: string;
  try {
    const response = await runAfterAsking(job);
    if (response === null) return { path: jobPath(job) };
    run = idOfStamp(stamp(BigInt(response.headers.get('Carillon-Launch') ?? 0)));
  } catch (error) {
    return { path: jobPath(job), notRun: messageOf(error) };
  }
  const answer = await request('GET /v1/executions', { query: { job, _end: latestRuns } }).catch(() => null);
  const started = answer?.body.filter((entry) => 'id' in entry).find((entry) => entry.run === run);
  return { path: started === undefined ? jobPath(job) : runPath(job, started.id) };
}

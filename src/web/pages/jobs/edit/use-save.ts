import { useQueryClient } from '@tanstack/react-query';
import { useRef, useState } from 'react';
import { useLocation } from 'wouter';
import type { Job, MergedJob } from '../../../../../dist/api-types.d.ts';
import { idOfStamp, stamp } from '../../../../common/units.ts';
import { codeOf, messageOf, request } from '../../../api/client.ts';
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
  /** The combination of both edits, if someone else has saved the job since the form was opened. Otherwise null. */
  readonly theirs: MergedJob | null;
  /** Continues with their version, after the user has seen it. Sets `theirs` to null. */
  readonly adoptTheirs: () => void;
}

/** Saves the job and opens its page. The server refuses that if the job no longer has the version that was opened. */
export function useSave(
  base: Draft | null,
  openedVersion: string | undefined,
  query: SavingQuery,
  onSaved: () => void,
): Save {
  const client = useQueryClient();
  const [, navigate] = useLocation();
  const { attempt, error, isBusy } = useAttempt();
  const [theirs, setTheirs] = useState<MergedJob | null>(null);
  const [baseVersion, setBaseVersion] = useState(openedVersion);
  const seenVersion = theirs?.version ?? baseVersion;
  const isRunning = useRef(false);

  const write = async (draft: Draft): Promise<void> => {
    const job = textAt(draft, 'name');
    const saved = await saveUnlessChanged(draft, query, seenVersion);
    if (saved === null) {
      setTheirs(await mergeWithStored(job, base ?? {}, draft, baseVersion));
      return;
    }
    allowLeaving();
    onSaved();
    if (baseVersion === undefined) removeDraftsOfNewJob(job);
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
    adoptTheirs: () => {
      setBaseVersion(seenVersion);
      setTheirs(null);
    },
  };
}

export const mergeWithStored = async (job: string, base: Draft, edited: Draft, version?: string): Promise<MergedJob> =>
  (await request('POST /v1/jobs/{job}/merge', { path: { job }, body: { base, edited, ...(version && { version }) } }))
    .body;

/** Returns null if the stored job has another version. A new job has none. */
async function saveUnlessChanged(draft: Draft, query: SavingQuery, version: string | undefined): Promise<Job | null> {
  try {
    return (await request('POST /v1/jobs', { query: { ...query, version: version ?? 'none' }, body: bodyOf(draft) }))
      .body;
  } catch (error) {
    if (version !== undefined && codeOf(error) === 'job_changed') return null;
    throw error;
  }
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

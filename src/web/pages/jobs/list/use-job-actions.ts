import { useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import type { StartedRuns } from '../../../api/active-runs.ts';
import { type BulkChange, changeJobs, type JobPatch, participleOf, undoChange } from '../../../api/bulk-changes.ts';
import { codeOf, messageOf } from '../../../api/client.ts';
import { type JobSelection, listedOnly, listedPrefix, selectorOf } from '../../../api/job-selection.ts';
import { allows } from '../../../api/offers.ts';
import { bulkChangeNames } from '../../../api/server-limits.ts';
import { useWho } from '../../../api/session.ts';
import { loadActiveRuns } from '../../../api/stop-runs.ts';
import { runAfterAsking } from '../../../components/run-obstacles.tsx';
import { locale } from '../../../format/formats.ts';
import { type JobPage, LISTED, without } from './steady-order.ts';

export interface Doing {
  /** The action that is in progress, for example "Deleting". */
  readonly verb: string;
  readonly done: number;
  readonly of: number;
}

export interface Refused {
  readonly title: string;
  readonly message: string;
  /**
   * The job for which the server refused the action. Null if the action was for several jobs. `code` is the server's
   * error code.
   */
  readonly job: string | null;
  readonly code: string;
}

const verbs = {
  run: 'Running',
  enable: 'Enabling',
  disable: 'Disabling',
  delete: 'Deleting',
  change: 'Changing',
};

export type ActionKind = keyof typeof verbs;

interface ActionDetails {
  /**
   * Conditions that match exactly the jobs of the action. They are sent to the server if there are too many jobs to list
   * their names in a request.
   */
  readonly selection?: JobSelection | null;
  /** The new settings for `change`. */
  readonly settings?: JobPatch;
}

/** The page of a deleted job is gone, so the list offers to undo the deletion. */
interface Handover {
  readonly onDeletion?: (deletion: BulkChange) => void;
  readonly lastChange?: BulkChange | null;
}

/**
 * Returns functions that perform actions on jobs, with the progress and errors of the current action. Each action is a
 * single request, which the server completes even if the page is closed. `act` returns true if the action was
 * successful for all jobs.
 */
export function useJobActions({ lastChange = null, onDeletion }: Handover = {}) {
  const client = useQueryClient();
  const prefix = listedPrefix(useWho());
  const [doing, setDoing] = useState<Doing | null>(null);
  const [refused, setRefused] = useState<Refused | null>(null);
  const [undoable, setUndoable] = useState(lastChange);
  /** The runs that the latest action has started, if it was for several jobs. */
  const [started, setStarted] = useState<StartedRuns | null>(null);
  /** Requests a bulk change and shows its progress until it is complete. */
  const follow = async (
    { verb, of }: Omit<Doing, 'done'>,
    change: (progress: (change: BulkChange) => void) => Promise<BulkChange>,
  ): Promise<BulkChange> => {
    setUndoable(null);
    setStarted(null);
    setDoing({ verb, done: 0, of });
    try {
      return await change((now) => setDoing({ verb, done: now.changed + now.refused, of }));
    } finally {
      setDoing(null);
    }
  };
  const change = async (
    kind: ActionKind,
    jobs: readonly string[],
    selection: JobSelection | null,
    settings?: JobPatch,
  ): Promise<void> => {
    const which = whichJobs(kind, jobs, selection && listedOnly(selection, prefix));
    const active = kind === 'run' ? await loadActiveRuns(jobs) : [];
    const done = await follow({ verb: verbs[kind], of: jobs.length }, (progress) =>
      changeJobs({ action: kind, ...which, ...(settings && { settings }) }, progress),
    );
    if (allows(done, 'undo')) setUndoable(done);
    if (allows(done, 'undo') && kind === 'delete') onDeletion?.(done);
    if (kind === 'run' && done.changed > 0)
      setStarted({ id: done.id, jobs, total: done.changed, earlier: new Set(active.map(({ id }) => id)) });
    if (kind === 'delete' && done.refused === 0)
      client.setQueriesData<JobPage>({ queryKey: [LISTED] }, (page) => page && without(page, new Set(jobs)));
    if (done.refusal !== null) throw new PartlyRefused(done.refusal, done.refused);
  };
  const act = async (
    kind: ActionKind,
    jobs: readonly string[],
    { selection = null, settings }: ActionDetails = {},
  ): Promise<boolean> => {
    const [first = ''] = jobs;
    const isOne = jobs.length === 1;
    setRefused(null);
    try {
      if (kind === 'run' && isOne) return (await runAfterAsking(first)) !== null;
      await change(kind, jobs, selection, settings);
      return true;
    } catch (error) {
      setRefused({ title: titleOf(kind, jobs, error), ...reasonOf(error), job: isOne ? first : null });
      return false;
    } finally {
      await client.invalidateQueries({ queryKey: [LISTED] });
    }
  };
  const undo = async ({ id, changed }: BulkChange): Promise<void> => {
    setRefused(null);
    try {
      const done = await follow({ verb: 'Undoing', of: changed }, (progress) => undoChange(id, progress));
      if (done.changed === changed) return;
      const title = `${partOf(changed - done.changed, changed)} not ${participleOf(done)}.`;
      const message = done.refusal ?? 'Someone else has changed these jobs since then.';
      setRefused({ title, message, job: null, code: '' });
    } catch (error) {
      setRefused({ title: 'The change was not undone.', ...reasonOf(error), job: null });
    } finally {
      await client.invalidateQueries({ queryKey: [LISTED] });
    }
  };
  return {
    act,
    doing,
    refused,
    forget: () => setRefused(null),
    undoable,
    undo,
    started,
  };
}

/** Returns the jobs of a bulk change as the API expects them: by name or, if there are too many, with a selector. */
export function whichJobs(kind: ActionKind, jobs: readonly string[], selection: JobSelection | null) {
  if (jobs.length <= bulkChangeNames) return { names: [...jobs] };
  if (selection !== null && kind !== 'run' && kind !== 'delete') return { selector: selectorOf(selection) };
  const most = bulkChangeNames.toLocaleString(locale);
  throw new Error(`Too many jobs are selected. Use the filters to select at most ${most}.`);
}

/** The server could not change some of the jobs. */
class PartlyRefused extends Error {
  readonly count: number;

  constructor(message: string, count: number) {
    super(message);
    this.count = count;
  }
}

/** Says which jobs were not changed. */
function titleOf(kind: ActionKind, jobs: readonly string[], error: unknown): string {
  const participle = participleOf({ action: kind });
  if (jobs.length === 1) return `${jobs[0]} was not ${participle}.`;
  const count = error instanceof PartlyRefused ? error.count : jobs.length;
  return `${partOf(count, jobs.length)} not ${participle}.`;
}

const partOf = (count: number, all: number): string =>
  `${count.toLocaleString(locale)} of ${all.toLocaleString(locale)} jobs ${count === 1 ? 'was' : 'were'}`;

const reasonOf = (error: unknown) => ({ code: codeOf(error), message: messageOf(error) });

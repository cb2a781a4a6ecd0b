import { useSyncExternalStore } from 'react';
import { everyJob, type JobSelection } from '../../api/job-selection.ts';

let opened: JobSelection | null = null;
const watchers = new Set<() => void>();

function set(selection: JobSelection | null): void {
  opened = selection;
  for (const changed of watchers) changed();
}

const watch = (changed: () => void): (() => void) => {
  watchers.add(changed);
  return () => watchers.delete(changed);
};

/** Opens the dialog to pause schedules. */
export const openPauseDialog = (selection = everyJob): void => set(selection);
export const closePauseDialog = (): void => set(null);

/** Returns the jobs for which the dialog was opened. Null if the dialog is closed. */
export const usePauseSelection = (): JobSelection | null => useSyncExternalStore(watch, () => opened);

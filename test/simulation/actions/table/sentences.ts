import type { Effects, Part } from './terms.ts';

/** What the commands of an action, and of its undoing, have printed. */
export interface Said {
  readonly text: string;
  readonly isRefused: boolean;
}

/** Returns statements about the output, each with whether it is true. */
export type Check = (said: Said, effects: Effects) => Readonly<Record<string, boolean>>;

const numberIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]?.replaceAll(',', '') ?? 0);
const isDue = ({ state }: Part): boolean => state !== 'upcoming' && state !== 'done' && state !== 'not done';
const isRepeated = ({ state, fate }: Part): boolean => state === 'not done' && fate === 'done';

export const containing =
  (sentence: string): Check =>
  ({ text, isRefused }) => ({ [`it says "${sentence}"`]: !isRefused && text.includes(sentence) });

export const ofStop: Check = ({ text, isRefused }, { wasListed, parts, listed, hasPlannedRuns, runsElsewhere }) => {
  const due = parts.filter((part) => (runsElsewhere ? part.state === 'running' : isDue(part)));
  if (due.length === 0) return { 'it names nothing as stopped': !text.includes('was stopped') };
  const continuing = due.filter(({ fate }) => fate === 'done');
  const counts = [/Still running: (\d+)/, /Will still start: (\d+)/, /(\d+) attempts? may still be running/];
  const remaining = counts.reduce((sum, pattern) => sum + numberIn(text, pattern), 0);
  return {
    'it names what it has stopped': !isRefused && text.includes('was stopped'),
    'it counts the due work that continues': remaining === continuing.length,
    'it counts the runs that are not done':
      numberIn(text, /Not done: (\d+)/) === listed + (wasListed ? continuing.length : 0),
    'it counts the run that is planned for later': text.includes('Planned for later: 1 run') === hasPlannedRuns,
  };
};

export const ofPause: Check = ({ text, isRefused }, { parts, hasPlannedRuns }) => {
  const startsAnyway = parts.some(({ state, fate }) => state === 'upcoming' && fate === 'done');
  return {
    'it says that the job was paused and resumed': !isRefused && /Paused.*Resumed/s.test(text),
    'it says that planned runs start anyway': !(hasPlannedRuns && startsAnyway) || text.includes('will still start'),
    'a run that it announces starts': !text.includes('now run once') || parts.some(({ fate }) => fate === 'held'),
  };
};

export const ofDisable: Check = ({ text, isRefused }, { hasPlannedRuns }) => ({
  'it says that the job was disabled and enabled': !isRefused && /Disabled.*Enabled/s.test(text),
  'it names a pause exactly if runs are planned': text.includes('carillon pause') === hasPlannedRuns,
});

export const ofRerun: Check = ({ text, isRefused }, { parts, starts }) => {
  const runs = parts.some(isRepeated) ? new Set(starts.map(({ run }) => run)).size : 0;
  return {
    'it counts the runs that it has repeated': !isRefused && numberIn(text, /(\d+) succeeded/) === runs,
    'it says if there is nothing to repeat': text.includes('nothing to repeat') === (runs === 0),
  };
};

export const ofFailedNodes: Check = ({ isRefused }, { parts }) => ({
  'it succeeds exactly if it repeats something': isRefused !== parts.some(isRepeated),
});

export const ofDismiss: Check = ({ text, isRefused }, { newlyListed }) => ({
  'it counts the runs that have left the list': !isRefused && numberIn(text, /Dismissed ([\d,]+)/) === -newlyListed,
});

export const ofEdit: Check = ({ text }, { starts }) => ({
  'it says that one job is changed': text.includes('1 to change'),
  'later attempts have the new command': starts.every(({ command }) => command === 'edited'),
});

export const ofMove: Check = ({ text, isRefused }) => ({
  'it shows the new schedule, or says why there is none': !isRefused && /NEW SCHEDULE|is not moved/.test(text),
});

export const ofRename: Check = ({ text }, { starts }) => ({
  'it says that the job is renamed': text.includes('Renamed work to renamed'),
  'later attempts have the new name': starts.every(({ job }) => job === 'renamed'),
});

export const ofRestore: Check = ({ text }, { listed, newlyListed, wasListed }) => ({
  'it restores as many jobs as were saved': numberIn(text, /Restored (\d+)/) === numberIn(text, /Wrote (\d+)/),
  'it counts the runs that it lists as not done':
    numberIn(text, /([\d,]+) runs? that it shows/) === (wasListed ? listed : newlyListed),
});

import { isOwnTag } from './targets.ts';

/* What lists show of a node, and their search therefore finds. */

/** Returns the tags with which jobs can select a node, as `key=value`. */
export const selectableTags = (tags: Readonly<Record<string, string>>): readonly string[] =>
  Object.entries(tags)
    .filter(([key, value]) => !isOwnTag(key) && !(key === 'role' && value === 'dkron'))
    .map(([key, value]) => `${key}=${value}`)
    .sort();

const statusTitles: Readonly<Record<string, string>> = {
  alive: 'Up',
  restarting: 'Restarting',
  leaving: 'Draining',
  left: 'Left the cluster',
  failed: 'Down',
};

export const titleOfStatus = (status: string): string => statusTitles[status] ?? status;

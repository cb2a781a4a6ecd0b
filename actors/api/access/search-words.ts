import { jobName } from '../../../src/common/units.ts';
import type { AuditRecord } from '../../../src/state/access/records.ts';
import { isJobOrInstanceName } from '../../../src/state/jobs/definition/job-rules.ts';
import type { StateReads } from '../../../src/state/machine/state-reader.ts';

/** Whether a text contains all words of a search. `bulkChange`: the ID of the bulk change that the text is about. */
export type Matcher = (text: string, bulkChange?: string) => boolean;

/**
 * A word with `|` matches each of its parts. The name of a job also matches the bulk changes that have included the job,
 * although their texts only contain the number of jobs.
 */
export function matcherOf(state: StateReads, search: string, isVisible: (job: string) => boolean): Matcher {
  const stored = state.list('bulkChanges');
  const bulkChangesOf = (word: string): readonly string[] => {
    if (!isJobOrInstanceName(word) || !isVisible(word)) return [];
    const job = jobName(word);
    const changes = [...state.jobChanges(job), state.deletedJob(job)].map((change) => change?.bulkChange ?? '');
    return [...changes, ...stored.filter(({ names }) => names.includes(job)).map(({ id }) => id)];
  };
  const words = (search.toLowerCase().match(/\S+/g) ?? []).map((word) => {
    const parts = word.split('|');
    return { parts, bulkChanges: new Set(parts.flatMap(bulkChangesOf)) };
  });
  return (text, bulkChange = '') => {
    const all = text.toLowerCase();
    return words.every(
      ({ parts, bulkChanges }) =>
        (bulkChange !== '' && bulkChanges.has(bulkChange)) || parts.some((part) => all.includes(part)),
    );
  };
}

/** Returns the ID of the bulk change that a record has begun or undone. Empty for other records. */
export const bulkChangeIn = ({ action, about }: AuditRecord): string =>
  /^(?:jobs|bulk_change)_/.test(action) ? about.slice(0, about.indexOf(':')) : '';

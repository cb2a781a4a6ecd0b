import type { JobName } from '../../common/units.ts';
import type { TableReader } from '../machine/overlay.ts';
import type { DeletedJob } from '../machine/reads.ts';
import { limits } from './job-changes.ts';

/**
 * Finds deleted jobs by their names. The table is ordered by the time of the deletion, and new records only follow at its
 * end. So each record is read once, however many jobs are looked up.
 */
export class DeletedNames {
  readonly #state: Pick<TableReader, 'get' | 'scan'>;
  readonly #keys = new Map<JobName, string>();
  #lastKey: string | null = null;

  constructor(state: Pick<TableReader, 'get' | 'scan'>) {
    this.#state = state;
  }

  /** Returns the last deleted job with this name. */
  find(name: JobName): DeletedJob | undefined {
    const found = this.#lookUp(name);
    if (found !== 'stale') return found;
    this.#keys.clear();
    this.#lastKey = null;
    const again = this.#lookUp(name);
    return again === 'stale' ? undefined : again;
  }

  /** `stale`: records were removed, because they were old, their jobs were restored, or a backup has replaced the table. */
  #lookUp(name: JobName): DeletedJob | undefined | 'stale' {
    const isLastGone = this.#lastKey !== null && this.#state.get('deletedJobs', this.#lastKey) === undefined;
    if (isLastGone || this.#keys.size > 2 * limits.deletedJobs) return 'stale';
    const add = (key: string, record: { readonly name: JobName }): boolean => {
      this.#lastKey = key;
      return this.#keys.set(record.name, key).size > 0;
    };
    this.#state.scan('deletedJobs', '', add, this.#lastKey);
    const key = this.#keys.get(name);
    if (key === undefined) return undefined;
    const record = this.#state.get('deletedJobs', key);
    return record?.name === name ? { index: indexOfDeletion(key), ...record } : 'stale';
  }
}

/** Returns the ID of the change from a key of the table `deletedJobs`. */
export const indexOfDeletion = (key: string): number => Number(key.split('\0')[0]);

/** Finds a deletion by the ID of its change, even if a later job has had the same name. */
export function findDeletion(state: Pick<TableReader, 'scan'>, name: string, index: number): DeletedJob | undefined {
  let found: DeletedJob | undefined;
  let isOutdated = false;
  state.scan('deletedJobs', '', (key, record) => {
    // The job was restored since, and deleted again.
    isOutdated ||= record.id === found?.id;
    if (record.name === name && indexOfDeletion(key) === index) found = { index, ...record };
    return true;
  });
  return isOutdated ? undefined : found;
}

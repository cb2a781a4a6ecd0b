import type { JobName } from '../../common/units.ts';
import type { Overlay, TableReader } from '../machine/overlay.ts';
import type { FormerName } from './history-records.ts';

export const limits = {
  /** Number of former names of renamed jobs that can't be used for new jobs. */
  formerNames: 10_000,
} as const;

/**
 * Returns the current name of a job that had this name before. If there is none, returns the name itself. If the job was
 * deleted, returns its last name, unless another job has this name now.
 */
export function currentName(state: Pick<TableReader, 'get'>, name: JobName): JobName {
  const first = state.get('formerNames', name);
  // A new name replaces the record of the same former name, so there are no cycles.
  let current = name;
  for (let former = first; former !== undefined; former = state.get('formerNames', current)) {
    if (former.jobId !== first?.jobId) return name;
    current = former.next;
  }
  const jobId = first?.jobId === undefined ? undefined : state.get('jobIds', current);
  return jobId === undefined || jobId === first?.jobId ? current : name;
}

/** The error for a definition that contains a former name of another job. */
export const formerNameInUse = (name: string, current: string): string =>
  `job ${name} was renamed to ${current}: use the new name. If ${name} is a different job, first run: carillon jobs rename ${name} --release`;

/** Allows that a former name is used for another job. Earlier names of the renamed job still lead to its current name. */
export function releaseFormerName(overlay: Overlay, name: JobName): void {
  const table = overlay.table('formerNames');
  const released = table.get(name);
  if (released === undefined) return;
  table.delete(name);
  table.visit('', (key, former) => {
    if (former.next === name) table.put(key, { ...former, next: released.next });
    return true;
  });
}

/** `formerNamesAtMost`: see `Ledger`. */
interface FormerNames {
  readonly overlay: Overlay;
  formerNamesAtMost: number;
}

/** Stores a former name. If there are too many, the oldest ones are released. */
export function storeFormerName(names: FormerNames, former: FormerName): void {
  const { overlay } = names;
  const table = overlay.table('formerNames');
  releaseFormerName(overlay, former.next);
  if (names.formerNamesAtMost >= limits.formerNames) {
    const all: FormerName[] = [];
    table.visit('', (_, known) => all.push(known) > 0);
    const surplus = Math.max(0, all.length + 1 - limits.formerNames);
    for (const { name } of all.sort((a, b) => a.atMs - b.atMs).slice(0, surplus)) releaseFormerName(overlay, name);
    names.formerNamesAtMost = all.length - surplus;
  }
  names.formerNamesAtMost += 1;
  table.put(former.name, former);
}

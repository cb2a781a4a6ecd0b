import type { JobName } from '../../../common/units.ts';
import type { TableReader } from '../../machine/overlay.ts';
import { planKeyOf } from '../launch/purposes.ts';
import { undoneListOf } from '../not-done/undone-plans.ts';
import { begunOfJob, parseBegun, parseListKey, planLists, repeatedOfJob } from './plan-keys.ts';
import type { PlanState } from './plan-state.ts';

/* Finds the keys in a phase through the indexes that planned runs already need, so that no delivery writes another one. */

type Reads = Pick<TableReader, 'get' | 'scan'>;

/** No index has the settled keys of a job. They are searched among all its keys. */
export type IndexedPhase = Exclude<PlanState, 'settled'>;

/** A key that may be in the phase. Null for an entry that certainly isn't. A later page continues after `position`. */
export interface PhaseEntry {
  readonly key: string | null;
  readonly position: string;
}

type Source = 'begun' | 'repeated' | 'due' | 'asleep' | 'undone';

/** In alphabetical order, because a position begins with its source. */
const sourcesOf: Readonly<Record<IndexedPhase, readonly Source[]>> = {
  planned: ['due'],
  queued: ['begun', 'repeated'],
  running: ['begun', 'repeated'],
  retrying: ['asleep', 'begun', 'repeated'],
  not_done: ['undone'],
};

const listsOf = {
  begun: begunOfJob,
  repeated: repeatedOfJob,
  due: planLists.dueOf,
  asleep: planLists.asleepOf,
  undone: undoneListOf,
} satisfies Record<Source, (jobId: string) => string>;

export const isPhasePosition = (phase: IndexedPhase, text: string): boolean =>
  text.length < 500 && sourcesOf[phase].some((source) => text.startsWith(`${source} `));

/** Returns the next entries after a position. */
export function entriesOfPhase(
  reads: Reads,
  job: JobName,
  phase: IndexedPhase,
  { after, limit }: { readonly after: string; readonly limit: number },
): readonly PhaseEntry[] {
  const entries: PhaseEntry[] = [];
  for (const source of sourcesOf[phase]) {
    const head = `${source} `;
    const isContinued = after.startsWith(head);
    if (entries.length >= limit || (!isContinued && after > head)) continue;
    const list = listsOf[source](reads.get('jobIds', job) ?? '');
    const from = isContinued ? `${list}${after.slice(head.length)}\0` : list;
    const add = (name: string, key: string | null): boolean => {
      entries.push({ key, position: head + name.slice(list.length) });
      return entries.length < limit;
    };
    const keyOf = (name: string, value: string): string | null => {
      if (source === 'due' || source === 'asleep') return parseListKey(name).id;
      return source === 'repeated' || parseBegun(value).state === phase ? name.slice(list.length) : null;
    };
    if (source === 'undone') reads.scan('undonePlans', list, (name, run) => add(name, planKeyOf(run) ?? null), from);
    else reads.scan('planIndex', list, (name, value) => add(name, keyOf(name, value)), from);
  }
  return entries;
}

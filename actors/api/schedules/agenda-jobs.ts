import { oncePerKey } from '../../../src/common/caches.ts';
import { type JobName, jobName, type WallMs } from '../../../src/common/units.ts';
import type { Placement } from '../../../src/state/nodes/job-places.ts';
import type { JobColumns, Slot } from '../jobs/job-index/columns.ts';
import { agendaLimits } from './limits.ts';

/** Selects the jobs of an agenda. */
export interface AgendaFilter {
  /** Only jobs whose names begin with this text. */
  readonly prefix: string;
  /** Only jobs whose names contain this text. */
  readonly search: string;
  /** Only jobs of this owner. Null for all. */
  readonly owner: string | null;
  /** Whether a job may run on the requested nodes. Only affects future runs. */
  readonly hasNode: (job: Placement) => boolean;
  /** Past runs are only included for jobs whose latest attempt ended at this Unix time (in seconds) or later. */
  readonly endedSince: number;
  /** The end of the period. One-time jobs that are due from then on are left out. */
  readonly toMs: WallMs;
}

/** Jobs with the same due times. */
export interface ScheduledJobs {
  /** The schedule as a text that `timingText` has created. */
  readonly timing: string;
  /**
   * The job's name if its schedule contains `H` or `~`, which stand for values derived from the name. Otherwise empty.
   */
  readonly name: string;
  /** Sorted by name. */
  readonly jobs: readonly JobName[];
}

export interface AgendaJobs {
  /** Enabled jobs with a schedule. */
  readonly scheduled: readonly ScheduledJobs[];
  /** Enabled jobs that are started by other jobs. There are at most `agendaLimits.agendaPastJobs` of them. */
  readonly triggered: readonly JobName[];
  /** The jobs whose latest attempts ended most recently, at most `agendaLimits.agendaPastJobs`. */
  readonly ended: readonly JobName[];
  /** Whether `ended` is incomplete, because there are more such jobs. */
  readonly isCut: boolean;
}

interface Orders {
  readonly byName: Int32Array;
  readonly byLastRun: Int32Array;
}

export function selectAgendaJobs(columns: JobColumns, orders: Orders, filter: AgendaFilter): AgendaJobs {
  const { names, owners } = columns;
  const isSelected = (slot: Slot): boolean =>
    (filter.owner === null || owners.get(slot) === filter.owner) && hasSelectedName(names.get(slot), filter);
  const { ended, isCut } = endedJobs(columns, orders.byLastRun, filter.endedSince, isSelected);
  return { ...upcomingJobs(columns, orders.byName, filter, isSelected), ended, isCut };
}

function upcomingJobs(
  columns: JobColumns,
  byName: Int32Array,
  { hasNode, toMs }: AgendaFilter,
  isSelected: (slot: Slot) => boolean,
): Pick<AgendaJobs, 'scheduled' | 'triggered'> {
  const groups = new Map<string, ScheduledJobs & { readonly jobs: JobName[] }>();
  const triggered: JobName[] = [];
  const { names, disabled, timings } = columns;
  // Many jobs have the same schedules.
  const dependsOnName = oncePerKey((timing: string) => /[~H]/.test(timing.split('\0', 2)[1] ?? ''));
  for (const slot of byName) {
    if (columns.isOnlyDueFrom(toMs, slot)) continue;
    const timing = timings.get(slot);
    if (disabled.get(slot) || !isSelected(slot) || !hasNode(columns.placementOf(slot))) continue;
    const name = jobName(names.get(slot));
    if (timing === '') {
      if (triggered.length < agendaLimits.agendaPastJobs) triggered.push(name);
      continue;
    }
    const isNamed = dependsOnName(timing);
    const key = isNamed ? `${timing}\0${name}` : timing;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { timing, name: isNamed ? name : '', jobs: [name] });
    else group.jobs.push(name);
  }
  return { scheduled: [...groups.values()], triggered };
}

function endedJobs(
  { names, lastSuccesses, lastErrors }: JobColumns,
  byLastRun: Int32Array,
  since: number,
  isSelected: (slot: Slot) => boolean,
): Pick<AgendaJobs, 'ended' | 'isCut'> {
  const ended: JobName[] = [];
  for (let at = byLastRun.length - 1; at >= 0; at -= 1) {
    const slot = byLastRun[at] ?? 0;
    const second = Math.max(lastSuccesses.get(slot)?.[0] ?? 0, lastErrors.get(slot)?.[0] ?? 0);
    if (second < since) break;
    if (!isSelected(slot)) continue;
    if (ended.length === agendaLimits.agendaPastJobs) return { ended, isCut: true };
    ended.push(jobName(names.get(slot)));
  }
  return { ended, isCut: false };
}

export const hasSelectedName = (name: string, { prefix, search }: Pick<AgendaFilter, 'prefix' | 'search'>): boolean =>
  name.startsWith(prefix) && name.includes(search);

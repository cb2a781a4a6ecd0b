import { oncePerKey } from '../../../common/caches.ts';
import type { StringMap } from '../../../common/string-map.ts';
import type { WarningContext } from '../definition/job-warnings.ts';
import { isSameSetting } from '../job-changes.ts';
import type { JobRecord, SubmittedJob } from '../records.ts';

export interface CheckedJob {
  readonly job: SubmittedJob;
  readonly unknownKeys: readonly string[];
  /** Whether texts name its settings as files do, next to its name. */
  readonly isShort: boolean;
  /** Whether it will be saved. If not, it only gets warnings and notes. */
  readonly isSaved: boolean;
  /** The name under which it is stored, if it will be renamed. */
  readonly formerName?: string | undefined;
}

/** What is known about the cluster. The checks that need a missing fact are left out. */
export interface CheckContext extends WarningContext {
  readonly storedJob?: (name: string) => JobRecord | undefined;
  /** The tags of the nodes on which jobs are expected to run, also of those that are down. */
  readonly expectedNodes?: readonly StringMap[];
  /** Empty if the pool has no rate. */
  readonly rateOf?: (pool: string) => string;
  readonly isMailServerRemote?: boolean;
}

/** Jobs that are saved together, and so can be each other's parents. */
export class JobSet {
  readonly entries: readonly CheckedJob[];
  readonly context: CheckContext;
  readonly stored: (name: string) => JobRecord | undefined;
  readonly #byName: ReadonlyMap<string, SubmittedJob>;

  constructor(entries: readonly CheckedJob[], context: CheckContext) {
    // Otherwise, unknown calendars would seem to be empty, which would cause wrong warnings.
    const withoutCalendars = (entry: CheckedJob): CheckedJob => ({ ...entry, job: { ...entry.job, calendars: null } });
    this.entries = context.calendarDays === undefined ? entries.map(withoutCalendars) : entries;
    this.context = context;
    const read = oncePerKey((name: string) => context.storedJob?.(name) ?? null);
    this.stored = (name) => read(name) ?? undefined;
    this.#byName = new Map(this.entries.map(({ job }) => [job.name, job]));
  }

  /** Returns the definition that a job has once the set is saved. */
  readonly job = (name: string): SubmittedJob | undefined => this.#byName.get(name) ?? asSubmitted(this.stored(name));

  /** Returns the job that an entry replaces. */
  before({ job, formerName }: CheckedJob): JobRecord | undefined {
    return this.stored(formerName ?? job.name);
  }

  /** Whether saving an entry changes one of these settings of a stored job. */
  changes(entry: CheckedJob, settings: readonly (keyof SubmittedJob & keyof JobRecord)[]): boolean {
    const before = entry.isSaved ? this.before(entry) : undefined;
    return before !== undefined && settings.some((key) => !isSameSetting(before[key], entry.job[key]));
  }
}

export const asSubmitted = (stored: JobRecord | undefined): SubmittedJob | undefined =>
  stored && { ...stored, id: stored.name };

const NAMED_JOBS = 20;

export function listed(names: readonly string[]): string {
  const shown = names.slice(0, NAMED_JOBS).join(', ');
  return names.length > NAMED_JOBS ? `${shown} and ${names.length - NAMED_JOBS} more` : shown;
}

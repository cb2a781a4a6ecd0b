import type { StringMap } from '../../common/string-map.ts';
import type { JobName } from '../../common/units.ts';
import type { CalendarRule } from '../../schedule/calendars.ts';
import type { JobRecord } from '../jobs/records.ts';
import { JobReferenceIndex, type Overlay, type OverlayTable } from '../machine/overlay.ts';
import type { CalendarRecord } from './records.ts';

type User = Pick<JobRecord, 'name' | 'calendars'>;

/** Stores the calendars, and an index of the jobs that use each of them. */
export class CalendarLedger {
  readonly #calendars: OverlayTable<CalendarRecord>;
  readonly #users: JobReferenceIndex;

  constructor(overlay: Overlay) {
    this.#calendars = overlay.table('calendars');
    this.#users = new JobReferenceIndex(overlay, 'calendarUsers');
  }

  set(name: string, days: StringMap | null): void {
    if (days === null) this.#calendars.delete(name);
    else this.#calendars.put(name, { name, days });
  }

  usersOf(calendar: string): readonly JobName[] {
    return this.#users.of(calendar);
  }

  /**
   * Updates the index after a job was created, changed or deleted. `before` is undefined for a new job, `after` for a
   * deleted one.
   */
  jobChanged(before: User | undefined, after: User | undefined): void {
    const job = after ?? before;
    if (job === undefined || (before?.calendars ?? null) === (after?.calendars ?? null)) return;
    this.#users.changed(job.name, calendarsOf(before?.calendars), calendarsOf(after?.calendars));
  }
}

const calendarsOf = (rule: CalendarRule | null | undefined): readonly string[] =>
  rule ? [...rule.except, ...rule.only] : [];

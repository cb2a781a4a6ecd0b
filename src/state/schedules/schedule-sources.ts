import type { Calendar } from '../../schedule/calendars.ts';
import { type CalendarSource, readCalendar } from '../../schedule/calendars.ts';
import type { ReadStoredZone } from '../../schedule/cluster-zones.ts';
import type { StateReader } from '../machine/state-reader.ts';
import type { DefaultTimezone } from '../settings/records.ts';

/** Provides the calendars of the committed state. They are cached until the state changes. */
export class StoredCalendars implements CalendarSource {
  readonly #reader: Pick<StateReader, 'appliedIndex' | 'get'>;
  readonly #days = new Map<string, Calendar>();
  #index = -1;

  constructor(reader: Pick<StateReader, 'appliedIndex' | 'get'>) {
    this.#reader = reader;
  }

  days(name: string): Calendar {
    const index = this.#reader.appliedIndex();
    if (index !== this.#index) this.#days.clear();
    this.#index = index;
    const known = this.#days.get(name) ?? readCalendar(this.#reader.get('calendars', name)?.days);
    this.#days.set(name, known);
    return known;
  }

  readonly firstNameOf = (job: string): string | undefined => this.#reader.get('firstNames', job);
}

export const storedZones =
  (reader: Pick<StateReader, 'get'>): ReadStoredZone =>
  (name) =>
    reader.get('zones', name);

/** Caches the state's default time zone, which is needed for every schedule. */
export class StoredDefaultZone {
  readonly #reader: Pick<StateReader, 'timezone'>;
  /**
   * The cached time zone, or null if the cluster doesn't have a default yet. Undefined if it has to be read
   * again.
   */
  #zone: DefaultTimezone | null | undefined;

  constructor(reader: Pick<StateReader, 'timezone'>) {
    this.#reader = reader;
  }

  /** Returns the default time zone, or null if the cluster doesn't have one yet. */
  read(): DefaultTimezone | null {
    if (this.#zone === undefined) this.#zone = this.#reader.timezone();
    return this.#zone;
  }

  /** Discards the cached time zone. Must be called when the state has changed. */
  invalidate(): void {
    this.#zone = undefined;
  }
}

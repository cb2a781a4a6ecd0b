import { tableOfOffsets, type ZoneOffsets } from './zone-offsets.ts';
import { type ClockChangeRule, isDefaultZone, type ZoneLookup, type ZoneShift, type ZoneSource } from './zone-table.ts';

interface ZoneDefaults {
  readonly name: string;
  readonly clockChange?: ClockChangeRule;
  /** Changes with the stored rules. Absent if the cluster has none. */
  readonly hasEarlierRules?: true;
  readonly rules?: { readonly index: number };
  /** The default time zones that jobs have recently left, oldest first. */
  readonly left?: readonly { readonly name: string; readonly untilMs: number }[];
}

/** Returns the cluster's default time zone and its default rule for clock changes. Null if it has none yet. */
export type ReadZoneDefaults = () => ZoneDefaults | null;

export type ReadStoredZone = (
  name: string,
) => { readonly offsets: ZoneOffsets; readonly shifts: readonly ZoneShift[] } | undefined;

/**
 * The time zones of a cluster, whose default and rules can change while the node is running. `own` applies where the
 * cluster has stored nothing.
 */
export class ClusterZones implements ZoneSource {
  readonly #own: ZoneSource;
  readonly #readDefault: ReadZoneDefaults;
  readonly #readStored: ReadStoredZone;
  readonly #found = new Map<string, ZoneLookup>();
  #index = 0;

  constructor(own: ZoneSource, readDefault: ReadZoneDefaults, readStored: ReadStoredZone = () => undefined) {
    this.#own = own;
    this.#readDefault = readDefault;
    this.#readStored = readStored;
  }

  find(name: string): ZoneLookup {
    const defaults = this.#readDefault();
    const index = defaults?.rules?.index ?? 0;
    if (index !== this.#index) this.#found.clear();
    this.#index = index;
    if (defaults === null || !isDefaultZone(name)) return this.#named(name);
    const found = this.#named(defaults.name);
    return found.ok && defaults.left !== undefined ? { ...found, shifts: this.#shiftsOfDefault(defaults) } : found;
  }

  defaultClockChange(): ClockChangeRule {
    return this.#readDefault()?.clockChange ?? 'wall_clock';
  }

  hasEarlierRules(): boolean {
    return this.#readDefault()?.hasEarlierRules === true;
  }

  revision(): string {
    const defaults = this.#readDefault();
    return `${defaults?.name} ${defaults?.rules?.index} ${defaults?.left?.at(-1)?.untilMs} ${defaults?.hasEarlierRules}`;
  }

  #named(name: string): ZoneLookup {
    if (this.#index === 0) return this.#own.find(name);
    const found = this.#found.get(name) ?? this.#read(name);
    if (found.ok) this.#found.set(name, found);
    return found;
  }

  #read(name: string): ZoneLookup {
    // Names come from requests, and only a short one can be a key.
    const stored = /^[\w/+-]{1,64}$/.test(name) ? this.#readStored(name) : undefined;
    if (stored === undefined) return this.#own.find(name);
    const zone = tableOfOffsets(name, stored.offsets, () => {
      const own = this.#own.find(name);
      return own.ok ? own.zone : null;
    });
    return { ok: true, zone, shifts: stored.shifts };
  }

  /** Each zone contributes its shifts from while it was the default, and the change to the next zone. */
  #shiftsOfDefault({ name: current, left = [] }: ZoneDefaults): readonly ZoneShift[] {
    return [...left, { name: current, untilMs: Number.POSITIVE_INFINITY }].flatMap(({ name, untilMs }, index) => {
      const found = this.#named(name);
      if (!found.ok) return [];
      const { zone, shifts = [] } = found;
      const during = shifts.filter(({ atMs }) => atMs > (left[index - 1]?.untilMs ?? 0) && atMs < untilMs);
      if (index === left.length) return during;
      const later = shifts.find(({ atMs }) => atMs >= untilMs);
      const offsetBefore = later?.offsetBefore ?? zone.offsetAt(Math.floor(untilMs / 1_000));
      return [...during, { atMs: untilMs, offsetBefore }];
    });
  }
}

import { listOf, record, type Static, text } from '../encoding/shapes.ts';
import { type ZoneOffsets, zoneOffsets } from './zone-offsets.ts';

/** Time zones with the same rules. Most zones share theirs with others. */
export const zoneGroups = listOf(record({ names: listOf(text()), offsets: zoneOffsets }));
export type ZoneGroups = Static<typeof zoneGroups>;

/** The newest time zone rules of a host. */
export const zoneOffer = record({
  /** That of the IANA database, such as `2026f`. */
  version: text(),
  /** Identifies the content, which can change without the version, for example while a package is being installed. */
  id: text(),
  /** The requested zones. */
  zones: zoneGroups,
});
export type ZoneOffer = Static<typeof zoneOffer>;

export interface ZoneRequest {
  readonly names: readonly string[];
  /** Whether to add all zones that the host has as files, which costs little. */
  readonly withFiles: boolean;
}

export interface HostRules {
  /** Looks for new rules. Returns why the host's files are ignored, or null if they are fine or absent. */
  refresh(nowMs: number): string | null;
  /** Whether the host has a file without a version for this zone, whose rules differ within the next year. */
  disputes(name: string, inForce: ZoneOffsets, nowMs: number): boolean;
  /** May leave out requested zones, which can then be requested again. */
  offer(request: ZoneRequest): ZoneOffer;
}

/** The gauge with which the scheduler of the leader reports such a zone. Its name is followed by `ZONE"}`. */
export const DISPUTED_ZONE_GAUGE = 'scheduler_zone_disputed{zone="';

/** Sorts versions from old to new. `2026z` is followed by `2026za`. */
export const compareZoneVersions = (one: string, other: string): number => Number(one > other) - Number(one < other);

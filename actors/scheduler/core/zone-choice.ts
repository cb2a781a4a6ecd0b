import { SECONDS_PER_DAY } from '../../../src/encoding/calendar.ts';
import { compareZoneVersions, type ZoneGroups, type ZoneOffer } from '../../../src/schedule/zone-offer.ts';
import { tableOfOffsets } from '../../../src/schedule/zone-offsets.ts';
import type { ZoneSource } from '../../../src/schedule/zone-table.ts';
import type { ZoneRulesSource } from '../../../src/state/settings/records.ts';
import type { SetZoneRules } from '../../../src/state/settings/zone-rules.ts';

export interface ServerOffer extends Pick<ZoneOffer, 'version' | 'id'> {
  readonly server: string;
}

interface Choice {
  readonly source: ZoneRulesSource;
  /** The server with the newest rules among those that have answered. */
  readonly best: ServerOffer;
}

/**
 * Chooses the newest rules. `isAbsent`: whether a server belongs to the cluster, but hasn't answered. Among equal versions, the
 * stored choice stays, so that an idle cluster writes nothing. Null if no server has answered.
 */
export function chooseRules(
  stored: ZoneRulesSource | undefined,
  offers: readonly ServerOffer[],
  isAbsent: (server: string) => boolean,
): Choice | null {
  const rank = ({ id, server }: ServerOffer): number =>
    Number(id === stored?.id) * 2 + Number(server === stored?.servers[0]);
  const sorted = offers.toSorted(
    (one, other) =>
      compareZoneVersions(other.version, one.version) ||
      rank(other) - rank(one) ||
      (one.server < other.server ? -1 : 1),
  );
  const [best] = sorted;
  if (best === undefined) return null;
  const absent = stored?.servers.filter(isAbsent) ?? [];
  const isKept = stored !== undefined && absent.length > 0 && compareZoneVersions(stored.version, best.version) > 0;
  const { version, id } = isKept ? stored : best;
  const present = sorted.filter((offer) => offer.version === version).map(({ server }) => server);
  const all = version === stored?.version ? [...present, ...absent] : present;
  // The order stays, so that nothing is written when a server fails or returns.
  const known = id === stored?.id ? stored.servers.filter((server) => all.includes(server)) : [];
  return { source: { version, id, servers: [...new Set([...known, ...all])] }, best };
}

/** A job that is due once a year has had its last run within this many days. */
const RECENT_DAYS = 366;

/** Returns the zones in which the new rules move the present or a recent local time. */
export function findShifted(
  groups: ZoneGroups,
  used: readonly string[],
  current: ZoneSource,
  nowMs: number,
): SetZoneRules['shifted'] {
  const now = Math.floor(nowMs / 1_000);
  const days = Array.from({ length: RECENT_DAYS + 1 }, (_, back) => now - back * SECONDS_PER_DAY);
  return used.flatMap((name) => {
    const offsets = groups.find(({ names }) => names.includes(name))?.offsets;
    const found = current.find(name);
    if (offsets === undefined || !found.ok) return [];
    const next = tableOfOffsets(name, offsets, () => found.zone);
    const isSame = days.every((second) => found.zone.offsetAt(second) === next.offsetAt(second));
    return isSame ? [] : [{ name, offsetBefore: found.zone.offsetAt(now) }];
  });
}

import type { WallMs } from '../../common/units.ts';
import { amount, listOf, record, type Static, text } from '../../encoding/shapes.ts';

const limits = {
  /** Number of changes of its time zone that a job or the cluster remembers. */
  formerZones: 10,
} as const;

/** The time zones that a job or the cluster had before, oldest first, so that a repeated run keeps its dates. */
export const formerZones = listOf(record({ name: text(), untilMs: amount<WallMs>() }));
type FormerZones = Static<typeof formerZones>;

export const withFormerZone = (
  zones: FormerZones | null,
  before: string,
  after: string,
  nowMs: WallMs,
): FormerZones | null =>
  before === after ? zones : [...(zones ?? []), { name: before, untilMs: nowMs }].slice(-limits.formerZones);

/** Undefined if the time zone hasn't changed since then. */
export const formerZoneAt = (zones: FormerZones | null | undefined, atMs: WallMs): string | undefined =>
  zones?.find(({ untilMs }) => atMs < untilMs)?.name;

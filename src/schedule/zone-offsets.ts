import { dayNumber, SECONDS_PER_DAY } from '../encoding/calendar.ts';
import { amount, listOf, record, type Static } from '../encoding/shapes.ts';
import { ZoneTable } from './zone-table.ts';

/**
 * The period that `ZoneOffsets` cover. New rules only concern recent and coming years, so the rules of Node.js are good
 * enough outside it. The stored offsets don't name their period, so a release that moves it must replace them.
 */
export const coveredYears = { first: 2020, last: 2049 } as const;

const startOfYear = (year: number): number => dayNumber(year, 1, 1) * SECONDS_PER_DAY;
export const coveredSeconds = { from: startOfYear(coveredYears.first), until: startOfYear(coveredYears.last + 1) };

/** The rules of a time zone: its UTC offset in seconds from each Unix time on. The first time begins the covered period. */
export const zoneOffsets = listOf(record({ from: amount(), offset: amount() }));
export type ZoneOffsets = Static<typeof zoneOffsets>;

/** Removes what lies outside the covered period or changes no offset. `changes` must be sorted by time. */
export function coveredOffsets(changes: ZoneOffsets): ZoneOffsets {
  const covered: ZoneOffsets[number][] = [];
  for (const { from, offset } of changes) {
    if (from >= coveredSeconds.until) break;
    const start = Math.max(from, coveredSeconds.from);
    if (covered.at(-1)?.from === start) covered.pop();
    if (covered.at(-1)?.offset !== offset) covered.push({ from: start, offset });
  }
  return covered;
}

export const areSameOffsets = (one: ZoneOffsets, other: ZoneOffsets): boolean =>
  one.length === other.length &&
  one.every(({ from, offset }, index) => other[index]?.from === from && other[index].offset === offset);

export function offsetsOfTable(zone: ZoneTable): ZoneOffsets {
  const changes: ZoneOffsets[number][] = [];
  for (let from = coveredSeconds.from; from < coveredSeconds.until; from = zone.end)
    changes.push({ from, offset: zone.offsetAt(from) });
  return coveredOffsets(changes);
}

/** `outside` returns the table for other times. It is rarely needed, and takes much more memory. */
export function tableOfOffsets(name: string, offsets: ZoneOffsets, outside: () => ZoneTable | null): ZoneTable {
  return new ZoneTable(name, (seconds) => {
    const isCovered = seconds >= coveredSeconds.from && seconds < coveredSeconds.until;
    const other = isCovered ? undefined : outside()?.offsetOnceAt(seconds);
    return other ?? (offsets.findLast(({ from }) => from <= seconds) ?? offsets[0])?.offset ?? 0;
  });
}

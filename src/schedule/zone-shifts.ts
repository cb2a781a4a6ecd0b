import { SECONDS_PER_DAY } from '../encoding/calendar.ts';
import { type CronTable, nextCronSecond } from './next-due.ts';
import { type ZoneShift, ZoneTable } from './zone-table.ts';

/*
 * New rules, or another default time zone, can move the local time at any moment. Schedules treat this like a clock change
 * under the rule `once`: a local time that has had its run isn't due again, and one that is jumped over is due at once.
 */

export const shiftLimits = {
  /**
   * The former offset still applies for this long after a change, because the leader follows it until the change is
   * committed and the jobs are read again. Those runs would otherwise be repeated.
   */
  delayMs: 10_000,
  /** Due times of the former offset are still launched if they were this long before the change. */
  overlapMs: 60_000,
  /** Number of changes that are remembered for a zone. Only those within two days affect each other. */
  shifts: 4,
} as const;

const EACH_HOUR = 2 ** 24 - 1;
/** No two UTC offsets differ by this much. */
const REACH_SECONDS = 2 * SECONDS_PER_DAY;
const UTC = ZoneTable.fixed('UTC', 0);

const lastSecondOf = ({ atMs }: ZoneShift): number => Math.floor((atMs + shiftLimits.delayMs) / 1_000);

/**
 * Like `nextCronSecond`. `allShifts`: oldest first. `sinceMs`: when the job got its schedule. Times long before the last shift
 * follow the current rules, as a backfill expects, so they must not be launched.
 */
export function nextShiftedSecond(
  { table, zone, shifts: allShifts }: { table: CronTable; zone: ZoneTable; shifts: readonly ZoneShift[] },
  after: number,
  sinceMs: number,
): number {
  const last = allShifts.at(-1);
  const plain = nextCronSecond(table, zone, after);
  // A schedule for each hour keeps its rhythm, instead of pausing for as long as the clocks are set back.
  if (last === undefined || last.atMs <= sinceMs || table.hours === EACH_HOUR) return plain;
  const start = Math.floor((last.atMs - shiftLimits.overlapMs) / 1_000);
  if (after > start + REACH_SECONDS || (plain !== -1 && plain <= start)) return plain;
  const shifts = allShifts.filter(({ atMs }) => atMs > sinceMs);
  return nextAcross(table, zone, shifts, Math.max(after, start), Math.floor(sinceMs / 1_000));
}

/** Goes through the periods between the shifts. The local times after `begun` and up to `reached` have had their runs. */
function nextAcross(
  table: CronTable,
  zone: ZoneTable,
  shifts: readonly ZoneShift[],
  after: number,
  since: number,
): number {
  const begun = since + (shifts[0]?.offsetBefore ?? 0);
  let reached = begun;
  let from = since;
  for (const shift of [...shifts, null]) {
    const rules = shift === null ? zone : ZoneTable.fixed('', shift.offsetBefore);
    const until = shift === null ? Number.POSITIVE_INFINITY : lastSecondOf(shift);
    if (until <= from) continue;
    const jumped = nextCronSecond(table, UTC, reached);
    if (after <= from && jumped !== -1 && jumped <= from + rules.offsetAt(from)) return from + 1;
    let due = nextCronSecond(table, rules, Math.max(after, from));
    const local = due + rules.offsetAt(due);
    if (due !== -1 && local > begun && local <= reached) due = nextCronSecond(table, rules, due + reached - local);
    if (shift === null || (due !== -1 && due <= until)) return due;
    reached = Math.max(reached, until + shift.offsetBefore);
    from = until;
  }
  return -1;
}

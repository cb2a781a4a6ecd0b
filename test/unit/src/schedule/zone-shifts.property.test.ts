import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { wallMs } from '../../../../src/common/units.ts';
import { noCalendars } from '../../../../src/schedule/calendars.ts';
import { cronExtensions } from '../../../../src/schedule/cron-extensions.ts';
import { compileSchedule, nextDueMs } from '../../../../src/schedule/schedule.ts';
import { shiftLimits } from '../../../../src/schedule/zone-shifts.ts';
import { type ZoneShift, ZoneTable } from '../../../../src/schedule/zone-table.ts';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const START_MS = Date.UTC(2026, 5, 1);

interface Change {
  readonly atMs: number;
  readonly hours: number;
}

/** Returns the starts of a job until `untilMs`. Like the leader, it only knows each change once it has happened. */
function starts(schedule: string, firstHours: number, changes: readonly Change[], untilMs: number, sinceMs = 0) {
  const found: number[] = [];
  const shifts: ZoneShift[] = [];
  let [hours, floorMs] = [firstHours, START_MS];
  for (const change of [...changes, { atMs: untilMs, hours: 0 }]) {
    const lookup = { ok: true, zone: ZoneTable.fixed('Town', hours * 3_600), shifts: [...shifts] } as const;
    const options = {
      jobName: 'job',
      zones: { find: () => lookup },
      extensions: cronExtensions,
      calendars: noCalendars,
    };
    const compiled = compileSchedule({ schedule, timezone: 'Town' }, options);
    if (!compiled.ok) throw new Error(compiled.error);
    const next = () =>
      nextDueMs(compiled.schedule, wallMs(Math.max(floorMs, sinceMs, found.at(-1) ?? 0)), wallMs(sinceMs));
    // The leader learns of a change a little later.
    for (let dueMs = next(); dueMs !== null && dueMs <= change.atMs + 5_000; dueMs = next()) found.push(dueMs);
    shifts.push({ atMs: change.atMs, offsetBefore: hours * 3_600 });
    [hours, floorMs] = [change.hours, change.atMs - shiftLimits.overlapMs];
  }
  return found;
}

describe('when the UTC offset of a zone is corrected', () => {
  it('a daily job runs once for each local day, as soon as the clock has reached its time', () => {
    const offset = fc.integer({ min: -11, max: 13 });
    const gapMs = fc.oneof(
      fc.integer({ min: 1, max: 1_500 }).map((minutes) => minutes * MINUTE_MS),
      fc.constant(HOUR_MS - 3_000),
    );
    fc.assert(
      fc.property(
        fc.nat(23),
        offset,
        fc.array(fc.tuple(gapMs, offset), { minLength: 1, maxLength: 3 }),
        (hour, first, steps) => {
          let atMs = START_MS;
          const changes = steps.map(([afterMs, hours]) => {
            atMs += afterMs;
            return { atMs, hours };
          });
          const untilMs = START_MS + 6 * DAY_MS + 30 * MINUTE_MS;
          const periods = [
            { fromMs: START_MS, hours: first },
            ...changes.map(({ atMs: changedMs, hours }) => ({
              fromMs: changedMs + shiftLimits.delayMs + 1_000,
              hours,
            })),
          ];
          const reachedMs = (localMs: number): number[] =>
            periods.flatMap(({ fromMs, hours }, index) => {
              const dueMs = Math.max(fromMs, localMs - hours * HOUR_MS);
              return dueMs < (periods[index + 1]?.fromMs ?? untilMs) ? [dueMs] : [];
            });
          const expected = Array.from({ length: 9 }, (_, day) => START_MS + (day - 1) * DAY_MS + hour * HOUR_MS)
            .filter((localMs) => localMs > START_MS + first * HOUR_MS)
            .flatMap((localMs) => reachedMs(localMs).slice(0, 1));
          expect(starts(`0 0 ${hour} * * *`, first, changes, untilMs)).toEqual([...new Set(expected)]);
        },
      ),
      { numRuns: 2_000 },
    );
  });

  const at = (hours: number): number => START_MS + hours * HOUR_MS;

  it('a job that is due in each hour keeps its rhythm', () => {
    expect(starts('0 0 * * * *', 3, [{ atMs: at(1.5), hours: 0 }], at(3))).toEqual([at(1), at(2), at(3)]);
  });

  it('a job runs at a local time that had passed before it was created', () => {
    expect(starts('0 0 9 * * *', 3, [{ atMs: at(8), hours: 0 }], at(12), at(7))).toEqual([at(9)]);
  });

  it('a job that is created right afterwards does not start for a time that was jumped over', () => {
    expect(starts('0 0 9 * * *', 0, [{ atMs: at(8), hours: 3 }], at(31), at(8) + 1)).toEqual([at(30)]);
  });
});

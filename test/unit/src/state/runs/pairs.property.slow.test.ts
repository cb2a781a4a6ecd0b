import fc from 'fast-check';
import { expect, it } from 'vitest';
import { Prng } from '../../../../../bench/support/prng.ts';
import { wallMs } from '../../../../../src/common/units.ts';
import { nextDueMs } from '../../../../../src/schedule/schedule.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';
import { isSample } from '../../../../support/sample.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';
import { compiled } from '../../../../support/state/schedules.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** From the rarest to the most frequent. */
const days = ['1 * *', '* * 6', '* * 1-5', '* * *', '* * *'];

const parent = fc.record({
  hour: fc.nat(23),
  days: fc.nat(days.length - 1),
  timezone: fc.constantFrom('Europe/Berlin', 'America/New_York'),
});
type Parent = typeof parent extends fc.Arbitrary<infer Value> ? Value : never;

const scheduleOf = ({ hour, days: at, timezone }: Parent) => ({ schedule: `0 30 ${hour} ${days[at]}`, timezone });

function dueTimesOf(one: Parent, fromMs: number, untilMs: number): readonly number[] {
  const { schedule, timezone } = scheduleOf(one);
  const [times, table]: [number[], ReturnType<typeof compiled>] = [[], compiled(schedule, { timezone })];
  for (let atMs = fromMs; atMs < untilMs; times.push(atMs)) atMs = nextDueMs(table, wallMs(atMs), wallMs(0)) ?? untilMs;
  return times;
}

const dateOf = (atMs: number, { timezone: timeZone }: Parent): string =>
  new Date(atMs).toLocaleString('sv', { timeZone }).slice(5, 16);

/** Returns the inputs of each cycle whose due times all lie in the period, as the manual defines them. */
function expectedPairs(o: Parent, p: Parent, offsetMs: number, fromMs: number, untilMs: number): readonly string[] {
  const isFirstLeading = Math.min(o.days, 3) <= Math.min(p.days, 3);
  const [leader, other] = isFirstLeading ? [o, p] : [p, o];
  const candidates = dueTimesOf(other, fromMs - 40 * DAY_MS, untilMs + 40 * DAY_MS);
  return dueTimesOf(leader, fromMs, untilMs).flatMap((leaderMs) => {
    const distance = (atMs: number): number => Math.abs(atMs - leaderMs - offsetMs);
    const otherMs = candidates.reduce((best, atMs) => (distance(atMs) < distance(best) ? atMs : best));
    if (otherMs <= fromMs || Math.max(leaderMs, otherMs) >= untilMs) return [];
    const [oMs, pMs] = isFirstLeading ? [leaderMs, otherMs] : [otherMs, leaderMs];
    return `o=${dateOf(oMs, o)} p=${dateOf(pMs, p)}`;
  });
}

const story = fc.record({
  o: parent,
  p: parent,
  offsetHours: fc.constantFrom(0, 0, 14, -10),
  // Each period has the start of a month, and a clock change in one of the zones or both.
  start: fc.constantFrom('2027-02-27T00:00Z', '2027-03-24T00:00Z', '2027-10-27T00:00Z'),
  createdHour: fc.nat(47),
  restoredHour: fc.option(fc.integer({ min: 48, max: 300 })),
  repairHour: fc.integer({ min: 48, max: 330 }),
  seed: fc.nat(),
});

it('the inputs of a join only depend on the definitions and the date', { timeout: 600_000 }, () => {
  fc.assert(
    fc.property(story, ({ o, p, offsetHours, start, createdHour, restoredHour, repairHour, seed }) => {
      const [startMs, random] = [Date.parse(start), new Prng(seed)];
      const [createdMs, endMs] = [startMs + createdHour * HOUR_MS, startMs + 17 * DAY_MS];
      let world = new NightWorld(start).save('o', scheduleOf(o)).save('p', scheduleOf(p));
      const unreliable = (job: string) => ({
        fails: job !== 'r' && random.below(4) === 0,
        minutes: 1 + random.below(1_200),
      });
      world.until(createdMs);
      const follower = Math.min(o.days, 3) <= Math.min(p.days, 3) ? 'p' : 'o';
      const offsets = offsetHours === 0 ? undefined : { [follower]: `${offsetHours}h` };
      world.save('r', { after: { jobs: ['o', 'p'], within: '720h', offsets }, latest_only: false });
      for (const name of ['o', 'p']) world.save(name, { latest_only: false });
      world.behaviour = unreliable;
      const log: string[] = [];
      const repair = (): void => {
        world.behaviour = () => undefined;
        world.rerun({ not_repeated: true });
        log.push(...world.pass(25));
      };
      for (const hour of [repairHour, ...(restoredHour === null ? [] : [restoredHour])].sort((a, b) => a - b)) {
        log.push(...world.until(startMs + hour * HOUR_MS + 1));
        if (hour === repairHour) repair();
        else {
          const [bytes, { nowMs }] = [backupBytes(world.state), world.state];
          world = new NightWorld(new Date(nowMs).toISOString());
          restoreBytes(world.state, bytes, (command) => world.state.apply(command));
        }
        world.behaviour = unreliable;
      }
      log.push(...world.until(endMs));
      world.behaviour = () => undefined;
      log.push(...world.pass(24 * 60));
      for (const _ of [1, 2]) repair();
      const pairs = new Set(log.filter((line) => line.startsWith('r ')).map((line) => line.slice(line.indexOf('o='))));
      const possible = expectedPairs(o, p, offsetHours * HOUR_MS, createdMs - HOUR_MS, endMs + 2 * DAY_MS);
      expect(possible).toEqual(expect.arrayContaining([...pairs]));
      expect([...pairs]).toEqual(
        expect.arrayContaining([...expectedPairs(o, p, offsetHours * HOUR_MS, createdMs, endMs)]),
      );
      // After a restore, a run that was open is repeated.
      if (restoredHour === null) expect(log.filter((line) => line.startsWith('r '))).toHaveLength(pairs.size);
    }),
    { numRuns: isSample ? 8 : 60 },
  );
});

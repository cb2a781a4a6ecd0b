import { CronExpressionParser } from 'cron-parser';
import { assert } from '../../src/common/assert.ts';
import { wallMs } from '../../src/common/units.ts';
import { noCalendars } from '../../src/schedule/calendars.ts';
import type { Schedule } from '../../src/schedule/compiled-schedule.ts';
import { cronExtensions } from '../../src/schedule/cron-extensions.ts';
import { compileSchedule, nextDueMs } from '../../src/schedule/schedule.ts';
import { IntlZones } from '../../src/schedule/time-zones.ts';
import type { Case, Suite } from '../frame/suite.ts';
import { Prng } from '../support/prng.ts';
import { timed } from '../support/timed.ts';

const yearStartMs = Date.UTC(2026, 0, 1);
const daysInYear = 365;
const dayMs = 86_400_000;
const anchorMs = wallMs(0);

/** Schedules for which cron-parser and Carillon return the same times. */
const subjects = [
  { spec: '* * * * *', zone: 'UTC' },
  { spec: '0 9 * * 1-5', zone: 'Europe/Berlin' },
  { spec: '0 0 1 * *', zone: 'Europe/Berlin' },
] as const;

export const nextSuite: Suite = {
  name: 'next',
  about: 'the next due time of a compiled schedule after random times in a year, compared with cron-parser',
  async open(_scope, effort) {
    const prng = new Prng(effort.seed);
    const instants = Array.from(
      { length: effort.amount(1_000, 50) },
      () => yearStartMs + prng.below(daysInYear) * dayMs + prng.below(dayMs),
    );
    return subjects.map(({ spec, zone }) => nextCase(spec, zone, instants, effort.amount(500, 10)));
  },
};

function nextCase(spec: string, zone: string, instants: readonly number[], ourRounds: number): Case {
  const schedule = compile(`0 ${spec}`, zone);
  const theirs = CronExpressionParser.parse(spec, { tz: zone });
  const parserNext = (afterMs: number): number => {
    theirs.reset(new Date(afterMs));
    return theirs.next().getTime();
  };
  const expected = instants.map((afterMs) => nextDueMs(schedule, wallMs(afterMs), anchorMs) ?? -1);
  const expectedSum = sum(expected);
  return {
    type: 'case',
    name: `${spec} in ${zone}`,
    unit: 'due times',
    ours: {
      name: 'nextDueMs',
      run: () =>
        timed(instants.length * ourRounds, () => {
          for (let round = 0; round < ourRounds; round += 1) {
            let total = 0;
            for (const afterMs of instants) total += nextDueMs(schedule, wallMs(afterMs), anchorMs) ?? -1;
            assert(total === expectedSum, 'each round returns the same due times');
          }
        }),
    },
    baselines: [
      {
        name: 'cron-parser',
        run: () =>
          timed(instants.length, () => assert(sum(instants.map(parserNext)) === expectedSum, `both agree on ${spec}`)),
      },
    ],
  };
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

function compile(spec: string, timezone: string): Schedule {
  const options = { jobName: 'bench', zones: new IntlZones('UTC'), extensions: cronExtensions, calendars: noCalendars };
  const compiled = compileSchedule({ schedule: spec, timezone }, options);
  if (!compiled.ok) throw new Error(`${spec}: ${compiled.error}`);
  return compiled.schedule;
}

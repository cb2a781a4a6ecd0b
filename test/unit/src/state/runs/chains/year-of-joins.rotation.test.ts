import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { NightWorld } from '../../../../../support/api/night-world.ts';

const HOUR_MS = 3_600_000;
const START = '2027-01-04T00:00:00Z';
const END_MS = Date.parse(START) + 360 * 24 * HOUR_MS;

const guide = readFileSync('docs/guide/schedules.md', 'utf8');
const examples = guide.slice(guide.indexOf('## Examples'), guide.indexOf('## Holidays'));
const monthEnds = [
  '01-29',
  '02-26',
  '03-31',
  '04-30',
  '05-31',
  '06-30',
  '07-30',
  '08-31',
  '09-30',
  '10-29',
  '11-30',
  '12-31',
];
const recipes: readonly { readonly schedule: string; readonly calendars?: object }[] = [
  ...[...examples.matchAll(/\| `(.*)` \|/g)].map(([, schedule = '']) => ({ schedule })),
  { schedule: '30 2 * * MON-FRI', calendars: { except: ['holidays'] } },
  { schedule: '30 2 * * *', calendars: { only: ['month-end'] } },
];

const withSeconds = (schedule: string): string => schedule.replace(/(^|; )(?!@)/g, (start) => `${start}0 `);
const msOf = (date: string): number => Date.parse(`2027-${date.replace(' ', 'T')}Z`);

it('the guide has its examples', () => expect(recipes.length).toBeGreaterThan(8));

it.each(recipes.flatMap((recipe) => ['0 1 * * *', '0 1 * * MON-FRI'].map((other) => [recipe, other] as const)))(
  'a job after %j and %s runs once for each due time of the rarer one that has an input',
  { timeout: 600_000 },
  (recipe, other) => {
    const world = new NightWorld(START);
    world.ask('PUT', '/v1/calendars/holidays', { days: ['2027-03-26', '2027-03-29', '2027-05-06', '2027-12-24'] });
    world.ask('PUT', '/v1/calendars/month-end', { days: monthEnds.map((day) => `2027-${day}`) });
    const retention = { count: 3 };
    world
      .save('o', { schedule: withSeconds(other), retention })
      .save('p', { ...recipe, schedule: withSeconds(recipe.schedule), retention });
    world.save('r', { after: { jobs: ['o', 'p'] }, retention });
    const lines = world.until(END_MS);
    const datesOf = (job: string) => lines.filter((line) => line.startsWith(job)).map((line) => line.slice(2, 13));
    const [rare = '', frequent = ''] = ['o', 'p'].sort((a, b) => datesOf(a).length - datesOf(b).length);
    const inputsMs = datesOf(frequent).map(msOf);
    const hasInput = (date: string): boolean => inputsMs.some((atMs) => Math.abs(atMs - msOf(date)) <= 13 * HOUR_MS);
    const runsFor = (date: string): number => lines.filter((line) => line.includes(`${rare}=${date}`)).length;
    // The inputs of the first and the last cycle may be due outside the period.
    const inner = datesOf(rare).filter(
      (date) => msOf(date) > Date.parse(START) + 24 * HOUR_MS && msOf(date) < END_MS - 24 * HOUR_MS,
    );
    expect(datesOf('r').length).toBeLessThanOrEqual(datesOf(rare).length);
    expect(inner.filter((date) => runsFor(date) !== Number(hasInput(date)))).toEqual([]);
    expect(world.notDone().length).toBeGreaterThanOrEqual(inner.filter((date) => !hasInput(date)).length);
    expect(world.notDone().length).toBeLessThanOrEqual(datesOf(rare).filter((date) => !hasInput(date)).length);
  },
);

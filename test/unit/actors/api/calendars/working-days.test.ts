import { describe, expect, it, onTestFinished } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { fillRunDates } from '../../../../../src/state/runs/placeholders/fill-run-dates.ts';
import { HttpApi } from '../../../../support/api/http-api.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';

const calendars = { except: ['holidays'] };

/** Has the job `close`, which is due at 09:00 on this day of the month. Dates are in 2027. */
function worldWith(day: string, start: string, holidays: readonly string[] = []): NightWorld {
  const world = new NightWorld(`2027-${start}T00:00:00Z`);
  setHolidays(world, holidays);
  return world.save('close', { schedule: `0 0 9 ${day} * *`, timezone: 'UTC', calendars });
}

const daysOf = (holidays: readonly string[]): readonly string[] => [...holidays, '12-25'].map((date) => `2027-${date}`);
const setHolidays = (world: NightWorld, holidays: readonly string[]) =>
  world.ask('PUT', '/v1/calendars/holidays', { days: daysOf(holidays) })[1];

describe('a job with working days', () => {
  it('runs on them, and a join pairs it with the daily run of that day', () => {
    const world = worldWith('LB', '05-26', ['05-31'])
      .save('load', { schedule: '0 0 8 * * *', timezone: 'UTC' })
      .save('report', { after: { jobs: ['load', 'close'] } });
    expect(world.until('2027-06-02T00:00:00Z').filter((line) => !line.startsWith('load'))).toEqual([
      'close 05-28 09:00',
      'report 05-28 08:00 load=05-28 08:00 close=05-28 09:00',
    ]);
    expect(world.notDone()).toEqual([]);
  });

  it('has them in a backfill, and as its previous due time', () => {
    const world = worldWith('LB', '07-10', ['05-31']);
    const listed: readonly { time: string }[] = world.ask(
      'GET',
      '/v1/jobs/close/backfill?from=2027-04-01&to=2027-07-01',
    )[1].due_times;
    world.ask('POST', '/v1/jobs/close/backfill', { due_times: listed.map(({ time }) => time) });
    expect(world.pass(10)).toEqual(['close 04-30 09:00', 'close 05-28 09:00', 'close 06-30 09:00']);
    const date = { job: world.state.job('close'), dueMs: wallMs(Date.parse('2027-06-30T09:00:00Z')) };
    expect(fillRunDates({ from: '${run.previous}' }, world.api.services.rules, date)).toEqual({ from: '2027-05-28' });
  });

  it('has them in jobs next', async () => {
    const api = await HttpApi.serve(worldWith('LB', '05-01', ['05-31']).api);
    onTestFinished(() => api.close());
    const { out } = await api.cli(['jobs', 'next', 'close', '-n', '2']);
    expect(out).toBe('2027-05-28T09:00:00Z\n2027-06-30T09:00:00Z\n');
  });

  it('leaves out no time in the preview because a holiday has moved it', () => {
    const world = worldWith('3B', '02-01', ['02-01']);
    const job = world.state.job('close');
    const preview = world.api.services.rules.preview(job, job.anchorMs, { after: [job.anchorMs / 1_000, 0], count: 2 });
    const dueTimes = ['02-04', '03-03'].map((date) => ({ instant: [Date.parse(`2027-${date}T09:00Z`) / 1_000, 0] }));
    expect(preview).toMatchObject({ dueTimes, leftOut: [] });
  });
});

describe('an edit of a calendar', () => {
  it.each([
    [
      '1B',
      '02-01T12:00',
      [],
      ['02-01'],
      /^the job close runs a second time this month: it was due at 09:00, and will be due again at 09:00 on Tue 2 February$/,
      ['02-02', '03-01'],
    ],
    ['LB', '02-25T12:00', ['02-26'], [], /runs a second time this month/, ['02-26']],
    [
      'LB',
      '02-25T12:00',
      [],
      ['02-26'],
      /^the job close leaves out a run this month: the run at 09:00 on Fri 26 February is dropped, .* the next run is at 09:00 on Wed 31 March$/,
      [],
    ],
    ['2B', '02-02T12:00', ['02-01'], [], /leaves out a run this month/, ['03-02']],
  ])('says so if %s repeats or leaves out a run, at %s, from %j to %j', (day, at, before, after, effect, runs) => {
    const world = worldWith(day, '02-01', before);
    world.until(`2027-${at}:00Z`);
    const effects = [expect.stringMatching(effect)];
    expect(world.ask('POST', '/v1/calendars/holidays/preview', { days: daysOf(after) })).toEqual([200, { effects }]);
    expect(setHolidays(world, after).effects).toEqual(effects);
    expect(world.until('2027-03-03T00:00:00Z')).toEqual(runs.map((date) => `close ${date} 09:00`));
  });

  it.each([
    ['LB', ['02-26']],
    ['1B', ['03-01']],
    ['26', ['02-26']],
  ])('says nothing if %s with the holidays %j only moves a later run, or skips it as usual', (day, holidays) => {
    const world = worldWith(day, '02-01');
    world.until('2027-02-10T00:00:00Z');
    expect(setHolidays(world, holidays)).not.toHaveProperty('effects');
  });

  it('is like giving the job other calendars', () => {
    const world = worldWith('LB', '02-01', ['02-26']);
    world.until('2027-02-25T12:00:00Z');
    const [, { effects }] = world.ask('POST', '/v1/rehearsals', {
      name: 'close',
      schedule: '0 0 9 LB * *',
      timezone: 'UTC',
    });
    expect(effects).toContainEqual(expect.stringMatching(/^runs a second time this month/));
  });

  it('gets a note from apply before it is saved, and from calendars set', async () => {
    const world = worldWith('1B', '02-01');
    world.until('2027-02-01T12:00:00Z');
    const api = await HttpApi.serve(world.api);
    onTestFinished(() => api.close());
    const days = JSON.stringify(daysOf(['02-01']));
    const file = `format: carillon/v1\ncalendars:\n  holidays: ${days}\n`;
    const planned = await api.cli(['apply', '-', '--strict', '--dry-run'], undefined, undefined, file);
    expect(planned).toMatchObject({
      exitCode: 0,
      error: expect.stringMatching(/^Note: calendar holidays: the job close runs a second time/),
    });
    const set = await api.cli(['calendars', 'set', 'holidays', '-'], undefined, undefined, days);
    expect(set.error).toMatch(/^Note: the job close runs a second time/);
  });
});

describe('a monthly job without a run in some months', () => {
  function notesOf(days: string, start: string, holidays: readonly string[]): readonly string[] {
    const world = worldWith('1', start, holidays);
    const job = {
      name: 'a',
      schedule: `0 0 9 ${days}`,
      timezone: 'UTC',
      calendars,
      executor: 'shell',
      executor_config: { command: 'true' },
    };
    const { headers } = world.api.send('POST', '/v1/jobs?check=true&notes=true', { body: JSON.stringify(job) });
    const all: readonly string[] = JSON.parse(new Map(headers).get('Carillon-Warnings') ?? '[]');
    return all.filter((text) => text.includes("doesn't run in"));
  }

  it.each([
    ['30 * *', [], /in February 2027, because that month has no day 30.* write L$/],
    ['31 3,6,9,12 *', [], /in June 2027 and September 2027, because these months have no day 31/],
    ['21B 2,3 *', [], /in February 2027, because that month has no 21st working day.* write LB$/],
  ])('gets a note for %s with the holidays %j', (days, holidays, note) => {
    expect(notesOf(days, '01-10', holidays)).toEqual([expect.stringMatching(note)]);
  });

  it.each(['LB * *', '15,31 * *', '31 1,3 *', '29 2 *', '31 * MON', '31 * *; 0 0 9 1 * *'])(
    'gets none for %s',
    (days) => expect(notesOf(days, '01-10', ['01-01'])).toEqual([]),
  );
});

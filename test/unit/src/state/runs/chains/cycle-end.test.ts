import { describe, expect, it } from 'vitest';
import { jobName } from '../../../../../../src/common/units.ts';
import { notDoneRuns } from '../../../../../../src/state/runs/not-done/not-done-reads.ts';
import { NightWorld } from '../../../../../support/api/night-world.ts';

// 1 March 2027 is a Monday.
const START = '2027-03-01T00:00:00Z';
const orders = [[['o', 'p']], [['p', 'o']]];
const follows = (...jobs: string[]) => ({ after: { jobs } });
const of = (job: string, lines: readonly string[]): readonly string[] =>
  lines.filter((one) => one.startsWith(`${job} `));
const daysOf = (job: string, lines: readonly string[]): string =>
  of(job, lines)
    .map((one) => one.slice(5, 7))
    .join(' ');

const join = (jobs: readonly string[], ofO = '0 0 1 * * *', ofP = '0 30 1 * * *'): NightWorld =>
  new NightWorld(START)
    .save('o', { schedule: ofO })
    .save('p', { schedule: ofP })
    .save('r', follows(...jobs));
const diamond = (schedule: string): NightWorld =>
  new NightWorld(START)
    .save('a', { schedule })
    .save('b', follows('a'))
    .save('c', follows('a'))
    .save('d', follows('b', 'c'));

describe('a cycle without the result of a parent', () => {
  it.each(['b c e', 'c b e', 'e b c'])(
    'is listed if the job gets the parents %s, and no later edit starts it',
    (parents) => {
      const world = diamond('0 0 23 * * *').save('e', follows('a'));
      world.behaviour = (job) => ({ minutes: job === 'b' ? 60 : 1 });
      world.until('2027-03-01T23:30Z');
      world.save('d', follows(...parents.split(' ')));
      expect([of('d', world.until('2027-03-02T22:00Z')), world.notDone()]).toEqual([[], ['d 03-01 blocked']]);
      world.save('d', follows('b', 'c'));
      expect([of('d', world.pass(10)), world.notDone()]).toEqual([[], ['d 03-01 blocked']]);
    },
  );

  it.each(orders)('is quiet if that parent was due before the job after %j existed', (jobs) => {
    const world = new NightWorld(START).save('o', { schedule: '0 0 1 * * *' }).save('p', { schedule: '0 30 1 * * *' });
    world.until('2027-03-01T01:15Z');
    world.save('r', follows(...jobs));
    expect([daysOf('r', world.until('2027-03-02T22:00Z')), world.notDone()]).toEqual(['02', []]);
  });

  it('is quiet if the job has run for that night before it got the other parent', () => {
    const world = join(['o']);
    world.until('2027-03-01T01:15Z');
    world.save('r', follows('p', 'o'));
    expect([daysOf('r', world.until('2027-03-02T22:00Z')), world.notDone()]).toEqual(['02', []]);
  });

  it.each([1, 1_000])('is listed if the job gains a leader that has already run, and keeps %i runs', (count) => {
    const world = join(['o', 'p']).save('weekly', { schedule: '0 30 0 * * 2', retention: { count } });
    world.until('2027-03-02T00:45Z');
    expect(world.ask('POST', '/v1/jobs/weekly/run')[0]).toBe(200);
    world.pass(5);
    world.save('r', follows('o', 'p', 'weekly'));
    expect([of('r', world.until('2027-03-03T22:00Z')), world.notDone()]).toEqual([[], ['r 03-02 blocked']]);
  });

  it('is listed if the job gains an hourly leader that has already run, and keeps one run', () => {
    const world = join(['o', 'p'], '0 10 * * * *', '0 20 * * * *');
    world.save('first', { schedule: '0 0 * * * *', retention: { count: 1 } });
    world.until('2027-03-01T03:05Z');
    world.save('r', follows('first', 'o', 'p'));
    world.until('2027-03-01T20:50Z');
    expect(world.notDone()).toEqual(['r 03-01 blocked']);
  });

  it('is listed if that parent was only disabled for an hour', () => {
    const world = join(['o', 'p']);
    world.until('2027-03-02T01:10Z');
    world.save('p', { disabled: true }).pass(60);
    world.save('p', { disabled: false });
    expect([daysOf('r', world.until('2027-03-03T22:00Z')), world.notDone()]).toEqual(['03', ['r 03-02 blocked']]);
  });

  it.each([
    ['0 0 1 * * *', []],
    ['0 0 1 2 * *', ['r 03-02 blocked']],
  ])('of the leader %s lists %j if that parent was paused', (schedule, listed) => {
    const world = join(['o', 'p'], schedule);
    world.until('2027-03-02T01:10Z');
    const pause = { selector: { names: ['p'] }, until: '2027-03-02T02:00:00Z', on_resume: 'skip' };
    expect(world.ask('POST', '/v1/schedule-pauses', pause)[0]).toBe(201);
    world.until('2027-03-03T22:00Z');
    expect(world.notDone()).toEqual(listed);
  });

  it('is listed once if the leader is disabled after the other parents have run, and keeps their results', () => {
    const world = join(['o', 'p']).save('q', { schedule: '0 45 1 * * *' }).save('weekly', { schedule: '0 0 3 * * 2' });
    world.save('r', follows('o', 'p', 'q', 'weekly'));
    world.until('2027-03-02T02:00Z');
    world.save('weekly', { disabled: true });
    expect([of('r', world.until('2027-03-02T22:00Z')), world.notDone()]).toEqual([[], ['r 03-02 blocked']]);
    const [listed] = notDoneRuns(world.state.reader, jobName('r'));
    expect(listed?.blockedBy?.map(({ job }) => job)).toEqual(['weekly']);
    expect(listed?.follows?.map(({ job }) => job).sort()).toEqual(['o', 'p', 'q']);
  });

  it('is quiet while a poll finds nothing, and can be repaired once it has found its file too late', () => {
    const world = join(['o', 'p'], '0 0 1 * * *', '0 0 16 1 * *');
    world.save('p', { executor_config: { command: 'fetch', nothing_to_do_codes: '75' } });
    expect([of('r', world.until('2027-03-01T15:00Z')), world.notDone()]).toEqual([[], []]);
    expect([of('r', world.pass(120)), world.notDone()]).toEqual([[], ['r 03-01 blocked']]);
    world.rerun({ not_repeated: true });
    expect([of('r', world.pass(10)), world.notDone()]).toEqual([['r 03-01 01:00 o=03-01 01:00 p=03-01 16:00'], []]);
  });

  it.each(orders)('is quiet on the holidays of each of the weekday parents %j', (jobs) => {
    const world = join(jobs, '0 0 1 * * 1-5', '0 30 1 * * 1-5');
    world.ask('PUT', '/v1/calendars/north', { days: ['2027-03-02', '2027-03-08'] });
    world.ask('PUT', '/v1/calendars/south', { days: ['2027-03-04', '2027-03-12', '2027-03-15'] });
    world.save('o', { calendars: { except: ['north'] } }).save('p', { calendars: { except: ['south'] } });
    expect([daysOf('r', world.until('2027-03-17T00:00Z')), world.notDone()]).toEqual(['01 03 05 09 10 11 16', []]);
  });

  it('is listed if a monthly leader is due on the holiday of a daily parent', () => {
    const world = join(['o', 'p'], '0 0 1 3 * *');
    world.ask('PUT', '/v1/calendars/south', { days: ['2027-03-03'] });
    world.save('p', { calendars: { except: ['south'] } });
    expect([of('r', world.until('2027-03-06T00:00Z')), world.notDone()]).toEqual([[], ['r 03-02 blocked']]);
  });

  it('only starts for the current night if that parent is removed while it hangs, and lists the earlier ones', () => {
    const world = join(['o', 'p']);
    world.behaviour = (job) => ({ minutes: job === 'p' ? 10_000 : 1 });
    world.until('2027-03-03T02:00Z');
    world.save('r', follows('o'));
    expect([daysOf('r', world.pass(10)), world.notDone()]).toEqual(['03', ['r 03-01 blocked', 'r 03-02 blocked']]);
  });
});

describe('the default of within', () => {
  it.each([
    [5, '01', []],
    [7, '', ['r 03-01 blocked']],
  ])('gives six hours to a parent that is due 14 hours later, and takes %i', (hours, days, listed) => {
    const world = join(['o', 'p'], '0 0 6 * * *', '0 0 20 * * *');
    world.save('r', { after: { jobs: ['o', 'p'], offsets: { p: '14h' } } });
    world.behaviour = (job) => ({ minutes: job === 'p' ? hours * 60 : 1 });
    expect([daysOf('r', world.until('2027-03-02T19:00Z')), world.notDone()]).toEqual([days, listed]);
  });
});

it('a join runs again if the step is repaired for which a manual run has stood in', () => {
  const world = diamond('@manually');
  world.behaviour = (job) => ({ fails: job === 'b' });
  world.ask('POST', '/v1/jobs/a/run');
  world.pass(10);
  world.behaviour = () => undefined;
  world.ask('POST', '/v1/jobs/b/run');
  expect(of('d', world.pass(10))).toEqual(['d 03-01 00:00 a=03-01 00:00 b=03-01 00:10 c=03-01 00:00']);
  world.rerun({ not_repeated: true });
  expect(of('d', world.pass(10))).toEqual(['d 03-01 00:00 a=03-01 00:00 b=03-01 00:00 c=03-01 00:00']);
  expect([world.notDone(), world.state.job('d').waitsFor]).toEqual([[], null]);
});

describe('a step that was marked as done', () => {
  const done = (world: NightWorld, rows: string) =>
    world.ask('POST', '/v1/jobs/o/done', { for: '2027-03-01', values: { rows } })[0];

  function failedNight(child: object): NightWorld {
    const world = join(['o', 'p']).save('r', child);
    world.behaviour = (job) => ({ fails: job === 'o' });
    world.until('2027-03-01T09:00Z');
    return world;
  }

  it('can be corrected, but the same values start nothing', () => {
    const world = failedNight({});
    expect([done(world, '21'), done(world, '12')]).toEqual([200, 409]);
    expect(of('r', world.pass(10))).toEqual(['r 03-01 01:00 rows=21 p=03-01 01:30']);
    expect([done(world, '12'), of('r', world.pass(10))]).toEqual([200, ['r 03-01 01:00 rows=12 p=03-01 01:30']]);
    expect([done(world, '12'), of('r', world.pass(10))]).toEqual([409, []]);
  });

  it('starts a child with placement: parent where it had failed', () => {
    const world = failedNight({ ...follows('o'), placement: 'parent' });
    expect([done(world, '12'), of('r', world.pass(10)), world.notDone()]).toEqual([200, ['r 03-01 01:00 rows=12'], []]);
  });
});

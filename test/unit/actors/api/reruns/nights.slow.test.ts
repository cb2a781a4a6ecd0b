import { describe, expect, it } from 'vitest';
import { RELEASE_011_LEVEL } from '../../../../../src/state/conversion/adopt-rules.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { NightWorld } from '../../../../support/api/night-world.ts';
import { backupBytes, restoreBytes } from '../../../../support/state/backups.ts';

// 1 March 2027 is a Monday.
const START = '2027-03-01T00:00:00Z';
const daily = (time: string, days = '*') => ({
  schedule: `0 ${time.split(':').reverse().join(' ')} * * ${days}`,
  timezone: 'UTC',
});
const follows = (...jobs: string[]) => ({ after: { jobs } });

const line = (): NightWorld =>
  new NightWorld(START).save('a', daily('23:00')).save('b', follows('a')).save('c', follows('b'));
const diamond = (): NightWorld => line().save('c', follows('a')).save('d', follows('b', 'c'));
const join = (days = '*'): NightWorld =>
  new NightWorld(START).save('o', daily('01:00')).save('p', daily('01:30', days)).save('r', follows('o', 'p'));
const of = (job: string, lines: readonly string[]): readonly string[] =>
  lines.filter((one) => one.startsWith(`${job} `));
const done = (world: NightWorld, job: string, date: string, values = {}) =>
  world.ask('POST', `/v1/jobs/${job}/done`, { for: date, values });

describe('a join', () => {
  it("gets Friday's other input if a parent that only runs on weekdays is repaired on Monday", () => {
    const world = join('1-5');
    world.behaviour = (job, date) => ({ fails: job === 'p' && date.startsWith('03-05') });
    expect(of('r', world.until('2027-03-08T09:00Z'))).toHaveLength(5);
    world.behaviour = () => undefined;
    world.rerun({ not_repeated: true });
    expect([of('r', world.pass(10)), world.notDone()]).toEqual([['r 03-05 01:00 o=03-05 01:00 p=03-05 01:30'], []]);
  });

  it.each([
    ['12:00', undefined, 'r 03-02 20:00 o=03-03 06:00 p=03-02 20:00'],
    ['22:00', undefined, 'r 03-02 20:00 o=03-03 06:00 p=03-02 20:00'],
    ['12:00', { p: '14h' }, 'r 03-02 06:00 o=03-02 06:00 p=03-02 20:00'],
    ['22:00', { p: '14h' }, 'r 03-02 06:00 o=03-02 06:00 p=03-02 20:00'],
  ])('that is created at %s with the offsets %j has the pair %s', (time, offsets, pair) => {
    const world = new NightWorld(START).save('o', daily('06:00')).save('p', daily('20:00'));
    world.until(`2027-03-01T${time}Z`);
    world.save('r', { after: { jobs: ['o', 'p'], within: '18h', offsets } });
    expect([of('r', world.until('2027-03-03T12:00Z')), world.notDone()]).toEqual([expect.arrayContaining([pair]), []]);
  });

  it('keeps the pairs that release 0.10 has learned, until somebody states others', () => {
    const world = new NightWorld(START).save('o', daily('06:00')).save('p', daily('20:00'));
    world.save('r', { after: { jobs: ['o', 'p'], within: '18h' } });
    world.upgradeWithPairs('r', { o: '06:00', p: '20:00' });
    world.until('2027-03-03T12:00Z');
    const body = JSON.stringify({ name: 'r', command: 'work', after: { jobs: ['o', 'p'], within: '18h' } });
    expect(textOf(world.api.send('POST', '/v1/jobs', { body }))).toContain('To keep the pairs, add');
    expect(world.state.job('r').after?.offsets).toEqual({ p: '14h' });
    expect(of('r', world.until('2027-03-04T23:00Z'))).toEqual([
      'r 03-03 06:00 o=03-03 06:00 p=03-03 20:00',
      'r 03-04 06:00 o=03-04 06:00 p=03-04 20:00',
    ]);
    world.save('r', { after: { jobs: ['o', 'p'], offsets: { p: '0s' } } }).save('r', { after: { jobs: ['o', 'p'] } });
    expect(world.state.job('r').after?.offsets).toBeUndefined();
  });

  it('keeps such pairs after a restore', () => {
    const after = { jobs: ['o', 'p'], within: '18h' };
    const world = new NightWorld(START).save('o', daily('06:00')).save('p', daily('20:00')).save('r', { after });
    world.upgradeWithPairs('r', { o: '06:00', p: '20:00' });
    world.until('2027-03-03T12:00Z');
    const restored = new NightWorld('2027-03-03T13:00:00Z');
    restoreBytes(restored.state, backupBytes(world.state), (command) => restored.state.apply(command));
    expect(restored.state.job('r').after?.offsets).toEqual({ p: '14h' });
  });

  it('gets no offsets from the upgrade if its pairs stay, and its blocked night can be repaired', () => {
    const world = new NightWorld(START)
      .save('o', daily('01:00'))
      .save('p', daily('01:30'))
      .save('r', follows('o', 'p'));
    world.behaviour = (job, date) => ({ fails: job === 'o' && date.startsWith('03-02') });
    world.until('2027-03-03T01:10Z');
    world.upgradeWithPairs('r', { o: '01:00', p: '01:30' });
    world.behaviour = () => undefined;
    world.rerun({ not_repeated: true });
    expect([of('r', world.pass(60)), world.state.job('r').after?.offsets]).toEqual([
      ['r 03-02 01:00 o=03-02 01:00 p=03-02 01:30', 'r 03-03 01:00 o=03-03 01:00 p=03-03 01:30'],
      undefined,
    ]);
  });

  function monthlyClose(level?: number, offsets?: object): NightWorld {
    const world = new NightWorld(START, level);
    world.ask('PUT', '/v1/calendars/month-end', { days: ['2027-02-26', '2027-03-31', '2027-04-30', '2027-05-31'] });
    world.save('o', { schedule: '0 0 1 * * 1-5' });
    world.save('p', { ...daily(offsets ? '15:00' : '01:30'), calendars: { only: ['month-end'] } });
    return world.save('r', { after: { jobs: ['o', 'p'], within: '18h', offsets } });
  }

  it('runs once a month if a calendar limits a parent to the ends of months', () => {
    const world = monthlyClose();
    expect(of('r', world.until('2027-05-10T00:00Z'))).toEqual([
      'r 03-31 01:00 o=03-31 01:00 p=03-31 01:30',
      'r 04-30 01:00 o=04-30 01:00 p=04-30 01:30',
    ]);
    expect(world.notDone()).toEqual([]);
  });

  it('keeps its pairs, and repeats no cycle, if the upgrade gives it another leader', () => {
    const world = monthlyClose(RELEASE_011_LEVEL, { p: '14h' });
    expect(of('r', world.until('2027-03-31T16:00Z'))).toEqual(['r 03-31 01:00 o=03-31 01:00 p=03-31 15:00']);
    const falselyListed = world.notDone();
    world.state.adoptRules();
    expect(of('r', world.until('2027-05-10T00:00Z'))).toEqual(['r 04-30 01:00 o=04-30 01:00 p=04-30 15:00']);
    expect(falselyListed).toEqual(expect.arrayContaining([...world.notDone()]));
  });

  it('gives two cycles that share a result their own dates', () => {
    const world = new NightWorld(START)
      .save('o', daily('10,11:00'))
      .save('p', daily('1,9,20:00'))
      .save('r', follows('o', 'p'));
    expect(of('r', world.until('2027-03-01T23:00Z'))).toEqual([
      'r 03-01 09:00 o=03-01 10:00 p=03-01 09:00',
      'r 03-01 11:00 o=03-01 11:00 p=03-01 09:00',
    ]);
  });

  it('takes a manual run in place of a failed parent, but not in place of a success', () => {
    const world = join();
    world.behaviour = (job, date) => ({ fails: job === 'o' && date === '03-01 01:00' });
    const runManually = (job: string): readonly string[] => {
      world.ask('POST', `/v1/jobs/${job}/run`);
      return of('r', world.pass(10));
    };
    world.until('2027-03-01T09:00Z');
    expect([runManually('o'), runManually('o')]).toEqual([['r 03-01 01:00 o=03-01 09:00 p=03-01 01:30'], []]);
    expect(runManually('p')).toEqual(['r 03-01 09:10 o=03-01 09:10 p=03-01 09:20']);
    world.until('2027-03-02T01:10Z');
    expect([runManually('o'), of('r', world.pass(20))]).toEqual([[], ['r 03-02 01:00 o=03-02 01:00 p=03-02 01:30']]);
  });

  it('of three parents keeps its nights apart if one parent takes longer than a day', () => {
    const world = join()
      .save('q', daily('02:00'))
      .save('r', { after: { jobs: ['q', 'o', 'p'], within: '48h' } });
    world.behaviour = (job) => ({ minutes: job === 'q' ? 30 * 60 : 1 });
    expect(of('r', world.until('2027-03-03T12:00Z'))).toEqual([
      'r 03-01 01:00 q=03-01 02:00 o=03-01 01:00 p=03-01 01:30',
      'r 03-02 01:00 q=03-02 02:00 o=03-02 01:00 p=03-02 01:30',
    ]);
  });

  it('uses the latest result of a parent without due times for each night within its time', () => {
    const world = join()
      .save('o', { schedule: '@manually' })
      .save('r', { after: { jobs: ['o', 'p'], within: '48h' } });
    world.ask('POST', '/v1/jobs/o/run');
    expect(of('r', world.until('2027-03-03T12:00Z'))).toEqual([
      'r 03-01 01:30 o=03-01 00:00 p=03-01 01:30',
      'r 03-02 01:30 o=03-01 00:00 p=03-02 01:30',
    ]);
    world.ask('POST', '/v1/jobs/o/run');
    expect(of('r', world.pass(10))).toEqual(['r 03-03 01:30 o=03-03 12:00 p=03-03 01:30']);
  });

  it('stores few results of a parent that is due much more often', () => {
    const world = join().save('o', { schedule: '0 */10 * * * *' });
    expect(of('r', world.until('2027-03-02T20:00Z')).at(-1)).toBe('r 03-02 01:30 o=03-02 01:30 p=03-02 01:30');
    expect(world.state.reader.list('cycles').length).toBeLessThan(4);
  });

  it('is not blocked by the default of within if a branch takes 13 hours', () => {
    const world = diamond();
    world.behaviour = (job) => ({ minutes: job === 'b' ? 13 * 60 : 1 });
    expect(of('d', world.until('2027-03-02T22:00Z'))).toEqual([
      'd 03-01 23:00 a=03-01 23:00 b=03-01 23:00 c=03-01 23:00',
    ]);
  });

  it.each([
    [['c'], ['d 03-01 23:00 a=03-01 23:00 c=03-01 23:00'], []],
    [['c', 'e'], [], ['d 03-01 blocked']],
    [['c', 'b', 'e'], [], ['d 03-01 blocked']],
  ])('that gets the parents %j while one is running then runs, or is listed', (parents, runs, listed) => {
    const world = diamond().save('e', follows('a'));
    world.behaviour = (job) => ({ minutes: job === 'b' ? 60 : 1 });
    world.until('2027-03-01T23:30Z');
    world.save('d', follows(...parents));
    expect([of('d', world.until('2027-03-02T22:00Z')), world.notDone()]).toEqual([runs, listed]);
  });
});

describe('a step that a person stops', () => {
  it('is not done, and blocks the children that need its success', () => {
    const world = line()
      .save('cleanup', { after: { jobs: ['b'], on: 'end' } })
      .save('alarm', { after: { jobs: ['b'], on: 'failure' } });
    world.behaviour = (job) => ({ minutes: job === 'b' ? 9_999 : 1 });
    world.until('2027-03-02T07:00Z');
    world.stop('b');
    expect([world.pass(10), world.notDone()]).toEqual([
      [expect.stringMatching(/^cleanup/)],
      ['b 03-01 failed', 'c 03-01 blocked'],
    ]);
    expect(world.state.reader.list('problems')).toEqual([]);
    world.behaviour = () => undefined;
    world.rerun({ step: { job: 'b', for: '2027-03-01' } });
    expect([of('c', world.pass(10)), world.notDone()]).toEqual([['c 03-01 23:00 a=03-01 23:00 b=03-01 23:00'], []]);
  });
});

describe('a rerun of a step for a date', () => {
  const redo = (world: NightWorld, job: string, date = '2027-03-02') => {
    world.mark = ' again';
    return world.rerun({ step: { job, for: date } });
  };

  it.each([
    [
      'a',
      [
        'a 03-02 23:00',
        'b 03-02 23:00 a=03-02 23:00 again',
        'c 03-02 23:00 a=03-02 23:00 again',
        'd 03-02 23:00 a=03-02 23:00 again b=03-02 23:00 again c=03-02 23:00 again',
      ],
    ],
    ['b', ['b 03-02 23:00 a=03-02 23:00', 'd 03-02 23:00 a=03-02 23:00 b=03-02 23:00 again c=03-02 23:00']],
    ['d', ['d 03-02 23:00 a=03-02 23:00 b=03-02 23:00 c=03-02 23:00']],
  ])('repeats %s and each later step once, even after retention has deleted their inputs', (job, runs) => {
    const world = diamond();
    for (const name of ['a', 'b', 'c', 'd']) world.save(name, { retention: { count: 1 } });
    world.behaviour = (name) => ({ minutes: name === 'c' ? 30 : 1 });
    world.until('2027-03-06T12:00Z');
    expect(redo(world, job).steps).toHaveLength(1);
    expect([[...world.pass(120)].sort(), world.notDone(), world.state.reader.list('cycles')]).toEqual([runs, [], []]);
  });

  it('is followed by a join, like a backfill', () => {
    const world = join();
    world.until('2027-03-04T12:00Z');
    expect(JSON.stringify(redo(world, 'o').notes)).toContain('it gets the result of p for 2027-03-02 01:30');
    expect(of('r', world.pass(10))).toEqual(['r 03-02 01:00 o=03-02 01:00 again p=03-02 01:30']);
    world.ask('POST', '/v1/jobs/p/backfill', { due_times: ['2027-03-02T01:30:00Z'] });
    expect(of('r', world.pass(10))).toEqual(['r 03-02 01:00 o=03-02 01:00 again p=03-02 01:30 again']);
  });

  it('blocks the later steps if it fails', () => {
    const world = diamond();
    world.until('2027-03-04T12:00Z');
    world.behaviour = () => ({ fails: true });
    redo(world, 'b');
    expect([world.pass(10).length, world.notDone()]).toEqual([1, ['b 03-02 failed', 'd 03-02 blocked']]);
  });

  it('leaves out and names a step that only needs its latest run', () => {
    const world = diamond().save('c', { latest_only: true });
    world.until('2027-03-04T12:00Z');
    expect(redo(world, 'a').left_out).toMatchObject([{ job: 'c' }]);
    expect(world.pass(10).slice(1)).toEqual([
      'b 03-02 23:00 a=03-02 23:00 again',
      'd 03-02 23:00 a=03-02 23:00 b=03-02 23:00 again c=03-02 23:00',
    ]);
  });

  it('is refused while a later step runs, if its inputs are gone, and if the date has no or several cycles', () => {
    const world = line().save('a', { ...daily('11,23:00'), retention: { count: 1, age: '1h' } });
    world.behaviour = (job) => ({ minutes: job === 'c' ? 30 : 1 });
    world.until('2027-03-03T11:10Z');
    const cases = [
      ['a', '2027-03-03', 'c is running'],
      ['b', '2027-03-01 11:00', 'no longer stored'],
      ['b', '2027-03-02', 'add the time, such as "2027-03-02 11:00:00" or "2027-03-02 23:00:00"'],
      ['a', '2027-03-04', 'not due yet'],
      ['a', '2027-02-30', 'not a valid date'],
    ] as const;
    for (const [job, date, message] of cases) expect(redo(world, job, date).message).toContain(message);
  });
});

describe('marking a step as done', () => {
  it('continues the chain with its values, and ends its problem', () => {
    const world = diamond();
    world.behaviour = (job) => ({ fails: job === 'b' });
    world.until('2027-03-02T09:00Z');
    expect(done(world, 'd', '2027-03-01')[1].message).toContain('d waits for b');
    expect(done(world, 'b', 'yesterday', { B: 'x' })[0]).toBe(400);
    expect(done(world, 'b', 'yesterday', { b: 'by hand' })).toMatchObject([
      200,
      { for: '2027-03-01 23:00:00', next: [{ job: 'd' }] },
    ]);
    expect([world.pass(10), world.notDone()]).toEqual([['d 03-01 23:00 a=03-01 23:00 b=by hand c=03-01 23:00'], []]);
    expect([world.state.job('b').status, world.state.reader.list('problems').at(-1)?.resolvedMs]).toEqual([
      'success',
      expect.any(Number),
    ]);
    expect(done(world, 'b', '2027-03-01', { b: 'by hand' })[1].message).toContain('already succeeded');
  });

  it('takes the place of the run after a pause', () => {
    const world = line();
    const [, pause] = world.ask('POST', '/v1/schedule-pauses', {
      selector: { names: ['b'] },
      until: '47h',
      on_resume: 'run-once',
    });
    world.until('2027-03-02T09:00Z');
    done(world, 'b', '2027-03-01');
    expect(world.pass(10)).toEqual(['c 03-01 23:00 a=03-01 23:00']);
    world.resume(pause.id);
    expect(world.pass(10)).toEqual([]);
  });

  it('drops a waiting retry, without starting the jobs that follow a failure', () => {
    const world = line()
      .save('b', { retries: 1 })
      .save('alarm', { after: { jobs: ['b'], on: 'failure' } });
    world.until('2027-03-01T23:01:30Z');
    expect(done(world, 'b', '2027-03-01')[1].message).toContain('is running');
    for (const attempt of world.state.running('b')) world.state.finish(attempt, 'failed');
    expect(done(world, 'b', '2027-03-01')[0]).toBe(200);
    expect([world.pass(10), world.notDone(), world.state.reader.list('problems')]).toEqual([
      ['c 03-01 23:00 a=03-01 23:00'],
      [],
      [],
    ]);
  });

  it('is not followed by a second run of the children if a lost attempt reports its success', () => {
    const world = line();
    world.until('2027-03-01T23:01:30Z');
    for (const attempt of world.state.running('b')) world.state.finish(attempt, 'lost');
    done(world, 'b', '2027-03-01');
    expect([world.pass(10), world.notDone()]).toEqual([['c 03-01 23:00 a=03-01 23:00'], []]);
  });

  it('is refused before the step is due, or its parent is done', () => {
    const world = line();
    world.until('2027-03-01T22:00Z');
    for (const job of ['a', 'b']) expect(done(world, job, 'today')).toMatchObject([404, { code: 'step_not_found' }]);
  });
});

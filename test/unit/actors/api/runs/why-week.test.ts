import { beforeAll, expect, it } from 'vitest';
import { wallMs } from '../../../../../src/common/units.ts';
import { textOf } from '../../../../support/api/api-harness.ts';
import { WhyWorld } from '../../../../support/api/why-world.ts';

/*
 * A prepared week in Berlin, from Monday 22 March to Sunday 28 March 2027. Friday is a holiday, and clocks are set
 * forward on Sunday.
 */

const world = new WhyWorld('2027-03-20T00:00:00+01:00');

interface WeekEvent {
  readonly atMs: number;
  readonly happen: () => void;
}
const events: WeekEvent[] = [];

/** A time in March 2027 in Berlin, such as `26 03:00`. */
function on(time: string): string {
  const [day = '', clock = ''] = time.split(' ');
  const isSummer = day === '29' || (day === '28' && clock >= '03:00');
  return `2027-03-${day.padStart(2, '0')}T${clock}:00+0${isSummer ? 2 : 1}:00`;
}

const plan = (time: string, happen: () => void): void => {
  events.push({ atMs: Date.parse(on(time)), happen });
};

const change = (time: string, who: string, happen: () => void): void =>
  plan(time, () => {
    world.clock(on(time));
    world.by(who);
    happen();
  });

const define = (time: string, who: string, name: string, fields: object): void =>
  change(time, who, () => world.set(name, { timezone: 'Europe/Berlin', ...fields }));

type RunOptions = Parameters<WhyWorld['finish']>[1] & Parameters<WhyWorld['launch']>[2];

/** A run that starts at its due time and takes `minutes`. */
function run(name: string, time: string, minutes = 1, options: RunOptions = {}): void {
  plan(time, () => world.launch(name, on(time), options));
  events.push({
    atMs: Date.parse(on(time)) + minutes * 60_000,
    happen: () => {
      const atMs = Date.parse(on(time));
      const record = world.running(name).find(({ scheduledAtMs }) => scheduledAtMs === atMs);
      world.finish(name, { tookMs: minutes * 60_000, ...options }, record);
    },
  });
}

/** The job is due, but its launch is skipped. */
const due = (name: string, time: string): void => plan(time, () => world.launch(name, on(time)));

const hours = (from: number, to: number): readonly string[] =>
  Array.from({ length: to - from + 1 }, (_, at) => `${String(from + at).padStart(2, '0')}:00`);

beforeAll(() => {
  change('20 00:00', 'ann', () => {
    const days = { '2027-03-26': 'Good Friday' };
    world.apply({ type: 'setCalendar', nowMs: world.api.state.nowMs, name: 'holidays', days, next: [] });
    world.apply({ type: 'setPool', name: 'disks', size: 1 });
  });
  const hourly = '0 0 * * * *';
  define('20 00:00', 'ann', 'ledger-export', { schedule: hourly, concurrency: 'forbid' });
  for (const clock of hours(0, 1)) run('ledger-export', `26 ${clock}`, 9);
  run('ledger-export', '26 02:00', 82);
  due('ledger-export', '26 03:00');
  for (const clock of hours(4, 6)) run('ledger-export', `26 ${clock}`, 9);

  define('20 00:00', 'ann', 'nightly', { schedule: '0 30 2 * * *' });
  for (const day of [22, 23, 24, 25, 26, 27]) run('nightly', `${day} 02:30`, 20);

  define('20 00:00', 'ann', 'payroll', { schedule: '0 0 6 * * MON-FRI', calendars: { except: ['holidays'] } });
  for (const day of [22, 23, 24, 25]) run('payroll', `${day} 06:00`);

  define('20 00:00', 'ann', 'feed', { schedule: '0 */10 * * * *' });
  run('feed', '24 13:50');
  plan('24 14:45', () => world.missed('feed', on('24 14:00'), on('24 14:40'), 5));
  run('feed', '24 14:50');

  define('20 00:00', 'ann', 'invoices', { schedule: '0 0 23 * * *', owner: 'billing' });
  run('invoices', '24 23:00');
  change('25 22:00', 'mira', () => {
    const selector = { jobs: '', owner: 'billing', tags: {}, metadata: {}, names: [] };
    const [fromMs, untilMs] = [on('25 22:00'), on('26 06:00')].map((time) => wallMs(Date.parse(time)));
    if (fromMs === undefined || untilMs === undefined) return;
    const pause = {
      id: 'p1',
      selector,
      reason: 'database upgrade',
      onResume: 'skip',
      by: 'mira',
      isEnded: false,
    } as const;
    world.apply({ type: 'pauseSchedules', pause: { ...pause, fromMs, untilMs } });
  });
  due('invoices', '25 23:00');
  run('invoices', '26 23:00');

  define('20 00:00', 'ann', 'cleanup', { schedule: '0 0 5 * * *' });
  run('cleanup', '23 05:00');
  define('23 10:00', 'tom', 'cleanup', { schedule: '0 0 5 * * *', disabled: true });
  define('25 09:00', 'ann', 'cleanup', { schedule: '0 0 5 * * *' });
  run('cleanup', '26 05:00');

  define('20 00:00', 'ann', 'old-sync', { schedule: '0 0 12 * * *' });
  run('old-sync', '23 12:00');
  change('24 09:30', 'tom', () => world.delete('old-sync'));

  define('20 00:00', 'ann', 'digest', { schedule: '0 0 7 * * *' });
  for (const day of [22, 23, 24]) run('digest', `${day} 07:00`);
  define('24 15:00', 'mira', 'digest', { schedule: '0 0 8 * * *' });
  for (const day of [25, 26]) run('digest', `${day} 08:00`);

  define('20 00:00', 'ann', 'load', { schedule: '0 0 1 * * *' });
  define('20 00:01', 'ann', 'publish', { schedule: '', parent_job: 'load' });
  run('load', '24 01:00', 10);
  plan('24 01:11', () => world.assign(on('24 01:10')));
  plan('24 01:15', () => world.finish('publish', { tookMs: 60_000 }));
  run('load', '25 01:00', 10, { outcome: 'failed' });

  define('20 00:00', 'ann', 'import', { schedule: '0 0 4 * * *', retries: 2 });
  plan('25 04:00', () => world.launch('import', on('25 04:00')));
  plan('25 04:01', () => world.finish('import', { outcome: 'failed', retryAt: on('25 04:02') }));
  plan('25 04:02', () => world.assign(on('25 04:02')));
  plan('25 04:03', () => world.finish('import'));

  define('20 00:00', 'ann', 'scan', { schedule: '0 0 20 * * *' });
  run('scan', '25 20:00', 30, { outcome: 'lost', nodes: ['n2'] });

  define('20 00:00', 'ann', 'index', { schedule: '0 */30 * * * *', concurrency: 'replace' });
  plan('26 10:00', () => world.launch('index', on('26 10:00')));
  plan('26 10:30', () => world.launch('index', on('26 10:30')));
  plan('26 10:31', () => world.finish('index', { outcome: 'failed', tookMs: 31 * 60_000 }));
  plan('26 10:32', () => world.assign(on('26 10:31')));
  plan('26 10:40', () => world.finish('index'));

  define('20 00:00', 'ann', 'archive', { schedule: '0 0 3 * * *', pool: 'disks' });
  define('20 00:00', 'ann', 'db-backup', { schedule: '0 0 3 * * *', pool: 'disks' });
  plan('25 03:00', () => world.launch('db-backup', on('25 03:00')));
  plan('25 03:00', () => world.launch('archive', on('25 03:00')));
  plan('25 03:40', () => world.finish('db-backup', { tookMs: 40 * 60_000 }));
  plan('25 03:41', () => world.assign(on('25 03:40')));
  plan('25 03:50', () => world.finish('archive', { startedAt: on('25 03:40') }));

  define('20 00:00', 'ann', 'train', { schedule: '0 0 18 * * *', tags: { gpu: 'true' } });
  plan('26 18:00', () => world.launch('train', on('26 18:00'), { nodes: [] }));

  define('20 00:00', 'ann', 'campaign', {
    schedule: '0 0 10 * * *',
    starts_at: on('23 00:00'),
    expires_at: on('25 23:59'),
  });
  run('campaign', '25 10:00');

  define('27 16:00', 'mira', 'fresh', { schedule: hourly });
  run('fresh', '27 17:00');
  define('20 00:00', 'ann', 'adhoc', { schedule: '@manually' });

  for (const { happen } of events.sort((a, b) => a.atMs - b.atMs)) happen();
  world.clock(on('28 12:00'));
});

/** `at` is in the time zone of the jobs. The questions are asked on Sunday at noon. */
const questions: readonly (readonly [job: string, at: string, answer: string])[] = [
  ['ledger-export', '2027-03-26 03:00', 'Skipped: the previous run was still active'],
  ['ledger-export', '2027-03-26 02:00', 'Succeeded on n0 after 1 h 22 min'],
  ['ledger-export', '2027-03-26 04:00', 'Succeeded on n0 after 9 min'],
  ['ledger-export', '2027-03-26 04:30', 'Not due at 04:30: the previous due time was 04:00, the next one was 05:00'],
  ['ledger-export', 'tomorrow 03:00', 'Will run at 03:00 on Mon 29 March'],
  ['nightly', '02:30', 'Not due: its local time was skipped when clocks were set forward'],
  ['nightly', 'yesterday 02:30', 'Succeeded on n0 after 20 min'],
  ['payroll', '2027-03-26 06:00', 'Not due: the calendar holidays excluded Fri 26 March (Good Friday)'],
  ['payroll', '2027-03-25 06:00', 'Succeeded on n0 after 1 min'],
  [
    'payroll',
    '2027-03-27 06:00',
    'Not due at 06:00: the previous due time was 06:00 on Thu 25 March, the next one is 06:00 on Mon 29 March',
  ],
  ['feed', '2027-03-24 14:20', 'Missed: no server from 14:00 to 14:40'],
  ['feed', '2027-03-24 14:50', 'Succeeded on n0 after 1 min'],
  ['invoices', '2027-03-25 23:00', 'Skipped: schedules were paused (database upgrade)'],
  ['invoices', '2027-03-26 23:00', 'Succeeded on n0 after 1 min'],
  ['cleanup', '2027-03-24 05:00', "Didn't run: the job was disabled at 10:00 on Tue 23 March by tom"],
  ['cleanup', '2027-03-26 05:00', 'Succeeded on n0 after 1 min'],
  ['old-sync', '2027-03-25 12:00', "Didn't run: the job was deleted at 09:30 on Wed 24 March by tom"],
  ['old-sync', '2027-03-23 12:00', 'Succeeded; details of this run are no longer stored'],
  ['digest', '2027-03-25 07:00', 'Not due at 07:00, because the schedule was changed at 15:00 on Wed 24 March by mira'],
  ['digest', '2027-03-24 07:00', 'Succeeded on n0 after 1 min'],
  ['publish', '2027-03-24 01:10', 'Succeeded on n0 after 1 min'],
  ['publish', '2027-03-25 01:11', "Didn't run: load failed at 01:10, and the job only runs after a success"],
  ['import', '2027-03-25 04:00', 'Succeeded on n0 at attempt 2'],
  ['scan', '2027-03-25 20:00', 'Lost: n2 stopped responding during the run. n2 was removed from the cluster'],
  ['index', '2027-03-26 10:00', 'Stopped after 31 min, because the next run replaced it'],
  [
    'index',
    '2027-03-26 10:30',
    'Succeeded on n0 after 1 min, but started 1 min late: it waited until the previous run had stopped',
  ],
  ['archive', '2027-03-25 03:00', 'Succeeded on n0 after 1 min, but started 40 min late: the pool disks was full'],
  ['train', '2027-03-26 18:00', 'Missed: no running node had the tags of the job'],
  ['campaign', '2027-03-22 10:00', 'Not due: the schedule of the job only takes effect at 00:00 on Tue 23 March'],
  ['campaign', '2027-03-26 10:00', 'Not due: the job expired at 23:59 on Thu 25 March'],
  ['fresh', '2027-03-27 12:00', "The job didn't exist yet: it was created at 16:00 by mira"],
  ['adhoc', '2027-03-27 12:00', 'Not due: the job has no schedule and only runs manually'],
];

it.each(questions)('explains what happened to %s at %s', (job, at, answer) => {
  expect(world.ask(job, at).answer).toBe(answer);
});

it('names the excluded day even if the user is in another time zone', () => {
  const query = new URLSearchParams({ at: '2027-03-26T06:00:00+01:00', timezone: 'America/Los_Angeles' });
  const { answer } = JSON.parse(textOf(world.api.send('GET', `/v1/jobs/payroll/why?${query}`)));
  expect(answer).toBe('Not due: the calendar holidays excluded Fri 26 March (Good Friday)');
});

it('explains the latest due time by default', () => {
  expect(world.ask('invoices')).toMatchObject({ at: '2027-03-27T23:00:00+01:00', outcome: 'not_stored' });
  expect(world.ask('fresh').at).toBe('2027-03-28T12:00:00+02:00');
});

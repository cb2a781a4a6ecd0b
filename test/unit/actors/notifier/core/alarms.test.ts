import { beforeEach, describe, expect, it } from 'vitest';
import { Alarms } from '../../../../../actors/notifier/core/alarms.ts';
import { epoch, instantOfMs, jobName, type WallMs, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { alarmNotification } from '../../../../../src/notifications/notifications.ts';
import { everyJob } from '../../../../../src/state/jobs/job-selector.ts';
import type { SchedulePause } from '../../../../../src/state/pauses/records.ts';
import { noProgress, type OutsideProgress } from '../../../../../src/state/runs/attempts/outside-progress.ts';
import { alarmReads, raiseAlarms } from '../../../../support/state/alarm-reads.ts';
import { finishItem, NODE, StateHarness } from '../../../../support/state/state-harness.ts';

let state: StateHarness;
let alarms: Alarms;

/** Hours since the beginning of the day on which the job is due at 2:00. */
const atHour = (hours: number): WallMs => wallMs(Date.UTC(2026, 0, 6) + Math.round(hours * 3_600_000));
const notify = { on: [], to: ['mail:a@b.c'], doneBy: '07:00' };
const nightly = { schedule: '0 0 2 * * *', timezone: 'UTC' };

beforeEach(() => {
  state = new StateHarness();
  const { reader } = state;
  alarms = new Alarms(alarmReads(reader));
  alarms.begin();
  state.nowMs = atHour(-23);
});

const eventsAt = (hours: number): readonly string[] =>
  raiseAlarms(state, alarms, atHour(hours)).map(({ event }) => event);

function finish(name: string, outcome: 'success' | 'failed' | 'lost', hours: number): void {
  state.nowMs = atHour(hours);
  state.assignAll();
  for (const record of state.running(name)) state.finish(record, outcome);
}

function launch(name: string, hours: number): void {
  state.nowMs = atHour(hours);
  state.launch(name, 0);
}

/** Starts a run at this hour. It ends a quarter of an hour later. */
function run(name: string, hours: number, outcome: 'success' | 'failed' | 'lost'): void {
  launch(name, hours);
  finish(name, outcome, hours + 0.25);
}

describe('alarms of jobs whose schedules were paused', () => {
  function pause(fromHour: number, untilHour: number, onResume: SchedulePause['onResume']): void {
    const selector = { jobs: '', owner: '', tags: {}, metadata: {}, names: [] };
    const times = { fromMs: atHour(fromHour), untilMs: atHour(untilHour) };
    const id = `p${fromHour}`;
    state.apply({
      type: 'pauseSchedules',
      pause: { id, selector, reason: '', onResume, by: '', ...times, isEnded: false },
    });
  }

  function resume(fromHour: number, untilHour: number): void {
    expect(eventsAt(untilHour - 0.01)).toEqual([]);
    state.apply({ type: 'resumeSchedules', id: `p${fromHour}`, nowNs: wallNsOf(atHour(untilHour)), jobs: 9 });
  }

  const spans = { before: [3, 5], during: [1, 5], after: [-1, 1] } as const;
  const cases = (['before', 'during', 'after'] as const).flatMap((due) =>
    (['run-once', 'skip'] as const).flatMap((onResume) =>
      (['same', 'new'] as const).flatMap((leader) =>
        (['alone', 'chain'] as const).map((kind) => {
          const isReported = due !== 'during' || onResume === 'run-once';
          return [isReported ? 'reports' : 'ignores', kind, due, onResume, leader] as const;
        }),
      ),
    ),
  );

  it.each(cases)(
    '%s a missed deadline of a job (%s) that was due %s a pause with %s, with the %s leader',
    (verb, kind, due, onResume, leader) => {
      const first = kind === 'alone' ? 'report' : 'export';
      if (kind === 'chain') state.setJob('export', nightly);
      state.setJob('report', { ...(kind === 'alone' ? nightly : { schedule: '', parentJob: 'export' }), notify });
      launch(first, -22);
      finish(first, 'success', -22);
      finish('report', 'success', -22);
      const [from, until] = spans[due];
      const runs = (): void => {
        launch(first, 2);
        finish(first, 'failed', 2.5);
      };
      if (due === 'before') runs();
      pause(from, until, onResume);
      if (due === 'during') runs();
      resume(from, until);
      if (due === 'after') runs();
      if (leader === 'new') alarms.begin();
      expect([eventsAt(6.9), eventsAt(7.1)]).toEqual([[], verb === 'reports' ? ['deadline'] : []]);
    },
  );

  it.each(['run-once', 'skip'] as const)(
    'a new leader does not report a deadline during an earlier pause, %s',
    (onResume) => {
      state.setJob('export', nightly);
      state.setJob('report', { schedule: '', parentJob: 'export', notify: { ...notify, overdueAfter: '26h' } });
      launch('export', -22);
      finish('export', 'success', -22);
      finish('report', 'success', -22);
      pause(-2, 9, onResume);
      launch('export', 2);
      resume(-2, 9);
      alarms.begin();
      expect(eventsAt(10)).toEqual([]);
    },
  );

  it('a new leader reports a missed deadline if the job has been running since the end of a pause', () => {
    state.setJob('report', { ...nightly, notify });
    pause(1, 5, 'run-once');
    launch('report', 2);
    resume(1, 5);
    state.nowMs = atHour(5);
    state.assignAll();
    alarms.begin();
    expect([eventsAt(6.9), eventsAt(7.1)]).toEqual([[], ['deadline']]);
  });

  it('a child job has not missed its deadline if it was skipped because its parent job ended during a pause', () => {
    state.setJob('export', nightly);
    state.setJob('report', { schedule: '', parentJob: 'export', notify });
    launch('export', 2);
    pause(2.25, 4, 'skip');
    finish('export', 'success', 2.5);
    resume(2.25, 4);
    expect(eventsAt(7.1)).toEqual([]);
  });

  it('a run that was skipped by a pause causes no alarm, even if a later pause is set to run the job once at its end', () => {
    state.setJob('report', { ...nightly, notify });
    pause(1, 3, 'skip');
    launch('report', 2);
    resume(1, 3);
    pause(4, 5, 'run-once');
    resume(4, 5);
    expect(eventsAt(7.1)).toEqual([]);
  });
});

describe('deadlines', () => {
  const doneBy7 = { on: [], to: ['mail:a@b.c'], doneBy: '07:00' };
  const inUtc = { timezone: 'UTC', notify: doneBy7 };

  it('a job that is due several times a day has to succeed after its last due time before the deadline', () => {
    state.setJob('report', { ...inUtc, schedule: '0 0 5,17 * * *' });
    run('report', -7, 'success');
    run('report', 5, 'failed');
    expect([eventsAt(6.9), eventsAt(7.1)]).toEqual([[], ['deadline']]);
  });

  it('a run that is due exactly at the deadline has to meet the next one', () => {
    state.setJob('hourly', { ...inUtc, schedule: '@hourly' });
    run('hourly', 6, 'success');
    expect([eventsAt(7.01), eventsAt(7.99)]).toEqual([[], []]);
    state.setJob('daily', { ...inUtc, schedule: '0 0 7 * * *' });
    alarms.add(jobName('daily'));
    run('daily', 7, 'failed');
    expect([eventsAt(30.9), eventsAt(31.1)]).toEqual([[], ['deadline', 'deadline']]);
  });

  it('a run that was recorded as lost, but succeeded, causes no alarm until the next run is missing', () => {
    state.setJob('backup', { ...nightly, notify: { ...doneBy7, overdueAfter: '26h' } });
    run('backup', -22, 'success');
    run('backup', 2, 'lost');
    const [lost] = state.attemptsOfJob('backup').slice(-1);
    if (lost === undefined) throw new Error('the job was not launched');
    state.finish(lost, 'success');
    expect([eventsAt(7.1), eventsAt(28.2), eventsAt(28.3), eventsAt(31.1)]).toEqual([
      [],
      [],
      ['overdue'],
      ['deadline'],
    ]);
  });

  const disable = (name: string, disabled: boolean, hours: number): void => {
    state.nowMs = atHour(hours);
    state.apply({ type: 'setDisabled', nowMs: state.nowMs, name: jobName(name), disabled, next: null });
  };

  it('a failed run on the failed nodes does not hide that the deadline is missed', () => {
    state.setJob('backup', { schedule: '@hourly', timezone: 'UTC', notify: doneBy7 });
    run('backup', 5, 'success');
    state.nowMs = atHour(6);
    state.launch('backup', 0, ['a', 'b']);
    finish('backup', 'failed', 6.1);
    state.run('backup', ['a', 'b'], undefined, undefined, { first: state.job('backup').latestRun, succeeded: [] });
    finish('backup', 'failed', 6.2);
    expect(eventsAt(7.1)).toEqual(['deadline']);
  });

  it('a missed deadline is not reported again when the job is disabled and enabled', () => {
    state.setJob('backup', { ...nightly, notify: doneBy7 });
    run('backup', 2, 'failed');
    expect(eventsAt(7.1)).toEqual(['deadline']);
    disable('backup', true, 8);
    disable('backup', false, 9);
    expect(eventsAt(9.1)).toEqual([]);
  });

  it('a job has no deadline while the job that triggers it is disabled, and on the day on which it is enabled', () => {
    state.setJob('extract', nightly);
    state.setJob('report', { schedule: '', parentJob: 'extract', notify: doneBy7 });
    disable('extract', true, -20);
    expect(eventsAt(7.1)).toEqual([]);
    disable('extract', false, 30);
    expect([eventsAt(31.1), eventsAt(55.1)]).toEqual([[], ['deadline']]);
  });

  it.each([
    ['any', ['deadline']],
    ['all', []],
  ] as const)('one of two parents is disabled, and the job starts after %s of them', (when, expected) => {
    for (const name of ['a', 'b']) state.setJob(name, nightly);
    for (const disabled of ['a', 'b']) {
      const jobs = disabled === 'a' ? ['a', 'b'] : ['b', 'a'];
      const after = { jobs, when, on: 'success', within: '24h' } as const;
      state.setJob(`after-${jobs.join('-')}`, { schedule: '', parentJob: jobs[0] ?? '', after, notify: doneBy7 });
    }
    disable('a', true, -20);
    expect(eventsAt(7.1)).toEqual([...expected, ...expected]);
  });
});

describe('the deadline of a join', () => {
  const day = (name: string, hours: number, outcome: 'success' | 'failed' = 'success'): void => {
    const { scheduleRevision } = state.job(name);
    state.nowMs = atHour(hours);
    const targets = [{ node: NODE, epoch: epoch(1) }];
    const item = {
      name: jobName(name),
      scheduleRevision,
      scheduledAtMs: state.nowMs,
      targets,
      next: instantOfMs(atHour(hours + 24)),
    };
    state.apply({ type: 'launch', nowNs: wallNsOf(state.nowMs), items: [item] });
    finish(name, outcome, hours + 0.25);
  };
  const situations = {
    'is met if both parents have run': [[], { schedule: '0 0 5 * * *' }, () => day('b', 5)],
    'is missed if the later parent has failed': [
      ['deadline'],
      { schedule: '0 0 5 * * *' },
      () => day('b', 5, 'failed'),
    ],
    'is missed if a webhook never starts one parent': [['deadline'], { schedule: '' }, () => undefined],
    'does not apply if one parent has a day off': [[], { schedule: '0 0 5 1 * *' }, () => undefined],
  } as const;

  describe.each(['a b', 'b a'])('with the parents %s', (order) => {
    it.each(Object.entries(situations))('%s', (_, [expected, second, happen]) => {
      const jobs = order.split(' ');
      state.setJob('a', nightly);
      state.setJob('b', { ...nightly, ...second });
      const after = { jobs, when: 'all', on: 'success', within: '24h' } as const;
      state.setJob('report', { schedule: '', parentJob: jobs[0] ?? '', after, notify });
      day('a', 2);
      happen();
      finish('report', 'success', 6);
      expect(eventsAt(7.1)).toEqual(expected);
    });
  });
});

describe('both deadlines of a chain', () => {
  const both = { ...notify, overdueAfter: '26h' };
  const toggle = (name: string, disabled: boolean): void =>
    void state.apply({ type: 'setDisabled', nowMs: state.nowMs, name: jobName(name), disabled, next: null });
  const pauseFor = (fromHour: number, hours: number): void => {
    const times = { fromMs: atHour(fromHour), untilMs: atHour(fromHour + hours) };
    const selector = { ...everyJob, names: [jobName('export')] };
    state.apply({
      type: 'pauseSchedules',
      pause: { id: 'p', selector, reason: '', onResume: 'skip', by: '', ...times, isEnded: false },
    });
  };

  beforeEach(() => {
    state.setJob('export', { ...nightly, notify: both });
    state.setJob('report', { schedule: '', parentJob: 'export', notify: both });
    run('export', -22, 'success');
    finish('report', 'success', -21.5);
  });

  it.each([
    ['its schedule is edited', () => state.setJob('export', { ...nightly, schedule: '0 0 3 * * *', notify: both })],
    ['its child is disabled and enabled', () => [toggle('report', true), toggle('report', false)]],
    ['it is paused for 3 seconds', () => [pauseFor(4, 3 / 3_600), eventsAt(4)]],
  ])('are missed if the night hangs, even if %s', (_, happen) => {
    launch('export', 2);
    state.nowMs = atHour(4);
    happen();
    expect([eventsAt(5), eventsAt(7.1)]).toEqual([
      ['overdue', 'overdue'],
      ['deadline', 'deadline'],
    ]);
  });

  it.each([
    ['skipped the run', () => state.apply({ type: 'skipNextRun', name: jobName('export'), isSkipped: true })],
    ['paused the parent', () => pauseFor(1, 2)],
  ])('are excused if somebody has %s, but only for that night', (_, choose) => {
    choose();
    launch('export', 2);
    alarms.begin();
    expect([eventsAt(5), eventsAt(7.1), eventsAt(25)]).toEqual([[], [], []]);
    launch('export', 26);
    expect(eventsAt(31.1)).toEqual(['deadline', 'deadline']);
  });

  it('are missed if a backfill keeps the child from running tonight', () => {
    state.setJob('report', { schedule: '', parentJob: 'export', concurrency: 'forbid', notify });
    state.nowMs = atHour(1);
    state.apply({
      type: 'backfill',
      nowNs: wallNsOf(state.nowMs),
      name: jobName('report'),
      dueTimes: [atHour(-70)],
      atOnce: 1,
    });
    run('export', 2, 'success');
    finish('report', 'success', 3);
    expect(eventsAt(7.1)).toEqual(['deadline']);
  });
});

it('a paused heartbeat misses no deadline', () => {
  state.setJob('nas', {
    ...nightly,
    heartbeat: { grace: '10m', timeout: '1h' },
    notify: { ...notify, overdueAfter: '26h' },
  });
  const pause = { id: 'p', selector: everyJob, reason: '', onResume: 'run-once', by: '', isEnded: false } as const;
  state.apply({ type: 'pauseSchedules', pause: { ...pause, fromMs: atHour(1), untilMs: atHour(3) } });
  launch('nas', 2);
  state.apply({ type: 'resumeSchedules', id: 'p', nowNs: wallNsOf(atHour(3)), jobs: 9 });
  expect(eventsAt(7.1)).toEqual([]);
});

describe('a job that is due after its last run', () => {
  const poller = { schedule: '@every 2s after the last run', timezone: 'UTC' };
  const cases = (['hangs', 'fails', 'succeeds'] as const).flatMap((how) =>
    (['overdue', 'deadline', 'deadline of its child'] as const).map((alarm) => [how, alarm] as const),
  );

  it.each(cases)('and %s has the alarm `%s` like any other job', (how, alarm) => {
    state.nowMs = atHour(1);
    const own = alarm === 'overdue' ? { ...notify, doneBy: null, overdueAfter: '3h' } : notify;
    state.setJob('poll', { ...poller, notify: alarm === 'deadline of its child' ? null : own });
    state.setJob('load', { schedule: '', parentJob: 'poll', notify: alarm === 'deadline of its child' ? own : null });
    for (const hours of how === 'hangs' ? [2] : [2, 6.7]) {
      launch('poll', hours);
      if (how !== 'hangs') finish('poll', how === 'fails' ? 'failed' : 'success', hours + 0.2997);
      finish('load', 'success', hours + 0.2998);
    }
    expect(eventsAt(7.001)).toEqual(how === 'succeeds' ? [] : [alarm.split(' ')[0]]);
  });
});

describe('the child of a job that polls for a file', () => {
  function poll(hours: number, hadNothingToDo: boolean): void {
    launch('poll', hours);
    const items = state
      .running('poll')
      .map((one) => ({ ...finishItem(one, 'success', '', state.nowMs), hadNothingToDo }));
    state.apply({ type: 'finish', nowNs: wallNsOf(state.nowMs), items });
  }

  it.each([
    ['has met its deadline if the file was imported', true, 'success', []],
    ['has missed its deadline if the import has failed', true, 'failed', ['deadline']],
    ['has missed its deadline if no file has arrived', false, 'success', ['deadline']],
  ] as const)('%s', (_, arrives, outcome, expected) => {
    state.nowMs = atHour(3.5);
    state.setJob('poll', { schedule: '0 0 4-6 * * *', timezone: 'UTC' });
    state.setJob('load', { schedule: '', parentJob: 'poll', notify });
    poll(4, true);
    poll(5, !arrives);
    finish('load', outcome, 5.5);
    poll(6, true);
    expect(eventsAt(7.1)).toEqual(expected);
  });
});

describe('an alarm gives the reason why the job has not succeeded', () => {
  const notifyBoth = { ...notify, overdueAfter: '26h' };
  const summariesAt = (hours: number): readonly string[] =>
    alarms.check(atHour(hours)).map(({ job, alarm }) => alarmNotification(job, alarm, null).summary);
  const child = (name: string, parent: string, fields: object = {}): void =>
    void state.setJob(name, { schedule: '', timezone: 'UTC', parentJob: parent, notify: notifyBoth, ...fields });
  const at0214 = 2 + 14.5 / 60;
  const endAt = (name: string, hours: number, outcome: 'success' | 'failed' | 'lost' = 'failed'): void => {
    launch(name, 2);
    state.nowMs = atHour(hours);
    for (const record of state.running(name)) state.finish({ ...record, startedAtNs: wallNsOf(state.nowMs) }, outcome);
  };

  beforeEach(() => {
    state.setJob('import', nightly);
  });

  it('its parent has failed', () => {
    child('report', 'import', { notify: { ...notify, overdueAfter: '5h' } });
    endAt('import', at0214);
    expect(summariesAt(7.1)).toEqual([
      'was not done by 07:00: import failed at 02:14',
      'has not succeeded for 5h: import failed at 02:14',
    ]);
  });

  it('a job further up the chain has failed, and only its last run counts', () => {
    child('transform', 'import', { notify: null });
    child('report', 'transform', { timezone: 'Asia/Kolkata', notify: { ...notify, doneBy: '12:30' } });
    launch('import', -22);
    for (const name of ['import', 'transform', 'report']) finish(name, 'success', -21);
    endAt('import', at0214);
    expect(summariesAt(7.1)).toEqual(['was not done by 12:30: import failed at 07:44']);
  });

  it.each([
    ['the job itself has failed', 'it failed at 02:14', () => endAt('report', at0214)],
    ['its node has stopped responding', 'it was lost at 02:14', () => endAt('report', at0214, 'lost')],
    ['it is still running', 'it is still running', () => launch('report', 2)],
    [
      'its run was skipped',
      'it was skipped at 02:00: the previous run was still active',
      () => {
        launch('report', -20);
        launch('report', 2);
        for (const record of state.running('report')) state.finish(record, 'failed');
      },
    ],
    ['nothing is known', '', () => undefined],
  ])('%s', (_, reason, happen) => {
    state.setJob('report', { ...nightly, concurrency: 'forbid', notify });
    happen();
    expect(summariesAt(7.1)).toEqual([`was not done by 07:00${reason === '' ? '' : `: ${reason}`}`]);
  });

  it.each([
    ['a', 'failed', 'b failed at 02:14'],
    ['b', 'failed', 'a failed at 02:14'],
  ] as const)('only one of two parents has succeeded: %s', (succeeded, outcome, reason) => {
    for (const name of ['a', 'b']) state.setJob(name, nightly);
    const after = { jobs: ['a', 'b'], when: 'all', on: 'success', within: '24h' } as const;
    child('report', 'a', { after, notify });
    for (const name of ['a', 'b']) {
      endAt(name, at0214, name === succeeded ? 'success' : outcome);
    }
    expect(summariesAt(7.1)).toEqual([`was not done by 07:00: ${reason}`]);
  });

  it.each([
    ['success', ['has not succeeded for 2h: import succeeded at 02:14']],
    ['failed', ['was not done by 07:00: it failed at 03:00', 'has not succeeded for 2h: it failed at 03:00']],
  ] as const)('the job only runs after a failure of its parent, whose outcome is %s', (outcome, expected) => {
    const after = { jobs: ['import'], when: 'any', on: 'failure', within: '24h' } as const;
    child('cleanup', 'import', { after, notify: { ...notify, overdueAfter: '2h' } });
    endAt('import', at0214, outcome);
    finish('cleanup', 'failed', 3);
    expect(summariesAt(7.1)).toEqual(expected);
  });
});

describe('a child with overdue_after', () => {
  const overdue = { on: [], to: ['mail:a@b.c'], overdueAfter: '2h' };

  it('is not overdue until its chain is due again', () => {
    state.setJob('export', nightly);
    state.setJob('load', { schedule: '', parentJob: 'export' });
    state.setJob('report', { schedule: '', parentJob: 'load', notify: overdue });
    launch('export', -22);
    for (const name of ['export', 'load', 'report']) finish(name, 'success', -22);
    expect([eventsAt(-10), eventsAt(3.9), eventsAt(4.1)]).toEqual([[], [], ['overdue']]);
  });

  it.each([
    ['any', 4],
    ['all', 7],
  ] as const)('that starts after %s of the parents due at 2:00 and 5:00 is overdue at %i:00', (when, hour) => {
    state.nowMs = atHour(-12);
    state.setJob('a', nightly);
    state.setJob('b', { ...nightly, schedule: '0 0 5 * * *' });
    const after = { jobs: ['a', 'b'], when, on: 'success', within: '24h' } as const;
    state.setJob('report', { schedule: '', parentJob: 'a', after, notify: overdue });
    expect([eventsAt(hour - 0.1), eventsAt(hour + 0.1)]).toEqual([[], ['overdue']]);
  });

  it('is overdue if its parent is never due again', () => {
    state.setJob('export', { ...nightly, expiresAt: instantOfMs(atHour(-22.5)) });
    state.setJob('report', { schedule: '', parentJob: 'export', notify: overdue });
    expect(eventsAt(-20)).toEqual(['overdue']);
  });
});

describe('a problem that began before a new leader was elected', () => {
  beforeEach(() => {
    state.setJob('report', { ...nightly, notify: { ...notify, repeat: '2h' } });
    run('report', 2, 'failed');
  });

  it('is reported again only when the next reminder is due', () => {
    expect(eventsAt(9)).toEqual(['deadline']);
    alarms.begin();
    expect([eventsAt(10), eventsAt(10.9), eventsAt(11.1)]).toEqual([[], [], ['deadline']]);
  });

  it('is reported if the former leader has not stored it', () => {
    expect(alarms.check(atHour(9))).toMatchObject([{ alarm: { event: 'deadline' } }]);
    alarms.begin();
    expect(eventsAt(9.1)).toEqual(['deadline']);
  });
});

it('the time in which a call waits on its node does not count towards slow_after', () => {
  state.setJob('a', { ...nightly, notify: { on: [], to: ['mail:a@b.c'], slowAfter: '1h' } });
  launch('a', 2);
  const report = (given: Partial<OutsideProgress>): unknown =>
    state.apply({
      type: 'noteProgress',
      items: state.running('a').map((one) => ({ ...one, progress: { ...noProgress, ...given } })),
    });
  report({ isInReserve: true });
  expect(eventsAt(3.5)).toEqual([]);
  report({ reserveMs: 2 * 3_600_000 });
  expect([eventsAt(4.9), eventsAt(5.1)]).toEqual([[], ['slow']]);
});

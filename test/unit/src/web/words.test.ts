import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { formatDuration } from '../../../../src/state/schedules/local-time.ts';
import { duration, fromNow, roughly } from '../../../../src/web/format/duration.ts';
import { nextAttemptWords, repetitionWords, unrunRepetitionWords } from '../../../../src/web/format/follow-up.ts';
import { percent } from '../../../../src/web/format/formats.ts';
import { historyOf, jobState, jobStateWords, nextRun, type Run } from '../../../../src/web/format/job-state.ts';
import { endWords, lostWords, type Problem, problemSentence } from '../../../../src/web/format/problem.ts';
import { scheduleWords, specWords } from '../../../../src/web/format/schedule.ts';
import { nextMorning, timeOfDay } from '../../../../src/web/format/time-of-day.ts';
import { startWords, triggerWords } from '../../../../src/web/format/trigger.ts';
import { fateOf, scheduledDuringBackfill, waitingSentence } from '../../../../src/web/format/waiting.ts';
import { asWritten, ownZone, zoneLabel } from '../../../../src/web/format/zone.ts';
import { currentAddressOf } from '../../../../src/web/layout/old-links.ts';
import { type Cause, effectOf, othersOf, stateOfCause, titleOf } from '../../../../src/web/pages/problems/words.ts';

const minute = 60_000;
const hour = 60 * minute;

it.each([
  ['at night, on the same day', new Date(2027, 0, 16, 3, 10), new Date(2027, 0, 16, 8)],
  ['in the evening, on the next day', new Date(2027, 0, 14, 22), new Date(2027, 0, 15, 8)],
  ['on Friday afternoon, on Monday', new Date(2027, 0, 15, 16), new Date(2027, 0, 18, 8)],
])('the morning until which a problem is acknowledged is 8:00: %s', (_, now, morning) => {
  expect(nextMorning(now)).toEqual(morning);
});

describe('a time without seconds', () => {
  afterEach(() => void vi.useRealTimers());

  it.each([
    ['only the time if it is today', 0, '09:05'],
    ['the weekday if it is on another day of the same week', 1, 'Tue 09:05'],
    ['the date if it is three weeks ago', 21, '30 Dec 09:05'],
  ])('is shown with %s', (_, daysAgo, words) => {
    vi.useFakeTimers({ now: new Date(2027, 0, 20, 14) });
    expect(timeOfDay(new Date(2027, 0, 20 - daysAgo, 9, 5, 30).getTime())).toBe(words);
  });
});

it.each([
  [undefined, 'Schedule', 'Scheduled'],
  [{ how: 'request', who: 'ann' }, 'By ann', 'Started by ann'],
  [{ how: 'pause' }, 'After the pause', 'Started after the pause'],
  [{ how: 'rerun', who: 'ben' }, 'Rerun of 09:05 by ben', 'Rerun of 09:05 by ben, started'],
  [{ how: 'backfill' }, 'Backfill of 09:05', 'Backfill of 09:05, started'],
  [{ how: 'request' }, 'Manually', 'Started manually'],
] as const)('the starter %j is shown as "%s", or as "%s" in a sentence', (starter, words, start) => {
  vi.useFakeTimers({ now: new Date(2027, 0, 20, 14) });
  onTestFinished(() => void vi.useRealTimers());
  const run = { ...(starter && { started_by: starter }), scheduled_at: new Date(2027, 0, 20, 9, 5).toISOString() };
  expect([triggerWords(run), startWords(run)]).toEqual([words, start]);
});

describe('a duration in the web UI', () => {
  it.each([
    [0, '0 ms', '0 ms'],
    [640, '640 ms', '640 ms'],
    [8_400, '8.4 s', '8.4 s'],
    [31_000, '31 s', '31 s'],
    [59_600, '1 min', '1 min'],
    [11 * minute + 4_000, '11 min 4 s', '11 min'],
    [59 * minute + 59_800, '1 h', '1 h'],
    [2 * hour + 5 * minute, '2 h 5 min', '2 h 5 min'],
    [14 * hour + 5 * minute, '14 h 5 min', '14 h'],
    [24 * hour, '1 d', '1 day'],
    [53 * hour, '2 d 5 h', '2 days'],
  ])('of %i ms is shown as %s, or roughly as %s', (ms, exact, rough) => {
    expect([duration(ms), formatDuration(ms), roughly(ms)]).toEqual([exact, exact, rough]);
  });

  it.each([
    [4 * minute, 'in 4 min'],
    [-32 * minute, '32 min ago'],
    [-999, 'now'],
    [3_600, 'in 4 s'],
    [-5 * 24 * hour, '5 days ago'],
  ])('of %i ms from now is shown as "%s"', (ms, words) => {
    expect(fromNow(ms)).toBe(words);
  });
});

it.each([
  [0, '0%'],
  [0.00456, '0.46%'],
  [0.07, '7%'],
  [1, '100%'],
])('a share of %f is shown as %s', (share, words) => {
  expect(percent(share)).toBe(words);
});

it.each([
  ['', "aren't affected"],
  ['allow', "aren't affected"],
  ['forbid', 'are skipped'],
  ['replace', 'stops the backfilled run'],
  ['queue', 'waits until the backfilled run ends'],
])('scheduled runs during a backfill, with concurrency "%s": the form says "%s"', (concurrency, words) => {
  expect(scheduledDuringBackfill(concurrency)).toContain(words);
});

it.each([
  [1, null],
  [2, '1 other job has the same problem.'],
  // The API only names 100 of these jobs.
  [2_000, '1,999 other jobs have the same problem.'],
])('if %i jobs have the same problem, the page of a run says: %s', (count, words) => {
  expect(othersOf({ job_count: count })).toBe(words);
});

it('a job that has failed twice names both days, and the times at which it was due', () => {
  vi.useFakeTimers({ now: new Date(2027, 0, 20, 14) });
  onTestFinished(() => void vi.useRealTimers());
  const failed = (since: Date, due: Date, at: Date): string => {
    const times = { since: since.toISOString(), scheduled_at: due.toISOString(), at: at.toISOString() };
    const latest = { job: 'a', state: 'failed', failures: 2, ...times } as Problem;
    return effectOf({ state: 'failed', title: 'x', job_count: 1, latest } as Cause).words;
  };
  const [due, at] = [new Date(2027, 0, 20, 0, 49), new Date(2027, 0, 20, 0, 53)];
  expect(failed(new Date(2027, 0, 19, 0, 50), due, at)).toBe('failed Tue 00:50 and today 00:49');
  expect(failed(new Date(2027, 0, 20, 0, 19), due, at)).toBe('failed at 00:19 and 00:49');
  // A rerun has the due time of the first failure.
  expect(failed(new Date(2027, 0, 20, 0, 49, 1), due, at)).toBe('failed at 00:49 and 00:53');
});

it.each([
  [
    'missed',
    'run by hand: no target nodes found to run job a',
    'No node matches role=gpu',
    'Missed a run: no node matches role=gpu',
  ],
  ['missed', 'run by hand: no target nodes found to run job a', '', 'Missed a run: no node had its tags'],
  [
    'never_runs',
    'the node n1 starts no new jobs, because ann cordoned it',
    'The node n1 starts no new jobs',
    'The node n1 starts no new jobs',
  ],
  ['never_runs', 'it expired yesterday', 'No next run', 'It expired yesterday'],
])('the page of a job describes a problem with state %s, error "%s" and title "%s"', (state, error, title, words) => {
  const code = title === 'No next run' ? 'no_next_run' : 'no_node';
  expect(
    problemSentence({ job: 'a', state, error, explanation: 'no node had its tags' } as Problem, { code, title }),
  ).toBe(words);
});

it('the page of an overdue job says that it is overdue, not that it missed a run', () => {
  const alarm = 'it has not succeeded for 1h';
  expect(problemSentence({ job: 'a', state: 'missed', error: alarm, alarm })).toBe('It has not succeeded for 1h');
});

it("a schedule without a time zone is labelled with the cluster's zone, whatever offset its next run has", () => {
  const job = { schedule: '0 0 7 * * *', timezone: '', parent_job: '', next: '2027-01-20T23:00:00Z' };
  // No test machine has one of these zones.
  expect(zoneLabel(job, 'Pacific/Chatham')).toBe('Pacific/Chatham');
  expect(zoneLabel({ ...job, timezone: 'Pacific/Marquesas' }, 'Pacific/Chatham')).toBe('Pacific/Marquesas');
  expect(zoneLabel({ ...job, schedule: '@daily', timezone: 'Pacific/Marquesas' }, 'Pacific/Chatham')).toBe(
    'Pacific/Marquesas',
  );
  expect([zoneLabel(job, ownZone), zoneLabel(job, '')]).toEqual(['', '']);
});

it('the page of a job names the cause if several calls got no response', () => {
  const ending = { code: 'no_response', value: '2000', text: 'no response within 2 s' } as const;
  const since = '2027-01-04T05:00:00Z';
  expect(problemSentence({ job: 'a', state: 'failed', error: 'deadline', ending, failures: 5, since })).toMatch(
    /^Failed 5 times in a row since .*: no response within 2 s: the application may still be working/,
  );
});

it.each([
  ['Post "http://crm:81/a": dial tcp 10.0.0.1:81: connect: connection refused', 'Connection refused by 10.0.0.1:81'],
  ['Get "http://crm/a": dial tcp [::1]:80: connect: no route to host', "Can't connect to crm: no route to host"],
  ['Get "http://crm": dial tcp: i/o timeout', "Can't connect to crm: timed out"],
  ['Get "http://crm/": dial tcp: lookup crm on 10.0.0.2:53: no such host', 'The host crm was not found in DNS'],
  ['Get "http://ann:***@crm/?to=a@b": EOF', 'The connection to crm was closed without a complete response'],
  [
    'Get "https://crm:81": http: server gave HTTP response to HTTPS client',
    'The server at crm:81 responded without TLS',
  ],
  ['chdir /srv/a: permission denied', "Can't use the working directory /srv/a: permission denied"],
  ['Get "http://crm": stopped after 10 redirects', 'Get "http://crm": stopped after 10 redirects'],
])('the error %s is shown as "%s"', (error, words) => {
  expect(endWords({ error })).toBe(words);
});

describe('the next run of a job', () => {
  const job = { next: '2027-01-10T00:00:00Z', expires_at: null };
  it.each([
    ['due', {}],
    ['due', { expires_at: job.next }],
    ['never', { first_due: '2027-01-12T03:00:00Z', expires_at: '2027-01-11T00:00:00Z' }],
    ['never', { expires_at: '2027-01-09T23:59:59Z' }],
    ['never', { next: '0001-01-01T00:00:00Z' }],
    ['paused', { paused_after_failures: 3 }],
  ])('is %s with %j', (type, changed) => {
    expect(nextRun({ ...job, ...changed }).type).toBe(type);
  });

  it('is the first due time if the job starts in the future', () => {
    expect(nextRun({ ...job, first_due: '2027-01-12T03:00:00Z' })).toEqual({ type: 'due', at: '2027-01-12T03:00:00Z' });
  });
});

describe('whether a job works', () => {
  const run = { id: 'a', started_at: '2027-01-10T00:00:00Z', duration_ms: 1 };
  it.each<[string, Partial<Parameters<typeof jobState>[0]>]>([
    ['Failed', { verdict: 'failed', runs: [{ ...run, state: 'succeeded' }] }],
    ['Succeeded', { verdict: 'fine', runs: [{ ...run, state: 'lost' }] }],
    ['Running', { verdict: 'failed', runs: [{ ...run, state: 'running' }] }],
    ['Blocked by orders and prices', { verdict: 'blocked', verdict_text: 'blocked by orders and prices' }],
    ['Skipped', { verdict: 'skipped' }],
    ['Disabled', { verdict: 'fine', verdict_text: 'succeeded', disabled: true }],
  ])('is shown as "%s" with %j', (words, changed) => {
    const job = { status: 'success', disabled: false, ...changed } as const;
    expect(jobStateWords(jobState(job), job)).toBe(words);
  });
});

it('the history of a job has a bar for each missed run, between those of its attempts', () => {
  const runs = ['12:00', '08:00'].map(
    (time) => ({ state: 'succeeded', started_at: `2027-01-10T${time}:00Z` }) as const,
  );
  const missed = [{ state: 'missed', to: '2027-01-10T11:00:00Z', count: 3 }] as const;
  const states = (most: number) => historyOf(runs, missed, most).map(({ state }) => state);
  expect(states(20)).toEqual(['succeeded', 'missed', 'missed', 'missed', 'succeeded']);
  expect(states(2)).toEqual(['succeeded', 'missed']);
});

describe('the description of a schedule', () => {
  it.each([
    ['@every 10m', 'Every 10 minutes'],
    ['@every 1h', 'Every hour'],
    ['@every 1h30m', 'Every 1 hour 30 minutes'],
    ['@every 1.5h', 'Every 1.5h'],
    ['@every 500ms', 'Every 500ms'],
    ['@manually', 'Manually'],
    ['@every 90m from 06:00 to 18:00', 'Every 90 minutes from 06:00 to 18:00'],
    ['@daily; 0 30 1 * * 6', 'Daily at 00:00; Weekly on Sat at 01:30'],
    ['@hourly', 'Hourly'],
    ['0 15 * * * *', 'Hourly at minute 15'],
    ['0 0 */6 * * *', 'Every 6 hours'],
    ['0 0 18 L * *', 'Monthly on the last day at 18:00'],
    ['0 0 4 * * *', 'Daily at 04:00'],
    ['0 30 2,14 * * *', 'Daily at 02:30 and 14:30'],
    ['0 30 2,8,14 * * *', 'Daily at 02:30, 08:30 and 14:30'],
    ['0 30 1 * * MON-FRI', 'Weekdays at 01:30'],
    ['0 0 9 * * MON every 2 weeks from 2027-01-04', 'At 09:00, only on Monday, every 2 weeks from 4 Jan 2027'],
    ['0 0 9 * * * every 1 week from 2027-01-04', 'At 09:00, every week from 4 Jan 2027'],
    ['H 2 * * *', 'Daily between 02:00 and 02:59'],
    ['0 H(10-30) H(1-4) * * MON-FRI', 'Weekdays between 01:10 and 04:30'],
    ['0 H 2 * * THU', 'Weekly on Thu between 02:00 and 02:59'],
    ['0 H * * * *', 'Hourly, with a fixed delay of up to 59 min'],
    ['0 H/15 * * * *', 'Every 15 minutes, with a fixed delay of up to 14 min'],
    ['0 H 2,14 * * *', 'Daily at 02:00 and 14:00, with a fixed delay of up to 59 min'],
    ['0 0 2 H * *', 'Monthly on day 1 at 02:00, with a fixed delay of up to 27 d'],
    ['0 H 2 1 H *', null],
    ['~ 0 4 * * *', null],
    ['not a schedule', null],
  ])('for %s is: %s', (spec, words) => {
    expect(specWords(spec)).toBe(words);
  });

  it('the schedule of a child job is described by the name of its parent', () => {
    expect(scheduleWords({ schedule: '@hourly', parent_job: 'a' })).toBe('After a');
    expect(scheduleWords({ schedule: '~ 0 4 * * *', parent_job: '' })).toBe('~ 0 4 * * *');
  });
});

describe('the state shown for a job', () => {
  const run = (state: Run['state'], more: Partial<Run> = {}): Run => ({
    id: '1-n',
    state,
    started_at: '2026-11-21T12:30:00Z',
    ...more,
  });
  it.each([
    ['running', 'fine', true, [run('running')]],
    ['disabled', 'failed', true, [run('failed')]],
    ['lost', 'lost', false, [run('lost')]],
    ['stopped', 'stopped', false, [run('failed', { stop: 'request' })]],
    ['failed', 'failed', false, [run('failed')]],
    ['notDone', 'partly_done', false, [run('succeeded')]],
    ['succeeded', 'fine', false, [run('succeeded')]],
    ['fresh', 'new', false, []],
  ] as const)('is %s', (state, verdict, disabled, runs) => {
    expect(jobState({ status: 'success', verdict, disabled, runs: [...runs] })).toBe(state);
  });
});

it.each([
  [undefined, 'Node n1 went down. Outcome unknown'],
  ['success', 'Node n1 was unreachable. It later reported that the run succeeded'],
  ['failed', 'Node n1 was unreachable. It later reported that the run failed'],
] as const)('a lost run with the late result %s is described as "%s"', (lateEnd, words) => {
  expect(lostWords(lateEnd === undefined ? {} : { late_end: lateEnd }, 'n1')).toBe(words);
});

it('a run whose keeper has died is not described as a failed node', () => {
  const ending = { code: 'lost', value: 'it was running when its keeper process died' } as const;
  expect(lostWords({ ending }, 'n1')).toBe('The keeper process on n1 died. Outcome unknown');
});

it('a run whose result did not arrive is not described as a failed node', () => {
  expect(lostWords({ ending: { code: 'no_result', value: '' } }, 'n1')).toBe(
    'No result arrived in time. Outcome unknown',
  );
});

describe("links to Dkron's web UI", () => {
  it.each([
    ['#/jobs', 'jobs'],
    ['#/jobs?filter=%7B%22status%22%3A%22failed%22%7D', 'jobs'],
    ['#/jobs/backup/show/executions', 'jobs/backup'],
    ['#/jobs/backup', 'jobs/backup/edit'],
    ['#/jobs/create', 'new'],
    ['#/busy', 'runs'],
    ['#/', 'jobs'],
    ['#main', null],
    ['', null],
  ])('are redirected from %s to %s', (hash, address) => {
    expect(currentAddressOf(hash)).toBe(address);
  });
});

it.each([
  [1, 1, 'Runs once'],
  [1, 0, 'Skipped'],
  [3, 0, 'Skipped, 3 due'],
  [3, 1, 'Runs once, 3 due'],
  [3, 2, 'Runs 2 times, 3 due'],
  [3, 3, 'Runs 3 times'],
  [100, 1, 'Runs once, 100 or more due'],
])('a job due %i times without a leader, with %i runs to launch, is described as "%s"', (due, launches, words) => {
  const at = '2027-01-10T00:00:00Z';
  const held = {
    job_name: 'a',
    state: 'waiting',
    scheduled_at: at,
    due_at: at,
    attempt: 1,
    reason: '',
    waits_for: 'leader',
  } as const;
  expect(fateOf({ ...held, due_times: due, launches })).toEqual([launches === 0 ? 'skipped' : 'waiting', words]);
});

describe('a run with a follow-up', () => {
  beforeEach(() => void vi.useFakeTimers({ now: new Date(2027, 0, 20, 14) }));
  afterEach(() => void vi.useRealTimers());
  const at = new Date(2027, 0, 20, 14, 16).toISOString();

  it('is described with its next attempt, also in the list of waiting runs', () => {
    const words = 'Failed; attempt 2 of 3 starts at 14:16';
    expect(nextAttemptWords({ attempt: 2, attempts: 3, at })).toBe(words);
    const waiting = {
      job_name: 'a',
      state: 'waiting',
      scheduled_at: at,
      due_at: at,
      attempt: 2,
      reason: '',
      waits_for: 'retry',
    } as const;
    expect(waitingSentence({ ...waiting, attempts: 3 })).toBe(words);
  });

  it.each([
    ['succeeded', 'Rerun of 14:16 by ben succeeded at 14:16'],
    ['running', 'Rerun of 14:16 by ben has been running since 14:16'],
  ] as const)('is described with the run that has repeated it, which %s', (state, words) => {
    const repetition = {
      trigger: '',
      started_by: { how: 'rerun', who: 'ben' } as const,
      state,
      at,
      run: '',
      execution: '',
      text: '',
    };
    expect(repetitionWords({ scheduled_at: at, repeated_by: repetition })).toBe(words);
  });

  it('is described as marked if a person has done its work', () => {
    const started_by = { how: 'done', who: 'ben' } as const;
    const mark = { trigger: '', started_by, state: 'succeeded', at, run: '', execution: '', text: '' } as const;
    expect(repetitionWords({ scheduled_at: at, repeated_by: mark })).toBe('Marked as done by ben at 14:16');
  });

  it.each([
    [0, ''],
    [2, '2 of 3 runs repeated successfully'],
    [3, 'All 3 runs repeated successfully'],
  ])('is counted in a row of several missed runs, of which %i were repeated', (repeated, words) => {
    const row = { job_name: 'a', state: 'missed', from: at, to: at, count: 3, reason: '', explanation: '' } as const;
    expect(unrunRepetitionWords({ ...row, repeated_runs: repeated })).toBe(words);
  });
});

it('an outage is only called "No server" if its cause is unknown', () => {
  const at = '2027-01-20T00:49:00Z';
  const outage = { kind: 'outage', state: 'missed', job_count: 2, since: at, until: at, title: 'Disk of s1 was full' };
  expect(titleOf({ ...outage, code: 'disk_full' } as Cause).words).toBe('Disk of s1 was full');
  expect(titleOf({ ...outage, code: 'no_server' } as Cause).words).toMatch(/^No server at /);
});

it('the problem of a blocked job is marked as blocked, not as missed', () => {
  const latest = { job: 'a', state: 'missed', blocked: true } as Problem;
  expect(stateOfCause({ state: 'missed', latest } as Cause)).toBe('blocked');
});

it.each([
  ['0 0 9 LB * *', 'At 09:00, on the last working day of the month'],
  ['0 0 9 1B,12B,22B 5 *', 'At 09:00, on the 1st, 12th and 22nd working day of the month, only in May'],
  ['0 0 9 12-18 * +SAT', 'At 09:00, between day 12 and 18 of the month, only on Saturday'],
  ['0 H 9 3B * *', 'At 09:00, on the 3rd working day of the month, with a fixed delay of up to 59 min'],
  ['0 0 9 15,LB * *', null],
])('the days of %s are described as %j', (spec, words) => {
  expect(specWords(spec)).toBe(words);
});

it("shows a job's time with the offset that the server has written, whatever rules the browser has", () => {
  const options = { day: 'numeric', hour: 'numeric', hourCycle: 'h23' } as const;
  for (const offset of ['+05:00', '-08:00', 'Z'])
    expect(asWritten(`2027-12-29T02:00:00${offset}`, options)).toMatch(/^29\D+0?2\D*$/);
});

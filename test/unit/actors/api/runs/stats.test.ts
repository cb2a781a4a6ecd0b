import { beforeEach, describe, expect, it } from 'vitest';
import { jobName, wallMs, wallNs, wallNsOf } from '../../../../../src/common/units.ts';
import { tables } from '../../../../../src/state/machine/tables.ts';
import { addStats, emptyMinute, limits, permilleMs } from '../../../../../src/state/runs/history/minute-stats.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { ApiHarness, textOf } from '../../../../support/api/api-harness.ts';

const MINUTE = 60_000;
/** The start of an hour. */
const START = Date.UTC(2026, 10, 21, 8);
let api: ApiHarness;

beforeEach(() => {
  api = new ApiHarness();
  api.state.nowMs = wallMs(START - 10 * MINUTE);
  for (const name of ['a', 'b']) api.state.setJob(name, { schedule: '@every 1m' });
  api.state.nowMs = wallMs(START);
});

interface Step {
  readonly at: string;
  readonly launches: number;
  readonly [count: string]: unknown;
}

const ask = (query = ''): { status: number; body: { steps: Step[]; [key: string]: unknown } } => {
  const answer = api.send('GET', `/v1/stats?${query}`);
  return { status: answer.status, body: JSON.parse(textOf(answer)) };
};
const steps = (query = ''): Step[] => {
  const { status, body } = ask(query);
  expect(status).toBe(200);
  return body.steps;
};

/** Runs a job that is due now. The run starts after `lateMs`, and ends `tookMs` later. */
function launch(
  name: string,
  [lateMs, tookMs]: [number, number],
  outcome: 'success' | 'failed' | 'lost' = 'success',
): void {
  api.state.launch(name, 0);
  for (const record of api.state.running(name)) {
    const startedAtNs = wallNs(wallNsOf(record.scheduledAtMs) + BigInt(lateMs) * 1_000_000n);
    api.state.apply({
      type: 'finish',
      nowNs: wallNsOf(api.state.nowMs),
      items: [
        {
          job: record.job,
          stamp: record.stamp,
          node: record.node,
          startedAtNs,
          finishedAtNs: wallNs(startedAtNs + BigInt(tookMs) * 1_000_000n),
          outcome,
          output: new Uint8Array(),
          droppedBytes: 0,
          retryAtMs: api.state.nowMs,
        },
      ],
    });
  }
}

const pass = (ms: number): void => {
  api.state.nowMs = wallMs(api.state.nowMs + ms);
};

describe('run statistics', () => {
  it('count runs per minute, for all jobs together and for each job', () => {
    launch('a', [3, 40]);
    pass(1_000);
    launch('b', [700, 2_000], 'failed');
    pass(MINUTE);
    launch('b', [3, 1], 'lost');
    api.state.run('a');
    pass(1_000);
    api.state.launch('a', 0, []);
    const first = {
      at: '2026-11-21T08:00:00Z',
      launches: 2,
      succeeded: 1,
      failed: 1,
      lost: 0,
      skipped: 0,
      missed: 0,
      late: 0,
      lateness: { count: 2, sum_ms: 703, max_ms: 700, p50_ms: 5, p99_ms: 700 },
      duration: { count: 2, sum_ms: 2_040, max_ms: 2_000, p50_ms: 50, p99_ms: 2_000 },
    };
    const second = {
      at: '2026-11-21T08:01:00Z',
      launches: 1,
      succeeded: 0,
      failed: 0,
      lost: 1,
      skipped: 1,
      missed: 0,
      late: 0,
      lateness: { count: 1, sum_ms: 3, max_ms: 3, p50_ms: 3, p99_ms: 3 },
      duration: { count: 0, sum_ms: 0, max_ms: 0, p50_ms: 0, p99_ms: 0 },
    };
    expect(ask('step=1m').body).toEqual({
      from: '2026-11-21T07:02:00Z',
      to: '2026-11-21T08:02:00Z',
      step_seconds: 60,
      total: {
        at: '2026-11-21T07:02:00Z',
        launches: 3,
        succeeded: 1,
        failed: 1,
        lost: 1,
        skipped: 1,
        missed: 0,
        late: 0,
        lateness: { count: 3, sum_ms: 706, max_ms: 700, p50_ms: 5, p99_ms: 700 },
        duration: first.duration,
      },
      steps: [first, second],
    });
    expect(steps('past=1m')).toEqual([second]);
    expect(steps('job=a').map(({ launches, succeeded, skipped }) => [launches, succeeded, skipped])).toEqual([
      [1, 1, 0],
      [0, 0, 1],
    ]);
    const whole = steps('step=1h&from=2026-11-21T08:00:00Z');
    expect(whole).toHaveLength(1);
    expect(whole[0]).toMatchObject({ launches: 3, succeeded: 1, failed: 1, lost: 1, skipped: 1 });
    expect(steps('to=2026-11-21T08:01:00Z')).toEqual([first]);
    expect(steps('from=2026-11-21T09:01:00%2B01:00')).toEqual([second]);
    expect(steps('from=2026-11-21T09:01:00+01:00')).toEqual([second]);
  });

  it('count retries as executions but not as launches, and count each missed due time', () => {
    api.state.setJob('a', { schedule: '@every 1m', retries: 1 });
    launch('a', [3, 10], 'failed');
    api.state.assignAll();
    for (const record of api.state.running('a')) api.state.finish(record, 'success');
    pass(MINUTE);
    api.state.apply({
      type: 'missed',
      items: [
        {
          name: jobName('a'),
          scheduleRevision: api.state.job('a').scheduleRevision,
          fromMs: wallMs(START + 10_000),
          toMs: api.state.nowMs,
          count: 7,
          reason: 'no leader',
          next: null,
        },
      ],
    });
    expect(
      steps('job=a').map(({ launches, succeeded, failed, missed }) => [launches, succeeded, failed, missed]),
    ).toEqual([
      [1, 1, 1, 0],
      [0, 0, 0, 7],
    ]);
    expect(steps('job=a')[0]?.lateness).toMatchObject({ count: 1 });
  });

  it('are grouped into steps that begin at multiples of the step size', () => {
    for (let at = 0; at < 9; at += 1) {
      launch('a', [1, 1]);
      pass(MINUTE);
    }
    expect(steps('step=5m&from=2026-11-21T08:03:00Z').map(({ at, launches }) => [at, launches])).toEqual([
      ['2026-11-21T08:00:00Z', 5],
      ['2026-11-21T08:05:00Z', 4],
    ]);
  });

  it('are stored for a week for all jobs together, and for a limited number of minutes with runs for each job', () => {
    for (let at = 0; at < limits.statMinutesPerJob + 20; at += 1) {
      launch('a', [1, 1]);
      if (at % 20 === 0) launch('b', [1, 1]);
      pass(2 * MINUTE);
    }
    // The statistics of a job remain when retention deletes its runs.
    api.state.apply({ type: 'prune', items: [{ job: jobName('a'), endedBeforeMs: api.state.nowMs }] });
    expect(api.state.reader.get('jobStats', 'a')).toHaveLength(limits.statMinutesPerJob);
    const day = 'from=2026-11-21T00:00:00Z';
    expect(steps(`${day}&job=a`)).toHaveLength(limits.statMinutesPerJob);
    expect(steps(`${day}&job=a`)[0]?.at).toBe('2026-11-21T08:40:00Z');
    expect(steps(`${day}&job=b`)).toHaveLength(4);
    expect(steps(day)).toHaveLength(limits.statMinutesPerJob + 20);
    // After a week, the ring buffer uses the same slot for another minute.
    const since = api.state.nowMs;
    api.state.nowMs = wallMs(START + runLimits.statMinutes * MINUTE);
    launch('b', [1, 1]);
    expect(steps('step=1h&from=2026-11-21T08:00:00Z')[0]).toMatchObject({
      launches: limits.statMinutesPerJob / 2,
    });
    expect(steps()).toHaveLength(1);
    expect(since).toBeLessThan(api.state.nowMs);
  });

  it('are complete for a period that crosses the end of the ring buffer', () => {
    const end = Math.ceil(START / MINUTE / runLimits.statMinutes) * runLimits.statMinutes;
    for (const minute of [end - 2, end - 1, end, end + 1]) {
      api.state.nowMs = wallMs(minute * MINUTE);
      launch('a', [1, 1]);
    }
    expect(steps()).toHaveLength(4);
    pass(-MINUTE);
    expect(steps()).toHaveLength(3);
  });

  it('statistics of a job are deleted with its history or with the job, but stay in the total', () => {
    launch('a', [1, 1]);
    launch('b', [1, 1]);
    api.send('DELETE', '/v1/jobs/a/executions');
    expect(steps('job=a')).toEqual([]);
    api.send('DELETE', '/v1/jobs/b');
    api.state.setJob('b');
    expect(steps('job=b')).toEqual([]);
    expect(steps()[0]).toMatchObject({ launches: 2, succeeded: 2 });
    pass(1_000);
    launch('a', [1, 1]);
    expect(steps('job=a')).toHaveLength(1);
  });

  it('are the same after the state actor restarts', () => {
    const record = tables.minutes.encode({ ...emptyMinute(29_000_000), launches: 3, skipped: 70_000 });
    expect(tables.minutes.encode(tables.minutes.decode(record))).toEqual(record);
    launch('a', [1_500, 90_000]);
    api.state.restart();
    launch('b', [1, 1]);
    expect(steps()[0]).toMatchObject({ lateness: { count: 2, sum_ms: 1_501 }, duration: { max_ms: 90_000 } });
  });

  it('count a start before the due time as on time', () => {
    launch('a', [-5_000, 10]);
    expect(steps()[0]?.lateness).toEqual({ count: 1, sum_ms: 0, max_ms: 0, p50_ms: 0, p99_ms: 0 });
    const none = emptyMinute(0);
    expect([permilleMs(none.duration, 990), addStats(none, none)]).toEqual([0, none]);
    launch('b', [1, 5_000_000]);
    expect(steps()[0]?.duration).toMatchObject({ max_ms: 5_000_000, p99_ms: 5_000_000 });
  });
});

describe('a query for run statistics', () => {
  const wholeMinutes = 'step must be a duration of whole minutes, such as 5m or 1h, up to 168h';
  it.each([
    ['step=5', wholeMinutes],
    ['step=30s', wholeMinutes],
    ['step=90s', wholeMinutes],
    ['step=0m', wholeMinutes],
    ['step=-5m', wholeMinutes],
    ['step=169h', wholeMinutes],
    ['from=x', 'from must be a time such as 2026-12-24T06:00:00Z'],
    ['to=yesterday', 'to must be a time such as 2026-12-24T06:00:00Z'],
    ['from=2026-11-21T09:00:00Z&to=2026-11-21T09:00:59Z', '`from` must be at least one minute before `to`'],
    ['from=0001-01-01T00:00:00Z', '`from` is too early: statistics are stored for 10080 minutes'],
    ['from=2027-01-01T00:00:00Z', '`from` must be at least one minute before `to`'],
    [
      'from=2026-11-14T08:00:00Z',
      'step must be at least 7m for this period, because a response can have at most 1500 steps',
    ],
  ])('is rejected: %s', (query, message) => {
    expect(ask(query)).toEqual({ status: 400, body: { code: 'query_invalid', message } });
  });

  it.each(['none', 'A', '%00'])('responds 404 for the unknown job %s', (job) => {
    expect(ask(`job=${job}`)).toMatchObject({ status: 404, body: { code: 'job_not_found' } });
  });
});

describe('the successes and failures of each day, as in Dkron', () => {
  const DAY = 1_440 * MINUTE;
  const days = (query: string) => ask(query).body.stats as readonly Record<string, unknown>[];

  it('are kept after their minutes were overwritten', () => {
    launch('a', [0, 10]);
    launch('b', [0, 10], 'failed');
    for (const later of [7, 14]) {
      api.state.nowMs = wallMs(START + later * DAY);
      launch('a', [0, 10], later === 7 ? 'success' : 'lost');
    }
    const found = days('days=15');
    expect(found).toHaveLength(15);
    expect(found.filter((day) => day.success_count !== 0 || day.failed_count !== 0)).toEqual([
      { date: '2026-11-21T00:00:00Z', success_count: 1, failed_count: 1 },
      { date: '2026-11-28T00:00:00Z', success_count: 1, failed_count: 0 },
      { date: '2026-12-05T00:00:00Z', success_count: 0, failed_count: 1 },
    ]);
    expect(days('days=15&job=b')[0]).toMatchObject({ success_count: 0, failed_count: 1 });
    expect(days('days=1')).toEqual(found.slice(-1));
  });

  it.each([
    ['', 30],
    ['days=week', 30],
    ['days=-1', 30],
    ['days=1000', 365],
    ['past=5m', undefined],
  ])('for the query "%s" are %s', (query, length) => {
    expect([days(query)?.length, steps(query)]).toEqual([length, []]);
  });
});

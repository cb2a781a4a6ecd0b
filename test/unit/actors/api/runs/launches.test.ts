import { beforeEach, describe, expect, it } from 'vitest';
import { EPOCH_INSTANT, epoch, jobName, wallMs, wallNs, wallNsOf } from '../../../../../src/common/units.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { runId } from '../../../../../src/state/runs/runs.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { NODE } from '../../../../support/state/state-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const ask = (query: string): { status: number; total: string | null; body: unknown } => {
  const answer = api.send('GET', `/v1/launches?${query}`);
  expect(header(answer, 'Content-Type')).toBe('application/json; charset=utf-8');
  return { status: answer.status, total: header(answer, 'X-Total-Count'), body: JSON.parse(textOf(answer)) };
};

const list = (query: string): Record<string, unknown>[] => {
  const { status, body } = ask(query);
  expect(status).toBe(200);
  return body as Record<string, unknown>[];
};

/** Records `count` missed runs, which were due one second apart. */
function miss(name: string, count = 1): void {
  api.state.nowMs = wallMs(api.state.nowMs + 10_000);
  const { nowMs } = api.state;
  const result = api.state.apply({
    type: 'missed',
    items: [
      {
        name: jobName(name),
        scheduleRevision: api.state.job(name).scheduleRevision,
        fromMs: nowMs,
        toMs: wallMs(nowMs + (count - 1) * 1_000),
        count,
        reason: 'no leader',
        next: null,
      },
    ],
  });
  expect(result.type).toBe('done');
}

/** Skips a run of the job, because the job has expired. */
function skip(name: string): void {
  api.state.nowMs = wallMs(api.state.nowMs + 10_000);
  api.state.setJob(name, { expiresAt: EPOCH_INSTANT });
  api.state.launch(name, 0);
  api.state.setJob(name, { expiresAt: null });
}

/** Starts a run of the job that is then lost. */
function lose(name: string): void {
  api.state.nowMs = wallMs(api.state.nowMs + 10_000);
  api.state.launch(name, 0);
  for (const record of api.state.running(name)) api.state.finish(record, 'lost');
}

/** Starts a run of the job `lateMs` after its due time. */
function delay(name: string, lateMs = 1_001): void {
  api.state.nowMs = wallMs(api.state.nowMs + 10_000);
  const { nowMs } = api.state;
  const { scheduleRevision } = api.state.job(name);
  api.state.apply({
    type: 'launch',
    nowNs: wallNsOf(wallMs(nowMs + lateMs)),
    items: [
      {
        name: jobName(name),
        scheduleRevision,
        scheduledAtMs: nowMs,
        targets: [{ node: NODE, epoch: epoch(1) }],
        next: null,
      },
    ],
  });
}

describe('launches in the API', () => {
  beforeEach(() => {
    api.state.setJob('a');
    api.state.setJob('b');
  });

  it('missed launches are listed for all jobs, newest first', () => {
    miss('a');
    miss('b', 3);
    skip('a');
    expect(ask('state=missed')).toEqual({
      status: 200,
      total: '2',
      body: [
        {
          job: 'b',
          state: 'missed',
          from: '2026-11-21T07:05:20Z',
          to: '2026-11-21T07:05:22Z',
          count: 3,
          reason: 'not launched in time (catchup all, 60s, at most 100)',
          explanation: 'no server started it in time, for example because there was no leader',
        },
        {
          job: 'a',
          state: 'missed',
          from: '2026-11-21T07:05:10Z',
          to: '2026-11-21T07:05:10Z',
          count: 1,
          reason: 'not launched in time (catchup all, 60s, at most 100)',
          explanation: 'no server started it in time, for example because there was no leader',
        },
      ],
    });
  });

  it('skipped launches are listed with the reason', () => {
    skip('b');
    miss('b');
    expect(list('state=skipped')).toEqual([
      {
        job: 'b',
        state: 'skipped',
        from: '2026-11-21T07:05:10Z',
        to: '2026-11-21T07:05:10Z',
        count: 1,
        reason: 'job is expired',
        explanation: 'the job had expired',
      },
    ]);
  });

  it('launches that are held back are listed with the reason, and included in the list of attempts and in the metrics', () => {
    const create = (job: object): void => {
      expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
    };
    create({ name: 'busy', schedule: '@every 1m' });
    create({ name: 'pinned', schedule: '@every 1m', tags: { kind: 'gpu' } });
    create({ name: 'later', schedule: '@every 1h' });
    create({ name: 'over', schedule: '@every 1m', expires_at: '2026-11-21T07:05:30Z' });
    create({ name: 'off', schedule: '@every 1m', disabled: true });
    const reasons = () => list('state=held').map(({ job, reason }) => `${job}: ${reason}`);
    expect(reasons()).toEqual([]);
    api.state.nowMs = wallMs(api.state.nowMs + 62_000);
    expect(reasons()).toEqual([
      'busy: the nodes are busy with jobs that were due earlier',
      'pinned: no running node has the tags kind=gpu',
    ]);
    api.leader = null;
    const reason = 'there has been no leader since 2026-11-21T07:06:02Z';
    const held = { job: 'busy', state: 'held', scheduled_at: '2026-11-21T07:06:00Z', reason };
    expect(list('state=held&job=busy')).toEqual([held]);
    const waiting = JSON.parse(textOf(api.send('GET', '/v1/executions?state=waiting')));
    expect(waiting).toMatchObject([{ job_name: 'busy', state: 'waiting', reason }, { job_name: 'pinned' }]);
    expect(textOf(api.send('GET', '/metrics'))).toMatch(/^carillon_launches_held 2$/m);
    api.leader = NODE;
    api.state.apply({
      type: 'launch',
      nowNs: wallNsOf(api.state.nowMs),
      items: [
        {
          name: jobName('pinned'),
          scheduleRevision: api.state.job('pinned').scheduleRevision,
          scheduledAtMs: wallMs(api.state.nowMs - 2_000),
          targets: [],
          next: null,
          awaitsNode: true,
        },
      ],
    });
    api.state.launch('busy', -2_000);
    api.state.nowMs = wallMs(api.state.nowMs + 5_000);
    expect(reasons()).toEqual(['pinned: waiting for a running node with the tags of the job (catchup)']);
    expect(textOf(api.send('GET', '/metrics'))).toMatch(/^carillon_launches_held 1$/m);
  });

  it.each([
    [{ policy: 'skip' }, 0],
    [{ policy: 'once', window: '1h' }, 1],
    [{ policy: 'all', window: '90s' }, 2],
  ])(
    'launches that are held back show how many of them will still run with the catchup policy %j',
    (catchup, launches) => {
      const body = JSON.stringify({ name: 'often', schedule: '@every 1m', catchup });
      expect(api.send('POST', '/v1/jobs', { body }).status).toBe(201);
      api.state.nowMs = wallMs(api.state.nowMs + 185_000);
      api.leader = null;
      const waiting = JSON.parse(textOf(api.send('GET', '/v1/executions?state=waiting')));
      expect(waiting).toMatchObject([{ job_name: 'often', due_times: 3, launches }]);
    },
  );

  it('missed and skipped launches are listed together, newest first', () => {
    miss('a');
    skip('b');
    miss('b');
    expect(list('').map(({ job, state }) => `${job} ${state}`)).toEqual(['b missed', 'b skipped', 'a missed']);
    expect(ask('_start=1&_end=2')).toMatchObject({ total: '3', body: [{ state: 'skipped' }] });
  });

  it('lost launches are listed with their attempt', () => {
    lose('a');
    api.state.nowMs = wallMs(api.state.nowMs + 10_000);
    api.state.launch('b', 0);
    expect(list('state=lost')).toHaveLength(1);
    api.runToEnd();
    const [attempt] = api.state.attemptsOfJob('a');
    expect(list('state=lost')).toEqual([
      {
        job: 'a',
        state: 'lost',
        execution: `${attempt?.stamp}-n0`,
        run: attempt === undefined ? '' : runId(attempt.runStamp),
        scheduled_at: '2026-11-21T07:05:10Z',
      },
    ]);
    expect(api.send('GET', `/v1/jobs/a/executions/${attempt?.stamp}-n0`).status).toBe(200);
  });

  it('queued launches are listed by due time', () => {
    const launchBoth = (names: readonly string[]): void => {
      api.state.nowMs = wallMs(api.state.nowMs + 10_000);
      for (const name of names) api.state.launch(name, 0, ['n0', 'n1']);
    };
    api.state.setJob('a', { concurrency: 'queue' });
    api.state.setJob('b', { maxExecutions: 1 });
    launchBoth(['b']);
    launchBoth(['a', 'b']);
    launchBoth(['a']);
    const why = 'the job has reached its limit of concurrent attempts (max_executions)';
    const waiting = {
      state: 'queued',
      attempt: 1,
      run: expect.stringMatching(/^[0-9a-z]{12}$/),
      scheduled_at: '2026-11-21T07:05:20Z',
      since: '2026-11-21T07:05:20Z',
    };
    expect(ask('state=queued')).toEqual({
      status: 200,
      total: '4',
      body: [
        {
          ...waiting,
          job: 'b',
          node: 'n1',
          scheduled_at: '2026-11-21T07:05:10Z',
          since: '2026-11-21T07:05:10Z',
          reason: why,
        },
        { ...waiting, job: 'b', node: 'n0', reason: why },
        { ...waiting, job: 'b', node: 'n1', reason: why },
        {
          ...waiting,
          job: 'a',
          scheduled_at: '2026-11-21T07:05:30Z',
          since: '2026-11-21T07:05:30Z',
          reason: 'earlier runs of the job are running or waiting (concurrency queue)',
        },
      ],
    });
    expect([ask('state=queued&job=b').total, list('state=queued&job=b&_start=1&_end=2').length]).toEqual(['3', 1]);
    api.runToEnd();
    expect(ask('state=queued').body).toEqual([]);
  });

  it.each(['missed', 'skipped', 'lost', 'late'])(
    'the list of launches is paginated, for all jobs and for one job: %s',
    (state) => {
      const add = { missed: miss, skipped: skip, lost: lose, late: delay }[state] ?? miss;
      for (const name of ['a', 'b', 'a', 'b', 'a']) add(name);
      const page = (query: string): string => {
        const { status, total, body } = ask(`state=${state}&${query}`);
        return `${status} ${total} ${(body as { job: string }[]).map(({ job }) => job).join('')}`;
      };
      expect(page('')).toBe('200 5 ababa');
      expect(page('_start=&_end=&job=')).toBe('200 5 ababa');
      expect(page('_start=1&_end=3')).toBe('200 5 ba');
      expect(page('_start=4&_end=9')).toBe('200 5 a');
      expect(page('_start=3&_end=1')).toBe('200 5 ');
      expect(page('_start=9')).toBe('200 5 ');
      expect(page('_end=0')).toBe('200 5 ');
      expect(page('job=a')).toBe('200 3 aaa');
      expect(page('job=b&_start=1')).toBe('200 2 b');
      expect(page('job=b&_start=3&_end=1')).toBe('200 2 ');
      const newest = list(`state=${state}&job=a`);
      expect(newest).toEqual(list(`state=${state}`).filter(({ job }) => job === 'a'));
      expect(newest).toHaveLength(3);
    },
  );

  it('late launches are listed, except manual runs and retries', () => {
    delay('a', 1_000);
    delay('a', 1_500);
    expect(list('state=late')).toEqual([
      {
        job: 'a',
        state: 'late',
        execution: expect.stringMatching(/^\d{19}-n0$/),
        run: expect.stringMatching(/^[0-9a-z]{12}$/),
        scheduled_at: '2026-11-21T07:05:20Z',
        started_at: '2026-11-21T07:05:21.5Z',
        late_ms: 1_500,
      },
    ]);
    const running = list('state=late');
    api.send('DELETE', '/v1/jobs/a/executions');
    expect(list('state=late')).toEqual([]);
    for (const record of api.state.running('a')) api.state.finish(record, 'failed');
    api.state.run('a');
    for (const record of api.state.running('a')) api.state.finish(record, 'failed');
    expect(list('state=late')).toEqual(running);
    expect(list('state=late&job=a')).toEqual(running);
  });

  it('the delay of a launch is measured by the clock of the node that ran it', () => {
    delay('a', 5_000);
    delay('b', 100);
    const end = (name: string, afterMs: number): void => {
      const [record] = api.state.running(name);
      if (record === undefined) throw new Error('no execution is running');
      const startedAtNs = wallNs(wallNsOf(record.scheduledAtMs) + BigInt(afterMs) * 1_000_000n);
      api.state.finish({ ...record, startedAtNs }, 'success');
    };
    end('a', 200);
    end('b', 2_000);
    expect(list('state=late').map(({ job, late_ms }) => [job, late_ms])).toEqual([['b', 2_000]]);
    expect(ask('state=late').total).toBe('1');
  });

  it('missed, skipped and lost launches are no longer listed when their job or its history is deleted', () => {
    const totals = (): (string | null)[] => ['missed', 'skipped', 'lost'].map((state) => ask(`state=${state}`).total);
    for (const name of ['a', 'b']) for (const add of [miss, skip, lose]) add(name);
    expect(totals()).toEqual(['2', '2', '2']);
    api.send('DELETE', '/v1/jobs/a/executions');
    expect(ask('state=lost').total).toBe('1');
    api.send('DELETE', '/v1/jobs/a');
    expect(totals()).toEqual(['1', '1', '1']);
    expect(ask('state=lost&job=a').status).toBe(404);
    delay('b');
    expect(ask('state=late').total).toBe('1');
    api.send('DELETE', '/v1/jobs/b');
    expect(totals()).toEqual(['0', '0', '0']);
    for (const record of api.state.running('b')) api.state.finish(record, 'success');
    expect(ask('state=late').total).toBe('0');
  });

  it('missed, skipped and lost launches are listed as long as their records are stored', () => {
    for (let index = 0; index < runLimits.notesPerJob; index += 1) miss('a');
    skip('a');
    skip('a');
    expect([ask('state=missed').total, ask('state=skipped').total]).toEqual([String(runLimits.notesPerJob - 2), '2']);
    for (let index = 0; index < runLimits.attemptsPerJob + 10; index += 1) lose('b');
    const stored = String(api.state.attemptsOfJob('b').length);
    expect(Number(stored)).toBeLessThan(runLimits.attemptsPerJob + 10);
    expect([ask('state=lost').total, ask('state=lost&job=b').total]).toEqual([stored, stored]);
    expect(list('state=lost')).toEqual(list('state=lost&job=b'));
  });
});

describe('a query for launches', () => {
  it.each([
    ['state=Missed', 'state must be one of missed, skipped, held, lost, late, queued'],
    ['state=constructor', 'state must be one of missed, skipped, held, lost, late, queued'],
    ['state=lost&_start=-1', '_start must be a whole number'],
    ['state=missed&job=%zz', "can't decode job=%zz: write % as %25 and ; as %3B"],
    ['state=lost&_end=x', '_end must be a whole number'],
  ])('is rejected: %s', (query, message) => {
    expect(ask(query)).toEqual({ status: 400, total: null, body: { code: 'query_invalid', message } });
  });

  it.each(['none', 'A', '%00', 'a%00b'])('responds 404 for the unknown job %s', (job) => {
    const { status, body } = ask(`state=missed&job=${job}`);
    expect([status, (body as { code: string }).code]).toEqual([404, 'job_not_found']);
  });
});

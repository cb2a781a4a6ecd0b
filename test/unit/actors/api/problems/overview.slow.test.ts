import { beforeEach, describe, expect, it, vi } from 'vitest';
import { problemListLimits } from '../../../../../actors/api/problems/limits.ts';
import { noProblems } from '../../../../../actors/api/problems/problems-json.ts';
import { epoch, instantOfMs, jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import type { SubmittedJob } from '../../../../../src/state/jobs/records.ts';
import { Ledger } from '../../../../../src/state/machine/ledger.ts';
import { stateWrites } from '../../../../../src/state/machine/state-writes.ts';
import { problemLimits } from '../../../../../src/state/problems/limits.ts';
import { openProblems, raisedAlarms } from '../../../../../src/state/problems/problem-reads.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { problemSentence } from '../../../../../src/web/format/problem.ts';
import { detailOf, effectOf } from '../../../../../src/web/pages/problems/words.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { rerunFailedNodes } from '../../../../support/api/failed-nodes.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { finishItem } from '../../../../support/state/state-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

function get(target: string) {
  api.watchProblems();
  return JSON.parse(textOf(api.send('GET', target)));
}

const pass = (ms: number): void => {
  api.state.nowMs = wallMs(api.state.nowMs + ms);
};

function run(name: string, outcome: 'success' | 'failed' | 'lost', output = ''): void {
  pass(10_000);
  api.state.launch(name, 0);
  for (const record of api.state.running(name)) api.state.finish(record, outcome, output);
}

function miss(name: string, count: number): void {
  pass(10_000);
  const { nowMs } = api.state;
  const { scheduleRevision } = api.state.job(name);
  const range = { fromMs: nowMs, toMs: wallMs(nowMs + count - 1), count, reason: 'no leader' };
  api.state.apply({ type: 'missed', items: [{ name: jobName(name), scheduleRevision, ...range, next: null }], nowMs });
}

describe('job problems', () => {
  const states = (): string[] =>
    get('/v1/problems').problems.map((one: Record<string, string>) => `${one.job} ${one.state}`);

  it('failed jobs are listed with the reason and the time, until they succeed', () => {
    for (const name of ['a', 'b', 'c']) api.state.setJob(name);
    run('a', 'success');
    run('a', 'failed', 'exit status 1\nno route\n');
    run('a', 'failed', 'exit status 1\nno route to db-4\n');
    run('b', 'lost');
    run('c', 'failed');
    run('c', 'success');
    const { counts, problems } = get('/v1/problems');
    expect(counts).toEqual({ ...noProblems(), failed: 1, lost: 1 });
    expect(problems).toMatchObject([
      {
        job: 'a',
        state: 'failed',
        failures: 2,
        error: 'exit status 1',
        last_line: 'no route to db-4',
        usual_ms: 5,
        since: '2026-11-21T07:05:20Z',
        at: '2026-11-21T07:05:30.005Z',
      },
      { job: 'b', state: 'lost', failures: 1 },
    ]);
    run('a', 'success');
    run('b', 'success');
    expect(states()).toEqual([]);
  });

  it('a job that has succeeded on one node is listed as partially failed, even if a rerun on the other nodes fails on all of them', () => {
    api.members = ['n1', 'n2'].map((name) => ({ ...testMember, name: nodeName(name) }));
    api.state.setJob('upgrade');
    api.state.run('upgrade', ['n1', 'n2']);
    for (const one of api.state.running('upgrade')) api.state.finish(one, one.node === 'n1' ? 'success' : 'failed');
    for (const outcome of ['failed', 'lost'] as const) {
      rerunFailedNodes(api, 'upgrade');
      const [rerun] = api.state.running('upgrade');
      if (rerun === undefined) throw new Error('the job is not running');
      api.state.finish(rerun, outcome);
      expect(states()).toEqual(['upgrade partially_failed']);
    }
  });

  it('problems count every job with a lost attempt, even if not all of these jobs are listed', () => {
    const names = Array.from({ length: 132 }, (_, index) => `job${index}`);
    for (const name of [...names, 'failed', 'mended']) api.state.setJob(name);
    for (const name of ['mended', ...names]) run(name, 'lost');
    run('mended', 'success');
    run('failed', 'failed');
    expect(get('/v1/problems').counts).toMatchObject({ lost: 132, failed: 1 });
  });

  it('jobs that are due are listed while there is no leader, although nothing can be stored', () => {
    api.send('POST', '/v1/jobs', { body: JSON.stringify({ name: 'a', schedule: '@every 1m' }) });
    api.leader = null;
    pass(62_000);
    expect(titles()).toEqual(['No leader: a']);
    expect(problemSentence(get('/v1/problems').problems[0])).toMatch(
      /^Due since .*, but not started: there has been no/,
    );
  });

  it('problems are returned with the time at which the cluster lost its leader', () => {
    expect(get('/v1/problems').no_leader_since).toBeNull();
    api.leader = null;
    expect(get('/v1/problems').no_leader_since).toBe('2026-11-21T07:05:00Z');
  });

  interface Cause {
    readonly id: string;
    readonly title: string;
    readonly jobs: readonly string[];
    readonly acknowledged: unknown;
  }
  const causes = (): readonly Cause[] => get('/v1/problems').causes;
  const titles = (): string[] => causes().map(({ title, jobs }) => `${title}: ${jobs.join(' ')}`);

  it('problems are grouped by cause, such as an error, an outage or a node', () => {
    for (const name of ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']) api.state.setJob(name);
    run('a', 'failed', 'exit status 1\n07:05:20 a: db-4 refuses connections\n');
    run('b', 'failed', 'exit status 2\n\u001b[31m07:06:31 b: db-4 refuses connections\u001b[0m\n');
    run('c', 'failed', 'exit status 1\n');
    run('d', 'failed', 'exit status 1\n');
    run('e', 'lost');
    run('f', 'lost');
    pass(3_600_000);
    miss('g', 2);
    run('a', 'failed', 'exit status 1\n07:05:20 a: db-4 refuses connections\n');
    pass(3_600_000);
    miss('h', 1);
    pass(600_000);
    miss('g', 1);
    expect(titles()).toEqual([
      'a: db-4 refuses connections: a b',
      'Node n0 went down: f e',
      'Exit code 1: d',
      'Exit code 1: c',
      'No server at 09:16: g',
      'No server at 09:06: h',
      'No server at 08:06: g',
    ]);
  });

  it('a problem contains the job that failed last, an excerpt of its output, and the owners of all affected jobs', () => {
    api.state.setJob('a', { owner: 'Finance' });
    api.state.setJob('b', { owner: 'Platform' });
    run('a', 'success');
    run('a', 'failed', 'exit status 1\n10.0.0.4:5432 failed: Connection refused\nIs it running?\n');
    run('b', 'failed', 'exit status 1\n10.0.0.5:5432 failed: Connection refused\nIs db-5 running?\nbye\n2 errors\n');
    expect(get('/v1/problems')).toMatchObject({
      causes: [
        {
          title: '10.0.0.5:5432 failed: Connection refused',
          job_count: 2,
          running: 0,
          owners: ['Finance', 'Platform'],
          context: ['Is db-5 running?', 'bye'],
          latest: { job: 'b', failures: 1 },
        },
      ],
      open: { causes: 1, jobs: 2 },
    });
  });

  it('problems can be limited to the jobs of an owner, to one cause, or to the problem of a job', () => {
    for (const [name, owner] of Object.entries({ a: 'Finance', b: 'Platform', c: 'Platform' }))
      api.state.setJob(name, { owner });
    for (const name of ['a', 'b']) run(name, 'failed', 'exit status 1\ndisk full\n');
    run('c', 'failed', 'exit status 1\nno route\n');
    const jobsOf = (query: string): unknown => {
      const { problems, counts, open } = get(`/v1/problems?${query}`);
      return [problems.map(({ job }: { job: string }) => job).join(' '), counts.failed, open.jobs];
    };
    expect(jobsOf('owner=Platform')).toEqual(['c b', 2, 2]);
    expect(jobsOf('owner=Nobody')).toEqual(['', 0, 0]);
    const cause = causes().find(({ title }) => title === 'disk full')?.id;
    expect(jobsOf(`cause=${cause}`)).toEqual(['b a', 2, 2]);
    expect(jobsOf(`cause=${cause}&owner=Finance`)).toEqual(['a', 1, 1]);
    expect(jobsOf('job=a')).toEqual(['b a', 2, 2]);
    expect(jobsOf('job=other')).toEqual(['', 0, 0]);
  });

  it('a run that a user has stopped is not a problem, but the previous run may be one', () => {
    for (const name of ['a', 'b']) api.state.setJob(name);
    run('a', 'success');
    run('b', 'failed', 'exit status 1\nno route\n');
    for (const name of ['a', 'b']) {
      pass(10_000);
      api.state.launch(name, 0);
      const [{ stamp, node } = { stamp: 0n, node: '' }] = api.state.running(name);
      api.send('POST', `/v1/jobs/${name}/executions/${stamp}-${node}/stop`);
      for (const record of api.state.running(name)) {
        expect(record.stop).toBe('request');
        api.state.finish(record, 'failed', 'signal: killed\n');
      }
    }
    expect(titles()).toEqual(['no route: b']);
  });

  it('problems include runs that take much longer than usual', () => {
    for (const name of ['a', 'b']) api.state.setJob(name);
    run('a', 'failed', 'exit status 1\nno route\n');
    run('b', 'success');
    pass(10_000);
    for (const name of ['a', 'b']) api.state.launch(name, 0);
    expect(get('/v1/problems')).toMatchObject({
      causes: [{ job_count: 1, running: 1 }],
      problems: [{ job: 'a', running: true }],
      active: { running: 2, slot: 0, retry: 0, previous: 0 },
    });
    pass(61_000);
    expect(titles()).toEqual(['no route: a', 'b is taking longer than usual: b']);
    expect(get('/v1/problems').problems).toMatchObject([{}, { state: 'slow', usual_ms: 5 }]);
  });

  it.each([
    ['an hour if it usually takes a minute', 60_000, 3_600_000, '1 h'],
    ['ten times as long as usual', 720_000, 7_200_000, '2 h'],
  ])('a run raises one alarm when it has taken %s', (_, usualMs, limitMs, limit) => {
    api.state.setJob('a');
    pass(10_000);
    api.state.launch('a', 0);
    pass(usualMs);
    const nowNs = wallNsOf(api.state.nowMs);
    const items = api.state
      .running('a')
      .map((record) => ({ ...finishItem(record, 'success', '', api.state.nowMs), finishedAtNs: nowNs }));
    api.state.apply({ type: 'finish', nowNs, items });
    pass(10_000);
    api.state.launch('a', 0);
    const alarmsAfter = (ms: number) => {
      pass(ms);
      api.watchProblems();
      return raisedAlarms(api.state.reader, jobName('a'));
    };
    expect(alarmsAfter(limitMs - 10_000)).toEqual([]);
    const raised = alarmsAfter(20_000);
    expect(raised).toMatchObject([{ event: 'slow', isUnasked: true, limit }]);
    expect(alarmsAfter(limitMs)).toEqual(raised);
  });

  it('the problem of a run that did not start on all nodes stores the reason as a code', () => {
    api.state.setJob('a', { rollout: { atOnce: 2, stopAfter: null } });
    pass(10_000);
    api.state.launch('a', 0, ['n0', 'n1', 'n2']);
    for (const disabled of [true, false]) {
      api.state.apply({ type: 'setDisabled', nowMs: api.state.nowMs, name: jobName('a'), disabled, next: null });
      for (const record of api.state.running('a').slice(0, 1)) api.state.finish(record, 'success', '');
      api.state.assignAll();
    }
    const error = 'not started on 1 more node, because the job was disabled';
    expect(get('/v1/problems')).toMatchObject({ causes: [{ title: error }], problems: [{ error }] });
    expect(openProblems(api.state.reader)).toMatchObject([{ cause: { values: ['disabled_during_run', '1'] } }]);
  });

  it('listing problems reads no output', () => {
    const names = Array.from({ length: 250 }, (_, index) => `job${index}`);
    for (const name of names) api.state.setJob(name);
    for (const name of names) run(name, 'failed', `exit status 1\nno route for ${name}\n`);
    expect(causes()).toMatchObject([{ job_count: 250, jobs: { length: 100 } }]);
    const reads = vi.spyOn(api.state.reader, 'outputPart');
    run('job7', 'failed', 'exit status 1\nno route for job7\n');
    expect(causes()).toMatchObject([{ job_count: 250 }]);
    expect(reads).not.toHaveBeenCalled();
  });

  it('acknowledged problems are silenced until they affect more jobs or occur again', () => {
    for (const name of ['a', 'b']) api.state.setJob(name);
    run('a', 'failed', 'exit status 1\nno route\n');
    const [{ id } = { id: '' }] = causes();
    const path = `/v1/problems/${id}/acknowledgement`;
    const acknowledge = (body: object): unknown =>
      JSON.parse(textOf(api.send('PUT', path, { body: JSON.stringify(body) })));
    const isQuiet = (): boolean => causes()[0]?.acknowledged !== null;
    expect(acknowledge({ name: 'Mira', note: 'restarts' })).toMatchObject({
      acknowledged: { who: 'Mira', note: 'restarts', at: '2026-11-21T07:05:10Z', until: null },
    });
    run('a', 'failed', 'exit status 1\nno route\n');
    expect(isQuiet()).toBe(true);
    run('b', 'failed', 'exit status 1\nno route\n');
    expect(isQuiet()).toBe(false);
    acknowledge({ until: '2026-11-21T07:06:00Z' });
    expect(isQuiet()).toBe(true);
    pass(60_000);
    expect(isQuiet()).toBe(false);
    acknowledge({});
    for (const name of ['a', 'b']) run(name, 'success');
    expect(causes()).toEqual([]);
    run('a', 'failed', 'exit status 1\nno route\n');
    expect(isQuiet()).toBe(false);
    acknowledge({});
    api.send('DELETE', path);
    expect(isQuiet()).toBe(false);
    // An acknowledgement ends with its problem, even if its time isn't over.
    acknowledge({ until: '2026-11-21T09:00:00Z' });
    run('a', 'success');
    run('a', 'failed', 'exit status 1\nno route\n');
    expect(causes()).toMatchObject([{ id, acknowledged: null }]);
    expect(textOf(api.send('PUT', path, { body: '{"until":"2020-01-01T00:00:00Z"}' }))).toContain(
      'a time in the future',
    );
  });

  it('an acknowledgement ends at a time of day, after a duration, or in the morning', () => {
    api.state.setJob('a');
    run('a', 'failed', 'exit status 1\nno route\n');
    const path = `/v1/problems/${causes()[0]?.id}/acknowledgement`;
    const endOf = (until: string): unknown =>
      JSON.parse(textOf(api.send('PUT', path, { body: JSON.stringify({ until }) }))).acknowledged?.until;
    // It is 07:05:10 in UTC, which is the time zone of the cluster.
    expect(['morning', '06:00', '2h'].map(endOf)).toEqual([
      '2026-11-21T08:00:00Z',
      '2026-11-22T06:00:00Z',
      '2026-11-21T09:05:10Z',
    ]);
    expect(textOf(api.send('PUT', path, { body: '{"until":"soon"}' }))).toContain('such as 06:00, 2h, morning');
  });

  it('a problem stays acknowledged until the job fails for another reason, or succeeds', () => {
    api.state.setJob('a');
    run('a', 'failed', 'exit status 1\nno route\n');
    api.send('PUT', `/v1/problems/${causes()[0]?.id}/acknowledgement`);
    const isQuiet = (): boolean => causes()[0]?.acknowledged !== null;
    run('a', 'failed', 'exit status 1\nno route\n');
    expect(isQuiet()).toBe(true);
    run('a', 'failed', 'exit status 1\ndisk full\n');
    expect([titles(), isQuiet()]).toEqual([['disk full: a'], false]);
    api.send('PUT', `/v1/problems/${causes()[0]?.id}/acknowledgement`);
    api.send('DELETE', `/v1/problems/${causes()[0]?.id}/acknowledgement`);
    expect(isQuiet()).toBe(false);
    api.send('PUT', `/v1/problems/${causes()[0]?.id}/acknowledgement`);
    run('a', 'success');
    run('a', 'failed', 'exit status 1\ndisk full\n');
    expect(isQuiet()).toBe(false);
  });

  it('the title of a killed run is not the last line of its output', () => {
    api.state.setJob('a');
    for (const _ of [1, 2]) run('a', 'failed', 'signal: killed\ncopying file 4711\n');
    const { causes: all, problems } = get('/v1/problems');
    expect(problemSentence(problems[0], all[0])).toMatch(
      /^Failed 2 times in a row since .*: Ended by a signal \(killed\)$/,
    );
  });

  it.each([null, { count: 3, age: null }])(
    'a problem begins with the first failure after the last success, even if that run is no longer stored (retention: %j)',
    (retention) => {
      api.state.setJob('a', { retention });
      run('a', 'success');
      run('a', 'failed');
      const { since } = get('/v1/problems').problems[0];
      for (let failure = 0; failure < runLimits.attemptsPerJob; failure += 1) run('a', 'failed');
      expect(get('/v1/problems').problems[0].since).toBe(since);
    },
  );

  it('problems can only be acknowledged and reopened by an operator of all affected jobs', () => {
    for (const name of ['billing-a', 'billing-b', 'shop-a']) api.state.setJob(name);
    run('billing-a', 'failed', 'exit status 1\nno route\n');
    run('shop-a', 'failed', 'exit status 1\nno route\n');
    run('billing-b', 'failed', 'exit status 1\ndisk full\n');
    const pathOf = (job: string): string =>
      `/v1/problems/${causes().find(({ jobs }) => jobs.includes(job))?.id}/acknowledgement`;
    const [shared, own] = [pathOf('shop-a'), pathOf('billing-b')];
    api.send('PUT', shared);
    const headers = personWithRoles(api, ['viewer', ''], ['operator', 'billing-']);
    for (const method of ['PUT', 'DELETE']) {
      const refused = api.send(method, shared, { headers });
      expect([refused.status, textOf(refused)]).toEqual([403, expect.stringContaining('shop-a')]);
      expect(api.send(method, own, { headers }).status).toBe(200);
    }
    expect(causes().filter(({ acknowledged }) => acknowledged !== null)).toHaveLength(1);
  });

  it('a problem is acknowledged and reopened by a token only for the jobs for which the token is valid', () => {
    for (const name of ['billing-a', 'shop-a']) {
      api.state.setJob(name);
      run(name, 'failed', 'exit status 1\nno route\n');
    }
    const path = `/v1/problems/${causes()[0]?.id}/acknowledgement`;
    const tokens = ['billing-', 'shop-'].map((jobs) => {
      const body = JSON.stringify({ name: jobs, role: 'operator', jobs });
      return JSON.parse(textOf(api.send('POST', '/v1/tokens', { body }))).token;
    });
    const send = (token: string, method: string, target = path) => {
      api.asksForTokens = true;
      const response = api.send(method, target, { headers: { authorization: `Bearer ${token}` } });
      api.asksForTokens = false;
      return response;
    };
    /** Returns the number of open problems that each token sees, and that are seen without a token. */
    const open = (): readonly number[] => [
      ...tokens.map((token) => JSON.parse(textOf(send(token, 'GET', '/v1/problems'))).open.causes),
      get('/v1/problems').open.causes,
    ];
    const [billing] = tokens;
    expect([send(billing, 'PUT').status, open()]).toEqual([200, [0, 1, 1]]);
    expect([send(billing, 'DELETE').status, open()]).toEqual([200, [1, 1, 1]]);
    expect([api.send('PUT', path).status, open()]).toEqual([200, [0, 0, 0]]);
    expect([send(billing, 'DELETE').status, open()]).toEqual([200, [1, 0, 0]]);
    expect([send(billing, 'DELETE').status, open()]).toEqual([404, [1, 0, 0]]);
    expect([send(billing, 'PUT').status, open()]).toEqual([200, [0, 0, 0]]);
    expect([api.send('DELETE', path).status, open()]).toEqual([200, [1, 1, 1]]);
  });

  it('a problem can be acknowledged by a team even if other teams have more jobs that never run than are listed', () => {
    const tags = { role: 'gpu' };
    for (let index = 0; index <= problemListLimits.listedProblemJobs; index += 1)
      api.state.setJob(`gpu${index}`, { tags });
    api.state.setJob('payments-a', { tags: { role: 'typo' } });
    api.watchProblems();
    const headers = personWithRoles(api, ['operator', 'payments-']);
    const [cause] = JSON.parse(textOf(api.send('GET', '/v1/problems', { headers }))).causes;
    expect(api.send('PUT', `/v1/problems/${cause.id}/acknowledgement`, { headers }).status).toBe(200);
  });

  it('a problem stays acknowledged if the same job fails again many times, but not if a different job fails too', () => {
    for (const name of ['a', 'b', 'c']) api.state.setJob(name);
    for (const name of ['a', 'b']) {
      run(name, 'success');
      run(name, 'failed', 'exit status 1\nno route\n');
    }
    api.send('PUT', `/v1/problems/${causes()[0]?.id}/acknowledgement`);
    for (let count = 0; count <= runLimits.attemptsPerJob; count += 1) run('a', 'failed', 'exit status 1\nno route\n');
    run('b', 'success');
    expect(causes()).toMatchObject([{ job_count: 1, acknowledged: { note: '' } }]);
    run('c', 'failed', 'exit status 1\nno route\n');
    expect(causes()).toMatchObject([{ job_count: 2, acknowledged: null }]);
  });

  it('problems are returned in pages, with the email addresses of the owners if a single cause is requested', () => {
    for (const name of ['a', 'b', 'c']) api.state.setJob(name, { owner: 'Finance', ownerEmail: 'f@shop.example' });
    for (const name of ['a', 'b', 'c']) run(name, 'failed', `exit status 1\nno route\n`);
    const [{ id } = { id: '' }] = causes();
    const part = get(`/v1/problems?cause=${id}&_start=1&_end=2`);
    expect(part.problems.map(({ job }: { job: string }) => job)).toEqual(['b']);
    expect(part.causes).toMatchObject([{ job_count: 3, emails: ['f@shop.example'] }]);
    expect(get('/v1/problems?_end=0')).toMatchObject({ problems: [], causes: [], open: { causes: 1, jobs: 3 } });
    expect(textOf(api.send('GET', '/v1/problems?_end=x'))).toContain('_end must be a whole number');
  });

  it('problems count all affected jobs, even if there are too many to list them', () => {
    const count = problemLimits.listedProblems + 1;
    for (let index = 0; index < count; index += 1)
      api.state.setJob(`gpu${index}`, { schedule: '@daily', tags: { role: 'gpu' } });
    expect(get('/v1/problems')).toMatchObject({ problems: { length: count - 1 }, open: { causes: 1, jobs: count } });
  });

  it('problems of a team include its jobs that can never run, even if other teams have too many such jobs to list', () => {
    const tags = { role: 'gpu' };
    for (let index = 0; index <= problemListLimits.listedProblemJobs; index += 1)
      api.state.setJob(`gpu${index}`, { tags });
    api.state.setJob('payments-a', { tags: { role: 'typo' }, owner: 'payments' });
    const expected = { counts: { never_runs: 1 }, problems: [{ job: 'payments-a' }] };
    expect(get('/v1/problems?owner=payments')).toMatchObject(expected);
    const headers = personWithRoles(api, ['viewer', 'payments-']);
    expect(JSON.parse(textOf(api.send('GET', '/v1/problems', { headers })))).toMatchObject(expected);
  });

  it('problems are found by reading the tags of each node once, even if many jobs have different tags', () => {
    let reads = 0;
    const countReads = (): number => {
      reads = 0;
      get('/v1/problems');
      return reads;
    };
    const tags = () => {
      reads += 1;
      return testMember.tags;
    };
    api.members = [Object.defineProperty({ ...testMember }, 'tags', { get: tags })];
    api.state.setJob('first', { tags: { node: 'host-0' } });
    const readsForOneJob = countReads();
    for (let host = 1; host <= 20; host += 1) api.state.setJob(`job${host}`, { tags: { node: `host-${host}` } });
    expect(countReads()).toBeLessThanOrEqual(readsForOneJob);
  });

  it('a failed job is counted only once if there is also no node that could run it', () => {
    const names = Array.from({ length: problemLimits.listedProblems + 20 }, (_, index) => `gpu${index}`);
    for (const name of names) api.state.setJob(name, { tags: { role: 'gpu' } });
    for (const name of names) run(name, 'failed');
    const { counts, open } = get('/v1/problems');
    expect([counts.failed, counts.never_runs, open.jobs]).toEqual([names.length, 0, names.length]);
  });

  it('a problem has a short title if a job has exceeded a limit', () => {
    for (const name of ['a', 'b']) api.state.setJob(name);
    const exceeded = (what: string): string => `signal: killed\nbatch 1\nshell: Job 'a' ${what}. Job was killed\n`;
    run('a', 'failed', exceeded('execution time exceeding defined timeout 10m0s'));
    run('b', 'failed', exceeded('memory usage (9 bytes) exceeding defined limit (8 bytes)'));
    expect(titles()).toEqual(['Memory limit exceeded: b', 'Timed out after 10 min: a']);
    expect(causes()[1]).toMatchObject({ context: ['batch 1'] });
  });

  it('each node shows how many of its latest runs have failed', () => {
    api.state.setJob('a');
    for (const outcome of ['success', 'failed', 'lost', 'success'] as const) run('a', outcome);
    expect(get('/v1/load?recent')).toMatchObject([{ node: 'n0', recent: { ended: 4, failed: 2 } }]);
    expect(get('/v1/load')[0].recent).toBeUndefined();
  });

  it('job problems are not reported for disabled jobs', () => {
    api.state.setJob('a');
    run('a', 'failed');
    api.send('POST', '/v1/jobs/a/toggle');
    api.state.setJob('b', { disabled: true, tags: { role: 'gpu' } });
    expect(states()).toEqual([]);
  });

  it('problems include each job that missed a due time once, until the job runs', () => {
    api.state.setJob('a');
    miss('a', 3);
    miss('a', 2);
    expect(get('/v1/problems').problems).toEqual([
      {
        job: 'a',
        state: 'missed',
        at: '2026-11-21T07:05:20.001Z',
        scheduled_at: '2026-11-21T07:05:20.001Z',
        since: '2026-11-21T07:05:10Z',
        count: 5,
        error: 'not launched in time (catchup all, 60s, at most 100)',
        explanation: 'no server started it in time, for example because there was no leader',
      },
    ]);
    run('a', 'success');
    expect(states()).toEqual([]);
    pass(25 * 3_600_000);
    miss('a', 1);
    pass(25 * 3_600_000);
    expect(states()).toEqual(['a missed']);
  });

  it('a job that misses runs has one problem since the first one after its last success, however many are stored', () => {
    api.state.setJob('a', { schedule: '@every 10s' });
    miss('a', 1);
    run('a', 'success');
    const firstMs = api.state.nowMs + 10_000;
    for (let count = 0; count < runLimits.notesPerJob + 10; count += 1) miss('a', 1);
    const since = new Date(firstMs).toISOString().replace('.000', '');
    expect(get('/v1/problems').problems).toMatchObject([{ state: 'missed', since, count: runLimits.notesPerJob + 10 }]);
    // The next due time has passed, and nothing has started.
    create({ name: 'a', schedule: '@every 1m' });
    pass(71_000);
    expect(get('/v1/problems').problems).toMatchObject([{ state: 'late', late_ms: 11_000 }]);
  });

  it('problems include late starts, until the next run starts on time', () => {
    api.state.setJob('a');
    pass(10_000);
    api.state.launch('a', 0);
    const [record] = api.state.running('a');
    if (record === undefined) throw new Error('an execution should be running');
    const startedAtNs = (record.startedAtNs + 48_000_000_000n) as typeof record.startedAtNs;
    api.state.finish({ ...record, startedAtNs }, 'success');
    expect(get('/v1/problems').problems).toMatchObject([{ job: 'a', state: 'late', late_ms: 48_000, node: 'n0' }]);
    expect(titles()).toEqual(['Late starts on n0: a']);
    run('a', 'success');
    expect(states()).toEqual([]);
  });

  it('late starts after an outage belong to the outage', () => {
    for (const name of ['a', 'b']) api.state.setJob(name);
    miss('a', 1);
    pass(10_000);
    api.state.launch('b', 0, ['n0'], -18_000);
    expect(states()).toEqual(['a missed', 'b late']);
    expect(causes()).toMatchObject([{ title: 'No server at 07:05', jobs: ['b', 'a'], started_late: 1 }]);
    expect(effectOf(get('/v1/problems').causes[0]).words).toBe(
      '1 job missed a run or was interrupted, 1 started late, 1 running now',
    );
    for (const record of api.state.running('b')) api.state.finish(record, 'success');
    run('a', 'success');
    expect(causes()).toEqual([]);
  });

  it('a late start on some nodes of a run is no problem if the run began on time, as in a rollout', () => {
    api.state.setJob('a');
    pass(10_000);
    api.state.launch('a', 0, ['n0', 'n1']);
    const [first, second] = api.state.running('a');
    if (first === undefined || second === undefined) throw new Error('two executions should be running');
    api.state.finish(first, 'success');
    const startedAtNs = (second.startedAtNs + 48_000_000_000n) as typeof second.startedAtNs;
    api.state.finish({ ...second, startedAtNs }, 'success');
    expect(states()).toEqual([]);
  });

  it('a run that had to wait for its pool is a problem of the pool, not of its node', () => {
    api.state.apply({ type: 'setPool', name: 'disk', size: 1 });
    for (const name of ['a', 'b'])
      create({ name, schedule: '@daily', pool: 'disk', notify: { on: ['late'], to: ['webhook:http://127.0.0.1/'] } });
    pass(10_000);
    for (const name of ['a', 'b']) api.state.launch(name, 0);
    pass(30_000);
    for (const record of api.state.running('a')) api.state.finish(record, 'success');
    api.state.assignAll();
    for (const record of api.state.running('b')) api.state.finish(record, 'success');
    expect(titles()).toEqual(['Late starts, because the pool disk was full: b']);
  });

  const create = (job: object): void => {
    expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
  };

  it('jobs of a burst that the leader is launching are only a problem after five minutes', () => {
    const names = Array.from({ length: 120 }, (_, index) => `customer-${index}`);
    for (const name of names) create({ name, schedule: '@every 1h' });
    api.state.setJob('first');
    pass(3_600_000);
    run('first', 'success');
    pass(30_000);
    expect(titles()).toEqual([]);
    pass(300_000);
    expect(get('/v1/problems').counts).toMatchObject({ late: 120 });
  });

  it('problems include runs that are due but have not started, whatever the reason is', () => {
    create({ name: 'a', schedule: '@every 1m' });
    create({ name: 'b', schedule: '@every 1m' });
    run('b', 'failed');
    expect(titles()).toEqual(['Error no longer stored: b']);
    create({ name: 'b', schedule: '@every 60s' });
    pass(71_500);
    expect(titles()).toEqual(['The nodes are busy with jobs that were due earlier: b a', 'Error no longer stored: b']);
    pass(60_000);
    expect(get('/v1/problems').problems).toMatchObject([
      { job: 'b', state: 'late' },
      { job: 'a', state: 'late', since: '2026-11-21T07:06:00Z', error: expect.stringContaining('n0 has a problem') },
    ]);
    expect(problemSentence(get('/v1/problems').problems[0])).toMatch(
      /^Due since .*, but not started: the nodes are busy/,
    );
    for (const name of ['a', 'b']) {
      api.state.launch(name, 0);
      const [record] = api.state.running(name);
      if (record === undefined) throw new Error('an execution should be running');
      api.state.finish(record, 'success');
    }
    expect(states()).toEqual([]);
  });

  it('problems include jobs that are always skipped, but not those that skip a few runs as intended', () => {
    api.state.setJob('asks', { params: [{ name: 'day', required: true, default: null, choices: null, help: null }] });
    api.state.setJob('blocked', { concurrency: 'forbid' });
    const seen = [1, 2, 3, 4].map(() => {
      pass(60_000);
      for (const name of ['asks', 'blocked']) api.state.launch(name, 0);
      return states().includes('blocked missed');
    });
    expect(seen).toEqual([false, false, false, true]);
    expect(titles().sort()).toEqual([
      'The parameter day is required and has no default: asks',
      'The previous run was still active: blocked',
    ]);
    expect(textOf(api.send('GET', '/metrics'))).toMatch(/^carillon_launches_held 2$/m);
  });

  it('problems include jobs that were disabled because of an internal error, until they are enabled', () => {
    api.state.setJob('a');
    const ledger = new Ledger(api.state.reader);
    ledger.putJob({ ...api.state.job('a'), openRuns: -1 });
    api.state.store.publish(stateWrites(ledger.drain(), api.state.reader.appliedIndex()));
    api.state.restart();
    expect(titles()).toEqual(['Disabled because of an internal error: a']);
    expect(get('/v1/problems').problems).toMatchObject([{ error: expect.stringContaining('openLaunches') }]);
    const { nowMs } = api.state;
    api.state.apply({
      type: 'setDisabled',
      nowMs,
      name: jobName('a'),
      disabled: false,
      next: instantOfMs(wallMs(nowMs + 10_000)),
    });
    expect(titles()).toEqual([]);
  });

  it('problems include jobs that no running node can run, and jobs that are never due', () => {
    const jobs: Record<string, Partial<SubmittedJob>> = {
      gpu: { tags: { role: 'gpu', zone: 'a:1' } },
      none: { tags: { server: 'true:0' } },
      fits: { tags: { server: 'true:1' } },
      manual: { schedule: '@manually' },
      child: { schedule: '', parentJob: 'fits' },
    };
    for (const [name, fields] of Object.entries(jobs)) api.state.setJob(name, fields);
    const never = { name: 'never', schedule: '0 0 0 30 2 *' };
    expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(never) }).status).toBe(201);
    const expired = { name: 'expired', schedule: '0 0 3 * * *', expires_at: '2020-01-01T00:00:00Z' };
    expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(expired) }).status).toBe(201);
    expect(get('/v1/problems').problems).toMatchObject([
      { job: 'expired', state: 'never_runs', error: 'it expired before its first run' },
      { job: 'gpu', state: 'never_runs', error: 'no running node has the tags role=gpu and zone=a' },
      { job: 'never', state: 'never_runs', error: 'its schedule has no future due times' },
      { job: 'none', state: 'never_runs', error: 'the tags of the job request 0 nodes' },
    ]);
    api.members = [testMember, { ...testMember, tags: { role: 'gpu', zone: 'a', region: 'other' } }];
    expect(states()).toContain('gpu never_runs');
    api.members = [testMember, { ...testMember, tags: { role: 'gpu', zone: 'a' } }];
    expect(states()).toEqual(['expired never_runs', 'never never_runs', 'none never_runs']);
    api.members = [{ ...testMember, status: 'failed' }];
    expect(states()).toContain('fits never_runs');
  });

  it('a node that has announced its restart is only missing when that time is over', () => {
    api.state.setJob('backup', { tags: { node: testMember.name } });
    const untilMs = wallMs(api.state.nowMs + 300_000);
    api.state.apply({ type: 'recordHandover', node: testMember.name, epoch: epoch(1), untilMs });
    api.members = [{ ...testMember, status: 'left' }];
    expect(states()).toEqual([]);
    pass(300_000);
    expect(states()).toEqual(['backup never_runs']);
  });

  it('a job that is running or waiting for a retry needs no further due time', () => {
    const at = new Date(api.state.nowMs + 1_000).toISOString();
    const job = { name: 'once', schedule: `@at ${at}`, retries: 1 };
    expect(api.send('POST', '/v1/jobs', { body: JSON.stringify(job) }).status).toBe(201);
    pass(1_000);
    api.state.launch('once', 0);
    expect(states()).toEqual([]);
    const [record] = api.state.running('once');
    if (record === undefined) throw new Error('once is not running');
    api.state.finish(record, 'failed');
    expect(states()).toEqual([]);
  });

  it('problems show which tags no running node has, in the title and in the web UI', () => {
    api.state.setJob('gpu', { tags: { role: 'gpu', zone: 'a:1' } });
    expect(titles()).toEqual(['No node matches role=gpu and zone=a: gpu']);
    expect(detailOf(get('/v1/problems').problems[0])).toBe('no running node has the tags role=gpu and zone=a');
  });
});

describe('the load of nodes', () => {
  it('the load of a node includes running and waiting attempts', () => {
    for (const name of ['a', 'b']) api.state.setJob(name);
    pass(10_000);
    api.state.launch('a', 0, ['n0', 'n1']);
    api.state.launch('b', 0, ['n1']);
    const since = '2026-11-21T07:05:10Z';
    expect(get('/v1/load')).toEqual([
      { node: 'n0', running: 1, waiting: 0, jobs: ['a'], status_since: since, started_at: null },
      { node: 'n1', running: 2, waiting: 0, jobs: ['a', 'b'], status_since: since, started_at: null },
    ]);
  });
});

describe('the forecast of due jobs', () => {
  it('the forecast counts the due times in each minute of the next 24 hours', () => {
    const jobs: Record<string, Partial<SubmittedJob>> = {
      hourly: { schedule: '0 0 * * * *', timezone: 'Asia/Kolkata' },
      twice: { schedule: '0,30 10 9 * * *', timezone: 'UTC' },
      every: { schedule: '@every 6h' },
      off: { schedule: '0 0 * * * *', disabled: true },
      child: { schedule: '', parentJob: 'hourly' },
      later: { schedule: '0 11 * * * *', timezone: 'UTC', startsAt: [Date.UTC(2026, 10, 22, 5) / 1_000, 0] },
      over: { schedule: '0 11 * * * *', timezone: 'UTC', expiresAt: [Date.UTC(2026, 10, 21, 8) / 1_000, 0] },
    };
    for (const [name, fields] of Object.entries(jobs)) api.state.setJob(name, fields);
    const { from, due } = get('/v1/forecast');
    expect([from, due.length]).toEqual(['2026-11-21T07:05:00Z', 1_440]);
    const at = (hour: number, minute: number): number => due[((hour - 7 + 24) % 24) * 60 + minute - 5];
    // The hourly job is due at minute 30 in UTC, because the time in Kolkata is UTC+05:30.
    expect([at(7, 30), at(8, 0), at(9, 10), at(13, 5), at(4, 11), at(5, 11), at(7, 11)]).toEqual([1, 0, 2, 1, 0, 1, 1]);
    expect(get('/v1/due?at=2026-11-21T07:30:59Z')).toEqual(['hourly']);
    expect(get('/v1/due?at=2026-11-21T13:05:00Z')).toEqual(['every']);
    expect(get('/v1/due?at=2026-11-21T08:00:00Z')).toEqual([]);
    expect(due.reduce((sum: number, count: number) => sum + count)).toBe(24 + 2 + 4 + 2 + 1);
  });

  it('the forecast leaves out jobs while they are paused after failures', () => {
    api.state.adoptRules();
    // Jobs whose schedules contain `H` are counted one by one, and all others by schedule.
    for (const [name, schedule] of [
      ['fixed', '0 0 * * * *'],
      ['named', '0 H * * * *'],
      ['healthy', '0 0 * * * *'],
    ] as const)
      api.state.setJob(name, { schedule, pauseAfterFailures: 1 });
    const dueJobs = (): readonly string[] => {
      const names: readonly string[] = get('/v1/forecast').due.flatMap((count: number, minute: number) =>
        count === 0 ? [] : get(`/v1/due?at=${new Date(api.state.nowMs + minute * 60_000).toISOString()}`),
      );
      return [...new Set(names)].sort();
    };
    expect(dueJobs()).toEqual(['fixed', 'healthy', 'named']);
    for (const name of ['fixed', 'named']) {
      api.state.run(name);
      for (const record of api.state.running(name)) api.state.finish(record, 'failed');
    }
    expect(dueJobs()).toEqual(['healthy']);
    expect(api.send('POST', '/v1/jobs/fixed/resume').status).toBe(200);
    expect(dueJobs()).toEqual(['fixed', 'healthy']);
  });

  it('the forecast includes jobs whose schedule contains `H`, which stands for a minute that depends on the job name', () => {
    for (const name of ['a', 'b', 'c']) api.state.setJob(name, { schedule: '0 H * * * *' });
    const { due } = get('/v1/forecast');
    const names = Array.from({ length: 60 }, (_, minute) =>
      due[minute] === 0 ? [] : get(`/v1/due?at=${new Date(api.state.nowMs + minute * 60_000).toISOString()}`),
    );
    expect(names.map((each) => each.length)).toEqual(due.slice(0, 60));
    expect(names.flat().sort()).toEqual(['a', 'b', 'c']);
  });

  it('the forecast is recomputed when the days of a calendar have changed', () => {
    const set = (days: object): void => {
      expect(api.send('PUT', '/v1/calendars/closed', { body: JSON.stringify({ days }) }).status).toBe(200);
    };
    set({ '2026-12-25': 'Christmas' });
    api.state.setJob('hourly', { schedule: '0 0 * * * *', calendars: { except: ['closed'], only: [] } });
    const total = (): number => get('/v1/forecast').due.reduce((sum: number, due: number) => sum + due);
    expect(total()).toBe(24);
    set({ '2026-11-22': 'Inventory' });
    expect(total()).toBe(16);
  });

  it('the forecast is recomputed after a minute, and when a schedule has changed', () => {
    api.state.setJob('often', { schedule: '@every 1m' });
    expect(get('/v1/forecast').due[0]).toBe(1);
    api.state.setJob('often', { schedule: '@every 10s' });
    expect(get('/v1/forecast').due[0]).toBe(6);
    pass(60_000);
    expect(get('/v1/forecast').from).toBe('2026-11-21T07:06:00Z');
    expect(get('/v1/forecast').due).toEqual(Array.from({ length: 1_440 }, () => 6));
  });
});

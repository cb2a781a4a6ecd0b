import { inspect } from 'node:util';
import { beforeEach, expect, it } from 'vitest';
import { jobName, nodeName, wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { jobLimits } from '../../../../../src/state/jobs/limits.ts';
import { outboundTag, shortLivedTag, uploadErrorTag } from '../../../../../src/state/nodes/targets.ts';
import { limits } from '../../../../../src/state/problems/problem-ledger.ts';
import { jobState } from '../../../../../src/web/format/job-state.ts';
import { effectOf, relapseOf, runbookLabel, statusOf } from '../../../../../src/web/pages/problems/words.ts';
import { ApiHarness, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';
import { changeLimits } from '../../../../support/changed-limits.ts';
import { registering } from '../../../../support/state/outbound.ts';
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

function run(name: string, outcome: 'success' | 'failed' | 'lost', line = 'db-4 refused connections'): void {
  pass(10_000);
  api.state.launch(name, 0);
  for (const record of api.state.running(name)) api.state.finish(record, outcome, `exit status 1\n${line}\n`);
}

const onlyId = (): string => {
  const { causes, nodes } = get('/v1/problems');
  expect(causes.length + nodes.length).toBe(1);
  return [...causes, ...nodes][0].id;
};
const acknowledge = (id: string, body: object = {}) =>
  api.send('PUT', `/v1/problems/${id}/acknowledgement`, { body: JSON.stringify(body) });

it('the page of a problem has its jobs, log, blocked jobs, runbook and actions, also after its end', () => {
  api.state.setJob('extract', {
    owner: 'Data',
    metadata: { runbook: 'https://wiki/db' },
    retention: { count: 1, age: null },
  });
  api.state.setJob('load', { schedule: '', parentJob: 'extract' });
  api.state.setJob('report', { schedule: '', parentJob: 'load' });
  for (const _ of [1, 2, 3]) run('extract', 'failed');
  const id = onlyId();
  acknowledge(id, { name: 'Mira', note: 'restarts' });
  expect(get(`/v1/problems/${id}`)).toMatchObject({
    kind: 'failure',
    title: 'db-4 refused connections',
    opened_at: '2026-11-21T07:05:10Z',
    resolved_at: null,
    acknowledged: { who: 'Mira' },
    cause: { id, job_count: 1 },
    runs: { failed: 3, missed: 0, late: 0 },
    log: { job: 'extract', lines: ['exit status 1', 'db-4 refused connections'] },
    jobs: [
      {
        problem: { job: 'extract', failures: 3, since: '2026-11-21T07:05:10Z' },
        owner: 'Data',
        end: null,
        runs: { length: 3 },
      },
    ],
    blocked: [
      { job: 'load', after: 'extract' },
      { job: 'report', after: 'load' },
    ],
    runbooks: [{ runbook: 'https://wiki/db', jobs: ['extract'] }],
  });
  const [{ run: stop }] = get('/v1/problems').causes[0].blocked;
  expect(get(`/v1/runs/${stop}/chain`).runs.map(({ job }: { job: string }) => job)).toEqual([
    'extract',
    'load',
    'report',
  ]);
  run('extract', 'success');
  expect(get(`/v1/problems/${id}`)).toMatchObject({
    resolved_at: expect.stringContaining('07:05:40'),
    acknowledged: null,
    cause: null,
    log: { lines: ['exit status 1', 'db-4 refused connections'] },
    jobs: [{ end: { how: 'succeeded' } }],
    blocked: [],
    actions: [{ by: 'Mira', text: 'Acknowledged the problem: restarts' }, { text: 'The problem was resolved' }],
  });
  expect(get('/v1/resolved-problems')).toMatchObject([{ id, job: 'extract' }]);
  expect(acknowledge(id).status).toBe(404);
});

it('a relapse soon after the end is the same problem, and a later one is a new problem', () => {
  api.state.setJob('a');
  const failAfter = (pauseMs: number): string => {
    run('a', 'success');
    pass(pauseMs);
    run('a', 'failed');
    return onlyId();
  };
  const first = failAfter(0);
  expect(failAfter(9 * 60_000)).toBe(first);
  expect(failAfter(limits.relapseMs)).not.toBe(first);
});

it('an acknowledged job that fails with a new error has the same problem, with the new error and no acknowledgement', () => {
  api.state.setJob('a');
  run('a', 'failed');
  const id = onlyId();
  acknowledge(id, { note: 'restarts', until: '1h' });
  run('a', 'failed', 'disk full');
  expect(get('/v1/problems').causes).toMatchObject([
    {
      id,
      title: 'disk full',
      since: '2026-11-21T07:05:10Z',
      acknowledged: null,
    },
  ]);
});

it('a user only sees the problems, and the parts of them, that concern their jobs', () => {
  for (const name of ['billing-a', 'shop-a', 'shop-b']) api.state.setJob(name);
  run('shop-b', 'failed', 'secret error');
  const foreign = onlyId();
  for (const name of ['billing-a', 'shop-a']) run(name, 'failed');
  const shared = get('/v1/problems?job=billing-a').causes[0].id;
  const headers = personWithRoles(api, ['viewer', 'billing-']);
  expect(api.send('GET', `/v1/problems/${foreign}`, { headers }).status).toBe(404);
  const text = textOf(api.send('GET', `/v1/problems/${shared}`, { headers }));
  expect([text.includes('billing-a'), text.includes('shop-')]).toEqual([true, false]);
  expect(api.send('GET', `/v1/problems/${'x'.repeat(3_000)}`).status).toBe(404);
});

it('the title of a shared problem is a line of a job that the user may see', () => {
  for (const team of ['shop', 'payroll']) {
    api.state.setJob(`${team}-a`);
    run(`${team}-a`, 'failed', `could not connect to db-4:5432 as ${team}/EXAMPLE: connection refused`);
  }
  const [id, headers] = [onlyId(), personWithRoles(api, ['viewer', 'shop-'])];
  const teamsIn = (path: string): unknown => [
    ...new Set(textOf(api.send('GET', path, { headers })).match(/shop\/EXAMPLE|payroll/g)),
  ];
  expect(['/v1/problems', `/v1/problems/${id}`].map(teamsIn)).toEqual([['shop/EXAMPLE'], ['shop/EXAMPLE']]);
  for (const name of ['shop-a', 'payroll-a']) run(name, 'success');
  expect(['/v1/resolved-problems', `/v1/problems/${id}`].map(teamsIn)).toEqual([['shop/EXAMPLE'], ['shop/EXAMPLE']]);
});

it.each(['shop', 'payroll'])(
  '`why` and the summary of the team %s only quote its own line of a shared problem',
  (own) => {
    for (const team of ['shop', 'payroll']) {
      api.state.setJob(`${team}-a`, { owner: team, schedule: '@manually' });
      run(`${team}-a`, 'failed', `could not connect to db-4:5432 as ${team}/EXAMPLE: connection refused`);
    }
    const loginsIn = (value: unknown): unknown => [...new Set(JSON.stringify(value).match(/\w+\/EXAMPLE/g))];
    expect.soft(loginsIn(get(`/v1/jobs/${own}-a/why`).problem)).toEqual([`${own}/EXAMPLE`]);
    api.send('PUT', '/v1/summaries/night', { body: JSON.stringify({ at: '07:30', to: ['a@b.c'], owner: own }) });
    api.send('POST', '/v1/summaries/night/send');
    expect(loginsIn(api.summaries)).toEqual([`${own}/EXAMPLE`]);
  },
);

it.each([
  ['an hour', 1, null, 60],
  ['ten times as long as usual', 20, null, 200],
  ['never, if the job has `slow_after`', 1, '9h', null],
])('a run gets one alarm because it seems to hang: after %s', (_, usualMinutes, slowAfter, afterMinutes) => {
  api.state.setJob('a', { notify: { on: ['failure'], to: ['mail:a@b.c'], slowAfter } });
  pass(1_000);
  api.state.launch('a', 0);
  pass(usualMinutes * 60_000);
  const nowNs = wallNsOf(api.state.nowMs);
  const ended = api.state.running('a').map((one) => finishItem(one, 'success', '', api.state.nowMs));
  api.state.apply({ type: 'finish', nowNs, items: ended.map((item) => ({ ...item, finishedAtNs: nowNs })) });
  api.state.launch('a', 0);
  const counts = [(afterMinutes ?? 60) - 1, 2, 60].map((minutes) => {
    pass(minutes * 60_000);
    api.watchProblems();
    return api.state.changesOf('jobEvent').filter(({ event }) => event.type === 'slow').length;
  });
  expect(counts).toEqual(afterMinutes === null ? [0, 0, 0] : [0, 1, 1]);
});

it('a first run gets an alarm after a day, because it has no usual duration', () => {
  api.state.setJob('a');
  api.state.launch('a', 1_000);
  const counts = [23, 2, 48].map((hours) => {
    pass(hours * 3_600_000);
    api.watchProblems();
    return api.state.changesOf('jobEvent').filter(({ event }) => event.type === 'slow').length;
  });
  expect(counts).toEqual([0, 1, 1]);
});

it.each([true, false])('a dead host is only removed after a day if it is short-lived: %s', (isShortLived) => {
  const { state } = api;
  const name = nodeName('web1');
  for (const command of registering(state.nowMs, isShortLived)) state.apply(command);
  state.apply({
    type: 'changeAgentSessions',
    nowMs: state.nowMs,
    changes: [{ type: 'end', name, after: '5e55', how: 'lost' }],
  });
  const tags = { [outboundTag]: 'true', ...(isShortLived && { [shortLivedTag]: 'true' }) };
  api.members = [testMember, { ...testMember, name, tags, status: 'failed' }];
  const counts = [23, 2].map((hours) => {
    pass(hours * 3_600_000);
    api.watchProblems();
    return state.reader.list('outboundAgents').length;
  });
  expect(counts).toEqual([1, isShortLived ? 0 : 1]);
});

const gpuNode = { ...testMember, name: nodeName('gpu1'), tags: { gpu: 'yes' } };

it('nodes that go down together are listed as one problem, and one that goes down later has its own', () => {
  const down = (name: string) => ({ ...gpuNode, name: nodeName(name), status: 'failed' }) as const;
  const rack = ['r7-01', 'r7-02', 'r7-03', 'r7-04'].map(down);
  api.members = [testMember, ...rack];
  expect(get('/v1/problems').nodes).toMatchObject([
    { title: '4 nodes are down: r7-[01–04]', down_with: { length: 3 } },
  ]);
  pass(600_000);
  api.members = [testMember, ...rack, down('gpu1')];
  const titles = get('/v1/problems').nodes.map(({ title }: { readonly title: string }) => title);
  expect(titles.toSorted()).toEqual(['4 nodes are down: r7-[01–04]', 'Node gpu1 is down']);
});

it('the page of each node that went down with others names the job that their outage affects', () => {
  api.state.setJob('train', { tags: { gpu: 'yes' }, schedule: '@manually' });
  const rack = ['r7-01', 'r7-02', 'r7-03'].map(
    (name) => ({ ...gpuNode, name: nodeName(name), status: 'failed' }) as const,
  );
  api.members = [testMember, ...rack];
  api.watchProblems();
  api.state.run('train', []);
  const [{ id, down_with: others }] = get('/v1/problems').causes;
  const outage = { problem: id, nodes: 3, job: 'train', job_count: 1 };
  expect(others.map((one: { id: string }) => get(`/v1/problems/${one.id}`).shared_outage)).toEqual([outage, outage]);
});

it('the acknowledgement of nodes that went down together applies to each of them', () => {
  const rack = ['r7-01', 'r7-02', 'r7-03'].map(
    (name) => ({ ...gpuNode, name: nodeName(name), status: 'failed' }) as const,
  );
  api.members = [testMember, ...rack];
  const [{ id, down_with: others }] = get('/v1/problems').nodes;
  const acknowledged = () => others.map((one: { id: string }) => get(`/v1/problems/${one.id}`).acknowledged?.who);
  acknowledge(id, { name: 'Mira' });
  expect(acknowledged()).toEqual(['Mira', 'Mira']);
  api.send('DELETE', `/v1/problems/${id}/acknowledgement`);
  expect(acknowledged()).toEqual([undefined, undefined]);
});

it('a dead node is a problem until it is back, even if it affects no job', () => {
  api.members = [testMember, { ...gpuNode, status: 'failed' }];
  const id = onlyId();
  expect(acknowledge(id, { name: 'Mira' }).status).toBe(200);
  expect(get('/v1/problems').nodes).toMatchObject([{ title: 'Node gpu1 is down', acknowledged: { who: 'Mira' } }]);
  expect(textOf(api.send('GET', '/metrics'))).toMatch(/^carillon_problems_open\{kind="node"\} 1$/m);
  api.members = [testMember, gpuNode];
  expect(get('/v1/problems').nodes).toEqual([]);
  expect(get(`/v1/problems/${id}`).resolved_at).not.toBeNull();
});

it.each(['before', 'after'])(
  'the lost and missed runs of a dead node are one problem, if they are recorded %s its failure',
  (order) => {
    const names = ['a', 'b', 'c'];
    for (const name of names) api.state.setJob(name, { tags: { gpu: 'yes' }, schedule: '@manually' });
    pass(1_000);
    api.state.run('a', ['gpu1']);
    api.members = [testMember, { ...gpuNode, status: 'failed' }];
    if (order === 'after') api.watchProblems();
    for (const record of api.state.running('a')) api.state.finish(record, 'lost');
    api.state.run('b', []);
    const id = onlyId();
    acknowledge(id, { note: 'new disk' });
    pass(60_000);
    const { causes } = get('/v1/problems');
    expect(causes).toMatchObject([
      { id, kind: 'node', title: 'Node gpu1 is down', job_count: 3, acknowledged: { note: 'new disk' } },
    ]);
    expect(effectOf(causes[0]).words).toBe('3 jobs were interrupted, or need this node');
  },
);

it('the problem of a node begins when its run is lost, not when the run has started', () => {
  api.state.setJob('a');
  api.state.run('a');
  pass(3_600_000);
  const atNs = wallNsOf(api.state.nowMs);
  for (const record of api.state.running('a'))
    api.state.apply({
      type: 'finish',
      nowNs: atNs,
      items: [{ ...finishItem(record, 'lost', '', api.state.nowMs), finishedAtNs: atNs }],
    });
  expect(Date.parse(get(`/v1/problems/${onlyId()}`).opened_at)).toBe(api.state.nowMs);
});

it('a run that waits for a dead node is not running', () => {
  api.state.setJob('a', { tags: { gpu: 'yes' }, onLost: 'rerun' });
  pass(1_000);
  api.state.launch('a', 0, ['gpu1']);
  api.members = [testMember, { ...gpuNode, status: 'failed' }];
  for (const record of api.state.running('a')) api.state.finish(record, 'lost');
  pass(30_000);
  expect(api.state.job('a').openRuns).toBe(1);
  expect(get('/v1/problems').causes).toMatchObject([{ title: 'Node gpu1 is down', job_count: 1, running: 0 }]);
});

it('an outage of the server is one problem with its missed, late and interrupted runs', () => {
  for (const name of ['lost', 'often', 'rare', 'late']) api.state.setJob(name);
  pass(1_000);
  api.state.launch('lost', 0);
  const downMs = api.state.nowMs;
  pass(120_000);
  const { nowMs } = api.state;
  for (const record of api.state.running('lost')) api.state.finish({ ...record, startedAtNs: wallNsOf(nowMs) }, 'lost');
  const missed = (name: string, fromMs: number, toMs: number, count: number) => {
    const { scheduleRevision } = api.state.job(name);
    return {
      name: jobName(name),
      scheduleRevision,
      fromMs: wallMs(fromMs),
      toMs: wallMs(toMs),
      count,
      reason: '',
      next: null,
    };
  };
  const items = [
    missed('often', downMs + 1_000, downMs + 45_000, 45),
    missed('rare', downMs + 58_000, downMs + 58_000, 1),
  ];
  api.state.apply({ type: 'missed', items, nowMs });
  pass(-30_000);
  api.state.launch('late', 0, ['n0'], -30_000);
  pass(30_000);
  expect(get(`/v1/problems/${onlyId()}`)).toMatchObject({
    kind: 'outage',
    title: 'No server from 07:05 to 07:07',
    job_count: 4,
    runs: { failed: 1, missed: 46, late: 1 },
  });
  run('often', 'success');
  pass(1_000);
  const summary = get('/v1/runs/summary');
  expect([summary.runs.missed, summary.jobs_with_missed_runs]).toEqual([46, 2]);
  expect([...summary.failing, ...summary.missed].map(({ problem }) => problem)).toEqual([onlyId(), onlyId()]);
});

it('an overdue job is a problem until it succeeds, or belongs to the problem that makes it fail', () => {
  for (const name of ['idle', 'failing'])
    api.state.setJob(name, { schedule: '@manually', notify: { on: [], to: [], overdueAfter: '1h' } });
  api.state.run('failing');
  for (const record of api.state.running('failing')) api.state.finish(record, 'failed', 'exit status 1\nno route\n');
  const { nowMs } = api.state;
  const alarm = {
    event: 'overdue',
    sinceMs: nowMs,
    raisedMs: nowMs,
    limit: '1h',
    explanation: '',
    attemptId: '',
  } as const;
  api.state.apply({ type: 'raiseAlarms', alarms: ['idle', 'failing'].map((job) => ({ job: jobName(job), alarm })) });
  expect(get('/v1/problems').causes).toMatchObject([
    { title: 'no route', latest: { alarm: 'it has not succeeded for 1h' } },
    { kind: 'overdue', title: 'idle has not succeeded for 1h' },
  ]);
  api.state.run('idle');
  for (const record of api.state.running('idle')) api.state.finish(record, 'success');
  expect(get('/v1/problems').causes).toHaveLength(1);
});

it('the metrics contain the open problems of each kind, and the last success of each job, or 0', () => {
  for (const name of ['a', 'b', 'new']) api.state.setJob(name);
  run('a', 'success');
  const successSeconds = Math.floor(api.state.nowMs / 1_000);
  for (const name of ['a', 'b']) run(name, 'failed');
  const lines = textOf(api.send('GET', '/metrics')).split('\n');
  expect(lines).toContain('carillon_problems_open{kind="failure"} 1');
  expect(lines).toContain('carillon_problems_open{kind="outage"} 0');
  expect(lines.filter((line) => line.startsWith('carillon_job_last_success'))).toEqual([
    `carillon_job_last_success_timestamp_seconds{job_name="a"} ${successSeconds}`,
    'carillon_job_last_success_timestamp_seconds{job_name="b"} 0',
    'carillon_job_last_success_timestamp_seconds{job_name="new"} 0',
  ]);
});

it('the leader writes nothing if its search finds what is already stored', () => {
  api.members = [testMember, { ...gpuNode, status: 'failed' }];
  api.state.setJob('waits', { tags: { gpu: 'yes' } });
  api.state.setJob('typo', { tags: { gpu: 'yse' } });
  api.watchProblems();
  const index = api.state.reader.appliedIndex();
  pass(60_000);
  api.watchProblems();
  expect(api.state.reader.appliedIndex()).toBe(index);
});

it('a run that was launched late and then waited briefly for its pool is late because of the outage', () => {
  api.state.apply({ type: 'setPool', name: 'disk', size: 1 });
  for (const name of ['a', 'b']) api.state.setJob(name, { pool: 'disk' });
  pass(1_000);
  for (const name of ['a', 'b']) api.state.launch(name, 0, ['n0'], -50_000);
  pass(52_000);
  for (const record of api.state.running('a')) api.state.finish(record, 'success');
  api.state.assignAll();
  expect(api.state.reader.runs(jobName('b'))).toMatchObject([{ waitedFor: 'launch', allAttempts: { length: 1 } }]);
  expect(get(`/v1/problems/${onlyId()}`)).toMatchObject({ kind: 'outage', runs: { late: 2 } });
});

it('the title of an outage has the times of the requested time zone', () => {
  api.state.setJob('a');
  pass(1_000);
  const { nowMs } = api.state;
  const item = { name: jobName('a'), scheduleRevision: api.state.job('a').scheduleRevision, next: null };
  api.state.apply({ type: 'missed', items: [{ ...item, fromMs: nowMs, toMs: nowMs, count: 1, reason: '' }], nowMs });
  expect(get('/v1/problems?timezone=Asia/Singapore').causes).toMatchObject([{ title: 'No server at 15:05' }]);
});

it('nodes whose uploads to S3 are refused are one problem, until all can upload again', () => {
  const refused = (name: string) => ({ ...testMember, name: nodeName(name), tags: { [uploadErrorTag]: 'status 403' } });
  api.members = [testMember, refused('a'), refused('b')];
  const id = onlyId();
  expect(acknowledge(id).status).toBe(200);
  expect(get('/v1/problems').nodes).toMatchObject([{ title: "2 nodes can't store outputs in S3: status 403" }]);
  const index = api.state.reader.appliedIndex();
  api.watchProblems();
  expect(api.state.reader.appliedIndex()).toBe(index);
  api.members = [testMember, refused('b')];
  const title = "Node b can't store outputs in S3: status 403";
  expect(get(`/v1/problems/${id}`)).toMatchObject({ kind: 'upload', title, node: 'b', resolved_at: null });
  api.members = [testMember];
  expect(get('/v1/resolved-problems')).toMatchObject([{ id, title }]);
});

it('a problem opens well before outputs fill the disk, names the largest jobs and the setting, and ends with more space', () => {
  const { store } = api.state;
  for (const [name, bytes] of Object.entries({ small: 1_000, large: 250_000 })) {
    api.state.setJob(name, { retention: { count: 10_000, age: null } });
    run(name, 'success', 'x'.repeat(bytes));
  }
  const titlesWith = (freeBytes: number, totalBytes: number): unknown => {
    store.room = { freeBytes, totalBytes };
    return get('/v1/problems').nodes.map(({ title }: { title: string }) => title);
  };
  expect(titlesWith(2e9, 4e9), 'half of the disk is free').toEqual([]);
  expect(titlesWith(100e9, 1_000e9), 'other programs have filled the disk, and the outputs still fit').toEqual([]);
  expect(titlesWith(2e9, 10e9)).toEqual([
    'The disk of n0 has only 2 GB free. Outputs take about 250 kB: large (250 kB), small (1 kB). Lower the retention of these jobs or --output-limit, or add space',
  ]);
  const index = api.state.reader.appliedIndex();
  titlesWith(1.9e9, 10e9);
  expect(api.state.reader.appliedIndex(), 'small changes are not written to the log').toBe(index);
  expect(titlesWith(5e9, 10e9)).toEqual([]);
});

it.each(['open', 'resolved'])('deleting the attempts of a job removes their lines from its %s problem', (when) => {
  api.state.setJob('a');
  run('a', 'failed', 'ERROR wrong password hunter2');
  const id = onlyId();
  if (when === 'resolved') run('a', 'success');
  api.send('DELETE', '/v1/jobs/a/executions');
  expect(get(`/v1/problems/${id}`)).toMatchObject({ title: 'Error no longer stored', log: null });
  expect(
    inspect([api.state.reader.list('problems'), api.state.reader.list('affectedJobs')], { depth: null }),
  ).not.toContain('hunter2');
});

it('deleting the attempts of a job reaches more problems than one command does', () => {
  changeLimits(jobLimits, { instancesPerStep: 3 });
  api.state.setJob('a');
  for (let at = 0; at < 2 * jobLimits.instancesPerStep + 1; at += 1) {
    pass(limits.relapseMs + 1);
    run('a', 'failed', 'ERROR wrong password hunter2');
    run('a', 'success');
  }
  const stored = (): string => inspect(api.state.reader.list('affectedJobs'), { depth: null, maxArrayLength: null });
  expect(stored().split("line: 'ERROR wrong password hunter2'").length).toBeGreaterThan(2 * jobLimits.instancesPerStep);
  const index = api.state.reader.appliedIndex();
  api.send('DELETE', '/v1/jobs/a/executions');
  expect([stored().includes('hunter2'), api.state.reader.appliedIndex() - index]).toEqual([false, 3]);
});

it('a job that waits for a retry is shown as waiting, and is no problem yet', () => {
  api.state.setJob('a', { retries: 1 });
  pass(1_000);
  api.state.launch('a', 0);
  for (const record of api.state.running('a')) api.state.finish(record, 'failed');
  expect([jobState(get('/v1/jobs?runs=1')[0]), get('/v1/problems').causes]).toEqual(['waiting', []]);
});

const succeedOneByOne = (name: string): void => {
  for (const record of api.state.running(name)) api.state.finish(record, 'success');
};

it.each([3, 30])('an outage counts each of %i late runs once, and its job is affected since its missed run', (late) => {
  api.state.setJob('a');
  const dueMs = wallMs(api.state.nowMs + 1_000);
  pass(80_000);
  const item = { name: jobName('a'), scheduleRevision: api.state.job('a').scheduleRevision, next: null };
  const items = [{ ...item, fromMs: dueMs, toMs: dueMs, count: 1, reason: '' }];
  api.state.apply({ type: 'missed', items, nowMs: api.state.nowMs });
  for (let at = 0; at < late; at += 1) api.state.launch('a', at * 1_000 - 50_000, ['n0'], at * 1_000 - 50_000);
  const id = onlyId();
  succeedOneByOne('a');
  expect(get(`/v1/problems/${id}`)).toMatchObject({
    runs: { missed: 1, late },
    jobs: [{ problem: { state: 'missed', since: '2026-11-21T07:05:01Z' }, end: { how: 'succeeded' } }],
  });
});

const allProblems = (): readonly string[] =>
  api.state.reader.list('problems').flatMap(({ id, mergedInto }) => (mergedInto === null ? id : []));

/** Launches a run that waits until a node is there. */
function launchWithoutNode(name: string): void {
  const { nowMs } = api.state;
  const item = { name: jobName(name), scheduleRevision: api.state.job(name).scheduleRevision, next: null };
  const items = [{ ...item, scheduledAtMs: nowMs, targets: [], awaitsNode: true } as const];
  api.state.apply({ type: 'launch', nowNs: wallNsOf(nowMs), items });
}

it.each(['before its failure is known', 'while it gets ready', 'until just after its return'])(
  'runs that wait for a dead node %s belong to its problem',
  (when) => {
    api.state.setJob('a', { tags: { gpu: 'yes' }, schedule: '@every 1h' });
    api.members = [testMember, gpuNode];
    pass(1_000);
    launchWithoutNode('a');
    pass(15_000);
    if (when === 'before its failure is known') api.watchProblems();
    api.members = [testMember, { ...gpuNode, status: 'failed' }];
    const id = onlyId();
    launchWithoutNode('a');
    pass(30_000);
    api.members = [testMember, gpuNode];
    if (when === 'while it gets ready') {
      expect(onlyId()).toBe(id);
      const index = api.state.reader.appliedIndex();
      api.watchProblems();
      expect(api.state.reader.appliedIndex()).toBe(index);
    } else {
      const over = { nodes: [{ node: gpuNode.name, tags: null }], jobs: [{ job: jobName('a'), found: null }] };
      api.state.apply({ type: 'recordFindings', nowMs: api.state.nowMs, reports: [], expired: [], ...over });
    }
    pass(2_000);
    api.state.assignAll(['gpu1']);
    succeedOneByOne('a');
    const account = get(`/v1/problems/${id}`);
    expect(account).toMatchObject({
      runs: { late: 2 },
      jobs: [{ end: { how: 'succeeded' } }],
      actions: [{ text: 'The problem was resolved' }],
    });
    expect([allProblems(), account.reopened_at]).toEqual([[id], undefined]);
  },
);

it('after a relapse, the list and the page have the same time, and the duration omits the time in between', () => {
  api.state.setJob('a');
  run('a', 'failed');
  run('a', 'success');
  pass(290_000);
  run('a', 'failed');
  const id = onlyId();
  const open = get(`/v1/problems/${id}`);
  expect(open).toMatchObject({ opened_at: '2026-11-21T07:05:10Z', reopened_at: '2026-11-21T07:10:20Z' });
  expect(get('/v1/problems').causes).toMatchObject([{ since: open.reopened_at }]);
  expect(`${statusOf(open)}. ${relapseOf(open)}`).toMatch(/^Open again since .*\d\. It first occurred .*\d\.$/);
  run('a', 'success');
  expect(statusOf(get(`/v1/problems/${id}`))).toBe('Resolved after 20 s');
});

it('a node that fails again is down since its second failure', () => {
  for (const status of ['failed', 'alive', 'failed'] as const) {
    pass(60_000);
    api.members = [testMember, { ...gpuNode, status }];
    api.watchProblems();
  }
  expect(get('/v1/problems').nodes).toMatchObject([{ since: '2026-11-21T07:08:00Z' }]);
});

it('the problem of a node keeps its lost run, whatever happens to the job afterwards', () => {
  api.state.setJob('a', { tags: { gpu: 'yes' }, schedule: '@manually' });
  pass(1_000);
  api.state.run('a', ['gpu1']);
  const [execution] = api.state.running('a').map(({ stamp, node }) => `${stamp}-${node}`);
  api.members = [testMember, { ...gpuNode, status: 'failed' }];
  for (const record of api.state.running('a')) api.state.finish(record, 'lost', 'attempt lost: no contact');
  const id = onlyId();
  for (let missed = 0; missed < limits.runsPerAffectedJob; missed += 1) {
    pass(1_000);
    api.state.launch('a', 0, []);
  }
  api.members = [testMember, gpuNode];
  run('a', 'success');
  expect(get(`/v1/problems/${id}`)).toMatchObject({
    runs: { failed: 1, missed: limits.runsPerAffectedJob },
    log: { job: 'a', execution, lines: ['attempt lost: no contact'] },
    jobs: [{ failed_execution: execution }],
    actions: [
      { text: 'Started manually, lost' },
      { job: 'a', text: 'The run of 07:05 was lost on gpu1', execution },
      { text: 'The problem was resolved' },
    ],
  });
  api.send('DELETE', '/v1/jobs/a/executions');
  expect(get(`/v1/problems/${id}`).log).toBeNull();
});

it('the error and the first runbook are those of a job that is still affected', () => {
  for (const name of ['a', 'b', 'c', 'd']) {
    api.state.setJob(name, { metadata: { runbook: name === 'b' ? 'https://wiki/z' : 'https://wiki/db' } });
    run(name, 'failed');
  }
  for (const name of ['a', 'c', 'd']) run(name, 'success');
  const { log, runbooks } = get(`/v1/problems/${onlyId()}`);
  expect(log.job).toBe('b');
  expect(runbooks.map(({ jobs }: { jobs: string[] }) => runbookLabel(jobs))).toEqual([
    'Runbook of b',
    'Runbook of d, c and 1 more',
  ]);
});

it('the activity has the note of an acknowledgement, and its problem', () => {
  api.state.setJob('a');
  run('a', 'failed');
  const id = onlyId();
  api.signature = { by: { who: 'ann', from: '10.1.2.3', atMs: api.state.nowMs } };
  acknowledge(id, { note: 'restarts' });
  expect(get('/v1/activity').entries).toMatchObject([{ text: 'Problem acknowledged: a (restarts)', problem: id }]);
});

it.each([
  ['connecting', 'copying', 'error: disk full'],
  ['error: disk full', 'cleaning up', 'giving up'],
])('the excerpt of a problem has the order of the output, and names the node: %s', (...lines) => {
  api.state.setJob('a');
  run('a', 'failed', lines.join('\n'));
  expect(get(`/v1/problems/${onlyId()}`).log).toMatchObject({ node: 'n0', lines: ['exit status 1', ...lines] });
});

it('the problem of a job whose only node is in another region says so', () => {
  api.members = [testMember, { ...gpuNode, tags: { ...gpuNode.tags, region: 'asia' } }];
  api.state.setJob('train', { tags: { gpu: 'yes' } });
  expect(get('/v1/problems').causes).toMatchObject([{ title: expect.stringContaining('gpu1 is in the region asia') }]);
});

import { beforeEach, describe, expect, it } from 'vitest';
import { type AttemptId, wallMs, wallNs } from '../../../../../src/common/units.ts';
import { runLimits } from '../../../../../src/state/runs/limits.ts';
import { ApiHarness, firstSecret, header, textOf } from '../../../../support/api/api-harness.ts';
import { personWithRoles } from '../../../../support/api/login-provider.ts';

interface Row {
  readonly id?: AttemptId;
  readonly job_name: string;
  readonly state: string;
  readonly [key: string]: unknown;
}

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
  for (const name of ['a', 'b', 'c']) api.state.setJob(name);
});

const ask = (query = ''): { status: number; total: string | null; rows: Row[] } => {
  const answer = api.send('GET', `/v1/executions?${query}`, {
    headers: api.asksForTokens ? { authorization: `Bearer ${firstSecret}` } : {},
  });
  return { status: answer.status, total: header(answer, 'X-Total-Count'), rows: JSON.parse(textOf(answer)) };
};
const shown = (query = ''): string[] => ask(query).rows.map((row) => `${row.job_name} ${row.state}`);

function useTokenOfTeam(): void {
  api.send('POST', '/v1/tokens', { body: '{"name":"team","role":"viewer","jobs":"team-"}' });
  api.asksForTokens = true;
}

const pass = (ms: number): void => {
  api.state.nowMs = wallMs(api.state.nowMs + ms);
};

/** Starts a run of the job, which is due ten seconds after the previous run. */
function begin(name: string): void {
  pass(10_000);
  api.state.launch(name, 0);
}

function end(name: string, outcome: 'success' | 'failed' | 'lost' = 'success', output = '', tookMs = 5): void {
  for (const record of api.state.running(name)) {
    // `finish` sets the end to 5 ms after the start, so the start is moved to get an end after `tookMs`.
    const startedAtNs = wallNs(record.startedAtNs + BigInt(tookMs - 5) * 1_000_000n);
    api.state.finish({ ...record, startedAtNs }, outcome, output);
  }
}

function run(name: string, outcome?: 'success' | 'failed' | 'lost', output?: string): void {
  begin(name);
  end(name, outcome, output);
}

describe('the list of attempts of all jobs', () => {
  it('can be limited to running and waiting attempts of a team', () => {
    for (const [name, owner] of Object.entries({ a: 'Data', b: 'Web' }))
      api.state.setJob(name, { owner, concurrency: 'queue' });
    for (const name of ['a', 'b', 'a', 'b']) begin(name);
    expect(ask('state=running&owner=Data')).toMatchObject({ total: '1', rows: [{ job_name: 'a', owner: 'Data' }] });
    expect(ask('state=waiting&owner=Web')).toMatchObject({ total: '1', rows: [{ job_name: 'b', owner: 'Web' }] });
    expect(ask('owner=Web').status).toBe(400);
  });

  it('shows running attempts first, then finished ones, latest end first', () => {
    begin('a');
    run('b');
    run('c', 'failed');
    begin('b');
    // This run started before the others, but ended after them.
    end('a', 'success', '', 60_000);
    expect(shown()).toEqual(['b running', 'a succeeded', 'c failed', 'b succeeded']);
    expect(shown('state=succeeded')).toEqual(['a succeeded', 'b succeeded']);
    expect(shown('state=failed')).toEqual(['c failed']);
    expect(shown('state=running')).toEqual(['b running']);
    expect(shown('job=b')).toEqual(['b running', 'b succeeded']);
    expect(shown('state=running&node=n0')).toEqual(['b running']);
    expect(shown('state=running&node=n1')).toEqual([]);
    begin('c');
    expect(shown('state=running&_order=ASC')).toEqual(['b running', 'c running']);
  });

  it('only includes jobs with one of the prefixes for which a person has a role', () => {
    for (const name of ['billing-a', 'shop-a']) api.state.setJob(name);
    run('billing-a');
    run('shop-a');
    begin('billing-a');
    begin('shop-a');
    const headers = personWithRoles(api, ['operator', 'billing-'], ['operator', 'shop-']);
    const jobsWith = (cookie: string): string[] => {
      const rows: Row[] = JSON.parse(textOf(api.send('GET', '/v1/executions', { headers: { ...headers, cookie } })));
      return rows.map((row) => `${row.job_name} ${row.state}`);
    };
    expect(jobsWith('carillon_jobs=shop-')).toEqual(['shop-a running', 'shop-a succeeded']);
    expect(jobsWith('carillon_jobs=billing-')).toEqual(['billing-a running', 'billing-a succeeded']);
  });

  it('is paginated, and its total counts at most one attempt beyond the requested page', () => {
    for (let round = 0; round < 4; round += 1) for (const name of ['a', 'b', 'c']) run(name);
    begin('a');
    const all = ask().rows.map(({ id }) => id);
    expect(all).toHaveLength(13);
    expect(ask().total).toBe('13');
    const page = ask('_start=3&_end=7');
    expect(page.rows.map(({ id }) => id)).toEqual(all.slice(3, 7));
    expect(page.total).toBe('8');
    expect(ask('_start=13')).toEqual({ status: 200, total: '13', rows: [] });
    expect(ask('_start=5&_end=2').rows).toEqual([]);
  });

  it('can be limited to a period', () => {
    const start = api.state.nowMs;
    run('a');
    run('b', 'failed');
    run('c', 'lost');
    api.state.launch('a', 0, []);
    run('b');
    begin('a');
    const at = (seconds: number): string => new Date(start + seconds * 1_000).toISOString();
    const period = `from=${at(15)}&to=${at(35)}`;
    expect(shown(period)).toEqual(['c lost', 'b failed']);
    expect(shown(`${period}&job=b`)).toEqual(['b failed']);
    expect(shown(`${period}&_start=1`)).toEqual(['b failed']);
    expect(shown(`${period}&state=failed`)).toEqual(['b failed']);
    expect(shown(`${period}&state=lost`)).toEqual(['c lost']);
    expect(shown(`${period}&state=missed`)).toEqual(['a missed']);
    expect(shown(`${period}&state=missed&job=a`)).toEqual(['a missed']);
    expect(shown(`from=${at(35)}`)).toEqual(['b succeeded']);
    expect(shown(`to=${at(15)}`)).toEqual(['a succeeded']);
    expect(shown(`to=${at(15)}&state=missed&job=a`)).toEqual([]);
    expect(ask(`from=${at(35)}&to=${at(15)}`).status).toBe(400);
    expect(ask('from=soon').status).toBe(400);
    expect(ask('to=12h&state=running').status).toBe(400);
  });

  it('contains all runs of the jobs that a token may read, however many runs of others followed', () => {
    for (const name of ['team-a', 'team-b']) api.state.setJob(name, { retention: { count: 200, age: null } });
    begin('team-a');
    end('team-a', 'lost');
    run('team-a', 'failed');
    api.state.launch('team-b', 0, []);
    const to = new Date(api.state.nowMs + 5_000).toISOString();
    for (let count = 0; count < 150; count += 1) run('team-a');
    for (let count = 0; count <= 1_000; count += 1) {
      if (count % 100 === 0) api.state.setJob(`other${count}`);
      pass(10_000);
      api.state.launch(`other${count - (count % 100)}`, 0, []);
    }
    const headers = personWithRoles(api, ['viewer', 'team-']);
    const seen = (query: string): string[] => {
      const rows: Row[] = JSON.parse(textOf(api.send('GET', `/v1/executions?${query}`, { headers })));
      return rows.map((row) => `${row.job_name} ${row.state}`);
    };
    expect(seen('state=missed')).toEqual(['team-b missed']);
    expect(seen('state=lost')).toEqual(['team-a lost']);
    expect(seen('state=failed')).toEqual(['team-a failed']);
    expect(seen(`to=${to}`)).toEqual(['team-a failed', 'team-a lost']);
    const { counts } = JSON.parse(textOf(api.send('GET', '/v1/problems', { headers })));
    expect(counts).toMatchObject({ missed: 1 });
  });

  it('has the same order of lost attempts for one job as for all jobs', () => {
    begin('a');
    begin('a');
    const [first, second] = api.state.running('a');
    for (const [record, tookMs] of [[second, 10] as const, [first, 60_000] as const])
      api.state.finish(
        { ...record, startedAtNs: wallNs((record?.startedAtNs ?? 0n) + BigInt(tookMs) * 1_000_000n) } as never,
        'lost',
      );
    const ids = ask('state=lost').rows.map(({ id }) => id);
    expect(ids).toHaveLength(2);
    expect(ask('state=lost&job=a').rows.map(({ id }) => id)).toEqual(ids);
  });

  it('is the same if it is read from the timeline, and from the runs of the jobs of a token', () => {
    for (const name of 'abc') api.state.setJob(`team-${name}`);
    for (const [index, outcome] of (['success', 'failed', 'lost', 'success', 'failed', 'success'] as const).entries())
      run(`team-${'abc'[index % 3]}`, outcome);
    const from = new Date(api.state.nowMs - 35_000).toISOString();
    const queries = [
      '',
      'state=succeeded',
      'state=failed',
      '_start=2&_end=4',
      `from=${from}`,
      `to=${from}&state=failed`,
    ];
    const complete = queries.map(ask);
    api.state.reader.attemptOf = () => expect.fail('the timeline contains the executions of all jobs');
    useTokenOfTeam();
    expect(queries.map(ask)).toEqual(complete);
    expect(complete.map(({ rows }) => rows.length)).toEqual([6, 3, 2, 2, 4, 1]);
  });

  it('does not read the attempts of jobs that last ran before the oldest listed attempt', () => {
    for (let at = 0; at < 40; at += 1) api.state.setJob(`team-old${at}`);
    for (const name of 'abc') api.state.setJob(`team-${name}`);
    for (let at = 0; at < 40; at += 1) run(`team-old${at}`);
    run('team-a', 'failed');
    for (const name of ['team-b', 'team-c']) run(name);
    useTokenOfTeam();
    const read: string[] = [];
    const { lastAttemptsOfJob } = api.state.reader;
    api.state.reader.lastAttemptsOfJob = (job, limit) => {
      read.push(job);
      return lastAttemptsOfJob.call(api.state.reader, job, limit);
    };
    expect(shown('_end=3')).toEqual(['team-c succeeded', 'team-b succeeded', 'team-a failed']);
    expect(read.length).toBeLessThan(6);
  });

  it('shows why attempts failed, without control characters from their output', () => {
    run('a', 'failed', 'exit status 1\nfirst\n<b>"\u001b[31mlast\n\n');
    run('b', 'failed', 'exit status 2\n');
    run('c', 'failed', `no such file\n${'x'.repeat(5_000)}`);
    const [c, b, a] = ask().rows;
    expect([a?.error, a?.last_line]).toEqual(['exit status 1', '<b>"last']);
    expect([b?.error, b?.last_line]).toEqual(['exit status 2', undefined]);
    expect([c?.error, c?.last_line]).toEqual(['no such file', 'x'.repeat(300)]);
  });

  it('shows the usual duration of running attempts', () => {
    for (const tookMs of [10, 1_000, 20]) {
      begin('a');
      const [record] = api.state.running('a');
      if (record === undefined) throw new Error('an execution should be running');
      const finishedAtNs = wallNs(record.startedAtNs + BigInt(tookMs) * 1_000_000n);
      api.state.apply({
        type: 'finish',
        nowNs: finishedAtNs,
        items: [{ ...record, finishedAtNs, outcome: 'success', output: new Uint8Array(), retryAtMs: api.state.nowMs }],
      });
    }
    begin('a');
    begin('b');
    expect(ask('state=running').rows.map((row) => [row.job_name, row.usual_ms])).toEqual([
      ['b', null],
      ['a', 20],
    ]);
    const [job] = JSON.parse(textOf(api.send('GET', '/v1/jobs?runs=3')));
    expect(job.usual_ms).toBe(20);
    expect(job.runs.map((one: Record<string, unknown>) => [one.state, one.duration_ms])).toEqual([
      ['running', undefined],
      ['succeeded', 20],
      ['succeeded', 1_000],
    ]);
    expect(JSON.parse(textOf(api.send('GET', '/v1/jobs/a?runs=3')))).toEqual(job);
  });

  it('shows why attempts and retries are waiting', () => {
    api.state.setJob('a', { retries: 2 });
    api.state.setJob('b', { concurrency: 'queue' });
    run('a', 'failed');
    begin('b');
    begin('b');
    expect(ask('state=waiting').rows.map(({ job_name, attempt, reason }) => [job_name, attempt, reason])).toEqual([
      ['a', 2, 'waiting for the next retry (retries)'],
      ['b', 1, 'earlier runs of the job are running or waiting (concurrency queue)'],
    ]);
    expect(shown('state=failed')).toEqual(['a failed']);
  });

  it('rejects invalid queries', () => {
    for (const query of [
      'state=moon',
      'node=n0',
      '_order=ASC',
      '_start=x',
      '_end=-1',
      `_start=${runLimits.listedLaunches + 1}`,
    ]) {
      expect(api.send('GET', `/v1/executions?${query}`).status, query).toBe(400);
    }
    expect(api.send('GET', '/v1/executions?job=moon').status).toBe(404);
  });
});

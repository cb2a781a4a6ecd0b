import { beforeEach, describe, expect, it, vi } from 'vitest';
import { limits as errorsLimits } from '../../../../../actors/api/server/errors.ts';
import { requestLimits } from '../../../../../actors/api/server/limits.ts';
import { limits as metricsLimits } from '../../../../../actors/api/server/metrics.ts';
import { jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { backupLimits } from '../../../../../src/state/backups/limits.ts';
import { ApiHarness, firstSecret, header, testMember, textOf } from '../../../../support/api/api-harness.ts';

let api: ApiHarness;
beforeEach(() => {
  api = new ApiHarness();
});

const create = (fields: object): ReturnType<ApiHarness['send']> =>
  api.send('POST', '/v1/jobs', { body: JSON.stringify({ schedule: '@manually', executor: 'shell', ...fields }) });

const outcome = (method: string, target: string, body = ''): [number, string] => {
  const answer = api.send(method, target, { body });
  return [answer.status, textOf(answer)];
};

const errorOf = (method: string, target: string, body = ''): string | null =>
  header(api.send(method, target, { body }), 'Carillon-Error');

describe('headers of API requests and responses', () => {
  it('the header X-Whom is included in the same responses as in Dkron', () => {
    const whom = (target: string): string | null => header(api.send('GET', target), 'X-Whom');
    expect(['/v1', '/v1/jobs/none', '/metrics'].map(whom)).toEqual(['n0', 'n0', 'n0']);
    expect(['/health', '/health/ready', '/nope', '/v1/jobs/'].map(whom)).toEqual([null, null, null, null]);
  });

  it('a page from another site or port can link to the web UI, but cannot send other requests', () => {
    const status = (method: string, target: string, fetchSite: string, fetchMode = 'no-cors'): number =>
      api.send(method, target, { headers: { fetchSite, fetchMode, contentType: 'text/plain' } }).status;
    for (const site of ['cross-site', 'same-site']) {
      expect(status('POST', '/v1/jobs', site)).toBe(403);
      expect(status('DELETE', '/v1/jobs/none', site)).toBe(403);
      expect(status('POST', '/v1/leave', site, 'navigate')).toBe(403);
      expect(status('GET', '/v1/jobs', site)).toBe(403);
      expect(status('GET', '/ui/', site, 'navigate')).toBe(200);
    }
    for (const site of ['', 'same-origin', 'none']) expect(status('DELETE', '/v1/jobs/none', site)).toBe(404);
  });

  it('requests with another origin get neither CORS access nor a WebSocket', () => {
    const headers = { origin: 'http://evil.example' };
    const answer = api.send('GET', '/v1/jobs', { headers });
    expect([answer.status, header(answer, 'Access-Control-Allow-Origin')]).toEqual([403, null]);
    expect(api.send('GET', '/v1/events', { headers, isUpgrade: true }).status).toBe(403);
  });

  it('the site of a page is identified by `Origin` if the browser sends no `Sec-Fetch-Site`', () => {
    const status = (origin: string, host: string, fetchSite = ''): number =>
      api.send('DELETE', '/v1/jobs/none', { headers: { origin, host, fetchSite } }).status;
    expect(status('http://evil.example', '10.0.0.5:8080')).toBe(403);
    expect(status('null', '10.0.0.5:8080')).toBe(403);
    expect(status('http://10.0.0.5', '10.0.0.5:8080')).toBe(403);
    expect(status('http://10.0.0.5:8080', '10.0.0.5:8080')).toBe(404);
    expect(status('http://jobs.example', 'jobs.example:80')).toBe(404);
    expect(status('https://jobs.example', 'jobs.example')).toBe(404);
    expect(status('https://jobs.example', '127.0.0.1:8080', 'same-origin')).toBe(404);
  });

  it('response headers contain the code of every error, in printable ASCII', () => {
    expect(errorOf('GET', '/nope')).toMatch(/^route_not_found; /);
    expect(errorOf('GET', '/v1/jobs/none')).toBe('job_not_found; job none does not exist');
    expect(errorOf('GET', `/v1/jobs/${encodeURIComponent('é\r\nX: y')}`)).toBe(
      'job_not_found; job \\u00e9?X: y does not exist',
    );
    expect(errorOf('GET', `/v1/jobs/${'a'.repeat(2_000)}`)?.length).toBe(errorsLimits.errorHeaderBytes);
    expect(errorOf('POST', '/v1/jobs', '{')).toBe(
      'payload_unreadable; Unable to parse payload: line 1: unexpected EOF.',
    );
    expect(errorOf('GET', '/v1/jobs')).toBeNull();
  });

  it('response headers declare a text with control characters as binary, like net/http in Go', () => {
    const type = (name: string): string | null => header(create({ name }), 'Content-Type');
    expect(type('a\nb')).toBe('text/plain; charset=utf-8');
    expect(type('a\u0000b')).toBe('application/octet-stream');
  });
});

describe('request targets', () => {
  it.each(['/v1/jobs/%', '/v1/jobs/%zz', '/v1/jobs/a\u0001', '/v1/jobs/a b', 'v1', 'http://x/v1'])(
    'request targets are rejected if invalid: %j',
    (target) => {
      expect(outcome('GET', target)).toEqual([400, '400 Bad Request']);
    },
  );

  it("requests with an invalid query are rejected by Carillon's own routes, but accepted by those of Dkron", () => {
    create({ name: 'a' });
    const own = [
      '/v1/launches',
      '/v1/stats',
      '/v1/schedule/preview',
      '/v1/events',
      '/v1/jobs/a/executions/1-n0/output',
    ];
    const queries = ['?job=%zz', '?spec=%zz&spec=@daily', '?from=1;0', `?${'x'.repeat(2_000)}=%`];
    for (const query of queries) {
      for (const target of own)
        expect(errorOf('GET', target + query), target + query).toMatch(/^query_invalid; .* %25 /);
      expect(errorOf('POST', `/v1/jobs/a/executions/1-n0/stop${query}`)).toMatch(/^query_invalid; /);
      expect(errorOf('GET', `/v1/jobs${query}`)).toBeNull();
    }
  });

  it('the path of a request is decoded before its route is selected', () => {
    create({ name: 'ñ' });
    expect(outcome('GET', '/v1/jobs/%C3%B1')[0]).toBe(200);
    expect(outcome('GET', '/%76%31/jobs')[0]).toBe(200);
    expect(outcome('GET', '/v1/jobs/a%2Fexecutions')[0]).toBe(404);
  });

  it('redirected requests keep their query and method', () => {
    const get = api.send('GET', '/v1/jobs/?q=<');
    expect([get.status, header(get, 'Location'), textOf(get)]).toEqual([
      301,
      '/v1/jobs?q=<',
      '<a href="/v1/jobs?q=&lt;">Moved Permanently</a>.\n\n',
    ]);
    const post = api.send('POST', '/v1/jobs/');
    expect([post.status, header(post, 'Location'), textOf(post), header(post, 'Content-Type')]).toEqual([
      307,
      '/v1/jobs',
      '',
      null,
    ]);
  });

  it('the body of a request is read unless its method is GET, or it has no route', () => {
    const limit = (method: string, target: string): number => api.api.bodyLimit(method, target);
    expect(limit('POST', '/v1/jobs?x')).toBe(requestLimits.requestBodyBytes);
    expect(limit('PUT', '/v1/jobs/a')).toBe(requestLimits.requestBodyBytes);
    expect(limit('POST', '/v1/restore')).toBe(backupLimits.restoreBodyBytes);
    expect(limit('POST', '/v1/jobs/a')).toBe(requestLimits.requestBodyBytes);
    expect([limit('GET', '/v1/jobs'), limit('POST', '/%zz')]).toEqual([0, 0]);
  });
});

describe('creating a job', () => {
  it('creating a job returns it as sent, and includes fields that Dkron lacks only if they were set', () => {
    const sent = {
      name: 'a',
      concurrency: 'queue',
      catchup: { policy: 'once' },
      on_lost: 'rerun',
      queue_limit: 2,
      max_executions: 3,
      retry: { interval: '90s' },
      retention: { age: '24h' },
    };
    const own =
      ',"catchup":{"policy":"once","window":"default","cap":100},"on_lost":"rerun","queue_limit":2,"max_executions":3' +
      ',"retry":{"interval":"90s","backoff":1,"max_interval":"1h"},"retention":{"count":10000,"age":"24h"}}';
    expect(textOf(create(sent)).endsWith(own)).toBe(true);
    expect(outcome('GET', '/v1/jobs/a')[1].endsWith(own)).toBe(true);
    expect(textOf(create({ name: 'b' }))).not.toMatch(/catchup|on_lost|queue|executions|retry|retention/);
  });

  it('creating a job truncates numbers to 32 bits like Dkron, and accepts any names as dependent jobs', () => {
    create({ name: 'a', retries: 4_294_967_297, success_count: 4_294_967_299, dependent_jobs: ['', 'No Job!'] });
    const [, stored] = outcome('GET', '/v1/jobs/a');
    expect(JSON.parse(stored)).toMatchObject({ retries: 1, success_count: 3, dependent_jobs: ['', 'No Job!'] });
  });

  it('creating a job returns its times with their UTC offsets, but stores them in UTC', () => {
    expect(textOf(create({ name: 'a', starts_at: '2099-01-02T03:04:05+02:00' }))).toContain(
      '"2099-01-02T03:04:05+02:00"',
    );
    expect(outcome('GET', '/v1/jobs/a')[1]).toContain('"starts_at":"2099-01-02T01:04:05Z"');
  });

  it('a job is refused if its name in the body differs from the one in the path', () => {
    const [status, text] = outcome('PUT', '/v1/jobs/x', '{"name":"y","schedule":"@manually"}');
    expect([status, text]).toEqual([
      400,
      'Job validation failed: the body contains the job name "y", but the path "x".',
    ]);
    expect(outcome('PUT', '/v1/jobs/y', '{"name":"y","schedule":"@manually"}')[0]).toBe(201);
  });

  it('a job is refused if its parent is missing, or if its parents form a cycle', () => {
    const parent = (name: string, parentJob: string): [number, string] =>
      outcome('POST', '/v1/jobs', JSON.stringify({ name, parent_job: parentJob }));
    expect(parent('a', 'ghost')).toEqual([404, 'specified parent job not found']);
    expect(parent('a', 'A'.repeat(5_000))).toEqual([404, 'specified parent job not found']);
    create({ name: 'a' });
    expect(parent('b', 'a')[0]).toBe(201);
    expect(parent('a', 'b')[0]).toBe(400);
    expect(errorOf('POST', '/v1/jobs', '{"name":"a","parent_job":"b"}')).toMatch(/^parent_cycle; /);
  });

  it.each([
    ['no_leader', 503],
    ['overloaded', 503],
    ['storage_full', 507],
    ['outcome_unknown', 504],
    ['job_too_large', 413],
  ])('responds to the error %s with status %i', (code, status) => {
    api.failNext = code;
    const answer = create({ name: 'a' });
    expect([answer.status, header(answer, 'Carillon-Error')?.split(';')[0]]).toEqual([status, code]);
    expect(outcome('GET', '/v1/jobs/a')[0]).toBe(404);
  });

  it('a job is created even if the run requested by `runoncreate` fails, and the failure is logged', () => {
    const body = '{"name":"a","schedule":"@manually","tags":{"server":"no"}}';
    expect(outcome('POST', '/v1/jobs?runoncreate', body)[0]).toBe(201);
    expect(api.warnings).toEqual(['runoncreate could not run the job']);
  });
});

describe('secrets of jobs', () => {
  const nats = (password: string, more: object = {}): object => ({
    name: 'a',
    executor: 'nats',
    executor_config: { url: 'nats://ann:pw@host', subject: 's', password, ...more },
  });
  const stored = (): object | null | undefined => {
    const [job] = JSON.parse(outcome('GET', '/v1/jobs?secrets=shown')[1]);
    expect(JSON.parse(outcome('GET', '/v1/jobs/a?secrets=shown')[1])).toEqual(job);
    return job.executor_config;
  };

  it('secrets of jobs are masked in responses, unless they are requested with ?secrets=shown', () => {
    create(nats('s3cret'));
    const answers = [
      outcome('GET', '/v1/jobs/a?secrets=shown'),
      ...['/v1/jobs', '/v1/jobs/a', '/v1/jobs?secrets', '/v1/jobs?runs=1'].map((target) => outcome('GET', target)),
      ...['/v1/jobs/a/run', '/v1/jobs/a/toggle'].map((target) => outcome('POST', target)),
      outcome('DELETE', '/v1/jobs/a'),
    ].map(([, text]) => [text.includes('s3cret'), text.includes('ann:pw'), text.includes('nats://***@host')]);
    expect(answers).toEqual([[true, true, false], ...Array.from({ length: 7 }, () => [false, false, true])]);
  });

  it('secrets of jobs stay unchanged if a job is submitted or restored with masked secrets', () => {
    create(nats('s3cret'));
    const shown = JSON.parse(outcome('GET', '/v1/jobs/a')[1]);
    expect(textOf(create({ ...shown, retries: 3 }))).toContain('"password":"***"');
    expect(stored()).toMatchObject({ url: 'nats://ann:pw@host', password: 's3cret' });
    expect(textOf(create(nats('new', { url: 'nats://***@host:4223' })))).toContain('new');
    expect(stored()).toMatchObject({ url: 'nats://ann:pw@host:4223', password: 'new' });
    const body = `--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n${outcome('GET', '/v1/jobs')[1]}\r\n--b--\r\n`;
    const restore = () =>
      api.send('POST', '/v1/restore', { body, headers: { contentType: 'multipart/form-data; boundary=b' } });
    expect(restore().status).toBe(200);
    expect(stored()).toMatchObject({ url: 'nats://ann:pw@host:4223', password: 'new' });
    outcome('DELETE', '/v1/jobs/a');
    const refused = restore();
    expect(refused.status).toBe(400);
    expect(header(refused, 'Carillon-Error')).toMatch(
      /job "a": executor_config\.\w+ contains the placeholder "\*\*\*"/,
    );
  });

  it('secrets of jobs are shown to admins only', () => {
    create(nats('s3cret'));
    api.send('POST', '/v1/tokens', { body: '{"name":"eve","role":"operator"}' });
    api.asksForTokens = true;
    const headers = { authorization: `Bearer ${firstSecret}` };
    const status = (target: string): number => api.send('GET', target, { headers }).status;
    expect(['', '?secrets=shown'].map((query) => [status(`/v1/jobs${query}`), status(`/v1/jobs/a${query}`)])).toEqual([
      [200, 200],
      [403, 403],
    ]);
  });

  it('a masked secret is rejected if the server does not have its value, and the error names the setting', () => {
    const refused = create(nats('***', { url: 'nats://host' }));
    expect(refused.status).toBe(400);
    expect(textOf(refused)).toMatch(
      /^Job validation failed: executor_config\.password contains .* Enter the value itself, .*\.$/,
    );
    expect(outcome('GET', '/v1/jobs')[1]).toBe('[]');
  });
});

describe('listing jobs', () => {
  beforeEach(() => {
    for (const name of ['a', 'b', 'c', 'd']) create({ name });
  });
  const names = (query: string): string => {
    const answer = api.send('GET', `/v1/jobs?${query}`);
    const list = (JSON.parse(textOf(answer)) as { id: string }[]).map(({ id }) => id).join('');
    return `${answer.status} ${header(answer, 'X-Total-Count')} ${list}`;
  };

  it.each([
    ['_start=1&_end=3', '200 4 bc'],
    ['_start=3&_end=1', '200 4 '],
    ['_start=-1&_end=2', '200 4 '],
    ['_start=0&_end=-1', '200 4 '],
    ['_start=99999999999999999999', '200 4 '],
    ['_start=4', '200 4 '],
    ['_start=x', '200 4 abcd'],
    ['_end=x', '200 4 '],
    ['_end=', '200 4 '],
    ['_end=100', '200 4 abcd'],
    ['_order=DESC', '200 4 dcba'],
    ['_sort=&_order=DESC', '200 4 dcba'],
    ['_sort=started_at', '200 4 abcd'],
    ['q=b', '200 1 b'],
    ['disabled=yes', '200 0 '],
    ['id=a&id=b', '200 4 abcd'],
  ])('returns the expected page for %s', (query, expected) => {
    expect(names(query)).toBe(expected);
  });

  it('listing jobs with an unknown sort field returns an error without a body', () => {
    expect(outcome('GET', '/v1/jobs?_sort=timezone')).toEqual([400, '']);
    expect(errorOf('GET', '/v1/jobs?_sort=%00')).toMatch(/^sort_unknown; /);
  });
});

describe('running a job', () => {
  it('running a job returns it as it was at the launch, or with ?wait as it is at the end of the run', () => {
    create({ name: 'a', executor_config: { command: 'echo x' } });
    const run = api.send('POST', '/v1/jobs/a/run');
    expect([run.status, header(run, 'Location')]).toEqual([200, '/v1/jobs/a/run']);
    expect(textOf(run)).toContain('"success_count":0');
    api.runToEnd();
    expect(api.request('POST', '/v1/jobs/a/run?wait')).toBeNull();
    api.runToEnd();
    expect(outcome('GET', '/v1/jobs/a')[1]).toContain('"success_count":2');
  });

  it("reports in a header why the job can't run", () => {
    create({ name: 'off', disabled: true });
    create({ name: 'nowhere', tags: { role: 'web' } });
    expect(outcome('POST', '/v1/jobs/off')).toEqual([404, '']);
    expect(errorOf('POST', '/v1/jobs/off')).toMatch(/^job_disabled; /);
    expect(errorOf('POST', '/v1/jobs/nowhere')).toBe(
      'no_targets; the job was not run: no running node has the tags role=web',
    );
    expect(outcome('GET', '/v1/launches?job=nowhere&state=missed')[1]).toContain(
      '"reason":"run by hand: no target nodes',
    );
  });
});

describe('an attempt in the API', () => {
  const list = (target: string): Record<string, unknown>[] => JSON.parse(outcome('GET', target)[1]);

  it('the end of a running attempt is 0001-01-01T00:00:00Z, in any time zone', () => {
    create({ name: 'a', timezone: 'America/New_York' });
    api.send('POST', '/v1/jobs/a');
    expect(list('/v1/jobs/a/executions')[0]).toMatchObject({ finished_at: '0001-01-01T00:00:00Z', success: false });
    expect(list('/v1/busy')[0]).toMatchObject({ output: 'one\n', finished_at: '0001-01-01T00:00:00Z' });
    api.runToEnd();
    expect(list('/v1/jobs/a/executions')[0]).toMatchObject({ started_at: expect.stringMatching(/-05:00$/) });
    const [, one] = outcome('GET', `/v1/jobs/a/executions/${list('/v1/jobs/a/executions')[0]?.id}`);
    expect(one).toMatch(/"started_at":"[^"]*Z"/);
    expect(one).not.toContain('output_truncated');
  });

  it('an attempt contains its group as a number with 19 digits, which is not rounded', () => {
    create({ name: 'a' });
    api.send('POST', '/v1/jobs/a');
    expect(outcome('GET', '/v1/jobs/a/executions')[1]).toMatch(/"group":\d{19},"attempt":1/);
  });

  it('a lost attempt shows its actual result once that is known', () => {
    create({ name: 'a' });
    api.send('POST', '/v1/jobs/a');
    const [running] = api.state.running('a');
    if (running === undefined) throw new Error('no execution is running');
    api.state.finish(running, 'lost', 'attempt lost: the reason');
    expect(list('/v1/jobs/a/executions')[0]).not.toHaveProperty('late_end');
    api.state.finish(running, 'success', 'done');
    const late = { success: true, output: 'done', late_end: 'success' };
    expect(list('/v1/jobs/a/executions')[0]).toMatchObject(late);
    expect(outcome('GET', `/v1/jobs/a/executions/${running.stamp}-n0`)[1]).toMatch(
      /"attempt":1,"late_end":"success"}$/,
    );
  });

  it('a running attempt of a deleted job can still be read', () => {
    api.state.setJob('a');
    api.state.launch('a', 10_000);
    const [run] = api.state.running('a');
    api.state.apply({ type: 'deleteJob', name: jobName('a'), running: 'kept' });
    const id = `${run?.stamp}-${run?.node}`;
    expect(JSON.parse(textOf(api.send('GET', `/v1/jobs/a/executions/${id}`)))).toMatchObject({ id });
  });

  it('an attempt that is running while the history is deleted is hidden, but can still be stopped', () => {
    create({ name: 'a', concurrency: 'forbid' });
    api.send('POST', '/v1/jobs/a');
    const [running] = api.state.running('a');
    if (running === undefined) throw new Error('no execution is running');
    const path = `/v1/jobs/a/executions/${running.stamp}-n0`;
    api.send('DELETE', '/v1/jobs/a/executions');
    expect(list('/v1/jobs/a/executions')).toEqual([]);
    expect(outcome('GET', path)[0]).toBe(404);
    expect(outcome('POST', `${path}/stop`)[0]).toBe(202);
    api.state.finish(running, 'success');
    expect(list('/v1/jobs/a/executions')).toMatchObject([{ success: true }]);
    expect(outcome('GET', path)[0]).toBe(200);
  });

  it('a program that requests a list of attempts page by page receives each attempt once', () => {
    create({ name: 'a' });
    for (let run = 0; run < 3; run += 1) {
      api.send('POST', '/v1/jobs/a');
      api.runToEnd();
    }
    const page = (query: string): unknown[] => list(`/v1/jobs/a/executions?${query}`);
    const all = list('/v1/jobs/a/executions');
    expect(all).toHaveLength(3);
    expect(page('_start=0&_end=2')).toEqual(all);
    expect(page('_start=2&_end=4')).toEqual(all.slice(2));
    expect(page('_start=3&_end=5')).toEqual([]);
    expect(page('_start=-1')).toEqual(all);
    expect(header(api.send('GET', '/v1/jobs/a/executions?_start=3'), 'X-Total-Count')).toBe('3');
  });

  it('the output of an attempt is truncated to its last bytes, even within a character', () => {
    create({ name: 'a', executor_config: { command: 'echo aé' } });
    api.send('POST', '/v1/jobs/a');
    api.runToEnd();
    const text = (limit: string): string => outcome('GET', `/v1/jobs/a/executions?output_size_limit=${limit}`)[1];
    expect(text('2')).toContain('"output":"\\ufffd\\n"');
    expect(text('2')).toContain('"output_truncated":true');
    expect(text('3')).toContain('"output":"é\\n"');
    expect(text('0')).not.toContain('"output":');
    expect(text('99999999999999999999')).toContain('"output_truncated":false');
  });

  it.each(['1-x', '-n0', '__proto__', `1-${'x'.repeat(5_000)}`, '1-%00'])('is not found with the ID %s', (id) => {
    create({ name: 'a' });
    expect(outcome('GET', `/v1/jobs/a/executions/${id}`)).toEqual([404, '']);
  });
});

describe('cluster routes of the API', () => {
  it('GET /health says whether the node is the leader', () => {
    const health = () => JSON.parse(outcome('GET', '/health')[1]);
    expect(health()).toEqual({ leader: true, status: 'healthy' });
    api.leader = null;
    expect(health()).toEqual({ leader: false, status: 'healthy' });
  });

  it('responses report since when there has been no leader', () => {
    api.leader = null;
    const leader = api.send('GET', '/v1/leader');
    expect([leader.status, textOf(leader), header(leader, 'Content-Type')]).toEqual([
      500,
      'null',
      'text/plain; charset=utf-8',
    ]);
    expect(outcome('GET', '/v1/isleader')).toEqual([404, '"I am a follower"']);
    api.failNext = 'no_leader';
    const since = '2026-11-21T07:05:00Z';
    for (const answer of [leader, api.send('GET', '/v1/busy'), api.send('GET', '/health/ready')]) {
      expect(header(answer, 'Carillon-Error')).toContain(`There has been no leader since ${since}`);
    }
    expect(header(api.send('GET', '/v1/jobs'), 'Carillon-No-Leader-Since')).toBe(since);
    const ready = api.send('GET', '/health/ready');
    expect([ready.status, JSON.parse(textOf(ready)).code]).toEqual([503, 'not_ready']);
    expect(outcome('GET', '/health')[0]).toBe(200);
  });

  it('responses about the cluster count members by status, and show leaving servers', () => {
    api.members = [testMember, { ...testMember, name: nodeName('n1'), status: 'failed' }];
    expect(JSON.parse(outcome('GET', '/v1')[1]).serf).toMatchObject({ members: '2', failed: '1', left: '0' });
    const left = JSON.parse(outcome('POST', '/v1/leave')[1]);
    expect(left.global[1]).toMatchObject({
      Name: 'n1',
      Datacenter: 'dc1',
      Port: 6868,
      Expect: 1,
      RPCAddr: { IP: '127.0.0.1', Port: 6868, Zone: '' },
      Status: 4,
    });
  });
});

describe('pages outside /v1', () => {
  it.each([
    ['', 303],
    ['*/*', 303],
    ['text/html,application/xml;q=0.9', 303],
    ['text/*', 303],
    ['application/json', 404],
    ['application/json, */*;q=0.1', 303],
  ])('redirect GET / only for browsers: Accept %j gets %i', (accept, status) => {
    expect(api.send('GET', '/', { headers: { accept } }).status).toBe(status);
  });

  it('the metrics contain the time of the last failure of each job, even of jobs without counters', () => {
    const names = Array.from({ length: metricsLimits.jobsInMetrics + 1 }, (_, index) => `job${index}`);
    for (const name of names) api.state.setJob(name, { errorCount: 2 });
    api.state.setJob('new');
    api.state.nowMs = wallMs(api.state.nowMs + 1_000);
    api.state.launch('new', 0);
    for (const record of api.state.running('new')) api.state.finish(record, 'failed');
    const page = outcome('GET', '/metrics')[1];
    expect(page).not.toContain('carillon_job_failures_total{job_name="new"}');
    const atSeconds = Math.floor(api.state.nowMs / 1_000);
    expect(page).toContain(`carillon_job_last_failure_timestamp_seconds{job_name="new"} ${atSeconds}\n`);
  });

  it('runs that were stopped, or succeeded on another node, are no failures in the metrics', () => {
    const failureOf = (name: string): string | undefined =>
      new RegExp(`last_failure_timestamp_seconds\\{job_name="${name}"\\} (\\d+)`).exec(
        outcome('GET', '/metrics')[1],
      )?.[1];
    const { state } = api;
    state.setJob('stopped');
    state.setJob('repeated', { retries: 1 });
    const startMs = state.nowMs;
    state.run('repeated');
    for (const record of state.running('repeated')) state.finish(record, 'failed');
    state.assignAll(['n1']);
    for (const record of state.running('repeated')) state.finish(record, 'success');
    for (const isStopped of [true, false, true]) {
      state.nowMs = wallMs(state.nowMs + 10_000);
      state.run('stopped');
      for (const record of state.running('stopped')) {
        const { job, stamp, node, startedAtNs: nowNs } = record;
        if (isStopped) state.apply({ type: 'stop', nowNs, job, stamp, node });
        state.finish(record, 'failed');
      }
      state.nowMs = wallMs(state.nowMs + 1_000);
      const failedAt = state.nowMs > startMs + 20_000 ? `${Math.floor(startMs / 1_000) + 21}` : undefined;
      expect(failureOf('stopped')).toBe(failedAt);
    }
    expect(failureOf('repeated')).toBeUndefined();
  });

  it('the metrics contain the processor time and memory that the latest attempt of each job has used', () => {
    api.state.setJob('sorts');
    for (const measured of [{ cpuMs: 1 }, { cpuMs: 2_500, memoryBytes: 7_000 }]) {
      api.state.run('sorts');
      for (const record of api.state.running('sorts')) api.state.finish(record, 'success', '', undefined, measured);
    }
    api.state.run('sorts');
    const page = outcome('GET', '/metrics')[1];
    expect(page).toContain('carillon_job_last_cpu_seconds{job_name="sorts"} 2.5\n');
    expect(page).toContain('carillon_job_last_memory_bytes{job_name="sorts"} 7000\n');
  });

  it('the metrics are in Prometheus format', () => {
    api.state.setJob('job1', { successCount: 5 });
    const page = outcome('GET', '/metrics')[1];
    for (const part of [
      '# TYPE carillon_http_answers_total counter\ncarillon_http_answers_total{class="2xx"} 7\n',
      '# TYPE carillon_journal_full_total counter\ncarillon_journal_full_total 0\n',
      '# TYPE carillon_launches_total counter\ncarillon_launches_total 3\n',
      '# TYPE carillon_state_applied_index gauge\ncarillon_state_applied_index 12\n',
      '# TYPE carillon_job_failures_total counter\ncarillon_job_failures_total{job_name="job1"} 0\n',
      '# TYPE dkron_job_executions_succeeded_total counter\ndkron_job_executions_succeeded_total{job_name="job1"} 5\n',
    ]) {
      expect(page).toContain(part);
    }
    expect(page).toMatch(/^process_resident_memory_bytes [0-9]{7,}$/m);
    expect(JSON.parse(outcome('GET', '/debug/vars')[1])).toMatchObject({
      node: 'n0',
      scheduler_started: 1,
      launches: 3,
    });
  });
});

describe('restoring a list of jobs', () => {
  const restore = (content: string): [number, string] => {
    const body = `--b\r\nContent-Disposition: form-data; name="file"; filename="f"\r\n\r\n${content}\r\n--b--\r\n`;
    const answer = api.send('POST', '/v1/restore', {
      body,
      headers: { contentType: 'multipart/form-data; boundary=b' },
    });
    return [answer.status, textOf(answer)];
  };
  const job = (name: string, parent = ''): object => ({ name, parent_job: parent, schedule: '@manually' });
  /** Makes the import of all independent jobs fail, and then also the first job that is saved separately. */
  const failFirst = (): void => {
    api.failNext = 'overloaded';
    vi.spyOn(api.services.writes, 'setJob').mockImplementationOnce((_job, _next, done) =>
      done({ ok: false, failure: { code: 'overloaded', message: '' } }),
    );
  };

  it('restoring a list of jobs creates parents before children, depth first', () => {
    const jobs = [job('c', 'b'), job('x'), job('b', 'a'), job('a'), job('d', 'a')];
    const results = ['x', 'a', 'b', 'c', 'd'].map((name) => `success create ${name}`);
    expect(restore(JSON.stringify(jobs))).toEqual([200, JSON.stringify(JSON.stringify(results))]);
    expect(outcome('GET', '/v1/jobs/a')[1]).toContain('"dependent_jobs":["b","d"]');
  });

  it('restoring a list of jobs skips the children of a parent that could not be created', () => {
    failFirst();
    expect(restore(JSON.stringify([job('a'), job('b', 'a'), job('x')]))).toEqual([
      200,
      '"[\\"fail create a\\",\\"success create x\\"]"',
    ]);
  });

  it('restoring a large list takes many turns of the event loop, even if one job is the parent of all others', () => {
    const turns = vi.spyOn(api.services, 'after');
    const children = Array.from({ length: 130_000 }, (_, at) => ({ name: `c${at}`, parent_job: 'a' }));
    const file = JSON.stringify([job('a'), ...children]);
    failFirst();
    expect(restore(file)).toEqual([200, '"[\\"fail create a\\"]"']);
    expect(turns.mock.calls.length).toBeGreaterThan(file.length / (64 << 10) + children.length / 256);
  });

  it('restoring a list of jobs creates nothing if the file contains an error', () => {
    expect(restore(JSON.stringify([job('a'), job('b', 'c'), job('c', 'b')]))).toEqual([400, '']);
    expect(restore(JSON.stringify([job('a'), { ...job('b'), schedule: 'x' }]))).toEqual([400, '']);
    expect(outcome('GET', '/v1/jobs')[1]).toBe('[]');
    expect(restore('[]')).toEqual([200, '"[]"']);
  });

  it('restoring a list of jobs accepts the response of GET /v1/jobs', () => {
    create({ name: 'a', retries: 2, metadata: { k: 'v' } });
    api.state.nowMs = wallMs(api.state.nowMs + 1_000);
    const backup = outcome('GET', '/v1/jobs')[1];
    expect(restore(backup)[0]).toBe(200);
    expect(outcome('GET', '/v1/jobs')[1]).toBe(backup);
  });

  it('only admins receive events of the audit log', () => {
    const ask = (headers = {}): number => api.send('GET', '/v1/events?topics=audit', { headers }).status;
    expect(ask()).toBe(426);
    const token = JSON.stringify({ name: 'web', role: 'viewer', jobs: '' });
    expect(api.send('POST', '/v1/tokens', { body: token }).status).toBe(201);
    api.asksForTokens = true;
    expect(ask({ authorization: `Bearer ${firstSecret}` })).toBe(403);
  });
});

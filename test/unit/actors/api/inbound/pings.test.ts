import { describe, expect, it, vi } from 'vitest';
import { Api } from '../../../../../actors/api/api.ts';
import { limits as pingLimits } from '../../../../../actors/api/inbound/pings.ts';
import { limits as urlLimits } from '../../../../../actors/api/inbound/traffic.ts';
import { contentOfText } from '../../../../../src/cli/jobs/apply/job-files.ts';
import { wallMs, wallNsOf } from '../../../../../src/common/units.ts';
import { limits as runLimits } from '../../../../../src/state/inbound/apply-ping.ts';
import { ApiHarness, header, textOf } from '../../../../support/api/api-harness.ts';
import { InboundWorld, jsonIn } from '../../../../support/api/inbound-world.ts';

const [MINUTE, HOUR] = [60_000, 3_600_000];
const uuid = (number: number): string => `5bf66975-d4c7-4bf5-bcc8-${String(number).padStart(12, '0')}`;

/** By default, the job is first due in 55 minutes. */
const heartbeat = (settings: object = {}, schedule = '0 0 8 * * *'): InboundWorld =>
  new InboundWorld({ schedule, heartbeat: { grace: '10m', timeout: '2h', ...settings } });

function becomeDue(world: InboundWorld, afterMs = 55 * MINUTE): void {
  world.pass(afterMs);
  world.state.launch('a', 0, []);
}

describe('a ping', () => {
  it.each(['GET', 'HEAD', 'POST'])('is answered as by Healthchecks with %s, also at the inbound address', (method) => {
    const world = heartbeat();
    world.api = new Api(world.services, 'inbound');
    const answer = world.send(method, `${world.path}/?create=1`);
    expect([answer.status, textOf(answer)]).toEqual([200, 'OK']);
    expect([header(answer, 'Ping-Body-Limit'), header(answer, 'Cache-Control')]).toEqual(['100000', 'no-store']);
    expect(world.results).toEqual(['success: ']);
  });

  it.each([
    ['heartbeat: { success_codes: [0, 1] }', ['success', 'success', 'failed', 'success']],
    ['heartbeat: {}\nsuccess_codes: 0,1', ['success', 'success', 'failed', 'success']],
    ['heartbeat: { success_codes: 1 }', ['failed', 'success', 'failed', 'success']],
  ])('counts as a success if its exit code is in %j', (keys, outcomes) => {
    const [job = {}] = contentOfText(`name: a\nschedule: "@daily"\n${keys}`, false).jobs;
    const world = new InboundWorld(job);
    for (const suffix of ['/0', '/1', '/2', '']) world.post(suffix, `ping to ${suffix}`);
    expect(world.results.map((result) => result.split(':')[0])).toEqual(outcomes);
  });

  it('can only have success codes that are exit codes', () => {
    const body = JSON.stringify({ name: 'b', schedule: '@daily', heartbeat: { success_codes: ['256'] } });
    expect(textOf(heartbeat().send('POST', '/v1/jobs', { body }))).toContain('must be exit codes from 0 to 255');
  });

  it('that contains its own URL is stored without the secret, and with all other bytes', () => {
    const world = heartbeat();
    const body = Buffer.from(`+ curl ${world.path} \xff ${world.path.toUpperCase()}`, 'latin1');
    world.post(`?msg=${encodeURIComponent(world.path)}`, body);
    const outputs = world.state
      .attemptsOfJob('a')
      .map((one) => Buffer.from(world.state.reader.output(one)).toString('latin1'));
    expect(outputs).toEqual(['/ping/***\n+ curl /ping/*** \xff /PING/***']);
  });

  it('only needs capacity of the server if its URL is right', () => {
    const world = heartbeat();
    world.hasRoom = false;
    expect([world.send('GET', `/ping/${uuid(1)}`).status, world.post('').status]).toEqual([404, 503]);
    expect(world.results).toEqual([]);
  });

  it.each([
    ['/0', 'success: text'],
    ['?status=up', 'success: text'],
    ['/start/', 'running: text'],
    ['/fail', 'failed: reported a failure\ntext'],
    ['?status=down', 'failed: reported a failure\ntext'],
    ['?status=down&msg=disk+is%20full', 'failed: reported a failure\ndisk is full\ntext'],
    ['/0?status=DOWN', 'failed: reported a failure\ntext'],
    ['/255', 'failed: exit status 255\ntext'],
  ])('to %s is stored with its body', (suffix, result) => {
    const world = heartbeat();
    world.post(suffix, 'text');
    expect(world.results).toEqual([result]);
  });

  it.each([
    ['/256', 400, 'the exit code must be at most 255'],
    ['?rid=7', 400, 'rid must be a UUID'],
    ['/finish', 404, 'not found'],
    ['/-1', 404, 'not found'],
    ['0', 404, 'not found'],
  ])('to %s is refused, and writes nothing', (suffix, status, text) => {
    const world = heartbeat();
    const entries = world.entriesOf(() => {
      const answer = world.post(suffix);
      expect([answer.status, textOf(answer)]).toEqual([status, text]);
    });
    expect(entries).toBe(0);
  });

  it('with GET is refused and listed if the job only accepts POST', () => {
    const world = heartbeat({ post_only: true });
    expect([world.send('GET', world.path).status, world.post('').status]).toEqual([405, 200]);
    expect(world.read('/inbound').requests).toMatchObject([
      { outcome: 'refused', reason: 'the job only accepts POST, but the ping used GET' },
    ]);
  });

  it('gets no OK if it could not be stored', () => {
    const world = Object.assign(heartbeat(), { failNext: 'no_leader' });
    const answer = world.post('');
    expect([answer.status, header(answer, 'Retry-After'), world.results]).toEqual([503, '1', []]);
  });

  it('finds a URL that this server only knows after it has caught up', () => {
    const world = heartbeat();
    world.catchUp = () => {
      world.catchUp = () => undefined;
      world.url({ uuid: uuid(1) });
    };
    expect(world.send('GET', `/ping/${uuid(1).toUpperCase()}`).status).toBe(200);
  });

  it('is accepted during a flood of wrong URLs, which writes nothing and rarely asks the leader', () => {
    const world = heartbeat();
    let questions = 0;
    world.catchUp = () => {
      questions += 1;
    };
    const entries = world.entriesOf(() => {
      for (let at = 0; at < 500; at += 1) expect(world.send('GET', `/ping/${uuid(at)}`).status).toBe(404);
    });
    expect([entries, questions, world.post('').status]).toEqual([0, 20, 200]);
  });
});

describe('the limits of a URL', () => {
  it('refuse too many requests until time has passed', () => {
    const world = heartbeat();
    for (let at = 0; at < urlLimits.burstRequests; at += 1) expect(world.post('/log').status).toBe(200);
    expect(world.entriesOf(() => expect(world.post('').status).toBe(429))).toBe(0);
    world.pass(1_000);
    expect(world.post('').status).toBe(200);
  });

  it('refuse further logs after too many bytes, but only shorten the end', () => {
    const world = heartbeat();
    const body = 'x'.repeat(pingLimits.pingBytes);
    const statuses = Array.from({ length: 90 }, () => world.post('/log', body).status);
    expect(statuses.indexOf(429)).toBe(Math.floor(urlLimits.burstBytes / body.length));
    expect(world.post('', `${body.slice(3)}end`).status).toBe(200);
    expect(world.results[0]?.split('\n').at(-1)).toBe(`${'x'.repeat(pingLimits.shortPingBytes - 3)}end`);
  });

  it('refuse too many open runs with 429', () => {
    const world = heartbeat();
    for (let at = 0; at < runLimits.openRunsPerHeartbeat; at += 1) world.post(`/start?rid=${uuid(at)}`);
    world.pass(MINUTE);
    expect([world.post('/start').status, world.post(`?rid=${uuid(3)}`).status]).toEqual([429, 200]);
  });
});

describe('a heartbeat', () => {
  it('counts an early ping for the next due time', () => {
    const world = heartbeat();
    world.pass(54 * MINUTE);
    world.post('');
    becomeDue(world, MINUTE);
    world.pass(HOUR);
    expect(world.results).toEqual(['success: ']);
    expect(world.read('/why')).toMatchObject({ at: '2026-11-21T08:00:00Z', answer: 'Succeeded after 0 ms' });
  });

  it('waits for its very first ping, and fails without it', () => {
    const world = heartbeat();
    expect(world.read('/why').answer).toMatch(/^A ping is expected at 08:00/);
    becomeDue(world);
    expect(world.read('/why')).toMatchObject({ outcome: 'waiting', answer: 'Waiting for its ping until 08:10' });
    expect(world.read('/inbound')).toMatchObject({ last_ping: null, waiting: { until: '2026-11-21T08:10:00Z' } });
    world.pass(10 * MINUTE);
    const { outcome, answer, facts } = world.read('/why');
    expect([outcome, answer]).toEqual(['failed', expect.stringMatching(/^Failed: no ping/)]);
    expect(JSON.stringify(facts)).not.toMatch(/node|Started/);
  });

  it('says that pings arrive hours off', () => {
    const world = heartbeat({}, '0 0 12 * * *');
    world.pass(55 * MINUTE);
    world.post('');
    expect(world.read('/inbound').hint + JSON.stringify(world.read('/why'))).not.toContain('pings arrive');
    becomeDue(world, 4 * HOUR);
    world.pass(10 * MINUTE);
    const { answer, problem } = world.read('/why');
    for (const text of [answer, problem.title, world.read('/inbound').hint])
      expect(text).toContain('pings arrive 4 hours before the due time');
  });

  it('has a deadline for each run, if two overlap and one hangs', () => {
    const world = heartbeat();
    becomeDue(world);
    world.post(`/start?rid=${uuid(1)}`);
    world.pass(HOUR);
    expect(world.read('/why').answer).toBe('Running elsewhere since 08:00. Its result is due by 10:00');
    world.post(`/start?rid=${uuid(2)}`);
    world.pass(HOUR);
    world.post(`?rid=${uuid(2)}`);
    expect(world.state.attemptsOfJob('a').map(({ state }) => state.result)).toEqual(['lost', 'success']);
    expect(world.read('/why?at=08:00').answer).toMatch(/^Lost: no result/);
  });

  it('has one run for a start, a log and an end without an ID, even if requests are repeated', () => {
    const world = heartbeat();
    becomeDue(world);
    for (const [suffix, body] of [['/start'], ['/start'], ['/log', 'one\n'], ['/3', 'two\n'], ['/3', 'two\n']])
      expect(world.post(suffix ?? '', body).status).toBe(200);
    expect(world.results).toEqual(['failed: exit status 3\none\ntwo\n']);
  });

  it('takes a ping after a missing one for a new run, even if it looks like the last one', () => {
    const world = heartbeat({ grace: '5s' });
    world.pass(55 * MINUTE - 10_000);
    world.post('');
    becomeDue(world, 10_000);
    world.pass(7_000);
    world.post('');
    expect(world.results.toSorted()).toEqual(['failed: no ping arrived in time\n', 'success: ', 'success: ']);
  });

  it('stores the output of an end that arrives after the timeout', () => {
    const world = heartbeat();
    world.post('/start', 'begun');
    world.pass(3 * HOUR);
    world.post('', 'done');
    expect(world.results).toEqual(['success: no result arrived in time\nbegun\ndone']);
  });

  it('may run for six hours, but fails after the grace time if it never starts', () => {
    const [started, silent] = [heartbeat({ timeout: '8h' }), heartbeat({ timeout: '8h' })];
    for (const world of [started, silent]) becomeDue(world);
    started.post('/start');
    for (const world of [started, silent]) world.pass(10 * MINUTE);
    expect([started, silent].map((world) => world.read('/why').outcome)).toEqual(['running', 'failed']);
    started.pass(6 * HOUR);
    started.post('');
    expect(started.read('/why')).toMatchObject({ at: '2026-11-21T08:00:00Z', outcome: 'succeeded' });
  });

  it('counts an end for the due time of its start, although the next one has come', () => {
    const world = heartbeat({}, '0 0 * * * *');
    becomeDue(world);
    world.post('/start');
    becomeDue(world, HOUR);
    world.post('');
    expect(['08:00', '09:00'].map((at) => world.read(`/why?at=${at}`).outcome)).toEqual(['succeeded', 'waiting']);
  });

  it.each(['', `?rid=${uuid(1)}`])('has a run for the due time if its start was lost, with the query "%s"', (query) => {
    const world = heartbeat();
    becomeDue(world);
    world.pass(5 * MINUTE);
    world.post(query);
    world.pass(3 * HOUR);
    expect([world.results, world.read('/why?at=08:00').outcome]).toEqual([['success: '], 'succeeded']);
  });

  it.each([
    ['', 1],
    ['/fail', 0],
  ])('after the ping "%s" starts the job that follows it %i times', (suffix, count) => {
    const world = heartbeat();
    world.send('POST', '/v1/jobs', { body: '{"name":"b","after":{"jobs":["a"]},"executor":"shell"}' });
    becomeDue(world);
    world.post(suffix);
    world.state.assignAll();
    expect(world.state.running('b')).toHaveLength(count);
  });

  it('counts the interval of @every from the last ping', () => {
    const world = heartbeat({}, '@every 1h');
    world.pass(20 * MINUTE);
    world.post('');
    expect(world.read('').next).toBe('2026-11-21T08:25:00Z');
  });

  it('shows the output of a run that has not ended', () => {
    const world = heartbeat();
    world.post('/start', 'one\n');
    const [{ id, awaits_until: until }] = world.read('/executions');
    expect(until).toBe('2026-11-21T09:05:00Z');
    expect(textOf(world.send('GET', `/v1/jobs/a/executions/${id}/output`))).toBe('one\n');
    expect(textOf(world.send('GET', `/v1/jobs/a/executions/${id}/lines`))).toContain('one');
  });

  it('gets no warning that it has no executor', () => {
    const body = '{"name":"b","schedule":"@daily","heartbeat":{}}';
    expect(header(heartbeat().send('POST', '/v1/jobs', { body }), 'Carillon-Warning')).not.toContain('executor');
  });

  it('records a ping during a pause, which stays', () => {
    const world = heartbeat();
    world.send('POST', '/v1/schedule-pauses', { body: '{"selector":{},"until":"12:00"}' });
    world.post('');
    expect([world.results, jsonIn(world.send('GET', '/v1/schedule-pauses')).length]).toEqual([['success: '], 1]);
  });

  it('records a failure during a pause, which only becomes a problem if it fails again afterwards', () => {
    const world = heartbeat();
    const openProblems = (): number => jsonIn(world.send('GET', '/v1/problems')).open.causes;
    world.send('POST', '/v1/schedule-pauses', { body: '{"until":"10m"}' });
    world.post('/fail', 'maintenance');
    expect([world.read('').status, openProblems()]).toEqual(['failed', 0]);
    world.pass(11 * MINUTE);
    world.post('/fail', 'broken');
    expect(openProblems()).toBe(1);
  });

  it('is missed instead of failed if no server could receive its ping, in one problem with others', () => {
    const world = heartbeat();
    world.send('POST', '/v1/jobs', { body: '{"name":"b","schedule":"0 0 8 * * *","heartbeat":{}}' });
    becomeDue(world);
    world.state.launch('b', 0, []);
    const nowMs = wallMs(world.state.nowMs + HOUR);
    world.state.apply({ type: 'expireAwaited', nowNs: wallNsOf(nowMs), reachedMs: nowMs, outageEndMs: nowMs });
    world.pass(HOUR);
    expect([world.results, world.read('/why').outcome]).toEqual([[], 'missed']);
    expect(jsonIn(world.send('GET', '/v1/problems')).open).toMatchObject({ causes: 1, jobs: 2 });
  });

  it('sends a client that follows its output each piece once', () => {
    const world = heartbeat();
    world.post('/start', 'one\n');
    const [{ id }] = world.read('/executions');
    const followed = vi.spyOn(world.outputs, 'begin');
    expect(world.request('GET', `/v1/jobs/a/executions/${id}/output?follow`)).toBeNull();
    const stream = followed.mock.calls[0]?.[3];
    const written = vi.spyOn(stream ?? expect.unreachable(), 'write');
    world.post('/log', 'two\n');
    world.outputs.stored(id, 0, Buffer.from('one\ntwo\n'));
    expect(written.mock.calls.map(([chunk]) => Buffer.from(chunk).toString())).toEqual(['two\n']);
  });

  it('is listed as not repeated, but cannot be repeated or backfilled', () => {
    const world = heartbeat();
    becomeDue(world);
    world.pass(HOUR);
    expect(jsonIn(world.send('GET', '/v1/not-repeated-runs')).runs).toMatchObject([{ is_heartbeat: true }]);
    const body = '{"due_times":["2026-11-21T08:00:00Z"]}';
    expect(textOf(world.send('POST', '/v1/jobs/a/backfill', { body }))).toContain('is a heartbeat');
  });

  it('cannot be run, and the API says why', () => {
    const answer = heartbeat().send('POST', '/v1/jobs/a/run');
    expect([answer.status, header(answer, 'Carillon-Error')]).toEqual([
      409,
      expect.stringMatching(/^job_is_heartbeat/),
    ]);
  });
});

describe('the URL of a job', () => {
  it('stays the same until it is replaced', () => {
    const world = heartbeat();
    expect(world.entriesOf(() => expect(world.url().url).toBe(`https://jobs.example.com${world.path}`))).toBe(0);
    Object.assign(world.services.access, { newSecret: () => 'another' });
    const { url, kind } = world.url({ replace: true });
    expect([kind, world.post('').status, world.send('GET', new URL(url).pathname).status]).toEqual(['ping', 404, 200]);
  });

  it('comes with a hint if other hosts may not reach it', () => {
    const world = heartbeat();
    expect(world.url().hint).toBeUndefined();
    Object.assign(world.services.node, { inboundUrl: 'http://172.17.0.2:8080/', isInboundUrlGuessed: true });
    expect(world.url().hint).toContain('set --inbound-url');
    Object.assign(world.services.node, { inboundUrl: '', isInboundUrlGuessed: false });
    expect(world.url().hint).toContain('set --inbound-addr');
  });

  it('can keep the UUID of a check, unless another job has it', () => {
    const world = heartbeat();
    expect(world.url({ uuid: uuid(1).toUpperCase() }).url).toBe(`https://jobs.example.com/ping/${uuid(1)}`);
    expect(world.url({ uuid: 'nas-backup' }).code).toBe('url_invalid');
    world.send('POST', '/v1/jobs', { body: '{"name":"b","schedule":"@daily","heartbeat":{}}' });
    expect(jsonIn(world.send('POST', '/v1/jobs/b/url', { body: JSON.stringify({ uuid: uuid(1) }) })).code).toBe(
      'url_in_use',
    );
  });

  it('still works after a backup with its runs was restored in another cluster', () => {
    const [world, restored] = [heartbeat(), new ApiHarness()];
    for (const suffix of ['', '/fail', '/start']) world.post(suffix);
    const { body } = world.send('GET', '/v1/backup');
    expect(restored.send('POST', '/v1/restore', { body }).status).toBe(200);
    expect(restored.state.attemptsOfJob('a').map(({ state }) => state.result)).toEqual(['success', 'failed', 'lost']);
    expect(restored.send('GET', world.path).status).toBe(200);
  });

  it('does not exist for other jobs', () => {
    expect(new InboundWorld({ schedule: '@daily', executor: 'shell' }).url().code).toBe('job_has_no_url');
  });

  it.each(['viewer', 'runner'])('is not revealed to a %s', (role) => {
    const world = heartbeat();
    world.signature = { by: { who: 'ann', from: '', atMs: world.state.nowMs }, keepsFormer: true };
    world.url({ uuid: uuid(1) });
    world.send('GET', `/ping/${uuid(1)}/fail`);
    world.send('GET', `/ping/${uuid(1)}/300`);
    const { token } = jsonIn(world.send('POST', '/v1/tokens', { body: JSON.stringify({ name: 'bob', role }) }));
    const audit = textOf(world.send('GET', '/v1/audit'));
    expect(audit).toContain('job_url_replaced');
    world.asksForTokens = true;
    const ask = (method: string, path: string) =>
      world.send(method, path, { headers: { authorization: `Bearer ${token}` } });
    expect([ask('POST', '/v1/jobs/a/url').status, ask('GET', '/v1/backup').status]).toEqual([403, 403]);
    const shown = ['', '/inbound', '/why', '/executions', '/changes'].map((path) => ask('GET', `/v1/jobs/a${path}`));
    expect(shown.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200]);
    expect(audit + shown.map(textOf).join()).not.toContain(uuid(1));
  });
});

describe('pings without an ID', () => {
  const eachMinute = (grace: string): InboundWorld => heartbeat({ grace, timeout: '12h' }, '0 * * * * *');
  const status = (world: InboundWorld): string => world.state.job('a').status;

  it('do not end a crashed run with the retry of a later ping, and the job still works after its timeout', () => {
    const world = eachMinute('30s');
    becomeDue(world, MINUTE);
    world.post('/start');
    becomeDue(world, MINUTE);
    for (const suffix of ['/start', '/0', '/0']) world.post(suffix);
    expect(world.results).toEqual(['running: ', 'success: ']);
    world.pass(13 * HOUR);
    expect([world.results[0], status(world)]).toEqual([expect.stringMatching(/^lost/), 'success']);
    expect(jsonIn(world.send('GET', '/v1/problems')).open).toMatchObject({ causes: 0 });
  });

  it('count for their own due time, even if the next one is nearer', () => {
    const world = eachMinute('55s');
    becomeDue(world, MINUTE);
    const dueMs = world.state.nowMs;
    world.pass(50_000);
    world.post('');
    expect(world.state.attemptsOfJob('a').map(({ scheduledAtMs }) => scheduledAtMs)).toEqual([dueMs]);
  });

  it('are missed even if a later one arrives within the grace time', () => {
    const world = eachMinute('10m');
    for (let times = 0; times < 4; times += 1) becomeDue(world, MINUTE);
    world.post('');
    world.pass(10 * MINUTE);
    expect([world.results.filter((result) => result.startsWith('failed')).length, status(world)]).toEqual([
      3,
      'failed',
    ]);
  });

  it('are missed despite a short outage, which the output mentions', () => {
    const world = heartbeat();
    becomeDue(world);
    world.pass(5 * MINUTE);
    const nowMs = wallMs(world.state.nowMs + 7_000);
    world.state.apply({ type: 'expireAwaited', nowNs: wallNsOf(nowMs), reachedMs: nowMs, outageEndMs: nowMs });
    world.pass(HOUR);
    expect(world.results).toEqual([
      'failed: no ping arrived in time\nno server was available for up to 7 s of the grace time\n',
    ]);
  });

  it('are missed despite a pause that begins during the grace time', () => {
    const world = heartbeat();
    becomeDue(world);
    world.pass(9 * MINUTE);
    world.send('POST', '/v1/schedule-pauses', { body: '{"until":"1h"}' });
    world.pass(2 * MINUTE);
    expect(status(world)).toBe('failed');
  });

  it('keep text that arrives before the run has begun', () => {
    const world = heartbeat();
    for (const text of ['one', 'two']) world.post('/log', text);
    world.post('', 'three');
    expect(world.results).toEqual(['success: one\ntwo\nthree']);
  });
});

import { createHmac } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { Delivery } from '../../../../../actors/api/inbound/delivery.ts';
import { limits as hookLimits } from '../../../../../actors/api/inbound/hooks.ts';
import { limits as urlLimits } from '../../../../../actors/api/inbound/traffic.ts';
import { jobName, nodeName, wallMs } from '../../../../../src/common/units.ts';
import { jobSchedule } from '../../../../../src/state/jobs/job-schedule.ts';
import { runId } from '../../../../../src/state/runs/runs.ts';
import { header, testMember, textOf } from '../../../../support/api/api-harness.ts';
import { InboundWorld, jsonIn } from '../../../../support/api/inbound-world.ts';

const key = Buffer.alloc(24, 5);
const secret = `whsec_${key.toString('base64')}`;
const nowSeconds = Date.UTC(2026, 10, 21, 7, 5) / 1_000;
const hmac = (of: string | Buffer, text: string, encoding: 'hex' | 'base64' = 'hex'): string =>
  createHmac('sha256', of).update(text).digest(encoding);

type Sign = (body: string, id: string, time?: number) => Record<string, string>;
const standard: Sign = (body, id, time = nowSeconds) => ({
  'webhook-id': id,
  'webhook-timestamp': String(time),
  'webhook-signature': `v1,b3RoZXI= v1,${hmac(key, `${id}.${time}.${body}`, 'base64')}`,
});
const svix: Sign = (...signed) =>
  Object.fromEntries(
    Object.entries(standard(...signed)).map(([name, value]) => [name.replace('webhook', 'svix'), value]),
  );
const stripe: Sign = (body, _, time = nowSeconds) => ({
  'stripe-signature': `t=${time},v1=00,v1=${hmac(secret, `${time}.${body}`)},v0=11`,
});
const github: Sign = (body, id) => ({
  'x-hub-signature-256': `sha256=${hmac(secret, body)}`,
  'x-github-delivery': id,
  'x-github-event': 'push',
});
const signers: readonly (readonly [string, Sign])[] = [
  ['github', github],
  ['gitlab', (_, id) => ({ 'x-gitlab-token': secret, 'idempotency-key': id })],
  ['gitlab', standard],
  ['stripe', stripe],
  ['standard', standard],
  ['standard', svix],
  ['token', (_, id) => ({ authorization: `Bearer ${secret}`, 'idempotency-key': id })],
];

const work = { executor: 'shell', executor_config: { command: 'deploy' } };
const triggered = (trigger: object, others: object = {}): InboundWorld =>
  new InboundWorld({ ...work, trigger: { from: 'github', secret: 'key', ...trigger }, ...others }, secret);

function push(world: InboundWorld, fields: object, id = JSON.stringify(fields), headers: object = {}) {
  const body = JSON.stringify(fields);
  const answer = world.post('', body, { ...github(body, id), ...headers });
  return { status: answer.status, ...jsonIn(answer) };
}

const paramsOf = (world: InboundWorld) => {
  world.state.assignAll();
  return world.state.running('a').map(({ input }) => input?.params);
};

describe.each(signers)('a webhook from %s', (from, sign) => {
  const send = (world: InboundWorld, id: string) => world.post('', `{"id":"${id}"}`, sign(`{"id":"${id}"}`, id));

  it('starts one run for each delivery, even if it arrives twice', () => {
    const world = triggered({ from });
    const [first, again, other] = ['1', '1', '2'].map((id) => jsonIn(send(world, id)));
    expect([first.outcome, again.outcome, other.outcome]).toEqual(['started', 'duplicate', 'started']);
    expect([again.run === first.run, other.run === first.run, paramsOf(world).length]).toEqual([true, false, 2]);
  });

  it('is refused without a signature or with another secret, and writes nothing', () => {
    const world = triggered({ from });
    world.setSecret(`whsec_${Buffer.alloc(24, 6).toString('base64')}`);
    const entries = world.entriesOf(() => {
      expect([send(world, '1').status, world.post('', '{}').status]).toEqual([401, 401]);
    });
    expect(entries).toBe(0);
    const reasons = world.read('/inbound').requests.map(({ reason }: { reason: string }) => reason);
    expect(reasons).toEqual([expect.stringContaining('is missing'), expect.stringContaining('is wrong')]);
  });
});

describe('a webhook', () => {
  it.each([
    ['stripe', stripe],
    ['standard', standard],
  ])('from %s is refused if its body has changed, or its time is five minutes off', (from, sign) => {
    const world = triggered({ from });
    const statuses = [-301, 301, -300].map(
      (seconds) => world.post('', '{}', sign('{}', '1', nowSeconds + seconds)).status,
    );
    expect([...statuses, world.post('', '{ }', sign('{}', '1')).status]).toEqual([401, 401, 200, 401]);
  });

  it('with only its URL starts a run for each request without a key, but is no ping', () => {
    const world = new InboundWorld({ ...work, trigger: {} });
    expect([world.post(''), world.post('/')].map((answer) => jsonIn(answer).outcome)).toEqual(['started', 'started']);
    expect(world.send('GET', world.path.replace('hooks', 'ping')).status).toBe(404);
  });

  it('from GitHub that is replayed with another ID starts no run', () => {
    const world = triggered({});
    expect(['1', '2'].map((id) => push(world, { after: 'a' }, id).outcome)).toEqual(['started', 'duplicate']);
  });

  it("starts no run for GitHub's event ping, whose signature is checked", () => {
    const world = triggered({});
    expect(world.post('', '{}', { 'x-github-event': 'ping' }).status).toBe(401);
    expect(push(world, {}, '1', { 'x-github-event': 'ping' })).toMatchObject({ status: 200, outcome: 'ignored' });
    expect(paramsOf(world)).toEqual([]);
  });

  it("reads the payload in GitHub's form", () => {
    const world = triggered({ params: { commit: 'after' } });
    const body = String(new URLSearchParams({ payload: '{"after":"a b"}' }));
    world.post('', body, { ...github(body, '1'), 'content-type': 'application/x-www-form-urlencoded' });
    expect(paramsOf(world)).toEqual([{ commit: 'a b' }]);
  });

  it("accepts Gitea's form, and only uses the payload that its signature covers", () => {
    const world = triggered({ params: { commit: 'after' } });
    const payload = '{\n  "after": "ä + b"\n}';
    const send = (fields: Record<string, string>, id: string) =>
      world.post('', String(new URLSearchParams(fields)), {
        ...github(payload, id),
        'content-type': 'application/x-www-form-urlencoded',
      });
    expect(jsonIn(send({ payload, unsigned: '1' }, '1')).outcome).toBe('started');
    expect(jsonIn(send({ payload, unsigned: '2' }, '2')).outcome).toBe('duplicate');
    expect(send({ payload: '{"after":"c"}' }, '3').status).toBe(401);
    expect(paramsOf(world)).toEqual([{ commit: 'ä + b' }]);
    expect(world.state.reader.list('deliveryBodies').map((body) => Buffer.from(body).toString())).toEqual([payload]);
  });

  it('names the path of a parameter that has no value, in the response and in why', () => {
    const world = triggered({ params: { commit: 'head.sha', branch: 'ref' } });
    const reason = 'the delivery has no value at head.sha for the parameter commit';
    expect(push(world, { ref: 'main' })).toMatchObject({ outcome: 'started', reason });
    expect(world.read('/why').facts.at(-1).text).toContain(reason);
    const strict = triggered({ params: { commit: 'head.sha' } }, { params: [{ name: 'commit', required: true }] });
    expect(push(strict, {})).toMatchObject({ status: 400, message: `the parameter commit is required; ${reason}` });
  });

  it.each([
    ['url', '{}', 'web shop'],
    ['token', '{}', 'web shop'],
    ['token', '{"query":{"service":"body"}}', 'body'],
    ['github', '{}', ''],
  ])('from %s with the body %s has "%s" at query.service', (from, body, service) => {
    const world = triggered({ from, secret: from === 'url' ? null : 'key', params: { service: 'query.service' } });
    world.post('?service=web+shop', body, { ...github(body, '1'), authorization: `Bearer ${secret}` });
    expect(paramsOf(world)).toEqual([{ service }]);
  });

  it.each(['GET', 'HEAD', 'PUT'])('with %s gets 405, and starts no run', (method) => {
    const world = new InboundWorld({ ...work, trigger: {} });
    const answer = world.send(method, world.path);
    expect([answer.status, header(answer, 'Allow'), paramsOf(world)]).toEqual([405, 'POST', []]);
  });

  it('that does not match is listed with the reason, also by why', () => {
    const world = triggered({ when: { 'headers.X-GitHub-Event': 'push', ref: 'refs/heads/main' } });
    const reason = 'ref is "refs/heads/dev", but the job requires "refs/heads/main"';
    const entries = world.entriesOf(() => {
      expect(push(world, {}, '1', { 'x-github-event': 'star' }).reason).toContain('is "star"');
      expect(push(world, { ref: 'refs/heads/dev' })).toEqual({ status: 200, outcome: 'ignored', reason });
    });
    expect(entries).toBe(0);
    const { detail, facts } = world.read('/why');
    expect(detail).toBe(`The latest webhook, at 07:05, was ignored: ${reason}`);
    expect(facts.at(-1).text).toBe(`A webhook (push) was ignored: ${reason}`);
    expect(push(world, { ref: 'refs/heads/main' }).outcome).toBe('started');
  });

  it('passes only mapped fields, as they are, and checks their choices', () => {
    const params = [{ name: 'text' }, { name: 'stage', choices: ['test', 'live'], default: 'test' }];
    const world = triggered({ params: { text: 'commits.0.message', stage: 'stage' } }, { params });
    const text = '🚀 $(reboot) ${run.date} ${run.id} ${var.x}';
    push(world, { commits: [{ message: text }], other: 'x' });
    expect(push(world, { stage: 'moon' })).toMatchObject({ status: 400, message: expect.stringContaining('one of') });
    expect(push(world, { commits: [{ message: 'x'.repeat(40_000) }] }).status).toBe(400);
    expect(paramsOf(world)).toEqual([{ text, stage: 'test' }]);
  });

  it('waits in the queue, where the last push replaces the oldest waiting one', () => {
    const world = triggered({ params: { commit: 'after' } }, { concurrency: 'queue' });
    push(world, { after: '1' });
    expect(paramsOf(world)).toEqual([{ commit: '1' }]);
    expect(['2', '3'].map((after) => push(world, { after }).outcome)).toEqual(['waiting', 'waiting']);
    world.state.finishAll('a');
    expect(paramsOf(world)).toEqual([{ commit: '3' }]);
  });

  it('is answered with 200 and the reason if the job must not overlap', () => {
    const world = triggered({}, { concurrency: 'forbid' });
    push(world, { after: '1' });
    world.state.assignAll();
    expect(push(world, { after: '2' })).toMatchObject({
      status: 200,
      outcome: 'not_done',
      reason: expect.stringMatching(/./),
    });
  });

  it('starts no run during a pause', () => {
    const world = triggered({});
    world.send('POST', '/v1/schedule-pauses', { body: '{"selector":{},"until":"12:00"}' });
    expect([push(world, {}), paramsOf(world)]).toMatchObject([{ status: 200, outcome: 'waiting' }, []]);
  });

  it('is answered when its run is stored, before that has started', () => {
    const world = triggered({});
    const { run } = push(world, {});
    expect(world.state.reader.waitingWork(jobName('a')).map(({ runStamp }) => runId(runStamp))).toEqual([run]);
    expect(push(Object.assign(world, { failNext: 'no_leader' }), { after: '2' }).status).toBe(503);
  });

  it('keeps its place in a full queue when the job is due', () => {
    const world = triggered({ params: { commit: 'after' } }, { concurrency: 'queue', schedule: '0 0 8 * * *' });
    for (const after of ['1', '2']) {
      push(world, { after });
      world.state.assignAll();
    }
    world.pass(55 * 60_000);
    world.state.launch('a', 0);
    world.state.finishAll('a');
    expect([paramsOf(world), world.read('/why?at=08:00').outcome]).toEqual([[{ commit: '2' }], 'skipped']);
  });

  it('gives the scheduler nothing to do', () => {
    expect(jobSchedule(triggered({}).state.job('a')).active).toBe(false);
  });

  it('that is too large is refused and listed', () => {
    const world = triggered({});
    expect(push(world, { text: 'x'.repeat(hookLimits.deliveryBytes - 11) }).status).toBe(200);
    expect(push(world, { text: 'x'.repeat(hookLimits.deliveryBytes - 10) }).status).toBe(413);
    expect(world.read('/inbound').requests[0].reason).toBe('the body is larger than 4194304 bytes');
  });

  it('is neither limited nor hidden by a flood of wrong signatures', () => {
    const world = triggered({});
    push(world, { after: '1' });
    for (let at = 0; at < 300; at += 1) world.post('', '{}', { 'x-hub-signature-256': String(at) });
    expect(world.read('/inbound').requests).toMatchObject([{ outcome: 'refused', count: 300 }, { outcome: 'started' }]);
    const statuses = Array.from({ length: urlLimits.burstDeliveries }, (_, at) => push(world, { at }).status);
    expect(statuses.indexOf(429)).toBe(urlLimits.burstDeliveries - 1);
  });

  it('counts against the rate limit even if it is ignored', () => {
    const world = triggered({ when: { ref: 'main' } });
    const statuses = Array.from({ length: urlLimits.burstDeliveries + 1 }, () => push(world, { ref: 'other' }).status);
    expect(statuses.indexOf(429)).toBe(urlLimits.burstDeliveries);
  });

  it('is listed although another server has received it', () => {
    const world = triggered({});
    push(world, {});
    world.members = [testMember, { ...testMember, name: nodeName('n1') }];
    const atMs = wallMs(world.state.nowMs + 1);
    world.inboundElsewhere = [{ atMs, outcome: 'ignored', reason: 'elsewhere', event: '', count: 1, run: null }];
    expect(world.read('/inbound').requests).toMatchObject([{ reason: 'elsewhere' }, { outcome: 'started' }]);
  });

  it('is refused if its secret does not exist, which only the list reveals', () => {
    const world = triggered({ secret: 'missing' });
    const answer = world.post('', '{}', github('{}', '1'));
    expect([answer.status, textOf(answer).includes('missing')]).toEqual([503, false]);
    expect(world.read('/inbound').requests[0].reason).toContain('the secret missing does not exist');
  });

  it('keeps its secret from being deleted', () => {
    expect(jsonIn(triggered({}).send('DELETE', '/v1/secrets/key')).code).toBe('secret_in_use');
  });
});

describe('a path in a delivery', () => {
  const body = Buffer.from('{"id": 12345678901234567890, "a": [{"b": "\\"1\\ud800"}], "on": true, "none": null}');
  const delivery = new Delivery({ body, allHeaders: new Map([['authorization', 'Bearer secret']]) });

  it.each([
    ['id', '12345678901234567890'],
    ['a.0.b', '"1\ufffd'],
    ['on', 'true'],
    ...['none', 'a', 'a.length', 'id.0', 'constructor.name', 'headers.Authorization'].map((path) => [path, undefined]),
  ])('%s has the value %s', (path, value) => {
    expect(delivery.value(path ?? '')).toBe(value);
  });
});

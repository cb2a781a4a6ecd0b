import { describe, expect, it } from 'vitest';
import { limits as hookLimits } from '../../../../../actors/api/inbound/hooks.ts';
import { limits } from '../../../../../actors/api/inbound/refused-deliveries.ts';
import { InboundWorld, jsonIn } from '../../../../support/api/inbound-world.ts';

const HOUR_MS = 3_600_000;

class World extends InboundWorld {
  constructor() {
    const work = { executor: 'shell', executor_config: { command: 'deploy' } };
    super({ ...work, owner: 'shop', trigger: { from: 'token', secret: 'key' } }, 'right');
  }

  deliver(token = 'right', body = '{}'): number {
    return this.post('', body, { authorization: `Bearer ${token}` }).status;
  }

  /** Returns the titles of the open problems, after the servers have done what they do every few seconds. */
  titles(query = ''): readonly string[] {
    this.services.refusedDeliveries.store();
    this.watchProblems();
    return jsonIn(this.send('GET', `/v1/problems${query}`)).nodes.map(({ title }: { title: string }) => title);
  }
}

describe('an authentic webhook', () => {
  it('is accepted with 1.2 MB, and 150 times at once on a busy server', () => {
    const world = Object.assign(new World(), { hasRoom: false });
    const statuses = [
      world.deliver('right', 'x'.repeat(1_200_000)),
      ...Array.from({ length: 150 }, () => world.deliver()),
    ];
    expect(new Set(statuses)).toEqual(new Set([200]));
    expect(world.counts.get('inbound_webhooks_total{outcome="started"}')).toBe(151);
  });

  it.each([
    ['limit_reached', 429],
    ['storage_full', 503],
    ['job_too_large', 503],
    ['servers_too_old', 503],
    ['no_leader', 503],
    ['overloaded', 503],
  ] as const)('that meets %s gets %i, and is a problem, a metric and a log line', (failNext, status) => {
    const world = Object.assign(new World(), { failNext });
    expect(world.deliver()).toBe(status);
    expect(world.titles()).toEqual([expect.stringMatching(/^A webhook for a was refused, and must be sent again: ./)]);
    expect([world.warnings, world.counts.get('inbound_webhooks_total{outcome="refused"}')]).toEqual([
      ['refused a webhook'],
      1,
    ]);
  });

  it('is known by its URL before its body is read, and is a problem if that is refused', () => {
    const world = new World();
    const urls = [world.path, '/hooks/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278'];
    expect(urls.map((url) => world.api.findJobUrl('POST', url))).toEqual([world.path.slice('/hooks/'.length), null]);
    for (const target of urls) world.api.refuseBody('too_slow', 1, { method: 'POST', target });
    expect(world.titles()).toEqual([expect.stringContaining('did not arrive in time')]);
  });

  it('that is refused becomes a problem as soon as that can be stored, and stays one for a day', () => {
    const world = new World();
    expect(world.deliver('right', 'x'.repeat(hookLimits.deliveryBytes + 1))).toBe(413);
    world.failNext = 'no_leader';
    expect([world.titles().length, world.titles().length]).toEqual([0, 1]);
    world.pass(limits.refusalProblemMs - 1);
    expect([world.deliver(), world.titles().length]).toEqual([200, 1]);
    world.pass(1);
    expect(world.titles()).toEqual([]);
  });
});

describe('wrong signatures', () => {
  it('open one problem a day, which an authentic delivery ends, and leave the status of the job alone', () => {
    const world = new World();
    const { status } = world.read('');
    for (let count = 0; count < 100; count += 1) world.deliver('wrong');
    expect(world.titles()).toEqual(['A webhook for a could not be verified: the token in Authorization is wrong']);
    expect([world.warnings.length, world.read('').status]).toEqual([1, status]);
    world.deliver();
    expect(world.titles()).toEqual([]);
    const openAfter = (hours: number): number => {
      world.pass(hours * HOUR_MS);
      world.deliver('wrong');
      return world.titles().length;
    };
    expect([0.1, 23, 1].map(openAfter)).toEqual([0, 0, 1]);
  });

  it('write nothing more while their problem is open', () => {
    const world = new World();
    world.deliver('wrong');
    world.titles();
    world.pass(HOUR_MS);
    const entries = world.entriesOf(() => {
      world.deliver('wrong');
      world.services.refusedDeliveries.store();
    });
    expect(entries).toBe(0);
  });

  it('at a wrong URL are only counted', () => {
    const world = new World();
    world.send('POST', '/hooks/5bf66975-d4c7-4bf5-bcc8-b8d8a82ea278');
    expect([world.titles(), world.warnings, [...world.counts]]).toEqual([[], [], [['inbound_unknown_urls_total', 1]]]);
  });
});

describe('the problem about a refused webhook', () => {
  it('ends when each refused delivery was sent again', () => {
    const world = new World();
    for (const body of ['1', '2']) Object.assign(world, { failNext: 'no_leader' }).deliver('right', body);
    const openAfter = (body: string): number => {
      world.deliver('right', body);
      return world.titles().length;
    };
    expect(['3', '2', '2', '1'].map(openAfter)).toEqual([1, 1, 1, 0]);
  });

  it('has a page, belongs to the team of its job, and ends with the job', () => {
    const world = new World();
    world.deliver('wrong');
    expect([world.titles('?owner=shop').length, world.titles('?owner=other').length]).toEqual([1, 0]);
    const [{ id }] = jsonIn(world.send('GET', '/v1/problems')).nodes;
    expect(jsonIn(world.send('GET', `/v1/problems/${id}`))).toMatchObject({ kind: 'delivery', job: 'a' });
    world.send('DELETE', '/v1/jobs/a');
    expect(world.titles()).toEqual([]);
  });

  it.each([
    ['a', 1, 200],
    ['b', 0, 404],
  ])('is listed for an operator of the jobs %s* %i times', (jobs, listed, status) => {
    const world = new World();
    world.deliver('wrong');
    world.titles();
    const [{ id }] = jsonIn(world.send('GET', '/v1/problems')).nodes;
    const { token } = jsonIn(
      world.send('POST', '/v1/tokens', { body: JSON.stringify({ name: 't', role: 'operator', jobs }) }),
    );
    const headers = { authorization: `Bearer ${token}` };
    world.asksForTokens = true;
    expect([
      jsonIn(world.send('GET', '/v1/problems', { headers })).nodes.length,
      world.send('GET', `/v1/problems/${id}`, { headers }).status,
      world.send('PUT', `/v1/problems/${id}/acknowledgement`, { headers, body: '{}' }).status,
    ]).toEqual([listed, status, status]);
  });
});

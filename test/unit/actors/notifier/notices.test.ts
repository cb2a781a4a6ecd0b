import { beforeEach, describe, expect, it } from 'vitest';
import { nodeName } from '../../../../src/common/units.ts';
import { SendRefused } from '../../../../src/notifications/outbox.ts';
import { causeOf } from '../../../../src/state/problems/causes.ts';
import type { ProblemCause } from '../../../../src/state/problems/records.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';

let world: NotifiedWorld;

beforeEach(async () => {
  world = new NotifiedWorld();
  world.state.apply({ type: 'setDefaultRecipients', recipients: ['mail:ops@b.c', 'webhook:http://pager/'] });
  await world.pass(35);
});

function report(cause: ProblemCause, isReported = true): void {
  const findings = { nodes: [], reports: [{ cause, isReported }], jobs: [], expired: [] };
  world.state.apply({ type: 'recordFindings', nowMs: world.state.nowMs, ...findings });
}

const posts = (): readonly Readonly<Record<string, string>>[] => world.requests.map(({ body }) => JSON.parse(body));

describe('a refused webhook', () => {
  const refusal = (job: string): ProblemCause =>
    causeOf('delivery_refused', { job, explanation: 'the body is too large' });
  const refused = 'A webhook for pay was refused, and must be sent again: the body is too large';

  it('is reported once to the recipients of its job that hear of missed runs', async () => {
    const to = ['mail:ann@b.c', 'failure:mail:bob@b.c', 'ping:http://monitor/', 'not_run:webhook:http://app/'];
    world.state.setJob('pay', { notify: { on: ['failure'], to } });
    report(refusal('pay'));
    expect(await world.pass(6)).toEqual([refused]);
    world.killLeader();
    await world.pass(120);
    expect(world.attempts).toEqual(['ann@b.c', 'http://app/']);
    expect(posts()).toMatchObject([{ event: 'not_run', job: 'pay', text: refused }]);
  });

  it('is reported again after another refusal, and has no all-clear', async () => {
    world.state.setJob('pay');
    report(refusal('pay'));
    expect(await world.pass(70)).toEqual([refused]);
    report(refusal('pay'));
    expect(await world.pass(70)).toEqual([refused]);
    report(refusal('pay'), false);
    expect(await world.pass(70)).toEqual([]);
  });

  it('shares a message with those of other jobs, and wrong signatures get their own', async () => {
    for (const job of ['pay', 'ship', 'deploy']) world.state.setJob(job);
    report(refusal('pay'));
    report(refusal('ship'));
    report(causeOf('delivery_unverified', { job: 'deploy', explanation: 'wrong signature' }));
    expect(await world.pass(70)).toEqual([
      'Webhooks for 2 jobs were refused, and must be sent again',
      'A webhook for deploy could not be verified: wrong signature',
    ]);
  });

  it('is an incident for a program if its signature is wrong, until a delivery is accepted', async () => {
    world.state.setJob('pay', { notify: { on: ['failure'], to: ['webhook:http://app/'] } });
    const cause = causeOf('delivery_unverified', { job: 'pay', explanation: 'wrong signature' });
    report(cause);
    await world.pass(70);
    report(cause, false);
    await world.pass(70);
    expect(posts()).toMatchObject([{ event: 'not_run' }, { event: 'recovery' }]);
  });

  it('makes a channel a problem that rejects the message', async () => {
    world.errors.set('http://slack/x', new SendRefused('the server responded with 404', 404));
    world.state.setJob('pay', { notify: { on: ['failure'], to: ['slack:http://slack/x'] } });
    report(refusal('pay'));
    expect(await world.pass(15)).toEqual([expect.stringMatching(/^Alerts of pay to slack/)]);
  });
});

it('people hear of a shutdown that holds back runs, and of its end, but programs do not', async () => {
  const cause = causeOf('long_shutdown', { server: 's1' });
  report(cause);
  expect(await world.pass(40)).toEqual([
    expect.stringContaining("Due runs don't start, because server s1 is shutting"),
  ]);
  report(cause, false);
  expect([await world.pass(6), posts()]).toEqual([['The shutdown of s1 no longer holds back runs'], []]);
});

it('a node of another cluster is reported to the default recipients, and so is its take-over', async () => {
  const cause = causeOf('other_cluster', { refusal: 'other_cluster', node: 'web1', nodes: '1' }, '');
  report(cause);
  expect(await world.pass(40)).toEqual([expect.stringMatching(/^Node web1 belongs to another cluster/)]);
  expect(world.mails[0]?.text).toContain('carillon nodes --adopt web1');
  report(cause, false);
  expect(await world.pass(6)).toEqual(['All nodes that are online belong to this cluster again']);
  const job = 'nodes-of-another-cluster';
  expect(posts()).toMatchObject([
    { event: 'failure', job },
    { event: 'recovery', job },
  ]);
});

describe('a node that is down while none of its jobs is due', () => {
  function find(names: readonly string[], isDown: boolean): void {
    const nodes = names.map((name) => ({ node: nodeName(name), tags: isDown ? {} : null }));
    world.state.apply({ type: 'recordFindings', nowMs: world.state.nowMs, nodes, reports: [], jobs: [], expired: [] });
  }

  it('is reported once to the default recipients, and so is its return', async () => {
    const recipients = ['mail:ops@b.c', 'failure:mail:bob@b.c', 'webhook:http://pager/'];
    world.state.apply({ type: 'setDefaultRecipients', recipients });
    find(['web1'], true);
    expect(await world.pass(130)).toEqual(['Node web1 is down']);
    world.killLeader();
    expect(await world.pass(700)).toEqual([]);
    find(['web1'], false);
    expect(await world.pass(6)).toEqual(['Node web1 is no longer down']);
    expect(world.attempts).toEqual(['ops@b.c', 'http://pager/', 'ops@b.c', 'http://pager/']);
  });

  it('is not reported if it only reboots', async () => {
    find(['web1'], true);
    await world.pass(120);
    find(['web1'], false);
    await world.pass(200);
    expect(world.attempts).toEqual([]);
  });

  it('shares a message with 199 others', async () => {
    find(
      Array.from({ length: 200 }, (_, at) => `web${at}`),
      true,
    );
    expect(await world.pass(200)).toEqual(['200 nodes are down']);
    expect(world.mails[0]?.text).toContain('Node web199 is down');
  });

  function loseRun(): void {
    world.state.setJob('a');
    world.state.launch('a', 10, ['web1']);
    for (const record of world.state.running('a')) world.state.finish(record, 'lost');
  }

  it('is not reported to those who know from a lost run', async () => {
    find(['web1'], true);
    loseRun();
    expect(await world.pass(200)).toEqual([expect.stringMatching(/^a .* on web1/)]);
  });

  it('does not delay the first message about its jobs', async () => {
    find(['web1'], true);
    await world.pass(130);
    loseRun();
    expect(await world.pass(4)).toEqual([expect.stringMatching(/^a .* on web1/)]);
  });
});

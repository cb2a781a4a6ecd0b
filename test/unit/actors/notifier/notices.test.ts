import { beforeEach, describe, expect, it } from 'vitest';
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
  const refusal = (job: string): ProblemCause => causeOf('delivery_refused', [job, 'the body is too large']);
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

  it('shares a message with those of other jobs, but not with wrong signatures', async () => {
    for (const job of ['pay', 'ship', 'deploy']) world.state.setJob(job);
    report(refusal('pay'));
    report(refusal('ship'));
    report(causeOf('delivery_unverified', ['deploy', 'wrong signature']));
    expect(await world.pass(70)).toEqual(['Webhooks for 2 jobs were refused, and must be sent again']);
  });

  it('makes a channel a problem that rejects the message', async () => {
    world.errors.set('http://slack/x', new SendRefused('the server responded with 404', 404));
    world.state.setJob('pay', { notify: { on: ['failure'], to: ['slack:http://slack/x'] } });
    report(refusal('pay'));
    expect(await world.pass(15)).toEqual([expect.stringMatching(/^Notifications of pay to slack/)]);
  });
});

it('a node of another cluster is reported to the default recipients, and so is its take-over', async () => {
  const cause = causeOf('other_cluster', ['other_cluster', 'web1', '1'], '');
  report(cause);
  expect(await world.pass(40)).toEqual([expect.stringMatching(/^Node web1 belongs to another cluster/)]);
  expect(world.mails[0]?.text).toContain('carillon members --adopt web1');
  report(cause, false);
  expect(await world.pass(6)).toEqual(['All nodes that are online belong to this cluster again']);
  const job = 'nodes-of-another-cluster';
  expect(posts()).toMatchObject([
    { event: 'failure', job },
    { event: 'recovery', job },
  ]);
});

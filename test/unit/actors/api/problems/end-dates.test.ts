import { beforeEach, describe, expect, it } from 'vitest';
import { nodeName, wallMs } from '../../../../../src/common/units.ts';
import { endDateTags, outboundTag } from '../../../../../src/state/nodes/targets.ts';
import { testMember } from '../../../../support/api/api-harness.ts';
import { FateWorld } from '../../../../support/api/fate-world.ts';

const DAY_MS = 86_400_000;

let world: FateWorld;
beforeEach(() => {
  world = new FateWorld();
});

const inDays = (days: number): string => new Date(world.state.nowMs + days * DAY_MS).toISOString();

function problemsAfter(days: number): readonly string[] {
  for (const ms of [days * DAY_MS + 60_000, 60_000]) {
    world.state.nowMs = wallMs(world.state.nowMs + ms);
    world.watchProblems();
  }
  return world.problems.filter((title) => / only lasts | went down/.test(title));
}

it('a calendar in use is a problem from 30 days before its last day, until it gets later days', () => {
  const last = inDays(90).slice(0, 10);
  for (const name of ['paydays', 'unused']) world.ask('PUT', `/v1/calendars/${name}`, { days: { [last]: '' } });
  world.save('salaries', { schedule: '@daily', calendars: { only: ['paydays'] } });
  const title = `The calendar paydays only lasts until ${last}. Add later days: carillon calendars set paydays FILE`;
  expect([problemsAfter(58), problemsAfter(3), problemsAfter(100)]).toEqual([[], [title], [title]]);
  expect(world.ask('GET', '/v1/problems').nodes).toMatchObject([{ kind: 'expiry', title }]);
  world.ask('PUT', '/v1/calendars/paydays', { days: { [inDays(365).slice(0, 10)]: '' } });
  expect(problemsAfter(0)).toEqual([]);
});

it('a channel for Opsgenie is a problem that names the URL of the successor, until the channel uses it', () => {
  const successor = 'https://api.atlassian.com/jsm/ops/integration';
  world.ask('PUT', '/v1/webhooks/pager', { url: 'https://api.eu.opsgenie.com/v2/alerts' });
  expect(problemsAfter(0)).toEqual([
    expect.stringMatching(`webhook:pager, only lasts until 2027-04-05.* ${successor}$`),
  ]);
  world.ask('PUT', '/v1/webhooks/pager', { url: `${successor}/v2/alerts` });
  expect(problemsAfter(0)).toEqual([]);
});

it.each([
  [365, 334, 0],
  [365, 336, 1],
  [20, 17, 0],
  [20, 19, 1],
  [7, 6.9, 0],
])('an API token for %d days causes after %d days %d problems, which outlast it', (life, age, count) => {
  world.ask('POST', '/v1/tokens', { name: 'ci', role: 'admin', expires_at: inDays(life) });
  expect(problemsAfter(age)).toHaveLength(count);
  expect(problemsAfter(100)).toHaveLength(count);
});

describe('a registration token for 50 hosts', () => {
  const hash = 'a'.repeat(64);
  function add(lifeDays: number, uses: number): void {
    const { nowMs } = world.state;
    const times = { createdAtMs: nowMs, expiresAtMs: wallMs(nowMs + lifeDays * DAY_MS) };
    const token = { hash, name: 'web-', isPrefix: true, tags: {}, maxUses: 50, uses, ...times };
    world.state.apply({ type: 'addRegistrationToken', token });
  }

  it.each([
    [90, 3, 80, 0],
    [90, 3, 82, 1],
    [90, 0, 82, 0],
    [90, 44, 0, 0],
    [90, 45, 0, 1],
    [90, 50, 0, 1],
    [1, 50, 0.95, 0],
  ])('for %d days, which %d have used, causes after %d days %d problems', (life, uses, age, count) => {
    add(life, uses);
    expect(problemsAfter(age)).toHaveLength(count);
  });

  it('stays a problem after its end, until it is revoked', () => {
    add(90, 45);
    const title = expect.stringMatching(
      /^The registration token a{10} for web-\* only lasts until 50 hosts .* revoke a{10}$/,
    );
    expect([problemsAfter(0), problemsAfter(100)]).toEqual([[title], [title]]);
    world.ask('DELETE', '/v1/registration-tokens/aaaaaaaaaa');
    expect(problemsAfter(0)).toEqual([]);
  });
});

it('the certificates whose end a node announces are problems until they are renewed', () => {
  const tags = Object.fromEntries(Object.values(endDateTags).map((tag) => [tag, '2027-01-31']));
  world.members = [testMember, { ...testMember, name: nodeName('web1'), tags }];
  expect(problemsAfter(0).toSorted()).toEqual([
    expect.stringContaining("The cluster's CA only lasts until 2027-01-31"),
    'The join token of web1 only lasts until 2027-01-31. Renew it: carillon certs agent web1',
  ]);
  world.members = [testMember];
  expect(problemsAfter(0)).toEqual([]);
});

it('the problem of a registered host that has died has no end date', () => {
  const host = { ...testMember, name: nodeName('web2'), tags: { [outboundTag]: 'n0' } };
  world.members = [testMember, { ...host, status: 'failed' }];
  expect(problemsAfter(0)).toEqual(['Node web2 went down']);
  world.members = [testMember, { ...host, status: 'left', hasDied: true }];
  expect(problemsAfter(40)).toEqual(['Node web2 went down']);
  world.members = [testMember, host];
  expect(problemsAfter(0)).toEqual([]);
});

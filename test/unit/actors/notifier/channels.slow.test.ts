import { beforeEach, describe, expect, it } from 'vitest';
import { limits } from '../../../../actors/notifier/core/channel-health.ts';
import { wallMs } from '../../../../src/common/units.ts';
import { SendLater, SendRefused } from '../../../../src/notifications/outbox.ts';
import { titleOfProblem } from '../../../../src/notifications/problem-titles.ts';
import type { SubmittedJob } from '../../../../src/state/jobs/records.ts';
import { kindOf } from '../../../../src/state/problems/causes.ts';
import { openProblems } from '../../../../src/state/problems/problem-reads.ts';
import { onlyInFull } from '../../../support/sample.ts';
import { NotifiedWorld } from '../../../support/state/notified-world.ts';
import type { StateHarness } from '../../../support/state/state-harness.ts';

let world: NotifiedWorld;
let state: StateHarness;

beforeEach(async () => {
  world = new NotifiedWorld();
  state = world.state;
  await world.pass(35);
});

const setDefaults = (...recipients: readonly string[]): unknown =>
  state.apply({ type: 'setDefaultRecipients', recipients });

const create = (name: string, fields: Partial<SubmittedJob> = {}): unknown =>
  state.setJob(name, { timezone: 'UTC', ...fields });

function run(name: string, error: string | null = 'disk full'): void {
  state.nowMs = wallMs(state.nowMs + 1);
  state.launch(name, 0);
  for (const record of state.running(name))
    state.finish(record, error === null ? 'success' : 'failed', `exit status 1\n${error}\n`);
}

const SLACK = 'http://slack/T0/SECRET';
const notFound = new SendRefused('the server responded with 404: Cannot POST /T0/SECRET', 404);
const undelivered = 'Alerts to webhook:ops are not delivered: the server responded with 404';
const failed = 'a failed on n0: exit status 1 (disk full)';

const channelProblems = (): readonly string[] =>
  openProblems(state.reader).flatMap((one) => (kindOf(one.cause) === 'channel' ? titleOfProblem(one, null) : []));

function addChat(name: string, url: string): void {
  const body = '{"text":{{json .SlackText}}}';
  state.apply({ type: 'setWebhook', webhook: { name, url, headers: [], body, accepted: '' } });
}

const textsTo = (wanted: string): readonly string[] =>
  world.requests.flatMap(({ url, body }) => (url === wanted ? JSON.parse(body).text.split('\n')[0] : []));

describe('a default channel that rejects messages', () => {
  beforeEach(async () => {
    addChat('ops', SLACK);
    setDefaults('webhook:ops', 'mail:ann@b.c', 'webhook:http://pager/');
    create('a');
    await world.pass(1);
    world.errors.set(SLACK, notFound);
    run('a');
  });

  it('is a problem, of which the other default recipients are notified once', async () => {
    expect(await world.pass(10)).toEqual([failed, undelivered]);
    expect(channelProblems()).toEqual([undelivered]);
    world.killLeader();
    expect(await world.pass(3_600)).toEqual([]);
    expect(textsTo('http://pager/')).toEqual([failed, undelivered]);
    expect(JSON.stringify([world.mails, world.requests.map(({ body }) => body)])).not.toContain('SECRET');
    // One attempt every ten minutes. A new leader makes no pauses until it can trust its clock.
    expect(world.attempts.filter((to) => to === SLACK).length).toBeLessThanOrEqual(14);
  });

  it('gets the missing message as soon as its URL is corrected, which ends the problem', async () => {
    await world.pass(60);
    addChat('ops', 'http://slack/new');
    await world.pass(20);
    expect([textsTo('http://slack/new'), channelProblems()]).toEqual([[expect.stringContaining('disk full')], []]);
  });

  it('gets the missing message after a successful test, and the others get an all-clear', async () => {
    await world.pass(60);
    world.errors.clear();
    world.sendTest('webhook:ops');
    expect(await world.pass(8)).toEqual(['Alerts to webhook:ops no longer fail']);
    expect(textsTo(SLACK)).toEqual([expect.stringContaining('is a test'), expect.stringMatching(/^\*a\* failed/)]);
    expect(channelProblems()).toEqual([]);
    const [, opened, resolved] = world.requests
      .filter(({ url }) => url === 'http://pager/')
      .map(({ body }) => JSON.parse(body));
    expect([opened.event, resolved.event, resolved.job]).toEqual(['failure', 'recovery', opened.job]);
  });

  it('is no problem any more when it is deleted', async () => {
    await world.pass(10);
    setDefaults('mail:ann@b.c');
    state.apply({ type: 'deleteWebhook', name: 'ops' });
    await world.pass(3);
    expect([channelProblems(), state.reader.get('channelStates', 'webhook:ops')]).toEqual([[], undefined]);
  });

  it('does not make another channel a problem that only rejects the message about it', async () => {
    await world.pass(3);
    world.errors.set('http://pager/', notFound);
    await world.pass(1_800);
    expect(channelProblems()).toEqual([undelivered]);
  });
});

describe('a receiver that may work again soon', () => {
  beforeEach(() => {
    addChat('ops', SLACK);
    create('a', { notify: { on: ['failure'], to: ['webhook:ops'] } });
  });

  it.each([
    [new Error('the server responded with 500'), 'the server responded with 500'],
    [new Error('dial tcp 10.0.0.1:443: connect: connection refused'), 'the connection was refused'],
    [new SendLater('the server responded with 429', 3_600_000), 'the server responded with 429'],
    [new Error('unknown, with /T0/SECRET'), 'the message could not be sent'],
  ])('is a problem within a minute after %s', async (error, reason) => {
    world.errors.set(SLACK, error);
    run('a');
    await world.pass(45);
    expect(channelProblems()).toEqual([`Alerts to webhook:ops are not delivered: ${reason}`]);
  });

  it('is no problem if a retry succeeds', async () => {
    world.errors.set(SLACK, new Error('the server responded with 500'));
    run('a');
    await world.pass(15);
    expect(channelProblems()).toEqual([]);
    world.errors.clear();
    await world.pass(30);
    expect(state.reader.list('channelStates')).toMatchObject([{ key: 'webhook:ops', failure: null }]);
    expect(state.reader.list('problems')).toHaveLength(1);
  });
});

describe.each([notFound, new Error('the server responded with 500')])('an alert that has failed with %s', (error) => {
  beforeEach(async () => {
    addChat('ops', SLACK);
    setDefaults('webhook:ops');
    create('a');
    create('b');
    await world.pass(1);
    world.errorsByText.set('disk full', error);
    run('a');
    await world.pass(45);
    expect(channelProblems()).toHaveLength(1);
  });

  it('is sent as soon as its channel has delivered another one', async () => {
    world.errorsByText.clear();
    run('b', 'no such table');
    await world.pass(8);
    expect(textsTo(SLACK)).toEqual([expect.stringMatching(/^\*b\* failed/), expect.stringMatching(/^\*a\* failed/)]);
    await world.pass(10);
    expect(channelProblems()).toEqual([]);
  });

  it('keeps the problem of its channel open if it fails again', async () => {
    run('b', 'no such table');
    await world.pass(60);
    expect(textsTo(SLACK)).toHaveLength(1);
    const problems = openProblems(state.reader).filter(({ cause }) => kindOf(cause) === 'channel');
    expect(problems).toMatchObject([{ events: [] }]);
  });
});

it('a URL that rejects a summary is a problem until the summary has another one', async () => {
  const at = new Date(state.nowMs + 60_000).toISOString().slice(11, 16);
  const night = { name: 'night', at, since: '', timezone: 'UTC', owner: '', sentMs: state.nowMs };
  world.errors.set(SLACK, notFound);
  setDefaults('mail:ann@b.c');
  state.apply({ type: 'setRunSummary', summary: { ...night, to: [`slack:${SLACK}`] } });
  const title = 'Alerts to slack:http://slack/*** are not delivered: the server responded with 404';
  expect(await world.pass(90)).toEqual([title]);
  expect(channelProblems()).toEqual([title]);
  state.apply({ type: 'setRunSummary', summary: { ...night, to: ['slack:http://slack/other'] } });
  await world.pass(3);
  expect(channelProblems()).toEqual([]);
});

describe('a URL in a job', () => {
  const notifying = (url: string): Partial<SubmittedJob> => ({ notify: { on: ['failure'], to: [`slack:${url}`] } });

  it('is a problem until the job has another one', async () => {
    world.errors.set(SLACK, notFound);
    create('a', notifying(SLACK));
    run('a');
    await world.pass(6);
    const title = 'Alerts of a to slack:http://slack/*** are not delivered: the server responded with 404';
    expect(channelProblems()).toEqual([title]);
    create('a', notifying('http://slack/other'));
    await world.pass(3);
    expect([channelProblems(), state.reader.list('channelStates')]).toEqual([[], []]);
  });

  it('causes few messages and limited records if hundreds of them fail', {
    ...onlyInFull,
    timeout: 120_000,
  }, async () => {
    setDefaults('mail:ann@b.c');
    for (let number = 0; number < limits.storedChannels + 20; number += 1) {
      world.errors.set(`${SLACK}${number}`, notFound);
      create(`job${number}`, notifying(`${SLACK}${number}`));
      run(`job${number}`);
      if (number % 20 === 0) await world.pass(1);
    }
    await world.pass(120);
    expect(channelProblems().length).toBeGreaterThan(limits.storedChannels - 5);
    expect(channelProblems().length).toBeLessThanOrEqual(limits.storedChannels);
    expect(world.mails.length).toBeLessThanOrEqual(3);
  });
});

describe('emails', () => {
  beforeEach(() => create('a', { notify: { on: ['failure'], to: ['mail:ann@b.c', 'mail:bob@b.c'] } }));

  it('have one problem if the mail server is down', async () => {
    world.mailServer = 'is down';
    run('a');
    await world.pass(45);
    expect(channelProblems()).toEqual(['Alerts to the mail server are not delivered: the connection was refused']);
  });

  it('only have the problem of an address if the mail server rejects it', async () => {
    world.errors.set('bob@b.c', new SendRefused("Can't send mail - all recipients were rejected: 550 unknown"));
    run('a');
    await world.pass(6);
    const title = 'Alerts of a to mail:bob@b.c are not delivered: the mail server rejected the address';
    expect(channelProblems()).toEqual([title]);
    expect(state.reader.get('channelStates', 'mail')).toMatchObject({ failure: null });
  });
});

it("the default recipients learn that a job's owner can't be told of its failure without a mail server", async () => {
  world.hasMailHost = false;
  world.killLeader();
  setDefaults(`slack:${SLACK}`);
  create('a', { ownerEmail: 'ann@b.c' });
  run('a', null);
  await world.pass(35);
  expect(channelProblems()).toEqual([]);
  run('a');
  await world.pass(70);
  const told = [expect.stringContaining('there is no mail server')];
  expect([channelProblems(), world.chats]).toEqual([told, [expect.stringContaining('*a* failed'), ...told]]);
});

const eventsOfPager = (): readonly string[] =>
  world.requests
    .filter(({ url }) => url === 'http://pager/')
    .map(({ body }) => JSON.parse(body))
    .map(({ event, job, known_as: incident = job }) => `${event} ${incident.replace(/^channel-.*/, 'channel')}`);

it('a missing mail server only pages if it keeps a failure from everybody', async () => {
  world.hasMailHost = false;
  world.killLeader();
  setDefaults('webhook:http://pager/');
  create('cron', { notify: { on: ['failure'], to: ['default', 'output:mail:root', 'not_run:mail:root'] } });
  create('mailed', { notify: { on: ['failure'], to: ['mail:ann@b.c'] } });
  await world.pass(35);
  run('cron');
  await world.pass(70);
  run('cron', null);
  await world.pass(70);
  expect(channelProblems()).toEqual([expect.stringContaining('there is no mail server')]);
  expect(eventsOfPager()).toEqual(['failure cron', 'recovery cron']);

  for (const name of ['cron', 'mailed', 'cron']) run(name);
  await world.pass(70);
  expect(eventsOfPager().filter((event) => !event.endsWith('cron'))).toEqual(['failure channel']);
});

it('a test opens an incident that no job can have, and resolves it, but a chat only gets one message', async () => {
  const pager = { name: 'pager', url: 'http://pager/', headers: [], body: '', accepted: '' };
  state.apply({ type: 'setWebhook', webhook: pager });
  addChat('ops', SLACK);
  for (const to of ['webhook:pager', 'webhook:ops']) world.sendTest(to);
  await world.pass(5);
  expect(eventsOfPager()).toEqual(['failure test:alerts']);
  await world.pass(60);
  expect([eventsOfPager(), textsTo(SLACK).length]).toEqual([['failure test:alerts', 'recovery test:alerts'], 1]);
});

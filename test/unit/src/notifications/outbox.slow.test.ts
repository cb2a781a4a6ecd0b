import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { jobName, nodeName, stamp, wallNs } from '../../../../src/common/units.ts';
import { notificationLimits } from '../../../../src/notifications/limits.ts';
import type { Notification } from '../../../../src/notifications/notification.ts';
import { failureNotification, runNotification } from '../../../../src/notifications/notifications.ts';
import {
  type Delivery,
  limits,
  Outbox,
  SendLater,
  SendLimited,
  SendRefused,
  SendTimeout,
} from '../../../../src/notifications/outbox.ts';
import { createChatMessage, createMails, createMessages } from '../../../../src/notifications/outgoing-messages.ts';
import type { Senders } from '../../../../src/notifications/senders.ts';
import { systemTimers } from '../../../../src/platform/timers.ts';
import { readRecipient } from '../../../../src/state/notifications/recipients.ts';
import { ActorHarness } from '../../../support/fakes/fake-context.ts';
import { HeldTimers } from '../../../support/fakes/held-timers.ts';
import { RecordingSenders } from '../../../support/fakes/sending.ts';

const pauses = [1, 5, 25, 125].map((times) => limits.sendPauseMs * times);

let harness: ActorHarness<never>;
let timers: HeldTimers;
let outbox: Outbox;

beforeEach(() => {
  harness = new ActorHarness<never>();
  timers = new HeldTimers([notificationLimits.sendMs, ...pauses]);
  outbox = new Outbox({
    log: harness.context.log,
    count: (name) => harness.context.count(name),
    timers,
    nowMs: () => performance.now(),
  });
});

/** Returns a delivery, and a promise for its result: null if the message was delivered, or the error. */
function delivery(
  send: () => Promise<void>,
  fields: Partial<Delivery> = {},
): { delivery: Delivery; ended: Promise<unknown> } {
  let settle: (failure: string | null) => void = () => undefined;
  const ended = new Promise<string | null>((resolve) => {
    settle = resolve;
  });
  return { delivery: { address: 'a', bytes: 1, job: 'j', send, settled: settle, ...fields }, ended };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const fail = (): Promise<never> => Promise.reject(new Error('no route'));

describe('notifications in the outbox', () => {
  it('notifications are retried with increasing delays, and dropped with an error after the last attempt', async () => {
    let tries = 0;
    const { delivery: lost, ended } = delivery(() => {
      tries += 1;
      return fail();
    });
    outbox.post(lost);
    for (const [index, pauseMs] of pauses.entries()) {
      await turn();
      expect([tries, timers.count(pauseMs)]).toEqual([index + 1, 1]);
      timers.fire(pauseMs);
    }
    expect(await ended).toBe('no route');
    expect(tries).toBe(notificationLimits.sendTries);
    expect(harness.lines).toEqual([
      {
        level: 'error',
        message: 'a message could not be delivered',
        fields: { to: 'a', job: 'j', reason: 'no route' },
      },
    ]);
    expect(outbox.held).toBe(0);
  });

  it('notifications are dropped without a retry if the receiver rejects them permanently', async () => {
    const { delivery: refused, ended } = delivery(() => Promise.reject(new SendRefused('no such user')));
    outbox.post(refused);
    expect(await ended).toBe('no such user');
  });

  it('notifications to other addresses are sent while one address does not respond', async () => {
    for (let sent = 0; sent <= limits.maxConcurrentSendsPerAddress; sent++) {
      outbox.post(delivery(() => new Promise(() => undefined), { address: 'silent', tries: 1 }).delivery);
    }
    const other = delivery(() => Promise.resolve(), { address: 'other' });
    outbox.post(other.delivery);
    expect(await other.ended).toBeNull();
    expect(timers.count(notificationLimits.sendMs)).toBe(limits.maxConcurrentSendsPerAddress);
    timers.fire(notificationLimits.sendMs);
    await turn();
    expect(outbox.held).toBe(1);
  });

  it('notifications are dropped and counted if three quarters of the capacity are used for their receiver', async () => {
    const isSilent = (): Promise<void> => new Promise(() => undefined);
    const most = limits.maxPendingDeliveries * 0.75;
    for (let sent = 0; sent < most; sent++) outbox.post(delivery(isSilent).delivery);
    expect(outbox.held).toBe(most);
    const surplus = delivery(isSilent);
    outbox.post(surplus.delivery);
    expect(await surplus.ended).toBe('too many messages are waiting to be sent');
    const large = delivery(isSilent, { address: 'b', bytes: limits.maxPendingDeliveryBytes });
    outbox.post(large.delivery);
    expect(await large.ended).toBe('too many messages are waiting to be sent');
    expect(harness.counters.get('notifications_total{result="failed"}')).toBe(2);
  });

  it.each([1, limits.maxPendingDeliveryBytes / 256])(
    'alerts are delivered while two receivers refuse connections, and each message has %i bytes',
    async (bytes) => {
      for (const address of ['collector', 'monitor']) {
        for (let job = 0; job < limits.maxPendingDeliveries; job += 1) {
          outbox.post(delivery(fail, { address, bytes, sequence: `${job}` }).delivery);
          // After the first attempt, messages wait for the next one. They still use capacity.
          if (job % 500 === 0) await turn();
        }
      }
      const alert = delivery(() => Promise.resolve(), { address: 'on-call', bytes });
      outbox.post(alert.delivery);
      expect(await alert.ended).toBeNull();
    },
  );

  it('emails to one address leave capacity for other addresses with the same account', async () => {
    const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
    const senders = { ...new RecordingSenders(), mail: fail };
    const post = (to: string): void => {
      for (const message of createMails(to, { subject: '', text: '' }, account, senders))
        outbox.post({ ...message, bytes: 1, job: 'j' });
    };
    for (let sent = 0; sent < limits.maxPendingDeliveries; sent++) post('a@b.c');
    await turn();
    post('a@b.c');
    expect(outbox.held).toBe(2 * notificationLimits.deliveriesPerAddress);
    for (let sent = 0; sent < limits.maxPendingDeliveries; sent++) post('d@b.c');
    expect(outbox.held).toBe(3 * notificationLimits.deliveriesPerAddress);
  });

  it('a stopping node immediately tries to send the messages that are in a pause between two attempts', async () => {
    const sent: string[] = [];
    const failures = [fail, fail, () => Promise.reject(new SendTimeout('no response'))];
    const send = (text: string) => (): Promise<void> => failures.shift()?.() ?? Promise.resolve(void sent.push(text));
    for (const [text, fields] of Object.entries({ a: {}, b: { sequence: 's' }, c: { address: 'other' } }))
      outbox.post(delivery(send(text), fields).delivery);
    await turn();
    outbox.post(delivery(send('d'), { address: 'other' }).delivery);
    expect([outbox.held, timers.count(limits.sendPauseMs)]).toEqual([4, 3]);
    await new Promise<void>((resolve) => outbox.whenIdle(resolve));
    expect(sent.toSorted()).toEqual(['a', 'b', 'c', 'd']);
  });
});

describe('a slow or busy receiver of notifications', () => {
  let takesAgainAtMs: number;
  let sent: string[];

  beforeEach(() => {
    vi.useFakeTimers();
    const { log, count } = harness.context;
    outbox = new Outbox({ log, count: (name) => count(name), timers: systemTimers, nowMs: () => Date.now() });
    takesAgainAtMs = 0;
    sent = [];
  });
  afterEach(() => vi.useRealTimers());

  /** The receiver accepts one message per second. It announces this limit only when it rejects a message. */
  const busy = async (text: string): Promise<void> => {
    const leftMs = takesAgainAtMs - Date.now();
    if (leftMs > 0) throw new SendLater('the server responded with 429', leftMs);
    takesAgainAtMs = Date.now() + 1_000;
    sent.push(text);
  };

  it('a busy receiver gets every message, even if it rejects more attempts than the retry limit allows', async () => {
    for (let job = 0; job < 20; job++)
      outbox.post({ address: 'a', bytes: 1, job: `${job}`, send: () => busy(`${job}`) });
    await vi.advanceTimersByTimeAsync(20_000);
    expect([outbox.held, sent.length, harness.lines]).toEqual([0, 20, []]);
  });

  it('a mail server gets all emails, even if it accepts only one connection at a time and 400 jobs fail at once', async () => {
    let [connections, mostConnections] = [0, 0];
    const mail = async (_: unknown, { to }: { to: string }): Promise<void> => {
      mostConnections = Math.max(mostConnections, connections + 1);
      if (connections === 1) throw new SendLater('432 4.3.2 Concurrent connections limit exceeded', 5_000);
      connections += 1;
      await new Promise((resolve) => setTimeout(resolve, 500));
      connections -= 1;
      sent.push(to);
    };
    const account = { host: 'mx', port: 25, username: 'u', password: 'p', from: '', subjectPrefix: '' };
    const senders = { ...new RecordingSenders(), mail };
    const list = 'ann@b.c, bob@b.c, eve@b.c';
    for (let job = 0; job < 400; job++) {
      for (const message of createMails(list, { subject: '', text: '' }, account, senders))
        outbox.post({ ...message, bytes: 1, job: `${job}` });
    }
    await vi.advanceTimersByTimeAsync(900_000);
    expect([outbox.held, sent.length, mostConnections, harness.lines]).toEqual([0, 1_200, 2, []]);
  });

  it('a slow mail server gets an email only once, even if it takes ten minutes to accept it', async () => {
    let mails = 0;
    const mail = (): Promise<void> => {
      mails += 1;
      return new Promise((resolve) => setTimeout(resolve, 600_000));
    };
    const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
    const messages = createMails('a@b.c', { subject: '', text: '' }, account, { ...new RecordingSenders(), mail });
    for (const message of messages) outbox.post({ ...message, bytes: 1, job: 'j' });
    await vi.advanceTimersByTimeAsync(600_000);
    expect([mails, outbox.held, harness.lines]).toEqual([1, 0, []]);
  });

  it('a receiver that was down for hours gets only the messages of the last minutes, and the newest one last', async () => {
    const downUntilMs = Date.now() + 3 * 3_600_000;
    const send = async (text: string): Promise<void> => {
      if (Date.now() < downUntilMs) throw new Error('the server responded with 500');
      sent.push(text);
    };
    for (let minute = 0; minute < 180; minute += 1) {
      outbox.post({ address: 'a', bytes: 1, job: 'j', sequence: 'j', send: () => send(`${minute}`) });
      await vi.advanceTimersByTimeAsync(60_000);
      expect(outbox.held).toBeLessThanOrEqual(6);
    }
    await vi.advanceTimersByTimeAsync(300_000);
    expect(outbox.held).toBe(0);
    expect(sent.length).toBeGreaterThan(0);
    expect(sent).toEqual(Array.from({ length: sent.length }, (_, at) => `${180 - sent.length + at}`));
  });

  it('a receiver that works again after a short outage gets the waiting messages with the next one of the job', async () => {
    const downUntilMs = Date.now() + 35_000;
    const send = async (text: string): Promise<void> => {
      if (Date.now() < downUntilMs) throw new Error('connection refused');
      sent.push(text);
    };
    for (let minute = 0; minute < 2; minute += 1) {
      outbox.post({ address: 'a', bytes: 1, job: 'j', sequence: 'j', send: () => send(`${minute}`) });
      await vi.advanceTimersByTimeAsync(minute === 0 ? 60_000 : 0);
    }
    expect(sent).toEqual(['0', '1']);
    expect(outbox.held).toBe(0);
  });

  it('additional attempts because of new messages do not count towards the limit', async () => {
    const begunMs = Date.now();
    const send = async (text: string): Promise<void> => {
      if (Date.now() < begunMs + 100_000) throw new Error('connection refused');
      sent.push(text);
    };
    const count = 110;
    for (let second = 0; second < count; second += 1) {
      outbox.post({ address: 'a', bytes: 1, job: 'j', sequence: 'j', send: () => send(`${second}`) });
      await vi.advanceTimersByTimeAsync(1_000);
    }
    expect(sent).toEqual(Array.from({ length: count }, (_, second) => `${second}`));
  });

  it('a receiver that accepts messages but responds too late gets each one at most five times', async () => {
    const accepted: string[] = [];
    const send = (text: string): Promise<void> => {
      accepted.push(text);
      return new Promise((resolve) => setTimeout(resolve, notificationLimits.sendMs + 2_000));
    };
    for (let run = 0; run < 20; run += 1) {
      outbox.post({ address: 'a', bytes: 1, job: 'j', sequence: 'j', send: () => send(`${run}`) });
      await vi.advanceTimersByTimeAsync(10_000);
    }
    expect(accepted.filter((text) => text === '0')).toHaveLength(notificationLimits.sendTries);
  });

  it('a chat that is down for hours gets only the messages of the last minutes', async () => {
    const downUntilMs = Date.now() + 3 * 3_600_000;
    const slack = async (_: unknown, { text }: { text: string }): Promise<void> => {
      if (Date.now() < downUntilMs) throw new Error('the server responded with 500');
      sent.push(...text.split('\n'));
    };
    const team = { webhookUrl: 'http://chat/x', botName: '' };
    for (let minute = 0; minute < 180; minute += 1) {
      const text = { line: `${minute}`, output: '', link: '' };
      const message = createChatMessage('slack', team, '', text, { ...new RecordingSenders(), slack });
      outbox.post({ ...message, bytes: 1, job: 'j' });
      await vi.advanceTimersByTimeAsync(60_000);
      expect(outbox.held).toBeLessThanOrEqual(6);
    }
    await vi.advanceTimersByTimeAsync(125_000);
    expect(sent.length).toBeGreaterThan(0);
    expect(sent).toEqual(Array.from({ length: sent.length }, (_, at) => `${180 - sent.length + at}`));
  });

  it('a receiver gets no messages during a delay that it has requested', async () => {
    let tries = 0;
    const send = (): Promise<void> => {
      tries += 1;
      return tries === 1 ? Promise.reject(new SendLater('busy', 600_000)) : Promise.resolve();
    };
    outbox.post({ address: 'a', bytes: 1, job: 'first', send });
    await vi.advanceTimersByTimeAsync(500);
    outbox.post({ address: 'a', bytes: 1, job: 'urgent', postponedMs: 5_000, send });
    outbox.post({ address: 'a', bytes: 1, job: 'late', send });
    await vi.advanceTimersByTimeAsync(600_000 - 501);
    expect([tries, outbox.held]).toEqual([1, 2]);
    expect(harness.lines.map(({ fields }) => fields)).toEqual([
      { to: 'a', job: 'urgent', reason: 'busy (the server accepts no messages for another 600 s)' },
    ]);
    await vi.advanceTimersByTimeAsync(1);
    expect([tries, outbox.held]).toEqual([3, 0]);
  });

  it('a receiver that requests a delay of a day gets the messages after an hour if it works again', async () => {
    const downUntilMs = Date.now() + 600_000;
    const send = async (text: string): Promise<void> => {
      if (Date.now() < downUntilMs) throw new SendLater('maintenance', 86_400_000);
      sent.push(text);
    };
    for (let minute = 0; minute < 60; minute += 1) {
      outbox.post({ address: 'a', bytes: 1, job: 'j', send: () => send(`${minute}`) });
      await vi.advanceTimersByTimeAsync(60_000);
    }
    expect(sent).toEqual(Array.from({ length: 60 }, (_, minute) => `${minute}`));
  });

  it('messages are dropped if the receiver still requests a delay when they are an hour old', async () => {
    const send = (): Promise<never> => Promise.reject(new SendLater('maintenance', 86_400_000));
    outbox.post({ address: 'a', bytes: 1, job: 'old', send });
    await vi.advanceTimersByTimeAsync(1_800_000);
    outbox.post({ address: 'a', bytes: 1, job: 'new', send });
    await vi.advanceTimersByTimeAsync(1_800_000);
    expect(harness.lines.map(({ fields }) => fields)).toEqual([
      { to: 'a', job: 'old', reason: 'maintenance (the server accepts no messages for another 3600 s)' },
    ]);
    expect(outbox.held).toBe(1);
  });

  it('a message that must not wait is retried as usual if the receiver is busy but has not requested a delay', async () => {
    let tries = 0;
    const send = async (): Promise<void> => {
      tries += 1;
      if (tries === 1) throw new SendLimited('the server responded with 429');
    };
    const urgent = delivery(send, { tries: 2, postponedMs: 5_000 });
    outbox.post(urgent.delivery);
    await vi.advanceTimersByTimeAsync(limits.sendPauseMs);
    expect([await urgent.ended, tries]).toEqual([null, 2]);
  });

  /** Returns a function that sends messages to a receiver that accepts `most` of them in each period. */
  const limited = (most: number, periodMs: number) => {
    const accepted = new Map<number, number>();
    return async (text: string): Promise<void> => {
      await new Promise((resolve) => setTimeout(resolve, 50));
      const period = Math.floor(Date.now() / periodMs);
      const count = accepted.get(period) ?? 0;
      if (count >= most) throw new SendLimited('the server responded with 429');
      accepted.set(period, count + 1);
      sent.push(text);
    };
  };

  it('a collector that accepts 50 messages per second gets almost all results of 2,000 jobs within a minute', async () => {
    const send = limited(50, 1_000);
    for (let job = 0; job < 2_000; job += 1)
      outbox.post({ address: 'a', bytes: 1, job: 'j', sequence: `${job}`, send: () => send(`${job}`) });
    await vi.advanceTimersByTimeAsync(60_000);
    expect(sent.length).toBeGreaterThan(1_800);
    await vi.advanceTimersByTimeAsync(125_000);
    expect([outbox.held, sent.length, harness.lines]).toEqual([0, 2_000, []]);
  });

  it('an on-call service that accepts 120 messages per minute gets all alerts when 500 jobs fail at once', async () => {
    const send = limited(120, 60_000);
    for (let job = 0; job < 500; job += 1)
      outbox.post({ address: 'a', bytes: 1, job: 'j', sequence: `${job}`, send: () => send(`${job}`) });
    await vi.advanceTimersByTimeAsync(600_000);
    expect([outbox.held, sent.length, harness.lines]).toEqual([0, 500, []]);
  });

  it('a job that exceeds the rate limit of its URL does not delay the pings of other jobs', async () => {
    const send = limited(5, 60_000);
    for (let ping = 0; ping < 60; ping += 1) {
      outbox.post({ address: 'a', bytes: 1, job: 'busy', sequence: 'busy', send: () => send('busy') });
      await vi.advanceTimersByTimeAsync(5_000);
    }
    outbox.post(delivery(async () => void sent.push('other'), { sequence: 'other' }).delivery);
    await vi.advanceTimersByTimeAsync(1);
    expect(outbox.held).toBeGreaterThan(1);
    expect(sent.at(-1)).toBe('other');
  });

  it('a message is retried for an hour because of a rate limit, even if an attempt fails for another reason', async () => {
    const begunMs = Date.now();
    const failures = [400_000, 800_000];
    const send = (): Promise<never> => {
      const isDown = Date.now() - begunMs > (failures[0] ?? Number.POSITIVE_INFINITY);
      if (isDown) failures.shift();
      return Promise.reject(isDown ? new Error('connection refused') : new SendLimited('too many requests'));
    };
    outbox.post({ address: 'a', bytes: 1, job: 'j', send });
    await vi.advanceTimersByTimeAsync(3_599_000);
    expect([outbox.held, failures]).toEqual([1, []]);
    await vi.advanceTimersByTimeAsync(126_000);
    expect(harness.lines.map(({ fields }) => fields)).toEqual([{ to: 'a', job: 'j', reason: 'too many requests' }]);
  });
});

it('notifications of one sequence arrive in order, even if the first one has to be retried', async () => {
  const sent: string[] = [];
  const one = (name: string, sequence: string, tries: (() => Promise<void>)[] = []) =>
    delivery(() => tries.shift()?.() ?? Promise.resolve(void sent.push(name)), { sequence });
  const deliveries = [
    one('run 1', '1', [fail]),
    one('complete 1', '1'),
    one('run 2', '2', [() => Promise.reject(new SendRefused('no'))]),
    one('complete 2', '2'),
  ];
  for (const each of deliveries) outbox.post(each.delivery);
  await deliveries[3]?.ended;
  expect(sent).toEqual(['complete 2']);
  timers.fire(limits.sendPauseMs);
  await deliveries[1]?.ended;
  expect(sent).toEqual(['complete 2', 'run 1', 'complete 1']);
  expect(outbox.held).toBe(0);
});

/** Returns a function that posts a notification about the job `backup` to the given recipients. */
function notifying(senders: Senders, recipients: readonly string[], delivered: string[]) {
  const webhook = { name: 'ops', url: 'http://w/x', headers: [], body: '', accepted: '' };
  const webhooks = { find: () => webhook, secretOf: () => '', publicUrl: '' };
  const account = { host: 'mx', port: 25, username: '', password: '', from: '', subjectPrefix: '' };
  const mail = { account, payload: '' };
  const settings = { mail, preWebhook: null, webhook: null, cronitorEndpoint: '', slackTeams: {} };
  const node = nodeName('n0');
  const times = { startedAtNs: wallNs(1n), finishedAtNs: wallNs(2n) };
  const run = { ...times, job: jobName('backup'), node, attempt: 1, output: '', attempts: [] } as const;
  const notifications: Record<'failure' | 'recovery', Notification> = {
    failure: failureNotification({ ...run, id: '1-n0', runStamp: stamp(1n), outcome: 'failed' }),
    recovery: runNotification('recovery', { ...run, id: '2-n0', runStamp: stamp(2n), outcome: 'success' }),
  };
  return (event: keyof typeof notifications): void => {
    for (const to of recipients) {
      const read = readRecipient(to);
      if (!read.ok) throw new Error(read.problem);
      const context = { nodeName: node, senders, webhooks, labelOf: () => ({ title: 'backup', times: null }) };
      for (const message of createMessages(read.recipient, notifications[event], settings, context))
        outbox.post({ ...message, bytes: 1, job: 'backup', settled: () => void delivered.push(`${event} ${to}`) });
    }
  };
}

it.each(['webhook:ops', 'webhook:http://w/x', 'ping:http://w/x', 'mail:a@b.c', 'slack:http://chat/x'])(
  'a recovery is sent to %s after the failure of the previous run, even if the failure has to be retried',
  async (to) => {
    const tries = [fail];
    const send = (): Promise<void> => tries.shift()?.() ?? Promise.resolve();
    const delivered: string[] = [];
    const post = notifying({ http: send, mail: send, slack: send, fluent: send }, [to], delivered);
    post('failure');
    await turn();
    post('recovery');
    await turn();
    expect(delivered).toEqual([`failure ${to}`, `recovery ${to}`]);
  },
);

it('a webhook that does not work delays no messages to other URLs on the same server', async () => {
  const broken = 'http://n8n/webhook/tickets';
  const http: Senders['http'] = ({ url }) => (url === broken ? new Promise(() => undefined) : Promise.resolve());
  const delivered: string[] = [];
  const oncall = 'webhook:http://n8n/webhook/oncall';
  const post = notifying({ ...new RecordingSenders(), http }, [`webhook:${broken}`, oncall], delivered);
  post('failure');
  await turn();
  expect(delivered).toEqual([`failure ${oncall}`]);
});

it("messages of one job can't use up the capacity of a receiver, even if it accepts them more slowly than they arrive", async () => {
  const never = (): Promise<void> => new Promise(() => undefined);
  const most = notificationLimits.deliveriesPerAddress / 4;
  for (let sent = 0; sent < most; sent++) outbox.post(delivery(never, { sequence: 'backup' }).delivery);
  const { delivery: surplus, ended } = delivery(never, { sequence: 'backup' });
  outbox.post(surplus);
  expect(await ended).toBe('too many messages are waiting to be sent');
  outbox.post(delivery(never, { sequence: 'other' }).delivery);
  expect(outbox.held).toBe(most + 1);
});

import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { SMTPServer } from 'smtp-server';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { retryAfterMs } from '../../../../src/http/retry-after.ts';
import { sendHttp, withApiVersion, withConfirmation } from '../../../../src/notifications/http.ts';
import { notificationLimits } from '../../../../src/notifications/limits.ts';
import { sendMail } from '../../../../src/notifications/mail.ts';
import { fillWebhook } from '../../../../src/notifications/named-webhooks.ts';
import { SendLater, SendLimited, SendRefused, SendTimeout } from '../../../../src/notifications/outbox.ts';
import { slackRequest } from '../../../../src/notifications/senders.ts';
import { webhookRecipes } from '../../../../src/notifications/webhook-recipes.ts';

const ended = (sent: Promise<unknown>): Promise<unknown> =>
  sent.then(
    () => 'sent',
    (error: Error) => [error instanceof SendRefused, error.message],
  );

describe('sending an email', () => {
  const seen: string[] = [];
  /** The server rejects addresses that start with a status code. */
  const rejectionOf = (address: string): Error | null => {
    const code = Number(/^\d+/.exec(address)?.[0] ?? 0);
    return code === 0 ? null : Object.assign(new Error('not now'), { responseCode: code });
  };
  const server = new SMTPServer({
    authOptional: false,
    allowInsecureAuth: true,
    disableReverseLookup: true,
    onAuth: ({ username = '', password = '' }, _session, done) =>
      password === 'right' ? done(null, { user: username }) : done(new Error('no')),
    onMailFrom: ({ address }, _session, done) => done(rejectionOf(address)),
    onRcptTo: ({ address }, _session, done) => done(rejectionOf(address)),
    onData: (stream, session, done) => {
      stream.resume();
      stream.on('end', () => {
        const { mailFrom, rcptTo } = session.envelope;
        const from = mailFrom === false ? '' : mailFrom.address;
        const to = rcptTo.map(({ address }) => address).join();
        const code = Number(/^data-(\d+)/.exec(to)?.[1] ?? 0);
        if (code !== 0) {
          done(Object.assign(new Error('not now'), { responseCode: code }));
          return;
        }
        seen.push(`${session.user} ${to} from ${from}`);
        done();
      });
    },
  });
  beforeAll(() => new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve)));
  afterAll(() => new Promise<void>((resolve) => server.close(() => resolve())));

  it.each([
    ['right', 'a@b.c', 'sent'],
    ['wrong', 'a@b.c', [true, expect.stringContaining('535')]],
    ['right', '550@b.c', [true, expect.stringContaining('550')]],
    ['right', '450@b.c', [false, expect.stringContaining('450')]],
    ['right', '421@b.c', [false, expect.stringContaining('421')]],
  ])('only retries temporary errors: password %s, recipient %s', async (password, to, result) => {
    const { port } = server.server.address() as AddressInfo;
    const account = { host: '127.0.0.1', port, username: 'u', password, from: 'x@y.z', subjectPrefix: '' };
    expect(await ended(sendMail(account, { to, subject: 's\r\nBcc: evil@b.c', text: 't' }))).toEqual(result);
    expect(seen.splice(0)).toEqual(result === 'sent' ? ['u a@b.c from x@y.z'] : []);
  });

  const failureOf = (from: string, to: string): Promise<unknown> => {
    const { port } = server.server.address() as AddressInfo;
    const account = { host: '127.0.0.1', port, username: 'u', password: 'right', from, subjectPrefix: '' };
    return sendMail(account, { to, subject: 's', text: 't' }).catch((error) => error);
  };

  it.each([421, 432, 454])('waits if the server responds with %i because it is busy', async (status) => {
    const failures = [await failureOf('x@y.z', `data-${status}@b.c`), await failureOf(`${status}@y.z`, 'a@b.c')];
    const busy = expect.objectContaining({ message: expect.stringContaining(`${status} not now`) });
    expect(failures).toEqual([busy, busy]);
    expect(failures.map((failure) => failure instanceof SendLater)).toEqual([true, true]);
  });

  it.each([421, 432, 454])("doesn't delay other emails if the server rejects a recipient with %i", async (status) => {
    const failure = await failureOf('x@y.z', `${status}@b.c`);
    expect(failure).toEqual(expect.objectContaining({ message: expect.stringContaining(`${status} not now`) }));
    expect(failure).not.toBeInstanceOf(SendLater);
  });

  it('uses a sender address with a fully qualified domain name by default', async () => {
    const { port } = server.server.address() as AddressInfo;
    const account = { host: '127.0.0.1', port, username: 'u', password: 'right', from: '', subjectPrefix: '' };
    await sendMail(account, { to: 'a@b.c', subject: 's', text: 't' });
    expect(seen.splice(0)).toEqual([expect.stringMatching(/ from carillon@[^.@]+(\.[^.@]+)+$/)]);
  });
});

describe('sending an HTTP notification', () => {
  const hosts: (string | undefined)[] = [];
  const server = createServer((request, response) => {
    hosts.push(request.headers.host);
    const [, redirect, location] = /^\/(30\d)\?(.*)$/.exec(request.url ?? '') ?? [];
    if (redirect !== undefined) {
      response
        .writeHead(Number(redirect), {
          Location: location === 'same-with-https' ? `https://${request.headers.host}${request.url}` : location,
        })
        .end();
      return;
    }
    const status = Number(request.url?.split('/').at(-1));
    if (status === 0) request.socket.destroy();
    else if (request.url?.includes('/cut/')) {
      response.writeHead(status, { 'Content-Length': '100' }).write('why');
      response.socket?.end();
    } else response.writeHead(status, status === 429 ? { 'Retry-After': '7' } : {}).end('why\n');
  });
  beforeAll(() => new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve)));
  afterAll(() => server.close());

  it.each([
    [200, 'sent'],
    [503, [false, expect.stringContaining('the server responded with 503')]],
  ])('uses the status %i if the connection is lost before the end of the response', async (status, result) => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/cut/${status}`;
    expect(await ended(sendHttp({ method: 'POST', url, headers: new Map(), body: 'x' }))).toEqual(result);
    hosts.splice(0);
  });

  it.each([
    [204, 'sent'],
    [404, [true, 'the server responded with 404: why']],
    [429, [false, 'the server responded with 429: why']],
    [503, [false, 'the server responded with 503: why']],
    [0, [false, 'EOF']],
  ])('reports status %i without the path of the URL, which may be a secret', async (status, result) => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/secret/${status}`;
    expect(await ended(sendHttp({ method: 'POST', url, headers: new Map([['Host', 'inner']]), body: 'x' }))).toEqual(
      result,
    );
    expect(hosts.splice(0)).toEqual(['inner']);
  });

  it.each([
    ['POST', '301?same-with-https', 'https://127.0.0.1:PORT'],
    ['POST', '301?/secret/200', 'another path on http://127.0.0.1:PORT'],
    ['POST', '302?same-with-https', 'https://127.0.0.1:PORT'],
    ['POST', '302?/200', null],
    ['POST', '303?/200', null],
    ['POST', '307?/200', null],
    ['GET', '301?/200', null],
  ] as const)('follows a redirect only if the message is not lost: %s %s', async (method, path, place) => {
    const { port } = server.address() as AddressInfo;
    const message = `the server redirected the message to ${place?.replace('PORT', String(port))}: use the new URL`;
    const url = `http://127.0.0.1:${port}/${path}`;
    const sent = sendHttp({ method, url, headers: new Map(), body: method === 'GET' ? '' : 'x' });
    expect(await ended(sent)).toEqual(place === null ? 'sent' : [true, message]);
    hosts.splice(0);
  });

  it('reports the delay that the server requests with Retry-After', async () => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/429`;
    const failure = await sendHttp({ method: 'GET', url, headers: new Map(), body: '' }).catch((error) => error);
    expect(failure).toEqual(expect.any(SendLater));
    expect(failure.afterMs).toBe(7_000);
  });
});

it.each([
  ['0', null],
  ['120', 120_000],
  ['1.3', 1_300],
  ['Sun, 06 Nov 1994 08:49:37 GMT', 37_000],
  ['Sun, 06 Nov 1994 08:48:00 GMT', null],
  ['', null],
  ['-1', null],
  ['soon', null],
])('the pause is read from the header "Retry-After: %s"', (value, pauseMs) => {
  expect(retryAfterMs(value, Date.UTC(1994, 10, 6, 8, 49))).toBe(pauseMs);
});

describe('a receiver with a rate limit, or one that does not respond', () => {
  afterEach(() => vi.useRealTimers());

  const failureOf = async (status: number, body: string, accepted = ''): Promise<unknown> => {
    const server = createServer((_, response) => response.writeHead(status).end(body));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const message = { method: 'POST', url, headers: new Map(), body: 'x', accepted } as const;
    const failure = await sendHttp(message).catch((error) => error);
    server.close();
    return failure;
  };
  const accepted = '"errcode":0';

  it('a rate limit is recognized, even if the receiver does not say how long to wait', async () => {
    const dingTalk = '{"errcode":130101,"errmsg":"send too fast, exceed 20 times per minute"}';
    const failures = [await failureOf(429, 'too many requests'), await failureOf(200, dingTalk, accepted)];
    expect(failures).toEqual([expect.any(SendLimited), expect.any(SendLimited)]);
  });

  it('messages are retried as usual if DingTalk rejects them for another reason', async () => {
    const failure = await failureOf(200, '{"errcode":310000,"errmsg":"keywords not in content"}', accepted);
    expect(failure).toEqual(expect.objectContaining({ name: 'Error' }));
  });

  it.each(['http', 'mail'] as const)('a timeout is distinguished from other errors: %s', async (protocol) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const server = createTcpServer((socket) => {
      socket.on('error', () => undefined);
      vi.advanceTimersByTime(protocol === 'http' ? notificationLimits.sendMs : notificationLimits.mailGreetingMs);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const { port } = server.address() as AddressInfo;
    const account = { host: '127.0.0.1', port, username: '', password: '', from: 'x@y.z', subjectPrefix: '' };
    const sent =
      protocol === 'http'
        ? sendHttp({ method: 'GET', url: `http://127.0.0.1:${port}/`, headers: new Map(), body: '' })
        : sendMail(account, { to: 'a@b.c', subject: 's', text: 't' });
    expect(await sent.catch((error) => error)).toEqual(expect.any(SendTimeout));
    server.close();
  });
});

// The URLs that Discord shows contain no version. Without one, requests use version 6, which sends `Retry-After` in
// milliseconds (https://docs.discord.com/developers/reference#api-versioning).
it.each([
  ['https://discord.com/api/webhooks/1/x', 'https://discord.com/api/v10/webhooks/1/x'],
  ['https://discordapp.com/api/webhooks/1/x?wait=true', 'https://discordapp.com/api/v10/webhooks/1/x?wait=true'],
  ['https://canary.discord.com/api/v6/webhooks/1/x/slack', 'https://canary.discord.com/api/v10/webhooks/1/x/slack'],
  ['https://discord.com/api/v9/webhooks/1/x', 'https://discord.com/api/v9/webhooks/1/x'],
  ['https://notdiscord.com/api/webhooks/1/x', 'https://notdiscord.com/api/webhooks/1/x'],
  ['http://127.0.0.1/https://discord.com/api/webhooks/1/x', 'http://127.0.0.1/https://discord.com/api/webhooks/1/x'],
])('a request to a Discord webhook uses an API version with `Retry-After` in seconds: %s', (url, expected) => {
  expect(withApiVersion(url)).toBe(expected);
});

describe('a chat with an incomplete URL', () => {
  const referers: unknown[] = [];
  const server = createServer(({ url = '', headers }, response) => {
    referers.push(headers.referer);
    if (url === '/docs') response.end('<h1>Incoming webhooks</h1>');
    else response.writeHead(Number(url.slice(1)), { Location: '/docs' }).end();
  });
  beforeAll(() => new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve)));
  afterAll(() => server.close());
  const urlOf = (status: number): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}/${status}`;
  const slack = webhookRecipes.find(({ service }) => service === 'Slack')!;
  const ofRecipe = (url: string) => fillWebhook({ ...slack, url }, { SlackText: 'failed' }, () => '');

  it.each([301, 302, 303])('has refused a message that it redirects with %i', async (status) => {
    const direct = slackRequest({ webhookUrl: urlOf(status), botName: '' }, { channel: '', text: 'failed' });
    for (const message of [direct, ofRecipe(urlOf(status))])
      expect(await ended(sendHttp(message))).toEqual([true, expect.stringContaining('that the URL is complete')]);
  });

  it("has not accepted a message without Slack's ok, and doesn't pass on its URL", async () => {
    referers.length = 0;
    await expect(sendHttp(ofRecipe(urlOf(307)))).rejects.toThrow('did not accept the message');
    expect(referers).toEqual([undefined, undefined]);
  });
});

it.each([
  ['https://discord.com/api/v10/webhooks/1/x', '?wait=true'],
  ['https://discord.com/api/v10/webhooks/1/x?thread_id=2', '&wait=true'],
  ['https://example.com/api/webhooks/1/x', ''],
])('only Discord is asked to confirm a message: %s', (url, added) => {
  expect(withConfirmation(url)).toBe(url + added);
});

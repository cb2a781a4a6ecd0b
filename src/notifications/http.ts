import { TailBuffer } from '../common/tail-buffer.ts';
import { version } from '../common/version.ts';
import { HttpClients } from '../http/client.ts';
import {
  BodyBroken,
  dropsBody,
  ExchangeError,
  exchange,
  Interruption,
  type MethodChange,
  type ResponseHead,
} from '../http/exchange.ts';
import { parseGoUrl } from '../http/go-url.ts';
import { throughProxy } from '../http/proxy.ts';
import { httpRequest } from '../http/request.ts';
import { retryAfterMs } from '../http/retry-after.ts';
import { FileWork } from '../platform/file-work.ts';
import { systemTimers } from '../platform/timers.ts';
import { notificationLimits } from './limits.ts';
import { SendLater, SendLimited, SendRefused, SendTimeout } from './outbox.ts';

const limits = {
  /** How many bytes of a receiver's response are read. */
  answerBytes: 64 << 10,
} as const;

export interface HttpMessage {
  readonly method: 'GET' | 'POST';
  readonly url: string;
  /** Additional headers. The connection is always made to the host in the URL, even if `Host` is different. */
  readonly headers: ReadonlyMap<string, string>;
  readonly body: string;
  /**
   * Text that the response must contain. Some services always respond with status 200, even if they haven't accepted
   * the message.
   */
  readonly accepted?: string;
  /** Chats never accept a message with a redirect. Slack redirects an incomplete URL to its documentation. */
  readonly isChat?: boolean;
  /** Whether to connect to the server directly, even if the environment variables specify a proxy. */
  readonly ignoresProxy?: boolean;
}

const settings = { timeout: String(notificationLimits.sendMs / 1_000) };
let clients: HttpClients | null = null;

/**
 * Adds the API version to the URL of a Discord webhook. Discord's own webhook URLs contain none, and then use version 6,
 * in which `Retry-After` is in milliseconds. Since version 8, it is in seconds, as in the HTTP standard.
 */
export const withApiVersion = (url: string): string =>
  url.replace(/^(https?:\/\/(?:\w+\.)?discord(?:app)?\.com\/api)(?:\/v[67])?(?=\/webhooks\/)/i, '$1/v10');

/** Without `wait=true`, Discord reports success before it knows whether it can save the message. */
export function withConfirmation(url: string): string {
  const isDiscord = /^https?:\/\/(?:\w+\.)?discord(?:app)?\.com\/api\/(?:v\d+\/)?webhooks\//i.test(url);
  if (!isDiscord) return url;
  const confirmed = new URL(url);
  confirmed.searchParams.set('wait', 'true');
  return confirmed.href;
}

/** Whether a request that was answered with this status may succeed later. */
const isTemporary = (status: number): boolean => status >= 500 || status === 408 || status === 425 || status === 429;

/** DingTalk reports with status 200 and one of these codes that a robot has sent too many messages. */
const dingTalkLimit = /"errcode": ?(130101|410100)\b/;

/** Almost each web page contains the letters of Slack's `ok`, as in "webhook", so these must be a word. */
const isAccepted = (response: string, accepted: string): boolean =>
  accepted === 'ok' ? /\bok\b/.test(response) : response.includes(accepted);

/** Returns the error for a response that shows that the message was not accepted. */
function rejectionOf({ status, retryAfter }: Pick<ResponseHead, 'status' | 'retryAfter'>, body: string): Error {
  const text = body.trim().slice(-notificationLimits.shownAnswerCharacters);
  if (status >= 200 && status < 300) {
    const failure = `the server did not accept the message: ${text}`;
    return dingTalkLimit.test(body) ? new SendLimited(failure) : new Error(failure);
  }
  const failure = `the server responded with ${status}${text === '' ? '' : `: ${text}`}`;
  if (!isTemporary(status)) return new SendRefused(failure, status);
  const pauseMs = retryAfterMs(retryAfter, Date.now());
  if (pauseMs !== null) return new SendLater(failure, pauseMs);
  return status === 429 ? new SendLimited(failure) : new Error(failure);
}

/**
 * Sends a message and returns the response body. Throws unless the status is 2xx. Uses the same HTTP client and
 * certificates as `http` jobs.
 */
export async function sendHttp({
  method,
  url: givenUrl,
  headers,
  body,
  accepted = '',
  isChat = false,
  ignoresProxy = false,
}: HttpMessage): Promise<string> {
  const url = withConfirmation(withApiVersion(givenUrl));
  const parsed = parseGoUrl(url);
  if (!parsed.ok) throw new SendRefused(parsed.message);
  clients ??= new HttpClients(new FileWork(systemTimers));
  const { client, release } = clients.lease(settings, new Map());
  const interruption = new Interruption();
  const cancel = systemTimers.after(notificationLimits.sendMs, () =>
    interruption.interrupt(`no response within ${notificationLimits.sendMs / 1_000} s`),
  );
  const answer = new TailBuffer(limits.answerBytes);
  try {
    const request = httpRequest({ method, url: parsed.url, headers, body: Buffer.from(body) }, `Carillon/${version}`);
    const head = await exchange(request, {
      dispatcher: ignoresProxy ? client.agent : throughProxy(client.agent),
      userAgent: `Carillon/${version}`,
      interruption,
      body: answer,
      methodChanged: (change) => checkRedirect(new URL(url), change),
      follows: ({ status }) => !(isChat && dropsBody(status)),
      isUrlSecret: true,
    }).catch(headOfBroken);
    if (isChat && dropsBody(head.status))
      throw new SendRefused(
        'the server redirected the message instead of accepting it: check that the URL is complete',
      );
    const whole = Buffer.from(answer.bytes()).toString();
    if (head.status >= 200 && head.status < 300 && isAccepted(whole, accepted)) return whole;
    throw rejectionOf(head, whole);
  } catch (error) {
    if (!(error instanceof ExchangeError)) throw error;
    // The error message starts with the URL. It is removed, because its path is often a secret.
    const failure = error.message.replace(/^\w+ "(?:[^"\\]|\\.)*": /, '');
    throw interruption.reason !== null ? new SendTimeout(failure) : new Error(failure);
  } finally {
    cancel();
    release();
  }
}

/**
 * Throws `SendRefused` if a redirect shows that the URL is wrong. The message would be lost, because the redirected
 * request has no body. Other redirects with status 302 are followed, because some services accept the message before
 * they redirect.
 */
function checkRedirect(from: URL, { status, url }: MethodChange): void {
  const to = new URL(url);
  const isSamePage = from.host === to.host && from.pathname === to.pathname && from.search === to.search;
  if (status !== 301 && !(isSamePage && from.protocol !== to.protocol)) return;
  const place = from.origin === to.origin ? `another path on ${to.origin}` : to.origin;
  throw new SendRefused(`the server redirected the message to ${place}: use the new URL`);
}

/** Returns status and headers of a response whose connection was lost before the end of its body. */
function headOfBroken(error: unknown): ResponseHead {
  if (error instanceof BodyBroken) return error.head;
  throw error;
}

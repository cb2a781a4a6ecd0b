import { SendLater, SendRefused } from './outbox.ts';

/** Why an attempt to send a message has failed. */
export interface DeliveryFailure {
  /** Contains nothing that the receiver has written, except for a status. */
  readonly reason: string;
  /** The whole error. The receiver may have quoted its URL in it, or the output of a job. */
  readonly response: string;
  /** Whether there won't be another attempt soon. */
  readonly isFinal: boolean;
  /** Whether an email has only failed because of its address, so that others may still arrive. */
  readonly isOfAddress: boolean;
}

/** If a receiver requests a longer delay than this, its messages count as undelivered. */
const LONG_DELAY_MS = 60_000;

/** The errors of Carillon itself, as far as they contain nothing from the receiver. */
const ownReasons = [
  /^the server responded with \d+/,
  /^the server did not accept the message/,
  /^the server redirected the message/,
  /^no response within \d+ s/,
  /^there is no mail server: set --mail-host/,
  /^the webhook [\w-]+ does not exist/,
  /^the Slack team "[\w-]*" is not configured/,
  /^the URL must begin with https:\/\/ or http:\/\//,
  /^the address has no domain/,
  /^not a valid email address/,
];

const otherReasons: readonly (readonly [pattern: RegExp, reason: string])[] = [
  [/recipients? (?:were )?rejected|recipient command failed/i, 'the mail server rejected the address'],
  [/invalid login|authentication/i, 'the login was rejected'],
  [/connection refused|ECONNREFUSED/i, 'the connection was refused'],
  [/no such host|ENOTFOUND|EAI_AGAIN/i, 'the host was not found'],
  [/certificate|x509/i, 'the certificate of the server is not trusted'],
  [/timeout|timed out|greeting never received/i, 'the server did not respond in time'],
];

function reasonOf(response: string): string {
  const [own] = ownReasons.flatMap((pattern) => pattern.exec(response) ?? []);
  return own ?? otherReasons.find(([pattern]) => pattern.test(response))?.[1] ?? 'the message could not be sent';
}

export function deliveryFailureOf(error: Error): DeliveryFailure {
  const reason = reasonOf(error.message);
  return {
    reason,
    response: error.message,
    isFinal: error instanceof SendRefused || (error instanceof SendLater && error.afterMs > LONG_DELAY_MS),
    isOfAddress: /\baddress\b/.test(reason),
  };
}

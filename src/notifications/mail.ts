import { createTransport } from 'nodemailer';
import { fullHostName } from '../platform/full-host-name.ts';
import { isLoopback } from '../platform/loopback.ts';
import { systemRoots } from '../platform/system-roots.ts';
import { notificationLimits } from './limits.ts';
import type { MailThread } from './notification.ts';
import { SendLater, SendRefused, SendTimeout } from './outbox.ts';
import type { MailAccount } from './settings.ts';

const limits = {
  /**
   * How long to wait for a mail server to confirm a message (RFC 5321, 4.5.3.2.6). Retrying earlier could deliver it
   * twice.
   */
  mailAnswerMs: 600_000,
  /** Maximum number of threads that an email about several problems refers to. Mail servers limit the size of headers. */
  references: 20,
} as const;

export interface Mail {
  /** The recipient's address. Only one is allowed. */
  readonly to: string;
  readonly subject: string;
  readonly text: string;
  readonly thread?: MailThread | undefined;
}

/** Pause after a mail server reports that it is busy. */
const BUSY_PAUSE_MS = 5_000;
/** Pause after a mail server rejects a login because it is busy. More frequent attempts could extend the block. */
const LOGIN_PAUSE_MS = 60_000;

/**
 * Sends an email and resolves when the server has accepted it. Passwords are only sent over TLS or to a mail server on
 * this machine.
 */
export async function sendMail(account: MailAccount, mail: Mail): Promise<void> {
  const { host, port, username, password } = account;
  const auth = username === '' || password === '' ? undefined : { user: username, pass: password };
  const transport = createTransport({
    host,
    port,
    // Without this, a host whose name has no dot would introduce itself as [127.0.0.1], which Gmail's relay refuses.
    name: fullHostName(),
    tls: { ca: systemRoots() },
    secure: port === 465,
    // TLS isn't used for a mail server on this machine, because its certificate is usually self-signed.
    ignoreTLS: isLoopback(host),
    requireTLS: auth !== undefined && !isLoopback(host),
    auth,
    connectionTimeout: notificationLimits.mailGreetingMs,
    greetingTimeout: notificationLimits.mailGreetingMs,
    socketTimeout: limits.mailAnswerMs,
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  try {
    await transport.sendMail({
      from: account.from === '' ? `carillon@${fullHostName()}` : account.from,
      to: mail.to,
      subject: mail.subject,
      text: mail.text,
      // Without this header, each email could cause an automatic reply (RFC 3834).
      headers: { 'Auto-Submitted': 'auto-generated' },
      messageId: mail.thread?.id,
      inReplyTo: mail.thread?.references[0],
      references: mail.thread?.references.slice(0, limits.references),
    });
  } catch (error) {
    if (isBusy(error)) {
      const hasLoggedIn = !('code' in error && error.code === 'EAUTH');
      throw new SendLater(error.message, hasLoggedIn ? BUSY_PAUSE_MS : LOGIN_PAUSE_MS);
    }
    if (error instanceof Error && 'code' in error && error.code === 'ETIMEDOUT') throw new SendTimeout(error.message);
    throw isFinal(error) ? new SendRefused(error.message) : error;
  } finally {
    transport.close();
  }
}

/**
 * Whether the server accepts no messages at the moment: 421 means that it is unavailable or overloaded, 432 that the
 * account has too many connections, and 454 that it has sent too many messages or logged in too often. In response to a
 * recipient (`RCPT TO`), these codes only concern that recipient, so other messages don't have to wait. For example,
 * Postfix responds with 454 if it doesn't relay messages to the recipient's domain.
 */
function isBusy(error: unknown): error is Error {
  if (!(error instanceof Error) || !('responseCode' in error)) return false;
  const isForRecipient = 'command' in error && error.command === 'RCPT TO';
  return !isForRecipient && [421, 432, 454].includes(Number(error.responseCode));
}

/**
 * Whether the error is permanent: an SMTP status of 500 or higher, or an invalid address. Others, such as 450, are
 * temporary.
 */
function isFinal(error: unknown): error is Error {
  if (!(error instanceof Error)) return false;
  if ('responseCode' in error) return Number(error.responseCode) >= 500;
  return 'code' in error && error.code === 'EENVELOPE';
}

import { SendRefused } from '../../../src/notifications/outbox.ts';
import type { Received, Sent } from '../support/receivers.ts';
import { recipientOf } from './recipients.ts';
import type { Scenario } from './scenario.ts';

/** Returns the error with which a broken receiver responds to a message. Null if it accepts it. */
export function errorFor({ breakages = [] }: Scenario, message: Received, earlier: readonly Sent[]): Error | null {
  const { atMs, to, text } = message;
  const breakage = breakages.find((one) => recipientOf(one).address === to);
  if (breakage === undefined) return null;
  const { kind, defect, fromS, toS = Number.POSITIVE_INFINITY } = breakage;
  if (atMs < fromS * 1_000 || atMs >= toS * 1_000) return null;
  if (defect === 'picky') {
    const own = earlier.filter((one) => one.to === to);
    if (own.at(-1)?.isAccepted === false || own.some((one) => one.text === text)) return null;
  }
  if (kind === 'mail') return new SendRefused(`all recipients were rejected: 550 ${text}`);
  if (defect === 'down') return new Error('connection refused');
  return new SendRefused(`the server responded with 404: ${to} is unknown: ${text}`, 404);
}

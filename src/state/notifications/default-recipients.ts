import type { LogIndex } from '../../common/units.ts';
import type { Overlay, TableReader } from '../machine/overlay.ts';
import type { ReportedEvent } from './notify-policy.ts';
import { readRecipient } from './recipients.ts';

export const limits = {
  /** Maximum number of default recipients. Each of them is examined for each event of most jobs. */
  defaultRecipients: 20,
  /** Maximum length of one of them. A backup contains all of them in one record. */
  defaultRecipientCharacters: 2_048,
} as const;

/** The state only reports the other events, such as `start`, for jobs that ask for them. */
const possibleEvents: readonly ReportedEvent[] = ['failure', 'recovery', 'not_run', 'slow', 'overdue', 'deadline'];

export const defaultRecipientsIn = (state: Pick<TableReader, 'single'>): readonly string[] =>
  state.single('defaultRecipients') ?? [];

/** Whether a default recipient asks for this event with a prefix, and so gets it for jobs without `notify` too. */
export const hasDefaultRecipientFor = (state: Pick<TableReader, 'single'>, event: ReportedEvent): boolean =>
  defaultRecipientsIn(state).some((recipient) => recipient.startsWith(`${event}:`));

/** Returns why these can't be the default recipients. Null if they can. */
export function findDefaultRecipientsProblem(recipients: readonly string[]): string | null {
  if (recipients.length > limits.defaultRecipients)
    return `there can be at most ${limits.defaultRecipients} default recipients`;
  for (const text of recipients) {
    if (text.length > limits.defaultRecipientCharacters)
      return `a recipient can have at most ${limits.defaultRecipientCharacters} characters`;
    const read = readRecipient(text);
    if (!read.ok) return read.problem;
    if (read.recipient.type === 'ping') return 'a ping URL monitors one job: add it to notify.to of that job';
    if (read.event !== null && !possibleEvents.includes(read.event))
      return `a default recipient can't be limited to ${read.event}; expected one of ${possibleEvents.join(', ')}`;
  }
  return null;
}

export function setDefaultRecipients(overlay: Overlay, recipients: readonly string[], index: LogIndex): void {
  const before = overlay.single('defaultRecipientsAdded') ?? {};
  overlay.setSingle('defaultRecipients', recipients);
  overlay.setSingle('defaultRecipientsAdded', Object.fromEntries(recipients.map((to) => [to, before[to] ?? index])));
  // If these recipients are removed again, users have to learn that nobody is notified any more.
  if (recipients.length > 0) overlay.setSingle('isUnheardDismissed', false);
}

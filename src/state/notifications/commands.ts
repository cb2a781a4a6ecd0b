import type { WallMs } from '../../common/units.ts';
import { amount, listOf, record, text } from '../../encoding/shapes.ts';
import { DONE } from '../machine/command-results.ts';
import { command } from '../machine/command-row.ts';
import type { Overlay } from '../machine/overlay.ts';
import { applyChannelState, forgetChannel } from './apply-deliveries.ts';
import { setDefaultRecipients } from './default-recipients.ts';
import {
  channelState,
  type NotifiedMark,
  namedWebhook,
  notifiedMark,
  runSummary,
  type SentSummary,
  sentSummary,
} from './records.ts';

export function recordSentSummary(overlay: Overlay, { name, dueMs }: SentSummary): void {
  const summaries = overlay.table('runSummaries');
  const stored = summaries.get(name);
  if (stored !== undefined && stored.sentMs < dueMs) summaries.put(name, { ...stored, sentMs: dueMs });
}

/** A former leader may still send its last mark when the next one has stored a later one. */
export function setNotifiedMark(overlay: Overlay, mark: NotifiedMark): void {
  if (mark.untilMs > (overlay.single('notified')?.untilMs ?? 0)) overlay.setSingle('notified', mark);
}

export const notificationCommands = {
  setWebhook: command({
    code: 44,
    fields: record({ webhook: namedWebhook }),
    purpose: 'change',
    audit: ({ webhook }) => ({ action: 'webhook_set', about: webhook.name }),
    apply(ledger, { webhook }) {
      ledger.overlay.table('webhooks').put(webhook.name, webhook);
      return DONE;
    },
  }),
  /** Leaders of the previous release record with this command which news people have received. */
  recordNotified: command({
    code: 70,
    fields: record({ mark: notifiedMark }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { mark }) {
      // The leader may still know a job by its former name.
      setNotifiedMark(ledger.overlay, { ...mark, waiting: mark.waiting.map((name) => ledger.currentName(name)) });
      return DONE;
    },
  }),
  setRunSummary: command({
    code: 71,
    fields: record({ summary: runSummary }),
    purpose: 'change',
    audit: ({ summary }) => ({ action: 'summary_set', about: summary.name }),
    apply(ledger, { summary }) {
      ledger.overlay.table('runSummaries').put(summary.name, summary);
      return DONE;
    },
  }),
  deleteRunSummary: command({
    code: 72,
    fields: record({ name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'summary_deleted', about: name }),
    apply(ledger, { name }) {
      ledger.overlay.table('runSummaries').delete(name);
      return DONE;
    },
  }),
  /** Records that a summary was sent, so that the next leader doesn't send it again. */
  recordSentSummary: command({
    code: 73,
    fields: record({ sent: sentSummary }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { sent }) {
      recordSentSummary(ledger.overlay, sent);
      return DONE;
    },
  }),
  deleteWebhook: command({
    code: 45,
    fields: record({ name: text() }),
    purpose: 'deletion',
    audit: ({ name }) => ({ action: 'webhook_deleted', about: name }),
    apply(ledger, { name }) {
      ledger.overlay.table('webhooks').delete(name);
      return DONE;
    },
  }),
  setDefaultRecipients: command({
    code: 170,
    fields: record({ recipients: listOf(text()) }),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'default_recipients' }),
    apply(ledger, { recipients }, _, index) {
      setDefaultRecipients(ledger.overlay, recipients, index);
      return DONE;
    },
  }),
  /** `forgotten`: the keys of channels that are no longer stored. */
  recordDeliveries: command({
    code: 172,
    fields: record({ nowMs: amount<WallMs>(), channels: listOf(channelState), forgotten: listOf(text()) }),
    purpose: 'end',
    isRequested: false,
    apply(ledger, { nowMs, channels, forgotten }) {
      for (const state of channels) applyChannelState(ledger, state, nowMs);
      for (const key of forgotten) forgetChannel(ledger, key, nowMs);
      return DONE;
    },
  }),
  dismissUnheard: command({
    code: 171,
    fields: record({}),
    purpose: 'change',
    audit: () => ({ action: 'settings_changed', about: 'hint about jobs without recipients' }),
    apply(ledger) {
      ledger.overlay.setSingle('isUnheardDismissed', true);
      return DONE;
    },
  }),
};

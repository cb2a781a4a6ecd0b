import { count, flag, listOf, sortedMapOf, text } from '../../encoding/shapes.ts';
import {
  clusterInternals,
  field,
  fields,
  inBackups,
  notInBackups,
  pastActivity,
  single,
  table,
} from '../machine/table-row.ts';
import { channelState, namedWebhook, notifiedMark, runSummary } from './records.ts';

export const notificationTables = {
  webhooks: table(54, fields(namedWebhook), inBackups),
  runSummaries: table(73, fields(runSummary), inBackups),
  channelStates: table(170, fields(channelState), pastActivity),
} as const;

export const notificationSingles = {
  /** Absent unless somebody has changed it. The summary is then sent. */
  hasWeeklySummary: single(field(flag), inBackups),
  notified: single(fields(notifiedMark), clusterInternals),
  /** The recipients of jobs that have none of their own, written as in `notify.to`. */
  defaultRecipients: single(field(listOf(text())), inBackups),
  /** For each of them, the index of the log entry that has added it. */
  defaultRecipientsAdded: single(field(sortedMapOf(count())), clusterInternals),
  /** Whether an admin has dismissed the hint that some jobs notify nobody. */
  isUnheardDismissed: single(field(flag), notInBackups('after a restore, the hint is worth reading again')),
} as const;

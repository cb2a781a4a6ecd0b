import { fields, table } from '../machine/table-row.ts';
import { namedWebhook, notifiedMark, runSummary } from './records.ts';

export const notificationTables = {
  webhooks: table(54, fields(namedWebhook)),
  runSummaries: table(73, fields(runSummary)),
} as const;

export const notificationSingles = {
  notified: fields(notifiedMark),
} as const;

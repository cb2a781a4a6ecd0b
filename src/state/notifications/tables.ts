import { clusterInternals, fields, inBackups, single, table } from '../machine/table-row.ts';
import { namedWebhook, notifiedMark, runSummary } from './records.ts';

export const notificationTables = {
  webhooks: table(54, fields(namedWebhook), inBackups),
  runSummaries: table(73, fields(runSummary), inBackups),
} as const;

export const notificationSingles = {
  notified: single(fields(notifiedMark), clusterInternals),
} as const;

import { fields, table, unfinishedWork } from '../machine/table-row.ts';
import { crontabSwitch } from './crontab-switches.ts';

export const crontabTables = {
  /** Moves of crontab lines that are not complete, and the last complete move back to cron, by node. */
  crontabSwitches: table(58, fields(crontabSwitch), unfinishedWork),
} as const;

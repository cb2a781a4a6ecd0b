import { fields, single, table, unfinishedWork } from '../machine/table-row.ts';
import { largeReruns, rerunRecord, rerunStepRecord } from './records.ts';

export const rerunTables = {
  reruns: table(50, fields(rerunRecord), unfinishedWork),
  /** Keys: number of the rerun, and position of the step. */
  rerunSteps: table(108, fields(rerunStepRecord), unfinishedWork),
} as const;

export const rerunSingles = {
  largeReruns: single(fields(largeReruns), unfinishedWork),
} as const;

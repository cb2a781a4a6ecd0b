import { amount } from '../../encoding/shapes.ts';
import { field, fields, single, table, unfinishedWork } from '../machine/table-row.ts';
import { largeReruns, rerunRecord, rerunStepRecord } from './records.ts';

export const rerunTables = {
  reruns: table(50, fields(rerunRecord), unfinishedWork),
  /** Keys: number of the rerun, and position of the step. */
  rerunSteps: table(108, fields(rerunStepRecord), unfinishedWork),
  /** The numbers of the runs on all instances that have more steps to list or start than one command does. */
  startingReruns: table(221, field(amount()), unfinishedWork),
} as const;

export const rerunSingles = {
  largeReruns: single(fields(largeReruns), unfinishedWork),
} as const;

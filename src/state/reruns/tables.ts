import { fields, notInBackups, table, unfinishedWork } from '../machine/table-row.ts';
import { backfillRecord, rerunRecord, rerunStepRecord, runSeries } from './records.ts';

export const rerunTables = {
  backfills: table(20, fields(backfillRecord), unfinishedWork),
  reruns: table(50, fields(rerunRecord), unfinishedWork),
  /** Keys: number of the rerun, and position of the step. */
  rerunSteps: table(51, fields(rerunStepRecord), unfinishedWork),
  runSeries: table(
    55,
    fields(runSeries),
    notInBackups('without it, the next rerun on failed nodes only repeats more nodes than necessary'),
  ),
} as const;

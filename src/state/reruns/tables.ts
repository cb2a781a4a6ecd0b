import { fields, table } from '../machine/table-row.ts';
import { backfillRecord, rerunRecord, rerunStepRecord, runSeries } from './records.ts';

export const rerunTables = {
  backfills: table(20, fields(backfillRecord)),
  reruns: table(50, fields(rerunRecord)),
  /** Keys: number of the rerun, and position of the step. */
  rerunSteps: table(51, fields(rerunStepRecord)),
  runSeries: table(55, fields(runSeries)),
} as const;

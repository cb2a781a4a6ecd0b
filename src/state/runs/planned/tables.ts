import { text } from '../../../encoding/shapes.ts';
import { derivedData, field, fields, table, unfinishedWork } from '../../machine/table-row.ts';
import { planHold, planSweep } from './records.ts';

export const planTables = {
  /** See plan-keys.ts. */
  planIndex: table(106, field(text()), derivedData),
  /** Keys of these two: the permanent ID of the job. */
  planHolds: table(205, fields(planHold), unfinishedWork),
  planSweeps: table(206, fields(planSweep), unfinishedWork),
} as const;

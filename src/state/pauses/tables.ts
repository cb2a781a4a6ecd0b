import { fields, inBackups, table } from '../machine/table-row.ts';
import { pausedJob, schedulePause } from './records.ts';

export const pauseTables = {
  schedulePauses: table(46, fields(schedulePause), inBackups),
  /** Jobs that were due during a pause. Keys: pause and job. */
  pausedJobs: table(47, fields(pausedJob), inBackups),
} as const;

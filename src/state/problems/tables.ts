import { listOf } from '../../encoding/shapes.ts';
import { field, inBackups, single } from '../machine/table-row.ts';
import { acknowledgement } from './records.ts';

export const problemSingles = {
  /** Acknowledged problems, newest last. */
  acknowledged: single(field(listOf(acknowledgement)), inBackups),
} as const;

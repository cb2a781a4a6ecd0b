import { listOf } from '../../encoding/shapes.ts';
import { field } from '../machine/table-row.ts';
import { acknowledgement } from './records.ts';

export const problemSingles = {
  /** Acknowledged problems, newest last. */
  acknowledged: field(listOf(acknowledgement)),
} as const;

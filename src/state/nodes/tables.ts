import { fields, inBackups, table } from '../machine/table-row.ts';
import { cordon } from './records.ts';

export const nodeTables = {
  /** Keys: the name of the node. */
  cordons: table(72, fields(cordon), inBackups),
} as const;

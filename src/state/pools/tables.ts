import { fields, table } from '../machine/table-row.ts';
import { poolRecord } from './records.ts';

export const poolTables = {
  pools: table(12, fields(poolRecord)),
} as const;

import { fields, inBackups, table } from '../machine/table-row.ts';
import { poolRecord } from './records.ts';

export const poolTables = {
  pools: table(12, fields(poolRecord), inBackups),
} as const;

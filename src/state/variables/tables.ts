import { fields, inBackups, table } from '../machine/table-row.ts';
import { variableRecord } from './records.ts';

export const variableTables = {
  variables: table(80, fields(variableRecord), inBackups),
} as const;

import { derivedData, fields, inBackups, keyOnly, table, unhashed } from '../machine/table-row.ts';
import { secretRecord } from './records.ts';

export const secretTables = {
  secrets: table(23, fields(secretRecord), inBackups),
  /** Which jobs use each secret and each variable. Keys: secret or `variableKey`, and job. */
  secretUsers: unhashed(24, keyOnly, derivedData),
} as const;

import { listOf, text } from '../../encoding/shapes.ts';
import {
  derivedData,
  field,
  fields,
  inBackups,
  keyOnly,
  notInBackups,
  single,
  table,
  unhashed,
} from '../machine/table-row.ts';
import { secretRecord } from './records.ts';

export const secretTables = {
  secrets: table(23, fields(secretRecord), inBackups),
  /** Which jobs use each secret and each variable. Keys: secret or `variableKey`, and job. */
  secretUsers: unhashed(24, keyOnly, derivedData),
} as const;

export const secretSingles = {
  /** The IDs of the keys of which somebody has a copy outside the servers. */
  savedKeys: single(field(listOf(text())), notInBackups('a restore with the file of the keys sets it again')),
} as const;

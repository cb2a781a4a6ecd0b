import { inBackups, rawBytes, unhashed } from '../machine/table-row.ts';

export const outputTables = {
  /** Not hashed, because servers may store different parts of an output. */
  outputs: unhashed(4, rawBytes, inBackups),
} as const;

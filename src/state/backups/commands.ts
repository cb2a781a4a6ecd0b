import { oldestLevel } from '../machine/command-levels.ts';
import { command } from '../machine/command-row.ts';
import { applyImport } from './apply-import.ts';
import { importFields, importLevel } from './command-fields.ts';

export const backupCommands = {
  /** Restores a part of a backup. */
  import: command({
    code: 13,
    fields: importFields,
    level: ({ items }) => Math.max(...items.map(importLevel), oldestLevel),
    purpose: 'change',
    jobs: ({ items }) => items.flatMap((item) => (item.type === 'job' ? [item.job.name] : [])),
    audit: () => ({ action: 'restored', about: '' }),
    apply: applyImport,
  }),
};

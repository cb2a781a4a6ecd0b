import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const backupErrors = {
  restore_file_missing: [404, 'Send the backup as multipart/form-data in a file field named "file".'],
  restore_file_invalid: [400, 'The file is not a valid backup: see the message.'],
} as const satisfies ErrorTexts;

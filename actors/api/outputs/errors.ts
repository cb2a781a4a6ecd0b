import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const outputErrors = {
  output_not_stored: [404, 'The attempt is still running: its output is stored when it ends.'],
} as const satisfies ErrorTexts;

import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const scheduleErrors = {
  schedule_invalid: [400, 'The schedule is invalid: see the message.'],
} as const satisfies ErrorTexts;

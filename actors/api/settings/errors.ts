import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const settingErrors = {
  settings_invalid: [400, 'The settings are invalid: see the message.'],
} as const satisfies ErrorTexts;

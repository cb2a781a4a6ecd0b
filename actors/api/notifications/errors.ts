import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const notificationErrors = {
  test_invalid: [400, 'The test notification is invalid: see the message.'],
  test_failed: [502, 'The receiver did not accept the test notification: see the message.'],
} as const satisfies ErrorTexts;

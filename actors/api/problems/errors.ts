import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const problemErrors = {
  cause_not_found: [
    404,
    'The problem does not exist, or was resolved: GET /v1/problems lists current problems by cause.',
  ],
  problem_not_found: [404, 'The problem does not exist, or was resolved so long ago that it is no longer stored.'],
  acknowledgement_invalid: [400, 'The acknowledgement is invalid: see the message.'],
} as const satisfies ErrorTexts;

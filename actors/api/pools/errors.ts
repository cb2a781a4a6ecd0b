import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const poolErrors = {
  pool_invalid: [400, 'The settings of the pool are invalid: see the message.'],
  pool_not_found: [404, 'The pool does not exist: GET /v1/pools lists all pools.'],
} as const satisfies ErrorTexts;

import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const rerunErrors = {
  rerun_invalid: [400, 'The rerun is invalid: see the message.'],
  plan_changed: [409, 'The plan has changed since it was shown: request it again with POST /v1/reruns/plan.'],
} as const satisfies ErrorTexts;

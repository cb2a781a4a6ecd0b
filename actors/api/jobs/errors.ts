import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const jobErrors = {
  payload_unreadable: [400, 'The body is not a valid job in JSON: see the message.'],
  job_invalid: [400, 'The job is invalid: see the message.'],
  job_name_mismatch: [400, 'The body and the path contain different job names: use the same name in both.'],
  submissions_paused: [503, 'No jobs are accepted while submissions are paused. To resume them: POST /v1/unpause.'],
  change_not_found: [
    404,
    'The change does not exist, or is no longer stored: GET /v1/jobs/{job}/changes lists the stored changes.',
  ],
  change_overwritten: [
    409,
    'A later change also modified the same settings, so this change cannot be undone: see the message.',
  ],
  sort_unknown: [400, 'The list cannot be sorted by this field.'],
  job_too_large: [413, 'The job exceeds the maximum size.'],
} as const satisfies ErrorTexts;

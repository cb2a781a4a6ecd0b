import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const inboundErrors = {
  ping_invalid: [400, 'The ping is invalid: see the message.'],
  signature_invalid: [
    401,
    "The signature or token is missing or wrong: compare the sender's secret with that of the job.",
  ],
  post_only: [405, 'This URL does not accept the method of the request: use POST.'],
  too_many_requests: [429, 'This URL has too many requests, bytes or open runs: try again later.'],
  not_stored: [503, 'The request could not be stored, for example because the disk is full: send it again later.'],
  secret_unavailable: [503, "This server can't use the secret of the job: 'carillon why' shows the reason."],
} as const satisfies ErrorTexts;

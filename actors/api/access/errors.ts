import type { ErrorTexts } from '../../../src/state/machine/refusals.ts';

export const accessErrors = {
  token_needed: [
    401,
    "A token is required: run 'carillon login', or send the header Authorization: Bearer TOKEN. To create a token, run 'carillon tokens create' on the machine of a server, as root or as the server's user. If that needs a token too, set CARILLON_DATA_DIR to the server's data directory for this command.",
  ],
  token_unknown: [
    401,
    "The token is invalid, expired or revoked. To create another one, run 'carillon tokens create'.",
  ],
  too_many_tries: [429, 'Too many invalid tokens were sent from this address: try again in a moment.'],
  not_allowed: [403, 'The token has no permission for this request: see the message.'],
  token_invalid: [400, 'The settings of the token are invalid: see the message.'],
  sso_not_configured: [
    404,
    'Single sign-on is not configured on this server: start it with --oidc-issuer, or log in with a token.',
  ],
  login_refused: [403, 'The login was refused: see the message.'],
  no_login_group: [403, 'None of your groups has a role: see the message.'],
  provider_unavailable: [
    502,
    'The OpenID provider does not respond as expected: try again later, or log in with a token.',
  ],
  login_groups_invalid: [400, 'The table of login groups is invalid: see the message.'],
  token_not_found: [404, 'The token does not exist: GET /v1/tokens lists all tokens.'],
} as const satisfies ErrorTexts;

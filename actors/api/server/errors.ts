import { type ErrorTexts, refusals } from '../../../src/state/machine/refusals.ts';

export const limits = {
  /** Maximum length of the `Carillon-Error` header, in bytes. Longer messages are truncated. */
  errorHeaderBytes: 400,
} as const;

/**
 * Errors that several handlers return, by their code, with the HTTP status and a message that says what to do. An error
 * of a single feature is described with `describeError` next to its handlers. `docs/api/errors.md` lists all of them.
 * Codes must never be renamed.
 */
export const apiErrors = {
  ...refusals,
  bad_target: [400, 'The request target is not a valid URL path: check its percent-encoding.'],
  bad_framing: [400, 'The headers Content-Length and Transfer-Encoding are invalid, or contradict each other.'],
  foreign_page: [
    403,
    'Requests from pages of other sites are not allowed. If this is your own site behind a proxy, configure the proxy to forward the Host header.',
  ],
  foreign_name: [
    403,
    'This host name is not allowed, to protect against DNS rebinding. Use an IP address or localhost. Behind a proxy, start the server with --http-name NAME, or require tokens.',
  ],
  token_needed: [
    401,
    "A token is required: run 'carillon login', or send the header Authorization: Bearer TOKEN. To create a token, run 'carillon tokens create' on the machine of a server.",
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
  route_not_found: [404, 'The route does not exist: /ui/docs/api/routes lists all routes.'],
  not_acceptable: [404, 'Only text/html is available here: send Accept: text/html, or use /v1.'],
  payload_unreadable: [400, 'The body is not a valid job in JSON: see the message.'],
  body_too_large: [413, 'The body exceeds the maximum size for this route.'],
  job_invalid: [400, 'The job is invalid: see the message.'],
  job_name_mismatch: [400, 'The body and the path contain different job names: use the same name in both.'],
  submissions_paused: [503, 'No jobs are accepted while submissions are paused. To resume them: POST /v1/unpause.'],
  cause_not_found: [
    404,
    'The problem does not exist, or was resolved: GET /v1/problems lists current problems by cause.',
  ],
  acknowledgement_invalid: [400, 'The acknowledgement is invalid: see the message.'],
  change_not_found: [
    404,
    'The change does not exist, or is no longer stored: GET /v1/jobs/{job}/changes lists the stored changes.',
  ],
  change_overwritten: [
    409,
    'A later change also modified the same settings, so this change cannot be undone: see the message.',
  ],
  rerun_invalid: [400, 'The rerun is invalid: see the message.'],
  plan_changed: [409, 'The plan has changed since it was shown: request it again with POST /v1/reruns/plan.'],
  sort_unknown: [400, 'The list cannot be sorted by this field.'],
  restore_file_missing: [404, 'Send the backup as multipart/form-data in a file field named "file".'],
  restore_file_invalid: [400, 'The file is not a valid backup: see the message.'],
  job_too_large: [413, 'The job exceeds the maximum size.'],
  node_not_found: [404, 'The node does not exist or is not running: GET /v1/members lists all nodes.'],
  node_running: [409, 'The node is running. Only nodes that are offline can be removed from the list.'],
  not_draining: [
    409,
    'The node is not draining. If it is a server that has already left the cluster, restart it to use it again.',
  ],
  server_not_found: [404, 'The server does not exist: GET /v1/servers lists all servers.'],
  server_needed: [409, 'Without this server, the remaining ones would have no majority: start another server first.'],
  change_in_progress: [503, 'Another server is being added or removed: try again in a moment.'],
  pool_invalid: [400, 'The settings of the pool are invalid: see the message.'],
  calendar_invalid: [400, 'The calendar is invalid: see the message.'],
  calendar_not_found: [404, 'The calendar does not exist: GET /v1/calendars lists all calendars.'],
  secret_invalid: [400, 'The secret is invalid: see the message.'],
  secret_not_found: [404, 'The secret does not exist: GET /v1/secrets lists all secrets.'],
  secrets_key_missing: [
    409,
    'Secrets require a key if etcd stores the log, or if traffic between servers is not encrypted: generate one with `carillon keygen`, and start all servers with --secrets-key-file=FILE.',
  ],
  pool_not_found: [404, 'The pool does not exist: GET /v1/pools lists all pools.'],
  test_invalid: [400, 'The test notification is invalid: see the message.'],
  test_failed: [502, 'The receiver did not accept the test notification: see the message.'],
  settings_invalid: [400, 'The settings are invalid: see the message.'],
  servers_too_old: [409, 'Some servers run a version that does not support this yet: upgrade all servers first.'],
  leader_unknown: [500, 'The cluster has no leader at the moment: try again in a moment.'],
  not_leader: [404, 'This node is a follower: GET /v1/leader shows the leader.'],
  no_leader: [503, 'The cluster has no leader, so nothing can be changed: try again in a moment.'],
  overloaded: [503, 'The server is overloaded: try again in a moment.'],
  storage_full: [507, 'The disk is full: free space on the servers, or in etcd if it stores the log.'],
  outcome_unknown: [
    504,
    'The request timed out, and the change may still be applied: check the current state before trying again.',
  ],
  query_invalid: [400, 'A query parameter is invalid: see the message.'],
  schedule_invalid: [400, 'The schedule is invalid: see the message.'],
  output_not_stored: [404, 'The execution is still running: its output is stored when it ends.'],
  upgrade_required: [426, "Events are sent over a WebSocket: send Upgrade: websocket, or use 'carillon events'."],
  key_invalid: [
    400,
    'The body is not a valid encryption key: generate one with `carillon keygen`, and send it as text.',
  ],
  key_not_found: [404, 'No node has this encryption key: GET /v1/keys lists all keys.'],
  key_in_use: [409, 'The encryption key is still in use: see the message.'],
  not_encrypted: [409, 'Traffic between nodes is not encrypted with a key: start all nodes with --encrypt.'],
  not_ready: [503, 'This server has not caught up with the cluster yet: try again in a moment, or use another server.'],
  internal_error: [500, "Internal error: see this node's log."],
} as const satisfies ErrorTexts;

/** Value of the header `Retry-After` for each error code, in seconds. */
const retryAfterSeconds: Readonly<Record<string, number>> = {
  no_leader: 1,
  change_in_progress: 1,
  not_ready: 1,
  too_many_tries: 3,
  overloaded: 1,
};

export type ApiErrorCode = keyof typeof apiErrors;

export const isApiErrorCode = (code: string): code is ApiErrorCode => Object.hasOwn(apiErrors, code);

interface ErrorDescription {
  readonly code: string;
  readonly status: number;
  readonly sentence: string;
}

/** The code of an error in `apiErrors`, or the description of an error that is not listed there. */
export type ApiError = ApiErrorCode | ErrorDescription;

/** Describes an error that only the handlers of one feature return. */
export const describeError = (code: string, status: number, sentence: string): ErrorDescription => ({
  code,
  status,
  sentence,
});

export const codeOf = (error: ApiError): string => (typeof error === 'string' ? error : error.code);
export const statusOf = (error: ApiError): number => (typeof error === 'string' ? apiErrors[error][0] : error.status);
export const sentenceOf = (error: ApiError): string =>
  typeof error === 'string' ? apiErrors[error][1] : error.sentence;

/** After how many seconds the client may try again. Null if repeating the same request would not help. */
export const retryAfterOf = (error: ApiError): number | null => retryAfterSeconds[codeOf(error)] ?? null;

/**
 * Converts a text for use in a header. Characters outside ASCII are escaped as in JSON, and control characters become
 * `?`.
 */
export const headerText = (text: string): string =>
  text
    .replace(/[^\x20-\x7e\u00a0-\uffff]+/g, '?')
    .replace(/[^\x20-\x7e]/g, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .slice(0, limits.errorHeaderBytes);

/** The value of the header `Carillon-Error`: the code and the message. */
export function errorHeader(error: ApiError, message?: string): string {
  return headerText(`${codeOf(error)}; ${message === undefined || message === '' ? sentenceOf(error) : message}`);
}

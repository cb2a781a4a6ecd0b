import { type ErrorTexts, refusals } from '../../../src/state/machine/refusals.ts';
import { accessErrors } from '../access/errors.ts';
import { backupErrors } from '../backups/errors.ts';
import { calendarErrors } from '../calendars/errors.ts';
import { inboundErrors } from '../inbound/errors.ts';
import { jobErrors } from '../jobs/errors.ts';
import { nodeErrors } from '../nodes/errors.ts';
import { notificationErrors } from '../notifications/errors.ts';
import { outputErrors } from '../outputs/errors.ts';
import { poolErrors } from '../pools/errors.ts';
import { problemErrors } from '../problems/errors.ts';
import { rerunErrors } from '../reruns/errors.ts';
import { scheduleErrors } from '../schedules/errors.ts';
import { secretErrors } from '../secrets/errors.ts';
import { settingErrors } from '../settings/errors.ts';

export const limits = {
  /** Maximum length of the `Carillon-Error` header, in bytes. Longer messages are truncated. */
  errorHeaderBytes: 400,
} as const;

/**
 * The errors of the server itself and those of all subjects, by their code, with the HTTP status and a message that says
 * what to do. An error that only one file returns can instead be described there, with `describeError`.
 * `docs/api/errors.md` lists all of them. Codes must never be renamed.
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
  route_not_found: [404, 'The route does not exist: /ui/docs/api/routes lists all routes.'],
  not_acceptable: [404, 'Only text/html is available here: send Accept: text/html, or use /v1.'],
  body_too_large: [413, 'The body exceeds the maximum size for this route.'],
  body_too_slow: [408, 'The body did not arrive in time: send it right after the headers.'],
  servers_too_old: [409, 'Some servers run a version that does not support this yet: upgrade all servers first.'],
  no_leader: [503, 'The cluster has no leader, so nothing can be changed: try again in a moment.'],
  overloaded: [503, 'The server is overloaded: try again in a moment.'],
  storage_full: [507, 'The disk is full: free space on the servers, or in etcd if it stores the log.'],
  outcome_unknown: [
    504,
    'The request timed out, and the change may still be applied: check the current state before trying again.',
  ],
  query_invalid: [400, 'A parameter of the request is unknown or invalid: see the message.'],
  upgrade_required: [426, "Events are sent over a WebSocket: send Upgrade: websocket, or use 'carillon events'."],
  not_ready: [503, 'This server has not caught up with the cluster yet: try again in a moment, or use another server.'],
  internal_error: [500, "Internal error: see this node's log."],
  ...accessErrors,
  ...jobErrors,
  ...scheduleErrors,
  ...outputErrors,
  ...problemErrors,
  ...rerunErrors,
  ...backupErrors,
  ...nodeErrors,
  ...poolErrors,
  ...calendarErrors,
  ...secretErrors,
  ...notificationErrors,
  ...settingErrors,
  ...inboundErrors,
} as const satisfies ErrorTexts;

/** Value of the header `Retry-After` for each error code, in seconds. */
const retryAfterSeconds: Readonly<Record<string, number>> = {
  no_leader: 1,
  change_in_progress: 1,
  not_ready: 1,
  too_many_tries: 3,
  too_many_requests: 10,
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

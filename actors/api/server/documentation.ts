import { count, named, objectOf, type Schema, text } from '../../../src/encoding/json-schema.ts';
import { type ApiError, type ApiErrorCode, codeOf, sentenceOf, statusOf } from './errors.ts';

export interface QueryParameter {
  readonly name: string;
  readonly description: string;
  readonly schema: Schema;
  readonly required?: boolean;
  readonly style?: 'deepObject';
  readonly explode?: boolean;
}

export interface ResponseHeader {
  readonly description: string;
  readonly schema: Schema;
}

export type Content = Readonly<Record<string, { readonly schema?: Schema }>>;

export interface ApiResponse {
  readonly description: string;
  readonly headers?: Readonly<Record<string, ResponseHeader>>;
  readonly content?: Content;
  /** What the server sends over the WebSocket. */
  readonly 'x-messages'?: Schema;
  /** The possible codes in `Carillon-Error` for this status. */
  readonly 'x-error-codes'?: readonly string[];
}

export type Responses = Readonly<Record<string, ApiResponse>>;

/** The documentation of a route. Path parameters are derived from the route's pattern. */
export interface Operation {
  /**
   * The name of the method in generated clients. It must never change. Routes that exist in Dkron have the same names
   * as in Dkron's OpenAPI document.
   */
  readonly id: string;
  /** Generated clients have one class for each tag. The default is `jobs`. */
  readonly tag?: 'executions' | 'members' | 'settings' | 'access' | 'default';
  readonly summary: string;
  readonly query?: readonly QueryParameter[];
  /** Request headers with a special meaning for this operation. */
  readonly headers?: readonly QueryParameter[];
  readonly body?: Content;
  /** True if the request may be sent without a body. */
  readonly isBodyOptional?: true;
  readonly responses: Responses;
}

const errorSchema = named('Error', {
  ...objectOf({ code: { ...text, description: 'Never changes.' }, message: text }),
  description: 'Error response of routes that Dkron does not have.',
});

export const jsonOf = (schema: Schema): Content => ({ 'application/json': { schema } });
export const textContent: Content = { 'text/plain': { schema: text } };
/**
 * A file that is uploaded in a form, or as the whole body. Keep the form first: otherwise, the TypeScript client that
 * openapi-generator writes from our OpenAPI document doesn't compile.
 */
export const fileContent: Content = {
  'multipart/form-data': {
    schema: { type: 'object', properties: { file: { type: 'string', format: 'binary' } }, required: ['file'] },
  },
  'application/octet-stream': { schema: { type: 'string', format: 'binary' } },
};
export const htmlContent: Content = { 'text/html': { schema: text } };

export const location: Readonly<Record<string, ResponseHeader>> = {
  Location: { description: 'Path of the resource that the request created or changed.', schema: text },
};

export const setCookie: Readonly<Record<string, ResponseHeader>> = {
  'Set-Cookie': { description: 'The session cookie, which is HttpOnly.', schema: text },
};

export const changeId: Readonly<Record<string, ResponseHeader>> = {
  'Carillon-Change': {
    description: "Id of the change in the job's history. The change can be undone with this id.",
    schema: text,
  },
};

export const total: Readonly<Record<string, ResponseHeader>> = {
  'X-Total-Count': { description: 'Number of entries in all pages.', schema: count },
};

const errorHeaders: Readonly<Record<string, ResponseHeader>> = {
  'Carillon-Error': { description: '<code>; <sentence>', schema: text },
};

export const answered = (
  status: number,
  description: string,
  content: Content,
  headers?: ApiResponse['headers'],
): Responses => ({ [status]: { description, content, ...(headers === undefined ? {} : { headers }) } });

/** The possible bodies of an error response. */
const failureBodies = {
  /** As in Dkron, the body is empty. The header `Carillon-Error` contains the reason. */
  empty: undefined,
  /**
   * As in Dkron, the body explains in one sentence why a job was rejected. Its content type is guessed in the same way
   * as by Go's net/http.
   */
  sentence: { 'text/plain': { schema: text }, 'application/octet-stream': {} },
  own: jsonOf(errorSchema),
  /** An HTML page, for a person whose browser has opened the URL. */
  page: htmlContent,
} as const satisfies Record<string, Content | undefined>;

/** The responses for a list of errors, grouped by HTTP status. */
export function failures(body: keyof typeof failureBodies, errors: readonly ApiError[]): Responses {
  const responses: Record<string, ApiResponse> = {};
  for (const error of errors) {
    const status = statusOf(error);
    const before = responses[status];
    const content: Content | undefined = failureBodies[body];
    responses[status] = {
      description: `${before === undefined ? '' : `${before.description} `}${sentenceOf(error)}`,
      headers: errorHeaders,
      ...(content === undefined ? {} : { content }),
      'x-error-codes': [...(before?.['x-error-codes'] ?? []), codeOf(error)],
    };
  }
  return responses;
}

/** An error response whose body has a different format than those in `failureBodies`. */
export const failure = (code: ApiErrorCode, content: Content): Responses => ({
  [statusOf(code)]: { description: sentenceOf(code), headers: errorHeaders, content, 'x-error-codes': [code] },
});

/** The errors that are possible for every change that is written to the log. */
export const writeCodes: readonly ApiErrorCode[] = ['no_leader', 'overloaded', 'storage_full', 'outcome_unknown'];

/** The errors of requests that save the definition of a job. */
export const jobWriteCodes: readonly ApiErrorCode[] = [
  'job_invalid',
  'parent_cycle',
  'parent_not_found',
  'job_renamed',
  'submissions_paused',
  'job_too_large',
  'servers_too_old',
  ...writeCodes,
];

/** The errors that are possible for every request to another actor. */
export const askCodes: readonly ApiErrorCode[] = ['overloaded', 'outcome_unknown', 'no_leader'];

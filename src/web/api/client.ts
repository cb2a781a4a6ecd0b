import type { Operations } from '../../../dist/api-types.d.ts';
import { noteOwnChange } from './own-changes.ts';

/**
 * The URL of the web UI, which ends in `/ui/`. The server writes it into the page, so it includes a proxy's path
 * prefix.
 */
export const uiBase = new URL(document.baseURI);
const apiBase = new URL('..', uiBase);

type Operation = keyof Operations;
type PathOf<Name extends Operation> = Operations[Name]['path'];
type QueryOf<Name extends Operation> = Operations[Name]['query'];

interface Asked<Name extends Operation> {
  readonly path?: PathOf<Name>;
  readonly query?: QueryOf<Name>;
  readonly body?: Operations[Name]['body'];
  /** A file to upload. It is sent instead of `body`. */
  readonly form?: FormData;
  readonly signal?: AbortSignal;
}

export interface Answer<Body> {
  readonly body: Body;
  /** `X-Total-Count`: the number of items on all pages. NaN if the response isn't a list. */
  readonly total: number;
  readonly headers: Headers;
}

/**
 * An error returned by the server, or a failed connection. `code` is a stable identifier (docs/api/errors.md), or empty
 * if no server responded.
 */
export class ApiError extends Error {
  readonly code: string;
  readonly status: number;
  /** The path of the invalid value in the request, such as `retry.interval`. Null if the error has another reason. */
  readonly field: string | null;

  constructor(code: string, status: number, message: string, field: string | null = null) {
    super(message);
    this.code = code;
    this.status = status;
    this.field = field;
  }
}

/** Whether a request has failed because no server was available. */
export const isTemporary = (error: unknown): boolean =>
  !(error instanceof ApiError) || error.status === 0 || error.status >= 500;

/** Returns the text of an error, for the user. */
export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Returns the code of an error, or an empty string if it isn't from the server. */
export const codeOf = (error: unknown): string => (error instanceof ApiError ? error.code : '');

/** Dispatches a `missing` event when a request was rejected because its token is missing or invalid. */
export const tokenMissing = new EventTarget();

/**
 * Aborts all pending read requests, so that `request` sends them again. `askAgain` replaces this controller each time,
 * because a controller can only abort once.
 */
let unanswered = new AbortController();

/**
 * Repeats all pending read requests. When the network fails, connections aren't closed, so these requests might
 * otherwise wait forever.
 */
export function askAgain(): void {
  const before = unanswered;
  unanswered = new AbortController();
  before.abort();
}

/** Whether a request only reads data. Other requests may already have been processed, so they must not be repeated. */
const isRead = (operation: Operation): boolean => operation.startsWith('GET ') || operation === 'POST /v1/nodes/match';

/** Sends an API request. The operation is a method and path from the OpenAPI document. Throws `ApiError`. */
export async function request<Name extends Operation>(
  operation: Name,
  asked: Asked<Name> = {},
): Promise<Answer<Operations[Name]['answer']>> {
  const { signal: isBack } = unanswered;
  try {
    const response = await send(operation, asked);
    const isJson = response.headers.get('Content-Type')?.startsWith('application/json') ?? false;
    return {
      body: isJson ? await response.json() : await response.text(),
      total: Number(response.headers.get('X-Total-Count') ?? Number.NaN),
      headers: response.headers,
    };
  } catch (error) {
    if (isRead(operation) && isBack.aborted && !asked.signal?.aborted) return request(operation, asked);
    throw error;
  }
}

/**
 * Like `request`, but returns the response itself, so that its body can be read as a stream. If the connection is lost,
 * the caller has to repeat the request.
 */
export async function send<Name extends Operation>(operation: Name, asked: Asked<Name> = {}): Promise<Response> {
  const [method = 'GET'] = operation.split(' ');
  const request: RequestInit = { method, headers: { Accept: 'application/json' } };
  const signals = asked.signal === undefined ? [] : [asked.signal];
  if (isRead(operation)) signals.push(unanswered.signal);
  request.signal = AbortSignal.any(signals);
  if (asked.form !== undefined) request.body = asked.form;
  if (asked.body !== undefined) {
    request.body = JSON.stringify(asked.body);
    request.headers = { Accept: 'application/json', 'Content-Type': 'application/json' };
  }
  const response = await fetch(addressOf(operation, asked), request).catch((error: unknown) => {
    if (error instanceof DOMException && error.name === 'AbortError') throw error;
    throw new ApiError('', 0, "The server doesn't respond.");
  });
  if (response.status === 401 && operation !== 'POST /v1/login') tokenMissing.dispatchEvent(new Event('missing'));
  if (!response.ok) throw await errorOf(response);
  if (!isRead(operation)) noteOwnChange();
  return response;
}

/**
 * Encodes a name for a path. Browsers resolve `.` and `..` even if they are encoded, and proxies decode slashes, so
 * the request would reach another object.
 */
function segmentOf(name: string): string {
  if (/^\.{0,2}$|\//.test(name))
    throw new ApiError('name_invalid', 400, `"${name}" can't be used as a name, because it would change the URL.`);
  return encodeURIComponent(name);
}

/** Returns the URL of an operation, for links and downloads. */
export function addressOf<Name extends Operation>(operation: Name, { path, query }: Asked<Name> = {}): string {
  const [, template = ''] = operation.split(' ');
  const values = new Map(Object.entries(path ?? {}));
  const filled = template.replace(/\{(\w+)\}/g, (_, name: string) => segmentOf(String(values.get(name))));
  const url = new URL(filled.slice(1), apiBase);
  for (const [name, value] of Object.entries(query ?? {})) {
    if (value === undefined) continue;
    if (typeof value !== 'object' || value === null) url.searchParams.append(name, String(value));
    else for (const [key, one] of Object.entries(value)) url.searchParams.append(`${name}[${key}]`, String(one));
  }
  return url.href;
}

/** Decodes the characters that are escaped in the header, and removes an escape sequence that was cut off. */
export const textOfHeader = (value: string): string =>
  value
    .replace(/\\u([\da-f]{4})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)))
    .replace(/\\u?[\da-f]*$/, '');

/**
 * Creates the error from the `Carillon-Error` header, which has the form `<code>; <sentence>`. The sentence may be
 * truncated, so the message in the body is used if it begins in the same way. Otherwise, the body has Dkron's message,
 * and the sentence explains it.
 */
async function errorOf(response: Response): Promise<ApiError> {
  const [, code = '', sentence = ''] = /^(\w+)(?:; (.*))?$/.exec(response.headers.get('Carillon-Error') ?? '') ?? [];
  const text = await response.text();
  const isText = response.headers.get('Content-Type')?.startsWith('text/plain') ?? false;
  const explanation = textOfHeader(sentence);
  const isExplained =
    /^(?:Job validation failed|Unable to parse payload): /.test(explanation) && !text.startsWith(explanation);
  const isSentence = isText && !isExplained;
  return new ApiError(
    code,
    response.status,
    (isSentence && text) || messageIn(text) || explanation || response.statusText,
    response.headers.get('Carillon-Error-Field'),
  );
}

function messageIn(text: string): string {
  try {
    const body: unknown = JSON.parse(text);
    return typeof body === 'object' && body !== null && 'message' in body ? String(body.message) : '';
  } catch {
    return '';
  }
}

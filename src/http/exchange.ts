import { isUtf8 } from 'node:buffer';
import { getServers } from 'node:dns';
import { createGunzip } from 'node:zlib';
import type { Dispatcher } from 'undici';
import errors from 'undici/lib/core/errors.js';
import type { TailBuffer } from '../common/tail-buffer.ts';
import { quoteAsGo } from '../encoding/go-text.ts';
import { formatGoUrl, type GoUrl, parseGoUrl, resolveGoUrl } from './go-url.ts';
import { asciiHost, type Headers, type HttpRequest, httpRequest } from './request.ts';

const limits = {
  /** Maximum number of HTTP redirects to follow, as in Go. */
  httpRedirects: 10,
} as const;

/** Status and headers of a response. */
export interface ResponseHead {
  readonly status: number;
  /** Value of the `Location` header. Empty if there is none. */
  readonly location: string;
  /** Value of the `Content-Encoding` header. */
  readonly encoding: string;
  /** Value of the `Retry-After` header. Empty if there is none. */
  readonly retryAfter: string;
  /** The text after the status, such as `Not Found`. */
  readonly reason: string;
  /** All headers by their names in lower case. */
  readonly headers: ResponseHeaders;
}

type ResponseHeaders = Readonly<Record<string, string | readonly string[] | undefined>>;

/** Receives the body of a response. */
interface BodySink {
  /** Processes a part of the body. Returns false if the rest isn't needed. */
  add(chunk: Uint8Array, flow: Flow): boolean;
  /** Processes the end of the body, and then calls `done`. `error` is null if the body was valid. */
  end(done: (error: Error | null) => void): void;
  /** Discards the body, because the connection was lost before it was complete. */
  drop(): void;
}

/** Allows a receiver to pause, resume or abort the body. */
interface Flow {
  pause(): void;
  resume(): void;
  fail(error: Error): void;
}

/** Allows a request to be aborted from outside. */
export class Interruption {
  #reason: string | null = null;
  #request: Pick<Flow, 'fail'> | null = null;

  /** Why the request was aborted, as worded by Go. Null if it was not. */
  get reason(): string | null {
    return this.#reason;
  }

  interrupt(reason: string): void {
    this.#reason = reason;
    this.#request?.fail(new Error(reason));
  }

  /** Sets the request that is currently sent. Null if there is none. */
  watch(request: Pick<Flow, 'fail'> | null): void {
    this.#request = request;
  }
}

/** Thrown if the connection is lost while the body is being received. */
export class BodyBroken extends Error {
  override readonly name = 'BodyBroken';
  readonly head: ResponseHead;

  constructor(cause: Error, head: ResponseHead) {
    super(cause.message, { cause });
    this.head = head;
  }
}

type Controller = Dispatcher.DispatchController;

/**
 * Sends one request through the connection pool and receives the response. This uses undici's low-level API, because
 * the streams and abort signals of its `request` function double the time of a request. Thousands of calls may wait for
 * a connection, so a call is a single object.
 */
class Call implements Dispatcher.DispatchHandler, Flow {
  readonly #request: HttpRequest;
  readonly #firstMethod: string;
  readonly #options: ExchangeOptions;
  readonly #answered: (head: ResponseHead) => void;
  readonly #failed: (error: ExchangeError | BodyBroken) => void;
  #controller: Controller | null = null;
  #head: ResponseHead | null = null;
  #sink: BodySink | null = null;
  #isOver = false;

  /** `firstMethod`: the method of the request before any redirects. It is part of error messages. */
  constructor(
    request: HttpRequest,
    firstMethod: string,
    options: ExchangeOptions,
    answered: (head: ResponseHead) => void,
    failed: (error: ExchangeError | BodyBroken) => void,
  ) {
    this.#request = request;
    this.#firstMethod = firstMethod;
    this.#options = options;
    this.#answered = answered;
    this.#failed = failed;
  }

  send(): void {
    const { method, body, wire } = this.#request;
    const { dispatcher, interruption, lateHeaders } = this.#options;
    const reason = wire.unsendableReason ?? interruption.reason;
    if (reason !== null) {
      this.#failed(this.#failure(reason));
      return;
    }
    interruption.watch(this);
    const options = {
      origin: wire.origin,
      // The cast is needed because undici's type only includes standard methods.
      method: method as Dispatcher.HttpMethod,
      path: wire.path,
      headers: wire.headers as string[],
      body: body.length === 0 ? null : body,
      // undici supports this option, but its types don't include it.
      ...(wire.serverName === null ? {} : { servername: wire.serverName }),
    };
    // undici reads this property when the request leaves the queue of its pool.
    if (lateHeaders !== undefined)
      Object.defineProperty(options, 'headers', { get: () => [...wire.headers, ...lateHeaders()] });
    dispatcher.dispatch(options, this);
  }

  onRequestStart(controller: Controller): void {
    this.#controller = controller;
    // If the request was aborted while it was waiting for a connection, `#isOver` is already true. The request is then
    // aborted as soon as it gets a connection.
    if (this.#isOver) controller.abort(new Error('given up'));
    else this.#options.sent?.();
  }

  onResponseStart(
    _controller: Controller,
    status: number,
    headers: Record<string, string | string[] | undefined>,
    reason?: string,
  ): void {
    // Ignores informational responses (1xx), which may precede the actual one.
    if (this.#isOver || status < 200) return;
    this.#head = {
      status,
      location: headers.location === undefined ? '' : utf8Of(firstOf(headers.location)),
      encoding: firstOf(headers['content-encoding']),
      retryAfter: firstOf(headers['retry-after']),
      reason: reason ?? '',
      headers,
    };
    this.#sink = this.#sinkFor(this.#head);
  }

  #sinkFor(head: ResponseHead): BodySink {
    const { body } = this.#options;
    if (isRedirect(head)) return skipBody(skippedBytes);
    const isPacked = this.#request.wire.hasImplicitGzip && head.encoding.toLowerCase() === 'gzip';
    return isPacked ? unpackBody(body) : new PlainBody(body);
  }

  onResponseData(_controller: Controller, chunk: Uint8Array): void {
    if (this.#isOver || this.#sink === null || this.#sink.add(chunk, this)) return;
    this.#succeed();
    this.#controller?.abort(new Error('no more is wanted'));
  }

  onResponseEnd(): void {
    this.#sink?.end((error) => {
      if (error === null) this.#succeed();
      else this.fail(error);
    });
  }

  onResponseError(_controller: Controller | null, error: Error): void {
    this.#break(error);
  }

  pause(): void {
    this.#controller?.pause();
  }

  resume(): void {
    if (!this.#isOver) this.#controller?.resume();
  }

  /** Aborts the request with this error. */
  fail(error: Error): void {
    this.#break(error);
    this.#controller?.abort(error);
  }

  #succeed(): void {
    if (this.#isOver || this.#head === null) return;
    this.#end();
    this.#answered(this.#head);
  }

  #break(error: Error): void {
    if (this.#isOver) return;
    this.#end();
    this.#sink?.drop();
    const { reason } = this.#options.interruption;
    // If the body of a redirect is incomplete, the redirect can still be followed.
    if (this.#head !== null && isRedirect(this.#head)) this.#answered(this.#head);
    else if (this.#head !== null) this.#failed(new BodyBroken(error, this.#head));
    else if (reason !== null) this.#failed(this.#failure(reason));
    else this.#failed(this.#failure(describeNetworkError(error), isUnreadable(error)));
  }

  #failure(why: string, isAnswered = false): ExchangeError {
    return failure(this.#firstMethod, formatGoUrl(this.#request.url, true), why, isAnswered);
  }

  #end(): void {
    this.#isOver = true;
    this.#options.interruption.watch(null);
  }
}

/** Node.js decodes headers as Latin-1, but servers send URLs in UTF-8. */
function utf8Of(value: string): string {
  const bytes = Buffer.from(value, 'latin1');
  return isUtf8(bytes) && bytes.toString('latin1') === value ? bytes.toString('utf8') : value;
}

const firstOf = (value: string | readonly string[] | undefined): string =>
  (typeof value === 'string' ? value : value?.[0]) ?? '';

/** Go's messages for system errors. */
const systemErrors: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection reset by peer',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
  EACCES: 'permission denied',
  EPERM: 'operation not permitted',
  EADDRNOTAVAIL: 'cannot assign requested address',
  EPIPE: 'broken pipe',
  EMFILE: 'too many open files',
};

const unknownAuthority = 'tls: failed to verify certificate: x509: certificate signed by unknown authority';
const certificateErrors: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: unknownAuthority,
  SELF_SIGNED_CERT_IN_CHAIN: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT: unknownAuthority,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: unknownAuthority,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: unknownAuthority,
  CERT_HAS_EXPIRED: 'tls: failed to verify certificate: x509: certificate has expired or is not yet valid',
  CERT_NOT_YET_VALID: 'tls: failed to verify certificate: x509: certificate has expired or is not yet valid',
  EPROTO: 'http: server gave HTTP response to HTTPS client',
  ERR_SSL_WRONG_VERSION_NUMBER: 'http: server gave HTTP response to HTTPS client',
  ERR_SSL_PACKET_LENGTH_TOO_LONG: 'http: server gave HTTP response to HTTPS client',
};

/** Whether an error means that the response is invalid: its headers, its chunks or its compressed body. */
export const isUnreadable = (error: unknown): boolean =>
  error instanceof errors.HTTPParserError ||
  error instanceof errors.HeadersOverflowError ||
  (error instanceof Error && /^Z_(?:DATA|BUF)_ERROR$/.test(new ErrorFields(error).code));

/** Formats an error like Go's HTTP client, for example `dial tcp 127.0.0.1:1: connect: connection refused`. */
export function describeNetworkError(error: unknown): string {
  if (error instanceof AggregateError && error.errors.length > 0) {
    // The host has several addresses, and all failed. Go reports the first error.
    return describeNetworkError(error.errors[0]);
  }
  if (!(error instanceof Error)) return String(error);
  if (error instanceof errors.HTTPParserError) {
    return `net/http: HTTP/1.x transport connection broken: malformed HTTP response${describeParserError(error)}`;
  }
  if (error instanceof errors.HeadersOverflowError) return 'net/http: server response headers exceeded the limit';
  if (error instanceof errors.SocketError) return 'EOF';
  if (error instanceof errors.ConnectTimeoutError) return 'dial tcp: i/o timeout';
  const fields = new ErrorFields(error);
  const certificate = certificateErrors[fields.code];
  if (certificate !== undefined) return certificate;
  if (fields.code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `tls: failed to verify certificate: x509: ${error.message}`;
  if (fields.code === 'ENOTFOUND') return `dial tcp: lookup ${fields.hostname}${onServer()}: no such host`;
  if (fields.code === 'EAI_AGAIN') return `dial tcp: lookup ${fields.hostname}${onServer()}: server misbehaving`;
  const text = systemErrors[fields.code];
  if (text === undefined) return tlsAlert(fields.code) ?? error.message.split('\n')[0] ?? '';
  return fields.call === 'connect' ? `dial tcp ${fields.address}: connect: ${text}` : `${fields.call} tcp: ${text}`;
}

/**
 * Returns the reason why a response is invalid, and the invalid part, for example `: Invalid character in chunk size,
 * at "zz\r\n"`.
 */
function describeParserError({ message, data = '' }: Error & { readonly data?: string | undefined }): string {
  const reason = /\((.+)\)$/s.exec(message)?.[1] ?? message;
  const place = data === '' ? '' : `, at ${JSON.stringify(data.slice(0, SHOWN_CHARACTERS))}`;
  return reason === '' ? place : `: ${reason}${place}`;
}

/** Maximum number of characters of an invalid response in the error message. */
const SHOWN_CHARACTERS = 40;

/** Returns the TLS alert that the server sent, as worded by Go, or null if there was none. */
function tlsAlert(code: string): string | null {
  const alert = /^ERR_SSL_.*_ALERT_(.+)$/.exec(code)?.[1];
  if (alert === undefined) return null;
  const text =
    alert === 'PROTOCOL_VERSION' ? 'protocol version not supported' : alert.toLowerCase().replaceAll('_', ' ');
  return `remote error: tls: ${text}`;
}

/** Returns the end of Go's message for a failed DNS lookup, which names the first configured DNS server. */
function onServer(): string {
  const [first] = getServers();
  if (first === undefined) return '';
  const hasPort = first.startsWith('[') || first.split(':').length === 2;
  if (hasPort) return ` on ${first}`;
  return ` on ${first.includes(':') ? `[${first}]` : first}:53`;
}

/** The additional fields of Node.js' system errors. */
class ErrorFields {
  readonly code: string;
  readonly call: string;
  readonly hostname: string;
  readonly address: string;

  constructor(error: Error) {
    const field = (name: string): string => {
      const value: unknown = Object.getOwnPropertyDescriptor(error, name)?.value;
      return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
    };
    const host = field('address');
    this.code = field('code');
    this.call = field('syscall');
    this.hostname = field('hostname');
    this.address = `${host.includes(':') ? `[${host}]` : host}:${field('port')}`;
  }
}

/** Stores the body unchanged. */
class PlainBody implements BodySink {
  readonly #kept: TailBuffer;

  constructor(kept: TailBuffer) {
    this.#kept = kept;
  }

  add(chunk: Uint8Array): boolean {
    this.#kept.add(chunk);
    return true;
  }

  end(done: (error: null) => void): void {
    done(null);
  }

  drop(): void {}
}

/**
 * Reading only pauses if this much compressed data waits. On Node.js 26, undici sometimes loses its place in a chunked
 * response after a pause, so usual responses must not need one.
 */
const PACKED_BYTES = 16 << 20;

/**
 * Decompresses the body. As in Go, an empty body is valid, because a response with status 204 may also have the header
 * `Content-Encoding: gzip`.
 */
function unpackBody(kept: TailBuffer): BodySink {
  const gunzip = createGunzip();
  let fail = (_error: Error): void => undefined;
  let isEmpty = true;
  gunzip.on('data', (chunk: Uint8Array) => kept.add(chunk));
  gunzip.on('error', (error) => fail(error));
  return {
    add: (chunk, flow) => {
      isEmpty = false;
      fail = (error) => flow.fail(error);
      if (gunzip.write(chunk) || gunzip.writableLength < PACKED_BYTES) return true;
      flow.pause();
      gunzip.once('drain', () => flow.resume());
      return true;
    },
    end: (done) => {
      fail = done;
      if (!isEmpty) {
        gunzip.once('end', () => done(null)).end();
        return;
      }
      gunzip.destroy();
      done(null);
    },
    drop: () => gunzip.destroy(),
  };
}

/**
 * Reads and discards the body, so that the connection can be reused. If the body is longer than `mostBytes`, stops
 * reading, because opening a new connection is cheaper.
 */
function skipBody(mostBytes: number): BodySink {
  let left = mostBytes;
  return {
    add: (chunk) => {
      left -= chunk.length;
      return left >= 0;
    },
    end: (done) => done(null),
    drop: () => undefined,
  };
}

interface ExchangeOptions {
  readonly dispatcher: Pick<Dispatcher, 'dispatch'>;
  readonly userAgent: string;
  readonly interruption: Interruption;
  /** Receives the response body. */
  readonly body: TailBuffer;
  /** Called if a redirect has changed the request's method. In this case, the redirected request has no body. */
  readonly methodChanged?: (change: MethodChange) => void;
  /** Returns further names and values of headers. Called when the request no longer waits for other requests. */
  readonly lateHeaders?: () => readonly string[];
  /** Called when the request is written to a connection. */
  readonly sent?: () => void;
  /** Whether to follow a redirect of this request. If not, it is the final response. By default, all are followed. */
  readonly follows?: (head: ResponseHead, request: HttpRequest) => boolean;
  /** True if the URL is a secret, which the target of a redirect must not get as `Referer`. */
  readonly isUrlSecret?: boolean;
  /** Called with the target of each redirect that is followed, without its password. */
  readonly redirected?: (url: string) => void;
}

export interface MethodChange {
  readonly status: number;
  readonly from: string;
  readonly to: string;
  /** The new URL, without its password. */
  readonly url: string;
}

/** Thrown if a request fails. The message is the same as in Go's HTTP client, for example `Get "http://a/": EOF`. */
export class ExchangeError extends Error {
  override readonly name = 'ExchangeError';
  /** Whether the server has responded, but with an invalid response. In this case, the request must not be repeated. */
  readonly isAnswered: boolean;

  constructor(message: string, isAnswered: boolean) {
    super(message);
    this.isAnswered = isAnswered;
  }
}

const withoutBody = new Set([301, 302, 303]);
const withBody = new Set([307, 308]);
export const dropsBody = (status: number): boolean => withoutBody.has(status);
/** Headers that are no longer sent after a redirect to a different host. */
const credentials = new Set([
  'Authorization',
  'Www-Authenticate',
  'Cookie',
  'Cookie2',
  'Proxy-Authorization',
  'Proxy-Authenticate',
]);
const siteName = new Set(['Host']);
const aboutBody = new Set(['Content-Encoding', 'Content-Language', 'Content-Location', 'Content-Type']);

const skippedBytes = 2_048;

/**
 * Sends a request, follows redirects like Go's HTTP client, and returns status and headers of the final response.
 * Throws `BodyBroken` if the response body is incomplete.
 */
export async function exchange(first: HttpRequest, options: ExchangeOptions): Promise<ResponseHead> {
  let request = first;
  let headers = first.headers;
  for (let sent = 1; ; sent += 1) {
    const head = await new Promise<ResponseHead>((resolve, reject) => {
      new Call(request, first.method, options, resolve, reject).send();
    });
    if (!isRedirect(head) || options.follows?.(head, request) === false) return head;
    const { status, location } = head;
    const keepsBody = withBody.has(status);
    const next = redirected(request, first, keepsBody, location);
    options.redirected?.(formatGoUrl(next.url, true));
    // If the method has changed, the caller is informed. Status 303 is an exception, because it explicitly requests the
    // change.
    if (next.method !== request.method && status !== 303) {
      options.methodChanged?.({ status, from: request.method, to: next.method, url: formatGoUrl(next.url, true) });
    }
    // Headers are removed permanently, so they aren't sent after further redirects either.
    if (!keepsBody) headers = without(headers, aboutBody);
    if (!isSameOrSubdomain(next.url, first.url)) headers = without(headers, credentials);
    // The `Host` header is only meant for the original server. curl does the same.
    if (hostName(next.url) !== hostName(first.url)) headers = without(headers, siteName);
    const nextHeaders = options.isUrlSecret ? headers : withReferer(headers, request.url, next.url);
    request = httpRequest({ ...next, headers: nextHeaders }, options.userAgent);
    if (sent === limits.httpRedirects) {
      throw failure(first.method, location, `stopped after ${limits.httpRedirects} redirects`);
    }
  }
}

export const isRedirect = ({ status, location }: Pick<ResponseHead, 'status' | 'location'>): boolean =>
  location !== '' && (withBody.has(status) || withoutBody.has(status));

/** Whether a redirect keeps the method, the body, the query and the path, apart from a final slash. */
export function keepsRequest({ status, location }: ResponseHead, { method, body, url }: HttpRequest): boolean {
  const onlyReads = (method === 'GET' || method === 'HEAD') && body.length === 0;
  const parsed = parseGoUrl(location);
  if (!parsed.ok || (dropsBody(status) && !onlyReads)) return false;
  const target = resolveGoUrl(url, parsed.url);
  return target.path.replace(/\/$/, '') === url.path.replace(/\/$/, '') && target.query === url.query;
}

type Redirected = Omit<HttpRequest, 'headers' | 'wire'>;

function redirected(request: HttpRequest, first: HttpRequest, keepsBody: boolean, location: string): Redirected {
  const parsed = parseGoUrl(location);
  if (!parsed.ok) {
    const why = `failed to parse Location header ${quoteAsGo(location)}: ${parsed.message}`;
    throw failure(first.method, formatGoUrl(request.url, true), why, true);
  }
  const url = resolveGoUrl(request.url, parsed.url);
  if (keepsBody) return { method: request.method, url, body: request.body };
  const method = request.method === 'HEAD' ? 'HEAD' : 'GET';
  return { method, url, body: Buffer.alloc(0) };
}

const without = (headers: Headers, names: ReadonlySet<string>): Headers =>
  new Map([...headers].filter(([name]) => !names.has(name)));

/** Adds a `Referer` header, unless an http server would receive the URL of an https page. */
function withReferer(headers: Headers, previous: GoUrl, next: GoUrl): Headers {
  if (headers.has('Referer') || (previous.scheme === 'https' && next.scheme === 'http')) return headers;
  return new Map([...headers, ['Referer', formatGoUrl({ ...previous, user: null })]]);
}

function isSameOrSubdomain(url: GoUrl, parent: GoUrl): boolean {
  const [name, parentName] = [hostName(url), hostName(parent)];
  return name === parentName || (!name.includes(':') && name.endsWith(`.${parentName}`));
}

const hostName = (url: GoUrl): string => asciiHost(url).replace(/:[0-9]*$/, '');

export function failure(method: string, url: string, why: string, isAnswered = false): ExchangeError {
  // Go capitalises the method of the first request in its error messages, as in "Get".
  const operation = method.slice(0, 1) + method.slice(1).toLowerCase();
  return new ExchangeError(`${operation} ${quoteAsGo(url)}: ${why}`, isAnswered);
}

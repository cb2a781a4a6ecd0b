import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { quoteAsGo } from '../encoding/go-text.ts';
import { basicAuthorization, type GoUrl, hostText, percentOf, requestTarget } from './go-url.ts';

/**
 * Request headers. Names are capitalised as in Go. If a header occurs several times, its values are joined to a single
 * one.
 */
export type Headers = ReadonlyMap<string, string>;

type ParsedHeaders =
  | { readonly ok: true; readonly headers: Headers; readonly warning: string }
  | { readonly ok: false; readonly message: string };

const token = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const badValue = /[\x00-\x08\x0a-\x1f\x7f]/;

export const isToken = (text: string): boolean => token.test(text);

/** Headers that the HTTP client sets itself, or that only apply to a single connection. */
const ownHeaders = new Set([
  'Content-Length',
  'Transfer-Encoding',
  'Trailer',
  'Connection',
  'Keep-Alive',
  'Upgrade',
  'Expect',
]);

/** Headers that can only have one value (RFC 9110). If there are several, the last one is used, as in Dkron. */
const singleHeaders = new Set([
  'Host',
  'Authorization',
  'Proxy-Authorization',
  'Content-Location',
  'Content-Type',
  'Date',
  'From',
  'If-Modified-Since',
  'If-Range',
  'If-Unmodified-Since',
  'Max-Forwards',
  'Origin',
  'Range',
  'Referer',
  'User-Agent',
]);

/**
 * Parses the `headers` setting of a job, a JSON array of `"Name: value"` strings. As in Dkron, invalid JSON is ignored
 * with a warning.
 *
 * There are some differences: Dkron cuts off the entry at its second colon, while Carillon sends the whole value. If an
 * entry has no colon, Dkron's plugin crashes, while in Carillon only the attempt fails. If a header occurs several
 * times, Dkron only sends the last value, while Carillon sends all values as a list.
 */
export function parseHeaders(json: string): ParsedHeaders {
  const { entries, complete } = readEntries(json);
  const headers = new Map<string, string>();
  for (const entry of entries) {
    if (entry === '') continue;
    const colon = entry.indexOf(':');
    if (colon < 0) return { ok: false, message: `header ${quoteAsGo(entry)} has no colon: write "Name: value"` };
    const name = canonicalName(entry.slice(0, colon).trim());
    if (ownHeaders.has(name)) continue;
    const value = entry.slice(colon + 1).trim();
    if (name === 'Host' && value === '') continue;
    const before = singleHeaders.has(name) ? undefined : headers.get(name);
    headers.set(name, before === undefined ? value : `${before}${name === 'Cookie' ? ';' : ','} ${value}`);
  }
  return { ok: true, headers, warning: complete ? '' : 'Error: parsing headers failed\n' };
}

/** Returns Go's error message if a header can't be sent, otherwise null. */
function invalidHeader(headers: Headers): string | null {
  for (const [name, value] of headers) {
    if (!isToken(name)) return `net/http: invalid header field name ${quoteAsGo(name)}`;
    if (badValue.test(value)) return `net/http: invalid header field value for ${quoteAsGo(name)}`;
  }
  return null;
}

function readEntries(json: string): { readonly entries: readonly string[]; readonly complete: boolean } {
  if (json === '') return { entries: [], complete: true };
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return { entries: [], complete: false };
  }
  if (value === null) return { entries: [], complete: true };
  if (!Array.isArray(value)) return { entries: [], complete: false };
  const items: readonly unknown[] = value;
  return {
    entries: items.filter((item) => typeof item === 'string'),
    complete: items.every((item) => typeof item === 'string' || item === null),
  };
}

/** Capitalises a header name like Go: `x-api-KEY` becomes `X-Api-Key`. Invalid names aren't changed. */
export function canonicalName(name: string): string {
  if (!isToken(name)) return name;
  return name.toLowerCase().replace(/(^|-)[a-z]/g, (start) => start.toUpperCase());
}

export interface HttpRequest {
  readonly method: string;
  readonly url: GoUrl;
  readonly headers: Headers;
  /** The request body. Empty if there is none. */
  readonly body: Buffer;
  readonly wire: Wire;
}

/** The request in the form in which it is sent. */
interface Wire {
  /** Go's error message if the request can't be sent. Null if it can. */
  readonly unsendableReason: string | null;
  readonly origin: string;
  readonly path: string;
  /** Alternating names and values, with one byte per character. */
  readonly headers: readonly string[];
  /**
   * The server name for TLS, taken from the URL. Null if the URL contains an IP address. The `Host` header is then used
   * instead.
   */
  readonly serverName: string | null;
  /**
   * Whether the HTTP client has requested gzip compression on its own, and not because of the job's headers. In this
   * case, the response is decompressed automatically.
   */
  readonly hasImplicitGzip: boolean;
}

export function httpRequest(parts: Omit<HttpRequest, 'wire'>, userAgent: string): HttpRequest {
  return { ...parts, wire: wireOf(parts, userAgent) };
}

type Parts = Omit<HttpRequest, 'wire'>;

function wireOf(request: Parts, userAgent: string): Wire {
  const { url, method, headers } = request;
  const host = asciiHost(url);
  const unsendableReason = whyImpossible(request, host);
  if (unsendableReason !== null)
    return { unsendableReason, origin: '', path: '', headers: [], serverName: null, hasImplicitGzip: false };
  return {
    unsendableReason,
    origin: `${url.scheme}://${host}`,
    // Go sends the query as it is, but many servers reject spaces and bytes beyond ASCII.
    path: requestTarget(url).replace(/[ \x80-\xff]/g, percentOf),
    headers: sentHeaders(request, host, userAgent),
    serverName: headers.has('Host') ? serverNameOf(host) : null,
    hasImplicitGzip: asksForGzip(method, headers),
  };
}

/** Returns Go's error message for a request that can't be sent, or null. The checks are in the same order as in Go. */
function whyImpossible({ url, headers, method }: Parts, host: string): string | null {
  const isHttp = url.scheme === 'http' || url.scheme === 'https';
  if (!isHttp) return `unsupported protocol scheme ${quoteAsGo(url.scheme)}`;
  const bad = invalidHeader(headers);
  if (bad !== null) return bad;
  if (url.host === '') return 'http: no Host in request URL';
  const [, name = '', port = ''] = /^(.*?)(?::([0-9]*))?$/.exec(url.host) ?? [];
  if (Number(port) > 65_535) return `dial tcp: address ${Number(port)}: invalid port`;
  if (host === '') return `dial tcp: lookup ${Buffer.from(name, 'latin1').toString()}: no such host`;
  // CONNECT isn't supported, because the connection no longer uses HTTP after such a request.
  return method === 'CONNECT' ? 'invalid method' : null;
}

/**
 * Returns the server name for TLS. Null if the URL contains an IP address, in which case the certificate must match the
 * `Host` header.
 */
function serverNameOf(host: string): string | null {
  const name = host.replace(/:[0-9]*$/, '');
  return isIP(name) !== 0 || name.startsWith('[') ? null : name;
}

function sentHeaders({ method, url, headers }: Parts, host: string, userAgent: string): string[] {
  const sent = new Map<string, string>([['Host', host]]);
  sent.set('User-Agent', userAgent);
  for (const [name, value] of headers) sent.set(name, value);
  if (sent.get('User-Agent') === '') sent.delete('User-Agent');
  const authorization = basicAuthorization(url);
  if (authorization !== null && !sent.has('Authorization')) sent.set('Authorization', authorization);
  if (asksForGzip(method, headers)) sent.set('Accept-Encoding', 'gzip');
  const list: string[] = [];
  for (const [name, value] of sent) list.push(name, Buffer.from(value).toString('latin1'));
  return list;
}

/**
 * Whether to request gzip compression. As in Go, this is the default, except for HEAD requests, and for requests in
 * which the user has specified an encoding or a range.
 */
const asksForGzip = (method: string, headers: Headers): boolean =>
  method !== 'HEAD' && !headers.has('Accept-Encoding') && !headers.has('Range');

/**
 * Returns host and port in ASCII, with international domain names converted to Punycode. Empty if the host is invalid.
 */
export function asciiHost(url: GoUrl): string {
  const text = hostText(url);
  const [, name = '', port = ''] = /^(.*?)(:[0-9]*)?$/s.exec(text) ?? [];
  if (name.startsWith('[')) return text;
  const ascii = /^[\x21-\x7e]*$/.test(name) ? name : domainToASCII(name);
  return ascii === '' || !URL.canParse(`http://${ascii}`) ? '' : `${ascii}${port}`;
}

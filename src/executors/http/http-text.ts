import type { ResponseHead } from '../../http/exchange.ts';
import { textOfBytes } from '../../http/go-url.ts';
import { canonicalName, type HttpRequest } from '../../http/request.ts';
import { hidden, isSecretName } from '../../state/secrets/job-secrets.ts';
import { HIDDEN } from '../../state/secrets/masked-command.ts';

const limits = {
  /** Maximum number of cached names of HTTP response headers, and their maximum length. Together they take 64 KB. */
  httpHeaderNames: 256,
  httpHeaderNameCharacters: 64,
  /**
   * Maximum length of the start line and headers of an HTTP request, as stored with an attempt. The same limit
   * applies to the response.
   */
  httpHeadCharacters: 2_048,
} as const;

const RED = '\x1b[31m';
const PLAIN = '\x1b[0m';
/**
 * The names of these headers look as if they contained secrets, but they only list the supported kinds of
 * authentication.
 */
const publicHeaders = new Set(['www-authenticate', 'proxy-authenticate']);

/**
 * Returns the start line and headers of a request, like `curl -v`. The caller must already have replaced all secrets in
 * `request`, except for a password in the URL.
 */
export function requestText({ method, headers, wire }: HttpRequest): string {
  const lines = [`${method} ${wire.path || HIDDEN} HTTP/1.1`];
  for (let at = 0; at < wire.headers.length; at += 2) {
    const name = wire.headers[at] ?? '';
    // If the job doesn't set the `Authorization` header, this header was created from the password in the URL. So it is
    // secret.
    const isShown = name !== 'Authorization' || headers.has(name);
    lines.push(`${name}: ${isShown ? textOfBytes(wire.headers[at + 1] ?? '') : HIDDEN}`);
  }
  return textOf('>', lines);
}

/** Returns a line with the URL to which redirects have led, without secrets. Empty if there is no such URL. */
export const redirectText = (url: string): string =>
  url === '' ? '' : textOf('*', [`Redirected to ${hidden(url, 'addresses')}`]);

/**
 * Returns status and headers of a response, like `curl -v`. The values of headers that may contain secrets are hidden.
 */
export function responseText({ status, reason, headers }: Pick<ResponseHead, 'status' | 'reason' | 'headers'>): string {
  const result = `${status} ${reason}`.trim();
  const lines = [`HTTP/1.1 ${status >= 400 ? `${RED}${result}${PLAIN}` : result}`];
  for (const [name, given] of Object.entries(headers)) {
    const { title, isSecret } = describeHeader(name);
    for (const value of typeof given === 'string' ? [given] : (given ?? []))
      lines.push(`${title}: ${isSecret ? HIDDEN : hidden(value, 'addresses')}`);
  }
  return textOf('<', lines);
}

interface HeaderName {
  /** The name as it is usually written, for example `Content-Type`. */
  readonly title: string;
  readonly isSecret: boolean;
}

/** Most responses have the same headers. Without this cache, each header takes two microseconds. */
const knownHeaders = new Map<string, HeaderName>();

function describeHeader(name: string): HeaderName {
  const known = knownHeaders.get(name);
  if (known !== undefined) return known;
  const described = { title: canonicalName(name), isSecret: isSecretName(name) && !publicHeaders.has(name) };
  if (knownHeaders.size >= limits.httpHeaderNames) knownHeaders.clear();
  if (name.length <= limits.httpHeaderNameCharacters) knownHeaders.set(name, described);
  return described;
}

function textOf(mark: string, lines: readonly string[]): string {
  const text = `${mark} ${lines.join(`\n${mark} `)}\n`;
  const isLong = text.length > limits.httpHeadCharacters;
  return isLong ? `${text.slice(0, limits.httpHeadCharacters)}…\n\n` : `${text}\n`;
}

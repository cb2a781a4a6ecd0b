import { isIPv4, isIPv6 } from 'node:net';
import { quoteAsGo } from '../encoding/go-text.ts';

/**
 * The parts of a URL, which have different rules for percent-encoding in Go's net/url. All strings in this file contain
 * one character per UTF-8 byte, because escape sequences represent bytes.
 */
type UrlPart = 'path' | 'user' | 'host' | 'zone' | 'fragment';

/** Thrown if a URL is invalid. The message doesn't include the URL. */
class UrlError extends Error {
  override readonly name = 'UrlError';
}

/** Characters that don't have to be escaped in each part of a URL. */
const plain: Readonly<Record<UrlPart, RegExp>> = {
  path: /[A-Za-z0-9\-_.~$&+,/:;=@]/,
  user: /[A-Za-z0-9\-_.~$&+,;=]/,
  host: /[A-Za-z0-9\-_.~!$&'()*+,;=:[\]<>"]/,
  zone: /[A-Za-z0-9\-_.~!$&'()*+,;=:[\]<>"]/,
  fragment: /[A-Za-z0-9\-_.~$&+,/:;=?@!()*]/,
};
/** Characters that Go accepts in a URL without escaping, although Go itself would escape some of them. */
const tolerated = /[!$&'()*+,;=:@[\]%]/;
const escapeSequence = /^%[0-9A-Fa-f]{2}/;
/** Most hosts and paths only have these characters, so they needn't be checked one by one. */
const ordinaryHost = /^[\w.:-]*$/;
const ordinaryPath = /^[\w./-]*$/;
const beyondAscii = /[\x80-\uffff]/;

function escapePart(bytes: string, part: UrlPart): string {
  let escaped = '';
  for (const byte of bytes) escaped += plain[part].test(byte) ? byte : percentOf(byte);
  return escaped;
}

function unescapePart(bytes: string, part: UrlPart): string {
  if (part === 'host' && ordinaryHost.test(bytes)) return bytes;
  let unescaped = '';
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at] ?? '';
    if (byte !== '%') {
      checkPlain(byte, part);
      unescaped += byte;
      continue;
    }
    const sequence = bytes.slice(at, at + 3);
    checkEscape(sequence, part);
    unescaped += String.fromCharCode(Number.parseInt(sequence.slice(1), 16));
    at += 2;
  }
  return unescaped;
}

/** Returns the encoded path. A valid path is returned as written. */
const encodedPath = (bytes: string): string => encoded(bytes, 'path');
const encodedFragment = (bytes: string): string => encoded(bytes, 'fragment');

function encoded(bytes: string, part: UrlPart): string {
  if (ordinaryPath.test(bytes)) return bytes;
  const unescaped = unescapePart(bytes, part);
  for (const byte of bytes) {
    if (!tolerated.test(byte) && !plain[part].test(byte)) return escapePart(unescaped, part);
  }
  return bytes;
}

function checkPlain(byte: string, part: UrlPart): void {
  if ((part === 'host' || part === 'zone') && byte < '\x80' && !plain[part].test(byte)) {
    throw new UrlError(`invalid character ${quoteAsGo(byte)} in host name`);
  }
}

/**
 * Throws if the escape sequence isn't allowed. In a host, only non-ASCII bytes (RFC 3986) and the percent sign before
 * an IPv6 zone (RFC 6874) may be escaped.
 */
function checkEscape(sequence: string, part: UrlPart): void {
  const fine = escapeSequence.test(sequence) && (sequence === '%25' || isAllowed(sequence, part));
  if (!fine) throw new UrlError(`invalid URL escape ${quoteAsGo(sequence)}`);
}

function isAllowed(sequence: string, part: UrlPart): boolean {
  const byte = String.fromCharCode(Number.parseInt(sequence.slice(1), 16));
  if (part === 'host') return byte >= '\x80';
  if (part === 'zone') return byte === ' ' || plain.host.test(byte);
  return true;
}

export const percentOf = (byte: string): string => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;

/**
 * A URL as parsed by Go's net/url, which differs from the WHATWG standard for some URLs. The differences are visible in
 * Dkron's error messages. Strings contain one character per byte.
 */
export interface GoUrl {
  /** The scheme in lower case. Empty for a relative URL. */
  readonly scheme: string;
  /** The text after the scheme if it doesn't start with a slash, as in `mailto:a@b`. */
  readonly opaque: string;
  readonly user: { readonly name: string; readonly password: string | null } | null;
  /** The host without escape sequences, but with the port, and with brackets around an IPv6 address. */
  readonly host: string;
  /** The path, percent-encoded. */
  readonly path: string;
  /** The query as written, without the question mark. Null if there is none. */
  readonly query: string | null;
  /** The fragment, percent-encoded. Empty if there is none. */
  readonly fragment: string;
  /** Whether the URL has the form `scheme:/path`, without a host. */
  readonly omitHost: boolean;
}

type ParsedUrl = { readonly ok: true; readonly url: GoUrl } | { readonly ok: false; readonly message: string };

const bytesOf = (text: string): string =>
  beyondAscii.test(text) ? Buffer.from(text, 'utf8').toString('latin1') : text;
export const textOfBytes = (bytes: string): string =>
  beyondAscii.test(bytes) ? Buffer.from(bytes, 'latin1').toString('utf8') : bytes;

// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const control = /[\x00-\x1f\x7f]/;
const userInfo = /^[A-Za-z0-9\-._:~!$&'()*+,;=%@]*$/;

/**
 * Equivalent to Go's url.Parse, with the same error messages, such as `parse "ht!tp://": first path segment in URL
 * cannot contain colon`.
 */
export function parseGoUrl(text: string): ParsedUrl {
  const [main, fragment] = cut(text, '#');
  let blamed = main;
  try {
    const url = parseMain(bytesOf(main));
    blamed = text;
    return { ok: true, url: { ...url, fragment: encodedFragment(bytesOf(fragment ?? '')) } };
  } catch (error) {
    if (!(error instanceof UrlError)) throw error;
    return { ok: false, message: `parse ${quoteAsGo(blamed)}: ${error.message}` };
  }
}

/** Equivalent to Go's URL.String. With `hidePassword`, the password is masked, as in the errors of Go's HTTP client. */
export function formatGoUrl(url: GoUrl, hidePassword = false): string {
  let text = url.scheme === '' ? '' : `${url.scheme}:`;
  if (url.opaque !== '') text += url.opaque;
  else text += hierarchicalPart(url, text === '', hidePassword);
  if (url.query !== null) text += `?${url.query}`;
  if (url.fragment !== '') text += `#${url.fragment}`;
  return textOfBytes(text);
}

/** Returns the path and query for the request line (Go's URL.RequestURI), with one byte per character. */
export function requestTarget(url: GoUrl): string {
  const query = url.query === null ? '' : `?${url.query}`;
  return `${url.path === '' ? '/' : url.path}${query}`;
}

/** Returns the host including the port, with brackets around an IPv6 address. */
export const hostText = (url: GoUrl): string => textOfBytes(url.host);

/** Returns the `Authorization` header for the user in the URL, or null if it contains none. */
export function basicAuthorization({ user }: GoUrl): string | null {
  if (user === null) return null;
  const credentials = Buffer.from(`${user.name}:${user.password ?? ''}`, 'latin1');
  return `Basic ${credentials.toString('base64')}`;
}

/** Equivalent to Go's URL.ResolveReference: resolves the URL of a `Location` header (RFC 3986, section 5.2). */
export function resolveGoUrl(base: GoUrl, reference: GoUrl): GoUrl {
  const scheme = reference.scheme === '' ? base.scheme : reference.scheme;
  if (reference.scheme !== '' || reference.host !== '' || reference.user !== null) {
    return { ...reference, scheme, path: resolvePath(reference.path, '') };
  }
  if (reference.opaque !== '') return { ...reference, scheme };
  const samePage = reference.path === '' && reference.query === null;
  return {
    ...reference,
    scheme,
    host: base.host,
    user: base.user,
    omitHost: base.omitHost,
    path: resolvePath(base.path, reference.path),
    query: samePage ? base.query : reference.query,
    fragment: samePage && reference.fragment === '' ? base.fragment : reference.fragment,
  };
}

function parseMain(bytes: string): Omit<GoUrl, 'fragment'> {
  if (control.test(bytes)) throw new UrlError('net/url: invalid control character in URL');
  const empty = { scheme: '', opaque: '', user: null, host: '', path: '', query: null, omitHost: false };
  if (bytes === '*') return { ...empty, path: '*' };
  const { scheme, rest } = splitScheme(bytes);
  const [main, query] = cut(rest, '?');
  const url = { ...empty, scheme, query };
  if (!main.startsWith('/')) {
    if (scheme !== '') return { ...url, opaque: main };
    if (cut(main, '/')[0].includes(':')) throw new UrlError('first path segment in URL cannot contain colon');
  }
  if (main.startsWith('//') && (scheme !== '' || !main.startsWith('///'))) {
    const slash = main.indexOf('/', 2);
    const authority = slash < 0 ? main.slice(2) : main.slice(2, slash);
    const path = slash < 0 ? '' : main.slice(slash);
    return { ...url, ...parseAuthority(scheme, authority), path: encodedPath(path) };
  }
  return { ...url, path: encodedPath(main), omitHost: scheme !== '' };
}

function splitScheme(bytes: string): { readonly scheme: string; readonly rest: string } {
  const [, scheme, rest] = /^([A-Za-z][A-Za-z0-9+.-]*):(.*)$/s.exec(bytes) ?? [];
  if (scheme !== undefined && rest !== undefined) return { scheme: scheme.toLowerCase(), rest };
  if (bytes.startsWith(':')) throw new UrlError('missing protocol scheme');
  return { scheme: '', rest: bytes };
}

function parseAuthority(scheme: string, authority: string): Pick<GoUrl, 'user' | 'host'> {
  const at = authority.lastIndexOf('@');
  const host = parseHost(scheme, authority.slice(at + 1));
  if (at < 0) return { user: null, host };
  const info = authority.slice(0, at);
  if (!userInfo.test(info)) throw new UrlError('net/url: invalid userinfo');
  const [name, password] = cut(info, ':');
  return {
    user: { name: unescapePart(name, 'user'), password: password === null ? null : unescapePart(password, 'user') },
    host,
  };
}

function parseHost(scheme: string, host: string): string {
  const bracket = host.lastIndexOf('[');
  if (bracket > 0) throw new UrlError('invalid IP-literal');
  if (bracket === 0) return parseBracketed(host);
  const colon = scheme === 'http' || scheme === 'https' ? host.indexOf(':') : host.lastIndexOf(':');
  if (colon >= 0) checkPort(host.slice(colon));
  const name = unescapePart(host, 'host');
  // Go's HTTP client removes the colon if the port is empty.
  return name.endsWith(':') ? name.slice(0, -1) : name;
}

/** Parses an IPv6 address with an optional zone (RFC 6874) and port. */
function parseBracketed(host: string): string {
  const close = host.lastIndexOf(']');
  if (close < 0) throw new UrlError("missing ']' in host");
  const port = host.slice(close + 1);
  checkPort(port);
  const inside = host.slice(1, close);
  const zone = inside.indexOf('%25');
  const address = unescapePart(zone < 0 ? inside : inside.slice(0, zone), 'host');
  const zoned = zone < 0 ? address : address + unescapePart(inside.slice(zone), 'zone');
  if (isIPv4(address)) throw new UrlError('invalid IP-literal');
  if (!isIPv6(address))
    throw new UrlError(`invalid host: ParseAddr(${quoteAsGo(textOfBytes(zoned))}): unable to parse IP`);
  return `[${zoned}]${port === ':' ? '' : port}`;
}

function checkPort(port: string): void {
  if (!/^(:[0-9]*)?$/.test(port)) throw new UrlError(`invalid port ${quoteAsGo(textOfBytes(port))} after host`);
}

function hierarchicalPart(url: GoUrl, isFirst: boolean, hidePassword: boolean): string {
  const { scheme, user, host, path } = url;
  let part = '';
  const hidesAuthority = url.omitHost && host === '' && user === null;
  if (!hidesAuthority && (host !== '' || user !== null || (scheme !== '' && path !== ''))) part += '//';
  if (user !== null) part += `${formatUser(user, hidePassword)}@`;
  part += escapePart(host, 'host');
  if (path !== '' && !path.startsWith('/') && host !== '') part += '/';
  if (isFirst && part === '' && cut(path, '/')[0].includes(':')) part += './';
  return part + path;
}

function formatUser(user: NonNullable<GoUrl['user']>, hidePassword: boolean): string {
  if (user.password === null) return escapePart(user.name, 'user');
  if (hidePassword) return `${user.name}:***`;
  return `${escapePart(user.name, 'user')}:${escapePart(user.password, 'user')}`;
}

/** Combines two encoded paths and removes `.` and `..` segments. */
function resolvePath(base: string, reference: string): string {
  let full = reference;
  if (reference === '') full = base;
  else if (!reference.startsWith('/')) full = base.slice(0, base.lastIndexOf('/') + 1) + reference;
  if (full === '') return '';
  const kept: string[] = [];
  const segments = full.split('/');
  if (full.startsWith('/')) segments.shift();
  for (const segment of segments) {
    if (segment === '..') kept.pop();
    else if (segment !== '.') kept.push(segment);
  }
  const last = segments.at(-1);
  if (last === '.' || last === '..') kept.push('');
  return `/${kept.join('/')}`;
}

/** Splits the text at the first separator. `after` is null if there is no separator. */
function cut(text: string, separator: string): readonly [before: string, after: string | null] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, null] : [text.slice(0, at), text.slice(at + 1)];
}

import { instantOfMs, instantOfNs, type WallMs, type WallNs } from '../../../src/common/units.ts';
import { formatInstant } from '../../../src/encoding/json-time.ts';
import { indentJson, jsonText } from '../../../src/encoding/json-writer.ts';
import { type ApiError, codeOf, errorHeader, headerText, retryAfterOf, sentenceOf, statusOf } from './errors.ts';
import type { AnswerHead, Header, HttpAnswer } from './http.ts';

const JSON_TYPE = 'application/json; charset=utf-8';
const HTML_TYPE = 'text/html; charset=utf-8';
const TEXT_TYPE = 'text/plain; charset=utf-8';
export const ERROR_HEADER = 'Carillon-Error';
/** The path of the value that caused the error, such as `executor_config.command`. */
const FIELD_HEADER = 'Carillon-Error-Field';

/** How many bytes of a response body Go's net/http examines to guess the content type. */
const SNIFFED_BYTES = 512;

export function jsonAnswer(
  status: number,
  compact: string | Uint8Array,
  isPretty: boolean,
  headers: readonly Header[] = [],
): HttpAnswer {
  return {
    status,
    headers: [['Content-Type', JSON_TYPE], ...headers],
    body: isPretty ? indentJson(typeof compact === 'string' ? compact : Buffer.from(compact).toString()) : compact,
  };
}

export const htmlAnswer = (status: number, html: string, headers: readonly Header[] = []): HttpAnswer => ({
  status,
  headers: [['Content-Type', HTML_TYPE], ...headers],
  body: html,
});

export const plainAnswer = (status: number, contentType: string, body: string): HttpAnswer => ({
  status,
  headers: [['Content-Type', contentType]],
  body,
});

export const timeOrNull = (atMs: WallMs | null): string | null => (atMs === null ? null : timeOf(atMs));

/**
 * Status and headers of a response with the output of a job. Browsers must show the output as plain text, even if it
 * contains HTML.
 */
export const outputHead: AnswerHead = {
  status: 200,
  headers: [
    ['Content-Type', TEXT_TYPE],
    ['X-Content-Type-Options', 'nosniff'],
  ],
};

export const bytesAnswer = (body: Uint8Array): HttpAnswer => ({ ...outputHead, body });

function errorHeaders(error: ApiError, message?: string, field = ''): readonly Header[] {
  const seconds = retryAfterOf(error);
  const retry: readonly Header[] = seconds === null ? [] : [['Retry-After', String(seconds)]];
  const scheme: readonly Header[] = statusOf(error) === 401 ? [['WWW-Authenticate', 'Bearer']] : [];
  const place: readonly Header[] = field === '' ? [] : [[FIELD_HEADER, headerText(field)]];
  return [[ERROR_HEADER, errorHeader(error, message)], ...place, ...retry, ...scheme];
}

/** Dkron's response to most errors, which only has a status. The header `Carillon-Error` contains the reason. */
export const emptyError = (error: ApiError, message?: string): HttpAnswer => ({
  status: statusOf(error),
  headers: errorHeaders(error, message),
  body: '',
});

/**
 * Dkron's response to an invalid job, with the error message as the body. `explanation`: the text for the header
 * `Carillon-Error`, if it isn't the same.
 */
export const textError = (error: ApiError, text: string, explanation = text, field?: string): HttpAnswer => ({
  status: statusOf(error),
  headers: [['Content-Type', sniffedType(text)], ...errorHeaders(error, explanation, field)],
  body: text,
});

/** Returns an error response with a JSON body, for routes that Dkron doesn't have. */
export function jsonError(error: ApiError, message = sentenceOf(error), field = ''): HttpAnswer {
  return {
    status: statusOf(error),
    headers: [['Content-Type', JSON_TYPE], ...errorHeaders(error, message, field)],
    body: jsonText({ code: codeOf(error), message }),
  };
}

/** gin's response if there is no matching route. */
export const pageNotFound = (): HttpAnswer => ({
  status: 404,
  headers: [
    ['Content-Type', 'text/plain'],
    [ERROR_HEADER, errorHeader('route_not_found')],
  ],
  body: '404 page not found',
});

/** The response of Go's net/http to an invalid URL. */
export const badTarget = (): HttpAnswer => ({
  status: 400,
  headers: [
    ['Content-Type', TEXT_TYPE],
    [ERROR_HEADER, errorHeader('bad_target')],
  ],
  body: '400 Bad Request',
});

const redirectTexts = { 301: 'Moved Permanently', 303: 'See Other', 307: 'Temporary Redirect' } as const;

/** A redirect like that of Go's net/http, which has a body only for GET requests. */
export function redirect(status: keyof typeof redirectTexts, method: string, location: string): HttpAnswer {
  if (method !== 'GET') return { status, headers: [['Location', location]], body: '' };
  const link = `<a href="${escapeHtml(location)}">${redirectTexts[status]}</a>.\n\n`;
  return htmlAnswer(status, link, [['Location', location]]);
}

const htmlEscapes: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&#34;',
  "'": '&#39;',
};

export const escapeHtml = (text: string): string =>
  text.replace(/[&<>"']/g, (character) => htmlEscapes[character] ?? '');

/** Guesses the type of a body like Go's net/http: text, unless it contains certain control characters. */
function sniffedType(text: string): string {
  const head = Buffer.from(text).subarray(0, SNIFFED_BYTES);
  const isBinary = head.some(
    (byte) => byte <= 0x08 || byte === 0x0b || (byte >= 0x0e && byte <= 0x1a) || (byte >= 0x1c && byte <= 0x1f),
  );
  return isBinary ? 'application/octet-stream' : TEXT_TYPE;
}

/** A time in UTC. */
export const timeOf = (atMs: WallMs): string => formatInstant(instantOfMs(atMs));

export const timeOfNs = (at: WallNs): string => formatInstant(instantOfNs(at));

/**
 * Returns the location that leads from one path of this server to another. If the public URL has a path, a proxy
 * removes it from requests, and only a relative location keeps it. Otherwise, the location is absolute, as in Dkron.
 */
export function redirectTarget(publicUrl: string, from: string, to: string): string {
  if (publicUrl === '' || new URL(publicUrl).pathname === '/') return to;
  const depth = from.split('/').length - 2;
  return `${'../'.repeat(depth) || './'}${to.slice(1)}`;
}

import { httpLimits } from './limits.ts';

const headEnd = /\r{0,2}\n\r{0,2}\n/;
const lineEnd = /\r{0,2}\n/;
const chunked = /^transfer-encoding:(?:.*[,\s])?chunked\s*$/i;
const contentLength = /^content-length:/i;
const bodyLength = /^(?:content-length|transfer-encoding):/i;
/**
 * Responses with these statuses never have a body. Their headers may still contain the length that the body of a normal
 * response would have.
 */
const withoutBody = /^HTTP\/1\.\d (?:204|304)/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const validHeader = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+:[^\x00-\x08\x0a-\x1f\x7f]*$/;
const value = String.raw`[^\x00-\x08\x0a-\x1f\x7f]*\r\n`;
const otherHeaders = String.raw`(?:(?!content-length:|transfer-encoding:)[!#$%&'*+\-.^_|~0-9a-z]+:${value})*`;
/** Matches status line and headers of most responses. They are valid, so the response isn't changed. */
const validHead = new RegExp(
  String.raw`^HTTP/1\.\d (?!1\d\d|204|304)${value}${otherHeaders}(?:content-length:${value}${otherHeaders})?\r\n`,
  'i',
);
// biome-ignore lint/suspicious/noControlCharactersInRegex: it is meant to match control characters
const controls = /[\x00-\x08\x0a-\x1f\x7f]/g;

/**
 * Corrects invalid responses that Go, curl and browsers accept but undici's parser rejects. Otherwise, the attempt
 * would fail, and a retry would repeat a request that the server has already processed.
 *
 * It handles an unexpected `100 Continue`, missing or duplicate carriage returns, folded header lines, spaces in a
 * header name or before its colon, a space after a chunk size, and a Content-Length that is repeated, combined with
 * chunks, or sent without a body.
 */
export class ResponseCorrector {
  /** The part of the status line and headers that has already arrived. Null while the body is being received. */
  #head: Buffer | null = Buffer.alloc(0);
  /** Corrects the chunks of the body. Null if it isn't sent in chunks. */
  #chunks: ChunkSizes | null = null;

  /** Prepares for the next response. Must be called when a request is sent. */
  requested(): void {
    this.#head = Buffer.alloc(0);
    this.#chunks = null;
  }

  /** Returns the corrected bytes for the parser. */
  push(bytes: Buffer): Buffer {
    if (this.#head === null) return this.#chunks?.push(bytes) ?? bytes;
    let held = this.#head.length === 0 ? bytes : Buffer.concat([this.#head, bytes]);
    for (;;) {
      const text = held.toString('latin1', 0, httpLimits.httpHeaderBytes);
      if (validHead.test(text)) break;
      const end = headEnd.exec(text);
      const isAnswer = 'HTTP/'.startsWith(text.slice(0, 5));
      if (end === null && isAnswer && held.length < httpLimits.httpHeaderBytes) {
        this.#head = held;
        return Buffer.alloc(0);
      }
      if (end === null || !isAnswer) break;
      const rest = held.subarray(end.index + end[0].length);
      if (!/^HTTP\/1\.\d 1(?!01)\d\d/.test(text)) {
        const head = this.#correct(text.slice(0, end.index));
        held = Buffer.concat([Buffer.from(head, 'latin1'), this.#chunks?.push(rest) ?? rest]);
        break;
      }
      held = rest;
    }
    this.#head = null;
    return held;
  }

  #correct(head: string): string {
    const [status = '', ...headers] = head.replace(/\r{0,2}\n[ \t]+/g, ' ').split(lineEnd);
    const lines = [status.replace(controls, ''), ...headers.map(correctHeader).filter((line) => line !== '')];
    if (withoutBody.test(head)) return `${lines.filter((line) => !bodyLength.test(line)).join('\r\n')}\r\n\r\n`;
    const isChunked = lines.some((line) => chunked.test(line));
    if (isChunked) this.#chunks = new ChunkSizes();
    const kept = lines.filter((line, at) => !contentLength.test(line) || !(isChunked || lines.indexOf(line) < at));
    return `${kept.join('\r\n')}\r\n\r\n`;
  }
}

/** Corrects a header line. Returns an empty string for a line that is not a valid header and can be ignored. */
function correctHeader(line: string): string {
  if (validHeader.test(line)) return line;
  const colon = line.indexOf(':');
  const corrected = `${line.slice(0, colon).trim()}:${line.slice(colon + 1).replace(controls, ' ')}`;
  return colon > 0 && validHeader.test(corrected) ? corrected : '';
}

const LINE_FEED = 0x0a;
/** Maximum length of the line that contains the size of a chunk. Real ones are much shorter. */
const MAX_LINE_BYTES = 4_096;

/** Corrects the lines between the chunks of a body, which contain the size of the next chunk. */
class ChunkSizes {
  /**
   * What the next bytes contain. `unknown`: a line could not be parsed, so the rest is passed on unchanged, and the
   * parser reports the error.
   */
  #next: 'size' | 'data' | 'end of data' | 'trailer' | 'unknown' = 'size';
  /** The part of the current line that has already arrived. */
  #line = '';
  /** Number of bytes of the current chunk that haven't arrived. */
  #missingBytes = 0;

  push(bytes: Buffer): Buffer {
    const pieces: Buffer[] = [];
    for (let at = 0; at < bytes.length; ) {
      if (this.#next === 'unknown') {
        pieces.push(bytes.subarray(at));
        break;
      }
      if (this.#next === 'data') {
        const data = bytes.subarray(at, at + this.#missingBytes);
        pieces.push(data);
        at += data.length;
        this.#missingBytes -= data.length;
        if (this.#missingBytes === 0) this.#next = 'end of data';
        continue;
      }
      const end = bytes.indexOf(LINE_FEED, at);
      const next = end === -1 ? bytes.length : end + 1;
      this.#line += bytes.toString('latin1', at, next);
      at = next;
      if (end === -1 && this.#line.length < MAX_LINE_BYTES) break;
      pieces.push(Buffer.from(this.#correct(this.#line), 'latin1'));
      this.#line = '';
    }
    return pieces.length === 1 && pieces[0] !== undefined ? pieces[0] : Buffer.concat(pieces);
  }

  #correct(line: string): string {
    const text = line.trim();
    if (this.#next === 'trailer') return text === '' ? '\r\n' : '';
    if (this.#next === 'end of data' && text === '') {
      this.#next = 'size';
      return '\r\n';
    }
    const [, size] = /^([0-9a-f]{1,12})\s*(?:;.*)?$/i.exec(text) ?? [];
    if (this.#next === 'end of data' || size === undefined) {
      this.#next = 'unknown';
      return line;
    }
    this.#missingBytes = Number.parseInt(size, 16);
    this.#next = this.#missingBytes === 0 ? 'trailer' : 'data';
    return `${size}\r\n`;
  }
}

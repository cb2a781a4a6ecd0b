import type { StringMap } from '../../../src/common/string-map.ts';
import type { HttpRequest } from '../server/http.ts';

const HEADER_PREFIX = 'headers.';
/** Viewers can read parameters and reasons, so paths don't reach the headers with which a delivery could be forged. */
const secretHeader = /authorization|cookie|token|signature/;
const SHOWN_CHARACTERS = 80;

/** The request of a webhook. Its body is only parsed when a field is needed, which is after its sender is authenticated. */
export class Delivery {
  readonly body: Uint8Array;
  readonly #headers: HttpRequest['allHeaders'];
  #fields: unknown;

  constructor({ body, allHeaders }: Pick<HttpRequest, 'body' | 'allHeaders'>) {
    this.body = body;
    this.#headers = allHeaders;
  }

  /** `name` must be in lower case. Empty if the header is missing. */
  header(name: string): string {
    return this.#headers?.get(name) ?? '';
  }

  /** Returns the value at a path such as `commits.0.id` or `headers.x-github-event`. Lists and objects have no value. */
  value(path: string): string | undefined {
    if (path.startsWith(HEADER_PREFIX)) {
      const name = path.slice(HEADER_PREFIX.length).toLowerCase();
      return secretHeader.test(name) ? undefined : this.#headers?.get(name);
    }
    this.#fields ??= parseBody(new TextDecoder().decode(this.body), this.header('content-type'));
    const found = path.split('.').reduce(memberOf, this.#fields);
    if (typeof found === 'boolean') return String(found);
    return typeof found === 'string' ? wellFormed(found) : undefined;
  }

  /** Returns why the delivery doesn't meet the conditions. Null if it does. */
  mismatch(conditions: StringMap): string | null {
    for (const [path, wanted] of Object.entries(conditions)) {
      const found = this.value(path);
      if (found === wanted) continue;
      return `${path} is ${found === undefined ? 'missing' : JSON.stringify(shortened(found))}, but the job requires ${JSON.stringify(wanted)}`;
    }
    return null;
  }

  /** Returns the parameters whose paths have a value. The others get their defaults. */
  params(paths: StringMap): StringMap {
    const values = Object.entries(paths).map(([name, path]) => [name, this.value(path)] as const);
    return Object.fromEntries(values.flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])));
  }
}

/** JSON can contain half of a character, which can't be stored. */
const wellFormed = (text: string): string => text.replace(/\p{Surrogate}/gu, '\ufffd');

export const shortened = (text: string, characters = SHOWN_CHARACTERS): string =>
  text.length > characters ? `${wellFormed(text.slice(0, characters))}…` : text;

const memberOf = (value: unknown, key: string): unknown =>
  typeof value === 'object' && value !== null ? Object.getOwnPropertyDescriptor(value, key)?.value : undefined;

/** The type in the header is only a last resort, because `curl -d` calls JSON a form. */
function parseBody(text: string, contentType: string): unknown {
  const json = parseJson(text);
  if (json !== undefined || !/^application\/x-www-form-urlencoded/i.test(contentType)) return json ?? {};
  const form = new URLSearchParams(text);
  return parseJson(form.get('payload') ?? '') ?? Object.fromEntries(form);
}

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Reads numbers as they are written, because long IDs would lose digits. Undefined if the text isn't JSON. */
function parseJson(text: string): unknown {
  try {
    // In invalid JSON, the search could take quadratic time.
    JSON.parse(text);
    return JSON.parse(text.replace(stringOrNumber, (found) => (found.startsWith('"') ? found : `"${found}"`)));
  } catch {
    return undefined;
  }
}
